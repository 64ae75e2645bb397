//! Bytes of messages, commands, log records, snapshots and client frames.
//!
//! Every decoder is total: any input gives a value or an error, never a panic, and never an allocation larger than the
//! input allows.
//!
//! Each [`format`] starts with its own version, and the types behind a version are frozen
//! (`docs/design-rules.md#format-versions`).

mod bulk;
pub mod json;
pub mod message;
mod node;
pub mod snapshot;
mod znode_write;

use bytes::BufMut;

pub use node::*;
#[doc(hidden)]
pub use otterkeeper_protocol::wire::codec;
pub use otterkeeper_protocol::wire::{WireError, client, format};
pub use snapshot::Rebuild;
pub(crate) use znode_write::*;

use crate::base::varint;

/// Appends up to three numbers, as postcard writes them.
fn put<const N: usize>(all: [u64; N], out: &mut impl BufMut) {
    let mut numbers = varint::Numbers::<{ 3 * varint::LONGEST }>::new();
    all.into_iter().for_each(|number| numbers.put(number));
    out.put_slice(numbers.bytes());
}
