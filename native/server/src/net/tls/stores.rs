//! Turns Java's key stores (PKCS12 and JKS) and encrypted keys into plain PEM, in memory. The
//! format is detected from the content.

use core::fmt::Display;
use std::io;
use std::path::Path;

use p12_keystore::error::Error as Pkcs12Error;
use p12_keystore::{KeyStoreEntry, Pkcs12ImportPolicy};
use pem::Pem;
use sha1::{Digest, Sha1};

use super::encrypted_key;

const WRONG_PASSWORD: &str = "the password is wrong, or the file is damaged";
const NO_PASSWORD: &str = "it needs a password";

/// An entry of a store, in DER.
enum Entry {
    Key { key: Vec<u8>, chain: Vec<Vec<u8>> },
    Trusted(Vec<u8>),
}

/// The certificate chain and the private key in `bytes`, the content of `file`. Plain PEM is
/// returned as it is.
///
/// # Errors
/// If the password does not open it, or a store does not have exactly one key.
pub(crate) fn identity(bytes: &[u8], file: &Path, password: Option<&str>) -> io::Result<Vec<u8>> {
    let Some(entries) = entries(bytes, password).map_err(|why| named(file, why))? else {
        return decrypted(bytes, password).map_err(|why| named(file, why));
    };
    let mut keys = entries.iter().filter_map(|entry| match entry {
        Entry::Key { key, chain } => Some((key, chain)),
        Entry::Trusted(_) => None,
    });
    match (keys.next(), keys.next()) {
        (Some((key, chain)), None) => {
            let chain: String = chain.iter().map(|der| block("CERTIFICATE", der)).collect();
            Ok((chain + &block("PRIVATE KEY", key)).into_bytes())
        }
        (None, _) => Err(named(file, "it holds no private key with a certificate")),
        _ => Err(named(
            file,
            "it holds several private keys: remove the others with `keytool -delete`",
        )),
    }
}

/// The certificates that Java would trust in `bytes`, the content of `file`: those marked as
/// trusted, and the first of each key's chain. PEM is returned as it is.
///
/// # Errors
/// If the password does not open it, or a store has no such certificate.
pub(crate) fn trusted(bytes: &[u8], file: &Path, password: Option<&str>) -> io::Result<Vec<u8>> {
    let Some(entries) = entries(bytes, password).map_err(|why| named(file, why))? else {
        return Ok(bytes.to_vec());
    };
    let certificates = entries.iter().filter_map(|entry| match entry {
        Entry::Key { chain, .. } => chain.first(),
        Entry::Trusted(certificate) => Some(certificate),
    });
    let pem: String = certificates.map(|der| block("CERTIFICATE", der)).collect();
    if pem.is_empty() {
        Err(named(
            file,
            "it holds no certificate that is marked as trusted: add one with `keytool -importcert`",
        ))
    } else {
        Ok(pem.into_bytes())
    }
}

/// `None` if the file is not a store.
fn entries(bytes: &[u8], password: Option<&str>) -> Result<Option<Vec<Entry>>, String> {
    match bytes {
        [0xFE, 0xED, 0xFE, 0xED, ..] => jks(bytes, password).map(Some),
        [0xCE, 0xCE, 0xCE, 0xCE, ..] => Err(
            "JCEKS is not supported: convert it to PKCS12 with `keytool -importkeystore`".into(),
        ),
        [0x30, 0x80..=0x84, ..] => pkcs12(bytes, password).map(Some),
        _ => Ok(None),
    }
}

fn pkcs12(bytes: &[u8], password: Option<&str>) -> Result<Vec<Entry>, String> {
    let policy = Pkcs12ImportPolicy::Strict;
    let store = p12_keystore::KeyStore::from_pkcs12(bytes, password.unwrap_or_default(), policy);
    let store = store.map_err(|error| match error {
        Pkcs12Error::MacError(_) => locked(password),
        error => format!("it cannot be read as PKCS12: {error}"),
    })?;
    let entries = store.entries().filter_map(|(_, entry)| match entry {
        KeyStoreEntry::PrivateKeyChain(own) => Some(Entry::Key {
            key: own.key().as_der().to_vec(),
            chain: own
                .certs()
                .iter()
                .map(|certificate| certificate.as_der().to_vec())
                .collect(),
        }),
        KeyStoreEntry::Certificate(trusted) => Some(Entry::Trusted(trusted.as_der().to_vec())),
        KeyStoreEntry::Secret(_) => None,
    });
    Ok(entries.collect())
}

fn jks(bytes: &[u8], password: Option<&str>) -> Result<Vec<Entry>, String> {
    // The library widens each byte to one of Java's characters.
    let latin1: Result<Vec<u8>, _> = password
        .unwrap_or_default()
        .chars()
        .map(u8::try_from)
        .collect();
    let latin1 =
        latin1.map_err(|_| "the password of a JKS store must contain only Latin-1 characters")?;
    if !is_intact(bytes, &latin1) {
        return Err(locked(password));
    }
    let unreadable = |error| format!("it cannot be read as JKS: {error}");
    let mut store = jks::KeyStore::with_options(jks::KeyStoreOptions {
        case_exact_aliases: true,
        ordered_aliases: true,
        ..Default::default()
    });
    store.load(bytes, &latin1).map_err(unreadable)?;
    let entry = |alias: &String| {
        if let Ok(trusted) = store.get_trusted_certificate_entry(alias) {
            return Ok(Entry::Trusted(trusted.certificate.content));
        }
        let own = store.get_private_key_entry(alias, &latin1);
        let own =
            own.map_err(|_| format!("the key {alias:?} must have the same password as the store"))?;
        let chain = own
            .certificate_chain
            .into_iter()
            .map(|certificate| certificate.content);
        Ok(Entry::Key {
            key: own.private_key,
            chain: chain.collect(),
        })
    };
    store.aliases().iter().map(entry).collect()
}

/// Checks the digest of a JKS store. The library does so last, after it has allocated whatever a
/// damaged length says.
fn is_intact(bytes: &[u8], password: &[u8]) -> bool {
    bytes
        .split_last_chunk::<20>()
        .is_some_and(|(body, digest)| {
            let expected = Sha1::new()
                .chain_update(jks::common::password_bytes(password))
                .chain_update(jks::common::WHITENER_MESSAGE)
                .chain_update(body);
            expected.finalize()[..] == digest[..]
        })
}

/// The PEM with its encrypted key, if it has one, replaced by the plain key.
fn decrypted(text: &[u8], password: Option<&str>) -> Result<Vec<u8>, String> {
    const ENCRYPTED: &str = "ENCRYPTED PRIVATE KEY";
    if !String::from_utf8_lossy(text).contains(ENCRYPTED) {
        return Ok(text.to_vec());
    }
    let damaged = "its PEM data is damaged or incomplete";
    let mut blocks = pem::parse_many(text).map_err(|_| damaged)?;
    let key = blocks.iter_mut().find(|block| block.tag() == ENCRYPTED);
    let key = key.ok_or(damaged)?;
    let password = password.ok_or("the key is encrypted, and needs a password")?;
    let plain = encrypted_key::decrypt(key.contents(), password).ok_or(
        "the password is wrong, or the key's cipher is not supported: `openssl pkcs8 -topk8` encrypts it with AES",
    )?;
    *key = Pem::new("PRIVATE KEY", plain);
    Ok(pem::encode_many(&blocks).into_bytes())
}

fn locked(password: Option<&str>) -> String {
    password.map_or(NO_PASSWORD, |_| WRONG_PASSWORD).to_owned()
}

fn block(label: &str, der: &[u8]) -> String {
    pem::encode(&Pem::new(label, der))
}

fn named(file: &Path, why: impl Display) -> io::Error {
    io::Error::other(format!("{}: {why}", file.display()))
}
