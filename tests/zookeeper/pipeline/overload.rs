//! Clients that ask for more than a server can do at once are slowed down, and nothing else
//! happens.

use otterkeeper_tests::process::{Signal, Socket, http, metric, otterkeeper, signal, word};
use serde_json::json;

use super::*;

fn watched(path: &str) -> Jute {
    Jute::default().text(path.as_bytes()).bool(true)
}

#[test]
fn many_large_writes_through_a_follower_are_logged_once() {
    const WRITES: i32 = 120;
    let cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    let follower = cluster.member((leader + 1) % 3);
    let mut bystander = Client::new(&follower.zk);
    // Together they have more in flight than the link to the leader can queue.
    let mut writers: Vec<Client> = (0..12).map(|_| Client::new(&follower.zk)).collect();
    bystander.done(op::CREATE, &create("/large", None, OPEN, 0));
    let path = Jute::default().text(b"/large");
    let set = &path.buffer(Some(&vec![0; 500_000])).int(-1);
    std::thread::scope(|scope| {
        for writer in &mut writers {
            scope.spawn(move || {
                (0..WRITES / 12).for_each(|xid| writer.send(xid, op::SET_DATA, set));
                (0..WRITES / 12).for_each(|_| assert_eq!(writer.answer(op::SET_DATA).error, 0));
            });
        }
    });
    let stat = bystander.done(op::EXISTS, &quietly("/large"));
    let Value::Zxid(created) = value(&stat, "czxid") else {
        panic!("{stat}")
    };
    let last = Value::Zxid(created + i64::from(WRITES));
    assert_eq!(value(&stat, "mzxid"), last);
}

#[test]
fn a_cache_that_watches_more_than_may_be_unsent_gets_it_all() {
    const READS: i32 = 400;
    let cluster = Cluster::start_with(1, &["--unsent-bytes=8000000"]);
    let mut client = Client::new(&cluster.member(0).zk);
    client.done(op::CREATE, &create("/a", Some(&vec![7; 100_000]), OPEN, 0));
    let head = Jute::default().int(1).int(op::GET_DATA);
    let read = Jute([head.0, watched("/a").0].concat()).framed();
    client.wire.send(&read.repeat(READS as usize));
    (0..READS).for_each(|_| assert_eq!(client.answer(op::GET_DATA).error, 0));
}

#[test]
fn a_slow_reader_keeps_its_session() {
    const READS: i32 = 300;
    let cluster = Cluster::start(1);
    let member = cluster.member(0);
    let mut client = Client::with_timeout(&member.zk, 4_000);
    client.done(op::CREATE, &create("/a", Some(&vec![7; 100_000]), OPEN, 0));
    (0..READS).for_each(|xid| client.send(xid, op::GET_DATA, &watched("/a")));
    // For longer than the session's timeout, the pings are behind requests that the server does not
    // read yet.
    for read in 0..READS {
        assert_eq!(client.answer(op::GET_DATA).xid, read);
        if read < 130 {
            sleep(Duration::from_millis(50));
            client.send(-2, op::PING, &Jute::default());
        }
    }
    assert_eq!(metric(&member.http, "sessions"), Some(1));
}

/// The server created these events while it was still in contact with the cluster. A client that
/// went on receiving them would believe that it still holds its locks.
#[test]
fn a_backlog_is_not_sent_without_a_lease() {
    const EVENTS: usize = 400;
    // The member keeps its clients for far longer than their leases last.
    let flags = ["--election-min-ms=2000", "--election-spread-ms=500"];
    let cluster = Cluster::start_with(3, &flags);
    let member = cluster.member(0);
    let path = format!("/{}", "x".repeat(100_000));
    let name = Jute::default().text(path.as_bytes());
    let mut writer = Client::new(&member.zk);
    writer.done(op::CREATE, &create(&path, None, OPEN, 0));
    let mut holder = Client::with_timeout(&member.zk, 4_000);
    holder.done(op::ADD_WATCH, &name.clone().int(0));
    let mut browser = Socket::session(&member.http, 4_000);
    let reply = browser.ask(json!({ "op": "add_watch", "path": path }));
    assert!(reply["error"].is_null(), "{reply}");
    let set = name.buffer(None).int(-1);
    (0..EVENTS).for_each(|_| writer.send(1, op::SET_DATA, &set));
    (0..EVENTS).for_each(|_| assert_eq!(writer.answer(op::SET_DATA).error, 0));

    let others = [1, 2].map(|number| cluster.process(number));
    others.iter().for_each(|pid| signal(*pid, Signal::STOP));
    // A lease lasts half the session's timeout.
    sleep(Duration::from_millis(2_100));
    let received = std::thread::scope(|scope| {
        let held = scope.spawn(|| core::iter::from_fn(|| holder.wire.frame()).count());
        let browsed = core::iter::from_fn(|| browser.read().ok()).count();
        [held.join().unwrap(), browsed]
    });
    others.iter().for_each(|pid| signal(*pid, Signal::CONT));
    // Some events were already in the sockets' buffers.
    assert!(
        received.iter().all(|count| *count < EVENTS / 4),
        "{received:?}"
    );
}

#[test]
fn long_lists_keep_their_place_among_replies_and_events() {
    const CHILDREN: i64 = 20_000;
    let cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    client.done(op::CREATE, &create("/a", None, OPEN, 0));
    let child = |number| create(&format!("/a/{number}"), None, OPEN, 0);
    for first in (0..CHILDREN).step_by(5_000) {
        let creates: Vec<_> = (first..first + 5_000)
            .map(|number| (op::CREATE, child(number)))
            .collect();
        client.done(op::MULTI, &multi(&creates));
    }
    for round in 0..3 {
        client.send(1, op::GET_CHILDREN, &watched("/a"));
        client.send(2, op::GET_DATA, &quietly("/a"));
        client.send(3, op::CREATE, &child(CHILDREN + round));
    }
    client.send(4, op::GET_CHILDREN, &quietly("/a"));
    client.send(5, -11, &Jute::default());
    let frames: Vec<Vec<u8>> = core::iter::from_fn(|| client.wire.frame()).collect();
    let int = |frame: &[u8], at: usize| i32::from_be_bytes(frame[at..at + 4].try_into().unwrap());
    let xids: Vec<i32> = frames.iter().map(|frame| int(frame, 0)).collect();
    assert_eq!(xids, [&[1, 2, -1, 3].repeat(3)[..], &[4, 5]].concat());
    let lists = frames
        .iter()
        .filter(|frame| [1, 4].contains(&int(frame, 0)));
    let counts: Vec<i64> = lists.map(|frame| int(frame, 16).into()).collect();
    assert_eq!(counts, [0, 1, 2, 3].map(|more| CHILDREN + more));
}

#[test]
fn a_long_multi_read_shows_the_same_members_as_a_short_one() {
    let cluster = Cluster::start(3);
    let mut client = Client::new(&cluster.member(0).zk);
    let config = (op::GET_DATA, quietly("/zookeeper/config"));
    client.done(op::CREATE, &create("/a", Some(&[0; 600_000]), OPEN, 0));
    let large = (op::GET_DATA, quietly("/a"));
    let [short, long] = [vec![config.clone()], vec![config, large.clone(), large]].map(|reads| {
        client.send(1, op::MULTI_READ, &multi(&reads));
        client.wire.frame().unwrap()
    });
    assert!(long.len() > 1 << 20);
    // The first result lies between the reply's header and the end marker.
    let first = 16..short.len() - 9;
    assert!(String::from_utf8_lossy(&short).contains("server.3="));
    assert_eq!(short[first.clone()], long[first]);
}

#[test]
fn words_and_commands_list_ephemerals_and_watches() {
    let cluster = Cluster::start_with(1, &["--four-letter-words=*"]);
    let member = cluster.member(0);
    let mut client = Client::new(&member.zk);
    for path in ["/a", "/b"] {
        client.done(op::CREATE, &create(path, None, OPEN, 1));
        client.done(op::GET_DATA, &watched(path));
    }
    let id = client.wire.session.0;
    for (name, text, json) in [
        (
            "dump",
            format!("{id:#x}:\n\t/a\n\t/b\n"),
            format!(r#""{id}":["/a","/b"]"#),
        ),
        (
            "wchc",
            format!("{id:#x}\n\t/a\n\t/b\n"),
            format!(r#""{id}":["/a","/b"]"#),
        ),
        (
            "wchp",
            format!("/b\n\t{id:#x}\n"),
            format!(r#""/b":[{id}]"#),
        ),
        (
            "wchs",
            "Total watches:2\n".into(),
            r#""num_paths":2"#.into(),
        ),
    ] {
        let output = word(&member.zk, name);
        assert!(output.contains(&text), "{name}: {output}");
        let (status, body) = http(&member.http, "GET", &format!("/commands/{name}")).unwrap();
        assert!(status == 200 && body.contains(&json), "{name}: {body}");
    }
}

#[test]
fn the_reply_to_a_word_may_exceed_unsent_bytes() {
    let cluster = Cluster::start_with(1, &["--four-letter-words=*", "--unsent-bytes=100000"]);
    let zk = &cluster.member(0).zk;
    let mut client = Client::new(zk);
    let paths = Vec::from_iter((0..20).map(|number| format!("/{number}{}", "y".repeat(500_000))));
    for path in &paths {
        client.done(op::CREATE, &create(path, None, OPEN, 1));
    }
    let dump = word(zk, "dump");
    assert_eq!(dump.matches("\n\t/").count(), paths.len());
    assert!(dump.contains("Connections dump:"));
}

#[test]
fn members_with_default_settings_log_relay_and_snapshot_the_longest_write() {
    // Unoptimised builds need seconds to copy this much.
    let slow_elections = ["--election-min-ms=4000", "--election-spread-ms=500"];
    let mut cluster = Cluster::start_with(3, &slow_elections);
    let leader = cluster.wait_for_leader();
    let (door, absent) = ((leader + 1) % 3, (leader + 2) % 3);
    cluster.stop(absent);
    cluster.stop(door);
    cluster.run_with(door, |command| command.arg("--request-bytes=67108864"));
    cluster.wait(door);
    let data: Vec<u8> = (0..=250).collect::<Vec<u8>>().repeat(267_365);
    assert!((64 << 20) - data.len() < 1_000);
    let mut client = Client::new(&cluster.member(door).zk);
    client.done(op::CREATE, &create("/a", Some(&data), OPEN, 0));
    let snapshots = || metric(&cluster.member(leader).http, "snapshot_seconds_count");
    wait_until("the leader has a snapshot", snapshots, |count| {
        Some(0) < *count
    });
    cluster.kill(door);
    for number in [door, absent] {
        cluster.run(number);
    }
    cluster.wait_all();
    for number in [door, absent] {
        let server = &cluster.member(number).http;
        let got = otterkeeper(&["get", "/a", "--raw", "--server", server]);
        assert!(
            got.stdout == data,
            "{}",
            String::from_utf8_lossy(&got.stderr)
        );
    }
}

#[test]
fn a_slow_reader_on_a_websocket_keeps_its_session() {
    const READS: usize = 200;
    let cluster = Cluster::start(1);
    let member = cluster.member(0);
    let data = vec![b'x'; 50_000];
    Client::new(&member.zk).done(op::CREATE, &create("/a", Some(&data), OPEN, 0));
    let mut socket = Socket::open(&member.http);
    let connect = r#"{"id":1,"op":"connect","timeout_ms":4000}"#;
    let gets = core::iter::repeat_n(r#"{"id":2,"op":"get","path":"/a"}"#, READS);
    for request in [connect].into_iter().chain(gets) {
        socket.send(request.into()).unwrap();
    }
    let replies =
        core::iter::from_fn(|| socket.read().ok()).filter(|message| data.len() < message.len());
    // 100 kB per second, for longer than the session's timeout.
    let slowly =
        |(number, _): &(usize, _)| sleep(Duration::from_millis(500) * (*number < 13).into());
    assert_eq!(
        replies.enumerate().inspect(slowly).take(READS).count(),
        READS
    );
}

#[test]
fn stalled_readers_share_one_allowance_and_keep_their_sessions() {
    const EACH: u64 = 20;
    // That makes an allowance of 4 MiB.
    let cluster = Cluster::start_with(1, &["--memory-bytes=128MiB"]);
    let member = cluster.member(0);
    let mut bystander = Client::new(&member.zk);
    let large = create("/a", Some(&vec![b'x'; 900_000]), OPEN, 0);
    bystander.done(op::CREATE, &large);
    let mut clients = Vec::from_iter((0..EACH).map(|_| Client::new(&member.zk)));
    let browser = |_| Socket::session(&member.http, 30_000);
    let mut sockets = Vec::from_iter((0..EACH).map(browser));
    for (client, socket) in clients.iter_mut().zip(&mut sockets) {
        let read = Jute::request(1, op::GET_DATA, &quietly("/a").0).framed();
        client.wire.send(&read.repeat(8));
        for _ in 0..8 {
            let get = r#"{"id":2,"op":"get","path":"/a"}"#;
            socket.write(get.into()).unwrap();
        }
        socket.flush().unwrap();
    }
    // Each is far below `unsent-bytes`, but only a few fit into the allowance.
    let name = r#"connections_closed_total{reason="replies_not_taken"}"#;
    let closed = || metric(&member.http, name);
    wait_until("most are closed", closed, |closed| {
        *closed >= Some(2 * EACH - 10)
    });
    assert_eq!(metric(&member.http, "sessions"), Some(2 * EACH + 1));
    bystander.done(
        op::SET_DATA,
        &Jute::default().text(b"/a").buffer(None).int(-1),
    );
}
