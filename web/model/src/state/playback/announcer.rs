//! The queue of events that the headline must report: each change of leader, and the end of each
//! write. If the narration skips one, time pauses while the headline announces it.

use otterkeeper_sim::base::id::{NodeId, Term};
use otterkeeper_sim::raft::note::{Note, Role};
use otterkeeper_sim::sim::{EventDetail, Sim, SimEvent};

use super::reading::time_to_read;
use crate::state::claims::narration::Narration;
use crate::state::claims::narration::news::Announcement;
use crate::state::{Model, raft_note};

pub(super) struct Announcer {
    /// The last event seen so far, and the leaders at that event.
    event: u64,
    leaders: Vec<(NodeId, Term)>,
    queue: Vec<Announcement>,
    /// For how long the first in the queue has been shown, in microseconds at the normal pace.
    shown_us: f64,
    /// Whether the narration reports that one anyway.
    is_narrated: bool,
}

impl Announcer {
    fn new(sim: &Sim) -> Self {
        let nodes = sim.nodes().filter_map(|id| sim.node(id));
        let leaders = nodes.filter(|node| node.role() == Role::Leader);
        Self {
            event: sim.events(),
            leaders: leaders.map(|node| (node.id(), node.term())).collect(),
            queue: Vec::new(),
            shown_us: 0.0,
            is_narrated: false,
        }
    }

    fn change_of_leader(&mut self, event: &SimEvent) -> Option<Announcement> {
        if let EventDetail::Died { node, .. } | EventDetail::Halted { node, .. } = event.what {
            return Some(Announcement::Died(node, self.depose(node)?));
        }
        let (node, &Note::Role { role, term, why }) = raft_note(&event.what)? else {
            return None;
        };
        Some(if role == Role::Leader {
            self.leaders.push((node, term));
            Announcement::Won(node, event.number)
        } else {
            Announcement::SteppedDown(node, self.depose(node)?, why)
        })
    }

    /// Removes a node from the known leaders, and returns the term that it led.
    fn depose(&mut self, node: NodeId) -> Option<Term> {
        let position = self.leaders.iter().position(|leader| leader.0 == node)?;
        Some(self.leaders.remove(position).1)
    }

    fn turn_to_next(&mut self) {
        self.queue.remove(0);
        (self.shown_us, self.is_narrated) = (0.0, false);
    }

    /// Skips the current announcement if the visitor has already acted on its narration.
    pub(super) fn note_move(&mut self) {
        if self.is_narrated {
            self.turn_to_next();
        }
    }
}

impl Model {
    /// Queues the events since the last call. Not needed with all panels open, where the story
    /// lists them.
    pub(crate) fn collect_news(&mut self) {
        let known = self.playback.announcer.take();
        if !self.is_read() || self.shows_tree() {
            return;
        }
        let mut announcer = known.unwrap_or_else(|| Announcer::new(self.sim()));
        let since = core::mem::replace(&mut announcer.event, self.events());
        let mut news = Vec::new();
        for event in self.run.journal_after(since) {
            let change = announcer.change_of_leader(event);
            news.extend(change.map(|change| ((event.number, None), change)));
        }
        let last_move = self.run.interventions().last().map(|one| one.time);
        for write in self.run.writes().filter(|write| write.changed > since) {
            // *Heal* makes clients give up, but the outcome of their writes is about to follow.
            let is_unanswered =
                write.abandoned > Some(since) && last_move != Some(self.sim().now());
            if write.end.is_some() || is_unanswered {
                let order = (write.changed, write.index());
                let position = news.partition_point(|(other, _)| *other <= order);
                news.insert(position, (order, Announcement::Write(write.clone())));
            }
        }
        announcer
            .queue
            .extend(news.into_iter().map(|(_, news)| news));
        let first = announcer.queue.first();
        announcer.is_narrated = first.is_some_and(|news| self.reports(&self.narration(), news));
        self.playback.announcer = Some(announcer);
    }

    /// The lines that take the place of the narration for now.
    pub(crate) fn announcement(&self) -> Option<Narration> {
        let announcer = self.playback.announcer.as_ref()?;
        let first = announcer.queue.first().filter(|_| !announcer.is_narrated);
        first.map(|news| self.announce(news))
    }

    /// Whether time has to wait for the visitor to read.
    pub(crate) fn is_announcing(&self) -> bool {
        let announcer = self.playback.announcer.as_ref();
        announcer.is_some_and(|one| one.queue.len() > usize::from(one.is_narrated))
    }

    /// Notes that the headline has been shown for `us` more of wall time.
    pub(crate) fn read_news(&mut self, us: f64) {
        self.collect_news();
        let lines = self.announcement();
        let needed = lines.map_or_else(
            || time_to_read(&self.narration().text, ""),
            |lines| time_to_read(&lines.text, "").max(time_to_read(&lines.detail, &lines.extra)),
        );
        let us = us * self.playback.pace_factor();
        let announcer = self.playback.announcer.as_mut();
        if let Some(announcer) = announcer.filter(|one| !one.queue.is_empty()) {
            announcer.shown_us += us;
            if announcer.shown_us >= needed {
                announcer.turn_to_next();
                self.collect_news();
                self.stop_at_point();
            }
        }
    }
}
