//! Models of ZooKeeper's Java client and of kazoo that compete for one lock, or write regularly.
//! They share no code with the core's client, so they judge the servers by what those libraries do.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use crate::base::id::{ConnId, Index, NodeId, SessionId};
use crate::base::time::{Span, Time};
use crate::request::{
    CloseReason, Connect, CreateMode, Error, Op, Password, Read, ReadKind, Reply, Request,
    Response, SetWatches, WatchEvent, WatchMode,
};
use crate::sim::world::net::Net;
use crate::sim::{ClientId, PacketBody, Property, Sim};

/// The ID of the first contender.
const FIRST: u32 = 900;
/// The lock: an ephemeral znode whose `czxid` is the fencing token.
const LOCK: &str = "/contended";
/// The znode that the writer sets and Java clients watch.
const BEAT: &str = "/beat";
/// The pause between two writes, and before a reconnect.
const PAUSE: Span = Span::from_ms(100);
/// The pause between two attempts to take the lock.
const POLL: Span = Span::from_ms(500);

/// The library that a contender behaves like. Neither takes its last zxid from events or pongs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Library {
    /// Gives up two thirds of the timeout after the last thing it heard, and keeps a persistent
    /// watch.
    Java,
    /// Gives up when a ping is due and the last one is unanswered.
    Kazoo,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Task {
    Lock,
    Unlock,
    Write,
}

#[derive(Clone)]
pub(crate) struct Contender {
    id: ClientId,
    library: Library,
    task: Task,
    servers: VecDeque<NodeId>,
    timeout: Span,
    conn: Option<(ConnId, NodeId)>,
    is_connected: bool,
    session: (SessionId, Password),
    /// Whether the session belongs to a cluster that was replaced.
    is_orphan: bool,
    last_zxid: Index,
    last_event: Index,
    heard: Time,
    sent: Time,
    /// When to connect, or to go on with the task.
    acts_at: Time,
    pending: VecDeque<Request>,
    token: Option<Index>,
    pub(crate) writes: u64,
    /// When the last write was acknowledged, and the longest time between two.
    wrote_at: Time,
    longest_gap: Span,
    /// Lost connections, except those that a snapshot caused.
    pub(crate) disconnects: u64,
}

/// The tokens and sessions that contenders have had.
#[derive(Clone, Default)]
pub(crate) struct Ledger {
    /// The last token, and the session that got it.
    token: (Index, SessionId),
    sessions: Vec<SessionId>,
}

/// The contenders of a lost cluster, until they find its successor.
pub(crate) struct Survivors(Vec<Contender>, Ledger);

struct World<'a> {
    now: Time,
    net: &'a mut Net,
    conns: &'a mut u64,
    ledger: &'a mut Ledger,
}

type Verdict = Result<(), (Property, String)>;

impl Contender {
    /// The member that this contender believes it is connected to.
    pub(crate) fn member(&self) -> Option<NodeId> {
        self.conn.filter(|_| self.is_connected).map(|(_, id)| id)
    }

    pub(crate) const fn session(&self) -> SessionId {
        self.session.0
    }

    /// Whether this contender believes that it is connected and holds the lock.
    pub(crate) const fn holds(&self) -> bool {
        self.is_connected && self.token.is_some()
    }

    /// This contender and its timeout, if it believes that it holds the lock in this session.
    pub(crate) fn belief(&self, session: SessionId) -> Option<(ClientId, Span)> {
        (self.holds() && self.session.0 == session).then_some((self.id, self.timeout))
    }

    /// Whether this contender has yet to learn that its cluster was replaced.
    pub(crate) const fn is_orphan(&self) -> bool {
        self.is_orphan
    }

    pub(crate) fn orphan(&mut self) {
        self.is_orphan = self.session.0 != SessionId(0);
    }

    /// Forgets the gaps between the writes so far.
    pub(crate) const fn reset_gaps(&mut self, now: Time) {
        (self.wrote_at, self.longest_gap) = (now, Span(0));
    }

    /// The time since the last acknowledged write.
    pub(crate) fn gap(&self, now: Time) -> Span {
        now.since(self.wrote_at)
    }

    /// The longest time without an acknowledged write.
    pub(crate) fn longest_gap(&self, now: Time) -> Span {
        self.longest_gap.max(self.gap(now))
    }

    pub(crate) fn assign(&mut self, task: Task, now: Time) {
        (self.task, self.acts_at) = (task, now);
    }

    pub(crate) fn deadline(&self) -> Time {
        match (self.conn, self.is_connected) {
            (None, _) => self.acts_at,
            (Some(_), false) => self.gives_up(),
            (Some(_), true) => self.gives_up().min(self.pings()).min(self.acts()),
        }
    }

    fn gives_up(&self) -> Time {
        match self.library {
            _ if !self.is_connected => {
                self.heard + Span(self.timeout.0 / self.servers.len() as u64)
            }
            Library::Java => self.heard + Span(self.timeout.0 / 3 * 2),
            Library::Kazoo if self.pending.contains(&Request::Ping) => self.pings(),
            Library::Kazoo => Time::NEVER,
        }
    }

    fn pings(&self) -> Time {
        self.sent + Span(self.timeout.0 / 3)
    }

    fn acts(&self) -> Time {
        let has_work = match self.task {
            Task::Lock => self.token.is_none(),
            Task::Unlock => self.token.is_some(),
            Task::Write => true,
        };
        if has_work && self.pending.is_empty() {
            self.acts_at
        } else {
            Time::NEVER
        }
    }

    fn wake(&mut self, world: &mut World<'_>) {
        let Some((conn, node)) = self.conn else {
            return self.connect(world);
        };
        if self.gives_up() <= world.now {
            let end = PacketBody::End { conn, reason: None };
            world.net.client_sends(world.now, self.id, node, end);
            self.lose(world.now, None);
        } else if self.acts() <= world.now {
            let op = self.next_op();
            self.send(world, Request::Write(op));
        } else {
            self.send(world, Request::Ping);
        }
    }

    fn next_op(&mut self) -> Op {
        match self.task {
            Task::Lock => Op::create(LOCK, None, CreateMode::Ephemeral),
            Task::Unlock => {
                self.token = None;
                let path = LOCK.into();
                Op::Delete { path, version: -1 }
            }
            Task::Write if self.writes == 0 => Op::create(BEAT, None, CreateMode::Persistent),
            Task::Write => Op::set_data(BEAT, None, -1),
        }
    }

    fn connect(&mut self, world: &mut World<'_>) {
        let node = self.servers[0];
        self.servers.rotate_left(1);
        *world.conns += 1;
        let conn = ConnId(*world.conns);
        (self.conn, self.heard) = (Some((conn, node)), world.now);
        let open = PacketBody::Open { conn };
        world.net.client_sends(world.now, self.id, node, open);
        let connect = Connect {
            session: self.session.0,
            password: self.session.1,
            timeout_ms: self.timeout.as_ms() as u32,
            last_zxid: self.last_zxid,
            read_only: false,
            replaces: None,
        };
        self.send(world, Request::Connect(connect));
    }

    fn send(&mut self, world: &mut World<'_>, request: Request) {
        let Some((conn, node)) = self.conn else {
            return;
        };
        self.sent = world.now;
        self.pending.push_back(request.clone());
        let tag = 0;
        let body = PacketBody::Request { conn, tag, request };
        world.net.client_sends(world.now, self.id, node, body);
    }

    fn lose(&mut self, now: Time, reason: Option<CloseReason>) {
        let counts = self.is_connected && reason != Some(CloseReason::SnapshotInstalled);
        self.disconnects += u64::from(counts);
        (self.conn, self.is_connected, self.acts_at) = (None, false, now + PAUSE);
        self.pending.clear();
    }

    fn arrive(&mut self, world: &mut World<'_>, body: PacketBody) -> Verdict {
        if body.conn() != self.conn.map(|(conn, _)| conn) {
            return Ok(());
        }
        self.heard = world.now;
        match body {
            PacketBody::End { reason, .. } => self.lose(world.now, reason),
            PacketBody::Watch { event, .. } => return self.hear(&event),
            PacketBody::Reply { reply, .. } => match self.pending.pop_front() {
                Some(Request::Connect(_)) => return self.connected(world, reply),
                Some(Request::Ping) | None => {}
                Some(_) => return self.answered(world, reply),
            },
            _ => {}
        }
        Ok(())
    }

    fn hear(&mut self, event: &WatchEvent) -> Verdict {
        let last = mem::replace(&mut self.last_event, event.zxid);
        if last < event.zxid {
            return Ok(());
        }
        let text = format!("the event of zxid {} came after that of {last}", event.zxid);
        Err((Property::NoEventTwice, text))
    }

    fn connected(&mut self, world: &mut World<'_>, reply: Reply) -> Verdict {
        let Ok(Response::Connected {
            session, password, ..
        }) = reply.result
        else {
            (self.session, self.token, self.is_orphan) = (Default::default(), None, false);
            return Ok(());
        };
        let is_new = session != self.session.0;
        if self.is_orphan || is_new && world.ledger.sessions.contains(&session) {
            let text = format!("it was given session {session} of the lost cluster");
            return Err((Property::NoSessionOutlivesHistory, text));
        }
        world.ledger.sessions.extend(is_new.then_some(session));
        (self.session, self.is_connected) = ((session, password), true);
        if self.library == Library::Java {
            let watch = if is_new {
                Request::AddWatch {
                    path: BEAT.into(),
                    mode: WatchMode::Persistent,
                    since: None,
                }
            } else {
                Request::SetWatches(SetWatches {
                    zxid: self.last_zxid,
                    persistent: Vec::from([BEAT.into()]),
                    ..SetWatches::default()
                })
            };
            self.send(world, watch);
        }
        Ok(())
    }

    fn answered(&mut self, world: &mut World<'_>, reply: Reply) -> Verdict {
        self.last_zxid = self.last_zxid.max(reply.zxid);
        self.acts_at = world.now
            + if self.task == Task::Write {
                PAUSE
            } else {
                POLL
            };
        match (self.task, reply.result) {
            (
                Task::Write,
                Ok(Response::Created { .. } | Response::Stat(_)) | Err(Error::NodeExists),
            ) => {
                self.writes += 1;
                (self.longest_gap, self.wrote_at) = (self.longest_gap(world.now), world.now);
            }
            // The reply to an earlier attempt may have been lost, so the owner decides.
            (Task::Lock, Ok(Response::Created { .. }) | Err(Error::NodeExists)) => {
                self.send(world, Request::Read(Read::new(ReadKind::Exists, LOCK)));
            }
            (Task::Lock, Ok(Response::Stat(stat))) if stat.ephemeral_owner == self.session.0 => {
                self.token = Some(stat.czxid);
                let own = (stat.czxid, self.session.0);
                let (last, holder) = mem::replace(&mut world.ledger.token, own);
                if stat.czxid <= last && own != (last, holder) {
                    let text = format!("it got the fencing token {} after {last}", stat.czxid);
                    return Err((Property::NoSessionOutlivesHistory, text));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

impl Sim {
    /// Adds a contender that tries the servers in this order.
    pub(crate) fn add_contender(
        &mut self,
        (library, task): (Library, Task),
        servers: Vec<NodeId>,
        timeout: Span,
    ) {
        let place = self.contenders.len();
        self.contenders.push(Contender {
            id: ClientId(FIRST + place as u32),
            library,
            task,
            servers: servers.into(),
            timeout,
            conn: None,
            is_connected: false,
            session: Default::default(),
            is_orphan: false,
            last_zxid: Index(0),
            last_event: Index(0),
            heard: self.now,
            sent: self.now,
            acts_at: self.now,
            pending: VecDeque::new(),
            token: None,
            writes: 0,
            wrote_at: self.now,
            longest_gap: Span(0),
            disconnects: 0,
        });
    }

    /// Has the lock's holder release it, and all other rivals compete for it.
    pub(crate) fn pass_lock(&mut self) {
        let all = self.contenders.iter_mut();
        for rival in all.filter(|contender| contender.task != Task::Write) {
            let task = if rival.holds() {
                Task::Unlock
            } else {
                Task::Lock
            };
            rival.assign(task, self.now);
        }
    }

    pub(crate) fn take_survivors(&mut self) -> Survivors {
        Survivors(mem::take(&mut self.contenders), mem::take(&mut self.ledger))
    }

    /// Lets the clients of a lost cluster reconnect to this one, with their old sessions.
    pub(crate) fn adopt(&mut self, survivors: Survivors) {
        Survivors(self.contenders, self.ledger) = survivors;
        for contender in &mut self.contenders {
            contender.lose(self.now, None);
            contender.orphan();
        }
    }

    /// The index of the contender with this ID, if there is one.
    pub(crate) fn contender(&self, id: ClientId) -> Option<usize> {
        self.contenders
            .iter()
            .position(|contender| contender.id == id)
    }

    /// Gives a contender a message, or wakes it without one.
    pub(crate) fn run_contender(&mut self, place: usize, body: Option<PacketBody>) {
        let world = &mut World {
            now: self.now,
            net: &mut self.net,
            conns: &mut self.conns,
            ledger: &mut self.ledger,
        };
        let contender = &mut self.contenders[place];
        let id = contender.id.0;
        match body {
            None => contender.wake(world),
            Some(body) => {
                if let Err((guarantee, text)) = contender.arrive(world, body) {
                    self.breach(guarantee, format!("client {id}: {text}"));
                }
            }
        }
        if self
            .contenders
            .iter()
            .filter(|contender| contender.holds())
            .count()
            > 1
        {
            let text = format!("client {id} and another are both connected and hold the lock");
            self.breach(Property::OneHolder, text);
        }
    }
}
