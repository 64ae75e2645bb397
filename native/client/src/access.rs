//! Authentication, and the access control lists of znodes.

use bytes::Bytes;
use otterkeeper_protocol::request::{Acl, CreateMode, Op, ReadKind, Request, Response, Stat};

use crate::client::Client;
use crate::error::{ClientError, UNEXPECTED};

impl Client {
    /// Adds a user to this session. The client proves it again on each new connection.
    ///
    /// ```no_run
    /// use otterkeeper_client::{Acl, Client, ClientError, CreateMode};
    ///
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// client.authenticate("ann", "secret").await?;
    /// // `auth` stands for the users of the session.
    /// let own = Acl { perms: Acl::ALL, scheme: "auth".into(), id: String::new() };
    /// client.create_with_acl("/mine", "private", CreateMode::Persistent, vec![own]).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn authenticate(&self, user: &str, password: &str) -> Result<(), ClientError> {
        let request = Request::Auth {
            scheme: "digest".into(),
            proof: Bytes::from(format!("{user}:{password}")),
        };
        self.ask("/", request).await.map(|_| ())
    }

    /// Reads a znode's access control list, and its Stat.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn get_acl(&self, path: &str) -> Result<(Vec<Acl>, Stat), ClientError> {
        match self.read(ReadKind::Acl, path, false).await? {
            Response::Acl { acl, stat } => Ok((acl, stat)),
            _ => Err(UNEXPECTED),
        }
    }

    /// Replaces a znode's access control list if that has this version (`aversion` in the Stat). `None` matches every
    /// version.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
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

    /// Creates a znode with this access control list. Returns its path, as [`Client::create`] does.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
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
