//! WebSocket frames in the connection's own buffers. The library parses and formats their headers.
//! Its socket type is unsuitable: it never shrinks its buffers, and does not report their size.

use core::ops::Range;

use bytes::{Buf, Bytes, BytesMut};
use otterkeeper_client::internal::split;
use tokio_tungstenite::tungstenite::Utf8Bytes;
use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Control, Data, OpCode};

use crate::net::websocket_frame::{Frame, Violation, apply_mask};

pub(crate) const TEXT: OpCode = OpCode::Data(Data::Text);
pub(crate) const BINARY: OpCode = OpCode::Data(Data::Binary);
pub(crate) const PING: OpCode = OpCode::Control(Control::Ping);
pub(crate) const PONG: OpCode = OpCode::Control(Control::Pong);
pub(crate) const CLOSE: OpCode = OpCode::Control(Control::Close);

/// A second copy of a payload above this size matters to the memory budget.
const LONG_BYTES: usize = 4 << 20;
/// The bytes before the payload of a server's frame.
const LONGEST_HEADER: usize = 10;

/// A whole message from a client.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Message {
    Text(Utf8Bytes),
    Binary(Bytes),
    Ping(Bytes),
    Pong,
    Close(Bytes),
}

/// Appends an unfragmented frame from the server, and returns its length.
pub(crate) fn push(out: &mut Vec<u8>, opcode: OpCode, payload: &[u8]) -> usize {
    let before = out.len();
    out.reserve(LONGEST_HEADER + payload.len());
    push_header(out, opcode, payload.len());
    out.extend_from_slice(payload);
    out.len() - before
}

/// Like [`push`], but a long payload becomes the buffer instead of being copied into it.
pub(crate) fn push_owned(out: &mut Vec<u8>, opcode: OpCode, payload: Vec<u8>) -> usize {
    let before = out.len();
    push_header(out, opcode, payload.len());
    append(out, payload, 0);
    out.len() - before
}

/// Like [`push_owned`], but each part of the reply becomes a binary message of its own.
pub(super) fn push_parts(out: &mut Vec<u8>, reply: Vec<u8>) -> usize {
    let with_prefix = |(mark, range): (u8, Range<usize>)| {
        let mut prefix = Vec::new();
        push_header(&mut prefix, BINARY, 1 + range.len());
        prefix.push(mark);
        (prefix, range)
    };
    let parts = Vec::from_iter(split(reply.len()).map(with_prefix));
    let added = parts.iter().map(|(prefix, _)| prefix.len()).sum();
    let start = out.len();
    append(out, reply, added);
    let mut end = out.len() + added;
    out.resize(end, 0);
    // Last part first, so that none is overwritten before it has moved.
    for (prefix, range) in parts.into_iter().rev() {
        end -= range.len();
        out.copy_within(start + range.start..start + range.end, end);
        out[end - prefix.len()..end].copy_from_slice(&prefix);
        end -= prefix.len();
    }
    out.len() - start
}

fn push_header(out: &mut Vec<u8>, opcode: OpCode, length: usize) {
    let header = FrameHeader {
        opcode,
        ..FrameHeader::default()
    };
    // Writing to a vector cannot fail.
    let _ = header.format(length as u64, out);
}

/// Appends a payload, and leaves room for `spare` more bytes. A long one becomes the buffer.
fn append(out: &mut Vec<u8>, mut payload: Vec<u8>, spare: usize) {
    if payload.len() <= LONG_BYTES.max(out.len()) {
        out.reserve(payload.len() + spare);
        return out.extend_from_slice(&payload);
    }
    // The allocator rounds large blocks up, so this seldom moves the payload to a new one.
    payload.reserve_exact(out.len() + spare);
    let end = payload.len();
    payload.extend_from_slice(out);
    payload.copy_within(..end, out.len());
    payload[..out.len()].copy_from_slice(out);
    *out = payload;
}

impl Frame {
    fn is_binary_message(&self) -> bool {
        self.header.opcode == BINARY && self.header.is_final
    }

    /// Whether the frame, which is at the start of `bytes`, is this binary message.
    fn is_message(&self, bytes: &[u8], message: &[u8]) -> bool {
        self.is_binary_message() && self.length == message.len() && {
            let mut payload = bytes[self.start..self.end()].to_vec();
            apply_mask(&mut payload, self.header.mask);
            payload == message
        }
    }

    /// Takes the frame, which is at the start of `bytes`, and returns its payload.
    fn take(&self, bytes: &mut BytesMut) -> BytesMut {
        bytes.advance(self.start);
        let mut payload = bytes.split_to(self.length);
        apply_mask(&mut payload, self.header.mask);
        payload
    }
}

/// A data message that has begun to arrive.
#[derive(Clone, Copy)]
pub(crate) struct Announced {
    /// Its length as far as the headers have shown it.
    pub(crate) length: usize,
    /// Whether more fragments will follow.
    pub(crate) may_grow: bool,
    /// Whether it is a single binary frame, which [`Inbox::skip_longer_than`] can skip.
    pub(crate) is_skippable: bool,
}

/// What has been read from a client, and not yet taken as a message.
#[derive(Default)]
pub(crate) struct Inbox {
    pub(crate) bytes: BytesMut,
    /// The kind and the payload so far of a fragmented message.
    fragments: Option<(OpCode, BytesMut)>,
    /// The bytes of a skipped message that have yet to arrive.
    skipping: usize,
}

impl Inbox {
    pub(crate) fn len(&self) -> usize {
        self.bytes.len() + self.assembled()
    }

    fn assembled(&self) -> usize {
        self.fragments.as_ref().map_or(0, |(_, bytes)| bytes.len())
    }

    /// The bytes that the next frame lacks, as far as that is known.
    pub(crate) fn missing(&self) -> usize {
        let frame = Frame::at(&self.bytes, Role::Server).ok().flatten();
        frame.map_or(0, |frame| frame.end().saturating_sub(self.bytes.len()))
    }

    /// The message that is arriving. Its length is known before its bytes are.
    pub(crate) fn announced(&self) -> Announced {
        let frame = Frame::at(&self.bytes, Role::Server).ok().flatten();
        let frame = frame.filter(|frame| !frame.is_control());
        let length = frame.as_ref().map_or(0, |frame| frame.length);
        Announced {
            length: length.saturating_add(self.assembled()),
            is_skippable: self.fragments.is_none()
                && frame.as_ref().is_some_and(Frame::is_binary_message),
            may_grow: frame.map_or(self.fragments.is_some(), |frame| !frame.header.is_final),
        }
    }

    /// Skips the next message if it is skippable and too long. Returns its first `N` bytes, and so
    /// does nothing until they have arrived.
    pub(crate) fn skip_longer_than<const N: usize>(&mut self, limit: usize) -> Option<[u8; N]> {
        let announced = self.announced();
        if announced.length <= limit || !announced.is_skippable {
            return None;
        }
        let frame = Frame::at(&self.bytes, Role::Server).ok()??;
        let mut head = *self.bytes[frame.start..].first_chunk()?;
        apply_mask(&mut head, frame.header.mask);
        self.skipping = frame.end();
        self.drop_skipped();
        Some(head)
    }

    /// Drops what has arrived of a skipped message. It must follow each read.
    pub(crate) fn drop_skipped(&mut self) {
        let arrived = self.skipping.min(self.bytes.len());
        self.bytes.advance(arrived);
        self.skipping -= arrived;
    }

    /// Takes the next message. It stops at a frame that would make the message longer than `limit`.
    pub(crate) fn next(&mut self, limit: usize) -> Result<Option<Message>, Violation> {
        while let Some(frame) = Frame::at(&self.bytes, Role::Server)? {
            if self.bytes.len() < frame.end() {
                break;
            }
            if frame.is_control() {
                return message(frame.header.opcode, frame.take(&mut self.bytes)).map(Some);
            }
            if self.assembled() + frame.length > limit {
                break;
            }
            let opcode = frame.kind(self.fragments.as_ref().map(|(opcode, _)| *opcode))?;
            let mut payload = frame.take(&mut self.bytes);
            if let Some((_, mut assembled)) = self.fragments.take() {
                assembled.extend_from_slice(&payload);
                payload = assembled;
            }
            if frame.header.is_final {
                return message(opcode, payload).map(Some);
            }
            self.fragments = Some((opcode, payload));
        }
        Ok(None)
    }

    /// Takes the first ping, pong or binary message that equals `request`, and leaves the frames
    /// before it.
    pub(crate) fn next_ping(
        &mut self,
        request: Option<&[u8]>,
    ) -> Result<Option<Message>, Violation> {
        let mut at = 0;
        while let Some(frame) = Frame::at(&self.bytes[at..], Role::Server)? {
            if self.bytes.len() - at < frame.end() {
                break;
            }
            if matches!(frame.header.opcode, PING | PONG)
                || request.is_some_and(|request| frame.is_message(&self.bytes[at..], request))
            {
                let mut rest = self.bytes.split_off(at);
                let payload = frame.take(&mut rest);
                self.bytes.unsplit(rest);
                return message(frame.header.opcode, payload).map(Some);
            }
            at += frame.end();
        }
        Ok(None)
    }

    /// Frees the room that a waiting connection does not need.
    pub(crate) fn shrink(&mut self) {
        if self.bytes.len() < self.bytes.capacity() / 4 || self.bytes.is_empty() {
            self.bytes = BytesMut::from(&*self.bytes);
        }
    }
}

fn message(opcode: OpCode, payload: BytesMut) -> Result<Message, Violation> {
    let payload = payload.freeze();
    Ok(match opcode {
        TEXT => Message::Text(payload.try_into().map_err(|_| "its text is not UTF-8")?),
        PING => Message::Ping(payload),
        PONG => Message::Pong,
        CLOSE => Message::Close(payload),
        _ => Message::Binary(payload),
    })
}

#[cfg(test)]
mod tests {
    use core::iter::from_fn;

    use otterkeeper_client::internal::PART_BYTES;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};
    use tokio_tungstenite::tungstenite::protocol::WebSocketContext;
    use tokio_tungstenite::tungstenite::protocol::frame::Frame as Theirs;
    use tokio_tungstenite::tungstenite::{self, Error};

    use super::*;

    const CONTINUE: OpCode = OpCode::Data(Data::Continue);

    fn masked(opcode: OpCode, is_final: bool, payload: &[u8]) -> Vec<u8> {
        let header = FrameHeader {
            opcode,
            is_final,
            mask: Some([1, 2, 3, 4]),
            ..FrameHeader::default()
        };
        let mut bytes = Vec::new();
        let frame = Theirs::from_payload(header, Bytes::copy_from_slice(payload));
        frame.format(&mut bytes).unwrap();
        bytes
    }

    fn inbox_of(frames: &[Vec<u8>]) -> Inbox {
        Inbox {
            bytes: frames.concat()[..].into(),
            ..Inbox::default()
        }
    }

    /// The messages that the library's own socket reads, and whether it then finds a violation.
    fn read_by_library(bytes: Vec<u8>) -> (Vec<Message>, bool) {
        let mut context = WebSocketContext::from_partially_read(bytes, Role::Server, None);
        let mut messages = Vec::new();
        loop {
            messages.push(match context.read(&mut std::io::empty()) {
                Ok(tungstenite::Message::Text(text)) => Message::Text(text),
                Ok(tungstenite::Message::Binary(bytes)) => Message::Binary(bytes),
                Ok(tungstenite::Message::Ping(bytes)) => Message::Ping(bytes),
                Ok(_) => Message::Pong,
                Err(error) => {
                    use tungstenite::error::ProtocolError::ResetWithoutClosingHandshake as End;
                    return (messages, !matches!(error, Error::Protocol(End)));
                }
            });
        }
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

        #[test]
        fn frames_are_read_as_the_library_reads_them(
            frames in prop::collection::vec(
                (prop::sample::select(&[TEXT, BINARY, CONTINUE, CONTINUE, PING, PONG][..]),
                 prop::bool::weighted(0.8), "[a-z한]{0,70}"),
                0..6,
            ),
            piece in 1..200_usize,
        ) {
            let frame = |(opcode, is_final, text): &(_, _, String)| {
                masked(*opcode, *is_final, text.as_bytes())
            };
            let bytes: Vec<u8> = frames.iter().flat_map(frame).collect();
            let (mut inbox, mut messages) = (Inbox::default(), Vec::new());
            let read = bytes.chunks(piece).try_for_each(|piece| {
                inbox.bytes.extend_from_slice(piece);
                while let Some(message) = inbox.next(usize::MAX)? {
                    messages.push(message);
                }
                inbox.shrink();
                Ok::<_, Violation>(())
            });
            prop_assert_eq!((messages, read.is_err()), read_by_library(bytes));
        }
    }

    #[test]
    fn invalid_frames_are_refused() {
        let mut unmasked = Vec::new();
        push(&mut unmasked, TEXT, b"a");
        let mut compressed = masked(TEXT, true, b"a");
        compressed[0] |= 0x40;
        let mut unknown = masked(TEXT, true, b"a");
        unknown[0] = 0x83;
        for frame in [unmasked, compressed, unknown, masked(TEXT, true, b"\xff")] {
            assert!(inbox_of(&[frame]).next(100).is_err());
        }
    }

    #[test]
    fn fragments_count_together_before_their_bytes_arrive() {
        let last = masked(CONTINUE, true, &[0; 60]);
        let mut inbox = inbox_of(&[masked(BINARY, false, &[0; 60]), last[..6].into()]);
        assert_eq!(inbox.next(100), Ok(None));
        assert_eq!((inbox.announced().length, inbox.missing()), (120, 60));
        inbox.bytes.extend_from_slice(&last[6..]);
        assert_eq!(inbox.next(100), Ok(None));
        assert_eq!(
            inbox.next(120),
            Ok(Some(Message::Binary(vec![0; 120].into())))
        );
    }

    #[test]
    fn a_long_binary_message_is_skipped_however_it_arrives() {
        let long = masked(BINARY, true, &Vec::from_iter(0..200));
        let bytes = [long, masked(BINARY, true, b"next")].concat();
        for piece in 1..=bytes.len() {
            let (mut inbox, mut heads, mut messages) = (Inbox::default(), Vec::new(), Vec::new());
            for piece in bytes.chunks(piece) {
                inbox.bytes.extend_from_slice(piece);
                inbox.drop_skipped();
                heads.extend(inbox.skip_longer_than::<3>(100));
                messages.extend(inbox.next(100).unwrap());
            }
            assert_eq!(heads, [[0, 1, 2]]);
            assert_eq!(messages, [Message::Binary("next".into())]);
        }
        for (opcode, is_final) in [(TEXT, true), (BINARY, false)] {
            let mut inbox = inbox_of(&[masked(opcode, is_final, &[0; 200])]);
            assert_eq!(inbox.skip_longer_than::<3>(100), None);
        }
    }

    #[test]
    fn pings_are_taken_from_between_other_frames() {
        let [a, b] = [b"a", b"b"].map(|text| masked(TEXT, true, text));
        let mut inbox = inbox_of(&[a, masked(PING, true, b"p"), b, masked(PONG, true, b"")]);
        let pings: Vec<_> = from_fn(|| inbox.next_ping(None).unwrap()).collect();
        assert_eq!(pings, [Message::Ping("p".into()), Message::Pong]);
        let texts: Vec<_> = from_fn(|| inbox.next(9).unwrap()).collect();
        assert_eq!(texts, ["a", "b"].map(|text| Message::Text(text.into())));
    }

    #[test]
    fn only_a_whole_binary_message_is_taken_for_a_ping_request() {
        let mut inbox = inbox_of(&[
            masked(TEXT, true, b"ping"),
            masked(BINARY, true, b"read"),
            masked(BINARY, false, b"ping"),
            masked(CONTINUE, true, b"ping"),
            masked(BINARY, true, b"ping"),
        ]);
        assert_eq!(inbox.next_ping(None), Ok(None));
        let pings: Vec<_> = from_fn(|| inbox.next_ping(Some(b"ping")).unwrap()).collect();
        assert_eq!(pings, [Message::Binary("ping".into())]);
        assert_eq!(from_fn(|| inbox.next(9).unwrap()).count(), 3);
    }

    #[test]
    fn parts_are_framed_in_place_after_earlier_output() {
        for length in [PART_BYTES + 1, 3 * PART_BYTES, LONG_BYTES + 200] {
            let reply: Vec<u8> = (0..length).map(|index| (index % 251) as u8).collect();
            let (mut expected, mut out) = (b"earlier".to_vec(), b"earlier".to_vec());
            let push_part = |(mark, range)| {
                let part: [&[u8]; 2] = [&[mark], &reply[range]];
                push(&mut expected, BINARY, &part.concat())
            };
            let total: usize = split(length).map(push_part).sum();
            assert_eq!(push_parts(&mut out, reply), total);
            assert!(out == expected, "{length}");
        }
    }

    #[test]
    fn a_long_payload_becomes_the_buffer_and_follows_earlier_output() {
        let mut payload = Vec::with_capacity(LONG_BYTES + 100);
        payload.extend(b"abc".repeat(LONG_BYTES / 3 + 1));
        let (mut copied, mut moved) = (b"earlier".to_vec(), b"earlier".to_vec());
        let (length, place) = (push(&mut copied, TEXT, &payload), payload.as_ptr());
        assert_eq!(push_owned(&mut moved, TEXT, payload), length);
        assert!(moved == copied);
        assert_eq!(moved.as_ptr(), place);
    }
}
