//! The clients of a node: their connections, the session of each, their watches, and their requests
//! on the way to a reply. The files below hold one concern each; those that add methods to
//! [`Clients`] say so in their first line.

mod attach;
mod auth;
mod authors;
mod backlogs;
mod commands;
mod confirmations;
mod conn;
mod deferred;
mod events;
mod firing;
mod heirs;
mod held;
mod keepalive;
mod outages;
mod proposal;
mod rates;
mod read_only;
mod replies;
mod reply_queue;
mod session_lease;
mod sessionless;
mod stale_watches;
mod tree_limit;
mod watches;
mod write;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};

pub use self::authors::Author;
use self::backlogs::Backlogs;
use self::commands::{CommandOrigin, Commands};
use self::confirmations::Confirmations;
use self::conn::{Conn, ConnState};
pub use self::deferred::Deferred;
use self::firing::Matching;
use self::held::HeldWrites;
use self::keepalive::Keepalive;
use self::outages::Outages;
use self::rates::Rates;
use self::reply_queue::PendingReply;
use self::sessionless::SessionlessWrites;
pub use self::sessionless::WRITE_LIMIT;
use self::stale_watches::StaleWatches;
use self::tree_limit::TreeLimit;
use super::access::Identities;
use super::io::NodeOutput;
use super::replica::Replica;
use crate::base::id::{ConnId, Index, SessionId, Term};
use crate::base::time::Time;
use crate::config::NodeConfig;
use crate::node::cause::CloseCause;
use crate::request::{Error, Identity, NodeRequest, Request};
use crate::service::command::{Origin, WriteRequest};
use crate::service::watch::Watches;

#[derive(Clone)]
pub(super) struct Clients {
    /// A random ID drawn at boot, so that commands from an earlier run of this node are not
    /// mistaken for this run's.
    incarnation: u64,
    /// The last ticket issued in this run. Commands without a session get a ticket, and the state
    /// machine accepts each ticket once.
    tickets: u64,
    conns: BTreeMap<ConnId, Conn>,
    /// The connection that serves each session.
    serving: BTreeMap<SessionId, ConnId>,
    /// The connection that waits for each ticket.
    attaching: BTreeMap<u64, ConnId>,
    sessionless: SessionlessWrites,
    /// Connections that are served reads only.
    read_only: BTreeSet<ConnId>,
    watches: Watches,
    stale_watches: StaleWatches,
    matching: Option<Matching>,
    backlogs: Backlogs,
    commands: Commands,
    held: HeldWrites,
    /// Whether held writes were released after the last flush.
    has_released: bool,
    confirmations: Confirmations,
    keepalive: Keepalive,
    outages: Outages,
    /// The bytes of the events that wait for a lease, for each connection that has any.
    held_events: BTreeMap<ConnId, usize>,
    /// The outputs of the step up to this position have been checked against the leases.
    checked: usize,
    work_before_step: u64,
    /// Replies of this many bytes or more are left to the driver.
    defers_from: Option<usize>,
    /// The replies that the driver has yet to collect, oldest first.
    deferred: VecDeque<(ConnId, Deferred)>,
    /// The senders of the step's requests, if the driver wants them.
    authors: Option<Vec<Option<Author>>>,
    rates: Rates,
    /// Whether clients may only delete, because the members' disks have no room for more.
    only_deletes: bool,
    tree_limit: TreeLimit,
    /// A reused buffer for encoding commands.
    room: BytesMut,
}

/// A client connection of a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnView {
    /// The connection.
    pub conn: ConnId,
    /// Its session; 0 until it has one.
    pub session: SessionId,
    /// The client's address, as the driver gave it.
    pub address: String,
    /// Requests without a reply.
    pub pending: usize,
}

impl Clients {
    pub(super) fn new(incarnation: u64, now: Time) -> Self {
        Self {
            incarnation,
            tickets: 0,
            conns: BTreeMap::new(),
            serving: BTreeMap::new(),
            attaching: BTreeMap::new(),
            sessionless: SessionlessWrites::default(),
            read_only: BTreeSet::new(),
            watches: Watches::new(),
            stale_watches: StaleWatches::default(),
            matching: None,
            backlogs: Backlogs::default(),
            commands: Commands::new(incarnation),
            held: HeldWrites::default(),
            has_released: false,
            confirmations: Confirmations::default(),
            keepalive: Keepalive::new(incarnation, now),
            outages: Outages::default(),
            held_events: BTreeMap::new(),
            checked: 0,
            work_before_step: 0,
            defers_from: None,
            deferred: VecDeque::new(),
            authors: None,
            rates: Rates::default(),
            only_deletes: false,
            tree_limit: TreeLimit::new(),
            room: BytesMut::new(),
        }
    }

    pub(super) fn client(&self, conn: ConnId) -> Option<(SessionId, &[Identity])> {
        let client = self.conns.get(&conn)?;
        let session = client
            .state
            .attachment()
            .map_or(SessionId(0), |(session, _)| session);
        Some((session, client.ids.all()))
    }

    pub(super) fn is_admitted(&self, conn: ConnId, config: &NodeConfig) -> bool {
        let client = self.conns.get(&conn);
        client.is_some_and(|client| client.state.session().is_some() && client.ids.suffice(config))
    }

    pub(super) fn set_room(&mut self, is_left: bool) {
        self.only_deletes = !is_left;
    }

    /// Whether clients can renew their TTLs, as far as that depends on the whole cluster.
    pub(super) fn accepts_renewals(&self, replica: &Replica) -> bool {
        !self.only_deletes && replica.barred.is_none() && !replica.waits_for_old_locks()
    }

    pub(super) fn limit_tree(&mut self, bytes: u64) {
        self.tree_limit.bytes = bytes;
    }

    /// Accepts a connection, if there is room for one more.
    pub(super) fn open(&mut self, conn: ConnId, address: String, replica: &mut Replica) {
        if self.conns.len() >= replica.config.connections as usize {
            let reason = CloseCause::Refused;
            replica.out.push(NodeOutput::Hangup { conn, reason });
            return;
        }
        self.stale_watches.opened(conn, &mut self.watches);
        let ids = Identities::of_address(&address);
        if let Some(replaced) = self.conns.insert(conn, Conn::new(address, ids)) {
            self.outages.closed(conn, &replaced);
        }
        self.outages.opened(conn);
    }

    /// Adds an identity that the driver vouches for.
    pub(super) fn identify(&mut self, conn: ConnId, identity: Identity, replica: &mut Replica) {
        let Some(client) = self.conns.get_mut(&conn) else {
            return;
        };
        let Identity { scheme, id } = identity;
        if client.ids.add(&scheme, id, &replica.config).is_err() {
            self.close(conn, CloseCause::AuthFailed, replica);
        }
    }

    /// Handles a request. It is answered at once or in a later step, in request order.
    pub(super) fn request(
        &mut self,
        conn: ConnId,
        tag: u64,
        request: NodeRequest,
        replica: &mut Replica,
    ) {
        // Without an entry, the node has closed the connection, and the driver had not noticed yet.
        let Some(client) = self.conns.get(&conn) else {
            return;
        };
        let full = client.replies.len() >= replica.config.requests_per_connection as usize;
        match (client.state, request) {
            (ConnState::Fresh, NodeRequest::Standard(Request::Connect(connect))) => {
                self.connect(conn, tag, &connect, replica);
            }
            (ConnState::Attached { session, epoch }, request) if !full => {
                if client.lease.has_ended(replica.now) {
                    self.keepalive.hurry();
                }
                self.keepalive.touch(session);
                if !self.limit_rate(conn, tag, &request, replica) {
                    self.attached_request(conn, (session, epoch), tag, request, replica);
                }
            }
            (
                ConnState::Fresh | ConnState::Sessionless,
                NodeRequest::Sessionless { request, expected },
            ) if !full => self.sessionless_request(conn, tag, request, expected, replica),
            (ConnState::Parting { .. }, _) => {}
            (ConnState::ReadOnly { .. }, request) => {
                self.read_only_request(conn, tag, request, replica);
            }
            _ => self.close(conn, CloseCause::Refused, replica),
        }
    }

    /// Handles a request of a client that has a session.
    fn attached_request(
        &mut self,
        conn: ConnId,
        attachment: (SessionId, Index),
        tag: u64,
        request: NodeRequest,
        replica: &mut Replica,
    ) {
        let Some(client) = self.conns.get(&conn) else {
            return;
        };
        let enough = replica.accepts(&client.ids);
        let ids = client.ids.clone();
        let request = match request {
            NodeRequest::Standard(Request::Auth { scheme, proof }) => {
                return self.prove(conn, tag, &scheme, &proof, replica);
            }
            _ if !enough => return self.refuse_unproved(conn, tag, replica),
            NodeRequest::Standard(request) => request,
            NodeRequest::Sessionless { .. } => {
                return self.close(conn, CloseCause::Refused, replica);
            }
            NodeRequest::Resume { request, seen } => {
                return self.wait(
                    conn,
                    tag,
                    PendingReply::Local(ids, request, Some(seen)),
                    replica,
                );
            }
            NodeRequest::Read(queries) => {
                return self.wait(conn, tag, PendingReply::Queries(ids, queries), replica);
            }
        };
        let mut write = |request| self.write(conn, attachment, tag, request, replica);
        let pending = match request {
            Request::Write(op) => return write(WriteRequest::Op(op)),
            Request::Multi(ops) => return write(WriteRequest::Multi(ops)),
            Request::Once(once) => return write(WriteRequest::Once(once)),
            Request::Close => return write(WriteRequest::Close),
            Request::Reconfig(request) if replica.config.reconfig => {
                return self.reconfig(conn, attachment, tag, request, replica);
            }
            Request::Connect(_) => return self.close(conn, CloseCause::Refused, replica),
            Request::Reconfig(_) => PendingReply::Known(Err(Error::ReconfigDisabled.into())),
            Request::WhoAmI => PendingReply::Known(Ok(ids.named())),
            Request::Ping => PendingReply::Ping,
            Request::Read(read) => PendingReply::Read(ids, read),
            Request::Sync { path } => PendingReply::Sync(self.confirm(conn, replica), path),
            Request::Latest(read) => PendingReply::Latest(self.confirm(conn, replica), ids, read),
            Request::List(list) if list.latest => {
                PendingReply::LatestList(self.confirm(conn, replica), ids, list)
            }
            local => PendingReply::Local(ids, local, None),
        };
        self.wait(conn, tag, pending, replica);
    }

    /// Queues a reply built by the driver after the replies to earlier requests.
    pub(super) fn ready_reply(
        &mut self,
        conn: ConnId,
        tag: u64,
        reply: Bytes,
        close: Option<CloseCause>,
        replica: &mut Replica,
    ) {
        let Some(client) = self.conns.get_mut(&conn) else {
            return;
        };
        let full = client.replies.len() >= replica.config.requests_per_connection as usize;
        match client.state {
            ConnState::Parting { .. } => return,
            ConnState::Attached { session, .. } if !full => {
                if client.lease.has_ended(replica.now) {
                    self.keepalive.hurry();
                }
                self.keepalive.touch(session);
            }
            ConnState::ReadOnly { .. } if !full => {}
            _ => return self.close(conn, CloseCause::Refused, replica),
        }
        if let Some(reason) = close {
            client.part(reason);
        }
        self.wait(conn, tag, PendingReply::Ready(reply), replica);
    }

    /// Keeps the sessions of these connections alive, because their clients have read between
    /// steps.
    pub(super) fn touched(&mut self, conns: &[ConnId]) {
        for conn in conns {
            if let Some(client) = self.conns.get(conn)
                && let ConnState::Attached { session, .. } = client.state
            {
                self.keepalive.touch(session);
            }
        }
    }

    /// Forgets a connection. Its session may live on.
    pub(super) fn gone(&mut self, conn: ConnId) {
        let Some(client) = self.conns.remove(&conn) else {
            return;
        };
        if let Some((session, _)) = client.state.attachment()
            && self.serving.get(&session) == Some(&conn)
        {
            self.serving.remove(&session);
        }
        self.read_only.remove(&conn);
        self.outages.closed(conn, &client);
        self.attaching.retain(|_, waiting| *waiting != conn);
        self.sessionless.end(conn);
        self.commands.forget(conn);
        self.held.forget(conn);
        self.held_events.remove(&conn);
        self.backlogs.forget(conn);
        if let Some(matching) = &mut self.matching {
            matching.burst.watchers.remove(&conn);
        }
        self.stale_watches.closed(conn, &mut self.watches);
    }

    /// Closes a connection.
    pub(super) fn close(&mut self, conn: ConnId, reason: CloseCause, replica: &mut Replica) {
        if !self.awaits_write(conn, reason)
            && let Some(client) = self.conns.get(&conn)
        {
            self.outages.count(client, reason);
            self.end_lease(conn, reason, replica);
            self.gone(conn);
            replica.out.push(NodeOutput::Hangup { conn, reason });
        }
    }

    pub(super) fn close_all(&mut self, reason: CloseCause, replica: &mut Replica) {
        for conn in Vec::from_iter(self.conns.keys().copied()) {
            self.close(conn, reason, replica);
        }
    }

    /// Sends or proposes the commands that have not been sent yet.
    pub(super) fn flush(&mut self, replica: &mut Replica) {
        while let Some(question) = self.held.overdue(replica.now) {
            self.server_identified(question, None, replica);
        }
        self.time_out_writes(replica);
        let leader = replica.raft.leader();
        if leader.is_some() {
            self.keepalive.is_led(replica.now);
        }
        self.has_released = false;
        self.commands.flush(leader, replica);
    }

    /// A leader's heartbeat has arrived.
    pub(super) fn note_heartbeat(&mut self, term: Term, round: u64, now: Time) {
        self.commands.note_heartbeat(term, round, now);
    }

    /// Starts the stream of commands to the leader again, because some of it may have been lost.
    pub(super) fn restart_stream(&mut self) {
        self.commands.restart_stream();
    }

    /// Handles the leader's report that it has accepted only this many commands of a stream.
    pub(super) fn fill_gap(&mut self, stream: u64, taken: u64) {
        self.commands.fill_gap(stream, taken);
    }

    /// When the clients need the next step.
    pub(super) fn deadline(&self, replica: &Replica) -> Time {
        if self.has_released || self.is_matching() {
            return replica.now;
        }
        let keepalive = self.keepalive.deadline(replica);
        let commands = self.commands.deadline();
        let due = commands.min(self.held.deadline()).min(keepalive);
        let sweep = self.stale_watches.deadline(replica.now);
        due.min(sweep)
            .min(self.sessionless.deadline())
            .min(self.backlogs.deadline())
            .min(self.outage_deadline(replica))
    }

    /// The origin of a command that has no session yet and is to run once.
    pub(super) fn next_origin(&mut self, replica: &Replica) -> Origin {
        self.tickets += 1;
        self.origin(self.tickets, replica)
    }

    /// The origin of this node's command with a ticket.
    pub(super) const fn origin(&self, ticket: u64, replica: &Replica) -> Origin {
        Origin {
            node: replica.config.id,
            incarnation: self.incarnation,
            ticket,
        }
    }

    /// Whether a command comes from this run of this node.
    pub(super) fn is_own(&self, origin: &Origin, replica: &Replica) -> bool {
        origin.node == replica.config.id && origin.incarnation == self.incarnation
    }

    /// Queues a command of an operator.
    pub(super) fn queue_admin(&mut self, ticket: u64, command: Bytes) {
        self.commands.push(CommandOrigin::Admin { ticket }, command);
    }

    /// Keeps an operator's command from being sent to any leader but the current one.
    pub(super) fn bind_admin(&mut self, ticket: u64, replica: &Replica) {
        self.commands.bind(CommandOrigin::Admin { ticket }, replica);
    }

    /// Whether an operator's command is bound to a leader, and not applied yet.
    pub(super) fn is_admin_bound(&self, ticket: u64) -> bool {
        self.commands.is_bound(CommandOrigin::Admin { ticket })
    }

    /// Drops the bound commands whose leader is gone, and returns the tickets of the operators'.
    pub(super) fn drop_orphans(&mut self, replica: &mut Replica) -> Vec<u64> {
        let mut tickets = Vec::new();
        while let Some(origin) = self.commands.take_orphan(replica) {
            match origin {
                CommandOrigin::Admin { ticket } => tickets.push(ticket),
                // A lost connection is how ZooKeeper's protocol reports an unknown outcome.
                CommandOrigin::Write { conn, .. } | CommandOrigin::Attach { conn, .. } => {
                    self.close(conn, CloseCause::LeaderChanged, replica);
                }
            }
        }
        tickets
    }

    /// A command of an operator has been applied, or is given up.
    pub(super) fn settle_admin(&mut self, ticket: u64, replica: &Replica) {
        let origin = CommandOrigin::Admin { ticket };
        self.commands.settle(origin, replica);
    }

    pub(super) fn views(&self) -> Vec<ConnView> {
        let view = |(conn, client): (&ConnId, &Conn)| ConnView {
            conn: *conn,
            session: client.state.session().unwrap_or_default(),
            address: client.address.clone(),
            pending: client.replies.len(),
        };
        self.conns.iter().map(view).collect()
    }

    pub(super) const fn watches(&self) -> &Watches {
        &self.watches
    }

    /// The number of watches of open connections.
    pub(super) fn live_watches(&self) -> usize {
        self.watches.len() - self.stale_watches.count(&self.watches)
    }

    /// Commands that wait to be applied.
    pub(super) fn pending_commands(&self) -> usize {
        self.commands.len()
    }

    /// Bytes of the commands that wait to be applied, the held ones included.
    pub(super) const fn pending_bytes(&self) -> u64 {
        self.commands.bytes() + self.held.bytes()
    }

    /// Hashes the state that decides what this node does for its clients.
    pub(super) fn digest(&self, into: &mut impl FnMut(u64)) {
        into(self.incarnation);
        into(self.tickets);
        self.commands.digest(into);
        for (conn, client) in &self.conns {
            into(conn.0);
            into(client.numbered);
            into(client.replies.len() as u64);
            into(client.state.session().unwrap_or_default().0);
            if let Some((_, epoch)) = client.state.attachment() {
                into(epoch.0);
            }
        }
    }
}
