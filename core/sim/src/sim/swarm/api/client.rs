//! A client that pipelines random requests and often reconnects. It keeps its watches as
//! ZooKeeper's Java client does, and shares no code with the core's client.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use super::check::{Call, Check, check_connect};
use super::inheritance::omit_acls;
use super::model::Model;
use super::requests::Requests;
use super::user::User;
use crate::base::id::{ConnId, Index, NodeId, SessionId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::node::{NodeInput, View};
use crate::request::{
    Batch, CloseReason, Connect, Error, EventKind, NodeRequest, Once, Password, Read, ReadKind,
    Reply, Request, Response, SetWatches, WatchEvent, WatchKind, WatchMode,
};
use crate::sim::verify::oracle::{Verdict, broken};
use crate::sim::{HardPaths, PacketBody, Property, Sim, SimAction};

const TIMEOUT: Span = Span::from_ms(4_000);
/// The silence after which a client tries another server.
const READ_TIMEOUT: Span = Span::from_ms(1_000);
/// The most requests in flight.
const PIPELINE: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Library {
    Java,
    /// Also sends the requests that only Otterkeeper has.
    Native,
}

/// What a client does after it has lost its connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Habit {
    Reconnects,
    /// Gives up its session, and prefers a server without a leader.
    AcceptsReadOnly,
    /// Stays away until the leader is about to expire its session.
    ReturnsAtExpiry,
    /// Has no session to return to, like a client of the HTTP API.
    Sessionless,
}

/// What all clients share.
pub(super) struct World<'a> {
    pub(super) sim: &'a mut Sim,
    pub(super) model: Model,
    pub(super) rng: Rng,
    pub(super) hard_paths: &'a mut HardPaths,
    /// The latest zxid that any client has seen.
    pub(super) newest: Index,
}

impl World<'_> {
    const fn requests(&mut self) -> Requests<'_> {
        Requests {
            rng: &mut self.rng,
            model: &self.model,
        }
    }
}

struct Connection {
    id: ConnId,
    node: NodeId,
    connect: Connect,
    heard: Time,
    calls: VecDeque<Call>,
    /// Present once the connection has a session.
    check: Option<Check>,
}

impl Connection {
    /// Whether its member has accepted it and knows the feature level, and no request was sent yet.
    fn is_unused(&self, sim: &Sim) -> bool {
        let is_open =
            |view: View<'_>| view.client(self.id).is_some() && view.machine().initialised();
        self.check.is_none() && sim.node(self.node).is_some_and(is_open)
    }
}

/// The client state that is lost when the session ends.
#[derive(Default)]
struct Handle {
    /// A read-only session cannot be resumed, so it is not kept here.
    session: Option<(SessionId, Password)>,
    /// The watches, and the zxid of the last reply.
    watches: SetWatches,
    /// The last few writes with sequence numbers.
    numbered: VecDeque<Once>,
}

pub(super) struct Client {
    user: User,
    library: Library,
    habit: Habit,
    handle: Handle,
    /// A session that the next one replaces.
    abandoned: Option<(SessionId, Password)>,
    connection: Option<Connection>,
    acts_at: Time,
}

impl Client {
    pub(super) fn new(user: User, library: Library, habit: Habit, now: Time) -> Self {
        Self {
            user,
            library,
            habit,
            handle: Handle::default(),
            abandoned: None,
            connection: None,
            acts_at: now,
        }
    }

    pub(super) const fn deadline(&self) -> Time {
        self.acts_at
    }

    pub(super) fn receives(&self, packet: &PacketBody) -> bool {
        packet.conn() == self.connection.as_ref().map(|connection| connection.id)
    }

    pub(super) fn wake(&mut self, world: &mut World<'_>) {
        let now = world.sim.now();
        // Short pauses fill the pipeline.
        let longest = if world.rng.chance(300) { 2 } else { 120 };
        self.acts_at = now + Span::from_ms(world.rng.between(1, longest));
        let Some(connection) = &self.connection else {
            return self.connect(world);
        };
        if self.habit == Habit::Sessionless && connection.is_unused(world.sim) {
            return self.begin_without_session(world);
        }
        let is_ready = connection.check.is_some() && connection.calls.len() < PIPELINE;
        if now.since(connection.heard) > READ_TIMEOUT || is_ready && world.rng.chance(60) {
            let (conn, reason) = (connection.id, None);
            let end = PacketBody::End { conn, reason };
            world.sim.guest_sends(connection.node, end);
            self.lose_connection(world);
        } else if is_ready {
            let mut request = self.draw_request(world);
            if let NodeRequest::Standard(request) = &mut request
                && self.library == Library::Native
                && world.rng.chance(500)
            {
                omit_acls(request);
            }
            self.send(world, request);
            if self.habit == Habit::Sessionless && world.rng.chance(25) {
                self.restart_member(world);
            }
        }
    }

    /// Restarts this client's member while its requests are on their way. A session would number
    /// them, but without one only the process tells them from those of the next client.
    fn restart_member(&self, world: &mut World<'_>) {
        let has_faults = world.sim.settings().faults.is_some();
        if let Some(connection) = self.connection.as_ref().filter(|_| has_faults) {
            world.hard_paths.restarts_amid_requests_without_a_session += 1;
            world.sim.intervene(&SimAction::Kill(connection.node));
            world.sim.intervene(&SimAction::Restart(connection.node));
        }
    }

    fn draw_request(&mut self, world: &mut World<'_>) -> NodeRequest {
        if self.habit == Habit::Sessionless {
            return world.requests().sessionless().into();
        }
        let servers = u64::from(world.sim.settings().nodes);
        let reconfigs = if self.user == User::SUPER { 50 } else { 5 };
        if world.rng.chance(reconfigs) {
            return world.requests().reconfig(servers).into();
        }
        if world.rng.chance(4) {
            return Request::Close.into();
        }
        match world.rng.below(10) {
            0..3 if self.library == Library::Native => Request::Once(self.draw_once(world)).into(),
            3..7 if self.library == Library::Native => {
                world.requests().native_read(self.handle.watches.zxid)
            }
            _ => world.requests().zookeeper(),
        }
    }

    /// A new write, or one of the last few again, whose reply the server may have dropped by now.
    fn draw_once(&mut self, world: &mut World<'_>) -> Once {
        let numbered = &mut self.handle.numbered;
        if let Some(earlier) = numbered.get(world.rng.below(12) as usize) {
            return earlier.clone();
        }
        let last = numbered.front().map_or(0, |once| once.number);
        let once = Once {
            number: last + 1,
            answered: last.saturating_sub(world.rng.below(3)),
            change: world.requests().native_change(),
        };
        numbered.push_front(once.clone());
        numbered.truncate(4);
        once
    }

    fn send(&mut self, world: &mut World<'_>, request: NodeRequest) {
        if let Some(connection) = &mut self.connection {
            let (node, conn, after) = (connection.node, connection.id, world.newest);
            let sent = match request.clone() {
                NodeRequest::Standard(request) if self.habit == Habit::Sessionless => {
                    let expected = world.requests().expected(&request);
                    NodeRequest::Sessionless { request, expected }
                }
                request => request,
            };
            world.sim.guest_asks(node, conn, sent);
            connection.calls.push_back(Call { request, after });
        }
    }

    fn connect(&mut self, world: &mut World<'_>) {
        // Its request must enter the log before the expiry does, but commit only after that.
        let round_trip = world.sim.settings().link.delay_max.times(2) + Span::from_ms(3);
        if let Some(wait) = self.time_to_expiry(world.sim)
            && wait > round_trip
        {
            let early = Span(world.rng.between(round_trip.0 / 3, round_trip.0));
            self.acts_at = world.sim.now() + Span(wait.0 - early.0);
            return;
        }
        let node = self.draw_server(world);
        let (session, password) = self.handle.session.unwrap_or_default();
        let connect = Connect {
            session,
            password,
            timeout_ms: TIMEOUT.as_ms() as u32,
            last_zxid: self.handle.watches.zxid,
            read_only: self.habit == Habit::AcceptsReadOnly,
            replaces: self.abandoned.take(),
        };
        let (conn, tag) = (world.sim.guest_connects(node), 0);
        if self.habit != Habit::Sessionless {
            let request = Request::Connect(connect.clone());
            let packet = PacketBody::Request { conn, tag, request };
            world.sim.guest_sends(node, packet);
        }
        self.connection = Some(Connection {
            id: conn,
            node,
            connect,
            heard: world.sim.now(),
            calls: VecDeque::new(),
            check: None,
        });
    }

    fn begin_without_session(&mut self, world: &mut World<'_>) {
        self.handle = Handle::default();
        if let Some(connection) = &mut self.connection {
            connection.check = Some(Check::new(self.user, (SessionId(0), false), true, Index(0)));
        }
        self.log_in(world);
    }

    fn log_in(&mut self, world: &mut World<'_>) {
        if self.user != User::ANONYMOUS {
            let (scheme, proof) = ("digest".into(), self.user.credentials().into());
            self.send(world, Request::Auth { scheme, proof }.into());
        }
    }

    /// The time until the leader expires this client's session, if the client's habit is to
    /// reconnect just then.
    fn time_to_expiry(&self, sim: &Sim) -> Option<Span> {
        let (session, _) = self.handle.session?;
        let waits = self.habit == Habit::ReturnsAtExpiry;
        let leader = sim.leader_view().filter(|_| waits)?;
        let deadline = leader.session_deadline(session)?;
        Some(deadline.since(sim.clock(leader.id())))
    }

    fn draw_server(&self, world: &mut World<'_>) -> NodeId {
        let roles = world.model.membership.roles().into_iter();
        let mut servers = Vec::from_iter(roles.map(|(id, _)| id));
        if servers.is_empty() || world.rng.chance(100) {
            servers = world.sim.nodes().collect();
        }
        let is_read_only =
            |id: &NodeId| world.sim.node(*id).is_some_and(|view| view.is_read_only());
        if self.habit == Habit::AcceptsReadOnly && servers.iter().any(is_read_only) {
            servers.retain(is_read_only);
        }
        servers[world.rng.below(servers.len() as u64) as usize]
    }

    fn lose_connection(&mut self, world: &mut World<'_>) {
        let had_session = self
            .connection
            .take()
            .is_some_and(|lost| lost.check.is_some());
        if had_session {
            // Others change the tree meanwhile.
            self.acts_at = world.sim.now() + Span::from_ms(world.rng.below(400));
        }
        match self.habit {
            Habit::AcceptsReadOnly if self.handle.session.is_some() => {
                self.handle = Handle::default();
            }
            Habit::Reconnects if self.library == Library::Native && world.rng.chance(100) => {
                self.abandoned = self.handle.session;
                self.handle = Handle::default();
            }
            _ => {}
        }
    }

    pub(super) fn receive(&mut self, world: &mut World<'_>, packet: PacketBody) -> Verdict {
        let Some(connection) = &mut self.connection else {
            return Ok(());
        };
        connection.heard = world.sim.now();
        match (packet, &mut connection.check) {
            (PacketBody::End { reason, .. }, check) => {
                if let (Some(CloseReason::Expired), Some(check)) = (reason, check) {
                    check.expired(&world.model)?;
                }
                self.lose_connection(world);
            }
            (PacketBody::Reply { reply, .. }, None) => {
                check_connect(&world.model, &connection.connect, &reply)?;
                self.connected(world, &reply);
            }
            (PacketBody::Reply { reply, .. }, Some(check)) => {
                let Some(call) = connection.calls.pop_front() else {
                    return broken(Property::Answers, "a reply came without a request".into());
                };
                check.reply(&world.model, &call, &reply, world.hard_paths)?;
                world.newest = world.newest.max(reply.zxid);
                self.handle.answered(&call.request, &reply);
            }
            (PacketBody::Watch { event, .. }, Some(check)) => {
                self.handle.fired(&event);
                check.event(event);
            }
            _ => return broken(Property::Answers, "an event came before the session".into()),
        }
        Ok(())
    }

    /// Logs in and restores the watches, before sending any other request.
    fn connected(&mut self, world: &mut World<'_>, reply: &Reply) {
        let (
            Some(connection),
            &Ok(Response::Connected {
                session,
                password,
                read_only,
                ..
            }),
        ) = (&mut self.connection, &reply.result)
        else {
            self.handle = Handle::default();
            return;
        };
        self.handle.session = (!read_only).then_some((session, password));
        let is_native = self.library == Library::Native;
        let check = Check::new(self.user, (session, read_only), is_native, reply.zxid);
        connection.check = Some(check);
        if !is_native {
            let notice = NodeInput::ZooKeeperClient(connection.id);
            world.sim.notify(connection.node, notice);
        }
        self.log_in(world);
        let watches = Request::SetWatches(self.handle.watches.clone());
        let request = if is_native {
            world.requests().perhaps_inside_transaction(watches)
        } else {
            watches.into()
        };
        self.send(world, request);
    }
}

impl Handle {
    fn answered(&mut self, request: &NodeRequest, reply: &Reply) {
        let request = match request {
            NodeRequest::Standard(Request::Ping | Request::Auth { .. }) => return,
            NodeRequest::Standard(request) | NodeRequest::Resume { request, .. } => Some(request),
            NodeRequest::Read(Batch::One(query)) => Some(&Request::Read(query.unfiltered())),
            _ => None,
        };
        self.watches.zxid = reply.zxid;
        match request {
            Some(Request::Read(read) | Request::Latest(read)) if read.watch => {
                self.watch(read, reply);
            }
            Some(Request::AddWatch { path, mode, .. }) => match mode {
                WatchMode::Persistent => insert(&mut self.watches.persistent, path),
                WatchMode::Recursive => insert(&mut self.watches.recursive, path),
            },
            Some(Request::RemoveWatches { path, kind }) => self.remove(*kind, path),
            Some(Request::Close) => *self = Self::default(),
            _ => {}
        }
    }

    fn watch(&mut self, read: &Read, reply: &Reply) {
        let paths = match (read.kind, &reply.result) {
            (ReadKind::Exists | ReadKind::Data, Ok(_)) => &mut self.watches.data,
            (ReadKind::Exists, Err(Error::NoNode)) => &mut self.watches.exist,
            (ReadKind::Children, Ok(_)) => &mut self.watches.child,
            _ => return,
        };
        insert(paths, &read.path);
    }

    fn fired(&mut self, event: &WatchEvent) {
        if event.kind != EventKind::NodeChildrenChanged {
            self.remove(WatchKind::Data, &event.path);
        }
        if matches!(
            event.kind,
            EventKind::NodeChildrenChanged | EventKind::NodeDeleted
        ) {
            self.remove(WatchKind::Children, &event.path);
        }
    }

    fn remove(&mut self, kind: WatchKind, path: &str) {
        let watches = &mut self.watches;
        for (own_kind, paths) in [
            (WatchKind::Data, &mut watches.data),
            (WatchKind::Data, &mut watches.exist),
            (WatchKind::Children, &mut watches.child),
            (WatchKind::Persistent, &mut watches.persistent),
            (WatchKind::Recursive, &mut watches.recursive),
        ] {
            if kind == own_kind || kind == WatchKind::Any {
                paths.retain(|watched| watched != path);
            }
        }
    }
}

fn insert(paths: &mut Vec<String>, path: &str) {
    if !paths.iter().any(|watched| watched == path) {
        paths.push(path.into());
    }
}
