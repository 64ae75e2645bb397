//! One client connection of a member. It drives the core's [`Connection`] as the server's protocols
//! do, with requests and replies that have only a length.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::task::{Poll, Waker};
use core::time::Duration;

use bytes::Bytes;

use super::client::{Client, HEADER, length_of};
use super::scaled;
use crate::base::id::ConnId;
use crate::base::time::Time;
use crate::flow::{
    Admitted, Buffered, Connection, Connections, Eviction, Host, Incoming, NAME_BYTES, TooLong,
};
use crate::node::{Node, NodeInput, NodeOutput, ReadNow, View};
use crate::request::{NodeRequest, Reply, Request, Response};

/// The tag of a ping that overtakes other requests, which are numbered from 1.
const EARLY_PING: u64 = 0;

/// The member between two steps.
pub(super) struct Member<'a> {
    pub(super) now: Time,
    pub(super) node: &'a Node,
    pub(super) connections: &'a Connections,
    pub(super) inputs: &'a mut Vec<NodeInput>,
    /// The connections with a read that needed no step.
    pub(super) touched: Vec<ConnId>,
    /// The bytes that its thread has handled.
    pub(super) work: usize,
}

impl Host for Member<'_> {
    fn now(&self) -> Time {
        self.now
    }

    fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> R {
        look(self.node.view())
    }
}

/// The connection has ended.
pub(super) struct Closed;

impl From<Eviction> for Closed {
    fn from(_: Eviction) -> Self {
        Self
    }
}

impl From<TooLong> for Closed {
    fn from(_: TooLong) -> Self {
        Self
    }
}

pub(super) struct Conn {
    id: ConnId,
    pub(super) flow: Connection,
    waker: Waker,
    /// The bytes of the client's first requests that have been read from the socket.
    buffered: usize,
    /// The number of the last decoded request, and its length.
    last: (u64, usize),
    /// What the connection waits for, besides a wake-up.
    awaits_input: bool,
    awaits_room: bool,
    timer: Option<Time>,
    /// For each request without a reply: when it was passed on, if it is a write.
    asked_at: VecDeque<Option<Time>>,
    /// Outputs that are not in the buffer yet, each with the time from which it can be.
    pub(super) outputs: VecDeque<(Time, NodeOutput)>,
}

impl Conn {
    pub(super) fn new(id: ConnId, mut flow: Connection, waker: Waker) -> Self {
        flow.attach(id);
        Self {
            id,
            flow,
            waker,
            buffered: 0,
            last: (0, 0),
            awaits_input: false,
            awaits_room: false,
            timer: None,
            asked_at: VecDeque::new(),
            outputs: VecDeque::new(),
        }
    }

    /// The bytes of the requests that have been read and not passed on.
    pub(super) const fn unfinished(&self) -> usize {
        self.buffered
            + if self.flow.is_holding() {
                self.last.1
            } else {
                0
            }
    }

    /// Whether its socket or its timer would wake it.
    pub(super) fn is_ready(&self, now: Time, client: &Client) -> bool {
        self.awaits_input && client.available() > 0
            || self.awaits_room && client.room() > 0
            || self.timer.is_some_and(|time| time <= now)
    }

    /// Does everything that can be done without waiting.
    pub(super) fn run(
        &mut self,
        member: &mut Member<'_>,
        client: &mut Client,
    ) -> Result<(), Closed> {
        self.flow.begin();
        let outcome = self.advance(member, client);
        if outcome.is_err() && client.is_connected {
            client.cut_off(None);
        }
        self.timer = self
            .flow
            .sleep(self.buffered, &self.waker, &client.socket(), member);
        outcome
    }

    fn advance(&mut self, member: &mut Member<'_>, client: &mut Client) -> Result<(), Closed> {
        loop {
            self.write(member, client)?;
            if let Some(request) = self.flow.admit_held(member) {
                self.pass_on(request, member, client);
            } else if !self.pass_ping(member, client)
                && !self.decode(member, client)
                && !self.read(member, client)?
            {
                return Ok(());
            }
        }
    }

    fn write(&mut self, member: &mut Member<'_>, client: &mut Client) -> Result<(), Closed> {
        let socket = client.socket();
        self.awaits_room = false;
        let written = self.flow.write(&socket, member, |bytes| {
            let length = socket.accept(bytes.len());
            self.awaits_room = length == 0;
            Ok::<_, Closed>(if length == 0 {
                Poll::Pending
            } else {
                Poll::Ready(length)
            })
        })?;
        client.receive(written);
        member.work += written;
        client.is_connected.then_some(()).ok_or(Closed)
    }

    /// Returns whether a ping has overtaken a read that waits.
    fn pass_ping(&mut self, member: &mut Member<'_>, client: &mut Client) -> bool {
        let has_ping = self.flow.may_ping_overtake() && client.take_ping(self.buffered);
        if has_ping {
            self.buffered -= HEADER;
            self.flow.count_request(0);
            self.submit(EARLY_PING, Request::Ping.into(), member, client);
        }
        has_ping
    }

    /// Passes on the complete requests that the connection wants. Returns whether there was one.
    fn decode(&mut self, member: &mut Member<'_>, client: &mut Client) -> bool {
        let before = self.buffered;
        while self.flow.wants_request()
            && let Some(request) = client.take_request(self.buffered)
        {
            let (tag, length) = (self.last.0 + 1, length_of(&request));
            (self.last, self.buffered) = ((tag, length), self.buffered - length);
            member.work += length;
            if matches!(&request, Request::Read(read) if !read.path.starts_with('/')) {
                self.refuse(tag, member);
                continue;
            }
            let request = request.into();
            let incoming = Incoming {
                tag,
                request,
                length,
            };
            if let Some(request) = self.flow.admit(incoming, member) {
                self.pass_on(request, member, client);
            }
        }
        self.buffered < before
    }

    /// Returns whether anything has arrived.
    fn read(&mut self, member: &Member<'_>, client: &mut Client) -> Result<bool, Closed> {
        let announced = client
            .next_length()
            .filter(|_| self.buffered > 0)
            .unwrap_or(0);
        let input = Buffered {
            bytes: self.buffered,
            announced,
            needed: announced,
            missing: announced.saturating_sub(self.buffered),
        };
        let size = self.flow.read_size(input, member)?;
        let length = client.upload(size);
        self.awaits_input = size > 0;
        if length > 0 {
            self.buffered += length;
            self.flow.received(length, self.buffered, member);
        }
        Ok(length > 0)
    }

    /// A connection refuses an invalid path itself, and the node only keeps that reply in order.
    fn refuse(&mut self, tag: u64, member: &mut Member<'_>) {
        self.flow.count_request(0);
        self.asked_at.push_back(None);
        member.inputs.push(NodeInput::ReadyReply {
            conn: self.id,
            tag,
            reply: Bytes::new(),
            close: None,
        });
    }

    fn pass_on(&mut self, admitted: Admitted, member: &mut Member<'_>, client: &mut Client) {
        let Incoming { tag, request, .. } = admitted.incoming;
        self.submit(tag, request, member, client);
    }

    /// Has the node answer a request at once if it can, and else in its next step.
    fn submit(
        &mut self,
        tag: u64,
        request: NodeRequest,
        member: &mut Member<'_>,
        client: &mut Client,
    ) {
        let (conn, now) = (self.id, member.now);
        let NodeRequest::Standard(request) = request else {
            unreachable!("these clients send only standard requests");
        };
        self.asked_at.push_back(request.ops().map(|_| now));
        if self.flow.unanswered() == 1
            && let ReadNow::Now(reply) = member.node.read_at(now, conn, &request)
        {
            member.work += sizes_of(&reply).1;
            member.touched.push(conn);
            self.answer(tag, &reply, now, client, member.connections);
        } else {
            member.inputs.push(NodeInput::client(conn, tag, request));
        }
    }

    /// Encodes the outputs that are ready.
    pub(super) fn deliver(&mut self, now: Time, client: &mut Client, all: &Connections) {
        while let Some((_, output)) = self.outputs.pop_front_if(|(due, _)| *due <= now) {
            match output {
                NodeOutput::Reply { tag, reply, .. } => self.answer(tag, &reply, now, client, all),
                NodeOutput::ReadyReply { tag, .. } => {
                    let (zxid, result) = (Default::default(), Ok(Response::Pong));
                    self.answer(tag, &Reply { zxid, result }, now, client, all);
                }
                NodeOutput::Notify { event, .. } => {
                    client.events += 1;
                    self.append(scaled(HEADER as u64) + event.path.len());
                    self.flow.add_output();
                }
                NodeOutput::Hangup { reason, .. } => {
                    client.cut_off(Some(reason.into()));
                    self.flow.wake();
                }
                _ => {}
            }
        }
    }

    fn answer(
        &mut self,
        tag: u64,
        reply: &Reply,
        now: Time,
        client: &mut Client,
        all: &Connections,
    ) {
        if let Ok(Response::Connected { timeout_ms, .. }) = reply.result {
            self.flow.open_session(timeout_ms);
        }
        if let Some(Some(since)) = self.asked_at.pop_front()
            && reply.result.is_ok()
        {
            all.record_write(Duration::from_micros(now.since(since).0));
        }
        client.answered((tag != EARLY_PING).then_some(tag), &reply.result);
        let length = HEADER + sizes_of(reply).0;
        self.append(length);
        self.flow.add_reply(length);
    }

    fn append(&mut self, length: usize) {
        let output = self.flow.output();
        output.resize(output.len() + length, 0);
    }
}

/// The bytes of a reply beside its header, and the work of building it.
pub(super) fn sizes_of(reply: &Reply) -> (usize, usize) {
    match &reply.result {
        Ok(Response::Data { data, .. }) => {
            let length = data.as_ref().map_or(0, Bytes::len);
            (length, length)
        }
        Ok(Response::Children { names, .. }) => {
            let length = names.iter().map(|name| 4 + name.len()).sum();
            (length, length.max(NAME_BYTES * names.len()))
        }
        _ => (0, 0),
    }
}
