//! The subject of a certificate as ZooKeeper writes it, which is the identity in the scheme `x509`:
//! RFC 2253, as Java's `X500Principal.getName` has it.

use x509_parser::asn1_rs::{Tag, ToDer};
use x509_parser::prelude::{AttributeTypeAndValue, FromDer, X509Certificate};

/// The attributes that have a name in RFC 2253. All others are written as OIDs.
const NAMES: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("2.5.4.6", "C"),
    ("2.5.4.9", "STREET"),
    ("0.9.2342.19200300.100.1.25", "DC"),
    ("0.9.2342.19200300.100.1.1", "UID"),
];

/// The subject of a certificate in DER; `None` if it cannot be read.
pub fn subject_of(certificate: &[u8]) -> Option<String> {
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let mut names = Vec::new();
    for name in certificate.subject().iter() {
        let parts: Option<Vec<String>> = name.iter().map(written).collect();
        names.push(parts?.join("+"));
    }
    // RFC 2253 begins with the last one.
    names.reverse();
    Some(names.join(","))
}

fn written(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let number = attribute.attr_type().to_id_string();
    let value = attribute.attr_value();
    let name = NAMES.iter().find(|(known, _)| *known == number);
    let is_text = matches!(
        value.tag(),
        Tag::Utf8String | Tag::PrintableString | Tag::Ia5String | Tag::TeletexString
    );
    match name.filter(|_| is_text) {
        Some((_, name)) => {
            let text = match core::str::from_utf8(value.data) {
                Ok(text) => text.to_owned(),
                // Java reads this type as Latin-1, and so does OpenSSL.
                Err(_) if value.tag() == Tag::TeletexString => {
                    value.data.iter().copied().map(char::from).collect()
                }
                Err(_) => return None,
            };
            Some(format!("{name}={}", escaped(&text)))
        }
        None => {
            let hex = hex::encode(value.to_der_vec().ok()?);
            Some(format!("{number}=#{hex}"))
        }
    }
}

fn escaped(text: &str) -> String {
    let is_edge = |at: usize| text[..at].trim().is_empty() || text[at..].trim().is_empty();
    let mut out = String::new();
    for (at, letter) in text.char_indices() {
        if ",=+<>#;\"\\".contains(letter) || letter == ' ' && is_edge(at) {
            out.push('\\');
        }
        out.push(letter);
    }
    out
}
