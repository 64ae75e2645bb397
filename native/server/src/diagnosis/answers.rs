//! The status that each server of a cluster has reported, or why it has not.

use core::fmt;
use std::collections::BTreeMap;

use otterkeeper_api::cluster::ClusterMember;
use otterkeeper_api::names::Role;
use otterkeeper_api::status::Status;
use otterkeeper_node::lifecycle::{keep_successor, recovery_prevails};
use serde::Deserialize;
use serde_json::Value;

use crate::net::http_client::NOT_OTTERKEEPER;
use crate::peer::KEEP_ONE_CLUSTER;

/// Status of each member, or why there is none, by the address of the member.
pub type Answers = BTreeMap<String, Result<Answer, NoStatus>>;

/// Why there is no status from a server.
#[derive(Clone, Debug)]
pub enum NoStatus {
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

impl From<serde_json::Error> for NoStatus {
    fn from(_: serde_json::Error) -> Self {
        Self::Refused(NOT_OTTERKEEPER.to_owned())
    }
}

/// The status of one member.
pub struct Answer {
    pub status: Status,
    /// The status as the server sent it, including the fields of newer versions.
    pub json: Value,
    /// Why the member could not be asked, if another one has passed this on.
    pub relayed: Option<NoStatus>,
}

impl From<Status> for Answer {
    fn from(status: Status) -> Self {
        Self {
            json: serde_json::json!(status),
            status,
            relayed: None,
        }
    }
}

impl Answer {
    pub fn read(json: Value) -> Result<Self, NoStatus> {
        let status = Status::deserialize(&json)?;
        Ok(Self {
            status,
            json,
            relayed: None,
        })
    }

    pub fn leads(&self) -> bool {
        self.status.role == Role::Leader
    }
}

/// Names the servers that run but give no status, with their reasons. `None` if there is no such
/// server.
pub fn refusals(answers: &Answers) -> Option<String> {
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

/// The addresses at which nothing answers.
pub fn down(answers: &Answers) -> Vec<&str> {
    answers
        .iter()
        .filter(|(_, answer)| matches!(answer, Err(NoStatus::Down(_))))
        .map(|(server, _)| server.as_str())
        .collect()
}

/// The ID that other members list for this address, unless they disagree.
pub fn id_at(answers: &Answers, server: &str) -> Option<u64> {
    let members = statuses(answers).flat_map(|(_, status)| status.other_addresses());
    let mut ids = members
        .filter(|(_, address)| *address == server)
        .map(|(id, _)| id);
    let id = ids.next()?;
    ids.all(|other| other == id).then_some(id)
}

/// The addresses in `--server` that are down and belong to no member, as after a removal. A member
/// can have several addresses, so that is certain only if every member has answered.
pub fn stale_addresses(answers: &Answers) -> Vec<&str> {
    let has_answered = |id| statuses(answers).any(|(_, status)| status.id == Some(id));
    let is_complete = answers.values().flatten().any(|answer| {
        let members = &answer.status.members;
        answer.leads()
            && !members.is_empty()
            && members.iter().all(|member| has_answered(member.id))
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

/// Describes the clusters among these servers, if they are more than one.
pub fn several_clusters(answers: &Answers) -> Option<String> {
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
        let znodes = members
            .iter()
            .map(|(_, status)| status.znodes)
            .max()
            .unwrap_or(0);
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
            let old =
                || statuses(answers).filter(|(_, status)| status.cluster.as_ref() == Some(id));
            let old_serves = old().any(|(_, status)| status.leader.is_some());
            let prevails = recovery_prevails(!new.is_in("provisional"), old_serves);
            let servers = Vec::from_iter(old().map(|(server, _)| server.as_str())).join(", ");
            let advice = keep_successor(new.cluster.as_ref()?, id);
            (!servers.is_empty() && prevails)
                .then(|| format!("{advice}. The servers to stop: {servers}"))
        })
    })
}

/// The servers that have sent their status.
pub fn statuses(answers: &Answers) -> impl Iterator<Item = (&String, &Status)> {
    let answers = answers.iter();
    answers.filter_map(|(server, answer)| Some((server, &answer.as_ref().ok()?.status)))
}

/// The servers that requests can be sent to.
pub fn reachable(answers: &Answers) -> impl Iterator<Item = (&String, &Status)> {
    statuses(answers).filter(|(at, _)| {
        answers[*at]
            .as_ref()
            .is_ok_and(|answer| answer.relayed.is_none())
    })
}

/// The status in a member's report.
pub fn reported(member: &ClusterMember) -> Option<Status> {
    Some(Status::clone(&member.report.as_ref()?.status))
}

/// The answers of the servers `h:1`, `h:2` and so on. Null represents one that is down, and a
/// string for a refusal.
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
