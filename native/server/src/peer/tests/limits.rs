//! How much memory an unauthenticated and an admitted peer can make a member hold.

use core::time::Duration;
use std::collections::BTreeMap;
use std::path::Path;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Span;
use otterkeeper_node::lifecycle::{
    Cluster, Demands, Founder, Greeting, Import, Logins, Origin, Position, Process, Report, Uid,
};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::runtime::LocalRuntime;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::{WebSocketStream, accept_async};

use super::{append, listeners, member};
use crate::driver::Transport;
use crate::driver::budget::Budget;
use crate::internal::plain_peers;
use crate::net::stream::Stream;
use crate::peer::wire::frames::Socket;
use crate::peer::wire::handshake::Proofs;
use crate::peer::wire::handshake::{
    HANDSHAKE_BYTES, Handshake, Hello, read_handshake, send_handshake,
};
use crate::peer::wire::held::Total;
use crate::peer::wire::lane::LaneKind;
use crate::peer::{Channel, Peers};
use crate::storage::identity::DataDir;

fn run(test: impl AsyncFnOnce(&Path)) {
    let scratch = tempfile::tempdir().unwrap();
    let test = async { timeout(Duration::from_secs(60), test(scratch.path())).await };
    LocalRuntime::new().unwrap().block_on(test).unwrap();
}

/// A member that neither listens nor dials by itself.
fn passive(path: &Path, id: u64, members: &BTreeMap<NodeId, String>) -> Peers {
    let data = DataDir::lock(&path.join(id.to_string())).unwrap();
    let identity = data.identity(NodeId(id)).unwrap();
    plain_peers(identity, data, members).unwrap()
}

async fn until(holds: impl Fn() -> bool) {
    while !holds() {
        sleep(Duration::from_millis(5)).await;
    }
}

/// Member 1, and member 2, for which the test dials.
async fn pair(path: &Path) -> (Peers, impl AsyncFn(LaneKind) -> Socket<Stream>) {
    let (mut bound, members) = listeners(2).await;
    let one = member(&path.join("1"), 1, bound.remove(0), &members);
    let two = passive(path, 2, &members);
    let dial = async move |lane| {
        let dialled = two.dial_once(NodeId(1), &members[&NodeId(1)], lane).await;
        dialled.unwrap().1
    };
    let first = dial(LaneKind::Control).await;
    one.lifecycle().formed().await.unwrap();
    drop(first);
    (one, dial)
}

/// Every field of every release at its greatest length, in a cluster of 50 founders that was
/// imported and has been recovered 50 times. Earlier releases send a subset of these fields.
fn largest_hello() -> Hello {
    let ids = || (0..50).map(|below| NodeId(u64::MAX - below));
    let (id, uid, address) = (NodeId(u64::MAX), Uid(u128::MAX), "a".repeat(255));
    let addresses = || ids().map(|id| (id, address.clone())).collect();
    let position = Position {
        epoch: u64::MAX,
        zxid: u64::MAX,
    };
    let founder = |node| Founder {
        node,
        replica: uid,
        clients: address.clone(),
    };
    let greeting = Greeting {
        from: id,
        to: id,
        via: address.clone(),
        replica: uid,
        expected: Some(uid),
        acknowledged: u64::MAX,
        process: Some(Process {
            id: uid,
            place: format!("{address} (process {})", u32::MAX),
        }),
        address: address.clone(),
        clients: address.clone(),
        admin: address.clone(),
        listed: ids().collect(),
        learner: false,
        auto_join: false,
        cluster_id: Some(uid),
        promise: Span(u64::MAX),
        logins: Some(Logins::default()),
        demands: Demands {
            login_schemes: ["digest", "sasl", "x509", "ip"].map(String::from).into(),
            ..Demands::default()
        },
        has_served: false,
        supports: u32::MAX,
        joins: false,
        needs_init: false,
        report: Some(Report::Data {
            position,
            lacks_log: false,
            // Two paths of the greatest length.
            damage: Some("a".repeat(2 * 4_096)),
        }),
        cluster: Some(Cluster {
            id: uid,
            members: ids().map(founder).collect(),
        }),
        origin: Origin::Recovery,
        age: Some(Span(u64::MAX)),
        level: u32::MAX,
        serves: false,
        yielded_to: Some(uid),
        limits_memory: true,
        refuses_strangers: false,
        supersedes: vec![uid; 50],
        awaited: ids().collect(),
        import: Some(Import {
            position,
            voters: addresses(),
            observers: BTreeMap::new(),
        }),
        since: u64::MAX,
        members: addresses(),
    };
    Hello {
        version: 1,
        lane: LaneKind::Control,
        has_new_clients: true,
        budget: Budget::new(Some(u64::MAX)),
        proofs: Proofs {
            proof: Some("a".repeat(44)),
            local_proof: Some("b".repeat(44)),
        },
        greeting,
    }
}

#[tokio::test]
async fn the_largest_handshake_fits_and_loses_no_field() {
    for sent in [Handshake::Hello, Handshake::Meet].map(|kind| kind(largest_hello())) {
        let (near, far) = duplex(1 << 20);
        let mut near = Socket::new(near, Role::Client, &Total::default());
        let mut far = Socket::new(far, Role::Server, &Total::default());
        send_handshake(&mut near.writer, &sent).await.unwrap();
        let read = read_handshake(&mut far.reader).await.unwrap();
        let [sent, read] = [sent, read].map(|message| serde_json::to_string(&message).unwrap());
        assert!(sent == read);
    }
}

/// The connection ends in the first poll, without waiting for the payload.
#[test]
fn a_long_handshake_is_refused_at_its_header() {
    run(async |path| {
        let (_bound, members) = listeners(2).await;
        let one = passive(path, 1, &members);
        let header = |first: u8, length: usize| {
            [&[first, 0xff], &(length as u64).to_be_bytes()[..], &[0; 4]].concat()
        };
        let whole = header(0x81, HANDSHAKE_BYTES + 1);
        let fragments = [header(0x01, 1), vec![b' '], header(0, HANDSHAKE_BYTES)].concat();
        for frames in [whole, fragments] {
            let (mut near, far) = duplex(1_024);
            near.write_all(&frames).await.unwrap();
            // The limits of the caller's socket do not matter.
            let socket = WebSocketStream::from_raw_socket(far, Role::Server, None).await;
            let accepted = one
                .clone()
                .accept_on(Channel::default(), socket, || panic!());
            assert_eq!(futures_util::FutureExt::now_or_never(accepted), Some(()));
            assert_eq!(one.buffered_bytes(), 0);
        }
    });
}

#[test]
fn a_long_reply_to_a_handshake_is_refused() {
    run(async |path| {
        let (mut bound, members) = listeners(2).await;
        let (one, two) = (passive(path, 1, &members), passive(path, 2, &members));
        let listener = bound.remove(0);
        spawn_local(async move {
            for length in [HANDSHAKE_BYTES, HANDSHAKE_BYTES + 1, HANDSHAKE_BYTES + 1] {
                let socket = accept_async(listener.accept().await.unwrap().0).await;
                let mut stream = socket.unwrap().into_inner();
                stream.read_u8().await.unwrap();
                let hello = one
                    .hello(NodeId(2), "", LaneKind::Control, Default::default())
                    .await;
                let mut text = serde_json::to_vec(&Handshake::Hello(hello)).unwrap();
                text.resize(length, b' ');
                let head = [&[0x81, 0x7f], &(length as u64).to_be_bytes()[..]].concat();
                // The other end may close the connection after the header.
                let _ = stream.write_all(&[head, text].concat()).await;
                let _ = stream.read_to_end(&mut Vec::new()).await;
            }
        });
        let (id, address) = (NodeId(1), &members[&NodeId(1)]);
        assert!(two.greet(id, address).await.is_ok());
        assert!(two.greet(id, address).await.is_err());
        let dialled = two.dial_once(id, address, LaneKind::Control).await;
        assert!(dialled.is_none());
    });
}

#[test]
fn a_peer_that_reads_nothing_holds_only_its_share_until_it_is_replaced() {
    run(async |path| {
        let (one, dial) = pair(path).await;
        one.set_budget(Budget::new(Some(128 << 20)));
        let _sockets = (dial(LaneKind::Control).await, dial(LaneKind::Bulk).await);
        until(|| one.reached() == 1).await;
        for index in 1..=60 {
            one.transport().enqueue(NodeId(2), &append(index));
            one.transport().transmit();
            sleep(Duration::from_millis(1)).await;
        }
        let held = one.buffered_bytes() >> 20;
        assert!((9..=12).contains(&held), "{held} MiB");

        let _successor = dial(LaneKind::Bulk).await;
        until(|| one.buffered_bytes() < 1 << 20).await;
    });
}

#[test]
fn a_flood_of_questions_is_limited_and_a_long_one_gets_no_answer() {
    run(async |path| {
        let (one, dial) = pair(path).await;
        let (asked, mut questions) = tokio::sync::mpsc::unbounded_channel();
        one.answer_with(Box::new(move |_, asks| {
            asked.send(asks).unwrap();
            Box::pin(core::future::pending())
        }));
        let mut socket = dial(LaneKind::Control).await;
        let long = "a".repeat(1 << 20);
        for asks in [&long[..]].into_iter().chain(["short"; 200]) {
            let text = format!(r#"{{"question":{{"number":1,"asks":"{asks}"}}}}"#);
            let kind = OpCode::Data(Data::Text);
            socket
                .writer
                .feed(kind, text.as_bytes(), true)
                .await
                .unwrap();
        }
        // The pong shows that the member has read everything before the ping.
        let ping = OpCode::from(9);
        socket.writer.feed(ping, b"last", true).await.unwrap();
        socket.writer.flush().await.unwrap();
        while socket.reader.next(0, || {}).await.unwrap() != Frame::Pong("last".into()) {}
        assert_eq!(questions.len(), 64);
        assert_eq!(questions.try_recv(), Ok(Value::Null));
    });
}
