//! What only Linux has, with what other systems get in its place. The server uses the same clock.

use core::time::Duration;

use nix::time::ClockId;

/// `CLOCK_MONOTONIC` of Linux stops during sleep.
#[cfg(target_os = "linux")]
const CLOCK: ClockId = ClockId::CLOCK_BOOTTIME;
#[cfg(not(target_os = "linux"))]
const CLOCK: ClockId = ClockId::CLOCK_MONOTONIC;

/// Microseconds of a clock that never jumps and goes on while the machine sleeps.
#[must_use]
pub fn steady_time() -> u64 {
    // The call cannot fail: Linux has had this clock since 2.6.39.
    let time = CLOCK.now().map(Duration::from).unwrap_or_default();
    time.as_secs() * 1_000_000 + u64::from(time.subsec_micros())
}
