//! Which servers count as members: admitting them, adding them, and following them to new addresses.

pub(super) mod admission;
pub(super) mod applicants;
pub(super) mod growth;
pub(super) mod relocation;
pub(super) mod roster;
