//! When a change that waits for a learner is abandoned.

use super::removals::{request, server};
use super::*;
use crate::members::MemberRole::{Learner, Voter};
use crate::request::Reconfig;

/// The writes of `CONN` would wait for its `reconfig`.
const WRITER: ConnId = ConnId(2);

/// Member 3 has just become a learner, and gets each message 700 ms late.
fn with_slow_learner(change: impl Fn(&mut NodeConfig)) -> Trio {
    let mut trio = Trio::new(change);
    trio.connect(LEADER, WRITER, "");
    trio.delay_ms[FAR] = Some(700);
    set_role_of_third(&mut trio, Learner);
    trio
}

fn set_role_of_third(trio: &mut Trio, role: members::MemberRole) {
    let third = trio.nodes[LEADER].view().configuration().members()[2].with_role(role);
    request(trio, vec![third], &[]);
}

/// Writes for two seconds. Returns whether a change is still pending, and the number of voters.
fn outcome(trio: &mut Trio) -> (bool, usize) {
    for _ in 0..20 {
        trio.tell(LEADER, NodeInput::client(WRITER, 0, write("set /a x")));
        trio.pass(100);
    }
    let view = trio.nodes[LEADER].view();
    let is_pending = view.machine().members().pending().is_some();
    (is_pending, view.configuration().voters().count())
}

#[test]
fn a_slow_but_steady_learner_is_promoted() {
    let mut trio = with_slow_learner(|_| {});
    set_role_of_third(&mut trio, Voter);
    assert_eq!(outcome(&mut trio).1, 3);
    assert!(!outcome(&mut trio).0);
}

#[test]
fn a_slow_learner_that_stays_one_ends_no_change() {
    let mut trio = with_slow_learner(|_| {});
    request(&mut trio, vec![server(4, Voter)], &[]);
    assert_eq!(outcome(&mut trio), (true, 2));
}

/// A client asks for the promotion of member 3, and the change has this long to make progress.
fn promoted_by_client(limit_ms: u64, delay_ms: Option<u64>) -> Trio {
    let mut trio = with_slow_learner(|config| {
        config.change_limit = Span::from_ms(limit_ms);
        config.reconfig = true;
        config.super_digest = Some(digest_id("super:secret"));
    });
    trio.delay_ms[FAR] = delay_ms;
    let (scheme, proof) = ("digest".into(), "super:secret".into());
    trio.ask(Request::Auth { scheme, proof });
    trio.ask(Request::Reconfig(Reconfig {
        joining: "server.3=host:1:2;3".into(),
        leaving: String::new(),
        members: String::new(),
        version: None,
        met: Vec::new(),
    }));
    trio
}

#[test]
fn progress_extends_the_time_of_a_clients_change() {
    let mut trio = promoted_by_client(900, Some(700));
    assert_eq!(outcome(&mut trio).1, 3);
    assert!(!outcome(&mut trio).0);
}

#[test]
fn a_clients_change_without_progress_is_given_up_at_its_limit() {
    let mut trio = promoted_by_client(3_000, None);
    assert_eq!(outcome(&mut trio), (true, 2));
    assert_eq!(outcome(&mut trio), (false, 2));
    assert_eq!(trio.errors, [Error::NewConfigNoQuorum]);
}
