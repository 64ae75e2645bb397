//! What a simulated node runs in: the network, its disk, its clock, its driver, and the faults that
//! strike them.

pub(super) mod clock;
pub(super) mod disk;
pub(super) mod fault;
pub(super) mod host;
pub(super) mod member;
pub(super) mod net;
mod reads;
