//! Members of earlier versions answer no questions on their peer connections, so their
//! `/api/status` is converted to a report.

use core::time::Duration;
use std::rc::Rc;

use axum::body::Body;
use axum::http::Request;
use otterkeeper_api::cluster::{Link, Report};
use otterkeeper_api::legacy::Status;
use otterkeeper_api::names::State;
use serde_json::{Value, json};

use super::report::Answer;
use crate::net::http_client::fetch;
use crate::net::transport::Endpoint;

const LIMIT: Duration = Duration::from_secs(1);

/// What a member at this address answers, as `report::of_member` has it; null without an answer.
pub(super) async fn ask(endpoint: Rc<Endpoint>, address: String) -> Value {
    json!(status(&endpoint, &address).await.and_then(to_answer))
}

async fn status(endpoint: &Endpoint, address: &str) -> Option<Status> {
    let connect = async { Ok(endpoint.dial(address).await?.0) };
    let request = Request::get("/api/status");
    let reply = fetch(connect, address, request, Body::empty(), LIMIT).await;
    serde_json::from_slice(&reply.ok()?.1).ok()
}

fn to_answer(status: Status) -> Option<Answer> {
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
        let convert = |status| json!(to_answer(serde_json::from_value(status).unwrap()));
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
