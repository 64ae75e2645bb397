//! The output half of a connection: it turns the node's replies and events into frames.

use core::cell::RefCell;
use core::mem;
use std::rc::Rc;

use bytes::Bytes;
use otterkeeper_client::internal::{EMPTY_PART, PART_BYTES};
use otterkeeper_node::base::id::Index;
use otterkeeper_node::config::FEATURE_LEVEL;
use otterkeeper_node::flow::Connection;
use otterkeeper_node::node::{CloseCause, RefusalCause};
use otterkeeper_node::request::{CloseReason, Error, Reply, Response, WatchCursor, WatchEvent};
use otterkeeper_node::wire::client::{ServerFrame, encode_server};
use otterkeeper_node::wire::json;
use tokio_tungstenite::tungstenite::protocol::frame::coding::OpCode;

use super::PONG;
use super::frames::{self, BINARY, TEXT};
use crate::api::refusal_cause;
use crate::driver::{ClientSink, Encoder, NodeHandle};

/// The explanation that makes a ready reply the usual refusal of a request that is too long.
pub(super) const TOO_LONG: &str = "too long";

/// Encoding of the frames on one connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Encoding {
    Json,
    Binary,
}

/// Frames that wait to be sent.
pub(super) struct Outbox {
    pub(super) encoding: Encoding,
    pub(super) flow: Connection,
    /// Timeout of the session in milliseconds, once it is open.
    pub(super) session_ms: Option<u32>,
    /// A description of the size limit on a write, as of the last long request.
    pub(super) too_long: String,
    /// The highest zxid that the client has been sent.
    zxid: Index,
    /// Why the connection is to be closed once all frames are sent.
    pub(super) closing: Option<CloseReason>,
    /// Whether it is to be closed then because the server stops.
    pub(super) is_sent_away: bool,
    accepts_parts: bool,
    /// Whether the node's next answer to [`PONG`] is passed on as an empty part.
    pub(super) owes_empty_part: bool,
}

impl Outbox {
    pub(super) fn new(flow: Connection, accepts_parts: bool) -> Self {
        Self {
            too_long: String::new(),
            encoding: Encoding::Json,
            flow,
            session_ms: None,
            zxid: Index(0),
            closing: None,
            is_sent_away: false,
            accepts_parts,
            owes_empty_part: false,
        }
    }

    pub(super) const fn set_encoding(&mut self, encoding: Encoding) {
        self.encoding = encoding;
        self.flow.policy.is_json = matches!(encoding, Encoding::Json);
    }

    pub(super) fn sends_parts(&self) -> bool {
        self.accepts_parts && self.encoding == Encoding::Binary
    }

    /// Whether a reply of this length is sent in parts.
    fn splits(&self, length: usize) -> bool {
        length > PART_BYTES && self.sends_parts()
    }

    /// Queues a frame, and returns its length.
    fn push_frame(
        &mut self,
        json: impl FnOnce() -> String,
        binary: impl FnOnce() -> ServerFrame,
    ) -> usize {
        match self.encoding {
            Encoding::Json => frames::push_owned(self.flow.output(), TEXT, json().into()),
            Encoding::Binary => self.push(BINARY, &encode_server(&binary())),
        }
    }

    /// Queues a frame with this payload, and returns its length.
    pub(super) fn push(&mut self, opcode: OpCode, payload: &[u8]) -> usize {
        frames::push(self.flow.output(), opcode, payload)
    }
}

/// The node's end of an [`Outbox`].
pub(super) struct Sink {
    pub(super) out: Rc<RefCell<Outbox>>,
    pub(super) node: NodeHandle,
    /// Whether the client accepts text frames among binary ones.
    pub(super) wants_causes: bool,
    pub(super) wants_reply_cache: bool,
    /// The feature level that the client knows of, if it has asked for it.
    pub(super) announced_level: Option<u32>,
}

impl Sink {
    fn answer(&mut self, tag: u64, reply: Reply, cause: Option<RefusalCause>) {
        self.announce_level();
        let mut out = self.out.borrow_mut();
        if tag == PONG {
            if mem::take(&mut out.owes_empty_part) {
                out.push(BINARY, &EMPTY_PART);
            }
            // The level may have been announced.
            if out.flow.unsent() > 0 {
                out.flow.add_output();
            }
            return;
        }
        out.zxid = out.zxid.max(reply.zxid);
        let is_connected = matches!(reply.result, Ok(Response::Connected { .. }));
        if let Ok(Response::Connected { timeout_ms, .. }) = &reply.result {
            out.session_ms = Some(*timeout_ms);
            out.flow.open_session(*timeout_ms);
        }
        let cause = match reply.result {
            Err(Error::MarshallingError) => Some(format!("the request is {}", out.too_long)),
            _ => cause.map(|cause| {
                self.node
                    .with_view(|view| refusal_cause::of_request(view, cause))
            }),
        };
        self.announce(&mut out, cause.as_deref());
        let length = match out.encoding {
            Encoding::Json => {
                let mut text = json_reply(tag, reply, cause.as_deref());
                if let Some(level) = self.announced_level.filter(|_| is_connected) {
                    text = json::with_level(&text, level);
                }
                out.push(TEXT, text.as_bytes())
            }
            Encoding::Binary => {
                let frame = encode_server(&ServerFrame::Reply { id: tag, reply });
                // A cause belongs to the very next message.
                if out.splits(frame.len()) && cause.is_none() {
                    frames::push_parts(out.flow.output(), frame.into())
                } else {
                    out.push(BINARY, &frame)
                }
            }
        };
        out.flow.add_reply(length);
        if is_connected && self.wants_reply_cache && out.encoding == Encoding::Binary {
            let cache = self.node.with_view(|view| view.machine().reply_cache());
            out.push(BINARY, &encode_server(&ServerFrame::ReplyCache(cache)));
        }
    }

    fn announce_level(&mut self) {
        let Some(known) = self
            .announced_level
            .as_mut()
            .filter(|known| **known < FEATURE_LEVEL)
        else {
            return;
        };
        let level = self.node.with_view(|view| view.machine().features());
        let mut out = self.out.borrow_mut();
        if mem::replace(known, level) != level && out.encoding == Encoding::Binary {
            out.push(BINARY, &encode_server(&ServerFrame::Level(level)));
        }
    }

    /// Sends the cause of the next binary frame as a text frame, because the binary format has no
    /// field for it.
    fn announce(&self, out: &mut Outbox, cause: Option<&str>) {
        if let Some(cause) = cause.filter(|_| self.wants_causes && out.encoding == Encoding::Binary)
        {
            out.push(TEXT, cause.as_bytes());
        }
    }
}

fn json_reply(id: u64, reply: Reply, cause: Option<&str>) -> String {
    match (&reply.result, cause) {
        (Err(error), Some(cause)) => json::encode_error(id, *error, cause),
        (Ok(Response::Watching { .. } | Response::WatchesSet { .. }), _) => {
            json::with_cursor(&json::encode_reply(id, &reply), reply.zxid.into())
        }
        _ => json::encode_owned_reply(id, reply),
    }
}

/// A `bye` in JSON, with its cause as `message`.
fn bye(reason: CloseReason, cause: Option<&str>) -> String {
    let plain = json::encode_bye(reason);
    match (cause, serde_json::from_str::<serde_json::Value>(&plain)) {
        (Some(cause), Ok(mut bye)) => {
            bye["message"] = cause.into();
            bye.to_string()
        }
        _ => plain,
    }
}

impl ClientSink for Sink {
    fn reply(&mut self, tag: u64, reply: Reply) {
        self.answer(tag, reply, None);
    }

    fn refuse(&mut self, tag: u64, reply: Reply, cause: RefusalCause) {
        self.answer(tag, reply, Some(cause));
    }

    fn is_json(&self) -> bool {
        self.out.borrow().encoding == Encoding::Json
    }

    fn encoder(&self, id: u64) -> Option<Encoder> {
        let encoding = self.out.borrow().encoding;
        Some(Box::new(move |reply| match encoding {
            Encoding::Json => json::encode_owned_reply(id, reply).into(),
            Encoding::Binary => encode_server(&ServerFrame::Reply { id, reply }).into(),
        }))
    }

    fn encoded_reply(&mut self, _: u64, zxid: Index, reply: Vec<u8>) {
        let out = &mut *self.out.borrow_mut();
        let opcode = match out.encoding {
            Encoding::Json => TEXT,
            Encoding::Binary => BINARY,
        };
        out.zxid = out.zxid.max(zxid);
        out.flow.mark_delayed();
        let length = if out.splits(reply.len()) {
            frames::push_parts(out.flow.output(), reply)
        } else {
            frames::push_owned(out.flow.output(), opcode, reply)
        };
        out.flow.add_reply(length);
    }

    /// The only such replies are refusals, and their bytes are the reason.
    fn ready_reply(&mut self, tag: u64, explanation: Bytes) {
        let zxid = self.out.borrow().zxid;
        if explanation == TOO_LONG {
            let result = Err(Error::MarshallingError);
            return self.answer(tag, Reply { zxid, result }, None);
        }
        let (mut out, result) = (self.out.borrow_mut(), Err(Error::BadArguments));
        let message = String::from_utf8_lossy(&explanation);
        let length = out.push_frame(
            || json::encode_error(tag, Error::BadArguments, &message),
            || ServerFrame::Reply {
                id: tag,
                reply: Reply { zxid, result },
            },
        );
        out.flow.add_reply(length);
    }

    fn event(&mut self, event: WatchEvent, cursor: WatchCursor) {
        let json = || json::with_cursor(&json::encode_event(&event), cursor);
        let mut out = self.out.borrow_mut();
        out.push_frame(json, || ServerFrame::Event(event.clone()));
        out.flow.add_output();
    }

    fn hangup(&mut self, cause: CloseCause) {
        let mut out = self.out.borrow_mut();
        let (reason, cause) = (cause.into(), refusal_cause::of_close(cause));
        self.announce(&mut out, cause);
        out.push_frame(|| bye(reason, cause), || ServerFrame::Bye(reason));
        out.closing = Some(reason);
        out.flow.wake();
    }

    fn send_away(&mut self) {
        let mut out = self.out.borrow_mut();
        out.is_sent_away = true;
        out.flow.wake();
    }

    fn is_congested(&self) -> bool {
        self.out.borrow().flow.unsent() > 0
    }
}
