//! Batches in front of a disk that syncs one write after the other, under clients of several kinds.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::*;
use crate::base::rng::Rng;

const LIMIT: Span = Span::from_ms(2);
const OFF: Span = Span(0);
const SYNC_US: u64 = 400;
const RUN_US: u64 = 10_000_000;

#[derive(Default, Debug)]
struct Outcome {
    writes: u64,
    syncs: u64,
    /// Writes that were not sent in the step in which they arrived.
    delayed: u64,
}

/// Runs writes that come at these times. `again` says how long after a reply its client writes
/// again.
fn run(
    limit: Span,
    first: impl Iterator<Item = u64>,
    mut again: impl FnMut() -> Option<u64>,
) -> Outcome {
    let mut coming: VecDeque<u64> = first.collect();
    let (mut batch, mut outcome, mut waiting) = (Batch::new(), Outcome::default(), Vec::new());
    let (mut queued, mut syncing, mut synced) = (0, 0, RUN_US);
    loop {
        let next = coming.front().copied().unwrap_or(RUN_US);
        let now = next.min(synced).min(batch.due().0);
        if RUN_US <= now {
            return outcome;
        }
        if synced == now {
            coming.extend((0..syncing).filter_map(|_| Some(now + again()?)));
            coming.make_contiguous().sort_unstable();
            outcome.writes += syncing;
            (syncing, synced) = (0, RUN_US);
        }
        waiting.extend(coming.pop_front_if(|at| *at == now));
        assert!(waiting.iter().all(|came| now <= came + limit.0));
        let load = Load {
            waiting: waiting.len() as u64,
            under_way: queued + syncing,
        };
        if batch.leaves(load, limit, Time(now)) {
            queued += load.waiting;
            outcome.delayed += waiting.drain(..).filter(|came| *came < now).count() as u64;
        }
        assert!(now < batch.due().0, "the node would never sleep");
        if syncing == 0 && 0 < queued {
            (syncing, queued, synced) = (queued, 0, now + SYNC_US);
            outcome.syncs += 1;
        }
    }
}

/// Runs clients that each write again at most `pause_us` after a reply.
fn in_turn(clients: u64, pause_us: u64, limit: Span) -> Outcome {
    let mut rng = Rng::new(1);
    let first = (0..clients).map(|client| client * 50);
    run(limit, first, || Some(rng.between(1, pause_us)))
}

#[test]
fn clients_that_write_again_at_once_share_a_sync() {
    let (with, without) = (in_turn(16, 100, LIMIT), in_turn(16, 100, OFF));
    assert!(15 * with.syncs < with.writes, "{with:?}");
    assert!(3 * without.writes < 2 * with.writes, "{with:?} {without:?}");
}

#[test]
fn few_clients_never_wait() {
    for clients in 1..FEW {
        assert_eq!(in_turn(clients, 100, LIMIT).delayed, 0);
    }
}

#[test]
fn slower_clients_lose_little() {
    for clients in [4, 8, 16, 100] {
        for pause_us in [300, 500, 700, 1_000, 1_500, 3_000, 20_000] {
            let [with, without] =
                [LIMIT, OFF].map(|limit| in_turn(clients, pause_us, limit).writes);
            assert!(
                95 * without < 100 * with,
                "{clients} {pause_us}: {with} {without}"
            );
        }
    }
}

#[test]
fn clients_that_wait_for_no_reply_are_rarely_delayed() {
    for apart_us in [50, 200, 500, 2_000] {
        let mut rng = Rng::new(2);
        let mut times: Vec<u64> = (0..20_000).map(|_| rng.below(20_000 * apart_us)).collect();
        times.sort_unstable();
        let outcome = run(LIMIT, times.into_iter(), || None);
        assert!(
            20 * outcome.delayed < outcome.writes,
            "{apart_us}: {outcome:?}"
        );
    }
}

#[test]
fn a_write_long_after_a_burst_does_not_wait() {
    let mut batch = Batch::new();
    let mut leaves = |waiting, now| {
        let under_way = 0;
        batch.leaves(Load { waiting, under_way }, LIMIT, Time(now))
    };
    assert!(leaves(16, 1_000));
    assert!(!leaves(0, 1_400));
    assert!(leaves(1, 10_000));
}
