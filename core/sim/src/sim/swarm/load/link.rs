//! One direction between two members: the server's two queues, which share a bandwidth.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::flow::{Limits, LinkQueue};
use crate::wire::message::PeerMessage;

pub(super) struct Link {
    /// Bytes in one tick.
    bandwidth: usize,
    /// What the memory budget allows each queue.
    share: usize,
    control: Lane,
    bulk: Lane,
}

struct Lane {
    queue: LinkQueue<PeerMessage>,
    /// The message that is being written, with its length and the bytes that are left of it.
    writing: Option<(PeerMessage, usize, usize)>,
    queued: usize,
}

/// The approximate encoded length of a message.
pub(super) fn length_of(message: &PeerMessage) -> usize {
    match message {
        PeerMessage::Raft(message) => message.encoded_bytes() as usize,
        PeerMessage::Forward { commands, .. } => 8 + commands.iter().map(Bytes::len).sum::<usize>(),
        PeerMessage::Touch { .. } | PeerMessage::Digest { .. } => 16,
        // An envelope is a `Forward`, whose header of 15 bytes counts as 8 above.
        _ => crate::wire::encode_peer_message(message).len() - 7,
    }
}

impl Link {
    pub(super) fn new(bandwidth: usize, limits: &Limits, peers: usize) -> Self {
        Self {
            bandwidth,
            share: limits.queue_share(peers),
            control: Lane::new(limits.control_queue),
            bulk: Lane::new(limits.bulk_queue),
        }
    }

    /// Queues a message. Returns false if its queue is full.
    pub(super) fn push(&mut self, message: PeerMessage) -> bool {
        let lane = if message.is_bulk() {
            &mut self.bulk
        } else {
            &mut self.control
        };
        let length = length_of(&message);
        let fits = lane.queue.push_within(message, length, self.share);
        lane.queued += if fits { length } else { 0 };
        fits
    }

    /// The bytes that wait.
    pub(super) const fn queued(&self) -> usize {
        self.control.queued + self.bulk.queued
    }

    /// The messages that are written completely in this tick, with their lengths.
    pub(super) fn tick(&mut self) -> Vec<(PeerMessage, usize)> {
        let (mut sent, mut left) = (Vec::new(), self.bandwidth);
        self.control.write(&mut left, &mut sent);
        self.bulk.write(&mut left, &mut sent);
        sent
    }
}

impl Lane {
    const fn new(limit: usize) -> Self {
        Self {
            queue: LinkQueue::new(limit),
            writing: None,
            queued: 0,
        }
    }

    fn write(&mut self, bandwidth: &mut usize, sent: &mut Vec<(PeerMessage, usize)>) {
        while let Some((message, length, left)) = self.writing.take().or_else(|| self.next()) {
            if *bandwidth < left {
                self.writing = Some((message, length, left - *bandwidth));
                *bandwidth = 0;
                return;
            }
            *bandwidth -= left;
            sent.push((message, length));
        }
    }

    fn next(&mut self) -> Option<(PeerMessage, usize, usize)> {
        let (message, length) = self.queue.pop()?;
        self.queued -= length;
        Some((message, length, length))
    }
}
