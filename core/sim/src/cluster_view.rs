//! A cluster as the page shows it, whatever the cluster is: a simulation, a recording, or real
//! servers.
//!
//! The page's stage, story and tables read a [`ClusterView`]. Changes over time reach them
//! separately, as [`SimEvent`](crate::sim::SimEvent)s.
//!
//! Every source can implement the required methods. The other methods have defaults, which report
//! that the source lacks the information:
//!
//! | Source | Leaves unknown |
//! |---|---|
//! | simulation | nothing |
//! | recording | clocks and disks, unless the trace has them |
//! | real servers | messages under way, the state of links, the calls of clients, broken invariants |
//!
//! A view is read several times a second. Its methods give small values or borrow from the source,
//! so that no log and no tree is copied.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::iter;

use crate::base::id::{Index, LogId, NodeId, SessionId, Term};
use crate::base::time::{Span, Time};
use crate::node::View;
use crate::raft::message::Entry;
use crate::raft::note::Role;
use crate::raft::view::{PeerView, WithheldView};
use crate::recipe::group::GroupMember;
use crate::recipe::{RecipeKind, RecipeStatus};
use crate::service::tree::Tree;
use crate::sim::judge::Behind;
use crate::sim::{
    Call, ClientId, ClientView, Counterexample, DiskView, FlightId, LinkState, Packet, Sim, Store,
};

/// A member whose process runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemberView {
    /// Its member ID.
    pub id: NodeId,
    /// Its role in its term.
    pub role: Role,
    /// Whether it has halted: it found a contradiction, and takes no inputs.
    pub halted: bool,
    /// Its term.
    pub term: Term,
    /// The candidate that got its vote in this term.
    pub voted_for: Option<NodeId>,
    /// The leader that it knows, itself included.
    pub leader: Option<NodeId>,
    /// Its commit index.
    pub commit: Index,
    /// Its applied index.
    pub applied: Index,
    /// Its durable index.
    pub durable: Index,
    /// The index of its first entry in memory, or the last index plus one if there is none.
    pub first: Index,
    /// Its last entry.
    pub last: LogId,
    /// Encoded bytes of the entries in its memory.
    pub log_bytes: u64,
    /// The last index in its snapshot.
    pub snapshot: Option<Index>,
    /// When its election timer was armed and when the timer runs out, by its own clock. For a
    /// leader, the quorum check.
    pub election_timer: (Time, Time),
    /// When it last heard its leader, by its own clock.
    pub heard: Option<Time>,
}

impl MemberView {
    /// The view of a node.
    #[must_use]
    pub fn of(node: View<'_>) -> Self {
        Self {
            id: node.id(),
            role: node.role(),
            halted: node.is_halted(),
            term: node.term(),
            voted_for: node.voted_for(),
            leader: node.leader(),
            commit: node.commit(),
            applied: node.applied(),
            durable: node.durable(),
            first: node.first_index(),
            last: node.last(),
            log_bytes: node.log_bytes(),
            snapshot: node.snapshot().map(|meta| meta.last.index),
            election_timer: node.election_timer(),
            heard: node.heard(),
        }
    }
}

/// Counters of a member's clients and state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ServiceView {
    /// Client connections.
    pub connections: u64,
    /// Commands of its clients that are not applied here yet.
    pub pending_commands: u64,
    /// Live sessions of the whole cluster.
    pub sessions: u64,
    /// Znodes.
    pub znodes: u64,
    /// Watches of its clients.
    pub watches: u64,
    /// The digest of sessions and znodes.
    pub digest: u64,
}

impl ServiceView {
    /// The view of a node.
    #[must_use]
    pub fn of(node: View<'_>) -> Self {
        let connections = node.connections();
        let watches = connections.iter().map(|one| node.watches().of(one.conn));
        Self {
            connections: connections.len() as u64,
            pending_commands: node.pending_commands() as u64,
            sessions: node.machine().sessions().count() as u64,
            znodes: node.machine().tree().count(),
            watches: watches.map(|watches| watches.count() as u64).sum(),
            digest: node.tree_digest().1,
        }
    }
}

/// A session as a member knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionView {
    /// The session ID.
    pub id: SessionId,
    /// The agreed timeout.
    pub timeout: Span,
    /// The member that its client is connected to.
    pub node: NodeId,
    /// When it expires, by the clock of the member; `None` if the member does not lead.
    pub deadline: Option<Time>,
}

/// A recipe of a client.
#[derive(Clone, PartialEq, Debug)]
pub struct RecipeView<'a> {
    /// What it does.
    pub kind: RecipeKind,
    /// The path that it works on.
    pub path: &'a str,
    /// Whether it waits or holds something.
    pub status: RecipeStatus,
    /// The members of the group that it watches.
    pub group: Vec<GroupMember>,
}

/// Something to iterate over, borrowed from a source.
pub type Items<'a, T> = Box<dyn Iterator<Item = T> + 'a>;

/// A cluster at one moment.
pub trait ClusterView {
    /// When the run, the recording or the observation began.
    fn start(&self) -> Time;

    /// The current time.
    fn now(&self) -> Time;

    /// All members, in ascending order, whether they run or not.
    fn members(&self) -> Vec<NodeId>;

    /// A member; `None` while its process is down or cannot be reached.
    fn member(&self, id: NodeId) -> Option<MemberView>;

    /// An entry of a member's log, if the source has it.
    fn entry(&self, _id: NodeId, _index: Index) -> Option<&Entry> {
        None
    }

    /// The znodes as a member has applied them.
    fn tree(&self, _id: NodeId) -> Option<&Tree> {
        None
    }

    /// What a member serves.
    fn service(&self, _id: NodeId) -> Option<ServiceView> {
        None
    }

    /// The sessions that a member knows, in ascending order.
    fn sessions(&self, _id: NodeId) -> Items<'_, SessionView> {
        Box::new(iter::empty())
    }

    /// The paths that clients of a member watch, once for each watch.
    fn watched(&self, _id: NodeId) -> Vec<String> {
        Vec::new()
    }

    /// The voters of the election in which a member is a candidate, and whether each has granted
    /// its vote.
    fn votes(&self, _id: NodeId) -> Vec<(NodeId, bool)> {
        Vec::new()
    }

    /// A leader's knowledge of the other members.
    fn peers(&self, _id: NodeId) -> Vec<PeerView> {
        Vec::new()
    }

    /// Messages that a member withholds until its disk has reported.
    fn withheld(&self, _id: NodeId) -> Vec<WithheldView> {
        Vec::new()
    }

    /// What the clock of a member shows. Times in its view are by this clock.
    fn clock(&self, _id: NodeId) -> Time {
        self.now()
    }

    /// Whether the source cannot tell if a member runs. Any other member without a view is down.
    fn is_unknown(&self, _id: NodeId) -> bool {
        false
    }

    /// Whether a member's process is paused.
    fn is_paused(&self, _id: NodeId) -> bool {
        false
    }

    /// Whether a member is cut off from all others.
    fn is_isolated(&self, _id: NodeId) -> bool {
        false
    }

    /// A member's disk, even while the member is down.
    fn disk(&self, _id: NodeId) -> Option<DiskView> {
        None
    }

    /// One direction of a link.
    fn link(&self, _from: NodeId, _to: NodeId) -> Option<LinkState> {
        None
    }

    /// The messages in flight, in the order in which they were sent.
    fn packets(&self) -> Items<'_, &Packet> {
        Box::new(iter::empty())
    }

    /// One message in flight.
    fn packet(&self, _id: FlightId) -> Option<&Packet> {
        None
    }

    /// The clients, in ascending order.
    fn clients(&self) -> Items<'_, ClientView> {
        Box::new(iter::empty())
    }

    /// The recipes of a client.
    fn recipes(&self, _client: ClientId) -> Vec<RecipeView<'_>> {
        Vec::new()
    }

    /// The paths that a client watches, and whether it watches the children.
    fn watches(&self, _client: ClientId) -> Items<'_, (&str, bool)> {
        Box::new(iter::empty())
    }

    /// The clients that have made calls, also those that are gone.
    fn callers(&self) -> Vec<ClientId> {
        Vec::new()
    }

    /// The calls of a client, oldest first.
    fn calls(&self, _client: ClientId) -> Items<'_, &Call> {
        Box::new(iter::empty())
    }

    /// The local reads since a given time that returned stale state, by client and call number.
    fn behind(&self, _since: Time) -> BTreeMap<(ClientId, u64), Behind> {
        BTreeMap::new()
    }

    /// The stores outside of the cluster that locks protect, by the paths of the locks.
    fn stores(&self) -> Items<'_, (&str, &Store)> {
        Box::new(iter::empty())
    }

    /// The invariants that have broken, the first violation of each.
    fn counterexamples(&self) -> &[Counterexample] {
        &[]
    }
}

/// The running leader of the highest term.
pub fn leader(cluster: &dyn ClusterView) -> Option<NodeId> {
    let members = cluster.members().into_iter();
    let members = members.filter_map(|id| cluster.member(id));
    let leaders = members.filter(|member| member.role == Role::Leader && !member.halted);
    leaders
        .max_by_key(|member| member.term)
        .map(|member| member.id)
}

impl ClusterView for Sim {
    fn start(&self) -> Time {
        self.settings().start
    }

    fn now(&self) -> Time {
        self.now()
    }

    fn members(&self) -> Vec<NodeId> {
        self.nodes().collect()
    }

    fn member(&self, id: NodeId) -> Option<MemberView> {
        self.node(id).map(MemberView::of)
    }

    fn entry(&self, id: NodeId, index: Index) -> Option<&Entry> {
        self.node(id)?.entry(index)
    }

    fn tree(&self, id: NodeId) -> Option<&Tree> {
        self.node(id).map(|node| node.machine().tree())
    }

    fn service(&self, id: NodeId) -> Option<ServiceView> {
        self.node(id).map(ServiceView::of)
    }

    fn sessions(&self, id: NodeId) -> Items<'_, SessionView> {
        let sessions = self.node(id).into_iter().flat_map(|node| {
            let sessions = node.machine().sessions();
            sessions.map(move |(id, session)| SessionView {
                id,
                timeout: Span::from_ms(session.timeout_ms.into()),
                node: session.origin.node,
                deadline: node.session_deadline(id),
            })
        });
        Box::new(sessions)
    }

    fn watched(&self, id: NodeId) -> Vec<String> {
        let Some(node) = self.node(id) else {
            return Vec::new();
        };
        let connections = node.connections().into_iter();
        let watches = connections.flat_map(|one| node.watches().of(one.conn));
        watches.map(|(path, _)| path.into()).collect()
    }

    fn votes(&self, id: NodeId) -> Vec<(NodeId, bool)> {
        let Some(node) = self.node(id) else {
            return Vec::new();
        };
        let granted = node.votes();
        let voters = node.voters().iter();
        match node.role() {
            Role::Candidate | Role::PreCandidate => {
                voters.map(|id| (*id, granted.contains(id))).collect()
            }
            Role::Follower | Role::Leader => Vec::new(),
        }
    }

    fn peers(&self, id: NodeId) -> Vec<PeerView> {
        self.node(id).map_or_else(Vec::new, |node| node.peers())
    }

    fn withheld(&self, id: NodeId) -> Vec<WithheldView> {
        self.node(id).map_or_else(Vec::new, |node| node.withheld())
    }

    fn clock(&self, id: NodeId) -> Time {
        self.clock(id)
    }

    fn is_paused(&self, id: NodeId) -> bool {
        self.is_paused(id)
    }

    fn is_isolated(&self, id: NodeId) -> bool {
        self.is_isolated(id)
    }

    fn disk(&self, id: NodeId) -> Option<DiskView> {
        self.disk(id)
    }

    fn link(&self, from: NodeId, to: NodeId) -> Option<LinkState> {
        Some(self.link(from, to))
    }

    fn packets(&self) -> Items<'_, &Packet> {
        Box::new(self.packets())
    }

    fn packet(&self, id: FlightId) -> Option<&Packet> {
        self.packet(id)
    }

    fn clients(&self) -> Items<'_, ClientView> {
        Box::new(self.clients())
    }

    fn recipes(&self, client: ClientId) -> Vec<RecipeView<'_>> {
        let recipes = self.statuses(client);
        let recipes = recipes.map(|(kind, path, status)| RecipeView {
            kind,
            path,
            status,
            group: self.present(client, path).collect(),
        });
        recipes.collect()
    }

    fn watches(&self, client: ClientId) -> Items<'_, (&str, bool)> {
        Box::new(self.watches(client))
    }

    fn callers(&self) -> Vec<ClientId> {
        self.callers().collect()
    }

    fn calls(&self, client: ClientId) -> Items<'_, &Call> {
        Box::new(self.history(client))
    }

    fn behind(&self, since: Time) -> BTreeMap<(ClientId, u64), Behind> {
        self.behind(since)
    }

    fn stores(&self) -> Items<'_, (&str, &Store)> {
        Box::new(self.stores())
    }

    fn counterexamples(&self) -> &[Counterexample] {
        self.counterexamples()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::SimSettings;

    /// A source with only the required methods. One of its members is up and the other is down.
    struct Least(MemberView);

    impl ClusterView for Least {
        fn start(&self) -> Time {
            Time(0)
        }

        fn now(&self) -> Time {
            Time(1)
        }

        fn members(&self) -> Vec<NodeId> {
            [NodeId(1), self.0.id].into()
        }

        fn member(&self, id: NodeId) -> Option<MemberView> {
            Some(self.0).filter(|member| member.id == id)
        }
    }

    #[test]
    fn every_source_shows_its_leader() {
        let mut sim = Sim::launch(SimSettings::new(3), 1);
        while sim.leader().is_none() {
            assert!(sim.step_event());
        }
        assert_eq!(leader(&sim), sim.leader());
        let id = sim.leader().expect("elected");
        let member = ClusterView::member(&sim, id).expect("it runs");
        let other = Least(MemberView {
            id: NodeId(2),
            ..member
        });
        assert_eq!(leader(&other), Some(NodeId(2)));
        assert_eq!(other.clock(NodeId(2)), Time(1));
        assert_eq!(other.packets().count(), 0);
    }
}
