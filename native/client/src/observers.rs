//! Following an election or a group without taking part in it.

use otterkeeper_protocol::internal::LeaderWatcher;
use otterkeeper_protocol::recipe::group::{GroupEvent, GroupMember, GroupWatcher};

use crate::client::Client;
use crate::error::ClientError;
use crate::follower::{Follower, stream};

/// The leader of an election.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Leader {
    /// The name that it passed to [`Client::elect`].
    pub name: String,
    /// Its fencing token.
    pub token: u64,
}

/// Follows the leader of an election. Returned by [`Client::watch_leader`].
#[derive(Debug)]
pub struct LeaderWatch(Follower<LeaderWatcher, Option<Leader>>);

stream!(LeaderWatch, Option<Leader>);

/// Follows the members of a group. Returned by [`Client::members`].
#[derive(Debug)]
pub struct GroupWatch(Follower<GroupWatcher, Vec<GroupMember>>);

stream!(GroupWatch, Vec<GroupMember>);

impl Client {
    /// Returns the leader of the election at `path`, if it has one.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn leader(&self, path: &str) -> Result<Option<Leader>, ClientError> {
        self.look_for_leader(path, false).next_event().await
    }

    /// Follows the leader of the election at `path`, which does not have to exist yet.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError};
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// let mut election = client.watch_leader("/elections/mail");
    /// loop {
    ///     match election.next_event().await? {
    ///         Some(leader) => println!("{} leads", leader.name),
    ///         None => println!("nobody leads"),
    ///     }
    /// }
    /// # }
    /// ```
    #[must_use]
    pub fn watch_leader(&self, path: &str) -> LeaderWatch {
        self.look_for_leader(path, true)
    }

    fn look_for_leader(&self, path: &str, follows: bool) -> LeaderWatch {
        let mut watcher = self.start(LeaderWatcher::new(path, follows));
        watcher.send(LeaderWatcher::start);
        LeaderWatch(Follower::new(watcher, path, |znode| {
            Ok(znode?.map(|znode| Leader {
                name: String::from_utf8_lossy(&znode.data).into_owned(),
                token: znode.token,
            }))
        }))
    }

    /// Follows the members of the group at `path`. [`Client::get_members`] reads them once.
    ///
    /// ```no_run
    /// # use otterkeeper_client::{Client, ClientError};
    /// # async fn example(client: Client) -> Result<(), ClientError> {
    /// let _membership = client.join("/groups/workers", "10.0.0.7").await?;
    /// let mut group = client.members("/groups/workers");
    /// loop {
    ///     println!("{} members", group.next_event().await?.len());
    /// }
    /// # }
    /// ```
    #[must_use]
    pub fn members(&self, path: &str) -> GroupWatch {
        let mut watcher = self.start(GroupWatcher::new(path));
        watcher.send(GroupWatcher::call);
        GroupWatch(Follower::new(watcher, path, |event| match event {
            GroupEvent::Present(members) => Ok(members),
            GroupEvent::Failed(error) => Err(error),
        }))
    }
}

impl LeaderWatch {
    /// The first call returns the current leader; later calls wait for a change. Short terms may be
    /// skipped. This method is cancel safe.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn next_event(&mut self) -> Result<Option<Leader>, ClientError> {
        self.0.next_event().await
    }
}

impl GroupWatch {
    /// The first call returns the current members; later calls wait for a change. This method is
    /// cancel safe.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn next_event(&mut self) -> Result<Vec<GroupMember>, ClientError> {
        self.0.next_event().await
    }
}
