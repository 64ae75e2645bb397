//! A request to change the membership or end a session outlives neither its leader nor its caller.

use super::*;
use crate::members::Change;
use crate::node::admin::is_outcome_unknown;
use crate::request::Reconfig;

const TAG: u64 = 7;

fn removal() -> NodeInput {
    let (joining, leaving) = (Vec::new(), vec![NodeId(1)]);
    let request = Admin::Reconfigure(Reconfigure {
        version: None,
        change: Change::Incremental { joining, leaving },
    });
    NodeInput::admin(TAG, request)
}

fn end_of_session(trio: &Trio) -> NodeInput {
    NodeInput::EndSession {
        tag: TAG,
        session: trio.nodes[FOLLOWER].view().client(CONN).unwrap().0,
        at_once: true,
    }
}

/// Gives the follower a request, whose first message to the leader is lost.
fn holding(mut trio: Trio, request: NodeInput) -> Trio {
    trio.done.clear();
    trio.lose_forwards = 1;
    trio.tell(FOLLOWER, request);
    trio.pass(10);
    assert_eq!(trio.nodes[FOLLOWER].view().pending_commands(), 1);
    trio
}

fn change_leader(trio: &mut Trio) {
    let to = Some(NodeId(3));
    let request = Admin::Transfer { to };
    trio.tell(LEADER, NodeInput::admin(1, request));
    trio.pass(50);
    assert_eq!(trio.nodes[FOLLOWER].view().leader(), to);
}

fn leave(trio: &mut Trio) {
    trio.tell(FOLLOWER, NodeInput::CallerGone { tag: TAG });
}

/// The results of the request, and how many voters and sessions are left in the end.
fn outcome(mut trio: Trio) -> (Vec<Result<(), String>>, usize, u64) {
    trio.pass(3_000);
    let view = trio.nodes[FAR].view();
    let results = trio.done.iter().filter(|(tag, _)| *tag == TAG);
    (
        results.map(|(_, result)| result.clone()).collect(),
        view.voters().len(),
        view.machine().session_count(),
    )
}

#[test]
fn a_request_is_dropped_with_its_leader_or_its_caller() {
    for event in [change_leader, leave] {
        let trio = Trio::new(|_| {});
        for request in [removal(), end_of_session(&trio)] {
            let mut trio = holding(Trio::new(|_| {}), request);
            event(&mut trio);
            let (results, voters, sessions) = outcome(trio);
            assert!(matches!(&results[..], [Err(why)] if is_outcome_unknown(why)));
            assert_eq!((voters, sessions), (3, 1));
        }
    }
}

#[test]
fn a_request_is_repeated_while_its_leader_and_its_caller_stay() {
    let mut trio = holding(Trio::new(|_| {}), removal());
    trio.tell(FOLLOWER, NodeInput::CallerGone { tag: TAG + 1 });
    assert_eq!(outcome(trio), (vec![Ok(())], 2, 1));
}

#[test]
fn a_request_does_not_wait_for_a_leader() {
    let mut trio = Trio::new(|_| {});
    trio.delay_ms[FAR] = None;
    trio.pass(2_000);
    trio.tell(FAR, removal());
    trio.pass(1);
    trio.delay_ms[FAR] = Some(0);
    let refusal = Err("no leader is known".into());
    assert_eq!(outcome(trio), (vec![refusal], 3, 1));
}

#[test]
fn a_clients_reconfig_ends_with_its_connection_at_a_change_of_leader() {
    let mut trio = Trio::new(|config| {
        config.reconfig = true;
        config.super_digest = Some("super:D/InIHSb7yEEbrWz8b9l71RjZJU=".into());
    });
    let (scheme, proof) = ("digest".into(), Bytes::from_static(b"super:test"));
    trio.ask(Request::Auth { scheme, proof });
    let request = Request::Reconfig(Reconfig {
        joining: String::new(),
        leaving: "1".into(),
        members: String::new(),
        version: None,
        met: Vec::new(),
    });
    let mut trio = holding(trio, NodeInput::client(CONN, 0, request));
    trio.expected_hangup = Some(CloseCause::LeaderChanged);
    change_leader(&mut trio);
    assert_eq!(trio.expected_hangup, None);
    assert_eq!(outcome(trio), (vec![], 3, 1));
}
