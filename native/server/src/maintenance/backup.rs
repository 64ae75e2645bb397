//! Backups that a server makes on a schedule. The node's thread only takes a copy-on-write view of
//! the state; another thread encodes, writes, verifies and deletes.

mod archive;
pub mod file;

use core::time::Duration;
use std::io;
use std::path::{Path, PathBuf, absolute};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use humantime::{format_duration, format_rfc3339_seconds};
use tokio::task::spawn_local;
use tokio::time::sleep;

use self::archive::Archive;
use crate::driver::NodeHandle;
use crate::maintenance::memory::TreeCopy;
use crate::os::background;
use crate::storage::identity::RandomId;

/// How often the server checks whether a backup is due. This is also the shortest interval.
const TICK: Duration = Duration::from_secs(1);
const LONGEST_INTERVAL: Duration = Duration::from_secs(366 * 24 * 60 * 60);
/// The longest pause after a failure.
const RETRY: Duration = Duration::from_secs(60);

/// Absent on a server without a schedule.
static PROGRESS: Mutex<Option<Progress>> = Mutex::new(None);

/// The settings of scheduled backups.
#[derive(Clone, Default, Debug)]
pub(crate) struct Schedule {
    /// Without it, no backups are made.
    pub(crate) directory: Option<PathBuf>,
    interval: Duration,
    pub(crate) keep: usize,
}

impl Schedule {
    pub(crate) fn set_interval(&mut self, text: &str) -> Result<(), String> {
        let interval = humantime::parse_duration(text).ok();
        let interval = interval.filter(|interval| (TICK..=LONGEST_INTERVAL).contains(interval));
        self.interval = interval.ok_or_else(|| {
            format!("{text} is not a duration from 1s to 366d, such as 30m or 6h")
        })?;
        Ok(())
    }

    /// Why the schedule conflicts with this data directory, if it does.
    pub(crate) fn conflict(&self, data: &Path) -> Option<String> {
        let directory = absolute(self.directory.as_ref()?).ok()?;
        let why =
            "--backup-dir must be outside --data, which must contain only the member's own files";
        let is_inside = directory.starts_with(absolute(data).ok()?);
        is_inside.then(|| why.to_owned())
    }
}

/// The status of the scheduled backups.
#[derive(Clone)]
pub(crate) struct Progress {
    pub(crate) interval: Duration,
    pub(crate) failures: u64,
    started: SystemTime,
    last_good: Option<SystemTime>,
    /// Why the latest attempt failed, if it did.
    error: Option<String>,
}

impl Progress {
    /// The age of the last good backup. One that is dated in the future does not count.
    pub(crate) fn age(&self, now: SystemTime) -> Option<Duration> {
        now.duration_since(self.last_good?).ok()
    }

    fn warning(&self, now: SystemTime) -> Option<String> {
        let waited = self.age(now).or(now.duration_since(self.started).ok());
        let problem = match &self.error {
            Some(error) => format!("the scheduled backup failed ({error})"),
            None if waited? <= 2 * self.interval => return None,
            None => format!(
                "the backup scheduled every {} is overdue",
                format_duration(self.interval)
            ),
        };
        Some(match self.last_good.map(format_rfc3339_seconds) {
            Some(time) => format!("{problem}; the last successful backup is from {time}"),
            None => format!("{problem}; no backup has succeeded yet"),
        })
    }
}

fn lock() -> MutexGuard<'static, Option<Progress>> {
    PROGRESS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn update(change: impl FnOnce(&mut Progress)) {
    lock().as_mut().map(change);
}

/// `None` on a server without a schedule.
pub(crate) fn progress() -> Option<Progress> {
    lock().clone()
}

/// A warning if the latest scheduled backup failed, or the last good one is older than two
/// intervals.
pub(crate) fn warning() -> Option<String> {
    progress()?.warning(SystemTime::now())
}

/// Starts making backups of this member, if the schedule names a directory.
pub(crate) fn start(schedule: &Schedule, cluster: &RandomId, node: &NodeHandle) {
    let Some(directory) = &schedule.directory else {
        return;
    };
    *lock() = Some(Progress {
        interval: schedule.interval,
        failures: 0,
        started: SystemTime::now(),
        last_good: None,
        error: None,
    });
    let member = node.with_view(|view| view.id());
    let archive = Archive::new(directory, &cluster.to_string(), member, schedule.keep);
    spawn_local(run(archive, schedule.interval, node.clone()));
}

async fn run(archive: Archive, interval: Duration, node: NodeHandle) {
    let earlier = archive.clone();
    // If the directory cannot be read, the first backup says so.
    let last_good = in_background(move || earlier.last_good(SystemTime::now())).await;
    update(|progress| progress.last_good = last_good.unwrap_or_default());
    loop {
        sleep(TICK).await;
        let now = SystemTime::now();
        let age = progress().and_then(|progress| progress.age(now));
        // A member that is cut off or catching up would pass off old data as a fresh backup.
        if age.is_some_and(|age| age < interval) || node.with_view(|view| view.outage().is_some()) {
            continue;
        }
        let (meta, machine) = node.with_view(|view| view.frozen());
        let archive = archive.clone();
        let save = move || {
            let _copy = TreeCopy::begin();
            archive.add(now, file::encode(&meta, &machine))
        };
        match in_background(save).await {
            Ok(path) => {
                tracing::info!("saved the backup {}", path.display());
                update(|progress| (progress.last_good, progress.error) = (Some(now), None));
            }
            Err(error) => {
                update(|progress| {
                    progress.failures += 1;
                    progress.error = Some(error.to_string());
                });
                tracing::error!("{}", warning().unwrap_or_default());
                sleep(interval.min(RETRY)).await;
            }
        }
    }
}

async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    background::run_at_low_priority("backup", work).await?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_overdue_after_two_intervals() {
        let at = |seconds| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        let mut progress = Progress {
            interval: Duration::from_secs(60),
            failures: 0,
            started: at(1_000),
            last_good: None,
            error: None,
        };
        assert_eq!(progress.warning(at(1_120)), None);
        assert!(
            progress
                .warning(at(1_121))
                .unwrap()
                .ends_with("no backup has succeeded yet")
        );
        progress.last_good = Some(at(900));
        assert_eq!(progress.warning(at(1_020)), None);
        assert_eq!(
            progress.warning(at(1_021)).unwrap(),
            "the backup scheduled every 1m is overdue; the last successful backup is from 1970-01-01T00:15:00Z"
        );
        progress.error = Some("no room".into());
        assert!(
            progress
                .warning(at(901))
                .unwrap()
                .contains("failed (no room)")
        );
    }

    #[test]
    fn schedules_that_cannot_work_are_refused() {
        let mut schedule = Schedule::default();
        for wrong in ["", "6", "0s", "500ms", "2y"] {
            assert!(schedule.set_interval(wrong).is_err(), "{wrong}");
        }
        schedule.directory = Some("./data/backups".into());
        assert!(schedule.conflict(Path::new("data")).is_some());
        assert!(schedule.conflict(Path::new("dat")).is_none());
    }
}
