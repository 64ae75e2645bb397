//! What is known about the ZooKeeper server that this one replaces.

use std::collections::BTreeMap;
use std::path::PathBuf;

use otterkeeper_node::base::id::NodeId;

/// The settings of the ports that ZooKeeper has too.
pub(in crate::settings) const PORTS: [&str; 5] = [
    "listen",
    "zk-listen",
    "zk-tls-listen",
    "commands-listen",
    "metrics-listen",
];

#[derive(Clone, Default, Debug)]
pub(crate) struct Predecessor {
    pub(crate) data_dir: Option<PathBuf>,
    pub(crate) log_dir: Option<PathBuf>,
    /// Other directories in which ZooKeeper's data may be, if the settings are wrong.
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
    /// Differences that affect nothing which works today.
    pub(crate) minor_differences: Vec<String>,
    pub(crate) ignores_quotas: bool,
    /// Whether its settings have no client port, and the operator has not chosen `off`.
    pub(crate) lacks_client_port: bool,
    /// The zxid that its files had when they were checked.
    pub(crate) least_zxid: u64,
    /// Whether the settings were translated for this start, instead of saved by the check.
    pub(crate) is_from_zoo_cfg: bool,
    /// Whether 0.1.2 or earlier set this member up, so that its reading of the files still applies.
    pub(crate) is_inherited: bool,
    /// HOST:PORT of the ensemble's observers, which may include this server.
    pub(crate) observers: BTreeMap<NodeId, String>,
}

impl Predecessor {
    /// Merges the values from the settings over those that were read from `zoo.cfg`.
    pub(crate) fn over(self, mut read: Self) -> Self {
        read.dual_stack.extend(self.dual_stack);
        read.observers.extend(self.observers);
        Self {
            data_dir: self.data_dir.or(read.data_dir),
            log_dir: self.log_dir.or(read.log_dir),
            needs_directory: self.needs_directory.or(read.needs_directory),
            needs_data: self.needs_data.or(read.needs_data),
            least_zxid: self.least_zxid,
            ..read
        }
    }

    /// The settings that pass the same information to a later start.
    pub(in crate::settings) fn settings(
        &self,
    ) -> impl Iterator<Item = (&'static str, Vec<String>)> {
        fn list(items: impl IntoIterator<Item: ToString>) -> Vec<String> {
            items.into_iter().map(|item| item.to_string()).collect()
        }
        let path = |path: &Option<PathBuf>| list(path.iter().map(|path| path.display()));
        let directory = self.needs_directory.iter().map(|_| "directory");
        let data = self.needs_data.iter().map(|_| "data");
        let observers = self.observers.iter();
        let observers = observers.map(|(id, address)| format!("{}={address}", id.server_id()));
        [
            ("zookeeper-data-dir", path(&self.data_dir)),
            ("zookeeper-log-dir", path(&self.log_dir)),
            (
                "zookeeper-zxid",
                list(Some(self.least_zxid).filter(|zxid| *zxid > 0)),
            ),
            ("zookeeper-require", list(directory.chain(data))),
            ("zookeeper-observer", list(observers)),
            ("dual-stack", list(&self.dual_stack)),
        ]
        .into_iter()
        .filter(|(_, values)| !values.is_empty())
    }
}
