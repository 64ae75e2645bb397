//! Methods of [`Node`] that apply committed entries, and tell clients and operators what they did.
//!
//! Reusing the memory of a changed path (`spare_path`) saves 3.5 % of the instructions of
//! `core/benches/step.rs`.

use alloc::string::ToString;
use alloc::vec::Vec;
use core::mem;

use super::Node;
use super::io::{NodeOutput, Note};
use super::replica::Replica;
use crate::base::id::{Index, SessionId};
use crate::base::time::Span;
use crate::config::Flaw;
use crate::raft::SharedEntries;
use crate::raft::halt::Halt;
use crate::raft::message::{Entry, Payload};
use crate::request::{Error, Response};
use crate::service::command::{Applied, Asker, LogCommand, Origin, WriteRequest};
use crate::service::machine::Machine;
use crate::service::path;
use crate::service::tree::Tree;
use crate::service::znode_write::ZnodeWrite;
use crate::wire::message::PeerMessage;
use crate::wire::{self, WireError};

/// Work of this [cost](Machine::cost) can take a noticeable part of an election timeout.
const HIGH_COST: u64 = 2_000;
/// About twice as long as one unit of cost takes with long paths, cache misses and a watch.
const TIME_PER_COST: Span = Span(25);

enum Decoded<'a> {
    ZnodeWrite(ZnodeWrite<'a>),
    Other(LogCommand),
}

impl Node {
    /// Applies the entries up to `Raft::applicable`, one after the other. The events of an entry
    /// are sent before the reply to its client, so that no client sees new data before the event of
    /// its watch.
    pub(super) fn apply_committed(&mut self) {
        self.clients.match_watches(&mut self.replica);
        if self.applies_later {
            return;
        }
        let (mut in_a_row, mut prefetched) = (0, 0);
        let limit = self.replica.work() + HIGH_COST;
        let mut entries = SharedEntries::default();
        while self.replica.applied.index < self.replica.raft.applicable()
            && !self.replica.halted
            && !self.clients.is_matching()
        {
            let index = self.replica.applied.index.next();
            if self.replica.work() >= limit && self.may_pause_before(index) {
                self.applies_later = true;
                return;
            }
            if entries.get(index).is_none() {
                entries = self.replica.raft.shared_entries(index);
                prefetched = 0;
            }
            if prefetched == 0 {
                self.prefetch(index, &entries);
                prefetched = Tree::PREFETCH_BATCH;
            }
            prefetched -= 1;
            let Some(entry) = entries.get(index) else {
                return self.replica.halt(Halt::EntryMissing { index });
            };
            let decoded = match &entry.payload {
                Payload::Command(bytes) => Some(self.decode(bytes)),
                _ => None,
            };
            let cost = match &decoded {
                Some(Ok(Decoded::Other(command))) => self.replica.machine.cost(command),
                Some(Ok(Decoded::ZnodeWrite(write))) => {
                    self.replica.machine.cost_of_ops(write.ops.all())
                }
                _ => 1,
            };
            if cost >= HIGH_COST && self.announce(index, cost) {
                self.applies_later = true;
                return;
            }
            self.clients.before_entry(&entry.payload, &mut self.replica);
            if self.clients.is_matching() {
                return;
            }
            self.replica.spent += cost;
            (self.replica.applied, self.replica.stamp) = (entry.id, entry.stamp);
            if let Payload::Membership(configuration) = &entry.payload {
                let moment = (index, entry.stamp.as_ms());
                let machine = &mut self.replica.machine;
                let applied = machine.configured(moment, configuration, &mut self.changes);
                self.publish(index, applied);
            }
            match &decoded {
                Some(Ok(Decoded::ZnodeWrite(write))) => self.apply_znode_write(index, write),
                Some(Ok(Decoded::Other(command))) => self.apply(index, command),
                Some(Err(error)) => {
                    // A leader must not propose commands above the feature level in the log.
                    let why = error.to_string();
                    return self.replica.halt(Halt::Unreadable { index, why });
                }
                None => {}
            }
            self.replica.usual_note(Note::Applied { index });
            self.consistency_check.applied(index, &mut self.replica);
            in_a_row += 1;
            let replica = &mut self.replica;
            if replica.config.has_planted_bug(Flaw::PageSkips)
                && in_a_row >= 4
                && let Some(Entry { id, stamp, .. }) = replica.raft.entry(replica.raft.applicable())
            {
                (replica.applied, replica.stamp) = (*id, *stamp);
            }
        }
    }

    fn prefetch(&self, from: Index, entries: &SharedEntries) {
        let (tree, last) = (&self.replica.machine.tree, self.replica.raft.applicable());
        if tree.is_cold() && from < last {
            let entries = (from.0..=last.0).map_while(|index| entries.get(Index(index)));
            let batch = entries.take(Tree::PREFETCH_BATCH);
            let written = Vec::from_iter(batch.filter_map(|entry| match &entry.payload {
                Payload::Command(bytes) => wire::written_path(bytes),
                _ => None,
            }));
            tree.prefetch(written.iter().map(|(path, _)| *path), true);
            let children = written.iter().filter(|(_, changes_parent)| *changes_parent);
            let mut parents = Vec::from_iter(children.map(|(child, _)| path::parent(child)));
            parents.dedup();
            tree.prefetch(parents.into_iter(), true);
        }
    }

    fn decode<'a>(&mut self, bytes: &'a [u8]) -> Result<Decoded<'a>, WireError> {
        match self.replica.read_znode_write(bytes) {
            Some(write) => Ok(Decoded::ZnodeWrite(write)),
            None => wire::decode_log_command(bytes).map(Decoded::Other),
        }
    }

    /// Whether a backlog may wait for the next step, so that heartbeats get through meanwhile.
    /// A new leader needs the state up to its own term first, and a replay has no next step.
    fn may_pause_before(&self, index: Index) -> bool {
        let replica = &self.replica;
        index > self.announced && replica.applied.term == replica.raft.term()
    }

    /// Warns the other members before this one stalls on a command, so that they start no election.
    /// If it returns true, the command must wait until the warning has been sent.
    fn announce(&mut self, index: Index, cost: u64) -> bool {
        let replica = &mut self.replica;
        if index <= self.announced {
            return false;
        }
        self.announced = index;
        replica
            .raft
            .expect_slow_apply(replica.now, TIME_PER_COST.times(cost));
        // A heartbeat carries the commit, so that all members stall together and not in turn.
        replica.raft.begin_round(replica.now);
        for peer in replica.raft.peers() {
            replica.send(peer.id, PeerMessage::LongRequest);
        }
        true
    }

    pub(super) fn apply(&mut self, index: Index, command: &LogCommand) {
        let replica = &mut self.replica;
        if let LogCommand::RaiseLevel { level } = *command {
            return replica.machine.raise_level(level);
        }
        if replica.config.has_planted_bug(Flaw::ReplicaDiverges) && is_sabotaged(index, replica) {
            return;
        }
        if let LogCommand::Write {
            session,
            number,
            request,
            ..
        } = command
        {
            if replica.config.has_planted_bug(Flaw::WritesRunAgain) {
                replica.machine.sessions.expect_number(*session, *number);
            }
            if replica.config.has_planted_bug(Flaw::RepeatsRunAgain)
                && matches!(request, WriteRequest::Once(_))
            {
                replica.machine.sessions.forget_answers(*session);
            }
        }
        if let LogCommand::EndSession {
            origin, session, ..
        } = *command
            && !replica.machine.sessions.is_ticket_taken(origin)
        {
            let found = replica.machine.session(session).map(drop);
            self.clients.expired(session, replica);
            self.admin_applied(origin, found.ok_or(Error::SessionExpired));
        }
        let (replica, changes) = (&mut self.replica, &mut self.changes);
        let is_repeat = is_repeat(command, &replica.machine);
        let applied = replica
            .machine
            .execute(index, replica.stamp, command, changes);
        replica.follow_marks(command);
        if !is_repeat {
            let at = replica.moment(index);
            replica
                .recent_changes
                .record(at, command, &applied, changes);
        }
        if let LogCommand::Reconfigure { request, .. } = command {
            self.members.note_request(&request.change, replica);
        }
        self.publish(index, applied);
    }

    /// Applies the most frequent kind of command. It was the last that the replica read.
    fn apply_znode_write(&mut self, index: Index, write: &ZnodeWrite<'_>) {
        let replica = &mut self.replica;
        if replica.config.has_planted_bug(Flaw::ReplicaDiverges) && is_sabotaged(index, replica) {
            return;
        }
        let (session, number) = (write.session, write.number);
        if replica.config.has_planted_bug(Flaw::WritesRunAgain) {
            replica.machine.sessions.expect_number(session, number);
        }
        if replica.config.has_planted_bug(Flaw::RepeatsRunAgain) && write.once.is_some() {
            replica.machine.sessions.forget_answers(session);
        }
        let Some(author) = replica.known_identities.last() else {
            return;
        };
        let (at, changes) = (replica.moment(index), &mut self.changes);
        let (moment, spare) = ((at.zxid, at.ms), mem::take(&mut self.spare_path));
        let machine = &mut replica.machine;
        let applied = machine.apply_znode_write(moment, write, &author.ids, changes, spare);
        replica
            .recent_changes
            .record_write(at, (session, &author.named), changes);
        self.publish(index, applied);
    }

    /// Tells clients and operators what an entry did: first the events of its changes, then the
    /// reply.
    fn publish(&mut self, index: Index, applied: Applied) {
        let replica = &mut self.replica;
        debug_assert!(
            self.is_sabotaged
                || !is_digest_due(index, &replica.machine)
                || replica.machine.is_digest_right(),
            "the digest of the state is not that of the state"
        );
        self.clients.notify(index, &self.changes, replica);
        for change in self.changes.drain(..) {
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
                moved_from,
                replaced,
            } => {
                if let Some(old) = replaced {
                    session_ended(old, false, replica);
                    self.clients.expired(old, replica);
                }
                replica.silences.forget(session);
                if replica.leads.is_some() {
                    replica.deadlines.arm(replica.now, session, timeout_ms);
                }
                if moved_from.is_none() {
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
                // A follower's keepalive reports may be lost, but the write itself proves that the
                // session is alive.
                replica.touch(session);
                if matches!(result, Ok(Response::Closed)) {
                    session_ended(session, false, replica);
                }
                self.clients
                    .wrote((session, epoch), number, result, replica);
            }
            Applied::WroteSessionless { origin, result } => {
                self.clients.wrote_sessionless(&origin, result, replica);
            }
            Applied::Pending(asker) => self.change_pending(asker),
            Applied::Reconfigured { asker, result } => self.change_ended(asker, result),
            Applied::Expired { sessions } => {
                for session in sessions {
                    session_ended(session, true, replica);
                    self.clients.expired(session, replica);
                }
            }
            Applied::Mirrored { origin, result } => self.mirrored(origin, result),
        }
    }

    /// A membership change is in the log and pending. Its request need not be sent again.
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

    /// A membership change has finished. The client or operator that requested it gets the result.
    fn change_ended(&mut self, asker: Asker, result: Result<Response, Error>) {
        let replica = &mut self.replica;
        match asker {
            // The target may have changed, so `PendingAdmin::step` compares it with the request.
            Asker::Operator(_) if result.is_ok() => {}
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

    /// Changes of a mirrored ZooKeeper have been applied. The last ones bring its sessions, whose
    /// timeouts start now.
    fn mirrored(&mut self, origin: Origin, result: Result<(), Error>) {
        let replica = &mut self.replica;
        if result.is_ok() && replica.leads.is_some() && !replica.machine.is_mirror() {
            let sessions = replica.machine.sessions();
            replica.deadlines.reset_all(replica.now, sessions);
        }
        self.admin_applied(origin, result);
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
            replica.out.push(NodeOutput::Done { tag, result });
        }
    }
}

/// Whether a command repeats a numbered write. It then gets the first result, but changes nothing.
fn is_repeat(command: &LogCommand, machine: &Machine) -> bool {
    matches!(command, LogCommand::Write { session, request: WriteRequest::Once(once), .. }
        if machine.sessions.earlier_result(*session, once.number).is_some())
}

/// Which entries the planted bug `ReplicaDiverges` skips.
const fn is_sabotaged(index: Index, replica: &Replica) -> bool {
    replica.config.id.0 == 2 && index.0.is_multiple_of(50)
}

/// A session has expired, or was closed or replaced by its client.
fn session_ended(session: SessionId, expired: bool, replica: &mut Replica) {
    replica.deadlines.remove(session);
    replica.silences.forget(session);
    let note = Note::SessionClosed { session, expired };
    if expired {
        // A server counts these even if `NodeConfig::notes` is off.
        replica.out.push(NodeOutput::Note(note));
    } else {
        replica.note(note);
    }
}

/// Whether a debug build recomputes the digest at this index. That takes time in proportion to the
/// size of the state, so a larger state is checked less often.
fn is_digest_due(index: Index, machine: &Machine) -> bool {
    let size = machine.tree().count().max(256);
    index.0.is_multiple_of(size.next_power_of_two())
}
