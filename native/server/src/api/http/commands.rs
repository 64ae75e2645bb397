//! `/commands`, where ZooKeeper's AdminServer has its commands. Probes and monitoring such as
//! Zabbix' template read them. Each command has the access of a four-letter word.

mod ensemble;
mod fields;

use axum::Json;
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

use super::arrival::Arrival;
use super::guard::{is_administrator, permit};
use super::monitoring::OwnPort;
use super::refusal::Refusal;
use super::site::{Site, SiteHandle, may_read, stopping};
use crate::api::elsewhere;
use crate::api::zookeeper::four_letter_words::Facts;
use crate::api::zookeeper::{Monitor, directory_bytes};
use crate::security::Part;
use crate::security::access_table::{Access, WORDS};

const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";

/// The commands that have no four-letter word of their own, each with the word whose access it has.
const WITHOUT_WORD: &[(&str, &[&str])] = &[
    ("envi", &["get_trace_mask", "gtmk"]),
    ("conf", &["initial_configuration", "icfg"]),
    ("srvr", &["last_snapshot", "lsnp"]),
    ("srvr", &["leader", "lead"]),
    ("srvr", &["observers", "obsr"]),
    ("envi", &["system_properties", "sysp"]),
    ("srvr", &["voting_view"]),
    ("srvr", &["zabstate"]),
];

/// The word and the names of each command. ZooKeeper lists the first name.
fn commands() -> impl Iterator<Item = (&'static str, &'static [&'static str])> {
    let with_word = WORDS.iter().map(|(word, names, _)| (*word, *names));
    with_word.chain(WITHOUT_WORD.iter().copied())
}

/// `GET /commands` lists the commands.
pub(super) async fn list() -> Response {
    let mut names: Vec<_> = commands().filter_map(|(_, names)| names.first()).collect();
    names.sort_unstable();
    let link = |name| format!("<a href=\"/commands/{name}\">{name}</a>\n<br/>\n");
    axum::response::Html(names.into_iter().map(link).collect::<String>()).into_response()
}

/// `GET /commands/monitor` and the others.
pub(super) async fn run(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    own_port: Option<Extension<OwnPort>>,
    Path(command): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let known = commands().find(|(_, names)| names.contains(&&*command));
    let known = known.and_then(|(word, names)| Some((word, names[0], Access::of_word(word)?)));
    let Some((word, name, access)) = known else {
        let answer = json!({ "command": command, "error": format!("Unknown command: {command}") });
        return Ok((StatusCode::NOT_FOUND, Json(answer)).into_response());
    };
    let lists_clients = matches!(access, Access::Clients(_));
    if lists_clients {
        // Only the settings open these to others, and they are checked below, in ZooKeeper's JSON.
        may_read(&headers, &site.get(|site| site.host_names.clone()).await?)?;
    } else {
        permit(access, &site, &arrival, &headers).await?;
    }
    let may_see_all = is_administrator(&site, &arrival, &headers).await?;
    // Whoever may not see the status may not see the clients either.
    let stays_closed = matches!(word, "crst" | "srst")
        || lists_clients && site.security.closed.contains(&Part::Status);
    let answer = site.call(move |site, monitor| {
        let opens_all = own_port.is_some() || monitor.opens_commands();
        let is_open = monitor.allows(word) || opens_all && !stays_closed;
        // Before the cluster is formed there is nothing to hide.
        if !may_see_all && !is_open && site.node.get().is_some() {
            let why = format!("{word} is not allowed by --four-letter-words");
            return Answer::Ready(StatusCode::FORBIDDEN, json!({ "error": why }));
        }
        if let Some(listing) = monitor.listing(word) {
            return Answer::Long(Box::new(move || fields::of_word(word, &listing.complete())));
        }
        if let Some(answer) = answer_from_disk(name, word, site, monitor) {
            return answer;
        }
        // Liveness probes rely on the 200 of a server that has no leader.
        let answer = answer(name, word, site, monitor);
        let answer = answer.unwrap_or_else(|| json!({ "error": NOT_SERVING }));
        Answer::Ready(StatusCode::OK, answer)
    });
    match answer.await? {
        Answer::Ready(code, answer) => Ok(respond(name, code, answer)),
        Answer::Long(answer) => {
            let response = elsewhere(move || respond(name, StatusCode::OK, answer()));
            response.await.ok_or_else(stopping)
        }
    }
}

enum Answer {
    Ready(StatusCode, Value),
    /// Work for another thread.
    Long(Box<dyn FnOnce() -> Value + Send>),
}

fn respond(name: &str, code: StatusCode, mut answer: Value) -> Response {
    answer["command"] = name.into();
    answer["error"] = answer["error"].take();
    (code, Json(answer)).into_response()
}

/// The answer to a command that examines files; `None` for other commands, and without a leader.
fn answer_from_disk(name: &str, word: &str, site: &Site, monitor: &Monitor) -> Option<Answer> {
    let measure = |mut facts: Facts| {
        facts.directory_bytes = directory_bytes(&facts.conf.data);
        facts
    };
    let facts = || monitor.facts(word);
    Some(Answer::Long(match name {
        "dirs" => {
            let facts = facts()?;
            Box::new(move || fields::of_word("dirs", &measure(facts)))
        }
        "initial_configuration" => {
            let (facts, backlog) = (facts()?, monitor.listen_backlog());
            Box::new(move || fields::initial_configuration(measure(facts), backlog))
        }
        "last_snapshot" => {
            let data = facts()?.conf.data;
            let last = site
                .node
                .get()?
                .with_view(|view| Some(view.snapshot()?.last));
            Box::new(move || ensemble::last_snapshot(last, data.as_ref()))
        }
        _ => return None,
    }))
}

/// The fields of a command; `None` if it needs a server that is serving.
fn answer(name: &str, word: &str, site: &Site, monitor: &Monitor) -> Option<Value> {
    match name {
        "environment" | "system_properties" => return Some(fields::environment()),
        // Nothing is traced.
        "get_trace_mask" => return Some(json!({ "tracemask": 0 })),
        "zabstate" => return Some(site.node.get()?.with_view(ensemble::zabstate)),
        _ => monitor.reset(word),
    }
    let (node, facts) = (site.node.get()?, monitor.facts(word)?);
    Some(match name {
        "leader" => node.with_view(ensemble::leader),
        "observers" => node.with_view(ensemble::observers),
        "voting_view" => node.with_view(ensemble::voting_view),
        "configuration" => fields::configuration(&facts, monitor.listen_backlog()),
        "monitor" => fields::monitor(monitor),
        "server_stats" | "stats" => fields::stats(word, &facts, node.proposal_bytes()),
        _ => fields::of_word(word, &facts),
    })
}
