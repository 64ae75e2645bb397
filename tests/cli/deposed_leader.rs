//! A leader accepts a membership change and is cut off, and its successor completes the change
//! between two polls. Real servers rarely hit that timing, so these are mocks.

use core::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use otterkeeper_tests::process::otterkeeper;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;

#[derive(Clone, Copy)]
struct Course {
    /// Member 3's role before and after the change.
    roles: (Option<&'static str>, Option<&'static str>),
    /// Whether the old leader replies that the outcome is unknown, or stays silent.
    replies: bool,
}

fn reply(request: &str, id: u64, is_changed: bool, Course { roles, .. }: Course) -> Value {
    let (leader, third) = if is_changed {
        (2, roles.1)
    } else {
        (1, roles.0)
    };
    let member = |(id, role): (u64, Option<&str>)| {
        Some(json!({ "id": id, "role": role?, "leads": id == leader, "matched": "9" }))
    };
    let members = [(1, Some("voter")), (2, Some("voter")), (3, third)];
    let members = Vec::from_iter(members.into_iter().filter_map(member));
    if !request.starts_with("GET /api/v1/status") {
        return json!({ "members": members });
    }
    // Each leader has its own term and configuration.
    json!({
        "id": id, "role": if id == leader { "leader" } else { "follower" }, "cluster": "a",
        "term": leader, "configuration": leader.to_string(), "applied": "9", "last_index": "9",
        "members": members,
    })
}

async fn serve(listener: TcpListener, id: u64, is_changed: Arc<AtomicBool>, course: Course) {
    let mut unanswered = Vec::new();
    while let Ok((stream, _)) = listener.accept().await {
        let (mut stream, mut request) = (BufReader::new(stream), String::new());
        while stream.read_line(&mut request).await.unwrap_or(0) > "\r\n".len() {}
        if request.starts_with("GET") {
            let body = reply(&request, id, is_changed.load(Ordering::Relaxed), course);
            let response = format!("HTTP/1.0 200 OK\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).await.unwrap();
        } else if !request.is_empty() {
            is_changed.store(true, Ordering::Relaxed);
            if course.replies {
                let response = b"HTTP/1.0 503 Service Unavailable\r\n\r\nthe outcome is unknown";
                stream.write_all(response).await.unwrap();
            } else {
                unanswered.push(stream);
            }
        }
    }
}

#[tokio::test]
async fn the_command_learns_the_outcome_from_the_new_leader() {
    let (voter, learner) = (Some("voter"), Some("learner"));
    let add = "add 3 ws://127.0.0.1:1";
    for (command, roles, replies, expected) in [
        ("remove 3", (voter, None), false, "member 3 is removed"),
        ("remove 3", (voter, None), true, "member 3 is removed"),
        ("promote 3", (learner, voter), false, "member 3 is a voter"),
        (add, (None, voter), false, "member 3 is a voter"),
        ("replace 3", (voter, voter), true, "member 3 is replaced"),
        (
            "cancel 3",
            (learner, learner),
            true,
            "cancelled: server 3 is a learner",
        ),
    ] {
        let (is_changed, mut servers) = (Arc::default(), Vec::new());
        for id in [1, 2] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            servers.push(listener.local_addr().unwrap().to_string());
            let course = Course { roles, replies };
            tokio::spawn(serve(listener, id, Arc::clone(&is_changed), course));
        }
        let line = format!("cluster {command} --server {}", servers.join(","));
        let run = move || otterkeeper(&Vec::from_iter(line.split(' ')));
        let output = spawn_blocking(run).await.unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), expected);
    }
}
