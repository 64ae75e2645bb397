//! What `zoo.cfg` says about the ZooKeeper server that this one replaces, beyond the settings.

use std::collections::BTreeMap;
use std::path::PathBuf;

use otterkeeper_node::base::id::NodeId;

#[derive(Clone, Default, Debug)]
pub(crate) struct Predecessor {
    pub(crate) data_dir: Option<PathBuf>,
    pub(crate) log_dir: Option<PathBuf>,
    /// HOST:PORT of the ensemble's observers, which may include this server.
    pub(crate) observers: BTreeMap<NodeId, String>,
}
