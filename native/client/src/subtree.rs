//! Operations on whole paths and subtrees.

use otterkeeper_protocol::internal::{Subtree, SubtreeEvent};
use otterkeeper_protocol::recipe::Out;

use crate::client::Client;
use crate::error::ClientError;

impl Client {
    /// Creates `path` and its parents as empty persistent znodes, where they are missing. They get
    /// the same ACL as a [recipe's znodes](crate::ConnectOptions::default_acl).
    ///
    /// # Errors
    /// Fails if the server returns an error, or the session ends. Some znodes may have been
    /// created, and the call can be repeated.
    pub async fn ensure_path(&self, path: &str) -> Result<(), ClientError> {
        self.on_subtree(path, Subtree::create).await
    }

    /// Deletes `path` and everything under it, in several transactions. It need not exist.
    ///
    /// # Errors
    /// Fails for the root, if the server returns an error, or if the session ends. Some znodes may
    /// have been deleted, and the call can be repeated.
    pub async fn delete_tree(&self, path: &str) -> Result<(), ClientError> {
        self.on_subtree(path, Subtree::delete).await
    }

    async fn on_subtree(
        &self,
        path: &str,
        operation: fn(&mut Subtree, &mut Out<SubtreeEvent>),
    ) -> Result<(), ClientError> {
        let mut subtree = self.start(Subtree::new(path));
        subtree.send(operation);
        loop {
            match subtree.next().await? {
                SubtreeEvent::Found(_) | SubtreeEvent::Changed(_) => {}
                SubtreeEvent::Done => return Ok(()),
                SubtreeEvent::Failed(error, path) => {
                    return Err(ClientError::of_recipe(error, path));
                }
            }
        }
    }
}
