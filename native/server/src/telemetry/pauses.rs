//! Measures for how long this process is kept from running, as by a CPU limit, swapping or SIGSTOP.
//! A thread of its own does that, because the node's thread is also late when it is merely busy.

use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::time::Instant;
use std::{io, thread};

/// Half of the usual period of a container's CPU limit, so that the sleeps cannot synchronise with
/// it.
const NAP: Duration = Duration::from_millis(50);
/// A busy machine may wake a thread this late without harm.
const NOISE: Duration = Duration::from_millis(20);

static PAUSED_US: AtomicU64 = AtomicU64::new(0);

/// Starts to measure, for as long as the process runs.
pub(crate) fn start() -> io::Result<()> {
    let measure = || {
        let mut awake = Instant::now();
        loop {
            thread::sleep(NAP);
            let before = core::mem::replace(&mut awake, Instant::now());
            let late = (awake - before).saturating_sub(NAP);
            if late > NOISE {
                PAUSED_US.fetch_add(late.as_micros() as u64, Ordering::Relaxed);
            }
        }
    };
    thread::Builder::new()
        .name("pauses".into())
        .spawn(measure)
        .map(drop)
}

/// The sum of the pauses so far. Pauses that fall within a sleep are not counted.
pub(crate) fn total() -> Duration {
    Duration::from_micros(PAUSED_US.load(Ordering::Relaxed))
}
