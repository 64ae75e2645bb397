//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

use crate::client::Client;
pub use crate::recipe::dispatcher::{Dispatcher, JobEvent, Verdict};
pub use crate::recipe::leader::{LeaderEvent, LeaderWatcher};
pub use crate::recipe::requests::first_failure;
use crate::recipe::settings::Writer;
pub use crate::recipe::subtree::{Subtree, SubtreeEvent};
pub use crate::request::reply_cache::{KEPT_REPLIES, KEPT_REPLY_BYTES, reply_bytes};

/// Makes persistent watches resume after an expired session, as they do after a reconnect.
pub const fn keep_watches(client: &mut Client) {
    client.keeps_watches = true;
}

/// Plants a flaw for the simulator: the client sends more writes than its session keeps replies.
pub const fn remove_window(client: &mut Client) {
    client.has_no_window = true;
}

/// Makes the client close if its cluster has lost data, instead of trying to connect forever.
pub const fn detect_data_loss(client: &mut Client) {
    client.data_loss.is_checked = true;
}

/// Why the client has closed by itself, if it has.
#[must_use]
pub fn failure(client: &Client) -> Option<&'static str> {
    client.data_loss.is_proved.then_some(
        "the cluster lacks data that this client has seen, so it was reset or replaced: \
         connect with a new client",
    )
}

/// Why a writer's last update has failed, if the server was not the cause.
#[must_use]
pub fn refusal(writer: &Writer) -> Option<&'static str> {
    writer.found_foreign_data.then_some(
        "this znode holds other data, which an update of settings would overwrite: \
         choose another path, or empty it",
    )
}
