//! The links between members, and the messages in flight. Messages between members can be lost,
//! repeated, delayed and reordered; on a client connection they keep their order.

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

use litemap::LiteMap;

use crate::base::id::{ConnId, NodeId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::sim::profile::LinkProfile;
use crate::sim::{ClientId, End, FlightId, LinkState, Packet, PacketBody, place_of};
use crate::wire::message::PeerMessage;

/// How long each byte takes on a narrow link: 10 KB/s.
const PER_BYTE: Span = Span(100);

#[derive(Clone)]
struct Link {
    cut: bool,
    /// Whether the link holds back all messages.
    clogged: bool,
    profile: LinkProfile,
    /// The arrival time of the last in-order message.
    latest: Time,
}

#[derive(Clone)]
pub(crate) struct Net {
    members: usize,
    links: Vec<Link>,
    isolated: Vec<bool>,
    /// The members behind a narrow link, and until when it is busy with entries and snapshots.
    pub(crate) narrow: LiteMap<NodeId, Time>,
    client_link: LinkProfile,
    cut_clients: Vec<ClientId>,
    /// For each open client connection, when the last message in each direction arrives.
    streams: LiteMap<ConnId, [Time; 2]>,
    flights: LiteMap<FlightId, Packet>,
    arrivals: BTreeSet<(Time, FlightId)>,
    last_id: u64,
    rng: Rng,
    /// The number of randomly duplicated messages.
    pub(crate) repeated: u64,
    /// The number of randomly reordered messages.
    pub(crate) overtook: u64,
}

impl Net {
    pub(crate) fn new(members: u8, link: LinkProfile, client_link: LinkProfile, rng: Rng) -> Self {
        let members = usize::from(members);
        Self {
            members,
            links: vec![
                Link {
                    cut: false,
                    clogged: false,
                    profile: link,
                    latest: Time(0)
                };
                members * members
            ],
            isolated: vec![false; members],
            narrow: LiteMap::new(),
            client_link,
            cut_clients: Vec::new(),
            streams: LiteMap::new(),
            flights: LiteMap::new(),
            arrivals: BTreeSet::new(),
            last_id: 0,
            rng,
            repeated: 0,
            overtook: 0,
        }
    }

    pub(crate) fn link(&self, from: NodeId, to: NodeId) -> LinkState {
        let Some(link) = self.place(from, to).map(|place| &self.links[place]) else {
            return LinkState {
                up: false,
                clogged: false,
                profile: LinkProfile::new(0, 0),
            };
        };
        LinkState {
            up: !link.cut && !self.is_isolated(from) && !self.is_isolated(to),
            clogged: link.clogged,
            profile: link.profile,
        }
    }

    pub(crate) fn is_isolated(&self, node: NodeId) -> bool {
        self.isolated.get(place_of(node)) == Some(&true)
    }

    pub(crate) fn isolate(&mut self, node: NodeId, isolated: bool) {
        if let Some(place) = self.isolated.get_mut(place_of(node)) {
            *place = isolated;
        }
    }

    pub(crate) fn cut(&mut self, from: NodeId, to: NodeId, cut: bool) {
        if let Some(place) = self.place(from, to) {
            self.links[place].cut = cut;
        }
    }

    /// Makes a direction hold back all messages, also those in flight, or lets them go in the order
    /// in which they were sent.
    pub(crate) fn clog(&mut self, now: Time, from: NodeId, to: NodeId, clogged: bool) {
        let Some(place) = self.place(from, to) else {
            return;
        };
        let link = &mut self.links[place];
        if core::mem::replace(&mut link.clogged, clogged) == clogged {
            return;
        }
        let arrives = if clogged {
            Time::NEVER
        } else {
            now + link.profile.delay_min
        };
        link.latest = now;
        for mut flight in self.take_between(from, to) {
            flight.arrives = arrives;
            self.add(flight);
        }
    }

    pub(crate) fn heal_all(&mut self, now: Time) {
        let members = 1..=self.members as u64;
        for (from, to) in members
            .clone()
            .flat_map(|from| members.clone().map(move |to| (from, to)))
        {
            self.clog(now, NodeId(from), NodeId(to), false);
        }
        self.links.iter_mut().for_each(|link| link.cut = false);
        self.isolated.fill(false);
        for id in self.cut_clients.clone() {
            self.heal_client(now, id);
        }
    }

    /// Holds back all messages from and to a client, as TCP does while a link is down.
    pub(crate) fn cut_client(&mut self, id: ClientId) {
        if !self.is_client_cut(id) {
            self.cut_clients.push(id);
            self.deliver_at(Time::NEVER, End::Client(id));
        }
    }

    pub(crate) fn is_client_cut(&self, id: ClientId) -> bool {
        self.cut_clients.contains(&id)
    }

    pub(crate) fn heal_client(&mut self, now: Time, id: ClientId) {
        if self.is_client_cut(id) {
            self.cut_clients.retain(|client| *client != id);
            self.deliver_at(now, End::Client(id));
        }
    }

    fn deliver_at(&mut self, arrives: Time, end: End) {
        let flights = self
            .flights()
            .filter(|packet| packet.from == end || packet.to == end);
        for id in Vec::from_iter(flights.map(|packet| packet.id)) {
            if let Some(mut flight) = self.take(id) {
                flight.arrives = arrives;
                self.add(flight);
            }
        }
    }

    /// Changes one direction, or all.
    pub(crate) fn tune(
        &mut self,
        link: Option<(NodeId, NodeId)>,
        change: impl Fn(&mut LinkProfile),
    ) {
        match link {
            None => self
                .links
                .iter_mut()
                .for_each(|link| change(&mut link.profile)),
            Some((from, to)) => {
                if let Some(place) = self.place(from, to) {
                    change(&mut self.links[place].profile);
                }
            }
        }
    }

    /// Sends a message between members. Returns the message if it is lost at once.
    pub(crate) fn send(
        &mut self,
        now: Time,
        (from, to): (NodeId, NodeId),
        body: PacketBody,
        admitted: bool,
    ) -> Option<Packet> {
        let place = self.place(from, to)?;
        let profile = self.links[place].profile;
        let up = self.link(from, to).up;
        // Every message makes the same random draws, whatever happens to it, so that adding or
        // removing a fault does not affect other messages.
        let delay = Span(self.rng.between(profile.delay_min.0, profile.delay_max.0));
        let lost = self.rng.chance(profile.loss_per_mille);
        let twice = self.rng.chance(profile.duplicate_per_mille);
        let overtakes = self.rng.chance(profile.reorder_per_mille);
        let again = Span(
            self.rng
                .between(profile.delay_min.0, profile.delay_max.0.saturating_mul(2)),
        );
        let reliable = matches!(body, PacketBody::PeerLost);
        let mut arrives = now + delay;
        // Bulk data uses a separate connection, so heartbeats do not queue behind it.
        let mut is_queued = false;
        if let (Some(busy), PacketBody::Peer(message)) = (self.narrow.get_mut(&to), &body)
            && let PeerMessage::Raft(raft) = &**message
            && message.is_bulk()
            && up
        {
            *busy = now.max(*busy) + PER_BYTE.times(raft.encoded_bytes());
            (arrives, is_queued) = (*busy + profile.delay_max, true);
        }
        if !overtakes {
            arrives = arrives.max(self.links[place].latest);
        }
        let clogged = self.links[place].clogged;
        if clogged {
            arrives = Time::NEVER;
        }
        let flight = self.make(now, End::Node(from), End::Node(to), arrives, body);
        if !up || !admitted || (lost && !reliable) {
            return Some(flight);
        }
        if overtakes {
            self.overtook += 1;
        } else if !clogged && !is_queued {
            self.links[place].latest = arrives;
        }
        if twice && !reliable {
            self.repeated += 1;
            let mut copy = flight.clone();
            copy.id = self.next_id();
            copy.arrives = arrives + again;
            self.add(copy);
        }
        self.add(flight);
        None
    }

    /// Sends a client's message to the member at the other end of its connection.
    pub(crate) fn client_sends(&mut self, now: Time, from: ClientId, to: NodeId, body: PacketBody) {
        self.stream(now, End::Client(from), End::Node(to), body);
    }

    /// Sends a member's message to the client at the other end of its connection.
    pub(crate) fn member_sends(&mut self, now: Time, from: NodeId, to: ClientId, body: PacketBody) {
        self.stream(now, End::Node(from), End::Client(to), body);
    }

    /// Sends a message on its client connection, after the earlier ones.
    fn stream(&mut self, now: Time, from: End, to: End, body: PacketBody) {
        let conn = body.conn().expect("a message of a client connection");
        let delay = Span(
            self.rng
                .between(self.client_link.delay_min.0, self.client_link.delay_max.0),
        );
        let direction = usize::from(matches!(from, End::Node(_)));
        let latest = &mut self.streams.entry(conn).or_default()[direction];
        let arrives = (now + delay).max(*latest);
        *latest = arrives;
        let is_cut = |end| matches!(end, End::Client(id) if self.is_client_cut(id));
        let arrives = if is_cut(from) || is_cut(to) {
            Time::NEVER
        } else {
            arrives
        };
        let flight = self.make(now, from, to, arrives, body);
        self.add(flight);
    }

    /// Forgets a connection that has ended.
    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.streams.remove(&conn);
    }

    /// When the next message arrives.
    pub(crate) fn deadline(&self) -> Time {
        self.arrivals.first().map_or(Time::NEVER, |(time, _)| *time)
    }

    /// Takes the next message that arrives.
    pub(crate) fn arrive(&mut self) -> Option<Packet> {
        let (_, id) = self.arrivals.pop_first()?;
        self.flights.remove(&id)
    }

    pub(crate) fn flights(&self) -> impl Iterator<Item = &Packet> {
        self.flights.values()
    }

    pub(crate) fn flight(&self, id: FlightId) -> Option<&Packet> {
        self.flights.get(&id)
    }

    pub(crate) fn take(&mut self, id: FlightId) -> Option<Packet> {
        let flight = self.flights.remove(&id)?;
        self.arrivals.remove(&(flight.arrives, id));
        Some(flight)
    }

    /// Takes all messages in flight on one direction.
    pub(crate) fn take_between(&mut self, from: NodeId, to: NodeId) -> Vec<Packet> {
        let between =
            |flight: &&Packet| flight.from == End::Node(from) && flight.to == End::Node(to);
        let ids: Vec<FlightId> = self
            .flights
            .values()
            .filter(between)
            .map(|f| f.id)
            .collect();
        ids.into_iter().filter_map(|id| self.take(id)).collect()
    }

    /// Changes when a message arrives. On a client connection the earlier messages arrive no later,
    /// and the later ones no earlier.
    pub(crate) fn reschedule(&mut self, id: FlightId, arrives: Time) {
        let Some(flight) = self.flights.get(&id) else {
            return;
        };
        let stream = flight.body.conn().map(|conn| (conn, flight.from));
        let same = |other: &&Packet| match stream {
            None => other.id == id,
            Some((conn, from)) => other.body.conn() == Some(conn) && other.from == from,
        };
        let ids: Vec<FlightId> = self.flights.values().filter(same).map(|f| f.id).collect();
        for other in ids {
            let Some(mut flight) = self.take(other) else {
                continue;
            };
            flight.arrives = match other.cmp(&id) {
                core::cmp::Ordering::Less => flight.arrives.min(arrives),
                core::cmp::Ordering::Equal => arrives,
                core::cmp::Ordering::Greater => flight.arrives.max(arrives),
            };
            if let Some((conn, from)) = stream
                && flight.arrives != Time::NEVER
            {
                let direction = usize::from(matches!(from, End::Node(_)));
                let latest = &mut self.streams.entry(conn).or_default()[direction];
                *latest = (*latest).max(flight.arrives);
            }
            self.add(flight);
        }
    }

    /// Sends a copy of a message between members.
    pub(crate) fn duplicate(&mut self, now: Time, id: FlightId) {
        let Some(flight) = self.flights.get(&id) else {
            return;
        };
        let (End::Node(from), End::Node(to)) = (flight.from, flight.to) else {
            return;
        };
        let Some(place) = self.place(from, to) else {
            return;
        };
        let mut copy = flight.clone();
        let profile = self.links[place].profile;
        copy.id = self.next_id();
        copy.arrives = now + Span(self.rng.between(profile.delay_min.0, profile.delay_max.0));
        self.add(copy);
    }

    fn place(&self, from: NodeId, to: NodeId) -> Option<usize> {
        let (from, to) = (place_of(from), place_of(to));
        (from < self.members && to < self.members && from != to).then(|| from * self.members + to)
    }

    fn make(&mut self, now: Time, from: End, to: End, arrives: Time, body: PacketBody) -> Packet {
        Packet::new(self.next_id(), from, to, now, arrives, body)
    }

    fn add(&mut self, flight: Packet) {
        if flight.arrives != Time::NEVER {
            self.arrivals.insert((flight.arrives, flight.id));
        }
        self.flights.insert(flight.id, flight);
    }

    fn next_id(&mut self) -> FlightId {
        self.last_id += 1;
        FlightId(self.last_id)
    }
}

impl PacketBody {
    /// The client connection that carries the message. `None` for messages between members.
    #[must_use]
    pub const fn conn(&self) -> Option<ConnId> {
        match self {
            Self::Peer(_) | Self::PeerLost => None,
            Self::Open { conn }
            | Self::Request { conn, .. }
            | Self::Reply { conn, .. }
            | Self::Watch { conn, .. }
            | Self::End { conn, .. } => Some(*conn),
        }
    }
}
