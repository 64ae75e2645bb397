//! Priority queues: adding entries, and guards for the taken ones.

mod dispatch;
mod produce;
pub(crate) mod registry;

use core::time::Duration;

use bytes::Bytes;
use otterkeeper_protocol::internal::{JobEvent, Verdict};
use otterkeeper_protocol::recipe::queue::{LAST_PRIORITY, ProducerEvent};
use tokio::time::timeout;

use self::dispatch::Worker;
use crate::client::Client;
use crate::error::ClientError;
use crate::lease::Lease;

/// The same as kazoo's.
const DEFAULT_PRIORITY: u16 = 100;

/// A taken queue entry, which returns to the queue if the guard is dropped.
#[derive(Debug)]
#[must_use = "the entry returns to the queue when the guard is dropped"]
pub struct EntryGuard {
    client: Client,
    worker: Worker,
    name: String,
    value: Bytes,
    token: u64,
    /// The event that made [`EntryGuard::lost`] complete.
    loss: Option<JobEvent>,
    /// The client's count of outages when the entry was taken.
    outages: u64,
}

impl Client {
    /// Adds an entry with priority 100 to a queue, and returns its name. Concurrent calls on one
    /// client keep their order.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed. After
    /// [`OutcomeUnknown`](crate::ErrorKind::OutcomeUnknown), the entry may have been stored.
    pub async fn enqueue(
        &self,
        path: &str,
        value: impl Into<Bytes>,
    ) -> Result<String, ClientError> {
        self.enqueue_with_priority(path, value, DEFAULT_PRIORITY)
            .await
    }

    /// Like [`Client::enqueue`], with a priority from 0, which is taken first, to 999.
    ///
    /// # Errors
    /// See [`Client::enqueue`]. A priority above 999 is `BadArguments`.
    pub async fn enqueue_with_priority(
        &self,
        path: &str,
        value: impl Into<Bytes>,
        priority: u16,
    ) -> Result<String, ClientError> {
        if priority > LAST_PRIORITY {
            return Err(self.bad_arguments(path, "a priority must be from 0 to 999"));
        }
        let event = produce::put(self, path, priority, value.into()).await;
        match event.ok_or_else(|| self.closed())? {
            ProducerEvent::Stored { name } => Ok(name),
            ProducerEvent::Failed(error) => Err(ClientError::of_recipe(error, path.into())),
        }
    }

    /// Takes the first entry of a queue, waiting until there is one. `name` identifies the consumer
    /// to operators. Dropping the future cancels the attempt, so a timeout limits only the wait.
    ///
    /// Run as many workers on one client as you like: they share one listing and their requests.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError};
    /// # async fn resize(job: &[u8], token: u64) -> bool { true }
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// client.enqueue("/queues/jobs", "resize 17").await?;
    /// loop {
    ///     let job = client.take("/queues/jobs", "worker 1").await?;
    ///     if resize(job.value(), job.token()).await {
    ///         job.finish().await?;
    ///     } else {
    ///         eprintln!("{} failed", job.name());
    ///         job.set_aside().await?;
    ///     }
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the server returns an error, or the client is closed or shutting down.
    pub async fn take(&self, path: &str, name: &str) -> Result<EntryGuard, ClientError> {
        let mut worker = Worker::start(self, path, name).ok_or_else(|| self.closed())?;
        match worker.next_event().await {
            Some(JobEvent::Taken { name, value, token }) => Ok(EntryGuard {
                client: self.clone(),
                worker,
                name,
                value,
                token: token.0,
                loss: None,
                outages: self.attachment().outages,
            }),
            Some(JobEvent::Failed(error, path)) => Err(ClientError::Refused(error, path)),
            _ => Err(self.closed()),
        }
    }

    /// Closes the client once all taken queue entries are finished or given back, or after `limit`.
    /// Meanwhile, [`Client::take`] fails and everything else works.
    ///
    /// Returns whether all jobs ended in time.
    pub async fn shutdown(self, limit: Duration) -> bool {
        let is_drained = timeout(limit, dispatch::drain(&self)).await.is_ok();
        self.close().await;
        is_drained
    }
}

impl EntryGuard {
    /// Returns the entry's name, which is unique in its queue and stays the same between attempts.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the entry's value.
    #[must_use]
    pub const fn value(&self) -> &Bytes {
        &self.value
    }

    /// Returns the fencing token. A later consumer of the same entry gets a higher one.
    #[must_use]
    pub const fn token(&self) -> u64 {
        self.token
    }

    /// Completes when another consumer may take the entry. This method is cancel safe.
    pub async fn lost(&mut self) {
        let lease = self.lease();
        if self.loss.is_none() {
            tokio::select! {
                biased;
                event = self.worker.next_event() => self.loss = event,
                () = lease.lapsed() => {}
            }
        }
    }

    /// Returns whether the claim is certainly still held. This reads the clock, so it is right even
    /// after the process was paused.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.loss.is_none() && !self.worker.has_event() && self.worker.lease.is_certain()
    }

    /// Returns whether the client has lost its connection, or a request has timed out, since the
    /// entry was taken. If the job has failed, the entry may then not be to blame.
    #[must_use]
    pub fn has_seen_outage(&self) -> bool {
        self.client.attachment().outages > self.outages
    }

    /// The lease of the session that owns the claim.
    #[doc(hidden)]
    #[must_use]
    pub fn lease(&self) -> Lease {
        self.worker.lease.clone()
    }

    /// Deletes the entry. Returns `false` if it was lost first, and may be taken again.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn finish(self) -> Result<bool, ClientError> {
        self.release(Verdict::Finish).await
    }

    /// Moves the entry to the queue `failed` under this one, so that it blocks no other job.
    /// Returns `false` if it was lost first.
    ///
    /// # Errors
    /// See [`EntryGuard::finish`].
    pub async fn set_aside(self) -> Result<bool, ClientError> {
        self.release(Verdict::SetAside).await
    }

    /// Returns the entry to the queue, as dropping the guard does, and waits for confirmation.
    ///
    /// # Errors
    /// See [`EntryGuard::finish`].
    pub async fn give_back(self) -> Result<(), ClientError> {
        self.release(Verdict::GiveBack).await.map(drop)
    }

    async fn release(mut self, verdict: Verdict) -> Result<bool, ClientError> {
        self.worker.release(verdict);
        let mut event = self.loss.take();
        loop {
            match event {
                Some(JobEvent::Done) => return Ok(true),
                Some(JobEvent::Lost) => return Ok(false),
                Some(JobEvent::Failed(error, path)) => {
                    return Err(ClientError::Refused(error, path));
                }
                _ => event = self.worker.next_event().await,
            }
            if event.is_none() {
                return Err(self.client.closed());
            }
        }
    }
}
