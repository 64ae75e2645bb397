//! Damage that a running member has found. Each finding reaches the log, the metrics and `doctor`
//! from here.

use core::time::Duration;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use strum::{IntoStaticStr, VariantArray};

/// For how long `doctor` mentions damage that has been repaired.
const REMEMBER_FOR: Duration = Duration::from_hours(24);

/// What is damaged. Its name is a label in the metrics.
#[derive(Clone, Copy, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Damage {
    Directory,
    Identity,
    Log,
    Mark,
    Snapshot,
    Memory,
    ReceivedSnapshot,
    SentSnapshot,
}

struct Finding {
    count: u64,
    message: String,
    repaired_at: Option<Instant>,
}

static FINDINGS: [Mutex<Finding>; Damage::ALL.len()] = [const {
    Mutex::new(Finding {
        count: 0,
        message: String::new(),
        repaired_at: None,
    })
}; _];

impl Finding {
    const fn is_open(&self) -> bool {
        self.count > 0 && self.repaired_at.is_none()
    }
}

impl Damage {
    pub(crate) const ALL: &[Self] = Self::VARIANTS;

    /// What to do while the damage lasts.
    const fn remedy(self) -> &'static str {
        match self {
            Self::Directory => {
                "this member acknowledges nothing, and loses its data when it stops. Put the \
                 directory back, or correct what keeps it from being reached. Only if it is lost, \
                 run `otterkeeper backup` and then replace the member"
            }
            Self::Identity | Self::Log | Self::Mark | Self::Snapshot => {
                "this member is replacing it from memory, so do not restart it. If this lasts, run \
                 `otterkeeper backup`, and check the disk and its free space"
            }
            Self::Memory => {
                "it serves no clients, and reloads its files if they are sound. Test the machine's \
                 memory"
            }
            Self::ReceivedSnapshot => {
                "check the sender with `otterkeeper doctor` before you replace anything"
            }
            Self::SentSnapshot => "this member is verifying its own state",
        }
    }

    fn finding(self) -> MutexGuard<'static, Finding> {
        FINDINGS[self as usize]
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Raises the alarm, unless it is raised already.
    pub(crate) fn found(self, message: &str) {
        let mut finding = self.finding();
        if !finding.is_open() {
            tracing::error!("{message}: {}", self.remedy());
            *finding = Finding {
                count: finding.count + 1,
                message: message.into(),
                repaired_at: None,
            };
        }
    }

    /// Ends the alarm, if there is one.
    pub(crate) fn repaired(self) {
        let mut finding = self.finding();
        if finding.is_open() {
            tracing::info!("repaired: {}", finding.message);
            finding.repaired_at = Some(Instant::now());
        }
    }

    /// Remembers what this program found before it restarted itself.
    pub(crate) fn was_repaired(self, message: &str) {
        *self.finding() = Finding {
            count: 1,
            message: message.into(),
            repaired_at: Some(Instant::now()),
        };
    }

    pub(crate) fn finding_if_open(self) -> Option<String> {
        let finding = self.finding();
        finding.is_open().then(|| finding.message.clone())
    }

    /// Updates the alarm for a condition that is checked periodically.
    pub(crate) fn set(self, message: Option<String>) {
        match message {
            Some(message) => self.found(&message),
            None => self.repaired(),
        }
    }

    pub(crate) fn is_open(self) -> bool {
        self.finding().is_open()
    }

    /// Whether a file is damaged that only a new snapshot can replace.
    pub(crate) fn is_repairing() -> bool {
        Self::Log.is_open() || Self::Snapshot.is_open()
    }

    pub(crate) fn count(self) -> u64 {
        self.finding().count
    }

    pub(crate) fn warning(self) -> Option<String> {
        let finding = self.finding();
        let message = &finding.message;
        if finding.is_open() {
            return Some(format!("{message}: {}", self.remedy()));
        }
        let age = Duration::from_secs(finding.repaired_at?.elapsed().as_secs());
        (age < REMEMBER_FOR).then(|| {
            let age = humantime::format_duration(age);
            format!("repaired {age} ago: {message}. If this recurs, check the hardware")
        })
    }
}
