//! The loop around [`Client::elect`] that a long-running candidate needs.

use crate::callback;
use crate::client::Client;
use crate::error::ClientError;
use crate::lease::Hold;
use crate::transaction::Transaction;

/// One term as leader, as the callback of [`Client::lead`] receives it.
#[derive(Clone, Debug)]
pub struct Leadership {
    client: Client,
    znode: String,
    token: u64,
    hold: Hold,
}

impl Client {
    /// Runs `work` whenever this client leads the election at `path`, and returns its result.
    ///
    /// If leadership [may be lost](crate::LockGuard::lost), the future of `work` is dropped. The
    /// client then stands for election again, and calls `work` anew once it leads. Dropping this
    /// future resigns or withdraws.
    ///
    /// Each term runs a clone of `work`, so let it borrow what is large, or share that in an `Arc`.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError, Job, WorkOptions};
    /// # async fn send(job: Job) -> std::io::Result<()> { Ok(()) }
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// tokio::spawn(async move {
    ///     // Only the leader works on this queue.
    ///     let work = async |_| client.work("/queues/mail", send, WorkOptions::new("mailer")).await;
    ///     client.lead("/elections/mail", "mailer", work).await?
    /// });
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
        work: impl AsyncFn(Leadership) -> T + Clone,
    ) -> Result<T, ClientError> {
        loop {
            let mut guard = self.elect(path, name).await?;
            let (hold, _term) = Hold::new(guard.lease.clone());
            let leadership = Leadership {
                hold,
                client: self.clone(),
                znode: guard.znode().into(),
                token: guard.token(),
            };
            tokio::select! {
                biased;
                () = guard.lost() => {}
                result = callback::call(work.clone(), leadership) => return Ok(result),
            }
        }
    }
}

impl Leadership {
    /// Returns false once this term has ended, or its session may have expired. This reads the
    /// clock, so check it between the steps of work that does not await.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.hold.is_held()
    }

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
