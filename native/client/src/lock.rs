//! A lock as a guard. What a lock is, the core's recipe knows.

use bytes::Bytes;
use otterkeeper_protocol::base::id::Index;
use otterkeeper_protocol::recipe::lock::{Kind, Lock, LockEvent};

use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::running::{Running, unique};

/// A lock that this client has acquired. Dropping the guard releases the lock.
///
/// The lock may be lost while the guard exists, because the session can expire. Stop working when
/// [`LockGuard::lost`] completes, and send the fencing token along with each write.
#[derive(Debug)]
#[must_use = "the lock is released when the guard is dropped"]
pub struct LockGuard {
    lock: Running<Lock>,
    path: String,
    token: Index,
    is_suspended: bool,
}

impl Client {
    /// Waits for an exclusive lock. The text `name` tells people who look at the lock's znodes which program
    /// this is. If the future is dropped, for example by `tokio::time::timeout`, the client stops waiting.
    ///
    /// ```no_run
    /// use otterkeeper_client::{Client, ClientError};
    ///
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// # async fn write_report(token: u64) {}
    /// let mut lock = client.lock("/locks/report", "the night job").await?;
    /// tokio::select! {
    ///     () = write_report(lock.token()) => {}
    ///     () = lock.lost() => println!("another client may hold the lock"),
    /// }
    /// lock.release().await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the server replies with an error, or the client is closed.
    pub async fn lock(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.acquire(path, name, Kind::Exclusive).await
    }

    /// As [`Client::lock`], but shares the lock with other clients that only read.
    ///
    /// # Errors
    /// As [`Client::lock`].
    pub async fn read_lock(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.acquire(path, name, Kind::Read).await
    }

    async fn acquire(&self, path: &str, name: &str, kind: Kind) -> Result<LockGuard, ClientError> {
        let name = Bytes::copy_from_slice(name.as_bytes());
        let mut lock = self.start(Lock::new(path, kind, unique(), name));
        lock.send(Lock::acquire);
        loop {
            match lock.next_event().await {
                Some(LockEvent::Acquired { token }) => {
                    return Ok(LockGuard {
                        lock,
                        path: path.into(),
                        token,
                        is_suspended: false,
                    });
                }
                Some(LockEvent::Failed(error)) => {
                    return Err(ClientError::Refused(error, path.into()));
                }
                Some(_) => {}
                None => return Err(CLOSED),
            }
        }
    }
}

impl LockGuard {
    /// The fencing token. Later holders have greater tokens, so a resource that refuses a token below the greatest
    /// it has seen is safe from an earlier holder.
    #[must_use]
    pub const fn token(&self) -> u64 {
        self.token.0
    }

    /// Waits for the next event of the lock: `Suspended`, `Resumed` or `Lost`. Returns `None` when the client is
    /// closed. No event is lost if the future is dropped.
    pub async fn next_event(&mut self) -> Option<LockEvent> {
        let event = self.lock.next_event().await;
        match event {
            Some(LockEvent::Suspended) => self.is_suspended = true,
            Some(LockEvent::Resumed) => self.is_suspended = false,
            _ => {}
        }
        event
    }

    /// Waits until another client may hold the lock: the session may have expired, has expired, or is closed.
    pub async fn lost(&mut self) {
        while !self.is_suspended && self.lock.recipe().token().is_some() {
            if self.next_event().await.is_none() {
                return;
            }
        }
    }

    /// Releases the lock and waits until it is free.
    ///
    /// # Errors
    /// If the server replies with an error, or the client is closed.
    pub async fn release(mut self) -> Result<(), ClientError> {
        self.lock.send(Lock::release);
        if self.lock.recipe().is_idle() {
            return Ok(());
        }
        loop {
            match self.lock.next_event().await {
                Some(LockEvent::Released | LockEvent::Lost) => return Ok(()),
                Some(LockEvent::Failed(error)) => {
                    return Err(ClientError::Refused(error, self.path.clone()));
                }
                Some(_) => {}
                None => return Err(CLOSED),
            }
        }
    }
}

/// Sends the request that releases the lock, if `release` has not, and does not wait for the reply.
impl Drop for LockGuard {
    fn drop(&mut self) {
        self.lock.send(Lock::release);
    }
}
