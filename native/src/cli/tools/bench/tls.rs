//! TLS over a blocking or non-blocking socket.

use std::io::{self, ErrorKind, Read, Write};
use std::path::Path;
use std::sync::Arc;

use otterkeeper_client::pem;
use rustls::client::Resumption;
use rustls::{ClientConfig, ClientConnection};

/// The settings of a client that trusts the certificate authorities in this file.
pub(super) fn config(authority: &Path) -> anyhow::Result<Arc<ClientConfig>> {
    let trusted = pem::authorities(&pem::read(authority)?, authority)?;
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(trusted)
        .with_no_client_auth();
    // Real clients are processes of their own, and would not share tickets.
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

/// Unlike `rustls::Stream`, this keeps reading while writes are blocked. Otherwise it would
/// deadlock with a server that accepts no more requests until its replies are read.
pub(super) struct Tls(ClientConnection);

impl Tls {
    pub(super) fn new(config: &Arc<ClientConfig>, host: &str) -> io::Result<Self> {
        let name = host.to_owned().try_into().map_err(io::Error::other)?;
        let mut tls = ClientConnection::new(Arc::clone(config), name).map_err(io::Error::other)?;
        tls.set_buffer_limit(None);
        Ok(Self(tls))
    }

    pub(super) fn read(
        &mut self,
        socket: &mut (impl Read + Write),
        into: &mut [u8],
    ) -> io::Result<usize> {
        loop {
            match self.0.reader().read(into) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result,
            }
            // The server may be waiting for our part of the handshake.
            match self.flush(socket) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => result?,
            }
            self.0.read_tls(socket)?;
            self.0.process_new_packets().map_err(io::Error::other)?;
        }
    }

    pub(super) fn write(&mut self, socket: &mut impl Write, bytes: &[u8]) -> io::Result<usize> {
        self.flush(socket)?;
        self.0.writer().write(bytes)
    }

    pub(super) fn flush(&mut self, socket: &mut impl Write) -> io::Result<()> {
        while self.0.wants_write() {
            self.0.write_tls(socket)?;
        }
        Ok(())
    }
}
