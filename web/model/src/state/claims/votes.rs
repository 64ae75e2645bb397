//! An election as the stage draws it: each candidate's tally, and who voted for whom.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::note::Role;

use crate::state::{Model, new_role};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tally {
    pub votes: usize,
    pub voters: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Vote {
    pub voter: NodeId,
    pub candidate: NodeId,
    /// Whether it has reached the candidate.
    pub is_counted: bool,
}

impl Model {
    /// The votes that a candidate has counted, or with which the [`winner`](Self::winner) won.
    pub fn tally(&self, id: NodeId, winner: Option<NodeId>) -> Option<Tally> {
        let cluster = self.cluster();
        let member = cluster.member(id)?;
        if member.role == Role::PreCandidate && self.is_simulated() && !self.shows_pre_vote() {
            return None;
        }
        if winner == Some(id) {
            // A candidate stops counting at the vote that makes a majority.
            let voters = self.voters().len();
            let votes = voters / 2 + 1;
            return Some(Tally { votes, voters });
        }
        let all = cluster.votes(id);
        // Raft counts a candidate's own vote only once it is on disk, but it has been cast.
        let is_cast = |(voter, is_granted): &&(NodeId, bool)| *is_granted || *voter == id;
        let (votes, voters) = (all.iter().filter(is_cast).count(), all.len());
        (voters > 0).then_some(Tally { votes, voters })
    }

    /// The new leader, while the page tells how it won.
    pub fn winner(&self) -> Option<NodeId> {
        let leader = self.leader().filter(|_| self.is_simulated())?;
        // Lessons stop at the very moment.
        let (journal, now) = (self.run.journal().iter().rev(), self.sim().now());
        let latest = journal.take_while(|event| event.time == now);
        let mut roles = latest.filter_map(|event| new_role(&event.what));
        let has_just_won = roles.any(|(node, role, ..)| (node, role) == (leader, Role::Leader));
        if has_just_won || self.course.learning {
            return has_just_won.then_some(leader);
        }
        self.shown_narration().winner
    }

    /// The votes that candidates have been given by others, while time is paused.
    pub fn votes_cast(&self) -> Vec<Vote> {
        if self.playback.playing || self.is_real() {
            return Vec::new();
        }
        let cluster = self.cluster();
        let vote = |voter| {
            let member = cluster.member(voter)?;
            let candidate = cluster.member(member.voted_for.filter(|id| *id != voter)?)?;
            let is_open = candidate.role == Role::Candidate
                && candidate.term == member.term
                && self.is_campaigning(candidate.id);
            is_open.then(|| Vote {
                voter,
                candidate: candidate.id,
                is_counted: cluster.votes(candidate.id).contains(&(voter, true)),
            })
        };
        cluster.members().into_iter().filter_map(vote).collect()
    }

    /// Whether a node asks for votes or pre-votes, and nobody has won the term that it wants.
    pub(super) fn is_campaigning(&self, id: NodeId) -> bool {
        let cluster = self.cluster();
        let led = self.leader().and_then(|leader| cluster.member(leader));
        let led = led.map(|leader| leader.term);
        cluster.member(id).is_some_and(|member| match member.role {
            Role::Candidate => led != Some(member.term),
            Role::PreCandidate => led <= Some(member.term),
            Role::Follower | Role::Leader => false,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use otterkeeper_sim::raft::note::Note;
    use otterkeeper_sim::sim::SimEvent;

    use super::*;
    use crate::i18n::Lang;
    use crate::state::{Intervene, Travel, raft_note};

    fn after(screen: &str, step: usize) -> Model {
        let mut model = Model::new(3, 1, Lang::En);
        model.teach("split-vote", step);
        model.skip_to_screen(screen, true);
        model
    }

    fn tallies(model: &Model) -> Vec<Option<usize>> {
        let tally = |id| Some(model.tally(id, model.winner())?.votes);
        model.sim().nodes().map(tally).collect()
    }

    #[test]
    fn the_split_vote_shows_two_against_two() {
        let model = after("tie", 0);
        let votes = model.votes_cast().into_iter();
        let votes = Vec::from_iter(votes.map(|vote| (vote.voter.0, vote.candidate.0)));
        assert_eq!(votes, [(3, 1), (4, 2)]);
        assert_eq!(tallies(&model), [Some(2), Some(2), None, None]);
        let speakers = model.speech().into_iter();
        let speakers = Vec::from_iter(speakers.map(|speech| (speech.node.0, speech.text)));
        let text = |candidate| format!("\u{2713} I voted for {candidate}");
        assert_eq!(speakers, [(3, text(1)), (4, text(2))]);
        assert!(model.parcels().is_empty());
    }

    #[test]
    fn the_winner_keeps_its_tally_and_nobody_still_says_no() {
        let model = after("resolved", 2);
        let tally = model.tally(model.leader().unwrap(), model.winner());
        assert_eq!(tally.map(|tally| (tally.votes, tally.voters)), Some((3, 4)));
        assert!(model.speech().is_empty() && model.votes_cast().is_empty());
    }

    #[test]
    fn every_vote_on_the_stage_is_in_the_simulators_journal() {
        let mut drawn = 0;
        for seed in 0..20 {
            let mut model = Model::first_screen([4, 5, 7][seed as usize % 3], seed);
            model.update(Intervene::KillLeader);
            model.update(Travel::Play(false));
            let since = model.events();
            for _ in 0..2_000 {
                if model.leader().is_some() {
                    break;
                }
                let votes = model.votes_cast();
                for Vote {
                    voter, candidate, ..
                } in &votes
                {
                    let is_given = |event: &Rc<SimEvent>| {
                        matches!(
                            raft_note(&event.what),
                            Some((node, Note::Voted { candidate: given, pre: false, .. }))
                                if (node, given) == (*voter, candidate)
                        )
                    };
                    assert!(
                        model.run.journal_after(since).iter().any(is_given),
                        "{seed}"
                    );
                    drawn += 1;
                }
                for id in model.sim().nodes() {
                    let counted = votes
                        .iter()
                        .filter(|vote| vote.candidate == id && vote.is_counted);
                    let tally = model.tally(id, None).map_or(0, |tally| tally.votes);
                    let is_candidate = model.role_key(id) == "role-candidate";
                    assert!(
                        tally >= usize::from(is_candidate) + counted.count(),
                        "{seed}"
                    );
                }
                model.run.step();
            }
            assert_eq!(model.winner(), model.leader(), "{seed}");
        }
        assert!(drawn > 100, "{drawn}");
    }
}
