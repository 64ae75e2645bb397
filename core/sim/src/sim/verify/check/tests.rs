//! Correct runs that an invariant could take for violations.

use alloc::vec;

use super::*;
use crate::sim::{Sim, SimAction};

#[test]
fn a_wiped_replicas_ack_to_a_later_leader_covers_the_entries_of_earlier_terms() {
    let mut log = CowVec::new(1);
    for term in [1, 1, 3, 3] {
        log.push((Term(term), 0));
    }
    let acknowledged = (Term(3), Index(3));
    let lost = Lost { acknowledged, log };
    let has = |term, index| {
        lost.has_acknowledged(LogId {
            term: Term(term),
            index: Index(index),
        })
    };
    assert!(has(1, 2) && has(3, 3));
    assert!(!has(2, 2), "its log had another entry there");
    assert!(!has(3, 4), "it had not acknowledged that far");
}

#[test]
fn a_leader_may_change_the_members_when_its_snapshot_covers_the_commit_index() {
    let mut settings = SimSettings::new(4);
    settings.voters = Some(3);
    settings.node.keep_entries = 0;
    settings.node.keep_bytes = 0;
    let mut sim = Sim::launch(settings, 1);
    let pass = |sim: &mut Sim, ms| sim.run_until(sim.now() + Span::from_ms(ms), u64::MAX);
    pass(&mut sim, 2_000);
    let node = sim.leader().unwrap();
    sim.intervene(&SimAction::Isolate(NodeId(4)));
    sim.intervene(&SimAction::Members {
        node,
        voters: sim.nodes().collect(),
        learners: vec![],
    });
    pass(&mut sim, 500);
    sim.intervene(&SimAction::TakeSnapshot(node));
    pass(&mut sim, 500);
    let leader = sim.node(node).unwrap();
    assert!(leader.entry(leader.commit()).is_none());

    // The promotion is the first entry after the snapshot.
    sim.intervene(&SimAction::Rejoin(NodeId(4)));
    pass(&mut sim, 2_000);
    assert_eq!(sim.node(node).unwrap().configuration().voters().count(), 4);
    assert_eq!(sim.counterexamples(), []);
}
