//! The coordination service as a state machine: znodes, sessions, watches, permissions and quotas.
//! The service applies commands in the order of the log.

pub mod acl;
pub mod command;
pub mod machine;
pub mod quota;
pub mod session;
pub mod stored;
pub mod tree;
pub mod watch;
pub(crate) mod znode_write;

pub use otterkeeper_protocol::service::path;
