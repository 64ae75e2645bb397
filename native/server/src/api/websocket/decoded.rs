//! What a client's text or binary frame says.

use otterkeeper_node::request::Request;
use otterkeeper_node::wire::client::{ClientFrame, decode_client};
use otterkeeper_node::wire::json::{self, JsonError};

use super::PONG;
use super::frames::Message;
use super::oversized::{count_parts, substitute};
use crate::api::parts;

pub(super) enum Decoded {
    /// A request with its ID, its length, and the changes that a resumed watch skips.
    Request(u64, Request, usize, Option<u32>),
    /// The ID of a request that was not decoded, and why it is refused.
    TooManyParts(u64, String),
    /// Invalid text, which gets an error reply.
    Refused(JsonError),
    /// Invalid bytes, which close the connection.
    Malformed,
}

impl Decoded {
    pub(super) fn of(message: &Message, request_bytes: usize) -> Self {
        match message {
            Message::Text(text) => match json::decode_resuming(text) {
                Ok((PONG, ..)) => Self::Refused(JsonError {
                    id: Some(PONG),
                    message: "this id is reserved".into(),
                }),
                Ok((id, request, seen)) => Self::Request(id, request, text.len(), seen),
                Err(error) => Self::Refused(error),
            },
            Message::Binary(bytes) => {
                let substitute = substitute(bytes, request_bytes);
                if substitute.is_none()
                    && let Some((id, count)) = count_parts(bytes)
                    && let Some(explanation) = parts::complaint(count, request_bytes)
                {
                    return Self::TooManyParts(id, explanation);
                }
                match substitute.map_or_else(|| decode_client(bytes), Ok) {
                    Ok(ClientFrame { id, mut request }) if id != PONG => {
                        // A client cannot vouch for the identity of new members: the node has them
                        // identified.
                        if let Request::Reconfig(change) = &mut request {
                            change.met.clear();
                        }
                        Self::Request(id, request, bytes.len(), None)
                    }
                    _ => Self::Malformed,
                }
            }
            _ => Self::Malformed,
        }
    }
}
