//! The data directory of a new cluster of one member that has its data from the start: from a
//! backup, or from another system.

use std::path::Path;

use anyhow::Context;
use otterkeeper_node::base::id::{Index, LogId, NodeId, Term};
use otterkeeper_node::base::time::Time;
use otterkeeper_node::lifecycle::{Input, Intent, Settings, Uid};
use otterkeeper_node::members::{Member, MemberRole};
use otterkeeper_node::node::{Inheritance, Records, SavePart};
use otterkeeper_node::raft::message::{SnapshotMeta, Vote};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::wire::snapshot;

use super::files::{Dir, WaitForSpace};
use super::identity::{self, DataDir, Identity};
use super::snapshots::Snapshots;
use super::store::{self, Store};
use super::wal::{SEGMENT_BYTES, Wal};
use crate::os::clock::Clock;

/// The minimum distance between a new cluster's zxids and those of the ZooKeeper that it replaces,
/// which may pass through many more epochs after its data was copied.
const ABOVE_ZOOKEEPER: u64 = 1 << 40;
/// Bytes of one part of the snapshot.
const PART_BYTES: u64 = 256 << 10;

/// The state of a ZooKeeper after the transaction `last` at the time `stamp`.
pub fn of_zookeeper(state: Machine, mut last: LogId, stamp: Time) -> Inheritance {
    last.index.0 += ABOVE_ZOOKEEPER;
    Inheritance::new(state, last, stamp)
}

/// Whether a log that has reached `index` began with existing data: an import, a mirror, a restore
/// or a recovery. A cluster that began empty counts from 1, and does not get this far.
pub(crate) fn is_inherited(index: Index) -> bool {
    index.0 >= ABOVE_ZOOKEEPER
}

/// What an operator does once a new cluster of one has its directory.
#[must_use]
pub fn next_steps(cluster: Uid) -> String {
    format!(
        "Start this server, then start the others with empty data directories, all with their usual \
         settings. Then run `otterkeeper cluster add`. Clients are served once a majority of the \
         peer list has joined.\n\
         If the settings have a cluster ID, first change it on every server: \
         cluster-id = \"{cluster}\""
    )
}

/// Fills the directory of member `id`, which must hold no member's data. Returns the cluster's ID.
pub fn write(path: &Path, id: NodeId, intent: Intent, data: Inheritance) -> anyhow::Result<Uid> {
    // The server fills in its addresses when it leads.
    let written = run(path, id, intent, |identity, level| {
        fill(path, identity, Default::default(), data.at_level(level))
    });
    let (cluster, _) = written.with_context(|| format!("{} cannot be written", path.display()))?;
    Ok(cluster)
}

/// Turns a stopped member's directory into that of a new cluster. Returns its ID and its state.
/// See [`Inheritance::waiting_for_locks`] for `waits`.
pub fn recover(path: &Path, own: Member, waits: bool) -> anyhow::Result<(Uid, Machine)> {
    run(path, own.id, Intent::Recover, |identity, level| {
        let mut store = Store::open(path, identity, &WaitForSpace::default())?;
        let term = store.boot.vote.term.next();
        let data = store::load(path, store.boot, Inheritance::load)?;
        let (meta, state) = data.at_level(level).waiting_for_locks(waits).found(
            own,
            identity::random()?,
            Clock::start().now(),
        );
        save(&state, &meta, &mut store.snapshots)?;
        store.wal.append([first_records(meta, term)])?;
        store.wal.seal()?;
        Ok(state)
    })
}

/// Runs the lifecycle of a command that fills a directory.
fn run(
    path: &Path,
    id: NodeId,
    intent: Intent,
    fill: impl FnOnce(&Identity, u32) -> anyhow::Result<Machine>,
) -> anyhow::Result<(Uid, Machine)> {
    let data = DataDir::lock(path)?;
    let mut started = data.start(Settings::offline(id), intent)?;
    let level = started
        .fill
        .context("another process has filled it meanwhile")?;
    let state = fill(&started.identity, level)?;
    let is_mirror = state.is_mirror();
    started
        .lifecycle
        .handle(Clock::start().now(), Input::Filled { is_mirror }, None);
    data.carry_out(&mut started)?;
    Ok((
        started.lifecycle.cluster().context("it has no cluster")?,
        state,
    ))
}

/// Writes the first snapshot and the log. The addresses are those for members and for clients.
pub(crate) fn fill(
    path: &Path,
    identity: &Identity,
    (address, clients): (String, String),
    data: Inheritance,
) -> anyhow::Result<Machine> {
    let own = Member {
        id: identity.node,
        replica: identity.replica.number(),
        address,
        clients,
        role: MemberRole::Voter,
    };
    let (meta, state) = data.found(own, identity::random()?, Clock::start().now());
    let files = Dir::new(&path.join("snapshots"))?;
    save(&state, &meta, &mut Snapshots::open(files, None)?)?;
    begin_log(path, identity.replica.salt(), meta)?;
    Ok(state)
}

/// Saves the first snapshot of a new cluster.
fn save(
    state: &Machine,
    meta: &SnapshotMeta,
    snapshots: &mut Snapshots<Dir>,
) -> anyhow::Result<()> {
    // In a recovery, it replaces what may be the only sound files.
    snapshot::check(state.parts(PART_BYTES).map(|(bytes, _)| bytes))
        .context("the data in memory is corrupt, so it was not saved: try another machine")?;
    for (number, (bytes, last)) in (0..).zip(state.parts(PART_BYTES)) {
        let meta = meta.clone();
        snapshots.save(&SavePart {
            meta,
            number,
            bytes,
            last,
        })?;
    }
    Ok(())
}

/// The write that replaces a log by the first snapshot of a new cluster, in a term that is at least
/// `term`.
fn first_records(meta: SnapshotMeta, term: Term) -> Records {
    Records {
        vote: Some(Vote {
            term: term.max(meta.last.term),
            voted_for: None,
        }),
        keep_log_from: Some(meta.last.index.next()),
        commit_hint: Some(meta.last.index),
        snapshot: Some(meta),
        drop_log: true,
        sync: true,
        ..Records::default()
    }
}

/// Writes a log that begins after the snapshot.
fn begin_log(path: &Path, salt: u64, meta: SnapshotMeta) -> anyhow::Result<()> {
    let (mut wal, _) = Wal::open(Dir::new(&path.join("log"))?, salt, SEGMENT_BYTES)?;
    wal.append([first_records(meta, Term(0))])?;
    Ok(wal.seal()?)
}
