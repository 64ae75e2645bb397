//! Branches: switching, naming, deleting and comparing them. The ghost is the cluster as it would
//! be without the last intervention. Another branch and the ghost are executed from the closest
//! checkpoint, within a limit, and leave the run itself as it is.

use std::rc::Rc;

use otterkeeper_sim::base::id::Index;
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::cluster_view::ClusterView;
use otterkeeper_sim::sim::{Sim, SimEvent, TimedAction};

use super::run::{Checkpoint, repeat};
use crate::state::{Model, Notice, Run, Timeline};

/// The limit of events that are executed to show another branch.
const LOOK_EVENTS: u64 = 60_000;
/// The limit of characters in a name.
const NAME: usize = 40;
/// How many events of each branch are compared.
const SHOWN: usize = 12;

/// What the present branch is compared with.
#[derive(Default)]
pub struct Comparison {
    /// The branch that the present one is compared with.
    other: Option<usize>,
    pub ghost_on: bool,
    ghost: Option<Ghost>,
}

struct Ghost {
    branch: usize,
    /// The number of interventions at the time when the ghost was created.
    done: usize,
    sim: Sim,
}

/// What happened in two branches after their last common event.
pub struct Difference {
    pub ours: Vec<Rc<SimEvent>>,
    pub theirs: Vec<Rc<SimEvent>>,
}

impl Run {
    /// The difference between the present branch and another one, as far as both have been
    /// executed.
    pub fn difference(&self, other: usize) -> Option<Difference> {
        let (ours, theirs) = (&self.current().journal, &self.branches.get(other)?.journal);
        // The journals can begin at different events, because each has a limit.
        let first = |journal: &[Rc<SimEvent>]| journal.first().map_or(0, |event| event.number);
        let from = first(ours).max(first(theirs));
        let since = |journal: &[Rc<SimEvent>]| journal.partition_point(|event| event.number < from);
        let (ours, theirs) = (&ours[since(ours)..], &theirs[since(theirs)..]);
        let same = ours.iter().zip(theirs).take_while(|(a, b)| a == b).count();
        let shown =
            |journal: &[Rc<SimEvent>]| journal[same..].iter().take(SHOWN).cloned().collect();
        Some(Difference {
            ours: shown(ours),
            theirs: shown(theirs),
        })
    }

    /// The cluster of another branch at a time. `None` if that takes too many events.
    fn look_at(&self, branch: usize, at: Span) -> Option<Sim> {
        let branch = self.branches.get(branch)?;
        let at = at.min(branch.end);
        let checkpoint = branch.checkpoints.iter().rfind(|one| one.at <= at)?;
        let time = self.start() + at;
        let due = branch.interventions.partition_point(|one| one.time <= time);
        let ahead = &branch.interventions[checkpoint.done.min(due)..due];
        look(checkpoint, ahead, time)
    }

    /// The cluster as it would be without the last intervention.
    fn without_last(&self) -> Option<Sim> {
        let (last, before) = self.interventions().split_last()?;
        let fits = |one: &&Checkpoint| one.done <= before.len() && one.event <= last.event;
        let checkpoint = self.current().checkpoints.iter().rfind(fits)?;
        look(checkpoint, &before[checkpoint.done..], self.sim.now())
    }
}

/// Executes interventions and events from a checkpoint to a time.
fn look(checkpoint: &Checkpoint, ahead: &[TimedAction], time: Time) -> Option<Sim> {
    let mut sim = (*checkpoint.sim).clone();
    ahead.iter().for_each(|one| repeat(&mut sim, one));
    sim.run_until(time, LOOK_EVENTS);
    (time <= sim.now()).then_some(sim)
}

impl Model {
    pub(crate) fn update_timeline(&mut self, action: Timeline) {
        match action {
            Timeline::New { nodes, seed } => {
                let was_changed = self.replay.is_none() && self.is_touched();
                self.reset(Run::new(nodes.clamp(3, 9), seed));
                self.ui.notice = was_changed.then_some(Notice::NewRun);
                self.run_to_first_election();
            }
            Timeline::Rehearse { settings, script } => {
                self.reset(Run::of_lesson(&settings));
                // A leader changes the members only after its first entry is committed.
                self.run_to_first(|sim| sim.leader().is_some() && Index(0) < sim.committed());
                self.run_script_line(&script);
            }
            Timeline::Switch(branch) => self.travel(|run| run.switch(branch)),
            Timeline::Name(branch, name) => self.name_branch(branch, &name),
            Timeline::Delete(branch) => self.delete_branch(branch),
            Timeline::Compare(other) => self.comparison.other = other,
            Timeline::Ghost(on) => self.comparison.ghost_on = on,
        }
    }

    /// Gives a branch a name. An empty one removes the name.
    pub(crate) fn name_branch(&mut self, branch: usize, name: &str) {
        if let Some(branch) = self.run.branches.get_mut(branch) {
            let name: String = name.trim().chars().take(NAME).collect();
            branch.name = (!name.is_empty()).then_some(name);
        }
    }

    /// Deletes a branch with its bookmarks, unless it is the present one. Its children keep what
    /// they share with it.
    fn delete_branch(&mut self, number: usize) {
        if number == self.run.branch {
            return;
        }
        if let Some(branch) = self.run.branches.get_mut(number) {
            branch.deleted = true;
            branch.journal = Vec::new();
            branch.checkpoints = Vec::new();
            branch.interventions = Vec::new();
        }
        self.bookmarks.retain(|mark| mark.branch != number);
        self.comparison.other = self.comparison.other.filter(|other| *other != number);
    }

    /// The branch that the present one is compared with.
    pub fn compared(&self) -> Option<usize> {
        self.comparison
            .other
            .filter(|other| *other != self.run.branch)
    }

    /// The cluster of the compared branch at the present time.
    pub fn other_cluster(&self) -> Option<impl ClusterView + use<>> {
        self.run.look_at(self.compared()?, self.run.now())
    }

    /// The cluster without the last intervention, if the ghost is on.
    pub fn ghost(&self) -> Option<&dyn ClusterView> {
        let ghost = self.comparison.ghost.as_ref()?;
        Some(&ghost.sim)
    }

    /// Brings the ghost to the present moment.
    pub(crate) fn update_ghost(&mut self) {
        let old = self.comparison.ghost.take();
        if !self.comparison.ghost_on {
            return;
        }
        let (branch, done) = (self.run.branch, self.run.interventions().len());
        let now = self.sim().now();
        let fits =
            |ghost: &Ghost| (ghost.branch, ghost.done) == (branch, done) && ghost.sim.now() <= now;
        self.comparison.ghost = match old.filter(fits) {
            Some(mut ghost) => {
                ghost.sim.run_until(now, LOOK_EVENTS);
                ghost.sim.take_events();
                Some(ghost)
            }
            None => {
                let sim = self.run.without_last();
                sim.map(|sim| Ghost { branch, done, sim })
            }
        };
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_sim::base::id::NodeId;
    use otterkeeper_sim::base::time::Span;
    use otterkeeper_sim::raft::note::Role;

    use crate::i18n::Lang;
    use crate::state::{Intervene, Model, Timeline, Travel, Ui, Until};
    use crate::view_state::Selection;

    /// A cluster with a leader, which is killed on a branch of its own.
    fn forked() -> (Model, NodeId) {
        let mut model = Model::new(5, 42, Lang::En);
        model.run_until(Until::Leader);
        let leader = model.leader().expect("it was waited for");
        let at = model.run.now();
        model.update(Travel::To(Span(at.0 + 2_000_000)));
        model.update(Travel::To(Span(at.0 + 500_000)));
        model.update(Ui::Select(Some(Selection::Node(leader))));
        model.update(Intervene::Kill);
        model.update(Travel::To(Span(at.0 + 2_000_000)));
        (model, leader)
    }

    #[test]
    fn branches_part_where_something_was_done() {
        let (mut model, leader) = forked();
        model.update(Timeline::Compare(Some(0)));
        let difference = model.run.difference(0).expect("there is such a branch");
        let first = &difference.ours[0];
        assert!(format!("{:?}", first.what).contains("Kill"), "{first:?}");
        assert!(
            difference
                .theirs
                .iter()
                .all(|event| first.number <= event.number)
        );
        // In the other branch the leader still leads.
        let there = model.run.look_at(0, model.run.now()).expect("it is near");
        assert_eq!(there.leader(), Some(leader));
        assert_ne!(model.leader(), Some(leader));
        // The state is exactly that of the branch.
        let digest = there.digest();
        model.update(Timeline::Switch(0));
        assert_eq!(model.sim().digest(), digest);
    }

    #[test]
    fn the_ghost_is_what_would_be_without_the_last_intervention() {
        let (mut model, leader) = forked();
        model.update(Timeline::Ghost(true));
        let is = |model: &Model| {
            let ghost = model.ghost().expect("it was asked for");
            assert_eq!(ghost.now(), model.sim().now());
            ghost.member(leader).map(|member| member.role)
        };
        assert_eq!(is(&model), Some(Role::Leader));
        model.playback.playing = true;
        (0..10).for_each(|_| {
            model.frame(50.0);
        });
        assert_eq!(is(&model), Some(Role::Leader));
        // Before the first intervention there is no ghost.
        model.update(Travel::Start);
        assert!(model.ghost().is_none());
        model.update(Timeline::Ghost(false));
        assert!(model.ghost().is_none());
    }

    #[test]
    fn branches_have_names_and_can_be_deleted() {
        let (mut model, _) = forked();
        model.update(Timeline::Name(0, "  calm  ".into()));
        assert_eq!(model.run.branches[0].name.as_deref(), Some("calm"));
        let here = model.sim().digest();
        model.update(Timeline::Delete(model.run.branch));
        assert!(!model.run.branches[1].deleted, "the present branch stays");
        model.update(Timeline::Delete(0));
        assert!(model.run.branches[0].deleted);
        model.update(Timeline::Switch(0));
        assert_eq!((model.run.branch, model.sim().digest()), (1, here));
        model.update(Travel::Start);
        model.update(Travel::Newest);
        assert_eq!(model.sim().digest(), here);
    }
}
