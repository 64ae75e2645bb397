//! The last changes of the role, the term or the leader of this member, each with the reason that
//! the core gives.

use std::collections::VecDeque;
use std::time::SystemTime;

use otterkeeper_node::base::id::{NodeId, Term};
use otterkeeper_node::raft::note::{Role, RoleReason};

/// How many changes are kept.
const KEPT: usize = 32;

/// A change of the role, the term or the leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct RoleChange {
    pub(crate) at: SystemTime,
    pub(crate) role: Role,
    pub(crate) term: Term,
    pub(crate) leader: Option<NodeId>,
    /// Absent if only the leader changed.
    pub(crate) why: Option<RoleReason>,
}

impl RoleChange {
    /// Why it happened, for the log.
    pub(super) const fn reason(&self) -> &'static str {
        match self.why {
            Some(RoleReason::ElectionTimeout) => "no leader was heard within the election timeout",
            Some(RoleReason::Asked) => "the leader asked this member to take over",
            Some(RoleReason::PreVoteWon) => "a majority has no leader either",
            Some(RoleReason::Won) => "a majority voted for this member",
            Some(RoleReason::Lost) => "a majority refused to vote for this member",
            Some(RoleReason::HigherTerm) => "another member has a higher term",
            Some(RoleReason::LeaderFound) => "another member leads this term",
            Some(RoleReason::Voted) => "this member supports another candidate",
            Some(RoleReason::NoQuorum) => "a majority stopped answering this leader",
            Some(RoleReason::DiskStalled) => "this leader's disk stalled",
            Some(RoleReason::Removed) => "this member was removed",
            Some(RoleReason::LeadershipTransferred) => "this leader handed over",
            None if self.leader.is_some() => "the leader made contact",
            None => "no leader is in contact",
        }
    }
}

/// The last changes, oldest first.
#[derive(Clone, Default, Debug)]
pub(crate) struct RoleChanges {
    kept: VecDeque<RoleChange>,
    /// Whether the last one was noted in the current step, so that its leader is not known yet.
    is_open: bool,
}

impl RoleChanges {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &RoleChange> {
        self.kept.iter()
    }

    /// Records a role change that the core reports. A pre-candidate without a quorum keeps
    /// retrying, which does not count as a change.
    pub(super) fn note(&mut self, role: Role, term: Term, why: RoleReason) {
        let present = (role, term, None);
        let last = self.kept.back();
        if last.is_none_or(|last| (last.role, last.term, last.leader) != present) {
            self.push(role, term, None, Some(why));
        }
        self.is_open = true;
    }

    /// Records the state at the end of a step in which something changed, and returns that change.
    pub(super) fn settle(&mut self, role: Role, term: Term, leader: Option<NodeId>) -> RoleChange {
        let is_open = core::mem::take(&mut self.is_open);
        match self.kept.back_mut() {
            Some(last) if is_open && (last.role, last.term) == (role, term) => last.leader = leader,
            _ => self.push(role, term, leader, None),
        }
        // Both arms leave at least one change in `kept`.
        self.kept[self.kept.len() - 1].clone()
    }

    fn push(&mut self, role: Role, term: Term, leader: Option<NodeId>, why: Option<RoleReason>) {
        if self.kept.len() == KEPT {
            self.kept.pop_front();
        }
        self.kept.push_back(RoleChange {
            at: SystemTime::now(),
            role,
            term,
            leader,
            why,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_has_its_reason_and_its_leader() {
        let mut changes = RoleChanges::default();
        let (one, two) = (Some(NodeId(1)), Some(NodeId(2)));
        changes.settle(Role::Follower, Term(0), None);
        // The second attempt succeeds within one step.
        changes.note(Role::PreCandidate, Term(0), RoleReason::ElectionTimeout);
        changes.settle(Role::PreCandidate, Term(0), None);
        changes.note(Role::PreCandidate, Term(0), RoleReason::ElectionTimeout);
        changes.note(Role::Leader, Term(1), RoleReason::Won);
        changes.settle(Role::Leader, Term(1), one);
        changes.note(Role::Follower, Term(2), RoleReason::HigherTerm);
        changes.settle(Role::Follower, Term(2), None);
        changes.settle(Role::Follower, Term(2), two);
        let short = |change: &RoleChange| (change.role, change.term.0, change.leader, change.why);
        let found: Vec<_> = changes.iter().map(short).collect();
        let expected = [
            (Role::Follower, 0, None, None),
            (
                Role::PreCandidate,
                0,
                None,
                Some(RoleReason::ElectionTimeout),
            ),
            (Role::Leader, 1, one, Some(RoleReason::Won)),
            (Role::Follower, 2, None, Some(RoleReason::HigherTerm)),
            (Role::Follower, 2, two, None),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn old_changes_give_way() {
        let mut changes = RoleChanges::default();
        for term in 0..100 {
            changes.settle(Role::Follower, Term(term), None);
        }
        let terms: Vec<u64> = changes.iter().map(|change| change.term.0).collect();
        assert_eq!(terms, (68..100).collect::<Vec<_>>());
    }
}
