//! Follows each write to the otters' znode from its client through the logs to its end. A write is
//! known by its call and its log entries, because several can have the same value.

use std::rc::Rc;

use otterkeeper_sim::base::id::{Index, LogId, NodeId, SessionId};
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::node::View;
use otterkeeper_sim::raft::message::{Message, Payload};
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::request::{Op, Request};
use otterkeeper_sim::service::command::LogCommand;
use otterkeeper_sim::sim::{
    ClientEvent, ClientId, End, EventDetail, Packet, PacketBody, Sim, SimAction, SimEvent,
};
use otterkeeper_sim::wire::{self, message::PeerMessage};

use crate::command::{self, OTTER, value_of};
use crate::state::observed::TAIL;

/// A write at one moment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Write {
    pub(crate) client: ClientId,
    pub(crate) value: String,
    request: Rc<Request>,
    /// The event and the time at which the visitor made it.
    pub(crate) made: u64,
    pub(crate) time: Time,
    /// The event since which it is in this state.
    pub(crate) changed: u64,
    /// `None` while the client has no connection to send it on.
    pub(crate) sent: Option<Sent>,
    /// The event at which the client stopped waiting, without a reply.
    pub(crate) abandoned: Option<u64>,
    /// A follower forwards a write to each new leader, so it can have several entries.
    pub(crate) entries: Vec<LogId>,
    /// The nodes whose logs have one of these entries.
    pub(crate) holders: Vec<NodeId>,
    pub(crate) end: Option<WriteEnd>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sent {
    tag: u64,
    session: SessionId,
    pub(crate) node: NodeId,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WriteEnd {
    Committed(Index),
    Rejected,
    /// Neither its client, nor a message, nor a log has it any longer.
    Discarded,
}

/// The writes of a branch, each with all the states that it has had.
#[derive(Clone, Default)]
pub(crate) struct WriteLog {
    histories: Vec<Vec<Write>>,
    /// The positions of those that have not ended.
    open: Vec<usize>,
}

impl WriteLog {
    /// The writes as they were after this event, the oldest first.
    pub(crate) fn at(&self, event: u64) -> impl DoubleEndedIterator<Item = &Write> + Clone {
        let histories = self.histories.iter();
        histories.filter_map(move |states| states.iter().rfind(|write| write.changed <= event))
    }

    /// The log of a branch that forks after this event.
    pub(super) fn until(&self, event: u64) -> Self {
        let mut histories = self.histories.clone();
        histories.retain_mut(|states| {
            states.retain(|write| write.changed <= event);
            !states.is_empty()
        });
        let writes = self.at(event).enumerate();
        let open = writes.filter_map(|(position, write)| write.end.is_none().then_some(position));
        Self {
            histories,
            open: open.collect(),
        }
    }

    /// Whether [`observe`](Self::observe) has to see the cluster after every single event.
    pub(super) fn has_open(&self) -> bool {
        !self.open.is_empty()
    }

    pub(super) fn observe(&mut self, sim: &Sim, events: &[SimEvent]) {
        for write in events.iter().filter_map(Write::made_at) {
            self.open.push(self.histories.len());
            self.histories.push(vec![write]);
        }
        if !self.has_open() {
            return;
        }
        let latest = |position: &usize| self.histories[*position].last().cloned();
        let mut writes = Vec::from_iter(self.open.iter().filter_map(latest));
        for event in events {
            follow_call(&mut writes, sim, event);
        }
        let nodes = Vec::from_iter(sim.nodes().filter_map(|id| sim.node(id)));
        for leader in nodes.iter().filter(|node| node.role() == Role::Leader) {
            find_entries(&mut writes, *leader);
        }
        for (position, mut write) in core::mem::take(&mut self.open).into_iter().zip(writes) {
            write.follow_entries(&nodes);
            write.notice_loss(sim);
            self.open.extend(write.end.is_none().then_some(position));
            let states = &mut self.histories[position];
            if states.last() != Some(&write) {
                write.changed = sim.events();
                states.push(write);
            }
        }
    }
}

impl Write {
    /// The index at which it was committed.
    pub(crate) const fn index(&self) -> Option<Index> {
        match self.end {
            Some(WriteEnd::Committed(index)) => Some(index),
            _ => None,
        }
    }

    fn made_at(event: &SimEvent) -> Option<Self> {
        let EventDetail::Intervened(SimAction::Client { client, request }) = &event.what else {
            return None;
        };
        Some(Self {
            client: *client,
            value: command::show(Some(value_of(request)?)),
            request: Rc::new(request.clone()),
            made: event.number,
            time: event.time,
            changed: event.number,
            sent: None,
            abandoned: None,
            entries: Vec::new(),
            holders: Vec::new(),
            end: None,
        })
    }

    /// Notes who has its entries, and whether one has been applied. A dead node keeps what it had.
    fn follow_entries(&mut self, running: &[View<'_>]) {
        let is_unconditional = matches!(
            *self.request,
            Request::Write(Op::SetData { version: -1, .. })
        );
        for node in running {
            let znode = node.machine().tree().get(OTTER);
            let changed = znode.map_or(Index(0), |znode| znode.stat().mzxid);
            self.entries.retain(|id| {
                let is_applied = has(*node, *id) && id.index <= node.applied();
                let took_effect = id.index == changed || id.index < changed && is_unconditional;
                if is_applied && took_effect {
                    self.end = self.end.or(Some(WriteEnd::Committed(id.index)));
                }
                !is_applied || took_effect
            });
        }
        let is_down = |id: &NodeId| running.iter().all(|node| node.id() != *id);
        self.holders
            .retain(|id| is_down(id) && !self.entries.is_empty());
        let holds = |node: &&View<'_>| self.entries.iter().any(|id| has(**node, *id));
        self.holders
            .extend(running.iter().filter(holds).map(View::id));
        self.holders.sort_unstable();
    }

    fn notice_loss(&mut self, sim: &Sim) {
        if self.end.is_some() {
            return;
        }
        let mut clients = sim.clients();
        if !clients.any(|client| client.id == self.client && client.pending > 0) {
            self.abandoned = self.abandoned.or(Some(sim.events()));
        }
        let is_in_flight = || self.sent.is_some() && sim.packets().any(|packet| self.is_in(packet));
        if self.abandoned.is_some() && self.holders.is_empty() && !is_in_flight() {
            self.end = Some(WriteEnd::Discarded);
        }
    }

    /// Whether this packet may still bring the write into a log.
    fn is_in(&self, packet: &Packet) -> bool {
        let is_own = packet.from == End::Client(self.client);
        match &packet.body {
            PacketBody::Request { request, .. } => is_own && *request == *self.request,
            // A node keeps forwarding until it learns that the connection has ended.
            PacketBody::End { .. } => is_own,
            PacketBody::Peer(message) => match &**message {
                PeerMessage::Forward { commands, .. } => {
                    commands.iter().any(|bytes| self.is_command(bytes))
                }
                PeerMessage::Raft(Message::Append { entries, .. }) => {
                    entries.iter().any(|entry| self.entries.contains(&entry.id))
                }
                _ => false,
            },
            _ => false,
        }
    }

    fn is_command(&self, bytes: &bytes::Bytes) -> bool {
        let Ok(logged @ LogCommand::Write { session, .. }) = &wire::decode_log_command(bytes)
        else {
            return false;
        };
        self.sent.is_some_and(|sent| sent.session == *session)
            && command::otter_value(&command::command_label(logged)) == Some(&self.value)
    }
}

/// Applies a client's event to the write whose call it is about.
fn follow_call(writes: &mut [Write], sim: &Sim, event: &SimEvent) -> Option<()> {
    let EventDetail::Client {
        client,
        event: what,
    } = &event.what
    else {
        return None;
    };
    let mut own = writes.iter_mut().filter(|write| write.client == *client);
    let has_tag = |write: &Write, tag: u64| write.sent.is_some_and(|sent| sent.tag == tag);
    match what {
        ClientEvent::Called { tag, request } => {
            let write = own.find(|write| write.sent.is_none() && *write.request == *request)?;
            let view = sim.clients().find(|view| view.id == *client)?;
            write.sent = Some(Sent {
                tag: *tag,
                session: view.session,
                node: view.node?,
            });
        }
        ClientEvent::Returned { tag, reply } => {
            own.find(|write| has_tag(write, *tag))?.end = Some(match reply.result {
                Ok(_) => WriteEnd::Committed(reply.zxid),
                Err(_) => WriteEnd::Rejected,
            });
        }
        ClientEvent::Unknown { tag } => {
            own.find(|write| has_tag(write, *tag))?.abandoned = Some(event.number);
        }
        _ => {}
    }
    Some(())
}

/// Assigns the entries that a leader has just appended, which are not on its disk yet. A session's
/// commands keep their order, so each belongs to the first write that the log still lacks.
fn find_entries(writes: &mut [Write], leader: View<'_>) {
    let last = leader.last().index.0;
    let first = leader.durable().0.max(last.saturating_sub(TAIL)) + 1;
    for entry in (first..=last).filter_map(|index| leader.entry(Index(index))) {
        let is_known = writes.iter().any(|write| write.entries.contains(&entry.id));
        let (Payload::Command(bytes), false) = (&entry.payload, is_known) else {
            continue;
        };
        let rank = |write: &&mut Write| {
            let is_logged = write.entries.iter().any(|id| has(leader, *id));
            (is_logged, write.abandoned.is_some())
        };
        let candidates = writes.iter_mut().filter(|write| write.is_command(bytes));
        if let Some(write) = candidates.min_by_key(rank) {
            write.entries.push(entry.id);
        }
    }
}

fn has(node: View<'_>, id: LogId) -> bool {
    node.entry(id.index).is_some_and(|entry| entry.id == id)
}
