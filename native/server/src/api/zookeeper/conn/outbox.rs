//! The half of a connection that the node talks to: it encodes replies and events into one buffer,
//! and counts packets.

use core::cell::RefCell;
use std::rc::Rc;
use std::time::SystemTime;

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::flow::Connection;
use otterkeeper_node::members::Reader;
use otterkeeper_node::node::{CloseCause, CloseReason, DataNow, Listing};
use otterkeeper_node::request::{Reply, Response, WatchCursor, WatchEvent};

use crate::api::ms_since_1970;
use crate::api::zookeeper::decode::{self, op};
use crate::api::zookeeper::encode::{self, Tag};
use crate::api::zookeeper::keeper::Dialect;
use crate::api::zookeeper::{Latency, four_letter_words};
use crate::driver::{ClientSink, Encoder, ListingEncoder};

/// Packets on their way to a client, and counters of its connection.
pub(in crate::api::zookeeper) struct Outbox {
    /// It counts all packets from the client, the first one included, and holds the encoded output.
    pub(in crate::api::zookeeper) flow: Connection,
    pub(super) phase: Phase,
    pub(super) dialect: Dialect,
    /// Why the node has closed the connection.
    pub(super) closed: Option<CloseReason>,
    /// Packets to the client, events included.
    pub(in crate::api::zookeeper) sent: u64,
    /// The highest zxid that the client has been sent.
    zxid: Index,
    /// Whether the client reads from a mirror. ZooKeeper would refuse it once it had seen one of
    /// this cluster's zxids, which are higher than its own.
    pub(super) hides_zxids: bool,
    /// Id and timeout in milliseconds of the session; zeroes before the handshake.
    pub(super) session: (u64, u32),
    established: SystemTime,
    /// Xid and operation of the last request that was answered.
    last: Option<(i32, i32)>,
    /// When the last packets were written to the socket.
    pub(super) written: Option<SystemTime>,
    pub(super) latency: Latency,
    /// The counts of received and sent packets at the last `crst`.
    forgotten: (u64, u64),
}

/// The phase of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// The session is not open yet.
    Handshake,
    Open,
    /// The client has sent a packet after whose reply the connection is closed: nothing more is
    /// read.
    Parting,
    /// Nothing more is sent: once the socket has accepted everything, the connection is closed.
    Closing,
}

impl Outbox {
    pub(super) fn new(flow: Connection) -> Self {
        Self {
            flow,
            phase: Phase::Handshake,
            dialect: Dialect::default(),
            closed: None,
            sent: 0,
            zxid: Index(0),
            hides_zxids: false,
            session: (0, 0),
            established: SystemTime::now(),
            last: None,
            written: None,
            latency: Latency::default(),
            forgotten: (0, 0),
        }
    }

    /// The connection as the words `stat` and `cons` list it.
    pub(in crate::api::zookeeper) fn shown(
        &self,
        address: String,
    ) -> four_letter_words::Connection {
        four_letter_words::Connection {
            address,
            queued: self.flow.unanswered(),
            received: self.flow.asked() - self.forgotten.0,
            sent: self.sent - self.forgotten.1,
            paused: self.flow.is_full(),
            session: self.session.0,
            timeout_ms: self.session.1,
            established_ms: ms_since_1970(self.established),
            last_op: self.last.map_or("NA", |(_, op)| decode::letters(op)),
            last_xid: self.last.map(|(xid, ..)| xid),
            last_zxid: self.zxid.0,
            last_ms: self.last.and(self.written).map_or(0, ms_since_1970),
            last_us: self.latency.last.get(),
            latency_us: self.latency.read(),
        }
    }

    /// Starts the counters again, as the word `crst` asks.
    pub(in crate::api::zookeeper) fn reset(&mut self) {
        self.forgotten = (self.flow.asked(), self.sent);
        self.last = None;
        self.latency.reset();
    }

    /// Answers a `getData` that the connection has just received.
    pub(super) fn answer_data(&mut self, xid: i32, reply: &DataNow<'_>) {
        let before = self.flow.output().len();
        encode::data(self.flow.output(), xid, reply);
        self.flow.count_request(0);
        self.last = Some((xid, op::GET_DATA));
        self.zxid = self.zxid.max(reply.zxid);
        self.answered(before);
    }

    /// Counts the reply that starts at this offset in the buffer, and wakes the connection's task
    /// to write it.
    fn answered(&mut self, from: usize) {
        // The reply to the handshake has no header.
        if self.hides_zxids && self.sent > 0 {
            encode::erase_zxid(&mut self.flow.output()[from..]);
        }
        let length = self.flow.output().len() - from;
        self.flow.add_reply(length);
        self.sent += 1;
    }

    /// Answers the first packet. A connection that gets no session is closed.
    fn shake_hands(&mut self, long: bool, resumes: bool, reply: Reply) {
        match reply.result {
            Ok(Response::Connected {
                session,
                password,
                timeout_ms,
                read_only,
            }) => {
                let out = self.flow.output();
                encode::connected(out, session.0, &password, timeout_ms, read_only, long);
                self.phase = Phase::Open;
                self.hides_zxids &= read_only;
                self.session = (session.0, timeout_ms);
                self.flow.open_session(timeout_ms);
            }
            // A client that asked for a new session would mistake the zeroes for one.
            Ok(Response::Expired) if resumes => {
                encode::expired(self.flow.output(), long);
                self.phase = Phase::Closing;
            }
            _ => self.phase = Phase::Closing,
        }
    }
}

/// The node's end of an [`Outbox`].
pub(super) struct Sink(pub(super) Rc<RefCell<Outbox>>);

impl ClientSink for Sink {
    fn reader(&self, tag: u64) -> Reader {
        match Tag::from(tag) {
            Tag::Packet {
                op: op::RECONFIG, ..
            } => Reader::Reconfig,
            _ => Reader::ZooKeeper,
        }
    }

    fn reply(&mut self, tag: u64, reply: Reply) {
        let mut out = self.0.borrow_mut();
        if out.phase == Phase::Closing {
            return;
        }
        let (zxid, before) = (reply.zxid, out.flow.output().len());
        match Tag::from(tag) {
            Tag::Handshake { long, resumes } => out.shake_hands(long, resumes, reply),
            Tag::Packet { xid, op } => {
                let out = &mut *out;
                out.dialect.reply(out.flow.output(), xid, op, &reply);
                out.last = Some((xid, op));
            }
        }
        out.zxid = out.zxid.max(zxid);
        out.answered(before);
    }

    fn ready_reply(&mut self, tag: u64, reply: Bytes) {
        let mut out = self.0.borrow_mut();
        let Tag::Packet { xid, op } = Tag::from(tag) else {
            return;
        };
        let zxid = match op {
            op::SASL => Index(0),
            // An unknown operation was never given a zxid.
            op::ERROR => Index(u64::MAX),
            _ => out.zxid,
        };
        let before = out.flow.output().len();
        encode::ready(out.flow.output(), xid, zxid, &reply);
        out.answered(before);
    }

    fn encoder(&self, tag: u64) -> Option<Encoder> {
        let Tag::Packet { xid, op } = Tag::from(tag) else {
            return None;
        };
        let shape = self.0.borrow_mut().dialect.take_shape(xid, op);
        Some(Box::new(move |reply| {
            let mut bytes = Vec::new();
            match &shape {
                Some(shape) => shape.reply(&mut bytes, xid, op, &reply),
                None => encode::reply(&mut bytes, xid, op, &reply),
            }
            bytes
        }))
    }

    fn listing(&mut self, tag: u64, listing: &Listing<'_>) -> bool {
        let mut out = self.0.borrow_mut();
        let (Phase::Open, Tag::Packet { xid, op }) = (out.phase, Tag::from(tag)) else {
            return false;
        };
        let before = out.flow.output().len();
        encode::listing(out.flow.output(), tag, listing);
        out.last = Some((xid, op));
        out.zxid = out.zxid.max(listing.zxid);
        out.answered(before);
        true
    }

    fn listing_encoder(&self) -> Option<ListingEncoder> {
        Some(encode::listing)
    }

    fn encoded_reply(&mut self, tag: u64, zxid: Index, mut reply: Vec<u8>) {
        let mut out = self.0.borrow_mut();
        let before = out.flow.output().len();
        match before {
            0 => *out.flow.output() = reply,
            _ => out.flow.output().append(&mut reply),
        }
        out.flow.mark_delayed();
        if let Tag::Packet { xid, op } = Tag::from(tag) {
            out.last = Some((xid, op));
        }
        out.zxid = out.zxid.max(zxid);
        out.answered(before);
    }

    fn event(&mut self, mut event: WatchEvent, _: WatchCursor) {
        let mut out = self.0.borrow_mut();
        if out.phase == Phase::Closing {
            return;
        }
        if out.hides_zxids {
            event.zxid = Index(0);
        }
        encode::event(out.flow.output(), &event);
        out.zxid = out.zxid.max(event.zxid);
        out.sent += 1;
        out.flow.add_output();
    }

    fn is_congested(&self) -> bool {
        self.0.borrow().flow.unsent() > 0
    }

    fn hangup(&mut self, cause: CloseCause) {
        let reason = CloseReason::from(cause);
        tracing::debug!(?reason, "closing a ZooKeeper connection");
        let mut out = self.0.borrow_mut();
        out.phase = Phase::Closing;
        out.closed = Some(reason);
        out.flow.wake();
    }

    fn send_away(&mut self) {
        let mut out = self.0.borrow_mut();
        out.phase = Phase::Closing;
        out.flow.wake();
    }
}
