//! `otterkeeper dev kill 2` and the other commands that ask a running supervisor for a fault or a
//! repair.

use core::time::Duration;
use std::process::ExitCode;
use std::time::Instant;

use axum::body::Body;
use axum::http::request::Builder;
use axum::http::{Request, StatusCode, header};
use comfy_table::{Table, presets};
use otterkeeper_api::ErrorReply;
use otterkeeper_api::dev::{self as api, HealRequest, NodeRequest, ROOT, SplitRequest, Status};
use otterkeeper_client::dial;
use otterkeeper_server::net::http_client::fetch;
use serde::Serialize;
use tokio::time::sleep;

use crate::cli::args::values::{server, session_id};
use crate::cli::console::failure::{FAILED, MISUSED, UNREACHABLE};
use crate::cli::console::print::doneln;
use crate::cli::console::terminal::print_error;

const REPLY_TIME: Duration = Duration::from_secs(15);
/// How long `leader` waits for an election, and the time between two polls.
const ELECTION_TIME: Duration = Duration::from_secs(3);
const ELECTION_POLL: Duration = Duration::from_millis(100);

#[derive(clap::Subcommand)]
pub(super) enum Control {
    /// Print the state of each node and of the network.
    Status(Supervisor),
    /// Kill a node with SIGKILL.
    Kill(OneNode),
    /// Restart a node, keeping its data. If it is still running, it is killed first.
    Restart(OneNode),
    /// Freeze a node with SIGSTOP.
    Pause(OneNode),
    /// Resume a paused node.
    Resume(OneNode),
    /// Cut the links between groups of nodes. Clients can still reach every node.
    Split {
        /// Comma-separated node IDs, such as 2,3. Unlisted nodes form one more group. If no group
        /// is given, the leader ends up in the minority.
        #[arg(value_name = "GROUP", value_parser = group)]
        groups: Vec<Group>,
        #[command(flatten)]
        supervisor: Supervisor,
    },
    /// Heal the network, resume paused nodes and restart killed ones.
    Heal(Supervisor),
    /// Expire a session at once, even if its client is connected.
    Expire {
        /// Session ID.
        #[arg(value_parser = session_id)]
        session: otterkeeper_client::SessionId,
        #[command(flatten)]
        supervisor: Supervisor,
    },
}

#[derive(clap::Args)]
pub(super) struct Supervisor {
    /// Address of the page that `otterkeeper dev` printed.
    #[arg(
        long = "supervisor",
        env = "OTTERKEEPER_SUPERVISOR",
        value_name = "HOST:PORT",
        default_value_t = format!("127.0.0.1:{}", super::PAGE_PORT),
        value_parser = server
    )]
    address: String,
    /// Print the state as JSON.
    #[arg(long)]
    json: bool,
}

#[derive(clap::Args)]
pub(super) struct OneNode {
    /// Node ID, or `leader`.
    #[arg(value_parser = target)]
    node: Target,
    #[command(flatten)]
    supervisor: Supervisor,
}

#[derive(Clone, Copy)]
enum Target {
    Id(usize),
    Leader,
}

/// An alias keeps clap from treating the inner list as repeated values.
type Group = Vec<usize>;

/// An exit code and its reason.
type Failure = (u8, String);

fn target(text: &str) -> Result<Target, &'static str> {
    match text {
        "leader" => Ok(Target::Leader),
        id => (id.parse().map(Target::Id)).map_err(|_| "expected a node ID or `leader`"),
    }
}

fn group(text: &str) -> Result<Group, &'static str> {
    let ids: Result<Group, _> = text.split(',').map(str::parse).collect();
    ids.map_err(|_| "expected comma-separated node IDs, such as 2,3")
}

pub(super) async fn run(control: Control) -> anyhow::Result<ExitCode> {
    let (outcome, supervisor) = match control {
        Control::Status(supervisor) => (supervisor.status().await, supervisor),
        Control::Kill(one) => (one.post("kill").await, one.supervisor),
        Control::Restart(one) => (one.post("restart").await, one.supervisor),
        Control::Pause(one) => (one.post("pause").await, one.supervisor),
        Control::Resume(one) => (one.post("resume").await, one.supervisor),
        Control::Split { groups, supervisor } => {
            let groups = (!groups.is_empty()).then_some(groups);
            let outcome = supervisor.post("split", SplitRequest { groups }).await;
            (outcome, supervisor)
        }
        Control::Expire {
            session,
            supervisor,
        } => {
            let session = otterkeeper_api::Decimal(session.0);
            (
                supervisor
                    .post("expire", api::ExpireRequest { session })
                    .await,
                supervisor,
            )
        }
        Control::Heal(supervisor) => (supervisor.post("heal", HealRequest {}).await, supervisor),
    };
    let text = match outcome {
        Ok(status) if supervisor.json => serde_json::to_string(&status)?,
        Ok(status) => describe(&status),
        Err((code, why)) => {
            print_error(&why);
            return Ok(ExitCode::from(code));
        }
    };
    doneln!("{text}");
    Ok(ExitCode::SUCCESS)
}

impl OneNode {
    async fn post(&self, action: &str) -> Result<Status, Failure> {
        let node = match self.node {
            Target::Id(id) => id,
            Target::Leader => self.supervisor.leader().await?,
        };
        self.supervisor.post(action, NodeRequest { node }).await
    }
}

impl Supervisor {
    async fn status(&self) -> Result<Status, Failure> {
        self.ask(Request::get(ROOT), Body::empty()).await
    }

    async fn leader(&self) -> Result<usize, Failure> {
        let began = Instant::now();
        while began.elapsed() < ELECTION_TIME {
            if let Some(id) = api::leader(&self.status().await?.nodes) {
                return Ok(id);
            }
            sleep(ELECTION_POLL).await;
        }
        let why = "there is no leader: specify a node by its ID, or run `otterkeeper dev heal`";
        Err((FAILED, why.to_owned()))
    }

    async fn post(&self, action: &str, body: impl Serialize) -> Result<Status, Failure> {
        let body = serde_json::to_vec(&body).map_err(|error| (FAILED, error.to_string()))?;
        let request = Request::post(format!("{ROOT}/{action}"));
        let request = request.header(header::CONTENT_TYPE, "application/json");
        self.ask(request, body.into()).await
    }

    async fn ask(&self, request: Builder, body: Body) -> Result<Status, Failure> {
        let address = &self.address;
        let absent = |why: String| {
            let advice = "start one, or give the address of its page with --supervisor HOST:PORT";
            let text = format!("there is no `otterkeeper dev` at {address} ({why}): {advice}");
            (UNREACHABLE, text)
        };
        let reply = fetch(dial(address, None), address, request, body, REPLY_TIME).await;
        let (code, body) = reply.map_err(|error| absent(error.to_string()))?;
        if let Ok(status) = serde_json::from_slice(&body) {
            return Ok(status);
        }
        let refusal = serde_json::from_slice::<ErrorReply>(&body).ok();
        Err(match (code, refusal.map(|refusal| refusal.message)) {
            (StatusCode::NOT_FOUND, _) | (_, None) => {
                absent("a different kind of server replied".to_owned())
            }
            (StatusCode::BAD_REQUEST, Some(why)) => (MISUSED, why),
            (_, Some(why)) => (FAILED, why),
        })
    }
}

fn describe(status: &Status) -> String {
    fn cell(value: Option<impl ToString>) -> String {
        value.map_or_else(|| "-".to_owned(), |value| value.to_string())
    }
    let mut table = Table::new();
    table.load_preset(presets::NOTHING);
    table.set_header(["ID", "PID", "STATE", "ROLE", "TERM", "LEADER"]);
    for node in &status.nodes {
        table.add_row([
            node.id.to_string(),
            cell(node.pid),
            node.state.to_string(),
            cell(node.role),
            node.term.to_string(),
            cell(node.leader),
        ]);
    }
    let mut text = table.trim_fmt();
    if 1 < status.groups.len() {
        let group = |ids: &Group| Vec::from_iter(ids.iter().map(usize::to_string)).join(",");
        let groups = Vec::from_iter(status.groups.iter().map(group)).join(" | ");
        text += &format!("\nThe network is split: {groups}");
    }
    if let Some(demo) = &status.demo {
        let (path, confirmed) = (&demo.path, demo.confirmed);
        text += &format!("\nConfirmed demo writes below {path}: {confirmed}");
        if let Some(lost) = demo.lost {
            let gap = demo.gap_ms.map(|gap| format!("longest gap {gap} ms, "));
            text += &format!("\nLast fault: {}{lost} lost", gap.unwrap_or_default());
        }
    }
    text
}
