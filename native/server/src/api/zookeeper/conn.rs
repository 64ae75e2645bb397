//! One TCP connection of a ZooKeeper client: it splits the input into frames, passes all of them to
//! the node, and writes all available replies with one call. An idle connection holds no buffers.
//! The core's [`flow::Connection`] decides when it reads, passes on and writes.

mod login;
mod outbox;
mod pings;
mod writing;

use core::cell::RefCell;
use core::future::{Future, poll_fn};
use core::ops::ControlFlow;
use core::pin::{Pin, pin};
use core::task::{Context, Poll};
use core::time::Duration;
use std::collections::VecDeque;
use std::io;
use std::os::fd::AsRawFd;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use otterkeeper_node::base::id::{ConnId, Index};
use otterkeeper_node::base::time::Time;
use otterkeeper_node::flow::{self, Buffered, Incoming, Policy};
use otterkeeper_node::node::{CloseReason, NodeInput};
use otterkeeper_node::request::{Error, Identity, NodeRequest, Request};
use tokio::io::AsyncReadExt;
use tokio::time::Sleep;

pub(super) use self::outbox::Outbox;
pub(super) use self::writing::linger;

use self::login::Sasl;
use self::outbox::{Phase, Sink};
use super::decode::{self, op};
use super::encode::{self, Tag};
use super::{Server, four_letter_words};
use crate::api::memory::{ClientProtocol, OpenConnection};
use crate::api::parts;
use crate::api::transfer::{self, Broken, Timer};
use crate::net::accept::turned_away;
use crate::net::socket::Socket;
use crate::net::stream::Stream;
use crate::net::unidentified::Ticket;
use crate::os::open_files::{Purpose, has_room};
use crate::security::Security;
use crate::security::login::schemes::WrongEnsemble;
use crate::telemetry::incidents::{Incident, client_is_ahead, note};
use crate::telemetry::zookeeper_metrics::{BYTES_RECEIVED, DROPPED, RESUMED};

/// A connection to a server without a cluster is closed after this time.
pub(super) const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);
/// The maximum bytes of one read. One buffer of this size serves all connections.
const READ_BYTES: usize = 64 << 10;
/// Pings have a fixed xid, so clients accept a pong before the replies to earlier requests.
const POLICY: Policy = Policy {
    is_alive_by_reading: true,
    accepts_early_pongs: true,
    is_json: false,
};

/// The buffer that a server's connections read into, one at a time.
pub(super) type Scratch = RefCell<BytesMut>;

/// Why a connection ends.
enum End {
    /// The server closes the connection, and everything is written.
    Done,
    /// The client closed the connection, or the socket failed.
    Gone,
    /// The server closes the connection, and drops what the client has not read.
    Late,
    /// The client broke the protocol or a limit, as the message describes.
    CutOff(Incident, String),
}

impl From<Broken> for End {
    fn from(broken: Broken) -> Self {
        match broken {
            Broken::Gone => Self::Gone,
            Broken::Evicted(incident, why) => Self::CutOff(incident, why),
        }
    }
}

impl From<io::Error> for End {
    fn from(_: io::Error) -> Self {
        Self::Gone
    }
}

impl From<crate::net::jute::Malformed> for End {
    fn from(_: crate::net::jute::Malformed) -> Self {
        Self::CutOff(Incident::Malformed, "a packet had no header".into())
    }
}

/// The client gets no error, so that it tries its next server.
impl From<WrongEnsemble> for End {
    fn from(WrongEnsemble(name): WrongEnsemble) -> Self {
        let why = format!("it expects the ensemble {name:?}, which does not match --ensemble-name");
        Self::CutOff(Incident::WrongEnsemble, why)
    }
}

/// Serves one connection to its end. Its client has these identities already.
pub(super) async fn run(
    server: Rc<Server>,
    security: Arc<Security>,
    (stream, ticket): (Stream, Ticket),
    address: String,
    ids: Vec<Identity>,
) {
    let _served = server.node.serving();
    let _counted = OpenConnection::new(ClientProtocol::ZooKeeper, stream.is_encrypted());
    let waker = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
    let flow = flow::Connection::new(&server.node.flow(), POLICY, &waker);
    let login = server.node.limits().login;
    let out = Rc::new(RefCell::new(Outbox::new(flow)));
    Socket(stream.as_raw_fd()).buffer_little(0);
    let mut conn = Connection {
        server,
        security,
        stream,
        address,
        ids,
        ticket,
        rest: BytesMut::new(),
        out,
        stage: Stage::Fresh,
        sasl: Sasl::NEW,
        limit: Some(Box::pin(tokio::time::sleep(login))),
        pong_timer: None,
        marks: VecDeque::new(),
        seen: Index(0),
        timer: Timer::default(),
    };
    let end = conn.serve().await;
    if let Stage::Open(id) = conn.stage {
        conn.server.forget(id);
    }
    let address = &conn.address;
    if conn.out.borrow().closed == Some(CloseReason::Behind) {
        let applied = conn.server.node.with_view(|view| view.applied());
        client_is_ahead(address, conn.seen, applied);
    }
    match end {
        End::Done => conn.end_in_order().await,
        End::Gone => DROPPED.add(1),
        End::Late => conn.socket().reset_on_close(),
        End::CutOff(Incident::TooManyFiles, _) => turned_away(address),
        End::CutOff(incident, why) => {
            if matches!(incident, Incident::SlowReader | Incident::StalledRequest) {
                conn.socket().reset_on_close();
            }
            note(incident, || {
                format!("closed the connection from {address}: {why}")
            });
        }
    }
}

struct Connection {
    server: Rc<Server>,
    security: Arc<Security>,
    stream: Stream,
    address: String,
    /// The identities of the client that are known before it sends anything.
    ids: Vec<Identity>,
    /// Released with the first packet or word.
    ticket: Ticket,
    /// Bytes that were read and not yet passed on: part of a frame, or frames that must wait.
    rest: BytesMut,
    out: Rc<RefCell<Outbox>>,
    stage: Stage,
    sasl: Sasl,
    /// Ends a handshake that takes too long, and a closing connection whose client reads no more
    /// bytes.
    limit: Option<Pin<Box<Sleep>>>,
    /// When to send an unsolicited ping reply to a client whose read is waiting.
    pong_timer: Option<Pin<Box<Sleep>>>,
    /// For each read that brought packets: the count of replies that answers all of them, and the
    /// time of the read.
    marks: VecDeque<(u64, Instant)>,
    /// The highest zxid that the client had seen when it connected.
    seen: Index,
    timer: Timer,
}

/// How many pipelined requests are looked at in advance.
const PREFETCH_FRAMES: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Neither a four-letter word nor a first packet has arrived.
    Fresh,
    /// The client has sent this four-letter word.
    Word(&'static str),
    /// The node knows the connection by this id.
    Open(ConnId),
    /// The node has forgotten the connection, which is closed once the out-buffer is empty.
    Ending,
}

impl Connection {
    async fn serve(&mut self) -> End {
        // The reply to a word may be built on another thread, so it is awaited outside `poll`.
        let first = poll_fn(|cx| match (self.poll(cx), self.stage) {
            (_, Stage::Word(word)) => Poll::Ready(ControlFlow::Continue(word)),
            (end, _) => end.map(ControlFlow::Break),
        });
        match first.await {
            // Boxed, or every idle connection would reserve room for a word's facts.
            ControlFlow::Continue(word) => Box::pin(self.say(word)).await,
            ControlFlow::Break(end) => end,
        }
    }

    /// Does everything that can be done without waiting.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<End> {
        self.out.borrow_mut().flow.begin();
        if let Err(end) = self.advance(cx) {
            return Poll::Ready(end);
        }
        let (node, flow) = (&self.server.node, &mut self.out.borrow_mut().flow);
        if let Some(time) = flow.sleep(self.rest.len(), cx.waker(), &self.socket(), node) {
            self.timer.wake_at(time, node, cx);
        }
        Poll::Pending
    }

    fn advance(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        loop {
            self.write(cx)?;
            self.watch_limit(cx)?;
            if self.pass_held()
                || self.poll_login(cx)
                || self.pass_ping(cx)
                || self.decode_rest()?
            {
                continue;
            }
            let size = self.read_size()?;
            if size == 0 || self.read(cx, size)?.is_pending() {
                return Ok(());
            }
        }
    }

    /// Passes on the request that has waited, if it may go now. Returns whether it has gone.
    fn pass_held(&self) -> bool {
        let Stage::Open(id) = self.stage else {
            return false;
        };
        let node = &self.server.node;
        let admitted = self.out.borrow_mut().flow.admit_held(node);
        admitted.map(|request| node.pass_on(id, request)).is_some()
    }

    /// Whether the protocol is in a state in which the client may send a packet.
    fn expects_packet(&self, out: &Outbox) -> bool {
        match self.stage {
            Stage::Fresh => true,
            Stage::Open(_) => out.phase == Phase::Open && !self.sasl.is_checking(),
            Stage::Word(_) | Stage::Ending => false,
        }
    }

    fn wants_packet(&self) -> bool {
        let out = self.out.borrow();
        out.flow.wants_request() && self.expects_packet(&out)
    }

    /// The frame that has begun to arrive.
    fn buffered(&self) -> Buffered {
        let length = self
            .rest
            .first_chunk()
            .map(|bytes| u32::from_be_bytes(*bytes) as usize);
        Buffered {
            bytes: self.rest.len(),
            announced: length.unwrap_or(0),
            needed: length.unwrap_or(0),
            missing: length.map_or(0, |length| (4 + length).saturating_sub(self.rest.len())),
        }
    }

    fn read_size(&self) -> Result<usize, End> {
        let mut out = self.out.borrow_mut();
        if !self.expects_packet(&out) {
            return Ok(0);
        }
        let size = out.flow.read_size(self.buffered(), &self.server.node);
        size.map_err(|long| End::CutOff(Incident::LongRequest, transfer::describe_too_long(long)))
    }

    /// Reads up to `size` bytes, and passes on the complete frames that this brings.
    fn read(&mut self, cx: &mut Context<'_>, size: usize) -> Result<Poll<()>, End> {
        if self.rest.is_empty() {
            let server = Rc::clone(&self.server);
            let mut scratch = server.scratch.borrow_mut();
            scratch.clear();
            if scratch.capacity() < READ_BYTES / 4 {
                scratch.reserve(READ_BYTES);
            }
            let read = self.fill(cx, &mut scratch, size)?;
            if read.is_ready() {
                self.borrow_buffer();
                self.decode_frames(&mut scratch)?;
                self.rest = BytesMut::from(scratch.as_ref());
            }
            return Ok(read);
        }
        // Part of a frame is here already. Memory grows with the bytes that have arrived, never
        // with the length that the frame claims.
        let mut rest = core::mem::take(&mut self.rest);
        let before = rest.len();
        rest.reserve(before.clamp(4 << 10, READ_BYTES));
        let read = self.fill(cx, &mut rest, size);
        if matches!(read, Ok(Poll::Ready(()))) {
            self.decode_frames(&mut rest)?;
        }
        // The bytes after a long frame must not keep its buffer alive.
        let has_left_long_frame = before >= READ_BYTES && rest.len() < before;
        if has_left_long_frame {
            self.rest = BytesMut::from(rest.as_ref());
        } else if !rest.is_empty() {
            self.rest = rest;
        }
        read
    }

    fn fill(
        &mut self,
        cx: &mut Context<'_>,
        buffer: &mut BytesMut,
        most: usize,
    ) -> Result<Poll<()>, End> {
        let mut room = buffer.limit(most);
        let read = pin!(self.stream.read_buf(&mut room)).poll(cx);
        match read? {
            Poll::Ready(0) => Err(End::Gone),
            Poll::Ready(len) => {
                let node = &self.server.node;
                self.out.borrow_mut().flow.received(len, buffer.len(), node);
                BYTES_RECEIVED.add(len as u64);
                if let Stage::Open(id) = self.stage {
                    node.count_bytes(id, len);
                }
                Ok(Poll::Ready(()))
            }
            Poll::Pending => Ok(Poll::Pending),
        }
    }

    /// Passes on the frames that have waited. Returns whether there was one.
    fn decode_rest(&mut self) -> Result<bool, End> {
        if self.rest.is_empty() || !self.wants_packet() {
            return Ok(false);
        }
        let mut rest = core::mem::take(&mut self.rest);
        let decoded = self.decode_frames(&mut rest);
        self.rest = rest;
        decoded
    }

    /// Passes on the complete frames at the front of `buffer`, as long as the connection wants
    /// them. Returns whether there was one.
    fn decode_frames(&mut self, buffer: &mut BytesMut) -> Result<bool, End> {
        let (before, now) = (buffer.len(), self.server.node.now());
        let mut prefetched = 0_usize;
        while self.wants_packet() {
            if prefetched == 0 {
                prefetched = self.prefetch(buffer);
            }
            prefetched -= 1;
            let Some(length) = buffer.first_chunk::<4>().copied() else {
                break;
            };
            if self.stage == Stage::Fresh
                && let Some(word) = four_letter_words::recognise(length)
            {
                (self.stage, self.ticket) = (Stage::Word(word), Ticket::default());
                return Ok(true);
            }
            let length = self.checked(i32::from_be_bytes(length))?;
            let Some(frame) = buffer.get(4..4 + length) else {
                break;
            };
            if self.answer_get_data(frame, now) {
                buffer.advance(4 + length);
                continue;
            }
            buffer.advance(4);
            let frame = buffer.split_to(length).freeze();
            match self.stage {
                Stage::Open(id) => self.submit(id, &frame)?,
                _ => self.open(&frame)?,
            }
        }
        let has_decoded = buffer.len() < before;
        if has_decoded {
            let flow = &self.out.borrow().flow;
            let is_waiting = flow.is_holding() || self.sasl.is_checking();
            let received = flow.asked() + u64::from(is_waiting);
            self.marks.push_back((received, Instant::now()));
        }
        Ok(has_decoded)
    }

    /// Answers a plain `getData` without decoding it into a request. Returns whether it could.
    // See docs/architecture.md#the-path-of-a-read.
    fn answer_get_data(&self, frame: &[u8], now: Time) -> bool {
        let (Stage::Open(id), Some((xid, path))) = (self.stage, decode::get_data(frame)) else {
            return false;
        };
        let node = &self.server.node;
        node.read_data(now, id, path, |reply| {
            let data = reply.result.as_ref().ok().and_then(|(data, _)| *data);
            let mut out = self.out.borrow_mut();
            let may_answer = out.flow.may_answer(data.map_or(0, <[u8]>::len), node);
            if may_answer {
                out.answer_data(xid, &reply);
            }
            may_answer
        })
    }

    /// Looks up the znodes of pipelined reads together. Returns how many frames that covers.
    fn prefetch(&self, mut buffer: &[u8]) -> usize {
        self.server.node.with_view(|view| {
            let (tree, mut count) = (view.machine().tree(), 0);
            if !tree.is_cold() {
                return usize::MAX;
            }
            let frames = core::iter::from_fn(|| {
                count += 1;
                let (length, rest) = buffer.split_first_chunk()?;
                let frame;
                (frame, buffer) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
                Some(frame)
            });
            let reads = frames.take(PREFETCH_FRAMES).filter_map(decode::get_data);
            tree.prefetch(reads.map(|(_, path)| path), false);
            count
        })
    }

    /// The length of a packet, unless it is beyond the limit.
    fn checked(&self, length: i32) -> Result<usize, End> {
        let limit = self.server.request_bytes;
        match usize::try_from(length) {
            // Flow control has a lower limit for the first packet.
            Ok(length) if self.stage == Stage::Fresh => Ok(length),
            Ok(length) if length <= self.out.borrow().dialect.packet_limit(limit) => Ok(length),
            Ok(length) => {
                let why =
                    format!("it sent a request of {length} bytes, but --request-bytes is {limit}");
                Err(End::CutOff(Incident::LongRequest, why))
            }
            Err(_) => {
                let why = format!("a packet has an invalid length of {length}");
                Err(End::CutOff(Incident::Malformed, why))
            }
        }
    }

    /// Answers a four-letter word, and writes the reply.
    async fn say(&mut self, word: &'static str) -> End {
        let text = match four_letter_words::refusal(word, &self.security, &self.ids) {
            Some(refusal) => refusal,
            None => self.server.answer(word, &self.address).await,
        };
        {
            let mut out = self.out.borrow_mut();
            // Like any single reply, it may be longer than `unsent-bytes`.
            out.flow.add_reply(text.len());
            *out.flow.output() = text.into_bytes();
            out.phase = Phase::Closing;
        }
        poll_fn(|cx| self.poll(cx)).await
    }

    /// Opens the connection at the node with its first packet.
    fn open(&mut self, frame: &Bytes) -> Result<(), End> {
        self.out.borrow_mut().flow.count_request(frame.len());
        let hello = decode::hello(frame)?;
        if !has_room(&self.stream, Purpose::Session) {
            return Err(End::CutOff(Incident::TooManyFiles, String::new()));
        }
        RESUMED.add((hello.connect.session.0 != 0).into());
        self.seen = hello.connect.last_zxid;
        self.out.borrow_mut().hides_zxids = self
            .server
            .node
            .with_view(|view| view.machine().is_mirror() || !view.machine().initialised());
        if self.server.node.is_crowded(&self.address) {
            let why = "its address has reached the --connections-per-address limit";
            return Err(End::CutOff(Incident::CrowdedAddress, why.into()));
        }
        let sink = Box::new(Sink(Rc::clone(&self.out)));
        let opened = self.server.node.open(self.address.clone(), sink);
        let id = opened.map_err(|_| {
            let why = "the server has reached its --connections limit";
            End::CutOff(Incident::TooManyConnections, why.into())
        })?;
        (self.stage, self.ticket) = (Stage::Open(id), Ticket::default());
        self.out.borrow_mut().flow.attach(id);
        self.server.node.notify(NodeInput::ZooKeeperClient(id));
        for identity in self.ids.drain(..) {
            self.server.node.identify(id, identity);
        }
        let listed = (self.address.clone(), Rc::clone(&self.out));
        self.server.connections.borrow_mut().insert(id, listed);
        let tag = Tag::Handshake {
            long: hello.long,
            resumes: hello.connect.session.0 != 0,
        };
        self.server
            .node
            .request(id, tag.into(), Request::Connect(hello.connect));
        Ok(())
    }

    /// Answers a packet without the node, which only keeps the reply in order.
    fn answer(&self, id: ConnId, xid: i32, op: i32, reply: Bytes, close: Option<CloseReason>) {
        self.out.borrow_mut().flow.count_request(0);
        if close.is_some() {
            self.out.borrow_mut().phase = Phase::Parting;
        }
        let tag = Tag::Packet { xid, op };
        self.server.node.ready_reply(id, tag.into(), reply, close);
    }

    fn submit(&mut self, id: ConnId, frame: &Bytes) -> Result<(), End> {
        if let Some(token) = decode::sasl(frame) {
            let (xid, token) = token?;
            self.converse(id, xid, &token);
            return Ok(());
        }
        let (xid, op, body) = if self.server.has_extensions.get() {
            self.out.borrow_mut().dialect.decode(frame)?
        } else {
            let decode::Packet { xid, op, body } = decode::packet(frame)?;
            (xid, op, body.map(NodeRequest::from))
        };
        match body {
            Ok(NodeRequest::Standard(request))
                if parts::complaint(parts::count(&request), self.server.request_bytes)
                    .is_some() =>
            {
                let refusal = encode::refusal(Error::BadArguments.code());
                self.answer(id, xid, op, refusal, None);
            }
            Ok(mut request) => {
                if let NodeRequest::Standard(request) = &mut request {
                    for identity in self.security.logins.schemes.screen(request)? {
                        self.server.node.identify(id, identity);
                    }
                    if *request == Request::Close {
                        self.out.borrow_mut().phase = Phase::Parting;
                    }
                }
                let incoming = Incoming {
                    tag: Tag::Packet { xid, op }.into(),
                    request,
                    length: frame.len(),
                };
                let node = &self.server.node;
                let admitted = self.out.borrow_mut().flow.admit(incoming, node);
                if let Some(request) = admitted {
                    node.pass_on(id, request);
                }
            }
            Err(refusal) => {
                // Only an unknown operation closes the connection.
                let (op, close) = if refusal.close {
                    (op::ERROR, Some(CloseReason::Refused))
                } else {
                    (op, None)
                };
                self.answer(id, xid, op, encode::refusal(refusal.code), close);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn future_bytes<A, B, C, D, E, F>(_: fn(A, B, C, D, E) -> F) -> usize {
        size_of::<F>()
    }

    #[test]
    fn an_idle_connection_is_small() {
        let bytes = future_bytes(run);
        assert!(bytes < 2_000, "{bytes}");
    }
}
