//! The flight recorder: the last minutes of a server in memory, for analysing an incident
//! afterwards. It keeps headers of messages, roles, terms, indexes and the node's notes, and no
//! payload.
//!
//! Records go into blocks, the oldest of which is dropped when there is no room. Those of elections
//! and faults have blocks of their own: a server under load fills its blocks with appends within
//! minutes, and the last election must still be there.

use core::cell::RefCell;
use std::collections::VecDeque;
use std::path::PathBuf;

use bytes::Bytes;
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::flight::wire::{LONGEST_RECORD, put_record};
use otterkeeper_node::flight::{Header, MemberStatus, Piece, Progress, Recorder, What};
use otterkeeper_node::node::{NodeInput, Note, View};
use otterkeeper_node::wire::message::PeerMessage;

/// Bytes of a block. Each can be read alone.
const BLOCK: usize = 64 << 10;

/// The fraction of all blocks that is reserved for elections and faults, as a divisor.
const RARE: usize = 4;

/// The recorder of a server, which its driver feeds. Without a [`FlightRecorder::begin`] it records
/// nothing.
#[derive(Default)]
pub(crate) struct FlightRecorder(RefCell<Option<Recording>>);

struct Recording {
    /// When the recording began.
    started: Time,
    /// The time of the step in progress.
    now: Time,
    rare: Blocks,
    common: Blocks,
    /// What was recorded last.
    status: Option<MemberStatus>,
    progress: Progress,
    /// The folder of the snapshots, which a recording with data needs.
    snapshots: PathBuf,
}

/// Records of one sort.
struct Blocks {
    /// The full blocks, oldest first. Saving the recording shares them.
    full: VecDeque<Bytes>,
    /// How many full blocks there may be.
    most: usize,
    open: Vec<u8>,
    /// The time of the last record in the open block.
    last: Time,
}

impl FlightRecorder {
    /// Starts recording into a buffer of this size; 0 records nothing.
    pub(crate) fn begin(&self, bytes: u64, snapshots: PathBuf) {
        let blocks = usize::try_from(bytes).unwrap_or(usize::MAX) / BLOCK;
        let recording = Recording {
            started: Time(0),
            now: Time(0),
            rare: Blocks::new(blocks / RARE),
            common: Blocks::new(blocks - blocks / RARE),
            status: None,
            progress: Progress::default(),
            snapshots,
        };
        self.0.replace((bytes != 0).then_some(recording));
    }

    /// Records the messages that a step gets. They precede the clients' inputs.
    pub(crate) fn receive(&self, now: Time, inputs: &[NodeInput]) {
        let Some(recording) = &mut *self.0.borrow_mut() else {
            return;
        };
        if recording.now == Time(0) {
            recording.started = now;
        }
        recording.now = now;
        for input in inputs {
            match input {
                NodeInput::Peer { from, message } => recording.put(&What::Received {
                    from: *from,
                    header: Header::of_message(message),
                }),
                NodeInput::PeerLost { peer } => recording.put(&What::PeerLost { peer: *peer }),
                NodeInput::Written(_) | NodeInput::Saved(_) | NodeInput::SaveFailed(_) => {}
                _ => break,
            }
        }
    }

    /// Records a message to another member, and whether it was queued or dropped.
    pub(crate) fn send(&self, to: NodeId, message: &PeerMessage, is_queued: bool) {
        if let Some(recording) = &mut *self.0.borrow_mut() {
            let header = Header::of_message(message);
            recording.put(&if is_queued {
                What::Sent { to, header }
            } else {
                What::Dropped { to, header }
            });
        }
    }

    /// Records a note of the node.
    pub(crate) fn note(&self, note: &Note) {
        if let Some(recording) = &mut *self.0.borrow_mut() {
            tracing::debug!(?note);
            recording.put(&What::Note(note.clone()));
        }
    }

    /// Records what a step has changed in its node.
    pub(crate) fn look(&self, node: View<'_>) {
        let Some(recording) = &mut *self.0.borrow_mut() else {
            return;
        };
        let progress = Progress::of(node);
        if recording.progress != progress {
            recording.progress = progress;
            recording.put(&What::Progress(progress));
        }
        let status = MemberStatus::of(node);
        if recording.status != Some(status) {
            recording.status = Some(status);
            recording.put(&What::Status(status));
            // The indexes of that moment are kept for as long as the status record.
            let now = recording.now;
            recording.rare.put(now, &What::Progress(progress));
        }
    }

    /// The recording up to this moment; `None` if there is none. Full blocks are not copied.
    pub(crate) fn pieces(&self, node: View<'_>) -> Option<(Vec<Piece>, PathBuf)> {
        let recording = self.0.borrow();
        let recording = recording.as_ref()?;
        let config = node.settings();
        let members = node.configuration().members().iter();
        let recorder = Recorder {
            id: node.id(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            members: members.map(|member| member.id).collect(),
            started: recording.started,
            saved: node.now(),
            election: (config.election_min, config.election_max()),
            heartbeat: config.heartbeat,
        };
        let rare = recording.rare.all().map(Piece::Rare);
        let common = recording.common.all().map(Piece::Common);
        let pieces = [Piece::Recorder(recorder)].into_iter();
        let pieces = pieces.chain(rare).chain(common).collect();
        Some((pieces, recording.snapshots.clone()))
    }
}

impl Recording {
    fn put(&mut self, what: &What) {
        let now = self.now;
        if !what.is_rare() {
            self.common.put(now, what);
        } else if self.rare.put(now, what) {
            // The first records of a block repeat the member's status at its start.
            if let Some(status) = self.status {
                self.rare.put(now, &What::Status(status));
                self.rare.put(now, &What::Progress(self.progress));
            }
        }
    }
}

impl Blocks {
    fn new(most: usize) -> Self {
        Self {
            full: VecDeque::new(),
            // One block is always open, in addition to the full ones.
            most: most.saturating_sub(1).max(1),
            open: Vec::new(),
            last: Time(0),
        }
    }

    /// Appends a record. Returns whether it begins a block.
    fn put(&mut self, now: Time, what: &What) -> bool {
        if BLOCK < self.open.len() + LONGEST_RECORD {
            if self.full.len() == self.most {
                self.full.pop_front();
            }
            let full = core::mem::take(&mut self.open);
            self.full.push_back(full.into());
        }
        let begins = self.open.is_empty();
        if begins {
            self.open.reserve_exact(BLOCK);
            self.last = Time(0);
        }
        put_record(what, now.since(self.last), &mut self.open);
        self.last = now;
        begins
    }

    fn all(&self) -> impl Iterator<Item = Bytes> {
        let open = Bytes::copy_from_slice(&self.open);
        self.full.iter().cloned().chain([open])
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::id::{Index, Term};
    use otterkeeper_node::flight::Record;
    use otterkeeper_node::flight::wire::Records;
    use otterkeeper_node::raft::message::Message as Raft;

    use super::*;

    fn peer(message: PeerMessage) -> NodeInput {
        NodeInput::Peer {
            from: NodeId(2),
            message,
        }
    }

    fn records(blocks: &Blocks) -> Vec<Record> {
        let blocks: Vec<Bytes> = blocks.all().collect();
        let records = blocks.iter().flat_map(|block| Records::new(block));
        records
            .map(|record| record.expect("it was written"))
            .collect()
    }

    #[test]
    fn an_election_outlives_the_appends_of_hours_within_the_limit() {
        let recorder = FlightRecorder::default();
        recorder.begin(1 << 20, PathBuf::new());
        let vote = PeerMessage::Raft(Raft::VoteReply {
            term: Term(7),
            granted: true,
        });
        recorder.receive(Time(5), &[peer(vote)]);
        for at in 0..500_000 {
            let appended = PeerMessage::Raft(Raft::Appended {
                term: Term(7),
                matched: Index(at),
            });
            recorder.receive(Time(6 + at), &[peer(appended)]);
        }
        let recording = recorder.0.borrow();
        let recording = recording.as_ref().expect("it was begun");
        assert_eq!(records(&recording.rare)[0].time, Time(5));
        let common = records(&recording.common);
        assert_eq!(common[common.len() - 1].time, Time(500_005));
        assert!(common.is_sorted_by(|one, next| one.time < next.time));
        let bytes: usize = recording.common.all().map(|block| block.len()).sum();
        assert!((600 << 10..=768 << 10).contains(&bytes), "{bytes}");
    }

    #[test]
    fn without_room_nothing_is_recorded() {
        let recorder = FlightRecorder::default();
        recorder.begin(0, PathBuf::new());
        recorder.receive(Time(5), &[NodeInput::PeerLost { peer: NodeId(2) }]);
        assert!(recorder.0.borrow().is_none());
    }
}
