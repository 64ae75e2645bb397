//! Writes the settings of a run and its interventions as lines of a script. `parse::intervention`
//! parses them.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::settings::fields;
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::recipe::RecipeCommand;
use crate::recipe::lock::Kind;
use crate::request::{Acl, CreateMode, Op, Read, ReadKind, Request};
use crate::sim::{ClientId, SimAction, SimSettings, Workload};

/// The first line of a script, `nodes 3 seed 7 ...`, with all settings that differ from the
/// defaults.
#[must_use]
pub fn settings_line(config: &SimSettings, seed: u64) -> String {
    let mut usual = SimSettings::new(config.nodes);
    let mut text = format!("nodes {} seed {seed}", config.nodes);
    let election = |config: &SimSettings| (config.node.election_min, config.node.election_spread);
    let (min, spread) = election(config);
    if (min, spread) != election(&usual) {
        let _ = write!(text, " election {}us+{}us", min.0, spread.0);
    }
    if config.has_server_options() {
        text += " settings server";
        (usual.node.election_min, usual.node.election_spread) = (min, spread);
        usual.node = usual.node.for_server();
    }
    for ((name, value), (_, usual)) in numbers(config).into_iter().zip(numbers(&usual)) {
        if value != usual {
            let _ = write!(text, " {name} {value}");
        }
    }
    if let Some(workload) = &config.workload {
        text += &workload_text(workload);
    }
    for ((name, (min, max)), (_, usual)) in ranges(config).into_iter().zip(ranges(&usual)) {
        if (min, max) != usual {
            let _ = write!(text, " {name} {}", range(min, max));
        }
    }
    let (mut own, mut usual) = (config.node.clone(), usual.node);
    for ((name, value), (_, usual)) in fields(&mut own).zip(fields(&mut usual)) {
        if value.text() != usual.text() {
            let _ = write!(text, " {name} {}", value.text());
        }
    }
    for (place, share) in config.shares.iter().enumerate() {
        let _ = write!(text, "{}{share}", if place == 0 { " shares " } else { "," });
    }
    if config.mishaps {
        text += " mishaps on";
    }
    if let Some(bug) = config.planted {
        let _ = write!(text, " planted {}", bug.name());
    }
    text
}

fn numbers(config: &SimSettings) -> [(&'static str, u64); 6] {
    let link = &config.link;
    [
        ("level", config.level.into()),
        ("voters", config.voters.unwrap_or(config.nodes).into()),
        ("loss", link.loss_per_mille.into()),
        ("duplicate", link.duplicate_per_mille.into()),
        ("reorder", link.reorder_per_mille.into()),
        ("restored", config.begins_after.0),
    ]
}

const fn ranges(config: &SimSettings) -> [(&'static str, (Span, Span)); 3] {
    let node = &config.node;
    [
        ("sessions", (node.session_min, node.session_max)),
        ("delay", (config.link.delay_min, config.link.delay_max)),
        ("disk", (config.disk.min, config.disk.max)),
    ]
}

fn workload_text(workload: &Workload) -> String {
    let usual = Workload::default();
    let mut text = String::new();
    if workload.clients != usual.clients {
        let _ = write!(text, " clients {}", workload.clients);
    }
    let _ = write!(text, " workload {}", workload.ops_per_second);
    if workload.write_per_mille != usual.write_per_mille {
        let _ = write!(text, " writes {}", workload.write_per_mille);
    }
    if workload.repeat {
        text += " repeat on";
    }
    text
}

/// An intervention as a line of a script. `None` if there is no syntax for it.
#[must_use]
pub fn action_line(intervention: &SimAction) -> Option<String> {
    Some(match intervention {
        SimAction::Kill(id) => format!("kill {id}"),
        SimAction::Unplug(id) => format!("unplug {id}"),
        SimAction::Crash { node, keep } => format!("crash {node} keep {keep}"),
        SimAction::Restart(id) => format!("restart {id}"),
        SimAction::Pause(id) => format!("pause {id}"),
        SimAction::Resume(id) => format!("resume {id}"),
        SimAction::Isolate(id) => format!("isolate {id}"),
        SimAction::Rejoin(id) => format!("rejoin {id}"),
        SimAction::Cut { from, to } => format!("cut {from}->{to}"),
        SimAction::Heal { from, to } => format!("heal {from}->{to}"),
        SimAction::HealAll => "heal".into(),
        SimAction::Clog { from, to } => format!("clog {from}->{to}"),
        SimAction::Unclog { from, to } => format!("unclog {from}->{to}"),
        SimAction::ClockRate { node, per_mille } => format!("clock-rate {node} {per_mille}"),
        SimAction::ClockJump { node, by } => format!("clock-jump {node} {}us", by.0),
        SimAction::Delay { link, min, max } => {
            format!("delay {} {}", on(*link), range(*min, *max))
        }
        SimAction::Loss { link, per_mille } => format!("loss {} {per_mille}", on(*link)),
        SimAction::Duplicate { link, per_mille } => {
            format!("duplicates {} {per_mille}", on(*link))
        }
        SimAction::Reorder { link, per_mille } => format!("reorder {} {per_mille}", on(*link)),
        SimAction::DropFlight(flight) => format!("drop {}", flight.0),
        SimAction::DeliverFlight(flight) => format!("deliver {}", flight.0),
        SimAction::DuplicateFlight(flight) => format!("duplicate {}", flight.0),
        SimAction::DelayFlight { flight, by } => format!("hold {} {}us", flight.0, by.0),
        SimAction::FreezeDisk(id) => format!("freeze-disk {id}"),
        SimAction::ThawDisk(id) => format!("thaw-disk {id}"),
        SimAction::SlowDisk { node, min, max } => {
            format!("slow-disk {node} {}", range(*min, *max))
        }
        SimAction::Campaign(id) => format!("campaign {id}"),
        SimAction::Transfer { from, to: None } => format!("transfer {from}"),
        SimAction::Transfer { from, to: Some(to) } => format!("transfer {from} to {to}"),
        SimAction::Wipe(id) => format!("wipe {id}"),
        SimAction::CopyDisk(id) => format!("copy-disk {id}"),
        SimAction::PutBackDisk(id) => format!("put-back-disk {id}"),
        SimAction::RaiseLevel(level) => format!("raise-level {level}"),
        SimAction::Members {
            node,
            voters,
            learners,
        } => {
            let mut words = format!("members {node} to {}", list(voters));
            if !learners.is_empty() {
                words += &format!(" learners {}", list(learners));
            }
            words
        }
        SimAction::SessionlessWriters => "sessionless-writers".into(),
        SimAction::CallerLeaves(id) => format!("caller-leaves {id}"),
        SimAction::CancelTransfer(id) => format!("cancel-transfer {id}"),
        SimAction::TakeSnapshot(id) => format!("snapshot {id}"),
        SimAction::DropClient(client) => format!("drop-client {}", client.0),
        SimAction::Workload { ops_per_second } => format!("workload {ops_per_second}"),
        other => return of_client(other),
    })
}

/// What a client does, or what is done to a client.
fn of_client(intervention: &SimAction) -> Option<String> {
    let (client, words) = match intervention {
        SimAction::OpenClient { client, node } => (client, format!("at {node}")),
        SimAction::OpenClientWith {
            client,
            servers,
            timeout_ms,
            read_only,
            repeat,
        } => {
            let look = if *read_only { " read-only" } else { "" };
            let again = if *repeat { " repeat" } else { "" };
            let servers = list(servers);
            let words = format!("at {servers} only{look}{again} timeout {timeout_ms}ms");
            (client, words)
        }
        SimAction::CloseClient(client) => (client, "close".into()),
        SimAction::KillClient(client) => (client, "kill".into()),
        SimAction::PauseClient(client) => (client, "pause".into()),
        SimAction::ResumeClient(client) => (client, "resume".into()),
        SimAction::CutClient(client) => (client, "cut".into()),
        SimAction::HealClient(client) => (client, "heal".into()),
        SimAction::Client { client, request } => (client, request_text(request)?),
        SimAction::Recipe { client, command } => (client, command_text(command)?),
        SimAction::Loop {
            client,
            command,
            work,
        } => (
            client,
            format!("loop {}us {}", work.0, command_text(command)?),
        ),
        SimAction::Store {
            client,
            path,
            value,
            fenced,
        } => {
            let keyword = if *fenced { "store-fenced" } else { "store" };
            (client, format!("{keyword} {path} {value}"))
        }
        _ => return None,
    };
    Some(format!("{} {words}", name(*client)))
}

/// A client's name in scripts: a letter if a script opened the client, otherwise its number.
fn name(client: ClientId) -> String {
    match u8::try_from(client.0) {
        Ok(letter) if letter.is_ascii_lowercase() => char::from(letter).into(),
        _ => format!("client-{}", client.0),
    }
}

fn request_text(request: &Request) -> Option<String> {
    let value = |data: &Option<bytes::Bytes>| match data {
        None => Some(String::new()),
        Some(data) => core::str::from_utf8(data)
            .ok()
            .map(|text| format!(" {text}")),
    };
    Some(match request {
        Request::Write(Op::Create {
            path,
            data,
            acl,
            mode,
            stat: false,
        }) if acl[..] == [Acl::open()] => {
            let command = match mode {
                CreateMode::Persistent => "create",
                CreateMode::Ephemeral => "create-ephemeral",
                CreateMode::PersistentSequential => "create-sequential",
                _ => return None,
            };
            format!("{command} {path}{}", value(data)?)
        }
        Request::Write(Op::SetData {
            path,
            data,
            version: -1,
        }) => format!("set {path}{}", value(data)?),
        Request::Write(Op::SetData {
            path,
            data,
            version,
        }) => format!("set-if {version} {path}{}", value(data)?),
        Request::Write(Op::Delete { path, version: -1 }) => format!("delete {path}"),
        Request::Read(Read { kind, path, watch }) => {
            let command = match (kind, watch) {
                (ReadKind::Data, false) => "get",
                (ReadKind::Data, true) => "get-watch",
                (ReadKind::Exists, true) => "watch",
                (ReadKind::Children, false) => "ls",
                (ReadKind::Children, true) => "ls-watch",
                _ => return None,
            };
            format!("{command} {path}")
        }
        Request::Latest(Read {
            kind: ReadKind::Data,
            path,
            watch: false,
        }) => format!("latest {path}"),
        Request::Sync { path } if path == "/" => "sync".into(),
        _ => return None,
    })
}

fn command_text(command: &RecipeCommand) -> Option<String> {
    let kind = Kind::Exclusive;
    let (keyword, path) = match command {
        RecipeCommand::Lock { path, kind: of } if *of == kind => ("lock", path),
        RecipeCommand::Unlock { path, kind: of } if *of == kind => ("unlock", path),
        RecipeCommand::Stand { path } => ("stand", path),
        RecipeCommand::Withdraw { path } => ("withdraw", path),
        RecipeCommand::Put { path, value, .. } => return Some(format!("put {path} {value}")),
        RecipeCommand::Take { path } => ("take", path),
        RecipeCommand::Finish { path } => ("finish", path),
        RecipeCommand::GiveBack { path } => ("give-back", path),
        RecipeCommand::Join { path } => ("join", path),
        RecipeCommand::Leave { path } => ("leave", path),
        RecipeCommand::Read { path } => ("follow", path),
        RecipeCommand::Change {
            path,
            version: None,
            values,
        } => {
            let [(key, Some(value))] = &values[..] else {
                return None;
            };
            return Some(format!("publish {path} {key}={value}"));
        }
        RecipeCommand::Call { path } => ("roll", path),
        _ => return None,
    };
    Some(format!("{keyword} {path}"))
}

/// One direction of a link, or `all`.
fn on(link: Option<(NodeId, NodeId)>) -> String {
    match link {
        Some((from, to)) => format!("{from}->{to}"),
        None => "all".into(),
    }
}

fn list(ids: &[NodeId]) -> String {
    let ids: Vec<String> = ids.iter().map(|id| format!("{id}")).collect();
    ids.join(",")
}

fn range(min: Span, max: Span) -> String {
    format!("{}us..{}us", min.0, max.0)
}
