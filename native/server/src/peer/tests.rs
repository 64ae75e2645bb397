//! Members on loopback addresses, each with a data directory, connected by real sockets.

use core::time::Duration;
use std::fs;
use std::path::Path;

use otterkeeper_node::base::id::{Index, LogId, Term};
use otterkeeper_node::base::time::Time;
use otterkeeper_node::lifecycle::Lifecycle;
use otterkeeper_node::raft::message::{Entry, Message as RaftMessage, Payload};
use otterkeeper_node::wire;
use tokio::net::TcpListener;
use tokio::runtime::LocalRuntime;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::accept_async_with_config;
use tokio_tungstenite::tungstenite::Message as Frame;

use super::wire::frames::Socket;
use super::*;
use crate::internal::plain_peers;
use crate::net::stream::Stream;

mod limits;

/// Listeners for `count` members, and their addresses.
pub(crate) async fn listeners(count: u64) -> (Vec<TcpListener>, BTreeMap<NodeId, String>) {
    let mut bound = Vec::new();
    let mut members = BTreeMap::new();
    for id in 1..=count {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        members.insert(NodeId(id), listener.local_addr().unwrap().to_string());
        bound.push(listener);
    }
    (bound, members)
}

pub(crate) fn member(
    path: &Path,
    id: u64,
    listener: TcpListener,
    members: &BTreeMap<NodeId, String>,
) -> Peers {
    let data = DataDir::lock(path).unwrap();
    let identity = data.identity(NodeId(id)).unwrap();
    let peers = plain_peers(identity, data, members).unwrap();
    peers.listens_at(listener.local_addr().unwrap());
    let accepting = peers.clone();
    spawn_local(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let peers = accepting.clone();
            spawn_local(async move {
                if let Ok(socket) = accept_async_with_config(stream, Some(frame_limits())).await {
                    peers.accept(socket).await;
                }
            });
        }
    });
    peers.dial();
    peers
}

#[test]
fn empty_members_form_one_cluster_and_an_unknown_replica_waits() {
    let scratch = tempfile::tempdir().unwrap();
    LocalRuntime::new().unwrap().block_on(async {
        let (bound, members) = listeners(3).await;
        let mut all = Vec::new();
        for (id, listener) in (1..).zip(bound) {
            all.push(member(
                &scratch.path().join(id.to_string()),
                id,
                listener,
                &members,
            ));
        }
        let clusters = [
            all[0].lifecycle().formed().await,
            all[1].lifecycle().formed().await,
            all[2].lifecycle().formed().await,
        ];
        assert_eq!(clusters[0].as_ref().unwrap().members.len(), 3);
        assert!(clusters.iter().all(|cluster| *cluster == clusters[0]));
        let all_reached = async {
            while all.iter().any(|peers| peers.reached() < 2) {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(10), all_reached).await.unwrap();

        // Another server is started as member 3, with an empty data directory.
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let unknown = member(&scratch.path().join("unknown"), 3, listener, &members);
        let is_noted = async {
            while all[..2]
                .iter()
                .any(|peers| peers.lifecycle().look(Lifecycle::applicants).is_empty())
            {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(10), is_noted).await.unwrap();
        assert!(unknown.lifecycle().is_joining());
        assert!(all.iter().all(|peers| peers.reached() == 2));
    });
}

#[test]
fn a_default_budget_counts_although_its_member_was_empty_at_the_handshake() {
    let scratch = tempfile::tempdir().unwrap();
    LocalRuntime::new().unwrap().block_on(async {
        let (mut bound, members) = listeners(2).await;
        let one = member(&scratch.path().join("1"), 1, bound.remove(0), &members);
        let two = member(&scratch.path().join("2"), 2, bound.remove(0), &members);
        two.set_budget(Budget {
            bytes: Some(128 << 20),
            is_enforced: false,
        });
        assert_eq!(two.budget().enforced_share(), None);
        let linked = async {
            one.lifecycle().formed().await.unwrap();
            while one.reached() == 0 {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(30), linked).await.unwrap();
        assert_eq!(one.memory_share_of(NodeId(2)), Some(16 << 20));
    });
}

/// Two servers were started with one ID, and another one is missing.
#[test]
fn the_first_start_says_what_is_wrong() {
    let scratch = tempfile::tempdir().unwrap();
    LocalRuntime::new().unwrap().block_on(async {
        let (mut bound, mut members) = listeners(3).await;
        members.insert(NodeId(3), "127.0.0.1:1".into());
        let (other, second, first) = (
            bound.pop().unwrap(),
            bound.pop().unwrap(),
            bound.pop().unwrap(),
        );
        let one = member(&scratch.path().join("1"), 1, first, &members);
        let _two = member(&scratch.path().join("2"), 2, second, &members);
        while one.reached() < 1 {
            sleep(Duration::from_millis(5)).await;
        }
        let twin = member(&scratch.path().join("twin"), 2, other, &members);
        let hello = twin
            .hello(NodeId(1), "", LaneKind::Control, Default::default())
            .await;
        let refusal = one.check(&hello).await.unwrap_err();
        assert!(refusal.contains("both claim to be member 2: start one"));

        let is_named = async {
            let missing = "waiting for member 3 at 127.0.0.1:1 (Connection refused";
            while !one.lifecycle().waits_for().unwrap().contains(missing) {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(10), is_named).await.unwrap();
    });
}

/// The data directory of a running member was copied, and a server was started with the copy.
#[test]
fn a_copy_of_a_running_member_is_refused() {
    let scratch = tempfile::tempdir().unwrap();
    LocalRuntime::new().unwrap().block_on(async {
        let (mut bound, members) = listeners(2).await;
        let (second, first) = (bound.pop().unwrap(), bound.pop().unwrap());
        let one = member(&scratch.path().join("1"), 1, first, &members);
        let two = member(&scratch.path().join("2"), 2, second, &members);
        one.lifecycle().formed().await.unwrap();
        two.lifecycle().formed().await.unwrap();
        while one.reached() < 1 {
            sleep(Duration::from_millis(5)).await;
        }
        let hello = two
            .hello(NodeId(1), "", LaneKind::Control, Default::default())
            .await;
        assert!(one.check(&hello).await.is_ok());
        fs::create_dir(scratch.path().join("copy")).unwrap();
        fs::copy(
            scratch.path().join("2/identity"),
            scratch.path().join("copy/identity"),
        )
        .unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let copy = member(&scratch.path().join("copy"), 2, listener, &members);
        let hello = copy
            .hello(NodeId(1), "", LaneKind::Control, Default::default())
            .await;
        let refusal = one.check(&hello).await.unwrap_err();
        assert!(refusal.contains("Stop the copy"), "{}", refusal);
    });
}

#[test]
fn a_member_alone_forms_its_cluster_at_once() {
    let scratch = tempfile::tempdir().unwrap();
    LocalRuntime::new().unwrap().block_on(async {
        let (mut bound, members) = listeners(1).await;
        let path = scratch.path().join("1");
        let peers = member(&path, 1, bound.remove(0), &members);
        let cluster = peers.lifecycle().formed().await.unwrap();
        let stored = fs::read_to_string(path.join("identity")).unwrap();
        assert!(stored.contains(&cluster.id.to_string()));
    });
}

/// An append of one entry with a megabyte of data.
fn append(index: u64) -> PeerMessage {
    let term = Term(1);
    let id = |index| LogId {
        term,
        index: Index(index),
    };
    let entry = Entry {
        id: id(index),
        stamp: Time(index),
        payload: Payload::Command(vec![7; 1 << 20].into()),
    };
    PeerMessage::Raft(RaftMessage::Append {
        term,
        prev: id(index - 1),
        entries: vec![entry],
        commit: Index(0),
    })
}

fn heartbeat(round: u64) -> PeerMessage {
    PeerMessage::Raft(RaftMessage::Heartbeat {
        term: Term(1),
        commit: Index(0),
        round,
    })
}

/// The next message on a connection. Pings are skipped.
async fn next(socket: &mut Socket<Stream>) -> PeerMessage {
    let message = async {
        loop {
            match socket.reader.next(usize::MAX, || {}).await.unwrap() {
                Frame::Binary(bytes) => return wire::decode_peer_message(&bytes).unwrap(),
                Frame::Ping(_) => {}
                frame => panic!("{frame:?}"),
            }
        }
    };
    timeout(Duration::from_secs(10), message)
        .await
        .expect("a message within the time limit")
}

/// A peer reads nothing from the bulk connection until sockets and queue are full. Every heartbeat
/// arrives anyway.
#[test]
fn heartbeats_pass_the_data_that_a_slow_peer_does_not_take() {
    let scratch = tempfile::tempdir().unwrap();
    LocalRuntime::new().unwrap().block_on(async {
        let (mut bound, members) = listeners(2).await;
        let leader = member(&scratch.path().join("1"), 1, bound.remove(0), &members);
        // The test dials for the other member.
        let data = DataDir::lock(&scratch.path().join("2")).unwrap();
        let identity = data.identity(NodeId(2)).unwrap();
        let slow = plain_peers(identity, data, &members).unwrap();
        let dial = |lane| slow.dial_once(NodeId(1), &members[&NodeId(1)], lane);
        let first = dial(LaneKind::Control).await;
        leader.lifecycle().formed().await.unwrap();
        drop(first);
        let (_, mut control) = dial(LaneKind::Control).await.unwrap();
        let (_, mut bulk) = dial(LaneKind::Bulk).await.unwrap();
        while leader.reached() < 1 {
            sleep(Duration::from_millis(5)).await;
        }

        let (mut sent, mut refused) = (0, 0);
        while refused < 5 {
            if leader.transport().enqueue(NodeId(2), &append(sent + 1)) {
                (sent, refused) = (sent + 1, 0);
            } else {
                refused += 1;
            }
            leader.transport().transmit();
            sleep(Duration::from_millis(if refused == 0 { 1 } else { 20 })).await;
        }
        let queued = Limits::default().bulk_queue as u64 >> 20;
        assert!(queued <= sent, "{sent} MB filled it");
        for round in 1..=50 {
            assert!(
                leader.transport().enqueue(NodeId(2), &heartbeat(round)),
                "round {round}"
            );
            leader.transport().transmit();
            assert_eq!(next(&mut control).await, heartbeat(round));
        }
        for index in 1..=sent {
            assert_eq!(next(&mut bulk).await, append(index));
        }
    });
}
