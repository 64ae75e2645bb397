//! Binary frames between a client and a server over a WebSocket. Each frame is one message in
//! postcard.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::codec::{decoded, encoded};
use super::{WireError, format};
use crate::base::id::{Index, SessionId};
use crate::request::{
    Acl, CloseReason, Error, Explained, Identity, Listed, Password, Reply, ReplyCache, Request,
    Response, Stat, WatchEvent,
};

/// A request from client to server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ClientFrame {
    /// The client's ID for the request, which the reply echoes.
    pub id: u64,
    /// The request.
    pub request: Request,
}

/// A message from server to client.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ServerFrame {
    /// The reply to a request.
    Reply {
        /// The client's ID for the request.
        id: u64,
        /// The reply.
        reply: Reply,
    },
    /// A watch fired.
    Event(WatchEvent),
    /// The server closes the connection for this reason.
    Bye(CloseReason),
    /// How many replies the session keeps. It follows the reply to `Connect`, if the client's URL
    /// asks for it.
    ReplyCache(ReplyCache),
    /// The cluster's feature level. It precedes the reply to `Connect` and the first reply after
    /// a raise, if the client's URL asks for it.
    Level(u32),
}

/// Encodes a frame for the server.
#[must_use]
pub fn encode_client(frame: &ClientFrame) -> Bytes {
    encoded(format::CLIENT, frame)
}

/// The opposite of `encode_client`.
///
/// # Errors
/// If the bytes hold no client frame.
pub fn decode_client(bytes: &[u8]) -> Result<ClientFrame, WireError> {
    decoded(format::CLIENT, bytes)
}

/// Encodes a frame for the client.
#[must_use]
pub fn encode_server(frame: &ServerFrame) -> Bytes {
    encoded(format::CLIENT, frame)
}

/// The opposite of `encode_server`.
///
/// # Errors
/// If the bytes hold no server frame.
pub fn decode_server(bytes: &[u8]) -> Result<ServerFrame, WireError> {
    Ok(match decoded::<Frame>(format::CLIENT, bytes)? {
        Frame::Reply {
            id,
            reply: (zxid, result),
        } => {
            let single =
                |answer: Result<Answer<Never>, Error>| Ok(answer?.response(|no| match no {}));
            let multi =
                |answers: Vec<_>| Response::Multi(answers.into_iter().map(single).collect());
            let result = result.map(|answer| answer.response(multi));
            ServerFrame::Reply {
                id,
                reply: Reply { zxid, result },
            }
        }
        Frame::Event(event) => ServerFrame::Event(event),
        Frame::Bye(reason) => ServerFrame::Bye(reason),
        Frame::ReplyCache(cache) => ServerFrame::ReplyCache(cache),
        Frame::Level(level) => ServerFrame::Level(level),
    })
}

/// `ServerFrame` for decoding. The results of a multi cannot contain another multi, so no input can
/// make the decoder recurse.
///
/// `Response::Multi` itself is recursive, and programs match that variant. So the type stays as it
/// is, and the decoder has this second definition of the same bytes.
#[derive(Deserialize)]
enum Frame {
    Reply {
        id: u64,
        reply: (Index, Result<Answer<Results>, Error>),
    },
    Event(WatchEvent),
    Bye(CloseReason),
    ReplyCache(ReplyCache),
    Level(u32),
}

/// The results of a multi.
type Results = Vec<Result<Answer<Never>, Error>>;

/// `Response` for reading, with the type of a multi's results as a parameter.
#[derive(Deserialize)]
enum Answer<M> {
    Connected {
        session: SessionId,
        password: Password,
        timeout_ms: u32,
        read_only: bool,
    },
    Expired,
    Created {
        path: String,
        stat: Option<Stat>,
    },
    Deleted,
    Stat(Stat),
    Checked,
    Data {
        data: Option<Bytes>,
        stat: Stat,
    },
    Acl {
        acl: Vec<Acl>,
        stat: Stat,
    },
    Children {
        names: Vec<String>,
        stat: Stat,
    },
    Multi(M),
    Count(u32),
    Paths(Vec<String>),
    Page {
        znodes: Vec<Listed>,
        stat: Stat,
        more: bool,
    },
    Watching {
        complete: bool,
    },
    WatchesSet {
        complete: bool,
    },
    WatchesFound,
    WatchesRemoved,
    Synced {
        path: String,
    },
    Authenticated,
    Identities(Vec<Identity>),
    Pong,
    Closed,
    Explained(Explained),
}

impl<M> Answer<M> {
    fn response(self, multi: impl FnOnce(M) -> Response) -> Response {
        match self {
            Self::Connected {
                session,
                password,
                timeout_ms,
                read_only,
            } => Response::Connected {
                session,
                password,
                timeout_ms,
                read_only,
            },
            Self::Expired => Response::Expired,
            Self::Created { path, stat } => Response::Created { path, stat },
            Self::Deleted => Response::Deleted,
            Self::Stat(stat) => Response::Stat(stat),
            Self::Checked => Response::Checked,
            Self::Data { data, stat } => Response::Data { data, stat },
            Self::Acl { acl, stat } => Response::Acl { acl, stat },
            Self::Children { names, stat } => Response::Children { names, stat },
            Self::Multi(results) => multi(results),
            Self::Count(count) => Response::Count(count),
            Self::Paths(paths) => Response::Paths(paths),
            Self::Page { znodes, stat, more } => Response::Page { znodes, stat, more },
            Self::Watching { complete } => Response::Watching { complete },
            Self::WatchesSet { complete } => Response::WatchesSet { complete },
            Self::WatchesFound => Response::WatchesFound,
            Self::WatchesRemoved => Response::WatchesRemoved,
            Self::Synced { path } => Response::Synced { path },
            Self::Authenticated => Response::Authenticated,
            Self::Identities(ids) => Response::Identities(ids),
            Self::Pong => Response::Pong,
            Self::Closed => Response::Closed,
            Self::Explained(explained) => Response::Explained(explained),
        }
    }
}

/// A type without values, so that decoding it always fails.
enum Never {}

impl<'de> Deserialize<'de> for Never {
    fn deserialize<D: Deserializer<'de>>(_: D) -> Result<Self, D::Error> {
        Err(D::Error::custom("a multi cannot be nested"))
    }
}
