//! `otterkeeper certificate renew`. The key stays the same, so one rename replaces everything, and
//! a running server never sees a certificate with the wrong key.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use otterkeeper_client::pem;
use otterkeeper_server::net::tls::subject_of;
use otterkeeper_server::os::atomic_file::AtomicFile;
use otterkeeper_server::storage::identity::random;
use rcgen::{
    Certificate, CustomExtension, DistinguishedName, DnType, Issuer, KeyPair, SerialNumber,
    SubjectPublicKeyInfo,
};
use x509_parser::asn1_rs::Oid;
use x509_parser::prelude::{FromDer, X509Certificate};

use super::{AUTHORITY, AUTHORITY_DAYS, DAYS, params, read_authority};
use crate::cli::console::print::doneln;

/// Renews these certificates. If one of them cannot be renewed, none is replaced.
pub(super) fn renew(directory: &Path, names: &[String], days: Option<u32>) -> anyhow::Result<()> {
    let (authority, issuer) = read_authority(directory)?;
    let (_, authority) = X509Certificate::from_der(&authority)?;
    let mut renewed = Vec::new();
    for name in names {
        let path = directory.join(format!("{name}.pem"));
        let text = pem::read(&path)?;
        let old = pem::certificates(&text, &path)?.swap_remove(0);
        let days = days.unwrap_or(if name == AUTHORITY {
            AUTHORITY_DAYS
        } else {
            DAYS
        });
        let prepare = || {
            let new = extended(&old, days, &authority, &issuer)?;
            let mut file = AtomicFile::replace(&path)?;
            let text = with_first_replaced(&String::from_utf8_lossy(&text), &new.pem());
            file.file
                .write_all(text.context("its PEM encoding is corrupt")?.as_bytes())?;
            anyhow::Ok(file)
        };
        let file = prepare().with_context(|| format!("cannot renew {}", path.display()))?;
        renewed.push((file, path));
    }
    for (file, path) in renewed {
        let unusable = || format!("cannot write to {}", path.display());
        file.keep().with_context(unusable)?;
        doneln!("{}", path.display());
    }
    Ok(())
}

/// A copy of a certificate with new dates and a new serial number.
fn extended(
    der: &[u8],
    days: u32,
    authority: &X509Certificate<'_>,
    issuer: &Issuer<'_, KeyPair>,
) -> anyhow::Result<Certificate> {
    let is_signed = |certificate: &X509Certificate<'_>| {
        let key = Some(authority.public_key());
        certificate.verify_signature(key).is_ok()
    };
    let (_, old) = X509Certificate::from_der(der)?;
    ensure!(
        is_signed(&old),
        "the authority in this directory did not sign it"
    );
    let mut params = params("", &[], days)?;
    // The default is derived from the key, and would repeat.
    params.serial_number = Some(SerialNumber::from_slice(&random::<16>()?));
    params.distinguished_name = DistinguishedName::new();
    for part in old.subject().iter_attributes() {
        let kind = DnType::from_oid(&arcs(part.attr_type())?);
        // A value that is lost here is noticed below.
        params
            .distinguished_name
            .push(kind, part.as_str().unwrap_or_default());
    }
    for extension in old.extensions() {
        let value = extension.value.to_vec();
        let mut copy = CustomExtension::from_oid_content(&arcs(&extension.oid)?, value);
        copy.set_criticality(extension.critical);
        params.custom_extensions.push(copy);
    }
    let key = SubjectPublicKeyInfo::from_der(old.public_key().raw)?;
    let certificate = params.signed_by(&key, issuer)?;
    let (_, new) = X509Certificate::from_der(certificate.der())?;
    ensure!(
        is_signed(&new),
        "authority-key.pem is not the key of authority.pem"
    );
    // Chains are linked by the bytes of names, and ACLs by their text.
    let keeps_subject = if old.is_ca() {
        new.subject().as_raw() == old.subject().as_raw()
    } else {
        subject_of(certificate.der()) == subject_of(der)
    };
    ensure!(
        keeps_subject && new.issuer().as_raw() == old.issuer().as_raw(),
        "its names cannot be copied exactly: renew it with the tool that issued it"
    );
    Ok(certificate)
}

fn arcs(oid: &Oid<'_>) -> anyhow::Result<Vec<u64>> {
    let arcs = oid.iter().ok_or_else(|| anyhow!("{oid} is too long"))?;
    Ok(arcs.collect())
}

/// Replaces the first certificate in a PEM text, which may also hold the rest of a chain, or a key.
fn with_first_replaced(text: &str, certificate: &str) -> Option<String> {
    let (before, rest) = text.split_once("-----BEGIN CERTIFICATE-----")?;
    let (_, after) = rest.split_once("-----END CERTIFICATE-----")?;
    Some([before, certificate.trim_end(), after].concat())
}
