//! The loop around [`Client::take`] that a queue's consumer needs.

use core::fmt::{Arguments, Display};
use core::panic::AssertUnwindSafe;
use std::io::{self, Write};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::sync::watch;

use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::queue::EntryGuard;

const MOST_WORKERS: usize = 10_000;

/// How [`Client::work`] runs jobs.
#[derive(Clone, Debug)]
#[must_use]
pub struct WorkOptions {
    name: String,
    concurrency: usize,
    on_error: fn(&Job, &dyn Display),
}

impl WorkOptions {
    /// Options for one job at a time. `name` identifies the consumer to operators.
    pub fn new(name: &str) -> Self {
        Self {
            name: name.into(),
            concurrency: 1,
            on_error: |job, error| log(format_args!("{} failed: {error}", job.name)),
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
}

impl Client {
    /// Runs `handler` on a queue's entries until [`Client::shutdown`] or [`Client::close`].
    ///
    /// An entry is deleted if the handler succeeds, and [set aside](EntryGuard::set_aside) if it
    /// fails or panics. If the claim [may be lost](EntryGuard::lost), the handler's future is
    /// dropped, the entry returns to the queue, and the work continues once the servers answer.
    ///
    /// All handlers run in the caller's task, so move blocking work to another thread. Dropping
    /// this future cancels them, and returns their entries to the queue.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError, Job, WorkOptions};
    /// # async fn resize(job: &[u8], token: u64) -> std::io::Result<()> { Ok(()) }
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// let handler = async |job: Job| resize(&job.value, job.token).await;
    /// let options = WorkOptions::new("resizer").concurrency(10);
    /// client.work("/queues/jobs", handler, options).await?;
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
        handler: impl AsyncFn(Job) -> Result<(), E>,
        options: WorkOptions,
    ) -> Result<(), ClientError> {
        if !(1..=MOST_WORKERS).contains(&options.concurrency) {
            return Err(self.bad_arguments(path, "the concurrency must be from 1 to 10,000"));
        }
        let stop = watch::Sender::new(false);
        let worker = async || {
            let mut stopped = stop.subscribe();
            loop {
                let entry = tokio::select! {
                    biased;
                    _ = stopped.wait_for(|is_stopped| *is_stopped) => return Ok(()),
                    entry = self.take(path, &options.name) => entry?,
                };
                run(entry, &handler, &options).await?;
            }
        };
        let workers = (0..options.concurrency).map(async |_| {
            let end = worker().await;
            stop.send_replace(true);
            end
        });
        let ends = join_all(workers).await;
        let mut errors = ends.into_iter().filter_map(Result::err);
        errors.find(|error| *error != CLOSED).map_or(Ok(()), Err)
    }
}

/// Runs one job, and reports its result to the servers. A lost claim is no error.
async fn run<E: Display>(
    mut entry: EntryGuard,
    handler: &impl AsyncFn(Job) -> Result<(), E>,
    options: &WorkOptions,
) -> Result<(), ClientError> {
    let job = Job {
        name: entry.name().into(),
        value: entry.value().clone(),
        token: entry.token(),
    };
    // An entry that makes its handler panic would otherwise bring down every consumer in turn.
    let handling = AssertUnwindSafe(async { handler(job.clone()).await }).catch_unwind();
    let handling = handling.map(|outcome| match outcome {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(_) => Err("the handler panicked".into()),
    });
    let result = tokio::select! {
        biased;
        () = entry.lost() => None,
        result = handling => Some(result),
    };
    match result {
        None => entry.give_back().await,
        Some(Ok(())) => entry.finish().await.map(drop),
        Some(Err(error)) => {
            (options.on_error)(&job, &error);
            entry.set_aside().await.map(drop)
        }
    }
}

/// A closed or full standard error must not end the work.
fn log(line: Arguments<'_>) {
    let _ = writeln!(io::stderr(), "{line}");
}
