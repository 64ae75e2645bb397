//! A flight recording, viewed as a cluster at any point in time. It shows only what the members
//! have recorded. A member without a recording is known only from the messages that the others
//! received from it.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use litemap::LiteMap;

use super::replayed::{Data, Digests, take_digests};
use super::timeline::{Happening, Member, Moment, Timeline, Way};
use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::Time;
use crate::cluster_view::{ClusterView, Items, MemberView};
use crate::flight::wire::{Pieces, Records};
use crate::flight::{Header, Kind, MemberStatus, Piece, Progress, Record, Recorder, What, empty};
use crate::raft::message::Entry;
use crate::raft::note::Role;
use crate::sim::{End, EventDetail, FlightId, LossReason, Packet, PacketBody, SimEvent};
use crate::wire::WireError;

/// Entries at the end of each log that the recording can show without data.
const ENTRIES: u64 = 200;
/// The interval between checkpoints, and so the most moments that seeking backwards replays.
const GAP: usize = 4_096;
/// The most entries in a displayed message.
const SHOWN: usize = 20_000;

/// A recording with its current playback position.
#[derive(Clone)]
pub struct Recording {
    /// The members whose recordings the file has.
    pub recorders: Vec<Recorder>,
    /// The snapshot and the log, if the file has them.
    pub data: Option<Arc<Data>>,
    /// The digests of their states that the members have exchanged.
    pub digests: Digests,
    ids: BTreeSet<NodeId>,
    moments: Arc<Vec<Moment>>,
    ways: Arc<Vec<Way>>,
    /// A checkpoint at every [`GAP`]th moment reached so far. Seeking backwards resumes from one.
    marks: Vec<Standpoint>,
    at: Standpoint,
}

/// The state of the whole cluster at one moment.
#[derive(Clone, Default)]
struct Standpoint {
    /// How many moments have passed.
    passed: usize,
    now: Time,
    members: LiteMap<NodeId, State>,
    /// The members that are known to be down.
    down: Vec<NodeId>,
    under_way: LiteMap<FlightId, Packet>,
}

/// A member at one moment.
#[derive(Clone, Default)]
struct State {
    /// Whether its own records have started. Until then, its state is inferred from its messages.
    speaks: bool,
    /// Whether its records have a gap here.
    is_silent: bool,
    status: Option<MemberStatus>,
    progress: Progress,
    /// When it last heard its leader.
    heard: Option<Time>,
    /// The last entries of its log, whose commands are not known.
    entries: LiteMap<Index, Entry>,
}

impl Recording {
    /// Reads a file, and positions the playback at its start. Keeps the newest `most` records of
    /// ordinary messages, and all records of elections and faults.
    ///
    /// # Errors
    /// If the bytes are no recording, or a damaged one.
    pub fn read(file: &[u8], most: usize) -> Result<Self, WireError> {
        let (mut parts, mut data) = (Vec::new(), Data::default());
        let mut is_whole = false;
        for piece in Pieces::new(file)? {
            let piece = piece?;
            is_whole = matches!(piece, Piece::End);
            match piece {
                Piece::Recorder(recorder) => parts.push((recorder, Vec::new(), Vec::new())),
                Piece::Rare(block) => parts.last_mut().ok_or(WireError::Malformed)?.1.push(block),
                Piece::Common(block) => parts.last_mut().ok_or(WireError::Malformed)?.2.push(block),
                Piece::Snapshot(meta) => data.snapshot = Some((meta, Vec::new())),
                Piece::Part(part) => {
                    let (_, parts) = data.snapshot.as_mut().ok_or(WireError::Malformed)?;
                    parts.push(part);
                }
                Piece::Entries(entries) => data.entries.extend(entries),
                Piece::End => {}
            }
        }
        if !is_whole {
            return Err(WireError::Malformed);
        }
        let each = most / parts.len().max(1);
        let members = parts.into_iter().map(|(recorder, rare, common)| {
            let (records, whole_since) = records(&rare, &common, each)?;
            Ok(Member {
                recorder,
                records,
                whole_since,
            })
        });
        let members = members.collect::<Result<Vec<Member>, WireError>>()?;
        Ok(Self::of(members, data))
    }

    fn of(members: Vec<Member>, data: Data) -> Self {
        let recorders = members.iter().map(|member| member.recorder.clone());
        let recorders: Vec<Recorder> = recorders.collect();
        let ids = recorders.iter().flat_map(|recorder| {
            let others = recorder.members.iter().copied();
            others.chain([recorder.id])
        });
        let ids: BTreeSet<NodeId> = ids.collect();
        let mut digests = Digests::new();
        for member in &members {
            take_digests(member.records.iter(), &mut digests);
        }
        let Timeline { moments, ways } = Timeline::of(&ids, &members);
        let mut recording = Self {
            recorders,
            data: (data != Data::default()).then(|| Arc::new(data)),
            digests,
            ids,
            moments: Arc::new(moments),
            ways: Arc::new(ways),
            marks: Vec::new(),
            at: Standpoint::default(),
        };
        recording.rewind();
        recording
    }

    /// How many moments have passed: the number of the last event.
    #[must_use]
    pub const fn events(&self) -> u64 {
        self.at.passed as u64
    }

    /// The time of the last moment.
    #[must_use]
    pub fn end(&self) -> Time {
        self.moments
            .last()
            .map_or(self.at.now, |moment| moment.time)
    }

    /// The time of the next moment; `None` at the end.
    #[must_use]
    pub fn next_event(&self) -> Option<Time> {
        self.moments.get(self.at.passed).map(|moment| moment.time)
    }

    /// Finds a message by its ID, anywhere in the recording.
    #[must_use]
    pub fn find_packet(&self, id: FlightId) -> Option<Packet> {
        let way = usize::try_from(id.0).ok()?.checked_sub(1)?;
        (way < self.ways.len()).then(|| self.flight_of(way))
    }

    /// Goes back to the beginning.
    pub fn rewind(&mut self) {
        let start = self.moments.first().map(|moment| moment.time);
        self.at = Standpoint {
            now: start.unwrap_or_default(),
            ..Standpoint::default()
        };
    }

    /// Restores the last checkpoint that satisfies `is_before`, which must hold for a prefix of the
    /// checkpoints. Rewinds if there is none.
    fn go_to_mark(&mut self, is_before: impl Fn(&Standpoint) -> bool) {
        match self.marks.partition_point(is_before).checked_sub(1) {
            Some(place) => self.at = self.marks[place].clone(),
            None => self.rewind(),
        }
    }

    /// Advances to the next moment, and appends its event if it has one. Returns false at the end.
    pub fn advance(&mut self, events: &mut Vec<SimEvent>) -> bool {
        let moments = Arc::clone(&self.moments);
        let Some(moment) = moments.get(self.at.passed) else {
            return false;
        };
        self.at.passed += 1;
        self.at.now = self.at.now.max(moment.time);
        let what = self.happen(moment);
        if self.at.passed == (self.marks.len() + 1) * GAP {
            self.marks.push(self.at.clone());
        }
        events.extend(what.map(|what| SimEvent {
            number: self.at.passed as u64,
            time: moment.time,
            what,
        }));
        true
    }

    /// Seeks forwards or backwards to a time.
    pub fn go_to(&mut self, time: Time) {
        if time < self.at.now {
            self.go_to_mark(|mark| mark.now <= time);
        }
        let mut events = Vec::new();
        while self.next_event().is_some_and(|next| next <= time) {
            self.advance(&mut events);
            events.clear();
        }
        self.at.now = self.at.now.max(time.min(self.end()));
    }

    /// Seeks forwards or backwards to just after an event.
    pub fn go_to_event(&mut self, number: u64) {
        if number < self.events() {
            self.go_to_mark(|mark| mark.passed as u64 <= number);
        }
        let mut events = Vec::new();
        while self.events() < number && self.advance(&mut events) {
            events.clear();
        }
    }

    fn happen(&mut self, moment: &Moment) -> Option<EventDetail> {
        let node = moment.node;
        match &moment.what {
            Happening::Booted => {
                let state = State {
                    speaks: true,
                    ..State::default()
                };
                self.at.members.insert(node, state);
                self.at.down.retain(|id| *id != node);
                return Some(EventDetail::Booted { node });
            }
            Happening::Died => {
                self.at.members.remove(&node);
                self.at.down.push(node);
                return Some(EventDetail::Died { node, lost: 0 });
            }
            Happening::Gap(begins) => self.at.members.entry(node).or_default().is_silent = *begins,
            Happening::Unheard => drop(self.at.members.remove(&node)),
            Happening::MemberStatus(status) => {
                let state = self.at.members.entry(node).or_default();
                state.speaks = true;
                state.status = Some(*status);
            }
            Happening::Progress(progress) => {
                self.at.members.entry(node).or_default().proceed(*progress);
            }
            Happening::Note(note) => {
                let note = note.clone();
                return Some(EventDetail::Note { node, note });
            }
            Happening::Sent(way) => {
                let flight = self.flight_of(*way);
                self.at.under_way.insert(flight.id, flight);
            }
            Happening::Arrived(way) => return Some(self.arrive(*way)),
            Happening::PeerLost(peer) => {
                return Some(EventDetail::Delivered {
                    flight: FlightId((self.ways.len() + self.at.passed) as u64),
                    from: End::Node(*peer),
                    to: End::Node(node),
                    sent: moment.time,
                    body: PacketBody::PeerLost,
                });
            }
            Happening::Lost(way) => {
                let flight = self.flight_of(*way);
                self.at.under_way.remove(&flight.id);
                return Some(EventDetail::Lost {
                    flight: flight.id,
                    from: flight.from,
                    to: flight.to,
                    sent: flight.sent,
                    body: flight.body,
                    at_per_mille: 500,
                    why: LossReason::Down,
                });
            }
        }
        None
    }

    fn arrive(&mut self, way: usize) -> EventDetail {
        let Way {
            from, to, header, ..
        } = self.ways[way];
        let flight = self.flight_of(way);
        self.at.under_way.remove(&flight.id);
        let sender = self.at.members.entry(from).or_default();
        if !sender.speaks {
            sender.hear(from, &header);
        }
        if is_from_leader(header.kind) {
            let receiver = self.at.members.entry(to).or_default();
            receiver.heard = Some(flight.arrives);
        }
        EventDetail::Delivered {
            flight: flight.id,
            from: flight.from,
            to: flight.to,
            sent: flight.sent,
            body: flight.body,
        }
    }

    fn flight_of(&self, way: usize) -> Packet {
        let one = self.ways[way];
        Packet::new(
            FlightId(way as u64 + 1),
            End::Node(one.from),
            End::Node(one.to),
            one.sent,
            one.ended,
            PacketBody::Peer(Arc::new(one.header.to_message(SHOWN))),
        )
    }
}

impl State {
    /// Copies the indexes from `progress`, and adds the new entries.
    fn proceed(&mut self, progress: Progress) {
        let (old, new) = (self.progress.last, progress.last);
        self.entries.retain(|index, _| {
            *index <= new.index && new.index.0.saturating_sub(ENTRIES) < index.0
        });
        if new != old {
            // Between two entries of one term, all are of that term.
            let first = if old.term == new.term && old.index < new.index {
                old.index.0.max(new.index.0.saturating_sub(ENTRIES)) + 1
            } else {
                new.index.0
            };
            for index in first..=new.index.0 {
                let before = LogId {
                    term: new.term,
                    index: Index(index).prev(),
                };
                self.entries
                    .insert(Index(index), empty(new.term, before, 1));
            }
        }
        self.progress = progress;
    }

    /// Infers the state of a member without a recording from one of its messages.
    fn hear(&mut self, from: NodeId, header: &Header) {
        let role = match header.kind {
            Kind::PreVote => Role::PreCandidate,
            Kind::Vote => Role::Candidate,
            kind if is_from_leader(kind) => Role::Leader,
            Kind::PreVoteReply | Kind::Forward | Kind::Touch | Kind::Digest => return,
            _ => Role::Follower,
        };
        let old = self.status;
        let term = match header.kind {
            // A pre-vote carries the term of the next election, not the sender's current term.
            Kind::PreVote => Term(header.term.0.saturating_sub(1)),
            _ => header.term,
        };
        self.status = Some(MemberStatus {
            role,
            term,
            voted_for: (role == Role::Candidate).then_some(from),
            leader: match role {
                Role::Leader => Some(from),
                _ => old
                    .filter(|old| old.term == term)
                    .and_then(|old| old.leader),
            },
            halted: false,
            first: Index(1),
            snapshot: None,
        });
        let mut progress = self.progress;
        if header.kind == Kind::Append {
            progress.commit = header.index;
            progress.applied = header.index;
            progress.last = match header.count {
                0 => header.entry,
                count => LogId {
                    term,
                    index: Index(header.entry.index.0.saturating_add(count)),
                },
            };
        }
        // A leader's messages do not show its durable index, so assume its last index.
        progress.durable = match header.kind {
            Kind::Appended => header.index,
            Kind::Append => progress.last.index,
            _ => progress.durable,
        };
        self.proceed(progress);
    }
}

/// Whether only a leader sends such messages.
const fn is_from_leader(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::Append
            | Kind::Heartbeat
            | Kind::SnapshotOffer
            | Kind::SnapshotPart
            | Kind::TimeoutNow
            | Kind::ReadIndexReply
    )
}

/// Decodes one member's records in order, with the time from which they include all messages.
fn records(
    rare: &[Bytes],
    common: &[Bytes],
    most: usize,
) -> Result<(Vec<Record>, Time), WireError> {
    let mut records = Vec::new();
    let mut whole_since = Time::NEVER;
    for block in common.iter().rev() {
        let from = records.len();
        for record in Records::new(block) {
            records.push(record?);
        }
        let first = records.get(from).map(|record| record.time);
        whole_since = first.map_or(whole_since, |first| first.min(whole_since));
        if most <= records.len() {
            break;
        }
    }
    for block in rare {
        for record in Records::new(block) {
            records.push(record?);
        }
    }
    // Records of one step have the same time, so order them by kind: received messages first.
    let rank = |what: &What| !matches!(what, What::Received { .. });
    records.sort_by_key(|record| (record.time, rank(&record.what)));
    Ok((records, whole_since))
}

impl ClusterView for Recording {
    fn start(&self) -> Time {
        self.moments
            .first()
            .map_or(self.at.now, |moment| moment.time)
    }

    fn now(&self) -> Time {
        self.at.now
    }

    fn members(&self) -> Vec<NodeId> {
        self.ids.iter().copied().collect()
    }

    fn member(&self, id: NodeId) -> Option<MemberView> {
        let state = self.at.members.get(&id).filter(|state| !state.is_silent)?;
        let (status, progress) = (state.status?, state.progress);
        Some(MemberView {
            id,
            role: status.role,
            halted: status.halted,
            term: status.term,
            voted_for: status.voted_for,
            leader: status.leader,
            commit: progress.commit,
            applied: progress.applied,
            durable: progress.durable,
            first: status.first,
            last: progress.last,
            log_bytes: 0,
            snapshot: status.snapshot,
            // The timeout was random and is not recorded.
            election_timer: (state.heard.unwrap_or(self.at.now), Time(0)),
            heard: state.heard,
        })
    }

    fn is_unknown(&self, id: NodeId) -> bool {
        self.member(id).is_none() && !self.at.down.contains(&id)
    }

    fn entry(&self, id: NodeId, index: Index) -> Option<&Entry> {
        let state = self.at.members.get(&id)?;
        let known = self.data.as_ref().and_then(|data| data.entry(index));
        let own = state.entries.get(&index);
        // Two entries with one index and one term are the same.
        let is_same = |known: &&Entry| {
            index <= state.progress.commit || own.is_some_and(|own| own.id == known.id)
        };
        known.filter(is_same).or(own)
    }

    fn packets(&self) -> Items<'_, &Packet> {
        alloc::boxed::Box::new(self.at.under_way.values())
    }

    fn packet(&self, id: FlightId) -> Option<&Packet> {
        self.at.under_way.get(&id)
    }
}
