//! `otterkeeper recover`: makes a cluster of one member from its data directory, after a majority of the others was
//! lost for good. The state at the end of the log becomes the first snapshot of the new cluster.

use core::time::Duration;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::UNIX_EPOCH;

use anyhow::{Context, anyhow, bail};
use otterkeeper_core::base::id::{LogId, NodeId};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::node::{Boot, Inheritance};
use otterkeeper_core::raft::configuration::{Configuration, Member, MemberRole};
use otterkeeper_core::raft::message::Payload;
use otterkeeper_core::service::command::Command;
use otterkeeper_core::wire;

use super::access::Access;
use super::cluster::survey::status_of;
use super::store::Store;
use crate::driver::Clock;
use crate::files::Patience;
use crate::identity::{self, Cluster, DataDir, RandomId};
use crate::new_cluster;

/// Make a new cluster of one from the data directory of a member, after the majority was lost for good.
///
/// The server must be stopped. Writes that only the lost members had are missing afterwards, and all sessions expire.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Data directory of the member.
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Number of the member.
    #[arg(long, value_name = "N")]
    id: u64,
    /// Go on even if other members of the old cluster answer.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    access: Access,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let (path, id) = (&args.data, NodeId(args.id));
    let unusable = || format!("the data directory {} cannot be used", path.display());
    if !path.join("identity").exists() {
        return Err(anyhow!("no member has used it")).with_context(unusable);
    }
    let data = DataDir::lock(path).with_context(unusable)?;
    let mut identity = data.identity(id).with_context(unusable)?;
    let mut store = Store::open(path, &identity, &Patience::default()).with_context(unusable)?;

    let old = configuration_of(&store.boot)
        .ok_or_else(|| anyhow!("its cluster never had a leader, so there is nothing to recover"))
        .with_context(unusable)?;
    let Some(own) = old.member(id) else {
        bail!("member {id} was removed from its cluster: recover from a member that belongs to it");
    };
    if old.members().len() == 1 {
        bail!("member {id} is a cluster of its own already: start it with `otterkeeper serve`");
    }
    if !args.force {
        refuse_if_others_answer(&args.access, id, &old)?;
    }

    let alone = Member {
        standing: MemberRole::Voter,
        ..own.clone()
    };
    let last = last_of(&store.boot);
    let term = store.boot.vote.term.next();
    let inheritance = Inheritance::of_disk(store.boot).map_err(|error| anyhow!(error.0));
    let inheritance = inheritance.with_context(unusable)?;
    let (meta, state) = inheritance.found(alone, identity::random()?, Clock::start().now());
    new_cluster::save(&state, &meta, &mut store.snapshots).with_context(unusable)?;
    let znodes = state.tree().count();

    // With the new cluster's id first, an interruption leaves a member that serves nothing, and can be recovered again.
    identity.cluster = Some(Cluster {
        id: RandomId::draw()?,
        members: Vec::new(),
    });
    identity.contacts.clear();
    data.store(&identity)?;
    store.wal.append([new_cluster::first_records(meta, term)])?;
    store.wal.seal()?;
    report(path, id, znodes, last)?;
    Ok(ExitCode::SUCCESS)
}

/// The last configuration, committed or not, as a server uses it. The first members of a cluster stand in its first
/// command.
fn configuration_of(boot: &Boot) -> Option<Configuration> {
    let payloads = || boot.log.iter().map(|entry| &entry.payload);
    let changed = payloads().rev().find_map(|payload| match payload {
        Payload::Membership(configuration) => Some(configuration.clone()),
        _ => None,
    });
    let covered = || Some(boot.snapshot.as_ref()?.meta.configuration.clone());
    let first = || {
        payloads().find_map(|payload| match payload {
            Payload::Command(bytes) => match wire::decode_command(bytes) {
                Ok(Command::Init { members, .. }) => Some(members),
                _ => None,
            },
            _ => None,
        })
    };
    changed.or_else(covered).or_else(first)
}

/// The last entry, and its timestamp.
fn last_of(boot: &Boot) -> (LogId, Time) {
    let snapshot = boot.snapshot.as_ref().map(|image| &image.meta);
    let covered = snapshot.map_or_else(Default::default, |meta| (meta.last, meta.stamp));
    let logged = boot.log.last().map(|entry| (entry.id, entry.stamp));
    logged.map_or(covered, |logged| logged.max(covered))
}

/// Two clusters with the same znodes must not serve beside each other unnoticed.
fn refuse_if_others_answer(
    access: &Access,
    own: NodeId,
    old: &Configuration,
) -> anyhow::Result<()> {
    let others = old.members().iter().filter(|member| member.id != own);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    for Member { id, address, .. } in others {
        let Ok(status) = runtime.block_on(status_of(access, address)) else {
            continue;
        };
        // A server that waits to be added has an empty directory.
        if status["id"] == id.0 && status["state"] != "joining" {
            bail!(
                "member {id} answers at {address}: start this member too if that makes a majority, or stop the other one \
                 and remove its data. --force goes on without that, and its writes are lost to the new cluster"
            );
        }
    }
    Ok(())
}

fn report(path: &Path, id: NodeId, znodes: u64, last: (LogId, Time)) -> io::Result<()> {
    let date = UNIX_EPOCH + Duration::from_micros(last.1.0);
    writeln!(
        io::stdout(),
        "member {id} is a new cluster of its own, with {znodes} znodes. Its last entry is {} of {}: writes that the \
         others acknowledged without this member are missing.\n\
         Start it with `otterkeeper serve --id {id} --data {}` and its addresses, without --peer. Start the other \
         members with --join and an empty directory, and add each with `otterkeeper cluster add`.",
        last.0.index,
        httpdate::fmt_http_date(date),
        path.display()
    )
}
