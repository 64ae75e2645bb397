//! Clients that write as HTTP's do: without a session, and with a new connection for each request.
//! Each is the only writer of its znode, so it knows which replies are possible.

use alloc::format;
use alloc::vec;

use crate::base::id::{ConnId, Index, NodeId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::node::WRITE_LIMIT;
use crate::request::{CreateMode, Error, Op, Reply, Request, Response, Stat};
use crate::sim::verify::oracle::{Complaint, Verdict, broken};
use crate::sim::{ClientId, PacketBody, Property, Sim, stream};

/// The ID of the first writer, above those of the workload's other clients.
const FIRST: u32 = 100_000;
const WRITERS: u32 = 3;
const PAUSE: Span = Span::from_ms(300);
/// A short pause after a failure, so that a restarted member gets its first write at once.
const RETRY_PAUSE: Span = Span::from_ms(30);

#[derive(Clone)]
pub(crate) struct SessionlessWriter {
    id: ClientId,
    rng: Rng,
    member: NodeId,
    call: Option<(ConnId, Op)>,
    /// When to send the next request, or to give up on the current one.
    pub(crate) due: Time,
    /// The `czxid` of its znode and the version of its last acknowledged write.
    known: Option<(Index, i32)>,
    /// Sets with an unknown outcome that the versions seen so far do not account for.
    unknown_sets: i32,
    exists: bool,
}

impl SessionlessWriter {
    fn draw(&mut self) -> Op {
        let path = format!("/w{}", self.id.0 - FIRST);
        if !self.exists || self.rng.chance(300) {
            return Op::create(path, None, CreateMode::Persistent);
        }
        let value = vec![b'w'; self.rng.below(16) as usize];
        Op::set_data(path, Some(value.into()), -1)
    }

    fn check(&mut self, op: &Op, reply: Reply) -> Verdict {
        let is_create = matches!(op, Op::Create { .. });
        let is_possible = match &reply.result {
            Ok(Response::Created { path, .. }) => is_create && !self.exists && path == op.path(),
            Ok(Response::Stat(stat)) => !is_create && self.follows(op, stat),
            Ok(_) | Err(Error::NoNode) => false,
            Err(Error::NodeExists) => is_create,
            Err(_) => return Ok(()),
        };
        self.exists = true;
        if is_possible {
            return Ok(());
        }
        let text = format!("the reply to {op:?} was {:?}", reply.result);
        broken(Property::Answers, text)
    }

    /// Whether a set can have had this result, after the earlier ones.
    fn follows(&mut self, op: &Op, stat: &Stat) -> bool {
        let earlier = self.known.replace((stat.czxid, stat.version));
        let (czxid, version) = earlier.unwrap_or((stat.czxid, stat.version - 1));
        let skipped = stat.version - version - 1;
        self.unknown_sets -= skipped;
        czxid == stat.czxid
            && stat.data_length as usize == op.data_len()
            && skipped >= 0
            && self.unknown_sets >= 0
    }
}

impl Sim {
    /// Adds the writers, which run until the workload stops.
    pub(crate) fn start_sessionless_writers(&mut self) {
        for id in (FIRST..FIRST + WRITERS).skip(self.sessionless_writers.len()) {
            self.sessionless_writers.push(SessionlessWriter {
                id: ClientId(id),
                rng: Rng::stream(self.seed, stream::CLIENT + u64::from(id)),
                member: NodeId(u64::from(id % u32::from(self.config.nodes)) + 1),
                call: None,
                due: self.now,
                known: None,
                unknown_sets: 0,
                exists: false,
            });
        }
    }

    /// Sends a writer's next request, or gives up on its current one.
    pub(crate) fn wake_sessionless_writer(&mut self, index: usize) {
        let writer = &mut self.sessionless_writers[index];
        if writer.call.is_some() {
            return self.end_sessionless_call(index, None);
        }
        self.conns += 1;
        let (conn, op) = (ConnId(self.conns), writer.draw());
        let (tag, request) = (0, Request::Write(op.clone()));
        for body in [
            PacketBody::Open { conn },
            PacketBody::Request { conn, tag, request },
        ] {
            self.net
                .client_sends(self.now, writer.id, writer.member, body);
        }
        (writer.call, writer.due) = (Some((conn, op)), self.now + WRITE_LIMIT);
    }

    pub(crate) fn arrive_at_sessionless_writer(&mut self, id: ClientId, body: PacketBody) {
        let is_awaited = |writer: &SessionlessWriter| {
            writer.id == id && writer.call.as_ref().map(|(conn, _)| *conn) == body.conn()
        };
        match (self.sessionless_writers.iter().position(is_awaited), body) {
            (Some(index), PacketBody::Reply { reply, .. }) => {
                self.end_sessionless_call(index, Some(reply));
            }
            (Some(index), PacketBody::End { .. }) => self.end_sessionless_call(index, None),
            _ => {}
        }
    }

    fn end_sessionless_call(&mut self, index: usize, reply: Option<Reply>) {
        let writer = &mut self.sessionless_writers[index];
        let Some((conn, op)) = writer.call.take() else {
            return;
        };
        let end = PacketBody::End { conn, reason: None };
        self.net
            .client_sends(self.now, writer.id, writer.member, end);
        let Some(reply) = reply.filter(|reply| reply.result != Err(Error::OutcomeUnknown)) else {
            writer.unknown_sets += i32::from(matches!(op, Op::SetData { .. }));
            if writer.rng.chance(50) {
                writer.member = NodeId(writer.rng.between(1, self.config.nodes.into()));
            }
            writer.due = self.now + RETRY_PAUSE;
            return;
        };
        writer.due = self.now + Span(writer.rng.below(2 * PAUSE.0));
        let id = writer.id.0;
        if let Err(Complaint(property, text)) = writer.check(&op, reply) {
            self.breach(property, format!("client {id}: {text}"));
        }
    }
}

/// Whether a client's requests go without a session.
pub(crate) const fn is_sessionless(id: ClientId) -> bool {
    FIRST <= id.0 && id.0 < FIRST + WRITERS
}
