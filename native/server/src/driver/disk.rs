//! Two threads that write the log and the snapshots, so that votes and entries never wait for a
//! snapshot. Each thread takes everything that is queued, makes it durable with one sync, and
//! reports the highest number. An error is reported once and ends the thread, because a failed sync
//! must not be repeated. The exception is a snapshot that repairs a damaged file: it is discarded,
//! and begun anew later.

use core::panic::AssertUnwindSafe;
use core::time::Duration;
use std::io;
use std::panic::catch_unwind;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use otterkeeper_node::base::id::{LogId, SaveId, WriteId};
use otterkeeper_node::node::{Records, SavePart};
use tokio::sync::oneshot;

use crate::driver::{DiskStatus, Storage};
use crate::storage::files::{Files, is_full, lacks_descriptors};
use crate::storage::snapshots::Snapshots;
use crate::storage::wal::Wal;
use crate::storage::wal::repair::{Extent, abandon_segment, repair_spare_files};
use crate::telemetry::damage::Damage;
use crate::telemetry::durations::{LOG_WRITES, SNAPSHOTS};
use crate::telemetry::incidents::{Incident, note};

/// A write to the log that takes longer is logged and counted.
const SLOW_WRITE: Duration = Duration::from_secs(1);

/// The driver's handle to the two threads.
pub struct Disk {
    log: Arc<Queue<LogJob>>,
    parts: Arc<Queue<Job>>,
    /// Writes of the current step, which `flush` queues together.
    staged: Vec<LogJob>,
    threads: Vec<JoinHandle<()>>,
}

enum LogJob {
    Write(WriteId, Records),
    Inspect(oneshot::Sender<Extent>),
    Abandon(u64, oneshot::Sender<bool>),
}

/// The scrubber's access to the log. Its calls return `None` once the log has failed.
pub(crate) struct LogInspector(Arc<Queue<LogJob>>);

impl LogInspector {
    pub(crate) async fn extent(&self) -> Option<Extent> {
        let (sender, extent) = oneshot::channel();
        self.0.push([LogJob::Inspect(sender)]);
        extent.await.ok()
    }

    /// See [`abandon_segment`].
    pub(crate) async fn abandon(&self, generation: u64) -> Option<bool> {
        let (sender, is_gone) = oneshot::channel();
        self.0.push([LogJob::Abandon(generation, sender)]);
        is_gone.await.ok()
    }
}

/// A job of the snapshot thread.
enum Job {
    Save(SaveId, SavePart),
    /// The log durably refers to this snapshot, so older ones can be deleted.
    InForce(LogId),
}

impl Disk {
    pub(crate) fn inspector(&self) -> LogInspector {
        LogInspector(Arc::clone(&self.log))
    }

    /// Starts the threads.
    pub fn start<F: Files>(
        wal: Wal<F>,
        snapshots: Snapshots<F>,
        signals: &Arc<DiskStatus>,
    ) -> io::Result<Self> {
        let log = Arc::new(Queue::default());
        let parts = Arc::new(Queue::default());
        let threads = vec![
            {
                let (log, parts) = (Arc::clone(&log), Arc::clone(&parts));
                spawn("log", signals, move |signals| {
                    write_log(wal, &log, &parts, signals)
                })?
            },
            {
                let parts = Arc::clone(&parts);
                spawn("snapshots", signals, move |signals| {
                    write_snapshots(snapshots, &parts, signals)
                })?
            },
        ];
        Ok(Self {
            log,
            parts,
            staged: Vec::new(),
            threads,
        })
    }
}

impl Storage for Disk {
    fn write(&mut self, id: WriteId, records: Records) {
        self.staged.push(LogJob::Write(id, records));
    }

    fn save(&mut self, id: SaveId, part: SavePart) {
        self.parts.push([Job::Save(id, part)]);
    }

    fn flush(&mut self) {
        if !self.staged.is_empty() {
            self.log.push(self.staged.drain(..));
        }
    }
}

impl Drop for Disk {
    /// Waits until everything that is queued has been written.
    fn drop(&mut self) {
        self.log.close();
        self.parts.close();
        for thread in self.threads.drain(..) {
            // A thread that panicked has reported that itself.
            let _ = thread.join();
        }
    }
}

/// Starts a thread that reports its error or panic.
fn spawn(
    name: &'static str,
    signals: &Arc<DiskStatus>,
    work: impl FnOnce(&DiskStatus) -> io::Result<()> + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    let signals = Arc::clone(signals);
    thread::Builder::new().name(name.into()).spawn(move || {
        match catch_unwind(AssertUnwindSafe(|| work(&signals))) {
            Ok(Ok(())) => {}
            Ok(Err(error)) => signals.fail(message(name, &error)),
            Err(_) => signals.fail(format!(
                "the {name} thread panicked; this is a bug, please report it"
            )),
        }
    })
}

fn write_log<F: Files>(
    mut wal: Wal<F>,
    queue: &Queue<LogJob>,
    parts: &Queue<Job>,
    signals: &DiskStatus,
) -> io::Result<()> {
    let (mut jobs, mut batch) = (Vec::new(), Vec::new());
    while queue.take(&mut jobs) {
        for job in jobs.drain(..) {
            match job {
                LogJob::Write(id, records) => batch.push((id, records)),
                LogJob::Inspect(reply) => {
                    let _ = reply.send(inspect(&mut wal));
                }
                LogJob::Abandon(generation, reply) => {
                    let _ = reply.send(abandon_segment(&mut wal, generation)?);
                }
            }
        }
        let last = batch.last().map(|(id, _)| *id);
        let in_force = batch
            .iter()
            .rev()
            .find_map(|(_, records)| Some(records.snapshot.as_ref()?.last));
        let begun = Instant::now();
        wal.append(batch.drain(..).map(|(_, records)| records))?;
        if let Some(last) = last {
            let took = begun.elapsed();
            LOG_WRITES.add(took);
            note_slow_write(took);
            signals.written(last);
        }
        if let Some(in_force) = in_force {
            parts.push([Job::InForce(in_force)]);
        }
        wal.prepare(|work| {
            thread::spawn(work);
        });
    }
    wal.seal()
}

fn inspect<F: Files>(wal: &mut Wal<F>) -> Extent {
    if repair_spare_files(wal) {
        Damage::Mark.found("log/synced.mark cannot be read");
        Damage::Mark.repaired();
    }
    Extent::of(wal)
}

/// Followers and clients wait for each write, so a slow disk is what makes a server slow.
fn note_slow_write(took: Duration) {
    if SLOW_WRITE < took {
        note(Incident::SlowSync, || {
            format!("a write to the log took {took:.1?}: the disk is slow or busy")
        });
    }
}

fn write_snapshots<F: Files>(
    mut snapshots: Snapshots<F>,
    queue: &Queue<Job>,
    signals: &DiskStatus,
) -> io::Result<()> {
    let (mut batch, mut begun, mut is_discarding) = (Vec::new(), None, false);
    while queue.take(&mut batch) {
        let (mut last, mut is_whole) = (None, false);
        for job in batch.drain(..) {
            match job {
                Job::Save(id, part) => {
                    if part.number == 0 {
                        begun = Some(Instant::now());
                        is_discarding = false;
                    }
                    if !is_discarding && let Err(error) = snapshots.save(&part) {
                        tolerate_during_repair(error)?;
                        snapshots.discard();
                        is_discarding = true;
                    }
                    if is_discarding {
                        signals.discarded(id);
                        last = None;
                    } else {
                        is_whole |= part.last;
                        last = Some(id);
                    }
                }
                // A failure can be tolerated, because the next start deletes any leftover files.
                Job::InForce(last) => snapshots.in_force(last).or_else(tolerate_during_repair)?,
            }
        }
        let Some(last) = last else { continue };
        if let Err(error) = snapshots.sync() {
            tolerate_during_repair(error)?;
            snapshots.discard();
            is_discarding = true;
            signals.discarded(last);
            continue;
        }
        signals.saved(last);
        if let Some(begun) = begun.take_if(|_| is_whole) {
            SNAPSHOTS.add(begun.elapsed());
        }
    }
    Ok(())
}

/// While a file is damaged, every snapshot is a repair, and this process may hold the last good
/// copy of the data. Nothing relies on an unfinished snapshot, so the process can continue.
fn tolerate_during_repair(error: io::Error) -> io::Result<()> {
    if !Damage::is_repairing() {
        return Err(error);
    }
    tracing::warn!(
        "writing to the snapshots failed during a repair ({error}); this member keeps running and \
         will try again. Do not restart it: run `otterkeeper backup`, and check the disk"
    );
    Ok(())
}

fn message(what: &str, error: &io::Error) -> String {
    let remedy = if is_full(error) {
        "free up space on that disk and restart the server"
    } else if lacks_descriptors(error) {
        "raise the open file limit (LimitNOFILE in the systemd unit, or ulimit -n) and restart the server"
    } else {
        "check the disk and the kernel log before restarting the server"
    };
    format!(
        "writing to the {what} failed ({error}); nothing that was acknowledged is lost; {remedy}"
    )
}

/// A queue from the driver to a thread. The limits in `NodeConfig` bound its length.
struct Queue<T> {
    state: Mutex<(Vec<T>, Closed)>,
    filled: Condvar,
}

type Closed = bool;

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self {
            state: Mutex::new((Vec::new(), false)),
            filled: Condvar::new(),
        }
    }
}

impl<T> Queue<T> {
    fn push(&self, items: impl IntoIterator<Item = T>) {
        self.lock().0.extend(items);
        self.filled.notify_one();
    }

    fn close(&self) {
        self.lock().1 = true;
        self.filled.notify_one();
    }

    /// Waits for items and takes all of them. Returns false once the queue is closed and empty.
    fn take(&self, batch: &mut Vec<T>) -> bool {
        let mut state = self.lock();
        while state.0.is_empty() && !state.1 {
            state = self
                .filled
                .wait(state)
                .unwrap_or_else(PoisonError::into_inner);
        }
        core::mem::swap(&mut state.0, batch);
        !batch.is_empty()
    }

    fn lock(&self) -> MutexGuard<'_, (Vec<T>, Closed)> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_its_own_remedy() {
        for (code, remedy) in [
            (libc::EMFILE, "LimitNOFILE"),
            (libc::ENFILE, "LimitNOFILE"),
            (libc::ENOSPC, "free up space"),
            (libc::EDQUOT, "free up space"),
            (libc::EIO, "check the disk"),
        ] {
            let output = message("log", &io::Error::from_raw_os_error(code));
            assert!(output.contains(remedy), "{output}");
        }
    }
}
