//! Follows the addresses of a service.

use bytes::Bytes;
use futures_util::Stream;
use futures_util::stream::unfold;
use otterkeeper_protocol::recipe::group::GroupMember;
use otterkeeper_protocol::recipe::service::{Directory, DirectoryEvent};

use crate::client::Client;
use crate::error::{ClientError, UNEXPECTED};
use crate::running::Running;

/// A live view of a service's addresses. Returned by [`Client::service`].
#[derive(Debug)]
pub struct ServiceWatch {
    directory: Running<Directory>,
    path: String,
}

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
        ServiceWatch {
            directory,
            path: path.into(),
        }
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
        Ok(match self.directory.next().await? {
            DirectoryEvent::All(members) => ServiceEvent::Snapshot(members),
            DirectoryEvent::Came(member) => ServiceEvent::Added(member),
            DirectoryEvent::Changed(member) => ServiceEvent::Changed(member),
            DirectoryEvent::Went(member) => ServiceEvent::Removed(member),
            DirectoryEvent::Failed(error) => {
                return Err(ClientError::Refused(error, self.path.clone()));
            }
        })
    }

    /// Converts the watch into a `Stream` of events, which ends after the first error.
    pub fn into_stream(self) -> impl Stream<Item = Result<ServiceEvent, ClientError>> + Send {
        unfold(Some(self), async |watch| {
            let mut watch = watch?;
            let event = watch.next_event().await;
            let goes_on = event.is_ok();
            Some((event, goes_on.then_some(watch)))
        })
    }

    /// Returns the currently known addresses, in unspecified order.
    pub fn addresses(&self) -> impl Iterator<Item = &Bytes> {
        self.directory.recipe().addresses()
    }
}
