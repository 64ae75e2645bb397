//! The half of a connection that the node talks to: it encodes replies and events into one buffer, counts packets,
//! and knows whether more may be read.

use core::cell::RefCell;
use core::task::Waker;
use std::rc::Rc;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use otterkeeper_core::base::id::Index;
use otterkeeper_core::node::{CloseReason, DataNow};
use otterkeeper_core::raft::configuration::Reader;
use otterkeeper_core::request::{Reply, Response, WatchEvent};

use crate::driver::ClientSink;
use crate::window::Window;
use crate::zk::decode::{self, op};
use crate::zk::encode::{self, Tag};
use crate::zk::{Latency, four_letter_words};

/// Bytes that the socket has taken stay in the buffer until there are this many, and more than those that wait.
const STALE_BYTES: usize = 64 << 10;

/// Packets on their way to a client, and counters of its connection.
pub(in crate::zk) struct Outbox {
    /// Encoded packets. The socket has taken those before `taken`.
    pub(super) bytes: Vec<u8>,
    pub(super) taken: usize,
    pub(super) phase: Phase,
    /// Why the node has closed the connection.
    pub(super) closed: Option<CloseReason>,
    /// Packets from the client, the first one included, and their replies.
    pub(in crate::zk) window: Window,
    /// Packets to the client, events included.
    pub(in crate::zk) sent: u64,
    /// The highest zxid that the client has been sent.
    zxid: Index,
    /// Id and timeout in milliseconds of the session; zeroes before the handshake.
    session: (u64, u32),
    established: SystemTime,
    /// Xid and operation of the last request that was answered.
    last: Option<(i32, i32)>,
    /// When the socket took the last packets.
    pub(super) written: Option<SystemTime>,
    pub(super) latency: Latency,
    /// The counts of received and sent packets at the last `crst`.
    forgotten: (u64, u64),
    /// Set while the connection's task sleeps.
    pub(super) asleep: Option<Waker>,
}

/// How far a connection has come in its life.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// The session is not open yet.
    Handshake,
    Open,
    /// The client has sent a packet after whose reply the connection is closed: nothing more is read.
    Parting,
    /// Nothing more is sent: once the socket has taken everything, the connection is closed.
    Closing,
}

impl Outbox {
    pub(super) fn new() -> Self {
        Self {
            bytes: Vec::new(),
            taken: 0,
            phase: Phase::Handshake,
            closed: None,
            window: Window::default(),
            sent: 0,
            zxid: Index(0),
            session: (0, 0),
            established: SystemTime::now(),
            last: None,
            written: None,
            latency: Latency::default(),
            forgotten: (0, 0),
            asleep: None,
        }
    }

    /// Whether the client has fallen too far behind for more of its requests to be read.
    pub(super) fn is_full(&self) -> bool {
        self.window.is_full(self.unsent())
    }

    /// Frees what the socket has taken, for a client that never catches up completely.
    pub(super) fn drop_taken(&mut self) {
        if STALE_BYTES.max(self.unsent()) <= self.taken {
            self.bytes.drain(..self.taken);
            self.taken = 0;
        }
    }

    /// Bytes that the socket has not taken.
    pub(super) fn unsent(&self) -> usize {
        self.bytes.len() - self.taken
    }

    /// The connection as the words `stat` and `cons` list it.
    pub(in crate::zk) fn shown(&self, address: String) -> four_letter_words::Connection {
        four_letter_words::Connection {
            address,
            queued: self.window.unanswered(),
            received: self.window.asked() - self.forgotten.0,
            sent: self.sent - self.forgotten.1,
            paused: self.is_full(),
            session: self.session.0,
            timeout_ms: self.session.1,
            established_ms: since_1970(self.established),
            last_op: self.last.map_or("NA", |(_, op)| decode::letters(op)),
            last_xid: self.last.map(|(xid, ..)| xid),
            last_zxid: self.zxid.0,
            last_ms: self.last.and(self.written).map_or(0, since_1970),
            last_us: self.latency.last.get(),
            latency_us: self.latency.read(),
        }
    }

    /// Starts the counters again, as the word `crst` asks.
    pub(in crate::zk) fn reset(&mut self) {
        self.forgotten = (self.window.asked(), self.sent);
        self.last = None;
        self.latency.reset();
    }

    /// Answers a `getData` that the connection has just received.
    pub(super) fn answer_data(&mut self, xid: i32, reply: &DataNow<'_>) {
        encode::data(&mut self.bytes, xid, reply);
        self.window.ask(0, None);
        self.last = Some((xid, op::GET_DATA));
        self.zxid = self.zxid.max(reply.zxid);
        self.answered();
    }

    /// Counts a reply that is in `bytes`, and wakes the connection's task to write it.
    fn answered(&mut self) {
        self.window.answer();
        self.sent += 1;
        self.wake();
    }

    fn wake(&mut self) {
        if let Some(waker) = self.asleep.take() {
            waker.wake();
        }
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
                let out = &mut self.bytes;
                encode::connected(out, session.0, &password, timeout_ms, read_only, long);
                self.phase = Phase::Open;
                self.session = (session.0, timeout_ms);
            }
            // A client that asked for a new session would take the zeroes for one.
            Ok(Response::Expired) if resumes => {
                encode::expired(&mut self.bytes, long);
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
        let zxid = reply.zxid;
        match Tag::from(tag) {
            Tag::Handshake { long, resumes } => out.shake_hands(long, resumes, reply),
            Tag::Packet { xid, op } => {
                encode::reply(&mut out.bytes, xid, op, &reply);
                out.last = Some((xid, op));
            }
        }
        out.zxid = out.zxid.max(zxid);
        out.answered();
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
        encode::ready(&mut out.bytes, xid, zxid, &reply);
        out.answered();
    }

    fn event(&mut self, event: WatchEvent) {
        let mut out = self.0.borrow_mut();
        if out.phase == Phase::Closing {
            return;
        }
        encode::event(&mut out.bytes, &event);
        out.zxid = out.zxid.max(event.zxid);
        out.sent += 1;
        out.wake();
    }

    fn resume(&mut self) {
        self.0.borrow_mut().wake();
    }

    fn hangup(&mut self, reason: CloseReason) {
        tracing::debug!(?reason, "closing a ZooKeeper connection");
        let mut out = self.0.borrow_mut();
        out.phase = Phase::Closing;
        out.closed = Some(reason);
        out.wake();
    }
}

fn since_1970(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_millis() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_that_stays_behind_needs_no_more_than_twice_its_backlog() {
        const BACKLOG: usize = 1 << 20;
        let mut out = Outbox::new();
        out.bytes.resize(BACKLOG, 0);
        for _ in 0..1_000 {
            out.bytes.extend([1; 10_000]);
            out.taken += 10_000;
            out.drop_taken();
            assert_eq!(out.unsent(), BACKLOG);
            assert!(out.bytes.len() <= 2 * BACKLOG);
        }
    }
}
