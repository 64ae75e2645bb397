//! Commands that reach the log twice.

use super::*;
use crate::request::Once;

#[test]
fn a_repeated_numbered_change_gets_its_first_result() {
    let (mut log, session) = (Log::new(), SessionId(2));
    let once = WriteRequest::Once(Once {
        number: 1,
        answered: 0,
        change: request::Change::One(op("create -s /a")),
    });
    assert_eq!(log.machine.sessions.earlier_result(session, 1), None);
    let results = [(); 2].map(|()| match log.write(session, once.clone()) {
        Applied::Wrote { result, .. } => result,
        other => panic!("{other:?}"),
    });
    assert!(results[0].is_ok());
    assert_eq!(results[0], results[1]);
    let kept = log.machine.sessions.earlier_result(session, 1);
    assert_eq!(kept.as_ref(), results.first());
}

#[test]
fn only_a_live_session_is_ended_and_only_by_a_new_ticket() {
    let mut log = Log::new();
    let (first, second) = (log.origin(), log.origin());
    let mut ends = |origin, session| {
        let applied = log.apply(&LogCommand::EndSession {
            origin,
            session: SessionId(session),
            at_once: true,
        });
        matches!(applied, Applied::Expired { .. })
    };
    assert!(!ends(first, 9));
    assert!(!ends(first, 2));
    assert!(ends(second, 2));
}
