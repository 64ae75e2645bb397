//! What a consumer does after an unknown outcome.

use super::*;
use crate::request::{Reply, Stat};

const SESSION: SessionId = SessionId(5);

fn done<R: Steps>(recipe: &mut R, result: Result<Response, Error>) -> Out<R::Told> {
    let (mut out, zxid) = (Out::default(), Index(0));
    recipe.answered(&Outcome::Answered(Reply { zxid, result }), &mut out);
    out
}

fn stat(czxid: u64) -> Stat {
    Stat {
        czxid: Index(czxid),
        ephemeral_owner: SESSION,
        ..Stat::default()
    }
}

/// A consumer that does not know whether its claim succeeded, and that claim as a read returns it.
fn in_doubt(unique: u128) -> (Consumer, Response) {
    let mut consumer = Consumer::new("/q", "worker");
    consumer.identify(unique);
    consumer.connected(SESSION, &mut Out::default());
    consumer.take(&mut Out::default());
    let children = |names| {
        Ok(Response::Children {
            names,
            stat: stat(1),
        })
    };
    done(&mut consumer, children(vec!["entry".into()]));
    let request = done(&mut consumer, children(Vec::new())).requests.remove(0);
    let Request::Write(Op::Create { data, .. }) = request else {
        panic!("{request:?} is no claim");
    };
    done(&mut consumer, Err(Error::OutcomeUnknown));
    (
        consumer,
        Response::Data {
            data,
            stat: stat(7),
        },
    )
}

#[test]
fn a_consumer_adopts_only_its_own_claim() {
    let ((mut winner, claim), (mut loser, _)) = (in_doubt(1), in_doubt(2));
    let entry = read(ReadKind::Data, "/q/entries/entry".into(), false);
    assert_eq!(done(&mut winner, Ok(claim.clone())).requests, [entry]);
    let list = read(ReadKind::Children, "/q/entries".into(), true);
    assert_eq!(done(&mut loser, Ok(claim)).requests, [list]);
}

#[test]
fn a_repeated_give_back_spares_the_next_consumers_claim() {
    for (czxid, requests) in [(7, vec![delete("/q/taken/entry".into())]), (8, vec![])] {
        let (mut consumer, claim) = in_doubt(1);
        consumer.give_back(&mut Out::default());
        done(&mut consumer, Ok(claim));
        let next = done(&mut consumer, Err(Error::OutcomeUnknown));
        assert!(matches!(next.requests[..], [Request::Read(_)]));
        let next = done(&mut consumer, Ok(Response::Stat(stat(czxid))));
        assert_eq!(next.requests, requests);
    }
}
