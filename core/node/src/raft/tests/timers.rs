//! Who waits for whom in an election: giving way, slow disks, slow entries and wrong clocks.

use super::membership::net;
use super::paper::append;
use super::*;

const SECOND: Span = Span::from_ms(1_000);

#[test]
fn a_pre_candidate_gives_way_only_to_a_lower_id() {
    for (rival, role) in [(1, Role::Follower), (3, Role::PreCandidate)] {
        let mut net = net(3, 3, |config| config.gives_way = true);
        net.pass(SECOND);
        net.tick(2);
        let (term, last, round) = (Term(1), id(0, 0), 1);
        net.receive(2, rival, Message::PreVote { term, last, round });
        assert_eq!(net.raft(2).role(), role, "asked by {rival}");
    }
}

#[test]
fn a_slow_sync_of_the_term_does_not_extend_the_wait_for_a_known_leader() {
    let mut net = Net::new(3);
    net.receive(2, 1, append(1, (0, 0), &[], 0));
    let due = net.raft(2).deadline();
    net.pass(Span::from_ms(150));
    net.sync(2);
    assert_eq!(net.raft(2).deadline(), due);
}

#[test]
fn a_slow_entry_extends_the_election_timeout_that_is_running() {
    let mut net = Net::new(3);
    net.elect(1);
    let duration = SECOND.times(5);
    net.step(2, |raft, now, _| raft.expect_slow_apply(now, duration));
    assert!(net.raft(2).deadline() > net.now + duration);
}

#[test]
fn a_member_with_a_wrong_clock_campaigns_only_after_ten_timeouts() {
    let mut net = Net::new(3);
    net.step(2, |raft, _, _| raft.set_wrong_clocks(vec![(NodeId(2), 1)]));
    for (seconds, role) in [(3, Role::Follower), (2, Role::PreCandidate)] {
        net.pass(SECOND.times(seconds));
        net.tick(2);
        assert_eq!(net.raft(2).role(), role);
    }
}

#[test]
fn a_leader_with_a_wrong_clock_serves_between_its_attempts_to_hand_over() {
    let mut net = Net::new(3);
    net.elect(1);
    net.step(1, |raft, _, _| raft.set_wrong_clocks(vec![(NodeId(1), 1)]));
    // Five seconds, in which the followers answer but never get the request to campaign.
    for _ in 0..100 {
        net.pass(Span::from_ms(50));
        net.tick(1);
        net.wire
            .retain(|(.., message)| !matches!(message, Message::TimeoutNow { .. }));
        net.settle();
    }
    assert_eq!(net.ended, [(1, NodeId(2), TransferEnd::TimedOut); 2]);
}
