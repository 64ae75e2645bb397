//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

mod request_kinds;

use alloc::vec::Vec;

use bytes::Bytes;

pub use self::request_kinds::{RequestKind, RequestKinds};
use crate::base::time::Time;
use crate::client::{Client, Output};
use crate::recipe::Out;
pub use crate::recipe::dispatcher::{
    Dispatcher, JobEvent, Retry, RetryEvent, Verdict, is_receipt, no_room_for_claims,
};
pub use crate::recipe::leader::{LeaderEvent, LeaderWatcher};
use crate::recipe::queue::{Producer, ProducerEvent};
pub use crate::recipe::requests::first_failure;
pub use crate::recipe::routes::Routes;
use crate::recipe::settings::Writer;
pub use crate::recipe::subtree::{Subtree, SubtreeEvent};
pub use crate::request::reply_cache::{KEPT_REPLIES, KEPT_REPLY_BYTES, reply_bytes};
use crate::request::{Request, WatchEvent};

/// Makes a call that the client repeats, after a pause, for as long as servers throttle it.
pub fn call_for_recipe(
    client: &mut Client,
    now: Time,
    id: u64,
    request: Request,
    out: &mut Vec<Output>,
) {
    client.call_for_recipe(now, id, request, out);
}

/// Whether an event that the client is about to handle has a cause other than a recipe's persistent
/// watch.
#[must_use]
pub fn is_for_application(client: &Client, event: &WatchEvent) -> bool {
    client.is_for_application(event)
}

/// When a holder must have stopped, unless a server confirms the session again.
#[must_use]
pub fn stop_by(client: &Client) -> Time {
    client.stop_by()
}

/// Enqueues values with their priorities, in order and in as few transactions as possible.
pub fn put_all(
    producer: &mut Producer,
    values: impl Iterator<Item = (u16, Bytes)>,
    out: &mut Out<ProducerEvent>,
) {
    producer.put_all(values, out);
}

/// Whether a writer's current update may have been applied.
#[must_use]
pub const fn is_in_doubt(writer: &Writer) -> bool {
    writer.is_in_doubt()
}

/// Plants a flaw for the simulator: verdicts delete whatever has the entry's name.
pub const fn omit_receipts(dispatcher: &mut Dispatcher) {
    dispatcher.omits_receipts = true;
}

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
