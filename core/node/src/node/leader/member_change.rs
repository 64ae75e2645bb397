//! Carries out a pending membership change. The state machine holds the target configuration, and
//! Raft the current one. The leader moves from one to the other in steps, each after the previous
//! one is committed.

use alloc::vec::Vec;

use crate::base::id::{Index, LogId, NodeId};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::members::{Change, Configuration, MemberRole, Step};
use crate::node::replica::Replica;
use crate::node::snapshots::{CopyProgress, Snapshots};
use crate::raft::Effect;
use crate::raft::Unready;
use crate::raft::halt::Halt;
use crate::service::command::LogCommand;

/// The change that this leader carries out.
#[derive(Clone, Default)]
pub(in crate::node) struct Members {
    /// The index of the change, and when this leader started working on it.
    begun: Option<(Index, Time)>,
    /// The change that was refused, because a majority of the new voters does not answer.
    refused: Option<Index>,
    /// When the change is abandoned, if its present step cannot be taken by then.
    give_up_at: Option<Time>,
    /// How far the learner that the change waits for had got at the last step.
    progress: Option<(Index, u64)>,
    requested: Option<Requested>,
    /// The unreachable voters without which the next step has no majority.
    pub(in crate::node) awaited: Vec<NodeId>,
}

/// An operator's latest request.
#[derive(Clone)]
struct Requested {
    entry: LogId,
    change: Change,
    /// The members whose majority the driver has checked, unless it was forced.
    checked: Configuration,
    /// Whether it also adds a voter. Its removal then happens later, when the check may no longer
    /// hold.
    promotes: bool,
}

impl Members {
    /// Notes an operator's request that has just been applied.
    pub(in crate::node) fn note_request(&mut self, change: &Change, replica: &Replica) {
        let (members, entry) = (replica.machine.members(), replica.applied);
        if members
            .pending()
            .is_some_and(|pending| pending.at == entry.index)
        {
            let promotes =
                |next: &Configuration| next.voters().any(|id| !votes_in(members.settled(), id));
            self.requested = members
                .settled()
                .changed(change)
                .ok()
                .map(|checked| Requested {
                    entry,
                    change: change.clone(),
                    promotes: promotes(&checked),
                    checked,
                });
        }
    }

    /// The step that removes voters, if an operator has just asked this leader for it. It does not
    /// wait for the rest of the pending change.
    fn requested_removal(&self, replica: &Replica) -> Option<Step> {
        let (index, term) = (replica.machine.members().pending()?.at, replica.raft.term());
        let request = self
            .requested
            .as_ref()
            .filter(|request| request.entry == LogId { term, index })?;
        let present = replica.raft.configuration();
        let left = present.changed(&request.change).ok()?;
        let only_removes = left.voters().count() < present.voters().count()
            && left.voters().all(|id| votes_in(present, id))
            && left
                .members()
                .iter()
                .all(|member| present.has_replica(member));
        let step = present.towards(&left).filter(|_| only_removes)?;
        // Another step may have changed the voters since the check.
        let is_checked = !request.promotes && left.voters().eq(request.checked.voters());
        (is_checked || missing_for(&step, replica).is_empty()).then_some(step)
    }

    /// Takes the next step of the pending change.
    pub(in crate::node) fn step(
        &mut self,
        replica: &mut Replica,
        snapshots: &Snapshots,
        effects: &mut Vec<Effect>,
    ) {
        // Only a step that cannot be taken needs a timer.
        self.give_up_at = None;
        self.awaited.clear();
        if replica.leads.is_none() || !replica.machine.initialised() {
            return;
        }
        if replica.awaits_oldest_level() {
            return; // The level decides how the steps are applied.
        }
        let members = replica.machine.members();
        let pending = members.pending().map(|pending| pending.at);
        if self.begun.map(|(at, _)| at) != pending {
            self.begun = pending.map(|at| (at, replica.now));
        }
        let target = members.wanted();
        if target.voters().next().is_none() {
            // A cluster without voters could commit nothing, not even a change that adds voters
            // again.
            return replica.halt(Halt::NobodyVotes);
        }
        if replica.raft.configuration().is_joint() {
            return; // Raft leaves the joint configuration by itself.
        }
        if replica.applied.index < replica.raft.configuration_index() {
            return; // Applying the last step can change the target.
        }
        let defers = replica.config.has_planted_bug(Flaw::RemovalDeferred);
        if !defers && let Some(step) = self.requested_removal(replica) {
            // If this fails, the next step tries again.
            let _ = replica.raft.reconfigure(step, effects);
            return;
        }
        let step = match replica.raft.configuration().towards(target) {
            Some(step) => step,
            // The wanted members are in force already, but the entry that ends the change must come
            // after its request.
            None if pending.is_some_and(|at| replica.raft.configuration_index() < at) => {
                Step::Simple(target.clone())
            }
            None => return,
        };
        // A client is refused, as by ZooKeeper.
        if let (Step::Joint(next), Some(pending)) = (&step, members.pending())
            && pending.is_by_client()
            && !replica
                .raft
                .reaches_majority_of(&next.voters().collect::<Vec<_>>())
        {
            return self.refuse(pending.at, replica);
        }
        // A lasting change may be old, so the check of its request may no longer hold.
        if !defers && !replica.machine.blocks_additions() {
            self.awaited = missing_for(&step, replica);
        }
        if self.awaited.is_empty() {
            match replica.raft.reconfigure(step, effects) {
                Ok(_) => return,
                Err(Unready::Behind(learner)) => {
                    let progress = snapshots
                        .progress_of(learner, replica)
                        .map(CopyProgress::position);
                    if progress != self.progress
                        && !replica.config.has_planted_bug(Flaw::ChangeHasDeadline)
                    {
                        self.begun = pending.map(|at| (at, replica.now));
                    }
                    self.progress = progress;
                }
                Err(_) => {}
            }
        }
        if let Some(step) = step_without_waiting(replica) {
            // If this fails too, the next step tries again.
            let _ = replica.raft.reconfigure(step, effects);
        }
        if let Some((change, since)) = self.begun {
            self.give_up(change, since, replica);
        }
    }

    /// Abandons a change at once. One proposal is enough, as in `give_up`.
    fn refuse(&mut self, change: Index, replica: &mut Replica) {
        if self.refused != Some(change) && replica.propose(&LogCommand::Abandon { change }) {
            self.refused = Some(change);
        }
    }

    /// Abandons a change whose next step cannot be taken, once it has timed out.
    fn give_up(&mut self, change: Index, since: Time, replica: &mut Replica) {
        // A client cannot cancel its change, and its session waits for the reply.
        let expires = replica.machine.blocks_additions()
            || replica.config.has_planted_bug(Flaw::ChangeHasDeadline);
        let limit = if expires {
            replica.config.change_limit
        } else {
            Span(u64::MAX)
        };
        let mut due = since + limit;
        // One proposal is enough: it stays in this leader's log, and another leader starts its own
        // clock.
        if due <= replica.now && replica.propose(&LogCommand::Abandon { change }) {
            self.begun = Some((change, replica.now));
            due = replica.now + limit;
        }
        // A leader that is too busy to propose tries again in each step, and needs no timer for
        // that.
        self.give_up_at = Some(due).filter(|due| replica.now < *due);
    }

    /// When the pending change is to be abandoned.
    pub(in crate::node) fn deadline(&self, replica: &Replica) -> Time {
        match self.give_up_at {
            Some(due) if replica.leads.is_some() => due,
            _ => Time::NEVER,
        }
    }
}

fn votes_in(configuration: &Configuration, id: NodeId) -> bool {
    configuration.voters().any(|voter| voter == id)
}

/// The unreachable voters of a step, if the others are not a majority. A joint configuration cannot
/// be taken back, so entering it then would stop the cluster.
fn missing_for(step: &Step, replica: &Replica) -> Vec<NodeId> {
    let Step::Joint(next) = step else {
        return Vec::new();
    };
    let missing = Vec::from_iter(next.voters().filter(|id| !replica.raft.hears_from(*id)));
    if 2 * missing.len() < next.voters().count() {
        Vec::new()
    } else {
        missing
    }
}

/// The part of an operator's change that need not wait for members that are behind or down.
fn step_without_waiting(replica: &Replica) -> Option<Step> {
    if replica.machine.blocks_additions() {
        return None;
    }
    let (raft, target) = (&replica.raft, replica.machine.members().wanted());
    let present = raft.configuration();
    // A voter stays until its successors vote, so the cluster tolerates as many failures.
    let staying = present
        .members()
        .iter()
        .filter(|member| member.role.votes() && !votes_in(target, member.id));
    let ready = target.members().iter().map(|member| {
        if votes_in(present, member.id) || raft.has_caught_up(member.id) {
            member.clone()
        } else {
            member.with_role(MemberRole::Learner)
        }
    });
    let next = Configuration::new(staying.cloned().chain(ready).collect());
    present
        .towards(&next)
        .filter(|step| missing_for(step, replica).is_empty())
}

#[cfg(test)]
mod tests {
    use alloc::vec;
    use alloc::vec::Vec;

    use super::*;
    use crate::base::id::Term;
    use crate::config::NodeConfig;
    use crate::members::Configuration;
    use crate::node::{Boot, Node, NodeInput, NodeOutput, SnapshotImage};
    use crate::raft::message::{SnapshotMeta, Vote};
    use crate::service::machine::Machine;

    /// The reason why a node halts whose snapshot holds these members.
    fn halts_with(members: Configuration) -> Option<Halt> {
        let mut machine = Machine::new();
        let init = LogCommand::Init {
            members,
            secret: [7; 32],
            features: crate::config::FEATURE_LEVEL,
            max_depth: 10,
        };
        machine.execute(Index(1), Time(0), &init, &mut Vec::new());
        let (part, _) = machine.part(&[], u64::MAX);
        let term = Term(1);
        let vote = Vote {
            term,
            voted_for: None,
        };
        let meta = SnapshotMeta {
            last: LogId {
                term,
                index: Index(1),
            },
            stamp: Time(0),
            configuration: Configuration::of_voters([NodeId(1)]),
        };
        let boot = Boot {
            vote,
            commit_hint: Index(1),
            snapshot: Some(SnapshotImage {
                meta,
                parts: vec![part],
            }),
            log: Vec::new(),
        };
        let config = NodeConfig::new(NodeId(1), vec![NodeId(1)]);
        let mut node = Node::new(config, boot, [7; 32], Time(0)).unwrap();
        let (mut inputs, mut out) = (Vec::new(), Vec::new());
        for ms in 0..100 {
            node.handle(Time(ms * 1_000), inputs.drain(..), &mut out);
            for output in out.drain(..) {
                match output {
                    NodeOutput::Write { id, .. } => inputs.push(NodeInput::Written(id)),
                    NodeOutput::Halt(why) => return Some(why),
                    _ => {}
                }
            }
        }
        assert!(node.replica.raft.serving());
        None
    }

    #[test]
    fn a_state_without_voters_ends_the_leader_and_does_not_stall_it() {
        assert_eq!(halts_with(Configuration::of_voters([NodeId(1)])), None);
        let without = halts_with(Configuration::default());
        assert_eq!(without, Some(Halt::NobodyVotes));
    }
}
