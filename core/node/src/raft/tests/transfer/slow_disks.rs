//! Transfers to a member whose disk is slow.

use super::*;

#[test]
fn writes_are_refused_for_twice_the_sync_time_within_bounds() {
    for (sync_ms, limit_ms) in [(50, 400), (600, 1_200), (1_900, 3_800), (4_000, 6_000)] {
        let mut net = Net::with_slow_member();
        net.write_slowly(sync_ms);
        assert!(net.raft(1).lease().is_some());
        assert_eq!(net.transfer(1, Some(2)), Ok(()));
        assert_eq!(net.refused_ms(), limit_ms);
        assert!(net.raft(1).last_attempt.may_succeed);
        net.heartbeat(1);
        assert_eq!(net.raft(1).lease(), None, "the target may still win");
        net.propose(1);
    }
}

#[test]
fn a_pause_of_the_target_is_no_sync_time() {
    let mut net = Net::with_slow_member();
    net.cut.push((2, 1));
    net.propose(1);
    net.run(3_000);
    net.heal();
    net.sync(2);
    net.heartbeat(1);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    assert_eq!(net.refused_ms(), 400);
}

#[test]
fn a_target_that_never_catches_up_costs_no_write() {
    let mut net = Net::with_slow_member();
    net.propose(1);
    net.run(500);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    assert_eq!(net.refused_ms(), 0);
    let attempt = net.raft(1).last_attempt;
    assert_eq!(attempt.took, Span::from_ms(10_000));
    assert_eq!(attempt.obstacle, Some("it did not catch up with the log"));
}

#[test]
fn a_fast_target_need_not_acknowledge_first() {
    let mut net = Net::with_slow_member();
    net.propose(1);
    assert_eq!(net.transfer(1, Some(3)), Ok(()));
    assert!(net.raft(1).refuses_for_transfer());
}

#[test]
fn automatic_transfers_back_off() {
    let mut net = Net::with_slow_member();
    net.isolate(2);
    net.run(500);
    assert!(net.hand_over());
    for pause_ms in [1_600, 3_200, 6_400, 6_400] {
        assert_eq!(net.refused_ms(), 0);
        let obstacle = net.raft(1).last_attempt.obstacle;
        assert_eq!(obstacle, Some("it is not responding"));
        net.run(pause_ms - 50);
        assert!(!net.hand_over());
        net.run(50);
        assert!(net.hand_over());
    }
}

#[test]
fn a_slow_election_is_no_failure() {
    let mut net = Net::with_slow_member();
    assert_eq!(net.transfer(1, Some(3)), Ok(()));
    net.disk(1).frozen = true;
    net.settle();
    assert_eq!(net.raft(1).role(), Role::Follower);
    net.run(2_000);
    assert_eq!(net.ended, []);
    net.sync(2);
    net.settle();
    assert_eq!(net.ended, [(1, NodeId(3), TransferEnd::Done)]);
}

#[test]
fn a_transfer_does_not_keep_a_leader_with_a_hung_disk() {
    let mut net = Net::with_slow_member();
    net.write_slowly(1_900);
    net.disk(1).frozen = true;
    net.propose(1);
    // The others commit without the leader, and then the target falls behind again.
    net.write_slowly(0);
    net.propose(1);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    let config = net.configs[&1].clone();
    net.run((config.disk_stall_limit + config.election_max()).as_ms());
    assert!(!net.raft(1).is_leader());
}
