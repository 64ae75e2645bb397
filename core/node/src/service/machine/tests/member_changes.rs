//! Which membership changes the state machine accepts while one is pending, and how it follows
//! their steps.

use super::*;
use crate::base::id::ReplicaId;
use crate::config::LASTING_CHANGES_LEVEL as LASTING;
use crate::members::{self, Member, MemberRole};
use crate::request::Reconfig;
use crate::service::command::Reconfigure;

fn voter(id: u64) -> Member {
    Member {
        id: NodeId(id),
        replica: ReplicaId(id.into()),
        address: String::new(),
        clients: String::new(),
        role: MemberRole::Voter,
    }
}

fn voters(ids: &[u64]) -> Configuration {
    Configuration::new(ids.iter().copied().map(voter).collect())
}

impl Log {
    fn with_three_voters(level: u32) -> Self {
        let mut log = Self::new();
        log.machine.raise_level(level);
        let (machine, moment) = (&mut log.machine, (log.index, 0));
        let settled = machine.settle_members(moment, voters(&[1, 2, 3]), &mut Vec::new());
        assert!(settled.is_ok());
        log
    }

    /// Whether an operator's request for these voters becomes the pending change.
    fn operator_asks(&mut self, ids: &[u64], version: Option<Index>) -> bool {
        let change = members::Change::Replace(voters(ids).members().to_vec());
        let (origin, request) = (self.origin(), Reconfigure { version, change });
        is_pending(&self.apply(&LogCommand::Reconfigure { origin, request }))
    }

    /// The same for a client's request to remove member 3.
    fn client_asks(&mut self) -> bool {
        self.ids = vec![Identity {
            scheme: acl::SUPER.into(),
            id: String::new(),
        }];
        let request = WriteRequest::Reconfig(Reconfig {
            joining: String::new(),
            leaving: "3".into(),
            members: String::new(),
            version: None,
            met: Vec::new(),
        });
        is_pending(&self.write(SessionId(2), request))
    }

    /// Commits a configuration, and returns whether it is settled now.
    fn settles(&mut self, step: &Configuration) -> bool {
        self.index = self.index.next();
        let (machine, moment) = (&mut self.machine, (self.index, 0));
        machine.configured(moment, step, &mut Vec::new());
        machine.members().settled() == step
    }
}

fn is_pending(applied: &Applied) -> bool {
    match applied {
        Applied::Pending(_) => true,
        Applied::Reconfigured {
            result: Err(Error::ReconfigInProgress),
            ..
        } => false,
        other => panic!("{other:?}"),
    }
}

#[test]
fn only_an_operator_with_the_current_version_amends_a_lasting_change() {
    for level in [LASTING - 1, LASTING] {
        let mut log = Log::with_three_voters(level);
        assert!(log.operator_asks(&[1, 2], None));
        assert!(!log.client_asks());
        assert!(!log.operator_asks(&[1], Some(Index(99))));
        assert_eq!(log.operator_asks(&[1], None), level == LASTING);
    }
}

#[test]
fn only_a_lasting_change_settles_its_steps_and_never_a_joint_one() {
    let third_as = |role| Configuration::new(vec![voter(1), voter(2), voter(3).with_role(role)]);
    for (level, is_client) in [(LASTING - 1, false), (LASTING, true), (LASTING, false)] {
        let mut log = Log::with_three_voters(level);
        assert!(is_client && log.client_asks() || log.operator_asks(&[1, 2], None));
        assert!(!log.settles(&third_as(MemberRole::Demoted)));
        let lasts = level == LASTING && !is_client;
        assert_eq!(log.settles(&third_as(MemberRole::Learner)), lasts);
        assert!(log.settles(&voters(&[1, 2])));
    }
}

#[test]
fn a_member_stays_out_if_its_removal_is_cancelled_too_late() {
    let mut log = Log::with_three_voters(LASTING);
    assert!(log.operator_asks(&[1, 2], None));
    assert!(log.operator_asks(&[1, 2, 3, 4], None));
    assert!(log.settles(&voters(&[1, 2])));
    assert_eq!(*log.machine.members().wanted(), voters(&[1, 2, 4]));
}
