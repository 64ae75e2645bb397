//! A connection's share of what all connections use: memory for its unsent output and unfinished
//! requests, turns for large work, and room for writes. A [`Connection`](super::Connection) has an
//! account. HTTP, whose library owns the buffers, uses one directly.
// See docs/design-rules.md#connection-memory.

use alloc::rc::Rc;
use core::cell::{Cell, RefCell};
use core::task::Waker;

use super::connections::{Connections, Task, Wait};
use super::memory::AccountId;
use super::write_line::Turn;
use super::{Eviction, Host, Input, Limits, Output, Socket};
use crate::base::id::ConnId;
use crate::base::time::{Span, Time};

/// An upper bound on the bytes that a command adds to a request and its client's identities.
const BESIDE_REQUEST: usize = 256;

/// One connection's account. Dropping it releases everything.
pub struct Account {
    all: Connections,
    id: AccountId,
    task: Rc<Task>,
    /// Whether output or input may be on record. If not, an empty report, which is the common case,
    /// is skipped.
    has_output: Cell<bool>,
    has_input: Cell<bool>,
    was_read_refused: Cell<bool>,
    /// The unacknowledged bytes in the socket at the last report.
    queued: Cell<usize>,
}

impl Account {
    /// Opens an account. Whenever it refuses something, it uses `waker` once it is worth asking
    /// again. It also does so to get a new report of the output, and for an eviction.
    #[must_use]
    pub fn open(all: &Connections, waker: &Waker) -> Self {
        let task = Rc::new(Task {
            waker: RefCell::new(waker.clone()),
            is_asleep: Cell::new(false),
            eviction: Cell::new(None),
            turn: Cell::new(Turn::Outside),
            conn: Cell::new(None),
        });
        Self {
            all: all.clone(),
            id: all.state().add(Rc::clone(&task)),
            task,
            has_output: Cell::new(false),
            has_input: Cell::new(false),
            was_read_refused: Cell::new(false),
            queued: Cell::new(0),
        }
    }

    /// Records the ID by which the node knows the connection.
    pub fn attach(&self, conn: ConnId) {
        self.task.conn.set(Some(conn));
    }

    /// Records that the connection sleeps until `waker` is used.
    pub fn sleep(&self, waker: &Waker) {
        self.task.waker.borrow_mut().clone_from(waker);
        self.task.is_asleep.set(true);
    }

    /// Wakes a sleeping connection for new output. Returns false if it must wait for its turn,
    /// because this step has woken many.
    #[inline]
    pub fn wake(&self) -> bool {
        !self.task.is_asleep.get() || self.all.state().wake_in_turn(&self.task)
    }

    /// Checks that the connection may stay open.
    ///
    /// # Errors
    /// If it must be reset at once.
    pub fn check(&self) -> Result<(), Eviction> {
        self.task.eviction.get().map_or(Ok(()), Err)
    }

    /// Whether a connection that has one request at a time may ask for a reply of `bytes` now. They
    /// count as expected until the next report.
    pub fn may_build(&self, bytes: usize, now: impl FnOnce() -> Time) -> bool {
        self.may_build_beside(bytes, bytes, 0, now)
    }

    /// The same for a connection that holds or expects `own` bytes, and a reply that may grow to
    /// `most` before it is built.
    #[inline]
    pub(super) fn may_build_beside(
        &self,
        bytes: usize,
        most: usize,
        own: usize,
        now: impl FnOnce() -> Time,
    ) -> bool {
        let is_large = bytes >= self.limits().large;
        if self.is_read_waiting() || is_large && !self.take_turn(bytes) {
            return false;
        }
        let state = &mut *self.all.state();
        let is_tight = state.unsent.is_exceeded();
        let bytes = if is_tight { most } else { bytes };
        let is_admitted = state.unsent.is_negligible(bytes, own)
            || state.unsent.may_build(self.id, bytes, own, now);
        // A read that has become small meanwhile would otherwise stay queued.
        if self.was_read_refused.replace(!is_admitted) && is_admitted {
            state.unsent.stop_waiting(self.id);
        }
        if !is_admitted {
            state.ask_for_step_if_contended();
        }
        if is_large || is_tight {
            self.has_output.set(true);
        }
        is_admitted
    }

    /// Whether the next read waits for other connections, which can take long.
    #[inline]
    #[must_use]
    pub fn is_read_waiting(&self) -> bool {
        self.was_read_refused.get() && self.all.state().unsent.is_waiting(self.id)
    }

    /// Gives up the read that waits, if there is one.
    pub(super) fn stop_waiting(&self) {
        if self.was_read_refused.replace(false) {
            let state = &mut *self.all.state();
            state.unsent.stop_waiting(self.id);
            state.ask_for_step_if_contended();
        }
    }

    /// Whether a write of this length may be passed on now, so that the node has room for it.
    pub fn may_write(&self, length: usize, host: &impl Host) -> bool {
        host.with_view(|view| {
            let client = self.conn().and_then(|conn| view.client(conn));
            let ids = client.unwrap_or_default().1.iter();
            let ids: usize = ids.map(|id| id.scheme.len() + id.id.len()).sum();
            let bytes = (length + ids + BESIDE_REQUEST) as u64;
            let (state, mut turn) = (&mut *self.all.state(), self.task.turn.get());
            let (asker, room) = ((self.id, &mut turn), state.room(view));
            let is_taken = state.writes.takes(asker, bytes, room, || host.now());
            self.task.turn.set(turn);
            if is_taken {
                state.write_bytes += bytes;
            }
            is_taken
        })
    }

    /// Reports the output after an attempt to write it. `output.taken` is what the socket has
    /// accepted since the last report.
    pub fn report_output(
        &self,
        mut output: Output,
        socket: Option<&dyn Socket>,
        now: impl FnOnce() -> Time,
    ) {
        let unsent = output.unsent();
        let has_output = unsent + output.expected > 0;
        if !self.has_output.replace(has_output) && !has_output || self.check().is_err() {
            return;
        }
        // Bytes that the kernel has accepted do not prove that the client is reading.
        let socket = socket.filter(|_| unsent > 0);
        let queued = socket.and_then(Socket::unacknowledged);
        let before = self.queued.replace(queued.unwrap_or(0));
        output.taken = (output.taken + before).saturating_sub(queued.unwrap_or(0));
        output.awaits_server = queued.map_or_else(
            || socket.is_some_and(Socket::has_room),
            |queued| queued == 0,
        );
        let state = &mut *self.all.state();
        state.unsent.report(self.id, output, now());
        state.ask_for_step_if_contended();
    }

    /// Whether more may be read of a request that has this length in all.
    pub fn may_receive(&self, length: usize, now: impl FnOnce() -> Time) -> bool {
        let state = &mut *self.all.state();
        let may_receive = state.intake.may_receive(self.id, length, now);
        if !may_receive {
            state.ask_for_step_if_contended();
        }
        self.has_input.set(true);
        may_receive
    }

    /// Reports how much of a request has arrived, so that the peers are warned of a very long one.
    pub fn report_progress(&self, bytes: usize, now: impl FnOnce() -> Time) {
        let state = &mut *self.all.state();
        if state.long_requests.warns(bytes, self.limits(), now) {
            state.has_long_request = true;
            state.ask_for_step();
        }
    }

    /// Reports the input that the connection keeps. Call it before the connection sleeps.
    pub fn report_input(&self, input: Input, now: impl FnOnce() -> Time) {
        let has_input = input.bytes > 0 || input.awaits_client;
        if (has_input || self.has_input.get()) && self.check().is_ok() {
            let intake = &mut self.all.state().intake;
            intake.report(self.id, input, now());
            self.has_input.set(has_input || intake.contains(self.id));
        }
    }

    /// Releases the reservation of a request that has been passed on or refused.
    #[inline]
    pub fn finish_request(&self) {
        if self.has_input.replace(false) {
            let state = &mut *self.all.state();
            state.intake.forget(self.id);
            state.ask_for_step_if_contended();
        }
    }

    pub(super) fn limits(&self) -> &Limits {
        self.all.limits()
    }

    pub(super) fn conn(&self) -> Option<ConnId> {
        self.task.conn.get()
    }

    pub(super) fn stay_awake(&self) {
        self.task.is_asleep.set(false);
    }

    pub(super) fn set_timeout(&self, timeout: Span) {
        self.all.state().unsent.set_timeout(self.id, timeout);
    }

    pub(super) fn take_turn(&self, bytes: usize) -> bool {
        self.all.state().take_turn(self.id, bytes)
    }

    /// Whether connections should read little at a time, because they may have to keep it.
    pub(super) fn is_input_tight(&self) -> bool {
        self.all.state().intake.is_tight()
    }

    /// Asks to be woken once the node has got past this.
    pub(super) fn wait(&self, wait: Wait) {
        self.all.state().waits.insert((self.id, wait));
    }

    /// Counts the client as alive, although none of its requests was passed on.
    pub(super) fn touch(&self) {
        self.all.state().touched.extend(self.conn());
    }

    pub(super) fn ask_for_step(&self) {
        self.all.state().ask_for_step();
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.all.state().remove(self.id);
    }
}
