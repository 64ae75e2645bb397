//! The clock of each operating system. The server uses the same one.

use core::time::Duration;

/// Microseconds of a monotonic clock that keeps running while the machine sleeps.
#[must_use]
pub fn steady_time() -> u64 {
    let time = now();
    time.as_secs() * 1_000_000 + u64::from(time.subsec_micros())
}

#[cfg(unix)]
fn now() -> Duration {
    use nix::time::ClockId;

    // `CLOCK_MONOTONIC` of Linux stops during sleep.
    #[cfg(target_os = "linux")]
    const CLOCK: ClockId = ClockId::CLOCK_BOOTTIME;
    #[cfg(not(target_os = "linux"))]
    const CLOCK: ClockId = ClockId::CLOCK_MONOTONIC;
    // The call cannot fail: Linux has had this clock since 2.6.39.
    CLOCK.now().map(Duration::from).unwrap_or_default()
}

/// On Windows, `Instant` reads the performance counter, which includes sleep.
#[cfg(not(unix))]
fn now() -> Duration {
    use std::sync::LazyLock;
    use std::time::Instant;

    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed()
}
