//! The interventions that a person, a script or a fault can make. Shared URLs store a variant by
//! its position, so new variants are only added at the end.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::iter;

use serde::{Deserialize, Serialize};

use super::{ClientId, FlightId};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::recipe::{RecipeCommand, RecipeKind};
use crate::request::Request;

/// A change to a running cluster. Variants that can be undone name their opposite.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum SimAction {
    /// Kills a member's process. A random prefix of its unsynced records survives. `Restart` starts
    /// it again.
    Kill(NodeId),
    /// Ends a member's process. Exactly `keep` of the records that were not synced survive.
    Crash {
        /// The member.
        node: NodeId,
        /// The records that survive. Each vote, each snapshot mark and each entry counts as one.
        keep: u32,
    },
    /// Boots a member that is down from its disk. The opposite of `Kill`.
    Restart(NodeId),
    /// Pauses a member's process, and queues its inputs. `Resume` ends this.
    Pause(NodeId),
    /// Resumes a paused process, which gets all queued inputs in one call. The opposite of `Pause`.
    Resume(NodeId),
    /// Cuts all links between a member and the others; clients still reach it. `Rejoin` ends this.
    Isolate(NodeId),
    /// Lets an isolated member reach the others again. The opposite of `Isolate`.
    Rejoin(NodeId),
    /// Cuts one direction of a link, and loses the messages in flight there. `Heal` ends this.
    Cut {
        /// The sending member.
        from: NodeId,
        /// The receiving member.
        to: NodeId,
    },
    /// Opens one direction of a link again. The opposite of `Cut`.
    Heal {
        /// The sending member.
        from: NodeId,
        /// The receiving member.
        to: NodeId,
    },
    /// Ends every `Cut`, `CutClient`, `Clog` and `Isolate`. Chances of loss and delays stay.
    HealAll,
    /// Sets the chance that a message is lost.
    Loss {
        /// One direction, from the first member to the second. `None` means every link.
        link: Option<(NodeId, NodeId)>,
        /// The chance, per mille.
        per_mille: u32,
    },
    /// Sets the delay of messages.
    Delay {
        /// One direction, from the first member to the second. `None` means every link.
        link: Option<(NodeId, NodeId)>,
        /// Shortest delay.
        min: Span,
        /// Longest delay.
        max: Span,
    },
    /// Sets the chance that a message arrives twice.
    Duplicate {
        /// One direction, from the first member to the second. `None` means every link.
        link: Option<(NodeId, NodeId)>,
        /// The chance, per mille.
        per_mille: u32,
    },
    /// Sets the chance that a message may overtake earlier ones.
    Reorder {
        /// One direction, from the first member to the second. `None` means every link.
        link: Option<(NodeId, NodeId)>,
        /// The chance, per mille.
        per_mille: u32,
    },
    /// Loses a message in flight. On a client connection the connection breaks with it.
    DropFlight(FlightId),
    /// Delays a message in flight. Later messages of the same client connection wait for it.
    DelayFlight {
        /// The message.
        flight: FlightId,
        /// The additional delay.
        by: Span,
    },
    /// Sends a copy of a message in flight. Has no effect on a client connection.
    DuplicateFlight(FlightId),
    /// Delivers a message in flight at once, with the earlier ones of the same client connection.
    DeliverFlight(FlightId),
    /// Stops a disk from answering. `ThawDisk` ends this.
    FreezeDisk(NodeId),
    /// Lets a frozen disk continue. The opposite of `FreezeDisk`.
    ThawDisk(NodeId),
    /// Sets the latency of a disk's syncs.
    SlowDisk {
        /// The member that the disk belongs to.
        node: NodeId,
        /// Shortest latency.
        min: Span,
        /// Longest latency.
        max: Span,
    },
    /// Makes a member campaign at once.
    Campaign(NodeId),
    /// Makes a member take a snapshot and compact its log.
    TakeSnapshot(NodeId),
    /// Adds a client, which opens a session on this member first, and later on any that it reaches.
    /// `CloseClient` ends this.
    OpenClient {
        /// An unused ID below 1,000.
        client: ClientId,
        /// The member that the client tries first.
        node: NodeId,
    },
    /// Makes a client send a request. The request waits until the client's session is attached.
    Client {
        /// The client.
        client: ClientId,
        /// The request. `Connect` has no effect, because the client attaches its session by itself.
        request: Request,
    },
    /// Closes a client's session and removes the client. The opposite of `OpenClient`.
    CloseClient(ClientId),
    /// Ends a client's process. Its session lives on until it expires.
    KillClient(ClientId),
    /// Breaks a client's connection. The client looks for another member.
    DropClient(ClientId),
    /// Sets the rate at which the clients of the workload send requests. 0 stops them.
    Workload {
        /// Operations per virtual second of all these clients together.
        ops_per_second: u32,
    },
    /// Disables (false) or enables (true) random faults.
    Faults(bool),
    /// Makes a leader transfer its leadership. `CancelTransfer` ends this.
    Transfer {
        /// The leader.
        from: NodeId,
        /// The next leader. `None` for the member with the longest log.
        to: Option<NodeId>,
    },
    /// Makes a leader keep its leadership after all. The opposite of `Transfer`.
    CancelTransfer(NodeId),
    /// Asks a member for a new configuration. The member refuses if the configuration has changed
    /// meanwhile.
    Members {
        /// The member that is asked.
        node: NodeId,
        /// The voters, each with the disk that it has at this moment.
        voters: Vec<NodeId>,
        /// The learners.
        learners: Vec<NodeId>,
    },
    /// Ends a member's process and loses its disk. The member boots on an empty disk, as another
    /// replica.
    Wipe(NodeId),
    /// Pauses a client's process, while the timeout of its session runs. `ResumeClient` ends this.
    PauseClient(ClientId),
    /// Resumes a paused client, which then handles what has arrived. The opposite of `PauseClient`.
    ResumeClient(ClientId),
    /// Gives a command to a recipe of a client.
    Recipe {
        /// The client.
        client: ClientId,
        /// The command.
        command: RecipeCommand,
    },
    /// Makes one direction of a link hold back all messages, also those in flight. `Unclog` ends
    /// this.
    Clog {
        /// The sending member.
        from: NodeId,
        /// The receiving member.
        to: NodeId,
    },
    /// Lets the messages that a link held back arrive, all at once and in order. The opposite of
    /// `Clog`.
    Unclog {
        /// The sending member.
        from: NodeId,
        /// The receiving member.
        to: NodeId,
    },
    /// Sets the rate of a member's clock.
    ClockRate {
        /// The member.
        node: NodeId,
        /// The rate, where 1,000 is true time. It stays within
        /// [`DRIFT_PER_MILLE`](super::DRIFT_PER_MILLE) of that.
        per_mille: u32,
    },
    /// Makes a member's clock jump forward.
    ClockJump {
        /// The member.
        node: NodeId,
        /// The length of the jump.
        by: Span,
    },
    /// Adds a client as `OpenClient` does, with settings of its own.
    OpenClientWith {
        /// An unused ID below 1,000.
        client: ClientId,
        /// The members that the client knows, in the order in which it tries them.
        servers: Vec<NodeId>,
        /// The session timeout that the client asks for.
        timeout_ms: u32,
        /// Whether the client accepts a member without a leader, for reads.
        read_only: bool,
        /// Whether the client resends unanswered requests with their sequence numbers after a
        /// reconnect. Each change is then applied once; otherwise its outcome stays unknown.
        repeat: bool,
    },
    /// Makes a client write to the store that a lock protects, if the client believes that it holds
    /// the lock. The store is external to the cluster, and knows nothing of sessions.
    Store {
        /// The client. A paused client writes when it resumes, before it handles what has arrived.
        client: ClientId,
        /// The path of the lock.
        path: String,
        /// The value to write.
        value: String,
        /// Whether the store checks the fencing token.
        fenced: bool,
    },
    /// Copies a member's disk, as a crash at this moment would leave it. `PutBackDisk` uses the
    /// copy.
    CopyDisk(NodeId),
    /// Ends a member's process, and boots it on the copy of its disk: the same replica, without the
    /// records since the copy. Does nothing without a `CopyDisk` before.
    PutBackDisk(NodeId),
    /// Asks the leader to raise the feature level to this one.
    RaiseLevel(u32),
    /// Cuts a client's own link. Neither end is told, and its messages wait until `HealClient`.
    CutClient(ClientId),
    /// Repairs a client's link. The opposite of `CutClient`.
    HealClient(ClientId),
    /// Like `Kill`, but the other members are not told, so they must wait for their timeouts.
    Unplug(NodeId),
    /// Makes a client give a command whenever its recipe is idle, also after a restart.
    Loop {
        /// The client.
        client: ClientId,
        /// `Put`, `Take`, `Lock`, `Stand`, `Join`, `Call` or `Read`. Others have no effect. A
        /// producer numbers its values, and a lock's holder writes to the store with its token.
        command: RecipeCommand,
        /// How long it takes to produce a value, to finish a job, or to work under a lock.
        work: Span,
    },
    /// The operators who wait for this member's replies leave, as after a timeout or Ctrl-C.
    CallerLeaves(NodeId),
    /// Adds clients that write without a session, as HTTP's do, until the workload stops.
    SessionlessWriters,
}

impl SimAction {
    /// The members that the intervention names.
    pub fn members(&self) -> impl Iterator<Item = NodeId> + use<> {
        let mut copy = self.clone();
        let mut members: Vec<NodeId> = copy.about().into_iter().map(|id| *id).collect();
        if let Self::OpenClientWith { servers, .. } = self {
            members.extend(servers);
        }
        members.into_iter()
    }

    /// The same intervention in a cluster where the `known` members are numbered from 1, and the
    /// others are missing.
    #[must_use]
    pub(crate) fn renumbered(&self, known: &[NodeId]) -> Self {
        let number = |id: &NodeId| {
            let place = known.iter().position(|known| known == id);
            place.map(|place| NodeId(place as u64 + 1))
        };
        let mut copy = self.clone();
        match &mut copy {
            Self::OpenClientWith { servers, .. } => {
                *servers = servers.iter().filter_map(number).collect();
            }
            Self::Members {
                voters, learners, ..
            } => {
                *voters = voters.iter().filter_map(number).collect();
                *learners = learners.iter().filter_map(number).collect();
            }
            _ => {}
        }
        for id in copy.about() {
            *id = number(id).unwrap_or(*id);
        }
        copy
    }

    /// The members that the intervention targets. This excludes those in a client's server list or
    /// in a requested configuration.
    pub(crate) fn about(&mut self) -> Vec<&mut NodeId> {
        match self {
            Self::Kill(id)
            | Self::Unplug(id)
            | Self::Restart(id)
            | Self::Pause(id)
            | Self::Resume(id)
            | Self::Isolate(id)
            | Self::Rejoin(id)
            | Self::FreezeDisk(id)
            | Self::ThawDisk(id)
            | Self::Campaign(id)
            | Self::TakeSnapshot(id)
            | Self::CancelTransfer(id)
            | Self::CallerLeaves(id)
            | Self::Wipe(id)
            | Self::CopyDisk(id)
            | Self::PutBackDisk(id)
            | Self::Members { node: id, .. }
            | Self::Crash { node: id, .. }
            | Self::SlowDisk { node: id, .. }
            | Self::ClockRate { node: id, .. }
            | Self::ClockJump { node: id, .. }
            | Self::OpenClient { node: id, .. } => vec![id],
            Self::Transfer { from, to } => iter::once(from).chain(to).collect(),
            Self::Cut { from, to }
            | Self::Heal { from, to }
            | Self::Clog { from, to }
            | Self::Unclog { from, to }
            | Self::Loss {
                link: Some((from, to)),
                ..
            }
            | Self::Delay {
                link: Some((from, to)),
                ..
            }
            | Self::Duplicate {
                link: Some((from, to)),
                ..
            }
            | Self::Reorder {
                link: Some((from, to)),
                ..
            } => vec![from, to],
            Self::Loss { link: None, .. }
            | Self::Delay { link: None, .. }
            | Self::Duplicate { link: None, .. }
            | Self::Reorder { link: None, .. }
            | Self::HealAll
            | Self::DropFlight(_)
            | Self::DelayFlight { .. }
            | Self::DuplicateFlight(_)
            | Self::DeliverFlight(_)
            | Self::Client { .. }
            | Self::CloseClient(_)
            | Self::KillClient(_)
            | Self::DropClient(_)
            | Self::PauseClient(_)
            | Self::ResumeClient(_)
            | Self::Recipe { .. }
            | Self::Loop { .. }
            | Self::Workload { .. }
            | Self::SessionlessWriters
            | Self::OpenClientWith { .. }
            | Self::Store { .. }
            | Self::RaiseLevel(_)
            | Self::CutClient(_)
            | Self::HealClient(_)
            | Self::Faults(_) => Vec::new(),
        }
    }
}

/// The recipe that a command starts, if [`SimAction::Loop`] can run it.
pub(crate) const fn looped_recipe(command: &RecipeCommand) -> Option<RecipeKind> {
    Some(match command {
        RecipeCommand::Put { .. } => RecipeKind::Producer,
        RecipeCommand::Take { .. } => RecipeKind::Consumer,
        RecipeCommand::Lock { .. } => RecipeKind::Lock,
        RecipeCommand::Stand { .. } => RecipeKind::Election,
        RecipeCommand::Join { .. } => RecipeKind::Member,
        RecipeCommand::Call { .. } => RecipeKind::Group,
        RecipeCommand::Read { .. } => RecipeKind::Reader,
        _ => return None,
    })
}

/// An intervention with its moment in the run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TimedAction {
    /// The value of `Sim::events` before the intervention.
    pub event: u64,
    /// The value of `Sim::now` at the intervention.
    pub time: Time,
    /// The intervention.
    pub intervention: SimAction,
}

impl TimedAction {
    /// An intervention after this many events, at this time.
    #[must_use]
    pub const fn new(event: u64, time: Time, intervention: SimAction) -> Self {
        Self {
            event,
            time,
            intervention,
        }
    }
}
