//! The coordination service as a state machine: znodes, sessions, watches, permissions and quotas. The
//! service applies commands in the order of the log.

pub mod acl;
pub mod command;
pub mod machine;
pub mod quota;
pub mod session;
pub mod stored;
pub mod tree;
pub mod watch;
pub(crate) mod znode_write;

/// See [`otterkeeper_protocol::service::path`].
pub mod path {
    pub use otterkeeper_protocol::service::path::{
        CONFIG, InvalidPath, MIRROR, QUOTA, ZOOKEEPER, check, depth, is_plausible, is_system,
        is_valid, name, parent, prefix,
    };
}
