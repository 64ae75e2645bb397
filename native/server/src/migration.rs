//! ZooKeeper's file formats and server-to-server protocol, for migrating from or back to ZooKeeper.
//! `directory` reads the files of a server into a `tree`, and `snapshot` writes such a file.
//! ZooKeeper's protocol for clients is in `api::zookeeper`.

pub mod directory;
mod feed;
pub(crate) mod fence;
pub mod follower;
pub(crate) mod fuzzing;
mod held;
mod jute_stream;
pub(crate) mod live_process;
pub(crate) mod local_files;
mod log;
pub(crate) mod observer;
pub mod plan;
pub(crate) mod probe;
pub mod snapshot;
mod transaction;
pub mod tree;
