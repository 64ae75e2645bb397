//! Why a command failed, and the exit codes.

use std::io;

use otterkeeper_client::ClientError;
use otterkeeper_node::request::Error;

/// Exit code if an operation was refused, or has failed.
pub(crate) const FAILED: u8 = 1;
/// Exit code for invalid arguments.
pub(crate) const MISUSED: u8 = 2;
/// Exit code if no server can be reached, or if the cluster has no leader.
pub(crate) const UNREACHABLE: u8 = 3;
/// Exit code if a change may have been made, but its reply or its output was lost.
pub(crate) const UNKNOWN: u8 = 4;

/// Exit code after this error of a server or a recipe.
pub(crate) const fn code_of(error: Error) -> u8 {
    match error {
        Error::OutcomeUnknown => UNKNOWN,
        _ => FAILED,
    }
}

/// Why a command failed.
pub(crate) enum Failure {
    /// The cluster replied with an error about this path.
    Refused { error: Error, path: String },
    /// The cluster replied with an error, which has been printed as JSON.
    Answered { error: Error },
    /// No server opened a session.
    Connect(ClientError),
    /// The connection was lost.
    Client(ClientError),
    /// The arguments are invalid, and nothing was done.
    Usage(String),
    /// Writing to standard output failed.
    Output(io::Error),
    /// The error has been printed. The process ends with this exit code.
    Reported(u8),
    /// This signal has ended the command before its work was done.
    Interrupted(i32),
}

impl Failure {
    /// Whether the cluster replied with this error.
    pub(crate) fn is(&self, expected: Error) -> bool {
        matches!(self, Self::Refused { error, .. } | Self::Answered { error } if *error == expected)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Refused(error, path) => Self::Refused { error, path },
            error => Self::Client(error),
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Output(error)
    }
}
