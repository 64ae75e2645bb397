//! A guard-based API for the consumers of a queue.

use bytes::Bytes;
use otterkeeper_protocol::recipe::Recipe;
use otterkeeper_protocol::recipe::queue::{Consumer, ConsumerEvent};

use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::running::Running;

/// A taken queue entry, which returns to the queue if the guard is dropped.
#[derive(Debug)]
#[must_use = "the entry returns to the queue when the guard is dropped"]
pub struct EntryGuard {
    consumer: Running<Consumer>,
    path: String,
    value: Bytes,
    token: u64,
    is_lost: bool,
}

impl Client {
    /// Takes the first entry of a queue, waiting until there is one. `name` identifies the consumer
    /// to operators. Dropping the future cancels the attempt.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn take(&self, path: &str, name: &str) -> Result<EntryGuard, ClientError> {
        let mut consumer = self.start(Consumer::new(path, name));
        consumer.send(Consumer::take);
        let path = path.to_owned();
        loop {
            match consumer.next_event().await.ok_or(CLOSED)? {
                ConsumerEvent::Taken { value, token, .. } => {
                    return Ok(EntryGuard {
                        consumer,
                        path,
                        value,
                        token: token.0,
                        is_lost: false,
                    });
                }
                ConsumerEvent::Failed(error) => return Err(ClientError::Refused(error, path)),
                _ => {}
            }
        }
    }
}

impl EntryGuard {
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
        if !self.is_lost {
            // While an entry is held, the next event is `Suspended` or `Lost`.
            self.consumer.next_event().await;
            self.is_lost = true;
        }
    }

    /// Deletes the entry. Returns `false` if it was lost first, and may be taken again.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn finish(mut self) -> Result<bool, ClientError> {
        self.consumer.catch_up();
        if self.consumer.recipe().held_znode().is_none() {
            return Ok(false);
        }
        self.consumer.send(Consumer::finish);
        loop {
            match self.consumer.next_event().await.ok_or(CLOSED)? {
                ConsumerEvent::Finished => return Ok(true),
                ConsumerEvent::Lost => return Ok(false),
                ConsumerEvent::Failed(error) => {
                    return Err(ClientError::Refused(error, self.path.clone()));
                }
                _ => {}
            }
        }
    }
}

impl Drop for EntryGuard {
    fn drop(&mut self) {
        // The claim's name may belong to another consumer by now.
        self.consumer.catch_up();
        self.consumer.send(Consumer::give_back);
    }
}
