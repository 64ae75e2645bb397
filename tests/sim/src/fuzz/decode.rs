//! Every decoder of the core on any bytes: it returns a value or an error, and a value that is
//! encoded again decodes to the same value. Memory is in proportion to the input.

use core::fmt::Debug;

use otterkeeper_core::wire::client::{decode_client, decode_server, encode_client, encode_server};
use otterkeeper_core::wire::{self, Rebuild, WireError, json};
use otterkeeper_node::trace::wire::{decode_calls, encode_calls};

use super::Draw;
use super::memory::Bound;

/// How many decoders there are: the first byte chooses one.
pub const DECODERS: u8 = 12;

/// The densest list has an operation of 104 bytes for every 3 bytes of input.
pub(super) const POSTCARD: Bound = Bound::per_byte(110);
/// The densest list has a `String` for every `"",`.
pub(super) const JSON_REQUEST: Bound = Bound::per_byte(25);
/// Serde buffers a reply, because its tag may come last. No server reads one.
const JSON_REPLY: Bound = Bound::per_byte(100);

/// A trace is a file, whose calls are larger.
const TRACE: Bound = Bound::per_byte(600);

/// Feeds one decoder.
pub fn decode(bytes: &[u8]) {
    let mut draw = Draw::new(bytes);
    let decoder = draw.below(DECODERS);
    let bytes = draw.rest();
    match decoder {
        0 => again(bytes, wire::decode_peer_message, wire::encode_peer_message),
        1 => again(bytes, wire::decode_log_command, wire::encode_log_command),
        2 => again(bytes, wire::decode_entry, |entry| {
            let mut out = Vec::new();
            wire::encode_entry(entry, &mut out);
            assert_eq!(
                out.len() as u64,
                entry.encoded_bytes() + 1,
                "the limits count other bytes than are written"
            );
            out
        }),
        3 => again(bytes, wire::decode_meta, |meta| {
            let mut out = Vec::new();
            wire::encode_meta(meta, &mut out);
            out
        }),
        4 => again(
            bytes,
            wire::decode_configuration,
            wire::encode_configuration,
        ),
        5 => again(bytes, wire::decode_vote, |vote| {
            let mut out = Vec::new();
            wire::encode_vote(vote, &mut out);
            out
        }),
        6 => again(bytes, decode_client, encode_client),
        7 => again(bytes, decode_server, encode_server),
        8 => again_within(TRACE, bytes, decode_calls, encode_calls),
        9 => snapshot(bytes),
        10 => json_request(bytes),
        _ => json_server(bytes),
    }
}

fn again<T: PartialEq + Debug, B: AsRef<[u8]>>(
    bytes: &[u8],
    decode: impl Fn(&[u8]) -> Result<T, WireError>,
    encode: impl Fn(&T) -> B,
) {
    again_within(POSTCARD, bytes, decode, encode);
}

fn again_within<T: PartialEq + Debug, B: AsRef<[u8]>>(
    bound: Bound,
    bytes: &[u8],
    decode: impl Fn(&[u8]) -> Result<T, WireError>,
    encode: impl Fn(&T) -> B,
) {
    if let Ok(value) = bound.check(bytes.len(), || decode(bytes)) {
        assert_eq!(decode(encode(&value).as_ref()).as_ref(), Ok(&value));
    }
}

/// Parts of a snapshot: parts that fit together give the same parts again.
fn snapshot(bytes: &[u8]) {
    let mut draw = Draw::new(bytes);
    let mut rebuild = Rebuild::new();
    while !draw.is_empty() {
        let length = usize::from(draw.byte()) << 8 | usize::from(draw.byte());
        if rebuild.add(draw.take(length)).is_err() {
            return;
        }
    }
    let Ok(machine) = rebuild.finish() else {
        return;
    };
    assert!(machine.is_digest_right());
    let mut rebuild = Rebuild::new();
    let mut cursor = Some(bytes::Bytes::new());
    while let Some(behind) = cursor {
        let (part, next) = machine.part(&behind, 64);
        rebuild.add(&part).expect("its own part");
        cursor = next;
    }
    let same = rebuild.finish().expect("its own parts");
    assert_eq!(same.digest(), machine.digest());
}

fn json_request(bytes: &[u8]) {
    let Ok(text) = core::str::from_utf8(bytes) else {
        return;
    };
    let decoded = JSON_REQUEST.check_kept(text.len(), || json::decode_request(text));
    if let Ok((id, request)) = decoded {
        let again = json::decode_request(&json::encode_request(id, &request));
        assert_eq!(again, Ok((id, request)));
    }
}

fn json_server(bytes: &[u8]) {
    if let Ok(text) = core::str::from_utf8(bytes) {
        // Replies are not encoded again: their JSON may leave out fields of the binary form.
        let _ = JSON_REPLY.check(text.len(), || json::decode_server(text));
    }
}
