//! Client errors and their messages.

use core::fmt;
use std::io;
use std::sync::Arc;

use otterkeeper_protocol::internal::no_room_for_claims;
use otterkeeper_protocol::request::{CloseReason, Error, Op};
use otterkeeper_protocol::service::path;

/// An error returned by the client. Use [`ClientError::kind`] to match on the cause.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ClientError {
    /// No server answered.
    Unreachable(Vec<Attempt>),
    /// No server accepted the connection, but at least one is running.
    Rejected(Vec<Attempt>),
    /// These servers accepted the connection, but had no leader before the timeout.
    Leaderless(Vec<String>),
    /// The client is closed, or could not read a reply.
    Closed(&'static str),
    /// The session ended or the request timed out before a reply arrived. A write may have been
    /// applied.
    OutcomeUnknown(&'static str),
    /// The session expired before the request was sent. Nothing was changed.
    SessionExpired,
    /// The request timed out before it was sent. Nothing was changed.
    NotSent,
    /// The server returned this error for the znode at this path. If the error has several possible
    /// causes, [`Client::cause`](crate::Client::cause) returns the one that applies.
    Refused(Error, String),
}

/// The category of a [`ClientError`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ErrorKind<'a> {
    /// No server accepted the connection.
    Unreachable,
    /// Some servers accepted the connection, but had no leader before the timeout.
    Leaderless,
    /// The client is closed, or could not read a reply.
    Closed,
    /// The session ended or the request timed out before a reply arrived. A write may have been
    /// applied.
    OutcomeUnknown,
    /// The session expired before the request was sent. Nothing was changed.
    SessionExpired,
    /// The request timed out before it was sent. Nothing was changed.
    NotSent,
    /// The server returned an error.
    Server {
        /// The server's error.
        source: Error,
        /// The path of the znode that caused the error.
        path: &'a str,
    },
}

/// A failed attempt to connect to one server.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// The server, as `HOST:PORT`.
    pub server: String,
    /// Why it failed.
    pub cause: Arc<io::Error>,
}

impl PartialEq for Attempt {
    fn eq(&self, other: &Self) -> bool {
        self.server == other.server && self.cause.to_string() == other.cause.to_string()
    }
}

impl Eq for Attempt {}

fn attempts(summary: &str, tried: &[Attempt]) -> String {
    let tried = tried
        .iter()
        .map(|Attempt { server, cause }| format!("{server}: {cause}"));
    match &tried.collect::<Vec<_>>()[..] {
        [] => "no server was specified".into(),
        tried => format!("{summary} ({})", tried.join("; ")),
    }
}

/// The error of every call on a closed client.
pub(crate) const CLOSED: ClientError = ClientError::Closed("the client is closed");
pub(crate) const UNEXPECTED: ClientError =
    ClientError::Closed("the server sent a reply that this client cannot read");

impl ClientError {
    pub(crate) fn of_recipe(error: Error, path: String) -> Self {
        if error == Error::OutcomeUnknown {
            Self::OutcomeUnknown("the session has ended")
        } else {
            Self::Refused(error, path)
        }
    }

    /// Returns the category of this error.
    #[must_use]
    pub fn kind(&self) -> ErrorKind<'_> {
        match self {
            Self::Unreachable(_) | Self::Rejected(_) => ErrorKind::Unreachable,
            Self::Leaderless(_) => ErrorKind::Leaderless,
            Self::Closed(_) => ErrorKind::Closed,
            Self::OutcomeUnknown(_) => ErrorKind::OutcomeUnknown,
            Self::SessionExpired => ErrorKind::SessionExpired,
            Self::NotSent => ErrorKind::NotSent,
            Self::Refused(error, path) => ErrorKind::Server {
                source: *error,
                path,
            },
        }
    }
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreachable(tried) => f.write_str(&attempts("no server can be reached", tried)),
            Self::Rejected(tried) => {
                f.write_str(&attempts("no server accepted the connection", tried))
            }
            Self::Leaderless(servers) => write!(
                f,
                "{} answers but has no leader: a majority of the members must be running and able to reach each other",
                servers.join(", ")
            ),
            Self::Closed(why) => write!(f, "the connection was lost: {why}"),
            Self::OutcomeUnknown(why) => write!(
                f,
                "no reply: {why}; a change may have been applied, so check before retrying"
            ),
            Self::SessionExpired => {
                f.write_str("the session has expired, and nothing was changed; try again")
            }
            Self::NotSent => f.write_str(
                "the request timed out while it waited for a connection or for earlier requests, \
                 and nothing was changed",
            ),
            Self::Refused(error, path) => f.write_str(&explain(*error, path)),
        }
    }
}

impl core::error::Error for ClientError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Refused(error, _) => Some(error),
            Self::Unreachable(tried) | Self::Rejected(tried) => {
                let mut causes = tried.iter().map(|attempt| &*attempt.cause);
                Some(causes.find(|cause| cause.raw_os_error().is_some())?)
            }
            _ => None,
        }
    }
}

/// The reason why a server closed a connection, as text for people.
#[must_use]
pub fn why(reason: Option<CloseReason>) -> &'static str {
    match reason {
        None => "the server disconnected or stopped responding",
        Some(CloseReason::Closed) => "the session was closed",
        Some(CloseReason::Expired) => "the session has expired",
        Some(CloseReason::Moved) => "the session moved to another connection",
        Some(CloseReason::Behind) => "the server is behind this client or its cluster",
        Some(CloseReason::Leaderless) => "the server has had no leader for too long",
        Some(CloseReason::SnapshotInstalled) => {
            "the server installed a snapshot, and watches may have missed changes"
        }
        Some(CloseReason::AuthFailed) => "the server rejected this client's authentication",
        Some(CloseReason::ReadOnlyOver) => {
            "the server has a leader again and is closing its read-only sessions"
        }
        Some(CloseReason::Refused) => {
            "the server is not accepting more connections, or a request exceeds a limit"
        }
    }
}

/// The path of the znode that an error of this operation is about. The parent decides whether a
/// znode may be created or deleted.
#[must_use]
pub fn culprit(error: Error, op: &Op) -> &str {
    match (op, error) {
        (Op::Create { path, .. }, Error::NoNode | Error::NoAuth)
        | (Op::Delete { path, .. }, Error::NoAuth) => path::parent(path),
        (op, _) => op.path(),
    }
}

/// An error of the server about the znode at `path`, as text for people.
#[must_use]
pub fn explain(error: Error, path: &str) -> String {
    match error {
        Error::NoNode => format!("{path} does not exist"),
        Error::NodeExists => format!("{path} already exists"),
        Error::BadVersion => format!("{path} is not at the expected version"),
        Error::NotEmpty => format!("{path} has children; delete them first"),
        Error::NoChildrenForEphemerals => {
            format!("the parent of {path} is ephemeral and cannot have children")
        }
        Error::BadArguments if path::is_system(path) => {
            format!("{path} is a system znode and cannot be changed")
        }
        Error::BadArguments if let Err(why) = path::check(path) => {
            format!("{path:?} is not a valid path: {why}")
        }
        Error::InvalidAcl => "the ACL is not valid".into(),
        Error::NoAuth => format!("permission denied for {path}"),
        Error::SessionExpired => "the session has expired".into(),
        Error::OutcomeUnknown => {
            format!("{path} may or may not have been changed; check before retrying")
        }
        Error::ReconfigDisabled => "clients are not allowed to change the membership".into(),
        Error::QuotaExceeded if let Some(advice) = no_room_for_claims(path) => advice,
        Error::QuotaExceeded => {
            format!(
                "{path}: a hard quota or a limit on watches or ephemeral znodes has been reached, or the servers' disks are nearly full"
            )
        }
        Error::MarshallingError => format!("{path}: the request exceeds the servers' size limit"),
        Error::NoWatcher => format!("there is no such watch at {path}"),
        other => format!("{path}: {other} ({})", other.name()),
    }
}
