use alloc::vec;

use super::*;
use crate::base::id::ConnId;
use crate::internal::test_cluster::TestCluster;
use crate::node::NodeInput;
use crate::node::tests::{Alone, write};

fn report(alone: &mut Alone, spare: i64) -> bool {
    let needed = 100 + alone.node().view().machine().tree().data_bytes();
    let space = DiskSpace {
        free: needed.saturating_add_signed(spare),
        reserve: 100,
        ..DiskSpace::default()
    };
    alone.pass(1_000);
    alone.step(vec![NodeInput::DiskSpace(space)]);
    alone.node().view().verdicts().is_disk_nearly_full
}

#[test]
fn a_shortage_ends_with_ample_room_or_with_steady_room() {
    let mut alone = Alone::new();
    let mut check = |spare| report(&mut alone, spare);
    assert_eq!([1, -1, 25].map(&mut check), [false, true, false]);
    assert_eq!([-1, 24, 24, -1].map(&mut check), [true; 4]);
    assert_eq!([24; 5].map(&mut check), [true, true, true, true, false]);
}

#[test]
fn a_repair_waits_for_room_and_for_its_directory() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    let has_snapshot = |alone: &Alone| alone.node().view().snapshot().is_some();
    let damage = |directory| {
        NodeInput::Damage(Damage {
            data: true,
            metadata: false,
            directory,
        })
    };
    alone.step(vec![damage(true)]);
    report(&mut alone, 1_000);
    assert!(!has_snapshot(&alone));
    let unfit = alone.node().view().unfitness();
    assert_eq!(unfit, [Unfit::DamagedFiles, Unfit::LostDirectory]);

    alone.step(vec![damage(false)]);
    report(&mut alone, 1_000);
    assert!(!has_snapshot(&alone));
    report(&mut alone, 1 << 30);
    alone.pass(10);
    assert!(has_snapshot(&alone));

    alone.step(vec![NodeInput::Damage(Damage::default())]);
    assert_eq!(alone.node().view().unfitness(), []);
}

#[test]
fn a_follower_acknowledges_nothing_until_its_directory_is_back() {
    let mut cluster = TestCluster::new(3, |_| {});
    cluster.connect(0, ConnId(1), "");
    cluster.pass(100);
    cluster.isolated = Some(2);
    let lost = Damage {
        directory: true,
        ..Damage::default()
    };
    cluster.tell(1, NodeInput::Damage(lost));
    cluster.tell(0, NodeInput::client(ConnId(1), 1, write("create /a")));
    let stored = |cluster: &TestCluster| cluster.stores[1].boot().log.len();
    let before = stored(&cluster);
    cluster.pass(50);
    assert_eq!((stored(&cluster), cluster.take_successes()), (before, 0));

    cluster.tell(1, NodeInput::Damage(Damage::default()));
    cluster.pass(50);
    assert!(stored(&cluster) > before);
    assert_eq!(cluster.take_successes(), 1);
}

#[test]
fn a_server_that_is_no_voter_sets_no_limit() {
    let mut alone = Alone::new();
    let stranger = PeerReport {
        memory_share: Some(1),
        lacks_room: true,
        ..PeerReport::new(NodeId(2))
    };
    alone.step(vec![
        NodeInput::MemoryShare(Some(1 << 20)),
        NodeInput::PeerReports(vec![stranger]),
    ]);
    let verdicts = alone.node().view().verdicts();
    let limit = verdicts.tree_limit.unwrap();
    assert_eq!((limit.bytes, limit.member), (1 << 20, NodeId(1)));
    assert!(!limit.is_uneven && !verdicts.only_deletes);
}
