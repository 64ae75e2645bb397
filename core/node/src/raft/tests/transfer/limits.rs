//! Time limits that run out. Those for catching up and for refusing writes are in `slow_disks`.

use super::*;

#[test]
fn a_silent_target_is_given_up_without_refusing_writes() {
    let mut net = Net::with_slow_member();
    net.isolate(2);
    net.run(500);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    assert_eq!(net.refused_ms(), 0);
    assert_eq!(net.raft(1).last_attempt.took, Span::from_ms(400));
}

#[test]
fn writes_are_not_refused_for_a_target_that_is_too_slow_to_vote_in_time() {
    for (sync_ms, refuses) in [(4_500, true), (4_550, false)] {
        let mut net = Net::with_slow_member();
        net.propose(1);
        net.settle();
        net.run(sync_ms);
        assert_eq!(net.transfer(1, Some(2)), Ok(()));
        // The acknowledgement is in flight while the log grows.
        net.sync(2);
        net.propose(1);
        net.settle();
        assert_eq!(net.raft(1).refuses_for_transfer(), refuses);
    }
}

#[test]
fn a_former_leader_stops_waiting_for_the_outcome() {
    let mut net = Net::new(3);
    net.elect(1);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    net.deliver();
    net.sync(2);
    net.deliver();
    assert_eq!(net.raft(1).role(), Role::Follower);
    net.isolate(1);
    net.run(17_950);
    assert_eq!(net.ended, []);
    net.run(50);
    assert_eq!(net.ended, [(1, NodeId(2), TransferEnd::TimedOut)]);
}

#[test]
fn the_pause_between_attempts_ends_after_a_minute() {
    let mut net = Net::with_slow_member();
    net.write_slowly(4_000);
    // The target keeps answering, because it never gets a request to campaign.
    let run = |net: &mut Net, ms: u64| {
        for _ in 0..ms / 50 {
            let is_request = |message: &Message| matches!(message, Message::TimeoutNow { .. });
            net.pass(Span::from_ms(50));
            net.tick(1);
            net.wire.retain(|(_, _, message)| !is_request(message));
            net.settle();
        }
    };
    assert!(net.hand_over());
    for pause_ms in [24_000, 48_000, 60_000] {
        run(&mut net, 6_000 + pause_ms - 50);
        assert!(!net.hand_over());
        run(&mut net, 50);
        assert!(net.hand_over());
    }
}

#[test]
fn a_successor_that_hears_no_vote_stops_asking() {
    // Its requests restart the voters' timers, so nobody else can campaign until then.
    for sync_ms in [0, 2_000] {
        let mut net = Net::new(3);
        net.elect(1);
        assert_eq!(net.transfer(1, Some(2)), Ok(()));
        net.deliver();
        net.cut.extend([(1, 2), (3, 2)]);
        net.disk(2).frozen = true;
        (0..sync_ms / 50).for_each(|_| net.heartbeat(2));
        net.disk(2).frozen = false;
        net.settle();
        let synced = net.now;
        (0..200).for_each(|_| net.heartbeat(2));
        let (last_request, _) = net.raft(3).election_timer();
        assert_eq!(last_request.since(synced), Span::from_ms(4_450));
        assert_eq!(net.raft(2).role(), Role::PreCandidate);
    }
}

#[test]
fn a_leader_that_notices_its_hung_disk_too_late_tries_no_transfer() {
    for (late_ms, tries) in [(350, true), (400, false)] {
        let mut net = Net::new(3);
        net.elect(1);
        net.disk(1).frozen = true;
        net.propose(1);
        net.settle();
        // The followers have just answered when the leader's timers fire.
        net.pass(net.configs[&1].disk_stall_limit + Span::from_ms(late_ms));
        net.step(1, |raft, now, _| {
            raft.begin_round(now);
        });
        net.settle();
        net.tick(1);
        assert_eq!(net.raft(1).transferring().is_some(), tries);
        assert_eq!(net.raft(1).is_leader(), tries);
    }
}

#[test]
fn a_voter_is_no_successor_after_an_election_timeout_of_silence() {
    for (silent_ms, is_successor) in [(400, true), (450, false)] {
        let mut net = Net::new(3);
        net.elect(1);
        net.heartbeat(1);
        net.isolate(2);
        net.run(silent_ms);
        let is_able = net.raft(1).is_successor_at(NodeId(2), Index(0));
        assert_eq!(is_able, is_successor);
    }
}

#[test]
fn a_voter_is_the_last_choice_after_three_heartbeats_of_silence() {
    for (silent_ms, successor) in [(100, 2), (150, 3)] {
        let mut net = Net::new(3);
        net.elect(1);
        net.heartbeat(1);
        net.isolate(2);
        net.run(silent_ms);
        assert_eq!(net.raft(1).fit_successor(), Some(NodeId(successor)));
    }
}
