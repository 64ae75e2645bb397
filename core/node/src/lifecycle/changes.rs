//! Which membership changes an operator may ask for. None may cost the cluster its majority, alone
//! or with those that are pending, and none may stop its writes.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::base::id::NodeId;
use crate::config::Flaw;
use crate::members::{Change, Configuration};
use crate::node::{Reconfigure, View};

/// The cluster as the member that receives an operator's request sees it.
pub struct ChangeCheck<'a> {
    pub node: View<'a>,
    /// Whether this member has a connection to another.
    pub is_connected: &'a dyn Fn(NodeId) -> bool,
}

impl ChangeCheck<'_> {
    /// Checks a change of member `id`.
    ///
    /// # Errors
    /// Why it would endanger the majority. A malformed change is left to the state machine.
    pub fn change(&self, id: NodeId, change: &Change) -> Result<(), String> {
        let settled = self.settled();
        let Ok(target) = settled.changed(change) else {
            return Ok(());
        };
        self.quorum(&target)?;
        let Some(wanted) = self.with_pending(change) else {
            return Ok(());
        };
        if votes(settled, id)
            && !votes(&target, id)
            && self.reaches(id)
            && let Some(learner) = wanted.voters().find(|voter| !votes(settled, *voter))
        {
            return Err(format!(
                "the promotion of member {learner} is pending, so the cluster still needs the vote \
                 of member {id}: wait for it, run `otterkeeper cluster cancel {learner}`, or \
                 override this with the command line's --force"
            ));
        }
        self.pending_removals(id, &wanted)
    }

    /// Checks that member `id`, which allows the tree `share` bytes, would not stop writes by
    /// voting. It is for new voters only: a replacement is never blocked.
    ///
    /// # Errors
    /// If it would lower the enforced limit to the size of today's tree, or below.
    pub fn new_voter(&self, id: NodeId, share: Option<u64>) -> Result<(), String> {
        let tree = self.node.machine().tree().counted_bytes();
        let limit = self.node.verdicts().tree_limit;
        let lowers = |share| limit.is_none_or(|limit| share < limit.bytes);
        let is_exempt = self
            .node
            .settings()
            .has_planted_bug(Flaw::SmallVoterAdmitted);
        match share {
            Some(share) if share <= tree && lowers(share) && !is_exempt => Err(format!(
                "the memory budget of member {id} allows a tree of {} MiB, but the tree has {} MiB, \
                 so all members would refuse writes that grow it: give that server more memory and \
                 raise its --memory-bytes, or override this with the command line's --force",
                share >> 20,
                tree.div_ceil(1 << 20)
            )),
            _ => Ok(()),
        }
    }

    /// The request that cancels the remainder of a member's pending change.
    ///
    /// # Errors
    /// If there is none, or the remaining changes need that member.
    pub fn cancel(&self, id: NodeId) -> Result<Reconfigure, String> {
        let machine = self.node.machine();
        let seat = |of: &Configuration| of.member(id).map(|member| (member.replica, member.role));
        if seat(self.settled()) == seat(machine.members().wanted()) {
            return Err(format!("no change of member {id} is pending"));
        }
        let joining = Vec::from_iter(self.settled().member(id).cloned());
        let leaving = Vec::from_iter(joining.is_empty().then_some(id));
        let change = Change::Incremental { joining, leaving };
        if let Some(wanted) = self.with_pending(&change) {
            self.pending_removals(id, &wanted)?;
        }
        let version = Some(machine.members_revision());
        Ok(Reconfigure { version, change })
    }

    /// Checks that giving up on the vote of member `id` leaves a majority for the pending removals.
    fn pending_removals(&self, id: NodeId, wanted: &Configuration) -> Result<(), String> {
        let settled = self.settled();
        // Pending promotions may never complete, so they do not count.
        let left = Configuration::of_voters(wanted.voters().filter(|voter| votes(settled, *voter)));
        if !votes(wanted, id)
            && let Some(leaving) = settled
                .voters()
                .find(|voter| *voter != id && !votes(wanted, *voter))
            && self.quorum(&left).is_err()
        {
            return Err(format!(
                "the removal of member {leaving} is pending, and too few of the other voters are \
                 reachable to form a majority: run `otterkeeper cluster cancel {leaving}` first"
            ));
        }
        Ok(())
    }

    fn quorum(&self, target: &Configuration) -> Result<(), String> {
        check_quorum(self.node.configuration(), target, |id| self.reaches(id))
    }

    /// The configuration that results from the pending change plus this one, if this one may amend
    /// it.
    fn with_pending(&self, change: &Change) -> Option<Configuration> {
        let machine = self.node.machine();
        if machine.blocks_additions() || self.node.settings().has_planted_bug(Flaw::RemovalDeferred)
        {
            return None;
        }
        machine.members().pending()?.target.changed(change).ok()
    }

    fn settled(&self) -> &Configuration {
        self.node.machine().members().settled()
    }

    fn reaches(&self, id: NodeId) -> bool {
        id == self.node.id() || (self.is_connected)(id)
    }
}

/// Checks that a majority of the voters in `target` is reachable. New ones have just answered.
///
/// # Errors
/// Which members are missing.
fn check_quorum(
    present: &Configuration,
    target: &Configuration,
    reaches: impl Fn(NodeId) -> bool,
) -> Result<(), String> {
    let is_missing = |id: &NodeId| present.member(*id).is_some() && !reaches(*id);
    let missing = Vec::from_iter(target.voters().filter(is_missing));
    let voters = target.voters().count();
    if 2 * missing.len() < voters {
        return Ok(());
    }
    Err(format!(
        "after this change there would be {voters} voters, and too few of them would be reachable \
         to form a majority, because member {} is down: start or remove it first, or override \
         this with the command line's --force",
        Vec::from_iter(missing.iter().map(NodeId::to_string)).join(" and member ")
    ))
}

fn votes(configuration: &Configuration, id: NodeId) -> bool {
    configuration.voters().any(|voter| voter == id)
}
