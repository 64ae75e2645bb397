//! An ordeal must not blame a cluster for a refusal that its limits allow.

use super::*;
use crate::config::Flaw;
use crate::request::Error;
use crate::sim::CallEnd;
use crate::sim::swarm::recover;

#[test]
fn a_throttled_lock_request_is_repeated() {
    let sees_refusal = |seed, planted| {
        // Two clients open at each member at once, and only one write may be pending there.
        let mut settings = SimSettings::as_shipped(3);
        (settings.node.pending_bytes, settings.planted) = (100, planted);
        let mut sim = Sim::launch(settings, seed);
        assert_eq!(recover(&mut sim), None);
        let mut ordeal = Ordeal {
            sim: &mut sim,
            gathered: &mut Gathered::default(),
            rng: Rng::new(seed),
            wanted: None,
            voters: Vec::new(),
            learners: Vec::new(),
            is_stranded: false,
        };
        let opened = ordeal.open_clients(NodeId(1), NodeId(2));
        assert!(opened.is_ok(), "{:?}", first_violation(&sim));
        let is_throttled = |end: &CallEnd| matches!(end, CallEnd::Returned { reply, .. } if reply.result == Err(Error::ThrottledOp));
        let mut calls = sim.history(OURS[0]);
        calls.any(|call| call.end.as_ref().is_some_and(is_throttled))
    };
    if cfg!(feature = "planted") {
        assert!((1..=6).any(|seed| sees_refusal(seed, Some(Flaw::ThrottlingEndsRecipe))));
    }
    assert!(!(1..=6).any(|seed| sees_refusal(seed, None)));
}
