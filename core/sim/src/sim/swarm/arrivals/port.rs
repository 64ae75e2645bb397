//! A flood of connections arrives at a port, while probes and members connect at intervals.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::vec::Vec;
use core::mem;

use otterkeeper_node::flow::unidentified::{
    Candidates, Origin, SocketState, Stage, TicketId, Unidentified, Verdict,
};

use super::Violation;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::sim::Property;

const PORT: u16 = 8080;
const TICK: Span = Span::from_ms(20);
const END: Time = Time(Span::from_ms(9_000).0);
const VISIT_EVERY: Span = Span::from_ms(240);
/// The host of the flood, and another one.
const FLOODING: u8 = 1;
const OTHER: u8 = 2;

const HTTP: &[Stage] = &[Stage::Accepted, Stage::PlainHttp];
const ZOOKEEPER: &[Stage] = &[Stage::Accepted, Stage::PlainZooKeeper];
const TLS: &[Stage] = &[Stage::Accepted, Stage::Handshake, Stage::Encrypted];

/// Many connections from one host.
#[derive(Clone, Copy, Debug)]
pub(super) struct Flood {
    connections: u64,
    stages: &'static [Stage],
    stalls_in: Option<Stage>,
    /// Whether a client connects again when it is closed.
    retries: bool,
}

impl Flood {
    pub(super) fn draw(rng: &mut Rng) -> Self {
        let stages = [HTTP, ZOOKEEPER, TLS, TLS][rng.below(4) as usize];
        let stalls_in = stages.get(rng.below(stages.len() as u64 + 1) as usize);
        // Healthy clients are guaranteed a slot only while the port has enough for all of them.
        let most = if stalls_in.is_some() { 4_000 } else { 2_000 };
        Self {
            connections: rng.between(100, most),
            stages,
            stalls_in: stalls_in.copied(),
            retries: rng.chance(500),
        }
    }

    fn client(self, now: Time) -> Client {
        Client {
            stalls_in: self.stalls_in,
            ..Client::new(FLOODING, self.stages, END.since(Time(0)), now)
        }
    }
}

struct Client {
    host: u8,
    /// Its present stage, and those that follow.
    stages: &'static [Stage],
    stalls_in: Option<Stage>,
    /// Whether it sends a whole HTTP request at once.
    is_probe: bool,
    /// When it must have been identified, unless it stalls.
    due: Time,
    /// When the server last sent something, or else when the connection was established.
    heard: Time,
    /// When the server has what it needs from the client for this stage.
    ready: Time,
    waits_for_place: bool,
}

impl Client {
    fn new(host: u8, stages: &'static [Stage], limit: Span, now: Time) -> Self {
        Self {
            host,
            stages,
            stalls_in: None,
            is_probe: false,
            due: now + limit,
            heard: now,
            ready: now,
            waits_for_place: false,
        }
    }

    fn origin(&self) -> Origin {
        Origin {
            address: [10, 0, 0, self.host].into(),
            is_plain_request: false,
        }
    }

    fn has_sent(&self, now: Time) -> bool {
        self.stalls_in != Some(self.stages[0]) && now >= self.ready
    }
}

struct Port {
    now: Time,
    flood: Flood,
    round_trip: Span,
    unidentified: Unidentified,
    backlog: VecDeque<Client>,
    clients: BTreeMap<TicketId, Client>,
    verdicts: Vec<(TicketId, Verdict)>,
}

pub(super) fn run(share: u64, flood: Flood, rng: &mut Rng) -> Result<(), Violation> {
    let mut port = Port {
        now: Time(0),
        flood,
        round_trip: Span::from_ms(rng.below(60)),
        unidentified: Unidentified::default(),
        backlog: (0..flood.connections)
            .map(|_| flood.client(Time(0)))
            .collect(),
        clients: BTreeMap::new(),
        verdicts: Vec::new(),
    };
    port.unidentified.set_share(Some(share));
    while port.now < END {
        port.now += TICK;
        if port.now.0.is_multiple_of(VISIT_EVERY.0) {
            port.visit(rng);
        }
        port.accept()?;
        port.serve()?;
        port.check(share)?;
    }
    Ok(())
}

impl Port {
    /// A probe or a member connects.
    fn visit(&mut self, rng: &mut Rng) {
        let fills_port = self.flood.connections > 2_000;
        let in_backlog = Span::from_ms(if fills_port { 1_100 } else { 0 });
        let promptly = in_backlog + Span::from_ms(200);
        let client = match rng.below(4) {
            0 => Client::new(OTHER, TLS, promptly, self.now),
            1 => Client::new(OTHER, ZOOKEEPER, promptly, self.now),
            // This client is indistinguishable from the flood, so it must wait until a stalled
            // connection is closed.
            2 if !self.flood.retries => Client::new(FLOODING, TLS, Span::from_ms(5_000), self.now),
            _ => Client {
                is_probe: true,
                ..Client::new(FLOODING, HTTP, promptly, self.now)
            },
        };
        self.backlog.push_back(client);
    }

    fn accept(&mut self) -> Result<(), Violation> {
        while !self.backlog.is_empty() {
            if !self.unidentified.may_accept(PORT) {
                let socket = |id| socket(&self.clients[&id], self.now);
                let act = &mut |id, verdict| self.verdicts.push((id, verdict));
                let candidates = (PORT, Candidates::Accepted);
                if !self
                    .unidentified
                    .make_way(candidates, self.now, &socket, act)
                {
                    break;
                }
                self.carry_out()?;
            } else if let Some(client) = self.backlog.pop_front() {
                let origin = client.origin();
                let id = self
                    .unidentified
                    .insert(PORT, Stage::Accepted, origin, self.now);
                self.clients.insert(id, client);
            }
        }
        Ok(())
    }

    /// Advances each client that has sent what its current stage needs.
    fn serve(&mut self) -> Result<(), Violation> {
        let now = self.now;
        let is_ready = |client: &Client| client.has_sent(now) && !client.waits_for_place;
        // Without a round trip, a slot is free again within the tick.
        loop {
            let ready = self.clients.iter().filter(|(_, client)| is_ready(client));
            let ready: Vec<_> = ready.map(|(id, client)| (*id, client.stages)).collect();
            if ready.is_empty() {
                break;
            }
            for (id, stages) in ready {
                let act = &mut |id, verdict| self.verdicts.push((id, verdict));
                if let Some((next, client)) = stages.get(1).zip(self.clients.get_mut(&id)) {
                    client.waits_for_place = true;
                    self.unidentified
                        .advance(id, (*next, client.is_probe), now, act);
                } else {
                    self.unidentified.remove(id, now, act);
                    if let Some(probe) = self.clients.remove(&id).filter(|client| client.is_probe) {
                        self.keep_alive(probe);
                    }
                }
                self.carry_out()?;
            }
        }
        if now >= self.unidentified.deadline() {
            let socket = |id| socket(&self.clients[&id], now);
            let act = &mut |id, verdict| self.verdicts.push((id, verdict));
            self.unidentified.enforce(now, &socket, act);
        }
        self.carry_out()
    }

    /// A probe has had its reply, and asks once more after a while.
    fn keep_alive(&mut self, mut probe: Client) {
        let stage = probe.stages[0];
        if self.unidentified.may_idle(PORT, stage) {
            let id = self
                .unidentified
                .insert_idle(PORT, stage, probe.origin(), self.now);
            (probe.heard, probe.ready) = (self.now, self.now + Span::from_ms(4_000));
            (probe.due, probe.is_probe) = (probe.ready + TICK, false);
            self.clients.insert(id, probe);
        }
    }

    fn carry_out(&mut self) -> Result<(), Violation> {
        for (id, verdict) in mem::take(&mut self.verdicts) {
            if verdict == Verdict::Close {
                let stalls = self.clients.remove(&id).and_then(|client| client.stalls_in);
                if stalls.is_none() {
                    let text = "a client was closed although it kept sending".into();
                    return Err((Property::LoadHarmsNoOne, self.now, text));
                }
                if self.flood.retries {
                    self.backlog.push_back(self.flood.client(self.now));
                }
            } else if let Some(client) = self.clients.get_mut(&id) {
                (client.stages, client.waits_for_place) = (&client.stages[1..], false);
                if client.stages[0] == Stage::Handshake {
                    (client.heard, client.ready) = (self.now, self.now + self.round_trip);
                }
            }
        }
        Ok(())
    }

    fn check(&self, share: u64) -> Result<(), Violation> {
        let mut bytes = BTreeMap::new();
        for client in self.clients.values() {
            *bytes.entry(client.stages[0]).or_insert(0) += client.stages[0].bytes();
        }
        if let Some((stage, bytes)) = bytes.iter().find(|(_, bytes)| **bytes > share / 4) {
            let text = format!("connections in the stage {stage:?} hold {bytes} bytes");
            return Err((Property::MemoryWithinLimits, self.now, text));
        }
        let is_late = |client: &&Client| client.stalls_in.is_none() && self.now >= client.due;
        match self.clients.values().chain(&self.backlog).find(is_late) {
            Some(Client { host, stages, .. }) => {
                let text = format!("a client on host {host} still has {stages:?} ahead of it");
                Err((Property::LoadHarmsNoOne, self.now, text))
            }
            None => Ok(()),
        }
    }
}

fn socket(client: &Client, now: Time) -> SocketState {
    SocketState {
        awaits_server: client.has_sent(now),
        since_sent: Some(now.since(client.heard)),
    }
}
