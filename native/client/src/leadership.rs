//! The loop around [`Client::elect`] that a long-running candidate needs.

use crate::client::Client;
use crate::error::ClientError;
use crate::transaction::Transaction;

/// One term as leader, as the callback of [`Client::lead`] receives it.
#[derive(Clone, Debug)]
pub struct Leadership {
    client: Client,
    znode: String,
    token: u64,
}

impl Client {
    /// Runs `work` whenever this client leads the election at `path`, and returns its result.
    ///
    /// If leadership [may be lost](crate::LockGuard::lost), the future of `work` is dropped. The
    /// client then stands for election again, and calls `work` anew once it leads. Dropping this
    /// future resigns or withdraws.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError, Job, WorkOptions};
    /// # async fn send(job: Job) -> std::io::Result<()> { Ok(()) }
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// // Only the leader works on this queue.
    /// let work = async |_| client.work("/queues/mail", send, WorkOptions::new("mailer")).await;
    /// client.lead("/elections/mail", "mailer", work).await??;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn lead<T>(
        &self,
        path: &str,
        name: &str,
        mut work: impl AsyncFnMut(Leadership) -> T,
    ) -> Result<T, ClientError> {
        loop {
            let mut guard = self.elect(path, name).await?;
            let leadership = Leadership {
                client: self.clone(),
                znode: guard.znode().into(),
                token: guard.token(),
            };
            tokio::select! {
                biased;
                () = guard.lost() => {}
                result = work(leadership) => return Ok(result),
            }
        }
    }
}

impl Leadership {
    /// Returns the fencing token. Each later leader gets a higher one.
    #[must_use]
    pub const fn token(&self) -> u64 {
        self.token
    }

    /// Starts a transaction that is applied only during this term, like
    /// [`LockGuard::transaction`](crate::LockGuard::transaction).
    pub fn transaction(&self) -> Transaction<'_> {
        self.client.transaction().check(&self.znode, None)
    }
}
