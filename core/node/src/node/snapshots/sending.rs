//! The snapshot parts in flight to one peer.
//!
//! The peer requests each part once it has the previous one. The sender treats these requests as
//! acknowledgements, and keeps a window of parts ahead of them.
// See docs/design-rules.md#catching-up.

use alloc::collections::VecDeque;

use bytes::Bytes;

use super::Frozen;
use crate::base::id::LogId;
use crate::base::time::Time;
use crate::config::{Flaw, transfer_time};
use crate::node::replica::Replica;
use crate::raft::message::{Message, SnapshotMeta};

/// The most parts in flight. With the default size, that is 50 MB/s to a peer 80 ms away.
pub(super) const WINDOW: usize = 16;

/// The timeout of a part grows fourfold with each of this many resends, to 51 s by default.
const BACK_OFF_STEPS: u32 = 5;

#[derive(Clone, Default)]
pub(super) struct Sending {
    last: LogId,
    /// The cursor and the length of each part in flight, oldest first.
    in_flight: VecDeque<(Bytes, u64)>,
    /// The cursor of the next part; `None` once all are sent.
    next: Option<Bytes>,
    /// How many parts may be in flight. It grows with each acknowledged part.
    window: usize,
    /// When the last part was acknowledged, or the first one sent.
    moved_at: Time,
    /// How often parts were sent again since the link was last seen to be fast.
    resends: u32,
    /// Bytes of the parts that the peer has acknowledged.
    pub(super) copied: u64,
    /// The snapshot, once its last part has been sent.
    pub(super) completed: Option<SnapshotMeta>,
}

impl Sending {
    /// The peer asks for the part at `cursor`. A request that acknowledges nothing means that a
    /// part was lost, and that the peer has dropped those after it.
    pub(super) fn pulled(&mut self, last: LogId, cursor: Bytes, replica: &Replica) {
        let now = replica.now;
        let oldest = self.in_flight.front().map_or(0, |(_, bytes)| *bytes);
        // On a slow link, every needless copy delays the parts behind it and causes more copies.
        let timeout = transfer_time(replica.config.retry, oldest << (2 * self.resends));
        let is_on_the_wire = now < self.moved_at + timeout;
        let sent = self.in_flight.iter().map(|(at, _)| at);
        let received = sent.chain(&self.next).position(|at| *at == cursor);
        match received.filter(|_| last == self.last) {
            Some(received @ 1..) => {
                self.copied += self
                    .in_flight
                    .drain(..received)
                    .map(|(_, bytes)| bytes)
                    .sum::<u64>();
                self.window = WINDOW.min(self.window + received);
                if self.window == WINDOW && now < self.moved_at + replica.config.retry {
                    self.resends = self.resends.saturating_sub(1);
                }
                self.moved_at = now;
            }
            Some(0) if is_on_the_wire => {}
            _ => {
                let resumes = last == self.last && !cursor.is_empty();
                *self = Self {
                    copied: if resumes { self.copied } else { 0 },
                    completed: None,
                    last,
                    in_flight: VecDeque::new(),
                    next: Some(cursor),
                    window: 1,
                    moved_at: now,
                    resends: BACK_OFF_STEPS.min(self.resends + u32::from(received == Some(0))),
                }
            }
        }
    }

    /// Forgets the parts in flight, so that the next request starts a new window.
    pub(super) fn interrupt(&mut self) {
        self.in_flight.clear();
        self.next = None;
    }

    /// The next part, if the window has room for it.
    pub(super) fn next_part(&mut self, frozen: &Frozen, replica: &Replica) -> Option<Message> {
        let config = &replica.config;
        let bytes: u64 = self.in_flight.iter().map(|(_, bytes)| bytes).sum();
        let is_full = self.window <= self.in_flight.len()
            || config.inflight_bytes <= bytes
            || replica
                .config
                .has_planted_bug(Flaw::SnapshotPartPerRoundTrip);
        let cursor = self
            .next
            .take_if(|_| self.in_flight.is_empty() || !is_full)?;
        let (bytes, next) = frozen.machine.part(&cursor, config.snapshot_part_bytes);
        self.in_flight
            .push_back((cursor.clone(), bytes.len() as u64));
        self.next.clone_from(&next);
        self.completed = next.is_none().then(|| frozen.meta.clone());
        Some(Message::SnapshotPart {
            term: replica.raft.term(),
            last: self.last,
            cursor,
            next,
            bytes,
        })
    }
}
