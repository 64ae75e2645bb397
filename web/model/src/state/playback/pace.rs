//! Automatic speed control: slow while there is something to see, fast while time only has to pass.

use otterkeeper_sim::base::id::{NodeId, SessionId};
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{End, Packet, PacketBody};

use crate::message::shape;
use crate::state::claims::label;
use crate::state::{Model, is_heartbeat, new_role, together};

/// Speeds as powers of two of real time: while votes are in flight, while entries or calls of
/// clients are, while election timers run out, while nothing happens, and while a session has to
/// end.
const VOTES: i32 = -7;
const CALLS: i32 = -5;
const TIMERS: i32 = -4;
const NOTHING: i32 = 1;
const SESSION: i32 = 3;
/// The speeds at which a label can be read between nodes, and on a client's much faster link.
const VALUES: i32 = -6;
const CLIENTS: i32 = -8;
/// The speed while the nodes do what the ZooKeeper stage does not show.
const BACKSTAGE: i32 = -2;
/// The speed while the application of a scene works.
const APPLICATION: i32 = 0;
/// The lowest rate that counts as fast, and the lowest load, per second of wall time.
const FAST: f64 = 0.5;
const BUSY: f64 = 6.0;
/// How long nothing must happen, in microseconds of wall time, until the speed is doubled.
const CALM_US: f64 = 350_000.0;
/// Elections without a winner, after which each further one is played twice as fast.
const ROUNDS: usize = 2;
/// How many heartbeats a follower must miss to count as waiting for a leader.
const BEATS: u64 = 2;

impl Model {
    /// Whether the run is too fast to follow single values.
    pub fn is_fast(&self) -> bool {
        let rate = self.playback.rate();
        rate >= FAST || f64::from(self.sliders.2) * rate >= BUSY
    }

    /// Sets the speed for the next event, if it is to follow the events. `us` of wall time have
    /// passed since the last call.
    pub(crate) fn follow_events(&mut self, us: f64) {
        if self.playback.is_fixed {
            return;
        }
        let busy = self.busy();
        self.playback.calm_us = match busy {
            None => self.playback.calm_us + us,
            Some(_) => 0.0,
        };
        self.playback.speed = self.within_lesson(match busy {
            Some(speed) => speed,

            // The ZooKeeper stage shows the session's ring running out.
            None if self.awaits_session() && self.shows_tree() => NOTHING,
            None if self.scene().is_some() => APPLICATION,
            // Without PreVote, a higher speed would make the terms' colours flash by.
            None if self.run.is_classic && !self.shows_tree() && self.is_torn() => TIMERS,
            None if self.awaits_session() => SESSION,
            // At this speed, a round of heartbeats refills the rings about once a second.
            None if self.shows_heartbeats() => TIMERS,
            None => (TIMERS + (self.playback.calm_us / CALM_US) as i32).min(NOTHING),
        });
    }

    /// Also plans the headline's reading time. That plays the run ahead, so it is for frames only:
    /// a script can make thousands of moves between two of them.
    pub(crate) fn update_pace(&mut self, us: f64) {
        self.leave_time_to_read(us);
        self.follow_events(us);
    }

    /// Whether some nodes keep campaigning without a chance to win, or soon will.
    fn is_torn(&self) -> bool {
        self.leader().is_none() || self.islands().len() > 1
    }

    fn shows_heartbeats(&self) -> bool {
        !self.course.learning && !self.shows_tree() && self.leader().is_some()
    }

    /// The speed at which the present events can be seen; `None` if there is nothing to see.
    fn busy(&self) -> Option<i32> {
        let cluster = self.cluster();
        let (members, voters) = (cluster.members().len(), together(cluster));
        let can_elect = members < 2 * voters.len();
        // Nodes that reach no majority ask for votes again and again, and clients of theirs wait.
        let is_shown = |flight: &&Packet| match flight.from {
            End::Node(id) => !can_elect || voters.contains(&id),
            End::Client(_) => true,
        };
        // Hopeless pre-votes repeat for as long as a challenge's move lasts. The first are enough.
        let is_old = |time| cluster.now().since(time) > self.sim().settings().node.heartbeat;
        let last = self
            .run
            .interventions()
            .last()
            .filter(|_| self.course.attempt.is_some());
        let skips_pre_votes = last.is_some_and(|one| is_old(one.time));
        let is_loaded = 0 < self.sliders.2;
        // On the sandbox's short links, a message needs half the speed to be seen for as long.
        let short = i32::from(self.run.lesson.is_none());
        let of_flight = |flight: &Packet| match &flight.body {
            body @ PacketBody::Peer(_)
                if is_heartbeat(body) && self.shows_heartbeats() && !self.awaits_session() =>
            {
                Some(TIMERS - short)
            }
            body if is_heartbeat(body) => None,
            body if skips_pre_votes && shape::of(body).class.starts_with("vote pre") => None,
            PacketBody::Peer(_) if self.shows_tree() => Some(BACKSTAGE),
            PacketBody::Peer(_) if shape::of(&flight.body).class.starts_with("vote") => {
                // Only a lesson has the visitor follow each vote.
                let haste = i32::from(self.course.lesson.is_none());
                can_elect.then(|| VOTES + haste - short + self.lost_rounds())
            }
            _ if is_loaded => Some(TIMERS),
            body if label::of(self, flight).is_some() => Some(match body {
                PacketBody::Peer(_) => VALUES - short,
                PacketBody::Watch { .. } => CLIENTS - 1,
                // A recipe makes many calls, and their replies matter least.
                PacketBody::Reply { .. } if self.shows_tree() => CLIENTS + 1,
                _ => CLIENTS,
            }),
            _ if self.shows_tree() => None,
            _ => Some(CALLS),
        };
        let flights = cluster
            .packets()
            .filter(is_shown)
            .filter(|packet| packet.arrives != Time::NEVER);
        let seen = flights.filter_map(of_flight).min();
        if self.shows_tree() || self.course.attempt.is_some() {
            // No election timers are in sight here, or they take minutes.
            return seen;
        }
        // The election timers' rings drain at a constant speed once the leader is gone.
        let is_leaderless = !self.course.learning && self.leader().is_none();
        let misses = |id: &NodeId| is_leaderless || self.misses_its_leader(*id);
        let waits = || can_elect && voters.iter().any(misses);
        seen.or_else(|| waits().then(|| TIMERS + self.lost_rounds()))
    }

    /// Whether this node has not heard from a leader for some heartbeats.
    fn misses_its_leader(&self, id: NodeId) -> bool {
        let cluster = self.cluster();
        let Some(member) = cluster.member(id) else {
            return false;
        };
        let silent = cluster.clock(id).since(member.election_timer.0);
        let beat = self.sim().settings().node.heartbeat;
        member.role != Role::Leader && beat.times(BEATS) < silent
    }

    /// How many candidates there were since the last leader, beyond those that are worth a slow
    /// look.
    fn lost_rounds(&self) -> i32 {
        let events = self.run.journal().iter().rev();
        let roles = events.filter_map(|event| new_role(&event.what).map(|(_, role, _)| role));
        let since = roles.take_while(|role| *role != Role::Leader);
        let candidates = since.filter(|role| *role == Role::Candidate).count();
        candidates.saturating_sub(ROUNDS).min(5) as i32
    }

    /// Whether a session is still alive although its client is dead, frozen or disconnected.
    fn awaits_session(&self) -> bool {
        let cluster = self.cluster();
        let is_silent = |session: SessionId| {
            let client = cluster.clients().find(|client| client.session == session);
            client.is_none_or(|client| client.paused || !client.attached)
        };
        let leader = self.leader();
        let sessions = leader.into_iter().flat_map(|id| cluster.sessions(id));
        sessions.map(|session| session.id).any(is_silent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{Intervene, NODES, SEED, Travel};

    const FRAME_MS: u64 = 20;

    fn watch(model: &mut Model, ms: u64) {
        (0..ms / FRAME_MS).for_each(|_| model.frame(FRAME_MS as f64));
    }

    #[test]
    fn an_idle_leader_sends_about_one_round_of_heartbeats_a_second_times_the_pace() {
        for (pace, expected) in [(-1, 3..=4), (0, 8..=13), (1, 24..=39)] {
            let mut model = Model::first_screen(NODES, SEED);
            model.update(Travel::Pace(pace));
            let from = model.run.now();
            watch(&mut model, 10_000);
            let rounds = (model.run.now().0 - from.0) / model.sim().settings().node.heartbeat.0;
            assert!(expected.contains(&rounds), "{rounds} in ten seconds");
        }
    }

    /// The lines under the headline from a kill to the next leader, each checked for its duration.
    fn election(seed: u64, after_ms: u64) -> Vec<String> {
        let mut model = Model::first_screen(NODES, seed);
        model.pass(after_ms);
        model.update(Intervene::KillLeader);
        let mut lines = Vec::new();
        while model.leader().is_none() {
            let (line, mut ms) = (model.headline().detail, 0);
            let is_told = model.ballot().is_some();
            while model.headline().detail == line {
                model.frame(100.0);
                ms += 100;
                assert!(ms < 20_000, "{seed}: {line}");
            }
            let words = line.split(' ').count();
            assert!(!is_told || ms >= words * 300, "{seed}: {ms} ms for {line}");
            lines.push(line);
        }
        lines.push(model.headline().detail);
        lines
    }

    #[test]
    fn a_visitors_first_kill_is_told_in_three_sentences_whenever_it_comes() {
        for after_ms in (0..600).step_by(21) {
            let lines = election(SEED, after_ms);
            let expected = ["rings drain", "ran out first", "3 votes of 5"];
            let fits = lines.iter().zip(expected).all(|(a, b)| a.contains(b));
            assert!(fits && lines.len() == 3, "{after_ms}: {lines:?}");
        }
    }

    #[test]
    fn the_election_after_a_kill_can_be_followed() {
        let all = Vec::from_iter((0..200).map(|seed| election(seed, seed)));
        let alone = all.iter().filter(|lines| lines.len() == 3).count();
        let ties = all
            .iter()
            .flatten()
            .filter(|text| text.contains("random timeouts"));
        assert!(alone >= 150 && ties.count() > 0, "{alone}");
    }
}
