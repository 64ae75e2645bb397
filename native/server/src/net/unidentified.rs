//! The sockets of connections that have not been identified yet. Each holds a [`Ticket`]. This
//! reports their state, and the core decides which of them continue and which are closed.
// See docs/design-rules.md#connection-memory.

use core::convert::Infallible;
use core::future::poll_fn;
use core::net::SocketAddr;
use core::task::{Poll, Waker};
use core::time::Duration;
use std::collections::BTreeMap;
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use otterkeeper_node::base::time::{Span, Time};
use otterkeeper_node::flow::Socket as _;
use otterkeeper_node::flow::unidentified::{
    Candidates, Origin, SocketState, Stage, TicketId, Unidentified, Verdict,
};
use tokio::sync::Notify;
use tokio::time::timeout;

use super::socket::Socket;
use crate::telemetry::incidents::{Incident, note};

/// The time between two attempts to make room for a new connection.
const RETRY_EVERY: Duration = Duration::from_millis(20);

/// The unidentified connections of all ports.
#[derive(Clone, Default)]
pub(crate) struct Tickets(Arc<Shared>);

struct Shared {
    started: Instant,
    state: Mutex<State>,
    released: Notify,
    /// Notified when a connection starts to wait for a slot.
    contended: Notify,
}

#[derive(Default)]
struct State {
    connections: Unidentified,
    sockets: BTreeMap<TicketId, Tracked>,
}

struct Tracked {
    socket: Socket,
    address: SocketAddr,
    /// Set while its task waits for a slot.
    waker: Option<Waker>,
}

/// An accepted connection, which takes a ticket whenever it is unidentified.
#[derive(Clone)]
pub(crate) struct Accepted {
    tickets: Tickets,
    port: u16,
    stage: Stage,
    is_plain_request: bool,
    socket: Socket,
    address: SocketAddr,
}

/// Marks a connection as unidentified until it is dropped. Meanwhile, its socket may be shut down,
/// which its owner sees as the end of the stream. The default ticket marks nothing.
#[derive(Default)]
#[must_use]
pub(crate) struct Ticket(Option<(Tickets, TicketId)>);

impl Default for Shared {
    fn default() -> Self {
        Self {
            started: Instant::now(),
            state: Mutex::default(),
            released: Notify::new(),
            contended: Notify::new(),
        }
    }
}

impl Tickets {
    /// Sets the buffers' share of the memory budget.
    pub(crate) fn set_share(&self, share: Option<u64>) {
        self.state().connections.set_share(share);
    }

    /// A connection that has just been accepted on this port.
    pub(crate) fn accepted(&self, port: u16, socket: RawFd, address: SocketAddr) -> Accepted {
        Accepted {
            tickets: self.clone(),
            port,
            stage: Stage::Accepted,
            is_plain_request: false,
            socket: Socket(socket),
            address,
        }
    }

    /// Waits until a port has a slot for a new connection.
    pub(super) async fn wait_for_place(&self, port: u16) {
        while !self.state().connections.may_accept(port) {
            let closed = self.decide(|connections, now, socket, mut act| {
                connections.make_way((port, Candidates::Accepted), now, &socket, &mut act);
            });
            if closed.is_empty() {
                self.released().await;
            }
            closed.into_iter().for_each(note_closed);
        }
    }

    /// Closes the oldest connection whose file descriptor is below `limit`, if one is overdue.
    /// Returns its address.
    pub(super) fn free_file_below(&self, port: u16, limit: u64) -> Option<SocketAddr> {
        let holders = self.files_below(limit);
        let holds = |id| holders.binary_search(&id).is_ok();
        let closed = self.decide(|connections, now, socket, mut act| {
            connections.make_way((port, Candidates::Holding(&holds)), now, &socket, &mut act);
        });
        closed.first().copied()
    }

    /// The connections whose file descriptors are below `limit`, oldest first.
    pub(super) fn files_below(&self, limit: u64) -> Vec<TicketId> {
        let is_below = |socket: Socket| u64::from(socket.0.cast_unsigned()) < limit;
        let sockets = &self.state().sockets;
        let holders = sockets
            .iter()
            .filter(|(_, tracked)| is_below(tracked.socket));
        holders.map(|(id, _)| *id).collect()
    }

    /// Waits until a ticket is released, or another attempt is due.
    pub(super) async fn released(&self) {
        let _ = timeout(RETRY_EVERY, self.0.released.notified()).await;
    }

    /// Closes the connections whose slots others wait for, as long as it is polled.
    pub(super) async fn enforce(&self) -> Infallible {
        loop {
            let contended = self.0.contended.notified();
            let closed = self.decide(|connections, now, socket, mut act| {
                connections.enforce(now, &socket, &mut act);
            });
            closed.into_iter().for_each(note_closed);
            let deadline = self.state().connections.deadline();
            if deadline == Time::NEVER {
                contended.await;
            } else {
                let left = Duration::from_micros(deadline.since(self.now()).0);
                let _ = timeout(left, contended).await;
            }
        }
    }

    /// Lets the core decide, and carries out its verdicts. Returns the addresses of the connections
    /// that it has closed.
    fn decide(
        &self,
        decide: impl FnOnce(
            &mut Unidentified,
            Time,
            &dyn Fn(TicketId) -> SocketState,
            &mut dyn FnMut(TicketId, Verdict),
        ),
    ) -> Vec<SocketAddr> {
        let State {
            connections,
            sockets,
        } = &mut *self.state();
        let (mut verdicts, mut closed) = (Vec::new(), Vec::new());
        // The core asks only about tickets that it knows, and each of those has a socket.
        let socket = |id| state_of(sockets[&id].socket);
        let act = &mut |id, verdict| verdicts.push((id, verdict));
        decide(connections, self.now(), &socket, act);
        for (id, verdict) in verdicts {
            if let Some(waker) = sockets
                .get_mut(&id)
                .and_then(|tracked| tracked.waker.take())
            {
                waker.wake();
            }
            if verdict == Verdict::Close
                && let Some(tracked) = sockets.remove(&id)
            {
                tracked.socket.shut_down_if_from(tracked.address);
                closed.push(tracked.address);
            }
        }
        closed
    }

    fn now(&self) -> Time {
        Time(self.0.started.elapsed().as_micros() as u64)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Accepted {
    pub(crate) const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Whether the connection may stay open between HTTP requests.
    pub(crate) fn may_idle(&self) -> bool {
        let connections = &self.tickets.state().connections;
        connections.may_idle(self.port, self.stage)
    }

    /// A ticket for the present stage, even if its slots are all taken.
    pub(crate) fn ticket(&self) -> Ticket {
        self.take_ticket(Unidentified::insert)
    }

    /// The ticket for the time between two HTTP requests.
    pub(crate) fn idle_ticket(&self) -> Ticket {
        self.take_ticket(Unidentified::insert_idle)
    }

    fn take_ticket(
        &self,
        insert: fn(&mut Unidentified, u16, Stage, Origin, Time) -> TicketId,
    ) -> Ticket {
        let origin = Origin {
            address: self.address.ip(),
            is_plain_request: self.is_plain_request,
        };
        let (now, state) = (self.tickets.now(), &mut *self.tickets.state());
        let id = insert(&mut state.connections, self.port, self.stage, origin, now);
        let tracked = Tracked {
            socket: self.socket,
            address: self.address,
            waker: None,
        };
        state.sockets.insert(id, tracked);
        Ticket(Some((self.tickets.clone(), id)))
    }

    /// Waits for a slot in the next stage. Returns false if the connection is closed instead.
    pub(crate) async fn advance(
        &mut self,
        ticket: &Ticket,
        next: Stage,
        is_plain_request: bool,
    ) -> bool {
        let Some((tickets, id)) = &ticket.0 else {
            return true;
        };
        tickets.decide(|connections, now, _, mut act| {
            connections.advance(*id, (next, is_plain_request), now, &mut act);
        });
        (self.stage, self.is_plain_request) = (next, is_plain_request);
        poll_fn(|cx| {
            let state = &mut *tickets.state();
            let Some(tracked) = state.sockets.get_mut(id) else {
                return Poll::Ready(false);
            };
            if !state.connections.is_waiting(*id) {
                return Poll::Ready(true);
            }
            tracked.waker = Some(cx.waker().clone());
            tickets.0.contended.notify_waiters();
            Poll::Pending
        })
        .await
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        if let Some((tickets, id)) = &self.0 {
            tickets.decide(|connections, now, _, mut act| connections.remove(*id, now, &mut act));
            tickets.state().sockets.remove(id);
            tickets.0.released.notify_waiters();
        }
    }
}

fn state_of(socket: Socket) -> SocketState {
    let since_sent = socket.since_last_sent();
    SocketState {
        awaits_server: socket.unread() > 0 && socket.has_room(),
        since_sent: since_sent.map(|time| Span(time.as_micros() as u64)),
    }
}

fn note_closed(address: SocketAddr) {
    note(Incident::TooManyUnidentified, || {
        format!(
            "closed the connection from {address} to make room for a new one: it was the oldest \
             without a session or a request, and the memory budget allows no more of those"
        )
    });
}
