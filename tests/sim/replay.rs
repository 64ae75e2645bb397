//! Determinism: the same seed gives the same run, a clone continues like its original, and a
//! recorded trace gives the same digests again, for all nodes and for a single one, also through
//! its file format.

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::base::time::Span;
use otterkeeper_core::sim::swarm::{Profile, SeedOptions, plan_seed, simulate_seed};
use otterkeeper_core::sim::{Sim, digest_of_seed};
use otterkeeper_node::node::NodeInput;
use otterkeeper_node::trace::wire::{decode_calls, encode_calls};
use otterkeeper_node::trace::{Divergence, TraceStep, replay_calls};

#[test]
fn two_runs_of_a_seed_are_equal() {
    for seed in 1..=6 {
        let digest = digest_of_seed(seed, 4_000);
        assert_eq!(digest, digest_of_seed(seed, 4_000), "seed {seed}");
        assert_ne!(digest, digest_of_seed(seed + 100, 4_000), "seed {seed}");
    }
}

#[test]
fn a_clone_goes_on_like_its_original() {
    let options = SeedOptions {
        profile: Profile::Storm,
        ..SeedOptions::default()
    };
    let (config, _) = plan_seed(3, &options);
    let mut sim = Sim::launch(config, 3);
    for _ in 0..20 {
        sim.run_until(sim.now() + Span::from_ms(60_000), 300);
        let mut clone = sim.clone();
        clone.run_until(clone.now() + Span::from_ms(60_000), 500);
        let mut other = sim.clone();
        other.run_until(other.now() + Span::from_ms(60_000), 500);
        assert_eq!(clone.digest(), other.digest());
    }
}

#[test]
fn a_trace_replays_to_equal_digests() {
    let options = SeedOptions {
        profile: Profile::Storm,
        record: true,
        events: 4_000,
        time: Span::from_ms(1_000),
        ..SeedOptions::default()
    };
    let trace = simulate_seed(11, &options).trace.expect("it was asked for");
    let bytes = encode_calls(&trace);
    let mut read = decode_calls(&bytes).expect("it was just written");
    assert_eq!(read, trace);
    let all = replay_calls(&read, None).expect("the same calls give the same digests");
    assert!(
        30 <= all.digests,
        "{} digests in {} calls",
        all.digests,
        all.calls
    );
    for (node, digest) in &all.nodes {
        let one = replay_calls(&read, Some(*node)).expect("one node's calls replay alone");
        assert_eq!(one.nodes.get(node), Some(digest));
    }

    // A changed trace is noticed.
    let is_message = |input: &NodeInput| matches!(input, NodeInput::Peer { .. });
    let checked = read.steps.iter_mut().find_map(|step| match step {
        TraceStep::Call {
            node: NodeId(1),
            inputs,
            digest: Some(_),
            ..
        } if inputs.iter().any(is_message) => Some(inputs),
        _ => None,
    });
    checked.expect("node 1 got a message").clear();
    assert!(matches!(
        replay_calls(&read, Some(NodeId(1))),
        Err(Divergence::Digest { .. })
    ));
    for cut in [0, 1, bytes.len() / 2, bytes.len() - 1] {
        assert!(decode_calls(&bytes[..cut]).is_err());
    }
}
