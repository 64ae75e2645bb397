//! Why a node refuses a request or closes a connection. The client protocols have one code for
//! several causes, so the node reports the cause too.

use super::outage::Outage;
use crate::base::id::Index;
use crate::request::{CloseReason, Error, Reply, Response};

/// Why a request was refused, where its error code is ambiguous.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RefusalCause {
    /// The write would exceed a hard quota.
    Quota,
    /// The members' disks are nearly full.
    DiskFull,
    /// The session has reached `NodeConfig::ephemerals_per_session`.
    EphemeralLimit,
    /// The connection has reached `NodeConfig::watches_per_connection`.
    WatchLimit,
    /// The results of a multi-read are too long for one reply.
    ReplyTooLong,
    /// The client's identity has reached `NodeConfig::requests_per_second`.
    RateLimit,
    /// Too many writes are waiting to be committed.
    Busy,
    /// The cluster mirrors a ZooKeeper ensemble, and serves only reads.
    Mirror,
    /// The tree has reached its share of the memory budget.
    MemoryFull,
    /// The ACL that a new znode would inherit locks its creator out, or is too long.
    InheritedAcl,
    /// The `auth` entries of the write's ACLs would expand to too many bytes.
    AclTooLong,
    /// The request cannot be split, and would occupy a member for too long.
    TooMuchWork,
    /// The write has a condition, which needs a higher feature level.
    OldLevel,
}

impl RefusalCause {
    /// The error code that the client receives.
    const fn error(self) -> Error {
        match self {
            Self::Quota
            | Self::DiskFull
            | Self::MemoryFull
            | Self::EphemeralLimit
            | Self::WatchLimit
            | Self::TooMuchWork
            | Self::ReplyTooLong => Error::QuotaExceeded,
            Self::RateLimit | Self::Busy => Error::ThrottledOp,
            Self::Mirror => Error::NotReadOnly,
            Self::OldLevel => Error::Unimplemented,
            Self::InheritedAcl | Self::AclTooLong => Error::InvalidAcl,
        }
    }

    /// The cause of an error from the state machine, which knows no limits other than quotas.
    pub(super) fn of_machine(error: Error) -> Option<Self> {
        (error == Error::QuotaExceeded).then_some(Self::Quota)
    }
}

/// An error on its way to a reply.
#[derive(Clone, Copy)]
pub(super) struct Failure {
    error: Error,
    cause: Option<RefusalCause>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let cause = RefusalCause::of_machine(error);
        Self { error, cause }
    }
}

impl From<RefusalCause> for Failure {
    fn from(cause: RefusalCause) -> Self {
        Self {
            error: cause.error(),
            cause: Some(cause),
        }
    }
}

/// Separates a result into the reply and the cause.
pub(super) fn reply_at(
    zxid: Index,
    result: Result<Response, Failure>,
) -> (Reply, Option<RefusalCause>) {
    let cause = result.as_ref().err().and_then(|failure| failure.cause);
    let result = result.map_err(|failure| failure.error);
    (Reply { zxid, result }, cause)
}

/// Why a node closed a client connection. It converts into the [`CloseReason`] for the client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CloseCause {
    /// The client closed the session.
    Closed,
    /// The session has expired.
    Expired,
    /// The session has moved to another connection.
    Moved,
    /// The client has seen a zxid that this member has not reached.
    Behind,
    /// This member has installed a snapshot, so watches may have missed changes.
    SnapshotInstalled,
    /// Authentication failed, or is required and was not attempted.
    AuthFailed,
    /// This member has a leader again, which ends its read-only sessions.
    ReadOnlyOver,
    /// A connection or request limit was exceeded, or a request arrived out of order.
    Refused,
    /// This member cannot serve clients.
    Outage(Outage),
    /// The cluster mirrors a ZooKeeper ensemble, and serves only read-only sessions.
    Mirror,
    /// The leader changed before the client's membership change was applied, so its outcome is
    /// unknown.
    LeaderChanged,
    /// A write without a session was not applied in time. It is in a log already, or never will be.
    WriteTimedOut,
}

impl From<CloseCause> for CloseReason {
    fn from(cause: CloseCause) -> Self {
        match cause {
            CloseCause::Closed => Self::Closed,
            CloseCause::Expired => Self::Expired,
            CloseCause::Moved => Self::Moved,
            CloseCause::Behind => Self::Behind,
            CloseCause::SnapshotInstalled => Self::SnapshotInstalled,
            CloseCause::AuthFailed => Self::AuthFailed,
            CloseCause::ReadOnlyOver => Self::ReadOnlyOver,
            CloseCause::Refused => Self::Refused,
            CloseCause::Outage(outage) => outage.close_reason(),
            CloseCause::Mirror | CloseCause::LeaderChanged | CloseCause::WriteTimedOut => {
                Self::Leaderless
            }
        }
    }
}

impl From<CloseReason> for CloseCause {
    fn from(reason: CloseReason) -> Self {
        match reason {
            CloseReason::Closed => Self::Closed,
            CloseReason::Expired => Self::Expired,
            CloseReason::Moved => Self::Moved,
            CloseReason::Behind => Self::Behind,
            CloseReason::SnapshotInstalled => Self::SnapshotInstalled,
            CloseReason::AuthFailed => Self::AuthFailed,
            CloseReason::ReadOnlyOver => Self::ReadOnlyOver,
            CloseReason::Refused => Self::Refused,
            CloseReason::Leaderless => Self::Outage(Outage::NoLeader),
        }
    }
}
