//! The start of a server in place of a ZooKeeper server, whose data it must not ignore.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, anyhow, bail};
use otterkeeper_node::node::Inheritance;

use super::rerun::directories;
use crate::migration::local_files::Survey;
use crate::peer::{Contribution, Peers};
use crate::settings::{Predecessor, Setup};
use crate::storage::files::Patience;
use crate::storage::identity::{self, Cluster, DataDir, Identity};
use crate::storage::import_rules::Report;
use crate::storage::new_cluster;
use crate::storage::store::Store;

/// What a server has found in the directories of `zoo.cfg`.
#[derive(Default)]
pub(super) struct Swap {
    predecessor: Predecessor,
    /// The dates of ZooKeeper's files before they were read.
    dates: BTreeMap<PathBuf, SystemTime>,
    /// Absent if the server has a cluster already, or takes no part.
    contribution: Option<Contribution>,
    /// The state that this server imports if it is chosen.
    state: Option<Inheritance>,
}

impl Swap {
    /// Reads ZooKeeper's files if the server has no cluster. That can take long, so it comes before the ports are opened: clients
    /// are then refused at once, and try another server.
    ///
    /// # Errors
    /// If the files cannot be listed.
    pub(super) fn prepare(server: &Setup, predecessor: Predecessor) -> anyhow::Result<Self> {
        let id = server.node.id;
        let identity = Identity::for_start(&server.data, id).ok().flatten();
        let has_cluster = identity.is_some_and(|identity| identity.cluster.is_some());
        let takes_part = !has_cluster && (!server.joins || predecessor.observers.contains_key(&id));
        let Some(directories) = directories(&predecessor).filter(|_| takes_part) else {
            return Ok(Self::default());
        };
        let dates = directories.dates();
        let Survey {
            mut report,
            files,
            tree,
        } = directories.survey()?;
        let mut state = None;
        if let (
            Some(mut tree),
            Report::Data {
                position, damage, ..
            },
        ) = (tree, &mut report)
        {
            let (znodes, zxid, epoch) = (tree.count(), position.zxid, position.epoch);
            let sessions = tree.keep_sessions();
            tracing::info!(
                "ZooKeeper's files hold {znodes} znodes as of zxid {zxid:#x} in epoch {epoch}. {sessions}"
            );
            match tree.build_machine(identity::random()?) {
                Ok((machine, last, stamp)) => {
                    let data = new_cluster::of_zookeeper(machine, last, stamp);
                    state = Some(data.with_sessions(tree.sessions()));
                }
                Err(error) => *damage = Some(format!("{error:#}")),
            }
        }
        let contribution = Some(Contribution {
            report,
            files,
            observers: predecessor.observers.clone(),
        });
        Ok(Self {
            predecessor,
            dates,
            contribution,
            state,
        })
    }

    /// Creates the connections to the other members. Call it once the ports are open, which shows that ZooKeeper has stopped.
    pub(super) fn peers(
        &mut self,
        server: &Setup,
        identity: Identity,
        data: DataDir,
        clients: String,
    ) -> anyhow::Result<Peers> {
        let mut contribution = self.contribution.take();
        self.check_stopped()?;
        let has_data = contribution
            .as_ref()
            .is_some_and(|own| own.report != Report::Empty);
        let is_empty = identity.cluster.is_none() && !has_data;
        let advice = advice_beside_zookeeper(&server.data).filter(|_| is_empty && !server.joins);
        match &advice {
            Some(advice) if server.members.len() == 1 => bail!("{advice}"),
            Some(advice) => {
                tracing::warn!("{advice}");
                contribution = None;
            }
            None if is_empty && server.is_alone => warn_of_lone_start(&server.data),
            None => {}
        }
        let joins = server.joins || has_data || advice.is_some();
        let peers = Peers::new(identity, data, &server.members, joins, clients);
        peers.set_joining(server.auto_join.then_some(server.replace_after), advice);
        if let Some(contribution) = contribution {
            peers.contribute(contribution);
        }
        Ok(peers)
    }

    /// Waits until the server belongs to a cluster, which it founds if it has ZooKeeper's newest data.
    pub(super) async fn form(
        mut self,
        server: &Setup,
        peers: &Peers,
        (store, patience): (Store, &Patience),
    ) -> anyhow::Result<(Cluster, Store)> {
        let record = tokio::select! {
            biased;
            formed = peers.formed() => return Ok((formed.map_err(|why| anyhow!(why))?, store)),
            chosen = peers.chosen() => chosen.map_err(|why| anyhow!(why))?,
        };
        self.check_stopped()?;
        let state = self
            .state
            .take()
            .context("this server has nothing to import")?;
        let zxid = record.import.position.zxid;
        drop(store);
        peers.found(record, state)?;
        tracing::info!("imported ZooKeeper's data as of zxid {zxid:#x}");
        let identity = Identity::for_start(&server.data, server.node.id)?;
        let identity = identity.context("the import did not create an identity file")?;
        let store = Store::open(&server.data, &identity, patience)?;
        Ok((peers.formed().await.map_err(|why| anyhow!(why))?, store))
    }

    fn check_stopped(&self) -> anyhow::Result<()> {
        if directories(&self.predecessor).is_some_and(|it| it.dates() != self.dates) {
            bail!(
                "ZooKeeper's files changed after this server read them: stop ZooKeeper, then start this server again. To \
                 join a mirror beside a running ZooKeeper, set --join"
            );
        }
        Ok(())
    }
}

/// What to do if `data` is inside a `dataDir` that no `zoo.cfg` names. Its logs may be elsewhere, so it is not imported.
fn advice_beside_zookeeper(data: &Path) -> Option<String> {
    let above = data.parent()?;
    let files = fs::read_dir(above.join("version-2")).ok()?.flatten();
    let mut names = files.map(|file| file.file_name().to_string_lossy().into_owned());
    let has_data = names.any(|name| name.starts_with("snapshot.") || name.starts_with("log."));
    has_data.then(|| {
        format!(
            "{0} holds ZooKeeper's data, but this server is empty: start it with --zoo-cfg, \
             import the data on one machine with `otterkeeper import-zookeeper {0}`, or move \
             {0}/version-2 elsewhere",
            above.display()
        )
    })
}

fn warn_of_lone_start(data: &Path) {
    tracing::warn!(
        "this server forms a single-member cluster because neither --peer nor --join is set. For \
         a larger cluster, stop it, remove {}, and start every member with the same --peer list",
        data.display()
    );
}
