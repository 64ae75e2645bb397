//! TLS of a server: its own certificate, the authorities that it trusts, and what the other end of
//! a connection has proved. `transport` decides which connections need it.

mod client_verifier;
mod encrypted_key;
mod frame_records;
mod host;
mod inspect;
mod pem_files;
mod quorum;
pub(crate) mod stores;
mod subject;
mod verifier;

use core::cell::RefCell;
use core::net::IpAddr;
use std::io;
use std::rc::Rc;
use std::sync::Arc;

use otterkeeper_client::pem;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{CertificateError, ClientConfig, RootCertStore, ServerConfig};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use self::client_verifier::ClientVerifier;
use self::frame_records::FrameRecords;
use self::pem_files::{Content, Each, Pem, Source};
pub(crate) use self::quorum::QuorumConnector;
pub use self::subject::subject_of;
use self::verifier::MemberVerifier;
use super::stream::{Binding, Encrypted, Proof, Protocol};
use crate::os::background;
use crate::security::Security;
use crate::telemetry::certificate_expiry::{self, Validity};

/// The label from which both ends derive the TLS channel binding.
const BINDING: &[u8] = b"EXPORTER-otterkeeper-members";

/// The longest record that is sent. Records of the protocol's maximum, 16 KiB, were slow to copy on
/// an AMD EPYC, so that long replies took up to 30 % more CPU time.
const RECORD_BYTES: usize = 12_000;

/// The certificates of this server, and what follows from them for connections.
pub(crate) struct Tls {
    files: Arc<Each<Source>>,
    /// The contents of the files when they were last read.
    contents: RefCell<Arc<Each<Content>>>,
    present: RefCell<Rc<Present>>,
    verifies_member_hosts: bool,
    skips_incoming_hosts: bool,
}

/// The TLS configuration for new connections.
struct Present {
    http: TlsAcceptor,
    zookeeper: TlsAcceptor,
    connector: TlsConnector,
    /// Verifies the certificates of clients.
    clients: Option<Arc<dyn ClientCertVerifier>>,
    /// Verifies the certificates of members.
    members: Option<Arc<dyn ClientCertVerifier>>,
    own: Vec<CertificateDer<'static>>,
    validities: Vec<Validity>,
    flaw: Option<String>,
}

impl Tls {
    /// Reads the files of the settings; `None` if they name no certificate.
    ///
    /// # Errors
    /// If a file cannot be read, or the key does not match the certificate.
    pub(crate) fn load(security: &Security) -> io::Result<Option<Self>> {
        let Some(files) = Each::of(security) else {
            return Ok(None);
        };
        let contents = files.read()?;
        let present = Present::new(&contents.decode()?)?;
        present.announce();
        Ok(Some(Self {
            files: Arc::new(files),
            contents: RefCell::new(Arc::new(contents)),
            present: RefCell::new(Rc::new(present)),
            verifies_member_hosts: security.verifies_member_hosts,
            skips_incoming_hosts: security.skips_incoming_hosts,
        }))
    }

    /// Why some clients will refuse the certificate of this server, if that is foreseeable.
    pub(crate) fn flaw(&self) -> Option<String> {
        self.present.borrow().flaw.clone()
    }

    /// Whether members that check host names can accept this server as `host`. It blocks while it
    /// asks DNS.
    pub(crate) fn is_for(&self, host: &str) -> bool {
        let present = self.present.borrow();
        present
            .own
            .first()
            .is_some_and(|own| host::may_fit(own, host))
    }

    /// Whether this server's certificate may be used for outgoing connections.
    pub(crate) fn can_dial(&self) -> bool {
        let present = self.present.borrow();
        is_trusted(&present.own, present.members.as_deref())
            || present
                .own
                .first()
                .is_some_and(|own| inspect::allows_clients(own))
    }

    /// Why members with the same settings would reject this server's certificate.
    pub(crate) fn self_rejection(&self) -> Option<String> {
        let present = self.present.borrow();
        let (own, above) = present.own.split_first()?;
        let (setting, verifier) = match (&present.members, &present.clients) {
            (Some(members), _) => ("member-ca", members),
            (None, clients) => ("tls-ca", clients.as_ref()?),
        };
        let error = verifier
            .verify_client_cert(own, above, UnixTime::now())
            .err()?;
        (error == CertificateError::UnknownIssuer.into()).then(|| {
            format!(
                "no CA in --{setting} has issued --tls-cert, so the other members would reject it"
            )
        })
    }

    /// Reads the files again; `None` if they have not changed.
    ///
    /// # Errors
    /// If the files cannot be used.
    pub(crate) async fn reread(&self) -> io::Result<Option<Self>> {
        let (files, before) = (Arc::clone(&self.files), Arc::clone(&self.contents.borrow()));
        let read = move || -> io::Result<_> {
            let contents = files.read()?;
            if contents == *before {
                return Ok(None);
            }
            Ok(Some((Present::new(&contents.decode()?)?, contents)))
        };
        let changed = background::run("certificates", read).await??;
        Ok(changed.map(|(present, contents)| Self {
            files: Arc::clone(&self.files),
            contents: RefCell::new(Arc::new(contents)),
            present: RefCell::new(Rc::new(present)),
            ..*self
        }))
    }

    /// Uses what [`Self::reread`] has found for new connections.
    pub(crate) fn adopt(&self, new: &Self) {
        new.present.borrow().announce();
        self.present.replace(Rc::clone(&new.present.borrow()));
        self.contents.replace(Arc::clone(&new.contents.borrow()));
    }

    /// Encrypts a connection that was accepted.
    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
        protocol: Protocol,
    ) -> io::Result<(Box<dyn Encrypted>, Proof)> {
        let present = Rc::clone(&self.present.borrow());
        let (acceptor, members) = match protocol {
            Protocol::Http => (&present.http, present.members.as_deref()),
            Protocol::ZooKeeper => (&present.zookeeper, None),
        };
        let stream = acceptor.accept(stream).await.map_err(inspect::explained)?;
        let (socket, session) = stream.get_ref();
        let chain = session.peer_certificates().unwrap_or_default();
        // The handshake has verified the chain, but with members it may have done so against their
        // authorities.
        let is_client = members.is_none() || is_trusted(chain, present.clients.as_deref());
        let own = chain.first().filter(|_| is_client);
        let binding = session.export_keying_material([0; 32], BINDING, None);
        let proof = Proof {
            binding: Some(binding.map_err(io::Error::other)?),
            subject: own.and_then(|own| subject_of(own)).map(Into::into),
            is_member: is_trusted(chain, members)
                && (self.skips_incoming_hosts || self.fits_host(chain, socket, None).await),
        };
        match protocol {
            Protocol::Http => Ok((Box::new(stream), proof)),
            Protocol::ZooKeeper => Ok((Box::new(FrameRecords::new(stream)), proof)),
        }
    }

    /// Encrypts a connection to another member.
    pub(crate) async fn connect(
        &self,
        stream: TcpStream,
        host: &str,
    ) -> io::Result<(Box<dyn Encrypted>, Binding)> {
        let connector = self.present.borrow().connector.clone();
        let name = match host.parse::<IpAddr>() {
            Ok(address) => ServerName::IpAddress(address.into()),
            Err(_) => ServerName::try_from(host.to_owned()).map_err(io::Error::other)?,
        };
        let stream = connector
            .connect(name, stream)
            .await
            .map_err(inspect::explained)?;
        let (socket, session) = stream.get_ref();
        let chain = session.peer_certificates().unwrap_or_default();
        if !self.fits_host(chain, socket, Some(host)).await {
            return Err(io::Error::other(format!(
                "its certificate is not valid for {host}, which --member-verify-host requires; to \
                 disable the check in zoo.cfg, set ssl.quorum.hostnameVerification=false"
            )));
        }
        let binding = session.export_keying_material([0; 32], BINDING, None);
        let binding = binding.map_err(io::Error::other)?;
        Ok((Box::new(stream), binding))
    }

    /// Whether a member's certificate names the other end of the socket, or need not.
    async fn fits_host(
        &self,
        chain: &[CertificateDer<'_>],
        socket: &TcpStream,
        dialled: Option<&str>,
    ) -> bool {
        match (chain.first(), socket.peer_addr()) {
            _ if !self.verifies_member_hosts => true,
            (Some(own), Ok(address)) => host::fits(own, address.ip(), dialled).await,
            _ => false,
        }
    }
}

impl Present {
    fn new(files: &Each<Pem>) -> io::Result<Self> {
        let validities = files.validities()?;
        let (clients, members) = (
            files.authorities.as_ref(),
            files.member_authorities.as_ref(),
        );
        let both = verifier(clients.into_iter().chain(members))?;

        let (certificate, key) = (&files.certificate, &files.key);
        let known = members.or(clients);
        let pinned = known.map(Pem::chain).transpose()?.unwrap_or_default();
        let known = known.map(Pem::authorities).transpose()?;
        let mut dials = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(MemberVerifier::new(
                known,
                pinned,
                provider(),
            )?))
            .with_client_auth_cert(certificate.chain()?, key.key()?)
            .map_err(|error| pem::unfit(&error, &certificate.path, &key.path))?;
        dials.max_fragment_size = Some(RECORD_BYTES);

        let clients = verifier(clients)?;
        let own = (certificate, key);
        let for_zookeeper = files
            .zk_key_store
            .as_ref()
            .map_or(own, |store| (store, store));
        Ok(Self {
            http: acceptor(own, both)?,
            zookeeper: acceptor(for_zookeeper, clients.clone())?,
            connector: TlsConnector::from(Arc::new(dials)),
            clients,
            members: verifier(members)?,
            own: certificate.chain()?,
            validities,
            flaw: files.flaw(),
        })
    }

    /// Logs what is wrong with the certificates that come into use.
    fn announce(&self) {
        certificate_expiry::track(self.validities.clone());
        if let Some(flaw) = &self.flaw {
            tracing::warn!("{flaw}");
        }
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

fn verifier<'a>(
    stores: impl IntoIterator<Item = &'a Pem>,
) -> io::Result<Option<Arc<dyn ClientCertVerifier>>> {
    let (mut authorities, mut pinned) = (RootCertStore::empty(), Vec::new());
    for store in stores {
        authorities.extend(store.authorities()?.roots);
        pinned.extend(store.chain()?);
    }
    if pinned.is_empty() {
        return Ok(None);
    }
    let chain = WebPkiClientVerifier::builder_with_provider(Arc::new(authorities), provider())
        .build()
        .map_err(io::Error::other)?;
    Ok(Some(Arc::new(ClientVerifier { chain, pinned })))
}

fn acceptor(
    (certificate, key): (&Pem, &Pem),
    verifier: Option<Arc<dyn ClientCertVerifier>>,
) -> io::Result<TlsAcceptor> {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_client_cert_verifier(verifier.unwrap_or_else(WebPkiClientVerifier::no_client_auth))
        .with_single_cert(certificate.chain()?, key.key()?)
        .map_err(|error| pem::unfit(&error, &certificate.path, &key.path))?;
    config.max_fragment_size = Some(RECORD_BYTES);
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(TlsAcceptor::from(Arc::new(config)))
}

/// Whether the other end has shown a certificate that this verifier accepts.
fn is_trusted(chain: &[CertificateDer<'_>], verifier: Option<&dyn ClientCertVerifier>) -> bool {
    let (Some((own, above)), Some(verifier)) = (chain.split_first(), verifier) else {
        return false;
    };
    verifier
        .verify_client_cert(own, above, UnixTime::now())
        .is_ok()
}
