//! Checks that an unforced membership change is refused if it would leave no reachable majority.
//! Who is reachable comes from the simulated network.

use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::ChangeCheck;

use super::World;
use crate::members::{Change, Member, MemberRole};
use crate::sim::Property;

impl World {
    /// Asks whether each voter could be removed or demoted now, without doing it. Real changes
    /// would rarely meet a cluster that has no voter to spare.
    pub(super) fn check_removals(&mut self) -> Option<()> {
        let node = self.leader()?;
        let (leader, settled) = (node.id(), node.machine().members().settled());
        // During a membership change, it is unclear which voters would remain.
        (settled == node.configuration()).then_some(())?;
        let is_connected = &|id| self.network.is_linked(leader, id);
        let check = ChangeCheck { node, is_connected };
        for voter in settled
            .members()
            .iter()
            .filter(|member| member.role.votes())
        {
            let left = Vec::from_iter(settled.voters().filter(|id| *id != voter.id));
            let reachable = left
                .iter()
                .filter(|id| **id == leader || is_connected(**id));
            // The state machine refuses a change that leaves no voter.
            if left.is_empty() || reachable.count() > left.len() / 2 {
                continue;
            }
            let mut changes = changes(voter).into_iter();
            if let Some((what, _)) =
                changes.find(|(_, change)| check.change(voter.id, change).is_ok())
            {
                let left = Vec::from_iter(left.iter().map(|id| id.0));
                let text = format!(
                    "member {leader} would {what} member {}, but reaches no majority of {left:?}",
                    voter.id
                );
                self.breach(Property::MajorityCommits, text);
                return None;
            }
        }
        Some(())
    }
}

/// The changes that take a member's vote away.
fn changes(voter: &Member) -> [(&'static str, Change); 2] {
    let learner = Member {
        role: MemberRole::Learner,
        ..voter.clone()
    };
    let change = |joining, leaving| Change::Incremental { joining, leaving };
    [
        ("remove", change(Vec::new(), Vec::from([voter.id]))),
        ("demote", change(Vec::from([learner]), Vec::new())),
    ]
}
