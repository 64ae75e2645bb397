//! Commands that read and change znodes.

pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod edit;
pub(crate) mod explain;
pub(crate) mod get;
pub(crate) mod ls;
pub(crate) mod multi;
pub(crate) mod set;
pub(crate) mod stat;
pub(crate) mod tree;
pub(crate) mod watch;
