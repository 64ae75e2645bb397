//! Merges the records of several members into one sequence of moments. Each sent message is matched
//! with its arrival, which also shows the offsets between the members' clocks.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use super::clocks::{Clocks, Crossing};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::flight::{Header, Kind, MemberStatus, Progress, Record, Recorder, What};
use crate::node::Note;

/// An arrival this long after a send belongs to another message with the same header.
const LONGEST_WAY: Span = Span::from_ms(10_000);
/// The remaining error allowed between two aligned clocks.
const APART: Span = Span::from_ms(5);

/// A member without a recording that was silent for so long at the end is down, or cut off from all
/// others.
const SILENCE: Span = Span::from_ms(2_000);

/// The recording of one member.
pub(super) struct Member {
    pub(super) recorder: Recorder,
    /// In the order in which they happened.
    pub(super) records: Vec<Record>,
    /// From this time on, the recording has all messages, not only those of elections.
    pub(super) whole_since: Time,
}

/// One message's trip from one member to another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Way {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) sent: Time,
    /// When the message arrived or was lost.
    pub(super) ended: Time,
    pub(super) header: Header,
}

/// What happened at a moment. A `usize` is an index into the list of `Way`s.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Happening {
    Booted,
    Arrived(usize),
    PeerLost(NodeId),
    Note(Note),
    MemberStatus(MemberStatus),
    Progress(Progress),
    Sent(usize),
    Lost(usize),
    Died,
    /// A member without a recording falls silent, but no unanswered message shows that it is down.
    Unheard,
    /// A member stops recording (true), for example because it is frozen, or resumes (false).
    Gap(bool),
}

impl Happening {
    /// Its sort order among the happenings of one step.
    const fn rank(&self) -> u8 {
        match self {
            Self::Booted | Self::Gap(false) => 0,
            Self::Arrived(_) | Self::PeerLost(_) => 1,
            Self::Note(_) => 2,
            Self::MemberStatus(_) | Self::Progress(_) => 3,
            Self::Sent(_) => 4,
            Self::Lost(_) => 5,
            Self::Died | Self::Unheard | Self::Gap(true) => 6,
        }
    }
}

/// Something that happened at a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Moment {
    pub(super) time: Time,
    pub(super) node: NodeId,
    pub(super) what: Happening,
}

/// All moments of a recording.
#[derive(Default)]
pub(super) struct Timeline {
    pub(super) moments: Vec<Moment>,
    pub(super) ways: Vec<Way>,
}

/// Sent messages that are not matched with an arrival yet: their send times and indexes, by sender,
/// receiver and header.
type Open = BTreeMap<(NodeId, NodeId, Header), VecDeque<(Time, usize)>>;

impl Timeline {
    /// Joins the recordings of these members.
    pub(super) fn of(ids: &BTreeSet<NodeId>, members: &[Member]) -> Self {
        let order: Vec<NodeId> = ids.iter().copied().collect();
        let clocks = Clocks::of(&order, &crossings(members));
        let mut timeline = Self::default();
        let mut open = timeline.sent(ids, members, &clocks);
        timeline.received(ids, members, &clocks, &mut open);
        timeline.lost(members, &clocks, open);
        for member in members {
            timeline.own(member, &clocks);
            timeline.gaps(member, &clocks);
        }
        timeline.silences(ids, members, &clocks);
        let key = |moment: &Moment| (moment.time, moment.node, moment.what.rank());
        timeline.moments.sort_by_key(key);
        timeline
    }

    fn add(&mut self, time: Time, node: NodeId, what: Happening) {
        self.moments.push(Moment { time, node, what });
    }

    /// Adds the sent messages.
    fn sent(&mut self, ids: &BTreeSet<NodeId>, members: &[Member], clocks: &Clocks) -> Open {
        let mut open = Open::new();
        for Member {
            recorder, records, ..
        } in members
        {
            for record in records {
                let (What::Sent { to, header } | What::Dropped { to, header }) = record.what else {
                    continue;
                };
                if !ids.contains(&to) {
                    continue;
                }
                let (from, time) = (recorder.id, clocks.common(recorder.id, record.time));
                let way = self.ways.len();
                self.ways.push(Way {
                    from,
                    to,
                    sent: time,
                    ended: time,
                    header,
                });
                match record.what {
                    What::Dropped { .. } => self.add(time, from, Happening::Lost(way)),
                    _ => {
                        let same = open.entry((from, to, header)).or_default();
                        same.push_back((time, way));
                    }
                }
            }
        }
        open
    }

    /// Adds the received messages, and removes each from `open`.
    fn received(
        &mut self,
        ids: &BTreeSet<NodeId>,
        members: &[Member],
        clocks: &Clocks,
        open: &mut Open,
    ) {
        for Member {
            recorder, records, ..
        } in members
        {
            for record in records {
                let (to, time) = (recorder.id, clocks.common(recorder.id, record.time));
                let (from, header) = match record.what {
                    What::Received { from, header } if ids.contains(&from) => (from, header),
                    What::PeerLost { peer } if ids.contains(&peer) => {
                        self.add(time, to, Happening::PeerLost(peer));
                        continue;
                    }
                    _ => continue,
                };
                let sent = open.get_mut(&(from, to, header)).and_then(|same| {
                    let is_late = |(sent, _): &mut (Time, usize)| *sent + LONGEST_WAY < time;
                    while same.pop_front_if(is_late).is_some() {}
                    same.pop_front_if(|(sent, _)| *sent <= time + APART)
                });
                let way = match sent {
                    Some((sent, way)) => {
                        self.ways[way].ended = time.max(sent + Span(1));
                        self.add(sent, from, Happening::Sent(way));
                        way
                    }
                    // Its sender has no record of it: it was sent at this time at the latest.
                    None => {
                        self.ways.push(Way {
                            from,
                            to,
                            sent: time,
                            ended: time,
                            header,
                        });
                        self.ways.len() - 1
                    }
                };
                self.add(self.ways[way].ended, to, Happening::Arrived(way));
            }
        }
    }

    /// Adds the remaining messages as lost, if their receivers would have recorded an arrival.
    fn lost(&mut self, members: &[Member], clocks: &Clocks, open: Open) {
        // A message may be in flight or wait for its step when the recording ends.
        const END: Span = Span::from_ms(1_000);
        let whole = members.iter().map(|member| {
            let id = member.recorder.id;
            let since = clocks.common(id, member.whole_since);
            (id, (since, clocks.common(id, member.recorder.saved)))
        });
        let whole: BTreeMap<NodeId, (Time, Time)> = whole.collect();
        for ((from, to, _), sent) in open {
            let Some((since, until)) = whole.get(&to) else {
                continue;
            };
            for (sent, way) in sent {
                if *since <= sent && sent + END < *until {
                    self.ways[way].ended = sent + Span(1_000);
                    self.add(sent, from, Happening::Sent(way));
                    self.add(self.ways[way].ended, from, Happening::Lost(way));
                }
            }
        }
    }

    /// Adds a member's records of its own state.
    fn own(&mut self, member: &Member, clocks: &Clocks) {
        let id = member.recorder.id;
        for record in &member.records {
            let what = match &record.what {
                What::Note(note) => Happening::Note(note.clone()),
                What::Status(status) => Happening::MemberStatus(*status),
                What::Progress(progress) => Happening::Progress(*progress),
                _ => continue,
            };
            self.add(clocks.common(id, record.time), id, what);
        }
    }

    /// Finds the gaps in a member's recording. A running member always records something, because
    /// it either hears from a leader or campaigns.
    fn gaps(&mut self, member: &Member, clocks: &Clocks) {
        let Recorder {
            id,
            election,
            members,
            ..
        } = &member.recorder;
        let longest = SILENCE.max(election.1.times(2));
        for pair in member.records.windows(2).filter(|_| members.len() > 1) {
            let (last, next) = (pair[0].time, pair[1].time);
            if last >= member.whole_since && next.since(last) > longest {
                self.add(clocks.common(*id, last), *id, Happening::Gap(true));
                self.add(clocks.common(*id, next), *id, Happening::Gap(false));
            }
        }
    }

    /// Infers when a process exited: its messages stop until a restart or the end of the recording.
    fn silences(&mut self, ids: &BTreeSet<NodeId>, members: &[Member], clocks: &Clocks) {
        let begin = self.moments.iter().map(|moment| moment.time).min();
        let saved = members.iter().map(|member| &member.recorder);
        let saved = saved.map(|recorder| clocks.common(recorder.id, recorder.saved));
        let end = saved.max().unwrap_or_default();
        for id in ids {
            let own = members.iter().find(|member| member.recorder.id == *id);
            let booted = own.map(|own| clocks.common(*id, own.recorder.started));
            let before = |way: &&Way| way.from == *id && booted.is_none_or(|at| way.ended < at);
            let arrived = self.moments.iter().filter_map(|moment| match moment.what {
                Happening::Arrived(way) => Some(&self.ways[way]),
                _ => None,
            });
            let heard = arrived.filter(before).map(|way| way.ended).max();
            // A start before the first record is irrelevant to the incident.
            let booted = booted.filter(|at| begin.is_none_or(|begin| begin <= *at));
            if let Some(booted) = booted {
                self.add(booted, *id, Happening::Booted);
            }
            let is_silent = |heard: &Time| booted.is_some() || *heard + SILENCE < end;
            if let Some(heard) = heard.filter(is_silent) {
                // Followers do not talk to each other, so only an unanswered message is evidence.
                let is_unanswered =
                    |way: &Way| way.to == *id && heard + Span(SILENCE.0 / 2) < way.sent;
                let what = if booted.is_some() || self.ways.iter().any(is_unanswered) {
                    Happening::Died
                } else {
                    Happening::Unheard
                };
                self.add(heard + Span(1), *id, what);
            }
        }
    }
}

/// Messages that both ends have recorded, of those kinds whose numbers are never used twice.
fn crossings(members: &[Member]) -> Vec<Crossing> {
    let is_unique = |header: &Header| {
        matches!(
            header.kind,
            Kind::Heartbeat | Kind::HeartbeatReply | Kind::Digest
        )
    };
    let mut sent = BTreeMap::new();
    for member in members {
        for record in &member.records {
            if let What::Sent { to, header } = record.what
                && is_unique(&header)
            {
                sent.insert((member.recorder.id, to, header), record.time);
            }
        }
    }
    let received = members.iter().flat_map(|member| {
        let id = member.recorder.id;
        member.records.iter().map(move |record| (id, record))
    });
    let crossings = received.filter_map(|(to, record)| {
        let What::Received { from, header } = record.what else {
            return None;
        };
        Some(Crossing {
            from,
            to,
            sent: *sent.get(&(from, to, header))?,
            arrived: record.time,
        })
    });
    crossings.collect()
}
