//! The simulated clients: the commands that they get, and what becomes of their calls.

pub(super) mod console;
pub(super) mod gone;
pub(super) mod guests;
pub(super) mod judge;
pub(super) mod writes;
