//! What an operator should know about a certificate before clients fail on it.

use core::time::Duration;
use std::io;
use std::path::Path;
use std::time::SystemTime;

use otterkeeper_client::pem;
use x509_parser::prelude::{ASN1Time, FromDer, X509Certificate};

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
            from: time(certificate.validity().not_before),
            until: time(certificate.validity().not_after),
        })
    });
    Ok(parsed.collect())
}

/// Why members and the command line will refuse the first certificate in `pem`, although other clients may accept it.
pub(super) fn flaw(pem: &[u8], file: &Path) -> Option<String> {
    let chain = pem::certificates(pem, file).ok()?;
    let (_, own) = X509Certificate::from_der(chain.first()?).ok()?;
    // `certificate_expiry` reports the dates.
    let why = pem::flaw(chain.first()?).filter(|_| own.validity().is_valid())?;
    Some(format!("the certificate in {} {why}", file.display()))
}

/// Rewords a handshake that failed on the certificate of the other end.
pub(super) fn explained(error: io::Error) -> io::Error {
    let cause = error.get_ref().and_then(|error| error.downcast_ref());
    match cause.and_then(pem::explain) {
        Some(why) => io::Error::new(error.kind(), format!("its certificate {why}")),
        None => error,
    }
}
