//! How busy the one thread is that serves all clients. On a machine with many cores, a full member
//! otherwise looks idle.

use core::time::Duration;
use std::collections::VecDeque;
use std::time::Instant;

use nix::time::{ClockId, clock_gettime};

/// The samples, one a second, over which the load is averaged.
const SAMPLES: usize = 30;
/// The alert and the dashboard have the same threshold.
const BUSY_SHARE: f64 = 0.8;

/// The CPU time of the calling thread.
pub(crate) fn cpu_time() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map_or(Duration::ZERO, Duration::from)
}

/// The thread's CPU time at recent moments.
#[derive(Default)]
pub(crate) struct ThreadLoad(VecDeque<(Instant, Duration)>);

impl ThreadLoad {
    pub(crate) fn sample(&mut self, now: Instant, cpu_time: Duration) {
        if self.0.len() > SAMPLES {
            self.0.pop_front();
        }
        self.0.push_back((now, cpu_time));
    }

    pub(crate) fn warning(&self) -> Option<String> {
        let ((began, before), (ended, after)) = (self.0.front()?, self.0.get(SAMPLES)?);
        let period = *ended - *began;
        let share = after.saturating_sub(*before).div_duration_f64(period);
        (share > BUSY_SHARE).then(|| {
            format!(
                "the thread that serves its clients was {:.0} % busy in the last {} s, and more \
                 cores will not help: see `otterkeeper cluster top`, rebalance the clients, or add \
                 learners for reads",
                100.0 * share,
                period.as_secs()
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The warning after runs of seconds with this many milliseconds of CPU time each.
    fn after(runs: &[(usize, u64)]) -> Option<String> {
        let (mut load, mut now, mut used) = (ThreadLoad::default(), Instant::now(), Duration::ZERO);
        for ms in runs.iter().flat_map(|(count, ms)| vec![*ms; *count]) {
            (now, used) = (
                now + Duration::from_secs(1),
                used + Duration::from_millis(ms),
            );
            load.sample(now, used);
        }
        load.warning()
    }

    #[test]
    fn only_a_lasting_load_is_reported() {
        assert_eq!(after(&[(20, 1_000)]), None);
        assert_eq!(after(&[(100, 0), (20, 1_000)]), None);
        assert_eq!(after(&[(100, 790)]), None);
        let warning = after(&[(100, 0), (30, 900)]).unwrap();
        assert!(warning.contains("90 % busy in the last 30 s"), "{warning}");
        assert_eq!(after(&[(100, 900), (5, 0)]), None);
    }
}
