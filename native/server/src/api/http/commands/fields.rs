//! The output of the four-letter words, in the AdminServer's JSON format.

use std::collections::{BTreeMap, BTreeSet};
use std::time::SystemTime;

use serde_json::{Number, Value, json};

use crate::api::ms_since_1970;
use crate::api::zookeeper::four_letter_words::{Connection, Facts, VERSION, settings_text};
use crate::api::zookeeper::{Monitor, host_name};
use crate::telemetry::incidents::{Incident, count};

pub(super) fn environment() -> Value {
    json!({
        "zookeeper.version": VERSION,
        "host.name": host_name(),
        "os.name": std::env::consts::OS,
        "os.arch": std::env::consts::ARCH,
    })
}

pub(super) fn configuration(facts: &Facts, backlog: Option<i32>) -> Value {
    json!({
        "client_port": facts.conf.client_port,
        "data_dir": facts.conf.data,
        "data_log_dir": facts.conf.data,
        "tick_time": facts.conf.session_min_ms / 2,
        "max_client_cnxns": facts.conf.connections,
        "min_session_timeout": facts.conf.session_min_ms,
        "max_session_timeout": facts.conf.session_max_ms,
        "server_id": facts.conf.id,
        "client_port_listen_backlog": backlog.unwrap_or(-1),
    })
}

/// ZooKeeper shows its whole file here, passwords included.
pub(super) fn initial_configuration(facts: Facts, backlog: Option<i32>) -> Value {
    json!({ "initial_configuration": settings_text(facts, backlog) })
}

pub(super) fn monitor(monitor: &Monitor) -> Value {
    let typed = |value: String| {
        value
            .parse::<Number>()
            .map_or_else(|_| value.into(), Value::from)
    };
    let values = monitor.values().into_iter();
    values.map(|(key, value)| (key, typed(value))).collect()
}

/// `srvr` and `stat`. `proposals` are the sizes of the last, the smallest and the largest one.
pub(super) fn stats(word: &str, facts: &Facts, proposals: Option<(u64, u64, u64)>) -> Value {
    let mut stats = json!({
        "version": VERSION,
        "read_only": facts.mode == Some("read-only"),
        "server_stats": server_stats(facts),
        "node_count": facts.znodes,
    });
    if let (Some("leader"), Some((last, least, most))) = (facts.mode, proposals) {
        stats["proposal_stats"] =
            json!({ "last_buffer_size": last, "min_buffer_size": least, "max_buffer_size": most });
    }
    if word == "stat" {
        stats["connections"] = facts.connections.iter().map(brief).collect();
        stats["secure_connections"] = json!([]);
    }
    stats
}

pub(super) fn of_word(word: &str, facts: &Facts) -> Value {
    match word {
        "isro" => json!({ "read_only": facts.mode == Some("read-only") }),
        "dirs" => {
            let (snapshots, log) = facts.directory_bytes;
            json!({ "datadir_size": snapshots, "logdir_size": log })
        }
        "hash" => json!({
            "zxid": facts.zxid,
            "digest": format!("{:x}", facts.digest),
            "digests": [{ "zxid": facts.zxid, "digest": facts.digest.cast_signed() }],
        }),
        "cons" => {
            let connections: Value = facts.connections.iter().map(connection).collect();
            json!({ "connections": connections, "secure_connections": [] })
        }
        "dump" => dump(facts),
        "wchc" => {
            let watched: BTreeMap<_, _> = facts.watched.iter().cloned().collect();
            json!({ "session_id_to_watched_paths": watched })
        }
        "wchp" => {
            let mut sessions: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
            for (session, paths) in &facts.watched {
                for path in paths {
                    sessions.entry(path).or_default().push(*session);
                }
            }
            json!({ "path_to_session_ids": sessions })
        }
        "wchs" => {
            let watches = || facts.watched.iter().flat_map(|(_, paths)| paths);
            json!({
                "num_connections": facts.watched.len(),
                "num_paths": watches().collect::<BTreeSet<_>>().len(),
                "num_total_watches": watches().count(),
            })
        }
        _ => json!({}),
    }
}

/// Only the leader knows when sessions expire.
fn dump(facts: &Facts) -> Value {
    let now_ms = ms_since_1970(SystemTime::now());
    let mut expiring: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    let mut owned = BTreeMap::new();
    for session in &facts.listed {
        if let Some(left_ms) = session.left_ms {
            expiring
                .entry(now_ms + left_ms)
                .or_default()
                .push(session.id);
        }
        if !session.ephemerals.is_empty() {
            owned.insert(session.id, &session.ephemerals);
        }
    }
    json!({ "expiry_time_to_session_ids": expiring, "session_id_to_ephemeral_paths": owned })
}

fn server_stats(facts: &Facts) -> Value {
    let (least, mean, most) = facts.latency_us;
    json!({
        "packets_sent": facts.sent,
        "packets_received": facts.received,
        "max_latency": most.div_ceil(1_000),
        "min_latency": least / 1_000,
        "avg_latency": mean as f64 / 1_000.0,
        "server_state": facts.mode.unwrap_or("unknown"),
        "outstanding_requests": facts.outstanding,
        "num_alive_client_connections": facts.connections.len(),
        "last_processed_zxid": facts.zxid,
        "fsync_threshold_exceed_count": count(Incident::SlowSync),
        "uptime": facts.uptime_ms,
    })
}

/// What the word `stat` shows of a connection, which is nothing about its session.
fn brief(connection: &Connection) -> Value {
    json!({
        "remote_socket_address": connection.address,
        "interest_ops": u8::from(!connection.paused),
        "outstanding_requests": connection.queued,
        "packets_received": connection.received,
        "packets_sent": connection.sent,
    })
}

fn connection(connection: &Connection) -> Value {
    let (least, mean, most) = connection.latency_us;
    json!({
        "remote_socket_address": connection.address,
        "interest_ops": u8::from(!connection.paused),
        "outstanding_requests": connection.queued,
        "packets_received": connection.received,
        "packets_sent": connection.sent,
        "session_id": connection.session,
        "last_operation": connection.last_op,
        "last_zxid": format!("{:#x}", connection.last_zxid),
        "last_cxid": connection.last_xid.unwrap_or(-1),
        "last_response_time": connection.last_ms,
        "session_timeout": connection.timeout_ms,
        "established": connection.established_ms,
        "last_latency": connection.last_us / 1_000,
        "min_latency": least / 1_000,
        "avg_latency": mean / 1_000,
        "max_latency": most.div_ceil(1_000),
    })
}
