//! Follows the addresses of a service.

use bytes::Bytes;
use otterkeeper_protocol::recipe::group::GroupMember;
use otterkeeper_protocol::recipe::service::{Directory, DirectoryEvent};

use crate::client::Client;
use crate::error::{ClientError, UNEXPECTED};
use crate::follower::{Follower, stream};

/// Follows a service's addresses. Returned by [`Client::service`].
#[derive(Debug)]
pub struct ServiceWatch(Follower<Directory, ServiceEvent>);

stream!(ServiceWatch, ServiceEvent);

/// A change to a service's addresses. Each member's data is its address.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ServiceEvent {
    /// The initial set of addresses. Sent once, as the first event.
    Snapshot(Vec<GroupMember>),
    /// An address was registered.
    Added(GroupMember),
    /// A member changed its address.
    Changed(GroupMember),
    /// An address was deregistered, or its session expired.
    Removed(GroupMember),
}

impl Client {
    /// Returns the members of the group or service at `path`, sorted by name.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn get_members(&self, path: &str) -> Result<Vec<GroupMember>, ClientError> {
        let mut directory = self.start(Directory::new(path));
        directory.send(Directory::load);
        match directory.next().await? {
            DirectoryEvent::All(members) => Ok(members),
            DirectoryEvent::Failed(error) => Err(ClientError::Refused(error, path.into())),
            _ => Err(UNEXPECTED),
        }
    }

    /// Watches the addresses of the service at `path`, which does not have to exist yet.
    #[must_use]
    pub fn service(&self, path: &str) -> ServiceWatch {
        let mut directory = self.start(Directory::new(path));
        directory.send(Directory::look);
        ServiceWatch(Follower::new(directory, path, |event| match event {
            DirectoryEvent::All(members) => Ok(ServiceEvent::Snapshot(members)),
            DirectoryEvent::Came(member) => Ok(ServiceEvent::Added(member)),
            DirectoryEvent::Changed(member) => Ok(ServiceEvent::Changed(member)),
            DirectoryEvent::Went(member) => Ok(ServiceEvent::Removed(member)),
            DirectoryEvent::Failed(error) => Err(error),
        }))
    }
}

impl ServiceWatch {
    /// Waits for the next change to the addresses.
    ///
    /// This method is cancel safe: dropping the future loses no events.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn next_event(&mut self) -> Result<ServiceEvent, ClientError> {
        self.0.next_event().await
    }

    /// Returns the addresses in unspecified order. They change only while events are being read.
    pub fn addresses(&self) -> impl Iterator<Item = &Bytes> {
        self.0.running.recipe().addresses()
    }
}
