//! The clock that a node is driven by.

use otterkeeper_client::steady_time;
use otterkeeper_node::base::time::Time;

/// How often the system's date is read, in microseconds.
const READ_EVERY: u64 = 1_000_000;

/// By how much the clock may run faster or slower to follow the date, per mille.
const PACE: u32 = 100;

/// From this difference on, in microseconds, the operator is told that the date has changed.
const FAR: i64 = 10_000_000;

/// The system's date, advanced by a monotonic clock that neither jumps nor stops while the machine
/// sleeps. If the date is set while the process runs, this clock follows slowly and never goes
/// back, so that the change expires no session, starts no election, and removes no znode early.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    /// The monotonic clock when the date was read last.
    steady: u64,
    /// This clock at that moment.
    time: u64,
    /// How much this clock gains until the next reading; negative if it is ahead of the date.
    gain: i64,
    pace: u32,
    /// Whether the date is far from this clock.
    is_far: bool,
}

impl Clock {
    /// A clock that starts with the system's date.
    #[must_use]
    pub fn start() -> Self {
        Self::starting(steady_time(), date())
    }

    /// Limits the clock's adjustment rate, so that two members stay within `drift_per_mille` of
    /// each other.
    pub(crate) fn keep_within(&mut self, drift_per_mille: u32) {
        // Half of the allowed drift is left for the monotonic clocks themselves.
        self.pace = self.pace.min(drift_per_mille / 4);
    }

    /// The present time.
    #[must_use]
    pub fn now(&self) -> Time {
        self.at(steady_time())
    }

    /// Compares the clock with the system's date now and then. If the date has jumped far, returns
    /// by how many microseconds it is ahead.
    pub(crate) fn follow(&mut self) -> Option<i64> {
        let steady = steady_time();
        if steady.saturating_sub(self.steady) < READ_EVERY {
            None
        } else {
            self.compare(steady, date())
        }
    }

    /// By how many microseconds the date is ahead, while it is far from this clock.
    pub(crate) fn step(&self) -> Option<i64> {
        self.is_far
            .then(|| date().cast_signed() - self.now().0.cast_signed())
    }

    const fn starting(steady: u64, date: u64) -> Self {
        Self {
            steady,
            time: date,
            gain: 0,
            pace: PACE,
            is_far: false,
        }
    }

    fn at(&self, steady: u64) -> Time {
        let passed = steady.saturating_sub(self.steady);
        // At most a tenth of 10^6 times 10^6.
        let gained = self.gain * passed.min(READ_EVERY).cast_signed() / READ_EVERY.cast_signed();
        Time((self.time + passed).saturating_add_signed(gained))
    }

    fn compare(&mut self, steady: u64, date: u64) -> Option<i64> {
        self.time = self.at(steady).0;
        self.steady = steady;
        let ahead = date.cast_signed().saturating_sub(self.time.cast_signed());
        let most = (READ_EVERY * u64::from(self.pace) / 1_000).cast_signed();
        self.gain = ahead.clamp(-most, most);
        let was_far = core::mem::replace(&mut self.is_far, FAR < ahead.saturating_abs());
        (self.is_far && !was_far).then_some(ahead)
    }
}

/// Microseconds since the Unix epoch, as the system has them.
fn date() -> u64 {
    let date = std::time::SystemTime::UNIX_EPOCH.elapsed();
    u64::try_from(date.unwrap_or_default().as_micros()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;
    const HOUR: i64 = 3_600 * SECOND.cast_signed();
    const NOON: u64 = 1_800_000_000 * SECOND;

    /// Lets `seconds` pass on a machine whose date is `ahead` of the true one. Checks that the
    /// clock never goes back and keeps its pace. Returns by how much it is ahead of the true date
    /// at the end, and how often it reported a change.
    fn run(clock: &mut Clock, from: u64, seconds: u64, ahead: i64) -> (i64, usize) {
        let (mut last, mut warnings) = (clock.at(from * SECOND), 0);
        for second in from + 1..=from + seconds {
            let steady = second * SECOND;
            let date = (NOON + steady).saturating_add_signed(ahead);
            warnings += usize::from(clock.compare(steady, date).is_some());
            let passed = clock
                .at(steady)
                .0
                .checked_sub(last.0)
                .expect("time goes on");
            assert!((900_000..=1_100_000).contains(&passed), "{passed}");
            last = clock.at(steady);
        }
        let truth = NOON + (from + seconds) * SECOND;
        (last.0.cast_signed() - truth.cast_signed(), warnings)
    }

    #[test]
    fn a_date_that_is_put_right_is_followed() {
        for wrong in [-HOUR, HOUR] {
            let mut clock = Clock::starting(0, NOON.saturating_add_signed(wrong));
            assert_eq!(run(&mut clock, 0, 10, wrong), (wrong, 0));
            let (ahead, warnings) = run(&mut clock, 10, 3_600, 0);
            assert_eq!((ahead.abs(), warnings), (HOUR - HOUR / 10 + 100_000, 1));
            assert_eq!(run(&mut clock, 3_610, 10 * 3_600, 0), (0, 0));
        }
    }

    #[test]
    fn a_date_that_is_wrong_for_a_minute_changes_little() {
        let mut clock = Clock::starting(0, NOON);
        let (ahead, warnings) = run(&mut clock, 0, 60, HOUR);
        assert_eq!((ahead, warnings), (5_900_000, 1));
        assert_eq!(run(&mut clock, 60, 70, 0), (0, 0));
    }

    #[test]
    fn clocks_stay_within_the_drift_that_leases_allow() {
        let mut clock = Clock::starting(0, NOON);
        clock.keep_within(20);
        run(&mut clock, 0, 101, HOUR);
        assert_eq!(clock.at(101 * SECOND).0, NOON + 101 * SECOND + 500_000);
    }

    #[test]
    fn a_machine_that_slept_has_the_right_time_at_once() {
        let mut clock = Clock::starting(0, NOON);
        clock.compare(SECOND, NOON + SECOND + 50);
        let later = 3_600 * SECOND;
        assert_eq!(clock.at(later).0, NOON + later + 50);
    }
}
