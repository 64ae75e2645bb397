//! The data directory of a new cluster of one member that has its data from the start: from a backup, or from another
//! system.

use std::io;
use std::path::Path;

use anyhow::Context;
use otterkeeper_node::base::id::{Index, LogId, NodeId, Term};
use otterkeeper_node::base::time::Time;
use otterkeeper_node::members::{Member, MemberRole};
use otterkeeper_node::node::{Inheritance, Records, SavePart};
use otterkeeper_node::raft::message::{SnapshotMeta, Vote};
use otterkeeper_node::service::machine::Machine;

use super::files::Dir;
use super::identity::{self, Cluster, DataDir, Identity, RandomId};
use super::import_rules::Record;
use super::snapshots::Snapshots;
use super::wal::{SEGMENT_BYTES, Wal};
use crate::os::clock::Clock;

/// How far the zxids of a new cluster are at least above those of the ZooKeeper that it replaces, which may go on through
/// many epochs after its data was copied.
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
pub const NEXT_STEPS: &str = "Start this server, then start the others with empty data directories, all with their usual \
    settings. Then run `otterkeeper cluster add`. Clients are served once a majority of the peer \
    list has joined.";

/// Writes the directory of member `id` at `path`, which must hold no member's data.
pub fn write(path: &Path, id: NodeId, inheritance: Inheritance) -> anyhow::Result<()> {
    let unusable = || format!("{} cannot be written", path.display());
    let data = DataDir::lock(path).with_context(unusable)?;
    let identity = data.begin(id).with_context(unusable)?;
    // The server fills in its addresses when it leads.
    fill(&data, identity, Default::default(), inheritance).with_context(unusable)?;
    Ok(())
}

/// As `write`, for a running server without a cluster that imports its ZooKeeper's data. Returns its new identity.
pub(crate) fn write_swapped(
    data: &DataDir,
    id: NodeId,
    addresses: (String, String),
    record: Record,
    inheritance: Inheritance,
) -> anyhow::Result<Identity> {
    let unusable = || format!("{} cannot be written", data.path().display());
    let voters: Vec<_> = record.import.voters.keys().copied().collect();
    let mut identity = data.begin_swap(id, &voters).with_context(unusable)?;
    identity.swap = Some(record);
    fill(data, identity, addresses, inheritance).with_context(unusable)
}

/// Writes a directory that has been begun. The addresses are those for members and for clients.
fn fill(
    data: &DataDir,
    mut identity: Identity,
    (address, clients): (String, String),
    inheritance: Inheritance,
) -> anyhow::Result<Identity> {
    identity.cluster = Some(Cluster {
        id: RandomId::draw()?,
        members: Vec::new(),
    });
    data.store(&identity)?;

    let own = Member {
        id: identity.node,
        replica: identity.replica.number(),
        address,
        clients,
        standing: MemberRole::Voter,
    };
    let (meta, state) = inheritance.found(own, identity::random()?, Clock::start().now());
    let files = Dir::new(&data.path().join("snapshots"))?;
    save(&state, &meta, &mut Snapshots::open(files, None)?)?;
    begin_log(data.path(), identity.replica.salt(), meta)?;
    data.finish()?;
    Ok(identity)
}

/// Saves the first snapshot of a new cluster.
pub fn save(
    state: &Machine,
    meta: &SnapshotMeta,
    snapshots: &mut Snapshots<Dir>,
) -> io::Result<()> {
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

/// The write that replaces a log by the first snapshot of a new cluster, in a term that is at least `term`.
pub fn first_records(meta: SnapshotMeta, term: Term) -> Records {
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
