//! What every connection passes first, to this server and to other members: TLS, if the server has a certificate. A port
//! takes connections with TLS and without; the settings say which of the latter may stay.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::rc::Rc;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio::time::timeout;

use super::lobby::{Guest, LONG_MOMENT, Lobby, Room, Ticket};
use super::peer_proxy;
use super::plain_connections::Plain;
use super::stream::{Binding, Proof, Protocol, Stream};
use super::throttle::Turns;
use super::tls::Tls;
use crate::os::address::host_of;
use crate::security::{ClientCertificates, PortTls, Security};
use crate::telemetry::incidents::{Incident, note};

/// How many TLS handshakes advance between two steps of the node.
const HANDSHAKE_STEPS: usize = 16;

/// Time for the handshake of TLS.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);
/// Time between two looks at the files of the certificates.
const RELOAD_EVERY: Duration = Duration::from_secs(10);
/// The first byte of every TLS connection. No HTTP request begins with it, and no packet of ZooKeeper's protocol is so
/// long.
const HANDSHAKE: u8 = 0x16;
/// The most memory that a handshake uses. One of its messages can have 64 KiB.
const HANDSHAKE_BYTES: u64 = 80 << 10;
/// What a connection uses after its handshake, with an ordinary request.
const ESTABLISHED_BYTES: u64 = 24 << 10;
/// Newcomers wait this long at most for idle connections. Members and `doctor` give up after 2 s.
const ESTABLISHED_MOMENT: Duration = Duration::from_secs(1);

/// Where a port's connections with TLS wait to be identified. Idle ones delay no handshake.
#[derive(Clone)]
pub(crate) struct TlsRooms {
    handshake: Room,
    established: Room,
}

#[derive(Clone)]
pub(crate) struct Gate {
    security: Arc<Security>,
    tls: Option<Rc<Tls>>,
    protocol: Protocol,
    port_tls: PortTls,
    turns: Rc<Turns>,
    /// The proxy for all connections to other members, with which `otterkeeper dev` splits its cluster.
    proxy: Option<SocketAddr>,
    plain: Plain,
    lobby: Lobby,
}

impl Gate {
    /// The gate that these settings describe.
    ///
    /// # Errors
    /// If the files of the certificates cannot be used.
    pub(crate) fn new(security: Security, proxy: Option<SocketAddr>) -> io::Result<Rc<Self>> {
        Ok(Rc::new(Self {
            tls: Tls::load(&security)?.map(Rc::new),
            protocol: Protocol::Http,
            port_tls: match security.allows_plain_clients {
                true => PortTls::Optional,
                false => PortTls::Required,
            },
            security: Arc::new(security),
            turns: Turns::new(HANDSHAKE_STEPS),
            proxy,
            plain: Plain::default(),
            lobby: Lobby::default(),
        }))
    }

    /// A gate that everything passes.
    pub(crate) fn open() -> Rc<Self> {
        Rc::new(Self {
            security: Arc::default(),
            tls: None,
            protocol: Protocol::Http,
            port_tls: PortTls::Off,
            turns: Turns::new(HANDSHAKE_STEPS),
            proxy: None,
            plain: Plain::default(),
            lobby: Lobby::default(),
        })
    }

    /// The gate of a port for ZooKeeper's clients. Without `tls`, it demands TLS if this one does.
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

    pub(crate) const fn lobby(&self) -> &Lobby {
        &self.lobby
    }

    pub(crate) fn tls_rooms(&self) -> TlsRooms {
        TlsRooms {
            handshake: self.lobby.room(HANDSHAKE_BYTES, LONG_MOMENT),
            established: self.lobby.room(ESTABLISHED_BYTES, ESTABLISHED_MOMENT),
        }
    }

    /// Lets a connection in. If it starts with TLS, it moves through `rooms`. `None` if it has
    /// ended.
    pub(crate) async fn enter(
        &self,
        stream: TcpStream,
        (guest, ticket): (&mut Guest, &mut Ticket),
        rooms: &TlsRooms,
    ) -> Option<(Stream, Proof)> {
        let Some(tls) = &self.tls else {
            return Some((Stream::Plain(stream), Proof::default()));
        };
        let address = &guest.address().to_string();
        let enter = async {
            let mut first = [0];
            match timeout(HANDSHAKE_LIMIT, stream.peek(&mut first)).await?? {
                0 => Err(io::Error::from(ErrorKind::UnexpectedEof)),
                _ if first == [HANDSHAKE] && self.port_tls != PortTls::Off => {
                    guest.move_to(&rooms.handshake, ticket).await;
                    let handshake = self.turns.run(tls.accept(stream, self.protocol));
                    let (stream, proof) = timeout(HANDSHAKE_LIMIT, handshake).await??;
                    guest.move_to(&rooms.established, ticket).await;
                    Ok((Stream::Encrypted(stream), proof))
                }
                _ => {
                    let _listed = Box::new(self.plain.list(address, stream.as_raw_fd()));
                    Ok((Stream::Tolerated { stream, _listed }, Proof::default()))
                }
            }
        };
        // In a box, or the task of each connection would keep kilobytes of room for a handshake.
        match Box::pin(enter).await {
            Ok(entered) => Some(entered),
            // Monitoring looks whether the port is open.
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => None,
            Err(error) => {
                note(Incident::NoTls, || {
                    format!("closed the connection from {address}: TLS failed: {error}")
                });
                None
            }
        }
    }

    /// Whether a client may stay that has proved this.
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

    /// Connects to another member, with TLS if this server has a certificate. The binding is that of the connection.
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

    /// Reads renewed certificates for as long as it is polled. `asked` ends when an operator asks for that.
    pub(crate) async fn keep_fresh(&self, mut asked: impl AsyncFnMut()) {
        let mut told = String::new();
        loop {
            // A time that has passed is no error here.
            let _ = timeout(RELOAD_EVERY, asked()).await;
            let outcome = self.tls.as_deref().map_or(Ok(false), Tls::reload);
            match outcome {
                Ok(false) => {}
                Ok(true) => {
                    tracing::info!("the certificates have changed, and new connections use them")
                }
                Err(error) if told == error.to_string() => {}
                Err(error) => {
                    tracing::error!(
                        "the certificates have changed, but the new ones cannot be used: {error}"
                    );
                    told = error.to_string();
                }
            }
        }
    }
}
