//! The first layer of every incoming and outgoing connection: TLS, if the server has a certificate.
//! A port accepts connections with and without TLS; the settings decide which plain ones may stay.

use core::cell::RefCell;
use core::future::poll_fn;
use core::mem;
use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::rc::Rc;
use std::sync::Arc;

use otterkeeper_node::flow::unidentified::Stage;
use tokio::io::ReadBuf;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::peer_proxy;
use super::plain_connections::Plain;
use super::stream::{Binding, Proof, Protocol, Stream};
use super::throttle::Turns;
use super::tls::Tls;
use super::unidentified::{Accepted, Ticket, Tickets};
use crate::os::address::host_of;
use crate::security::{ClientCertificates, PortTls, Secrets, Security, SharedSecrets};
use crate::telemetry::incidents::{Incident, note};

/// How many TLS handshakes advance between two steps of the node.
const HANDSHAKE_STEPS: usize = 16;

/// Time for the handshake of TLS.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);
/// The first byte of every TLS connection. No HTTP request begins with it, and no packet of
/// ZooKeeper's protocol is so long.
const HANDSHAKE: u8 = 0x16;
/// The longest wait for a slot in the next stage. Clients give up sooner.
const PLACE_LIMIT: Duration = Duration::from_secs(30);
/// How much of a connection's input is examined before it has a slot. A probe sends less.
const PEEK_BYTES: usize = 1 << 10;

#[derive(Clone)]
pub(crate) struct Endpoint {
    security: Arc<Security>,
    tls: Option<Rc<Tls>>,
    protocol: Protocol,
    port_tls: PortTls,
    turns: Rc<Turns>,
    /// The proxy for all connections to other members, with which `otterkeeper dev` splits its
    /// cluster.
    proxy: Option<SocketAddr>,
    plain: Plain,
    tickets: Tickets,
    failed_reloads: Rc<RefCell<[Option<String>; 2]>>,
}

#[derive(Clone, Copy)]
pub(crate) enum Reloaded {
    Certificates,
    Settings,
}

impl Endpoint {
    /// The endpoint that these settings describe.
    ///
    /// # Errors
    /// If the files of the certificates cannot be used.
    pub(crate) fn new(security: Security, proxy: Option<SocketAddr>) -> io::Result<Rc<Self>> {
        Ok(Rc::new(Self {
            tls: Tls::load(&security)?.map(Rc::new),
            protocol: Protocol::Http,
            port_tls: if security.allows_plain_clients {
                PortTls::Optional
            } else {
                PortTls::Required
            },
            security: Arc::new(security),
            turns: Turns::new(HANDSHAKE_STEPS),
            proxy,
            plain: Plain::default(),
            tickets: Tickets::default(),
            failed_reloads: Rc::default(),
        }))
    }

    /// An endpoint without TLS or access rules.
    pub(crate) fn open() -> Rc<Self> {
        Rc::new(Self {
            security: Arc::default(),
            tls: None,
            protocol: Protocol::Http,
            port_tls: PortTls::Off,
            turns: Turns::new(HANDSHAKE_STEPS),
            proxy: None,
            plain: Plain::default(),
            tickets: Tickets::default(),
            failed_reloads: Rc::default(),
        })
    }

    /// The endpoint of a port for ZooKeeper's clients. Without `tls`, it demands TLS if this one
    /// does.
    pub(crate) fn for_zookeeper(&self, tls: Option<PortTls>) -> Rc<Self> {
        Rc::new(Self {
            protocol: Protocol::ZooKeeper,
            port_tls: tls.unwrap_or(self.port_tls),
            ..self.clone()
        })
    }

    pub(crate) const fn security(&self) -> &Arc<Security> {
        &self.security
    }

    pub(crate) const fn plain(&self) -> &Plain {
        &self.plain
    }

    pub(crate) const fn tickets(&self) -> &Tickets {
        &self.tickets
    }

    /// Lets a connection in, once it has sent something and there is a slot for it. `None` if it
    /// has ended, or was silent for `silence_limit`.
    pub(crate) async fn enter(
        &self,
        stream: TcpStream,
        (accepted, ticket): (&mut Accepted, &Ticket),
        silence_limit: Duration,
    ) -> Option<(Stream, Proof)> {
        let (first, is_plain_request) = timeout(silence_limit, peek(&stream)).await.ok()??;
        let address = accepted.address();
        let mut advance = async |stage, is_plain_request| {
            let has_place = timeout(
                PLACE_LIMIT,
                accepted.advance(ticket, stage, is_plain_request),
            );
            has_place.await.unwrap_or(false).then_some(())
        };
        let is_handshake = first == HANDSHAKE && self.port_tls != PortTls::Off;
        let Some(tls) = self.tls.as_ref().filter(|_| is_handshake) else {
            let stage = match self.protocol {
                Protocol::Http => Stage::PlainHttp,
                Protocol::ZooKeeper => Stage::PlainZooKeeper,
            };
            advance(stage, is_plain_request).await?;
            return Some((self.plain_stream(stream, address), Proof::default()));
        };
        advance(Stage::Handshake, false).await?;
        let handshake = async {
            let handshake = self.turns.run(tls.accept(stream, self.protocol));
            timeout(HANDSHAKE_LIMIT, handshake).await?
        };
        // Boxed, or every connection's task would reserve kilobytes for a handshake.
        match Box::pin(handshake).await {
            Ok((stream, proof)) => {
                advance(Stage::Encrypted, false).await?;
                Some((Stream::Encrypted(stream), proof))
            }
            // Monitoring only checks whether the port is open.
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => None,
            Err(error) => {
                note(Incident::NoTls, || {
                    format!("closed the connection from {address}: TLS failed: {error}")
                });
                None
            }
        }
    }

    /// A connection without TLS. It is listed if this server has a certificate.
    fn plain_stream(&self, stream: TcpStream, address: SocketAddr) -> Stream {
        if self.tls.is_none() {
            return Stream::Plain(stream);
        }
        let _listed = Box::new(self.plain.list(&address.to_string(), stream.as_raw_fd()));
        Stream::Tolerated { stream, _listed }
    }

    /// Checks whether a client with this TLS proof may stay connected.
    ///
    /// # Errors
    /// Why not.
    pub(crate) fn admit_client(&self, proof: &Proof) -> Result<(), &'static str> {
        let needs = self.security.client_certificates == ClientCertificates::Need;
        match (proof.binding, &proof.subject) {
            _ if self.tls.is_none() => Ok(()),
            (None, _) if self.port_tls != PortTls::Required => Ok(()),
            (None, _) => Err("this port requires TLS"),
            (_, None) if needs => {
                Err("this port requires a client certificate, whose key must not be RSA-PSS")
            }
            _ => Ok(()),
        }
    }

    /// Connects to another member, with TLS if this server has a certificate. Also returns the TLS
    /// channel binding.
    ///
    /// # Errors
    /// If there is no connection, or the certificate of the other end is not that of a member.
    pub(crate) async fn dial(&self, address: &str) -> io::Result<(Stream, Option<Binding>)> {
        let open = async || {
            let stream = match self.proxy {
                Some(proxy) => peer_proxy::connect(proxy, address).await?,
                None => otterkeeper_client::connect_tcp(address).await?,
            };
            stream.set_nodelay(true)?;
            Ok::<_, io::Error>(stream)
        };
        let stream = open().await?;
        let Some(tls) = &self.tls else {
            return Ok((Stream::Plain(stream), None));
        };
        match tls.connect(stream, host_of(address)).await {
            Ok((stream, binding)) => Ok((Stream::Encrypted(stream), Some(binding))),
            Err(_) if self.security.is_member_tls_optional() => {
                Ok((Stream::Plain(open().await?), None))
            }
            Err(error) => Err(error),
        }
    }

    /// A copy that uses the certificate files as they are now; `None` if they have not changed.
    ///
    /// # Errors
    /// If the files cannot be used.
    pub(crate) async fn with_changed_certificates(&self) -> io::Result<Option<Self>> {
        let Some(tls) = &self.tls else {
            return Ok(None);
        };
        Ok(tls.reread().await?.map(|tls| Self {
            tls: Some(Rc::new(tls)),
            ..self.clone()
        }))
    }

    pub(crate) fn is_certified_for(&self, host: &str) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.is_for(host))
    }

    /// Uses the certificates of such a copy for all new connections.
    pub(crate) fn adopt_certificates(&self, copy: &Self) {
        if let Some((own, new)) = self.tls.as_ref().zip(copy.tls.as_ref()) {
            own.adopt(new);
        }
    }

    /// A copy that has other secrets.
    pub(crate) fn with_secrets(&self, secrets: Secrets) -> Self {
        let mut copy = self.clone();
        Arc::make_mut(&mut copy.security).secrets = SharedSecrets::new(secrets);
        copy
    }

    /// Records why a reload has failed, or that it has not. Returns whether that is news.
    pub(crate) fn note_reload(&self, what: Reloaded, failure: Option<String>) -> bool {
        let noted = &mut self.failed_reloads.borrow_mut()[what as usize];
        mem::replace(noted, failure) != *noted
    }

    pub(crate) fn failed_reloads(&self) -> impl Iterator<Item = String> + use<> {
        self.failed_reloads.borrow().clone().into_iter().flatten()
    }
}

/// Waits for input. Returns its first byte, and whether it is a plain request.
async fn peek(stream: &TcpStream) -> Option<(u8, bool)> {
    poll_fn(|cx| {
        // Kept out of the future's state, which every idle connection holds.
        let mut bytes = [0; PEEK_BYTES];
        let mut input = ReadBuf::new(&mut bytes);
        stream.poll_peek(cx, &mut input).map(|peeked| {
            let input = input.filled().get(..peeked.ok()?)?;
            Some((*input.first()?, is_plain_request(input)))
        })
    })
    .await
}

/// Whether this is the whole head of an HTTP request that asks for no WebSocket. It only decides
/// who goes first, so it need not be parsed.
fn is_plain_request(input: &[u8]) -> bool {
    let contains = |text: &[u8]| {
        let mut windows = input.windows(text.len());
        windows.any(|window| window.eq_ignore_ascii_case(text))
    };
    contains(b"\r\n\r\n") && !contains(b"\nupgrade:")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_head_without_an_upgrade_is_a_plain_request() {
        assert!(is_plain_request(
            b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n"
        ));
        assert!(!is_plain_request(b"GET /healthz HTTP/1.1\r\nHost: a\r\n"));
        assert!(!is_plain_request(
            b"GET /ws HTTP/1.1\r\nUpgrade: websocket\r\n\r\n"
        ));
    }
}
