//! A guard-based API for the lock recipe.

use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use otterkeeper_protocol::base::id::Index;
use otterkeeper_protocol::recipe::lock::{Kind, Lock, LockEvent};
use otterkeeper_protocol::recipe::{Out, Recipe};

use crate::client::Client;
use crate::error::{ClientError, UNEXPECTED};
use crate::lease::Lease;
use crate::running::{Running, unique};
use crate::transaction::Transaction;

/// A held lock, which is released when the guard is dropped.
///
/// The session can expire, so the lock can be lost while the guard still exists. Stop work when
/// [`LockGuard::lost`] completes, and include the fencing token in every write to the protected
/// resource.
#[derive(Debug)]
#[must_use = "the lock is released when the guard is dropped"]
pub struct LockGuard {
    client: Client,
    /// Only `is_held` locks this, to handle what has arrived.
    lock: Mutex<Running<Lock>>,
    pub(crate) lease: Lease,
    path: String,
    znode: String,
    token: Index,
    is_suspended: bool,
}

/// How [`Client::lock_with`] and [`Client::try_lock`] acquire a lock.
#[derive(Clone, Debug)]
#[must_use]
pub struct LockOptions {
    name: Bytes,
    kind: Kind,
    limit: u32,
    is_temporary: bool,
}

impl LockOptions {
    /// Options for an exclusive lock. `name` identifies the holder to operators.
    pub fn new(name: &str) -> Self {
        Self {
            name: Bytes::copy_from_slice(name.as_bytes()),
            kind: Kind::Exclusive,
            limit: 1,
            is_temporary: false,
        }
    }

    /// Sets whether other shared holders can have the lock at the same time.
    pub const fn shared(mut self, is_shared: bool) -> Self {
        self.kind = if is_shared {
            Kind::Read
        } else {
            Kind::Exclusive
        };
        self
    }

    /// Makes the lock a semaphore with this many holders at most, from 1 to 1,000. They acquire it
    /// in order of arrival. Where contenders disagree, the smallest limit up to each one counts.
    ///
    /// A resource can fence by the highest token only with a limit of 1.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError, LockOptions};
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// let permit = client.lock_with("/locks/exports", LockOptions::new("api").limit(3)).await?;
    /// # Ok(())
    /// # }
    /// ```
    #[doc(alias = "semaphore")]
    pub const fn limit(mut self, holders: u32) -> Self {
        self.limit = holders;
        self
    }

    /// Sets whether the servers delete the lock's path once it is unused, if this call creates it.
    /// Use it for a lock per order or user, but not for one that is shared with kazoo.
    pub const fn temporary(mut self, is_temporary: bool) -> Self {
        self.is_temporary = is_temporary;
        self
    }
}

impl Client {
    /// Acquires an exclusive lock, waiting until it is available.
    ///
    /// `name` is stored in the lock's znode so that operators can identify the program. Dropping
    /// the future, for example through `tokio::time::timeout`, cancels the attempt.
    ///
    /// ```no_run
    /// use otterkeeper_client::{Client, ClientError};
    ///
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// # async fn write_report(token: u64) {}
    /// let mut lock = client.lock("/locks/report", "nightly job").await?;
    /// let token = lock.token();
    /// tokio::select! {
    ///     biased;
    ///     () = lock.lost() => println!("another client may hold the lock"),
    ///     () = write_report(token) => {}
    /// }
    /// lock.release().await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn lock(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.lock_with(path, LockOptions::new(name)).await
    }

    /// Like [`Client::lock`], but acquires a shared lock, which other readers can hold at the same
    /// time.
    ///
    /// # Errors
    /// See [`Client::lock`].
    pub async fn read_lock(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.lock_with(path, LockOptions::new(name).shared(true))
            .await
    }

    /// Stands for election, and waits until this client leads. Dropping the guard resigns, and
    /// dropping the future withdraws. The leader is whoever holds the lock at `path`.
    ///
    /// # Errors
    /// See [`Client::lock`].
    pub async fn elect(&self, path: &str, name: &str) -> Result<LockGuard, ClientError> {
        self.lock(path, name).await
    }

    /// Like [`Client::lock`], with options.
    ///
    /// # Errors
    /// See [`Client::lock`].
    pub async fn lock_with(
        &self,
        path: &str,
        options: LockOptions,
    ) -> Result<LockGuard, ClientError> {
        let guard = self.acquire(path, options, Lock::acquire).await?;
        guard.ok_or(UNEXPECTED)
    }

    /// Acquires a lock without waiting. Returns `None` if another contender comes first.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError, LockOptions};
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// let options = LockOptions::new("billing").temporary(true);
    /// if let Some(lock) = client.try_lock("/locks/order-17", options).await? {
    ///     lock.transaction().set("/orders/17", "paid", None).commit().await?;
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// See [`Client::lock`].
    pub async fn try_lock(
        &self,
        path: &str,
        options: LockOptions,
    ) -> Result<Option<LockGuard>, ClientError> {
        self.acquire(path, options, Lock::try_acquire).await
    }

    async fn acquire(
        &self,
        path: &str,
        options: LockOptions,
        command: fn(&mut Lock, &mut Out<LockEvent>),
    ) -> Result<Option<LockGuard>, ClientError> {
        let lock = Lock::new(path, options.kind, unique(), options.name);
        let lock = lock.limit(options.limit).temporary(options.is_temporary);
        if let Some(cause) = lock.refusal() {
            return Err(self.bad_arguments(path, cause));
        }
        let mut lock = self.start(lock);
        lock.send(command);
        loop {
            match lock.next().await? {
                LockEvent::Acquired { token } => {
                    return Ok(Some(LockGuard {
                        znode: lock.recipe().held_znode().ok_or(UNEXPECTED)?,
                        client: self.clone(),
                        lease: lock.lease(),
                        lock: Mutex::new(lock),
                        path: path.into(),
                        token,
                        is_suspended: false,
                    }));
                }
                LockEvent::Released => return Ok(None),
                LockEvent::Failed(error) => return Err(ClientError::Refused(error, path.into())),
                _ => {}
            }
        }
    }
}

impl LockGuard {
    fn running(&mut self) -> &mut Running<Lock> {
        self.lock.get_mut().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the lock is certainly still held. This reads the clock, so it is right even
    /// after the process was paused. Check it between the steps of work that does not await.
    #[must_use]
    pub fn is_held(&self) -> bool {
        let mut lock = self.lock.lock().unwrap_or_else(PoisonError::into_inner);
        while lock.step() {}
        lock.recipe().token().is_some() && self.lease.is_certain()
    }

    /// Starts a transaction that is applied only if this guard still holds the lock.
    ///
    /// Its first operation is a check of [`LockGuard::znode`], which otherwise fails with `NoNode`.
    pub fn transaction(&self) -> Transaction<'_> {
        self.client.transaction().check(&self.znode, None)
    }

    /// Returns the path of the holder's znode, which exists for as long as it holds the lock.
    #[must_use]
    pub fn znode(&self) -> &str {
        &self.znode
    }

    /// Returns the fencing token.
    ///
    /// Each later holder gets a higher token. A resource can therefore fence off former holders by
    /// rejecting any token lower than the highest it has seen.
    #[must_use]
    pub const fn token(&self) -> u64 {
        self.token.0
    }

    /// Waits for the next lock event: `Suspended`, `Resumed` or `Lost`. Returns `None` once the
    /// client is closed.
    ///
    /// This method is cancel safe: dropping the future loses no events.
    pub async fn next_event(&mut self) -> Option<LockEvent> {
        let event = self.running().next_event().await;
        match event {
            Some(LockEvent::Suspended) => self.is_suspended = true,
            Some(LockEvent::Resumed) => self.is_suspended = false,
            _ => {}
        }
        event
    }

    /// Completes when the lock can no longer be relied on, because the session may have expired,
    /// has expired or was closed, or because another client deleted the holder's znode.
    ///
    /// It reads the clock whenever it is polled, so put it first in a `biased` select.
    pub async fn lost(&mut self) {
        let lease = self.lease.clone();
        while !self.is_suspended && self.running().recipe().token().is_some() {
            tokio::select! {
                biased;
                () = lease.lapsed() => return,
                event = self.next_event() => if event.is_none() { return },
            }
        }
    }

    /// Releases the lock and waits for confirmation.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn release(mut self) -> Result<(), ClientError> {
        self.running().send(Lock::release);
        if self.running().recipe().is_idle() {
            return Ok(());
        }
        loop {
            match self.running().next_event().await {
                Some(LockEvent::Released | LockEvent::Lost) => return Ok(()),
                Some(LockEvent::Failed(error)) => {
                    return Err(ClientError::Refused(error, self.path.clone()));
                }
                Some(_) => {}
                None => return Err(self.client.closed()),
            }
        }
    }
}

/// Releases the lock if it is still held, without waiting for the reply.
impl Drop for LockGuard {
    fn drop(&mut self) {
        self.running().send(Lock::release);
    }
}
