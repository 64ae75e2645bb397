//! How the page names and draws the messages of a cluster.

pub(crate) mod kind;
pub mod shape;
