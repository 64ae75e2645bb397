//! The start of a member that mirrors a running ZooKeeper.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context;

use crate::api::mirror_state;
use crate::migration::fence::{Declared, Fence};
use crate::migration::follower::{Follower, say};
use crate::net::tls::QuorumConnector;
use crate::settings::{ClientPorts, QuorumTls, Server, ZooServer};
use crate::storage::{identity, new_cluster};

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
    pub fn prepare(self, server: &Server, is_check: bool) -> anyhow::Result<Follower> {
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
        if !is_check && !server.data.join("identity").exists() {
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
