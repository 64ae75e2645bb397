//! The names of a queue's znodes.

use alloc::format;
use alloc::string::String;

/// Separates an entry's name from a worker's ID in the name of a receipt.
const RECEIPT_MARK: char = '#';

/// Whether a child of `taken` is a receipt, and not a claim.
#[must_use]
pub fn is_receipt(name: &str) -> bool {
    name.contains(RECEIPT_MARK)
}

/// The name of a worker's receipt for an entry. Without an ID, the prefix of all its receipts.
pub(super) fn receipt(entry: &str, id: &str) -> String {
    format!("{entry}{RECEIPT_MARK}{id}")
}

/// The entry's name and the worker's ID, if this is the name of a receipt.
pub(super) fn split_receipt(name: &str) -> Option<(&str, &str)> {
    name.rsplit_once(RECEIPT_MARK)
}

/// Splits an entry's name into the prefix, which has the priority, and the sequence number. The
/// number is negative once the counter has wrapped.
pub(super) fn split(name: &str) -> (&str, Option<i32>) {
    let mut prefix = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    if prefix.ends_with("--") {
        prefix = &prefix[..prefix.len() - 1];
    }
    (prefix, name[prefix.len()..].parse().ok())
}
