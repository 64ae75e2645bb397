//! One client: its session, its requests, and its moves from server to server.

use core::time::Duration;
use std::io::{self, Write};
use std::time::Instant;

use mio::Token;
use otterkeeper_rig::random;
use otterkeeper_rig::wire::op::{CREATE, GET_DATA, PING, SET_DATA, SET_WATCHES, SET_WATCHES2};
use otterkeeper_rig::wire::{Jute, Reader};

use crate::connection::Connection;
use crate::timers::{Action, SESSION_TIMEOUT, Timers};
use crate::{Context, Task};

/// The pause between two writes, and before a failed request is repeated.
const REQUEST_PAUSE: Duration = Duration::from_millis(10);
const TIMEOUT_MS: i32 = SESSION_TIMEOUT.as_millis() as i32;

// One request is in flight at a time, so any other has its operation as its xid.
const EVENT_XID: i32 = -1;
const PING_XID: i32 = -2;
const SET_WATCHES_XID: i32 = -8;
const EPHEMERAL: i32 = 1;
const NODE_EXISTS: i32 = -110;

pub(crate) struct Client {
    token: Token,
    server: usize,
    connection: Option<Connection>,
    timers: Timers,
    session: i64,
    password: Vec<u8>,
    zxid: i64,
    is_expired: bool,
    /// How many ephemeral znodes it has created, and whether those are all.
    znodes: usize,
    is_registered: bool,
    is_watching: bool,
    /// Whether the server has yet to confirm its watches.
    is_setting_watches: bool,
    /// When to send the next request; `None` while one is in flight, or there is nothing to ask.
    request_at: Option<Instant>,
    /// When the current write was first attempted.
    writing_since: Option<Instant>,
}

impl Client {
    pub(crate) fn new(token: Token, server: usize) -> Self {
        Self {
            token,
            server,
            connection: None,
            timers: Timers::new(Instant::now()),
            session: 0,
            password: vec![0; 16],
            zxid: 0,
            is_expired: false,
            znodes: 0,
            is_registered: false,
            is_watching: false,
            is_setting_watches: false,
            request_at: None,
            writing_since: None,
        }
    }

    pub(crate) fn is_connected(&self) -> bool {
        let is_ready = self.is_registered && !self.is_setting_watches;
        !self.is_expired && is_ready && self.timers.is_connected()
    }

    pub(crate) fn is_expired(&self) -> bool {
        self.is_expired
    }

    /// How long the current write has waited so far.
    pub(crate) fn write_wait(&self) -> Option<Duration> {
        self.writing_since.map(|since| since.elapsed())
    }

    /// Does what is due, and returns when to call it again.
    pub(crate) fn tick(&mut self, context: &mut Context, now: Instant) -> Option<Instant> {
        if !self.is_expired
            && let Err(error) = self.act(context, now)
        {
            self.close(context, now, &error);
        }
        let next = self.timers.next().0;
        (!self.is_expired).then(|| self.request_at.map_or(next, |request| request.min(next)))
    }

    /// Reads once, and returns the number of bytes.
    pub(crate) fn receive(
        &mut self,
        context: &mut Context,
        buffer: &mut [u8],
        now: Instant,
    ) -> usize {
        let Some(connection) = &mut self.connection else {
            return 0;
        };
        let handled = connection.receive(buffer).and_then(|(length, heads)| {
            for head in heads {
                if self.timers.is_connected() {
                    self.handle_reply(context, Reader(&head), now)?;
                } else {
                    self.handle_session(context, Reader(&head), now)?;
                }
            }
            Ok(length)
        });
        handled.unwrap_or_else(|error| {
            self.close(context, now, &error);
            0
        })
    }

    fn act(&mut self, context: &Context, now: Instant) -> io::Result<()> {
        if self.request_at.take_if(|at| *at <= now).is_some() {
            self.request(context, now)?;
        }
        match self.timers.next() {
            (at, _) if at > now => Ok(()),
            (_, Action::Connect) => {
                let servers = &context.options.servers;
                self.timers.connecting(now, servers.len());
                self.connection =
                    Some(Connection::open(context, servers[self.server], self.token)?);
                let hello = Jute::resume(self.zxid, TIMEOUT_MS, self.session, &self.password);
                self.send(&hello.bool(false), now)
            }
            (_, Action::Ping) => self.send(&Jute::request(PING_XID, PING, &[]), now),
            (_, Action::GiveUp) => Err(io::Error::other("the server was silent")),
            (_, Action::Expire) => self.expire("the session expired: no server accepted it"),
        }
    }

    fn request(&mut self, context: &Context, now: Instant) -> io::Result<()> {
        let path = Jute::default().text(context.options.path.as_bytes());
        let (operation, body) = if !self.is_registered {
            let path = match self.znodes {
                0 => format!("/sessions/{:x}", self.session),
                index => format!(
                    "{}/instance-{:x}-{index}",
                    context.options.path, self.session
                ),
            };
            (CREATE, Jute::create(&path, b"", EPHEMERAL))
        } else if context.options.task == Task::Write {
            self.writing_since.get_or_insert(now);
            (SET_DATA, path.text(&[0; 100]).int(-1))
        } else if self.is_watching {
            return Ok(());
        } else if context.options.task == Task::Read {
            (GET_DATA, path.bool(true))
        } else {
            return self.set_watches(context, now);
        };
        self.send(&Jute::request(operation, operation, &body.0), now)
    }

    /// Sets or restores all its watches with one request.
    fn set_watches(&mut self, context: &Context, now: Instant) -> io::Result<()> {
        let path = &context.options.path;
        let paths = match context.options.task {
            Task::WatchChildren(count) => {
                let child = |index| format!("{path}/partition-{index:06}").into_bytes();
                (0..count).map(child).collect()
            }
            _ => vec![path.clone().into_bytes()],
        };
        // The lists are for data, existence and children, and then for persistent watches, of which
        // the recursive ones come last.
        let head = Jute::default().long(self.zxid);
        let (operation, body) = if context.options.task == Task::WatchRecursively {
            (SET_WATCHES2, head.int(0).int(0).int(0).int(0).texts(&paths))
        } else {
            (SET_WATCHES, head.texts(&paths).int(0).int(0))
        };
        (self.is_watching, self.is_setting_watches) = (true, true);
        self.send(&Jute::request(SET_WATCHES_XID, operation, &body.0), now)
    }

    fn send(&mut self, frame: &Jute, now: Instant) -> io::Result<()> {
        self.timers.sent(now);
        let connection = self.connection.as_mut();
        connection
            .ok_or(io::ErrorKind::NotConnected)?
            .send(&frame.framed())
    }

    fn handle_session(
        &mut self,
        context: &Context,
        mut frame: Reader,
        now: Instant,
    ) -> io::Result<()> {
        let fields = (frame.int(), frame.int(), frame.long(), frame.buffer());
        match fields {
            (_, Some(..=0), ..) => return self.expire("the server reported an expired session"),
            (_, Some(TIMEOUT_MS), Some(session), Some(Some(password))) => {
                (self.session, self.password) = (session, password);
            }
            _ => return Err(io::Error::other("the server granted another timeout")),
        }
        self.timers.connected(now);
        self.request_at = Some(now);
        if self.is_watching {
            self.set_watches(context, now)?;
        }
        Ok(())
    }

    fn handle_reply(
        &mut self,
        context: &mut Context,
        mut frame: Reader,
        now: Instant,
    ) -> io::Result<()> {
        let (Some(xid), Some(zxid), Some(error)) = (frame.int(), frame.long(), frame.int()) else {
            return Err(io::Error::other("a reply was too short"));
        };
        self.timers.heard(now);
        if xid != PING_XID && xid != EVENT_XID && zxid > 0 {
            self.zxid = zxid;
        }
        if xid == SET_WATCHES_XID {
            self.is_setting_watches = false;
        }
        let totals = &mut context.totals;
        match (xid, error) {
            (PING_XID, _) | (SET_WATCHES_XID, 0) => {}
            (EVENT_XID, _) if context.options.task != Task::Read => totals.events += 1,
            (EVENT_XID | SET_WATCHES_XID, _) => {
                self.is_watching = false;
                self.request_at = Some(now);
            }
            (CREATE, 0 | NODE_EXISTS) => {
                self.znodes += 1;
                self.is_registered = self.znodes > context.options.ephemerals;
                context.registered += usize::from(self.is_registered);
                self.request_at = Some(now);
            }
            (GET_DATA, 0) => {
                self.is_watching = true;
                totals.requests += 1;
                // Real clients start at different times, so their pings are not in step.
                self.timers.ping_after(now, random::share());
            }
            (SET_DATA, 0) => {
                let wait = self.writing_since.take().map(|since| now - since);
                totals.longest_write = totals.longest_write.max(wait.unwrap_or_default());
                totals.requests += 1;
                self.request_at = Some(now + REQUEST_PAUSE);
            }
            _ => {
                self.log(context, &format!("operation {xid} failed with {error}"));
                self.request_at = Some(now + REQUEST_PAUSE);
            }
        }
        Ok(())
    }

    fn expire(&mut self, reason: &str) -> io::Result<()> {
        self.is_expired = true;
        Err(io::Error::other(reason))
    }

    /// Ends the connection or the attempt, and turns to the next server.
    fn close(&mut self, context: &mut Context, now: Instant, reason: &io::Error) {
        if self.timers.is_connected() {
            context.totals.disconnects += 1;
            self.log(context, &format!("disconnected: {reason}"));
        } else {
            self.log(context, &format!("not connected: {reason}"));
        }
        self.connection = None;
        self.is_setting_watches = false;
        if self.request_at.take().is_some() && context.options.task == Task::Write {
            self.writing_since.get_or_insert(now);
        }
        let servers = context.options.servers.len();
        self.timers.closed(now, servers, random::share());
        // A client stays at its assigned server until it has a session. Then every second one goes
        // through the list backwards, because Java's client shuffles it.
        if self.is_registered {
            let is_forward = self.token.0.is_multiple_of(2);
            self.server = (self.server + if is_forward { 1 } else { servers - 1 }) % servers;
        }
    }

    fn log(&self, context: &Context, event: &str) {
        let server = context.options.servers[self.server];
        let line = format!("session {:#x} at {server}: {event}\n", self.session);
        // One system call, unlike `eprintln!`. The load continues without its log.
        let _ = io::stderr().write_all(line.as_bytes());
    }
}
