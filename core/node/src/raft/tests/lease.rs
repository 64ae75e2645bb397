//! Lease reads: what followers promise, how long a lease lasts, and when there is none.

use super::*;

/// The length of a lease: the shortest election timeout of 200 ms on a clock that runs a tenth
/// slower.
const LEASE: Span = Span(200_000 * 1_000 / 1_100);

fn with_leases(nodes: u64, of: impl Fn(u64) -> bool) -> Net {
    let mut configs: Vec<NodeConfig> = (1..=nodes).map(|node| config(node, nodes)).collect();
    for config in &mut configs {
        config.lease_reads = of(config.id.0);
    }
    Net::of(configs)
}

fn leading(nodes: u64) -> Net {
    let mut net = with_leases(nodes, |_| true);
    net.elect(1);
    net
}

impl Net {
    fn lease(&self, node: u64) -> Option<Time> {
        self.raft(node).lease()
    }

    /// Whether a read that this leader gets now is answered in the same step.
    pub(super) fn reads_at_once(&mut self, leader: u64) -> bool {
        let before = self.confirmed.len();
        self.read(leader);
        before < self.confirmed.len()
    }

    fn vote_of(&mut self, node: u64, from: u64, transfer: bool) -> bool {
        let request = Message::Vote {
            term: self.raft(node).term().next(),
            last: id(9, 9),
            transfer,
        };
        let answer = self.answer(node, from, request);
        matches!(answer[..], [Message::VoteReply { granted: true, .. }])
    }
}

#[test]
fn a_read_under_a_lease_needs_no_message() {
    let mut net = leading(3);
    net.wire.clear();
    assert!(net.reads_at_once(1));
    assert_eq!(net.wire, [], "not even a round is begun");
    // The leader answers a follower's request alone.
    net.read(2);
    net.isolate(3);
    net.deliver();
    net.deliver();
    assert_eq!(net.confirmed, [(1, Index(1)), (2, Index(1))]);
}

#[test]
fn leases_are_off_by_default() {
    let mut net = Net::new(3);
    net.elect(1);
    assert_eq!(net.lease(1), None);
    assert!(!net.reads_at_once(1));
}

#[test]
fn a_lease_counts_from_when_the_round_was_sent() {
    let mut net = leading(3);
    net.heartbeat(1);
    assert_eq!(net.lease(1), Some(net.now + LEASE));
    net.pass(Span::from_ms(50));
    net.tick(1);
    let sent = net.now;
    net.deliver();
    // The answers arrive late.
    net.pass(Span::from_ms(150));
    net.deliver();
    assert_eq!(net.lease(1), Some(sent + LEASE));
    net.pass(Span::from_ms(32));
    assert!(!net.reads_at_once(1));
    assert_eq!(net.lease(1), None);
}

#[test]
fn a_lease_needs_the_promise_of_a_quorum() {
    let mut net = with_leases(3, |node| node == 1);
    net.elect(1);
    assert_eq!(net.lease(1), None, "the others promise nothing");
    let mut net = leading(3);
    net.isolate(1);
    for _ in 0..4 {
        net.heartbeat(1);
    }
    assert_eq!(net.lease(1), None, "no follower answers");
}

#[test]
fn a_jump_of_the_clock_ends_a_lease() {
    let mut net = leading(3);
    assert!(net.lease(1).is_some());
    net.pass(Span::from_ms(250));
    assert!(!net.reads_at_once(1));
    // Answers that waited in the meantime are old.
    net.deliver();
    assert_eq!(net.lease(1), None);
}

#[test]
fn a_fresh_leader_knows_what_was_committed_before_it_reads_by_lease() {
    let mut net = with_leases(3, |_| true);
    net.pass(Span::from_ms(500));
    net.step(1, |raft, now, out| raft.campaign(now, out));
    while !net.raft(1).is_leader() {
        net.sync_all();
        net.deliver();
    }
    net.deliver();
    net.deliver();
    assert!(net.lease(1).is_some(), "a quorum has answered");
    assert!(!net.reads_at_once(1), "its first entry is not committed");
    net.settle();
    assert_eq!(net.confirmed, [(1, Index(1))]);
}

/// Compare tikv/tikv#964 and tikv/tikv#1593.
#[test]
fn a_leader_that_asked_another_member_to_campaign_has_no_lease() {
    let mut net = leading(3);
    net.isolate(2);
    net.propose(1);
    net.settle();
    net.step(1, |raft, now, out| {
        assert!(raft.transfer(now, Some(NodeId(2)), out).is_ok());
    });
    assert_eq!(net.lease(1), None, "a transfer is under way");
    net.step(1, |raft, _, out| assert!(raft.cancel_transfer(out)));
    assert!(net.lease(1).is_some(), "no member was asked to campaign");
    net.heal();
    for _ in 0..8 {
        net.heartbeat(1);
    }
    net.step(1, |raft, now, out| {
        assert!(raft.transfer(now, Some(NodeId(2)), out).is_ok());
    });
    assert!(!net.sent(1, 2).is_empty());
    // The request arrives after the transfer was given up.
    net.wire.clear();
    net.step(1, |raft, _, out| assert!(raft.cancel_transfer(out)));
    net.heartbeat(1);
    assert_eq!(net.lease(1), None);
}

#[test]
fn a_promise_keeps_a_member_from_voting_and_campaigning() {
    let mut net = leading(3);
    // The promise survives a broken link and a restart.
    net.step(2, |raft, _, out| raft.peer_lost(NodeId(1), out));
    net.pass(Span::from_ms(100));
    assert!(!net.vote_of(2, 3, false));
    net.step(2, |raft, now, out| raft.campaign(now, out));
    assert_eq!(net.raft(2).role(), Role::Follower);
    net.restart(2);
    net.pass(Span::from_ms(150));
    assert!(!net.vote_of(2, 3, false), "it may have promised just now");
    net.step(2, |raft, now, out| raft.campaign(now, out));
    assert_eq!(net.raft(2).role(), Role::Follower);
    net.pass(Span::from_ms(50));
    assert!(net.vote_of(2, 3, false));
    // A leader that transfers its leadership releases the promise.
    let mut net = leading(3);
    assert!(net.vote_of(2, 3, true));
}

#[test]
fn a_member_without_a_promise_does_not_wait() {
    let mut net = with_leases(3, |_| true);
    net.step(1, |raft, now, out| raft.campaign(now, out));
    net.settle();
    assert!(net.raft(1).is_leader(), "a cluster's first start");
    let mut net = with_leases(1, |_| true);
    net.tick(1);
    net.settle();
    net.restart(1);
    net.tick(1);
    net.settle();
    net.settle();
    assert!(net.raft(1).is_leader(), "no other member could have led");
    assert_eq!(net.lease(1), Some(Time::NEVER));
    assert!(net.reads_at_once(1));
}

#[test]
fn a_leader_shows_which_followers_have_promised() {
    let mut net = with_leases(3, |node| node != 3);
    net.elect(1);
    let peers = net.raft(1).peers();
    let promised = Vec::from_iter(peers.iter().map(|peer| peer.promised));
    assert_eq!(promised, [Some(net.now), None]);
}

impl Net {
    fn learn_promise(&mut self, leader: u64, peer: u64, ms: u64) {
        self.step(leader, |raft, now, _| {
            raft.set_peer_promise(now, NodeId(peer), Span::from_ms(ms));
        });
    }
}

#[test]
fn a_lease_relies_on_each_peer_only_for_as_long_as_that_peer_promises() {
    let mut net = leading(3);
    net.learn_promise(1, 2, 9_000);
    net.heartbeat(1);
    assert_eq!(net.lease(1), Some(net.now + LEASE));
    // Both restart with shorter timeouts, so their earlier answers prove nothing.
    net.pass(Span::from_ms(1));
    net.learn_promise(1, 2, 110);
    net.learn_promise(1, 3, 55);
    assert_eq!(net.lease(1), None);
    net.heartbeat(1);
    assert_eq!(net.lease(1), Some(net.now + Span::from_ms(100)));
    net.isolate(2);
    net.pass(Span::from_ms(50));
    net.heartbeat(1);
    assert_eq!(net.lease(1), Some(net.now + Span::from_ms(50)));
}

#[test]
fn the_promise_of_an_earlier_process_is_kept_but_shortens_none() {
    let mut net = leading(3);
    let until = net.now + Span::from_ms(5_000);
    for earlier in [until, net.now] {
        net.step(2, |raft, _, _| raft.keep_earlier_promise(earlier));
    }
    assert_eq!(net.raft(2).promised_until(), until);
}
