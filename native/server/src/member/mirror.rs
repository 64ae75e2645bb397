//! The start of a member that mirrors a running ZooKeeper.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context;

use super::start::{settings, unusable};
use crate::driver::budget;
use crate::migration::fence::{Declared, Fence};
use crate::migration::follower::{Follower, say};
use crate::net::tls::QuorumConnector;
use crate::settings::{ClientPorts, QuorumTls, Setup, ZooCfg, ZooServer};
use crate::storage::identity::{self, Identity};
use crate::storage::new_cluster::{self, is_inherited};
use crate::storage::record;
use crate::storage::store::Store;
use otterkeeper_node::lifecycle::{Intent, Origin, Record, State};

/// The ensemble to mirror, as its operator describes it.
pub struct Source {
    pub zoo_cfg: PathBuf,
    /// The servers that `zoo_cfg` lists.
    pub servers: BTreeMap<u64, ZooServer>,
    /// Client addresses of servers, by their ids.
    pub client_addresses: Vec<(u64, String)>,
    /// Servers that are down for good.
    pub dead: Vec<u64>,
    /// Whether to take over without waiting for an operator's request.
    pub take_over: bool,
    /// Whether the take-over may do without ZooKeeper's logins.
    pub accepts_login_loss: bool,
}

impl Source {
    /// Prepares to follow the ensemble. A new member first copies its data, unless this is only a
    /// check of the settings.
    pub fn prepare(self, server: &Setup, is_check: bool) -> anyhow::Result<Follower> {
        let tls = QuorumTls::read(&self.zoo_cfg)?;
        let tls = tls
            .map(|tls| QuorumConnector::load(&tls.key_store, &tls.trust_store, tls.verifies_host));
        let tls = tls
            .transpose()
            .context("cannot load the key store or trust store for sslQuorum")?;
        let declared = Declared {
            file: ClientPorts::read(&self.zoo_cfg)?,
            addresses: self.client_addresses,
            dead: self.dead,
            demands_login: ZooCfg::demands_login(&self.zoo_cfg)?,
            accepts_login_loss: self.accepts_login_loss,
        };
        let mut follower = Follower::new(self.servers, Fence::new(declared), tls, self.take_over)?;
        let intent = follower.intent();
        if needs_copy(server, &intent).with_context(|| unusable(server))? && !is_check {
            follower.copy()?;
            let tree = &mut follower.mirror.tree;
            say(&format!(
                "copied {} znodes as of zxid {:#x}",
                tree.count(),
                tree.zxid()
            ))?;
            if let Some(note) = tree.oversized(server.node.request_bytes) {
                say(&note)?;
            }
            tree.add_mark();
            let (machine, last, stamp) = tree.build_machine(identity::random()?)?;
            let tree_bytes = machine.tree().counted_bytes();
            if let Some(warning) = budget::excess(server.memory_bytes, tree_bytes) {
                say(&format!("warning: {warning}"))?;
            }
            let data = new_cluster::of_zookeeper(machine.into_mirror(), last, stamp);
            new_cluster::write(&server.data, server.node.id, intent, data)?;
        }
        Ok(follower)
    }
}

fn needs_copy(server: &Setup, intent: &Intent) -> anyhow::Result<bool> {
    let mut stored = record::read(&server.data, server.node.id)?;
    if let Some(Record {
        state: State::Member(history),
        ..
    }) = &mut stored
        && history.origin == Origin::Unknown
        && began_empty(server)?
    {
        history.origin = Origin::Empty;
    }
    Ok(record::would_fill(&settings(server), intent, stored)?)
}

/// Whether an older release added this member to a cluster that began empty. Only its log shows
/// that.
fn began_empty(server: &Setup) -> anyhow::Result<bool> {
    let stopped = Identity::of_stopped(&server.data).ok();
    let Some(identity) = &stopped.filter(|identity| !identity.contacts.is_empty()) else {
        return Ok(false);
    };
    let boot = Store::read(&server.data, identity)?;
    let known = boot.snapshot.map(|snapshot| snapshot.meta.last);
    let known = known.or(boot.log.first().map(|entry| entry.id));
    Ok(known.is_some_and(|id| !is_inherited(id.index)))
}
