//! Every decoder of network input, on any bytes and on long lists: it returns a value or an error,
//! and allocates in proportion to its input.

use core::pin::pin;
use core::task::{Context, Poll, Waker};

use bytes::Bytes;
use otterkeeper_core::wire::{client, json};
use otterkeeper_server::api::zookeeper::keeper::Dialect;
use otterkeeper_server::internal;

use super::memory::Bound;
use super::stretch::{self, int, varint};
use super::{Draw, decode, jute};

/// Makes a long input for a decoder.
type Make = fn(&mut Draw<'_>) -> Vec<u8>;

/// Feeds one decoder. The first byte chooses it, and the second whether the rest is stretched.
pub fn network(bytes: &[u8]) {
    let draw = &mut Draw::new(bytes);
    let (decoder, is_stretched) = (draw.below(10), draw.is_one_in(2));
    let (make, check): (Make, fn(&[u8])) = match decoder {
        0 => (make_json_request, json_request),
        1 => (make_binary_request, binary_request),
        2 => (make_packet, packet),
        3 => (make_sasl_token, sasl_token),
        4 => (make_handshake, handshake),
        5 => (make_frames, frames),
        6 => (make_peer_message, peer_message),
        7 => (make_peer_text, peer_text),
        8 => (make_transaction, transaction),
        _ => (make_state, state),
    };
    if is_stretched {
        check(&make(draw));
    } else {
        check(draw.rest());
    }
}

fn make_json_request(draw: &mut Draw<'_>) -> Vec<u8> {
    let templates = [
        r#"{"id":1,"op":"multi","ops":[@]}"#,
        r#"{"ops":[@],"op":"multi_read","id":1}"#,
        r#"{"id":1,"op":"ping","ops":[{"ops":[@]}]}"#,
        r#"{"id":1,"op":"set","path":"/a","data":[@]}"#,
        r#"{"id":1,"op":"set","path":"/a","data":{@}}"#,
        r#"{"id":1,"op":"set","path":"/a","data":{"text":[@]}}"#,
        r#"{"id":1,"op":"set_acl","path":"/a","acl":[@]}"#,
        r#"{"id":1,"op":"set_watches","since":"0","watches":{"data":[@]}}"#,
        r#"{"unknown":[@],"id":1}"#,
    ];
    let items = [
        r#"{"op":"create","path":""}"#,
        r#"{"op":"get","path":""}"#,
        r#"[0,"",""]"#,
    ];
    stretch::json(draw, &templates, &items).into()
}

fn json_request(bytes: &[u8]) {
    if let Ok(text) = str::from_utf8(bytes) {
        let _ = decode::JSON_REQUEST.check_kept(bytes.len(), || json::decode_request(text));
    }
}

fn make_binary_request(draw: &mut Draw<'_>) -> Vec<u8> {
    // Any kind of request, with up to three fields before its list.
    let head = [1, 1, draw.below(20), 0, 0, 0];
    let head = &head[..3 + usize::from(draw.below(4))];
    let items: [&[u8]; 3] = [&[0], &[0, 0, 0], &[1, 0, 0]];
    stretch::binary(draw, &[head], &items, varint)
}

fn binary_request(bytes: &[u8]) {
    let _ = decode::POSTCARD.check_kept(bytes.len(), || client::decode_client(bytes));
}

fn make_packet(draw: &mut Draw<'_>) -> Vec<u8> {
    if draw.is_one_in(2) {
        // setACL and setWatches.
        let heads: [&[u8]; 2] = [
            b"\0\0\0\0\0\0\0\x07\0\0\0\0",
            b"\0\0\0\0\0\0\0\x65\0\0\0\0\0\0\0\0",
        ];
        return stretch::binary(draw, &heads, &[&[0; 4], &[0; 12]], int);
    }
    // A multi and a multi-read, with deletes, Keeper's checks, or reads.
    let heads: [&[u8]; 2] = [b"\0\0\0\0\0\0\0\x0e", b"\0\0\0\0\0\0\0\x16"];
    let items: [&[u8]; 3] = [
        b"\0\0\0\x02\0\0\0\0\0\0\0\0\0\0\0\0\0",
        b"\0\0\x01\xf5\0\0\0\0\0\0\0\0\0\0\0\0\0",
        b"\0\0\0\x04\0\0\0\0\0\0\0\0\0\0",
    ];
    let mut packet = stretch::binary(draw, &heads, &items, |_| Vec::new());
    packet.extend([1; 32]);
    packet
}

fn packet(bytes: &[u8]) {
    let frame = Bytes::copy_from_slice(bytes);
    let _ = jute::PACKET.check(bytes.len(), || Dialect::default().decode(&frame));
}

fn make_sasl_token(draw: &mut Draw<'_>) -> Vec<u8> {
    let keys = 0..usize::from(draw.byte()) * 8;
    let fields: String = keys.map(|key| format!("{key:x}=a,")).collect();
    [fields.as_bytes(), draw.rest()].concat()
}

fn sasl_token(bytes: &[u8]) {
    let is_accepted = Bound::per_byte(32).check(bytes.len(), || internal::read_sasl_token(bytes));
    assert!(!is_accepted, "the password was guessed");
}

fn make_handshake(draw: &mut Draw<'_>) -> Vec<u8> {
    let templates = [
        r#"{"hello":{"version":1,"lane":"control","unknown":[@]}}"#,
        r#"{"meet":{"version":1,"lane":"control","listed":[@]}}"#,
        r#"{"meet":{"version":1,"lane":"control",@}}"#,
        r#"{"hello":{"version":1,"lane":"bulk","cluster":{"members":[@]}}}"#,
        r#"{"refused":{"unknown":[@],"sentence":"","final":false}}"#,
    ];
    let text = stretch::json(draw, &templates, &[]);
    let length = if draw.is_one_in(8) {
        draw.number()
    } else {
        text.len() as u64
    };
    // A mask of zeroes changes nothing.
    [
        b"\x81\xff",
        &length.to_be_bytes()[..],
        &[0; 4],
        text.as_bytes(),
    ]
    .concat()
}

fn handshake(bytes: &[u8]) {
    // The read buffer, and the longest handshake.
    let (room, per_byte) = (84 << 10, 12);
    Bound { room, per_byte }.check(bytes.len(), || finish(internal::read_stranger(bytes)));
}

fn make_frames(draw: &mut Draw<'_>) -> Vec<u8> {
    let heads: [&[u8]; 3] = [b"", b"\x01\x01a", b"\x02\x00"];
    let items: [&[u8]; 5] = [
        b"\x00\x01a",
        b"\x82\x01a",
        b"\x89\x08abcdefgh",
        b"\x00\x7f\0\0\0\0\x07\0\0\0",
        b"\x82\x7f\0\0\0\0\x07\0\0\0",
    ];
    stretch::binary(draw, &heads, &items, |_| Vec::new())
}

fn frames(bytes: &[u8]) {
    // The read buffer, and one fragment.
    let (room, per_byte) = ((2 << 20) + (20 << 10), 3);
    Bound { room, per_byte }.check(bytes.len(), || finish(internal::read_admitted_peer(bytes)));
}

fn make_peer_message(draw: &mut Draw<'_>) -> Vec<u8> {
    // An append, forwarded commands, sessions, and a compressed message.
    let heads: [&[u8]; 4] = [&[1, 0, 4, 1, 1, 1], &[1, 1, 0, 0], &[1, 2], &[2]];
    stretch::binary(
        draw,
        &heads,
        &[&[0], &[0, 0, 0, 0], &[0, 0, 0, 2, 0]],
        varint,
    )
}

fn peer_message(bytes: &[u8]) {
    // Snappy turns 3 bytes into at most 64.
    let plain = bytes.len() * if bytes.starts_with(&[2]) { 22 } else { 1 };
    let message = Bytes::copy_from_slice(bytes);
    decode::POSTCARD.check(plain, || internal::read_peer_message(message));
}

fn make_peer_text(draw: &mut Draw<'_>) -> Vec<u8> {
    let templates = [
        r#"{"answer":{"says":[@],"number":1}}"#,
        r#"{"question":{"number":1,"asks":[@]}}"#,
        r#"{"suspicion":{"is_corrupt":false,"unknown":[@]}}"#,
    ];
    stretch::json(draw, &templates, &[]).into()
}

fn peer_text(bytes: &[u8]) {
    if let Ok(text) = str::from_utf8(bytes) {
        // A question is kept as a `Value`, in which an object takes over 600 bytes.
        let per_byte = if text.contains("asks") || text.contains('\\') {
            160
        } else {
            4
        };
        Bound::per_byte(per_byte).check(bytes.len(), || internal::read_peer_text(text));
    }
}

fn make_transaction(draw: &mut Draw<'_>) -> Vec<u8> {
    const MULTI: [u8; 4] = [0, 0, 0, 14];
    let change = if draw.is_one_in(4) {
        // Multis inside each other.
        let nest = |inner: Vec<u8>, _| [int(1), MULTI.into(), int(inner.len()), inner].concat();
        [MULTI.into(), (0..draw.byte()).fold(int(0), nest)].concat()
    } else {
        // A multi, the end of a session, and setACL.
        let heads: [&[u8]; 3] = [&MULTI, b"\xff\xff\xff\xf5", b"\0\0\0\x07\0\0\0\0"];
        let items: [&[u8]; 3] = [b"\0\0\0\x0d\0\0\0\0", &[0; 4], &[0; 12]];
        stretch::binary(draw, &heads, &items, int)
    };
    [vec![0; 28], change].concat()
}

fn transaction(bytes: &[u8]) {
    // A list's reserved items, and one step of a buffer.
    let (room, per_byte) = (192 << 10, 32);
    Bound { room, per_byte }.check(bytes.len(), || internal::read_zookeeper_transaction(bytes));
}

fn make_state(draw: &mut Draw<'_>) -> Vec<u8> {
    // Sessions, ACLs, and the entries of one ACL.
    let heads: [&[u8]; 3] = [b"", &[0; 4], b"\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0"];
    stretch::binary(draw, &heads, &[&[0; 12]], int)
}

fn state(bytes: &[u8]) {
    let (room, per_byte) = (192 << 10, 32);
    Bound { room, per_byte }.check(bytes.len(), || internal::read_zookeeper_state(bytes));
}

/// Runs a future that never waits for anything.
fn finish<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = future
            .as_mut()
            .poll(&mut Context::from_waker(Waker::noop()))
        {
            return output;
        }
    }
}
