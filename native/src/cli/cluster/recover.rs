//! `otterkeeper recover`: makes a cluster of one member from its data directory, after a majority
//! of the others was lost for good. The state at the end of the log becomes the first snapshot of
//! the new cluster.

mod export;
mod survivor;

use core::time::Duration;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, anyhow, bail};
use otterkeeper_node::base::id::{Index, LogId, NodeId, ReplicaId};
use otterkeeper_node::lifecycle::advice_on_removed_peers;
use otterkeeper_node::members::{Member, MemberRole};
use otterkeeper_server::os;
use otterkeeper_server::storage::identity::Identity;
use otterkeeper_server::storage::new_cluster::{self, next_steps};
use tokio::time::timeout;

use self::export::Format;
use self::survivor::{Survivor, unusable};
use super::admin::survey::status_of;
use crate::cli::args::lock_wait::LockWait;
use crate::cli::args::place::{SettingsFiles, misused};
use crate::cli::console::print::{doneln, errln};
use crate::cli::remote::protection::Access;

/// A member that accepts no connection within this time counts as lost.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);

/// Create a new single-member cluster from a member's data directory after quorum is permanently
/// lost.
///
/// The server must be stopped. Writes that only the lost members had are lost, and all sessions
/// expire.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Data directory of the member. With --check, repeat it to compare several.
    #[arg(long, env = "OTTERKEEPER_DATA", value_name = "DIR")]
    data: Vec<PathBuf>,
    /// Expected member ID, as a safeguard against using the wrong directory.
    #[arg(long, value_name = "N")]
    id: Option<u64>,
    #[command(flatten)]
    files: SettingsFiles,
    /// Change nothing: report the last log entry in each directory, and which one to recover.
    #[arg(long)]
    check: bool,
    /// Change nothing: save the directory's znodes as `export` would, to compare them.
    /// From a damaged directory, save what is readable, and exit with 1 if anything may be missing.
    #[arg(long, value_name = "FILE", conflicts_with = "check")]
    export: Option<PathBuf>,
    /// Like --export, but save a backup for `restore`, after which fencing tokens keep growing.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["check", "export"])]
    backup: Option<PathBuf>,
    /// Proceed even if other members of the old cluster are reachable.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    wait: LockWait,
    #[command(flatten)]
    access: Access,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let settings = args.files.read()?;
    let mut paths = args.data;
    if paths.is_empty() {
        paths.extend(settings.given("data").map(PathBuf::from));
    }
    let path = match &paths[..] {
        [] => misused("specify the server's --config or --data"),
        _ if args.check => return compare(&paths),
        [path] => path,
        _ => misused("only --check accepts multiple directories"),
    };
    if let Ok(Identity { node: id, .. }) = Identity::of_stopped(path)
        && let Some(other) = args.id.filter(|other| NodeId::of_server(*other) != id)
    {
        let why = anyhow!("it belongs to member {id}, but this is member {other}");
        return Err(why.context(unusable(path)));
    }
    if let Some(file) = &args.export {
        return export::run(path, file, Format::Export);
    }
    if let Some(file) = &args.backup {
        return export::run(path, file, Format::Backup);
    }
    let survivor = Survivor::read(path)?;
    let id = survivor.identity.node;
    survivor.check_recoverable()?;
    let wait = args.wait.notice(&settings)?;
    if !args.force {
        refuse_if_others_answer(&args.access.or_those_of(&settings), &survivor)?;
    }
    let (own, last) = (alone(&survivor), survivor.last_entry());
    drop(survivor);
    os::become_owner_of(path).with_context(|| unusable(path))?;
    let (cluster, state) =
        new_cluster::recover(path, own, args.wait.is_on()).with_context(|| unusable(path))?;
    let (znodes, next) = (state.tree().count(), next_steps(cluster) + &wait);
    doneln!(
        "member {id} is now a new single-member cluster with {znodes} znodes, as of {last}. Writes that the others \
         acknowledged without this member are missing.\n{next}"
    );
    if let Some(stale) =
        advice_on_removed_peers(settings.peers(), |id| state.members().was_removed(id))
    {
        errln!("warning: {stale}");
    }
    Ok(ExitCode::SUCCESS)
}

/// The survivor as the only member of a new cluster.
fn alone(survivor: &Survivor) -> Member {
    let id = survivor.identity.node;
    let old = survivor.members.member(id);
    Member {
        id,
        replica: survivor.identity.replica.number(),
        address: old.map(|old| old.address.clone()).unwrap_or_default(),
        clients: old.map(|old| old.clients.clone()).unwrap_or_default(),
        role: MemberRole::Voter,
    }
}

/// Describes each directory, and names the one with the most recent log.
fn compare(paths: &[PathBuf]) -> anyhow::Result<ExitCode> {
    let mut out = io::stdout();
    let mut usable = Vec::new();
    for path in paths {
        match Survivor::read(path)
            .and_then(|survivor| survivor.check_recoverable().map(|()| survivor))
        {
            Ok(it) => {
                let (id, last) = (it.identity.node, it.last_entry());
                let mark = it.forgotten.map_or_else(String::new, |entry| {
                    format!(", marked old-copy: it acknowledged entry {entry}, and lost it")
                });
                writeln!(out, "{}: member {id}, {last}{mark}", path.display())?;
                usable.push(Candidate {
                    path,
                    last: it.last().0,
                    forgotten: it.forgotten,
                    cluster: it.identity.cluster.map(|cluster| cluster.id.number()),
                });
            }
            Err(error) => writeln!(out, "{}: {error:#}", path.display())?,
        }
    }
    // An old copy that has elected itself can have the highest term, but in a history of its own.
    let rank = |candidate: &&Candidate<'_>| (candidate.forgotten.is_none(), candidate.last);
    let Some(best) = usable.iter().rev().max_by_key(rank) else {
        bail!("no directory can be recovered");
    };
    if usable
        .iter()
        .any(|candidate| candidate.cluster != best.cluster)
    {
        bail!("these directories belong to different clusters, so their logs cannot be compared");
    }
    let path = best.path.display();
    let advice = match usable
        .iter()
        .filter_map(|candidate| candidate.forgotten)
        .max()
    {
        Some(_) if best.forgotten.is_some() => format!(
            "{path} is an old copy, and lacks acknowledged writes. Use it only if no member has a \
             directory without that mark."
        ),
        Some(entry) if best.last.index < entry => format!(
            "{path} has the most recent log apart from old copies, but it lacks entry {entry} too. \
             Look for another directory, or compare these with --export."
        ),
        Some(_) => format!("Recover {path}: it has the most recent log apart from old copies."),
        None if paths.len() == 1 => {
            "Recover the member with the highest term, and among those the highest entry index."
                .into()
        }
        None => format!("Recover {path}: no other directory has a more recent log."),
    };
    writeln!(out, "{advice}")?;
    Ok(ExitCode::SUCCESS)
}

/// A directory that `--check` has found to be recoverable.
struct Candidate<'a> {
    path: &'a Path,
    last: LogId,
    forgotten: Option<Index>,
    cluster: Option<ReplicaId>,
}

/// Two clusters with the same znodes must not serve side by side unnoticed.
fn refuse_if_others_answer(access: &Access, survivor: &Survivor) -> anyhow::Result<()> {
    let members = survivor.members.members().iter();
    let runtime = tokio::runtime::LocalRuntime::new()?;
    for Member { id, address, .. } in members.filter(|member| member.id != survivor.identity.node) {
        if let Some(answer) = runtime.block_on(heard_from(access, address)) {
            bail!(
                "member {id} is reachable at {address}{answer}: start this member too if that restores a majority, or stop the other \
                 one and move its data directory aside. --force proceeds anyway, but the new cluster will not have that member's writes"
            );
        }
    }
    Ok(())
}

/// Whatever accepts a connection counts as alive, unless it says that it is empty or an old copy.
/// Returns a remark on its answer.
async fn heard_from(access: &Access, address: &str) -> Option<String> {
    // A slow name server must not make a running member look lost.
    otterkeeper_client::resolve(address).await.ok()?;
    let connected = timeout(CONNECT_LIMIT, otterkeeper_client::connect_tcp(address)).await;
    drop(connected.ok()?.ok()?);
    match status_of(access, address).await {
        Ok(status) if status["state"] == "joining" || status["state"] == "forming" => None,
        Ok(status) if status["lifecycle"]["state"] == "old-copy" => None,
        Ok(_) => Some(String::new()),
        Err(why) => Some(format!(" and did not confirm that it is empty ({why})")),
    }
}
