//! What the data directory of a stopped member says about its cluster. Reading it changes nothing.

use core::time::Duration;
use std::path::Path;
use std::time::UNIX_EPOCH;

use anyhow::{Context, bail};
use otterkeeper_node::base::id::{Index, LogId};
use otterkeeper_node::base::time::Time;
use otterkeeper_node::members::Configuration;
use otterkeeper_node::node::Boot;
use otterkeeper_node::raft::message::Payload;
use otterkeeper_node::service::command::LogCommand;
use otterkeeper_node::wire;
use otterkeeper_server::storage::identity::Identity;
use otterkeeper_server::storage::store::Store;

pub(super) struct Survivor {
    pub(super) identity: Identity,
    pub(super) boot: Boot,
    /// The last members that it knew.
    pub(super) members: Configuration,
    /// If it is marked as an old copy: the entry that it has acknowledged, but lacked.
    pub(super) forgotten: Option<Index>,
}

pub(super) fn unusable(path: &Path) -> String {
    format!("the data directory {} cannot be used", path.display())
}

impl Survivor {
    pub(super) fn read(path: &Path) -> anyhow::Result<Self> {
        let read = || {
            let identity = Identity::of_stopped(path)?;
            if identity.cluster.is_none() {
                bail!("it is empty and never belonged to a cluster");
            }
            let boot = Store::read(path, &identity)?;
            let members = configuration_of(&boot)
                .context("its cluster never had a leader, so there is nothing to recover")?;
            let forgotten = identity
                .record(path)?
                .history()
                .and_then(|history| history.forgotten);
            Ok(Self {
                identity,
                boot,
                members,
                forgotten,
            })
        };
        read().with_context(|| unusable(path))
    }

    pub(super) fn check_recoverable(&self) -> anyhow::Result<()> {
        let id = self.identity.node;
        if self.members.member(id).is_none() {
            bail!("member {id} was removed from its cluster: recover from a current member");
        }
        Ok(())
    }

    /// The last entry, and its timestamp.
    pub(super) fn last(&self) -> (LogId, Time) {
        let snapshot = self.boot.snapshot.as_ref().map(|image| &image.meta);
        let covered = snapshot.map_or_else(Default::default, |meta| (meta.last, meta.stamp));
        let logged = self.boot.log.last().map(|entry| (entry.id, entry.stamp));
        logged.map_or(covered, |logged| logged.max(covered))
    }

    /// A description of the last entry.
    pub(super) fn last_entry(&self) -> String {
        let (last, stamp) = self.last();
        let date = httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_micros(stamp.0));
        format!("term {}, entry {} ({date})", last.term, last.index)
    }
}

/// The last configuration, committed or not, as a server uses it. A cluster's founding members are
/// listed in its first command.
fn configuration_of(boot: &Boot) -> Option<Configuration> {
    let payloads = || boot.log.iter().map(|entry| &entry.payload);
    let changed = payloads().rev().find_map(|payload| match payload {
        Payload::Membership(configuration) => Some(configuration.clone()),
        _ => None,
    });
    let covered = || Some(boot.snapshot.as_ref()?.meta.configuration.clone());
    let first = || {
        payloads().find_map(|payload| match payload {
            Payload::Command(bytes) => match wire::decode_log_command(bytes) {
                Ok(LogCommand::Init { members, .. }) => Some(members),
                _ => None,
            },
            _ => None,
        })
    };
    changed.or_else(covered).or_else(first)
}
