//! The choice of a successor, and what an operator is told about a transfer that times out.

use super::*;

/// Asks for a transfer to the far member, and waits until it has timed out.
fn time_out(trio: &mut Trio) {
    trio.done.clear();
    let request = Admin::Transfer {
        to: Some(NodeId(3)),
    };
    trio.tell(LEADER, NodeInput::admin(1, request));
    trio.pass(420);
}

#[test]
fn a_target_that_was_asked_to_campaign_may_still_win() {
    let mut trio = Trio::new(|_| {});
    trio.delay_ms[FAR] = Some(450);
    time_out(&mut trio);
    assert_eq!(trio.done, []);
    trio.delay_ms[FAR] = Some(0);
    trio.pass(200);
    assert_eq!(trio.done, [(1, Ok(()))]);
}

#[test]
fn a_target_that_never_caught_up_fails_at_once() {
    let mut trio = Trio::new(|_| {});
    trio.delay_ms[FAR] = None;
    trio.set(1);
    trio.pass(20);
    time_out(&mut trio);
    assert!(matches!(trio.done[..], [(1, Err(_))]), "{:?}", trio.done);
}

#[test]
fn the_nearest_of_equal_successors_is_chosen() {
    let mut trio = Trio::new(|_| {});
    trio.delay_ms[FOLLOWER] = Some(40);
    trio.pass(1_000);
    // One late answer does not count as distance.
    trio.delay_ms[FAR] = Some(45);
    trio.pass(95);
    trio.delay_ms[FAR] = Some(0);
    let request = Admin::Transfer { to: None };
    trio.tell(LEADER, NodeInput::admin(1, request));
    trio.pass(300);
    assert_eq!(trio.nodes[LEADER].view().leader(), Some(NodeId(3)));
}
