//! An ordeal must not blame a cluster for a refusal that its limits allow.

use super::*;
use crate::config::Flaw;
use crate::sim::swarm::recover;

#[test]
fn a_throttled_lock_request_is_repeated() {
    let failure = |seed, planted| {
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
        let (Ok(()) | Err(Over)) = ordeal.open_clients(NodeId(1), NodeId(2));
        first_violation(&sim)
    };
    assert_eq!((1..=6).find_map(|seed| failure(seed, None)), None);
    let flaw = Some(Flaw::ThrottlingEndsRecipe);
    assert!((1..=20).any(|seed| failure(seed, flaw).is_some()));
}
