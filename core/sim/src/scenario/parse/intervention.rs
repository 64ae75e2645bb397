//! Reads the first line of a script, which describes a cluster, and the lines that intervene.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::client;
use super::{link, list, node, number, span, spans};
use crate::base::id::{Index, NodeId};
use crate::config::{FEATURE_LEVEL, Flaw, MAX_COUNTER};
use crate::scenario::format::packet_body;
use crate::scenario::settings::{IGNORED, fields};
use crate::scenario::write;
use crate::sim::{ClientId, End, FlightId, Packet, Sim, SimAction, SimSettings, Workload};
use crate::wire::{codec, format::INTERVENTION};

/// The most clients that a script may add to the workload.
const CLIENTS: u64 = 1_000;

/// Reads the first line of a script, and returns the configuration of the cluster and its seed:
///
/// ```text
/// nodes 3 voters 2 seed 7 election 200ms+200ms heartbeat 50ms sessions 4s..40s delay 5ms..15ms loss 20 duplicate 5
///     reorder 5 disk 1ms..3ms
///     clients 5 workload 50 writes 500 repeat on stall 800ms leases on container-check 500ms append-bytes 1 inflight 2
///     compact 10 keep 2 keep-bytes 500 part-bytes 100 read-only on planted commits-alone
/// ```
///
/// `settings server` turns on the options of a real server, with the limits that follow from the
/// election timeout given before it. `settings paper` names the default, and resets the node's
/// settings before it. `restored 100 level 2` starts on old data. The other limits of a node have
/// words too, such as `pending-bytes 500`.
///
/// # Errors
/// The part of the line that cannot be read.
pub fn parse_settings(words: &[&str]) -> Result<(SimSettings, u64), String> {
    let ["nodes", nodes, settings @ ..] = words else {
        return Err("a script must start with `nodes`".into());
    };
    let mut config = SimSettings::new(number(nodes)? as u8);
    let mut seed = 1;
    for pair in settings.chunks(2) {
        let [key, value] = pair else {
            return Err(format!("{pair:?} lacks a value"));
        };
        match *key {
            "voters" => config.voters = Some(number(value)? as u8),
            "seed" => seed = number(value)?,
            "election" => {
                let (min, spread) = value.split_once('+').ok_or("MIN+SPREAD")?;
                (config.node.election_min, config.node.election_spread) =
                    (span(min)?, span(spread)?);
            }
            "sessions" => {
                let (min, max) = spans(value)?;
                if min.as_ms() == 0 || max < min {
                    return Err(format!("{value} is not a range of session timeouts"));
                }
                (config.node.session_min, config.node.session_max) = (min, max);
            }
            "delay" => (config.link.delay_min, config.link.delay_max) = spans(value)?,
            "loss" => config.link.loss_per_mille = number(value)? as u32,
            "duplicate" => config.link.duplicate_per_mille = number(value)? as u32,
            "reorder" => config.link.reorder_per_mille = number(value)? as u32,
            "clients" => {
                let clients = number(value)?;
                if CLIENTS < clients {
                    return Err(format!("{value} is too many clients"));
                }
                workload(&mut config).clients = clients as u32;
            }
            "workload" => workload(&mut config).ops_per_second = number(value)? as u32,
            "repeat" => workload(&mut config).repeat = *value == "on",
            "writes" => workload(&mut config).write_per_mille = number(value)? as u32,
            "disk" => (config.disk.min, config.disk.max) = spans(value)?,
            "restored" => config.begins_after = Index(number(value)?.min(MAX_COUNTER / 2)),
            "settings" if *value == "server" => config.node = config.node.for_server(),
            "settings" if *value == "paper" => config.node = SimSettings::new(config.nodes).node,
            "shares" => config.shares = value.split(',').map(number).collect::<Result<_, _>>()?,
            "mishaps" => config.mishaps = *value == "on",
            "level" => config.level = level(value)?,
            "planted" => {
                let bug =
                    Flaw::named(value).ok_or_else(|| format!("{value} is not a known bug"))?;
                config.planted = Some(bug);
            }
            other if IGNORED.contains(&other) => {}
            other => {
                let field = fields(&mut config.node).find(|(name, _)| *name == other);
                let (_, field) = field.ok_or_else(|| format!("{other} is not a setting"))?;
                field.set(value)?;
            }
        }
    }
    Ok((config, seed))
}

/// Reads a line that intervenes:
///
/// - Members: `kill 1`, `unplug 1`, `isolate leader`, `pause follower`, `restart all`.
/// - Links: `cut 1->2`, `split 1,2 3,4,5`, `delay 1->2 5ms..15ms`.
/// - Messages in flight: `drop 1->2 append`, `drop 17`.
/// - Clients, by a letter or a number: `a at 2`, `client-7 create /x v`. `holder /l kill` names the
///   client that holds the lock at a path.
/// - `raw` and encoded bytes, for interventions that have no script syntax.
///
/// # Errors
/// The part of the line that cannot be read, or the reason why it cannot be done at this moment.
pub fn parse_actions(sim: &Sim, words: &[&str]) -> Result<Vec<SimAction>, String> {
    let all = |is_meant: fn(&Sim, NodeId) -> bool, each: fn(NodeId) -> SimAction| {
        let meant = sim.nodes().filter(|id| is_meant(sim, *id));
        meant.map(each).collect()
    };
    Ok(match words {
        ["restart", "all"] => all(|sim, id| sim.node(id).is_none(), SimAction::Restart),
        ["resume", "all"] => all(Sim::is_paused, SimAction::Resume),
        [role, path, request @ ..] if client::ROLES.contains(role) => {
            let client = client::of_role(sim, role, path)?;
            vec![client::intervention(sim, &client, request)?]
        }
        ["split", halves @ ..] => split(sim, halves)?,
        [name, request @ ..] if client::is_name(name) => {
            vec![client::intervention(sim, name, request)?]
        }
        _ => vec![intervention(sim, words)?],
    })
}

fn intervention(sim: &Sim, words: &[&str]) -> Result<SimAction, String> {
    let node = |text: &str| node(sim, text);
    let link = |text: &str| link(sim, text);
    let list = |text: &str| list(sim, text);
    let find = |on: &str, kind: &str| find(sim, on, kind);
    let links = |text: &str| match text {
        "all" => Ok(None),
        _ => link(text).map(Some),
    };
    let flight = |id: &str| number(id).map(FlightId);
    Ok(match *words {
        ["campaign", id] => SimAction::Campaign(node(id)?),
        ["transfer", from, "to", to] => SimAction::Transfer {
            from: node(from)?,
            to: Some(node(to)?),
        },
        ["transfer", from] => SimAction::Transfer {
            from: node(from)?,
            to: None,
        },
        ["raise-level", to] => SimAction::RaiseLevel(level(to)?),
        ["wipe", id] => SimAction::Wipe(node(id)?),
        ["copy-disk", id] => SimAction::CopyDisk(node(id)?),
        ["put-back-disk", id] => SimAction::PutBackDisk(node(id)?),
        ["members", id, "to", "all"] => SimAction::Members {
            node: node(id)?,
            voters: sim.nodes().collect(),
            learners: Vec::new(),
        },
        ["members", id, "to", voters] => SimAction::Members {
            node: node(id)?,
            voters: list(voters)?,
            learners: Vec::new(),
        },
        ["members", id, "to", voters, "learners", learners] => SimAction::Members {
            node: node(id)?,
            voters: list(voters)?,
            learners: list(learners)?,
        },
        ["cancel-transfer", id] => SimAction::CancelTransfer(node(id)?),
        ["sessionless-writers"] => SimAction::SessionlessWriters,
        ["caller-leaves", id] => SimAction::CallerLeaves(node(id)?),
        ["kill", id] => SimAction::Kill(node(id)?),
        ["unplug", id] => SimAction::Unplug(node(id)?),
        ["crash", id, "keep", keep] => SimAction::Crash {
            node: node(id)?,
            keep: number(keep)? as u32,
        },
        ["restart", id] => SimAction::Restart(node(id)?),
        ["pause", id] => SimAction::Pause(node(id)?),
        ["resume", id] => SimAction::Resume(node(id)?),
        ["isolate", id] => SimAction::Isolate(node(id)?),
        ["rejoin", id] => SimAction::Rejoin(node(id)?),
        ["heal"] => SimAction::HealAll,
        ["cut", on] => {
            let (from, to) = link(on)?;
            SimAction::Cut { from, to }
        }
        ["heal", on] => {
            let (from, to) = link(on)?;
            SimAction::Heal { from, to }
        }
        ["loss", on, per_mille] => SimAction::Loss {
            link: links(on)?,
            per_mille: number(per_mille)? as u32,
        },
        ["duplicates", on, per_mille] => SimAction::Duplicate {
            link: links(on)?,
            per_mille: number(per_mille)? as u32,
        },
        ["reorder", on, per_mille] => SimAction::Reorder {
            link: links(on)?,
            per_mille: number(per_mille)? as u32,
        },
        ["delay", on, delay] => {
            let (min, max) = spans(delay)?;
            let link = links(on)?;
            SimAction::Delay { link, min, max }
        }
        ["clog", on] => {
            let (from, to) = link(on)?;
            SimAction::Clog { from, to }
        }
        ["unclog", on] => {
            let (from, to) = link(on)?;
            SimAction::Unclog { from, to }
        }
        ["clock-rate", id, per_mille] => SimAction::ClockRate {
            node: node(id)?,
            per_mille: number(per_mille)? as u32,
        },
        ["clock-jump", id, by] => SimAction::ClockJump {
            node: node(id)?,
            by: span(by)?,
        },
        ["freeze-disk", id] => SimAction::FreezeDisk(node(id)?),
        ["thaw-disk", id] => SimAction::ThawDisk(node(id)?),
        ["slow-disk", id, latency] => {
            let (min, max) = spans(latency)?;
            SimAction::SlowDisk {
                node: node(id)?,
                min,
                max,
            }
        }
        ["drop-client", id] => SimAction::DropClient(ClientId(number(id)? as u32)),
        ["snapshot", id] => SimAction::TakeSnapshot(node(id)?),
        ["workload", rate] => SimAction::Workload {
            ops_per_second: number(rate)? as u32,
        },
        ["drop", id] => SimAction::DropFlight(flight(id)?),
        ["deliver", id] => SimAction::DeliverFlight(flight(id)?),
        ["duplicate", id] => SimAction::DuplicateFlight(flight(id)?),
        ["hold", id, by] => SimAction::DelayFlight {
            flight: flight(id)?,
            by: span(by)?,
        },
        ["raw", bytes] => raw(bytes)?,
        ["drop", on, kind] => SimAction::DropFlight(find(on, kind)?),
        ["deliver", on, kind] => SimAction::DeliverFlight(find(on, kind)?),
        ["duplicate", on, kind] => SimAction::DuplicateFlight(find(on, kind)?),
        ["hold", on, kind, by] => SimAction::DelayFlight {
            flight: find(on, kind)?,
            by: span(by)?,
        },
        _ => return Err("no such command".into()),
    })
}

/// Writes an intervention as a line that [`parse_actions`] reads as the same intervention.
pub(crate) fn line(sim: &Sim, intervention: &SimAction) -> String {
    if let Some(line) = write::action_line(intervention) {
        let words: Vec<&str> = line.split_whitespace().collect();
        // The syntax cannot express a value with a space, and a quote could end the string literal
        // of an exported test.
        if !line.contains('"')
            && parse_actions(sim, &words).is_ok_and(|read| read[..] == [intervention.clone()])
        {
            return line;
        }
    }
    let mut bytes = Vec::new();
    codec::encode(INTERVENTION, intervention, &mut bytes);
    format!("raw {}", hex::encode(bytes))
}

fn level(text: &str) -> Result<u32, String> {
    let known = |level: &u32| (1..=FEATURE_LEVEL).contains(level);
    let level = text.parse().ok().filter(known);
    level.ok_or_else(|| format!("{text} is not a feature level from 1 to {FEATURE_LEVEL}"))
}

fn raw(text: &str) -> Result<SimAction, String> {
    let bad = || format!("{text} is not an intervention");
    let bytes = hex::decode(text).map_err(|_| bad())?;
    codec::decoded(INTERVENTION, &bytes).map_err(|_| bad())
}

/// Reads `split 1,2,3 4,5`, which cuts all links between the parts in both directions.
fn split(sim: &Sim, parts: &[&str]) -> Result<Vec<SimAction>, String> {
    let parts = parts.iter().map(|part| list(sim, part));
    let parts: Vec<Vec<NodeId>> = parts.collect::<Result<_, String>>()?;
    let mut cuts = Vec::new();
    for (place, part) in parts.iter().enumerate() {
        let others = parts
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != place);
        for to in others.flat_map(|(_, other)| other.iter().copied()) {
            cuts.extend(part.iter().map(|from| SimAction::Cut { from: *from, to }));
        }
    }
    Ok(cuts)
}

/// The first message in flight of a kind and direction.
pub(crate) fn find(sim: &Sim, on: &str, kind: &str) -> Result<FlightId, String> {
    let (from, to) = link(sim, on)?;
    let fits = |flight: &&Packet| {
        (flight.from, flight.to) == (End::Node(from), End::Node(to))
            && packet_body(&flight.body).split(' ').next() == Some(kind)
    };
    let found = sim.packets().find(fits).map(|flight| flight.id);
    found.ok_or_else(|| format!("no {kind} is in flight"))
}

/// The workload of the cluster, which is added if there is none.
fn workload(config: &mut SimSettings) -> &mut Workload {
    config.workload.get_or_insert_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_read_as_they_are_written() {
        let line = "nodes 4 seed 7 election 250000us+100000us voters 3 loss 20 workload 10 sessions 1000000us..9000000us \
                    heartbeat 40000us stall 900000us";
        let words: Vec<&str> = line.split_whitespace().collect();
        let (config, seed) = parse_settings(&words).expect("those are its words");
        assert_eq!(write::settings_line(&config, seed), line);
        let line = "nodes 3 seed 7 election 300000us+300000us settings server level 4 compact 9";
        let words: Vec<&str> = line.split_whitespace().collect();
        let (config, seed) = parse_settings(&words).expect("those are its words");
        assert_eq!(write::settings_line(&config, seed), line);
        for wrong in ["0", "99", "newest"] {
            assert!(parse_settings(&["nodes", "3", "level", wrong]).is_err());
        }
        for wrong in ["9s..1s", "0ms..1s", "soon"] {
            let words = ["nodes", "3", "sessions", wrong];
            assert!(parse_settings(&words).is_err(), "{wrong}");
        }
    }
}
