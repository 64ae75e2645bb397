//! Names of earlier versions, which programs may still use.

// Deprecated functions use deprecated types.
#![allow(deprecated)]

use bytes::Bytes;
use otterkeeper_protocol::client::Event;
use otterkeeper_protocol::recipe::lock::LockEvent;
use otterkeeper_protocol::recipe::service::DirectoryEvent;
use otterkeeper_protocol::recipe::{Out, Recipe};
use otterkeeper_protocol::request::Stat;

use crate::client::Client;
use crate::dial::ANSWERED;
use crate::error::ClientError;
use crate::events::Events;
use crate::lock::LockGuard;
use crate::options::ConnectOptions;
use crate::running::Running;
use crate::service::{Registration, ServiceWatch};

/// Deprecated alias for [`ConnectOptions`].
#[deprecated(note = "renamed to `ConnectOptions`")]
pub type Options = ConnectOptions;

/// The events of [`ServiceWatch::next`].
#[deprecated(note = "`ServiceWatch::next_event` returns `ServiceEvent`")]
pub type ServiceSeen = DirectoryEvent;

/// Whether a read registers a watch.
#[deprecated(note = "use `get` or `get_and_watch`, and their siblings")]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Watch {
    /// The read registers no watch.
    No,
    /// The read registers a one-shot watch.
    Once,
}

impl ConnectOptions {
    /// Sets the session timeout in milliseconds.
    #[deprecated(note = "use `session_timeout`")]
    #[must_use]
    pub const fn timeout_ms(mut self, timeout_ms: u32) -> Self {
        self.timeout_ms = timeout_ms;
        self
    }

    /// Tries the servers in the given order.
    #[deprecated(note = "use `shuffle(false)`")]
    #[must_use]
    pub const fn in_order(self) -> Self {
        self.shuffle(false)
    }
}

impl Client {
    /// Reads a znode's data and Stat.
    ///
    /// # Errors
    /// See [`Client::get`].
    #[deprecated(note = "use `get` or `get_and_watch`")]
    pub async fn data(&self, path: &str, watch: Watch) -> Result<(Bytes, Stat), ClientError> {
        self.read_data(path, watch == Watch::Once).await
    }

    /// Reads a znode's Stat.
    ///
    /// # Errors
    /// See [`Client::exists`].
    #[deprecated(note = "use `exists` or `exists_and_watch`")]
    pub async fn stat(&self, path: &str, watch: Watch) -> Result<Option<Stat>, ClientError> {
        self.read_stat(path, watch == Watch::Once).await
    }

    /// Reads the names of a znode's children.
    ///
    /// # Errors
    /// See [`Client::get_children`].
    #[deprecated(note = "use `get_children` or `get_children_and_watch`")]
    pub async fn children(&self, path: &str, watch: Watch) -> Result<Vec<String>, ClientError> {
        self.read_children(path, watch == Watch::Once).await
    }

    /// Starts a recipe on this session.
    #[deprecated(note = "renamed to `start`")]
    #[must_use]
    pub fn run<R: Recipe>(&self, recipe: R) -> Running<R> {
        self.start(recipe)
    }
}

impl ClientError {
    /// Whether one of the servers that did not accept the connection is running.
    #[deprecated(note = "`Client::open` returns `ConnectError::Rejected`")]
    #[doc(hidden)]
    #[must_use]
    pub fn is_answered(&self) -> bool {
        let answered = |(_, why): &(String, String)| why.starts_with(ANSWERED);
        matches!(self, Self::Unreachable(tried) if tried.iter().any(answered))
    }
}

impl Events {
    /// Waits for the next event, in the form that recipes read.
    #[deprecated(note = "`next_event` returns `SessionEvent`")]
    pub async fn next(&mut self) -> Option<Event> {
        self.receive().await
    }
}

impl<R: Recipe> Running<R> {
    /// Gives the recipe a command.
    #[deprecated(note = "renamed to `send`")]
    pub fn act(&mut self, act: impl FnOnce(&mut R, &mut Out<R::Told>)) {
        self.send(act);
    }

    /// Waits for the recipe's next event.
    #[deprecated(note = "renamed to `next_event`")]
    pub async fn told(&mut self) -> Option<R::Told> {
        self.next_event().await
    }
}

impl LockGuard {
    /// Waits for the next event of the lock.
    #[deprecated(note = "renamed to `next_event`")]
    pub async fn told(&mut self) -> Option<LockEvent> {
        self.next_event().await
    }
}

impl Registration {
    /// Deregisters the address and waits for the reply.
    ///
    /// # Errors
    /// See [`Registration::deregister`].
    #[deprecated(note = "renamed to `deregister`")]
    pub async fn withdraw(self) -> Result<(), ClientError> {
        self.deregister().await
    }
}

impl ServiceWatch {
    /// Waits for the next change of the addresses.
    ///
    /// # Errors
    /// See [`ServiceWatch::next_event`].
    #[deprecated(note = "`next_event` returns `ServiceEvent`")]
    pub async fn next(&mut self) -> Result<DirectoryEvent, ClientError> {
        self.next_directory_event().await
    }
}

/// Keeps an item only if this crate has the `tls` feature, which another crate cannot test with
/// `cfg`. `otterkeeper::client::pem` depends on it.
#[cfg(feature = "tls")]
#[doc(hidden)]
#[macro_export]
macro_rules! __if_tls {
    ($item:item) => {
        $item
    };
}

#[cfg(not(feature = "tls"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __if_tls {
    ($item:item) => {};
}
