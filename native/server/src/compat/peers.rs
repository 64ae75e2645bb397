//! The methods with which programs of earlier releases run a member through [`Peers`] alone.

use std::collections::BTreeMap;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::{Intent, Lifecycle, Settings};
use otterkeeper_node::members::Configuration;

use crate::driver::NodeHandle;
use crate::membership;
use crate::net::transport::Endpoint;
use crate::os::clock::Clock;
use crate::peer::{Peers, own_address};
use crate::storage::identity::{Cluster, DataDir, Identity, random};
use crate::storage::record::Started;

impl Peers {
    /// Creates the connections of the member that `identity` describes; `dial` starts them.
    /// `members` holds the HOST:PORT of every member, this one included, or only this one if it
    /// `joins` a cluster that exists. `clients` is the HOST:PORT for ZooKeeper's clients, or empty.
    #[must_use]
    pub fn new(
        identity: Identity,
        data: DataDir,
        members: &BTreeMap<NodeId, String>,
        joins: bool,
        clients: String,
    ) -> Self {
        let settings = Settings {
            listed: members.clone(),
            address: own_address(identity.node, members),
            clients,
            joins,
            ..Settings::offline(identity.node)
        };
        let read = identity
            .record(data.path())
            .and_then(|record| Ok((Some(record), random()?)));
        let failure = read.as_ref().err().map(ToString::to_string);
        let (record, entropy) = read.unwrap_or_default();
        let lifecycle = Lifecycle::start(
            settings,
            Intent::Serve,
            record,
            entropy,
            Clock::start().now(),
        );
        let peers = Self::of(
            Started {
                lifecycle,
                identity,
                fill: None,
            },
            data,
            Endpoint::open(),
            None,
        );
        if let Some(message) = failure {
            peers.lifecycle().stop(message);
        }
        peers
    }

    /// Sets the node that receives the messages.
    pub fn attach(&self, node: NodeHandle) {
        membership::watch_over(self, &node);
        self.lifecycle().attach(node);
    }

    /// Waits until this server belongs to a cluster.
    ///
    /// # Errors
    /// If its identity cannot be stored, or it must not join its cluster.
    pub async fn formed(&self) -> Result<Cluster, String> {
        self.lifecycle().formed().await
    }

    /// Waits until the cluster refuses this member, and returns the reason.
    pub async fn refused(&self) -> String {
        self.lifecycle().refused().await
    }

    /// The ID of the cluster that this member belongs to.
    #[must_use]
    pub fn cluster(&self) -> Option<String> {
        self.lifecycle().cluster()
    }

    /// What this server waits for before it belongs to a cluster, or before its cluster serves.
    #[must_use]
    pub fn waits_for(&self) -> Option<String> {
        self.lifecycle().waits_for()
    }

    /// Whether this member waits to be added to a cluster.
    #[must_use]
    pub fn is_joining(&self) -> bool {
        self.lifecycle().is_joining()
    }

    /// Checks that this member reaches a majority of the voters in `target`.
    ///
    /// # Errors
    /// Which members are missing.
    pub fn check_quorum(&self, target: &Configuration) -> Result<(), String> {
        membership::check_quorum(self, target)
    }
}
