//! The rules of RFC 6455 for a single frame, which clients' and members' WebSockets share.

use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::OpCode;

/// The protocol's limit on the payload of a ping, a pong or a close.
pub(crate) const CONTROL_BYTES: usize = 125;

/// Checks the header of a frame that `reader` has received. The error describes its sender.
pub(crate) fn check(header: &FrameHeader, length: usize, reader: Role) -> Result<(), &'static str> {
    let is_control = matches!(header.opcode, OpCode::Control(_));
    if header.rsv1 || header.rsv2 || header.rsv3 {
        Err("it uses an extension that was not negotiated")
    } else if header.mask.is_some() != (reader == Role::Server) {
        Err("it sent a wrongly masked frame")
    } else if is_control && (!header.is_final || length > CONTROL_BYTES) {
        Err("it sent a long or fragmented control frame")
    } else {
        Ok(())
    }
}

/// Masks or unmasks a payload.
pub(crate) fn apply_mask(bytes: &mut [u8], mask: Option<[u8; 4]>) {
    let Some(mask) = mask else { return };
    let wide = u128::from(u32::from_ne_bytes(mask)) * 0x1_0000_0001_0000_0001_0000_0001;
    let (words, rest) = bytes.as_chunks_mut();
    for word in words {
        *word = (u128::from_ne_bytes(*word) ^ wide).to_ne_bytes();
    }
    for (index, byte) in rest.iter_mut().enumerate() {
        *byte ^= mask[index % 4];
    }
}
