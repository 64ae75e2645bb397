//! The search for all members of a cluster and their leader.

mod relay;

use core::time::Duration;
use std::collections::{BTreeSet, VecDeque};

use otterkeeper_api::ErrorReply;
use otterkeeper_server::diagnosis::answers::{
    Answer, Answers, NoStatus, refusals, several_clusters,
};
use serde_json::Value;
use tokio::time::timeout;

pub(crate) use self::relay::cluster_of;
use crate::cli::remote::Servers;
use crate::cli::remote::http::exchange_within;
use crate::cli::remote::protection::Access;

/// A server that takes longer to reply counts as down.
const LIMIT: Duration = Duration::from_secs(2);
const TIMED_OUT: &str = "timed out waiting for a reply";

/// Asks the given servers for their status, and then all members that they name. A member with
/// several addresses appears once.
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
        let answer = status_of(access, &server).await.and_then(Answer::read);
        if let Ok(Answer { status, .. }) = &answer {
            // Members of two clusters may have the same ID.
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
        200 => return serde_json::from_str(&body).map_err(NoStatus::from),
        _ if body.trim().is_empty() => format!("it replied with HTTP status {code}"),
        _ => format!("it replied: {}", error_text(&body)),
    };
    Err(NoStatus::Refused(why))
}

/// Whether asking again may find a leader, because a server runs or may only be slow.
pub(super) fn may_have_leader_soon(answers: &Answers) -> bool {
    answers.values().any(|answer| match answer {
        Ok(_) => true,
        Err(NoStatus::Down(why)) => why == TIMED_OUT,
        Err(NoStatus::Refused(_)) => false,
    })
}

/// Why no leader is among these answers.
pub(super) fn no_leader(answers: &Answers) -> String {
    let absent = || "no leader can be reached: see `otterkeeper cluster status`".to_owned();
    let known = several_clusters(answers).or_else(|| refusals(answers));
    known.unwrap_or_else(absent)
}

/// The error message in a refusal, which may be plain text or JSON.
pub(crate) fn error_text(body: &str) -> String {
    let refusal = serde_json::from_str::<ErrorReply>(body);
    let text = refusal
        .as_ref()
        .map_or(body.trim(), |refusal| &refusal.message);
    text.chars().take(300).collect()
}

/// Address of the member that is leader. Among several clusters there is none, so that no command
/// changes the wrong one.
pub(super) fn leader_of(answers: &Answers) -> Option<&String> {
    if several_clusters(answers).is_some() {
        return None;
    }
    let mut answers = answers.iter();
    answers.find_map(|(server, answer)| answer.as_ref().ok()?.leads().then_some(server))
}
