//! Changes of the members: chapter 4 of the Raft dissertation, and what it leaves open.

use super::*;
use crate::base::id::ReplicaId;
use crate::members::{Member, MemberRole};
use crate::raft::note::RoleReason;
use crate::raft::{State, Unready};

/// Nodes 1 to `nodes`. The first `voters` of them form the first configuration; the others start
/// without one.
pub(super) fn net(voters: u64, nodes: u64, change: impl Fn(&mut NodeConfig)) -> Net {
    let of = |node| {
        let mut config = config(node, voters);
        if voters < node {
            config.members = Configuration::default();
        }
        change(&mut config);
        config
    };
    Net::of((1..=nodes).map(of).collect())
}

pub(super) fn members(voters: &[u64], learners: &[u64]) -> Configuration {
    let of = |ids: &[u64], role| {
        let member = move |id: &u64| Member {
            id: NodeId(*id),
            replica: ReplicaId(0),
            address: String::new(),
            clients: String::new(),
            role,
        };
        ids.iter().map(member).collect::<Vec<_>>()
    };
    let all = [
        of(voters, MemberRole::Voter),
        of(learners, MemberRole::Learner),
    ];
    Configuration::new(all.concat())
}

/// Takes one step towards these members.
pub(super) fn change(net: &mut Net, leader: u64, target: &Configuration) -> Result<LogId, Unready> {
    let mut done = Err(Unready::NotLeader);
    net.step(leader, |raft, _, out| {
        if let Some(step) = raft.configuration().towards(target) {
            done = raft.reconfigure(step, out);
        }
    });
    done
}

/// Takes all steps to these members.
pub(super) fn change_all(net: &mut Net, leader: u64, target: &Configuration) {
    for _ in 0..100 {
        if net.raft(leader).configuration() == target
            && !net.raft(leader).configuration().is_joint()
        {
            return net.settle();
        }
        // A step that is refused may succeed after a heartbeat.
        let _ = change(net, leader, target);
        net.settle();
        net.heartbeat(leader);
    }
    panic!("never there: {:?}", net.raft(leader).configuration());
}

fn voters(net: &Net, node: u64) -> Vec<u64> {
    net.raft(node).voters().iter().map(|id| id.0).collect()
}

#[test]
fn a_leader_knows_which_voters_it_reaches() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    net.settle();
    net.heartbeat(1);
    let reaches = |net: &Net, voters: &[u64]| {
        let voters: Vec<NodeId> = voters.iter().map(|id| NodeId(*id)).collect();
        net.raft(1).reaches_majority_of(&voters)
    };
    assert!(reaches(&net, &[1, 2, 3]));
    assert!(reaches(&net, &[1]));
    assert!(
        !reaches(&net, &[1, 4]),
        "half of the voters are no majority"
    );
    assert!(reaches(&net, &[1, 2, 4]));
    assert!(
        !net.raft(2).reaches_majority_of(&[NodeId(2)]),
        "only a leader knows"
    );
}

#[test]
fn a_configuration_is_in_force_as_soon_as_it_is_in_the_log() {
    let mut net = net(1, 2, |_| {});
    net.elect(1);
    net.settle();
    change(&mut net, 1, &members(&[1], &[2])).expect("it may");
    assert_eq!(net.raft(1).configuration().learners().count(), 1);
    assert!(net.raft(1).commit() < net.raft(1).configuration_index());
    net.settle();
    assert_eq!(net.raft(2).configuration(), net.raft(1).configuration());
}

#[test]
fn a_truncated_configuration_is_not_in_force() {
    let mut net = net(3, 4, |_| {});
    net.elect(1);
    net.isolate(1);
    change(&mut net, 1, &members(&[1, 2, 3], &[4])).expect("it may");
    assert_eq!(net.raft(1).configuration().members().len(), 4);
    net.elect(2);
    net.heal();
    (0..8).for_each(|_| net.heartbeat(2));
    assert_eq!(net.raft(1).configuration(), &members(&[1, 2, 3], &[]));
}

#[test]
fn a_restart_finds_the_configuration_in_the_log_and_in_the_snapshot() {
    let mut net = net(1, 2, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1, 2], &[]));
    net.restart(2);
    assert_eq!(net.raft(2).configuration(), &members(&[1, 2], &[]));
    let last = net.raft(1).last();
    let meta = SnapshotMeta {
        last,
        stamp: START,
        configuration: net.raft(1).configuration_at(last.index).clone(),
    };
    net.step(1, |raft, _, _| raft.compact(meta, last.index.next()));
    net.settle();
    net.restart(1);
    assert_eq!(net.raft(1).first_index(), last.index.next());
    assert_eq!(net.raft(1).configuration(), &members(&[1, 2], &[]));
}

#[test]
fn an_installed_snapshot_brings_the_configuration_at_its_index() {
    let mut net = net(1, 2, |_| {});
    net.elect(1);
    net.propose_many(1, 5);
    net.settle();
    let last = net.raft(1).last();
    let meta = SnapshotMeta {
        last,
        stamp: START,
        configuration: net.raft(1).configuration_at(last.index).clone(),
    };
    net.step(1, |raft, _, _| raft.compact(meta, last.index.next()));
    net.settle();
    change(&mut net, 1, &members(&[1], &[2])).expect("it may");
    for _ in 0..10 {
        net.heartbeat(1);
    }
    assert_eq!(net.installed, [2]);
    // The snapshot's configuration leaves the node out; an entry after it adds the node.
    assert_eq!(net.raft(2).configuration(), &members(&[1], &[2]));
}

#[test]
fn a_leader_changes_the_members_only_after_an_entry_of_its_own_term() {
    let mut net = net(3, 4, |_| {});
    net.pass(Span::from_ms(500));
    net.step(1, |raft, now, out| raft.campaign(now, out));
    while !net.raft(1).is_leader() {
        net.sync_all();
        net.deliver();
    }
    let target = members(&[1, 2, 3], &[4]);
    assert_eq!(change(&mut net, 1, &target), Err(Unready::OwnTerm));
    net.settle();
    assert!(change(&mut net, 1, &target).is_ok());
}

#[test]
fn one_change_at_a_time() {
    let mut net = net(3, 5, |_| {});
    net.elect(1);
    net.isolate(1);
    change(&mut net, 1, &members(&[1, 2, 3], &[4])).expect("it may");
    let next = members(&[1, 2, 3], &[4, 5]);
    assert_eq!(change(&mut net, 1, &next), Err(Unready::UnderWay));
}

#[test]
fn both_majorities_commit_in_a_joint_phase() {
    let mut net = net(3, 6, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1, 2, 3], &[4, 5, 6]));
    for _ in 0..10 {
        net.heartbeat(1);
    }
    // The old set is complete, and only a minority of the new set is up.
    net.isolate(5);
    net.isolate(6);
    let joint = change(&mut net, 1, &members(&[4, 5, 6], &[])).expect("all have caught up");
    net.settle();
    assert!(net.raft(1).configuration().is_joint());
    assert!(net.raft(1).commit() < joint.index);
    // The new set is complete, and only a minority of the old set is up.
    net.heal();
    net.isolate(2);
    net.isolate(3);
    net.heartbeat(1);
    assert!(net.raft(1).commit() < joint.index);
    net.heal();
    (0..5).for_each(|_| net.heartbeat(1));
    assert_eq!(voters(&net, 4), [4, 5, 6]);
}

#[test]
fn both_majorities_elect_in_a_joint_phase() {
    let mut net = net(3, 5, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1, 2, 3], &[4, 5]));
    for _ in 0..10 {
        net.heartbeat(1);
    }
    let target = members(&[3, 4, 5], &[]);
    net.isolate(1);
    net.cut
        .retain(|(a, b)| !(*a == 1 && *b > 2 || *b == 1 && *a > 2));
    let joint = change(&mut net, 1, &target).expect("all have caught up");
    net.settle();
    assert!(net.raft(1).commit() < joint.index || !net.raft(1).configuration().is_joint());
    // Nodes 3, 4 and 5 are the whole new set, but only one of the three old voters.
    net.isolate(1);
    net.isolate(2);
    net.pass(Span::from_ms(500));
    net.step(4, |raft, now, out| raft.campaign(now, out));
    net.settle();
    if net.raft(4).configuration().is_joint() {
        assert_ne!(net.raft(4).role(), Role::Leader);
    }
}

#[test]
fn any_leader_finishes_a_joint_phase_and_only_once() {
    let mut net = net(3, 5, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1, 2, 3], &[4, 5]));
    (0..10).for_each(|_| net.heartbeat(1));
    // The leader crashes when its peers have the joint configuration and none has committed it.
    change(&mut net, 1, &members(&[2, 3, 4, 5], &[])).expect("all have caught up");
    net.sync_all();
    net.deliver();
    net.sync_all();
    net.wire.clear();
    net.isolate(1);
    net.elect(2);
    (0..5).for_each(|_| net.heartbeat(2));
    assert_eq!(voters(&net, 2), [2, 3, 4, 5]);
    assert!(!net.raft(5).configuration().is_joint());
    let raft = net.raft(2);
    let changes = (raft.first_index().0..=raft.last().index.0)
        .filter(|i| {
            let entry = raft.entry(Index(*i)).expect("in the log");
            matches!(&entry.payload, Payload::Membership(next) if next == raft.configuration())
        })
        .count();
    assert_eq!(changes, 1);
}

#[test]
fn an_inherited_joint_phase_ends_only_once_it_is_committed() {
    let mut net = net(3, 4, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1, 2, 3], &[4]));
    (0..10).for_each(|_| net.heartbeat(1));
    change(&mut net, 1, &members(&[1, 2, 4], &[])).expect("it has caught up");
    net.sync_all();
    net.deliver();
    net.sync_all();
    net.wire.clear();
    net.isolate(1);
    net.pass(Span::from_ms(500));
    net.step(2, |raft, now, out| raft.campaign(now, out));
    while !net.raft(2).is_leader() {
        net.sync_all();
        net.deliver();
    }
    assert!(
        net.raft(2).configuration().is_joint(),
        "it is not committed yet"
    );
    net.settle();
    assert_eq!(voters(&net, 2), [1, 2, 4]);
}

#[test]
fn a_removed_leader_leads_until_the_commit_and_does_not_count_itself() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    net.isolate(3);
    change(&mut net, 1, &members(&[2, 3], &[])).expect("it may");
    net.settle();
    // In the joint phase, 1 and 2 are a majority of the old set, and 2 alone is no majority of the
    // new one.
    assert!(net.raft(1).is_leader());
    assert!(net.raft(1).commit() < net.raft(1).configuration_index());
    net.heal();
    (0..8).for_each(|_| net.heartbeat(1));
    assert!(!net.raft(1).is_leader());
    assert_eq!(net.raft(1).commit(), net.raft(1).configuration_index());
    assert_eq!(net.raft(1).deadline(), Time::NEVER, "it does not campaign");
    assert_eq!(voters(&net, 2), [2, 3]);
    net.elect(2);
}

#[test]
fn a_removed_leader_says_why_it_steps_down() {
    let mut net = net(2, 2, |_| {});
    net.elect(1);
    change(&mut net, 1, &members(&[2], &[])).expect("it may");
    let mut reasons = Vec::new();
    for _ in 0..10 {
        net.sync_all();
        for (from, to, message) in core::mem::take(&mut net.wire) {
            let mut out = Vec::new();
            let now = net.now;
            let raft = net.rafts.get_mut(&to).expect("a member");
            raft.receive(now, NodeId(from), message, &mut out);
            raft.flush(now, &mut out);
            reasons.extend(out.iter().filter_map(|effect| match effect {
                Effect::Note(Note::Role { why, .. }) => Some(*why),
                _ => None,
            }));
            net.carry_out(to, out);
        }
    }
    assert!(reasons.contains(&RoleReason::Removed), "{reasons:?}");
}

/// A member without a vote has one timer: it forgets a silent leader.
fn assert_never_campaigns(raft: &Raft) {
    let (mut raft, mut out) = (raft.clone(), Vec::new());
    raft.tick(raft.deadline(), &mut out);
    assert_eq!((raft.leader(), raft.deadline()), (None, Time::NEVER));
    assert!(matches!(raft.state, State::Follower { .. }));
}

#[test]
fn removed_members_learn_of_their_removal() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1, 2], &[]));
    net.heartbeat(1);
    assert_eq!(net.raft(3).commit(), net.raft(1).commit());
    assert!(!net.raft(3).is_voter());
    assert_never_campaigns(net.raft(3));
    // The leader stops sending to it after a while.
    net.pass(Span::from_ms(10_000));
    net.step(1, |raft, now, out| raft.tick(now, out));
    net.wire.clear();
    net.elect(1);
    net.heartbeat(1);
    assert!(net.raft(1).peers().iter().all(|peer| peer.id != NodeId(3)));
}

#[test]
fn a_removed_member_that_comes_back_late_learns_of_it_when_it_campaigns() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    net.isolate(3);
    change_all(&mut net, 1, &members(&[1, 2], &[]));
    net.pass(Span::from_ms(10_000));
    // Node 1 has lost its quorum in the meantime, and is elected again.
    net.tick(1);
    net.elect(1);
    net.heal();
    (0..3).for_each(|_| net.heartbeat(1));
    assert!(net.raft(1).is_leader());
    assert!(net.raft(3).is_voter(), "the leader does not send to it");
    // Links to it are admitted, but no other data directory under its number is.
    let admits = |net: &Net, replica| net.raft(1).admits(NodeId(3), ReplicaId(replica), Index(0));
    assert_eq!(admits(&net, 0), Ok(()));
    assert!(admits(&net, 7).is_err());
    net.step(3, |raft, now, out| raft.campaign(now, out));
    (0..8).for_each(|_| net.heartbeat(1));
    assert!(net.raft(1).is_leader());
    assert!(!net.raft(3).is_voter());
    assert_eq!(net.raft(3).commit(), net.raft(1).commit());
    assert_never_campaigns(net.raft(3));
}

#[test]
fn a_removed_member_votes_and_campaigns_until_the_commit() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    let joint = change(&mut net, 1, &members(&[1, 2], &[])).expect("it may");
    net.settle();
    assert!(joint.index < net.raft(3).configuration_index());
    // Node 3 has the final configuration and does not know that it is committed.
    let raft = net.disks[&3]
        .boot(&net.configs[&3], 3, net.now)
        .expect("in order");
    let mut raft = Raft {
        commit: joint.index,
        ..raft
    };
    raft.membership.committed(joint.index, Index(0));
    assert!(!raft.is_voter() && raft.may_vote());
}

#[test]
fn learners_never_count() {
    let mut net = net(1, 3, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1], &[2, 3]));
    net.disk(1).frozen = true;
    let id = net.propose(1);
    net.settle();
    assert_eq!(net.raft(2).last(), id);
    assert!(net.raft(1).commit() < id.index);
    // Learners do not campaign either.
    assert_never_campaigns(net.raft(2));
}

#[test]
fn learners_answer_vote_requests() {
    let mut net = net(1, 2, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1], &[2]));
    net.pass(Span::from_ms(500));
    let last = net.raft(2).last();
    let request = Message::Vote {
        term: Term(9),
        last,
        transfer: false,
    };
    let answers = net.answer(2, 1, request);
    assert!(matches!(
        answers[..],
        [Message::VoteReply { granted: true, .. }]
    ));
}

#[test]
fn a_learner_votes_only_when_it_has_caught_up() {
    let mut net = net(1, 2, |_| {});
    net.elect(1);
    net.propose_many(1, 20);
    net.settle();
    net.isolate(2);
    let target = members(&[1, 2], &[]);
    change(&mut net, 1, &target).expect("it becomes a learner");
    net.settle();
    assert_eq!(
        change(&mut net, 1, &target),
        Err(Unready::Behind(NodeId(2)))
    );
    net.heal();
    // The first round takes too long, the next does not.
    net.pass(Span::from_ms(1_000));
    net.heartbeat(1);
    net.propose(1);
    net.settle();
    net.heartbeat(1);
    assert!(net.raft(1).has_caught_up(NodeId(2)));
    assert!(change(&mut net, 1, &target).is_ok());
}

#[test]
fn a_wiped_replica_is_refused_with_the_remedy() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    net.settle();
    let admits = |net: &Net, id, replica, since| {
        net.raft(1)
            .admits(NodeId(id), ReplicaId(replica), Index(since))
    };
    assert_eq!(admits(&net, 2, 0, 0), Ok(()));
    let refusal = admits(&net, 2, 7, 0).expect_err("another data directory");
    assert!(refusal.contains("cluster replace 2"), "{refusal}");
    let refusal = admits(&net, 9, 7, 0).expect_err("no member");
    assert!(refusal.contains("add it first"), "{refusal}");
    // A member that knows a newer configuration is admitted, because this node is behind.
    assert_eq!(admits(&net, 9, 7, 100), Ok(()));
}

#[test]
fn a_number_that_is_added_again_starts_without_progress() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    net.propose_many(1, 5);
    net.settle();
    change_all(&mut net, 1, &members(&[1, 2], &[]));
    net.disks.insert(3, Disk::default());
    let config = net.configs.get_mut(&3).expect("a member");
    config.members = Configuration::default();
    net.restart(3);
    net.isolate(3);
    change(&mut net, 1, &members(&[1, 2], &[3])).expect("it may");
    let (_, matched, _) = net.peer(1, 3);
    assert_eq!(matched, 0, "the acks of the old replica do not count");
    net.heal();
    (0..5).for_each(|_| net.heartbeat(1));
    assert_eq!(net.raft(3).last(), net.raft(1).last());
}

#[test]
fn from_one_member_to_five_to_five_others() {
    let mut net = net(1, 8, |_| {});
    net.elect(1);
    change_all(&mut net, 1, &members(&[1, 2, 3, 4, 5], &[]));
    net.propose_many(1, 10);
    net.settle();
    let target = members(&[4, 5, 6, 7, 8], &[]);
    for _ in 0..20 {
        if net.raft(4).configuration() == &target {
            break;
        }
        let leader = (1..=8)
            .find(|node| net.raft(*node).is_leader())
            .unwrap_or(1);
        let _ = change(&mut net, leader, &target);
        net.settle();
        net.heartbeat(leader);
    }
    assert_eq!(net.raft(4).configuration(), &target);
    net.elect(6);
    net.propose_many(6, 3);
    net.settle();
    net.heartbeat(6);
    for node in 5..=8 {
        assert_eq!(
            net.raft(node).commit(),
            net.raft(6).last().index,
            "node {node}"
        );
    }
}

#[test]
fn a_follower_neither_changes_the_members_nor_vouches_for_a_learner() {
    let mut net = net(3, 3, |_| {});
    net.elect(1);
    let refused = change(&mut net, 2, &members(&[1, 2], &[3]));
    assert_eq!(refused, Err(Unready::NotLeader));
    assert!(!net.raft(2).has_caught_up(NodeId(3)));
}

/// The advice for another data directory is to replace the member, which would be wrong here.
#[test]
fn a_member_that_starts_for_the_first_time_is_asked_to_wait() {
    let mut all = members(&[1], &[2]).members().to_vec();
    all[1].replica = ReplicaId::NOT_STARTED;
    let net = net(1, 1, |config| {
        config.members = Configuration::new(all.clone());
    });
    let refusal = net.raft(1).admits(NodeId(2), ReplicaId(7), Index(0));
    assert!(refusal.unwrap_err().contains("for the first time"));
}
