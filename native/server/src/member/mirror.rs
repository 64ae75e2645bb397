//! The start of a member that mirrors a running ZooKeeper.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, ensure};

use crate::api::mirror_state;
use crate::migration::fence::{Declared, Fence};
use crate::migration::follower::{Follower, say};
use crate::net::tls::QuorumConnector;
use crate::settings::{ClientPorts, QuorumTls, Setup, ZooServer};
use crate::storage::identity::{self, Identity};
use crate::storage::new_cluster::{self, is_inherited};
use crate::storage::store::Store;

/// The ensemble to mirror, as its operator describes it.
pub struct Source {
    pub zoo_cfg: PathBuf,
    /// The servers that `zoo_cfg` lists.
    pub servers: BTreeMap<u64, ZooServer>,
    /// Client addresses of servers, by their ids.
    pub client_addresses: Vec<(u64, String)>,
    /// Servers that are down for good.
    pub dead: Vec<u64>,
    /// Whether to take over without waiting for an order.
    pub take_over: bool,
}

impl Source {
    /// Prepares to follow the ensemble. A new member first copies its data, unless this is only a check of the settings.
    pub fn prepare(self, server: &Setup, is_check: bool) -> anyhow::Result<Follower> {
        let tls = QuorumTls::read(&self.zoo_cfg)?;
        let tls =
            tls.map(|it| QuorumConnector::load(&it.key_store, &it.trust_store, it.verifies_host));
        let tls = tls
            .transpose()
            .context("cannot load the key store or trust store for sslQuorum")?;
        if self.take_over {
            mirror_state::order();
        }
        mirror_state::order_on_signal()?;
        let declared = Declared {
            file: ClientPorts::read(&self.zoo_cfg)?,
            addresses: self.client_addresses,
            dead: self.dead,
        };
        let mut follower = Follower::new(self.servers, Fence::load(declared, &server.data)?, tls);
        let unusable = || {
            format!(
                "the data directory {} cannot be used",
                server.data.display()
            )
        };
        if needs_copy(server).with_context(unusable)? && !is_check {
            follower.copy()?;
            let tree = &mut follower.mirror.tree;
            say(&format!(
                "copied {} znodes as of zxid {:#x}",
                tree.count(),
                tree.zxid()
            ))?;
            tree.add_mark();
            let (machine, last, stamp) = tree.build_machine(identity::random()?)?;
            let data = new_cluster::of_zookeeper(machine.into_mirror(), last, stamp);
            new_cluster::write(&server.data, server.node.id, data)?;
        }
        Ok(follower)
    }
}

/// Whether the data directory has no cluster yet. Without a copy, the server would form one.
///
/// # Errors
/// If it belongs to a cluster that cannot have begun as a mirror.
fn needs_copy(server: &Setup) -> anyhow::Result<bool> {
    if identity::is_unfinished(&server.data) {
        return Ok(true);
    }
    let Some(identity) = Identity::for_start(&server.data, server.node.id)? else {
        return Ok(true);
    };
    let Some(cluster) = &identity.cluster else {
        return Ok(true);
    };
    // A take-over leaves no record, so only a cluster that provably began otherwise is refused.
    let was_formed = !cluster.members.is_empty() || has_joined_formed_cluster(server, &identity)?;
    ensure!(
        !was_formed && identity.swap.is_none(),
        "its cluster has never mirrored ZooKeeper: specify an empty directory, or start this \
         member with `otterkeeper serve`"
    );
    Ok(false)
}

/// Whether this member was added to a cluster that began empty, which only its log can tell.
fn has_joined_formed_cluster(server: &Setup, identity: &Identity) -> anyhow::Result<bool> {
    if identity.contacts.is_empty() || Identity::of_stopped(&server.data).is_err() {
        return Ok(false);
    }
    let boot = Store::read(&server.data, identity)?;
    let known = boot.snapshot.map(|it| it.meta.last);
    let known = known.or(boot.log.first().map(|entry| entry.id));
    Ok(known.is_some_and(|id| !is_inherited(id.index)))
}
