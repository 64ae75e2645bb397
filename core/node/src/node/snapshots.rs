//! Snapshots of this node: taken here or pulled from a leader, and in both cases saved part by
//! part, beside the writes of the log. A snapshot is a clone of the state machine, which shares its
//! pages. Its parts are encoded when the disk or a peer asks for them, so that each step does a
//! bounded piece of the work.

mod hold;
mod offers;
mod policy;
mod sending;

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use litemap::LiteMap;

use self::hold::Hold;
pub(super) use self::policy::Trigger;
use self::policy::early::Quiet;
pub(super) use self::policy::is_large;
use self::sending::{Sending, WINDOW};
use super::io::{NodeOutput, Note, SavePart, SnapshotStage};
use super::replica::Replica;
use crate::base::id::{Index, LogId, NodeId, SaveId};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::raft::Effect;
use crate::raft::message::{Message as RaftMessage, SnapshotMeta};
use crate::service::machine::{Machine, Retired};
use crate::wire::message::PeerMessage;
use crate::wire::snapshot::Rebuild;

/// Parts that may wait for the disk before this node stops asking for more.
const PARTS_UNSAVED: u64 = 64;
/// Pages of an old snapshot that are freed in one step: a few hundred microseconds of work.
const DROP_PAGES: usize = 512;
/// Time between two steps that only free memory.
const DROP_EVERY: Span = Span::from_ms(1);
/// A pull without progress for this many retries is abandoned in favour of a newer offer.
const STALLED_RETRIES: u32 = 4;
/// Time before the next snapshot, if one did not match its digest or could not be saved.
const FAILURE_PAUSE: Span = Span::from_ms(60_000);
/// The least time for which a rejected snapshot is reported.
const COMPLAIN_FOR: Span = Span::from_ms(2_000);

/// The snapshots in memory, and those on their way to the disk.
#[derive(Clone)]
pub(super) struct Snapshots {
    /// The newest complete snapshot, for peers to pull. A server holds it only while one does.
    newest: Option<Frozen>,
    /// The snapshot before it, for a peer that has pulled a part of it.
    previous: Option<Frozen>,
    /// Older snapshots, of which each step frees a few pages.
    retired: Vec<Retired>,
    taking: Option<Taking>,
    receiving: Option<Receiving>,
    arrived: VecDeque<Part>,
    sending: LiteMap<NodeId, Sending>,
    /// The last part handed to the disk.
    issued: SaveId,
    /// The last part reported by the disk.
    saved: SaveId,
    /// Encoded bytes of the snapshot on disk, and the counted size of its tree.
    bytes: u64,
    tree_bytes: u64,
    /// When a peer last pulled a part, or a copy was frozen for one.
    wanted_at: Time,
    /// The memory budget of the log. Frozen copies may use the same amount again.
    pub(super) budget: u64,
    /// When the log last had room, or the disk last reported a part.
    progressed_at: Time,
    hold: Option<Hold>,
    /// The entry that a repairing snapshot should cover, if one is wanted.
    repair_through: Option<Index>,
    /// The free space on the disk, if the driver reports it.
    free_bytes: u64,
    quiet: Quiet,
    /// After a mismatch or a failed save, no snapshot is taken before this time.
    retry_at: Time,
    pub(super) health: SnapshotHealth,
}

/// What a member has found while saving and verifying snapshots.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct SnapshotHealth {
    /// How many sound snapshots it has saved.
    pub saved: u64,
    /// How many snapshots it has given up because the disk could not store them.
    pub failures: u64,
    /// The entry at which its own state did not match, unless a later snapshot did.
    pub mismatch: Option<Index>,
    /// The sender and the index of the last snapshot that it has rejected.
    pub rejected: Option<(NodeId, Index)>,
    rejected_at: Time,
    /// How often a snapshot has made no progress for too long while the log was full.
    pub stalls: u64,
    /// For how long, in total, a full log has held back writes.
    pub held_back: Span,
    /// How often it has done so for more than a second.
    pub long_holds: u64,
}

/// How much of the leader's snapshot and log a member has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CopyProgress {
    /// Bytes that it has.
    pub copied: u64,
    /// Bytes that the leader has.
    pub total: u64,
    /// The last entry that it has acknowledged.
    pub matched: Index,
}

impl CopyProgress {
    /// A value that changes when the member receives something, but not as the log grows.
    #[must_use]
    pub fn position(self) -> (Index, u64) {
        (self.matched, self.copied)
    }
}

/// A state and the entries that it replaces.
#[derive(Clone)]
struct Frozen {
    meta: SnapshotMeta,
    machine: Machine,
}

impl Frozen {
    fn of(replica: &Replica) -> Self {
        let (meta, machine) = replica.frozen();
        // If this rewrites the snapshot in force, keep the metadata that the log has recorded for
        // it.
        let in_force = replica
            .raft
            .snapshot()
            .filter(|snapshot| snapshot.last == meta.last);
        Self {
            meta: in_force.cloned().unwrap_or(meta),
            machine,
        }
    }
}

/// The part of the snapshot up to `last` that begins at `cursor`.
#[derive(Clone)]
pub(super) struct Part {
    pub(super) last: LogId,
    pub(super) cursor: Bytes,
    /// Where the next part begins; `None` in the last one.
    pub(super) next: Option<Bytes>,
    pub(super) bytes: Bytes,
}

/// A snapshot of this node that is being saved.
#[derive(Clone)]
struct Taking {
    frozen: Frozen,
    /// Reads the parts as a restart would, and recomputes the digest from their data.
    checker: Box<Rebuild>,
    /// Where the next part begins; `None` when all parts were handed to the disk.
    cursor: Option<Bytes>,
    /// Number of the next part.
    number: u32,
    bytes: u64,
    /// The last part handed to the disk.
    id: SaveId,
}

impl Taking {
    /// Whether a part can be saved. The first waits until the log on disk reaches the snapshot,
    /// which a restart requires.
    fn has_next_part(&self, replica: &Replica) -> bool {
        self.cursor.is_some() && self.frozen.meta.last.index <= replica.raft.ready()
    }
}

/// A leader's snapshot that is being pulled and saved.
#[derive(Clone)]
struct Receiving {
    from: NodeId,
    meta: SnapshotMeta,
    state: Incoming,
    /// Number of the next part.
    number: u32,
    bytes: u64,
    /// The last part handed to the disk.
    id: SaveId,
}

#[derive(Clone)]
enum Incoming {
    /// Waiting for the part after `cursor`.
    Pulling {
        rebuild: Box<Rebuild>,
        cursor: Bytes,
        ask_at: Time,
        retries: u32,
    },
    /// All parts have arrived, and are being saved.
    Saving(Box<Rebuild>),
    /// All parts are saved, and Raft is to put the snapshot in force.
    Installing(Box<Rebuild>),
}

impl Snapshots {
    pub(super) fn new(booted: Option<(SnapshotMeta, Machine)>, bytes: u64) -> Self {
        Self {
            tree_bytes: booted
                .as_ref()
                .map_or(0, |(_, machine)| machine.tree.counted_bytes()),
            newest: booted.map(|(meta, machine)| Frozen { meta, machine }),
            previous: None,
            retired: Vec::new(),
            taking: None,
            receiving: None,
            arrived: VecDeque::new(),
            sending: LiteMap::new(),
            issued: SaveId(0),
            saved: SaveId(0),
            bytes,
            wanted_at: Time(0),
            budget: u64::MAX,
            progressed_at: Time(0),
            hold: None,
            repair_through: None,
            free_bytes: u64::MAX,
            quiet: Quiet::default(),
            retry_at: Time(0),
            health: SnapshotHealth::default(),
        }
    }

    /// Does the next piece of work: begins a snapshot if the log has grown enough, saves a part,
    /// asks for a part.
    pub(super) fn step(&mut self, replica: &mut Replica) {
        self.take(None, replica);
        for _ in 0..policy::pace(replica).per_step {
            self.save_next_part(replica);
        }
        self.drop_old(replica);
        self.add_part(replica);
        self.pull(replica);
    }

    pub(super) const fn holds_copy(&self) -> bool {
        self.newest.is_some() || self.taking.is_some() || self.receiving.is_some()
    }

    /// Whether a leader's snapshot is being pulled or installed.
    pub(super) const fn is_receiving(&self) -> bool {
        self.receiving.is_some()
    }

    /// When this node has the next piece of work to do.
    pub(super) fn deadline(&self, replica: &Replica) -> Time {
        if !self.arrived.is_empty() {
            return replica.now;
        }
        if let Some(Receiving {
            state: Incoming::Pulling { ask_at, .. },
            ..
        }) = self.receiving
        {
            return if self.may_pull(replica) {
                ask_at
            } else {
                Time::NEVER
            };
        }
        let is_freeing = !self.retired.is_empty() || replica.raft.is_freeing();
        match &self.taking {
            Some(taking) if taking.has_next_part(replica) && self.has_room(replica) => replica.now,
            _ if is_freeing && replica.config.server_mode => replica.now + DROP_EVERY,
            _ => Time::NEVER,
        }
    }

    /// Freezes the state if the policy wants a snapshot, or if one is `proposed`.
    pub(super) fn take(&mut self, proposed: Option<Trigger>, replica: &mut Replica) {
        let raft = &replica.raft;
        let covered = raft.snapshot().map_or(Index(0), |meta| meta.last.index);
        let Some(trigger) = self.trigger(proposed, covered, replica) else {
            return;
        };
        // The founding members are in no entry. A joining member would save, and later send, a
        // snapshot without members.
        let members = raft.configuration_at(replica.applied.index).members();
        if members.is_empty() {
            return;
        }
        if trigger == Trigger::Repair {
            self.repair_through = None;
        }
        let frozen = if trigger.is_routine() {
            self.freeze_within_budget(covered, replica)
        } else {
            Frozen::of(replica)
        };
        note(frozen.meta.last.index, SnapshotStage::Taken, replica);
        // The log is cut only once the snapshot that replaces it is durable (paper, section 7).
        if replica.config.has_planted_bug(Flaw::LogCutBeforeSnapshot) {
            self.cut_log(frozen.meta.clone(), replica);
        }
        self.taking = Some(Taking {
            frozen,
            checker: Box::new(Rebuild::checker()),
            cursor: Some(Bytes::new()),
            number: 0,
            bytes: 0,
            id: self.issued,
        });
    }

    /// Compacts the log up to a snapshot. Some entries stay, for peers that are a little behind or
    /// are catching up.
    fn cut_log(&self, meta: SnapshotMeta, replica: &mut Replica) {
        let last = meta.last.index;
        let few = Index(last.0.saturating_sub(replica.config.keep_entries) + 1);
        let usual = few.max(replica.raft.tail(last, replica.config.keep_bytes));
        let needed = self.needed_after(replica).unwrap_or(last).next();
        replica.raft.compact(meta, usual.min(needed));
    }

    /// Hands the next part of a snapshot of this node to the disk, if there is room.
    fn save_next_part(&mut self, replica: &mut Replica) {
        if !self.has_room(replica) {
            return;
        }
        let Some(taking) = self
            .taking
            .as_mut()
            .filter(|taking| taking.has_next_part(replica))
        else {
            return;
        };
        let Some(cursor) = taking.cursor.take() else {
            return;
        };
        let limit = replica.config.snapshot_part_bytes;
        let (bytes, next) = taking.frozen.machine.part(&cursor, limit);
        let checker = &mut taking.checker;
        if checker.add(&bytes).is_err() || next.is_none() && checker.check_totals().is_err() {
            // Without its last part the file replaces nothing, so a restart still finds valid data.
            self.health.mismatch = Some(taking.frozen.meta.last.index);
            self.retry_at = replica.now + FAILURE_PAUSE;
            self.repair_through = Some(Index(0));
            return self.stop_taking();
        }
        self.issued = self.issued.next();
        taking.id = self.issued;
        taking.bytes += bytes.len() as u64;
        let part = SavePart {
            meta: taking.frozen.meta.clone(),
            number: taking.number,
            bytes,
            last: next.is_none(),
        };
        taking.number += 1;
        taking.cursor = next;
        replica.out.push(NodeOutput::Save {
            id: taking.id,
            part,
        });
    }

    /// The disk has reported all parts up to `id`.
    pub(super) fn saved(&mut self, id: SaveId, replica: &mut Replica, effects: &mut Vec<Effect>) {
        self.saved = self.saved.max(id.min(self.issued));
        self.progressed_at = replica.now;
        let saved = self.saved;
        if let Some(taken) = self
            .taking
            .take_if(|taking| taking.cursor.is_none() && taking.id <= saved)
        {
            let meta = taken.frozen.meta.clone();
            self.note_saved(&taken.frozen, taken.bytes);
            if replica.config.server_mode {
                // Offering it would make a peer on a slow link start again.
                self.retired.push(taken.frozen.machine.retire());
            } else {
                self.keep(taken.frozen);
            }
            note(meta.last.index, SnapshotStage::InForce, replica);
            self.cut_log(meta, replica);
        }
        if let Some(receiving) = &mut self.receiving
            && let Incoming::Saving(rebuild) = &mut receiving.state
            && receiving.id <= saved
        {
            receiving.state = Incoming::Installing(mem::replace(rebuild, Box::new(Rebuild::new())));
            replica.raft.install(receiving.meta.clone(), effects);
        }
    }

    /// The disk has lost the snapshot that has the part `id`.
    pub(super) fn save_failed(&mut self, id: SaveId, replica: &Replica) {
        self.saved = self.saved.max(id.min(self.issued));
        // The part may belong to a snapshot that was abandoned before the current one started.
        let includes = |last: SaveId, parts: u32| parts > 0 && id.0 > last.0 - u64::from(parts);
        if (self.taking.as_ref()).is_some_and(|taking| includes(taking.id, taking.number)) {
            self.stop_taking();
        } else if (self.receiving.as_ref())
            .is_some_and(|receiving| includes(receiving.id, receiving.number))
        {
            self.stop_receiving();
        } else {
            return;
        }
        self.health.failures += 1;
        self.retry_at = replica.now + FAILURE_PAUSE;
    }

    /// Asks for a snapshot that covers the entry `through`, even if nothing has changed. The
    /// driver's reports pace such attempts.
    pub(super) fn repair(&mut self, through: Index) {
        self.repair_through = self.repair_through.max(Some(through));
        if self.health.mismatch.is_none() {
            self.retry_at = Time(0);
        }
    }

    /// A leader offers a snapshot, because its log does not hold the entries that this node needs.
    pub(super) fn offered(&mut self, from: NodeId, meta: SnapshotMeta, replica: &mut Replica) {
        if let Some(receiving) = &mut self.receiving {
            let stalled = matches!(receiving.state,
                Incoming::Pulling { retries, .. } if retries >= STALLED_RETRIES);
            if receiving.meta.last == meta.last || !stalled {
                receiving.from = from;
                return;
            }
        }
        note(meta.last.index, SnapshotStage::Offered, replica);
        self.stop_taking();
        self.stop_receiving();
        let state = Incoming::Pulling {
            rebuild: Box::new(Rebuild::over(&replica.machine)),
            cursor: Bytes::new(),
            ask_at: replica.now,
            retries: 0,
        };
        self.receiving = Some(Receiving {
            from,
            meta,
            state,
            number: 0,
            bytes: 0,
            id: self.issued,
        });
        self.pull(replica);
    }

    /// Whether a part may be requested: this node's term, which the request carries, must be
    /// durable, and the disk must keep up with the parts. Otherwise the disk's next report triggers
    /// a step.
    fn may_pull(&self, replica: &Replica) -> bool {
        replica.raft.term_is_durable() && self.issued.0 - self.saved.0 < PARTS_UNSAVED
    }

    /// Asks for the next part when that is due. A snapshot that this node's log has overtaken is
    /// given up.
    fn pull(&mut self, replica: &mut Replica) {
        let overtaken = |receiving: &Receiving| receiving.meta.last.index <= replica.applied.index;
        if self.receiving.as_ref().is_some_and(overtaken) {
            self.stop_receiving();
        }
        if !self.may_pull(replica) {
            return;
        }
        let Some(receiving) = &mut self.receiving else {
            return;
        };
        let Incoming::Pulling {
            cursor,
            ask_at,
            retries,
            ..
        } = &mut receiving.state
        else {
            return;
        };
        if replica.now < *ask_at {
            return;
        }
        *ask_at = replica.now + replica.config.retry;
        *retries += 1;
        let pull = RaftMessage::SnapshotPull {
            term: replica.raft.term(),
            last: receiving.meta.last,
            cursor: cursor.clone(),
        };
        replica.send(receiving.from, PeerMessage::Raft(pull));
    }

    /// Queues a received part of the leader's snapshot. Each part gets its own step, because
    /// processing a whole window at once would take too long.
    pub(super) fn part_received(&mut self, part: Part) {
        if self.is_receiving() && self.arrived.len() < 2 * WINDOW {
            self.arrived.push_back(part);
        }
    }

    /// Adds the next received part to the state. The last part completes it.
    fn add_part(&mut self, replica: &mut Replica) {
        let Some(Part {
            last,
            cursor,
            next,
            bytes,
        }) = self.arrived.pop_front()
        else {
            return;
        };
        let Some(receiving) = &mut self.receiving else {
            return;
        };
        let Incoming::Pulling {
            rebuild,
            cursor: expected,
            ask_at,
            retries,
        } = &mut receiving.state
        else {
            return;
        };
        if receiving.meta.last != last {
            return;
        }
        if *expected != cursor {
            // On a busy link, the expected part may be queued after this one, so postpone the
            // retry.
            if replica.now < *ask_at {
                *ask_at = replica.now + replica.config.retry;
            }
            return;
        }
        if rebuild.add(&bytes).is_err() {
            return self.reject(replica.now);
        }
        self.issued = self.issued.next();
        receiving.id = self.issued;
        receiving.bytes += bytes.len() as u64;
        let part = SavePart {
            meta: receiving.meta.clone(),
            number: receiving.number,
            bytes,
            last: next.is_none(),
        };
        receiving.number += 1;
        let save = NodeOutput::Save {
            id: receiving.id,
            part,
        };
        if let Some(next) = next {
            *expected = next;
            *ask_at = replica.now;
            *retries = 0;
            return replica.out.push(save);
        }
        if rebuild.check_totals().is_err() {
            return self.reject(replica.now);
        }
        receiving.state = Incoming::Saving(mem::replace(rebuild, Box::new(Rebuild::new())));
        replica.out.push(save);
    }

    /// Replaces the state by the received snapshot, which is durable and in force. Returns false if
    /// there is none.
    pub(super) fn install(&mut self, meta: &SnapshotMeta, replica: &mut Replica) -> bool {
        let Some(Receiving {
            state: Incoming::Installing(rebuild),
            meta: received,
            bytes,
            ..
        }) = self.receiving.take()
        else {
            return false;
        };
        debug_assert!(received == *meta);
        // Dropping the old state first allows the new one to reuse its memory.
        replica.machine = Machine::empty();
        let (machine, old) = rebuild.into_machine();
        self.retired.push(old);
        replica.machine = machine.clone();
        if replica
            .config
            .has_planted_bug(Flaw::SnapshotForgetsIncarnations)
        {
            replica.machine.sessions.forget_incarnations();
        }
        replica.applied = meta.last;
        replica.stamp = meta.stamp;
        replica.silences.reload();
        replica.history.jump(meta.last.index);
        replica.recent_changes.jump(meta.last.index);
        let frozen = Frozen {
            meta: received,
            machine,
        };
        self.note_saved(&frozen, bytes);
        self.keep(frozen);
        true
    }

    /// The rejected snapshot that this member should report. The report continues after a
    /// successful second attempt, for long enough to reach the sender.
    pub(super) fn rejection(&self, replica: &Replica) -> Option<(NodeId, Index)> {
        let is_recent = replica.now < self.health.rejected_at + COMPLAIN_FOR;
        let rejected = self.health.rejected;
        rejected.filter(|(_, index)| is_recent || *index > replica.applied.index)
    }

    /// Gives up a snapshot that is unreadable or contradicts its digest, until the next offer.
    fn reject(&mut self, now: Time) {
        self.health.rejected_at = now;
        self.health.rejected = self
            .receiving
            .as_ref()
            .map(|receiving| (receiving.from, receiving.meta.last.index));
        self.stop_receiving();
    }

    fn note_saved(&mut self, frozen: &Frozen, bytes: u64) {
        (self.bytes, self.tree_bytes) = (bytes, frozen.machine.tree.counted_bytes());
        self.health.saved += 1;
        self.health.mismatch = None;
        self.retry_at = Time(0);
    }

    fn keep(&mut self, frozen: Frozen) {
        let previous = mem::replace(&mut self.previous, self.newest.replace(frozen));
        self.retired
            .extend(previous.map(|old| old.machine.retire()));
    }

    /// Gives up the snapshot that is being taken.
    fn stop_taking(&mut self) {
        let taking = self.taking.take();
        self.retired
            .extend(taking.map(|taking| taking.frozen.machine.retire()));
    }

    /// Gives up the snapshot that is being received.
    fn stop_receiving(&mut self) {
        let retire = |receiving: Receiving| match receiving.state {
            Incoming::Pulling { rebuild, .. } => rebuild.retire(),
            Incoming::Saving(rebuild) | Incoming::Installing(rebuild) => rebuild.retire(),
        };
        self.retired.extend(self.receiving.take().map(retire));
    }

    /// Frees some pages of a retired snapshot.
    fn drop_old(&mut self, replica: &Replica) {
        self.retire_unwanted(replica);
        // Under overload steps are rare, and snapshots would retire faster than they are freed.
        let pages = DROP_PAGES * self.retired.len();
        if let Some(old) = self.retired.last_mut()
            && !old.drop_pages(pages)
        {
            self.retired.pop();
        }
    }

    /// Frees at once what `drop_old` would free over many steps.
    pub(super) fn drop_unused(&mut self, replica: &Replica) {
        self.drop_old(replica);
        self.retired.clear();
    }

    fn has_room(&self, replica: &Replica) -> bool {
        self.issued.0 - self.saved.0 < policy::pace(replica).in_flight
    }

    /// Hashes the state that decides what this node does with snapshots.
    pub(super) fn digest(&self, into: &mut impl FnMut(u64)) {
        let newest = self.newest.as_ref();
        let taking = self.taking.as_ref();
        let receiving = self.receiving.as_ref();
        into(self.issued.0);
        into(self.saved.0);
        into(newest.map_or(0, |frozen| frozen.meta.last.index.0));
        into(taking.map_or(0, |taking| taking.number.into()));
        into(receiving.map_or(0, |receiving| receiving.number.into()));
    }
}

/// Emits a note about a snapshot.
pub(super) fn note(last: Index, stage: SnapshotStage, replica: &mut Replica) {
    replica.note(Note::Snapshot { last, stage });
}

#[cfg(test)]
mod tests;
