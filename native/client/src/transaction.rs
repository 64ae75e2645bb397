//! Atomic multi-operation transactions.

use bytes::Bytes;
use otterkeeper_protocol::request::{Condition, CreateMode, Op, Request, Response, first_failure};

use crate::Zxid;
use crate::client::Client;
use crate::error::{ClientError, UNEXPECTED, culprit};

/// A batch of operations that is applied atomically: either all succeed or none takes effect.
///
/// ```no_run
/// use otterkeeper_client::{Client, ClientError, CreateMode};
///
/// # async fn example(client: Client) -> Result<(), ClientError> {
/// let (_, stat) = client.get("/jobs/next").await?;
/// let transaction = client
///     .transaction()
///     .check_mzxid("/jobs/next", stat.mzxid)
///     .set("/jobs/next", "18", None)
///     .create("/jobs/17", "resize", CreateMode::Persistent);
/// transaction.commit().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
#[must_use = "nothing is changed before `commit`"]
pub struct Transaction<'a> {
    client: &'a Client,
    ops: Vec<Op>,
}

impl Client {
    /// Starts building a transaction. Nothing is sent until you call [`Transaction::commit`].
    pub const fn transaction(&self) -> Transaction<'_> {
        Transaction {
            client: self,
            ops: Vec::new(),
        }
    }
}

impl Transaction<'_> {
    /// Creates a znode that inherits its parent's ACL, unless the client has a default ACL.
    pub fn create(self, path: &str, data: impl Into<Bytes>, mode: CreateMode) -> Self {
        let acl = self.client.default_acl();
        self.with(Op::Create {
            path: path.into(),
            data: Some(data.into()),
            acl,
            mode,
            stat: false,
        })
    }

    /// Replaces a znode's data if its version matches `version`. `None` matches any version.
    pub fn set(self, path: &str, data: impl Into<Bytes>, version: Option<i32>) -> Self {
        self.with(Op::set_data(path, Some(data.into()), version.unwrap_or(-1)))
    }

    /// Deletes a znode if its version matches `version`. `None` matches any version.
    pub fn delete(self, path: &str, version: Option<i32>) -> Self {
        self.with(Op::delete(path, version.unwrap_or(-1)))
    }

    /// Makes the transaction fail unless the znode exists and its version matches `version`. `None`
    /// matches any version.
    pub fn check(self, path: &str, version: Option<i32>) -> Self {
        self.with(Op::Check {
            path: path.into(),
            version: version.unwrap_or(-1),
        })
    }

    /// Makes the transaction fail unless the znode is still the one with this `czxid`.
    ///
    /// Below feature level 7, the transaction fails with `Unimplemented`.
    pub fn check_czxid(self, path: &str, czxid: Zxid) -> Self {
        self.with(Op::require(path, Condition::Czxid(czxid)))
    }

    /// Makes the transaction fail if the znode has been set or recreated since it had this `mzxid`.
    /// A version cannot show that, because it starts again with each new znode.
    ///
    /// Below feature level 7, the transaction fails with `Unimplemented`.
    pub fn check_mzxid(self, path: &str, mzxid: Zxid) -> Self {
        self.with(Op::require(path, Condition::Mzxid(mzxid)))
    }

    /// Adds an arbitrary operation.
    pub fn with(mut self, op: Op) -> Self {
        self.ops.push(op);
        self
    }

    /// Commits the transaction and returns the result of each operation.
    ///
    /// # Errors
    /// If an operation fails, returns its error and path, and nothing is changed. Also fails if the
    /// server does not reply.
    pub async fn commit(self) -> Result<Vec<Response>, ClientError> {
        let reply = self.client.call(Request::Multi(self.ops.clone())).await?;
        let results = match reply.result {
            Ok(Response::Multi(results)) => results,
            Ok(_) => return Err(UNEXPECTED),
            Err(error) => return Err(ClientError::Refused(error, "the transaction".into())),
        };
        if let Some((index, error)) = first_failure(&results) {
            let op = self.ops.get(index).ok_or(UNEXPECTED)?;
            return Err(ClientError::Refused(error, culprit(error, op).into()));
        }
        Ok(results.into_iter().flatten().collect())
    }
}
