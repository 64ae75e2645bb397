//! `quota`, and zkCli's `listquota`, `setquota` and `delquota`: quotas of subtrees, in ZooKeeper's
//! znodes below `/zookeeper/quota`. The servers count what a subtree uses, and refuse writes that
//! exceed a hard limit.

use std::process::ExitCode;

use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Acl, Error, Op, ReadKind, Request, Response};
use otterkeeper_node::service::quota::lookup::{Lookup, Quota, change};
use otterkeeper_node::service::quota::{Limits, limits_path};

use serde_json::json;

use crate::cli::args::values::{present_znode, znode};
use crate::cli::console::failure::Failure;
use crate::cli::remote::{Remote, Session};

/// Show, set or remove the quota of a subtree.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Show a subtree's quota and current usage.
    Get {
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        get: ListArgs,
    },
    /// Set the quota of a subtree. Limits that you omit are left unchanged.
    Set {
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        set: SetArgs,
    },
    /// Remove limits from a subtree's quota. With no flags, remove the whole quota.
    Delete {
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        delete: DeleteArgs,
    },
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        Command::Get { remote, get } => remote
            .for_reading()
            .run(async |session| list(get, session).await),
        Command::Set { remote, set: args } => remote.run(async |session| set(args, session).await),
        Command::Delete {
            remote,
            delete: args,
        } => remote.run(async |session| delete(args, session).await),
    }
}

/// Show a subtree's quota and current usage.
#[derive(clap::Args)]
pub(crate) struct ListArgs {
    #[arg(value_parser = present_znode)]
    path: String,
}

/// Limits on a subtree.
#[derive(clap::Args)]
#[group(id = "limits", required = true, multiple = true)]
pub(crate) struct SetLimits {
    /// Soft limit on the number of znodes, including the root of the subtree. Exceeding it is
    /// reported, but writes still succeed.
    #[arg(short = 'n', long, value_name = "COUNT", value_parser = clap::value_parser!(i64).range(0..))]
    count: Option<i64>,
    /// Soft limit on the subtree's total data size, in bytes. Exceeding it is reported, but writes
    /// still succeed.
    #[arg(short = 'b', long, value_name = "BYTES", value_parser = clap::value_parser!(i64).range(0..))]
    bytes: Option<i64>,
    /// Hard limit on the number of znodes, including the root of the subtree. Writes that would
    /// exceed it are rejected.
    #[arg(short = 'N', long, value_name = "COUNT", value_parser = clap::value_parser!(i64).range(0..))]
    hard_count: Option<i64>,
    /// Hard limit on the subtree's total data size, in bytes. Writes that would exceed it are
    /// rejected.
    #[arg(short = 'B', long, value_name = "BYTES", value_parser = clap::value_parser!(i64).range(0..))]
    hard_bytes: Option<i64>,
}

/// Set the quota of a subtree. Limits that you omit are left unchanged.
///
/// Quotas cannot be nested, because the servers count each znode only toward the nearest quota.
#[derive(clap::Args)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    limits: SetLimits,
    /// Set the quota even if the subtree does not exist yet, such as the entries of a new queue.
    #[arg(long)]
    allow_missing: bool,
    #[arg(value_parser = znode)]
    path: String,
}

/// Remove limits from a subtree's quota. With no flags, remove the whole quota.
#[derive(clap::Args)]
pub(crate) struct DeleteArgs {
    /// Remove the soft limit on the number of znodes.
    #[arg(short = 'n', long)]
    count: bool,
    /// Remove the soft limit on bytes.
    #[arg(short = 'b', long)]
    bytes: bool,
    /// Remove the hard limit on the number of znodes.
    #[arg(short = 'N', long)]
    hard_count: bool,
    /// Remove the hard limit on bytes.
    #[arg(short = 'B', long)]
    hard_bytes: bool,
    #[arg(value_parser = znode)]
    path: String,
}

pub(crate) async fn list(args: ListArgs, session: &mut Session<'_>) -> Result<(), Failure> {
    let path = args.path;
    let found = look_up(session, &path).await?;
    let Some(&Quota { limits, used, .. }) = found.own() else {
        let none = json!({ "path": path, "quota": null });
        return session.print_or_json(format_args!("quota for {path} does not exist"), &none);
    };
    let others = Vec::from_iter(found.overlapping().map(String::as_str));
    let limit =
        |(count, bytes): (Option<i64>, Option<i64>)| json!({ "count": count, "bytes": bytes });
    let json = json!({
        "path": path,
        "quota": limits.to_string(),
        "used": used.to_string(),
        "soft": limit(limits.soft),
        "hard": limit(limits.hard),
        "usage": { "count": used.count, "bytes": used.bytes },
        "overlaps": others,
    });
    let mut lines = format!("quota of {path}: {limits}\nused by {path}: {used}");
    for (what, used, soft, hard) in [
        ("znodes", used.count, limits.soft.0, limits.hard.0),
        ("bytes", used.bytes, limits.soft.1, limits.hard.1),
    ] {
        let number =
            |limit: Option<i64>| limit.map_or_else(|| "none".into(), |limit| limit.to_string());
        lines.push_str(&format!(
            "\n{what}: {used} used; soft limit {}, hard limit {}",
            number(soft),
            number(hard)
        ));
    }
    if !others.is_empty() {
        lines.push_str(&format!(
            "\nthe usage may be wrong, because these overlapping subtrees also have quotas: {}; \
             delete all but one of the quotas, then set that one again",
            others.join(", ")
        ));
    }
    session.print_or_json(lines, &json)
}

pub(crate) async fn set(args: SetArgs, session: &mut Session<'_>) -> Result<(), Failure> {
    let (new, path) = (args.limits, args.path);
    // As in zkCli, which catches a misspelt path that way. The servers do not require the subtree
    // to exist.
    if !args.allow_missing && session.client.exists(&path).await?.is_none() {
        let why = format!("{path} does not exist; create it first, or add --allow-missing");
        return Err(session.refuse(Error::NoNode, &why));
    }
    let found = look_up(session, &path).await?;
    let old = found.own();
    if old.is_none()
        && let Some(other) = found.overlapping().next()
    {
        let place = if other.len() < path.len() {
            "above"
        } else {
            "below"
        };
        return Err(Failure::Usage(format!(
            "{other} {place} {path} has a quota, and quotas cannot be nested; remove it with `delquota {}`",
            session.word(other)
        )));
    }
    let mut all = old.map(|quota| quota.limits).unwrap_or_default();
    all.soft = (new.count.or(all.soft.0), new.bytes.or(all.soft.1));
    all.hard = (new.hard_count.or(all.hard.0), new.hard_bytes.or(all.hard.1));
    write(session, &path, &all, old.map(|quota| quota.mzxid)).await
}

pub(crate) async fn delete(args: DeleteArgs, session: &mut Session<'_>) -> Result<(), Failure> {
    let path = args.path;
    let Some((mut all, mzxid)) = limits(session, &path).await? else {
        return Err(session.refuse(Error::NoNode, &format!("{path} has no quota")));
    };
    let named = args.count || args.bytes || args.hard_count || args.hard_bytes;
    let goes = |flag| flag || !named;
    all.soft = (
        all.soft.0.filter(|_| !goes(args.count)),
        all.soft.1.filter(|_| !goes(args.bytes)),
    );
    all.hard = (
        all.hard.0.filter(|_| !goes(args.hard_count)),
        all.hard.1.filter(|_| !goes(args.hard_bytes)),
    );
    write(session, &path, &all, Some(mzxid)).await
}

async fn look_up(session: &mut Session<'_>, path: &str) -> Result<Lookup, Failure> {
    if session.needs_latest() {
        // After this read, the session cannot see an older state.
        limits(session, path).await?;
    }
    let mut lookup = Lookup::new(path);
    while let Some(request) = lookup.request() {
        let answered = lookup.answered(session.call(path, request).await?);
        answered.map_err(|error| Failure::Refused {
            error,
            path: limits_path(path),
        })?;
    }
    Ok(lookup)
}

/// The limits of a subtree, and the `mzxid` of the znode that holds them.
pub(crate) async fn limits(
    session: &mut Session<'_>,
    path: &str,
) -> Result<Option<(Limits, Index)>, Failure> {
    match session.look_up(ReadKind::Data, &limits_path(path)).await {
        Ok(Response::Data { data, stat }) => {
            Ok(Some((Limits::parse(&data.unwrap_or_default()), stat.mzxid)))
        }
        Ok(_) => Ok(None),
        Err(failure) if failure.is(Error::NoNode) => Ok(None),
        Err(failure) => Err(failure),
    }
}

/// Sets all limits of a subtree without printing.
pub(crate) async fn replace(
    session: &mut Session<'_>,
    path: &str,
    limits: &Limits,
) -> Result<(), Failure> {
    let mzxid = self::limits(session, path).await?.map(|(_, mzxid)| mzxid);
    let ops = prepare(session, path, limits, mzxid).await?;
    session.multi(path, Request::Multi(ops)).await
}

async fn write(
    session: &mut Session<'_>,
    path: &str,
    limits: &Limits,
    mzxid: Option<Index>,
) -> Result<(), Failure> {
    let ops = prepare(session, path, limits, mzxid).await?;
    session.change_all(path, Request::Multi(ops)).await
}

/// Creates the parents that a change of the limits needs, and returns its operations.
async fn prepare(
    session: &Session<'_>,
    path: &str,
    limits: &Limits,
    mzxid: Option<Index>,
) -> Result<Vec<Op>, Failure> {
    let (parents, ops) = change(path, mzxid, limits);
    for parent in parents {
        session.create_if_missing(&parent, Acl::inherited()).await?;
    }
    Ok(ops)
}
