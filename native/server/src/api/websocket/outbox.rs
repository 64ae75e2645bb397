//! The half of a connection that the node talks to: it turns replies and events into frames, and counts what is open.

use core::cell::RefCell;
use std::rc::Rc;

use axum::extract::ws::Message;
use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::flow::Window;
use otterkeeper_node::node::{CloseCause, RefusalCause};
use otterkeeper_node::request::{CloseReason, Error, Reply, Response, WatchCursor, WatchEvent};
use otterkeeper_node::wire::client::{ServerFrame, encode_server};
use otterkeeper_node::wire::json;
use tokio::sync::Notify;

use super::PONG;
use crate::api::refusal_cause;
use crate::driver::{ClientSink, Encoder, NodeHandle};

/// Encoding of the frames on one connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Encoding {
    Json,
    Binary,
}

/// Frames that wait to be sent.
pub(super) struct Outbox {
    pub(super) encoding: Encoding,
    pub(super) frames: Vec<Message>,
    pub(super) bytes: usize,
    pub(super) window: Window,
    /// Whether frames have had to wait, for the socket or for the thread that built them, so that
    /// the lease is checked again.
    pub(super) is_backlog: bool,
    /// Whether the connection's task is waiting for input.
    pub(super) is_reading: bool,
    /// Whether `connect` has no reply yet. Nothing is read until then, because the node takes no other request.
    pub(super) connecting: bool,
    /// Timeout of the session in milliseconds, once it is open.
    pub(super) session_ms: Option<u32>,
    /// The limit on a write, in words, as of the last long request.
    pub(super) too_long: String,
    /// The highest zxid that the client has been sent.
    zxid: Index,
    /// Why the connection is to be closed once all frames are sent.
    pub(super) closing: Option<CloseReason>,
    /// Whether it is to be closed then because the server stops.
    pub(super) is_sent_away: bool,
}

impl Outbox {
    pub(super) fn new(window: Window) -> Self {
        Self {
            too_long: String::new(),
            encoding: Encoding::Json,
            frames: Vec::new(),
            bytes: 0,
            window,
            is_backlog: false,
            is_reading: false,
            connecting: false,
            session_ms: None,
            zxid: Index(0),
            closing: None,
            is_sent_away: false,
        }
    }

    /// Queues a frame, and returns its length.
    fn push_frame(
        &mut self,
        json: impl FnOnce() -> String,
        binary: impl FnOnce() -> ServerFrame,
    ) -> usize {
        self.push(match self.encoding {
            Encoding::Json => Message::Text(json().into()),
            Encoding::Binary => Message::Binary(encode_server(&binary())),
        })
    }

    /// Queues a message, and returns its length.
    pub(super) fn push(&mut self, message: Message) -> usize {
        let length = length_of(&message);
        self.bytes += length;
        self.frames.push(message);
        length
    }
}

/// The bytes of a request, reply or event.
pub(super) fn length_of(message: &Message) -> usize {
    match message {
        Message::Text(text) => text.len(),
        Message::Binary(bytes) => bytes.len(),
        _ => 0,
    }
}

/// The node's end of an [`Outbox`].
pub(super) struct Sink {
    pub(super) out: Rc<RefCell<Outbox>>,
    pub(super) wake: Rc<Notify>,
    pub(super) hub: NodeHandle,
    /// Whether the client takes text frames among binary ones. Clients of earlier versions hang up on them.
    pub(super) wants_causes: bool,
}

impl Sink {
    fn answer(&self, tag: u64, reply: Reply, cause: Option<RefusalCause>) {
        let mut out = self.out.borrow_mut();
        if tag == PONG {
            return;
        }
        out.connecting = false;
        out.zxid = out.zxid.max(reply.zxid);
        if let Ok(Response::Connected { timeout_ms, .. }) = &reply.result {
            out.session_ms = Some(*timeout_ms);
        }
        let cause = match reply.result {
            Err(Error::MarshallingError) => Some(format!("the request is {}", out.too_long)),
            _ => cause.and_then(|cause| refusal_cause::of_request(&self.hub, cause)),
        };
        self.announce(&mut out, cause.as_deref());
        let message = match out.encoding {
            Encoding::Json => Message::Text(json_reply(tag, reply, cause.as_deref()).into()),
            Encoding::Binary => {
                Message::Binary(encode_server(&ServerFrame::Reply { id: tag, reply }))
            }
        };
        let length = out.push(message);
        out.window.answer(length);
    }

    /// Sends the cause of the next binary frame, which has no room for it.
    fn announce(&self, out: &mut Outbox, cause: Option<&str>) {
        if let Some(cause) = cause.filter(|_| self.wants_causes && out.encoding == Encoding::Binary)
        {
            out.push(Message::Text(cause.into()));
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

    fn encoder(&self, id: u64) -> Option<Encoder> {
        let encoding = self.out.borrow().encoding;
        Some(Box::new(move |reply| match encoding {
            Encoding::Json => json::encode_owned_reply(id, reply).into(),
            Encoding::Binary => encode_server(&ServerFrame::Reply { id, reply }).into(),
        }))
    }

    fn encoded_reply(&mut self, _: u64, zxid: Index, reply: Vec<u8>) {
        let mut out = self.out.borrow_mut();
        let message = match out.encoding {
            // The encoder has made these bytes from a string.
            Encoding::Json => Message::Text(reply.try_into().unwrap_or_default()),
            Encoding::Binary => Message::Binary(reply.into()),
        };
        out.zxid = out.zxid.max(zxid);
        out.is_backlog = true;
        let length = out.push(message);
        out.window.answer(length);
    }

    /// The only such replies are refusals of invalid paths, and their bytes are the sentence for people.
    fn ready_reply(&mut self, tag: u64, sentence: Bytes) {
        let mut out = self.out.borrow_mut();
        let (zxid, result) = (out.zxid, Err(Error::BadArguments));
        let message = String::from_utf8_lossy(&sentence);
        let length = out.push_frame(
            || json::encode_error(tag, Error::BadArguments, &message),
            || ServerFrame::Reply {
                id: tag,
                reply: Reply { zxid, result },
            },
        );
        out.window.answer(length);
    }

    fn event(&mut self, event: WatchEvent) {
        let start = WatchCursor::new(event.zxid, 0);
        self.event_at(event, start);
    }

    fn event_at(&mut self, event: WatchEvent, cursor: WatchCursor) {
        let json = || json::with_cursor(&json::encode_event(&event), cursor);
        self.out
            .borrow_mut()
            .push_frame(json, || ServerFrame::Event(event.clone()));
    }

    fn hangup(&mut self, reason: CloseReason) {
        self.hangup_because(reason.into());
    }

    fn hangup_because(&mut self, cause: CloseCause) {
        let mut out = self.out.borrow_mut();
        let (reason, cause) = (cause.into(), refusal_cause::of_close(cause));
        self.announce(&mut out, cause);
        out.push_frame(|| bye(reason, cause), || ServerFrame::Bye(reason));
        out.closing = Some(reason);
        self.wake.notify_one();
    }

    fn send_away(&mut self) {
        self.out.borrow_mut().is_sent_away = true;
        self.wake.notify_one();
    }

    fn resume(&mut self) {
        self.wake.notify_one();
    }

    fn flush(&mut self) {
        self.wake.notify_one();
    }
}
