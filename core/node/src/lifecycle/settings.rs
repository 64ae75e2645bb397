//! What a run starts with: the operator's command, the settings, and ZooKeeper's files.

use alloc::collections::BTreeSet;
use alloc::string::String;

use super::Addresses;
use super::demands::{Demands, PeerTrust};
use super::import_rules::{Fingerprint, Report};
use super::logins::Logins;
use super::record::{History, Uid};
use crate::base::id::{Index, NodeId};
use crate::base::time::Span;
use crate::config::Flaw;

/// The operator's command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Intent {
    /// `serve`, which is a swap if ZooKeeper's files have data.
    Serve,
    /// `mirror`, with the quorum addresses of the ensemble.
    Mirror(BTreeSet<String>),
    Restore,
    Import,
    Recover,
}

#[derive(Clone, Default, Debug)]
pub struct Settings {
    pub id: NodeId,
    /// The peer list, with this server.
    pub listed: Addresses,
    /// Whether the peer list has only this server because none was given.
    pub is_alone: bool,
    /// HOST:PORT for members, for ZooKeeper's clients and for administrators; empty if unknown.
    pub address: String,
    pub clients: String,
    pub admin: String,
    pub joins: bool,
    pub is_learner: bool,
    /// The only cluster that this server may belong to.
    pub cluster_id: Option<Uid>,
    /// Whether empty servers wait for an operator's `cluster init`.
    pub needs_init: bool,
    /// The path of the data directory, for messages to the operator.
    pub directory: String,
    /// How long an empty server listens for an existing cluster before it founds one.
    pub discovery: Span,
    /// With `auto-join`: how long a member must be silent before it is replaced.
    pub auto_join: Option<Span>,
    /// The node's [`promise`](crate::config::NodeConfig::promise).
    pub promise: Span,
    pub peer_trust: PeerTrust,
    pub demands: Demands,
    pub logins: Logins,
    /// Overrides the old-copy verdict for this forgotten entry.
    pub forget_old_copy: Option<Index>,
    pub zookeeper: Option<ZooKeeperFiles>,
    /// What to do about ZooKeeper's data near the data directory, if there is any.
    pub stray_data: Option<String>,
    /// Whether that data is in the directory's parent, and so probably this server's own.
    pub is_in_data_dir: bool,
    pub planted: Option<Flaw>,
}

/// What is in the directories that `zoo.cfg` names.
#[derive(Clone, Default, Debug)]
pub struct ZooKeeperFiles {
    pub fingerprint: Fingerprint,
    /// Present if the server has read them all, to take part in a swap.
    pub report: Option<Report>,
    pub observers: Addresses,
}

impl Settings {
    /// The settings for a command that only writes a data directory.
    #[must_use]
    pub fn offline(id: NodeId) -> Self {
        Self {
            id,
            ..Self::default()
        }
    }

    /// Whether ZooKeeper must have stopped. A mirror, or a server that joins one, runs alongside
    /// it.
    #[must_use]
    pub fn minds_zookeeper_files(&self, intent: &Intent, history: Option<&History>) -> bool {
        let was_swapped = history.is_some_and(|history| history.import.is_some());
        was_swapped || *intent == Intent::Serve && !self.joins
    }

    /// The listed servers without this one.
    pub(super) fn others(&self) -> impl Iterator<Item = (&NodeId, &String)> {
        self.listed.iter().filter(|(id, _)| **id != self.id)
    }

    pub(super) fn report(&self) -> Option<&Report> {
        self.zookeeper.as_ref()?.report.as_ref()
    }
}
