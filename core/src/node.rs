//! One member of the cluster: consensus, the service and its clients behind one call. This is the only module where
//! `raft` and `service` meet. [`Node`] itself only routes. Each part of the work has a machine of its own below, and all
//! of them work on one `Replica`.

mod access;
mod admin;
mod audit_log;
mod cleaning;
mod clients;
mod consistency_check;
mod expiry;
mod forwarded;
mod inheritance;
mod io;
mod known_identities;
mod lag;
mod levels;
mod members;
mod notice;
mod outage;
mod planted;
mod reads;
mod renewals;
mod replica;
mod snapshots;
mod view;

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::mem;

pub use self::access::digest_id;
pub use self::clients::ConnView;
pub use self::inheritance::Inheritance;
pub use self::io::{
    Admin, Boot, BootError, DataNow, Input, Note, Output, ReadNow, SavePart, SnapshotImage,
    SnapshotStage,
};
pub use self::notice::Notice;
pub use self::outage::Outage;
pub use self::view::View;
pub use crate::raft::storage::Records;
pub use crate::raft::view::{PeerState, PeerView, WithheldView};
pub use crate::request::CloseReason;
#[doc(hidden)]
#[allow(deprecated)]
pub use crate::request::Hangup;
pub use crate::service::command::Reconfigure;

use self::admin::{PendingAdmin, transfer_result};
use self::audit_log::AuditLog;
use self::cleaning::Cleaning;
use self::clients::Clients;
use self::consistency_check::ConsistencyCheck;
use self::expiry::Expiry;
use self::forwarded::ForwardedStreams;
use self::known_identities::KnownIdentities;
use self::lag::Lag;
use self::levels::Levels;
use self::members::Members;
use self::renewals::Renewals;
use self::replica::Replica;
use self::snapshots::Snapshots;
use crate::base::id::{ConnId, Index, LogId, NodeId, SessionId};
use crate::base::rng::Rng;
use crate::base::time::Time;
use crate::config::{Config, FEATURE_LEVEL};
use crate::raft::halt::{Halt, REPLACE_MEMBER};
use crate::raft::message::{Entry, Message as RaftMessage, Payload};
use crate::raft::{Effect, Raft, SharedEntries};
use crate::request::{Error, Request, Response};
use crate::service::command::{Applied, Asker, Change, Command, Directive, Origin};
use crate::service::machine::Machine;
use crate::service::session::Deadlines;
use crate::service::watch::history::History;
use crate::service::znode_write::ZnodeWrite;
use crate::wire::message::{Message, Signal};
use crate::wire::{self, WireError, snapshot::Rebuild};

/// A member as one value that one task owns. A clone shares the memory that has not changed since.
#[derive(Clone)]
pub struct Node {
    replica: Replica,
    clients: Clients,
    forwarded: ForwardedStreams,
    renewals: Renewals,
    expiry: Expiry,
    levels: Levels,
    cleaning: Cleaning,
    members: Members,
    admin: PendingAdmin,
    snapshots: Snapshots,
    consistency_check: ConsistencyCheck,
    /// Becomes the secret of session passwords if this node is the first leader.
    secret: [u8; 32],
    /// Kept for their memory. All are empty between steps.
    effects: Vec<Effect>,
    changes: Vec<Change>,
    spare_path: String,
    /// Whether the committed entries wait for the next step (`Config::apply_later_from`).
    applies_later: bool,
}

impl Node {
    /// A node that starts with the state on its disk. `entropy` is 32 random bytes, the only randomness that the node
    /// gets.
    ///
    /// # Errors
    /// If the image cannot be the state of any run: it has a gap, a term above the vote's, or a damaged part.
    pub fn boot(
        config: Config,
        boot: Boot,
        entropy: [u8; 32],
        now: Time,
    ) -> Result<Self, BootError> {
        let mut seed = entropy.chunks_exact(8).fold(0, |seed: u64, chunk| {
            let word = chunk
                .iter()
                .fold(0, |word: u64, byte| word << 8 | u64::from(*byte));
            Rng::new(seed ^ word).next_u64()
        });
        let mut rng = Rng::new(seed);
        seed = rng.next_u64();
        let incarnation = rng.next_u64();

        let (mut machine, mut applied, mut stamp) = (Machine::new(), LogId::default(), Time(0));
        let mut bytes = 0;
        let meta = boot.snapshot.as_ref().map(|image| image.meta.clone());
        if let Some(image) = boot.snapshot {
            machine = rebuild(&image)?;
            (applied, stamp) = (image.meta.last, image.meta.stamp);
            bytes = image.parts.iter().map(|part| part.len() as u64).sum();
        }
        let frozen = meta.clone().map(|meta| (meta, machine.clone()));
        let raft = Raft::boot(
            &config,
            boot.vote,
            boot.commit_hint,
            meta,
            boot.log,
            seed,
            now,
        )
        .map_err(BootError)?;
        let (applied, stamp) = planted::applied_at_boot((applied, stamp), &raft, &config);
        Ok(Self {
            clients: Clients::new(incarnation, now, config.retry),
            forwarded: ForwardedStreams::default(),
            renewals: Renewals::default(),
            expiry: Expiry::default(),
            levels: Levels::new(incarnation),
            cleaning: Cleaning::new(now),
            members: Members::default(),
            admin: PendingAdmin::default(),
            snapshots: Snapshots::new(frozen, bytes),
            consistency_check: ConsistencyCheck::default(),
            secret: entropy,
            effects: Vec::new(),
            changes: Vec::new(),
            spare_path: String::new(),
            applies_later: false,
            replica: Replica {
                now,
                raft,
                machine,
                applied,
                stamp,
                history: History::new(applied.index, config.watch_history_bytes),
                audit_log: AuditLog::new(applied.index, config.explain_bytes),
                leads: None,
                deadlines: Deadlines::new(),
                known_identities: KnownIdentities::default(),
                lag: Lag::default(),
                halted: false,
                out: Vec::new(),
                config,
            },
        })
    }

    /// Handles the inputs in order, then due timers, then applies committed entries. Last it forms messages and one
    /// write, so a larger batch of inputs means larger messages. Outputs are appended to `out`.
    pub fn step(
        &mut self,
        now: Time,
        inputs: impl IntoIterator<Item = Input>,
        out: &mut Vec<Output>,
    ) {
        if self.replica.halted {
            return;
        }
        mem::swap(&mut self.replica.out, out);
        self.clients.begin_step(&self.replica);
        self.forgive_lateness(now);
        self.replica.now = self.replica.now.max(now);
        let mut effects = mem::take(&mut self.effects);
        for input in inputs {
            self.take(input, &mut effects);
            self.carry_out(&mut effects);
        }
        self.replica.raft.tick(self.replica.now, &mut effects);
        self.carry_out(&mut effects);
        self.applies_later = !self.applies_later && self.replica.has_much_to_apply();
        self.apply_committed();
        self.lead();
        self.members.step(&mut self.replica, &mut effects);
        self.carry_out(&mut effects);
        self.levels.step(&mut self.replica);
        self.replica.lag.applied(self.replica.applied.index);
        self.replica.lag.receives_snapshot = self.snapshots.is_receiving();
        self.clients.close_during_outage(&mut self.replica);
        self.clients.flush(&mut self.replica);
        self.renew_leases();
        self.snapshots.step(&mut self.replica);
        self.replica.raft.flush(self.replica.now, &mut effects);
        self.carry_out(&mut effects);
        // A cluster of one member commits without a message.
        self.apply_committed();
        self.clients.serve_confirmed(&mut self.replica);
        while let Some((to, answer)) = self.renewals.next_answer(&self.replica) {
            self.signal(to, answer);
        }
        self.clients.hold_unleased(&mut self.replica);
        self.effects = effects;
        mem::swap(&mut self.replica.out, out);
    }

    /// The latest moment by which `step` must be called again, even with no inputs.
    #[must_use]
    pub fn deadline(&self) -> Time {
        let replica = &self.replica;
        if replica.halted {
            return Time::NEVER;
        }
        if self.applies_later {
            return replica.now;
        }
        // A leader without peers has no heartbeats to send. Without this timer it could not notice that it stood still.
        let watchdog = match replica.leads.is_some() && 0 < replica.machine.session_count() {
            true => replica.now + expiry::LATE,
            false => Time::NEVER,
        };
        replica
            .raft
            .deadline()
            .min(watchdog)
            .min(self.clients.deadline(replica))
            .min(self.snapshots.deadline(replica))
            .min(self.members.deadline(replica))
            .min(self.levels.deadline())
            .min(self.cleaning.deadline(replica))
            .min(self.expiry.deadline(replica))
    }

    /// Answers a request beside `step`, if it changes nothing and no earlier one of its connection waits. The driver
    /// asks this for every request, after `step` has got all earlier ones of the connection.
    ///
    /// `now` must be recent: a process that was suspended may have lost the session's lease.
    #[must_use]
    pub fn read_at(&self, now: Time, conn: ConnId, request: &Request) -> ReadNow {
        self.clients.read_now(now, conn, request, &self.replica)
    }

    /// [`Node::read_at`] at the time of the last step.
    #[must_use]
    pub fn read(&self, conn: ConnId, request: &Request) -> ReadNow {
        self.read_at(self.replica.now, conn, request)
    }

    /// Answers the read of a znode's data as `read_at` does, but without a copy: no request is more frequent. The path must not
    /// be empty.
    #[must_use]
    pub fn data_at(&self, now: Time, conn: ConnId, path: &str) -> Option<DataNow<'_>> {
        self.clients.data_now(now, conn, path, &self.replica)
    }

    /// [`Node::data_at`] at the time of the last step.
    #[must_use]
    pub fn data(&self, conn: ConnId, path: &str) -> Option<DataNow<'_>> {
        self.data_at(self.replica.now, conn, path)
    }

    /// Hash of the replicated state and of the protocol's state. The algorithm is the same on every target.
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
        into(self.clients.watches().len() as u64);
        into(replica.raft.writes_in_flight() as u64);
        into(u64::from(replica.halted));
        state
    }

    /// Hash of the state that decides what Raft does next, for programs that explore states. It leaves out times,
    /// randomness and identifiers, and also clients, watches and the deadlines of sessions.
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

    /// The earlier name of `fingerprint`.
    #[deprecated(note = "renamed to `fingerprint`")]
    pub fn shape(&self) -> u64 {
        self.fingerprint()
    }

    fn take(&mut self, input: Input, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        match input {
            Input::Peer { from, message } if from == notice::DRIVER => {
                if let Some(notice) = message.unsealed() {
                    self.take_notice(notice);
                }
            }
            Input::Peer { from, message } => self.receive(from, message, effects),
            Input::PeerLost { peer } => {
                replica.raft.peer_lost(peer, effects);
                if replica.raft.leader() == Some(peer) {
                    self.clients.restart_stream();
                }
            }
            Input::ClientOpened { conn, address } => self.clients.open(conn, address, replica),
            Input::Client { conn, tag, request } => {
                self.clients.request(conn, tag, request, replica);
            }
            Input::ClientIdentified { conn, identity } => {
                self.clients.identify(conn, identity, replica);
            }
            Input::ReadyReply {
                conn,
                tag,
                reply,
                close,
            } => self.clients.ready_reply(conn, tag, reply, close, replica),
            Input::Identified { question, replica } => {
                self.clients.server_identified(question, replica);
            }
            Input::Room { is_left } => self.clients.set_room(is_left),
            Input::ClientGone { conn } => self.clients.gone(conn),
            Input::Touched { conns } => self.clients.touched(&conns, replica),
            Input::Written(id) => {
                if let Some(stall) = planted::forgiven_for_write(replica.now, &replica.raft) {
                    expiry::extend_deadlines(stall, replica);
                }
                replica.raft.written(replica.now, id, effects);
            }
            Input::Saved(id) => self.snapshots.saved(id, replica, effects),
            Input::Admin { tag, wish } => self.take_admin(tag, wish, effects),
        }
    }

    fn take_notice(&mut self, notice: Notice) {
        let replica = &mut self.replica;
        match notice {
            Notice::FoundingLevel(level) => self.levels.founding = level.clamp(1, FEATURE_LEVEL),
            Notice::RaiseLevel { tag, level } => self.levels.raise(tag, level, replica),
            Notice::WrongClocks(ahead) => replica.raft.set_wrong_clocks(ahead),
            Notice::ZooKeeperClient(conn) => self.clients.replay_nothing(conn, replica),
            Notice::ProbeLeader => self.clients.probe_leader(replica),
            Notice::Plant(flaw) => replica.raft.plant(flaw),
        }
    }

    /// Sends a signal to a member, which may be this one.
    fn signal(&mut self, to: NodeId, signal: Signal) {
        match to == self.replica.config.id {
            true => self.take_signal(to, signal),
            false => self.replica.send(to, signal.into()),
        }
    }

    fn take_signal(&mut self, from: NodeId, signal: Signal) {
        let replica = &mut self.replica;
        match signal {
            Signal::AskLevel { number } => {
                let level = FEATURE_LEVEL;
                replica.send(from, Signal::Level { number, level }.into());
            }
            Signal::Level { number, level } => self.levels.answered(from, number, level),
            Signal::Renew { number, sessions } => {
                self.renewals.take(from, number, sessions, replica);
            }
            Signal::Renewed {
                number,
                refused,
                commit,
            } => {
                replica.lag.committed(commit, replica.now);
                replica.lag.applied(replica.applied.index);
                self.clients.renewed(number, &refused, replica);
            }
        }
    }

    /// Asks the leader to renew the leases of the sessions that were heard.
    fn renew_leases(&mut self) {
        if let Some((leader, request)) = self.clients.next_renewal(&self.replica) {
            self.signal(leader, request);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        match message {
            Message::Raft(message) => {
                if let RaftMessage::Append { commit, .. } = message {
                    replica.lag.committed(commit, replica.now);
                }
                replica.raft.receive(replica.now, from, message, effects);
            }
            _ if message.is_signal() => {
                if let Some(signal) = message.signal() {
                    self.take_signal(from, signal);
                }
            }
            Message::Forward {
                stream,
                at,
                commands,
            } => self.forwarded.take(from, stream, at, commands, replica),
            Message::Digest { index, digest } => {
                self.consistency_check.receive(from, index, digest, replica);
            }
            Message::Touch { sessions } => {
                if replica.raft.is_leader() {
                    sessions
                        .into_iter()
                        .for_each(|session| replica.touch(session));
                }
            }
        }
    }

    /// Takes an operator's request. Some end here, others in a later step.
    fn take_admin(&mut self, tag: u64, request: Admin, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        let result = match request {
            Admin::TakeSnapshot => {
                self.snapshots.take(true, replica);
                Ok(())
            }
            Admin::Campaign => {
                replica.raft.campaign(replica.now, effects);
                Ok(())
            }
            Admin::Transfer { to } => match replica.raft.transfer(replica.now, to, effects) {
                Ok(_) => {
                    self.admin.transfer = Some(tag);
                    return;
                }
                Err(why) => Err(why),
            },
            Admin::Reconfigure(request) => {
                return self.queue_admin(tag, |origin| Command::Reconfigure { origin, request });
            }
            Admin::Mirror(_) if !replica.machine.is_mirror() => {
                Err("this cluster mirrors no ZooKeeper".into())
            }
            Admin::Mirror(request) => {
                return self.queue_admin(tag, |origin| Command::Mirror { origin, request });
            }
            Admin::CancelTransfer => match replica.raft.cancel_transfer(effects) {
                true => Ok(()),
                false => Err("no transfer is under way".into()),
            },
        };
        replica.out.push(Output::Done { tag, result });
    }

    /// Queues the command of an operator's request, which ends when the command is applied.
    fn queue_admin(&mut self, tag: u64, command: impl FnOnce(Origin) -> Command) {
        let origin = self.clients.next_origin(&self.replica);
        self.admin.changes.insert(origin.ticket, tag);
        let command = wire::encode_command(&command(origin));
        self.clients.queue_admin(origin.ticket, command);
    }

    /// Carries out what Raft wants done.
    fn carry_out(&mut self, effects: &mut Vec<Effect>) {
        let replica = &mut self.replica;
        for effect in effects.drain(..) {
            match effect {
                Effect::Write { id, records } => replica.out.push(Output::Write { id, records }),
                Effect::Send { to, message } => replica.send(to, Message::Raft(message)),
                Effect::Note(note) => replica.out.push(Output::Note(Note::Raft(note))),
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
                } => self
                    .snapshots
                    .part_received(last, &cursor, next, bytes, replica),
                Effect::Installed { meta } => {
                    if self.snapshots.install(&meta, replica) {
                        if planted::closes_clients_on_install(&replica.config) {
                            self.clients
                                .close_all(CloseReason::SnapshotInstalled, replica);
                        }
                        snapshots::note(meta.last.index, SnapshotStage::Installed, replica);
                    }
                }
                Effect::Confirmed { number, index } => self.clients.confirmed(number, index),
                Effect::Transferred { to, end } => {
                    if let Some(tag) = self.admin.transfer.take() {
                        let result = transfer_result(to, end, replica.config.election_max());
                        replica.out.push(Output::Done { tag, result });
                    }
                }
            }
        }
    }

    /// Applies the entries up to `Raft::applicable`, one after the other. The events of an entry go out before the
    /// reply to its client, so that no client sees new data before the event of its watch.
    fn apply_committed(&mut self) {
        if self.applies_later {
            return;
        }
        let mut in_a_row = 0;
        let mut entries = SharedEntries::default();
        while self.replica.applied.index < self.replica.raft.applicable() && !self.replica.halted {
            let index = self.replica.applied.index.next();
            if entries.get(index).is_none() {
                entries = self.replica.raft.shared_entries(index);
            }
            let Some(entry) = entries.get(index) else {
                return self.replica.halt(Halt::EntryMissing { index });
            };
            self.clients.before_entry(&entry.payload, &mut self.replica);
            (self.replica.applied, self.replica.stamp) = (entry.id, entry.stamp);
            if let Payload::Membership(configuration) = &entry.payload {
                let moment = (index, entry.stamp.as_ms());
                let machine = &mut self.replica.machine;
                let applied = machine.configured(moment, configuration, &mut self.changes);
                self.publish(index, applied);
            } else if let Payload::Command(bytes) = &entry.payload
                && let Err(error) = self.apply_encoded(index, bytes)
            {
                // A leader must not propose commands above the feature level in the log.
                let why = error.to_string();
                return self.replica.halt(Halt::Unreadable { index, why });
            }
            self.replica.usual_note(Note::Applied { index });
            self.consistency_check.applied(index, &mut self.replica);
            in_a_row += 1;
            let replica = &mut self.replica;
            if let Some(Entry { id, stamp, .. }) =
                planted::skips_to(in_a_row, &replica.raft, &replica.config)
            {
                (replica.applied, replica.stamp) = (*id, *stamp);
            }
        }
    }

    fn apply_encoded(&mut self, index: Index, bytes: &[u8]) -> Result<(), WireError> {
        match self.replica.read_znode_write(bytes) {
            Some(write) => self.apply_znode_write(index, &write),
            None => match wire::decode_directive(bytes) {
                Some(directive) => self.direct(directive),
                None => self.apply(index, &wire::decode_command(bytes)?),
            },
        }
        Ok(())
    }

    fn direct(&mut self, directive: Directive) {
        let replica = &mut self.replica;
        let had_leases = replica.has_leases();
        replica.machine.direct(directive);
        if replica.has_leases() && !had_leases {
            self.clients.require_leases(replica);
        }
    }

    fn apply(&mut self, index: Index, command: &Command) {
        let replica = &mut self.replica;
        if !planted::applies(index, &replica.config) {
            return;
        }
        if let Command::Write {
            session, number, ..
        } = command
        {
            planted::allow_repeat(&mut replica.machine, *session, *number, &replica.config);
        }
        planted::forget_answers(&mut replica.machine, command, &replica.config);
        let changes = &mut self.changes;
        let applied = replica
            .machine
            .apply(index, replica.stamp, command, changes);
        let at = replica.moment(index);
        replica.audit_log.record(at, command, &applied, changes);
        self.publish(index, applied);
    }

    /// Applies a command that writes one znode, and which is most frequent. It was the last that the replica read.
    fn apply_znode_write(&mut self, index: Index, write: &ZnodeWrite<'_>) {
        let replica = &mut self.replica;
        if !planted::applies(index, &replica.config) {
            return;
        }
        let (session, number) = (write.session, write.number);
        planted::allow_repeat(&mut replica.machine, session, number, &replica.config);
        let Some(author) = replica.known_identities.last() else {
            return;
        };
        let (at, changes) = (replica.moment(index), &mut self.changes);
        let (moment, spare) = ((at.zxid, at.ms), mem::take(&mut self.spare_path));
        let machine = &mut replica.machine;
        let applied = machine.apply_znode_write(moment, write, &author.ids, changes, spare);
        replica
            .audit_log
            .record_write(at, (session, &author.named), changes);
        self.publish(index, applied);
    }

    /// Tells clients and operators what an entry did: first the events of its changes, then the reply.
    fn publish(&mut self, index: Index, applied: Applied) {
        let replica = &mut self.replica;
        debug_assert!(
            !is_digest_due(index, &replica.machine) || replica.machine.is_digest_right(),
            "the digest of the state is not that of the state"
        );
        for change in self.changes.drain(..) {
            self.clients.notify(index, &change, replica);
            self.spare_path = replica.history.push(index, change);
        }
        match applied {
            Applied::Nothing => {}
            Applied::Attached {
                origin,
                session,
                epoch,
                timeout_ms,
                password,
                replaced,
                ..
            } => {
                if let Some(old) = replaced {
                    session_ended(old, false, replica);
                    self.clients.expired(old, replica);
                }
                if replica.leads.is_some() {
                    replica.deadlines.arm(replica.now, session, timeout_ms);
                }
                if epoch.0 == session.0 {
                    replica.note(Note::SessionOpened { session });
                }
                let response = Response::Connected {
                    session,
                    password,
                    timeout_ms,
                    read_only: false,
                };
                self.clients
                    .attached(&origin, session, epoch, response, replica);
            }
            Applied::Refused { origin } => self.clients.attach_refused(&origin, replica),
            Applied::Wrote {
                session,
                epoch,
                number,
                result,
            } => {
                // A follower reports live sessions by messages that may be lost. The write itself cannot be lost.
                replica.touch(session);
                if matches!(result, Ok(Response::Closed)) {
                    session_ended(session, false, replica);
                }
                self.clients
                    .wrote((session, epoch), number, result, replica);
            }
            Applied::Pending(asker) => self.change_pending(asker),
            Applied::Reconfigured { asker, result } => self.change_ended(asker, result),
            Applied::Expired { sessions } => {
                for session in sessions {
                    session_ended(session, true, replica);
                    self.clients.expired(session, replica);
                }
            }
            Applied::Mirrored { origin, result } => self.admin_applied(origin, result),
        }
    }

    /// A change of the members is in the log and pending. Its request need not be sent again.
    fn change_pending(&mut self, asker: Asker) {
        match asker {
            Asker::Operator(origin) if self.clients.is_own(&origin, &self.replica) => {
                self.clients.settle_admin(origin.ticket, &self.replica);
            }
            Asker::Operator(_) => {}
            Asker::Client {
                session, number, ..
            } => self.clients.settle_write(session, number, &self.replica),
        }
    }

    /// A change of the members has come to its end. The client or the operator that asked for it gets the result.
    fn change_ended(&mut self, asker: Asker, result: Result<Response, Error>) {
        let replica = &mut self.replica;
        match asker {
            Asker::Operator(origin) => self.admin_applied(origin, result.map(|_| ())),
            Asker::Client {
                session,
                epoch,
                number,
            } => self
                .clients
                .wrote((session, epoch), number, result, replica),
        }
    }

    /// The command of an operator's request has been applied.
    fn admin_applied(&mut self, origin: Origin, result: Result<(), Error>) {
        let replica = &mut self.replica;
        if !self.clients.is_own(&origin, replica) {
            return;
        }
        self.clients.settle_admin(origin.ticket, replica);
        if let Some(tag) = self.admin.changes.remove(&origin.ticket) {
            let result = result.map_err(|error| error.to_string());
            replica.out.push(Output::Done { tag, result });
        }
    }

    /// Does the duties of a leader towards clients: it lets silent sessions expire, and removes expired znodes.
    fn lead(&mut self) {
        let replica = &mut self.replica;
        let term = replica.raft.is_leader().then(|| replica.raft.term());
        if replica.leads != term {
            replica.leads = term;
            self.expiry.restart();
            self.forwarded.clear();
            self.renewals.clear();
            if term.is_some() {
                self.begin_leadership();
            }
        }
        if self.replica.has_leases() {
            self.replica.deadlines.grant_grace();
        }
        if self.replica.serves_as_leader() {
            if let Some(command) = self.expiry.step(&mut self.replica) {
                self.apply(self.replica.applied.index, &command);
            }
            // ZooKeeper removes the expired znodes that a mirror has.
            if !self.replica.machine.is_mirror() {
                self.cleaning.step(&mut self.replica);
            }
        }
    }

    fn begin_leadership(&mut self) {
        let replica = &mut self.replica;
        if planted::renews_sessions(&replica.config) {
            let sessions = replica.machine.sessions();
            replica.deadlines.reset_all(replica.now, sessions);
        }
        self.cleaning = Cleaning::new(replica.now + replica.config.container_check);
        if !replica.machine.initialised() {
            // A new leader is never too busy: only its no-op entry is uncommitted.
            replica.propose(&Command::Init {
                secret: self.secret,
                features: self.levels.founding,
                max_depth: replica.config.max_depth,
                members: replica.raft.configuration().clone(),
            });
        }
    }

    /// Time in which this process stood still does not count against sessions.
    fn forgive_lateness(&mut self, now: Time) {
        if self.replica.leads.is_none() {
            return;
        }
        let late = now.since(self.deadline().max(self.replica.now));
        if expiry::LATE < late {
            expiry::extend_deadlines(late, &mut self.replica);
        }
    }
}

/// A session has expired, or was closed or replaced by its client.
fn session_ended(session: SessionId, expired: bool, replica: &mut Replica) {
    replica.deadlines.remove(session);
    let note = Note::SessionClosed { session, expired };
    if expired {
        // A server counts these even if `Config::notes` is off.
        replica.out.push(Output::Note(note));
    } else {
        replica.note(note);
    }
}

/// Whether a debug build recomputes the digest at this index. That takes time in proportion to the size of the state, so a
/// larger state is checked less often.
fn is_digest_due(index: Index, machine: &Machine) -> bool {
    let size = machine.tree().count().max(256);
    index.0.is_multiple_of(size.next_power_of_two())
}

fn rebuild(image: &SnapshotImage) -> Result<Machine, BootError> {
    let damaged = |error: WireError| {
        BootError(alloc::format!(
            "the snapshot up to {} cannot be read, because {}: {REPLACE_MEMBER}",
            image.meta.last,
            wire::format::SNAPSHOT.describe(error)
        ))
    };
    let mut rebuild = Rebuild::new();
    for part in &image.parts {
        rebuild.add(part).map_err(damaged)?;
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
