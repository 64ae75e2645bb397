//! One TCP connection of a ZooKeeper client: it splits the input into frames, passes all of them to
//! the node, and writes all available replies with one call. An idle connection holds no buffers.
//! It knows when to stop reading and when to close, but not what requests mean.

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
use otterkeeper_node::flow::Input;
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
use crate::api::transfer::{self, BEFORE_SESSION_BYTES, Broken};
use crate::driver::{Account, PauseTimer};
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
/// Bytes that a connection may read without taking a turn.
const FREE_BYTES: usize = 16 << 10;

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
    let account = poll_fn(|cx| Poll::Ready(server.node.open_account(cx.waker()))).await;
    let login = server.node.limits().login;
    let out = Rc::new(RefCell::new(Outbox::new(server.node.open_window())));
    Socket(stream.as_raw_fd()).buffer_little(0);
    let mut conn = Connection {
        server,
        security,
        stream,
        address,
        ids,
        ticket,
        account,
        rest: BytesMut::new(),
        out,
        stage: Stage::Fresh,
        sasl: Sasl::NEW,
        limit: Some(Box::pin(tokio::time::sleep(login))),
        pong_timer: None,
        marks: VecDeque::new(),
        seen: Index(0),
        held: None,
        last_read: 0,
        has_received: false,
        pause: PauseTimer::default(),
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
    account: Account,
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
    /// The next request, if it waits for its turn or for room at the node. ZooKeeper's clients
    /// before 3.7 do not know the error for a server under load.
    held: Option<Box<Ask>>,
    /// The bytes that the last read brought.
    last_read: usize,
    /// Whether bytes have arrived since the last report to the account.
    has_received: bool,
    pause: PauseTimer,
}

/// A request on its way to the node.
struct Ask {
    tag: Tag,
    request: NodeRequest,
    length: usize,
    is_write: bool,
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

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<End> {
        match self.advance(cx) {
            Ok(is_reading) => {
                self.account.report_input(Input {
                    bytes: self.rest.len() + self.held.as_ref().map_or(0, |ask| ask.length),
                    has_progressed: core::mem::take(&mut self.has_received),
                    awaits_client: is_reading && !self.rest.is_empty(),
                });
                self.out.borrow_mut().asleep = Some(cx.waker().clone());
                Poll::Pending
            }
            Err(end) => Poll::Ready(end),
        }
    }

    /// Does everything that can be done without waiting. On return the task is registered with the
    /// socket, the timer and the out-buffer, which can bring more work. Returns whether it waits
    /// for the next request.
    fn advance(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        self.out.borrow_mut().asleep = None;
        loop {
            self.write(cx)?;
            self.watch_limit(cx)?;
            if let (Stage::Open(id), Some(ask)) = (self.stage, self.held.take())
                && self.pass_on(id, *ask)
            {
                self.account.finish_request();
                continue;
            }
            if self.poll_login(cx) || self.account.is_read_waiting() && self.answer_pings(cx)? {
                continue;
            }
            if !self.may_read() {
                break;
            }
            if !self.rest.is_empty() {
                let mut rest = core::mem::take(&mut self.rest);
                let decoded = self.decode_frames(&mut rest);
                self.rest = rest;
                if decoded? {
                    continue;
                }
            }
            if !self.may_receive()? {
                break;
            }
            // A client that keeps the socket full must yield to the others.
            let is_bulk = self.last_read >= FREE_BYTES;
            if is_bulk && !self.server.node.turns().take(self.last_read, cx.waker()) {
                break;
            }
            if self.read(cx)?.is_pending() {
                return Ok(true);
            }
        }
        let out = self.out.borrow();
        if let (Stage::Open(id), Phase::Open | Phase::Parting) = (self.stage, out.phase) {
            let conn = (&self.server.node, id);
            let socket = Some(self.socket());
            self.pause
                .poll(cx, conn, socket, out.session.1, out.buffer.is_backlog());
        }
        Ok(false)
    }

    /// Whether a packet has been read that the node does not have yet.
    fn is_waiting(&self) -> bool {
        self.held.is_some() || self.sasl.is_checking()
    }

    fn may_read(&self) -> bool {
        let out = self.out.borrow();
        let has_room = out.window.admits(out.buffer.unsent().len());
        match self.stage {
            Stage::Fresh => true,
            Stage::Open(_) => out.phase == Phase::Open && has_room && !self.is_waiting(),
            Stage::Word(_) | Stage::Ending => false,
        }
    }

    /// The length of the frame that has begun to arrive, once that is known. It has been checked.
    fn announced(&self) -> Option<usize> {
        Some(u32::from_be_bytes(*self.rest.first_chunk()?) as usize)
    }

    /// Whether more may be read of the frame that has begun to arrive.
    fn may_receive(&self) -> Result<bool, End> {
        let (Stage::Open(id), Some(length)) = (self.stage, self.announced()) else {
            return Ok(true);
        };
        let window = &self.out.borrow().window;
        let is_allowed = transfer::is_length_allowed((&self.server.node, id), window, length)
            .map_err(|why| End::CutOff(Incident::LongRequest, why))?;
        Ok(is_allowed && self.account.may_receive(length))
    }

    /// The most bytes to read at once, if `missing` are known to belong to the present frame.
    fn read_size(&self, usual: usize, missing: usize) -> usize {
        if self.stage == Stage::Fresh {
            BEFORE_SESSION_BYTES
        } else if self.last_read < FREE_BYTES {
            self.account.read_size(FREE_BYTES, missing)
        } else {
            self.account.read_size(usual, missing)
        }
    }

    /// Reads once, and passes on the complete frames that this brings.
    fn read(&mut self, cx: &mut Context<'_>) -> Result<Poll<()>, End> {
        if self.rest.is_empty() {
            let server = Rc::clone(&self.server);
            let mut scratch = server.scratch.borrow_mut();
            scratch.clear();
            if scratch.capacity() < READ_BYTES / 4 {
                scratch.reserve(READ_BYTES);
            }
            let read = self.fill(cx, &mut scratch, self.read_size(READ_BYTES, 0))?;
            if read.is_ready() {
                self.borrow_buffer();
                self.decode_frames(&mut scratch)?;
                self.rest = BytesMut::from(scratch.as_ref());
            }
            return Ok(read);
        }
        // Part of a frame is here already. Memory grows with the bytes that have arrived, never
        // with the length that the frame claims.
        let end = self.announced().map_or(0, |length| 4 + length);
        let mut rest = core::mem::take(&mut self.rest);
        let before = rest.len();
        self.server.node.receiving(before);
        rest.reserve(before.clamp(4 << 10, READ_BYTES));
        let missing = end.saturating_sub(before);
        let read = self.fill(cx, &mut rest, self.read_size(missing + READ_BYTES, missing));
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
        self.last_read = 0;
        let mut room = buffer.limit(most);
        let read = pin!(self.stream.read_buf(&mut room)).poll(cx);
        match read? {
            Poll::Ready(0) => Err(End::Gone),
            Poll::Ready(len) => {
                (self.last_read, self.has_received) = (len, true);
                BYTES_RECEIVED.add(len as u64);
                if let Stage::Open(id) = self.stage {
                    self.server.node.count_bytes(id, len);
                }
                Ok(Poll::Ready(()))
            }
            Poll::Pending => Ok(Poll::Pending),
        }
    }

    /// Passes on the complete frames at the front of `buffer`, as long as the connection may read.
    /// Returns whether there was one.
    fn decode_frames(&mut self, buffer: &mut BytesMut) -> Result<bool, End> {
        let before = self.out.borrow().window.asked();
        let now = self.server.node.now();
        let mut prefetched = 0_usize;
        while self.may_read() {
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
            if buffer.len() < 4 + length {
                break;
            }
            if let Stage::Open(id) = self.stage
                && let Some((xid, path)) = decode::get_data(&buffer[4..4 + length])
                && self.server.node.read_data(now, id, path, |reply| {
                    let bytes = reply
                        .result
                        .as_ref()
                        .map_or(0, |(data, _)| data.map_or(0, <[u8]>::len));
                    let has_turn = self.has_turn(bytes);
                    if has_turn {
                        self.out.borrow_mut().answer_data(xid, &reply);
                    }
                    has_turn
                })
            {
                buffer.advance(4 + length);
                self.account.finish_request();
                continue;
            }
            buffer.advance(4);
            let frame = buffer.split_to(length).freeze();
            match self.stage {
                Stage::Open(id) => self.submit(id, &frame)?,
                _ => self.open(&frame)?,
            }
            if self.held.is_none() {
                self.account.finish_request();
            }
        }
        let received = self.out.borrow().window.asked() + u64::from(self.is_waiting());
        if before < received {
            self.marks.push_back((received, Instant::now()));
        }
        Ok(before < received)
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
            Ok(length) if self.stage == Stage::Fresh && length > BEFORE_SESSION_BYTES => {
                let why = transfer::too_long_before_session(length);
                Err(End::CutOff(Incident::LongRequest, why))
            }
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
            out.window.answer(text.len());
            out.buffer.bytes = text.into_bytes();
            out.phase = Phase::Closing;
        }
        poll_fn(|cx| self.poll(cx)).await
    }

    /// Opens the connection at the node with its first packet.
    fn open(&mut self, frame: &Bytes) -> Result<(), End> {
        self.out.borrow_mut().window.ask(frame.len(), None);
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
        self.account.attach(id);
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
        self.out.borrow_mut().window.ask(0, None);
        if close.is_some() {
            self.out.borrow_mut().phase = Phase::Parting;
        }
        let tag = Tag::Packet { xid, op };
        self.server.node.ready_reply(id, tag.into(), reply, close);
    }

    /// Whether a reply of this size may be made now. If not, the task is woken for its turn.
    fn has_turn(&self, reply_bytes: usize) -> bool {
        let out = self.out.borrow();
        let unsent = out.buffer.unsent().len();
        self.account.set_timeout(out.session.1);
        self.account.may_read(&out.window, unsent, reply_bytes)
    }

    /// Passes a request to the node, or holds it. Returns whether it was passed on.
    fn pass_on(&mut self, id: ConnId, ask: Ask) -> bool {
        let node = &self.server.node;
        let unfiltered;
        let request = match &ask.request {
            NodeRequest::Standard(request) => request,
            NodeRequest::Read(queries) => {
                let reads = queries.parts().iter().map(|query| query.unfiltered());
                unfiltered = Request::MultiRead(reads.collect());
                &unfiltered
            }
            // No other request has a long reply.
            _ => &Request::Ping,
        };
        let reply_bytes = node.reply_bytes(request);
        if reply_bytes.is_some_and(|bytes| !self.has_turn(bytes))
            || ask.is_write && !node.takes_write(id, ask.length)
        {
            self.held = Some(Box::new(ask));
            return false;
        }
        self.out.borrow_mut().window.ask(ask.length, reply_bytes);
        let bytes = ask.length + reply_bytes.unwrap_or(0);
        node.submit(id, ask.tag.into(), ask.request, bytes);
        true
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
                let ask = Ask {
                    tag: Tag::Packet { xid, op },
                    request,
                    length: frame.len(),
                    is_write: decode::is_write(frame),
                };
                self.pass_on(id, ask);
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
