//! The client of a simulated cluster whose read first waits, and whose reply then arrives slowly.
//! It must never trust a session that has expired.

use core::mem;
use std::collections::VecDeque;

use otterkeeper_client::internal::{EARLY_PING, part_arrived};
use otterkeeper_core::base::id::{ConnId, NodeId, SessionId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::client::{Client, ClientConfig, Event, Input, Output};
use otterkeeper_core::request::{Read, ReadKind, Request, Response};
use otterkeeper_core::sim::{LinkProfile, PacketBody, Sim, SimAction, SimSettings};

const TICK: Span = Span::from_ms(20);
const MEMBER: NodeId = NodeId(1);
/// How long the read waits, and how long its reply takes. Each is twice the session timeout.
const DELAY: Span = Span::from_ms(8_000);

/// A client, and its connection to one member.
struct Run {
    sim: Sim,
    client: Client,
    connection: (u64, ConnId),
    /// The read and the requests after it, which wait until `read_at`.
    requests: Vec<PacketBody>,
    read_at: Time,
    /// The read's reply and the output after it. It has left the member, and takes `DELAY` more.
    replies: VecDeque<PacketBody>,
    trusted: Option<SessionId>,
    events: Vec<(Time, Event)>,
}

impl Run {
    /// Runs until the client has a session, and then starts its read.
    fn start(seed: u64) -> Self {
        let mut settings = SimSettings::as_shipped(3);
        settings.link = LinkProfile::new(1, 3);
        (settings.checks, settings.log) = (false, false);
        let sim = Sim::launch(settings, seed);
        let config = ClientConfig {
            timeout_ms: 4_000,
            ..ClientConfig::new(1)
        };
        let client = Client::new(config, seed, sim.now());
        let mut run = Self {
            sim,
            client,
            connection: (0, ConnId(0)),
            requests: Vec::new(),
            read_at: Time(0),
            replies: VecDeque::new(),
            trusted: None,
            events: Vec::new(),
        };
        run.run_until(run.sim.now() + DELAY);
        assert!(run.trusted.is_some());
        run.events.clear();
        run.read_at = run.sim.now() + DELAY;
        let request = Request::Read(Read {
            kind: ReadKind::Data,
            path: "/".into(),
            watch: false,
        });
        run.input(Input::Call { id: 1, request });
        run
    }

    fn run_until(&mut self, end: Time) {
        while self.sim.now() < end {
            self.sim.run_until(self.sim.now() + TICK, u64::MAX);
            if self.sim.now() >= self.read_at {
                for packet in mem::take(&mut self.requests) {
                    self.sim.guest_sends(MEMBER, packet);
                }
            }
            self.replies.extend(self.sim.take_guest_packets());
            self.deliver();
            if self.client.deadline() <= self.sim.now() {
                self.input(Input::Wake);
            }
        }
    }

    fn deliver(&mut self) {
        let (now, (link, conn)) = (self.sim.now(), self.connection);
        self.replies.retain(|packet| packet.conn() == Some(conn));
        while let Some(packet) = self.replies.pop_front() {
            match packet {
                PacketBody::Reply { ref reply, .. }
                    if matches!(reply.result, Ok(Response::Data { .. }))
                        && now < self.read_at + DELAY =>
                {
                    self.replies.push_front(packet);
                    let mut out = Vec::new();
                    part_arrived(&mut self.client, now, link, &mut out);
                    return self.carry_out(out);
                }
                PacketBody::Reply { tag, reply, .. } => {
                    self.input(Input::Reply { link, tag, reply });
                }
                PacketBody::End { reason, .. } => self.input(Input::Ended { link, reason }),
                _ => {}
            }
        }
    }

    fn input(&mut self, input: Input) {
        let mut out = Vec::new();
        self.client.handle(self.sim.now(), input, &mut out);
        self.carry_out(out);
    }

    fn carry_out(&mut self, out: Vec<Output>) {
        for output in out {
            let conn = self.connection.1;
            match output {
                Output::Open { link, .. } => {
                    self.connection = (link, self.sim.guest_connects(MEMBER));
                    self.requests.clear();
                }
                Output::Send { tag, request, .. } => {
                    let may_pass = tag == EARLY_PING || matches!(request, Request::Connect(_));
                    let packet = PacketBody::Request { conn, tag, request };
                    if may_pass {
                        self.sim.guest_sends(MEMBER, packet);
                    } else {
                        self.requests.push(packet);
                    }
                }
                Output::Close { .. } => {
                    let end = PacketBody::End { conn, reason: None };
                    self.sim.guest_sends(MEMBER, end);
                }
                Output::Event(event) => {
                    match event {
                        Event::Connected {
                            session,
                            resumed: false,
                            ..
                        }
                        | Event::Resumed { session } => self.trusted = Some(session),
                        Event::Suspended { .. } => self.trusted = None,
                        _ => {}
                    }
                    self.events.push((self.sim.now(), event));
                }
            }
        }
        let is_expired = self
            .trusted
            .is_some_and(|session| self.has_expired(session));
        assert!(!is_expired, "seed {}: {:?}", self.sim.seed(), self.events);
    }

    fn has_expired(&self, session: SessionId) -> bool {
        let mut members = self.sim.nodes().filter_map(|id| self.sim.node(id));
        // A session's ID is the index of the entry that opened it.
        members.any(|member| {
            member.applied().0 >= session.0 && member.machine().session(session).is_none()
        })
    }
}

#[test]
fn a_client_is_sure_while_its_read_waits_and_stays_while_the_reply_arrives() {
    let mut run = Run::start(1);
    run.run_until(run.read_at + DELAY + DELAY);
    let [
        (doubted, Event::Suspended { .. }),
        (_, Event::Done { id: 1, .. }),
        (_, Event::Resumed { .. }),
    ] = run.events[..]
    else {
        panic!("{:?}", run.events);
    };
    assert!(doubted > run.read_at);
}

#[test]
fn the_client_of_an_isolated_member_doubts_its_session_before_it_expires() {
    for seed in 0..16 {
        let mut run = Run::start(seed);
        let session = run.client.session();
        let delay = Span(Rng::new(seed).below(2 * DELAY.0));
        run.run_until(run.sim.now() + delay);
        for other in [NodeId(2), NodeId(3)] {
            for (from, to) in [(MEMBER, other), (other, MEMBER)] {
                run.sim.intervene(&SimAction::Cut { from, to });
            }
        }
        run.run_until(run.read_at + Span(3 * DELAY.0));
        assert!(run.has_expired(session), "seed {seed}");
        assert!(!run.client.is_attached(), "seed {seed}");
    }
}
