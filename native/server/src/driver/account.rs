//! Accounts for the memory of a client connection. It reports what the connection holds, and the
//! core decides who waits and who is closed.
// See docs/design-rules.md#connection-memory.

use core::cell::Cell;
use core::task::Waker;
use std::rc::Rc;

use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::base::time::{Span, Time};
use otterkeeper_node::flow::{
    AccountId, Accounts, Action, Eviction, Input, Limits, Output, Totals, Window,
};

use super::handle::NodeHandle;
use super::ledger::{Ledger, Task};
use crate::net::socket::Socket;
use crate::telemetry::incidents::Incident;

/// One connection's account. Dropping it releases everything.
pub(crate) struct Account {
    node: NodeHandle,
    id: AccountId,
    task: Rc<Task>,
    /// Whether the core may have output or input on record. If not, an empty report, which is the
    /// common case, is skipped.
    has_output: Cell<bool>,
    has_input: Cell<bool>,
    was_read_refused: Cell<bool>,
    /// The bytes in the kernel's send queue at the last report.
    queued: Cell<usize>,
    timeout_ms: Cell<u32>,
}

/// The incident for an eviction, and its cause as a message about the client.
pub(crate) const fn describe_eviction(eviction: Eviction) -> (Incident, &'static str) {
    match eviction {
        Eviction::StalledReader => (Incident::SlowReader, "it has stopped reading its replies"),
        Eviction::SlowReader => (
            Incident::SlowReader,
            "it was among the slowest readers while other reads waited for a share of \
             --memory-bytes",
        ),
        Eviction::TooManyEvents => (
            Incident::SlowReader,
            "it was furthest behind when unsent events exceeded their share of --memory-bytes",
        ),
        Eviction::StalledRequest => (
            Incident::StalledRequest,
            "it has stopped in the middle of a request",
        ),
    }
}

impl NodeHandle {
    /// Opens the account of a connection. `waker` must wake the connection's task for as long as
    /// that runs: for a turn, for a new report of its output, and for an eviction.
    pub(crate) fn open_account(&self, waker: &Waker) -> Account {
        let mut ledger = self.shared.ledger.borrow_mut();
        ledger.last_id.0 += 1;
        let id = ledger.last_id;
        let task = Rc::new(Task {
            waker: waker.clone(),
            eviction: Cell::new(None),
        });
        ledger.tasks.insert(id, Rc::clone(&task));
        Account {
            node: self.clone(),
            id,
            task,
            has_output: Cell::new(false),
            has_input: Cell::new(false),
            was_read_refused: Cell::new(false),
            queued: Cell::new(0),
            timeout_ms: Cell::new(0),
        }
    }

    /// What all client connections hold.
    pub(crate) fn buffered(&self) -> Totals {
        self.shared.ledger.borrow().accounts.totals()
    }

    pub(super) fn enforce_accounts(&self, now: Time) {
        let Ledger {
            accounts, tasks, ..
        } = &mut *self.shared.ledger.borrow_mut();
        accounts.count_held(now, || {
            let clients = self.shared.clients.borrow();
            let of_account = |(conn, bytes): (&ConnId, &usize)| {
                let id = clients.get(conn)?.account?;
                tasks
                    .get(&id)?
                    .eviction
                    .get()
                    .is_none()
                    .then_some((id, *bytes))
            };
            self.with_view(|view| view.held_events().iter().filter_map(of_account).collect())
        });
        accounts.enforce(now, |id, action| {
            if let Some(task) = tasks.get(&id) {
                if let Action::Evict(eviction) = action {
                    task.eviction.set(Some(eviction));
                }
                task.waker.wake_by_ref();
            }
        });
    }
}

impl Account {
    /// Charges the events that the node holds for this connection to this account.
    pub(crate) fn attach(&self, conn: ConnId) {
        if let Some(client) = self.node.shared.clients.borrow_mut().get_mut(&conn) {
            client.account = Some(self.id);
        }
    }

    /// Reports the session's timeout, which shows how long the client's reads can wait.
    pub(crate) fn set_timeout(&self, timeout_ms: u32) {
        if self.timeout_ms.replace(timeout_ms) != timeout_ms {
            let accounts = &mut self.node.shared.ledger.borrow_mut().accounts;
            accounts.set_timeout(self.id, Span::from_ms(timeout_ms.into()));
        }
    }

    /// Fails if the connection must be reset at once.
    pub(crate) fn check(&self) -> Result<(), Eviction> {
        self.task.eviction.get().map_or(Ok(()), Err)
    }

    /// Whether a connection with this window and this much unsent output may ask for a reply of
    /// `bytes` now. If not, it must ask again when it is woken, or has sent something.
    #[inline]
    pub(crate) fn may_read(&self, window: &Window, unsent: usize, bytes: usize) -> bool {
        let now = || self.node.now();
        self.admit_read(bytes, window.limits(), |accounts| {
            accounts.may_read(self.id, window, unsent, bytes, now)
        })
    }

    /// Like [`Self::may_read`], for a connection that has one request at a time. The bytes count as
    /// expected until the next report.
    pub(crate) fn may_build(&self, bytes: usize) -> bool {
        self.admit_read(bytes, &self.node.flow(), |accounts| {
            accounts.may_build(self.id, bytes, 0, || self.node.now())
        })
    }

    #[inline]
    fn admit_read(
        &self,
        bytes: usize,
        limits: &Limits,
        ask: impl FnOnce(&mut Accounts) -> bool,
    ) -> bool {
        let is_large = bytes >= limits.large;
        if self.is_read_waiting()
            || is_large && !self.node.shared.turns.take(bytes, &self.task.waker)
        {
            return false;
        }
        let accounts = &mut self.node.shared.ledger.borrow_mut().accounts;
        let is_admitted = ask(accounts);
        if self.was_read_refused.replace(!is_admitted) && is_admitted {
            accounts.stop_waiting(self.id);
        }
        if !is_admitted {
            self.ring_if_contended(accounts);
        }
        if is_large || accounts.is_output_tight() {
            self.has_output.set(true);
        }
        is_admitted
    }

    /// Gives up the read that waits, if there is one.
    pub(crate) fn stop_waiting(&self) {
        if self.was_read_refused.replace(false) {
            let accounts = &mut self.node.shared.ledger.borrow_mut().accounts;
            accounts.stop_waiting(self.id);
            self.ring_if_contended(accounts);
        }
    }

    /// Whether the next read waits for other connections, which can take long.
    #[inline]
    pub(crate) fn is_read_waiting(&self) -> bool {
        let ledger = &self.node.shared.ledger;
        self.was_read_refused.get() && ledger.borrow().accounts.is_read_waiting(self.id)
    }

    /// Reports the output after an attempt to write it. `output.taken` is what the socket has taken
    /// since the last report.
    pub(crate) fn report_output(&self, mut output: Output, socket: Option<Socket>) {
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
        let accounts = &mut self.node.shared.ledger.borrow_mut().accounts;
        accounts.report_output(self.id, output, self.node.now());
        self.ring_if_contended(accounts);
    }

    /// Whether more may be read of a request that has this length in all. If not, the task is woken
    /// for its turn.
    pub(crate) fn may_receive(&self, length: usize) -> bool {
        let accounts = &mut self.node.shared.ledger.borrow_mut().accounts;
        let may_receive = accounts.may_receive(self.id, length, || self.node.now());
        if !may_receive {
            self.ring_if_contended(accounts);
        }
        self.has_input.set(true);
        may_receive
    }

    /// How many bytes to read at once, if `usual` is enough for speed and the present request lacks
    /// `missing`. Whatever comes after that request may have to be kept.
    pub(crate) fn read_size(&self, usual: usize, missing: usize) -> usize {
        if self.node.shared.ledger.borrow().accounts.is_input_tight() {
            missing.max(self.node.flow().large).min(usual)
        } else {
            usual
        }
    }

    /// Reports the input that the connection keeps. Call it before the task sleeps.
    pub(crate) fn report_input(&self, input: Input) {
        if (input.bytes > 0 || input.awaits_client || self.has_input.get()) && self.check().is_ok()
        {
            let accounts = &mut self.node.shared.ledger.borrow_mut().accounts;
            accounts.report_input(self.id, input, self.node.now());
            self.has_input
                .set(input.bytes > 0 || input.awaits_client || accounts.is_receiving(self.id));
        }
    }

    /// Releases the reservation of a request that has been passed on or refused.
    #[inline]
    pub(crate) fn finish_request(&self) {
        if !self.has_input.replace(false) {
            return;
        }
        let accounts = &mut self.node.shared.ledger.borrow_mut().accounts;
        accounts.finish_request(self.id);
        self.ring_if_contended(accounts);
    }

    fn ring_if_contended(&self, accounts: &Accounts) {
        if accounts.is_contended() {
            self.node.shared.disk.wakeup.notify_one();
        }
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        let mut ledger = self.node.shared.ledger.borrow_mut();
        ledger.tasks.remove(&self.id);
        ledger.accounts.forget(self.id);
        self.ring_if_contended(&ledger.accounts);
    }
}
