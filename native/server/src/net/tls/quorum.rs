//! TLS from a mirror to the leader of a ZooKeeper ensemble with `sslQuorum`.

use std::io;
use std::net::TcpStream;
use std::sync::Arc;

use otterkeeper_client::pem;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use super::verifier::MemberVerifier;
use super::{provider, stores};
use crate::security::{Secret, StoreFile};

#[derive(Clone)]
pub(crate) struct QuorumConnector(Arc<ClientConfig>);

impl QuorumConnector {
    /// Reads the key store `own` and the trust store `trusted`.
    ///
    /// # Errors
    /// If a store cannot be read, or the key does not fit the certificate.
    pub(crate) fn load(
        own: &StoreFile,
        trusted: &StoreFile,
        verifies_host: bool,
    ) -> io::Result<Self> {
        let [own_password, password] =
            [own, trusted].map(|store| store.password.as_ref().map(Secret::text));
        let (own, trusted) = (&*own.path, &*trusted.path);
        let keys = stores::identity(&pem::read(own)?, own, own_password)?;
        let (chain, key) = (
            pem::certificates(&keys, own)?,
            pem::private_key(&keys, own)?,
        );
        let authorities = stores::trusted(&pem::read(trusted)?, trusted, password)?;
        let pinned = pem::certificates(&authorities, trusted)?;
        let authorities = pem::authorities(&authorities, trusted)?;

        let config = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?;
        let config = if verifies_host {
            config.with_root_certificates(authorities)
        } else {
            let any_name = Arc::new(MemberVerifier::new(Some(authorities), pinned, provider())?);
            config
                .dangerous()
                .with_custom_certificate_verifier(any_name)
        };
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
