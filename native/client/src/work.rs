//! The loop around [`Client::take`] that a queue's consumer needs.

use core::fmt::{Arguments, Display};
use core::future::pending;
use core::panic::AssertUnwindSafe;
use core::pin::pin;
use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::io::{self, Write};
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::join_all;
use otterkeeper_protocol::request::Error;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::callback;
use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::lease::Hold;
use crate::queue::EntryGuard;

const MOST_WORKERS: usize = 10_000;
/// A job that its handler gives back stays claimed for this long, so that no worker spins on it.
const GIVE_BACK_PAUSE: Duration = Duration::from_secs(1);

/// How [`Client::work`] runs jobs.
#[derive(Clone, Debug)]
#[must_use]
pub struct WorkOptions {
    name: String,
    concurrency: usize,
    on_error: fn(&Job, &dyn Display),
    on_give_back: fn(&Job, &dyn Display),
}

impl WorkOptions {
    /// Options for one job at a time. `name` identifies the consumer to operators.
    pub fn new(name: &str) -> Self {
        Self {
            name: name.into(),
            concurrency: 1,
            on_error: |job, error| log(format_args!("{} failed: {error}", job.name)),
            on_give_back: |job, why| log(format_args!("{} goes back: {why}", job.name)),
        }
    }

    /// Sets how many jobs run at a time, from 1 to 10,000.
    pub const fn concurrency(mut self, jobs: usize) -> Self {
        self.concurrency = jobs;
        self
    }

    /// Sets the function that logs why a job is set aside. The default prints to standard error.
    pub const fn on_error(mut self, log: fn(&Job, &dyn Display)) -> Self {
        self.on_error = log;
        self
    }

    /// Sets the function that logs why a job returns to its queue, or may have. The default prints
    /// to standard error.
    pub const fn on_give_back(mut self, log: fn(&Job, &dyn Display)) -> Self {
        self.on_give_back = log;
        self
    }
}

/// A queue entry, as the handler of [`Client::work`] receives it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Job {
    /// The entry's name, which is unique in its queue and stays the same between attempts.
    pub name: String,
    /// The entry's value.
    pub value: Bytes,
    /// The fencing token. A later consumer of the same entry gets a higher one.
    pub token: u64,
    attempt: Attempt,
}

impl Job {
    /// Returns false once the handler has ended, or its session may have expired. This reads the
    /// clock, so check it between the steps of work that does not await.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.attempt.hold.is_held()
    }

    /// Makes the entry return to the queue a second after the handler ends, whatever its result.
    /// Use it if the job cannot be done yet, for example because a database is down.
    pub fn give_back(&self) {
        self.attempt.is_given_back.store(true, Ordering::Relaxed);
    }
}

/// Shared by the clones of a job, and ignored when jobs are compared.
#[derive(Clone, Debug)]
struct Attempt {
    is_given_back: Arc<AtomicBool>,
    hold: Hold,
}

impl PartialEq for Attempt {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

impl Eq for Attempt {}

impl Client {
    /// Runs `handler` on a queue's entries until [`Client::shutdown`] or [`Client::close`].
    ///
    /// An entry is deleted if the handler succeeds, and [set aside](EntryGuard::set_aside) if it
    /// fails or panics. If the claim [may be lost](EntryGuard::lost), the handler's future is
    /// dropped, the entry returns to the queue, and the work continues once the servers answer.
    /// The entry also returns if its job fails during an [outage](EntryGuard::has_seen_outage).
    ///
    /// All handlers run in the caller's task, so move blocking work to another thread. Dropping
    /// this future cancels them, and returns their entries to the queue. [`Client::work_until`]
    /// lets them end instead. Each job runs a clone of `handler`, so let it borrow what is large,
    /// or share that in an `Arc`.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError, Job, WorkOptions};
    /// # async fn resize(job: &[u8], token: u64) -> std::io::Result<()> { Ok(()) }
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// tokio::spawn(async move {
    ///     let handler = async |job: Job| resize(&job.value, job.token).await;
    ///     let options = WorkOptions::new("resizer").concurrency(10);
    ///     client.work("/queues/jobs", handler, options).await
    /// });
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the server returns an error, once the running jobs have ended, or if the client has
    /// closed by itself. A concurrency that is out of range is `BadArguments`.
    pub async fn work<E: Display>(
        &self,
        path: &str,
        handler: impl AsyncFn(Job) -> Result<(), E> + Clone,
        options: WorkOptions,
    ) -> Result<(), ClientError> {
        self.work_until(path, handler, options, pending()).await
    }

    /// Like [`Client::work`], but takes no more entries once `stop` completes, and returns when the
    /// running jobs have ended. The client stays open.
    ///
    /// # Errors
    /// See [`Client::work`].
    pub async fn work_until<E: Display>(
        &self,
        path: &str,
        handler: impl AsyncFn(Job) -> Result<(), E> + Clone,
        options: WorkOptions,
        stop: impl Future<Output = ()>,
    ) -> Result<(), ClientError> {
        if !(1..=MOST_WORKERS).contains(&options.concurrency) {
            return Err(self.bad_arguments(path, "the concurrency must be from 1 to 10,000"));
        }
        let entries = format!("{}/entries/", path.trim_end_matches('/'));
        let stopping = watch::Sender::new(false);
        let worker = async || {
            let mut stopped = stopping.subscribe();
            loop {
                let entry = tokio::select! {
                    biased;
                    _ = stopped.wait_for(|is_stopped| *is_stopped) => return Ok(()),
                    entry = self.take(path, &options.name) => entry,
                };
                match entry {
                    Err(ClientError::Refused(Error::NoAuth, at)) if at.starts_with(&entries) => {
                        log(format_args!("{at} is skipped: this client may not read it"));
                    }
                    entry => run(entry?, handler.clone(), &options).await?,
                }
            }
        };
        let workers = (0..options.concurrency).map(async |_| {
            let end = worker().await;
            stopping.send_replace(true);
            end
        });
        let mut workers = pin!(join_all(workers));
        let ends = tokio::select! {
            biased;
            () = stop => {
                stopping.send_replace(true);
                workers.await
            }
            ends = &mut workers => ends,
        };
        let mut errors = ends.into_iter().filter_map(Result::err);
        errors.find(|error| *error != CLOSED).map_or(Ok(()), Err)
    }
}

/// Runs one job, and reports its result to the servers. A lost claim is no error.
async fn run<E: Display>(
    mut entry: EntryGuard,
    handler: impl AsyncFnOnce(Job) -> Result<(), E>,
    options: &WorkOptions,
) -> Result<(), ClientError> {
    let (hold, handling_owner) = Hold::new(entry.lease());
    let is_given_back = Arc::default();
    let job = Job {
        name: entry.name().into(),
        value: entry.value().clone(),
        token: entry.token(),
        attempt: Attempt {
            is_given_back,
            hold,
        },
    };
    let mut report = GiveBackReport {
        job: &job,
        log: Some(options.on_give_back),
    };
    // An entry that makes its handler panic would otherwise bring down every consumer in turn.
    let handling = AssertUnwindSafe(callback::call(handler, job.clone())).catch_unwind();
    let handling = handling.map(|outcome| match outcome {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(_) => Err("the handler panicked".into()),
    });
    let result = tokio::select! {
        biased;
        () = entry.lost() => None,
        result = handling => Some(result),
    };
    drop(handling_owner);
    let Some(result) = result else {
        report.send(&"its claim may have been lost");
        return entry.give_back().await;
    };
    let is_excused = result.is_err() && entry.has_seen_outage();
    if is_excused || job.attempt.is_given_back.load(Ordering::Relaxed) {
        report.send(
            &result
                .err()
                .unwrap_or_else(|| "the handler gave it back".into()),
        );
        let _ = timeout(GIVE_BACK_PAUSE, entry.lost()).await;
        return entry.give_back().await;
    }
    let is_removed = match result {
        Ok(()) => entry.finish().await,
        Err(error) => {
            (options.on_error)(&job, &error);
            entry.set_aside().await
        }
    };
    match &is_removed {
        Ok(true) => report.log = None,
        Ok(false) => report.send(&"its claim was lost before the servers confirmed its result"),
        Err(error) => report.send(error),
    }
    match is_removed {
        // The entry has got a child, so it is skipped from now on.
        Err(ClientError::Refused(Error::NotEmpty, _)) => Ok(()),
        outcome => outcome.map(drop),
    }
}

/// Reports once that a job goes back, even if its future is dropped.
struct GiveBackReport<'a> {
    job: &'a Job,
    /// `None` once there is nothing left to report.
    log: Option<fn(&Job, &dyn Display)>,
}

impl GiveBackReport<'_> {
    fn send(&mut self, why: &dyn Display) {
        if let Some(log) = self.log.take() {
            log(self.job, why);
        }
    }
}

impl Drop for GiveBackReport<'_> {
    fn drop(&mut self) {
        // A second panic would abort the process.
        if !std::thread::panicking() {
            self.send(&"the work was cancelled");
        }
    }
}

/// A closed or full standard error must not end the work.
fn log(line: Arguments<'_>) {
    let _ = writeln!(io::stderr(), "{line}");
}
