use super::*;
use crate::internal::test_cluster::TestCluster;
use crate::node::{Admin, NodeInput, PeerReport};

const FIRST: NodeId = NodeId(1);
const PREFERRED: NodeId = NodeId(3);

/// Three members with these priorities, of which the first leads.
fn cluster(priorities: [u32; 3]) -> TestCluster {
    let mut cluster = TestCluster::new(3, |_| {});
    for (member, priority) in priorities.into_iter().enumerate() {
        cluster.tell(member, NodeInput::LeaderPriority(priority));
    }
    cluster
}

/// Passes a second in which the members report, and returns who leads afterwards.
fn report(cluster: &mut TestCluster, change: fn(&mut Candidacy)) -> Option<NodeId> {
    for member in 0..3 {
        let from = cluster.nodes[member].view().id();
        let peers = (1..=3).map(NodeId).filter(|id| *id != from);
        let connected = peers.map(|id| PeerReport {
            clock_ahead: Some(0),
            ..PeerReport::new(id)
        });
        cluster.tell(member, NodeInput::PeerReports(connected.collect()));
        cluster.settle();
        if let Some((leader, mut candidacy)) = cluster.nodes[member].candidacy(false) {
            change(&mut candidacy);
            let input = NodeInput::Candidacy { from, candidacy };
            cluster.tell(leader.0 as usize - 1, input);
        }
    }
    cluster.pass(1_000);
    cluster.nodes[1].view().leader()
}

/// The seconds until the preferred member leads, if it does within `limit`.
fn seconds_to_lead(cluster: &mut TestCluster, limit: u64) -> Option<u64> {
    (1..=limit).find(|_| report(cluster, |_| {}) == Some(PREFERRED))
}

fn transfer(cluster: &mut TestCluster, from: usize, to: NodeId) {
    let request = Admin::Transfer { to: Some(to) };
    cluster.tell(from, NodeInput::admin(1, request));
    cluster.pass(10);
}

#[test]
fn the_highest_priority_takes_over_in_one_election() {
    let mut cluster = cluster([1, 2, 3]);
    let term = cluster.nodes[0].view().term();
    assert_eq!(seconds_to_lead(&mut cluster, 10), Some(7));
    (0..70).for_each(|_| assert_eq!(report(&mut cluster, |_| {}), Some(PREFERRED)));
    assert_eq!(cluster.nodes[0].view().term(), term.next());
}

#[test]
fn equal_priorities_move_nothing() {
    for priorities in [[0, 0, 0], [5, 1, 5]] {
        assert_eq!(seconds_to_lead(&mut cluster(priorities), 10), None);
    }
}

#[test]
fn each_condition_is_needed() {
    let defects: [fn(&mut Candidacy); 5] = [
        |candidacy| candidacy.is_ready = false,
        |candidacy| candidacy.reaches.clear(),
        // This is a majority, but the second member would lose its leader.
        |candidacy| candidacy.reaches = [FIRST].into(),
        |candidacy| candidacy.sync_time = None,
        |candidacy| candidacy.sync_time = Some(Span::from_ms(6)),
    ];
    for (position, defect) in defects.into_iter().enumerate() {
        let mut cluster = cluster([0, 0, 1]);
        // A defect that returns every few seconds is as bad as one that stays.
        for second in 0..20 {
            let change = if second % 4 == 0 {
                defect
            } else {
                |_: &mut _| {}
            };
            assert_eq!(report(&mut cluster, change), Some(FIRST), "{position}");
        }
        assert!(seconds_to_lead(&mut cluster, 10).is_some(), "{position}");
    }
}

#[test]
fn a_member_that_is_stopping_or_has_no_leader_is_no_candidate() {
    let mut cluster = cluster([0, 0, 1]);
    report(&mut cluster, |_| {});
    let is_ready = |is_stopping| Some(cluster.nodes[2].candidacy(is_stopping)?.1.is_ready);
    assert_eq!([false, true].map(is_ready), [Some(true), Some(false)]);
    cluster.isolated = Some(2);
    cluster.pass(1_000);
    assert_eq!(cluster.nodes[2].candidacy(false), None);
}

#[test]
fn a_candidacy_that_is_not_repeated_expires() {
    let mut cluster = cluster([0, 0, 1]);
    assert_eq!(seconds_to_lead(&mut cluster, 3), None);
    cluster.tell(2, NodeInput::LeaderPriority(0));
    assert_eq!(seconds_to_lead(&mut cluster, 10), None);
}

#[test]
fn the_wait_doubles_each_time_that_it_gives_up_leadership() {
    let mut cluster = cluster([0, 0, 1]);
    assert!(seconds_to_lead(&mut cluster, 10).is_some());
    // The successor changes, and must still know of the earlier setbacks.
    for (successor, wait) in [(1, 60), (2, 120), (1, 240)] {
        transfer(&mut cluster, 2, NodeId(successor));
        assert_eq!(seconds_to_lead(&mut cluster, 250), Some(wait + 1));
    }
}

#[test]
fn a_failed_attempt_is_repeated_after_a_minute() {
    let mut cluster = cluster([0, 0, 1]);
    assert_eq!(seconds_to_lead(&mut cluster, 6), None);
    cluster.isolated = Some(2);
    assert_eq!(report(&mut cluster, |_| {}), Some(FIRST));
    assert!(
        cluster.nodes[0]
            .view()
            .verdicts()
            .priority_handover
            .is_some()
    );
    cluster.isolated = None;
    let seconds = seconds_to_lead(&mut cluster, 90);
    assert!(matches!(seconds, Some(60..=68)), "{seconds:?}");
}

#[test]
fn waits_are_limited_and_then_forgotten() {
    let (mut priorities, mut now) = (Priorities::default(), Time(0));
    let mut set_back_after = |minutes| {
        now += FIRST_WAIT.times(minutes);
        priorities.set_back(PREFERRED, now);
        priorities.setbacks[&PREFERRED].wait.0 / FIRST_WAIT.0
    };
    let waits = [0, 1, 2, 4, 8, 16, 32, 127, 128].map(&mut set_back_after);
    assert_eq!(waits, [1, 2, 4, 8, 16, 32, 64, 64, 1]);
}
