//! How the clones of a client find the tasks of each queue.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use otterkeeper_protocol::internal::{JobEvent, Verdict};
use otterkeeper_protocol::recipe::queue::ProducerEvent;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::oneshot;

/// The queues that a client takes from or adds to.
#[derive(Clone, Default, Debug)]
pub(crate) struct Queues {
    pub(super) tasks: HashMap<String, UnboundedSender<Command>>,
    pub(super) producers: HashMap<String, UnboundedSender<Put>>,
    pub(super) last_worker: u64,
    pub(super) is_draining: bool,
    /// The paths of the program's own recursive watches, which a task must not remove.
    pub(crate) watched: HashSet<String>,
}

#[derive(Debug)]
pub(super) enum Command {
    Take(u64, String, UnboundedSender<JobEvent>),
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
