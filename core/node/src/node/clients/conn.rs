//! One client connection: its identities, its session, and its requests without a reply.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;

use super::reply_queue::ReplyQueue;
use super::session_lease::Lease;
use crate::base::id::{Index, SessionId};
use crate::base::time::{Span, Time};
use crate::node::access::Identities;
use crate::node::cause::CloseCause;
use crate::service::watch::{Audience, Watches};

/// The grace period of a connection that an outage closes at once.
pub(super) const NO_GRACE: Span = Span(0);

#[derive(Clone)]
pub(super) struct Conn {
    pub(super) address: String,
    /// The identities that apply to the next request.
    pub(super) ids: Identities,
    pub(super) state: ConnState,
    /// Number of the last write on this attachment.
    pub(super) numbered: u64,
    /// The last write that was applied, and the last that may change the ACL of a znode.
    pub(super) applied: u64,
    pub(super) acl_changed_by: u64,
    /// The unanswered writes that inherit an ACL.
    pub(super) inheriting: VecDeque<u64>,
    pub(super) replies: ReplyQueue,
    /// When the client asked for its session.
    pub(super) asked_at: Time,
    pub(super) lease: Lease,
    /// Whether the client speaks ZooKeeper's protocol.
    pub(super) is_zookeeper: bool,
    /// How long the connection stays open during an outage that may pass by itself.
    pub(super) grace: Span,
    /// The persistent watches that are restored while more are to follow. Meanwhile the connection
    /// gets no events, because the last request replays them.
    pub(super) restoring: Option<Box<Watches>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnState {
    /// The client has not asked for a session yet.
    Fresh,
    /// The command that opens or attaches the session is in flight.
    Attaching {
        tag: u64,
    },
    Attached {
        session: SessionId,
        epoch: Index,
    },
    /// No more requests are accepted. Once the earlier ones are answered, the connection is closed
    /// for this reason.
    Parting {
        session: SessionId,
        epoch: Index,
        reason: CloseCause,
    },
    /// While there is no leader, the connection is served reads. Only this node knows the session.
    ReadOnly {
        session: SessionId,
    },
    /// The client has no session. It owns nothing, so it needs no lease.
    Sessionless,
}

impl Conn {
    pub(super) const fn new(address: String, ids: Identities) -> Self {
        Self {
            address,
            ids,
            state: ConnState::Fresh,
            numbered: 0,
            applied: 0,
            acl_changed_by: 0,
            inheriting: VecDeque::new(),
            replies: ReplyQueue::new(),
            asked_at: Time(0),
            lease: Lease::unlimited(),
            is_zookeeper: false,
            grace: NO_GRACE,
            restoring: None,
        }
    }

    pub(super) const fn audience(&self) -> Audience {
        match self.state {
            ConnState::Sessionless => Audience::Poll,
            _ if self.is_zookeeper => Audience::ZooKeeper,
            _ => Audience::Native,
        }
    }

    /// Stops accepting requests. The connection is closed once the earlier ones are answered.
    pub(super) fn part(&mut self, reason: CloseCause) {
        let (session, epoch) = match self.state {
            ConnState::Attached { session, epoch } => (session, epoch),
            ConnState::ReadOnly { session } => (session, Index(0)),
            ConnState::Sessionless => (SessionId(0), Index(0)),
            ConnState::Fresh | ConnState::Attaching { .. } | ConnState::Parting { .. } => return,
        };
        self.state = ConnState::Parting {
            session,
            epoch,
            reason,
        };
    }
}

impl ConnState {
    /// The session whose requests are answered on this connection.
    pub(super) const fn session(self) -> Option<SessionId> {
        match self {
            Self::Attached { session, .. }
            | Self::Parting { session, .. }
            | Self::ReadOnly { session } => Some(session),
            Self::Sessionless => Some(SessionId(0)),
            Self::Fresh | Self::Attaching { .. } => None,
        }
    }

    /// The session and the epoch whose writes are answered on this connection.
    pub(super) const fn attachment(self) -> Option<(SessionId, Index)> {
        match self {
            Self::Attached { session, epoch } | Self::Parting { session, epoch, .. } => {
                Some((session, epoch))
            }
            Self::Fresh | Self::Attaching { .. } | Self::ReadOnly { .. } | Self::Sessionless => {
                None
            }
        }
    }
}
