//! How the clones of a client find the task of each queue.

use std::collections::{HashMap, HashSet};

use otterkeeper_protocol::internal::{JobEvent, Verdict};
use tokio::sync::mpsc::UnboundedSender;

/// The queues that a client takes from.
#[derive(Clone, Default, Debug)]
pub(crate) struct Queues {
    pub(super) tasks: HashMap<String, UnboundedSender<Command>>,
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
