//! Checks that a leader enters a joint configuration only while it hears from a majority of the new
//! voters. Without them it could neither finish the change nor take it back.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use litemap::LiteMap;

use crate::base::id::{Index, NodeId};
use crate::base::time::Time;
use crate::node::{NodeInput, View};
use crate::raft::note::Role;

/// The record of one process of a member.
#[derive(Clone, Default)]
pub(crate) struct JointChanges {
    /// When the last message from each peer arrived, by the member's clock.
    heard_at: LiteMap<NodeId, Time>,
    /// The index of its configuration after the last step.
    checked: Index,
}

impl JointChanges {
    /// Records an input of the step that starts when the member's clock shows `now`.
    pub(crate) fn receive(&mut self, now: Time, input: &NodeInput) {
        if let NodeInput::Peer { from, .. } = input {
            self.heard_at.insert(*from, now);
        }
    }

    /// Checks the configuration that the step which has just ended may have added.
    pub(crate) fn check_step(&mut self, view: View<'_>) -> Result<(), String> {
        let (at, next) = (view.configuration_index(), view.configuration());
        let is_new = core::mem::replace(&mut self.checked, at) != at;
        if !is_new || view.role() != Role::Leader || !next.is_joint() {
            return Ok(());
        }
        let term_at = |index| view.entry(index).map(|entry| entry.id.term);
        let (machine, term) = (view.machine(), view.term());
        let pending = machine.members().pending();
        // A change that a client requests is subject to other rules.
        let is_operators = pending.is_none_or(|change| !change.is_by_client());
        // An operator can force a removal, but only on the leader that takes the request.
        let may_be_forced = next
            .voters()
            .all(|id| next.old_voters().any(|old| old == id))
            && pending.is_some_and(|change| term_at(change.at).is_none_or(|asked| asked == term));
        if term_at(at) != Some(term) || !is_operators || may_be_forced {
            return Ok(());
        }
        let silence = view.settings().election_max().times(2);
        let is_silent = |id: &NodeId| {
            let heard_at = self.heard_at.get(id);
            *id != view.id() && heard_at.is_none_or(|at| *at + silence < view.now())
        };
        let silent = Vec::from_iter(next.voters().filter(is_silent).map(|id| id.0));
        let voters = next.voters().count();
        if voters - silent.len() > voters / 2 {
            return Ok(());
        }
        Err(format!(
            "changes to {voters} voters at {at}, although it does not hear from {silent:?}"
        ))
    }
}
