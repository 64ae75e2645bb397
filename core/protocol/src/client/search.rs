//! Finds a server and keeps the session alive: connects, disconnects, pings and timeouts.

use alloc::vec::Vec;

use super::watches::{Key, Watches};
use super::{Client, Event, Output, Purpose, State};
use crate::base::id::{Index, SessionId};
use crate::base::time::{Span, Time};
use crate::request::{
    CONDITIONS_LEVEL, CloseReason, Connect, Reply, ReplyCache, Request, Response, SetWatches,
};

/// The pause before refused watches are restored again. Servers limit requests per second.
const REARM_PAUSE: Span = Span::from_ms(1_000);

impl Client {
    pub(super) fn wake(&mut self, now: Time, out: &mut Vec<Output>) {
        self.suspend_if_due(now, out);
        match self.state {
            State::Away(at) if at <= now => self.connect(now, out),
            State::Connecting | State::Attached if self.gives_up() <= now => {
                // Waiting for the same server again would use up the lease.
                if !self.config.shuffle {
                    self.place = self.server as usize + 1;
                }
                self.hang_up(now, out);
            }
            State::Attached if self.throttled.deadline() <= now => {
                self.end_pause();
                self.send_waiting(now, out);
            }
            State::Attached if self.retries_watches() <= now => {
                let keys = self.watches.take_refused();
                self.rearm(now, keys, out);
            }
            State::Attached if self.pings() <= now => {
                self.send(now, Request::Ping, Purpose::Ping, out);
            }
            _ => {}
        }
    }

    /// The time at which the client leaves a silent server: after half the session timeout, so that
    /// it can find another server before it must report `Suspended`.
    pub(super) fn gives_up(&self) -> Time {
        let silence_limit = match self.state {
            State::Attached => Span(self.timeout.0 / 2),
            _ => self.config.attach_limit,
        };
        self.heard + silence_limit
    }

    pub(super) fn pings(&self) -> Time {
        // A request that waits behind a slow one is no substitute for a ping.
        self.pinged + Span(self.timeout.0 / 4)
    }

    /// When the client retries the watches that the server refused to restore. Dropping them would
    /// leave their callers waiting forever.
    pub(super) fn retries_watches(&self) -> Time {
        if self.watches.has_refused() || self.persistent.has_due() {
            self.rearmed + REARM_PAUSE
        } else {
            Time::NEVER
        }
    }

    fn rearm(&mut self, now: Time, keys: Vec<Key>, out: &mut Vec<Output>) {
        self.rearmed = now;
        for key in keys {
            self.send(now, key.read(), Purpose::Rearm(key), out);
        }
        for request in self.persistent.take_due() {
            self.send(now, request, Purpose::Resume, out);
        }
    }

    pub(super) fn doubts(&self) -> Time {
        if self.session == SessionId(0) || self.is_unsure || self.is_gone() {
            Time::NEVER
        } else {
            self.sure_until
        }
    }

    pub(super) fn is_open(&self, link: u64) -> bool {
        link == self.link && self.server().is_some()
    }

    fn connect(&mut self, now: Time, out: &mut Vec<Output>) {
        self.link += 1;
        // Until the cluster is at this level, the next server may be an older one.
        if self.level < CONDITIONS_LEVEL || self.session == SessionId(0) {
            self.level = 0;
        }
        self.server = self.order[self.place % self.order.len()];
        self.place = (self.place + 1) % self.order.len();
        self.attempts += 1;
        self.heard = now;
        self.state = State::Connecting;
        let (link, server) = (self.link, self.server);
        self.tell(Event::Connecting { server }, out);
        out.push(Output::Open { link, server });
        let mut connect = Connect {
            session: self.session,
            password: self.password,
            timeout_ms: self.config.timeout_ms,
            last_zxid: self.last_zxid,
            read_only: self.config.read_only,
            replaces: None,
        };
        self.data_loss.is_probing = self.should_probe(now);
        if self.data_loss.is_probing {
            self.data_loss.behind.clear();
            (connect.session, connect.password) = (SessionId(0), [0; 16]);
            (connect.last_zxid, connect.read_only) = (Index(0), false);
        }
        self.send(now, Request::Connect(connect), Purpose::Attach, out);
    }

    pub(super) fn hang_up(&mut self, now: Time, out: &mut Vec<Output>) {
        if self.server().is_some() {
            out.push(Output::Close { link: self.link });
            self.lost(now, None, out);
        }
    }

    pub(super) fn lost(&mut self, now: Time, reason: Option<CloseReason>, out: &mut Vec<Output>) {
        self.is_restoring = false;
        self.put_back_pending(out);
        self.data_loss.note_refusal(self.server, reason);
        let doublings = self.attempts.min(16);
        let longest = Span(self.config.pause.0 << doublings).min(self.config.pause_max);
        let pause = Span::from_ms(self.rng.between(1, longest.as_ms().max(1)));
        self.state = State::Away(now + pause);
        self.tell(Event::Disconnected { reason }, out);
        if self.is_read_only {
            // Only the server that closed the connection knew this session.
            self.expired(out);
        }
    }

    pub(super) fn attached(&mut self, now: Time, asked: Time, reply: Reply, out: &mut Vec<Output>) {
        if self.data_loss.is_probing {
            return self.probed(now, &reply, out);
        }
        self.data_loss.behind.clear();
        match reply.result {
            Ok(Response::Connected {
                session,
                password,
                timeout_ms,
                read_only,
            }) => {
                let resumed = session == self.session;
                if !resumed {
                    self.expired(out);
                    if let Some(session) = self.ended.take() {
                        self.tell(Event::Expired { session }, out);
                    }
                }
                (self.session, self.password) = (session, password);
                self.is_read_only = read_only;
                self.timeout = Span::from_ms(timeout_ms.into());
                self.last_zxid = self.last_zxid.max(reply.zxid);
                self.attempts = 0;
                if !self.config.shuffle {
                    self.place = 0;
                }
                self.state = State::Attached;
                let server = self.server;
                self.tell(
                    Event::Connected {
                        server,
                        session,
                        resumed,
                    },
                    out,
                );
                self.is_sure(now, asked, out);
                for proof in self.proofs.clone() {
                    self.send(now, proof, Purpose::Proof, out);
                }
                for part in self.persistent.restore(self.reported_zxid, self.level > 0) {
                    self.is_restoring = true;
                    let purpose = match &part {
                        Request::SetWatches(had) if had.zxid == SetWatches::CONTINUED => {
                            Purpose::Resume
                        }
                        _ => Purpose::RearmPersistent,
                    };
                    self.send(now, part, purpose, out);
                }
                let keys = self.watches.rearm_all();
                self.rearm(now, keys, out);
                self.send_waiting(now, out);
            }
            // The server closes the connection next, and the client opens a new session.
            Ok(Response::Expired) => self.expired(out),
            // The server closes the connection next. The session may exist.
            _ => {}
        }
    }

    /// Notes that a request sent at this time was answered, which proves that the session exists.
    /// The proof is good for the two thirds of the timeout that servers allow for.
    // See docs/design-rules.md#session-leases.
    pub(super) fn is_sure(&mut self, now: Time, sent: Time, out: &mut Vec<Output>) {
        let trusted = if self.config.suspends_late {
            self.timeout
        } else {
            Span(self.timeout.0 / 3 * 2)
        };
        if !self.is_closing {
            self.sure_until = self.sure_until.max(sent + trusted);
        }
        self.pinged = self.pinged.max(sent);
        // If the reply took so long that its proof has already expired, it must not resume a lock,
        // even briefly.
        let is_stale = self.sure_until <= now;
        if !is_stale && core::mem::take(&mut self.is_unsure) {
            let session = self.session;
            self.tell(Event::Resumed { session }, out);
        }
    }

    /// Tells the holders to stop, before a `Close` releases what they hold.
    pub(super) fn end_lease(&mut self, now: Time, out: &mut Vec<Output>) {
        (self.is_closing, self.sure_until) = (true, self.sure_until.min(now));
        self.suspend_if_due(now, out);
    }

    fn suspend_if_due(&mut self, now: Time, out: &mut Vec<Output>) {
        if self.doubts() <= now {
            self.is_unsure = true;
            let session = self.session;
            self.tell(Event::Suspended { session }, out);
        }
    }

    fn expired(&mut self, out: &mut Vec<Output>) {
        let session = self.forget_session();
        if session != SessionId(0) {
            // The waiting calls were meant for the expired session.
            self.give_up_waiting(out);
            self.ended = Some(session);
        }
    }

    pub(super) fn closed(&mut self, out: &mut Vec<Output>) {
        self.give_up_pending(out);
        self.give_up_waiting(out);
        let session = self.forget_session();
        self.state = State::Gone;
        self.tell(Event::Closed { session }, out);
    }

    fn forget_session(&mut self) -> SessionId {
        self.password = [0; 16];
        self.timeout = Span(0);
        (self.is_unsure, self.is_closing) = (false, false);
        self.is_read_only = false;
        self.watches = Watches::default();
        self.window.cache = ReplyCache::SMALL;
        self.acknowledged = self.last_number;
        core::mem::take(&mut self.session)
    }
}
