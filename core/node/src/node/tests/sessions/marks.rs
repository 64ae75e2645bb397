//! Marks of silence, and the leases of marked sessions.
// See docs/design-rules.md#silent-sessions.

use super::*;

fn is_marked(net: &Lossy) -> bool {
    net.node(LEADER).view().machine().silent_sessions().count() > 0
}

fn marked() -> Lossy {
    let mut net = Lossy::new(|_| {});
    net.pass(600);
    net.send(Request::Ping);
    net.pass(LEASE_MS - 100);
    net.take_outputs();
    assert!(!is_marked(&net));
    net.pass(700);
    assert!(is_marked(&net));
    net
}

#[test]
fn a_marked_session_gets_no_lease_before_the_removal_is_committed() {
    let mut net = marked();
    let lease = net.lease();
    net.loses = |message| matches!(message, PeerMessage::Raft(RaftMessage::Append { .. }));
    net.take_confirmations();
    net.send(Request::Ping);
    net.pass(400);
    assert!(matches!(net.take_confirmations()[..], [(_, false)]));
    assert_eq!((net.lease(), net.take_outputs().len()), (lease, 0));
    net.loses = NOTHING;
    net.pass(800);
    assert!(!is_marked(&net));
    assert_eq!(net.take_outputs(), ["pong"]);
}

#[test]
fn a_mark_is_part_of_a_snapshot_of_version_5() {
    let net = marked();
    let machine = net.node(LEADER).view().machine();
    let parts = Vec::from_iter(machine.parts(u64::MAX).map(|(part, _)| part));
    assert_eq!(parts[0][0], 5);
    let copy = rebuild(LogId::default(), parts.into_iter()).unwrap();
    assert!(copy.silent_sessions().eq(machine.silent_sessions()));
    assert_eq!(copy.digest(), machine.digest());
}

#[test]
fn a_session_gets_no_lease_once_its_mark_is_proposed() {
    let mut net = Lossy::new(|_| {});
    net.pass(600);
    net.send(Request::Ping);
    net.pass(LEASE_MS - 100);
    let last = net.node(LEADER).view().last();
    net.loses = |message| matches!(message, PeerMessage::Raft(RaftMessage::Append { .. }));
    net.pass(700);
    assert!(net.node(LEADER).view().last() != last && !is_marked(&net));
    net.take_confirmations();
    net.report(FOLLOWER, LEADER, 1);
    net.pass(400);
    assert_eq!(net.take_confirmations(), [(1, false)]);
}

#[test]
fn nothing_is_marked_at_an_old_level_in_the_playground_or_while_provisional() {
    let mut provisional = Alone::new();
    provisional.open();
    provisional.step(vec![NodeInput::Provisional(true)]);
    let others = [
        Alone::of(kept_at(5, 1)),
        Alone::with(|config| config.server_mode = false),
    ];
    let others = others.map(|mut alone| {
        alone.open();
        alone
    });
    for mut alone in others.into_iter().chain([provisional]) {
        let last = alone.last();
        alone.pass(8_000);
        assert_eq!(alone.last(), last);
    }
}

#[test]
fn marks_and_their_removals_are_split_into_entries_that_fit() {
    // An entry has room for 20 sessions.
    let mut alone = Alone::with(|config| config.request_bytes = 600);
    alone.forward(2, 1, 0, (1..=50).map(opening).collect());
    alone.pass(100);
    let last = alone.last();
    alone.pass(6_000);
    let marked = alone.node().view().machine().silent_sessions();
    let sessions = Vec::from_iter(marked.map(|(session, _)| session));
    assert_eq!((sessions.len(), alone.last()), (50, last + 3));
    let (from, number) = (NodeId(2), 1);
    let message = PeerMessage::Renew { number, sessions };
    alone.handle([NodeInput::Peer { from, message }]);
    assert_eq!(alone.last(), last + 6);
}

/// In both cases, the leader always has an entry that is not applied yet.
#[test]
fn a_leader_that_cannot_commit_is_in_an_outage_but_a_busy_one_is_not() {
    for commits in [true, false] {
        let mut alone = Alone::new();
        alone.pass(1_000);
        let mut inputs = Vec::new();
        for at in 0..40 {
            let (from, stream, commands) = (NodeId(2), 1, vec![opening(at + 1)]);
            let message = PeerMessage::Forward {
                stream,
                at,
                commands,
            };
            inputs.push(NodeInput::Peer { from, message });
            alone.now += Span::from_ms(50);
            for output in alone.handle(mem::take(&mut inputs)) {
                if let NodeOutput::Write { id, .. } = output {
                    inputs.extend(commits.then_some(NodeInput::Written(id)));
                }
            }
        }
        let replica = &alone.node().replica;
        assert!(replica.raft.is_leader() && replica.applied != replica.raft.last());
        assert_eq!(replica.is_ending_outage(), !commits);
    }
}
