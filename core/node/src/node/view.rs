//! What the page, metrics and checkers see of a node.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::access::Identities;
use super::facts::{Unfit, Verdicts, client_bytes};
use super::snapshots::{CopyProgress, SnapshotHealth};
use super::transfers::FailedTransfer;
use super::{Candidacy, CloseCause, ConnView, Node, Outage};
use crate::base::id::{ConnId, Index, LogId, NodeId, ReplicaId, SessionId, Term};
use crate::base::time::{Span, Time};
use crate::config::NodeConfig;
use crate::members::Configuration;
use crate::raft::message::{Entry, SnapshotMeta};
use crate::raft::note::Role;
use crate::raft::view::{PeerView, WithheldView};
use crate::request::{Error, Identity, Reconfig, Reply};
use crate::service::machine::Machine;
use crate::service::watch::Watches;

/// A read-only view of a node between two steps.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub(crate) node: &'a Node,
}

impl Node {
    /// A read-only view of the node, for the page, metrics and tests. The driver bases no decisions
    /// on it.
    #[must_use]
    pub fn view(&self) -> View<'_> {
        View { node: self }
    }

    /// Whether this replica may use a link to this node under this member ID. Both ends of a link
    /// ask this before they use it. `since` is the other end's [`View::configuration_index`]; 0 for
    /// an empty node.
    ///
    /// # Errors
    /// The reason, with the remedy.
    pub fn admits(&self, id: NodeId, replica: ReplicaId, since: Index) -> Result<(), String> {
        self.replica.raft.admits(id, replica, since)
    }
}

impl<'a> View<'a> {
    /// The ID of this member.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.node.replica.config.id
    }

    /// The time of the latest step.
    #[must_use]
    pub fn now(&self) -> Time {
        self.node.replica.now
    }

    /// The role of this member in its term.
    #[must_use]
    pub fn role(&self) -> Role {
        self.node.replica.raft.role()
    }

    /// The present term.
    #[must_use]
    pub fn term(&self) -> Term {
        self.node.replica.raft.term()
    }

    /// The candidate that this member voted for in the present term.
    #[must_use]
    pub fn voted_for(&self) -> Option<NodeId> {
        self.node.replica.raft.voted_for()
    }

    /// The leader, if this member knows one. It may be this member.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.node.replica.raft.leader()
    }

    /// When this member's wait for the locks of a lost cluster ends, if that wait has started.
    #[must_use]
    pub fn lock_wait_end(&self) -> Option<Time> {
        let replica = &self.node.replica;
        let end = replica.lock_wait_deadline();
        (replica.waits_for_old_locks() && end != Time::NEVER).then_some(end)
    }

    /// Why this member cannot serve clients; `None` if it can.
    #[must_use]
    pub fn outage(&self) -> Option<Outage> {
        let replica = &self.node.replica;
        // Existing clients are kept through an election and a short lag, but new ones should go
        // elsewhere.
        let leaderless = replica.raft.leader().is_none().then_some(Outage::NoLeader);
        let starting = replica.lag.is_starting().then_some(Outage::Behind);
        let lasting = self.node.clients.outage(replica);
        lasting.or(leaderless).or(starting)
    }

    /// The current voters, in ascending order.
    #[must_use]
    pub fn voters(&self) -> &'a [NodeId] {
        self.node.replica.raft.voters()
    }

    /// The configuration in force here: the newest in this node's log.
    #[must_use]
    pub fn configuration(&self) -> &'a Configuration {
        self.node.replica.raft.configuration()
    }

    /// The index of the configuration in force; 0 for the one that the cluster began with.
    #[must_use]
    pub fn configuration_index(&self) -> Index {
        self.node.replica.raft.configuration_index()
    }

    /// Whether this member is a voter of the configuration in force.
    #[must_use]
    pub fn is_voter(&self) -> bool {
        self.node.replica.raft.is_voter()
    }

    /// The random ID of this member's data directory.
    #[must_use]
    pub fn replica(&self) -> ReplicaId {
        self.node.replica.config.replica
    }

    /// The servers that would become members for the first time by this request, with their
    /// addresses. Empty if the client on this connection may not change the members.
    #[must_use]
    pub fn new_members(&self, conn: ConnId, request: &Reconfig) -> Vec<(NodeId, String)> {
        self.node
            .clients
            .new_members(conn, request, &self.node.replica)
    }

    /// Whether this replica may use a link to this node under this member ID, see [`Node::admits`].
    ///
    /// # Errors
    /// The reason, with the remedy.
    pub fn admits(&self, id: NodeId, replica: ReplicaId, since: Index) -> Result<(), String> {
        self.node.admits(id, replica, since)
    }

    /// The commit index, as far as this member knows.
    #[must_use]
    pub fn commit(&self) -> Index {
        self.node.replica.raft.commit()
    }

    /// The applied index: the state that clients see here.
    #[must_use]
    pub fn applied(&self) -> Index {
        self.node.replica.applied.index
    }

    /// The durable index: up to it, the log on disk is the log in memory.
    #[must_use]
    pub fn durable(&self) -> Index {
        self.node.replica.raft.durable()
    }

    /// How far the time stamp of the last entry is ahead of this member's clock.
    #[must_use]
    pub fn stamp_ahead(&self) -> Span {
        self.node.replica.raft.stamp_ahead()
    }

    /// The index of the first entry in memory; one above the last index if the log is empty.
    #[must_use]
    pub fn first_index(&self) -> Index {
        self.node.replica.raft.first_index()
    }

    /// Term and index of the last entry.
    #[must_use]
    pub fn last(&self) -> LogId {
        self.node.replica.raft.last()
    }

    /// The entry at this index, if it is in memory.
    #[must_use]
    pub fn entry(&self, index: Index) -> Option<&'a Entry> {
        self.node.replica.raft.entry(index)
    }

    /// Encoded bytes of the entries in memory.
    #[must_use]
    pub fn log_bytes(&self) -> u64 {
        self.node.replica.raft.log_bytes()
    }

    /// Encoded bytes of the entries in memory after this one.
    #[must_use]
    pub fn log_bytes_after(&self, index: Index) -> u64 {
        self.node.replica.raft.log_bytes_after(index)
    }

    /// The snapshot that replaces the start of the log.
    #[must_use]
    pub fn snapshot(&self) -> Option<&'a SnapshotMeta> {
        self.node.replica.raft.snapshot()
    }

    /// When the election timer was started and when it runs out. A leader uses it to check that a
    /// majority still hears it.
    #[must_use]
    pub fn election_timer(&self) -> (Time, Time) {
        self.node.replica.raft.election_timer()
    }

    /// When this follower last heard its leader; `None` without a leader.
    #[must_use]
    pub fn heard(&self) -> Option<Time> {
        self.node.replica.raft.heard()
    }

    /// The members that granted a vote or pre-vote in the election in progress.
    #[must_use]
    pub fn votes(&self) -> Vec<NodeId> {
        self.node.replica.raft.votes()
    }

    /// The peers as this leader knows them; empty if this member does not lead.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerView> {
        self.node.replica.raft.peers()
    }

    /// How much of this leader's data a member has; `None` if this member does not lead.
    #[must_use]
    pub fn copy_progress(&self, id: NodeId) -> Option<CopyProgress> {
        self.node.snapshots.progress_of(id, &self.node.replica)
    }

    /// Whether this member's tree is large enough for its snapshots to be rare and staggered.
    #[must_use]
    pub fn paces_snapshots(&self) -> bool {
        super::snapshots::is_large(&self.node.replica)
    }

    /// What this member has found by verifying snapshots.
    #[must_use]
    pub const fn snapshot_health(&self) -> SnapshotHealth {
        self.node.snapshots.health
    }

    /// Whether a snapshot in memory shares the blocks of this member's tree.
    #[must_use]
    pub fn holds_frozen_copy(&self) -> bool {
        self.node.snapshots.holds_copy()
    }

    /// Whether this member has had few writes lately.
    #[must_use]
    pub const fn is_quiet(&self) -> bool {
        self.node.snapshots.is_quiet()
    }

    /// The sender and the index of a snapshot that this member has rejected, and should report.
    #[must_use]
    pub fn rejected_snapshot(&self) -> Option<(NodeId, Index)> {
        self.node.snapshots.rejection(&self.node.replica)
    }

    /// What this member has concluded from its driver's reports.
    #[must_use]
    pub const fn verdicts(&self) -> &'a Verdicts {
        &self.node.facts.verdicts
    }

    /// Every reason why this member is unfit.
    #[must_use]
    pub fn unfitness(&self) -> Vec<Unfit> {
        self.node.unfitness(self.id()).collect()
    }

    /// Whether the driver should start this node again from its files, because its memory is
    /// corrupt.
    #[must_use]
    pub fn should_reload(&self) -> bool {
        self.node.should_reload()
    }

    /// This member's leader and what to tell it, unless this member leads or has no leader
    /// priority.
    #[must_use]
    pub fn candidacy(&self, is_stopping: bool) -> Option<(NodeId, Candidacy)> {
        self.node.candidacy(is_stopping)
    }

    /// This member's leader priority.
    #[must_use]
    pub const fn leader_priority(&self) -> u32 {
        self.node.leader_priority()
    }

    /// About how much memory this member's watches and sessions need.
    #[must_use]
    pub fn client_bytes(&self) -> u64 {
        client_bytes(*self)
    }

    /// Whether this member is the only voter and has applied its whole log, so that its state
    /// includes every acknowledged write.
    #[must_use]
    pub fn has_every_write(&self) -> bool {
        let configuration = self.configuration();
        let end = match self.outage() {
            None => self.last().index,
            // Later entries were not acknowledged.
            Some(Outage::LostDirectory) => self.durable(),
            Some(_) => return false,
        };
        configuration.voters().eq([self.id()]) && !configuration.is_joint() && self.applied() >= end
    }

    /// Whether this member leads, and keeps a follower in reserve.
    #[must_use]
    pub fn has_reserve(&self) -> bool {
        self.node.replica.raft.has_reserve()
    }

    /// Whether this member leads, and refuses writes so that its successor can take over.
    #[must_use]
    pub fn refuses_for_transfer(&self) -> bool {
        self.node.replica.raft.refuses_for_transfer()
    }

    /// The last leadership transfer that started on this member and failed.
    #[must_use]
    pub fn failed_transfer(&self) -> Option<FailedTransfer> {
        self.node.transfers.failed.clone()
    }

    /// The unreachable voters for which this leader holds back the pending membership change.
    #[must_use]
    pub fn awaited_voters(&self) -> Vec<NodeId> {
        self.node.members.awaited.clone()
    }

    /// The member that is to take over the leadership, and when the transfer times out.
    #[must_use]
    pub fn transfer(&self) -> Option<(NodeId, Time)> {
        self.node.replica.raft.transferring()
    }

    /// The end of the lease, during which this leader confirms reads without asking its peers.
    #[must_use]
    pub fn lease(&self) -> Option<Time> {
        self.node.replica.raft.lease()
    }

    /// Read index requests that wait at this leader.
    #[must_use]
    pub fn waiting_reads(&self) -> usize {
        self.node.replica.raft.waiting_reads()
    }

    /// The settings, with all limits.
    #[must_use]
    pub fn settings(&self) -> &'a NodeConfig {
        &self.node.replica.config
    }

    /// Encoded bytes of the entries after the commit index.
    #[must_use]
    pub fn uncommitted_bytes(&self) -> u64 {
        self.node.replica.raft.uncommitted_bytes()
    }

    /// Encoded bytes of the committed entries that are not durable here, because the disk is
    /// behind.
    #[must_use]
    pub fn unapplied_bytes(&self) -> u64 {
        self.node.replica.raft.unapplied_bytes()
    }

    /// Encoded bytes of the withheld messages.
    #[must_use]
    pub fn withheld_bytes(&self) -> u64 {
        self.node.replica.raft.withheld_bytes()
    }

    /// Encoded bytes of this member's own commands that are not applied here yet.
    #[must_use]
    pub fn pending_bytes(&self) -> u64 {
        self.node.clients.pending_bytes()
    }

    /// Requests that were refused because the clients of one identity sent more than
    /// `NodeConfig::requests_per_second`.
    #[must_use]
    pub fn refused_by_rate(&self) -> u64 {
        self.node.clients.refused_by_rate()
    }

    /// The withheld messages, which wait until the facts in them are durable.
    #[must_use]
    pub fn withheld(&self) -> Vec<WithheldView> {
        self.node.replica.raft.withheld()
    }

    /// Writes that the disk has not reported yet.
    #[must_use]
    pub fn writes_in_flight(&self) -> usize {
        self.node.replica.raft.writes_in_flight()
    }

    /// Replies and events that wait until the leader renews their sessions' leases.
    #[must_use]
    pub fn held_outputs(&self) -> usize {
        self.node.clients.held_outputs()
    }

    /// Whether a connection has a session, and has proved an identity if the settings require one.
    #[must_use]
    pub fn is_admitted(self, conn: ConnId) -> bool {
        self.node.clients.is_admitted(conn, self.settings())
    }

    /// How many established connections this member has closed because of its own state, by cause.
    /// New causes are added at the end.
    #[must_use]
    pub fn disconnected(self) -> &'a [(CloseCause, u64)] {
        self.node.clients.disconnected()
    }

    /// The bytes of the events that wait for a session's lease, by connection.
    #[must_use]
    pub const fn held_events(self) -> &'a BTreeMap<ConnId, usize> {
        self.node.clients.held_events()
    }

    /// For each frozen tree whose reply waits: its connection, and the memory that only it keeps.
    #[doc(hidden)]
    pub fn frozen_bytes(self) -> impl Iterator<Item = (ConnId, usize)> + 'a {
        self.node.clients.frozen_bytes(&self.node.replica)
    }

    /// The replies that have been built, and wait for a lease or behind events.
    #[doc(hidden)]
    pub fn held_replies(self) -> impl Iterator<Item = &'a Reply> {
        self.node.clients.held_replies()
    }

    /// The positions of a connection's held outputs, counted since it opened.
    pub(crate) fn held_range(self, conn: ConnId) -> Range<u64> {
        self.node.clients.held_range(conn)
    }

    /// Until when anything may be sent on a client connection; `None` if the node does not know the
    /// connection.
    #[must_use]
    pub fn session_lease(&self, conn: ConnId) -> Option<Time> {
        self.node.clients.lease_of(conn)
    }

    /// The client connections, in ascending order.
    #[must_use]
    pub fn connections(&self) -> Vec<ConnView> {
        self.node.clients.views()
    }

    /// The session of a client connection, or 0, and the identities that apply to its next request.
    #[must_use]
    pub fn client(&self, conn: ConnId) -> Option<(SessionId, &'a [Identity])> {
        self.node.clients.client(conn)
    }

    /// This member's own commands that are not applied here yet.
    #[must_use]
    pub fn pending_commands(&self) -> usize {
        self.node.clients.pending_commands()
    }

    /// The replicated state of this moment, and the entries that it includes.
    #[must_use]
    pub fn frozen(&self) -> (SnapshotMeta, Machine) {
        self.node.replica.frozen()
    }

    /// The replicated state, with tree and sessions.
    #[must_use]
    pub fn machine(&self) -> &'a Machine {
        &self.node.replica.machine
    }

    /// Whether this member has no leader and serves reads to clients that accept read-only mode.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.node.clients.is_read_only(&self.node.replica)
    }

    /// The identities of a program at this address that the driver has `verified`, and those that
    /// it proves with credentials, as on a client connection of its own.
    ///
    /// # Errors
    /// `AuthFailed` if the credentials cannot be used, and `SessionClosedRequireSaslAuth` if the
    /// settings require other credentials of all clients.
    pub fn identities(
        &self,
        address: &str,
        verified: &[Identity],
        proofs: &[(String, String)],
    ) -> Result<Vec<Identity>, Error> {
        let config = self.settings();
        let mut ids = Identities::of_address(address);
        for Identity { scheme, id } in verified {
            ids.add(scheme, id.clone(), config)?;
        }
        for (scheme, proof) in proofs {
            ids.prove(scheme, proof.as_bytes(), config)?;
        }
        if !self.node.replica.accepts(&ids) {
            return Err(Error::SessionClosedRequireSaslAuth);
        }
        Ok(ids.all().to_vec())
    }

    /// The watches of this member's clients.
    #[must_use]
    pub fn watches(&self) -> &'a Watches {
        self.node.clients.watches()
    }

    /// How much longer than usual a peer may be silent, because members are busy with one entry.
    #[doc(hidden)]
    #[must_use]
    pub fn expected_stall(&self) -> Span {
        self.node.replica.raft.extra_timeout(self.now())
    }

    /// When this leader lets the session expire; `None` on other members.
    #[must_use]
    pub fn session_deadline(&self, session: SessionId) -> Option<Time> {
        self.node
            .replica
            .raft
            .is_leader()
            .then(|| self.node.replica.deadlines.of(session))
            .flatten()
    }

    /// The applied index and the digest of the replicated state at this index.
    #[must_use]
    pub fn tree_digest(&self) -> (Index, u64) {
        (
            self.node.replica.applied.index,
            self.node.replica.machine.digest(),
        )
    }

    /// Whether this node has halted: it ignores all inputs.
    #[must_use]
    pub fn is_halted(&self) -> bool {
        self.node.replica.halted
    }

    /// The applied entries after the snapshot. They are copied only when they are read, which
    /// another thread can do.
    #[doc(hidden)]
    pub fn applied_entries(&self) -> impl Iterator<Item = Entry> + Send + use<> {
        let covered = self.snapshot().map_or(Index(0), |meta| meta.last.index);
        let (mut chunks, mut next, applied) = (Vec::new(), covered.next(), self.applied());
        while let chunk = self.node.replica.raft.shared_entries(next)
            && let Some(end) = chunk.end()
        {
            chunks.push(chunk.into_entries(next));
            next = end;
        }
        chunks
            .into_iter()
            .flatten()
            .take_while(move |entry| entry.id.index <= applied)
    }
}
