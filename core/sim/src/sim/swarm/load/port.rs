//! The client connections of one member. They drive the windows, turns and buffers of `flow` as the
//! server's do.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;

use bytes::Bytes;
use otterkeeper_node::flow::{
    AccountId, Accounts, Action, Input, LengthCheck, Liveness, LongRequests, Output, Paused,
    Pipelines, check_length,
};

use super::client::{Client, TIMEOUT};
use super::{TICK, WORK_PER_TICK};
use crate::base::id::ConnId;
use crate::base::time::{Span, Time};
use crate::flow::{self, Limits, NAME_BYTES, Room, SendBuffer, Turn, Turns, Window, WriteLine};
use crate::node::{Node, NodeInput, NodeOutput, View};
use crate::request::{Identity, Op, Request, Response};

/// The bytes of a request, reply or event beside its paths and data.
const HEADER: usize = 32;

pub(super) struct Port {
    limits: Limits,
    /// A connection's ID is the index of its client.
    conns: BTreeMap<ConnId, Conn>,
    turns: Turns<ConnId, ConnId>,
    accounts: Accounts,
    /// The bytes that the link to all clients carries in one tick.
    pub(super) bandwidth: usize,
    line: WriteLine,
    pipelines: Rc<Pipelines>,
    long_requests: LongRequests,
    /// The inputs of the next step, the bytes of the writes among them, and the connections that
    /// were active.
    inputs: Vec<NodeInput>,
    write_bytes: u64,
    touched: Vec<ConnId>,
    /// When the thread for long replies has finished those that it has.
    built_at: Time,
    /// When paused connections are checked next.
    check_at: Time,
}

struct Conn {
    window: Window,
    buffer: SendBuffer,
    turn: Turn,
    waits_for_turn: bool,
    /// The bytes that have arrived of the next request.
    received: usize,
    liveness: Liveness,
    /// For each request without a reply: when it was passed on, if it is a write.
    asked_at: VecDeque<Option<Time>>,
    /// Outputs that are not in the buffer yet, each with the time from which it can be.
    outputs: VecDeque<(Time, NodeOutput)>,
}

impl Port {
    pub(super) fn new(limits: Limits) -> Self {
        Self {
            limits,
            conns: BTreeMap::new(),
            turns: limits.turns(),
            accounts: Accounts::new(&limits),
            bandwidth: usize::MAX,
            line: WriteLine::new(limits),
            pipelines: Rc::default(),
            long_requests: LongRequests::default(),
            inputs: Vec::new(),
            write_bytes: 0,
            touched: Vec::new(),
            built_at: Time(0),
            check_at: Time(0),
        }
    }

    pub(super) fn open(&mut self, conn: ConnId) {
        let opened = Conn {
            window: Window::new(self.limits, &self.pipelines),
            buffer: SendBuffer::default(),
            turn: Turn::Outside,
            waits_for_turn: false,
            received: 0,
            liveness: Liveness::default(),
            asked_at: VecDeque::new(),
            outputs: VecDeque::new(),
        };
        self.conns.insert(conn, opened);
        let address = String::new();
        self.inputs.push(NodeInput::ClientOpened { conn, address });
    }

    /// The client has proved an identity, as with a TLS certificate.
    pub(super) fn identify(&mut self, conn: ConnId, identity: Identity) {
        self.inputs
            .push(NodeInput::ClientIdentified { conn, identity });
    }

    pub(super) fn unsent(&self) -> usize {
        self.conns
            .values()
            .map(|conn| conn.buffer.unsent().len())
            .sum()
    }

    pub(super) fn unfinished(&self) -> usize {
        self.conns.values().map(|conn| conn.received).sum()
    }

    /// Divides one tick of the link evenly among the clients that have something to read.
    pub(super) fn share_link(&self, now: Time, clients: &mut [Client]) {
        if self.bandwidth == usize::MAX {
            return;
        }
        let places = self.conns.keys().map(|id| id.0 as usize);
        let mut readers: Vec<usize> = places.filter(|place| clients[*place].wants() > 0).collect();
        // The last readers get the bandwidth that the others leave unused, so rotate the order.
        let first = (now.0 / TICK.0) as usize % readers.len().max(1);
        readers.rotate_left(first);
        let mut left = self.bandwidth;
        for (served, place) in readers.iter().enumerate() {
            let client = &mut clients[*place];
            let bytes = client.wants().min(left / (readers.len() - served));
            client.link_share = Some(bytes);
            left -= bytes;
        }
    }

    pub(super) fn largest_buffer(&self) -> usize {
        let buffers = self.conns.values().map(|conn| conn.buffer.bytes.len());
        buffers.max().unwrap_or(0)
    }

    /// Does what the connections do between two steps. Returns the inputs of the next one, and the
    /// bytes handled.
    pub(super) fn serve(
        &mut self,
        now: Time,
        view: View<'_>,
        clients: &mut [Client],
    ) -> (Vec<NodeInput>, usize) {
        let mut first = Vec::new();
        self.enforce(now, view, clients);
        self.turns.renew(|conn| first.push(conn));
        for id in &first {
            self.conns
                .entry(*id)
                .and_modify(|conn| conn.waits_for_turn = false);
        }
        let mut room = self.room(view);
        while let Some(id) = self.line.call(&mut room, now) {
            self.conns
                .entry(id)
                .and_modify(|conn| conn.turn = Turn::Called);
        }
        let mut work = 0;
        for id in first
            .into_iter()
            .chain(self.conns.keys().copied().collect::<Vec<_>>())
        {
            let client = &mut clients[id.0 as usize];
            work += self.write(id, now, view, client) + self.read(id, now, view, client);
            self.report(id, now, view, client);
        }
        if self.check_at <= now {
            self.check_at = now + Liveness::interval(TIMEOUT);
            self.check_paused(clients);
        }
        if !self.touched.is_empty() {
            let conns = mem::take(&mut self.touched);
            self.inputs.push(NodeInput::Touched { conns });
        }
        self.write_bytes = 0;
        (mem::take(&mut self.inputs), work)
    }

    fn enforce(&mut self, now: Time, view: View<'_>, clients: &mut [Client]) {
        let held = view.held_events().iter();
        let held = held.filter(|(id, _)| self.conns.contains_key(id));
        self.accounts.count_held(now, || {
            held.map(|(id, bytes)| (AccountId(id.0), *bytes)).collect()
        });
        // Every connection is served in each round, so none needs waking.
        self.accounts.enforce(now, |id, action| {
            let (conn, client) = (ConnId(id.0), &mut clients[id.0 as usize]);
            if matches!(action, Action::Evict(_)) && client.is_connected {
                client.cut_off(None);
                self.inputs.push(NodeInput::ClientGone { conn });
            }
        });
    }

    /// Tells the account what a connection holds.
    fn report(&mut self, id: ConnId, now: Time, view: View<'_>, client: &mut Client) {
        let Some(conn) = self.conns.get_mut(&id) else {
            return;
        };
        let is_leased = view.session_lease(id).is_none_or(|until| now < until);
        let output = Output {
            taken: mem::take(&mut client.taken),
            awaits_server: !is_leased && client.room() > 0,
            ..conn.window.output(conn.buffer.unsent().len())
        };
        self.accounts.report_output(AccountId(id.0), output, now);
    }

    /// A connection is paused if it has left requests in its socket.
    fn check_paused(&mut self, clients: &[Client]) {
        for (id, conn) in &mut self.conns {
            let lengths = clients[id.0 as usize].requests.iter().map(write_bytes);
            let paused = Paused {
                is_closed: false,
                has_backlog: conn.buffer.is_backlog(),
                unread: lengths.map(|length| length.unwrap_or(HEADER)).sum(),
            };
            if paused.unread > 0 && conn.liveness.check(paused, &self.limits) {
                self.touched.push(*id);
            }
        }
    }

    fn room(&self, view: View<'_>) -> Room {
        Room {
            used: view.pending_bytes() + self.write_bytes,
            limit: view.settings().pending_bytes,
        }
    }

    /// Passes on the requests of a connection until one must wait. Returns their bytes.
    fn read(&mut self, id: ConnId, now: Time, view: View<'_>, client: &mut Client) -> usize {
        let mut work = 0;
        while let Some(request) = client.requests.front() {
            let room = self.room(view);
            let Some(conn) = self.conns.get_mut(&id) else {
                break;
            };
            let is_connecting = !client.has_session() && 0 < conn.window.asked();
            if is_connecting
                || conn.waits_for_turn
                || !conn.window.admits(conn.buffer.unsent().len())
            {
                break;
            }
            let reply_bytes = flow::reply_bytes(request, view.machine().tree(), &self.limits);
            let written = write_bytes(request);
            let length = written.unwrap_or(HEADER);
            if self.long_requests.warns(length, &self.limits, || now) {
                // The node sends its warning in a step before the one that has the request.
                self.inputs.push(NodeInput::LongRequest);
                break;
            }
            match check_length(length, &conn.window, || view.is_admitted(id)) {
                LengthCheck::Allowed => {}
                LengthCheck::Undecided => break,
                LengthCheck::TooLong(_) => {
                    client.cut_off(None);
                    self.inputs.push(NodeInput::ClientGone { conn: id });
                    break;
                }
            }
            let account = AccountId(id.0);
            if self.accounts.is_read_waiting(account) {
                // Its pings go first.
                let ping = client
                    .requests
                    .iter()
                    .position(|request| *request == Request::Ping);
                let Some(ping) = ping.and_then(|at| client.requests.remove(at)) else {
                    break;
                };
                conn.window.ask(HEADER, None);
                conn.asked_at.push_back(None);
                self.inputs.push(input_of(id, conn.window.asked(), ping));
                break;
            }
            if length > self.limits.large {
                let may_receive =
                    conn.received < length && self.accounts.may_receive(account, length, || now);
                let before = conn.received;
                if may_receive {
                    conn.received += client.upload(before, length);
                }
                let input = Input {
                    bytes: conn.received,
                    has_progressed: conn.received > before,
                    awaits_client: may_receive && conn.received < length,
                };
                self.accounts.report_input(account, input, now);
                if conn.received < length {
                    break;
                }
            }
            let weight = length.max(reply_bytes.unwrap_or(0));
            if conn.turn == Turn::Outside && weight >= self.limits.large {
                conn.waits_for_turn = !self.turns.take(weight, id, || id);
            }
            let unsent = conn.buffer.unsent().len();
            let mut may_read = |bytes| {
                self.accounts
                    .may_read(account, &conn.window, unsent, bytes, || now)
            };
            let asker = (id, &mut conn.turn);
            if conn.waits_for_turn
                || reply_bytes.is_some_and(|bytes| !may_read(bytes))
                || written.is_some() && !self.line.takes(asker, length as u64, room, || now)
            {
                break;
            }
            if reply_bytes.is_some() {
                self.accounts.stop_waiting(account);
            }
            if mem::take(&mut conn.received) > 0 {
                self.accounts.finish_request(account);
            }
            conn.window.ask(length, reply_bytes);
            conn.asked_at.push_back(written.map(|_| now));
            self.write_bytes += written.unwrap_or(0) as u64;
            work += length;
            let tag = conn.window.asked();
            let input = |request| input_of(id, tag, request);
            self.inputs.extend(client.requests.pop_front().map(input));
        }
        work
    }

    /// Encodes the outputs of a connection that are ready, and writes what its socket takes.
    /// Returns the bytes written.
    fn write(&mut self, id: ConnId, now: Time, view: View<'_>, client: &mut Client) -> usize {
        let Some(conn) = self.conns.get_mut(&id) else {
            return 0;
        };
        conn.encode(now, client, &self.pipelines);
        let unsent = conn.buffer.unsent().len();
        let is_leased = view.session_lease(id).is_none_or(|until| now < until);
        let length = unsent.min(client.room());
        let written = if is_leased || !conn.buffer.is_backlog() {
            if 0 < length && conn.buffer.took(length, &self.limits) {
                self.touched.push(id);
            }
            length
        } else {
            self.touched
                .extend((0 < length && conn.buffer.took(0, &self.limits)).then_some(id));
            0
        };
        client.receive(written);
        if written == unsent {
            conn.buffer.clear();
            conn.window.drained();
        } else {
            conn.buffer.block(&self.limits);
        }
        conn.window.took(written);
        if client.is_connected && conn.window.is_overrun(unsent - written) {
            client.cut_off(None);
            self.inputs.push(NodeInput::ClientGone { conn: id });
        }
        if !client.is_connected {
            self.conns.remove(&id);
            self.accounts.forget(AccountId(id.0));
        }
        written
    }

    /// Takes an output of the node. Returns the work that it has cost the node's thread.
    pub(super) fn take(
        &mut self,
        now: Time,
        output: NodeOutput,
        node: &mut Node,
        clients: &mut [Client],
    ) -> usize {
        let (id, due, output, work) = match output {
            NodeOutput::DeferredReply { conn, tag } => {
                let Some(deferred) = node.take_deferred(conn) else {
                    return 0;
                };
                let is_long = deferred.is_long();
                let (reply, cause) = deferred.reply_with_cause();
                let work = reply
                    .result
                    .as_ref()
                    .map_or(0, |response| sizes_of(response).1);
                let output = NodeOutput::Reply {
                    conn,
                    tag,
                    reply,
                    cause,
                };
                if is_long {
                    self.built_at =
                        self.built_at.max(now) + Span(TICK.0 * work as u64 / WORK_PER_TICK as u64);
                    (conn, self.built_at, output, 0)
                } else {
                    (conn, now, output, work)
                }
            }
            NodeOutput::Reply {
                conn, ref reply, ..
            } => {
                let work = reply
                    .result
                    .as_ref()
                    .map_or(0, |response| sizes_of(response).1);
                (conn, now, output, work)
            }
            NodeOutput::ReadyReply { conn, .. }
            | NodeOutput::Notify { conn, .. }
            | NodeOutput::Hangup { conn, .. } => (conn, now, output, 0),
            _ => return 0,
        };
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.outputs.push_back((due, output));
            conn.encode(now, &mut clients[id.0 as usize], &self.pipelines);
        }
        work
    }
}

impl Conn {
    fn encode(&mut self, now: Time, client: &mut Client, pipelines: &Pipelines) {
        while let Some((_, output)) = self.outputs.pop_front_if(|(due, _)| *due <= now) {
            let length = match output {
                NodeOutput::Reply { tag, reply, .. } => {
                    let length = HEADER
                        + reply
                            .result
                            .as_ref()
                            .map_or(0, |response| sizes_of(response).0);
                    self.window.answer(length);
                    if let Some(Some(since)) = self.asked_at.pop_front()
                        && reply.result.is_ok()
                    {
                        pipelines.record_write(Duration::from_micros(now.since(since).0));
                    }
                    client.answered(tag, &reply.result);
                    length
                }
                NodeOutput::ReadyReply { tag, .. } => {
                    self.window.answer(HEADER);
                    self.asked_at.pop_front();
                    client.answered(tag, &Ok(Response::Pong));
                    HEADER
                }
                NodeOutput::Notify { event, .. } => {
                    client.events += 1;
                    HEADER + event.path.len()
                }
                NodeOutput::Hangup { reason, .. } => return client.cut_off(Some(reason.into())),
                _ => 0,
            };
            self.buffer
                .bytes
                .resize(self.buffer.bytes.len() + length, 0);
        }
    }
}

/// A connection refuses an invalid path itself, and the node only keeps that reply in order.
fn input_of(conn: ConnId, tag: u64, request: Request) -> NodeInput {
    match request {
        Request::Read(read) if !read.path.starts_with('/') => NodeInput::ReadyReply {
            conn,
            tag,
            reply: Bytes::new(),
            close: None,
        },
        request => NodeInput::client(conn, tag, request),
    }
}

/// The length of a request; `None` unless it is a write.
fn write_bytes(request: &Request) -> Option<usize> {
    let length = |op: &Op| HEADER + op.path().len() + op.data_len();
    Some(request.ops()?.iter().map(length).sum())
}

/// The bytes of a response, and the work of building it.
fn sizes_of(response: &Response) -> (usize, usize) {
    match response {
        Response::Data { data, .. } => {
            let length = data.as_ref().map_or(0, Bytes::len);
            (length, length)
        }
        Response::Children { names, .. } => {
            let length = names.iter().map(|name| 4 + name.len()).sum();
            (length, length.max(NAME_BYTES * names.len()))
        }
        _ => (0, 0),
    }
}
