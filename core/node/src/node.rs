//! One member of the cluster: consensus, the service and its clients behind one call. This is the
//! only module where `raft` and `service` meet. [`Node`] itself only routes. Each part of the work
//! has its own state machine below, and all of them share one `Replica`.

mod access;
pub(crate) mod admin;
mod apply;
mod boot;
mod cause;
mod clients;
mod consistency_check;
pub(crate) mod facts;
pub(crate) mod input_kinds;
mod inputs;
mod io;
mod leader;
mod listing;
mod outage;
pub(crate) mod read_size;
pub(crate) mod replica;
pub(crate) mod snapshots;
pub(crate) mod transfers;
mod view;

use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

pub use self::access::digest_id;
pub use self::boot::inheritance::Inheritance;
pub use self::boot::sync_mark::reaches_mark;
#[doc(hidden)]
pub use self::boot::sync_mark::reaches_mark_with;
pub use self::cause::{CloseCause, RefusalCause};
#[doc(hidden)]
pub use self::clients::WRITE_LIMIT;
pub use self::clients::{Author, ConnView, Deferred};
pub use self::io::{
    Admin, Boot, BootError, Candidacy, Damage, DataNow, DiskSpace, NodeInput, NodeOutput, Note,
    PeerReport, ReadNow, SavePart, SnapshotImage, SnapshotStage,
};
pub use self::leader::auto_join::Objection;
#[doc(hidden)]
pub use self::listing::Listing;
pub use self::outage::Outage;
pub use self::snapshots::CopyProgress;
pub use self::view::View;
pub use crate::raft::storage::Records;
pub use crate::raft::view::{PeerState, PeerView, WithheldView};
pub use crate::request::CloseReason;
pub use crate::service::command::Reconfigure;

use self::admin::PendingAdmin;
use self::clients::Clients;
use self::consistency_check::ConsistencyCheck;
use self::facts::Facts;
use self::leader::cleaning::Cleaning;
use self::leader::expiry::{self, Expiry};
use self::leader::forwarded::ForwardedStreams;
use self::leader::levels::Levels;
use self::leader::marking::Marking;
use self::leader::member_change::Members;
use self::leader::renewals::Renewals;
use self::replica::Replica;
use self::replica::known_identities::KnownIdentities;
use self::replica::lag::Lag;
use self::replica::lock_wait::LockWait;
use self::replica::recent_changes::RecentChanges;
use self::replica::reply_limit::ReplyLimit;
use self::replica::silences::Silences;
use self::snapshots::{Part, Snapshots};
use self::transfers::Transfers;
use crate::base::id::{ConnId, Index, LogId};
use crate::base::rng::Rng;
use crate::base::time::Time;
use crate::config::Flaw;
use crate::config::{FEATURE_LEVEL, NodeConfig};
use crate::raft::halt::REPLACE_MEMBER;
use crate::raft::message::Vote;
use crate::raft::{Effect, Raft};
use crate::request::{Read, Request};
use crate::service::command::{Change, LogCommand};
use crate::service::machine::Machine;
use crate::service::session::Deadlines;
use crate::service::tree::RepackCursor;
use crate::service::watch::history::History;
use crate::wire::message::PeerMessage;
use crate::wire::{self, WireError, snapshot::Rebuild};

/// The slices of work that a step spends on inputs. Large batches of writes share their syncs.
const INPUT_SLICES: u64 = 4;

/// A member as one value that one task owns. A clone shares the memory that has not changed since.
#[derive(Clone)]
pub struct Node {
    replica: Replica,
    clients: Clients,
    forwarded: ForwardedStreams,
    renewals: Renewals,
    expiry: Expiry,
    marking: Marking,
    levels: Levels,
    cleaning: Cleaning,
    members: Members,
    admin: PendingAdmin,
    transfers: Transfers,
    snapshots: Snapshots,
    facts: Facts,
    consistency_check: ConsistencyCheck,
    /// Becomes the secret of session passwords if this node is the first leader.
    secret: [u8; 32],
    /// Reused buffers, all empty between steps.
    effects: Vec<Effect>,
    changes: Vec<Change>,
    spare_path: String,
    /// Whether the committed entries wait for the next step (`NodeConfig::apply_later_from`).
    applies_later: bool,
    /// The last entry that this member has announced as slow to apply.
    announced: Index,
    /// Whether a test has called [`Node::corrupt`], so that a wrong digest is not a bug.
    is_sabotaged: bool,
}

impl Node {
    /// Starts a node with the state on its disk. `entropy` is its only source of randomness.
    ///
    /// # Errors
    /// If the disk was never [formatted](Records::format), if `now` is not Unix time, or if the
    /// image has a gap, a term above the vote's, or a damaged part.
    pub fn open(
        config: NodeConfig,
        boot: Boot,
        entropy: [u8; 32],
        now: Time,
    ) -> Result<Self, BootError> {
        /// The start of 2020. A clock that counts from a process's or a machine's start is lower.
        const EARLIEST: Time = Time(1_577_836_800_000_000);
        if boot.vote == Vote::default() {
            return Err(BootError(alloc::format!(
                "the disk of member {} is blank: if the member is new, format it; otherwise it has \
                 lost its votes and entries, so remove it and add a member with another ID",
                config.id
            )));
        }
        if now < EARLIEST {
            return Err(BootError(
                "the time must be in microseconds since 1970, because TTLs and Stats are dates"
                    .into(),
            ));
        }
        Self::new(config, boot, entropy, now)
    }

    /// Like [`Node::open`], but accepts a blank disk and any time. The driver must then recognise
    /// a lost disk itself, by [`NodeConfig::replica`] and [`View::admits`].
    ///
    /// # Errors
    /// If the image has a gap, a term above the vote's, or a damaged part.
    pub fn new(
        config: NodeConfig,
        boot: Boot,
        entropy: [u8; 32],
        now: Time,
    ) -> Result<Self, BootError> {
        Self::load(config, boot, &mut core::iter::empty(), entropy, now)
    }

    /// Like [`Node::new`], for a snapshot that continues in `parts`, which are read one at a time.
    #[doc(hidden)]
    pub fn load(
        config: NodeConfig,
        boot: Boot,
        parts: &mut dyn Iterator<Item = Bytes>,
        entropy: [u8; 32],
        now: Time,
    ) -> Result<Self, BootError> {
        let mut rng = rng_of(&entropy);
        let (seed, incarnation) = (rng.next_u64(), rng.next_u64());

        let (mut machine, mut applied, mut stamp) = (Machine::new(), LogId::default(), Time(0));
        let mut bytes = 0;
        let meta = boot.snapshot.as_ref().map(|image| image.meta.clone());
        if let Some(image) = boot.snapshot {
            let parts = image.parts.into_iter().chain(parts);
            machine = rebuild(
                image.meta.last,
                parts.inspect(|part| bytes += part.len() as u64),
            )?;
            (applied, stamp) = (image.meta.last, image.meta.stamp);
        }
        let frozen = meta.clone().map(|meta| (meta, machine.clone()));
        let raft = Raft::new(
            &config,
            boot.vote,
            boot.commit_hint,
            meta,
            boot.log,
            seed,
            now,
        )
        .map_err(BootError)?;
        // The state is the snapshot's, so every entry after it is applied again.
        if config.has_planted_bug(Flaw::AppliedFromCommit)
            && let Some(entry) = raft.entry(raft.commit())
        {
            (applied, stamp) = (entry.id, entry.stamp);
        }
        machine.tree.flaw = config.planted;
        Ok(Self {
            clients: Clients::new(incarnation, now),
            forwarded: ForwardedStreams::default(),
            renewals: Renewals::default(),
            expiry: Expiry::default(),
            marking: Marking::default(),
            levels: Levels::new(incarnation),
            cleaning: Cleaning::new(now, &config),
            members: Members::default(),
            admin: PendingAdmin::default(),
            transfers: Transfers::default(),
            snapshots: Snapshots::new(frozen, bytes),
            facts: Facts::default(),
            consistency_check: ConsistencyCheck::default(),
            secret: entropy,
            effects: Vec::new(),
            changes: Vec::new(),
            spare_path: String::new(),
            applies_later: false,
            announced: Index(0),
            is_sabotaged: false,
            replica: Replica {
                now,
                raft,
                mirrors_login: machine.mirrors_login(),
                machine,
                applied,
                stamp,
                history: History::new(applied.index, config.watch_history_bytes),
                recent_changes: RecentChanges::new(applied.index, config.explain_bytes),
                leads: None,
                deadlines: Deadlines::new(),
                silences: Silences::new(now),
                known_identities: KnownIdentities::default(),
                lag: Lag::default(),
                reply_limit: ReplyLimit::default(),
                barred: None,
                lock_wait: LockWait::default(),
                is_corrupt: false,
                has_lost_directory: false,
                halted: false,
                out: Vec::new(),
                spent: 0,
                config,
            },
        })
    }

    /// Applies the committed entries of a new node, which its first step would do otherwise.
    #[doc(hidden)]
    pub fn replay(&mut self) -> Result<(), BootError> {
        // While the snapshot is held, each change would copy a block.
        self.snapshots.drop_unused(&self.replica);
        self.announced = self.replica.raft.applicable();
        self.apply_committed();
        for output in self.replica.out.drain(..) {
            if let NodeOutput::Halt(why) = output {
                return Err(BootError(alloc::format!("{why}")));
            }
        }
        Ok(())
    }

    /// Compacts a part of the tree's memory, with no other effect. Returns where to continue.
    #[doc(hidden)]
    pub fn repack(&mut self, cursor: RepackCursor) -> Option<RepackCursor> {
        self.replica.machine.tree.repack(cursor)
    }

    /// Changes a znode's data without updating the digest, as bad memory would.
    #[doc(hidden)]
    pub fn corrupt(&mut self, path: &str) {
        self.is_sabotaged = true;
        self.replica.machine.tree.corrupt(path);
    }

    /// Handles the inputs in order, then due timers, and applies committed entries. It forms
    /// messages and one write only after that, so a larger batch of inputs means larger messages.
    /// Outputs are appended to `out`.
    pub fn handle(
        &mut self,
        now: Time,
        inputs: impl IntoIterator<Item = NodeInput>,
        out: &mut Vec<NodeOutput>,
    ) {
        self.handle_bounded(now, inputs, &mut core::iter::empty(), out);
    }

    /// Like [`Node::handle`], but after `inputs` it takes as many of `waiting` as fit into one
    /// step. Returns the step's work.
    // See docs/design-rules.md#cost.
    #[doc(hidden)]
    pub fn handle_bounded(
        &mut self,
        now: Time,
        inputs: impl IntoIterator<Item = NodeInput>,
        waiting: &mut dyn Iterator<Item = NodeInput>,
        out: &mut Vec<NodeOutput>,
    ) -> u64 {
        if self.replica.halted {
            return 0;
        }
        mem::swap(&mut self.replica.out, out);
        let mut effects = mem::take(&mut self.effects);
        let work_before = self.replica.work();

        self.begin_step(now);
        // Before the timers, so that a heartbeat that has arrived prevents an election.
        for input in inputs {
            self.receive_input(input, &mut effects);
        }
        self.receive_waiting(waiting, &mut effects);
        self.fire_timers(&mut effects);
        // Before any proposal, because a leader's duties depend on the newest state.
        self.catch_up(now, &mut effects);
        self.do_leader_duties(&mut effects);
        self.submit_client_requests(&mut effects);
        // After all proposals, so that they share one write and one message to each peer.
        self.replicate(&mut effects);
        // A cluster of one member commits without a message.
        self.apply_committed();
        // Last, because only now are this step's commit index and outputs complete.
        self.finish_requests(&mut effects);
        self.withhold_from_lost_directory();

        self.effects = effects;
        let work = self.replica.work().saturating_sub(work_before);
        mem::swap(&mut self.replica.out, out);
        work
    }

    fn begin_step(&mut self, now: Time) {
        self.clients.begin_step(&self.replica);
        // This needs the time of the previous step.
        self.forgive_lateness(now);
        self.replica.silences.pass(now.since(self.replica.now));
        self.replica.now = self.replica.now.max(now);
    }

    fn receive_input(&mut self, input: NodeInput, effects: &mut Vec<Effect>) {
        self.take(input, effects);
        // Carry the effects out now: the next input may depend on them, as a snapshot part does on
        // its offer.
        self.carry_out(effects);
    }

    fn receive_waiting(
        &mut self,
        waiting: &mut dyn Iterator<Item = NodeInput>,
        effects: &mut Vec<Effect>,
    ) {
        let limit = self.replica.work() + INPUT_SLICES * self.replica.config.slice_cost();
        while self.replica.work() < limit
            && !self.clients.is_matching()
            && let Some(input) = waiting.next()
        {
            self.replica.spent += match &input {
                NodeInput::Client { conn, request, .. } => {
                    self.clients.note_author(*conn);
                    self.replica.machine.cost_of_request(request)
                }
                _ => 1,
            };
            self.receive_input(input, effects);
        }
    }

    fn fire_timers(&mut self, effects: &mut Vec<Effect>) {
        self.replica.raft.tick(self.replica.now, effects);
        self.carry_out(effects);
    }

    /// Applies the committed entries, and holds back new ones if the log is full.
    fn catch_up(&mut self, now: Time, effects: &mut Vec<Effect>) {
        // Many entries wait for one step, so that this one's messages leave first.
        self.applies_later = !self.applies_later && self.replica.has_much_to_apply();
        self.apply_committed();
        self.snapshots.hold_back_writes(&mut self.replica);
        if self.snapshots.take_stall(&self.replica) {
            // This fails on a follower and on a leader without a successor, which can only wait.
            self.replica.raft.hand_over(now, None, effects);
        }
    }

    /// Proposes expiries, membership changes and feature levels.
    fn do_leader_duties(&mut self, effects: &mut Vec<Effect>) {
        self.replica.count_silences();
        self.lead();
        self.replica.follow_lock_wait();
        self.members
            .step(&mut self.replica, &self.snapshots, effects);
        self.carry_out(effects);
        self.levels.step(&mut self.replica);
    }

    /// Proposes or forwards the clients' writes, and asks for their leases.
    fn submit_client_requests(&mut self, effects: &mut Vec<Effect>) {
        // Whether this member can serve its clients depends on how far it is behind.
        self.replica.lag.applied(self.replica.applied.index);
        self.replica.lag.receives_snapshot = self.snapshots.is_receiving();
        self.clients.close_during_outage(&mut self.replica);
        // Otherwise the flush would send them to the next leader.
        self.admin
            .drop_orphans(&mut self.clients, &mut self.replica);
        self.clients.flush(&mut self.replica);
        if let Some((leader, request)) = self.clients.next_renewal(&self.replica) {
            self.send(leader, request, effects);
        }
    }

    /// Hands the step's work to the disk and to the peers.
    fn replicate(&mut self, effects: &mut Vec<Effect>) {
        self.snapshots.step(&mut self.replica);
        self.follow_digest();
        self.replica.raft.flush(self.replica.now, effects);
        self.carry_out(effects);
    }

    /// Answers the operators, readers and peers whose requests this step has completed.
    fn finish_requests(&mut self, effects: &mut Vec<Effect>) {
        self.replica.mirrors_login = self.replica.machine.mirrors_login();
        self.follow_voters();
        self.facts.priorities.follow_leader(&self.replica);
        self.transfers.step(&mut self.replica);
        self.admin.step(&mut self.clients, &mut self.replica);
        self.clients.serve_confirmed(&mut self.replica);
        while let Some((to, answer)) = self.renewals.next_answer(&self.replica) {
            self.send(to, answer, effects);
        }
        // No other output may follow, or it could reach a client whose lease has ended.
        self.clients.hold_unleased(&mut self.replica);
        self.clients.drain_backlogs(&mut self.replica);
    }

    /// The latest moment by which `handle` must be called again, even with no inputs.
    #[must_use]
    pub fn deadline(&self) -> Time {
        let replica = &self.replica;
        if replica.halted {
            return Time::NEVER;
        }
        if self.applies_later {
            return replica.now;
        }
        // A leader without peers sends no heartbeats, so only this timer reveals a pause.
        let has_timeouts =
            || replica.machine.session_count() + replica.machine.tree.expirable_count() > 0;
        let watchdog = if replica.leads.is_some() && has_timeouts() {
            replica.now + expiry::LATE
        } else {
            Time::NEVER
        };
        replica
            .raft
            .deadline()
            .min(watchdog)
            .min(self.clients.deadline(replica))
            .min(self.snapshots.deadline(replica))
            .min(self.members.deadline(replica))
            .min(replica.lock_wait_deadline())
            .min(replica.silences.deadline(replica.now))
            .min(self.levels.deadline())
            .min(self.cleaning.deadline(replica))
            .min(self.expiry.deadline(replica))
    }

    /// Answers a request between steps, if it changes nothing and no earlier one of its connection
    /// waits. The driver asks this for every request, after `handle` has received all earlier ones
    /// of the connection.
    ///
    /// `now` must be recent: a process that was suspended may have lost the session's lease.
    #[must_use]
    pub fn read_at(&self, now: Time, conn: ConnId, request: &Request) -> ReadNow {
        self.clients.read_now(now, conn, request, &self.replica)
    }

    /// Answers a read of a znode's data, the most frequent request, as `read_at` does but without a
    /// copy. The path must not be empty.
    #[must_use]
    pub fn data_at(&self, now: Time, conn: ConnId, path: &str) -> Option<DataNow<'_>> {
        self.clients.data_now(now, conn, path, &self.replica)
    }

    /// Answers a read of children as `read_at` does, but without a copy of each name.
    #[doc(hidden)]
    #[must_use]
    pub fn listing_at<'a>(
        &'a self,
        now: Time,
        conn: ConnId,
        read: &'a Read,
    ) -> Option<Listing<'a>> {
        self.clients.listing_now(now, conn, read, &self.replica)
    }

    /// The reply that a [`NodeOutput::DeferredReply`] announces. The driver takes it before
    /// the next step, and holds back the connection's later outputs until it has sent it.
    pub fn take_deferred(&mut self, conn: ConnId) -> Option<Deferred> {
        self.clients.take_deferred(conn)
    }

    /// From now on, keeps the senders of requests for [`Self::take_authors`].
    #[doc(hidden)]
    pub fn record_authors(&mut self) {
        self.clients.record_authors();
    }

    /// The sender of each request that [`Self::handle_bounded`] has taken from its queue, in order.
    /// There is none if the request was ignored, because its connection had been closed.
    #[doc(hidden)]
    pub fn take_authors(&mut self) -> Vec<Option<Author>> {
        self.clients.take_authors()
    }

    /// Asks, of each connection with a backlog of events, whether its socket is still full. Such a
    /// connection gets no more of them in the next step.
    #[doc(hidden)]
    pub fn report_congestion(&mut self, is_congested: impl FnMut(ConnId) -> bool) {
        self.clients.report_congestion(is_congested);
    }

    /// Hash of the replicated state and of the protocol's state. It is the same on every target.
    #[must_use]
    pub fn digest(&self) -> u64 {
        let mut state = 0;
        let mut into = |word: u64| state = Rng::new(state ^ word).next_u64();
        let replica = &self.replica;
        into(replica.config.id.0);
        into(replica.applied.index.0);
        into(replica.applied.term.0);
        into(replica.stamp.0);
        into(replica.machine.digest());
        replica.raft.digest(&mut into);
        self.clients.digest(&mut into);
        self.snapshots.digest(&mut into);
        into(self.clients.live_watches() as u64);
        into(replica.raft.writes_in_flight() as u64);
        into(u64::from(replica.halted));
        state
    }

    /// Hash of the state that decides what Raft does next, for programs that explore states. It
    /// leaves out times, randomness, identifiers, clients, watches and the deadlines of sessions.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        let mut state = 0;
        let mut into = |word: u64| state = Rng::new(state ^ word).next_u64();
        let replica = &self.replica;
        into(replica.config.id.0);
        into(replica.applied.index.0);
        into(replica.machine.digest());
        into(replica.leads.map_or(0, |term| term.0));
        replica.raft.fingerprint(&mut into);
        into(u64::from(replica.halted));
        state
    }

    /// Executes the effects that Raft has produced.
    fn carry_out(&mut self, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        for effect in effects.drain(..) {
            match effect {
                Effect::Write { id, records } => {
                    replica.out.push(NodeOutput::Write { id, records })
                }
                Effect::Send { to, mut message } => {
                    if self.snapshots.amend(to, &mut message, replica) {
                        replica.send(to, PeerMessage::Raft(message));
                    }
                }
                Effect::Note(note) => replica.out.push(NodeOutput::Note(Note::Raft(note))),
                Effect::Halt(why) => replica.halt(why),
                Effect::Offered { from, meta } => self.snapshots.offered(from, meta, replica),
                Effect::Pulled { from, last, cursor } => {
                    self.snapshots.pulled(from, last, cursor, replica);
                }
                Effect::Part {
                    last,
                    cursor,
                    next,
                    bytes,
                    ..
                } => self.snapshots.part_received(Part {
                    last,
                    cursor,
                    next,
                    bytes,
                }),
                Effect::Installed { meta } => {
                    if self.snapshots.install(&meta, replica) {
                        // The clients' watches may have missed changes.
                        if !replica.config.has_planted_bug(Flaw::ClientsOutliveInstall) {
                            self.clients
                                .close_all(CloseCause::SnapshotInstalled, replica);
                        }
                        self.admin.end_covered_changes(&mut self.clients, replica);
                        snapshots::note(meta.last.index, SnapshotStage::Installed, replica);
                    }
                }
                Effect::Confirmed { number, index } => self.clients.confirmed(number, index),
                Effect::Transferred { to, end } => {
                    self.facts.priorities.transfer_ended(end, replica);
                    self.transfers.ended(to, end, replica);
                }
            }
        }
    }

    /// A leader's duties towards clients: it expires silent sessions, and removes expired znodes.
    fn lead(&mut self) {
        let replica = &mut self.replica;
        let term = replica.raft.is_leader().then(|| replica.raft.term());
        if replica.leads != term {
            replica.leads = term;
            self.expiry.restart();
            self.forwarded.clear();
            self.renewals.clear();
            replica.silences.restart_term();
            if term.is_some() {
                self.begin_leadership();
            }
        }
        self.forwarded.note_round(&self.replica);
        let is_renewable = self.clients.accepts_renewals(&self.replica);
        self.cleaning
            .follow_renewals(is_renewable, self.replica.now);
        if self.replica.serves_as_leader() {
            self.marking.step(&mut self.replica);
            if let Some(command) = self.expiry.step(&mut self.replica) {
                self.apply(self.replica.applied.index, &command);
            }
            self.cleaning.step(&mut self.replica);
        }
    }

    fn begin_leadership(&mut self) {
        let replica = &mut self.replica;
        // Every session gets its full timeout, so that none expires because of an election. Silence
        // marks shorten it once the entries of earlier leaders are applied.
        if !replica
            .config
            .has_planted_bug(Flaw::DeadlinesOutliveLeadership)
        {
            let sessions = replica.machine.sessions();
            replica.deadlines.reset_all(replica.now, sessions);
        }
        self.cleaning.restart(replica);
        if !replica.machine.initialised() {
            // A new leader is never too busy: only its no-op entry is uncommitted.
            replica.propose(&LogCommand::Init {
                secret: self.secret,
                features: self.levels.founding,
                max_depth: replica.config.max_depth,
                members: replica.raft.configuration().clone(),
            });
        }
    }

    /// Extends the sessions' deadlines and the TTLs by any time for which this process was paused.
    fn forgive_lateness(&mut self, now: Time) {
        if self.replica.leads.is_none() {
            return;
        }
        let late = now.since(self.deadline().max(self.replica.now));
        if late > expiry::LATE {
            expiry::extend_deadlines(late, &mut self.replica);
            self.cleaning.note_pause(late, now);
        }
    }
}

fn rng_of(entropy: &[u8; 32]) -> Rng {
    let mix = |seed: u64, word: &[u8; 8]| Rng::new(seed ^ u64::from_be_bytes(*word)).next_u64();
    Rng::new(entropy.as_chunks().0.iter().fold(0, mix))
}

fn rebuild(last: LogId, parts: impl Iterator<Item = Bytes>) -> Result<Machine, BootError> {
    let damaged = |error: WireError| {
        BootError(alloc::format!(
            "the snapshot up to {last} cannot be read, because {}: {REPLACE_MEMBER}",
            wire::snapshot::NEWEST_PART.describe(error)
        ))
    };
    let mut rebuild = Rebuild::new();
    for part in parts {
        rebuild.add(&part).map_err(damaged)?;
    }
    let machine = rebuild.finish().map_err(damaged)?;
    match machine.features() {
        ..=FEATURE_LEVEL => Ok(machine),
        level => Err(BootError(alloc::format!(
            "the data is at feature level {level}, and this version supports up to {FEATURE_LEVEL}: upgrade this node"
        ))),
    }
}

#[cfg(test)]
mod tests;
