//! What a node does only while it leads: it ends silent sessions and expired znodes, renews leases,
//! accepts forwarded commands, raises the feature level and changes the members.

pub(super) mod auto_join;
pub(super) mod cleaning;
pub(super) mod expiry;
pub(super) mod forwarded;
pub(super) mod levels;
pub(super) mod marking;
pub(super) mod member_change;
pub(super) mod renewals;
