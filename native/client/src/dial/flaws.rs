//! Why a certificate is refused and how to fix it, in place of the TLS library's error names.

use core::fmt::Display;
use core::future::poll_fn;
use core::pin::Pin;
use core::task::Poll;
use core::time::Duration;
use std::io::{self, ErrorKind};

use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, RootCertStore};
use tokio::io::{AsyncRead, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;

use super::NoConnection;

/// How long to wait for a server that neither refuses a certificate nor confirms it.
const VERDICT_LIMIT: Duration = Duration::from_secs(1);

const VERSION_1: &str = "is an X.509 version 1 certificate, which is not supported: sign the request again, adding \
    `-extfile <(echo subjectAltName=DNS:HOST)` to `openssl x509 -req`";
const AUTHORITY: &str = "is marked as a certificate authority (CA:TRUE), so it cannot identify a server or a client: create it again, \
    adding `-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:HOST` to `openssl req -x509`";
const NAMELESS: &str = "has no subjectAltName, and the common name does not count: create it again, adding \
    `-addext subjectAltName=DNS:HOST` to `openssl req -x509`, or `-extfile <(echo subjectAltName=DNS:HOST)` to \
    `openssl x509 -req` (IP:ADDRESS for an address)";

/// What an error says about a certificate, as the rest of a sentence that starts with "the
/// certificate".
#[must_use]
pub fn explain(error: &Error) -> Option<&'static str> {
    let Error::InvalidCertificate(error) = error else {
        return None;
    };
    Some(match error {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "has expired: renew it, for example with `otterkeeper certificate renew`"
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "is not valid yet: check the clocks"
        }
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "is not signed by a trusted authority"
        }
        CertificateError::NotValidForNameContext { presented, .. } if presented.is_empty() => {
            NAMELESS
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. } => {
            "is signed with SHA-1 or another unsupported algorithm: sign it again with SHA-256"
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "has the wrong extended key usage: clients need clientAuth, servers need serverAuth, and \
             anyExtendedKeyUsage does not count"
        }
        // rustls has no variants for these, and does not export their type.
        CertificateError::Other(other) => match &*other.to_string() {
            "UnsupportedCertVersion" => VERSION_1,
            "CaUsedAsEndEntity" => AUTHORITY,
            "UnsupportedCriticalExtension" => {
                "has an unsupported critical extension, such as certificatePolicies: issue it again \
                 without `critical`"
            }
            _ => return None,
        },
        _ => return None,
    })
}

/// Why this library refuses a certificate whoever signed it, in the form of [`explain`].
#[must_use]
pub fn flaw(certificate: &CertificateDer<'_>) -> Option<&'static str> {
    let check = |parsed: ParsedCertificate<'_>| {
        let nobody = RootCertStore::empty();
        verify_server_cert_signed_by_trust_anchor(&parsed, &nobody, &[], UnixTime::now(), &[])
    };
    match ParsedCertificate::try_from(certificate).and_then(check) {
        Ok(()) | Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => None,
        Err(error) => explain(&error),
    }
}

/// Waits until the server has judged the client's certificate, which in TLS 1.3 happens after the
/// client's handshake ends. An alert means rejection, and a session ticket acceptance.
pub(super) async fn await_verdict(stream: &mut TlsStream<TcpStream>) -> io::Result<()> {
    // Servers send no data before the first request, so this read consumes none.
    let verdict = poll_fn(|cx| {
        let read = Pin::new(&mut *stream).poll_read(cx, &mut ReadBuf::new(&mut [0]));
        if read.is_pending() && 0 < stream.get_ref().1.tls13_tickets_received() {
            Poll::Ready(Ok(()))
        } else {
            read
        }
    });
    timeout(VERDICT_LIMIT, verdict).await.unwrap_or(Ok(()))
}

/// Rewords a failed handshake. `own_flaw` says what is wrong with the client's certificate, if
/// anything.
pub(super) fn of_handshake(error: io::Error, own_flaw: Option<&str>) -> io::Error {
    let Some(cause) = error.get_ref().and_then(|error| error.downcast_ref()) else {
        return error;
    };
    let why = match (cause, own_flaw, explain(cause)) {
        // A server without TLS replies with something that is not a TLS record.
        (Error::InvalidMessage(_), ..) => "it does not speak TLS".to_owned(),
        (Error::AlertReceived(_), Some(flaw), _) => flaw.to_owned(),
        (.., Some(why)) => format!("its certificate {why}"),
        _ => cause.to_string(),
    };
    failed(&why)
}

/// The error for a server that accepted the connection, so that it is not mistaken for one that is
/// down.
pub(super) fn failed(why: &dyn Display) -> io::Error {
    io::Error::new(
        ErrorKind::InvalidData,
        NoConnection::Answered(format!("TLS failed: {why}")),
    )
}
