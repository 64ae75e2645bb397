//! Reads the frames of RFC 6455, for clients' and members' WebSockets. Each keeps the bytes in its
//! own way: a client's count against its budget and can be overtaken by pings, and a member's long
//! messages go straight to their final buffer.

use std::io::Cursor;

use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

/// The protocol's limit on the payload of a ping, a pong or a close.
pub(crate) const CONTROL_BYTES: usize = 125;

/// A description of how the other end has violated the protocol.
pub(crate) type Violation = &'static str;

/// The header of a frame, and where its payload is.
pub(crate) struct Frame {
    pub(crate) header: FrameHeader,
    pub(crate) start: usize,
    pub(crate) length: usize,
}

impl Frame {
    /// The frame at the start of the bytes that `reader` has received, if they include its header.
    pub(crate) fn at(bytes: &[u8], reader: Role) -> Result<Option<Self>, Violation> {
        let mut cursor = Cursor::new(bytes);
        let parsed = FrameHeader::parse(&mut cursor).map_err(|_| "it sent an unknown opcode")?;
        let Some((header, length)) = parsed else {
            return Ok(None);
        };
        let frame = Self {
            header,
            start: cursor.position() as usize,
            length: usize::try_from(length).unwrap_or(usize::MAX),
        };
        let header = &frame.header;
        if header.rsv1 || header.rsv2 || header.rsv3 {
            Err("it uses an extension that was not negotiated")
        } else if header.mask.is_some() != (reader == Role::Server) {
            Err("it sent a wrongly masked frame")
        } else if frame.is_control() && (!header.is_final || frame.length > CONTROL_BYTES) {
            Err("it sent a long or fragmented control frame")
        } else {
            Ok(Some(frame))
        }
    }

    pub(crate) const fn end(&self) -> usize {
        self.start.saturating_add(self.length)
    }

    pub(crate) const fn is_control(&self) -> bool {
        matches!(self.header.opcode, OpCode::Control(_))
    }

    /// The type of a data frame's message, given that of the message which is unfinished.
    pub(crate) const fn kind(&self, unfinished: Option<OpCode>) -> Result<OpCode, Violation> {
        match (self.header.opcode, unfinished) {
            (OpCode::Data(Data::Continue), None) => Err("it continued no message"),
            (OpCode::Data(Data::Continue), Some(kind)) | (kind, None) => Ok(kind),
            (_, Some(_)) => Err("it began a message in the middle of another"),
        }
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
