//! A client that pipelines its requests and reads at a given speed, with the timeouts of
//! ZooKeeper's Java client.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;

use super::scaled;
use crate::base::id::SessionId;
use crate::base::time::{Span, Time};
use crate::request::{CloseReason, Connect, Error, Request, Response};

/// The shortest session timeout of a server.
pub(super) const TIMEOUT: Span = Span::from_ms(4_000);
/// The bytes that the buffers of both ends of a socket hold.
const SOCKET_BYTES: usize = scaled(256 << 10);

pub(super) struct Client {
    /// The requests that the server has not read yet.
    pub(super) requests: VecDeque<Request>,
    /// The bytes that it reads in one tick. No guarantee is checked for a client that reads
    /// nothing.
    pub(super) speed: usize,
    /// Its share of a limited link's bandwidth in this tick.
    pub(super) link_share: Option<usize>,
    /// The bytes that it has read since the server last looked.
    pub(super) taken: usize,
    /// The bytes of a large request that it sends in one tick, and those that are left in this one.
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
    pub(super) fn new(now: Time) -> Self {
        let connect = Connect::new(TIMEOUT.as_ms() as u32);
        Self {
            requests: VecDeque::from([Request::Connect(connect)]),
            speed: usize::MAX,
            link_share: None,
            taken: 0,
            upload_speed: usize::MAX,
            may_upload: usize::MAX,
            stalls_at: None,
            never_gives_up: false,
            may_be_refused: false,
            refusal: None,
            pings: true,
            repeats: None,
            in_socket: 0,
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
        let before = self.requests.len();
        self.requests.extend(requests);
        self.unanswered += self.requests.len() - before;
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

    /// Sends more of a request of this length, of which `sent` bytes have arrived. Returns how
    /// much.
    pub(super) fn upload(&mut self, sent: usize, length: usize) -> usize {
        let end = length.min(self.stalls_at.unwrap_or(length));
        let bytes = (end - sent).min(self.may_upload);
        self.may_upload -= bytes;
        bytes
    }

    /// The bytes that the socket would take.
    pub(super) const fn room(&self) -> usize {
        SOCKET_BYTES - self.in_socket
    }

    /// The server writes to the socket.
    pub(super) const fn receive(&mut self, bytes: usize) {
        self.in_socket += bytes;
    }

    /// The server has made the reply to the request with this number, counted from 1.
    pub(super) fn answered(&mut self, number: u64, result: &Result<Response, Error>) {
        self.answered += 1;
        if number != self.answered {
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
        self.taken += read;
        self.may_upload = self.upload_speed;
        if read > 0 || !self.is_healthy() || self.never_gives_up {
            self.heard = now;
        }
        if !self.is_connected {
            return Ok(());
        }
        if self.heard + Span(TIMEOUT.0 / 3 * 2) < now {
            return Err("has heard nothing for two thirds of its timeout".into());
        }
        if let Some((request, every, due)) = self.repeats.as_mut().filter(|repeat| repeat.2 <= now)
        {
            *due = now + *every;
            let request = request.clone();
            self.send([request]);
            self.sent = now;
        } else if self.sent + Span(TIMEOUT.0 / 3) <= now && self.has_session() && self.pings {
            self.send([Request::Ping]);
            self.sent = now;
        }
        Ok(())
    }
}
