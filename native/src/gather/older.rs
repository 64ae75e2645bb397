//! Members of earlier versions answer no questions on their connections. They have `/api/status`, and what it says is
//! shown in the words of today's reports.

use core::time::Duration;
use std::io;
use std::rc::Rc;

use otterkeeper_api::cluster::{Link, Report};
use otterkeeper_api::legacy::Status;
use otterkeeper_api::names::State;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::report::Answer;
use crate::gate::Gate;

const LIMIT: Duration = Duration::from_secs(1);
/// A longer status is not read to its end.
const STATUS_BYTES: u64 = 1 << 20;

/// What a member at this address answers, as `report::of_member` has it; null without an answer.
pub(super) async fn ask(gate: Rc<Gate>, address: String) -> Value {
    match timeout(LIMIT, status(&gate, &address)).await {
        Ok(Ok(status)) => json!(in_present_words(status)),
        _ => Value::Null,
    }
}

async fn status(gate: &Gate, address: &str) -> io::Result<Status> {
    let (mut stream, _) = gate.dial(address).await?;
    // The end of the connection ends a reply of this version, so it comes in one piece.
    let request = format!("GET /api/status HTTP/1.0\r\nHost: {address}\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;
    let mut answer = Vec::new();
    stream.take(STATUS_BYTES).read_to_end(&mut answer).await?;
    let end = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n");
    let body = end.map_or(&[][..], |end| &answer[end + 4..]);
    Ok(serde_json::from_slice(body)?)
}

fn in_present_words(status: Status) -> Option<Answer> {
    let (state, summary) = (status.summary.state, status.summary);
    if state == State::Unknown {
        return None;
    }
    let links = status.peers.iter().map(|peer| Link {
        to: peer.id,
        matched: Some(peer.matched),
        next: Some(peer.next),
        stream: Some(peer.stream),
        inflight: Some(peer.inflight),
        ..Link::default()
    });
    // A server without a node sends none of these fields, and their defaults are not facts.
    let report = summary.id.map(|_| Report {
        version: Some(summary.version).filter(|version| !version.is_empty()),
        role: Some(summary.role),
        term: Some(status.term.0),
        leader: summary.leader,
        committed: Some(status.commit),
        applied: Some(summary.applied),
        durable: Some(summary.durable),
        first: Some(status.first_index),
        last: Some(status.last_index),
        digest: Some(status.digest),
        znodes: Some(summary.znodes),
        data_bytes: Some(summary.data_bytes),
        sessions: Some(summary.sessions),
        connections: Some(summary.connections as u64),
        watches: Some(summary.watches as u64),
        links: links.collect(),
        ..Report::default()
    });
    let report = Some(report.unwrap_or_default());
    Some(Answer { state, report })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_becomes_a_report() {
        let convert = |status| json!(in_present_words(serde_json::from_value(status).unwrap()));
        let status = json!({
            "state": "running", "version": "0.1.0", "id": 1, "role": "leader", "term": "3", "leader": 1, "commit": "17",
            "applied": "16", "durable": "18", "first_index": "1", "last_index": "19", "digest": "00ff", "znodes": 4,
            "data_bytes": 5, "sessions": 6, "connections": 7, "watches": 8,
            "peers": [{ "id": 2, "stream": "replicate", "matched": "17", "next": "20", "inflight": 1 }],
        });
        let report = json!({
            "version": "0.1.0", "role": "leader", "term": 3, "leader": 1, "committed": "17", "applied": "16",
            "durable": "18", "first": "1", "last": "19", "digest": "00ff", "znodes": 4, "data_bytes": 5, "sessions": 6,
            "connections": 7, "watches": 8,
            "links": [{ "to": 2, "stream": "replicate", "matched": "17", "next": "20", "inflight": 1 }],
        });
        assert_eq!(
            convert(status),
            json!({ "state": "running", "report": report })
        );
        let forming = json!({ "state": "forming", "report": { "links": [] } });
        assert_eq!(convert(json!({ "state": "forming" })), forming);
        assert_eq!(convert(json!({})), Value::Null);
    }
}
