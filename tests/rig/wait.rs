//! Waiting for a condition by polling it.

use core::fmt::Debug;
use core::time::Duration;
use std::time::Instant;

/// How long anything may take on a loaded machine.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between two polls is a tenth of the time waited so far, within these bounds.
const PAUSES: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(250));

/// Polls `look` until its result satisfies `holds`, and returns that result.
///
/// # Panics
/// After [`WAIT_TIMEOUT`], with `what` and the last result.
#[track_caller]
pub fn wait_until<T: Debug>(
    what: &str,
    mut look: impl FnMut() -> T,
    holds: impl Fn(&T) -> bool,
) -> T {
    let started = Instant::now();
    loop {
        let seen = look();
        if holds(&seen) {
            return seen;
        }
        std::thread::sleep(pause(started.elapsed(), what, &seen));
    }
}

/// Like [`wait_until`], but the time starts again whenever the result changes.
///
/// # Panics
/// If it stays the same for [`WAIT_TIMEOUT`], or does not satisfy `holds` after four times that.
#[track_caller]
pub fn wait_while_changing<T: Debug + PartialEq>(
    what: &str,
    mut look: impl FnMut() -> T,
    holds: impl Fn(&T) -> bool,
) -> T {
    let started = Instant::now();
    let (mut seen, mut changed) = (look(), started);
    while !holds(&seen) {
        let waited = changed.elapsed().max(started.elapsed() / 4);
        std::thread::sleep(pause(waited, what, &seen));
        let next = look();
        if next != seen {
            (seen, changed) = (next, Instant::now());
        }
    }
    seen
}

/// The pause before the next poll; panics when the time is up.
#[track_caller]
pub fn pause(waited: Duration, what: &str, seen: &dyn Debug) -> Duration {
    assert!(
        waited < WAIT_TIMEOUT,
        "timed out after {WAIT_TIMEOUT:?} waiting until {what}; last saw {seen:?}"
    );
    (waited / 10).clamp(PAUSES.0, PAUSES.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_returns_the_first_result_that_holds() {
        let mut numbers = 1..;
        let seen = wait_until("it is three", || numbers.next(), |seen| *seen >= Some(3));
        assert_eq!(seen, Some(3));
    }

    #[test]
    #[should_panic = "waiting until a member leads; last saw [\"follower\"]"]
    fn a_timeout_says_what_it_waited_for_and_what_it_saw() {
        pause(WAIT_TIMEOUT, "a member leads", &["follower"]);
    }
}
