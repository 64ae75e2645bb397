//! A client gives up on its cluster only with proof that data is missing.

use super::*;

/// Lets the first servers say that they are behind, and the others be down, until a probe is sent.
fn probing(behind: u32) -> Option<(Bench, u64)> {
    let mut bench = Bench::attached();
    bench.client.config.detect_data_loss = true;
    for _ in 0..100 {
        let reason = (bench.client.server < behind).then_some(CloseReason::Behind);
        let link = bench.client.link;
        bench.input(Input::Ended { link, reason });
        bench.reconnect();
        if let Some((tag, Request::Connect(connect))) = bench.sent().pop()
            && connect.session == SessionId(0)
        {
            return Some((bench, tag));
        }
    }
    None
}

#[test]
fn a_minority_that_is_behind_is_not_probed() {
    assert!(probing(1).is_none());
}

#[test]
fn only_a_new_session_with_a_lower_zxid_closes_the_client() {
    for (zxid, is_lost, session) in [(3, true, 0), (11, false, 5)] {
        let (mut bench, tag) = probing(2).unwrap();
        let connected = Response::Connected {
            session: SessionId(zxid),
            password: [1; 16],
            timeout_ms: 6_000,
            read_only: false,
        };
        bench.answer(tag, zxid, Ok(connected));
        assert_eq!(bench.client.data_loss.is_proved, is_lost);
        assert_eq!(bench.client.is_gone(), is_lost);
        assert_eq!(bench.client.session(), SessionId(session));
    }
}
