//! The requests that recipes send, and what their outcomes mean.

use alloc::format;
use alloc::string::String;
use alloc::vec;

use bytes::Bytes;

use crate::client::Outcome;
pub(crate) use crate::request::first_failure;
use crate::request::{Acl, CreateMode, Error, Op, Read, ReadKind, Request, Response, WatchMode};

/// Returns the path of the child `name` of `parent`.
pub(crate) fn join(parent: &str, name: &str) -> String {
    let parent = parent.strip_suffix('/').unwrap_or(parent);
    format!("{parent}/{name}")
}

pub(crate) fn create(path: String, data: Bytes, mode: CreateMode) -> Request {
    Request::Write(Op::Create {
        path,
        data: Some(data),
        acl: vec![Acl::open()],
        mode,
        stat: true,
    })
}

pub(crate) fn delete(path: String) -> Request {
    let version = -1;
    Request::Write(Op::Delete { path, version })
}

pub(crate) fn read(kind: ReadKind, path: String, watch: bool) -> Request {
    Request::Read(Read { kind, path, watch })
}

pub(crate) fn add_watch(path: &str, mode: WatchMode) -> Request {
    let (path, since) = (path.into(), None);
    Request::AddWatch { path, mode, since }
}

/// What an outcome means for the next step.
pub(crate) enum Answer<'a> {
    Yes(&'a Response),
    No(Error),
    /// The request may have been executed.
    Unknown,
    /// The request was not executed, and the session is about to end. The recipe pauses until the
    /// next session.
    Not,
}

pub(crate) fn answer(outcome: &Outcome) -> Answer<'_> {
    match outcome {
        Outcome::Answered(reply) => match &reply.result {
            Ok(response) => Answer::Yes(response),
            Err(Error::SessionExpired | Error::SessionMoved) => Answer::Not,
            Err(Error::OutcomeUnknown) => Answer::Unknown,
            Err(error) => Answer::No(*error),
        },
        Outcome::Unknown => Answer::Unknown,
        Outcome::Unsent => Answer::Not,
    }
}

/// How many bytes a batch may have, after one of `accepted` bytes has succeeded. A client does not
/// know the server's limit, and a request above four times that limit may cause a disconnect
/// instead of an error.
pub(crate) fn next_batch_bytes(accepted: usize, most: usize) -> usize {
    (3 * accepted).clamp(2 << 10, most)
}

/// Whether a request of many parts may succeed with fewer, because it or its reply exceeds one of
/// the server's limits.
pub(crate) const fn is_too_large(error: Error) -> bool {
    matches!(
        error,
        Error::QuotaExceeded | Error::MarshallingError | Error::BadArguments | Error::InvalidAcl
    )
}
