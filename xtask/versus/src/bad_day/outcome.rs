//! The result of one row for one system.

use core::fmt;

use crate::observe::Results;

/// What happened to the lock's holder, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Lock {
    Held,
    Suspended,
    Lost,
}

impl Lock {
    fn name(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Suspended => "suspended",
            Self::Lost => "lost",
        }
    }
}

/// The time of a recovery that did not end within its limit.
pub(super) const NEVER: f64 = f64::INFINITY;

pub(super) struct Outcome {
    pub(super) disconnects: usize,
    pub(super) expired: usize,
    pub(super) elections: usize,
    pub(super) longest_write_ms: usize,
    pub(super) lock: Lock,
    /// What only this row measures.
    pub(super) measurements: Results,
    /// What shows that the trouble took effect.
    pub(super) evidence: String,
}

impl Outcome {
    pub(super) fn is_worse_than(&self, other: &Self) -> bool {
        self.disconnects > other.disconnects
            || self.expired > other.expired
            || (other.has_recovered() && !self.has_recovered())
    }

    fn has_recovered(&self) -> bool {
        self.measurements.iter().all(|(_, value)| *value != NEVER)
    }

    pub(super) fn cells(&self) -> [String; 5] {
        let numbers = [
            self.disconnects,
            self.expired,
            self.elections,
            self.longest_write_ms,
        ];
        let [disconnects, expired, elections, write] = numbers.map(with_commas);
        [
            disconnects,
            expired,
            elections,
            write,
            self.lock.name().to_owned(),
        ]
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [disconnects, expired, elections, write, lock] = self.cells();
        write!(
            formatter,
            "{disconnects} disconnects, {expired} expired, {elections} elections, \
             longest write {write} ms, lock {lock} ({})",
            self.evidence
        )?;
        let mut measurements = self.measurements.iter();
        measurements.try_for_each(|(label, value)| write!(formatter, "; {label}: {}", cell(*value)))
    }
}

/// A measurement, with a decimal only if it is small and not whole.
pub(super) fn cell(value: f64) -> String {
    if value == NEVER {
        "never".to_owned()
    } else if value < 100.0 && value.fract() != 0.0 {
        format!("{value:.1}")
    } else {
        with_commas(value.round() as usize)
    }
}

fn with_commas(number: usize) -> String {
    if number < 1_000 {
        return number.to_string();
    }
    format!("{},{:03}", with_commas(number / 1_000), number % 1_000)
}
