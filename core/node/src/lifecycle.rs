//! Decides which cluster a server belongs to, and what it may serve.
//!
//! Like the node, a [`Lifecycle`] performs no I/O. Its durable state is one [`Record`]. After each
//! call, the driver carries out all outputs in order, and only then sends a reply or a greeting. A
//! crash between any two outputs is safe.
//!
//! | Transition | Guard |
//! |---|---|
//! | a command starts, or fills the directory | `start::check` |
//! | an empty server founds a cluster | `founding::founders`, `founding::init` |
//! | an empty server joins, or waits | `founding::meet_cluster` |
//! | a swapped server imports | `swap::import_if_chosen` |
//! | a provisional cluster starts serving | `member::establish_if_joined` |
//! | the leader adds a server by itself | `recruiting::recruit` |
//! | any server is added | `protection::check_protection` |
//! | an operator changes the members | `changes::ChangeCheck` |
//! | an old copy stands aside, or stops | `old_copies::refuse_if_old_copy` |
//! | a mirror takes over | `take_over::obstacles` |
//! | a cluster yields to an older one | `rivals::may_yield` |
//! | a cluster yields to its successor | `successor::hear_answers` |
// See docs/members.md#the-states-of-a-server.

mod admission;
mod changes;
mod clones;
mod contacts;
mod demands;
mod founding;
mod greeting;
mod import_rules;
mod logins;
mod member;
mod old_copies;
mod protection;
mod record;
mod recruiting;
mod rivals;
mod settings;
mod start;
mod status;
mod successor;
mod swap;
mod take_over;
#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;

pub use self::admission::Connected;
pub use self::changes::ChangeCheck;
use self::clones::Twin;
use self::contacts::Contacts;
pub use self::demands::{Demands, PeerTrust};
pub use self::founding::InitRefusal;
pub use self::greeting::{Greeting, NoReply, Process};
pub use self::import_rules::{Fingerprint, Import, Position, Report};
pub use self::logins::Logins;
pub use self::member::advice_on_removed_peers;
pub use self::old_copies::Mark;
use self::old_copies::{Acknowledged, Served};
pub use self::record::{
    Cluster, Founder, History, Mirror, Origin, Ports, Record, Stage, State, Uid,
};
pub use self::recruiting::Applicant;
use self::rivals::Rival;
pub use self::rivals::{KEEP_ONE_CLUSTER, keep_successor, recovery_prevails};
pub use self::settings::{Intent, Settings, ZooKeeperFiles};
pub use self::status::{Phase, Remedy, Status, add_command};
use self::successor::Asking;
pub use self::take_over::{
    Held, Observation, PortState, PortTest, Survey, TakeOver, TakeOverRequest, Task,
};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::{NodeInput, Reconfigure, View};

/// HOST:PORT of each server.
pub type Addresses = BTreeMap<NodeId, String>;

/// One run of a server, or of a command that fills its data directory.
pub struct Lifecycle {
    settings: Settings,
    intent: Intent,
    record: Record,
    /// Pre-drawn IDs for a new replica and a new cluster. A run needs at most one of each.
    spare_replica: Uid,
    spare_cluster: Uid,
    started: Time,
    now: Time,
    has_stopped: bool,
    served: Served,
    /// Whether this process has been ready for clients.
    has_been_ready: bool,
    asking: Asking,
    /// Whether the server started at an address other than its configured one; `None` until that is
    /// known.
    has_moved: Option<bool>,
    twins: BTreeMap<NodeId, Twin>,
    contacts: Contacts,
    acknowledged: Acknowledged,
    /// The greetings of the connected peers that are empty.
    empty_peers: BTreeMap<NodeId, Greeting>,
    /// The settings in which each connected member protects less than this one.
    weaker_members: BTreeMap<NodeId, Vec<String>>,
    /// The last greeting from a member of a cluster, while this server is empty.
    met: Option<(Greeting, Time)>,
    /// The import that this server was chosen for, until a new round of greetings confirms it.
    chosen: Option<Import>,
    applicants: Vec<Applicant>,
    rivals: BTreeMap<NodeId, Rival>,
    /// Whether another member's `cluster-id` has named this cluster.
    is_named_by_peer: bool,
    take_over: TakeOver,
    logged: Option<(Status, Time)>,
    out: VecDeque<Output>,
}

pub enum Input {
    /// Time has passed, or the node has changed. Due after [`Lifecycle::interval`].
    Tick,
    /// An [`Output::Fill`] is durable.
    Filled {
        is_mirror: bool,
    },
    /// The node has been created, and has not taken a step yet.
    Booted,
    /// An authenticated server has greeted this one.
    Greeted(Greeting),
    /// The outcome of an [`Output::Greet`]. Each has exactly one.
    Reply {
        number: u64,
        reply: Result<Greeting, NoReply>,
    },
    /// A connection that both ends have admitted is about to carry messages.
    Linked {
        peer: NodeId,
        promise: Span,
    },
    Unlinked(NodeId),
    /// An operator wants a mirror to take over, or no longer does.
    TakeOverRequest(TakeOverRequest),
    /// Whether the take-over may go ahead without ZooKeeper's logins, until it is withdrawn.
    AcceptLoginLoss(bool),
    ZooKeeper(Observation),
}

#[derive(Debug)]
pub enum Output {
    /// Replace the record atomically and durably. If that fails, stop.
    Store(Record),
    /// Like `Store`, but a failure only deserves a warning.
    Remember(Record),
    /// Delete the log and the snapshots.
    Clear,
    /// Write the first snapshot of a new cluster at this feature level.
    Fill {
        level: u32,
    },
    /// Create the node, with [`Lifecycle::founding_members`].
    Boot,
    /// Pass this input to the node, before any later message from a peer.
    Tell(NodeInput),
    /// Ask the node for this change. A failure needs no report, because it is proposed again.
    Propose(Reconfigure),
    /// Exchange greetings with a server.
    Greet {
        number: u64,
        to: NodeId,
        address: String,
    },
    /// Keep connections to these members too.
    Reach(Addresses),
    /// Close all connections, so that new handshakes tell the peers what has changed.
    Disconnect,
    Info(String),
    /// Log a warning, unless it was logged recently.
    Warn(String),
    /// End the process with this error.
    Stop(String),
}

impl Lifecycle {
    /// Handles one input. `node` is absent until [`Input::Booted`].
    pub fn handle(&mut self, now: Time, input: Input, node: Option<View<'_>>) {
        if self.has_stopped {
            return;
        }
        self.now = self.now.max(now);
        match input {
            Input::Tick => {}
            Input::Filled { is_mirror } => return self.filled(is_mirror),
            Input::Booted => self.booted(),
            Input::Greeted(greeting) => self.greeted(&greeting, node),
            Input::Reply { number, reply } => self.replied(number, reply, node),
            Input::Linked {
                peer,
                promise: length,
            } => {
                self.contacts.linked.insert(peer, length);
                if node.is_some() {
                    self.emit(Output::Tell(NodeInput::PeerPromise { peer, length }));
                }
            }
            Input::Unlinked(peer) => {
                self.contacts.linked.remove(&peer);
                self.empty_peers.remove(&peer);
                self.weaker_members.remove(&peer);
            }
            Input::TakeOverRequest(request) => self.request_take_over(request),
            Input::AcceptLoginLoss(accepts) => self.take_over.accepts_login_loss = accepts,
            Input::ZooKeeper(observation) => self.observe(observation, node),
        }
        self.found_by_itself();
        self.import_if_chosen();
        if let Some(node) = node {
            self.hear_answers(node);
            self.follow_node(node);
            self.review_applicants(node);
        }
        self.forget_old_rivals();
        self.forget_old_twins();
        self.greet_due(node);
        self.log_status(node);
    }

    pub fn next_output(&mut self) -> Option<Output> {
        self.out.pop_front()
    }

    /// The longest time until the next [`Input::Tick`]. It is short while clients are waiting.
    #[must_use]
    pub fn interval(&self) -> Span {
        let is_waiting = self.record.is_empty() || self.is_provisional();
        Span::from_ms(if is_waiting { 20 } else { 100 })
    }

    #[must_use]
    pub const fn record(&self) -> &Record {
        &self.record
    }

    #[must_use]
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    #[must_use]
    pub fn cluster(&self) -> Option<Uid> {
        self.record.history().map(|history| history.cluster.id)
    }

    fn emit(&mut self, output: Output) {
        if !self.has_stopped {
            self.out.push_back(output);
        }
    }

    fn enter(&mut self, state: State) {
        self.record.state = state;
        self.emit(Output::Store(self.record.clone()));
    }

    /// Changes a member's history, and stores the record with `store` if it differs.
    fn amend(&mut self, store: fn(Record) -> Output, change: impl FnOnce(&mut History)) {
        let State::Member(history) = &mut self.record.state else {
            return;
        };
        let before = history.clone();
        change(history);
        if *history != before {
            self.emit(store(self.record.clone()));
        }
    }

    fn stop(&mut self, message: String) {
        self.emit(Output::Stop(message));
        self.has_stopped = true;
    }

    fn has_planted_bug(&self, flaw: Flaw) -> bool {
        flaw.is(self.settings.planted)
    }
}
