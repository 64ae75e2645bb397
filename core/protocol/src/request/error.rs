//! ZooKeeper's error codes.

use core::fmt;

use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantArray};

/// An error returned by the server. The discriminants are ZooKeeper's error codes.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Debug,
    Serialize,
    Deserialize,
    IntoStaticStr,
    VariantArray,
)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum Error {
    /// In the results of a failed multi: this operation preceded the failed one and was rolled
    /// back.
    Ok = 0,
    /// An internal server error occurred.
    SystemError = -1,
    /// In the results of a failed multi: this operation followed the failed one and was not
    /// attempted.
    RuntimeInconsistency = -2,
    /// The request is malformed, or larger than `NodeConfig::request_bytes`.
    MarshallingError = -5,
    /// The server does not support the operation.
    Unimplemented = -6,
    /// The path or another argument is invalid.
    BadArguments = -8,
    /// The new configuration has no quorum: its voters are not connected, or did not catch up.
    NewConfigNoQuorum = -13,
    /// Another membership change is in progress.
    ReconfigInProgress = -14,
    /// The znode does not exist.
    NoNode = -101,
    /// The client does not have the required permission.
    NoAuth = -102,
    /// The version of the znode or configuration does not match the expected version.
    BadVersion = -103,
    /// An ephemeral znode cannot have children.
    NoChildrenForEphemerals = -108,
    /// The znode already exists.
    NodeExists = -110,
    /// The znode has children.
    NotEmpty = -111,
    /// The session has ended.
    SessionExpired = -112,
    /// The access control list is not valid.
    InvalidAcl = -114,
    /// Authentication failed.
    AuthFailed = -115,
    /// The session has moved to another connection.
    SessionMoved = -118,
    /// A write was sent to a read-only server.
    NotReadOnly = -119,
    /// A read-only session is local to one server and cannot create ephemeral znodes.
    EphemeralOnLocalSession = -120,
    /// The connection has no such watch.
    NoWatcher = -121,
    /// This server does not allow clients to change the membership.
    ReconfigDisabled = -123,
    /// The server requires authentication before other requests.
    SessionClosedRequireSaslAuth = -124,
    /// The change would exceed a hard quota.
    QuotaExceeded = -125,
    /// The server is overloaded, or this client is sending too many requests.
    ThrottledOp = -127,
    /// A write was retried after its cached reply was evicted, so it may or may not have been
    /// applied. ZooKeeper has no equivalent error.
    OutcomeUnknown = -1_000,
}

impl Error {
    /// All errors, in declaration order.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// ZooKeeper's error code.
    #[must_use]
    pub const fn code(self) -> i32 {
        self as i32
    }

    /// The error's name in JSON, for example `NO_NODE`.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Formats the error as a human-readable message.
impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ok => "rolled back because a later operation failed",
            Self::SystemError => "internal server error",
            Self::RuntimeInconsistency => "not attempted because an earlier operation failed",
            Self::MarshallingError => "the request is malformed or too large",
            Self::Unimplemented => "the server does not support this operation",
            Self::BadArguments => "the path or another argument is not valid",
            Self::NewConfigNoQuorum => {
                "the voters of the new configuration are not responding or have not caught up"
            }
            Self::ReconfigInProgress => "another membership change is in progress",
            Self::NoNode => "there is no such znode",
            Self::NoAuth => "permission denied",
            Self::BadVersion => "the znode's version does not match",
            Self::NoChildrenForEphemerals => "an ephemeral znode cannot have children",
            Self::NodeExists => "the znode already exists",
            Self::NotEmpty => "the znode has children",
            Self::SessionExpired => "the session has ended",
            Self::InvalidAcl => "the ACL is not valid",
            Self::AuthFailed => "authentication failed",
            Self::SessionMoved => "the session has moved to another connection",
            Self::NotReadOnly => "this server has no leader and serves only reads",
            Self::EphemeralOnLocalSession => "a read-only session cannot have ephemeral znodes",
            Self::NoWatcher => "there is no such watch",
            Self::ReconfigDisabled => "this server does not allow clients to change the membership",
            Self::SessionClosedRequireSaslAuth => "the server requires authentication",
            Self::QuotaExceeded => {
                "the change would exceed a hard quota, or the disks of the servers are nearly full"
            }
            Self::ThrottledOp => "the server is throttling these requests; try again later",
            Self::OutcomeUnknown => {
                "this change may or may not have been applied: its result is no longer stored"
            }
        })
    }
}

impl core::error::Error for Error {}
