//! `explain`: shows the last change of a znode, or the end of a session, from the audit log of the
//! server.

use core::time::Duration;
use std::time::UNIX_EPOCH;

use otterkeeper_node::base::id::{Index, SessionId};
use otterkeeper_node::request::{
    ChangeKind, ChangeRecord, CreateMode, Explained, Moment, Request, Response, SessionStatus,
    Subject,
};
use otterkeeper_server::os::quoting::without_line_ends;

use crate::cli::args::values::{present_znode, session_id};
use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Show who last changed a znode and when, or why a session ended.
#[derive(clap::Args)]
#[group(id = "subject", required = true, multiple = false, args = ["path", "session"])]
pub(crate) struct Args {
    /// Session ID, such as 0x1f or 31.
    #[arg(long, value_name = "ID", value_parser = session_id)]
    session: Option<SessionId>,
    /// Path of an existing or deleted znode.
    #[arg(value_parser = present_znode)]
    path: Option<String>,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let (subject, name) = match (args.path, args.session) {
        (Some(path), _) => (Subject::Znode(path.clone()), path),
        (None, id) => {
            let id = id.unwrap_or_default();
            (Subject::Session(id), format!("session {:#x}", id.0))
        }
    };
    let answer = session.request(&name, Request::Explain(subject)).await?;
    let Response::Explained(explained) = answer else {
        return Ok(());
    };
    match explained {
        Explained::Znode { mode, last, since } => {
            session.print(kind(&name, mode))?;
            match last {
                Some(record) => session.print(without_line_ends(&last_change(&record))),
                None => session.print(format_args!(
                    "no change since zxid {:#x}; the server has no older records",
                    since.0
                )),
            }
        }
        Explained::Session { status, since } => session.print(session_status(&name, status, since)),
    }
}

/// Whether a znode exists, and its kind.
fn kind(path: &str, mode: Option<CreateMode>) -> String {
    let kind = match mode {
        None => return format!("{path} does not exist"),
        Some(CreateMode::Persistent | CreateMode::PersistentSequential) => "persistent".to_owned(),
        Some(CreateMode::Ephemeral | CreateMode::EphemeralSequential) => "ephemeral".to_owned(),
        Some(CreateMode::Container | CreateMode::ContainerSequential) => "a container".to_owned(),
        Some(CreateMode::Ttl { ms } | CreateMode::TtlSequential { ms }) => {
            format!("a TTL znode, which expires {ms} ms after its last change")
        }
    };
    format!("{path} is {kind}")
}

fn last_change(record: &ChangeRecord) -> String {
    let what = match record.what {
        ChangeKind::Created => "created",
        ChangeKind::DataSet => "data set",
        ChangeKind::AclSet => "ACL set",
        ChangeKind::Deleted => "deleted",
        ChangeKind::Ended => "deleted, because its session ended",
        ChangeKind::Cleaned => {
            "deleted by the cluster, because it was an empty container or an expired TTL znode"
        }
    };
    let at = Moment {
        zxid: record.zxid,
        ms: record.at_ms,
    };
    let mut text = format!("last change: {what} {}", when(at));
    if record.session != SessionId(0) {
        text.push_str(&format!(" by session {:#x}", record.session.0));
    }
    let names = record
        .ids
        .iter()
        .map(|id| format!("{}:{}", id.scheme, id.id));
    let names: Vec<String> = names.collect();
    if !names.is_empty() {
        text.push_str(&format!(" as {}", names.join(", ")));
    }
    text
}

fn session_status(name: &str, status: SessionStatus, since: Index) -> String {
    match status {
        SessionStatus::Alive {
            member,
            timeout_ms,
            ephemerals,
            silent_ms,
        } => {
            let activity = match silent_ms {
                Some(ms) => format!("last activity {ms} ms ago"),
                None => "only the leader knows its last activity".to_owned(),
            };
            let place = match member.0 {
                0 => "imported from ZooKeeper and not resumed yet".to_owned(),
                _ => format!("served by member {member}"),
            };
            format!(
                "{name} is open: {place}, timeout {timeout_ms} ms, {ephemerals} ephemeral \
                 znodes; {activity}"
            )
        }
        SessionStatus::Closed(at) => format!("{name} was closed by its client {}", when(at)),
        SessionStatus::Replaced(at, by) => format!(
            "{name} was replaced by its client, which opened session {:#x} {}",
            by.0,
            when(at)
        ),
        SessionStatus::Expired {
            at,
            leader,
            silent_ms,
        } => format!(
            "{name} expired {}: the leader, member {leader}, saw no activity for {silent_ms} ms",
            when(at)
        ),
        SessionStatus::Unknown => format!(
            "{name} is not open, and has not ended since zxid {:#x}; the server has no older records",
            since.0
        ),
    }
}

fn when(Moment { zxid, ms }: Moment) -> String {
    let date = httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(ms));
    format!("at {date} (zxid {:#x})", zxid.0)
}
