//! What ZooKeeper's servers keep on their disks and send each other, for clusters that move here or back. `directory` reads
//! the files of a server into a `tree`, and `snapshot` writes such a file. ZooKeeper's protocol for clients is in `zk`.

pub(crate) mod directory;
pub(crate) mod fence;
pub(crate) mod follower;
mod input;
pub(crate) mod leader;
mod log;
mod probe;
pub(crate) mod snapshot;
pub(crate) mod survey;
pub(crate) mod take_over;
mod transaction;
pub(crate) mod tree;
