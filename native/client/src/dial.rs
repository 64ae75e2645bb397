//! Connections to servers, with TLS or without. Knows nothing of what they carry.

#[cfg(feature = "tls")]
mod flaws;
#[cfg(feature = "tls")]
pub mod pem;
pub(crate) mod resolver;

use core::fmt;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio_tungstenite::MaybeTlsStream;

/// Why there is no connection to a server.
#[derive(Clone, Debug)]
pub(crate) enum NoConnection {
    /// The server is running, and rejected the client.
    Answered(String),
    /// Nothing has answered in time.
    Silent,
    /// The connection failed, or something other than a server answered.
    Failed(Arc<io::Error>),
}

impl NoConnection {
    pub(crate) fn failed(why: impl fmt::Display) -> Self {
        Self::Failed(Arc::new(io::Error::other(why.to_string())))
    }

    pub(crate) fn into_cause(self) -> Arc<io::Error> {
        match self {
            Self::Answered(_) | Self::Silent => Arc::new(io::Error::other(self)),
            Self::Failed(cause) => cause,
        }
    }
}

impl fmt::Display for NoConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Silent => f.write_str("no answer"),
            Self::Answered(why) => write!(f, "it replied: {why}"),
            Self::Failed(cause) => cause.fmt(f),
        }
    }
}

impl core::error::Error for NoConnection {}

/// TLS settings: how to verify servers, and which client certificate to present.
///
/// The files are reread for each connection, so renewing a certificate does not require a restart.
///
/// ```no_run
/// use otterkeeper_client::{Client, ClientError, ConnectOptions, Tls};
///
/// # async fn example() -> Result<(), ClientError> {
/// let tls = Tls::new().authorities("authority.pem").certificate("ann.pem", "ann-key.pem");
/// let client = Client::connect(ConnectOptions::new(["keeper1:8080"]).tls(tls)).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Tls {
    authorities: Option<PathBuf>,
    certificate: Option<(PathBuf, PathBuf)>,
}

impl Tls {
    /// Creates settings that verify servers against the system's trust store.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Verifies servers against the CA certificates in this PEM file instead of the system's trust
    /// store.
    #[must_use]
    pub fn authorities(mut self, file: impl Into<PathBuf>) -> Self {
        self.authorities = Some(file.into());
        self
    }

    /// Presents a client certificate. `chain` and `key` are PEM files with the certificate chain
    /// and its private key.
    #[must_use]
    pub fn certificate(mut self, chain: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        self.certificate = Some((chain.into(), key.into()));
        self
    }
}

/// Connects to a server, given as `HOST:PORT`.
///
/// # Errors
/// If there is no connection, or the server and this client do not accept each other's
/// certificates.
pub async fn dial(server: &str, tls: Option<&Tls>) -> io::Result<MaybeTlsStream<TcpStream>> {
    let stream = resolver::connect_tcp(server).await?;
    stream.set_nodelay(true)?;
    match tls {
        None => Ok(MaybeTlsStream::Plain(stream)),
        Some(tls) => encrypt(stream, server, tls).await,
    }
}

#[cfg(not(feature = "tls"))]
async fn encrypt(_: TcpStream, _: &str, _: &Tls) -> io::Result<MaybeTlsStream<TcpStream>> {
    Err(io::Error::other("this program was built without TLS"))
}

#[cfg(feature = "tls")]
async fn encrypt(
    stream: TcpStream,
    server: &str,
    tls: &Tls,
) -> io::Result<MaybeTlsStream<TcpStream>> {
    use rustls::pki_types::ServerName;

    let host = server.rsplit_once(':').map_or(server, |(host, _)| host);
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let (config, flaw) = pem::config(tls).map_err(|error| flaws::failed(&error))?;
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    let handshake = async {
        let mut stream = connector.connect(name, stream).await?;
        if flaw.is_some() {
            flaws::await_verdict(&mut stream).await?;
        }
        Ok(MaybeTlsStream::Rustls(stream))
    };
    let outcome = handshake.await;
    outcome.map_err(|error| flaws::of_handshake(error, flaw.as_deref()))
}
