//! The search for all members of a cluster and their leader.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use otterkeeper_api::ErrorReply;
use otterkeeper_api::legacy::Status;
use otterkeeper_api::names::Role;
use serde::Deserialize;
use serde_json::Value;

use crate::cli::access::Access;
use crate::cli::http::{NOT_OTTERKEEPER, exchange};
use crate::cli::remote::Servers;

/// Status of each member, or why there is none, by the address of the member.
pub(in crate::cli) type Answers = BTreeMap<String, Result<Answer, String>>;

/// The status of one member.
pub(in crate::cli) struct Answer {
    pub(in crate::cli) status: Status,
    /// The same as the server sent it, with the fields of newer versions.
    pub(super) json: Value,
}

impl Answer {
    pub(in crate::cli) fn read(json: Value) -> Result<Self, String> {
        let status = Status::deserialize(&json).map_err(|_| NOT_OTTERKEEPER)?;
        Ok(Self { status, json })
    }

    pub(in crate::cli) fn leads(&self) -> bool {
        self.status.summary.role == Role::Leader
    }
}

/// Asks the given servers for their status, and then all members that they name. A member with several
/// addresses appears once.
pub(in crate::cli) async fn survey(Servers { server, access }: &Servers) -> Answers {
    let mut answers = Answers::new();
    let mut known = BTreeSet::new();
    let mut ahead = VecDeque::from(server.clone());
    while let Some(server) = ahead.pop_front() {
        if answers.contains_key(&server) {
            continue;
        }
        let answer = status_of(access, &server).await.and_then(Answer::read);
        if let Ok(Answer { status, .. }) = &answer {
            // Members of two clusters may have the same number.
            let member = |id| (id, status.summary.cluster.clone());
            if status
                .summary
                .id
                .is_some_and(|id| !known.insert(member(id)))
            {
                continue;
            }
            // Skip members that have replied, whatever their address was.
            let others = status.other_members.iter();
            let others = others.filter(|other| !known.contains(&member(other.id)));
            ahead.extend(others.map(|other| other.http.clone()));
        }
        answers.insert(server, answer);
    }
    answers
}

/// Status of one member.
pub(in crate::cli) async fn status_of(access: &Access, server: &str) -> Result<Value, String> {
    let (code, body) = exchange(access, server, "GET", "/api/status").await?;
    if code != 200 && !body.trim().is_empty() {
        return Err(format!("it answers: {}", said(&body)));
    }
    if code != 200 {
        return Err(format!("it replies with HTTP status {code}"));
    }
    serde_json::from_str(&body).map_err(|_| NOT_OTTERKEEPER.to_owned())
}

/// The sentence in an answer that refuses a request, in plain text or in JSON.
pub(in crate::cli) fn said(body: &str) -> String {
    let refusal = serde_json::from_str::<ErrorReply>(body);
    let text = refusal
        .as_ref()
        .map_or(body.trim(), |refusal| &refusal.message);
    text.chars().take(300).collect()
}

/// The servers that have sent their status.
pub(in crate::cli) fn statuses(answers: &Answers) -> impl Iterator<Item = (&String, &Status)> {
    let answers = answers.iter();
    answers.filter_map(|(server, answer)| Some((server, &answer.as_ref().ok()?.status)))
}

/// Address of the member that is leader.
pub(super) fn leader_of(answers: &Answers) -> Option<&String> {
    let mut answers = answers.iter();
    answers.find_map(|(server, answer)| answer.as_ref().ok()?.leads().then_some(server))
}

/// The answers of the servers `h:1`, `h:2` and so on. Null stands for one that is down.
#[cfg(test)]
pub(in crate::cli) fn answers_of(members: &[Value]) -> Answers {
    let answer = |(port, status): (u16, &Value)| {
        let answer = match status {
            Value::Null => Err("refused".to_owned()),
            status => Answer::read(status.clone()),
        };
        (format!("h:{port}"), answer)
    };
    (1..).zip(members).map(answer).collect()
}
