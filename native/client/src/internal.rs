//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

use crate::client::Client;
use crate::task::Order;

/// Makes persistent watches resume after an expired session, as they do after a reconnect.
pub fn keep_watches(client: &Client) {
    // A closed client has no watches.
    let _ = client.orders().send(Order::KeepWatches);
}
