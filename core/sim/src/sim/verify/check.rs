//! Checks after every event what must hold between members. The checker sees the view of each
//! member, its disk and the messages that it sends, and keeps a shadow of each member to compare it
//! with the others and with its own past.

mod commit;
mod durable;
mod finding;
mod log;
mod members;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

pub use self::finding::Finding;
use self::members::Joined;
use super::property::Property;
use crate::base::id::{Index, LogId, NodeId, ReplicaId, Term};
use crate::base::time::{Span, Time};
use crate::members::Configuration;
use crate::node::View;
use crate::raft::note::Role;
use crate::sim::cow_vec::CowVec;
use crate::sim::world::disk::Disk;
use crate::sim::{SimSettings, place_of};

/// The first violation of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counterexample {
    /// The property.
    pub property: Property,
    /// Number of the event that broke it.
    pub event: u64,
    /// Virtual time of that event.
    pub time: Time,
    /// The facts that contradict the property.
    pub seen: Finding,
}

/// Uncommitted entries whose hashes are kept.
const TAILS: usize = 4_096;
/// Committed entries whose hashes are kept.
const KEPT: u64 = 65_536;
/// Terms whose leaders are remembered.
const TERMS: usize = 256;
/// How late a leader may notice that its disk has stalled: the step for its deadline takes a
/// moment.
const STALL_SLACK: Span = Span::from_ms(1);

type Found = Vec<(Property, Finding)>;

/// A committed entry.
#[derive(Clone, Copy)]
struct Committed {
    term: Term,
    /// Hash of the log up to this entry.
    chain: u64,
    /// The term of the member that was the first to commit it.
    in_term: Term,
}

/// What was seen of one member after its last step.
#[derive(Clone)]
struct Shadow {
    replica: ReplicaId,
    /// Term and chain hash by index, from the one before the member's first entry.
    log: CowVec<(Term, u64)>,
    /// The term that the member leads.
    leads: Option<Term>,
    commit: Index,
    applied: Index,
    /// The last vote that the member sent, for itself or for another candidate. Survives crashes.
    granted: (Term, NodeId),
    /// The last index that the member acknowledged, and in which term. Survives crashes.
    acknowledged: (Term, Index),
    /// The previous replica with this member ID. Leaders may still count its acknowledgements.
    before: Lost,
    /// The configuration after the last step, which decides what the member commits in the next
    /// one.
    members: Configuration,
    /// Whether the member may apply committed entries that are not on its own disk
    /// (`NodeConfig::reserve_wait`).
    has_reserve: bool,
    /// The indexes of configurations in the log.
    changes: Vec<Index>,
    /// The last of `changes` that was checked.
    seen_change: Index,
}

/// A replica whose disk is lost.
#[derive(Clone)]
struct Lost {
    acknowledged: (Term, Index),
    log: CowVec<(Term, u64)>,
}

impl Default for Lost {
    fn default() -> Self {
        Self {
            acknowledged: (Term(0), Index(0)),
            log: CowVec::new(0),
        }
    }
}

impl Lost {
    /// Whether the replica acknowledged an entry, in the entry's term or to a later leader that has
    /// the entry too.
    fn has_acknowledged(&self, entry: LogId) -> bool {
        let (term, index) = self.acknowledged;
        let own = self.log.get(entry.index.0).map(|(term, _)| *term);
        let same = own.is_none_or(|own| own == entry.term);
        entry.term <= term && entry.index <= index && same
    }
}

/// The shadows of all members, and the cluster-wide facts derived from them.
#[derive(Clone)]
pub(crate) struct Checker {
    shadows: Vec<Shadow>,
    leaders: BTreeMap<Term, NodeId>,
    /// Committed entries by index, from 0.
    committed: CowVec<Committed>,
    /// Chain hashes of entries that are not committed.
    tails: BTreeMap<(Index, Term), u64>,
    /// Digest of the state by applied index; 0 where no member was seen.
    digests: CowVec<u64>,
    joined: Joined,
    /// The cluster began after this entry.
    begins_after: Index,
    /// Committed configurations by index, from `begins_after` on.
    configurations: BTreeMap<Index, Configuration>,
    found: Found,
}

impl Checker {
    /// A checker for a new cluster.
    pub(crate) fn new(config: &SimSettings) -> Self {
        let (members, begins_after) = (config.nodes, config.begins_after);
        let mut committed = CowVec::new(begins_after.0);
        committed.push(Committed {
            term: Term(0),
            chain: 0,
            in_term: Term(0),
        });
        let shadow = |id: u8| Shadow {
            replica: ReplicaId(id.into()),
            log: CowVec::new(0),
            leads: None,
            commit: Index(0),
            applied: Index(0),
            granted: (Term(0), NodeId(0)),
            acknowledged: (Term(0), Index(0)),
            before: Lost::default(),
            members: Configuration::default(),
            has_reserve: false,
            changes: Vec::new(),
            seen_change: Index(0),
        };
        Self {
            shadows: (1..=members).map(shadow).collect(),
            leaders: BTreeMap::new(),
            committed,
            tails: BTreeMap::new(),
            digests: CowVec::new(begins_after.0),
            joined: Joined::new(),
            begins_after,
            configurations: BTreeMap::new(),
            found: Vec::new(),
        }
    }

    /// The invariants that broke since the last call.
    pub(crate) fn take_found(&mut self) -> Found {
        core::mem::take(&mut self.found)
    }

    /// The highest index that any member has committed.
    pub(crate) fn committed(&self) -> Index {
        Index(self.committed.next() - 1)
    }

    /// A member has lost its disk or the end of it, and with that its votes and acknowledgements.
    /// It comes back as this replica.
    pub(crate) fn forgot(&mut self, id: NodeId, replica: ReplicaId) {
        if let Some(shadow) = shadow(&mut self.shadows, id) {
            shadow.replica = replica;
            shadow.granted = (Term(0), NodeId(0));
            shadow.before = Lost {
                acknowledged: core::mem::take(&mut shadow.acknowledged),
                log: shadow.log.clone(),
            };
        }
    }

    /// A member has booted.
    pub(crate) fn booted(&mut self, id: NodeId, view: View<'_>) {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        shadow.members = view.configuration().clone();
        shadow.has_reserve = view.settings().reserve_wait != Span(0);
        let at = view.configuration_index();
        if at <= self.begins_after && !shadow.members.members().is_empty() {
            let first = shadow.members.clone();
            self.configurations.entry(at).or_insert(first);
        }
        shadow.log = CowVec::new(0);
        shadow.leads = None;
        shadow.commit = Index(0);
        shadow.applied = Index(0);
        self.follow_log(id, view);
    }

    /// A member has made a step, and its disk has the writes of that step.
    pub(crate) fn stepped(
        &mut self,
        now: Time,
        id: NodeId,
        view: View<'_>,
        disks: &[&Disk],
        stall: Span,
    ) {
        self.follow_log(id, view);
        self.election_safety(id, view);
        self.leader_completeness(id, view, disks);
        self.state_machine_safety(id, view);
        self.stalled_leader_steps_down(now, id, view, disks, stall);
        self.latest_configuration(id, view);
        self.one_change(id, view, disks);
        if let Some(shadow) = shadow(&mut self.shadows, id) {
            shadow.leads = (view.role() == Role::Leader).then(|| view.term());
            shadow.members = view.configuration().clone();
            shadow.seen_change = shadow.changes.last().copied().unwrap_or_default();
        }
    }

    /// At most one leader is elected in a term.
    fn election_safety(&mut self, id: NodeId, view: View<'_>) {
        if view.role() != Role::Leader {
            return;
        }
        let term = view.term();
        let one = *self.leaders.entry(term).or_insert(id);
        if one != id {
            let other = id;
            let seen = Finding::TwoLeaders { one, other, term };
            self.found.push((Property::ElectionSafety, seen));
        }
        if TERMS < self.leaders.len() {
            self.leaders.pop_first();
        }
    }

    /// Members that applied the same index hold the same state.
    fn state_machine_safety(&mut self, id: NodeId, view: View<'_>) {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        if view.applied() == shadow.applied {
            return;
        }
        let (applied, digest) = view.tree_digest();
        if applied < shadow.applied || view.commit() < applied {
            let seen = Finding::AppliedWrong {
                node: id,
                from: shadow.applied,
                to: applied,
                commit: view.commit(),
            };
            self.found.push((Property::StateMachineSafety, seen));
        }
        shadow.applied = applied;
        while self.digests.next() <= applied.0 {
            self.digests.push(0);
        }
        match self.digests.get_mut(applied.0) {
            Some(known) if *known == 0 => *known = digest,
            Some(known) if *known != digest => {
                let (node, index) = (id, applied);
                let seen = Finding::OtherState { node, index };
                self.found.push((Property::StateMachineSafety, seen));
            }
            _ => {}
        }
        self.digests.keep_last(KEPT);
    }

    /// A leader whose disk has stopped answering steps down in time.
    fn stalled_leader_steps_down(
        &mut self,
        now: Time,
        id: NodeId,
        view: View<'_>,
        disks: &[&Disk],
        stall: Span,
    ) {
        if view.role() != Role::Leader {
            return;
        }
        let Some(disk) = disks.get(place_of(id)) else {
            return;
        };
        if let Some(oldest) = disk.oldest()
            && stall + STALL_SLACK < now.since(oldest)
        {
            let (node, ms) = (id, now.since(oldest).as_ms());
            let seen = Finding::DiskSilent { node, ms };
            self.found.push((Property::StalledLeaderStepsDown, seen));
        }
    }
}

fn shadow(shadows: &mut [Shadow], id: NodeId) -> Option<&mut Shadow> {
    shadows.get_mut(place_of(id))
}

#[cfg(test)]
mod tests;
