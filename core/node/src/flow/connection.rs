//! One client connection, without I/O. It decides how much may be read, whether a request may pass,
//! and what may be written. Each protocol brings its framing, and each driver its sockets.
//!
//! Whenever the connection is woken, or its socket is ready, its driver does this:
//!
//! 1. It calls [`Connection::begin`], and repeats the next four steps until none has an effect.
//! 2. It lets [`Connection::write`] send the output.
//! 3. It passes on what [`Connection::admit_held`] returns, and a ping if one [may
//!    overtake](Connection::may_ping_overtake) that.
//! 4. While the connection [wants a request](Connection::wants_request), it decodes one for
//!    [`Connection::admit`].
//! 5. It reads up to [`Connection::read_size`] bytes, and reports them as
//!    [received](Connection::received).
//! 6. It calls [`Connection::sleep`].
// See docs/design-rules.md#flow-control.

#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem;
use core::task::{Poll, Waker};

use super::connections::Wait;
use super::pause::{Liveness, Paused};
use super::send_buffer::SendBuffer;
use super::window::Window;
use super::{Account, Connections, Eviction, Host, Input, Limits, Output, ReplySize, Socket};
use crate::base::id::ConnId;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::request::{NodeRequest, Request};

/// Limit on a request before a session is open. A real one has less than 200 bytes.
pub const BEFORE_SESSION_BYTES: usize = 4 << 10;

/// Where protocols and their clients differ.
#[derive(Clone, Copy)]
pub struct Policy {
    /// Whether a client that makes room in a full socket counts as alive.
    pub is_alive_by_reading: bool,
    /// Whether the client accepts the reply to a ping before that to an earlier read.
    pub accepts_early_pongs: bool,
    /// Whether replies are JSON, in which data may be a third longer.
    pub is_json: bool,
}

/// The input that has been read, and not decoded yet.
#[derive(Clone, Copy, Default)]
pub struct Buffered {
    /// Its length.
    pub bytes: usize,
    /// The length of the request that it begins with, or 0 while that is unknown.
    pub announced: usize,
    /// The most memory that this request may need.
    pub needed: usize,
    /// The bytes that it still lacks, as far as that is known.
    pub missing: usize,
}

/// A request that is too long for a client without a session, or without its login.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooLong {
    /// Its length.
    pub length: usize,
    /// The most that is allowed.
    pub limit: usize,
    /// Whether only the login is missing.
    pub has_session: bool,
}

/// A decoded request.
pub struct Incoming {
    /// The tag for its reply.
    pub tag: u64,
    /// The request.
    pub request: NodeRequest,
    /// Its encoded length.
    pub length: usize,
}

/// A request that the driver must now pass to the node.
pub struct Admitted {
    /// The request.
    pub incoming: Incoming,
    /// About how long its reply will be, if it is a read.
    pub reply_bytes: usize,
}

/// Whether the connection's reads wait for output that the node holds back.
#[derive(Clone, Copy)]
enum HeldOutput {
    None,
    /// The next read waits until the output up to this position has been released.
    Awaited(u64),
    /// That has happened, but there is more already, up to this position. Reads pass meanwhile, or
    /// each would wait as long again.
    Passed(u64),
}

/// The flow control of one connection, and its output.
pub struct Connection {
    /// It may change with the first request.
    pub policy: Policy,
    account: Account,
    window: Window,
    buffer: SendBuffer,
    /// The next request, while it waits.
    held: Option<Box<Incoming>>,
    held_output: HeldOutput,
    /// The session's timeout, once there is one.
    timeout: Option<Span>,
    /// The bytes that the last read brought.
    last_read: usize,
    /// Whether bytes have arrived since the connection last slept.
    has_received: bool,
    /// Whether the next request would be read as soon as it arrived.
    is_listening: bool,
    liveness: Liveness,
    /// When to check next that the client is alive, while the connection is not listening.
    check_at: Option<Time>,
}

impl Connection {
    /// A new connection. It uses `waker` whenever it is worth driving again.
    #[must_use]
    pub fn new(all: &Connections, policy: Policy, waker: &Waker) -> Self {
        Self {
            policy,
            account: Account::open(all, waker),
            window: Window::new(*all.limits(), all.pipelines()),
            buffer: SendBuffer::default(),
            held: None,
            held_output: HeldOutput::None,
            timeout: None,
            last_read: 0,
            has_received: false,
            is_listening: false,
            liveness: Liveness::default(),
            check_at: None,
        }
    }

    /// Records the ID by which the node knows the connection.
    pub fn attach(&mut self, conn: ConnId) {
        self.account.attach(conn);
    }

    /// Records that the client has a session with this timeout.
    pub fn open_session(&mut self, timeout_ms: u32) {
        let timeout = Span::from_ms(timeout_ms.into());
        self.timeout = Some(timeout);
        self.account.set_timeout(timeout);
    }

    /// Call it first whenever the connection is driven.
    pub fn begin(&mut self) {
        self.account.stay_awake();
        self.is_listening = false;
    }

    /// Call it last, with the bytes of input that the protocol keeps. Returns when to drive the
    /// connection again, at the latest.
    pub fn sleep(
        &mut self,
        buffered: usize,
        waker: &Waker,
        socket: &dyn Socket,
        host: &impl Host,
    ) -> Option<Time> {
        let input = Input {
            bytes: buffered + self.held.as_ref().map_or(0, |held| held.length),
            has_progressed: mem::take(&mut self.has_received),
            awaits_client: self.is_listening && buffered > 0,
        };
        self.account.report_input(input, || host.now());
        self.account.sleep(waker);
        let timeout = self.timeout.filter(|_| !self.is_listening)?;
        Some(self.check_paused(timeout, socket, host.now()))
    }

    /// Keeps the session alive while the client's pings stay unread. Returns when to check again.
    fn check_paused(&mut self, timeout: Span, socket: &dyn Socket, now: Time) -> Time {
        let next = now + Liveness::interval(timeout);
        let due = *self.check_at.get_or_insert(next);
        if now < due {
            return due;
        }
        let paused = Paused {
            is_closed: socket.is_closed(),
            has_backlog: self.buffer.is_backlog(),
            unread: socket.unread(),
        };
        if self.liveness.check(paused, self.account.limits()) {
            self.account.touch();
            self.account.ask_for_step();
        }
        *self.check_at.insert(next)
    }

    const fn limits(&self) -> &Limits {
        self.window.limits()
    }
}

/// How much may be read.
impl Connection {
    /// The most bytes to read from the socket now. If that is 0, the connection is woken later.
    ///
    /// # Errors
    /// If the request that has begun to arrive is too long.
    pub fn read_size(&mut self, input: Buffered, host: &impl Host) -> Result<usize, TooLong> {
        let free = self.limits().free_read;
        if self.looks_for_pings() {
            return Ok(self.within_memory(free, 0).saturating_sub(input.bytes));
        }
        // A client that keeps its socket full must yield to the others.
        let is_bulk = self.last_read >= free;
        self.is_listening = self.wants_request()
            && self.is_length_allowed(input.announced, host)?
            && (input.needed == 0 || self.account.may_receive(input.needed, || host.now()))
            && (!is_bulk || self.account.take_turn(self.last_read));
        if !self.is_listening {
            return Ok(0);
        }
        self.last_read = 0;
        Ok(match self.timeout {
            None => BEFORE_SESSION_BYTES,
            Some(_) if is_bulk => {
                self.within_memory(input.missing + self.limits().socket, input.missing)
            }
            Some(_) => self.within_memory(free, input.missing),
        })
    }

    /// Records that a read has brought `length` bytes, so that `buffered` wait to be decoded.
    pub fn received(&mut self, length: usize, buffered: usize, host: &impl Host) {
        (self.last_read, self.has_received, self.is_listening) = (length, true, false);
        self.account.report_progress(buffered, || host.now());
        // These bytes may be pings, which a later check would no longer find in the socket.
        if self.is_holding() {
            self.account.touch();
        }
    }

    /// Whatever comes after the present request may have to be kept.
    fn within_memory(&self, size: usize, missing: usize) -> usize {
        if self.account.is_input_tight() {
            size.min(missing.max(self.limits().large))
        } else {
            size
        }
    }

    /// Returns false while an earlier request may still turn out to be the client's login.
    fn is_length_allowed(&self, length: usize, host: &impl Host) -> Result<bool, TooLong> {
        let has_session = self.timeout.is_some();
        let limit = if has_session {
            self.limits().before_login
        } else {
            BEFORE_SESSION_BYTES
        };
        let has_logged_in = |conn| host.with_view(|view| view.is_admitted(conn));
        if length <= limit || has_session && self.account.conn().is_some_and(has_logged_in) {
            Ok(true)
        } else if self.unanswered() > 0 {
            Ok(false)
        } else {
            Err(TooLong {
                length,
                limit,
                has_session,
            })
        }
    }
}

/// Whether a request may pass.
impl Connection {
    /// Whether the next request may be decoded. Until there is a session, the node accepts only one
    /// at a time.
    #[inline]
    #[must_use]
    pub fn wants_request(&self) -> bool {
        self.window.admits(self.unsent())
            && !self.is_holding()
            && (self.timeout.is_some() || self.unanswered() == 0)
    }

    /// Returns the request if it may go to the node now, and holds it otherwise.
    #[inline]
    pub fn admit(&mut self, incoming: Incoming, host: &impl Host) -> Option<Admitted> {
        let reply = host
            .with_view(|view| ReplySize::of_any(&incoming.request, view.machine(), self.limits()));
        let weight = reply.map(|reply| self.weight_of(reply));
        let may_pass = match weight {
            Some(weight) => self.is_output_clear(host) && self.may_answer(weight, host),
            None if is_write(&incoming.request) => self.account.may_write(incoming.length, host),
            None => true,
        };
        if !may_pass {
            self.held = Some(Box::new(incoming));
            return None;
        }
        self.window.ask(incoming.length, weight);
        self.account.finish_request();
        Some(Admitted {
            incoming,
            reply_bytes: reply.map_or(0, |reply| reply.bytes),
        })
    }

    /// Returns the held request, if it may go now.
    #[inline]
    pub fn admit_held(&mut self, host: &impl Host) -> Option<Admitted> {
        let held = self.held.take()?;
        self.admit(*held, host)
    }

    /// Whether a reply of this length may be built now. [`Self::admit`] asks this itself.
    #[inline]
    pub fn may_answer(&self, bytes: usize, host: &impl Host) -> bool {
        let most = self.window.expects(Some(bytes));
        let own = self.unsent() + self.window.expected();
        self.account
            .may_build_beside(bytes, most, own, || host.now())
    }

    /// Counts a request that does not go through [`Self::admit`], but gets a reply.
    #[inline]
    pub fn count_request(&mut self, length: usize) {
        self.window.ask(length, None);
        self.finish_request();
    }

    /// Releases the memory of a request that gets no counted reply.
    #[inline]
    pub fn finish_request(&mut self) {
        if !self.is_holding() {
            self.account.finish_request();
        }
    }

    /// Drops the held request, because the connection is ending.
    pub fn drop_input(&mut self) {
        (self.held, self.is_listening) = (None, false);
        self.account.finish_request();
        self.account.stop_waiting();
    }

    /// Whether a request waits.
    #[must_use]
    pub const fn is_holding(&self) -> bool {
        self.held.is_some()
    }

    /// Whether a read waits for something other than this connection's own replies, which can take
    /// longer than its client waits without a pong.
    #[inline]
    #[must_use]
    pub fn is_read_waiting(&self) -> bool {
        self.is_holding()
            && (matches!(self.held_output, HeldOutput::Awaited(_))
                || self.account.is_read_waiting())
    }

    /// Whether the protocol should search the input after a waiting read for pings.
    #[inline]
    #[must_use]
    pub fn looks_for_pings(&self) -> bool {
        self.is_read_waiting() && self.buffer.is_written()
    }

    /// Whether such a ping may go to the node, which answers it under the lease and after all
    /// earlier output. So it overtakes only requests that the node has not seen.
    #[inline]
    #[must_use]
    pub fn may_ping_overtake(&self) -> bool {
        self.looks_for_pings() && self.policy.accepts_early_pongs && self.unanswered() == 0
    }

    /// What a reply counts as. A costly one keeps a frozen tree while it waits for the thread that
    /// builds it, so it counts as long, and few wait there.
    fn weight_of(&self, ReplySize { bytes, is_costly }: ReplySize) -> usize {
        let encoded = bytes + if self.policy.is_json { bytes / 3 } else { 0 };
        encoded.max(if is_costly { self.limits().step } else { 0 })
    }

    /// Whether a reply would no longer wait behind the output that the node held when its read
    /// arrived. It could not be sent sooner, and would use memory meanwhile.
    fn is_output_clear(&mut self, host: &impl Host) -> bool {
        let held = |conn| host.with_view(|view| view.held_range(conn));
        let held = self.account.conn().map_or(0..0, held);
        if held.is_empty() || self.limits().has_planted_bug(Flaw::HeldRepliesNotCounted) {
            self.held_output = HeldOutput::None;
            return true;
        }
        match self.held_output {
            HeldOutput::Passed(position) if held.start < position => true,
            HeldOutput::Awaited(position) if held.start < position => false,
            HeldOutput::Awaited(_) => {
                self.held_output = HeldOutput::Passed(held.end);
                true
            }
            HeldOutput::None | HeldOutput::Passed(_) => {
                self.held_output = HeldOutput::Awaited(held.end);
                self.account.wait(Wait::Output(held.end));
                self.account.stop_waiting();
                // The output may be waiting for a lease, which only a live client gets.
                self.account.touch();
                false
            }
        }
    }

    /// The number of requests so far.
    #[must_use]
    pub const fn asked(&self) -> u64 {
        self.window.asked()
    }

    /// How many of them have no reply yet.
    #[must_use]
    pub const fn unanswered(&self) -> u64 {
        self.window.unanswered()
    }

    /// Whether the connection has as much in flight as it may have.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.window.is_full(self.unsent())
    }
}

/// What may be written.
impl Connection {
    /// The buffer to which the protocol appends its output.
    #[inline]
    pub const fn output(&mut self) -> &mut Vec<u8> {
        &mut self.buffer.bytes
    }

    /// The bytes that have not been written to the socket.
    #[inline]
    #[must_use]
    pub fn unsent(&self) -> usize {
        self.buffer.unsent().len()
    }

    /// Whether they have had to wait, so that they may be out of date.
    #[must_use]
    pub const fn has_backlog(&self) -> bool {
        self.buffer.is_backlog()
    }

    /// Records that the reply to the oldest request has been appended, and has this length.
    #[inline]
    pub fn add_reply(&mut self, length: usize) {
        self.window.answer(length);
        self.add_output();
    }

    /// Records that something else has been appended, such as an event.
    #[inline]
    pub fn add_output(&mut self) {
        if !self.account.wake() {
            self.buffer.postpone();
        }
    }

    /// Records that the output has waited for another thread, so that the lease is checked again.
    pub fn mark_delayed(&mut self) {
        self.buffer.block(self.window.limits());
    }

    /// Has the connection driven, so that it can close.
    pub fn wake(&self) {
        self.account.wake();
    }

    /// Gives the output to `send`, as far as the socket accepts it and the session's lease permits.
    /// Returns how many bytes that were.
    ///
    /// # Errors
    /// Those of `send`, and an [`Eviction`].
    pub fn write<E: From<Eviction>>(
        &mut self,
        socket: &dyn Socket,
        host: &impl Host,
        mut send: impl FnMut(&[u8]) -> Result<Poll<usize>, E>,
    ) -> Result<usize, E> {
        self.account.check()?;
        let before = self.unsent();
        let may_write = !self.has_backlog() || self.has_lease(socket, host);
        while may_write && !self.buffer.is_written() {
            let Poll::Ready(length) = send(self.buffer.unsent())? else {
                self.buffer.block(self.window.limits());
                break;
            };
            if self.buffer.took(length, self.window.limits()) && self.policy.is_alive_by_reading {
                self.account.touch();
            }
        }
        let unsent = self.unsent();
        if self.window.is_overrun(unsent) {
            return Err(Eviction::Overrun(unsent).into());
        }
        let taken = before - unsent;
        self.window.took(taken);
        let output = Output {
            taken,
            ..self.window.output(unsent)
        };
        self.account
            .report_output(output, Some(socket), || host.now());
        if unsent == 0 {
            self.window.drained();
            self.buffer.clear();
        }
        Ok(taken)
    }

    /// Whether the session's lease permits sending. If not, the connection is woken at its renewal.
    fn has_lease(&self, socket: &dyn Socket, host: &impl Host) -> bool {
        let lease = |conn| host.with_view(|view| view.session_lease(conn));
        let lease = self.account.conn().and_then(lease);
        let Some(ended) = lease.filter(|until| *until <= host.now()) else {
            return true;
        };
        self.account.wait(Wait::Lease(ended));
        if self.policy.is_alive_by_reading && self.buffer.was_blocked() && socket.has_room() {
            self.account.touch();
        }
        false
    }
}

/// Whether a request becomes a command that needs room at the node. The end of a session does not.
const fn is_write(request: &NodeRequest) -> bool {
    use Request::{Multi, Once, Reconfig, Write};
    matches!(
        request,
        NodeRequest::Standard(Write(_) | Multi(_) | Once(_) | Reconfig(_))
    )
}
