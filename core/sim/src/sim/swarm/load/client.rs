//! A client that pipelines its requests and reads at a given speed. It pings and gives up as
//! ZooKeeper's Java client does.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use core::cell::Cell;

use super::scaled;
use crate::base::id::SessionId;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::flow::{Policy, Socket};
use crate::request::{CloseReason, Connect, Error, Op, Request, Response};

/// The shortest session timeout of a server.
pub(super) const TIMEOUT: Span = Span::from_ms(4_000);
/// The bytes that the buffers of both ends of a socket hold.
const SOCKET_BYTES: usize = scaled(256 << 10);

/// The bytes of a request or a reply beside its paths and data.
pub(super) const HEADER: usize = 32;

pub(super) fn length_of(request: &Request) -> usize {
    let length = |op: &Op| HEADER + op.path().len() + op.data_len();
    request
        .ops()
        .map_or(HEADER, |ops| ops.iter().map(length).sum())
}

/// The server's end of a client's socket.
pub(super) struct ServerSocket {
    unread: usize,
    unacknowledged: Cell<usize>,
    capacity: usize,
}

impl ServerSocket {
    /// Returns how many of these bytes fit.
    pub(super) fn accept(&self, length: usize) -> usize {
        let accepted = length.min(self.capacity - self.unacknowledged.get());
        self.unacknowledged.update(|bytes| bytes + accepted);
        accepted
    }
}

impl Socket for ServerSocket {
    fn has_room(&self) -> bool {
        self.unacknowledged.get() < self.capacity
    }

    fn is_closed(&self) -> bool {
        false
    }

    fn unread(&self) -> usize {
        self.unread
    }

    fn unacknowledged(&self) -> Option<usize> {
        Some(self.unacknowledged.get())
    }
}

pub(super) struct Client {
    pub(super) policy: Policy,
    timeout: Span,
    /// The requests that the server has not decoded yet, with their lengths.
    requests: VecDeque<(Request, usize)>,
    /// The sum of those lengths, and how much of it the server has read.
    queued: usize,
    uploaded: usize,
    /// The bytes that it reads in one tick. No guarantee is checked for a client that reads
    /// nothing.
    pub(super) speed: usize,
    /// Its share of a limited link's bandwidth in this tick.
    pub(super) link_share: Option<usize>,
    /// The bytes that it sends in one tick, and those that are left in this one.
    pub(super) upload_speed: usize,
    may_upload: usize,
    /// It stalls after this many bytes of a request, and no guarantee is then checked for it.
    pub(super) stalls_at: Option<usize>,
    /// Whether it waits for the server however long that takes, as with a long session timeout.
    pub(super) never_gives_up: bool,
    /// Whether an error reply is acceptable for this client, and the last such error.
    pub(super) may_be_refused: bool,
    pub(super) refusal: Option<Error>,
    /// Whether it pings. Some clients do not while they receive something.
    pub(super) pings: bool,
    /// A request that it sends at intervals, the interval, and when it is due next.
    pub(super) repeats: Option<(Request, Span, Time)>,
    /// The bytes that the server has written and the client has not read.
    in_socket: usize,
    /// The most that can be.
    pub(super) socket_bytes: usize,
    pub(super) session: Option<SessionId>,
    answered: u64,
    unanswered: usize,
    pub(super) events: usize,
    heard: Time,
    sent: Time,
    pub(super) is_connected: bool,
    complaint: Option<String>,
}

impl Client {
    /// Most clients are ZooKeeper's, with the shortest timeout.
    pub(super) fn draw(now: Time, rng: &mut Rng) -> Self {
        let timeout = TIMEOUT.times([1, 1, 1, 3, 10][rng.below(5) as usize]);
        let is_websocket = rng.chance(400);
        let policy = Policy {
            is_alive_by_reading: !is_websocket || rng.chance(500),
            accepts_early_pongs: !is_websocket || rng.chance(500),
            is_json: is_websocket && rng.chance(500),
        };
        Self::new(now, timeout, policy)
    }

    /// A client of ZooKeeper's protocol with the shortest timeout.
    pub(super) fn strict(now: Time) -> Self {
        let policy = Policy {
            is_alive_by_reading: true,
            accepts_early_pongs: true,
            is_json: false,
        };
        Self::new(now, TIMEOUT, policy)
    }

    fn new(now: Time, timeout: Span, policy: Policy) -> Self {
        let connect = Request::Connect(Connect::new(timeout.as_ms() as u32));
        Self {
            policy,
            timeout,
            requests: VecDeque::from([(connect, HEADER)]),
            queued: HEADER,
            uploaded: 0,
            speed: usize::MAX,
            link_share: None,
            upload_speed: usize::MAX,
            may_upload: usize::MAX,
            stalls_at: None,
            never_gives_up: false,
            may_be_refused: false,
            refusal: None,
            pings: true,
            repeats: None,
            in_socket: 0,
            socket_bytes: SOCKET_BYTES,
            session: None,
            answered: 0,
            unanswered: 1,
            events: 0,
            heard: now,
            sent: now,
            is_connected: true,
            complaint: None,
        }
    }

    pub(super) fn send(&mut self, requests: impl IntoIterator<Item = Request>) {
        for request in requests {
            let length = length_of(&request);
            self.queued += length;
            self.unanswered += 1;
            self.requests.push_back((request, length));
        }
    }

    pub(super) const fn is_done(&self) -> bool {
        self.unanswered == 0 && self.in_socket == 0
    }

    pub(super) const fn has_session(&self) -> bool {
        self.session.is_some()
    }

    pub(super) fn lives_in(&self, session: SessionId) -> bool {
        self.session == Some(session) && self.is_healthy()
    }

    const fn is_healthy(&self) -> bool {
        self.speed > 0 && self.stalls_at.is_none()
    }

    /// The bytes that it would read in this tick.
    pub(super) fn wants(&self) -> usize {
        self.in_socket.min(self.speed)
    }

    /// The bytes that the server could read now.
    pub(super) fn available(&self) -> usize {
        let sent = self.queued.min(self.stalls_at.unwrap_or(usize::MAX));
        sent.saturating_sub(self.uploaded).min(self.may_upload)
    }

    /// The server reads up to `most` bytes. Returns how many it gets.
    pub(super) fn upload(&mut self, most: usize) -> usize {
        let bytes = self.available().min(most).min(SOCKET_BYTES);
        self.uploaded += bytes;
        self.may_upload -= bytes;
        bytes
    }

    pub(super) fn next_length(&self) -> Option<usize> {
        self.requests.front().map(|(_, length)| *length)
    }

    /// The server decodes the next request, if it is among the `buffered` bytes.
    pub(super) fn take_request(&mut self, buffered: usize) -> Option<Request> {
        let (request, length) = self
            .requests
            .pop_front_if(|(_, length)| *length <= buffered)?;
        self.forget(length);
        Some(request)
    }

    /// The server decodes the first ping among these bytes. Returns whether there is one.
    pub(super) fn take_ping(&mut self, buffered: usize) -> bool {
        let mut end = 0;
        let mut arrived = self.requests.iter().take_while(|(_, length)| {
            end += length;
            end <= buffered
        });
        let position = arrived.position(|(request, _)| *request == Request::Ping);
        let ping = position.and_then(|position| self.requests.remove(position));
        ping.map(|(_, length)| self.forget(length)).is_some()
    }

    const fn forget(&mut self, length: usize) {
        self.queued -= length;
        self.uploaded -= length;
    }

    /// The server's end of the socket, as it is now.
    pub(super) fn socket(&self) -> ServerSocket {
        ServerSocket {
            unread: (self.queued - self.uploaded).min(SOCKET_BYTES),
            unacknowledged: Cell::new(self.in_socket),
            capacity: self.socket_bytes,
        }
    }

    /// The bytes that the socket would take.
    pub(super) const fn room(&self) -> usize {
        self.socket_bytes - self.in_socket
    }

    /// The server writes to the socket.
    pub(super) const fn receive(&mut self, bytes: usize) {
        self.in_socket += bytes;
    }

    /// The server has made the reply to the request with this number, or to a ping that has
    /// overtaken others.
    pub(super) fn answered(&mut self, number: Option<u64>, result: &Result<Response, Error>) {
        self.answered += u64::from(number.is_some());
        if let Some(number) = number.filter(|number| *number != self.answered) {
            self.complaint = Some(format!("got reply {number} out of order"));
        }
        self.unanswered -= 1;
        match result {
            Ok(Response::Connected { session, .. }) => self.session = Some(*session),
            Ok(Response::Multi(results)) if results.iter().any(Result::is_err) => {
                self.complaint = Some("had a multi refused".into());
            }
            Ok(_) => {}
            Err(error) if self.may_be_refused => self.refusal = Some(*error),
            Err(error) => self.complaint = Some(format!("got the error {}", error.name())),
        }
    }

    /// The server closes the connection, for a reason of the node or because too much output waits.
    pub(super) fn cut_off(&mut self, reason: Option<CloseReason>) {
        self.is_connected = false;
        self.complaint = match reason {
            Some(CloseReason::Closed) => None,
            _ if !self.is_healthy() => None,
            None => Some("was cut off although it keeps reading and sending".into()),
            Some(reason) => Some(format!("was disconnected: {reason:?}")),
        };
    }

    /// Reads and sends what is due. Fails if a guarantee to this client is violated.
    pub(super) fn tick(&mut self, now: Time) -> Result<(), String> {
        if let Some(complaint) = self.complaint.take() {
            return Err(complaint);
        }
        let read = self.link_share.take().unwrap_or_else(|| self.wants());
        self.in_socket -= read;
        self.may_upload = self.upload_speed;
        // Without early pongs, a client has no way to tell a waiting read from a dead server.
        let is_patient = self.never_gives_up || !self.policy.accepts_early_pongs;
        if read > 0 || !self.is_healthy() || is_patient {
            self.heard = now;
        }
        if !self.is_connected {
            return Ok(());
        }
        if self.heard + Span(self.timeout.0 / 3 * 2) < now {
            return Err("has heard nothing for two thirds of its timeout".into());
        }
        if let Some((request, every, due)) = self.repeats.as_mut().filter(|repeat| repeat.2 <= now)
        {
            *due = now + *every;
            let request = request.clone();
            self.send([request]);
            self.sent = now;
        } else if self.sent + Span(self.timeout.0 / 3) <= now && self.has_session() && self.pings {
            self.send([Request::Ping]);
            self.sent = now;
        }
        Ok(())
    }
}
