//! Decrypts a private key in PKCS8.

use p12_keystore::Pkcs12Archive;
use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::der::{Decode, Encode, Length};

const SEQUENCE: u8 = 0x30;
const OCTET_STRING: u8 = 0x04;
const EXPLICIT: u8 = 0xA0;
/// In DER: the version of PKCS12, and the identifiers of `data` and `pkcs8ShroudedKeyBag`.
const VERSION: &[u8] = b"\x02\x01\x03";
const DATA: &[u8] = b"\x06\x09\x2A\x86\x48\x86\xF7\x0D\x01\x07\x01";
const KEY_BAG: &[u8] = b"\x06\x0B\x2A\x86\x48\x86\xF7\x0D\x01\x0C\x0A\x01\x02";

/// The plain key in DER; `None` if the password is wrong or the cipher is unknown.
pub(super) fn decrypt(der: &[u8], password: &str) -> Option<Vec<u8>> {
    if let Ok(key) = EncryptedPrivateKeyInfoRef::from_der(der) {
        return Some(key.decrypt(password).ok()?.as_bytes().to_vec());
    }
    // Keys made for Java often use `PBE-SHA1-3DES`, a cipher of PKCS12 that only that library has.
    let mut archive = Pkcs12Archive::from_pkcs12(&as_pkcs12(der)?, password).ok()?;
    Some(archive.keys.pop()?.key.as_der().to_vec())
}

/// A PKCS12 file that holds only this encrypted key.
fn as_pkcs12(key: &[u8]) -> Option<Vec<u8>> {
    let typed =
        |kind: &[u8], value: &[u8]| tagged(SEQUENCE, &[kind, &tagged(EXPLICIT, value)?].concat());
    let list_of = |item: &[u8]| typed(DATA, &tagged(OCTET_STRING, &tagged(SEQUENCE, item)?)?);
    let safes = list_of(&list_of(&typed(KEY_BAG, key)?)?)?;
    tagged(SEQUENCE, &[VERSION, &safes].concat())
}

fn tagged(tag: u8, value: &[u8]) -> Option<Vec<u8>> {
    let length = Length::try_from(value.len()).ok()?.to_der().ok()?;
    Some([&[tag], &length[..], value].concat())
}
