//! A copy of a subtree, which a background task keeps up to date.

use core::future::poll_fn;
use core::pin::Pin;
use core::task::{Context, Poll, ready};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::Stream;
use otterkeeper_protocol::recipe::cache::{Cache, CacheEvent, TreeChange, Znode};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

use crate::client::Client;
use crate::error::ClientError;
use crate::running::Running;

/// A copy of a subtree that follows its changes through reconnects and expired sessions, until it
/// is dropped. Returned by [`Client::cache`].
///
/// It always converges, but lags behind the servers and may skip intermediate values. See
/// [`recipe::cache`](crate::recipe::cache) for the details.
#[derive(Debug)]
pub struct TreeCache {
    shared: Arc<Mutex<Shared>>,
    task: AbortHandle,
}

/// The changes to a [`TreeCache`]. They are buffered without limit, so drop this when you stop
/// reading from it.
#[derive(Debug)]
pub struct TreeChanges {
    changes: mpsc::UnboundedReceiver<Result<TreeChange, ClientError>>,
}

#[derive(Debug)]
struct Shared {
    cache: Running<Cache>,
    listeners: Vec<mpsc::UnboundedSender<Result<TreeChange, ClientError>>>,
    failure: Option<ClientError>,
}

impl Client {
    /// Loads the subtree at `path`, which does not have to exist yet, and keeps it up to date.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError};
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// let cache = client.cache("/tenants").await?;
    /// println!("{:?}", cache.get("/tenants/acme/plan")?);
    ///
    /// let (znodes, mut changes) = cache.subscribe()?;
    /// println!("{} znodes", znodes.len());
    /// loop {
    ///     println!("{:?}", changes.next_event().await?);
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    #[doc(alias = "CuratorCache")]
    pub async fn cache(&self, path: &str) -> Result<TreeCache, ClientError> {
        let mut cache = self.start(Cache::new(path));
        cache.send(Cache::follow);
        if let CacheEvent::Failed(error) = cache.next().await? {
            return Err(ClientError::Refused(error, path.into()));
        }
        let shared = Arc::new(Mutex::new(Shared {
            cache,
            listeners: Vec::new(),
            failure: None,
        }));
        let own = Arc::clone(&shared);
        let following = poll_fn(move |context| lock(&own).follow(context));
        let task = self.runtime.spawn(following).abort_handle();
        Ok(TreeCache { shared, task })
    }
}

impl Shared {
    /// Completes when the cache has failed.
    fn follow(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while self.failure.is_none() {
            let change = match ready!(self.cache.poll_event(context)) {
                Some(CacheEvent::Change(change)) => Ok(change),
                Some(CacheEvent::Loaded) => continue,
                Some(CacheEvent::Failed(error)) => Err(ClientError::Refused(
                    error,
                    self.cache.recipe().root().into(),
                )),
                None => Err(self.cache.client.closed()),
            };
            self.listeners
                .retain(|listener| listener.send(change.clone()).is_ok());
            self.failure = change.err();
        }
        self.listeners.clear();
        Poll::Ready(())
    }

    fn cache(&self) -> Result<&Cache, ClientError> {
        self.failure.clone().map_or(Ok(self.cache.recipe()), Err)
    }

    fn znodes(&self) -> Result<Vec<(String, Znode)>, ClientError> {
        let znodes = self.cache()?.znodes().iter();
        Ok(znodes
            .map(|(path, znode)| (path.clone(), znode.clone()))
            .collect())
    }
}

impl TreeCache {
    /// Returns the znode at this absolute path, if the cache has it.
    ///
    /// # Errors
    /// Fails once the cache has stopped, because the client is closed or the server has returned
    /// an error.
    pub fn get(&self, path: &str) -> Result<Option<Znode>, ClientError> {
        Ok(lock(&self.shared).cache()?.znodes().get(path).cloned())
    }

    /// Returns the znodes below `path`, at any depth, sorted by their paths.
    ///
    /// # Errors
    /// See [`TreeCache::get`].
    pub fn below(&self, path: &str) -> Result<Vec<(String, Znode)>, ClientError> {
        let shared = lock(&self.shared);
        let znodes = shared.cache()?.below(path);
        Ok(znodes
            .map(|(path, znode)| (path.clone(), znode.clone()))
            .collect())
    }

    /// Returns all znodes, sorted by their paths, and exactly the changes that follow them.
    ///
    /// # Errors
    /// See [`TreeCache::get`].
    pub fn subscribe(&self) -> Result<(Vec<(String, Znode)>, TreeChanges), ClientError> {
        let mut shared = lock(&self.shared);
        let znodes = shared.znodes()?;
        let (sender, changes) = mpsc::unbounded_channel();
        shared.listeners.retain(|listener| !listener.is_closed());
        shared.listeners.push(sender);
        Ok((znodes, TreeChanges { changes }))
    }
}

impl Drop for TreeCache {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl TreeChanges {
    /// Waits for the next change. This method is cancel safe.
    ///
    /// # Errors
    /// Fails once the cache has stopped, or was dropped.
    pub async fn next_event(&mut self) -> Result<TreeChange, ClientError> {
        let dropped = Err(ClientError::Closed("the cache was dropped, or has failed"));
        self.changes.recv().await.unwrap_or(dropped)
    }
}

/// The stream ends after its first error, or when the cache is dropped.
impl Stream for TreeChanges {
    type Item = Result<TreeChange, ClientError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.changes.poll_recv(context)
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    // No code panics while it holds the lock.
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
