//! What all client connections of a member share. It wakes those that wait, once they may go on.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::rc::Rc;
use alloc::vec::Vec;
use core::cell::{Cell, RefCell, RefMut};
use core::mem;
use core::task::{Context, Poll, Waker};
use core::time::Duration;

use super::long_requests::LongRequests;
use super::memory::{AccountId, Action, Eviction, Intake, Unsent};
use super::pipelines::Pipelines;
use super::write_line::{Room, Turn, WriteLine};
use super::{Limits, Turns};
use crate::base::id::ConnId;
use crate::base::time::Time;
use crate::config::Flaw;
use crate::node::{NodeInput, View};

/// How many connections a step wakes at once. Further ones are woken in portions of this size, so
/// that heartbeats go out between them. Each costs about 10 µs.
const WAKE_PORTION: usize = 512;

/// What all connections hold, for metrics and tests.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Totals {
    /// Bytes of replies and events.
    pub unsent: usize,
    /// Bytes of requests.
    pub unfinished: usize,
    /// Connections whose next read or request waits for memory.
    pub waiting: usize,
}

/// The part of an account that the member reaches while the connection sleeps.
pub(super) struct Task {
    pub(super) waker: RefCell<Waker>,
    pub(super) is_asleep: Cell<bool>,
    pub(super) eviction: Cell<Option<Eviction>>,
    pub(super) turn: Cell<Turn>,
    /// Absent while the node does not know the connection.
    pub(super) conn: Cell<Option<ConnId>>,
}

/// What a connection waits for at the node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Wait {
    /// The renewal of the lease that ended at this time.
    Lease(Time),
    /// The release of its held output, up to this position.
    Output(u64),
}

impl Wait {
    fn is_over(self, conn: ConnId, view: View<'_>) -> bool {
        match self {
            Self::Lease(ended) => view.session_lease(conn) != Some(ended),
            Self::Output(position) => {
                let held = view.held_range(conn);
                held.is_empty() || held.start >= position
            }
        }
    }
}

/// The client connections of one member. Clones share them.
///
/// The driver calls [`Self::begin_step`] and [`Self::end_step`] around each step of the node, and
/// [`Self::renew_portion`] whenever [`Self::poll_portion`] asks for it.
#[derive(Clone)]
pub struct Connections(Rc<Shared>);

struct Shared {
    limits: Limits,
    pipelines: Rc<Pipelines>,
    state: RefCell<State>,
}

pub(super) struct State {
    driver: Waker,
    tasks: BTreeMap<AccountId, Rc<Task>>,
    last_id: AccountId,
    pub(super) unsent: Unsent,
    pub(super) intake: Intake,
    pub(super) writes: WriteLine,
    /// The estimated bytes of the admitted writes that the node has not seen yet.
    pub(super) write_bytes: u64,
    pub(super) waits: BTreeSet<(AccountId, Wait)>,
    pub(super) touched: BTreeSet<ConnId>,
    pub(super) long_requests: LongRequests,
    pub(super) has_long_request: bool,
    turns: Turns<AccountId, AccountId>,
    /// How many connections the present step has woken, and those that wait for a later portion.
    woken: usize,
    unwoken: VecDeque<Waker>,
    is_portion_used: bool,
    renewer: Option<Waker>,
}

impl Connections {
    /// No connections yet. They use `driver` when they need a step of the node.
    #[must_use]
    pub fn new(limits: Limits, driver: Waker) -> Self {
        let has_turns = !limits.has_planted_bug(Flaw::NoTurns);
        let state = State {
            driver,
            tasks: BTreeMap::new(),
            last_id: AccountId(0),
            unsent: Unsent::new(&limits),
            intake: Intake::new(&limits),
            writes: WriteLine::new(limits),
            write_bytes: 0,
            waits: BTreeSet::new(),
            touched: BTreeSet::new(),
            long_requests: LongRequests::default(),
            has_long_request: false,
            turns: Turns::new(if has_turns { limits.step } else { usize::MAX }),
            woken: 0,
            unwoken: VecDeque::new(),
            is_portion_used: false,
            renewer: None,
        };
        Self(Rc::new(Shared {
            limits,
            pipelines: Rc::default(),
            state: RefCell::new(state),
        }))
    }

    /// The limits that they were made with.
    #[must_use]
    pub fn limits(&self) -> &Limits {
        &self.0.limits
    }

    /// Adds what the connections have to tell the node to the inputs of a step.
    pub fn begin_step(&self, inputs: &mut Vec<NodeInput>) {
        let state = &mut *self.state();
        state.woken = 0;
        if mem::take(&mut state.has_long_request) {
            inputs.push(NodeInput::LongRequest);
        }
        if !state.touched.is_empty() {
            let conns = mem::take(&mut state.touched).into_iter().collect();
            inputs.push(NodeInput::Touched { conns });
        }
    }

    /// Wakes the connections that may go on after a step, and evicts those that must close.
    /// `has_taken_all` says whether the node has seen every request that was passed on.
    pub fn end_step(&self, view: View<'_>, now: Time, has_taken_all: bool) {
        let mut state = self.state();
        if has_taken_all {
            state.write_bytes = 0;
        }
        state.call_writers(view, now);
        state.end_waits(view);
        state.count_held(view, now);
        drop(state);
        self.enforce(now);
    }

    /// The part of [`Self::end_step`] that concerns only memory.
    pub fn enforce(&self, now: Time) {
        let state = &mut *self.state();
        let mut act = |id, action| {
            if let Some(task) = state.tasks.get(&id) {
                if let Action::Evict(eviction) = action {
                    task.eviction.set(Some(eviction));
                }
                task.waker.borrow().wake_by_ref();
            }
        };
        state.unsent.enforce(now, &mut act);
        state.intake.enforce(now, &mut act);
    }

    /// When the connections need the next step, at the latest.
    #[must_use]
    pub fn deadline(&self) -> Time {
        let state = self.state();
        state.unsent.deadline().min(state.intake.deadline())
    }

    /// Whether the next step will report a client as alive.
    #[must_use]
    pub fn has_touched(&self) -> bool {
        !self.state().touched.is_empty()
    }

    /// Ready once connections have begun to use the present portion of work.
    pub fn poll_portion(&self, cx: &Context<'_>) -> Poll<()> {
        let state = &mut *self.state();
        if state.is_portion_used {
            return Poll::Ready(());
        }
        state.renewer = Some(cx.waker().clone());
        Poll::Pending
    }

    /// Begins a new portion. Call it after all sockets have been polled, and everything that was
    /// ready has run.
    pub fn renew_portion(&self) {
        let state = &mut *self.state();
        let had_waiters = state.turns.renew(|id| {
            if let Some(task) = state.tasks.get(&id) {
                task.waker.borrow().wake_by_ref();
            }
        });
        let count = state.unwoken.len().min(WAKE_PORTION);
        state.unwoken.drain(..count).for_each(Waker::wake);
        state.is_portion_used = had_waiters || !state.unwoken.is_empty();
    }

    /// Records how long a successful write took, which decides how many may be in flight.
    pub fn record_write(&self, latency: Duration) {
        self.0.pipelines.record_write(latency);
    }

    /// Forgets those times, because a new leader or new members may be farther away.
    pub fn forget_latency(&self) {
        self.0.pipelines.forget_latency();
    }

    /// What all connections hold.
    #[must_use]
    pub fn totals(&self) -> Totals {
        let state = self.state();
        Totals {
            unsent: state.unsent.bytes(),
            unfinished: state.intake.bytes(),
            waiting: state.unsent.waiting() + state.intake.waiting(),
        }
    }

    pub(super) fn pipelines(&self) -> &Rc<Pipelines> {
        &self.0.pipelines
    }

    #[inline]
    pub(super) fn state(&self) -> RefMut<'_, State> {
        self.0.state.borrow_mut()
    }
}

impl State {
    pub(super) fn add(&mut self, task: Rc<Task>) -> AccountId {
        self.last_id.0 += 1;
        self.tasks.insert(self.last_id, task);
        self.last_id
    }

    pub(super) fn remove(&mut self, id: AccountId) {
        self.tasks.remove(&id);
        self.unsent.forget(id);
        self.intake.forget(id);
        self.ask_for_step_if_contended();
    }

    pub(super) fn ask_for_step(&self) {
        self.driver.wake_by_ref();
    }

    /// Call it after a change that may have made room for a waiter, or called for an eviction.
    pub(super) fn ask_for_step_if_contended(&self) {
        if self.unsent.is_contended() || self.intake.is_contended() {
            self.ask_for_step();
        }
    }

    pub(super) fn take_turn(&mut self, id: AccountId, bytes: usize) -> bool {
        self.use_portion();
        self.turns.take(bytes, id, || id)
    }

    /// Returns whether the task was woken at once.
    pub(super) fn wake_in_turn(&mut self, task: &Task) -> bool {
        task.is_asleep.set(false);
        self.woken += 1;
        let is_now = self.woken <= WAKE_PORTION;
        if is_now {
            task.waker.borrow().wake_by_ref();
        } else {
            self.unwoken.push_back(task.waker.borrow().clone());
            self.use_portion();
        }
        is_now
    }

    pub(super) fn room(&self, view: View<'_>) -> Room {
        Room {
            used: view.pending_bytes() + self.write_bytes,
            limit: view.settings().pending_bytes,
        }
    }

    fn use_portion(&mut self) {
        self.is_portion_used = true;
        if let Some(renewer) = self.renewer.take() {
            renewer.wake();
        }
    }

    fn call_writers(&mut self, view: View<'_>, now: Time) {
        if self.writes.is_empty() {
            return;
        }
        let mut room = self.room(view);
        loop {
            let mut left = room;
            let Some(id) = self.writes.call(&mut left, now) else {
                return;
            };
            // A connection that has closed meanwhile takes no room.
            if let Some(task) = self.tasks.get(&id) {
                room = left;
                task.turn.set(Turn::Called);
                task.waker.borrow().wake_by_ref();
            }
        }
    }

    fn end_waits(&mut self, view: View<'_>) {
        let mut waits = mem::take(&mut self.waits);
        waits.retain(|(id, wait)| {
            let Some(task) = self.tasks.get(id).cloned() else {
                return false;
            };
            let is_over = task.conn.get().is_none_or(|conn| wait.is_over(conn, view));
            if is_over && task.is_asleep.get() {
                self.wake_in_turn(&task);
            }
            !is_over
        });
        self.waits = waits;
    }

    fn count_held(&mut self, view: View<'_>, now: Time) {
        self.unsent.count_held(now, || {
            let mut held = view.held_events().clone();
            for (conn, bytes) in view.frozen_bytes() {
                *held.entry(conn).or_default() += bytes;
            }
            if held.is_empty() {
                return BTreeMap::new();
            }
            let open = self.tasks.iter();
            let open = open.filter(|(_, task)| task.eviction.get().is_none());
            open.filter_map(|(id, task)| Some((*id, *held.get(&task.conn.get()?)?)))
                .collect()
        });
    }
}
