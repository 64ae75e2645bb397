//! An async API for service discovery: instances register their addresses, and clients watch them.

use bytes::Bytes;
use futures_util::Stream;
use futures_util::stream::unfold;
use otterkeeper_protocol::recipe::group::{GroupMember, Member, MemberEvent};
use otterkeeper_protocol::recipe::service::{Directory, DirectoryEvent};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::running::{Running, unique};

/// A service address or a group member, which is deregistered when this value is dropped.
///
/// If the session expires, the address is registered again in the next session.
#[derive(Debug)]
#[must_use = "the address is deregistered when this is dropped"]
pub struct Registration {
    /// Ends the task, by a message or when it is dropped.
    leave: oneshot::Sender<()>,
    task: JoinHandle<Result<(), ClientError>>,
}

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
    /// Registers `address` as an instance of the service at `path`. Dropping the future cancels the registration.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn register(&self, path: &str, address: &str) -> Result<Registration, ClientError> {
        self.join(path, address.to_owned()).await
    }

    /// Joins the group at `path` until the guard is dropped. The other members can read `data`.
    ///
    /// # Errors
    /// Fails if the server returns an error or the client is closed.
    pub async fn join(
        &self,
        path: &str,
        data: impl Into<Bytes>,
    ) -> Result<Registration, ClientError> {
        let mut member = self.start(Member::new(path, unique(), data.into()));
        member.send(Member::join);
        let path = path.to_owned();
        loop {
            match member.next_event().await {
                Some(MemberEvent::Joined { .. }) => break,
                Some(MemberEvent::Failed(error)) => return Err(ClientError::Refused(error, path)),
                Some(_) => {}
                None => return Err(member.client.closed()),
            }
        }
        let (leave, left) = oneshot::channel();
        let task = tokio::spawn(stay(member, path, left));
        Ok(Registration { leave, task })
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

impl Registration {
    /// Deregisters the address and waits for the reply.
    ///
    /// # Errors
    /// Fails if the server returns an error, if it rejected an earlier attempt to re-register the address, or if the
    /// client is closed.
    pub async fn deregister(self) -> Result<(), ClientError> {
        // If the task has ended, its result says why.
        let _ = self.leave.send(());
        self.task.await.unwrap_or(Err(CLOSED))
    }
}

/// Keeps a member in its group until `left` fires or its sender is dropped.
async fn stay(
    mut member: Running<Member>,
    path: String,
    mut left: oneshot::Receiver<()>,
) -> Result<(), ClientError> {
    let mut is_leaving = false;
    loop {
        tokio::select! {
            event = member.next_event() => match event {
                Some(MemberEvent::Left) => return Ok(()),
                Some(MemberEvent::Failed(error)) => return Err(ClientError::Refused(error, path)),
                Some(_) => {}
                None => return Err(member.client.closed()),
            },
            _ = &mut left, if !is_leaving => {
                is_leaving = true;
                member.send(Member::leave);
            }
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
        Ok(match self.next_directory_event().await? {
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

    /// The next event as the recipe says it, without its errors.
    pub(crate) async fn next_directory_event(&mut self) -> Result<DirectoryEvent, ClientError> {
        match self.directory.next_event().await {
            Some(DirectoryEvent::Failed(error)) => {
                Err(ClientError::Refused(error, self.path.clone()))
            }
            Some(event) => Ok(event),
            None => Err(self.directory.client.closed()),
        }
    }

    /// Returns the currently known addresses, in unspecified order.
    pub fn addresses(&self) -> impl Iterator<Item = &Bytes> {
        self.directory.recipe().present().map(|member| &member.data)
    }
}
