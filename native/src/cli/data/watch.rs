//! `otterkeeper watch`: prints the changes of a znode or of a whole subtree, by a persistent watch.
//! After a lost connection or session, the client resumes the watch, and reports the changes in
//! between or that some were missed.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::process::ExitCode;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::try_join_all;
use otterkeeper_client::SessionEvent;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Error, Read, ReadKind, Request, Response, WatchEvent, WatchMode};
use otterkeeper_node::wire::json;
use serde_json::Value;
use tokio::task::unconstrained;

use crate::cli::args::payload::{in_json, shown};
use crate::cli::args::values::{present_znode, zxid};
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::coordination::hook::Hook;
use crate::cli::remote::{Remote, Session, name};

/// The most events whose data is read at once.
const READS: usize = 256;

/// Print changes to a znode's data and children until Ctrl-C.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    remote: Remote,
    /// Also print changes to all descendants, each with its own path.
    #[arg(short = 'r', long, visible_short_alias = 'R')]
    recursive: bool,
    /// Start by replaying the changes after this zxid, taken from earlier output.
    #[arg(long, value_name = "ZXID", value_parser = zxid)]
    since: Option<Index>,
    /// Exit after this many events.
    #[arg(short = 'n', long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    /// Also print the znode's data, read after the change.
    #[arg(long, conflicts_with = "command")]
    data: bool,
    /// Path of the znode, which need not exist yet.
    #[arg(value_parser = present_znode)]
    path: String,
    /// Command to run after each change, instead of printing it. It receives the znode's data on
    /// standard input, and the event in the environment variables OTTERKEEPER_EVENT,
    /// OTTERKEEPER_PATH and OTTERKEEPER_ZXID. If changes may have been missed, it runs once with
    /// the event Overflow.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let Args {
        remote,
        recursive,
        since,
        count,
        data,
        path,
        command,
    } = args;
    let mode = if recursive {
        WatchMode::Recursive
    } else {
        WatchMode::Persistent
    };
    remote.for_listing().run(async |session| {
        let hook = Hook::new(command);
        let watch = PersistentWatch {
            path,
            mode,
            data,
            hook,
        };
        let following = watch.follow(session, since, count.unwrap_or(u64::MAX));
        watch.hook.until_signal(following).await
    })
}

struct PersistentWatch {
    path: String,
    mode: WatchMode,
    /// Whether the data is printed too.
    data: bool,
    hook: Hook,
}

impl PersistentWatch {
    async fn follow(
        &self,
        session: &mut Session<'_>,
        since: Option<Index>,
        count: u64,
    ) -> Result<(), Failure> {
        if !self.register(session, since).await? {
            self.report_gap(session).await?;
        }
        let absent = match session.look_up(ReadKind::Exists, &self.path).await {
            Err(failure) if failure.is(Error::NoNode) => ", which does not exist yet",
            _ => "",
        };
        errln!(
            "watching {}{absent} on {}",
            self.path,
            session.client.server()
        );
        let mut left = count;
        while left > 0 {
            let (mut events, mut next) = (Vec::new(), Some(session.next().await));
            // Events that have already arrived share one round trip for their data.
            while let Some(Ok(SessionEvent::Watch(event))) =
                next.take_if(|next| matches!(next, Ok(SessionEvent::Watch(_))))
            {
                events.push(event);
                left -= 1;
                if self.data && left > 0 && events.len() < READS {
                    next = unconstrained(session.next()).now_or_never();
                }
            }
            self.report(session, &events).await?;
            match next.transpose()? {
                Some(SessionEvent::WatchOverflow { .. }) => self.report_gap(session).await?,
                Some(SessionEvent::Connected { resumed: false, .. }) => {
                    errln!("opened a new session on {}", session.client.server());
                }
                Some(event) => session.report_connection(&event),
                None => {}
            }
        }
        Ok(())
    }

    /// Prints events, or runs the command for them.
    async fn report(&self, session: &Session<'_>, events: &[WatchEvent]) -> Result<(), Failure> {
        if !self.data && !self.hook.has_command() {
            return events
                .iter()
                .try_for_each(|event| session.print_event(event));
        }
        let paths = BTreeSet::from_iter(events.iter().map(|event| &event.path));
        let reads = paths.iter().map(|path| read(session, path));
        let values = BTreeMap::from_iter(paths.iter().copied().zip(try_join_all(reads).await?));
        for event in events {
            self.report_one(session, event, values[&event.path].0.clone())
                .await?;
        }
        Ok(())
    }

    async fn report_one(
        &self,
        session: &Session<'_>,
        event: &WatchEvent,
        data: Option<Bytes>,
    ) -> Result<(), Failure> {
        if self.hook.has_command() {
            return run_after(&self.hook, name(event.kind), &event.path, event.zxid, data).await;
        }
        let mut json: Value = serde_json::from_str(&json::encode_event(event)).unwrap_or_default();
        json["data"] = data.as_deref().map(in_json).into();
        let mut text = session.event_text(event);
        if let Some(data) = data {
            text.push_str(&format!("\n{}", shown(&data)));
        }
        session.print_or_json(text, &json)
    }

    /// Reports that changes may have been missed, and runs the command on the current data.
    async fn report_gap(&self, session: &Session<'_>) -> Result<(), Failure> {
        session.print_missed(&self.path)?;
        if !self.hook.has_command() {
            return Ok(());
        }
        let (data, zxid) = read(session, &self.path).await?;
        run_after(&self.hook, "Overflow", &self.path, zxid, data).await
    }

    /// Registers the watch. Returns whether the server could replay all changes after `since`.
    async fn register(&self, session: &Session<'_>, since: Option<Index>) -> Result<bool, Failure> {
        let (path, mode) = (self.path.clone(), self.mode);
        let request = Request::AddWatch { path, mode, since };
        let reply = session.call_with_retries(request).await?;
        let response = reply.result.map_err(|error| Failure::Refused {
            error,
            path: self.path.clone(),
        })?;
        Ok(response != Response::Watching { complete: false })
    }
}

/// A znode's data, if it exists, and the zxid at which it was read.
async fn read(session: &Session<'_>, path: &str) -> Result<(Option<Bytes>, Index), Failure> {
    let request = Request::Read(Read::new(ReadKind::Data, path));
    let reply = session.call_with_retries(request).await?;
    match reply.result {
        Ok(Response::Data { data, .. }) => Ok((Some(data.unwrap_or_default()), reply.zxid)),
        Ok(_) | Err(Error::NoNode) => Ok((None, reply.zxid)),
        Err(error) => Err(Failure::Refused {
            error,
            path: path.to_owned(),
        }),
    }
}

/// Runs the command for one change.
async fn run_after(
    hook: &Hook,
    event: &str,
    path: &str,
    zxid: Index,
    data: Option<Bytes>,
) -> Result<(), Failure> {
    let variables = [
        ("OTTERKEEPER_EVENT", event),
        ("OTTERKEEPER_PATH", path),
        ("OTTERKEEPER_ZXID", &zxid.0.to_string()),
    ];
    hook.run(&variables, data.unwrap_or_default()).await
}
