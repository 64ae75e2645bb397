//! The core as bare wasm for `tests/sim/wasm.rs`: digests of runs and of a replayed trace, for a
//! host that passes nothing but numbers. It is a package of its own, so that the other tests'
//! dependencies stay out of wasm.

use core::cell::RefCell;

use otterkeeper_sim::sim::digest_of_seed;
use otterkeeper_sim::trace::replay_calls;
use otterkeeper_sim::trace::wire::decode_calls;

thread_local! {
    /// The bytes of the trace that have arrived so far.
    static TRACE: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// The digest of a simulated cluster after `events` events of the run `seed`.
#[unsafe(no_mangle)]
pub extern "C" fn seed(seed: u64, events: u64) -> u64 {
    digest_of_seed(seed, events)
}

/// Takes the next byte of a trace.
#[unsafe(no_mangle)]
pub extern "C" fn push(byte: u8) {
    TRACE.with_borrow_mut(|trace| trace.push(byte));
}

/// Replays the trace and forgets it. Returns the sum of the nodes' last digests, or 0 if the trace
/// is unreadable or a recorded digest differs.
#[unsafe(no_mangle)]
pub extern "C" fn replayed() -> u64 {
    let bytes = TRACE.take();
    let replayed = decode_calls(&bytes)
        .ok()
        .and_then(|trace| replay_calls(&trace, None).ok());
    replayed.map_or(0, |run| {
        run.nodes
            .values()
            .fold(0_u64, |sum, digest| sum.wrapping_add(*digest))
    })
}
