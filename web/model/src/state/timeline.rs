//! A run with its branches, and the record of what happened in it.

pub(super) mod branches;
pub(super) mod message_trace;
mod recall;
pub(super) mod recorded;
pub(super) mod run;
pub(super) mod weight;
pub(super) mod writes;
