//! TLS to ZooKeeper: from a mirror to a leader with `sslQuorum`, and from the check to a secure
//! client port.

use std::io;
use std::net::TcpStream;
use std::sync::Arc;

use otterkeeper_client::pem;
use rustls::client::WantsClientCert;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, ConfigBuilder, StreamOwned, WantsVerifier};

use super::verifier::MemberVerifier;
use super::{provider, stores};
use crate::security::{Secret, StoreFile};

type Builder<State> = ConfigBuilder<ClientConfig, State>;

#[derive(Clone)]
pub(crate) struct QuorumConnector(Arc<ClientConfig>);

impl QuorumConnector {
    /// Reads the key store `own` and the trust store `trusted`.
    ///
    /// # Errors
    /// If a store cannot be read, or the key does not match the certificate.
    pub(crate) fn load(
        own: &StoreFile,
        trusted: &StoreFile,
        verifies_host: bool,
    ) -> io::Result<Self> {
        let password = trusted.password.as_ref().map(Secret::text);
        let trusted = &*trusted.path;
        let authorities = stores::trusted(&pem::read(trusted)?, trusted, password)?;
        let pinned = pem::certificates(&authorities, trusted)?;
        let authorities = pem::authorities(&authorities, trusted)?;
        let config = if verifies_host {
            builder()?.with_root_certificates(authorities)
        } else {
            verifying(MemberVerifier::new(Some(authorities), pinned, provider())?)?
        };
        Self::presenting(own, config)
    }

    /// Accepts any server, so it is only for what may also be asked without TLS.
    pub(crate) fn unverified(own: &StoreFile) -> io::Result<Self> {
        let anyone = MemberVerifier::new(None, Vec::new(), provider())?;
        Self::presenting(own, verifying(anyone)?)
    }

    fn presenting(own: &StoreFile, config: Builder<WantsClientCert>) -> io::Result<Self> {
        let password = own.password.as_ref().map(Secret::text);
        let own = &*own.path;
        let keys = stores::identity(&pem::read(own)?, own, password)?;
        let (chain, key) = (
            pem::certificates(&keys, own)?,
            pem::private_key(&keys, own)?,
        );
        let config = config.with_client_auth_cert(chain, key);
        let config = config.map_err(|error| pem::unfit(&error, own, own))?;
        Ok(Self(Arc::new(config)))
    }

    /// The handshake takes place with the first read or write.
    pub(crate) fn connect(
        &self,
        stream: TcpStream,
        host: &str,
    ) -> io::Result<StreamOwned<ClientConnection, TcpStream>> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let connection = ClientConnection::new(Arc::clone(&self.0), name);
        Ok(StreamOwned::new(
            connection.map_err(io::Error::other)?,
            stream,
        ))
    }
}

fn builder() -> io::Result<Builder<WantsVerifier>> {
    ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)
}

fn verifying(verifier: MemberVerifier) -> io::Result<Builder<WantsClientCert>> {
    let config = builder()?.dangerous();
    Ok(config.with_custom_certificate_verifier(Arc::new(verifier)))
}
