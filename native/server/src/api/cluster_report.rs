//! Reports on the whole cluster. The server that is asked collects each other member's part over
//! the peer connections, so one reachable server is enough. Only requests for reports are relayed,
//! and only once, so none can loop.
//!
//! Viewers of the cluster share one [`survey`], which runs only while there are any.

mod clients;
mod recording;
mod report;
mod survey;
mod top;
pub(crate) mod warm_up;
mod watch_cursor;

use core::cell::RefCell;
use core::time::Duration;
use std::rc::Rc;
use std::time::SystemTime;

use futures_util::future::join_all;
use otterkeeper_api::figures as api;
use otterkeeper_api::members::{DisconnectQuery, Disconnected};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::node::Admin;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{MissedTickBehavior, interval, timeout};

use self::recording::Outgoing;
use self::report::Summarize;
use super::ms_since_1970;
use crate::driver::NodeHandle;
use crate::maintenance::samples::{EVERY, MetricHistory};
use crate::peer::{NotAsked, Peers};
use crate::telemetry::incidents::{Incident, note};

pub(crate) use self::clients::{SessionFilter, WatchFilter, sessions, watches};
pub(crate) use self::recording::Part;
pub(crate) use self::report::{
    lifecycle, member_role_name, role_name, state_without_node, stream_name,
};
pub(crate) use self::survey::{Survey, SurveyRequest, Viewer};
pub(crate) use self::top::top;
pub(crate) use self::watch_cursor::WatchListCursor;

/// The timeout for a request that needs a search on another member.
const ANSWER_LIMIT: Duration = Duration::from_secs(3);
/// The timeout for a leadership transfer, which is more than one takes on slow disks.
const TRANSFER_LIMIT: Duration = Duration::from_secs(60);

/// A request from one member to another. A null reply means that there is no answer.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Question {
    /// The member's status report.
    Report,
    /// The metrics of its last hour.
    #[serde(rename = "figures")]
    MetricHistory,
    /// Its clients.
    Sessions(SessionFilter),
    /// Its clients and members without TLS.
    Plain(SessionFilter),
    /// Its clients' watches.
    Watches(WatchFilter),
    /// Asks the leader to transfer its leadership, to this member or to any.
    Transfer(Option<u64>),
    /// The report of a member that the asker has no link to.
    ReportOf(u64),
    /// This many of its busiest clients, and its busiest paths.
    Top(usize),
    /// Asks it to disconnect some clients.
    Disconnect(DisconnectQuery),
    /// The first part of its flight recording, or the one that follows.
    Recording(Option<u64>),
}

/// Answers other members' requests and samples the metrics, for as long as it is polled.
pub(crate) async fn answer_members(peers: Peers, summarize: Summarize) {
    let metric_history = Rc::new(RefCell::new(MetricHistory::default()));
    let recordings = Rc::new(Outgoing::default());
    let (known, outgoing) = (Rc::clone(&metric_history), Rc::clone(&recordings));
    peers.answer_with(Box::new(move |peers, question| {
        let (known, outgoing) = (Rc::clone(&known), Rc::clone(&outgoing));
        Box::pin(answer(peers, summarize, known, outgoing, question))
    }));
    let mut samples = interval(EVERY);
    samples.set_missed_tick_behavior(MissedTickBehavior::Delay);
    samples.tick().await;
    loop {
        samples.tick().await;
        recordings.drop_idle();
        let now_ms = ms_since_1970(SystemTime::now());
        metric_history
            .borrow_mut()
            .sample(peers.lifecycle().node().as_ref(), now_ms);
    }
}

async fn answer(
    peers: Peers,
    summarize: Summarize,
    metric_history: Rc<RefCell<MetricHistory>>,
    recordings: Rc<Outgoing>,
    question: Value,
) -> Value {
    match serde_json::from_value(question) {
        Ok(Question::Report) => json!(report::of_member(&peers, summarize)),
        Ok(Question::MetricHistory) => json!(metric_history.borrow().samples()),
        Ok(Question::Sessions(filter)) => clients::own_sessions(&peers, filter).await,
        Ok(Question::Plain(filter)) => clients::own_plain(&peers, filter).await,
        Ok(Question::Watches(filter)) => clients::own_watches(&peers, filter).await,
        Ok(Question::Transfer(to)) => {
            let Some(node) = peers.lifecycle().node() else {
                return Value::Null;
            };
            let to = to.map(NodeId::of_server);
            let done = node.admin(Admin::Transfer { to }).await;
            json!({ "refused": done.err() })
        }
        Ok(Question::ReportOf(id)) => {
            let report = ask(&peers, NodeId::of_server(id), &Question::Report).await;
            report.unwrap_or_default()
        }
        Ok(Question::Top(limit)) => {
            json!(peers.lifecycle().node().map(|node| top::own(&node, limit)))
        }
        Ok(Question::Disconnect(query)) => {
            json!(
                peers
                    .lifecycle()
                    .node()
                    .map(|node| shed_clients(&node, query))
            )
        }
        Ok(Question::Recording(number)) => {
            let node = peers.lifecycle().node();
            json!(node.and_then(|node| recordings.part(&node, number)))
        }
        // The request is from a later version.
        Err(_) => Value::Null,
    }
}

/// The metrics history of a member.
///
/// # Errors
/// Why they are not known.
pub(crate) async fn metric_history(peers: &Peers, of: NodeId) -> Result<api::Figures, String> {
    let answer = ask(peers, of, &Question::MetricHistory).await?;
    let samples = serde_json::from_value(answer)
        .map_err(|error| format!("cannot read the metrics of member {of}: {error}"))?;
    Ok(api::Figures {
        id: of.server_id(),
        samples,
    })
}

/// A part of a member's flight recording.
///
/// # Errors
/// Why the member did not send it.
pub(crate) async fn recording(
    peers: &Peers,
    of: NodeId,
    next: Option<u64>,
) -> Result<Part, String> {
    let answer = ask(peers, of, &Question::Recording(next)).await?;
    serde_json::from_value(answer).map_err(|error| error.to_string())
}

/// Asks the leader to transfer its leadership.
///
/// # Errors
/// Why it did not.
pub(crate) async fn transfer(peers: &Peers, leader: NodeId, to: Option<u64>) -> Result<(), String> {
    let answer = ask(peers, leader, &Question::Transfer(to)).await?;
    match answer["refused"].as_str() {
        None => Ok(()),
        Some(why) => Err(why.to_owned()),
    }
}

/// Asks a member to disconnect some of its clients.
///
/// # Errors
/// Why the member did not confirm it.
pub(crate) async fn disconnect(
    peers: &Peers,
    member: NodeId,
    query: DisconnectQuery,
) -> Result<Disconnected, String> {
    let answer = ask(peers, member, &Question::Disconnect(query)).await?;
    serde_json::from_value(answer).map_err(|error| error.to_string())
}

fn shed_clients(node: &NodeHandle, query: DisconnectQuery) -> Disconnected {
    let [youngest, oldest] = [
        query.min_age_ms.unwrap_or(0),
        query.max_age_ms.unwrap_or(u64::MAX),
    ]
    .map(Duration::from_millis);
    let count = node.shed_clients(query.count, youngest..=oldest) as u64;
    for _ in 0..count {
        note(Incident::Rebalanced, || {
            "disconnecting clients, because an operator is rebalancing them".into()
        });
    }
    Disconnected { count }
}

/// Asks a member, which may be this one.
///
/// # Errors
/// Why there is no answer, as a sentence.
async fn ask(peers: &Peers, id: NodeId, question: &Question) -> Result<Value, String> {
    let no_answer = || format!("member {id} is not responding");
    let answer = peers.ask(id, json!(question)).map_err(|why| match why {
        NotAsked::Away => format!("there is no connection to member {id}"),
        NotAsked::Busy => no_answer(),
    })?;
    let limit = match question {
        Question::Transfer(_) => TRANSFER_LIMIT,
        _ => ANSWER_LIMIT,
    };
    match timeout(limit, answer).await {
        Ok(Ok(answer)) if !answer.is_null() => Ok(answer),
        _ => Err(no_answer()),
    }
}

/// Asks all members for their parts. Returns the replies, and the members that did not reply.
async fn ask_all(
    peers: &Peers,
    members: Vec<NodeId>,
    question: &Question,
) -> (Vec<(NodeId, Value)>, Vec<NodeId>) {
    let answers = members.iter().map(|id| ask(peers, *id, question));
    let answers = join_all(answers).await;
    let (mut parts, mut missing) = (Vec::new(), Vec::new());
    for (id, answer) in members.into_iter().zip(answers) {
        match answer {
            Ok(part) => parts.push((id, part)),
            Err(_) => missing.push(id),
        }
    }
    (parts, missing)
}
