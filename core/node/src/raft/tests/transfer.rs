//! Leadership transfer, by request and because of a disk that hangs.

mod limits;
mod slow_disks;

use super::super::{Refusal, State};
use super::*;

impl Net {
    fn transfer(&mut self, leader: u64, to: Option<u64>) -> Result<(), String> {
        let mut result = Ok(());
        self.step(leader, |raft, now, out| {
            result = raft.transfer(now, to.map(NodeId), out).map(|_| ());
        });
        result
    }

    fn asked_to_campaign(&self, from: u64, to: u64) -> bool {
        let is_timeout_now = |message: &&Message| matches!(message, Message::TimeoutNow { .. });
        self.sent(from, to).iter().any(is_timeout_now)
    }

    /// Three members, of which the first leads. The disk of the second syncs only on request.
    fn with_slow_member() -> Self {
        let with_leases = |node| {
            let mut config = config(node, 3);
            config.lease_reads = true;
            config
        };
        let mut net = Self::of((1..=3).map(with_leases).collect());
        net.elect(1);
        net.disk(2).frozen = true;
        net
    }

    fn run(&mut self, ms: u64) {
        (0..ms / 50).for_each(|_| self.heartbeat(1));
    }

    /// Lets the second member take this long to acknowledge an entry.
    fn write_slowly(&mut self, ms: u64) {
        self.propose(1);
        self.settle();
        self.run(ms);
        self.sync(2);
        self.settle();
    }

    /// Runs until the transfer has ended, and returns for how many milliseconds it refused writes.
    fn refused_ms(&mut self) -> u64 {
        let mut ms = 0;
        while self.raft(1).transferring().is_some() {
            ms += 50 * u64::from(self.raft(1).refuses_for_transfer());
            assert_eq!(self.raft(1).lease(), None);
            self.heartbeat(1);
        }
        ms
    }

    fn hand_over(&mut self) -> bool {
        let mut has_begun = false;
        self.step(1, |raft, now, out| {
            has_begun = raft.hand_over(now, Some(NodeId(2)), out);
        });
        has_begun
    }
}

#[test]
fn a_transfer_needs_no_pre_vote_and_overrides_loyalty() {
    let mut net = Net::new(3);
    net.elect(1);
    net.heartbeat(1);
    // No time passes, so node 3 has just heard the leader.
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    assert!(net.asked_to_campaign(1, 2));
    net.deliver();
    assert_eq!(net.raft(2).role(), Role::Candidate);
    net.settle();
    assert_eq!(net.raft(2).role(), Role::Leader);
    assert_eq!(net.ended, [(1, NodeId(2), TransferEnd::Done)]);
    assert_eq!(net.raft(1).transferring(), None);
}

#[test]
fn the_target_gets_the_whole_log_first_and_proposals_are_refused() {
    let mut net = Net::new(3);
    net.elect(1);
    net.isolate(2);
    net.propose_many(1, 3);
    net.settle();
    net.heal();
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    assert!(!net.asked_to_campaign(1, 2), "it lacks entries");
    net.step(1, |raft, now, _| {
        assert_eq!(
            raft.propose(now, command()),
            Err(Refusal::TransferringLeadership)
        );
    });
    for _ in 0..7 {
        net.heartbeat(1);
    }
    assert_eq!(net.raft(2).role(), Role::Leader);
    assert_eq!(net.raft(2).last().index, net.raft(1).last().index);
}

#[test]
fn a_target_that_lacks_the_leaders_last_entry_does_not_campaign() {
    let mut net = Net::with_logs(&[(1, &[1]), (1, &[1]), (1, &[1])]);
    let now = Message::TimeoutNow {
        term: Term(1),
        last: id(1, 2),
    };
    net.receive(2, 1, now);
    assert_eq!(net.raft(2).role(), Role::Follower);
    let now = Message::TimeoutNow {
        term: Term(1),
        last: id(1, 1),
    };
    net.receive(2, 1, now.clone());
    assert_eq!(net.raft(2).role(), Role::Candidate);
    // A late copy is of an old term.
    net.receive(2, 1, now);
    assert_eq!(net.raft(2).term(), Term(2));
}

#[test]
fn a_transfer_is_given_up_after_the_longest_election_timeout() {
    let mut net = Net::new(3);
    net.elect(1);
    net.isolate(2);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    let until = net.now + net.configs[&1].election_max();
    assert_eq!(net.raft(1).transferring(), Some((NodeId(2), until)));
    while net.now < until {
        assert!(net.raft(1).deadline() <= until);
        assert_eq!(net.ended, []);
        net.heartbeat(1);
    }
    assert_eq!(net.ended, [(1, NodeId(2), TransferEnd::TimedOut)]);
    assert_eq!(net.raft(1).role(), Role::Leader);
    net.propose(1);
}

#[test]
fn a_lost_request_to_campaign_is_sent_again() {
    let mut net = Net::new(3);
    net.elect(1);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    net.wire.clear();
    net.heartbeat(1);
    net.settle();
    assert_eq!(net.raft(2).role(), Role::Leader);
}

#[test]
fn a_transfer_can_be_cancelled() {
    let mut net = Net::new(3);
    net.elect(1);
    net.isolate(2);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    net.step(1, |raft, _, out| assert!(raft.cancel_transfer(out)));
    net.step(1, |raft, _, out| assert!(!raft.cancel_transfer(out)));
    assert_eq!(net.ended, [(1, NodeId(2), TransferEnd::Cancelled)]);
    net.propose(1);
}

#[test]
fn invalid_transfers_are_refused_with_a_reason() {
    let mut net = Net::new(3);
    assert_eq!(net.transfer(1, None), Err("there is no leader".into()));
    net.elect(1);
    let says = |net: &mut Net, node, to| net.transfer(node, to).expect_err("refused");
    assert_eq!(
        says(&mut net, 2, Some(3)),
        "member 1 is the leader: send the request there"
    );
    assert_eq!(says(&mut net, 1, Some(1)), "member 1 is already the leader");
    assert_eq!(says(&mut net, 1, Some(9)), "9 is not a voting member");
    net.isolate(2);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    assert_eq!(
        says(&mut net, 1, Some(3)),
        "leadership is already being transferred to member 2"
    );
    let mut alone = Net::new(1);
    alone.tick(1);
    alone.sync(1);
    assert_eq!(
        says(&mut alone, 1, None),
        "no other voting member is following the leader"
    );
}

#[test]
fn without_a_target_the_voter_with_the_longest_log_takes_over() {
    let mut net = Net::new(3);
    net.elect(1);
    net.disk(2).frozen = true;
    net.propose(1);
    net.settle();
    assert_eq!(net.transfer(1, None), Ok(()));
    net.settle();
    assert_eq!(net.raft(3).role(), Role::Leader);
}

#[test]
fn another_winner_ends_the_transfer_too() {
    let mut net = Net::new(3);
    net.elect(1);
    assert_eq!(net.transfer(1, Some(2)), Ok(()));
    net.wire.clear();
    net.isolate(1);
    net.elect(3);
    net.heal();
    net.heartbeat(3);
    assert_eq!(
        net.ended,
        [(1, NodeId(2), TransferEnd::Overtaken(NodeId(3)))]
    );
}

#[test]
fn a_leader_whose_disk_hangs_transfers_its_leadership() {
    let mut net = Net::new(3);
    net.elect(1);
    net.disk(1).frozen = true;
    net.propose(1);
    net.settle();
    let stall = net.configs[&1].disk_stall_limit;
    let limit = net.now + stall;
    while net.raft(1).is_leader() {
        assert!(net.now <= limit, "it leads on");
        net.heartbeat(1);
    }
    assert_eq!(net.raft(2).role(), Role::Leader, "and not after a timeout");
    assert!(matches!(net.rafts[&1].state, State::Follower { .. }));
    net.disk(1).frozen = false;
    net.settle();
    assert_eq!(net.commits(), [3, 3, 3]);
}

/// The leader's process was suspended while its disk hung.
#[test]
fn a_leader_that_notices_late_has_less_time_for_the_transfer() {
    let mut net = Net::new(3);
    net.elect(1);
    // All disks hang, so that no follower acknowledges the whole log.
    (1..=3).for_each(|node| net.disk(node).frozen = true);
    let config = net.configs[&1].clone();
    let limit = net.now + config.stall_limit_max() + config.election_max();
    let late = net.now + config.stall_limit_max() - Span::from_ms(100);
    net.propose(1);
    net.settle();
    while net.now < late {
        net.heartbeat(1);
    }
    net.pass(Span::from_ms(300));
    net.tick(1);
    net.settle();
    assert!(net.raft(1).transferring().is_some(), "it still tries");
    while net.raft(1).is_leader() {
        assert!(net.now < limit, "it leads on");
        net.heartbeat(1);
    }
}

#[test]
fn a_follower_that_is_being_probed_succeeds_only_with_a_complete_log() {
    for missing in [0, 1] {
        let mut net = Net::new(2);
        net.elect(1);
        net.propose_many(1, missing);
        net.step(1, |raft, _, out| raft.peer_lost(NodeId(2), out));
        assert_eq!(net.transfer(1, None).is_ok(), missing == 0);
    }
}

#[test]
fn a_voter_whose_link_broke_is_the_last_choice_until_it_answers() {
    let mut net = Net::new(3);
    net.elect(1);
    net.heartbeat(1);
    net.step(1, |raft, _, out| raft.peer_lost(NodeId(2), out));
    assert_eq!(net.raft(1).fit_successor(), Some(NodeId(3)));
    net.heartbeat(1);
    assert_eq!(net.raft(1).fit_successor(), Some(NodeId(2)));
}

#[test]
fn an_unfit_voter_is_the_last_choice() {
    let mut net = Net::new(3);
    net.elect(1);
    net.heartbeat(1);
    net.step(1, |raft, _, _| raft.unfit = vec![NodeId(2)]);
    assert_eq!(net.raft(1).fit_successor(), Some(NodeId(3)));
    net.step(1, |raft, _, _| raft.unfit.push(NodeId(3)));
    assert_eq!(net.raft(1).fit_successor(), None);
}

#[test]
fn the_nearest_voter_is_chosen_unless_the_difference_is_noise() {
    for (round_trips_ms, expected) in [([20, 10], 3), ([14, 11], 2), ([11, 20], 2)] {
        let mut net = Net::new(3);
        net.elect(1);
        net.heartbeat(1);
        net.step(1, |raft, _, _| {
            let State::Leader(leadership) = &mut raft.state else {
                panic!("the first member leads");
            };
            for (peer, ms) in leadership.peers.iter_mut().zip(round_trips_ms) {
                peer.round_trip = Some(Span::from_ms(ms));
            }
        });
        let successor = net.raft(1).fit_successor();
        assert_eq!(successor, Some(NodeId(expected)), "{round_trips_ms:?}");
    }
}
