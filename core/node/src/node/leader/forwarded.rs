//! The commands that followers forward to this node while it leads.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use litemap::LiteMap;

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::WRITE_LIMIT;
use crate::node::replica::Replica;
use crate::raft::message::Payload;
use crate::service::command::LogCommand;
use crate::wire::message::PeerMessage;
use crate::wire::{self, Deadline};

/// How exactly a leader remembers when it sent its heartbeats.
const ROUND_INTERVAL: Span = Span::from_ms(250);

/// How much of each follower's stream this leader has accepted.
#[derive(Clone, Default)]
pub(in crate::node) struct ForwardedStreams {
    streams: LiteMap<NodeId, Stream>,
    /// Heartbeat rounds in ascending order, each with a time before which it was not sent.
    rounds: VecDeque<(u64, Time)>,
}

#[derive(Clone)]
struct Stream {
    number: u64,
    /// The number of commands accepted from this stream.
    taken: u64,
    /// When this follower last sent commands.
    heard: Time,
}

impl ForwardedStreams {
    /// Proposes the commands of a follower's clients, if they continue its stream.
    pub(in crate::node) fn take(
        &mut self,
        from: NodeId,
        number: u64,
        at: u64,
        commands: Vec<Bytes>,
        replica: &mut Replica,
    ) {
        // The duties of a new leader come before all commands.
        if replica.leads != Some(replica.raft.term()) || !replica.raft.is_leader() {
            return;
        }
        let limit = replica.config.forward_streams as usize;
        let stream = stream(&mut self.streams, (from, number), replica.now, limit);
        if stream.number != number && at == 0 {
            (stream.number, stream.taken) = (number, 0);
        }
        // After a gap the rest of the stream is useless. Only the follower's periodic question is
        // answered, so that a busy leader does not get the rest again and again.
        if (stream.number, stream.taken) != (number, at) {
            if commands.is_empty() {
                let taken = if stream.number == number {
                    stream.taken
                } else {
                    0
                };
                let stream = number;
                replica.send(from, PeerMessage::Gap { stream, taken });
            }
            return;
        }
        for (command, deadline) in commands.into_iter().map(wire::split_deadline) {
            if deadline.is_some_and(|deadline| has_passed(deadline, &self.rounds, replica)) {
                stream.taken += 1;
                continue;
            }
            // An unreadable command in the log would halt every member.
            let attachment = match replica.read_znode_write(&command) {
                Some(write) => Some((write.session, write.epoch)),
                None => match wire::decode_log_command(&command) {
                    // Only the leader proposes these.
                    Ok(
                        LogCommand::RaiseLevel { .. }
                        | LogCommand::MarkSilent { .. }
                        | LogCommand::MarkHeard { .. },
                    )
                    | Err(_) => return,
                    Ok(command) => command
                        .write_id()
                        .map(|(session, epoch, _)| (session, epoch)),
                },
            };
            let payload = Payload::Command(command);
            let Ok(entry) = replica.raft.propose(replica.now, payload) else {
                return;
            };
            replica.raft.await_commit(from, entry.index);
            stream.taken += 1;
            // The session counts as alive at once, and not only when the write is applied: the
            // session's expiry may be in progress, and would come after the write in the log.
            if let Some((session, epoch)) = attachment
                && let Some(known) = replica.machine.session(session)
                && known.epoch == epoch
            {
                replica.touch(session);
            }
        }
    }

    /// Call this in each step, before heartbeats are sent.
    pub(in crate::node) fn note_round(&mut self, replica: &Replica) {
        let next = match self.rounds.back() {
            _ if replica.leads.is_none() => return,
            None => 0,
            Some((_, time)) if replica.now >= *time + ROUND_INTERVAL => replica.raft.round() + 1,
            Some(_) => return,
        };
        self.rounds.push_back((next, replica.now));
        let is_old = |(_, time): &mut (u64, Time)| replica.now.since(*time) > WRITE_LIMIT;
        while self.rounds.pop_front_if(is_old).is_some() {}
    }

    /// Forgets all streams, which belong to a term that is over.
    pub(in crate::node) fn clear(&mut self) {
        self.streams.clear();
        self.rounds.clear();
    }

    /// How many followers' streams are known.
    #[cfg(test)]
    pub(in crate::node) fn len(&self) -> usize {
        self.streams.len()
    }
}

/// Whether the sender of a command may have given up on it.
fn has_passed(deadline: Deadline, rounds: &VecDeque<(u64, Time)>, replica: &Replica) -> bool {
    let earlier = rounds.iter().rfind(|(round, _)| *round <= deadline.round);
    deadline.term != replica.raft.term()
        || earlier.is_none_or(|(_, time)| replica.now.since(*time) >= deadline.after)
}

/// The stream of a follower. Beyond the limit the follower that was silent for longest is
/// forgotten: if it continues, there is a gap, and it starts again.
fn stream(
    streams: &mut LiteMap<NodeId, Stream>,
    (from, number): (NodeId, u64),
    now: Time,
    limit: usize,
) -> &mut Stream {
    let silent = |(id, stream): (&NodeId, &Stream)| (stream.heard, *id);
    if limit <= streams.len()
        && !streams.contains_key(&from)
        && let Some((_, oldest)) = streams.iter().map(silent).min()
    {
        streams.remove(&oldest);
    }
    let stream = streams.entry(from).or_insert(Stream {
        number,
        taken: 0,
        heard: now,
    });
    stream.heard = now;
    stream
}
