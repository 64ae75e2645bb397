//! The context that all parts of a node share: the settings, the time, Raft, the applied state, and
//! the outputs of the current step.

mod health;
pub(super) mod known_identities;
pub(super) mod lag;
pub(crate) mod lock_wait;
pub(super) mod reads;
pub(super) mod recent_changes;
pub(super) mod reply_limit;
pub(super) mod silences;

use alloc::vec::Vec;

use self::known_identities::KnownIdentities;
use self::lag::Lag;
use self::lock_wait::LockWait;
use self::recent_changes::RecentChanges;
use self::reply_limit::ReplyLimit;
use self::silences::Silences;
use super::access::Identities;
use super::cause::{Failure, reply_at};
use super::io::{NodeOutput, Note};
use super::outage::Outage;
use crate::base::id::{ConnId, Index, LogId, NodeId, SessionId, Term};
use crate::base::time::Time;
use crate::config::{Flaw, LEASE_LEVEL, NodeConfig, OLDEST_LEVEL, SHORT_REQUEST_BYTES};
use crate::raft::Raft;
use crate::raft::halt::Halt;
use crate::raft::message::{Payload, SnapshotMeta};
use crate::request::{Moment, Response};
use crate::service::command::LogCommand;
use crate::service::machine::{Machine, cost_of_reply};
use crate::service::session::Deadlines;
use crate::service::watch::history::History;
use crate::service::znode_write::ZnodeWrite;
use crate::wire;
use crate::wire::message::PeerMessage;

#[derive(Clone)]
pub(super) struct Replica {
    pub(super) config: NodeConfig,
    /// The latest time of a step. It never goes back.
    pub(super) now: Time,
    pub(super) raft: Raft,
    pub(super) machine: Machine,
    /// The last applied entry.
    pub(super) applied: LogId,
    /// The time stamp of the last applied entry.
    pub(super) stamp: Time,
    /// Recent changes, to replay to watches after a reconnect.
    pub(super) history: History,
    pub(super) recent_changes: RecentChanges,
    /// The term in which this leader has started to serve clients as the leader.
    pub(super) leads: Option<Term>,
    /// When this leader lets each session expire.
    pub(super) deadlines: Deadlines,
    pub(super) silences: Silences,
    pub(super) known_identities: KnownIdentities,
    pub(super) lag: Lag,
    pub(super) reply_limit: ReplyLimit,
    /// The outage that the driver has imposed, such as that of a provisional cluster.
    pub(super) barred: Option<Outage>,
    pub(super) lock_wait: LockWait,
    /// `Machine::mirrors_login`, which is too slow to ask for each read.
    pub(super) mirrors_login: bool,
    pub(super) is_corrupt: bool,
    pub(super) has_lost_directory: bool,
    pub(super) halted: bool,
    /// The outputs of the current step.
    pub(super) out: Vec<NodeOutput>,
    /// The cost of all work so far, excluding hashing and outputs.
    pub(super) spent: u64,
}

/// Making this many outputs, and passing them on, costs as much as changing a znode.
const OUTPUTS_PER_COST: u64 = 8;

impl Replica {
    /// The zxid of the state that clients see here.
    pub(super) const fn zxid(&self) -> Index {
        self.applied.index
    }

    /// A count of work that grows during a step. Only its differences have a meaning.
    // See docs/design-rules.md#cost.
    pub(super) const fn work(&self) -> u64 {
        self.spent + self.machine.hashing_cost() + self.out.len() as u64 / OUTPUTS_PER_COST
    }

    /// The present state, and a description of the entries that it includes.
    pub(super) fn frozen(&self) -> (SnapshotMeta, Machine) {
        let last = self.applied;
        // A later configuration may still be truncated (paper, section 7).
        let mut configuration = self.raft.configuration_at(last.index);
        if self.config.has_planted_bug(Flaw::SnapshotOfNewestMembers) {
            configuration = self.raft.configuration();
        }
        let meta = SnapshotMeta {
            last,
            stamp: self.stamp,
            configuration: configuration.clone(),
        };
        (meta, self.machine.clone())
    }

    /// Whether a client has the identities that this member, or the ZooKeeper that it mirrors,
    /// requires. A mirror without its own login cannot check that, and serves nobody.
    pub(super) fn accepts(&self, ids: &Identities) -> bool {
        ids.suffice(&self.config) && !(self.mirrors_login && self.config.enforce_auth.is_empty())
    }

    /// Whether this node leads and may propose.
    pub(super) fn serves_as_leader(&self) -> bool {
        self.leads.is_some()
            && self.raft.serving()
            && !matches!(self.barred, Some(Outage::Yielded | Outage::OldCopy))
    }

    /// Whether the state is old data, whose feature level a leader must raise.
    // See docs/design-rules.md#feature-levels.
    pub(super) fn awaits_oldest_level(&self) -> bool {
        self.is_below(OLDEST_LEVEL) && !self.config.has_planted_bug(Flaw::OldLevelKept)
    }

    /// Whether the state is at a level at which sessions expire without regard to leases.
    pub(super) fn predates_leases(&self) -> bool {
        self.is_below(LEASE_LEVEL)
    }

    fn is_below(&self, level: u32) -> bool {
        self.machine.initialised() && self.machine.features() < level
    }

    /// The limit on what this node assembles itself: the leader's own commands, and a page of a
    /// list.
    pub(super) fn own_bytes(&self) -> usize {
        self.config.request_bytes.min(SHORT_REQUEST_BYTES) as usize
    }

    /// Whether at least `NodeConfig::apply_later_from` entries are ready to apply. The first entry
    /// of a term is never deferred, because a leader needs the state up to it before it can serve.
    pub(super) fn has_much_to_apply(&self) -> bool {
        let much = u64::from(self.config.apply_later_from);
        0 < much
            && self.applied.term == self.raft.term()
            && self.applied.index.0 + much <= self.raft.applicable().0
    }

    /// The moment of the entry at `index`, which is being applied.
    pub(super) const fn moment(&self, index: Index) -> Moment {
        Moment {
            zxid: index,
            ms: self.stamp.as_ms(),
        }
    }

    /// Reads a command that writes one znode; `None` for all others. The identities of its client
    /// are then the last known ones.
    pub(super) fn read_znode_write<'a>(&mut self, bytes: &'a [u8]) -> Option<ZnodeWrite<'a>> {
        let write = wire::read_znode_write(bytes)?;
        self.known_identities.find(write.ids).then_some(write)
    }

    /// Proposes a command. Returns false if the leader is too busy for it.
    pub(super) fn propose(&mut self, command: &LogCommand) -> bool {
        let payload = Payload::Command(wire::encode_log_command(command));
        self.raft.propose(self.now, payload).is_ok()
    }

    pub(super) fn send(&mut self, to: NodeId, message: PeerMessage) {
        self.out.push(NodeOutput::Send { to, message });
    }

    /// Sends a reply that shows the present state.
    pub(super) fn reply(&mut self, conn: ConnId, tag: u64, result: Result<Response, Failure>) {
        self.spent += result.as_ref().map_or(0, cost_of_reply);
        let (reply, cause) = reply_at(self.zxid(), result);
        self.out.push(NodeOutput::Reply {
            conn,
            tag,
            reply,
            cause,
        });
    }

    /// Emits a note, if the settings ask for notes.
    pub(super) fn note(&mut self, note: Note) {
        if self.config.notes {
            self.out.push(NodeOutput::Note(note));
        }
    }

    /// Emits a per-request note. Servers skip these.
    pub(super) fn usual_note(&mut self, note: Note) {
        if !self.config.server_mode {
            self.note(note);
        }
    }

    /// Stops this node permanently.
    pub(super) fn halt(&mut self, why: Halt) {
        self.halted = true;
        self.out.push(NodeOutput::Halt(why));
    }

    /// Restarts a session's timeout on this leader.
    pub(super) fn touch(&mut self, session: SessionId) {
        if self.leads.is_some() && !self.machine.sessions.is_revoked(session) {
            self.deadlines.touch(self.now, session);
            self.silences.touch(session);
        }
    }
}
