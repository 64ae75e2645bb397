//! The simulated cluster behind `otterkeeper/testing`. Times are in milliseconds.

use std::collections::VecDeque;

use otterkeeper_sim::base::id::{ConnId, NodeId, SessionId};
use otterkeeper_sim::base::rng::Rng;
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::request::Response;
use otterkeeper_sim::sim::{LinkProfile, PacketBody, Sim, SimAction, SimSettings};
use otterkeeper_sim::wire::client::{ClientFrame, ServerFrame, decode_client, encode_server};
use wasm_bindgen::prelude::*;

/// A stream that the simulator itself does not use.
const SCRIPT_STREAM: u64 = 99;

#[wasm_bindgen]
pub struct Simulator {
    sim: Sim,
    rng: Rng,
    arrived: VecDeque<PacketBody>,
    /// Whether the feature level has been taken, which precedes the reply to a connect.
    has_announced: bool,
}

fn node(id: u8) -> NodeId {
    NodeId(id.into())
}

#[wasm_bindgen]
impl Simulator {
    /// Starts a cluster, and runs it until every member is ready.
    #[wasm_bindgen(constructor)]
    pub fn new(nodes: u8, seed: u64) -> Self {
        let mut settings = SimSettings::as_shipped(nodes);
        settings.link = LinkProfile::new(1, 3);
        (settings.checks, settings.log, settings.node.notes) = (false, false, false);
        let mut sim = Sim::launch(settings, seed);
        while sim
            .nodes()
            .filter_map(|id| sim.node(id))
            .any(|node| !node.machine().initialised())
        {
            sim.run_until(sim.now() + Span::from_ms(200), u64::MAX);
        }
        Self {
            sim,
            rng: Rng::stream(seed, SCRIPT_STREAM),
            arrived: VecDeque::new(),
            has_announced: false,
        }
    }

    pub fn now(&self) -> f64 {
        self.sim.now().0 as f64 / 1e3
    }

    pub fn random(&mut self) -> f64 {
        (self.rng.next_u64() >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// Runs until `ms`, or until something arrives for a client. Returns that connection, if any.
    pub fn run(&mut self, ms: f64) -> Option<u32> {
        let until = Time((ms * 1e3).round() as u64);
        while self.arrived.is_empty() && self.sim.run_until(until, 1) == 1 {
            self.arrived.extend(self.sim.take_guest_packets());
        }
        Some(self.arrived.front()?.conn()?.0 as u32)
    }

    /// Takes the frame that has arrived, or `None` if the connection broke.
    pub fn take(&mut self) -> Option<Vec<u8>> {
        if let PacketBody::Reply { reply, .. } = self.arrived.front()?
            && matches!(reply.result, Ok(Response::Connected { .. }))
        {
            self.has_announced = !self.has_announced;
            if self.has_announced {
                return Some(encode_server(&ServerFrame::Level(self.sim.settings().level)).into());
            }
        }
        let frame = match self.arrived.pop_front()? {
            PacketBody::Reply { tag: id, reply, .. } => ServerFrame::Reply { id, reply },
            PacketBody::Watch { event, .. } => ServerFrame::Event(event),
            PacketBody::End { reason, .. } => ServerFrame::Bye(reason?),
            _ => return None,
        };
        Some(encode_server(&frame).into())
    }

    pub fn connect(&mut self, id: u8) -> u32 {
        self.sim.guest_connects(node(id)).0 as u32
    }

    /// Sends a frame. Anything else, such as no bytes, ends the connection.
    pub fn send(&mut self, id: u8, conn: u32, frame: &[u8]) {
        let conn = ConnId(conn.into());
        let packet = match decode_client(frame) {
            Ok(ClientFrame { id: tag, request }) => PacketBody::Request { conn, tag, request },
            Err(_) => PacketBody::End { conn, reason: None },
        };
        self.sim.guest_sends(node(id), packet);
    }

    pub fn leader(&self) -> Option<u8> {
        self.sim.leader().map(|id| id.0 as u8)
    }

    pub fn kill(&mut self, id: u8) {
        self.sim.intervene(&SimAction::Kill(node(id)));
    }

    pub fn restart(&mut self, id: u8) {
        self.sim.intervene(&SimAction::Restart(node(id)));
    }

    pub fn cut(&mut self, from: u8, to: u8) {
        self.sim.intervene(&SimAction::Cut {
            from: node(from),
            to: node(to),
        });
    }

    pub fn heal(&mut self) {
        self.sim.intervene(&SimAction::HealAll);
    }

    /// Asks the leader to expire a session. Returns whether that has happened.
    pub fn expire(&mut self, session: u64) -> bool {
        let session = SessionId(session);
        let leader = self.sim.leader().and_then(|id| self.sim.node(id));
        // A session's ID is the index of the entry that opened it.
        let is_gone = leader.is_some_and(|leader| {
            leader.applied().0 >= session.0 && leader.machine().session(session).is_none()
        });
        if !is_gone {
            self.sim.end_session(session, true);
        }
        is_gone
    }
}
