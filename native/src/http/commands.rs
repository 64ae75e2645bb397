//! `/commands`, where ZooKeeper's AdminServer has its commands: the same answers as of the four-letter words, in JSON.
//! Monitoring such as Zabbix' template for ZooKeeper reads them. What the setting `four-letter-words` does not allow, only
//! administrators see.

use axum::Json;
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value, json};

use super::guard::{is_administrator, permit};
use super::port::Arrival;
use super::refusal::Refusal;
use super::site::{SiteHandle, may_read};
use crate::access::{Access, WORDS};
use crate::zk::Monitor;
use crate::zk::four_letter_words::{Connection, Facts, VERSION};

/// `GET /commands` lists the commands.
pub(super) async fn list() -> Response {
    let names = WORDS.iter().filter_map(|(_, names, _)| names.first());
    let links = names.map(|name| format!("<a href=\"/commands/{name}\">{name}</a>\n<br/>\n"));
    axum::response::Html(links.collect::<String>()).into_response()
}

/// `GET /commands/monitor` and the others.
pub(super) async fn run(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    Path(command): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let known = WORDS
        .iter()
        .find(|(_, names, _)| names.contains(&&*command));
    let Some((word, names, access)) = known else {
        let answer = json!({ "command": command, "error": format!("Unknown command: {command}") });
        return Ok((StatusCode::NOT_FOUND, Json(answer)).into_response());
    };
    if let Access::Clients(_) = access {
        // Only `four-letter-words` opens these to others, and that is checked below, in ZooKeeper's JSON.
        may_read(&headers, &site.get(|site| site.host_names.clone()).await?)?;
    } else {
        permit(*access, &site, &arrival, &headers).await?;
    }
    let may_see_all = is_administrator(&site, &arrival, &headers).await?;
    let answer = site.monitor(move |monitor| {
        if !may_see_all && !monitor.allows(word) {
            return Err(format!("{word} is not allowed by --four-letter-words"));
        }
        monitor.reset(word);
        let serving = "This ZooKeeper instance is not currently serving requests";
        let facts = monitor.facts(word).ok_or_else(|| serving.to_owned())?;
        Ok(fields(word, &facts, monitor))
    });
    let (code, mut fields, error) = match answer.await? {
        Ok(fields) => (StatusCode::OK, fields, Value::Null),
        Err(why) => (StatusCode::FORBIDDEN, Map::new(), why.into()),
    };
    fields.insert("command".into(), names[0].into());
    fields.insert("error".into(), error);
    Ok((code, Json(Value::Object(fields))).into_response())
}

/// What a command says, by ZooKeeper's names.
fn fields(word: &str, facts: &Facts, monitor: &Monitor) -> Map<String, Value> {
    let connections =
        |show: fn(&Connection) -> Value| facts.connections.iter().map(show).collect::<Vec<_>>();
    let read_only = facts.mode == Some("read-only");
    let value = match word {
        "mntr" => {
            let values = monitor.values().into_iter();
            // Numbers are numbers there.
            let typed = |value: String| match value.parse::<serde_json::Number>() {
                Ok(number) => number.into(),
                Err(_) => Value::from(value),
            };
            return values.map(|(key, value)| (key, typed(value))).collect();
        }
        "envi" => json!({
            "zookeeper.version": VERSION,
            "os.name": std::env::consts::OS,
            "os.arch": std::env::consts::ARCH,
        }),
        "isro" => json!({ "read_only": read_only }),
        "dirs" => {
            let (snapshots, log) = facts.directory_bytes;
            json!({ "datadir_size": snapshots, "logdir_size": log })
        }
        "hash" => json!({ "zxid": facts.zxid, "digest": format!("{:x}", facts.digest) }),
        "cons" => json!({ "connections": connections(connection), "secure_connections": [] }),
        "conf" => json!({
            "client_port": facts.conf.client_port,
            "data_dir": facts.conf.data,
            "data_log_dir": facts.conf.data,
            "tick_time": facts.conf.heartbeat_ms,
            "max_client_cnxns": facts.conf.connections,
            "min_session_timeout": facts.conf.session_min_ms,
            "max_session_timeout": facts.conf.session_max_ms,
            "server_id": facts.conf.id,
        }),
        "dump" => {
            let sessions = facts.listed.iter();
            let owners = sessions.filter(|session| !session.ephemerals.is_empty());
            let paths = |session: &crate::zk::four_letter_words::Session| {
                (session.id.to_string(), json!(session.ephemerals))
            };
            json!({ "session_id_to_ephemeral_paths": owners.map(paths).collect::<Map<_, _>>() })
        }
        "wchc" => {
            let watched = facts.watched.iter();
            let watched = watched.map(|(session, paths)| (session.to_string(), json!(paths)));
            json!({ "session_id_to_watched_paths": watched.collect::<Map<_, _>>() })
        }
        "wchp" => {
            let mut paths = Map::new();
            for (session, watched) in &facts.watched {
                for path in watched {
                    let sessions = paths.entry(path).or_insert_with(|| json!([]));
                    if let Some(sessions) = sessions.as_array_mut() {
                        sessions.push((*session).into());
                    }
                }
            }
            json!({ "path_to_session_ids": paths })
        }
        "srvr" | "stat" => {
            let mut stats = json!({
                "version": VERSION,
                "read_only": read_only,
                "server_stats": server_stats(facts),
                "node_count": facts.znodes,
            });
            if word == "stat" {
                stats["connections"] = connections(brief).into();
            }
            stats
        }
        _ => json!({}),
    };
    match value {
        Value::Object(fields) => fields,
        _ => Map::new(),
    }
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
        "session_timeout": connection.timeout_ms,
        "established": connection.established_ms,
        "last_latency": connection.last_us / 1_000,
        "min_latency": least / 1_000,
        "avg_latency": mean / 1_000,
        "max_latency": most.div_ceil(1_000),
    })
}
