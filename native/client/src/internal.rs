//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

pub use otterkeeper_protocol::client::internal::{
    Assembler, EARLY_PING, EMPTY_PART, PART_BYTES, expect_slow_replies, part_arrived, split,
};
pub use otterkeeper_protocol::internal::{Retry, RetryEvent, first_failure};

use crate::client::Client;
use crate::error::ClientError;
pub use crate::lease::Lease;
use crate::task::Order;

/// Makes persistent watches resume after an expired session, as they do after a reconnect.
pub fn keep_watches(client: &Client) {
    // A closed client has no watches.
    let _ = client.orders().send(Order::KeepWatches);
}

/// The error that says why a client is closed.
#[must_use]
pub fn closed(client: &Client) -> ClientError {
    client.closed()
}

/// The lease of the client's current session.
#[must_use]
pub fn lease(client: &Client) -> Lease {
    client.attachment().lease.clone()
}
