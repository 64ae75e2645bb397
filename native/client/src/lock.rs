//! A guard-based API for the lock recipe.

use bytes::Bytes;
use otterkeeper_protocol::base::id::Index;
use otterkeeper_protocol::recipe::lock::{Kind, Lock, LockEvent};

use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::running::{Running, unique};

/// A held lock, which is released when the guard is dropped.
///
/// The session can expire, so the lock can be lost while the guard still exists. Stop work when [`LockGuard::lost`]
/// completes, and include the fencing token in every write to the protected resource.
#[derive(Debug)]
#[must_use = "the lock is released when the guard is dropped"]
pub struct LockGuard {
    lock: Running<Lock>,
    path: String,
    token: Index,
    is_suspended: bool,
}

impl Client {
    /// Acquires an exclusive lock, waiting until it is available.
    ///
    /// `name` is stored in the lock's znode so that operators can identify the program. Dropping the future, for
    /// example through `tokio::time::timeout`, cancels the attempt.
    ///
    /// ```no_run
    /// use otterkeeper_client::{Client, ClientError};
    ///
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// # async fn write_report(token: u64) {}
    /// let mut lock = client.lock("/locks/report", "nightly job").await?;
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
    /// Fails if the server returns an error or the client is closed.
    pub async fn lock(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.acquire(path, name, Kind::Exclusive).await
    }

    /// Like [`Client::lock`], but acquires a shared lock, which other readers can hold at the same time.
    ///
    /// # Errors
    /// See [`Client::lock`].
    pub async fn read_lock(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.acquire(path, name, Kind::Read).await
    }

    /// Stands for election, and waits until this client leads. Dropping the guard resigns, and
    /// dropping the future withdraws. The leader is whoever holds the lock at `path`.
    ///
    /// # Errors
    /// See [`Client::lock`].
    pub async fn elect(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.lock(path, name).await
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
    /// Returns the fencing token.
    ///
    /// Each later holder gets a higher token. A resource can therefore fence off former holders by rejecting any token
    /// lower than the highest it has seen.
    #[must_use]
    pub const fn token(&self) -> u64 {
        self.token.0
    }

    /// Waits for the next lock event: `Suspended`, `Resumed` or `Lost`. Returns `None` once the client is closed.
    ///
    /// This method is cancel safe: dropping the future loses no events.
    pub async fn next_event(&mut self) -> Option<LockEvent> {
        let event = self.lock.next_event().await;
        match event {
            Some(LockEvent::Suspended) => self.is_suspended = true,
            Some(LockEvent::Resumed) => self.is_suspended = false,
            _ => {}
        }
        event
    }

    /// Completes when the lock can no longer be relied on, because the session may have expired, has expired or was
    /// closed, or because another client deleted the holder's znode.
    pub async fn lost(&mut self) {
        while !self.is_suspended && self.lock.recipe().token().is_some() {
            if self.next_event().await.is_none() {
                return;
            }
        }
    }

    /// Releases the lock and waits for confirmation.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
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

/// Releases the lock if it is still held, without waiting for the reply.
impl Drop for LockGuard {
    fn drop(&mut self) {
        self.lock.send(Lock::release);
    }
}
