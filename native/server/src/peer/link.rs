//! The lifecycle of a connection: dialling, accepting, and carrying messages until it breaks.
//! `admission` decides which peers are accepted.

use core::cell::Cell;
use core::time::Duration;
use std::io;
use std::rc::Rc;

use bytes::Bytes;
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::flow::MAX_MESSAGE_BYTES;
use otterkeeper_node::lifecycle::Input;
use otterkeeper_node::wire::message::PeerMessage;
use otterkeeper_node::wire::{self, WireError};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::header::SEC_WEBSOCKET_KEY;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message as Frame};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use super::addresses::Advertised;
use super::wire::compression::decompress;
use super::wire::credentials::{Channel, End, NONCE};
use super::wire::frames::{READ_BYTES, Reader, Socket};
use super::wire::handshake::{HANDSHAKE_BYTES, Handshake, Hello, read_handshake, send_handshake};
use super::wire::lane::{Lane, LaneKind};
use super::wire::pulse::Pulse;
use super::{Peer, Peers};
use crate::net::stream::Stream;
use crate::net::transport::Endpoint;

/// The timeout for a TCP connection and its handshake.
pub(super) const HANDSHAKE_LIMIT: Duration = Duration::from_secs(2);

/// Time between two checks whether the node has been started.
const START_POLL: Duration = Duration::from_millis(5);

/// First and longest pause before the next attempt to dial. The pause doubles after each failure.
const BACK_OFF: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));

/// How long a peer that should dial may be silent before this member dials instead.
const SILENCE_LIMIT: Duration = Duration::from_secs(3);

/// How much of a link's error is kept. It may quote a server that is not authenticated.
const ERROR_CHARS: usize = 300;

impl Peers {
    /// Starts dialling. Call it on the driver's thread.
    pub fn dial(&self) {
        let peers = self.0.peers.borrow();
        for (id, peer) in &*peers {
            if !peer.address_to_dial(0).is_empty() {
                self.dial_peer(*id, peer);
            }
        }
        spawn_local(self.lifecycle().clone().keep_ticking());
    }

    pub(super) fn dial_peer(&self, id: NodeId, peer: &Rc<Peer>) {
        let is_lower = id < self.own_id();
        for lane in [LaneKind::Control, LaneKind::Bulk] {
            let (peers, peer) = (self.clone(), Rc::clone(peer));
            if is_lower {
                spawn_local(peers.keep_dialling(id, peer, lane))
            } else {
                spawn_local(peers.dial_if_forgotten(id, peer, lane))
            };
        }
    }

    /// Serves a connection that a peer has dialled, and from which nothing has been read.
    pub async fn accept<S: AsyncRead + AsyncWrite + Unpin>(self, socket: WebSocketStream<S>) {
        self.accept_on(Channel::default(), socket, || {}).await;
    }

    /// Like `accept`, with what is known of the connection. Calls `on_admission` once the peer is
    /// admitted as a member, and otherwise drops it when the connection ends.
    pub(crate) async fn accept_on<S: AsyncRead + AsyncWrite + Unpin>(
        self,
        channel: Channel,
        socket: WebSocketStream<S>,
        on_admission: impl FnOnce(),
    ) {
        let mut socket = Socket::new(socket.into_inner(), Role::Server, &self.0.held);
        let Ok(Some(handshake)) =
            timeout(HANDSHAKE_LIMIT, self.receive_handshake(&mut socket)).await
        else {
            return;
        };
        if let Handshake::Hello(hello) | Handshake::Meet(hello) = &handshake
            && let Err(refusal) = self.recognise(&self.0.endpoint, hello, &channel, End::Dials)
        {
            return self.refuse(hello.from, refusal, &mut socket).await;
        }
        let proofs = channel.prove(self.0.endpoint.security(), End::Answers);
        let hello = match handshake {
            Handshake::Hello(hello) => hello,
            Handshake::Meet(hello) => {
                let greeted = Input::Greeted(hello.greeting.clone());
                let handled =
                    timeout(HANDSHAKE_LIMIT, self.lifecycle().tell_and_wait(greeted)).await;
                if handled.is_err() || self.lifecycle().is_stopping() {
                    return;
                }
                let answer = self.hello(hello.from, "", hello.lane, proofs).await;
                // A server that misses the reply asks again.
                let _ = send_handshake(&mut socket.writer, &Handshake::Hello(answer)).await;
                return;
            }
            Handshake::Refused { .. } => return,
        };
        self.started().await;
        let (from, lane) = (hello.from, hello.lane);
        // The peer has timed out too.
        let Ok(verdict) = timeout(HANDSHAKE_LIMIT, self.check(&hello)).await else {
            return;
        };
        match verdict {
            Ok(()) => {
                on_admission();
                let answer = self.hello(from, "", lane, proofs).await;
                let we_were_empty = answer.cluster.is_none();
                let sent = send_handshake(&mut socket.writer, &Handshake::Hello(answer)).await;
                // If a cluster was formed meanwhile, closing the connection makes the peer dial
                // again and learn of it.
                let peer_was_empty = hello.cluster.is_none();
                let stale = we_were_empty && peer_was_empty && self.lifecycle().cluster().is_some();
                if sent.is_some() && !stale {
                    self.carry(&hello, socket).await;
                }
            }
            Err(refusal) => self.refuse(from, refusal, &mut socket).await,
        }
    }

    pub(super) async fn receive_handshake<S: AsyncRead + Unpin>(
        &self,
        socket: &mut Socket<S>,
    ) -> Option<Handshake> {
        let handshake = read_handshake(&mut socket.reader).await;
        if let Err(error) = &handshake
            && error.kind() == io::ErrorKind::FileTooLarge
        {
            let why = format!("refused a handshake on /peer: {error}");
            self.0.warnings.warn(&why);
        }
        handshake.ok()
    }

    async fn refuse<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        from: NodeId,
        message: String,
        socket: &mut Socket<S>,
    ) {
        self.warn_of_refusal(from, &message);
        // A peer that misses this reply dials again.
        let _ = send_handshake(&mut socket.writer, &Handshake::refused(message)).await;
    }

    fn warn_of_refusal(&self, peer: NodeId, message: &str) {
        let message = format!("refused member {peer}: {message}");
        if self.lifecycle().is_joining() {
            tracing::debug!("{message}");
        } else {
            self.0.warnings.warn(&message);
        }
    }

    fn next_address(&self, to: NodeId, peer: &Peer, failures: usize) -> String {
        self.lifecycle().look(|lifecycle, node| {
            lifecycle.address_to_dial(to, peer.address_to_dial(failures), node)
        })
    }

    async fn keep_dialling(self, to: NodeId, peer: Rc<Peer>, lane: LaneKind) {
        let (mut pause, mut failures) = (BACK_OFF.0, 0);
        while !peer.gone.get() {
            self.lifecycle().stored().await;
            self.started().await;
            let address = self.next_address(to, &peer, failures);
            if self
                .lifecycle()
                .look(|lifecycle, node| lifecycle.holds_back_from(to, node))
            {
                sleep(BACK_OFF.0).await;
                continue;
            }
            match self.dial_once(to, &address, lane).await {
                Some((hello, socket)) => {
                    (pause, failures) = (BACK_OFF.0, 0);
                    peer.dialled.replace(address);
                    self.carry(&hello, socket).await;
                }
                _ => {
                    pause = (pause * 2).min(BACK_OFF.1);
                    failures += 1;
                }
            }
            sleep(pause).await;
        }
    }

    /// Dials a peer that should dial this member but stays silent. The cluster may have removed
    /// this member while it was down, and it learns of that only by dialling.
    async fn dial_if_forgotten(self, to: NodeId, peer: Rc<Peer>, lane: LaneKind) {
        let mut failures = 0;
        while !peer.gone.get() {
            let before = peer.lane(lane).link.get();
            sleep(SILENCE_LIMIT).await;
            let now = peer.lane(lane);
            let is_silent = !now.up.get() && now.link.get() == before;
            if !is_silent
                || self
                    .lifecycle()
                    .look(|lifecycle, _| lifecycle.cluster().is_none() || lifecycle.is_old_copy())
            {
                continue;
            }
            let address = self.next_address(to, &peer, failures);
            failures += 1;
            if let Some((hello, socket)) = self.dial_once(to, &address, lane).await {
                peer.dialled.replace(address);
                self.carry(&hello, socket).await;
            }
        }
    }

    /// Dials once. Returns the peer's handshake and the connection if both sides accept each other.
    pub(super) async fn dial_once(
        &self,
        to: NodeId,
        address: &str,
        lane: LaneKind,
    ) -> Option<(Hello, Socket<Stream>)> {
        let dial = async {
            self.resolve(to, address).await?;
            let shaken = timeout(HANDSHAKE_LIMIT, self.shake_hands(to, address, lane)).await;
            shaken.map_err(|_| "timed out waiting for a reply")?
        };
        let outcome = dial.await;
        if let Some(peer) = self.peer(to) {
            let error = outcome.as_ref().err();
            peer.last_error
                .replace(error.map(|why: &String| why.chars().take(ERROR_CHARS).collect()));
        }
        outcome.ok()
    }

    /// Waits for a name server outside the handshake's time limit, which one retry would exceed.
    pub(super) async fn resolve(&self, to: NodeId, address: &str) -> Result<(), String> {
        let Err(error) = otterkeeper_client::resolve(address).await else {
            self.0.failed_lookups.borrow_mut().remove(&to);
            return Ok(());
        };
        let why =
            format!("cannot look up member {to} at {address} ({error}): check the name servers");
        self.0.failed_lookups.borrow_mut().insert(to, why);
        self.0.warnings.warn(&format!(
            "no connection to member {to} at {address}: {error}"
        ));
        Err(error.to_string())
    }

    /// Why the last attempt to dial a member has failed, unless it has connected since.
    pub(crate) fn last_error(&self, id: NodeId) -> Option<String> {
        self.peer(id)?.last_error.borrow().clone()
    }

    /// The members that have no connection, and whose names could not be resolved.
    pub(crate) fn failed_lookups(&self) -> Vec<String> {
        let (members, mut failed) = (self.members(), self.0.failed_lookups.borrow().clone());
        failed.retain(|id, _| members.member(*id).is_some() && !self.is_connected(*id));
        failed.into_values().collect()
    }

    async fn shake_hands(
        &self,
        to: NodeId,
        address: &str,
        lane: LaneKind,
    ) -> Result<(Hello, Socket<Stream>), String> {
        let endpoint = &self.0.endpoint;
        let (mut socket, channel) = self.connect(endpoint, to, address).await?;
        let proofs = channel.prove(endpoint.security(), End::Dials);
        let hello = Handshake::Hello(self.hello(to, "", lane, proofs).await);
        // If this fails, so does the next line.
        send_handshake(&mut socket.writer, &hello).await;
        match self.receive_handshake(&mut socket).await {
            Some(Handshake::Hello(hello)) => {
                let verdict = match self.recognise(endpoint, &hello, &channel, End::Answers) {
                    Ok(()) => self.check(&hello).await,
                    refused => refused,
                };
                verdict.inspect_err(|message| self.warn_of_refusal(to, message))?;
                Ok((hello, socket))
            }
            // A refusal is not authenticated, so it never stops this member.
            Some(Handshake::Refused { message, .. }) => {
                let warning = format!("refused by member {to}: {message}");
                if self.lifecycle().is_joining() {
                    tracing::debug!("{warning}");
                } else {
                    self.0.warnings.warn(&warning);
                }
                Err(warning)
            }
            Some(Handshake::Meet(_)) | None => Err("it closed the connection".into()),
        }
    }

    /// Opens a connection to member `to`, or to a server that is to become it.
    pub(super) async fn connect(
        &self,
        endpoint: &Endpoint,
        to: NodeId,
        address: &str,
    ) -> Result<(Socket<Stream>, Channel), String> {
        let (stream, binding) = match endpoint.dial(address).await {
            Ok(connected) => connected,
            Err(error) => {
                // A member that is down is reported elsewhere.
                if error.raw_os_error().is_none() {
                    let why = format!("no connection to member {to} at {address}: {error}");
                    self.0.warnings.warn(&why);
                }
                return Err(error.to_string());
            }
        };
        let request = format!("ws://{address}/peer")
            .into_client_request()
            .map_err(|error| error.to_string())?;
        let key = request.headers()[SEC_WEBSOCKET_KEY].as_bytes().to_vec();
        let config = Some(frame_limits());
        match client_async_with_config(request, stream, config).await {
            Ok((socket, answer)) => {
                let nonce = answer.headers().get(NONCE);
                let nonce = nonce.map_or(&[][..], |nonce| nonce.as_bytes());
                // The peer sends no frame before our handshake, so the library has buffered none.
                let socket = Socket::new(socket.into_inner(), Role::Client, &self.0.held);
                Ok((socket, Channel::dialled(&key, nonce, binding)))
            }
            Err(Error::Http(answer)) => {
                let body = answer.body().as_deref().unwrap_or_default();
                let why = String::from_utf8_lossy(body);
                let why = format!(
                    "member {to} at {address} refused the connection: {}",
                    why.trim()
                );
                self.0.warnings.warn(&why);
                Err("it is reachable: check its log".into())
            }
            Err(error) => Err(error.to_string()),
        }
    }

    /// Waits briefly for the node of a member that belongs to a cluster. The node starts soon after
    /// the process, and its log decides which peers are accepted.
    async fn started(&self) {
        let until = tokio::time::Instant::now() + HANDSHAKE_LIMIT / 2;
        let is_waiting =
            || self.lifecycle().cluster().is_some() && self.lifecycle().node().is_none();
        while is_waiting() && tokio::time::Instant::now() < until {
            sleep(START_POLL).await;
        }
    }

    /// Carries messages both ways until the connection breaks or another one replaces it.
    async fn carry<S: AsyncRead + AsyncWrite + Unpin>(&self, hello: &Hello, socket: Socket<S>) {
        if self.lifecycle().is_storing() {
            // The node must learn the peer's promise before its first message. The peer redials.
            return;
        }
        let from = hello.from;
        // The peer may have been added by a configuration that this member's log does not hold yet.
        let peer = self.peer(from).unwrap_or_else(|| {
            let peer = Peer::new("", "", &self.0.held);
            self.0.peers.borrow_mut().insert(from, Rc::clone(&peer));
            peer
        });
        let lane = peer.lane(hello.lane);
        let link = lane.replace();
        lane.up.set(true);
        peer.last_error.take();
        *peer.replica.borrow_mut() = Some(hello.replica);
        peer.advertised.replace(Advertised::of(hello));
        peer.budget.set(hello.budget);
        if peer.process.replace(hello.process.clone()) != hello.process {
            peer.traffic.forget_wait();
        }
        let is_control = matches!(hello.lane, LaneKind::Control);
        if is_control {
            self.lifecycle().tell(Input::Linked {
                peer: from,
                promise: hello.promise,
            });
        }
        let ping = || match hello.lane {
            LaneKind::Control => {
                let pulse = self.pulse().map_or_else(Bytes::new, |pulse| pulse.encode());
                peer.traffic.ping(&pulse);
                pulse
            }
            LaneKind::Bulk => Bytes::new(),
        };
        // Closing the link to a leader that is busy with a large entry would cause an election.
        let stall = || match self.lifecycle().node() {
            Some(node) => Duration::from_micros(node.with_view(|view| view.expected_stall()).0),
            None => Duration::ZERO,
        };
        let received = Cell::new(true);
        tokio::select! {
            biased;
            // Otherwise, a connection whose peer reads nothing would keep its buffers for good.
            () = lane.replaced(link) => {}
            () = self.read((from, &peer), (lane, link), socket.reader, &received) => {}
            _ = lane.write(link, socket.writer, (&received, &peer.traffic), ping, stall) => {}
        }
        if lane.link.get() == link {
            lane.up.set(false);
            lane.clear();
            peer.questions.drop_all();
        }
        if is_control && !lane.up.get() {
            self.lifecycle().tell(Input::Unlinked(from));
        }
        if let Some(node) = self.lifecycle().node() {
            node.peer_lost(from);
        }
    }

    async fn read(
        &self,
        (from, peer): (NodeId, &Peer),
        (lane, link): (&Lane, u64),
        mut reader: Reader<impl AsyncRead + Unpin>,
        received: &Cell<bool>,
    ) {
        // What is left on a replaced connection may come from a replica that is no longer admitted.
        while let Ok(frame) = reader.next(MAX_MESSAGE_BYTES, || received.set(true)).await
            && lane.link.get() == link
        {
            if matches!(frame, Frame::Binary(_) | Frame::Text(_)) {
                peer.traffic.count_received(frame.len());
            }
            match frame {
                Frame::Binary(bytes) => match decode(bytes) {
                    Ok(message) => {
                        if let Some(node) = self.lifecycle().node() {
                            node.receive(from, message);
                        }
                    }
                    Err(error) => {
                        return tracing::warn!(peer = %from, "closing the connection, because a message cannot be decoded: {error}");
                    }
                },
                Frame::Ping(bytes) => {
                    if let Some(pulse) = Pulse::decode(&bytes) {
                        self.felt(from, &pulse);
                    }
                    lane.answer_ping(bytes);
                }
                Frame::Pong(bytes) => peer.traffic.pong(&bytes),
                Frame::Text(text) => self.hear(from, &text),
                Frame::Close(_) | Frame::Frame(_) => return,
            }
        }
    }
}

pub(super) fn decode(received: Bytes) -> Result<PeerMessage, WireError> {
    wire::decode_peer_message_shared(&decompress(received)?)
}

/// Limits of a new WebSocket connection between members. [`Peers`] raises them once it has admitted
/// the peer.
#[must_use]
pub fn frame_limits() -> WebSocketConfig {
    WebSocketConfig::default()
        .max_message_size(Some(HANDSHAKE_BYTES))
        .max_frame_size(Some(HANDSHAKE_BYTES))
        .read_buffer_size(READ_BYTES)
}
