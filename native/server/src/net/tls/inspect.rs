//! What an operator should know about a certificate before clients fail on it.

use core::time::Duration;
use std::io;
use std::path::Path;
use std::time::SystemTime;

use otterkeeper_client::pem;
use rustls::pki_types::CertificateDer;
use rustls::server::ParsedCertificate;
use x509_parser::oid_registry::OID_PKCS1_RSASSAPSS;
use x509_parser::prelude::{ASN1Time, FromDer, X509Certificate};
use x509_parser::public_key::PublicKey;

use super::subject::subject_of;
use crate::telemetry::certificate_expiry::Validity;

/// When each certificate in `pem` is valid. `pem` is the content of `file`, which `setting` names.
pub(super) fn validities(
    setting: &'static str,
    pem: &[u8],
    file: &Path,
) -> io::Result<Vec<Validity>> {
    let time = |time: ASN1Time| {
        SystemTime::UNIX_EPOCH + Duration::from_secs(time.timestamp().try_into().unwrap_or(0))
    };
    let all = pem::certificates(pem, file)?;
    // Whether a certificate is usable is for the TLS library to decide.
    let parsed = all.iter().filter_map(|der| {
        let (_, certificate) = X509Certificate::from_der(der).ok()?;
        Some(Validity {
            setting,
            file: file.to_owned(),
            subject: subject_of(der).unwrap_or_default(),
            name: certificate.subject().as_raw().to_vec(),
            issuer: certificate.issuer().as_raw().to_vec(),
            from: time(certificate.validity().not_before),
            until: time(certificate.validity().not_after),
        })
    });
    Ok(parsed.collect())
}

/// Why members and the command line will refuse the first certificate in `pem`, although other
/// clients may accept it.
pub(super) fn flaw(pem: &[u8], file: &Path) -> Option<String> {
    let chain = pem::certificates(pem, file).ok()?;
    let (_, own) = X509Certificate::from_der(chain.first()?).ok()?;
    // `certificate_expiry` reports the dates.
    let why = pem::flaw(chain.first()?).filter(|_| own.validity().is_valid())?;
    Some(format!("the certificate in {} {why}", file.display()))
}

/// Whether a certificate is itself in a trust store, and current. It then needs no chain, as in
/// Java.
pub(super) fn is_pinned(own: &CertificateDer<'_>, store: &[CertificateDer<'_>]) -> bool {
    store.contains(own)
        && X509Certificate::from_der(own)
            .is_ok_and(|(_, certificate)| certificate.validity().is_valid())
}

pub(super) fn allows_clients(der: &[u8]) -> bool {
    X509Certificate::from_der(der).is_ok_and(|(_, certificate)| {
        certificate
            .extended_key_usage()
            .is_ok_and(|usage| usage.is_none_or(|usage| usage.value.client_auth))
    })
}

/// Why a certificate's key is refused. The TLS library would only report a bad signature.
pub(super) fn weak_key(der: &[u8]) -> Option<&'static str> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    let key = certificate.public_key();
    if key.algorithm.algorithm == OID_PKCS1_RSASSAPSS {
        return Some("has an RSA-PSS key: use an ordinary RSA key");
    }
    let is_short = matches!(key.parsed(), Ok(PublicKey::RSA(it)) if it.modulus.len() < 2048 / 8);
    is_short.then_some("has an RSA key of fewer than 2,048 bits: use a longer one")
}

/// The entries of a trust store with which no client will get in.
pub(super) fn unusable_entries(pem: &[u8], file: &Path) -> Vec<String> {
    let judge = |der: &CertificateDer<'_>| {
        let (_, parsed) = X509Certificate::from_der(der).ok()?;
        let may_be_authority = parsed.is_ca() || parsed.subject() == parsed.issuer();
        let error = ParsedCertificate::try_from(der)
            .err()
            .filter(|_| !may_be_authority);
        let why = weak_key(der).or_else(|| pem::explain(&error?))?;
        Some(format!("{} in {} {why}", subject_of(der)?, file.display()))
    };
    pem::certificates(pem, file)
        .iter()
        .flatten()
        .filter_map(judge)
        .collect()
}

/// Rewords a handshake that failed on the certificate of the other end.
pub(super) fn explained(error: io::Error) -> io::Error {
    let cause = error.get_ref().and_then(|error| error.downcast_ref());
    if let Some(rustls::Error::General(why)) = cause {
        return io::Error::new(error.kind(), why.clone());
    }
    match cause.and_then(pem::explain) {
        Some(why) => io::Error::new(error.kind(), format!("its certificate {why}")),
        None => error,
    }
}
