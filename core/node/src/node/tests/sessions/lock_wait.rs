//! When a restored cluster starts to open sessions.
// See docs/design-rules.md#new-histories.

use super::*;
use crate::members::Configuration;
use crate::node::replica::lock_wait::LOCK_WAIT_SESSION;

/// Restarts the member from a backup of its own state. It has had no step yet.
fn restore(alone: &mut Alone, waits: bool) {
    let replica = &alone.node().replica;
    let backup = Inheritance::new(replica.machine.clone(), replica.applied, replica.stamp);
    let own = Configuration::of_voters([NodeId(1)]).members()[0].clone();
    let (meta, state) = backup
        .waiting_for_locks(waits)
        .found(own, [2; 32], alone.now);
    let parts = state.parts(u64::MAX).map(|(part, _)| part).collect();
    alone.stores[0] = store_with(SnapshotImage { meta, parts });
    alone.restart(0);
}

fn restored(session_max_ms: u64) -> Alone {
    let mut alone = Alone::with(|config| config.session_max = Span::from_ms(session_max_ms));
    restore(&mut alone, true);
    alone
}

fn waits(alone: &Alone) -> bool {
    alone.node().view().outage() == Some(Outage::OldLocks)
}

#[test]
fn the_wait_lasts_four_thirds_of_the_longest_timeout_from_when_the_cluster_could_serve() {
    let mut alone = restored(6_003);
    alone.step(vec![NodeInput::Provisional(true)]);
    alone.pass(3_000);
    alone.step(vec![NodeInput::Provisional(false)]);
    let (end, last) = (alone.now + Span::from_ms(8_004), alone.last());
    alone.pass(8_003);
    assert!(waits(&alone));
    assert_eq!((alone.node().deadline(), alone.last()), (end, last));
    let conn = alone.dial();
    assert!(matches!(alone.heard[..], [Heard::Bye(refused, _)] if refused == conn));

    // One entry ends the wait for all members, however long it takes to commit.
    alone.now = end;
    let outputs = [alone.handle([]), alone.handle([])].concat();
    assert!(!waits(&alone) && alone.node().deadline() > end);
    assert_eq!(alone.last(), last + 1);
    for output in outputs {
        if let Some((_, input)) = alone.carry_out(0, output) {
            alone.tell(0, input);
        }
    }
    alone.pass(100);
    alone.open();
    alone.restart(0);
    alone.pass(1_000);
    alone.open();
}

#[test]
fn the_wait_survives_a_restart_but_not_a_restore_without_it() {
    let mut alone = restored(6_000);
    alone.pass(7_000);
    alone.restart(0);
    alone.pass(7_000);
    assert!(waits(&alone));
    restore(&mut alone, false);
    alone.pass(1_000);
    alone.open();
}

#[test]
fn the_reserved_session_is_never_marked_and_outlasts_a_wait_of_hours() {
    let mut alone = restored(12 * 3_600_000);
    alone.pass(2_000);
    assert!(waits(&alone));
    let replica = &alone.node().replica;
    assert_eq!(replica.machine.silent_sessions().count(), 0);
    assert!(replica.deadlines.of(LOCK_WAIT_SESSION).unwrap() > replica.lock_wait_deadline());
}

#[test]
fn no_ttl_runs_out_during_the_wait() {
    let mut alone = Alone::with(|config| config.session_max = Span::from_ms(15_000));
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create -t 5000 /t")).unwrap();
    restore(&mut alone, true);
    let mut state_after = |ms| {
        alone.pass(ms);
        let tree = alone.node().view().machine().tree();
        (waits(&alone), tree.get("/t").is_some())
    };
    assert_eq!(state_after(19_000), (true, true));
    assert_eq!(state_after(5_000), (false, true));
    assert_eq!(state_after(4_000), (false, false));
}

#[test]
fn an_operator_ends_the_wait_for_good() {
    let mut alone = restored(60_000_000);
    alone.pass(2_000);
    let left = alone
        .node()
        .view()
        .lock_wait_end()
        .unwrap()
        .since(alone.now);
    assert!((79_998..80_000).contains(&(left.as_ms() / 1_000)));
    alone.step(vec![NodeInput::EndSession {
        tag: 0,
        session: LOCK_WAIT_SESSION,
        at_once: true,
    }]);
    alone.pass(100);
    assert_eq!(alone.node().view().lock_wait_end(), None);
    alone.restart(0);
    alone.pass(1_000);
    alone.open();
}
