//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

use crate::client::Client;
pub use crate::request::reply_cache::{KEPT_REPLIES, KEPT_REPLY_BYTES, reply_bytes};

/// Makes persistent watches resume after an expired session, as they do after a reconnect.
pub const fn keep_watches(client: &mut Client) {
    client.keeps_watches = true;
}

/// Plants a flaw for the simulator: the client sends more writes than its session keeps replies.
pub const fn remove_window(client: &mut Client) {
    client.has_no_window = true;
}
