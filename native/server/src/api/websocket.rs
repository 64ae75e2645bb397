//! Clients on a WebSocket, at `/ws`.
//!
//! Requests and replies are JSON in *text* frames or postcard in *binary* frames
//! ([`otterkeeper_node::wire::client`]); the client's first frame decides which. `http` decides which clients
//! may open a WebSocket.
//!
//! The first request opens a session, or resumes one if it carries the `session` and `password` of an earlier
//! reply. The session stays open while the connection answers WebSocket pings, as every library and browser
//! does by itself, and for `timeout_ms` after that, so that a client can reconnect. Requests may be sent
//! without waiting for replies. Each reply carries the `id` of its request.
// `docs/websocket.md` describes all operations, replies and errors, and has sample clients.
//!
//! An invalid text frame is answered with `{"id": .., "error": "BAD_REQUEST", "message": ".."}`, and the
//! connection stays open. An invalid binary frame closes it.

mod decoded;
mod options;
mod outbox;
mod paths;
mod writing;

use core::cell::RefCell;
use core::future::poll_fn;
use core::mem;
use core::pin::pin;
use core::task::{Context, Poll};
use std::borrow::Cow;
use std::os::fd::RawFd;
use std::rc::Rc;
use std::sync::Arc;

use axum::extract::ws::{CloseFrame, Message, WebSocket, close_code};
use futures_util::{FutureExt, SinkExt, StreamExt};
use otterkeeper_node::base::id::{ConnId, Index};
use otterkeeper_node::flow::{Subject, Unsent};
use otterkeeper_node::request::{CloseReason, Identity, NodeRequest, Request};
use otterkeeper_node::service::acl::SUPER;
use otterkeeper_node::wire::json::{self, JsonError};
use tokio::sync::Notify;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::tungstenite;

use self::decoded::Decoded;
pub(crate) use self::options::Options;
use self::outbox::{Encoding, Outbox, Sink, length_of};
use super::refusal_cause::TOO_MANY_CLIENTS;
use crate::driver::{NodeHandle, OVER_ALLOWANCE, PauseTimer};
use crate::net::socket::{ABRUPT_LIMIT, CLOSING_LIMIT, Socket, closes_at_once};
use crate::security::Security;
use crate::security::access_table::Access;
use crate::security::login::schemes::SETTLED;
use crate::telemetry::incidents::{Incident, client_is_ahead, note};

/// The library zeroes this much before each read, and its default is 128 KiB.
pub(crate) const READ_BYTES: usize = 8 << 10;
/// Limit on the frames that are read before replies are written.
const FRAMES_PER_READ: usize = 64;

/// Request id of the pings that the server passes to the node for a client's pongs. Clients may use every
/// other id.
const PONG: u64 = u64::MAX;

/// Limit on the size of a message, given that of a request. Base64 in JSON makes requests a third longer. The rest is room
/// for requests that are slightly too long, which get an error reply instead of a closed connection.
pub(crate) const fn message_limit(request_bytes: u32) -> usize {
    4 * request_bytes as usize
}

/// Serves one client until its connection ends.
pub async fn serve(socket: WebSocket, hub: NodeHandle, address: String) {
    serve_known(
        (socket, None),
        hub,
        address,
        Default::default(),
        Options::default(),
    )
    .await;
}

/// Serves one client that has these identities already. The WebSocket comes with its TCP socket, if
/// that is known.
pub(crate) async fn serve_known(
    (mut socket, tcp): (WebSocket, Option<RawFd>),
    hub: NodeHandle,
    address: String,
    (ids, security): (Vec<Identity>, Arc<Security>),
    options: Options,
) {
    let _served = hub.serving();
    let request_bytes = hub.with_view(|view| view.settings().request_bytes);
    if hub.is_crowded(&address) {
        let why = "the client's address has reached the --connections-per-address limit";
        note(Incident::CrowdedAddress, || {
            format!("rejected a connection from {address}: {why}")
        });
        return part(&mut socket, close_code::AGAIN, why.into()).await;
    }
    let out = Rc::new(RefCell::new(Outbox::new(hub.open_window())));
    if options.causes {
        // A node with an outage hangs up before the first frame can choose the encoding.
        out.borrow_mut().encoding = Encoding::Binary;
    }
    let wake = Rc::new(Notify::new());
    let sink = Box::new(Sink {
        out: Rc::clone(&out),
        wake: Rc::clone(&wake),
        hub: hub.clone(),
        wants_causes: options.causes,
    });
    let Ok(id) = hub.open(address.clone(), sink) else {
        note(Incident::TooManyConnections, || {
            format!(
                "rejected a connection from {address}: the server has reached its --connections limit"
            )
        });
        return part(&mut socket, close_code::AGAIN, TOO_MANY_CLIENTS.into()).await;
    };
    for identity in ids {
        hub.identify(id, identity);
    }
    let mut client = Client {
        hub,
        security,
        options,
        id,
        socket,
        tcp: tcp.map(Socket).inspect(|it| it.buffer_little(0)),
        batch: Unsent::default(),
        undecoded: None,
        out,
        wake,
        chosen: false,
        held: None,
        seen: Index(0),
        message_limit: message_limit(request_bytes),
    };
    let end = client.run().await;
    client.hub.gone(id);
    if client.out.borrow().closing == Some(CloseReason::Behind) {
        let applied = client.hub.with_view(|view| view.applied());
        client_is_ahead(&address, client.seen, applied);
    }
    client.end(end, &address).await;
}

/// Why a connection ends.
enum End {
    /// The client closed the connection, or the socket failed.
    Gone,
    /// The node closed the connection, and everything is sent.
    Closed,
    /// The node closed the connection, and what the client has not taken is dropped.
    Late,
    /// Its output must be freed at once, so the client gets no last frame.
    OverAllowance,
    /// The server stops, and everything is sent.
    SentAway,
    /// The client broke the protocol or a limit, as this text says.
    CutOff(Incident, Cow<'static, str>),
}

/// The code of the WebSocket protocol for the end of a connection.
fn code_of(incident: Incident) -> u16 {
    match incident {
        Incident::LongRequest => close_code::SIZE,
        Incident::Malformed => close_code::UNSUPPORTED,
        _ => close_code::POLICY,
    }
}

/// Ends a connection with a reason, and waits for the client to end it too: if data lay unread, closing would reset the
/// connection, and the last frames could be lost.
async fn part(socket: &mut WebSocket, code: u16, reason: Cow<'static, str>) {
    let farewell = async {
        let reason = reason.into_owned().into();
        let sent = socket.send(Message::Close(Some(CloseFrame { code, reason })));
        if sent.await.is_err() {
            return;
        }
        if code == close_code::SIZE {
            // The library would gather the rest of the message in memory.
            return sleep(CLOSING_LIMIT).await;
        }
        while let Some(Ok(_)) = socket.next().await {}
    };
    // Without an answer in time, the connection ends all the same.
    let _ = timeout(CLOSING_LIMIT, farewell).await;
}

struct Client {
    hub: NodeHandle,
    security: Arc<Security>,
    options: Options,
    id: ConnId,
    socket: WebSocket,
    tcp: Option<Socket>,
    /// The frames that have left the outbox, and are being written.
    batch: Unsent,
    /// A long message, which another thread decodes.
    undecoded: Option<Message>,
    out: Rc<RefCell<Outbox>>,
    wake: Rc<Notify>,
    held: Option<Box<Held>>,
    /// Whether a frame has decided the encoding.
    chosen: bool,
    /// The highest zxid that the client had seen when it connected.
    seen: Index,
    /// Limit on the size of a message in bytes.
    message_limit: usize,
}

/// A large request that waits.
struct Held {
    id: u64,
    request: Request,
    wait: Wait,
}

#[derive(Clone, Copy)]
enum Wait {
    /// For the turn of a read whose reply has this many bytes.
    Turn(usize, Subject),
    /// For room for a write of this length.
    Room(usize),
}

impl Client {
    /// Tells the client why the connection ends, if it still listens.
    async fn end(mut self, end: End, address: &str) {
        let is_abrupt = self.out.borrow().closing.is_some_and(closes_at_once);
        let socket = &mut self.socket;
        let is_late = match end {
            End::Gone => {
                // The library has an answer ready if the client ended the connection.
                let _ = timeout(CLOSING_LIMIT, socket.flush()).await;
                false
            }
            End::Late => true,
            End::OverAllowance => {
                note(Incident::SlowReader, || {
                    format!("closed the connection from {address}: {OVER_ALLOWANCE}")
                });
                true
            }
            End::Closed => {
                let why = "see the previous frame for the reason";
                let limit = if is_abrupt {
                    ABRUPT_LIMIT
                } else {
                    CLOSING_LIMIT
                };
                let farewell = part(socket, close_code::NORMAL, why.into());
                timeout(limit, farewell).await.is_err() && is_abrupt
            }
            End::SentAway => {
                let why = "the server is stopping: try another server";
                part(socket, close_code::AWAY, why.into()).await;
                false
            }
            End::CutOff(incident, why) => {
                note(incident, || {
                    format!("closed the connection from {address}: {why}")
                });
                part(socket, code_of(incident), why).await;
                matches!(incident, Incident::SlowReader)
            }
        };
        if let Some(tcp) = self.tcp.filter(|_| is_late) {
            tcp.reset_on_close();
        }
    }

    /// Serves the client, and runs the pause timer whenever that waits for anything but input.
    async fn run(&mut self) -> End {
        let Self { id, tcp, .. } = *self;
        let hub = self.hub.clone();
        let out = Rc::clone(&self.out);
        let mut pause = PauseTimer::default();
        let mut exchange = pin!(self.exchange());
        poll_fn(|cx| {
            let end = exchange.as_mut().poll(cx);
            let out = out.borrow();
            if let Some(ms) = out
                .session_ms
                .filter(|_| end.is_pending() && !out.is_reading)
            {
                pause.poll(cx, (&hub, id), tcp, ms, out.is_backlog);
            }
            end
        })
        .await
    }

    async fn exchange(&mut self) -> End {
        // Deadline for opening a session. Afterwards the time of the next ping.
        let mut deadline = Instant::now() + self.hub.limits().login;
        let mut attached = false;
        loop {
            self.out.borrow_mut().is_reading = false;
            if let Err(end) = self.write().await {
                return end;
            }
            if let Some(message) = self.undecoded.take() {
                let decoded = spawn_blocking(move || Decoded::of(&message)).await;
                match decoded
                    .map_err(|_| End::Gone)
                    .and_then(|it| self.pass_on(it))
                {
                    Ok(()) => continue,
                    Err(end) => return end,
                }
            }
            let session_ms = self.out.borrow().session_ms;
            if let (false, Some(ms)) = (attached, session_ms) {
                attached = true;
                deadline = Instant::now() + self.options.interval(ms);
            }
            let may_read = self.may_read();
            self.out.borrow_mut().is_reading = may_read;
            let wait = self.held.as_ref().map(|held| held.wait);
            let turn =
                poll_fn(|cx| Self::poll_held(&self.hub, self.id, &self.out.borrow(), wait, cx));
            tokio::select! {
                biased;
                () = turn => {
                    if let Some(held) = self.held.take() {
                        self.hub.request(self.id, held.id, held.request);
                    }
                }
                () = self.wake.notified() => {}
                () = tokio::time::sleep_until(deadline) => match session_ms {
                    None => {
                        let login = self.hub.limits().login;
                        let why = format!("no session was opened within {login:?}");
                        return End::CutOff(Incident::NoSession, why.into());
                    }
                    Some(ms) => {
                        deadline = Instant::now() + self.options.interval(ms);
                        self.out.borrow_mut().push(self.options.prompt());
                    }
                },
                message = self.socket.next(), if may_read => {
                    if let Err(end) = self.take(message) {
                        if matches!(end, End::CutOff(..)) {
                            // Earlier requests of the client still get their replies.
                            let _ = self.write().await;
                        }
                        return end;
                    }
                }
            }
        }
    }

    /// Whether the held request may go to the node. If not, this task is woken later.
    fn poll_held(
        hub: &NodeHandle,
        id: ConnId,
        out: &Outbox,
        wait: Option<Wait>,
        cx: &Context<'_>,
    ) -> Poll<()> {
        let may_pass = match wait {
            Some(Wait::Turn(bytes, subject)) => {
                hub.takes_read((id, &out.window, out.bytes), bytes, || subject, cx.waker())
            }
            Some(Wait::Room(length)) => hub.takes_write(id, length),
            None => false,
        };
        if may_pass {
            Poll::Ready(())
        } else {
            Poll::Pending
        }
    }

    fn may_read(&self) -> bool {
        let out = self.out.borrow();
        let waits = out.connecting || self.held.is_some() || self.undecoded.is_some();
        out.window.admits(out.bytes) && !waits
    }

    /// Handles a frame and those that have arrived after it.
    fn take(&mut self, first: Option<Result<Message, axum::Error>>) -> Result<(), End> {
        let mut next = Some(first);
        let mut left = FRAMES_PER_READ;
        while let Some(message) = next {
            let limit = self.message_limit;
            let message = message.ok_or(End::Gone)?;
            self.submit(message.map_err(|error| end_of(error, limit))?)?;
            left -= 1;
            let more = 0 < left && self.may_read();
            next = if more {
                self.socket.next().now_or_never()
            } else {
                None
            };
        }
        Ok(())
    }

    fn submit(&mut self, message: Message) -> Result<(), End> {
        let encoding = match &message {
            Message::Text(_) => Encoding::Json,
            Message::Binary(_) => Encoding::Binary,
            Message::Pong(_) => {
                if self.out.borrow().session_ms.is_some() && !self.options.heartbeat {
                    self.hub.request(self.id, PONG, Request::Ping);
                }
                return Ok(());
            }
            // The library replies to pings.
            Message::Ping(_) => return Ok(()),
            Message::Close(_) => return Err(End::Gone),
        };
        if !mem::replace(&mut self.chosen, true) {
            self.out.borrow_mut().encoding = encoding;
        }
        if self.out.borrow().encoding != encoding {
            let why = "it mixes text and binary frames";
            return Err(End::CutOff(Incident::Malformed, why.into()));
        }
        if self.hub.flow().step < length_of(&message) {
            self.hub.receiving(length_of(&message));
            self.undecoded = Some(message);
            return Ok(());
        }
        self.pass_on(Decoded::of(&message))
    }

    fn pass_on(&mut self, decoded: Decoded) -> Result<(), End> {
        match decoded {
            Decoded::Request(id, request, length, seen) => self.request(id, request, length, seen),
            Decoded::Refused(error) => self.refuse(&error),
            Decoded::Malformed => {
                let why = "a binary frame is not a valid request";
                return Err(End::CutOff(Incident::Malformed, why.into()));
            }
        }
        Ok(())
    }

    fn refuse(&self, error: &JsonError) {
        let refusal = Message::Text(json::encode_refusal(error).into());
        self.out.borrow_mut().push(refusal);
    }

    /// Judges the credentials that the node cannot. It refuses those that stay as they are.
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
        let reply_bytes = self.hub.reply_bytes(&request);
        out.window.ask(length, reply_bytes);
        let large = out.window.limits().large;
        if large <= length || out.too_long.is_empty() {
            out.too_long = self.hub.too_long();
        }
        if let Request::Connect(connect) = &request {
            out.connecting = true;
            self.seen = connect.last_zxid;
        }
        drop(out);
        for identity in self.screen(&mut request) {
            self.hub.identify(self.id, identity);
        }
        let is_write = access == Access::Write;
        let wait = match reply_bytes {
            Some(bytes) if large <= bytes => Some(Wait::Turn(bytes, Subject::of(&request))),
            _ => (is_write && large <= length).then_some(Wait::Room(length)),
        };
        match (paths::complaint(&request), wait) {
            (Some(sentence), _) => self.hub.ready_reply(self.id, id, sentence.into(), None),
            (None, Some(wait)) => self.held = Some(Box::new(Held { id, request, wait })),
            (None, None) if let Some(seen) = seen => {
                self.hub
                    .submit(self.id, id, NodeRequest::Resume { request, seen })
            }
            (None, None) => self.hub.request(self.id, id, request),
        }
    }
}

/// What an error of the socket means.
fn end_of(error: axum::Error, limit: usize) -> End {
    let error = error.into_inner().downcast::<tungstenite::Error>();
    match error.as_deref() {
        Ok(tungstenite::Error::Capacity(_)) => {
            let why = format!("a message is longer than {limit} bytes, four times --request-bytes");
            End::CutOff(Incident::LongRequest, why.into())
        }
        _ => End::Gone,
    }
}
