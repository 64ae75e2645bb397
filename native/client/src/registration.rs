//! Membership in a group or a service, which a background task keeps up.

use core::time::Duration;

use bytes::Bytes;
use otterkeeper_protocol::recipe::group::{Member, MemberEvent};
use tokio::sync::{oneshot, watch};
use tokio::time::timeout;

use crate::client::Client;
use crate::error::{CLOSED, ClientError};
use crate::lease::Lease;
use crate::running::{Running, unique};

/// How often `rejoined` reads the clock. A lease that lapsed during a pause can be renewed without
/// any event.
const RECHECK: Duration = Duration::from_millis(100);

/// A service address or a group member, which is deregistered when this value is dropped.
///
/// If the session expires or the znode is deleted, the address is registered again, with a new
/// znode and token. While a quota or a full disk leaves no room, the client keeps trying.
///
/// ```no_run
/// # use otterkeeper_client::{Client, ClientError};
/// # async fn example(client: Client) -> Result<(), ClientError> {
/// let mut registration = client.register("/services/mail", "10.0.0.7:25").await?;
/// loop {
///     println!("registered as {}", registration.znode());
///     registration.lost().await;
///     registration.rejoined().await?;
/// }
/// # }
/// ```
#[derive(Debug)]
#[must_use = "the address is deregistered when this is dropped"]
pub struct Registration {
    /// Ends the task, by a message or when it is dropped.
    leave: oneshot::Sender<()>,
    state: watch::Receiver<State>,
    /// The token when the program last waited, so that `lost` misses no short absence.
    seen_token: u64,
}

#[derive(Default, Debug)]
struct State {
    znode: String,
    token: u64,
    /// `None` while the member has no znode.
    lease: Option<Lease>,
    /// Why the task has ended.
    end: Option<Result<(), ClientError>>,
}

impl State {
    fn is_held(&self) -> bool {
        self.lease.as_ref().is_some_and(Lease::is_certain)
    }
}

impl Client {
    /// Registers `address` as an instance of the service at `path`. Dropping the future cancels the
    /// registration.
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
        let mut state = State::default();
        while state.lease.is_none() {
            update(&mut state, member.next_event().await, &member, path);
            state.end.take().transpose()?;
        }
        let seen_token = state.token;
        let ((sender, state), (leave, left)) = (watch::channel(state), oneshot::channel());
        self.runtime.spawn(stay(member, path.into(), sender, left));
        Ok(Registration {
            leave,
            state,
            seen_token,
        })
    }
}

impl Registration {
    /// Returns the path of the member's latest znode.
    #[must_use]
    pub fn znode(&self) -> String {
        self.state.borrow().znode.clone()
    }

    /// Returns the latest token, by which the member finds itself among the others.
    #[must_use]
    pub fn token(&self) -> u64 {
        self.state.borrow().token
    }

    /// Returns whether the member is certainly registered. This reads the clock, so it is right
    /// even after the process was paused.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.state.borrow().is_held()
    }

    /// Completes when the member may no longer be registered, or has had to register again since
    /// the last call. It reads the clock whenever it is polled, and is cancel safe.
    pub async fn lost(&mut self) {
        let lease = self.state.borrow().lease.clone().unwrap_or_default();
        let is_lost = |state: &State| !state.is_held() || state.token != self.seen_token;
        tokio::select! {
            biased;
            () = lease.lapsed() => {}
            _ = self.state.wait_for(is_lost) => {}
        }
        self.seen_token = self.token();
    }

    /// Waits until the member is certainly registered. This method is cancel safe.
    ///
    /// # Errors
    /// Fails if the client has given up, because it is closed, or because the server has refused
    /// the znode for another reason than a lack of room.
    pub async fn rejoined(&mut self) -> Result<(), ClientError> {
        while !self.is_held() {
            if let Ok(Err(_)) = timeout(RECHECK, self.state.changed()).await {
                let end = self.state.borrow().end.clone();
                return Err(end.and_then(Result::err).unwrap_or(CLOSED));
            }
        }
        self.seen_token = self.token();
        Ok(())
    }

    /// Deregisters the address and waits for the reply.
    ///
    /// # Errors
    /// Fails if the server returns an error, if it rejected an earlier attempt to re-register the
    /// address, or if the client is closed.
    pub async fn deregister(mut self) -> Result<(), ClientError> {
        // If the task has ended, its state says why.
        let _ = self.leave.send(());
        let state = self.state.wait_for(|state| state.end.is_some()).await;
        state
            .ok()
            .and_then(|state| state.end.clone())
            .unwrap_or(Err(CLOSED))
    }
}

fn update(state: &mut State, event: Option<MemberEvent>, member: &Running<Member>, path: &str) {
    let end = match event {
        Some(MemberEvent::Joined { token }) => {
            (state.znode, state.token) = (member.recipe().own_path(), token.0);
            state.lease = Some(member.lease());
            return;
        }
        Some(MemberEvent::Suspended | MemberEvent::Resumed) => return,
        Some(MemberEvent::Lost) => None,
        Some(MemberEvent::Left) => Some(Ok(())),
        Some(MemberEvent::Failed(error)) => Some(Err(ClientError::Refused(error, path.into()))),
        None => Some(Err(member.client.closed())),
    };
    (state.lease, state.end) = (None, end);
}

/// Keeps a member in its group until `left` fires or its sender is dropped.
async fn stay(
    mut member: Running<Member>,
    path: String,
    state: watch::Sender<State>,
    mut left: oneshot::Receiver<()>,
) {
    let mut is_leaving = false;
    while state.borrow().end.is_none() {
        tokio::select! {
            event = member.next_event() => {
                state.send_modify(|state| update(state, event, &member, &path));
            }
            _ = &mut left, if !is_leaving => {
                is_leaving = true;
                member.send(Member::leave);
            }
        }
    }
}
