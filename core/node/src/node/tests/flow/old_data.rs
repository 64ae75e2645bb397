//! Old data rises to the oldest level by itself, and no session is served without leases.
// See docs/design-rules.md#feature-levels.

use super::removals::{request, server};
use super::*;
use crate::config::{LEASE_LEVEL, OLDEST_LEVEL};
use crate::members::MemberRole;
use crate::raft::message::Payload;

fn levels(cluster: &TestCluster) -> Vec<u32> {
    let level = |node: &Node| node.view().machine().features();
    cluster.nodes.iter().map(level).collect()
}

/// The entries that raise the level in a member's log.
fn raises(cluster: &TestCluster, member: usize) -> usize {
    let view = cluster.nodes[member].view();
    let entries = (1..=view.last().index.0).filter_map(|index| view.entry(Index(index)));
    let is_raise = |payload: &Payload| {
        matches!(payload, Payload::Command(bytes)
            if matches!(wire::decode_log_command(bytes), Ok(LogCommand::RaiseLevel { .. })))
    };
    entries.filter(|entry| is_raise(&entry.payload)).count()
}

/// Restarts a member of a cluster from [`kept_at`] as this version.
fn upgrade(cluster: &mut TestCluster, member: usize) {
    cluster.configs[member].planted = None;
    cluster.restart(member);
}

fn dial(cluster: &mut TestCluster, member: usize, connect: Connect) {
    let (conn, address) = (CONN, String::new());
    cluster.tell(member, NodeInput::ClientOpened { conn, address });
    cluster.tell(
        member,
        NodeInput::client(conn, 0, Request::Connect(connect)),
    );
}

fn assert_refused(cluster: &TestCluster) {
    let [(_, NodeOutput::Hangup { reason, .. })] = &cluster.outputs[..] else {
        panic!("{:?}", cluster.outputs)
    };
    assert_eq!(*reason, CloseCause::Outage(Outage::OldLevel));
}

#[test]
fn every_old_level_rises_with_one_entry_and_then_serves() {
    for level in 1..OLDEST_LEVEL {
        for size in [1, 3] {
            let mut cluster = TestCluster::on_old_data(level, size, |_| {});
            cluster.run_until(|cluster| levels(cluster) == vec![OLDEST_LEVEL; size]);
            assert!(
                cluster.now < START + Span::from_ms(1_000),
                "no timer is awaited"
            );
            cluster.connect(size - 1, CONN, "");
            (0..size).for_each(|member| cluster.restart(member));
            cluster.pass(2_000);
            assert_eq!(raises(&cluster, 0), 1, "level {level}, {size} members");
        }
    }
}

#[test]
fn a_member_that_is_down_delays_nothing_and_rises_later() {
    let mut cluster = TestCluster::on_old_data(1, 3, |_| {});
    cluster.isolated = Some(FAR);
    cluster.pass(2_000);
    assert_eq!(levels(&cluster), [OLDEST_LEVEL, OLDEST_LEVEL, 1]);
    cluster.isolated = None;
    cluster.pass(2_000);
    assert_eq!(levels(&cluster), [OLDEST_LEVEL; 3]);
}

#[test]
fn a_lost_proposal_is_made_again_in_the_next_term() {
    let mut cluster = TestCluster::on_old_data(1, 3, |_| {});
    let (tag, request) = (0, Admin::Campaign);
    cluster.tell(LEADER, NodeInput::admin(tag, request));
    cluster.run_until(|cluster| raises(cluster, LEADER) == 1);
    for member in [FOLLOWER, FAR] {
        cluster.inboxes[member].clear();
    }
    cluster.isolated = Some(LEADER);
    cluster.pass(2_000);
    assert_eq!(levels(&cluster), [1, OLDEST_LEVEL, OLDEST_LEVEL]);
}

#[test]
fn a_pending_change_delays_nothing_and_becomes_a_lasting_one() {
    let mut trio = Trio::of(kept_at(3, 3));
    request(&mut trio, vec![server(4, MemberRole::Voter)], &[]);
    (0..3).for_each(|member| upgrade(&mut trio, member));
    let limit = trio.configs[LEADER].change_limit;
    trio.cluster.pass(2 * limit.as_ms());
    assert_eq!(levels(&trio), [OLDEST_LEVEL; 3]);
    let machine = trio.nodes[LEADER].view().machine();
    assert!(machine.members().pending().is_some() && !machine.blocks_additions());
}

#[test]
fn a_new_cluster_starts_at_the_oldest_level_without_a_raise() {
    for input in [None, Some(NodeInput::FoundingLevel(1))] {
        let mut cluster = TestCluster::on_stores(vec![MemoryStore::default()], |_| {});
        cluster.inboxes[0] = input.into_iter().map(|input| (START, input)).collect();
        cluster.pass(2_000);
        assert_eq!(levels(&cluster), [OLDEST_LEVEL]);
        assert_eq!(raises(&cluster, 0), 0);
    }
}

#[test]
fn a_follower_serves_at_an_old_level_with_leases() {
    for level in LEASE_LEVEL..OLDEST_LEVEL {
        let mut cluster = kept_at(level, 3);
        upgrade(&mut cluster, FOLLOWER);
        cluster.pass(100);
        cluster.connect(FOLLOWER, CONN, "");
        cluster.ask(FOLLOWER, CONN, write("create /a")).unwrap();
        assert_eq!(levels(&cluster), [level; 3]);
        let lease = cluster.nodes[FOLLOWER].view().session_lease(CONN);
        assert!(lease.is_some_and(|until| until < Time::NEVER));
    }
}

#[test]
fn a_follower_without_leases_has_an_outage_until_an_operator_raises_the_level() {
    for level in 1..LEASE_LEVEL {
        let mut cluster = kept_at(level, 3);
        upgrade(&mut cluster, FOLLOWER);
        cluster.tell(FOLLOWER, NodeInput::ProbeLeader);
        cluster.pass(5_000);
        dial(&mut cluster, FOLLOWER, new_session(4_000));
        cluster.pass(100);
        assert_refused(&cluster);

        let (tag, level) = (0, FEATURE_LEVEL);
        cluster.tell(LEADER, NodeInput::RaiseLevel { tag, level });
        cluster.pass(100);
        cluster.connect(FOLLOWER, ConnId(2), "");
    }
}

#[test]
fn a_read_only_session_needs_no_leases() {
    let mut cluster = kept_at(1, 3);
    cluster.configs[FOLLOWER].read_only_mode = true;
    upgrade(&mut cluster, FOLLOWER);
    cluster.pass(100);
    let connect = Connect {
        read_only: true,
        ..new_session(4_000)
    };
    dial(&mut cluster, FOLLOWER, connect);
    cluster.pass(100);
    assert!(
        cluster
            .ask(FOLLOWER, CONN, read(ReadKind::Data, "/", false))
            .is_ok()
    );
    assert_eq!(
        cluster.ask(FOLLOWER, CONN, write("create /a")),
        Err(Error::NotReadOnly)
    );
}

/// A member learns the level in the step in which it applies the entry that opens the session.
#[test]
fn a_client_that_connected_before_the_level_was_known_gets_no_session() {
    let keep = |config: &mut NodeConfig| config.planted = Some(Flaw::OldLevelKept);
    let mut cluster = TestCluster::on_stores(vec![MemoryStore::default()], keep);
    dial(&mut cluster, 0, new_session(4_000));
    cluster.nodes[0].levels.founding = 1;
    cluster.inboxes[0].pop_front();
    cluster.pass(1_000);
    assert_eq!(cluster.nodes[0].view().machine().session_count(), 1);
    assert_refused(&cluster);
}
