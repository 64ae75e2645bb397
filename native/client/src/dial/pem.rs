//! Certificates and keys in PEM files.

use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

use super::Tls;
pub use super::flaws::{explain, flaw};

/// The configuration of a client, and why servers will refuse its certificate, if that is
/// foreseeable.
pub(super) fn config(tls: &Tls) -> io::Result<(ClientConfig, Option<String>)> {
    let mut trusted = RootCertStore::empty();
    match &tls.authorities {
        Some(file) => trusted = authorities(&read(file)?, file)?,
        None => {
            // Ignore errors: a certificate that cannot be loaded is simply not trusted.
            let found = rustls_native_certs::load_native_certs();
            trusted.add_parsable_certificates(found.certs);
        }
    }
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_root_certificates(trusted);
    let Some((file, key_file)) = &tls.certificate else {
        return Ok((builder.with_no_client_auth(), None));
    };
    let chain = certificates(&read(file)?, file)?;
    let key = private_key(&read(key_file)?, key_file)?;
    let flaw = chain.first().and_then(flaw);
    let flaw = flaw.map(|why| format!("the certificate in {} {why}", file.display()));
    let config = builder.with_client_auth_cert(chain, key);
    Ok((config.map_err(|error| unfit(&error, file, key_file))?, flaw))
}

/// Reads a file. An error names it.
///
/// # Errors
/// If the file cannot be read.
pub fn read(file: &Path) -> io::Result<Vec<u8>> {
    std::fs::read(file).map_err(|error| named(file, &error))
}

/// The certificates in `pem`, the content of `file`.
///
/// # Errors
/// If there is none, or one cannot be read.
pub fn certificates(pem: &[u8], file: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let pem = normalised(pem, file)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    match found {
        Ok(found) if found.is_empty() => {
            Err(named(file, &"it contains no certificate in PEM format"))
        }
        // Hide the library's error, because it quotes the file, which may also contain a key.
        found => found.map_err(|_| named(file, &"its PEM is damaged or incomplete")),
    }
}

/// The private key in `pem`, the content of `file`.
///
/// # Errors
/// If there is none that can be read.
pub fn private_key(pem: &[u8], file: &Path) -> io::Result<PrivateKeyDer<'static>> {
    let pem = normalised(pem, file)?;
    let why = if pem.contains("ENCRYPTED") {
        "the key is encrypted: decrypt it with `openssl pkey -in FILE -out NEW`"
    } else {
        "it contains no private key in PEM format"
    };
    PrivateKeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| named(file, &why))
}

/// The authorities in `pem`, the content of `file`.
///
/// # Errors
/// If there is none, or one cannot be read.
pub fn authorities(pem: &[u8], file: &Path) -> io::Result<RootCertStore> {
    let mut trusted = RootCertStore::empty();
    for certificate in certificates(pem, file)? {
        trusted
            .add(certificate)
            .map_err(|error| named(file, &error))?;
    }
    Ok(trusted)
}

/// Explains why the TLS library rejects this certificate with this key.
#[must_use]
pub fn unfit(error: &rustls::Error, certificate: &Path, key: &Path) -> io::Error {
    let (certificate, key) = (certificate.display(), key.display());
    io::Error::other(match (error, explain(error)) {
        (_, Some(why)) => format!("the certificate in {certificate} {why}"),
        (rustls::Error::InconsistentKeys(_), _) => {
            format!("{key} is not the key of the first certificate in {certificate}")
        }
        _ => format!("{certificate} cannot be used with {key}: {error}"),
    })
}

/// The text without blanks and byte-order marks around its lines. Concatenated files have marks in
/// the middle.
fn normalised(pem: &[u8], file: &Path) -> io::Result<String> {
    if pem.starts_with(&[0xFF, 0xFE]) || pem.starts_with(&[0xFE, 0xFF]) {
        return Err(named(
            file,
            &"the file is encoded as UTF-16: save it as UTF-8",
        ));
    }
    let is_padding = |letter: char| letter.is_whitespace() || letter == '\u{FEFF}';
    let text = String::from_utf8_lossy(pem);
    let lines = text.split(['\r', '\n']);
    Ok(lines
        .flat_map(|line| [line.trim_matches(is_padding), "\n"])
        .collect())
}

fn named(file: &Path, error: &dyn core::fmt::Display) -> io::Error {
    io::Error::other(format!("{}: {error}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BLOCK: &str = "-----BEGIN CERTIFICATE-----\nb3R0\nZXI=\n-----END CERTIFICATE-----\n";

    #[test]
    fn files_are_read_as_editors_save_them() {
        let file = Path::new("a.pem");
        for saved in [
            format!("\u{FEFF}{BLOCK}"),
            BLOCK.replace('\n', "\r\n"),
            BLOCK.replace('\n', " \t\u{A0}\n  "),
        ] {
            let both = certificates(saved.repeat(2).as_bytes(), file).unwrap();
            assert_eq!(both, [&b"otter"[..]; 2].map(CertificateDer::from));
            let key = saved.replace("CERTIFICATE", "PRIVATE KEY");
            let key = private_key(key.as_bytes(), file).unwrap();
            assert_eq!(key.secret_der(), b"otter");
        }
    }

    #[test]
    fn unusable_files_are_explained() {
        let file = Path::new("a.pem");
        let encrypted = BLOCK.replace("CERTIFICATE", "ENCRYPTED PRIVATE KEY");
        for (error, part) in [
            (certificates(b"\xFF\xFE-\0", file).err(), "UTF-16"),
            (
                certificates(&BLOCK.as_bytes()[..35], file).err(),
                "incomplete",
            ),
            (
                private_key(encrypted.as_bytes(), file).err(),
                "openssl pkey",
            ),
        ] {
            assert!(error.unwrap().to_string().contains(part), "{part}");
        }
    }
}
