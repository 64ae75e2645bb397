//! Remembers the slow syncs, pauses and late pings of the last minutes, as periods of trouble.

use core::time::Duration;
use std::time::Instant;

use otterkeeper_api::cluster::Trouble;
use otterkeeper_api::names::TroubleKind;

pub(crate) const SAMPLE_EVERY: Duration = Duration::from_secs(1);
/// The number of consecutive good samples that end a trouble.
const RECOVERY_SAMPLES: u32 = 15;
/// How long a trouble is kept after its last symptom.
const KEPT_FOR: Duration = Duration::from_secs(300);
/// A trouble is reported once it has this many bad samples, or one of this length.
const NOTABLE_SAMPLES: u64 = 4;
const NOTABLE_LENGTH: Duration = Duration::from_secs(1);

/// What is sampled: a kind of trouble and, for a link, the member at its other end.
pub(crate) type Subject = (TroubleKind, Option<u64>);

#[derive(Default)]
pub(crate) struct TroubleLog(Vec<Period>);

struct Period {
    subject: Subject,
    began: Instant,
    last_seen: Instant,
    bad_samples: u64,
    /// The number of good samples since the last bad one.
    good_samples: u32,
    total: Duration,
    worst: Duration,
}

/// The length from which a sample is bad. A lost packet costs TCP 200 ms.
const fn limit(kind: TroubleKind) -> Duration {
    Duration::from_millis(match kind {
        TroubleKind::LinkDelays => 150,
        _ => 250,
    })
}

impl TroubleLog {
    /// Adds a sample, which is `None` if there was nothing to measure. Returns the trouble that a
    /// bad one belongs to, if that is notable.
    pub(crate) fn sample(
        &mut self,
        subject: Subject,
        length: Option<Duration>,
        now: Instant,
    ) -> Option<Trouble> {
        self.0.retain(|period| {
            now - period.last_seen < KEPT_FOR && (period.is_ongoing() || period.is_notable())
        });
        let is_open = |period: &Period| period.subject == subject && period.is_ongoing();
        let Some(bad) = length.filter(|length| *length >= limit(subject.0)) else {
            let period = self.0.iter_mut().find(|period| is_open(period))?;
            // An idle disk counts as whatever its last sync has shown.
            period.good_samples += u32::from(length.is_some() || period.good_samples > 0);
            return None;
        };
        let position = self.0.iter().position(is_open).unwrap_or_else(|| {
            self.0.push(Period::new(subject, now, bad));
            self.0.len() - 1
        });
        let period = &mut self.0[position];
        period.last_seen = now;
        period.bad_samples += 1;
        period.good_samples = 0;
        period.total += bad;
        period.worst = period.worst.max(bad);
        period.is_notable().then(|| period.report(now))
    }

    /// The notable troubles, oldest first.
    pub(crate) fn recent(&self, now: Instant) -> Vec<Trouble> {
        let notable = self.0.iter().filter(|period| period.is_notable());
        notable.map(|period| period.report(now)).collect()
    }
}

impl Period {
    fn new(subject: Subject, now: Instant, first_sample: Duration) -> Self {
        let began = now.checked_sub(first_sample.max(SAMPLE_EVERY));
        Self {
            subject,
            began: began.unwrap_or(now),
            last_seen: now,
            bad_samples: 0,
            good_samples: 0,
            total: Duration::ZERO,
            worst: Duration::ZERO,
        }
    }

    const fn is_ongoing(&self) -> bool {
        self.good_samples < RECOVERY_SAMPLES
    }

    fn is_notable(&self) -> bool {
        self.bad_samples >= NOTABLE_SAMPLES || self.worst >= NOTABLE_LENGTH
    }

    fn report(&self, now: Instant) -> Trouble {
        let ms = |time: Duration| time.as_millis() as u64;
        Trouble {
            kind: self.subject.0,
            peer: self.subject.1,
            ongoing: self.is_ongoing(),
            age_ms: ms(now - self.last_seen),
            duration_ms: ms(self.last_seen - self.began),
            samples: self.bad_samples,
            total_ms: ms(self.total),
            worst_ms: ms(self.worst),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The troubles after runs of equal samples, each as whether it is ongoing, and its number of
    /// bad samples.
    fn after(runs: &[(usize, Option<u64>)]) -> Vec<(bool, u64)> {
        let (mut log, mut now) = (TroubleLog::default(), Instant::now());
        for ms in runs.iter().flat_map(|(count, ms)| vec![*ms; *count]) {
            now += SAMPLE_EVERY;
            log.sample(
                (TroubleKind::SlowSyncs, None),
                ms.map(Duration::from_millis),
                now,
            );
        }
        let troubles = log.recent(now).into_iter();
        troubles
            .map(|trouble| (trouble.ongoing, trouble.samples))
            .collect()
    }

    const FAST: Option<u64> = Some(249);
    const SLOW: Option<u64> = Some(400);
    const STALLED: Option<u64> = Some(3_000);

    #[test]
    fn rare_hiccups_are_no_trouble() {
        assert_eq!(after(&[(100, FAST)]), []);
        assert_eq!(after(&[(3, SLOW), (15, FAST), (3, SLOW)]), []);
        assert_eq!(after(&[(3, SLOW), (14, FAST), (1, SLOW)]), [(true, 4)]);
    }

    #[test]
    fn a_trouble_ends_and_is_forgotten_later() {
        assert_eq!(after(&[(1, STALLED), (14, FAST)]), [(true, 1)]);
        assert_eq!(
            after(&[(1, STALLED), (15, FAST), (1, STALLED)]),
            [(false, 1), (true, 1)]
        );
        assert_eq!(after(&[(1, STALLED), (300, FAST)]), []);
    }

    #[test]
    fn idleness_proves_no_recovery() {
        assert_eq!(after(&[(1, STALLED), (60, None)]), [(true, 1)]);
        assert_eq!(after(&[(1, STALLED), (1, FAST), (60, None)]), [(false, 1)]);
    }
}
