//! Clients on a WebSocket, at `/ws`.
//!
//! Requests and replies are JSON in *text* frames or postcard in *binary* frames
//! ([`otterkeeper_node::wire::client`]); the client's first frame decides which. `http` decides
//! which clients may open a WebSocket.
//!
//! The first request opens a session, or resumes one if it carries the `session` and `password` of
//! an earlier reply. The session stays open while the connection answers WebSocket pings, as every
//! library and browser does by itself, and for `timeout_ms` after that, so that a client can
//! reconnect. Requests may be sent without waiting for replies. Each reply carries the `id` of its
//! request.
// `docs/websocket.md` describes all operations, replies and errors, and has sample clients.
//!
//! An invalid text frame is answered with `{"id": .., "error": "BAD_REQUEST", "message":
//! ".."}`, and the connection stays open. An invalid binary frame closes it.

mod decoded;
mod ending;
mod exchange;
pub(crate) mod frames;
mod options;
mod outbox;
mod oversized;
mod paths;

use core::cell::RefCell;
use core::future::poll_fn;
use core::mem;
use core::pin::Pin;
use core::task::{Context, Poll};
use std::rc::Rc;
use std::sync::Arc;

use otterkeeper_node::base::id::{ConnId, Index};
use otterkeeper_node::flow::{Connection, Incoming};
use otterkeeper_node::request::{CloseReason, Identity, NodeRequest, Request};
use otterkeeper_node::service::acl::SUPER;
use otterkeeper_node::wire::json::{self, JsonError};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Sleep, sleep};

use self::decoded::Decoded;
use self::ending::{End, turn_away};
use self::frames::{Inbox, Message};
pub(crate) use self::options::Options;
use self::outbox::{Encoding, Outbox, Sink, TOO_LONG};
use super::memory::{ClientProtocol, OpenConnection};
use super::parts;
use super::refusal_cause::TOO_MANY_CLIENTS;
use super::transfer::{Broken, Timer};
use crate::driver::NodeHandle;
use crate::net::socket::Socket;
use crate::net::unidentified::Ticket;
use crate::security::Security;
use crate::security::access_table::Access;
use crate::security::login::schemes::SETTLED;
use crate::telemetry::incidents::{Incident, client_is_ahead, note};

/// Request id of the pings that the server passes to the node for a client's pongs. Clients may use
/// every other id.
const PONG: u64 = u64::MAX;

const MALFORMED: &str = "a binary frame is not a valid request";

/// Limit on the size of a message, given that of a request. Base64 in JSON makes requests a third
/// longer. The rest is room for requests that are slightly too long, so that they get an error
/// reply. Above the limit, only an unfragmented binary message gets an error reply; any other
/// closes the connection.
const fn message_limit(request_bytes: u32) -> usize {
    4 * request_bytes as usize
}

/// The bytes of a connection after its upgrade.
pub(crate) trait Upgraded: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Upgraded for T {}

/// A connection that has become a WebSocket.
pub(crate) struct Accepted {
    pub(crate) stream: Box<dyn Upgraded>,
    /// The socket below the stream.
    pub(crate) tcp: Socket,
    pub(crate) is_encrypted: bool,
    pub(crate) address: String,
    /// The identities that its client has already.
    pub(crate) ids: Vec<Identity>,
    pub(crate) options: Options,
    pub(crate) ticket: Ticket,
}

/// Serves one client until its connection ends.
pub(crate) async fn run(accepted: Accepted, node: NodeHandle, security: Arc<Security>) {
    let Accepted {
        stream,
        tcp,
        is_encrypted,
        address,
        ids,
        options,
        ticket,
    } = accepted;
    let _served = node.serving();
    let _counted = OpenConnection::new(ClientProtocol::WebSocket, is_encrypted);
    let request_bytes = node.with_view(|view| view.settings().request_bytes);
    if node.is_crowded(&address) {
        let why = "the client's address has reached the --connections-per-address limit";
        note(Incident::CrowdedAddress, || {
            format!("rejected a connection from {address}: {why}")
        });
        return turn_away(stream, why).await;
    }
    let waker = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
    let flow = Connection::new(&node.flow(), options.policy(), &waker);
    let out = Rc::new(RefCell::new(Outbox::new(flow, options.parts)));
    if options.causes {
        // A node with an outage hangs up before the first frame can choose the encoding.
        out.borrow_mut().set_encoding(Encoding::Binary);
    }
    let sink = Box::new(Sink {
        out: Rc::clone(&out),
        node: node.clone(),
        wants_causes: options.causes,
        wants_reply_cache: options.reply_cache,
        announced_level: options.level.then_some(0),
    });
    let Ok(id) = node.open(address.clone(), sink) else {
        note(Incident::TooManyConnections, || {
            format!(
                "rejected a connection from {address}: the server has reached its --connections limit"
            )
        });
        return turn_away(stream, TOO_MANY_CLIENTS).await;
    };
    out.borrow_mut().flow.attach(id);
    tcp.buffer_little(0);
    for identity in ids {
        node.identify(id, identity);
    }
    let mut client = Client {
        timer: Box::pin(sleep(node.limits().login)),
        node,
        security,
        options,
        id,
        stream,
        tcp,
        ticket,
        inbox: Inbox::default(),
        decoding: None,
        out,
        ending: None,
        has_session: false,
        flow_timer: Timer::default(),
        chosen: false,
        seen: Index(0),
        message_limit: message_limit(request_bytes),
        request_bytes: request_bytes as usize,
    };
    let end = poll_fn(|cx| client.poll(cx)).await;
    client.node.gone(id);
    if client.out.borrow().closing == Some(CloseReason::Behind) {
        let applied = client.node.with_view(|view| view.applied());
        client_is_ahead(&address, client.seen, applied);
    }
    // Boxed, or the future of every idle connection would reserve memory for this closing step.
    Box::pin(client.end(end, &address)).await;
}

struct Client {
    node: NodeHandle,
    security: Arc<Security>,
    options: Options,
    id: ConnId,
    stream: Box<dyn Upgraded>,
    tcp: Socket,
    /// Released when the client asks for a session.
    ticket: Ticket,
    inbox: Inbox,
    /// A long message that another thread decodes, and its length.
    decoding: Option<(JoinHandle<Decoded>, usize)>,
    out: Rc<RefCell<Outbox>>,
    /// Why the connection ends once its backlog is written.
    ending: Option<Box<End>>,
    /// The deadline for opening a session. Afterwards, the time of the next prompt.
    timer: Pin<Box<Sleep>>,
    has_session: bool,
    flow_timer: Timer,
    /// Whether a frame has decided the encoding.
    chosen: bool,
    /// The highest zxid that the client had seen when it connected.
    seen: Index,
    /// Limit on the size of a message in bytes.
    message_limit: usize,
    request_bytes: usize,
}

impl Client {
    /// Frees everything that closing the connection does not need.
    fn into_stream(self) -> (Box<dyn Upgraded>, Socket) {
        (self.stream, self.tcp)
    }

    fn submit(&mut self, message: Message) -> Result<(), End> {
        let (encoding, length) = match &message {
            Message::Text(text) => (Encoding::Json, text.len()),
            Message::Binary(bytes) => (Encoding::Binary, bytes.len()),
            Message::Pong => {
                if self.has_session && !self.options.heartbeat {
                    self.node.request(self.id, PONG, Request::Ping);
                }
                return Ok(());
            }
            Message::Ping(payload) => {
                self.out.borrow_mut().push(frames::PONG, payload);
                return Ok(());
            }
            Message::Close(payload) => return Err(End::Left(payload.clone())),
        };
        if !mem::replace(&mut self.chosen, true) {
            self.out.borrow_mut().set_encoding(encoding);
        }
        if self.out.borrow().encoding != encoding {
            return Err("it mixes text and binary frames".into());
        }
        let request_bytes = self.request_bytes;
        let decode = move || Decoded::of(&message, request_bytes);
        if length > self.node.flow().limits().step {
            self.decoding = Some((spawn_blocking(decode), length));
            return Ok(());
        }
        self.pass_on(decode())
    }

    /// Passes on the long message that another thread has decoded. Returns whether there was one.
    fn poll_decoded(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        let Some((job, _)) = &mut self.decoding else {
            return Ok(false);
        };
        let Poll::Ready(decoded) = Pin::new(job).poll(cx) else {
            return Ok(false);
        };
        self.decoding = None;
        self.pass_on(decoded.map_err(|_| Broken::Gone)?)?;
        Ok(true)
    }

    /// Passes on the request that has waited, if it may go now. Returns whether it has gone.
    fn pass_held(&self) -> bool {
        let admitted = self.out.borrow_mut().flow.admit_held(&self.node);
        admitted
            .map(|request| self.node.pass_on(self.id, request))
            .is_some()
    }

    fn pass_on(&mut self, decoded: Decoded) -> Result<(), End> {
        match decoded {
            Decoded::Request(id, request, length, seen) => self.request(id, request, length, seen),
            Decoded::TooManyParts(id, message) => self.refuse_in_turn(id, message),
            Decoded::Refused(error) => self.refuse(&error),
            Decoded::Malformed => return Err(MALFORMED.into()),
        }
        Ok(())
    }

    fn refuse(&self, error: &JsonError) {
        let refusal = json::encode_refusal(error);
        let mut out = self.out.borrow_mut();
        out.push(frames::TEXT, refusal.as_bytes());
        out.flow.finish_request();
    }

    /// Refuses a skipped request. Closing the connection would make the client send it again.
    fn refuse_too_long(&self, head: &oversized::Head) -> Result<(), End> {
        let is_binary = self.out.borrow().encoding == Encoding::Binary;
        let id = oversized::id_of(head).filter(|id| is_binary && *id != PONG);
        self.out.borrow_mut().too_long = self.node.too_long();
        self.refuse_in_turn(id.ok_or(MALFORMED)?, TOO_LONG.into());
        Ok(())
    }

    /// Refuses a request for its arguments, after the replies to earlier ones.
    fn refuse_in_turn(&self, id: u64, message: String) {
        self.out.borrow_mut().flow.count_request(message.len());
        self.node.ready_reply(self.id, id, message.into(), None);
    }

    /// Checks the credentials that the node cannot check, and rewrites the request if they are
    /// valid. The node refuses those that are left unchanged.
    fn screen(&self, request: &mut Request) -> Vec<Identity> {
        if let Request::Auth { scheme, proof } = request
            && scheme == "token"
            && self.options.takes_token
            && self.security.is_admin_token(proof)
        {
            SETTLED.clone_into(scheme);
            return vec![Identity {
                scheme: SUPER.into(),
                id: String::new(),
            }];
        }
        self.security
            .logins
            .schemes
            .screen(request)
            .unwrap_or_default()
    }

    fn request(&mut self, id: u64, mut request: Request, length: usize, seen: Option<u32>) {
        let mut out = self.out.borrow_mut();
        let access = Access::of_operation(&request);
        let is_first = out.session_ms.is_none() && access != Access::Connect;
        if is_first && out.encoding == Encoding::Json && out.closing.is_none() {
            let error = JsonError {
                id: Some(id),
                message: "the first request must open a session: {\"id\": 1, \"op\": \"connect\"}"
                    .into(),
            };
            drop(out);
            return self.refuse(&error);
        }
        if length >= self.node.flow().limits().large || out.too_long.is_empty() {
            out.too_long = self.node.too_long();
        }
        if let Request::Connect(connect) = &request {
            self.ticket = Ticket::default();
            self.seen = connect.last_zxid;
        }
        drop(out);
        for identity in self.screen(&mut request) {
            self.node.identify(self.id, identity);
        }
        let too_many_parts = || parts::complaint(parts::count(&request), self.request_bytes);
        if let Some(explanation) = paths::complaint(&request).or_else(too_many_parts) {
            return self.refuse_in_turn(id, explanation);
        }
        let incoming = Incoming {
            tag: id,
            request: match seen {
                Some(seen) => NodeRequest::Resume { request, seen },
                None => request.into(),
            },
            length,
        };
        let admitted = self.out.borrow_mut().flow.admit(incoming, &self.node);
        if let Some(request) = admitted {
            self.node.pass_on(self.id, request);
        }
    }
}
