//! A client implemented as a state machine, with no sockets, clock or entropy of its own. It keeps
//! one session alive on any of the servers, matches replies to calls, and re-registers watches on
//! each new connection. The web page, the simulator, the command line and the client library all
//! drive it. It knows about requests and replies, but not about nodes or Raft.
//!
//! The driver must:
//!
//! 1. Perform every output, in order: open connections, send on them, close them, and deliver
//!    events to the callers. Requests for a connection that is still opening must be queued until
//!    it is open.
//! 2. Report what arrives on a connection in order, and report the connection's end exactly once,
//!    each with its ID (`link`). The client ignores reports about older connections.
//! 3. Call `handle(now, Input::Wake, ..)` at `deadline()`, after any inputs that have already
//!    arrived.
//! 4. Give each call a unique ID.
//!
//! In return, every call gets exactly one outcome, in call order. When a connection breaks, the
//! client resends the in-flight requests on the next one, in order. Writes carry sequence numbers,
//! so the servers recognise a duplicate and return the original reply. An outcome is unknown if the
//! session ends before the reply arrives. It is unknown as soon as the connection breaks for
//! requests that cannot be resent: `Close`, `Reconfig`, and all requests if `ClientConfig::repeat`
//! is off. Unknown outcomes are reported before the event for the end of the connection or session.
//! The outcome of a resent read is unknown too, if a later write may have changed its result.
//!
//! The client has no more writes in flight than its session [keeps replies](ReplyCache), and at
//! most 1,000 requests of all kinds. Later calls wait their turn.
//!
//! Persistent watches carry over into the next session. One-shot watches end with their session.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::base::id::{Index, SessionId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::request::{Password, ReplyCache, Request, WatchEvent};

mod approximation;
mod calls;
mod config;
mod data_loss;
mod io;
mod overtaken;
mod parts;
mod persistent;
mod search;
mod slow_replies;
#[cfg(test)]
mod tests;
mod throttled;
mod watches;
mod window;

/// What only Otterkeeper's own crates need.
#[doc(hidden)]
pub mod internal {
    pub use super::parts::{Assembler, EMPTY_PART, PART_BYTES, split};
    pub use super::slow_replies::{EARLY_PING, part_arrived, ping};
}

pub use self::config::ClientConfig;
use self::data_loss::DataLoss;
pub use self::io::{Event, Input, Outcome, Output};
use self::persistent::PersistentWatches;
use self::throttled::Throttled;
use self::watches::{Key, Watches};
use self::window::Window;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    /// Without a connection. The client connects at this time.
    Away(Time),
    /// The server has not yet attached the session.
    Connecting,
    Attached,
    /// The session is closed, or the client was stopped.
    Gone,
}

/// The purpose of an open request.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Purpose {
    Attach,
    Ping,
    /// Registers a one-shot watch again.
    Rearm(Key),
    /// Registers persistent watches again.
    RearmPersistent,
    /// Adds a persistent watch that the server has dropped, or refused to restore.
    Resume,
    /// Resends credentials on a new connection.
    Proof,
    /// An empty write, which lets the session drop the replies to a burst.
    Acknowledge,
    /// Stands in for a condition that the cluster cannot check.
    Probe,
    Call(u64),
}

/// A request that was sent and has no reply yet.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Pending {
    tag: u64,
    purpose: Purpose,
    request: Request,
    /// The sequence number, if this is a write.
    number: Option<u64>,
    /// Whether the request was already sent on an earlier connection.
    again: bool,
    /// Whether the call is repeated if the server throttles it.
    is_retried: bool,
    /// Whether this is a resent read that may see a later write of the session.
    is_overtaken: bool,
    sent: Time,
}

/// A call that waits until the session is attached, and has room for its reply.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Waiting {
    id: u64,
    request: Request,
    /// The sequence number, if this is a write that was sent before.
    number: Option<u64>,
    /// Whether the request was sent before, and may have been executed.
    was_sent: bool,
    /// Whether the call is repeated if the server throttles it.
    is_retried: bool,
    is_overtaken: bool,
}

/// A client with one session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Client {
    config: ClientConfig,
    rng: Rng,
    /// The servers in the order in which they are tried.
    order: Vec<u32>,
    /// The index in `order` of the next server to try.
    place: usize,
    /// Attempts to connect since the session was last attached.
    attempts: u32,
    state: State,
    /// An expired session that the program does not know of yet. The event follows with the next
    /// input, so that a call made because of an unknown outcome is refused, and not sent in the
    /// next session.
    ended: Option<SessionId>,
    /// The ID of the latest connection.
    link: u64,
    /// The server of the latest connection.
    server: u32,
    session: SessionId,
    /// Whether the session is read-only, which only its present server knows.
    is_read_only: bool,
    password: Password,
    timeout: Span,
    last_zxid: Index,
    /// The persistent watches have reported all events up to this zxid.
    reported_zxid: Index,
    /// Whether the request that restores the persistent watches is open. Until it is answered, a
    /// reply does not prove that earlier events have arrived.
    is_restoring: bool,
    /// When watches were last restored.
    rearmed: Time,
    /// When the client last received anything from a server.
    heard: Time,
    /// When the client sent its last ping, or a later request that has been answered.
    pinged: Time,
    /// The session exists at least until this time, as the last answered request proves.
    sure_until: Time,
    is_unsure: bool,
    /// Whether a `Close` was sent. It may be applied at any time, so no reply renews the lease.
    is_closing: bool,
    last_tag: u64,
    pending: VecDeque<Pending>,
    waiting: VecDeque<Waiting>,
    throttled: Throttled,
    /// The sequence number of the last write.
    last_number: u64,
    /// The session may drop the replies up to this number.
    acknowledged: u64,
    window: Window,
    /// The feature level that the server has announced, or 0.
    level: u32,
    watches: Watches,
    persistent: PersistentWatches,
    data_loss: DataLoss,
    /// Accepted authentications, which are repeated on each new connection.
    proofs: Vec<Request>,
}

impl Client {
    /// Creates a client that starts connecting at `now`. The seed determines its random choices,
    /// such as the order of the servers.
    #[must_use]
    pub fn new(config: ClientConfig, seed: u64, now: Time) -> Self {
        let mut rng = Rng::new(seed);
        let mut order: Vec<u32> = (0..config.servers.max(1)).collect();
        if config.shuffle {
            for place in (1..order.len()).rev() {
                let other = rng.below(place as u64 + 1);
                order.swap(place, usize::try_from(other).unwrap_or(0));
            }
        }
        Self {
            config,
            rng,
            order,
            place: 0,
            attempts: 0,
            state: State::Away(now),
            ended: None,
            link: 0,
            server: 0,
            session: SessionId(0),
            is_read_only: false,
            password: [0; 16],
            timeout: Span(0),
            last_zxid: Index(0),
            reported_zxid: Index(0),
            is_restoring: false,
            rearmed: now,
            heard: now,
            pinged: now,
            sure_until: now,
            is_unsure: false,
            is_closing: false,
            last_tag: 0,
            pending: VecDeque::new(),
            waiting: VecDeque::new(),
            throttled: Throttled::default(),
            last_number: 0,
            acknowledged: 0,
            window: Window::new(ReplyCache::SMALL),
            level: 0,
            watches: Watches::default(),
            persistent: PersistentWatches::default(),
            data_loss: DataLoss::default(),
            proofs: Vec::new(),
        }
    }

    /// Returns the index of the server that the client is connected or connecting to.
    #[must_use]
    pub fn server(&self) -> Option<u32> {
        matches!(self.state, State::Connecting | State::Attached).then_some(self.server)
    }

    /// Whether the session is attached to a server.
    #[must_use]
    pub fn is_attached(&self) -> bool {
        self.state == State::Attached
    }

    /// Whether the client has reported that its session may have expired.
    #[doc(hidden)]
    pub const fn is_unsure(&self) -> bool {
        self.is_unsure
    }

    /// Until when the session certainly exists. Unlike [`Event::Suspended`], this needs no timer.
    #[must_use]
    pub fn certain_until(&self) -> Time {
        if self.session == SessionId(0) || self.is_gone() {
            Time(0)
        } else {
            self.sure_until
        }
    }

    /// The time by which the holder of a lock must have stopped working. The session outlasts
    /// `certain_until` by at least a sixth of the timeout. This uses an eighth, and leaves the rest
    /// as a margin for clock drift and scheduling.
    // See docs/design-rules.md#session-leases.
    #[must_use]
    pub fn stop_by(&self) -> Time {
        self.certain_until() + Span(self.timeout.0 / 8)
    }

    /// Whether the session was closed, or the client was stopped.
    #[must_use]
    pub fn is_gone(&self) -> bool {
        self.state == State::Gone
    }

    /// Returns the session ID, or 0 before the first session and between sessions.
    #[must_use]
    pub const fn session(&self) -> SessionId {
        self.session
    }

    /// Whether the session is attached to a server that has no leader and serves only reads from
    /// its local state.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.is_read_only && self.is_attached()
    }

    /// Returns the negotiated session timeout, or 0 if there is no session.
    #[must_use]
    pub const fn timeout(&self) -> Span {
        self.timeout
    }

    /// Returns when the client last heard from a server.
    #[must_use]
    pub const fn heard(&self) -> Time {
        self.heard
    }

    /// Returns the highest zxid that the client has seen.
    #[must_use]
    pub const fn last_zxid(&self) -> Index {
        self.last_zxid
    }

    /// Returns the number of outstanding calls.
    #[must_use]
    pub fn calls(&self) -> usize {
        let is_call = |pending: &&Pending| matches!(pending.purpose, Purpose::Call(_));
        self.pending.iter().filter(is_call).count()
            + self.waiting.len()
            + self.throttled.calls.len()
    }

    /// Returns the path of each registered one-shot watch, and whether it is a child watch.
    pub fn watches(&self) -> impl Iterator<Item = (&str, bool)> {
        self.watches.paths()
    }

    /// Whether a persistent watch of this client matches the event.
    #[must_use]
    pub fn hears(&self, event: &WatchEvent) -> bool {
        self.persistent.hears(event)
    }

    /// Whether a watch other than a recipe's persistent one matches an event that is yet to be
    /// handled.
    #[must_use]
    pub fn is_for_application(&self, event: &WatchEvent) -> bool {
        self.persistent.is_for_application(event) || self.watches.hears(event)
    }

    /// Handles an input and appends the resulting outputs to `out`.
    pub fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        if !matches!(input, Input::Call { .. })
            && let Some(session) = self.ended.take()
        {
            self.tell(Event::Expired { session }, out);
        }
        match input {
            Input::Call { id, request } => self.call(now, id, request, false, out),
            Input::Reply { link, tag, reply } if self.is_open(link) => {
                self.heard = now;
                self.returned(now, tag, reply, out);
            }
            Input::Watch { link, event } if self.is_open(link) => {
                self.heard = now;
                self.last_zxid = self.last_zxid.max(event.zxid);
                // More events of the same transaction may follow.
                let before = Index(event.zxid.0.saturating_sub(1));
                self.reported_zxid = self.reported_zxid.max(before);
                // An event without a registered watch repeats one that was already reported.
                let has_fired_once = self.watches.fired(&event);
                if self.persistent.fired(&event, self.is_restoring) || has_fired_once {
                    self.tell(Event::Watch(event), out);
                }
            }
            Input::Ended { link, reason } if self.is_open(link) => self.lost(now, reason, out),
            Input::ReplyCache { link, cache } if self.is_open(link) && self.is_attached() => {
                self.window.cache = cache;
                self.send_waiting(now, out);
            }
            Input::Level { link, level } if self.is_open(link) => self.level = level,
            Input::Reply { .. }
            | Input::Watch { .. }
            | Input::Ended { .. }
            | Input::ReplyCache { .. }
            | Input::Level { .. } => {}
            Input::Wake => self.wake(now, out),
            Input::Move => self.hang_up(now, out),
            Input::Stop => {
                self.hang_up(now, out);
                self.state = State::Gone;
                self.give_up_waiting(out);
            }
        }
    }

    /// Returns the time at which the driver must next pass [`Input::Wake`].
    #[must_use]
    pub fn deadline(&self) -> Time {
        if self.ended.is_some() {
            return self.heard;
        }
        let own = match self.state {
            State::Gone => return Time::NEVER,
            State::Away(at) => at,
            State::Connecting => self.gives_up(),
            State::Attached => self
                .gives_up()
                .min(self.pings())
                .min(self.throttled.deadline())
                .min(self.retries_watches()),
        };
        own.min(self.doubts())
    }

    fn tell(&self, event: Event, out: &mut Vec<Output>) {
        out.push(Output::Event(event));
    }
}
