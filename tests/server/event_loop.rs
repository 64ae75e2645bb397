//! Many connections at once do not hold up the node, and a delay is reported.

use core::net::SocketAddr;
use core::time::Duration;
use std::net::TcpStream;
use std::thread::sleep;

use otterkeeper_rig::wire::op::{GET_DATA, SET_DATA};
use otterkeeper_rig::wire::{Jute, Wire, error_of, is_event};
use otterkeeper_server::os::open_files;
use otterkeeper_tests::process::{
    Cluster, Signal, http, metric, signal, skip_unless_linux, wait_until, word,
};

use super::lifecycle::get;

#[test]
fn each_of_many_watchers_gets_its_event_before_a_later_reply_and_is_disconnected() {
    // Some are woken by the step, some in its first turn, and the rest later.
    const WATCHERS: usize = 1_600;
    open_files::raise_limit();
    let mut cluster = Cluster::start(2);
    let zk = &cluster.member(0).zk;
    let watch = Jute::default().text(b"/").bool(true);
    let open = |_| {
        let mut wire = Wire::open(zk).unwrap();
        wire.send(&Jute::hello(0, 40_000).framed());
        wire
    };
    let mut watchers: Vec<_> = (0..WATCHERS).map(open).collect();
    for wire in &mut watchers {
        wire.frame().expect("a session");
        wire.request(1, GET_DATA, &watch.0);
    }
    for wire in &mut watchers {
        assert_eq!(error_of(&wire.frame().unwrap()), Some(0));
    }

    let mut writer = Wire::session(zk, 40_000);
    writer.request(
        1,
        SET_DATA,
        &Jute::default().text(b"/").text(b"new").int(-1).0,
    );
    assert_eq!(error_of(&writer.frame().unwrap()), Some(0));
    // Half of them wake their connection themselves, and the others depend on their turn.
    for wire in watchers.iter_mut().rev().step_by(2) {
        wire.request(2, GET_DATA, &watch.0);
    }
    for wire in &mut watchers {
        assert!(is_event(&wire.frame().unwrap()));
    }
    for wire in watchers.iter_mut().rev().step_by(2) {
        assert_eq!(error_of(&wire.frame().unwrap()), Some(0));
    }

    cluster.kill(1);
    for wire in &mut watchers {
        assert_eq!(wire.frame(), None);
    }
}

#[test]
fn a_pause_of_the_process_is_reported() {
    let cluster = Cluster::start(2);
    // Its next heartbeat is always due soon.
    let leader = cluster.wait_for_leader();
    let address = &cluster.member(leader).http;
    let longest = || {
        let (_, text) = http(address, "GET", "/metrics")?;
        let name = "otterkeeper_step_delay_max_seconds ";
        text.lines()
            .find_map(|line| line.strip_prefix(name)?.parse::<f64>().ok())
    };
    signal(cluster.process(leader), Signal::STOP);
    sleep(Duration::from_millis(1_500));
    signal(cluster.process(leader), Signal::CONT);
    wait_until("the delay is shown", longest, |seconds| {
        *seconds > Some(0.3)
    });
    assert!(metric(address, "late_steps_total") > Some(0));
    cluster.wait_for_log(leader, "ms late");
}

#[test]
fn the_listen_backlog_is_long_unless_it_is_set() {
    if skip_unless_linux("its treatment of a full backlog") {
        return;
    }
    // A paused server accepts nothing, so only the backlog holds connections.
    let holds = |cluster: &Cluster, count: usize, limit| {
        let address: SocketAddr = cluster.member(0).zk.parse().unwrap();
        signal(cluster.process(0), Signal::STOP);
        let connect = |_| TcpStream::connect_timeout(&address, limit);
        let streams: Result<Vec<_>, _> = (0..count).map(connect).collect();
        signal(cluster.process(0), Signal::CONT);
        streams.is_ok()
    };
    assert!(holds(&Cluster::start(1), 200, Duration::from_secs(30)));

    let flags = ["--zk-listen-backlog=5", "--four-letter-words=*"];
    let cluster = Cluster::start_with(1, &flags);
    let conf = word(&cluster.member(0).zk, "conf");
    assert!(conf.contains("clientPortListenBacklog=5\n"), "{conf}");
    let shown = get(&cluster, 0, "/commands/configuration");
    assert_eq!(shown["client_port_listen_backlog"], 5);
    assert!(!holds(&cluster, 200, Duration::from_millis(200)));
}
