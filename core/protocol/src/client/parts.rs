//! Long replies in parts. A WebSocket shows a message only when all of it has arrived, so a client
//! could not tell a long reply on a slow link from a silent server.
//!
//! Each part is a message of its own, and starts with a marker byte instead of the format version.

use alloc::vec::Vec;
use core::mem;
use core::ops::Range;

use crate::wire::WireError;
use crate::wire::client::{ServerFrame, decode_server};

/// The bytes of a reply that one part holds.
pub const PART_BYTES: usize = 32 << 10;
const MORE: u8 = 254;
const LAST: u8 = 255;
/// An empty part, which only signals that a reply is still coming.
pub const EMPTY_PART: [u8; 1] = [MORE];

/// The marker and the byte range of each part of a reply of this length.
pub fn split(length: usize) -> impl DoubleEndedIterator<Item = (u8, Range<usize>)> {
    (0..length).step_by(PART_BYTES).map(move |start| {
        let end = length.min(start + PART_BYTES);
        (if end == length { LAST } else { MORE }, start..end)
    })
}

/// Turns the binary messages of one connection into frames.
#[derive(Default, Debug)]
pub struct Assembler {
    bytes: Vec<u8>,
}

impl Assembler {
    /// Returns the frame that this message is or completes, or `None` if more parts will follow.
    ///
    /// # Errors
    /// If the bytes hold no server frame.
    pub fn push(&mut self, message: &[u8]) -> Result<Option<ServerFrame>, WireError> {
        let Some((&mark @ (MORE | LAST), part)) = message.split_first() else {
            return decode_server(message).map(Some);
        };
        self.bytes.extend_from_slice(part);
        if mark == MORE {
            return Ok(None);
        }
        decode_server(&mem::take(&mut self.bytes)).map(Some)
    }

    /// The bytes of the unfinished reply.
    #[must_use]
    pub const fn buffered(&self) -> usize {
        self.bytes.len()
    }
}
