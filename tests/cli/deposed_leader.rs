//! A leader accepts a membership change and is cut off, and its successor completes the change
//! between two polls. Real servers rarely hit that timing, so these are mocks.

use core::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use otterkeeper_tests::process::otterkeeper;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;

/// Member 3's role before and after the change.
type Roles = (Option<&'static str>, Option<&'static str>);

fn reply(request: &str, id: u64, is_changed: bool, (before, after): Roles) -> Value {
    let (leader, third) = if is_changed { (2, after) } else { (1, before) };
    if request.starts_with("GET /api/status") {
        let role = if id == leader { "leader" } else { "follower" };
        return json!({ "id": id, "role": role, "cluster": "a", "feature_level": 5 });
    }
    let members = [(1, Some("voter")), (2, Some("voter")), (3, third)]
        .into_iter()
        .filter_map(|(id, role)| Some(json!({ "id": id, "role": role?, "leads": id == leader })));
    json!({ "members": Vec::from_iter(members) })
}

async fn serve(listener: TcpListener, id: u64, is_changed: Arc<AtomicBool>, roles: Roles) {
    let mut unanswered = Vec::new();
    while let Ok((stream, _)) = listener.accept().await {
        let (mut stream, mut request) = (BufReader::new(stream), String::new());
        while stream.read_line(&mut request).await.unwrap_or(0) > "\r\n".len() {}
        if request.starts_with("GET") {
            let body = reply(&request, id, is_changed.load(Ordering::Relaxed), roles);
            let response = format!("HTTP/1.0 200 OK\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).await.unwrap();
        } else if !request.is_empty() {
            is_changed.store(true, Ordering::Relaxed);
            unanswered.push(stream);
        }
    }
}

#[tokio::test]
async fn the_command_learns_the_outcome_from_the_new_leader() {
    let (voter, learner) = (Some("voter"), Some("learner"));
    for (command, roles, expected) in [
        ("remove 3", (voter, None), "member 3 is removed"),
        ("promote 3", (learner, voter), "member 3 is a voter"),
        (
            "add 3 ws://127.0.0.1:1",
            (None, voter),
            "member 3 is a voter",
        ),
    ] {
        let (is_changed, mut servers) = (Arc::default(), Vec::new());
        for id in [1, 2] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            servers.push(listener.local_addr().unwrap().to_string());
            tokio::spawn(serve(listener, id, Arc::clone(&is_changed), roles));
        }
        let line = format!("cluster {command} --server {}", servers.join(","));
        let run = move || otterkeeper(&Vec::from_iter(line.split(' ')));
        let output = spawn_blocking(run).await.unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), expected);
    }
}
