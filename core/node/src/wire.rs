//! The encodings of messages, commands, log records, snapshots and client frames.
//!
//! Every decoder is total: any input gives a value or an error, never a panic, and never an
//! allocation larger than the input allows.
//!
//! Each [`format`] starts with its own version, and the types behind a version are frozen.
// See docs/design-rules.md#format-versions.

mod bulk;
pub(crate) mod command;
pub mod json;
pub mod message;
mod node;
pub(crate) mod peer;
pub mod snapshot;
mod znode_write;

use bytes::BufMut;

pub(crate) use command::{Deadline, split_deadline, with_deadline};
pub use command::{decode_log_command, encode_log_command};
pub(crate) use node::to_text;
pub use node::{
    apply_entry, decode_configuration, decode_entry, decode_meta, decode_vote,
    encode_configuration, encode_entry, encode_meta, encode_vote,
};
pub use otterkeeper_protocol::wire::{WireError, client, codec, format};
pub use peer::{decode_peer_message, decode_peer_message_shared, encode_peer_message};
pub use snapshot::Rebuild;

pub(crate) use znode_write::*;

use crate::base::varint;

/// Appends up to three numbers, as postcard writes them.
fn put<const N: usize>(all: [u64; N], out: &mut impl BufMut) {
    let mut numbers = varint::Numbers::<{ 3 * varint::LONGEST }>::new();
    all.into_iter().for_each(|number| numbers.put(number));
    out.put_slice(numbers.bytes());
}
