//! When sessions and TTL znodes expire across elections, outages, pauses and restarts.
// See docs/design-rules.md#silent-sessions.

use self::Event::*;
use super::*;

const LIFETIME_MS: u64 = LIFETIME.as_ms();

#[derive(Clone, Copy, Debug)]
enum Event {
    Pass(u64),
    /// The leader hands over to the next member.
    Elect,
    /// All messages are lost for this long, and then a leader is elected.
    Partition(u64),
    /// No member has a step for this long.
    Pause(u64),
    Restart(usize),
    Isolate(usize),
    /// The isolated member returns, and needs the leader's snapshot.
    Install,
    Ping,
    /// The client moves to the member `OTHER`.
    Attach,
}

fn leader(net: &Lossy) -> Option<usize> {
    (0..3).find(|member| net.node(*member).replica.serves_as_leader())
}

/// Opens a session on the follower, once the cluster's start is no longer recent, and plays the
/// events.
fn play(events: &[Event]) -> Lossy {
    let mut cluster = TestCluster::new(3, |config| config.keep_entries = 0);
    cluster.pass(2_000);
    let open = |cluster: &mut TestCluster, member, connect| {
        let (conn, address) = (CONN, String::new());
        cluster.tell(member, NodeInput::ClientOpened { conn, address });
        match cluster.ask(member, conn, Request::Connect(connect)) {
            Ok(Response::Connected {
                session, password, ..
            }) => (session, password),
            other => panic!("{other:?}"),
        }
    };
    let (session, password) = open(&mut cluster, FOLLOWER, new_session(TIMEOUT_MS));
    let mut net = Lossy {
        cluster,
        loses: NOTHING,
        stalled_disk: None,
        sent: Vec::new(),
        session,
    };
    for event in events {
        match *event {
            Attach => {
                let connect = Connect {
                    session,
                    password,
                    ..new_session(TIMEOUT_MS)
                };
                open(&mut net.cluster, OTHER, connect);
            }
            event => happen(event, &mut net),
        }
    }
    net
}

fn happen(event: Event, net: &mut Lossy) {
    match event {
        Pass(ms) => net.pass(ms),
        Elect => {
            let old = leader(net).unwrap();
            let new = (old + 1) % 3;
            let to = Some(NodeId(new as u64 + 1));
            net.admin(old, Admin::Transfer { to });
            wait(net, |net| leader(net) == Some(new));
        }
        Partition(ms) => {
            net.loses = |_| true;
            net.pass(ms);
            net.loses = NOTHING;
            wait(net, |net| leader(net).is_some());
        }
        Pause(ms) => {
            net.cluster.now += Span::from_ms(ms);
            net.pass(0);
            wait(net, |net| leader(net).is_some());
        }
        Restart(member) => net.cluster.restart(member),
        Isolate(member) => net.cluster.isolated = Some(member),
        Install => {
            let leader = leader(net).unwrap();
            net.admin(leader, Admin::TakeSnapshot);
            net.pass(20);
            let member = net.cluster.isolated.take().unwrap();
            let last = net.node(leader).replica.applied.index;
            wait(net, |net| net.node(member).replica.applied.index >= last);
            assert!(net.node(member).view().entry(last).is_none());
        }
        Ping => {
            net.send(Request::Ping);
        }
        Attach => unreachable!("it needs the password"),
    }
}

/// Returns the milliseconds until the condition holds.
fn wait(net: &mut Lossy, holds: impl Fn(&Lossy) -> bool) -> u64 {
    for ms in (0..10_000).step_by(10) {
        if holds(net) {
            return ms;
        }
        net.pass(10);
    }
    panic!("the condition never holds");
}

/// Checks how many milliseconds the session has left after each series of events.
#[track_caller]
fn assert_left(slack_ms: u64, cases: &[(&[Event], u64)]) {
    for (events, expected) in cases {
        let mut net = play(events);
        let left = wait(&mut net, |net| !net.is_alive());
        assert!(left.abs_diff(*expected) <= slack_ms, "{events:?}: {left}");
        // The session's mark ends with it.
        net.pass(100);
        for node in &net.cluster.nodes {
            assert_eq!(node.replica.silences.of(net.session), None);
        }
    }
}

#[test]
fn elections_do_not_keep_a_dead_client_alive() {
    let left = LIFETIME_MS - 3_000;
    assert_left(
        100,
        &[
            (&[Pass(3_000), Elect], left),
            (&[Pass(3_000), Elect, Elect, Elect], left),
            (&[Pass(3_000), Elect, Pass(700), Elect], left - 700),
            // The first leader has not marked the session yet, but the second one does.
            (&[Pass(1_000), Elect, Pass(700), Elect], LIFETIME_MS - 700),
        ],
    );
}

#[test]
fn a_client_that_returns_has_its_full_timeout() {
    assert_left(
        100,
        &[
            (&[Pass(3_000), Ping, Pass(100), Elect], LIFETIME_MS),
            (&[Pass(3_000), Attach, Pass(100), Elect], LIFETIME_MS),
            (&[Pass(3_000), Elect, Ping, Pass(100), Elect], LIFETIME_MS),
            // A report that waited for the election has half a second to arrive.
            (&[Pass(5_200), Elect], 500),
        ],
    );
}

#[test]
fn a_live_client_survives_frequent_elections() {
    let round = [Pass(650), Elect, Pass(650), Elect, Ping];
    let mut net = play(&round.repeat(8));
    net.pass(500);
    assert!(net.is_alive());
    assert_eq!(net.take_outputs(), ["pong"; 8]);
}

#[test]
fn outages_and_pauses_do_not_count_as_silence() {
    assert_left(
        100,
        &[
            (&[Pass(3_000), Partition(2_000)], LIFETIME_MS),
            (&[Pass(3_000), Pause(900), Elect], LIFETIME_MS - 3_000),
        ],
    );
    // A session that was silent for its timeout gets only the rest. The members need an election
    // timeout to notice the outage.
    let left = LIFETIME_MS - 4_100 - 300;
    assert_left(200, &[(&[Pass(4_100), Partition(2_000)], left)]);
}

#[test]
fn a_restarted_member_continues_from_the_last_mark() {
    let events = [Pass(3_000), Elect, Pass(600), Restart(OTHER)];
    // The new leader has renewed the mark after 500 ms.
    let events = [&events[..], &[Pass(200), Elect]].concat();
    assert_left(150, &[(&events, LIFETIME_MS - 3_700)]);
}

#[test]
fn a_restart_of_all_members_is_an_outage() {
    let events = [Pass(3_000), Restart(0), Restart(1), Restart(2)];
    let events = [&events[..], &[Partition(0), Pass(100), Elect]].concat();
    // The timeout starts with the members, which need up to 400 ms to elect a leader.
    assert_left(150, &[(&events, LIFETIME_MS - 400)]);
}

#[test]
fn a_snapshot_replaces_the_marks_of_its_receiver() {
    // The first leader would keep its log for the isolated member.
    let cut = Isolate(OTHER);
    // The snapshot has the mark, with a silence of 2 to 2.5 s.
    let marked = [Pass(1_900), cut, Pass(700), Elect, Install, Elect];
    assert_left(300, &[(&marked, LIFETIME_MS - 2_250)]);
    let heard = [Pass(3_000), cut, Ping, Pass(100), Elect, Install, Elect];
    assert_left(100, &[(&heard, LIFETIME_MS)]);
}

#[test]
fn only_an_outage_renews_a_ttl() {
    let cases: [(&[Event], u64); 3] = [
        (&[Pass(2_000), Elect], 1_000),
        (&[Partition(2_000)], 3_000),
        (&[Partition(2_000), Pass(600), Elect], 3_000),
    ];
    for (events, expected) in cases {
        let mut net = play(&[]);
        let create = write("create -t 3000 /a");
        net.cluster.ask(FOLLOWER, CONN, create).unwrap();
        events.iter().for_each(|event| happen(*event, &mut net));
        let left = wait(&mut net, |net| {
            net.node(LEADER).view().machine().tree().get("/a").is_none()
        });
        // The leader looks for expired znodes every 500 ms.
        let range = expected - 50..expected + 550;
        assert!(range.contains(&left), "{events:?}: {left}");
    }
}

#[test]
fn a_new_leader_does_not_mark_a_client_that_it_hears_in_time() {
    let mut net = play(&[Pass(1_000), Elect, Pass(100)]);
    let last = net.node(FOLLOWER).view().last();
    net.send(Request::Ping);
    net.pass(1_000);
    assert_eq!(net.node(FOLLOWER).view().last(), last);
}
