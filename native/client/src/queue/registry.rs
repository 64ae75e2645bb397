//! How the clones of a client find the tasks of each queue.

use std::collections::HashMap;

use bytes::Bytes;
use otterkeeper_protocol::internal::{JobEvent, Verdict};
use otterkeeper_protocol::recipe::queue::ProducerEvent;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::oneshot;

use crate::lease::Lease;

/// The queues that a client takes from or adds to.
#[derive(Clone, Default, Debug)]
pub(crate) struct Queues {
    pub(super) tasks: HashMap<String, UnboundedSender<Command>>,
    pub(super) producers: HashMap<String, UnboundedSender<Put>>,
    pub(super) last_worker: u64,
    pub(super) is_draining: bool,
}

#[derive(Debug)]
pub(super) enum Command {
    Take(u64, String, UnboundedSender<(JobEvent, Lease)>),
    Release(u64, Verdict),
    Drain,
}

/// One call of `enqueue`.
#[derive(Debug)]
pub(super) struct Put {
    pub(super) priority: u16,
    pub(super) value: Bytes,
    pub(super) reply: oneshot::Sender<ProducerEvent>,
}
