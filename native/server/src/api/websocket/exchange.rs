//! Methods of [`Client`] that move bytes: they write the outbox, and read for as long as they may.

use core::mem;
use core::pin::pin;
use core::task::{Context, Poll};

use bytes::BufMut;
use otterkeeper_client::internal::EARLY_PING;
use otterkeeper_node::flow::{BEFORE_SESSION_BYTES, Buffered};
use otterkeeper_node::request::Request;
use otterkeeper_node::wire::client::{ClientFrame, encode_client};
use tokio::io::AsyncReadExt;
use tokio::time::Instant;

use super::ending::End;
use super::frames::{Announced, Inbox};
use super::{Client, PONG};
use crate::api::transfer::{self, Broken};
use crate::net::socket::closes_at_once;
use crate::telemetry::incidents::Incident;

/// The bytes of one read: between messages, and at most in the middle of a long one.
const READ_BYTES: usize = 16 << 10;
const LONG_READ_BYTES: usize = 256 << 10;
/// An empty out-buffer keeps this much room.
const KEPT_BYTES: usize = 4 << 10;

impl Client {
    /// Does everything that can be done without waiting.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<End> {
        self.out.borrow_mut().flow.begin();
        if let Err(end) = self.advance(cx) {
            return Poll::Ready(end);
        }
        self.inbox.shrink();
        let buffered = self.inbox.len() + self.decoding.as_ref().map_or(0, |(_, length)| *length);
        let flow = &mut self.out.borrow_mut().flow;
        if let Some(time) = flow.sleep(buffered, cx.waker(), &self.tcp, &self.node) {
            self.flow_timer.wake_at(time, &self.node, cx);
        }
        Poll::Pending
    }

    fn advance(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        if self.ending.is_none() {
            match self.exchange(cx) {
                // Earlier requests of the client still get their replies.
                Err(end @ (End::Left(_) | End::CutOff(..))) => self.ending = Some(Box::new(end)),
                other => return other,
            }
            self.inbox = Inbox::default();
            self.out.borrow_mut().flow.drop_input();
        }
        self.write(cx)?;
        let is_written = self.out.borrow().flow.unsent() == 0;
        let end = self.ending.take_if(|_| is_written);
        end.map_or(Ok(()), |end| Err(*end))
    }

    fn exchange(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        loop {
            self.watch_timer(cx)?;
            self.write(cx)?;
            if self.poll_decoded(cx)?
                || self.pass_held()
                || self.take_ping()?
                || self.take_messages()?
            {
                continue;
            }
            let size = self.read_size()?;
            if size == 0 || !self.skip_too_long()? && self.read(cx, size)?.is_pending() {
                return Ok(());
            }
        }
    }

    /// Ends a connection that opens no session in time, and sends a keepalive to one that has a
    /// session.
    fn watch_timer(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        let mut out = self.out.borrow_mut();
        let Some(ms) = out.session_ms else {
            if self.timer.as_mut().poll(cx).is_pending() {
                return Ok(());
            }
            let why = format!(
                "no session was opened within {:?}",
                self.node.limits().login
            );
            return Err(End::CutOff(Incident::NoSession, why.into()));
        };
        let next = || Instant::now() + self.options.interval(ms);
        if !mem::replace(&mut self.has_session, true) {
            self.timer.as_mut().reset(next());
        }
        let mut is_due = false;
        while self.timer.as_mut().poll(cx).is_ready() {
            self.timer.as_mut().reset(next());
            if out.closing.is_none() {
                let (opcode, prompt) = self.options.prompt();
                out.push(opcode, prompt);
            }
            is_due = true;
        }
        // The client's pings may be stuck after more requests than the inbox holds. The node
        // answers this one only under the lease, so the client still leaves an isolated member.
        if is_due && out.sends_parts() && out.flow.is_read_waiting() {
            out.owes_empty_part = true;
            drop(out);
            self.node.request(self.id, PONG, Request::Ping);
        }
        Ok(())
    }

    fn write(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        let out = &mut *self.out.borrow_mut();
        if out.flow.has_backlog() && out.closing.is_some_and(closes_at_once) {
            return Err(End::Late);
        }
        if out.is_sent_away {
            self.tcp.buffer_much();
        }
        let (conn, stream) = ((&self.node, Some(self.id)), (&mut self.stream, self.tcp));
        if !transfer::write(&mut out.flow, conn, stream, cx)? {
            return Ok(());
        }
        if out.flow.output().capacity() > KEPT_BYTES {
            *out.flow.output() = Vec::new();
        }
        if out.closing.is_some() {
            Err(End::Closed)
        } else if out.is_sent_away {
            Err(End::SentAway)
        } else {
            Ok(())
        }
    }

    /// Whether the protocol is in a state in which the client may send a message.
    fn expects_message(&self) -> bool {
        let out = self.out.borrow();
        self.decoding.is_none() && out.closing.is_none() && !out.is_sent_away
    }

    fn wants_message(&self) -> bool {
        self.out.borrow().flow.wants_request() && self.expects_message()
    }

    const fn message_limit(&self) -> usize {
        if self.has_session {
            self.message_limit
        } else {
            BEFORE_SESSION_BYTES
        }
    }

    /// Handles the messages that have arrived. Returns whether there was one.
    fn take_messages(&mut self) -> Result<bool, End> {
        let mut has_taken = false;
        while self.wants_message()
            && let Some(message) = self.inbox.next(self.message_limit())?
        {
            self.submit(message)?;
            has_taken = true;
        }
        Ok(has_taken)
    }

    /// Handles a ping or a pong after a read that waits. Returns whether there was one.
    fn take_ping(&mut self) -> Result<bool, End> {
        let out = self.out.borrow();
        if !out.flow.looks_for_pings() {
            return Ok(false);
        }
        let request = out.flow.may_ping_overtake().then(|| {
            encode_client(&ClientFrame {
                id: EARLY_PING,
                request: Request::Ping,
            })
        });
        drop(out);
        let Some(message) = self.inbox.next_ping(request.as_deref())? else {
            return Ok(false);
        };
        self.submit(message).map(|()| true)
    }

    fn read_size(&self) -> Result<usize, End> {
        if !self.expects_message() {
            return Ok(0);
        }
        let too_long = |why: String| End::CutOff(Incident::LongRequest, why.into());
        let (announced, limit) = (self.inbox.announced(), self.message_limit());
        let is_too_long = announced.length > limit;
        if is_too_long && self.has_session && !announced.is_skippable && self.wants_message() {
            let why = format!("a message is longer than {limit} bytes, four times --request-bytes");
            return Err(too_long(why));
        }
        let input = Buffered {
            bytes: self.inbox.len(),
            announced: announced.length,
            needed: match announced {
                _ if is_too_long => 0,
                // The final length of a fragmented message is unknown.
                Announced {
                    may_grow: true,
                    length: 1..,
                    ..
                } => limit,
                _ => announced.length,
            },
            missing: self.inbox.missing(),
        };
        let size = self.out.borrow_mut().flow.read_size(input, &self.node);
        size.map_err(|request| too_long(transfer::describe_too_long(request)))
    }

    /// Refuses a message that is too long to be kept. Returns whether there was one.
    fn skip_too_long(&mut self) -> Result<bool, End> {
        if !self.wants_message() {
            return Ok(false);
        }
        let head = self.inbox.skip_longer_than(self.message_limit());
        head.map_or(Ok(false), |head| self.refuse_too_long(&head).map(|()| true))
    }

    fn read(&mut self, cx: &mut Context<'_>, most: usize) -> Result<Poll<()>, End> {
        // Memory grows with the bytes that have arrived, never with the length that a frame claims.
        let usual = self.inbox.bytes.len().clamp(READ_BYTES, LONG_READ_BYTES);
        let size = most.min(usual).min(self.inbox.missing().max(READ_BYTES));
        self.inbox.bytes.reserve(size);
        let mut room = (&mut self.inbox.bytes).limit(size);
        let Poll::Ready(length) = pin!(self.stream.read_buf(&mut room)).poll(cx)? else {
            return Ok(Poll::Pending);
        };
        if length == 0 {
            return Err(Broken::Gone.into());
        }
        self.inbox.drop_skipped();
        let flow = &mut self.out.borrow_mut().flow;
        flow.received(length, self.inbox.len(), &self.node);
        self.node.count_bytes(self.id, length);
        Ok(Poll::Ready(()))
    }
}
