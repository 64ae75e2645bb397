//! TLS of a server: its own certificate, the authorities that it trusts, and what the other end of a connection has
//! proved. `gate` decides which connections need it.

mod inspect;
mod subject;
mod verifier;

use core::cell::RefCell;
use core::net::IpAddr;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use otterkeeper_client::pem;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

pub(crate) use self::subject::subject_of;
use self::verifier::MemberVerifier;
use crate::expiry::{self, Validity};
use crate::security::{ClientCertificates, Security};
use crate::stream::{Binding, Encrypted, Proof};

/// The label by which both ends derive a number that no other connection has.
const BINDING: &[u8] = b"EXPORTER-otterkeeper-members";

/// The certificates of this server, and what follows from them for connections.
pub(crate) struct Tls {
    files: Files,
    /// What the files held when they were read last.
    contents: RefCell<Contents>,
    present: RefCell<Present>,
}

struct Files {
    certificate: PathBuf,
    key: PathBuf,
    authorities: Option<PathBuf>,
    member_authorities: Option<PathBuf>,
}

#[derive(PartialEq, Eq)]
struct Contents {
    certificate: Vec<u8>,
    key: Vec<u8>,
    authorities: Option<Vec<u8>>,
    member_authorities: Option<Vec<u8>>,
}

/// What new connections use.
#[derive(Clone)]
struct Present {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
    /// Tells the certificates of members.
    members: Option<Arc<dyn ClientCertVerifier>>,
}

impl Tls {
    /// Reads the files of the settings; `None` if they name no certificate.
    ///
    /// # Errors
    /// If a file cannot be read, or the key does not fit the certificate.
    pub(crate) fn load(security: &Security) -> io::Result<Option<Self>> {
        let (Some(certificate), Some(key)) = (&security.certificate, &security.key) else {
            return Ok(None);
        };
        let asks = security.client_certificates != ClientCertificates::None;
        let files = Files {
            certificate: certificate.clone(),
            key: key.clone(),
            authorities: security.authorities.clone().filter(|_| asks),
            member_authorities: security.member_authorities.clone(),
        };
        let contents = files.read()?;
        let validities = files.validities(&contents)?;
        let tls = Self {
            present: RefCell::new(files.present(&contents)?),
            contents: RefCell::new(contents),
            files,
        };
        tls.announce(validities);
        Ok(Some(tls))
    }

    /// Why some clients will refuse the certificate of this server, if that is foreseeable.
    pub(crate) fn flaw(&self) -> Option<String> {
        inspect::flaw(&self.contents.borrow().certificate, &self.files.certificate)
    }

    /// Logs what is wrong with the certificates that have just come into use.
    fn announce(&self, validities: Vec<Validity>) {
        expiry::track(validities);
        if let Some(flaw) = self.flaw() {
            tracing::warn!("{flaw}");
        }
    }

    /// Reads the files again. New connections use what they hold. Returns whether that is something new. Also repeats
    /// the warnings about expiry when they are due.
    ///
    /// # Errors
    /// If the files cannot be used. What they held before stays in use.
    pub(crate) fn reload(&self) -> io::Result<bool> {
        let outcome = self.replace_if_changed();
        expiry::remind();
        outcome
    }

    fn replace_if_changed(&self) -> io::Result<bool> {
        let contents = self.files.read()?;
        if *self.contents.borrow() == contents {
            return Ok(false);
        }
        let validities = self.files.validities(&contents)?;
        self.present.replace(self.files.present(&contents)?);
        self.contents.replace(contents);
        self.announce(validities);
        Ok(true)
    }

    /// Encrypts a connection that was accepted.
    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
    ) -> io::Result<(Box<dyn Encrypted>, Proof)> {
        let Present {
            acceptor, members, ..
        } = self.present.borrow().clone();
        let stream = acceptor.accept(stream).await.map_err(inspect::explained)?;
        let (_, session) = stream.get_ref();
        let chain = session.peer_certificates().unwrap_or_default();
        let is_member = |verifier: &Arc<dyn ClientCertVerifier>| is_trusted(chain, &**verifier);
        let proof = Proof {
            binding: Some(
                session
                    .export_keying_material([0; 32], BINDING, None)
                    .map_err(io::Error::other)?,
            ),
            subject: chain
                .first()
                .and_then(|own| subject_of(own))
                .map(Into::into),
            is_member: members.as_ref().is_some_and(is_member),
        };
        Ok((Box::new(stream), proof))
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
        let (_, session) = stream.get_ref();
        let binding = session.export_keying_material([0; 32], BINDING, None);
        let binding = binding.map_err(io::Error::other)?;
        Ok((Box::new(stream), binding))
    }
}

impl Files {
    fn read(&self) -> io::Result<Contents> {
        let read = |file: &Option<PathBuf>| file.as_deref().map(pem::read).transpose();
        Ok(Contents {
            certificate: pem::read(&self.certificate)?,
            key: pem::read(&self.key)?,
            authorities: read(&self.authorities)?,
            member_authorities: read(&self.member_authorities)?,
        })
    }

    fn validities(&self, contents: &Contents) -> io::Result<Vec<Validity>> {
        let mut all = inspect::validities(expiry::OWN, &contents.certificate, &self.certificate)?;
        for (setting, pem, file) in [
            ("tls-ca", &contents.authorities, &self.authorities),
            (
                "member-ca",
                &contents.member_authorities,
                &self.member_authorities,
            ),
        ] {
            if let (Some(pem), Some(file)) = (pem, file) {
                all.extend(inspect::validities(setting, pem, file)?);
            }
        }
        Ok(all)
    }

    fn present(&self, contents: &Contents) -> io::Result<Present> {
        let authorities = trusted(&contents.authorities, self.authorities.as_deref())?;
        let members = trusted(
            &contents.member_authorities,
            self.member_authorities.as_deref(),
        )?;
        let chain = || pem::certificates(&contents.certificate, &self.certificate);
        let key = || pem::private_key(&contents.key, &self.key);
        let unfit = |error| pem::unfit(&error, &self.certificate, &self.key);
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());

        let mut all = RootCertStore::empty();
        let stores = [&authorities, &members].into_iter().flatten();
        stores.for_each(|store| all.extend(store.roots.iter().cloned()));
        let accepts = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?;
        let accepts = match all.is_empty() {
            true => accepts.with_no_client_auth(),
            // `gate` refuses clients without a certificate, because monitoring needs none.
            false => accepts.with_client_cert_verifier(
                WebPkiClientVerifier::builder_with_provider(Arc::new(all), Arc::clone(&provider))
                    .allow_unauthenticated()
                    .build()
                    .map_err(io::Error::other)?,
            ),
        };
        let mut accepts = accepts.with_single_cert(chain()?, key()?).map_err(unfit)?;
        accepts.alpn_protocols = vec![b"http/1.1".to_vec()];

        let known = members.clone().or(authorities);
        let verifier = MemberVerifier::new(known, Arc::clone(&provider))?;
        let dials = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_auth_cert(chain()?, key()?)
            .map_err(unfit)?;
        let members = members.map(|store| {
            WebPkiClientVerifier::builder_with_provider(Arc::new(store), provider).build()
        });
        Ok(Present {
            acceptor: TlsAcceptor::from(Arc::new(accepts)),
            connector: TlsConnector::from(Arc::new(dials)),
            members: members.transpose().map_err(io::Error::other)?,
        })
    }
}

fn trusted(pem: &Option<Vec<u8>>, file: Option<&Path>) -> io::Result<Option<RootCertStore>> {
    let both = pem.as_deref().zip(file);
    both.map(|(pem, file)| pem::authorities(pem, file))
        .transpose()
}

/// Whether the other end has shown a certificate that this verifier accepts.
fn is_trusted(chain: &[CertificateDer<'_>], verifier: &dyn ClientCertVerifier) -> bool {
    let Some((own, above)) = chain.split_first() else {
        return false;
    };
    verifier
        .verify_client_cert(own, above, UnixTime::now())
        .is_ok()
}
