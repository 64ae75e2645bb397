//! The connections that have not been identified yet: in the TLS handshake, without a session or
//! an admitted request, or idle between HTTP requests. Each holds a [`Ticket`]. When there are too
//! many, or open files run short, the oldest makes way for the newcomer.
//!
//! A port has a [`Room`] for each kind: silent connections are cheap, so many may wait, and a
//! storm of TLS handshakes delays no plain probe.

mod moment;

use core::net::SocketAddr;
use core::time::Duration;
use std::collections::BTreeMap;
use std::net::Shutdown;
use std::os::fd::{BorrowedFd, RawFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use socket2::SockRef;
use tokio::sync::Notify;
use tokio::time::timeout;

use self::moment::Moment;
use super::socket::Socket;
use crate::telemetry::incidents::{Incident, note};

/// The time that a client has to send its next message before it can be dropped. It includes the
/// time in the listen backlog, so a newcomer waits no longer however many silent ones came first.
pub(crate) const MOMENT: Duration = Duration::from_secs(2);
/// The same where no HTTP probe waits. A program that opens many connections at once is slow.
pub(crate) const LONG_MOMENT: Duration = Duration::from_secs(8);
/// After this time, a connection can be dropped even if it keeps talking.
pub(super) const LONGEST_STAY: Duration = Duration::from_secs(10);
/// The time between two searches that find no connection to drop.
const SEARCH_EVERY: Duration = Duration::from_millis(20);
/// The places that a room has under any budget.
const LEAST_PLACES: usize = 32;

/// The unidentified connections of all ports.
#[derive(Clone, Default)]
pub(crate) struct Lobby(Arc<Shared>);

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    released: Notify,
}

#[derive(Default)]
struct State {
    /// The memory for the connections of one room, if there is a budget.
    room_bytes: Option<u64>,
    /// By the number of their tickets, so the oldest is first.
    waiting: BTreeMap<u64, Waiting>,
    last_ticket: u64,
    rooms: Vec<Places>,
}

struct Places {
    taken: usize,
    limit: usize,
    moment: Moment,
    /// Whether connections come here straight from the listen backlog.
    is_entrance: bool,
    /// When a search last found nothing to drop.
    searched: Option<Instant>,
}

struct Waiting {
    room: usize,
    socket: RawFd,
    address: SocketAddr,
    since: Instant,
    is_first: bool,
    is_dropped: bool,
}

/// A part of the lobby with its own places, so that a crowd in one delays no other.
#[derive(Clone)]
pub(crate) struct Room {
    lobby: Lobby,
    index: usize,
    /// Held by the first of the connections that wait for a place.
    line: Arc<tokio::sync::Mutex<()>>,
}

/// An accepted connection, which can take a ticket whenever it is unidentified.
#[derive(Clone)]
pub(crate) struct Guest {
    room: Room,
    socket: RawFd,
    address: SocketAddr,
}

/// Marks a connection as unidentified until it is dropped. Meanwhile, the lobby may shut the socket
/// down, which its owner sees as the end of the stream. The default ticket marks nothing.
#[derive(Default)]
#[must_use]
pub(crate) struct Ticket(Option<(Lobby, u64)>);

/// The connections among which one is to be dropped.
#[derive(Clone, Copy)]
pub(super) enum Among {
    ThisRoom,
    /// Those of any room whose file descriptor is below this number.
    FilesBelow(u64),
}

impl Lobby {
    /// Limits the memory for each room that is opened later.
    pub(crate) fn set_room_bytes(&self, bytes: Option<u64>) {
        self.state().room_bytes = bytes;
    }

    /// Opens a room in which a connection can use `cost` bytes, and has this moment.
    pub(crate) fn room(&self, cost: u64, moment: Duration) -> Room {
        let mut state = self.state();
        let limit = state.room_bytes.and_then(|it| (it / cost).try_into().ok());
        let limit = limit.unwrap_or(usize::MAX).max(LEAST_PLACES);
        state.rooms.push(Places {
            taken: 0,
            limit,
            moment: Moment::new(moment, limit),
            is_entrance: false,
            searched: None,
        });
        Room {
            lobby: self.clone(),
            index: state.rooms.len() - 1,
            line: Arc::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Room {
    /// A connection that takes its tickets for this room, even if that is full.
    pub(crate) fn guest(&self, socket: RawFd, address: SocketAddr) -> Guest {
        Guest {
            room: self.clone(),
            socket,
            address,
        }
    }

    /// Marks the room that a port's connections enter first.
    pub(crate) fn entrance(self) -> Self {
        self.lobby.state().rooms[self.index].is_entrance = true;
        self
    }

    /// Waits in line until there is a place. The caller takes its ticket at once.
    pub(crate) async fn wait_for_place(&self) {
        let _first = self.line.lock().await;
        while let (taken, limit) = self.occupancy()
            && taken >= limit
        {
            if let Some(address) = self.drop_oldest(&[Among::ThisRoom]) {
                note(Incident::TooManyUnidentified, || {
                    format!(
                        "closed the connection from {address} to make room for a new one: it was \
                         the oldest of {limit} without a session or a request, and the memory \
                         budget allows no more"
                    )
                });
            }
            self.changed().await;
        }
    }

    fn occupancy(&self) -> (usize, usize) {
        let places = &self.lobby.state().rooms[self.index];
        (places.taken, places.limit)
    }

    pub(super) fn has_any(&self, among: Among) -> bool {
        let state = self.lobby.state();
        state.waiting.values().any(|it| self.covers(among, it))
    }

    /// Shuts down the oldest connection that has had its moment, and returns its address. It
    /// tries the groups in their order.
    pub(super) fn drop_oldest(&self, groups: &[Among]) -> Option<SocketAddr> {
        let mut state = self.lobby.state();
        let searched = state.rooms[self.index].searched;
        if searched.is_some_and(|at| at.elapsed() < SEARCH_EVERY) {
            return None;
        }
        let (State { waiting, rooms, .. }, now) = (&mut *state, Instant::now());
        for &among in groups {
            let mut all = waiting.values_mut().filter(|it| self.covers(among, it));
            if let Some(oldest) = all.find(|it| it.is_overdue(rooms[it.room].moment.at(now))) {
                oldest.shut_down();
                // Those that were never answered have waited in the backlog too, and pass quickly.
                if !rooms[oldest.room].is_entrance {
                    rooms[oldest.room].moment.count_drop(now);
                }
                return Some(oldest.address);
            }
        }
        rooms[self.index].searched = Some(now);
        None
    }

    /// Waits until a ticket is released, or another search is due.
    pub(super) async fn changed(&self) {
        let _ = timeout(SEARCH_EVERY, self.lobby.0.released.notified()).await;
    }

    fn covers(&self, among: Among, waiting: &Waiting) -> bool {
        !waiting.is_dropped
            && match among {
                Among::ThisRoom => waiting.room == self.index,
                Among::FilesBelow(number) => u64::from(waiting.socket.cast_unsigned()) < number,
            }
    }
}

impl Guest {
    pub(crate) const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Whether half of the places are taken. The other half is for connections that pass through.
    pub(crate) fn is_room_crowded(&self) -> bool {
        let (taken, limit) = self.room.occupancy();
        taken >= limit / 2
    }

    /// Waits for a place in another room, and exchanges the ticket for one of that room.
    pub(crate) async fn move_to(&mut self, room: &Room, ticket: &mut Ticket) {
        room.wait_for_place().await;
        self.room = room.clone();
        *ticket = self.first_ticket();
    }

    /// A ticket whose moment starts now.
    pub(crate) fn ticket(&self) -> Ticket {
        self.take_ticket(false)
    }

    /// A ticket whose moment started when the connection was established.
    pub(super) fn first_ticket(&self) -> Ticket {
        self.take_ticket(true)
    }

    fn take_ticket(&self, is_first: bool) -> Ticket {
        let Room { lobby, index, .. } = &self.room;
        let mut state = lobby.state();
        state.last_ticket += 1;
        state.rooms[*index].taken += 1;
        let number = state.last_ticket;
        let waiting = Waiting {
            room: *index,
            socket: self.socket,
            address: self.address,
            since: Instant::now(),
            is_first,
            is_dropped: false,
        };
        state.waiting.insert(number, waiting);
        Ticket(Some((lobby.clone(), number)))
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let Some((lobby, number)) = &self.0 else {
            return;
        };
        let mut state = lobby.state();
        if let Some(waiting) = state.waiting.remove(number) {
            state.rooms[waiting.room].taken -= 1;
        }
        lobby.0.released.notify_waiters();
    }
}

impl Waiting {
    /// Whether the client has kept the server waiting for a moment.
    fn is_overdue(&self, moment: Duration) -> bool {
        let (socket, age) = (Socket(self.socket), self.since.elapsed());
        if socket.unread() > 0 && socket.has_room() {
            // It is waiting for the server, such as in line for another room.
            return !self.is_first && age >= LONGEST_STAY;
        }
        let silence = since_last_sent(self.socket).unwrap_or(age);
        age >= LONGEST_STAY || silence >= moment && (self.is_first || age >= moment)
    }

    fn shut_down(&mut self) {
        self.is_dropped = true;
        // SAFETY: the descriptor is not closed during this call, which runs on the thread of all
        // connections. A ticket can briefly outlive its socket, so the address is checked first.
        let socket = unsafe { BorrowedFd::borrow_raw(self.socket) };
        let socket = SockRef::from(&socket);
        let peer = socket.peer_addr().ok().and_then(|it| it.as_socket());
        let peer = peer.map(|it| (it.ip().to_canonical(), it.port()));
        if peer == Some((self.address.ip(), self.address.port())) {
            // An error means that the connection has ended.
            let _ = socket.shutdown(Shutdown::Both);
        }
    }
}

/// The time since data was last sent on a socket, or since the kernel established it.
#[cfg(target_os = "linux")]
fn since_last_sent(socket: RawFd) -> Option<Duration> {
    let mut length = size_of::<libc::tcp_info>() as libc::socklen_t;
    // SAFETY: `tcp_info` consists of integers, and the kernel writes at most `length` bytes.
    let info = unsafe {
        let mut info: libc::tcp_info = core::mem::zeroed();
        let (level, name) = (libc::IPPROTO_TCP, libc::TCP_INFO);
        let status = libc::getsockopt(socket, level, name, (&raw mut info).cast(), &raw mut length);
        (status == 0).then_some(info)
    };
    Some(Duration::from_millis(info?.tcpi_last_data_sent.into()))
}

#[cfg(not(target_os = "linux"))]
fn since_last_sent(_: RawFd) -> Option<Duration> {
    None
}
