//! Enumerates the schedules from one moment, depth first. Each runs on a clone of the simulator,
//! with all of its checks, and ends with a healed cluster that must recover.

use std::collections::HashSet;

use otterkeeper_core::base::id::{LogId, NodeId};
use otterkeeper_core::base::time::Span;
use otterkeeper_core::node::View;
use otterkeeper_core::raft::note::Role;
use otterkeeper_core::scenario::parse_actions;
use otterkeeper_core::scenario::write::action_line;
use otterkeeper_core::sim::swarm::recover;
use otterkeeper_core::sim::{End, EventDetail, FlightId, Packet, PacketBody, Sim, SimAction};

/// A delayed message waits this long, unless a deviation or the end of the schedule releases it.
const HELD: Span = Span::from_ms(60_000);
/// A message that is due later than this counts as delayed.
const LATE: Span = Span::from_ms(100);
/// How long the effects of the last deviation have to play out before the cluster is healed.
const AFTERMATH: Span = Span::from_ms(80);
/// Longer than a follower stays loyal to a silent leader in any script.
const ELECTION: Span = Span::from_ms(600);

/// The first failure, with the deviations that lead to it.
pub(super) type Outcome = Result<(), String>;

#[derive(Clone, Copy, Debug)]
pub(super) struct Bound {
    deviations: u32,
    /// Deviations happen within this many events from the moment.
    window: u32,
}

impl Bound {
    pub(super) const fn new(deviations: u32, window: u32) -> Self {
        Self { deviations, window }
    }
}

pub(super) struct Search {
    requests: &'static [&'static str],
    pub(super) schedules: u64,
    pub(super) events: u64,
    /// The members' fingerprints wherever the search branched. They are only counted.
    pub(super) states: HashSet<Vec<Option<u64>>>,
}

/// One schedule, as far as it has got.
#[derive(Clone)]
struct Schedule {
    sim: Sim,
    /// The last entry that any leader has committed.
    committed: LogId,
    /// The members that the last event concerned. A crash or a timeout of any other one would have
    /// had the same effect before that event.
    touched: Vec<NodeId>,
}

impl Search {
    pub(super) fn new(requests: &'static [&'static str]) -> Self {
        Self {
            requests,
            schedules: 0,
            events: 0,
            states: HashSet::new(),
        }
    }

    pub(super) fn run(&mut self, mut sim: Sim, bound: Bound) -> Outcome {
        sim.take_events();
        let schedule = Schedule {
            committed: LogId::default(),
            touched: sim.nodes().collect(),
            sim,
        };
        self.branch(schedule, bound)
    }

    fn branch(&mut self, mut schedule: Schedule, bound: Bound) -> Outcome {
        let before = schedule.sim.events();
        if let Some(deviations) = bound.deviations.checked_sub(1) {
            for window in (1..=bound.window).rev() {
                let sim = &schedule.sim;
                let fingerprint = |id| sim.fingerprint(id);
                self.states.insert(sim.nodes().map(fingerprint).collect());
                for actions in schedule.deviations(self.requests) {
                    let mut other = schedule.clone();
                    actions
                        .iter()
                        .for_each(|action| other.sim.intervene(action));
                    self.branch(other, Bound { deviations, window })
                        .map_err(|rest| describe(&schedule.sim, &actions) + &rest)?;
                }
                schedule.step()?;
            }
        }
        schedule.finish()?;
        self.schedules += 1;
        self.events += schedule.sim.events() - before;
        Ok(())
    }
}

impl Schedule {
    fn deviations(&self, requests: &[&str]) -> Vec<Vec<SimAction>> {
        let (sim, mut all) = (&self.sim, Vec::new());
        let next = sim
            .packets()
            .min_by_key(|packet| (packet.arrives, packet.id));
        let is_next =
            |packet: &&Packet| Some(packet.arrives) == sim.next_event() && is_raft(packet);
        if let Some(flight) = next.filter(is_next).map(|packet| packet.id) {
            all.push(vec![SimAction::DropFlight(flight)]);
            all.push(vec![SimAction::DelayFlight { flight, by: HELD }]);
        }
        all.extend(
            self.held()
                .map(|flight| vec![SimAction::DeliverFlight(flight)]),
        );
        for view in self.touched.iter().filter_map(|id| sim.node(*id)) {
            let node = view.id();
            let crash = SimAction::Crash { node, keep: 0 };
            all.push(vec![crash.clone(), SimAction::Restart(node)]);
            if view.role() == Role::Leader {
                all.push(vec![crash]);
            } else {
                all.push(vec![SimAction::Campaign(node)]);
            }
            if sim
                .disk(node)
                .is_some_and(|disk| disk.waiting > 0 && !disk.frozen)
            {
                all.push(vec![SimAction::FreezeDisk(node)]);
            }
        }
        // A request that names the leader is impossible while there is none.
        let parse = |line: &&str| parse_actions(sim, &Vec::from_iter(line.split(' '))).ok();
        all.extend(requests.iter().filter_map(parse));
        all
    }

    fn held(&self) -> impl Iterator<Item = FlightId> {
        let is_held = |packet: &&Packet| is_raft(packet) && packet.arrives > self.sim.now() + LATE;
        self.sim.packets().filter(is_held).map(|packet| packet.id)
    }

    fn step(&mut self) -> Outcome {
        self.sim.step_event();
        self.touched.clear();
        for event in self.sim.take_events() {
            if let EventDetail::Delivered {
                to: End::Node(node),
                ..
            }
            | EventDetail::Synced { node, .. }
            | EventDetail::Note { node, .. } = event.what
                && !self.touched.contains(&node)
            {
                self.touched.push(node);
            }
        }
        self.check()
    }

    fn pass(&mut self, span: Span) -> Outcome {
        let until = self.sim.now() + span;
        while self.sim.next_event().is_some_and(|next| next <= until) {
            self.step()?;
        }
        self.sim.run_until(until, 1);
        Ok(())
    }

    /// Heals the cluster, delivers what was delayed, and demands that it works.
    fn finish(&mut self) -> Outcome {
        self.pass(AFTERMATH)?;
        self.sim.intervene(&SimAction::HealAll);
        for id in self.sim.nodes() {
            self.sim.intervene(&SimAction::ThawDisk(id));
            self.sim.intervene(&SimAction::Restart(id));
        }
        // The timers of many scripts are too long to wait for.
        for id in Vec::from_iter(self.sim.nodes())
            .into_iter()
            .cycle()
            .take(20)
        {
            if self.sim.leader().is_some() {
                break;
            }
            self.sim.intervene(&SimAction::Campaign(id));
            self.pass(ELECTION)?;
        }
        for flight in Vec::from_iter(self.held()) {
            self.sim.intervene(&SimAction::DeliverFlight(flight));
        }
        self.check()?;
        let failure = recover(&mut self.sim);
        failure.map_or(Ok(()), |failure| {
            Err(format!("{}: {}", failure.name, failure.text))
        })
    }

    fn check(&mut self) -> Outcome {
        if let Some(first) = self.sim.counterexamples().first() {
            return Err(format!("{}: {}", first.property.name(), first.seen));
        }
        let views = || self.sim.nodes().filter_map(|id| self.sim.node(id));
        let commits = views().filter_map(|view| Some(view.entry(view.commit())?.id));
        let latest = commits.chain([self.committed]).max_by_key(|id| id.index);
        self.committed = latest.unwrap_or_default();
        // The simulator notices a lost entry only once a member without it has won.
        match views().find(|view| lacks(*view, self.committed) && could_win(*view, &self.sim)) {
            None => Ok(()),
            Some(view) => Err(format!(
                "leader-completeness: member {} lacks the committed entry {}, and could be elected",
                view.id(),
                self.committed
            )),
        }
    }
}

fn is_raft(packet: &Packet) -> bool {
    matches!(packet.body, PacketBody::Peer(_))
}

fn lacks(view: View<'_>, entry: LogId) -> bool {
    entry.index >= view.first_index() && view.entry(entry.index).map(|own| own.id) != Some(entry)
}

/// Whether a quorum of running members would find this one's log as up to date as their own.
fn could_win(candidate: View<'_>, sim: &Sim) -> bool {
    let (members, rank) = (candidate.configuration(), |last: LogId| {
        (last.term, last.index)
    });
    let would_vote = |id: &NodeId| {
        sim.node(*id).is_some_and(|voter| {
            members
                .member(*id)
                .is_some_and(|member| member.replica == voter.replica())
                && rank(voter.last()) <= rank(candidate.last())
        })
    };
    let wins =
        |voters: Vec<NodeId>| 2 * voters.iter().copied().filter(would_vote).count() > voters.len();
    candidate.is_voter() && wins(members.voters().collect()) && wins(members.old_voters().collect())
}

/// A deviation as lines of a script.
fn describe(sim: &Sim, actions: &[SimAction]) -> String {
    let time = sim.now().since(sim.settings().start);
    let lines = Vec::from_iter(actions.iter().filter_map(action_line));
    format!(
        "event {} at {}us; {}; ",
        sim.events(),
        time.0,
        lines.join("; ")
    )
}
