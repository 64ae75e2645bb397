//! The steps of the translation. Each takes the keys of one subject from the draft.

pub(super) mod access;
pub(super) mod admin_server;
pub(super) mod limits;
pub(super) mod members;
pub(super) mod monitoring;
pub(super) mod ports;
pub(super) mod tls;
