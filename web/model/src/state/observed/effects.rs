//! Which committed writes changed nothing. A log holds requests, not their results, so the page
//! applies the log to a state machine of its own.

use otterkeeper_sim::base::id::{Index, LogId};
use otterkeeper_sim::node::View;
use otterkeeper_sim::raft::message::{Entry, Payload};
use otterkeeper_sim::request::Op;
use otterkeeper_sim::service::command::{LogCommand, WriteRequest};
use otterkeeper_sim::service::machine::Machine;
use otterkeeper_sim::sim::Sim;
use otterkeeper_sim::wire;

use super::TAIL;
use crate::state::Run;

/// Beyond this many entries, starting from a checkpoint is faster than catching up.
const FAR_BEHIND: u64 = 1_000;

#[derive(Default)]
pub(super) struct Effects {
    shadow: Option<Shadow>,
    pub(super) failed: Vec<LogId>,
}

struct Shadow {
    machine: Machine,
    applied: Index,
    /// The last entry that was applied here.
    last: Option<LogId>,
}

impl Effects {
    pub(super) fn update(&mut self, run: &Run) {
        let Some(node) = most_applied(&run.sim) else {
            return;
        };
        self.shadow.take_if(|shadow| !shadow.can_follow(node));
        let shadow = self
            .shadow
            .get_or_insert_with(|| Shadow::of(earlier(run, node)));
        while shadow.applied < node.applied() {
            let Some(entry) = node.entry(Index(shadow.applied.0 + 1)) else {
                // The entries are in a snapshot, where the page does not show them either.
                *shadow = Shadow::of(node);
                break;
            };
            if shadow.rejects(entry) {
                self.failed.push(entry.id);
            }
        }
        self.failed
            .retain(|id| id.index.0 + FAR_BEHIND > node.applied().0);
    }
}

impl Shadow {
    fn of(node: View<'_>) -> Self {
        Self {
            machine: node.machine().clone(),
            applied: node.applied(),
            last: None,
        }
    }

    fn can_follow(&self, node: View<'_>) -> bool {
        // With a planted bug, two nodes can apply different entries.
        let theirs = node.entry(self.applied).map(|entry| entry.id);
        let has_diverged = self
            .last
            .zip(theirs)
            .is_some_and(|(ours, theirs)| ours != theirs);
        !has_diverged && self.applied.0 + FAR_BEHIND > node.applied().0
    }

    /// Applies an entry, and returns whether it is a write to znodes that changed none.
    fn rejects(&mut self, entry: &Entry) -> bool {
        (self.applied, self.last) = (entry.id.index, Some(entry.id));
        let Payload::Command(bytes) = &entry.payload else {
            return false;
        };
        let Ok(command) = wire::decode_log_command(bytes) else {
            return false;
        };
        let mut changes = Vec::new();
        self.machine
            .execute(entry.id.index, entry.stamp, &command, &mut changes);
        let LogCommand::Write { request, .. } = command else {
            return false;
        };
        // These report no changes when they succeed.
        let is_silent = matches!(
            request,
            WriteRequest::Close | WriteRequest::Reconfig(_) | WriteRequest::Op(Op::SetAcl { .. })
        );
        changes.is_empty() && !is_silent
    }
}

/// The running node that has applied the most.
pub(super) fn most_applied(sim: &Sim) -> Option<View<'_>> {
    sim.nodes()
        .filter_map(|id| sim.node(id))
        .max_by_key(View::applied)
}

/// The same node before it applied the entries that the page shows.
fn earlier<'a>(run: &'a Run, node: View<'a>) -> View<'a> {
    let limit = node.applied().0.saturating_sub(TAIL);
    let checkpoints = run.current().checkpoints.iter();
    let past = checkpoints.filter(|one| one.event <= run.events());
    let mut views = past.filter_map(|one| one.sim.node(node.id()));
    views
        .rfind(|view| view.applied().0 <= limit)
        .unwrap_or(node)
}
