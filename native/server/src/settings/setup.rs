//! The checked settings of a server.

use core::time::Duration;
use std::collections::BTreeMap;
use std::path::PathBuf;

use otterkeeper_node::base::id::{Index, NodeId};
use otterkeeper_node::base::time::Span;
use otterkeeper_node::config::NodeConfig;
use otterkeeper_node::lifecycle::Uid;
use tracing::Level;

use super::Predecessor;
use crate::api::zookeeper::four_letter_words;
use crate::driver::ClientLimits;
use crate::maintenance::backup::Schedule;
use crate::security::Security;

/// The checked settings of a server.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Settings of the node.
    pub node: NodeConfig,
    /// The data directory.
    pub data: PathBuf,
    /// HOST:PORT of the HTTP port.
    pub listen: String,
    /// HOST:PORT of the port for ZooKeeper's protocol, if there is one.
    pub zk_listen: Option<String>,
    /// HOST:PORT at which ZooKeeper's clients reach this server, if an operator has named it for
    /// them.
    pub zk_advertise: Option<String>,
    /// HOST:PORT of each member, this one included.
    pub members: BTreeMap<NodeId, String>,
    /// Whether `members` holds only this server because no member was listed.
    pub is_alone: bool,
    /// Whether the server waits until it is added to a cluster that exists.
    pub joins: bool,
    /// Host names under which browsers may reach the server: those that were given, and its own.
    pub host_names: Vec<String>,
    /// The four-letter words that the server answers.
    pub words: four_letter_words::Allowed,
    /// What protects the server.
    pub security: Security,
    /// The minimum level that is logged.
    pub log_level: Level,
    /// Whether each line of the log is JSON.
    pub log_json: bool,
    /// The limits for one client.
    pub limits: ClientLimits,
    /// The file of the audit log, if there is one.
    pub audit_log: Option<PathBuf>,
    /// Bytes that stay free on the disk.
    pub disk_reserve: u64,
    /// Bytes of the flight recorder, or 0 for none.
    pub flight_bytes: u64,
    /// HOST:PORT at which the other members reach this server, if `--advertise` names it.
    pub(crate) advertise: Option<String>,
    /// This server's address for clients as the configuration holds it, if `--zk-config-entry`
    /// applies.
    pub(crate) zk_config_entry: Option<String>,
    /// Whether this server asks to be added as a learner.
    pub(crate) is_learner: bool,
    /// HOST:PORT of a second port for ZooKeeper's clients, which accepts only TLS.
    pub(crate) zk_tls_listen: Option<String>,
    /// The listen backlog of the ports for ZooKeeper's clients, if it is not the largest possible.
    pub(crate) zk_listen_backlog: Option<i32>,
    /// HOST:PORT of a port that serves only `/commands`.
    pub(crate) commands_listen: Option<String>,
    /// HOST:PORT of a port that serves only `/metrics`.
    pub(crate) metrics_listen: Option<String>,
    /// Whether empty servers join, and replace lost disks, without an operator.
    pub(crate) auto_join: bool,
    pub(crate) leader_priority: u32,
    /// How long a member must be silent before an empty server replaces it.
    pub(crate) replace_after: Duration,
    /// The only cluster that this server may belong to.
    pub(crate) cluster_id: Option<Uid>,
    /// Whether the server was started with `--config`.
    pub(crate) has_settings_file: bool,
    /// How long an empty server listens for an existing cluster.
    pub(crate) discovery: Span,
    /// Whether ZooKeeper's port offers ClickHouse Keeper's extensions.
    pub(crate) clickhouse_extensions: bool,
    /// Consent to a first start with doubtful files of ZooKeeper.
    pub(crate) allows_incomplete: bool,
    pub(crate) predecessor: Predecessor,
    /// The file without which an empty server imports nothing.
    pub(crate) import_once: Option<PathBuf>,
    /// How long a starting member stays unready while it does not reach the other voters.
    pub(crate) ready_wait: Duration,
    pub(crate) backups: Schedule,
    pub(crate) memory_bytes: Option<u64>,
    pub(crate) scrub_interval: Duration,
    pub(crate) forget_old_copy: Option<Index>,
}

impl Setup {
    pub(super) fn new() -> Self {
        Self {
            node: NodeConfig::new(NodeId(0), Vec::new()).for_server(),
            data: PathBuf::new(),
            listen: String::new(),
            zk_listen: None,
            zk_advertise: None,
            members: BTreeMap::new(),
            is_alone: false,
            joins: false,
            host_names: Vec::new(),
            words: four_letter_words::Allowed::default(),
            security: Security::default(),
            log_level: Level::INFO,
            log_json: false,
            limits: ClientLimits::default(),
            audit_log: None,
            disk_reserve: 0,
            flight_bytes: 0,
            advertise: None,
            zk_config_entry: None,
            is_learner: false,
            zk_tls_listen: None,
            zk_listen_backlog: None,
            commands_listen: None,
            metrics_listen: None,
            auto_join: false,
            leader_priority: 0,
            replace_after: Duration::ZERO,
            cluster_id: None,
            has_settings_file: false,
            allows_incomplete: false,
            predecessor: Predecessor::default(),
            import_once: None,
            ready_wait: Duration::ZERO,
            discovery: Span(0),
            clickhouse_extensions: false,
            backups: Schedule::default(),
            memory_bytes: None,
            scrub_interval: Duration::ZERO,
            forget_old_copy: None,
        }
    }
}
