//! Reads the outcome of a membership change from a later leader's status. The leader that was asked
//! may not know it, or may never reply, for example if it was removed while it was cut off.

use otterkeeper_api::members::Member;
use otterkeeper_api::names::{MemberRole, Role};
use otterkeeper_api::status::Status;

/// What a command asks for.
pub(super) enum Goal {
    Role(MemberRole),
    Removal,
    /// Another replica in the same role, at the address that it advertises, if any.
    Replacement(Option<String>),
    Cancellation,
}

pub(super) struct Request {
    id: u64,
    goal: Goal,
    /// The status of the leader, just before the request was sent to it.
    before: Status,
    /// The term of the latest leader, and the end of its log when it was first seen.
    inherited: (u64, u64),
}

impl Request {
    pub(super) const fn new(id: u64, goal: Goal, before: Status) -> Self {
        Self {
            id,
            goal,
            before,
            inherited: (0, 0),
        }
    }

    /// Whether the change has been made, or `None` if this status does not show that yet.
    pub(super) fn is_made(&mut self, now: &Status) -> Option<bool> {
        let is_successor = now.role == Role::Leader
            && now.cluster == self.before.cluster
            && now.term > self.before.term;
        if !is_successor {
            return None;
        }
        if self.inherited.0 != now.term {
            self.inherited = (now.term, now.last_index?.0);
        }
        // The request may be among the entries that it has yet to apply.
        if now.applied.0 < self.inherited.1.max(now.configuration?.0) {
            return None;
        }
        // A change that names no member, such as one of addresses, may hide the outcome too.
        let is_pending = now.pending.iter().any(|change| change.id == self.id)
            || now.change_pending && now.pending.is_empty();
        let role = |status| self.member(status).map(|member| member.role);
        match &self.goal {
            Goal::Cancellation => Some(!is_pending),
            _ if is_pending => None,
            _ if now.configuration? == self.before.configuration? => Some(false),
            Goal::Role(goal) => Some(role(now) == Some(*goal) && role(&self.before) != role(now)),
            Goal::Removal => Some(role(now).is_none() && role(&self.before).is_some()),
            Goal::Replacement(address) => self.is_replaced(address.as_ref(), now).then_some(true),
        }
    }

    /// No status names replicas, but a leader accepts acknowledgements only from the configured
    /// one.
    fn is_replaced(&self, address: Option<&String>, now: &Status) -> bool {
        let Some((old, new)) = self.member(&self.before).zip(self.member(now)) else {
            return false;
        };
        let takes_part = now.id == Some(self.id) || new.matched.is_some_and(|index| index.0 > 0);
        takes_part && new.role == old.role && new.address == *address.unwrap_or(&old.address)
    }

    fn member<'a>(&self, status: &'a Status) -> Option<&'a Member> {
        status.members.iter().find(|member| member.id == self.id)
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_api::Decimal;

    use super::*;

    /// A leader that has applied its whole log, in which member 3 has this role.
    fn leader(term: u64, configuration: u64, role: Option<MemberRole>) -> Status {
        Status {
            role: Role::Leader,
            term,
            configuration: Some(Decimal(configuration)),
            last_index: Some(Decimal(20)),
            applied: Decimal(20),
            members: Vec::from_iter(role.map(|role| Member {
                id: 3,
                address: "old:1".into(),
                role,
                ..Member::default()
            })),
            ..Status::default()
        }
    }

    const VOTER: Option<MemberRole> = Some(MemberRole::Voter);

    #[test]
    fn only_a_later_leader_that_has_applied_its_log_knows_the_outcome() {
        let removal = || Request::new(3, Goal::Removal, leader(1, 5, VOTER));
        assert_eq!(removal().is_made(&leader(1, 9, None)), None);
        assert_eq!(removal().is_made(&leader(2, 9, None)), Some(true));
        assert_eq!(removal().is_made(&leader(2, 9, VOTER)), Some(false));

        let (mut request, mut now) = (removal(), leader(2, 5, VOTER));
        now.last_index = Some(Decimal(21));
        assert_eq!(request.is_made(&now), None);
        // Later writes do not delay the answer.
        (now.applied, now.last_index) = (Decimal(21), Some(Decimal(30)));
        assert_eq!(request.is_made(&now), Some(false));
        now.change_pending = true;
        assert_eq!(request.is_made(&now), None);

        let mut stranger = Request::new(3, Goal::Removal, leader(1, 5, None));
        assert_eq!(stranger.is_made(&leader(2, 9, None)), Some(false));
    }

    #[test]
    fn a_status_without_the_index_of_its_configuration_proves_nothing() {
        let unindexed = |status| Status {
            configuration: None,
            ..status
        };
        let mut request = Request::new(3, Goal::Removal, leader(1, 5, VOTER));
        assert_eq!(request.is_made(&unindexed(leader(2, 9, None))), None);

        let mut now = leader(2, 5, VOTER);
        now.members[0].matched = Some(Decimal(20));
        let mut request = Request::new(3, Goal::Replacement(None), unindexed(leader(1, 5, VOTER)));
        assert_eq!(request.is_made(&now), None);
    }

    #[test]
    fn a_replacement_is_made_once_the_new_server_takes_part() {
        for (address, configuration, matched, expected) in [
            (None, 5, 20, Some(false)),
            (None, 9, 0, None),
            (None, 9, 20, Some(true)),
            (Some("new:1".into()), 9, 20, None),
        ] {
            let mut now = leader(2, configuration, VOTER);
            now.members[0].matched = Some(Decimal(matched));
            let mut request = Request::new(3, Goal::Replacement(address), leader(1, 5, VOTER));
            assert_eq!(request.is_made(&now), expected);
        }
    }
}
