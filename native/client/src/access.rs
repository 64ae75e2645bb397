//! Authentication, and the access control lists of znodes.

use bytes::Bytes;
use otterkeeper_protocol::request::{Acl, CreateMode, Op, ReadKind, Request, Response, Stat};

use crate::client::Client;
use crate::error::{ClientError, UNEXPECTED};

impl Client {
    /// Authenticates with the `digest` scheme. The client resends the credentials after each
    /// reconnect.
    ///
    /// ```no_run
    /// use otterkeeper_client::{Acl, Client, ClientError, CreateMode};
    ///
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// client.authenticate("ann", "secret").await?;
    /// // The `auth` scheme means the users that this session has authenticated as.
    /// let own = Acl { perms: Acl::ALL, scheme: "auth".into(), id: String::new() };
    /// client.create_with_acl("/mine", "private", CreateMode::Persistent, vec![own]).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn authenticate(&self, user: &str, password: &str) -> Result<(), ClientError> {
        let request = Request::Auth {
            scheme: "digest".into(),
            proof: Bytes::from(format!("{user}:{password}")),
        };
        self.ask("/", request).await.map(|_| ())
    }

    /// Returns a znode's ACL and [`Stat`].
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn get_acl(&self, path: &str) -> Result<(Vec<Acl>, Stat), ClientError> {
        match self.read(ReadKind::Acl, path, false).await? {
            Response::Acl { acl, stat } => Ok((acl, stat)),
            _ => Err(UNEXPECTED),
        }
    }

    /// Replaces a znode's ACL if its ACL version ([`Stat::aversion`]) matches `version`. `None`
    /// matches any version.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn set_acl(
        &self,
        path: &str,
        acl: Vec<Acl>,
        version: Option<i32>,
    ) -> Result<Stat, ClientError> {
        let set = Op::SetAcl {
            path: path.into(),
            acl,
            version: version.unwrap_or(-1),
        };
        match self.change(set).await? {
            Response::Stat(stat) => Ok(stat),
            _ => Err(UNEXPECTED),
        }
    }

    /// Like [`Client::create`], but with the given ACL.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn create_with_acl(
        &self,
        path: &str,
        data: impl Into<Bytes>,
        mode: CreateMode,
        acl: Vec<Acl>,
    ) -> Result<String, ClientError> {
        let create = Op::Create {
            path: path.into(),
            data: Some(data.into()),
            acl,
            mode,
            stat: false,
        };
        match self.change(create).await? {
            Response::Created { path, .. } => Ok(path),
            _ => Err(UNEXPECTED),
        }
    }
}
