//! A persistent watch with a stream of its own.

use core::future::poll_fn;
use core::pin::Pin;
use core::task::{Context, Poll, ready};

use futures_util::Stream;
use otterkeeper_protocol::internal::{Subscription, SubscriptionEvent};
use otterkeeper_protocol::request::{WatchEvent, WatchMode};

use crate::client::Client;
use crate::error::ClientError;
use crate::running::Running;

/// What a [`Watch`] reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change {
    /// A znode has changed.
    Event(WatchEvent),
    /// Changes may have been missed, so read the znodes again. The watch continues.
    Overflow,
}

/// A watch that lasts through reconnects and expired sessions, until it is dropped.
///
/// Each change arrives once and in order, or an overflow takes its place: if the server's history
/// does not go back far enough, or 100,000 events are unread. As a `Stream`, it ends when the
/// client is closed.
#[derive(Debug)]
pub struct Watch {
    subscription: Running<Subscription>,
}

impl Client {
    /// Watches a znode, which does not have to exist yet, and its list of children. Returns once
    /// the watch is set, so read the znode afterwards.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError};
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// let mut watch = client.watch("/motd").await?;
    /// loop {
    ///     println!("{:?}", client.get("/motd").await);
    ///     watch.next_event().await?;
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn watch(&self, path: &str) -> Result<Watch, ClientError> {
        self.subscribe(path, WatchMode::Persistent).await
    }

    /// Like [`Client::watch`], but reports when any znode of the subtree is created, changed or
    /// deleted. [`Client::cache`] also reads them.
    ///
    /// # Errors
    /// See [`Client::watch`].
    pub async fn watch_recursive(&self, path: &str) -> Result<Watch, ClientError> {
        self.subscribe(path, WatchMode::Recursive).await
    }

    async fn subscribe(&self, path: &str, mode: WatchMode) -> Result<Watch, ClientError> {
        let mut subscription = self.start(Subscription::new(path, mode));
        subscription.send(Subscription::start);
        match subscription.next().await? {
            SubscriptionEvent::Failed(error) => Err(ClientError::Refused(error, path.into())),
            _ => Ok(Watch { subscription }),
        }
    }
}

impl Watch {
    /// Waits for the next change. This method is cancel safe.
    ///
    /// # Errors
    /// Fails once the client is closed.
    pub async fn next_event(&mut self) -> Result<Change, ClientError> {
        let change = poll_fn(|context| Pin::new(&mut *self).poll_next(context)).await;
        change.ok_or_else(|| self.subscription.client.closed())
    }
}

impl Stream for Watch {
    type Item = Change;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Change>> {
        let event = ready!(self.subscription.poll_event(context));
        Poll::Ready(event.map(|event| match event {
            SubscriptionEvent::Changed(event) => Change::Event(event),
            _ => Change::Overflow,
        }))
    }
}
