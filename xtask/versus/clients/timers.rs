//! When Java's client connects, pings and gives up.

use core::time::Duration;
use std::time::Instant;

pub(crate) const SESSION_TIMEOUT: Duration = Duration::from_secs(30);
const PING_INTERVAL: Duration = Duration::from_secs(SESSION_TIMEOUT.as_secs() / 3);
const SILENCE_LIMIT: Duration = PING_INTERVAL.saturating_mul(2);
/// After four thirds of the timeout without a connection, the client declares its session expired.
const EXPIRY: Duration = PING_INTERVAL.saturating_mul(4);
/// The longest random pause before an attempt, and the extra pause after trying every server.
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Connect,
    Ping,
    GiveUp,
    Expire,
}

#[derive(Clone, Copy)]
enum Phase {
    Pausing { until: Instant },
    Connecting { until: Instant },
    Connected { ping_at: Instant },
}

pub(crate) struct Timers {
    phase: Phase,
    /// When the last complete frame arrived; `None` until there is a session.
    heard_at: Option<Instant>,
    /// Connections and attempts that have ended since the last successful one began.
    failures: usize,
}

impl Timers {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            phase: Phase::Pausing { until: now },
            heard_at: None,
            failures: 0,
        }
    }

    pub(crate) fn is_connected(&self) -> bool {
        matches!(self.phase, Phase::Connected { .. })
    }

    /// What the client does next unless something arrives, and when.
    pub(crate) fn next(&self) -> (Instant, Action) {
        let (planned, limit, at_limit) = match self.phase {
            Phase::Pausing { until } => ((until, Action::Connect), EXPIRY, Action::Expire),
            Phase::Connecting { until } => ((until, Action::GiveUp), EXPIRY, Action::Expire),
            Phase::Connected { ping_at } => {
                ((ping_at, Action::Ping), SILENCE_LIMIT, Action::GiveUp)
            }
        };
        match self.heard_at {
            Some(heard_at) if heard_at + limit <= planned.0 => (heard_at + limit, at_limit),
            _ => planned,
        }
    }

    pub(crate) fn connecting(&mut self, now: Instant, servers: usize) {
        let until = now + SESSION_TIMEOUT / servers as u32;
        self.phase = Phase::Connecting { until };
    }

    pub(crate) fn connected(&mut self, now: Instant) {
        let ping_at = now + PING_INTERVAL;
        self.phase = Phase::Connected { ping_at };
        self.failures = 0;
        self.heard(now);
    }

    pub(crate) fn heard(&mut self, now: Instant) {
        self.heard_at = Some(now);
    }

    pub(crate) fn sent(&mut self, now: Instant) {
        self.ping_after(now, 1.0);
    }

    /// Sets the next ping after this share of the usual interval.
    pub(crate) fn ping_after(&mut self, now: Instant, share: f64) {
        if let Phase::Connected { ping_at } = &mut self.phase {
            *ping_at = now + PING_INTERVAL.mul_f64(share);
        }
    }

    /// Starts the pause after a connection or an attempt has ended. `random` is between 0 and 1.
    pub(crate) fn closed(&mut self, now: Instant, servers: usize, random: f64) {
        self.failures += 1;
        let mut until = now + PAUSE.mul_f64(random);
        if self.failures.is_multiple_of(servers) {
            until += PAUSE;
        }
        self.phase = Phase::Pausing { until };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connected() -> (Timers, impl Fn(f64) -> Instant) {
        let start = Instant::now();
        let mut timers = Timers::new(start);
        timers.connected(start);
        (timers, move |seconds| {
            start + Duration::from_secs_f64(seconds)
        })
    }

    #[test]
    fn a_client_pings_after_a_third_and_gives_up_after_two_thirds_of_silence() {
        let (mut timers, at) = connected();
        timers.sent(at(4.0));
        assert_eq!(timers.next(), (at(14.0), Action::Ping));
        timers.sent(at(14.0));
        assert_eq!(timers.next(), (at(20.0), Action::GiveUp));
        timers.heard(at(15.0));
        assert_eq!(timers.next(), (at(24.0), Action::Ping));
    }

    #[test]
    fn a_client_pauses_a_second_longer_after_trying_every_server() {
        let (mut timers, at) = connected();
        for (now, next) in [(1.0, 1.5), (2.0, 2.5), (3.0, 4.5), (5.0, 5.5)] {
            timers.closed(at(now), 3, 0.5);
            assert_eq!(timers.next(), (at(next), Action::Connect));
        }
    }

    #[test]
    fn attempts_time_out_until_the_session_expires() {
        let (mut timers, at) = connected();
        timers.connecting(at(21.0), 3);
        assert_eq!(timers.next(), (at(31.0), Action::GiveUp));
        timers.connecting(at(32.0), 3);
        assert_eq!(timers.next(), (at(40.0), Action::Expire));
    }
}
