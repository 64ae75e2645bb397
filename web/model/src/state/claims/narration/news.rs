//! The events that the headline must never skip, and their sentences.

use otterkeeper_sim::base::id::{NodeId, Term};
use otterkeeper_sim::raft::note::{Note, Role, RoleReason};

use super::Narration;
use crate::state::timeline::writes::Write;
use crate::state::{Model, raft_note};

pub(crate) enum Announcement {
    /// A node has won the election that ended with this event.
    Won(NodeId, u64),
    /// A leader has stepped down from this term.
    SteppedDown(NodeId, Term, RoleReason),
    Died(NodeId, Term),
    /// A write has ended, or its client has stopped waiting.
    Write(Write),
}

impl Model {
    /// Dedicated lines for an event. They are in the past tense, because they may be shown late.
    pub(crate) fn announce(&self, news: &Announcement) -> Narration {
        let loss = |text, term: Term| {
            Narration::new(text, self.words.with("news-crown-lost", &args![term]))
        };
        let lines = match *news {
            Announcement::Won(node, event) => Narration {
                winner: Some(node).filter(|node| self.leader() == Some(*node)),
                ..Narration::new(self.line("news-elected", node), self.votes_for(node, event))
                    .about(node)
            },
            Announcement::SteppedDown(node, term, why) => {
                loss(self.step_down_text(node, why), term).about(node)
            }
            Announcement::Died(node, term) => {
                loss(self.line("news-went-down", node), term).about(node)
            }
            Announcement::Write(ref write) => {
                let stuck = self.working_leader().and_then(|id| self.stuck_writes(id));
                self.write_report(write).and(stuck)
            }
        };
        lines.step()
    }

    /// Whether the narration of the present moment reports an event anyway.
    pub(crate) fn reports(&self, narration: &Narration, news: &Announcement) -> bool {
        match *news {
            Announcement::Won(node, _) => narration.winner == Some(node),
            Announcement::Died(node, _) => narration.text == self.line("news-down", node),
            _ => narration.text == self.announce(news).text,
        }
    }

    pub(super) fn step_down_text(&self, node: NodeId, why: RoleReason) -> String {
        let key = match why {
            RoleReason::HigherTerm => "news-saw-higher-term",
            RoleReason::NoQuorum => "news-lost-majority",
            RoleReason::DiskStalled => "news-disk-stalled",
            RoleReason::LeadershipTransferred => "news-handed-over",
            _ => "news-stepped-down",
        };
        self.line(key, node)
    }

    /// Names the nodes that had voted for the winner when it won, at this event.
    pub(super) fn votes_for(&self, winner: NodeId, event: u64) -> String {
        let journal = self.run.journal();
        let earlier = journal[..journal.partition_point(|one| one.number < event)].iter();
        let mut voters = vec![winner];
        let mut granted = Vec::new();
        for (node, note) in earlier.rev().filter_map(|one| raft_note(&one.what)) {
            match *note {
                Note::Role {
                    role: Role::Candidate,
                    term,
                    ..
                } if node == winner => {
                    granted.retain(|(_, own)| *own == term);
                    break;
                }
                Note::Voted {
                    candidate,
                    term,
                    pre: false,
                    refused: None,
                    ..
                } if candidate == winner => granted.push((node, term)),
                _ => {}
            }
        }
        // A vote is sent only once it is on disk.
        let is_saved = |voter, term| {
            self.sim()
                .disk(voter)
                .is_some_and(|disk| disk.vote.term >= term)
        };
        granted.retain(|(voter, term)| !self.is_frozen(*voter) || is_saved(*voter, *term));
        voters.extend(granted.into_iter().map(|(voter, _)| voter));
        voters.sort_unstable();
        voters.dedup();
        let all = self.voters().len() as u64;
        let [nodes, n] = self.listed("nodes", voters.iter().map(NodeId::to_string).collect());
        let [all, need] = args![all, need = all / 2 + 1];
        self.words.with("news-won", &[nodes, n, all, need])
    }
}
