//! Compresses snapshot parts between members.
//!
//! Version 2 of a peer message is the byte 2, then a version 1 message as a raw Snappy block.

use bytes::Bytes;
use otterkeeper_node::raft::message::Message as RaftMessage;
use otterkeeper_node::wire::WireError;
use otterkeeper_node::wire::message::PeerMessage;
use snap::raw::{Decoder, Encoder, decompress_len};

use crate::storage::snapshots::file::MAX_EXPANSION;

const COMPRESSED: u8 = 2;
/// Compressing a longer message would stall the node's thread.
const MAX_BYTES: usize = 2 << 20;

/// The bytes to send for `message`, whose version 1 encoding is `plain`.
pub(in crate::peer) fn compress(message: &PeerMessage, plain: Bytes) -> Bytes {
    let is_part = matches!(message, PeerMessage::Raft(RaftMessage::SnapshotPart { .. }));
    if !is_part || plain.len() > MAX_BYTES {
        return plain;
    }
    match Encoder::new().compress_vec(&plain) {
        Ok(block) if block.len() < plain.len() => [&[COMPRESSED], &block[..]].concat().into(),
        _ => plain,
    }
}

/// The version 1 encoding of a received message.
pub(in crate::peer) fn decompress(received: Bytes) -> Result<Bytes, WireError> {
    let [COMPRESSED, block @ ..] = &*received else {
        return Ok(received);
    };
    let most = MAX_BYTES.min(block.len() * MAX_EXPANSION);
    if !decompress_len(block).is_ok_and(|length| length <= most) {
        return Err(WireError::Malformed);
    }
    let plain = Decoder::new().decompress_vec(block);
    plain.map(Bytes::from).map_err(|_| WireError::Malformed)
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::id::{LogId, Term};
    use otterkeeper_node::wire::encode_peer_message;

    use super::*;

    #[test]
    fn a_part_is_compressed_only_if_that_shortens_it() {
        for (length, is_shorter) in [(1, false), (1_000, true)] {
            let message = PeerMessage::Raft(RaftMessage::SnapshotPart {
                term: Term(1),
                last: LogId::default(),
                cursor: Bytes::new(),
                next: None,
                bytes: vec![0; length].into(),
            });
            let plain = encode_peer_message(&message);
            let sent = compress(&message, plain.clone());
            assert_eq!(sent != plain, is_shorter);
            assert_eq!(decompress(sent), Ok(plain));
        }
    }

    #[test]
    fn truncated_and_oversized_blocks_are_refused() {
        let zeroes = |length| {
            let block = Encoder::new().compress_vec(&vec![0; length]).unwrap();
            Bytes::from([vec![COMPRESSED], block].concat())
        };
        let longest = zeroes(MAX_BYTES);
        for bad in [longest.slice(..longest.len() - 1), zeroes(MAX_BYTES + 1)] {
            assert_eq!(decompress(bad), Err(WireError::Malformed));
        }
        assert_eq!(decompress(longest).unwrap(), vec![0; MAX_BYTES]);
    }
}
