//! Shares a budget of unanswered requests among the connections that pipeline deeply.
//!
//! Once the log is busy, admitting more requests only makes each step longer, and every other
//! client waits for those steps. The excess is better left in the sockets.

use alloc::rc::Rc;
use core::cell::Cell;
use core::time::Duration;

/// Any connection may have this many unanswered requests.
const MIN_DEPTH: u64 = 32;
/// Enough to keep nearby members with fast disks busy.
const MIN_BUDGET: u64 = 2_048;
/// Slower links and disks get enough requests in flight to sustain this rate.
const REQUESTS_PER_MS: u64 = 500;

/// The budget of one member.
#[derive(Default)]
pub(super) struct Pipelines {
    /// The number of connections that have reached [`MIN_DEPTH`].
    deep: Cell<u64>,
    /// The minimum, because an average includes queueing and would grow with the budget.
    fastest_write: Cell<Option<Duration>>,
}

impl Pipelines {
    pub(super) fn open(self: &Rc<Self>) -> Pipeline {
        Pipeline {
            all: Rc::clone(self),
            is_deep: Cell::new(false),
        }
    }

    /// Records how long a successful write took.
    pub(super) fn record_write(&self, latency: Duration) {
        let fastest = self.fastest_write.get().unwrap_or(latency);
        self.fastest_write.set(Some(fastest.min(latency)));
    }

    /// Starts over, because a new leader or new members may be farther away.
    pub(super) fn forget_latency(&self) {
        self.fastest_write.set(None);
    }

    fn budget(&self) -> u64 {
        let ms = self.fastest_write.get().unwrap_or_default().as_millis() as u64;
        (ms * REQUESTS_PER_MS).max(MIN_BUDGET)
    }
}

/// One connection's claim on the budget.
pub(super) struct Pipeline {
    all: Rc<Pipelines>,
    is_deep: Cell<bool>,
}

impl Pipeline {
    /// Records the connection's depth, and returns whether it may submit another request. If not,
    /// it still has replies coming, and should ask again after those.
    #[inline]
    pub(super) fn admits(&self, unanswered: u64) -> bool {
        let is_deep = unanswered >= MIN_DEPTH;
        if is_deep != self.is_deep.get() {
            self.set_deep(is_deep);
        }
        !is_deep || unanswered * self.all.deep.get() < self.all.budget()
    }

    fn set_deep(&self, is_deep: bool) {
        let others = self.all.deep.get() - u64::from(self.is_deep.replace(is_deep));
        self.all.deep.set(others + u64::from(is_deep));
    }
}

impl Drop for Pipeline {
    fn drop(&mut self) {
        self.set_deep(false);
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    fn fill(pipeline: &Pipeline) -> u64 {
        (0..1_000_000)
            .find(|bytes| !pipeline.admits(*bytes))
            .unwrap()
    }

    fn open_full(all: &Rc<Pipelines>, count: usize) -> Vec<Pipeline> {
        let pipelines = Vec::from_iter((0..count).map(|_| all.open()));
        for pipeline in &pipelines {
            fill(pipeline);
        }
        pipelines
    }

    #[test]
    fn deep_pipelines_get_equal_shares_down_to_a_minimum() {
        for (count, share) in [(1, 2_048), (16, 128), (500, 32)] {
            for pipeline in &open_full(&Rc::default(), count) {
                assert_eq!(fill(pipeline), share);
            }
        }
    }

    #[test]
    fn closed_and_drained_connections_give_up_their_shares() {
        let mut pipelines = open_full(&Rc::default(), 16);
        pipelines.truncate(8);
        assert_eq!(fill(&pipelines[0]), 256);
        assert!(pipelines[4..].iter().all(|pipeline| pipeline.admits(1)));
        assert_eq!(fill(&pipelines[0]), 512);
    }

    #[test]
    fn distance_raises_the_budget_but_queueing_does_not() {
        let all = Rc::<Pipelines>::default();
        for ms in [90, 2, 80] {
            all.record_write(Duration::from_millis(ms));
        }
        assert_eq!(fill(&all.open()), 2_048);
        all.forget_latency();
        all.record_write(Duration::from_millis(80));
        assert_eq!(fill(&all.open()), 40_000);
    }
}
