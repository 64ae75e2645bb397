//! Methods of [`Client`] that move bytes: they write the outbox, and read for as long as they may.

use core::mem;
use core::pin::pin;
use core::task::{Context, Poll};

use bytes::BufMut;
use otterkeeper_client::internal::EARLY_PING;
use otterkeeper_node::flow::Input;
use otterkeeper_node::request::Request;
use otterkeeper_node::wire::client::{ClientFrame, encode_client};
use tokio::io::AsyncReadExt;
use tokio::time::Instant;

use super::ending::End;
use super::frames::Inbox;
use super::{Client, PONG};
use crate::api::transfer::{self, BEFORE_SESSION_BYTES, Broken, Sender};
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
        self.out.borrow_mut().asleep = None;
        let is_reading = match self.advance(cx) {
            Ok(is_reading) => is_reading,
            Err(end) => return Poll::Ready(end),
        };
        self.inbox.shrink();
        let waiting = self.held.as_ref().map(|held| held.length);
        let waiting = waiting.or(self.decoding.as_ref().map(|(_, length)| *length));
        self.account.report_input(Input {
            bytes: self.inbox.len() + waiting.unwrap_or(0),
            has_progressed: mem::take(&mut self.has_received),
            awaits_client: is_reading && self.inbox.len() > 0,
        });
        let mut out = self.out.borrow_mut();
        if let Some(ms) = out.session_ms.filter(|_| !is_reading) {
            let conn = (&self.node, self.id);
            self.pause
                .poll(cx, conn, self.tcp, ms, out.buffer.is_backlog());
        }
        out.asleep = Some(cx.waker().clone());
        Poll::Pending
    }

    /// Returns whether the connection now waits for its client's next request.
    fn advance(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        if self.ending.is_none() {
            match self.exchange(cx) {
                // Earlier requests of the client still get their replies.
                Err(end @ (End::Left(_) | End::CutOff(..))) => self.ending = Some(Box::new(end)),
                other => return other,
            }
            (self.inbox, self.held) = (Inbox::default(), None);
            self.account.finish_request();
            self.account.stop_waiting();
        }
        self.write(cx)?;
        let is_written = self.out.borrow().buffer.unsent().is_empty();
        self.ending
            .take_if(|_| is_written)
            .map_or(Ok(false), |end| Err(*end))
    }

    fn exchange(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        loop {
            self.watch_timer(cx)?;
            self.write(cx)?;
            if self.poll_decoded(cx)? || self.release_held() || self.take_messages()? {
                continue;
            }
            if self.account.is_read_waiting() && self.take_pings(cx)? {
                continue;
            }
            if !self.may_read() || !self.may_receive()? {
                return Ok(false);
            }
            if let Some(head) = self.inbox.skip_longer_than(self.message_limit()) {
                self.refuse_too_long(&head)?;
                continue;
            }
            // A client that keeps the socket full must yield to other connections.
            if self.last_read >= READ_BYTES && !self.node.turns().take(self.last_read, cx.waker()) {
                return Ok(false);
            }
            if self.read(cx)?.is_pending() {
                return Ok(true);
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
        if is_due && out.sends_parts() && self.account.is_read_waiting() {
            out.owes_empty_part = true;
            drop(out);
            self.node.request(self.id, PONG, Request::Ping);
        }
        Ok(())
    }

    fn write(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        let out = &mut *self.out.borrow_mut();
        if out.buffer.is_backlog() && out.closing.is_some_and(closes_at_once) {
            return Err(End::Late);
        }
        if let Some(tcp) = self.tcp.filter(|_| out.is_sent_away) {
            tcp.buffer_much();
        }
        let sender = Sender {
            node: &self.node,
            account: &self.account,
            conn: Some(self.id),
            socket: self.tcp,
            is_alive_by_reading: !self.options.heartbeat,
        };
        if !sender.write(&mut self.stream, &mut out.buffer, &mut out.window, cx)? {
            return Ok(());
        }
        out.window.drained();
        out.buffer.clear();
        if out.buffer.bytes.capacity() > KEPT_BYTES {
            out.buffer.bytes = Vec::new();
        }
        if out.closing.is_some() {
            Err(End::Closed)
        } else if out.is_sent_away {
            Err(End::SentAway)
        } else {
            Ok(())
        }
    }

    pub(super) fn may_read(&self) -> bool {
        let out = self.out.borrow();
        let waits = out.connecting || self.held.is_some() || self.decoding.is_some();
        let is_ending = out.closing.is_some() || out.is_sent_away;
        out.window.admits(out.buffer.unsent().len()) && !waits && !is_ending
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
        while self.may_read()
            && let Some(message) = self.inbox.next(self.message_limit())?
        {
            self.submit(message)?;
            has_taken = true;
        }
        Ok(has_taken)
    }

    /// Handles pings and pongs while a read waits. A `ping` request overtakes the read only if the
    /// client has asked for that. Returns whether anything happened.
    fn take_pings(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        if !self.out.borrow().buffer.unsent().is_empty() {
            return Ok(false);
        }
        // The node answers it like any other: under the lease, and after all earlier events. So it
        // overtakes only requests that the node has not seen.
        let may_pass = self.options.early_pongs && self.out.borrow().window.unanswered() == 0;
        let request = may_pass.then(|| {
            encode_client(&ClientFrame {
                id: EARLY_PING,
                request: Request::Ping,
            })
        });
        if let Some(message) = self.inbox.next_ping(request.as_deref())? {
            self.submit(message)?;
            return Ok(true);
        }
        let has_room = self.inbox.len() < self.account.read_size(READ_BYTES, 0);
        Ok(has_room && self.read(cx)?.is_ready())
    }

    /// Whether more may be read of the message that is arriving.
    fn may_receive(&self) -> Result<bool, End> {
        let announced = self.inbox.announced();
        let too_long = |why: String| End::CutOff(Incident::LongRequest, why.into());
        let limit = self.message_limit();
        let is_too_long = announced.length > limit;
        if is_too_long && !(self.has_session && announced.is_skippable) {
            return Err(too_long(if self.has_session {
                format!("a message is longer than {limit} bytes, four times --request-bytes")
            } else {
                transfer::too_long_before_session(announced.length)
            }));
        }
        if announced.length == 0 {
            return Ok(true);
        }
        let (conn, window) = ((&self.node, self.id), &self.out.borrow().window);
        let is_allowed = transfer::is_length_allowed(conn, window, announced.length);
        // The final length of a fragmented message is unknown.
        let most = if announced.may_grow {
            limit
        } else {
            announced.length
        };
        Ok(is_allowed.map_err(too_long)? && (is_too_long || self.account.may_receive(most)))
    }

    fn read(&mut self, cx: &mut Context<'_>) -> Result<Poll<()>, End> {
        self.node.receiving(self.inbox.len());
        // Memory grows with the bytes that have arrived, never with the length that a frame claims.
        let usual = self.inbox.bytes.len().clamp(READ_BYTES, LONG_READ_BYTES);
        let missing = self.inbox.missing();
        let size = self
            .account
            .read_size(usual.min(missing.max(READ_BYTES)), missing);
        self.inbox.bytes.reserve(size);
        self.last_read = 0;
        let mut room = (&mut self.inbox.bytes).limit(size);
        let Poll::Ready(length) = pin!(self.stream.read_buf(&mut room)).poll(cx)? else {
            return Ok(Poll::Pending);
        };
        if length == 0 {
            return Err(Broken::Gone.into());
        }
        self.inbox.drop_skipped();
        (self.last_read, self.has_received) = (length, true);
        self.node.count_bytes(self.id, length);
        Ok(Poll::Ready(()))
    }
}
