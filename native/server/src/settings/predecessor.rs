//! What `zoo.cfg` says about the ZooKeeper server that this one replaces, beyond the settings.

use std::collections::BTreeMap;
use std::path::PathBuf;

use otterkeeper_node::base::id::NodeId;

#[derive(Clone, Default, Debug)]
pub(crate) struct Predecessor {
    pub(crate) data_dir: Option<PathBuf>,
    pub(crate) log_dir: Option<PathBuf>,
    /// Other directories in which ZooKeeper's data may be, if the settings mislead.
    pub(crate) elsewhere: Vec<PathBuf>,
    /// The key that forbids a start without `version-2`, and the one that forbids an empty tree.
    pub(crate) needs_directory: Option<String>,
    pub(crate) needs_data: Option<String>,
    /// HOST:PORT at which it serves clients.
    pub(crate) clients: Option<String>,
    /// The settings in which 0.0.0.0 stands for IPv6 too.
    pub(crate) dual_stack: Vec<&'static str>,
    /// What clients or operators will notice after the swap.
    pub(crate) differences: Vec<String>,
    /// Whether 0.1.2 or earlier set this member up, so that its reading of the files still applies.
    pub(crate) is_inherited: bool,
    /// HOST:PORT of the ensemble's observers, which may include this server.
    pub(crate) observers: BTreeMap<NodeId, String>,
}
