//! The search for all members of a cluster and their leader.

mod relay;

use core::fmt;
use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use otterkeeper_api::ErrorReply;
use otterkeeper_api::names::Role;
use otterkeeper_api::status::{Address, Status};
use otterkeeper_node::lifecycle::{keep_successor, recovery_prevails};
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use otterkeeper_server::peer::KEEP_ONE_CLUSTER;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::timeout;

pub(crate) use self::relay::cluster_of;
use crate::cli::remote::Servers;
use crate::cli::remote::http::exchange_within;
use crate::cli::remote::protection::Access;

/// A server that takes longer to reply counts as down.
const LIMIT: Duration = Duration::from_secs(2);
const TIMED_OUT: &str = "timed out waiting for a reply";

/// Status of each member, or why there is none, by the address of the member.
pub(crate) type Answers = BTreeMap<String, Result<Answer, NoStatus>>;

/// Why there is no status from a server.
#[derive(Clone, Debug)]
pub(crate) enum NoStatus {
    /// Nothing listens at its address, or nothing replies.
    Down(String),
    /// It runs, but wants TLS or a token, for example, or its certificate is not accepted.
    Refused(String),
}

impl fmt::Display for NoStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Down(why) | Self::Refused(why)) = self;
        f.write_str(why)
    }
}

fn not_otterkeeper(_: serde_json::Error) -> NoStatus {
    NoStatus::Refused(NOT_OTTERKEEPER.to_owned())
}

/// The status of one member.
pub(crate) struct Answer {
    pub(crate) status: Status,
    /// The same as the server sent it, with the fields of newer versions.
    pub(super) json: Value,
    /// Why the member could not be asked, if another one has passed this on.
    pub(crate) relayed: Option<NoStatus>,
}

impl Answer {
    pub(crate) fn read(json: Value) -> Result<Self, NoStatus> {
        let status = Status::deserialize(&json).map_err(not_otterkeeper)?;
        Ok(Self {
            status,
            json,
            relayed: None,
        })
    }

    pub(crate) fn leads(&self) -> bool {
        self.status.role == Role::Leader
    }
}

/// Asks the given servers for their status, and then all members that they name. A member with several
/// addresses appears once.
pub(crate) async fn survey(servers: &Servers) -> Answers {
    let Servers { server, access } = servers;
    let mut answers = Answers::new();
    let mut known = BTreeSet::new();
    let mut ahead = VecDeque::from_iter(server.iter().map(|given| (given.clone(), None)));
    while let Some((server, expected)) = ahead.pop_front() {
        // Skip members that have replied, whatever their address was.
        if answers.contains_key(&server) || expected.is_some_and(|member| known.contains(&member)) {
            continue;
        }
        let mut answer = status_of(access, &server).await.and_then(Answer::read);
        if let Ok(Answer { status, .. }) = &mut answer {
            if status.version == "0.1.6" {
                status.other_members = addresses_known_to_release(access, &server).await;
            }
            // Members of two clusters may have the same number.
            let member = |id| (id, status.cluster.clone());
            if status.id.is_some_and(|id| !known.insert(member(id))) {
                continue;
            }
            let others = status.other_addresses();
            ahead.extend(others.map(|(id, address)| (address.to_owned(), Some(member(id)))));
        }
        answers.insert(server, answer);
    }
    relay::complete(&mut answers, servers).await;
    answers
}

/// During an upgrade: 0.1.6 names its peers' `admin-listen` ports, and a joiner's peers, only at
/// this route.
async fn addresses_known_to_release(access: &Access, server: &str) -> Vec<Address> {
    #[derive(Deserialize)]
    struct Known {
        other_members: Vec<Address>,
    }
    let reply = exchange_within(LIMIT, access, server, ("GET", "/api/status"), &[]).await;
    let known = reply
        .ok()
        .and_then(|(_, body)| serde_json::from_str(&body).ok());
    known.map_or_else(Vec::new, |known: Known| known.other_members)
}

/// Status of one member.
pub(crate) async fn status_of(access: &Access, server: &str) -> Result<Value, NoStatus> {
    otterkeeper_client::resolve(server)
        .await
        .map_err(|error| NoStatus::Down(error.to_string()))?;
    let ask = async {
        match exchange_within(2 * LIMIT, access, server, ("GET", "/api/v1/status"), &[]).await {
            Ok(reply) => Ok(reply),
            // If the port is open, what failed came after that, such as the TLS handshake.
            Err(why) if otterkeeper_client::connect_tcp(server).await.is_ok() => {
                Err(NoStatus::Refused(why))
            }
            Err(why) => Err(NoStatus::Down(why)),
        }
    };
    let reply = timeout(LIMIT, ask).await;
    let (code, body) = reply.map_err(|_| NoStatus::Down(TIMED_OUT.to_owned()))??;
    let why = match code {
        200 => return serde_json::from_str(&body).map_err(not_otterkeeper),
        _ if body.trim().is_empty() => format!("it replied with HTTP status {code}"),
        _ => format!("it replied: {}", error_text(&body)),
    };
    Err(NoStatus::Refused(why))
}

/// Names the servers that run but give no status, with their reasons. `None` if there is no such server.
pub(crate) fn refusals(answers: &Answers) -> Option<String> {
    let mut servers = BTreeMap::<&str, Vec<&str>>::new();
    for (server, answer) in answers {
        if let Err(NoStatus::Refused(why)) = answer {
            servers.entry(why).or_default().push(server);
        }
    }
    let messages = servers
        .iter()
        .map(|(why, servers)| format!("cannot get the status of {}: {why}", servers.join(", ")));
    (!servers.is_empty()).then(|| Vec::from_iter(messages).join("; "))
}

/// Whether asking again may find a leader, because a server runs or may only be slow.
pub(super) fn may_have_leader_soon(answers: &Answers) -> bool {
    answers.values().any(|answer| match answer {
        Ok(_) => true,
        Err(NoStatus::Down(why)) => why == TIMED_OUT,
        Err(NoStatus::Refused(_)) => false,
    })
}

/// The addresses at which nothing answers.
pub(super) fn down(answers: &Answers) -> Vec<&str> {
    answers
        .iter()
        .filter(|(_, answer)| matches!(answer, Err(NoStatus::Down(_))))
        .map(|(server, _)| server.as_str())
        .collect()
}

/// The ID that other members list for this address, unless they disagree.
pub(super) fn id_at(answers: &Answers, server: &str) -> Option<u64> {
    let members = statuses(answers).flat_map(|(_, status)| status.other_addresses());
    let mut ids = members
        .filter(|(_, address)| *address == server)
        .map(|(id, _)| id);
    let id = ids.next()?;
    ids.all(|other| other == id).then_some(id)
}

/// The addresses in `--server` that are down and belong to no member, as after a removal. A member
/// can have several addresses, so that is certain only if every member has answered.
pub(crate) fn stale_addresses(answers: &Answers) -> Vec<&str> {
    let has_answered = |id| statuses(answers).any(|(_, status)| status.id == Some(id));
    let is_complete = answers.values().flatten().any(|answer| {
        let members = &answer.status.members;
        answer.leads() && !members.is_empty() && members.iter().all(|it| has_answered(it.id))
    });
    let is_listed = |server: &str| {
        statuses(answers)
            .flat_map(|(_, status)| status.other_addresses())
            .any(|(_, address)| address == server)
    };
    let mut stale = down(answers);
    stale.retain(|server| is_complete && !is_listed(server));
    stale
}

/// Why no leader is among these answers.
pub(super) fn no_leader(answers: &Answers) -> String {
    let absent = || "no leader can be reached: see `otterkeeper cluster status`".to_owned();
    let known = several_clusters(answers).or_else(|| refusals(answers));
    known.unwrap_or_else(absent)
}

/// Describes the clusters among these servers, if they are more than one.
pub(crate) fn several_clusters(answers: &Answers) -> Option<String> {
    let mut clusters = BTreeMap::<&str, Vec<(&String, &Status)>>::new();
    for (server, status) in statuses(answers) {
        if let Some(cluster) = &status.cluster {
            clusters.entry(cluster).or_default().push((server, status));
        }
    }
    let describe = |members: &Vec<(&String, &Status)>| {
        let servers: Vec<&str> = members.iter().map(|(server, _)| server.as_str()).collect();
        let any = |holds: fn(&Status) -> bool| members.iter().any(|(_, status)| holds(status));
        let state = if any(|status| status.is_in("yielded")) {
            "has yielded, and serves nothing"
        } else if any(|status| status.obstacle().is_some() && !status.is_in("old-copy")) {
            "restored or recovered, has never served"
        } else if any(|status| status.leader.is_some()) {
            "serving clients"
        } else {
            "without a leader"
        };
        let znodes = members.iter().map(|(_, it)| it.znodes).max().unwrap_or(0);
        format!("{}: {state}, {znodes} znodes", servers.join(", "))
    };
    let clusters: Vec<String> = clusters.values().map(describe).collect();
    (1 < clusters.len()).then(|| {
        format!(
            "these servers form {} separate clusters ({}): {}",
            clusters.len(),
            clusters.join("; "),
            succession(answers).unwrap_or_else(|| KEEP_ONE_CLUSTER.into())
        )
    })
}

/// The advice if `recover` has made one of the clusters from another.
fn succession(answers: &Answers) -> Option<String> {
    statuses(answers).find_map(|(_, new)| {
        new.supersedes.iter().find_map(|id| {
            let old = || statuses(answers).filter(|(_, it)| it.cluster.as_ref() == Some(id));
            let old_serves = old().any(|(_, it)| it.leader.is_some());
            let prevails = recovery_prevails(!new.is_in("provisional"), old_serves);
            let servers = Vec::from_iter(old().map(|(server, _)| server.as_str())).join(", ");
            let advice = keep_successor(new.cluster.as_ref()?, id);
            (!servers.is_empty() && prevails)
                .then(|| format!("{advice}. The servers to stop: {servers}"))
        })
    })
}

/// The sentence in an answer that refuses a request, in plain text or in JSON.
pub(crate) fn error_text(body: &str) -> String {
    let refusal = serde_json::from_str::<ErrorReply>(body);
    let text = refusal
        .as_ref()
        .map_or(body.trim(), |refusal| &refusal.message);
    text.chars().take(300).collect()
}

/// The servers that have sent their status.
pub(crate) fn statuses(answers: &Answers) -> impl Iterator<Item = (&String, &Status)> {
    let answers = answers.iter();
    answers.filter_map(|(server, answer)| Some((server, &answer.as_ref().ok()?.status)))
}

/// The servers that requests can be sent to.
pub(crate) fn reachable(answers: &Answers) -> impl Iterator<Item = (&String, &Status)> {
    statuses(answers).filter(|(at, _)| answers[*at].as_ref().is_ok_and(|it| it.relayed.is_none()))
}

/// Address of the member that is leader. Among several clusters there is none, so that no command changes the wrong one.
pub(super) fn leader_of(answers: &Answers) -> Option<&String> {
    if several_clusters(answers).is_some() {
        return None;
    }
    let mut answers = answers.iter();
    answers.find_map(|(server, answer)| answer.as_ref().ok()?.leads().then_some(server))
}

/// The answers of the servers `h:1`, `h:2` and so on. Null stands for one that is down, and a string for a refusal.
#[cfg(test)]
pub(crate) fn answers_of(members: &[Value]) -> Answers {
    let answer = |(port, status): (u16, &Value)| {
        let answer = match status {
            Value::Null => Err(NoStatus::Down("connection refused".to_owned())),
            Value::String(why) => Err(NoStatus::Refused(why.clone())),
            status => Answer::read(status.clone()),
        };
        (format!("h:{port}"), answer)
    };
    (1..).zip(members).map(answer).collect()
}
