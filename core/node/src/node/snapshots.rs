//! Snapshots of this node: taken here or pulled from a leader, and in both cases saved part by part, beside the
//! writes of the log. A snapshot is a clone of the state machine, which shares its pages. Its parts are encoded when the
//! disk or a peer asks for them, so that each step does a bounded piece of the work.

mod policy;
mod sending;

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use litemap::LiteMap;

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
/// Pages of an old snapshot that leave memory in one step: some hundred microseconds of work.
const DROP_PAGES: usize = 512;
/// Time between two steps that only free memory.
const DROP_EVERY: Span = Span::from_ms(1);
/// A pull that brought nothing for this many retries gives way to a newer offer.
const STALLED_RETRIES: u32 = 4;

/// The snapshots in memory, and those on their way to the disk.
#[derive(Clone)]
pub(super) struct Snapshots {
    /// The newest complete snapshot, for peers to pull. A server holds it only while one does.
    newest: Option<Frozen>,
    /// The snapshot before it, for a peer that has pulled a part of it.
    previous: Option<Frozen>,
    /// Older ones, which leave memory a few pages a step.
    retired: Vec<Retired>,
    taking: Option<Taking>,
    receiving: Option<Receiving>,
    arrived: VecDeque<Part>,
    sending: LiteMap<NodeId, Sending>,
    /// The last part handed to the disk.
    issued: SaveId,
    /// The last part reported by the disk.
    saved: SaveId,
    /// Encoded bytes of the newest snapshot. The log may grow as large before the next one is taken.
    bytes: u64,
}

/// How much of the leader's snapshot and log a member has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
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
    /// Where the next part begins; `None` when all parts were handed to the disk.
    cursor: Option<Bytes>,
    /// Number of the next part.
    number: u32,
    bytes: u64,
    /// The last part handed to the disk.
    id: SaveId,
}

impl Taking {
    /// Whether a part can be saved. The first waits until the log on disk reaches the snapshot, as a start expects.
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
    /// The part after `cursor` is to come.
    Pulling {
        rebuild: Box<Rebuild>,
        cursor: Bytes,
        ask_at: Time,
        retries: u32,
    },
    /// All parts have come and are to be saved.
    Saving(Box<Rebuild>),
    /// All parts are saved, and Raft is to put the snapshot in force.
    Installing(Box<Rebuild>),
}

impl Snapshots {
    pub(super) fn new(booted: Option<(SnapshotMeta, Machine)>, bytes: u64) -> Self {
        Self {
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
        }
    }

    /// Does the next piece of work: begins a snapshot if the log has grown enough, saves a part, asks for a part.
    pub(super) fn step(&mut self, replica: &mut Replica) {
        self.take(false, replica);
        for _ in 0..policy::pace(replica).per_step {
            self.save_next_part(replica);
        }
        self.drop_old(replica);
        self.add_part(replica);
        self.pull(replica);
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
            _ if is_freeing && replica.config.lean => replica.now + DROP_EVERY,
            _ => Time::NEVER,
        }
    }

    /// Freezes the state if the log has grown enough, or in any case if an operator has `asked`.
    pub(super) fn take(&mut self, asked: bool, replica: &mut Replica) {
        let raft = &replica.raft;
        let covered = raft.snapshot().map_or(Index(0), |meta| meta.last.index);
        let due = self.is_due(covered, replica) && !raft.is_cutting();
        let busy = self.taking.is_some() || self.receiving.is_some();
        if busy || !(due || asked) || replica.applied.index <= covered {
            return;
        }
        // The founding members are in no entry. A joining member would save, and later send, a snapshot without members.
        let members = raft.configuration_at(replica.applied.index).members();
        if members.is_empty() {
            return;
        }
        let (meta, machine) = replica.frozen();
        note(meta.last.index, SnapshotStage::Taken, replica);
        let frozen = Frozen { meta, machine };
        // The log is cut only once the snapshot that replaces it is durable (paper, section 7).
        if replica.config.has(Flaw::LogCutBeforeSnapshot) {
            self.cut_log(frozen.meta.clone(), replica);
        }
        self.taking = Some(Taking {
            frozen,
            cursor: Some(Bytes::new()),
            number: 0,
            bytes: 0,
            id: self.issued,
        });
    }

    /// Compacts the log up to a snapshot. Some entries stay, for peers that are a little behind or are catching up.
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
        let Some(taking) = self.taking.as_mut().filter(|it| it.has_next_part(replica)) else {
            return;
        };
        let Some(cursor) = taking.cursor.take() else {
            return;
        };
        let limit = replica.config.snapshot_part_bytes;
        let (bytes, next) = taking.frozen.machine.part(&cursor, limit);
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
        let saved = self.saved;
        if let Some(taken) = self
            .taking
            .take_if(|taking| taking.cursor.is_none() && taking.id <= saved)
        {
            let meta = taken.frozen.meta.clone();
            if replica.config.lean {
                // Offering it would make a peer on a slow link start again.
                self.retired.push(taken.frozen.machine.retire());
                self.bytes = taken.bytes;
            } else {
                self.keep(taken.frozen, taken.bytes);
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

    /// Whether the disk has this node's term, which a request states, and keeps up with the parts. If not, its report
    /// causes the next step.
    fn may_pull(&self, replica: &Replica) -> bool {
        replica.raft.term_is_durable() && self.issued.0 - self.saved.0 < PARTS_UNSAVED
    }

    /// Asks for the next part when that is due. A snapshot that this node's log has overtaken is given up.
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

    /// The snapshot for peers to pull. If the log continues from none in memory, the current state
    /// becomes one.
    fn offer(&mut self, replica: &Replica) -> Option<SnapshotMeta> {
        let is_outdated = |it: &Frozen| it.meta.last.index.next() < replica.raft.first_index();
        if self.newest.as_ref().is_none_or(is_outdated) && replica.config.lean {
            let (meta, machine) = replica.frozen();
            self.keep(Frozen { meta, machine }, self.bytes);
        }
        Some(self.newest.as_ref()?.meta.clone())
    }

    /// Changes Raft's offer of the snapshot on disk into one that this node can serve.
    pub(super) fn amend(&mut self, message: &mut RaftMessage, replica: &Replica) {
        if let RaftMessage::SnapshotOffer { meta, .. } = message
            && replica.config.lean
            && let Some(held) = self.offer(replica)
        {
            *meta = held;
        }
    }

    /// A peer asks for a part of a snapshot that it was offered.
    pub(super) fn pulled(
        &mut self,
        from: NodeId,
        last: LogId,
        cursor: Bytes,
        replica: &mut Replica,
    ) {
        let term = replica.raft.term();
        let kept = [&self.newest, &self.previous]
            .into_iter()
            .flatten()
            .find(|it| it.meta.last == last);
        if let Some(frozen) = kept {
            let sending = self.sending.entry(from).or_default();
            sending.pulled(last, cursor, replica);
            while let Some(part) = sending.next_part(frozen, replica) {
                replica.send(from, PeerMessage::Raft(part));
            }
        } else if let Some(meta) = self.offer(replica) {
            // That snapshot is gone. Without a new offer, the peer would ask for it for ever.
            replica.send(
                from,
                PeerMessage::Raft(RaftMessage::SnapshotOffer { term, meta }),
            );
        }
    }

    /// The parts on their way to a peer may be lost.
    pub(super) fn peer_lost(&mut self, peer: NodeId) {
        if let Some(sending) = self.sending.get_mut(&peer) {
            sending.interrupt();
        }
    }

    /// How much of this leader's data a peer has.
    pub(super) fn progress_of(&self, id: NodeId, replica: &Replica) -> Option<CopyProgress> {
        let raft = &replica.raft;
        let peer = raft.peers().into_iter().find(|peer| peer.id == id)?;
        let covered = raft.snapshot().map_or(Index(0), |meta| meta.last.index);
        let base = raft.first_index().prev();
        let total = self.bytes + raft.log_bytes_after(covered.max(base));
        let copied = if peer.matched < base {
            self.sending.get(&id).map_or(0, |it| it.copied.min(total))
        } else {
            total.saturating_sub(raft.log_bytes_after(peer.matched))
        };
        Some(CopyProgress {
            copied,
            total,
            matched: peer.matched,
        })
    }

    /// A part of the leader's snapshot has come. It waits for a step of its own, because a whole window takes too long.
    pub(super) fn part_received(&mut self, part: Part) {
        if self.is_receiving() && self.arrived.len() < 2 * WINDOW {
            self.arrived.push_back(part);
        }
    }

    /// Adds the next part that has come to the state. The last one completes it.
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
            // The expected part may be after this one on a busy link.
            if replica.now < *ask_at {
                *ask_at = replica.now + replica.config.retry;
            }
            return;
        }
        if rebuild.add(&bytes).is_err() {
            // The part cannot be read. The leader's next offer starts the snapshot again.
            self.stop_receiving();
            return;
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
            return self.stop_receiving();
        }
        receiving.state = Incoming::Saving(mem::replace(rebuild, Box::new(Rebuild::new())));
        replica.out.push(save);
    }

    /// Replaces the state by the received snapshot, which is durable and in force. Returns false if there is none.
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
        // Letting go of the old state first allows the new one to reuse its memory.
        replica.machine = Machine::empty();
        let (machine, old) = rebuild.into_machine();
        self.retired.push(old);
        replica.machine = machine.clone();
        if replica.config.has(Flaw::SnapshotForgetsIncarnations) {
            replica.machine.sessions.forget_incarnations();
        }
        replica.applied = meta.last;
        replica.stamp = meta.stamp;
        replica.history.jump(meta.last.index);
        replica.recent_changes.jump(meta.last.index);
        let frozen = Frozen {
            meta: received,
            machine,
        };
        self.keep(frozen, bytes);
        true
    }

    fn keep(&mut self, frozen: Frozen, bytes: u64) {
        let previous = mem::replace(&mut self.previous, self.newest.replace(frozen));
        self.retired
            .extend(previous.map(|old| old.machine.retire()));
        self.bytes = bytes;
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

    /// Frees some pages of a retired snapshot. A snapshot holds the old state of each znode that has changed since, so a
    /// server keeps the previous one only while a peer may pull it.
    fn drop_old(&mut self, replica: &Replica) {
        if !self.sending.is_empty() && !replica.raft.offers_snapshot() {
            self.sending.clear();
        }
        let is_unused = |_: &mut Frozen| replica.config.lean && !replica.raft.offers_snapshot();
        if let Some(previous) = self.previous.take_if(is_unused) {
            self.retired.push(previous.machine.retire());
        }
        if self.newest.is_some()
            && replica.config.lean
            && !replica.raft.expects_pull(policy::ABSENCE)
        {
            let held = [self.newest.take(), self.previous.take()];
            self.retired
                .extend(held.into_iter().flatten().map(|it| it.machine.retire()));
        }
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
