//! What a member reads from its peers, as the fuzzers call it.

use bytes::Bytes;
use otterkeeper_node::flow::MAX_MESSAGE_BYTES;
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::tungstenite::protocol::Role;

use super::link::decode;
use super::question::TextMessage;
use super::wire::frames::Reader;
use super::wire::handshake::read_handshake;
use super::wire::held::Total;
use super::wire::pulse::Pulse;

/// Reads the handshake from the frames of a connection that another server has dialled.
pub async fn read_stranger(frames: &[u8]) -> bool {
    let mut reader = Reader::new(frames, Role::Server, &Total::default());
    read_handshake(&mut reader).await.is_ok()
}

/// Reads the frames after the handshake, on a connection that this member has dialled.
pub async fn read_admitted_peer(frames: &[u8]) -> bool {
    let mut reader = Reader::new(frames, Role::Client, &Total::default());
    loop {
        match reader.next(MAX_MESSAGE_BYTES, || {}).await {
            Ok(Frame::Ping(bytes)) => drop(Pulse::decode(&bytes)),
            Ok(Frame::Close(_)) => return true,
            Ok(_) => {}
            Err(_) => return false,
        }
    }
}

/// Reads a binary message, which may be compressed.
#[must_use]
pub fn read_peer_message(bytes: Bytes) -> bool {
    decode(bytes).is_ok()
}

/// Reads a text message while this member awaits no answer.
#[must_use]
pub fn read_peer_text(text: &str) -> bool {
    TextMessage::parse(text, |_| false).is_ok()
}
