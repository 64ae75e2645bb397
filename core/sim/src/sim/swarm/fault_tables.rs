//! Starts each lasting fault at each stage of an operation, on each member involved. Random runs
//! seldom meet these stages, most of which last for one message or one sync.
//!
//! A table runs its operation event by event, and fails unless all stages come up. At each stage,
//! every fault gets its own copy of the cluster.

mod fault;
mod handover;
mod join;
mod snapshot;
mod successor;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use self::fault::{Fault, LinkFault, MemberFault};
use super::phase::Phase;
use super::{first_violation, recover};
use crate::base::id::{NodeId, Term};
use crate::base::time::{Span, Time};
use crate::node::View;
use crate::raft::message::Message;
use crate::sim::workload::contender::{Library, Task};
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{End, LinkProfile, PacketBody, Sim, SimSettings, Workload, place_of};
use crate::wire::message::PeerMessage;

/// The longest time without an acknowledged write. A successor that cannot receive the votes keeps
/// its voters waiting for 4.5 s, and an ordinary election follows.
const LONGEST_OUTAGE: Span = Span::from_ms(6_000);
/// The time that the healthy members have to finish the operation and settle on a leader. After
/// such an outage, an unfit leader that is elected again pauses for 24 s before its next handover.
const SETTLING_LIMIT: Span = Span::from_ms(32_000);
/// A leader has settled after this long, which covers its stall limit and a report of disk space.
const STEADY: Span = Span::from_ms(1_500);
const SESSION_TIMEOUT_MS: u32 = 40_000;

/// A moment of an operation: its name, and how to recognise it.
type Stage<T> = (&'static str, fn(&T, &Sim) -> bool);

trait Operation {
    /// The members involved, each with its role in the operation.
    fn members(&self) -> Vec<(&'static str, NodeId)>;

    /// A member that had a fault before the operation started.
    fn faulty_member(&self) -> Option<NodeId> {
        None
    }

    /// What the operator does between two ticks.
    fn pursue(&self, _sim: &mut Sim) {}

    /// Whether the operation has progressed as far as it must while this fault lasts.
    fn is_finished(&self, sim: &Sim, fault: Fault) -> bool;
}

#[derive(Clone)]
struct Cluster {
    sim: Sim,
}

impl Phase for Cluster {
    const TICK: Span = Span::from_ms(50);

    fn sim(&mut self) -> &mut Sim {
        &mut self.sim
    }
}

/// A server's settings, with members that report their disks and clocks.
fn settings(nodes: u8) -> SimSettings {
    let mut settings = SimSettings::as_shipped(nodes);
    settings.log = false;
    settings.link = LinkProfile::new(1, 3);
    settings.shares = Vec::from([AMPLE_SHARE]);
    settings
}

impl Cluster {
    /// A cluster that has elected a leader.
    fn idle(settings: SimSettings, seed: u64) -> Self {
        let mut cluster = Self {
            sim: Sim::launch(settings, seed),
        };
        let has_leader = |sim: &Sim| sim.leader().is_some();
        cluster.reach("a leader", has_leader).expect("an election");
        cluster.run_for(Span::from_ms(500));
        cluster
    }

    /// The same with a writer at each member, and two clients whose replies the oracle checks.
    fn busy(mut settings: SimSettings, seed: u64) -> Self {
        settings.workload = Some(Workload {
            clients: 2,
            ops_per_second: 10,
            write_per_mille: 700,
            timeout_ms: SESSION_TIMEOUT_MS,
            repeat: true,
        });
        let mut cluster = Self::idle(settings, seed);
        let timeout = Span::from_ms(SESSION_TIMEOUT_MS.into());
        for id in cluster.sim.nodes() {
            let writer = (Library::Kazoo, Task::Write);
            cluster.sim.add_contender(writer, Vec::from([id]), timeout);
        }
        cluster.run_for(Span::from_ms(500));
        cluster
    }

    fn run_for(&mut self, span: Span) {
        let is_sound = self.pass(span).is_ok();
        assert!(is_sound, "{:?}", first_violation(&self.sim));
    }

    /// Runs event by event, and stops as soon as a condition holds.
    fn reach(&mut self, what: &str, holds: impl Fn(&Sim) -> bool) -> Result<(), String> {
        let until = self.sim.now() + SETTLING_LIMIT;
        while !holds(&self.sim) {
            if self.sim.now() > until || !self.sim.step_event() {
                return Err(format!("never reached: {what}"));
            }
            assert_eq!(first_violation(&self.sim), None);
        }
        Ok(())
    }

    /// The leader, and the other members in ascending order.
    fn roles(&self) -> (NodeId, Vec<NodeId>) {
        let leader = self.sim.leader().expect("a member leads");
        let others = self.sim.nodes().filter(|id| *id != leader);
        (leader, others.collect())
    }

    /// Starts a fault, and repairs it only after the healthy members have settled.
    fn endure(mut self, operation: &impl Operation, fault: Fault) -> Result<(), String> {
        fault.start(&mut self.sim);
        let deadline = self.sim.now() + SETTLING_LIMIT;
        let is_healthy =
            |id: &NodeId| !fault.affects(*id) && operation.faulty_member() != Some(*id);
        let healthy = self.sim.nodes().filter(is_healthy).collect();
        let mut progress = Progress::new(&mut self.sim, healthy);
        while !(progress.is_steady(&self.sim) && operation.is_finished(&self.sim, fault)) {
            if self.sim.now() > deadline {
                return Err(format!("did not settle: {}", describe(&self.sim)));
            }
            if progress.outage(&self.sim) > LONGEST_OUTAGE {
                return Err(format!("writes stopped: {}", describe(&self.sim)));
            }
            operation.pursue(&mut self.sim);
            if self.pass(Self::TICK).is_err() {
                return Err(format!("{:?}", first_violation(&self.sim)));
            }
            progress.update(&self.sim);
        }
        fault.repair_storage(&mut self.sim);
        recover(&mut self.sim).map_or(Ok(()), |failure| Err(format!("after repair: {failure:?}")))
    }
}

/// Tries every fault at each stage of the operation that `start` starts from a seed.
fn try_faults<T: Operation>(
    stages: &[Stage<T>],
    start: impl Fn(u64) -> Result<(Cluster, T), String>,
) {
    let pass_stages = |seed| {
        let (mut cluster, operation) = start(seed)?;
        let mut copies = Vec::new();
        for (stage, holds) in stages {
            cluster.reach(stage, |sim| holds(&operation, sim))?;
            copies.push((stage, cluster.clone()));
        }
        Ok::<_, String>((operation, copies))
    };
    // A run may happen to skip a stage, and any change to the core changes the runs, so try several
    // seeds.
    let run = (2..=10).fold(pass_stages(1), |run, seed| {
        run.or_else(|_| pass_stages(seed))
    });
    let (operation, copies) = run.expect("one of ten runs passes all stages");

    let faults = faults_among(&operation.members());
    let mut failures = Vec::new();
    for (stage, cluster) in copies {
        for (name, fault) in &faults {
            if let Err(why) = cluster.clone().endure(&operation, *fault) {
                failures.push(format!("{stage}, {name}: {why}"));
            }
        }
    }
    assert_no_failures(&failures, stages.len() * faults.len());
}

/// Each fault of each member, and of each link between two of them, with its name.
fn faults_among(members: &[(&str, NodeId)]) -> Vec<(String, Fault)> {
    let mut faults = Vec::new();
    for (position, &(part, id)) in members.iter().enumerate() {
        for &kind in MemberFault::ALL {
            faults.push((format!("{kind:?} of the {part}"), Fault::Member(kind, id)));
        }
        for &(other_part, other) in &members[position + 1..] {
            for kind in LinkFault::ALL {
                let name = format!("{kind:?} from the {part} to the {other_part}");
                faults.push((name, Fault::Link(kind, id, other)));
            }
        }
    }
    faults
}

fn assert_no_failures(failures: &[String], cases: usize) {
    let (count, list) = (failures.len(), failures.join("\n"));
    assert!(count == 0, "{count} of {cases} cases failed:\n{list}");
}

/// What the healthy members have achieved since a fault started.
struct Progress {
    healthy: Vec<NodeId>,
    term: Option<Term>,
    /// When the leader last changed, or a healthy member was last seen in a handover.
    steady_since: Time,
}

impl Progress {
    fn new(sim: &mut Sim, healthy: Vec<NodeId>) -> Self {
        for writer in &mut sim.contenders {
            writer.reset_gaps(sim.now);
        }
        Self {
            healthy,
            term: None,
            steady_since: sim.now(),
        }
    }

    fn update(&mut self, sim: &Sim) {
        let hands_over = |id: &NodeId| shows(sim, *id, |view| view.transfer().is_some());
        let term = sim.leader_view().map(|leader| leader.term());
        if term.is_none() || term != self.term || self.healthy.iter().any(hands_over) {
            (self.term, self.steady_since) = (term, sim.now());
        }
    }

    /// For how long no healthy member has acknowledged a write.
    fn outage(&self, sim: &Sim) -> Span {
        let gaps = self.healthy.iter().map(|id| write_gap(sim, *id));
        gaps.min().expect("a member is healthy")
    }

    /// Whether a leader has lasted, and every healthy member has acknowledged a write after that.
    fn is_steady(&self, sim: &Sim) -> bool {
        let margin = sim.now().since(self.steady_since + STEADY);
        let has_written = |id: &NodeId| write_gap(sim, *id) < margin || !sim.is_counted_on(*id);
        self.outage(sim) < margin && self.healthy.iter().all(has_written)
    }
}

/// The time since a member last acknowledged a write of its writer.
fn write_gap(sim: &Sim, id: NodeId) -> Span {
    sim.contenders[place_of(id)].gap(sim.now())
}

/// Whether a member is up, and its state meets a condition.
fn shows(sim: &Sim, id: NodeId, condition: impl FnOnce(View<'_>) -> bool) -> bool {
    sim.node(id).is_some_and(condition)
}

/// Whether a member's disk has yet to report a write.
fn is_syncing(sim: &Sim, id: NodeId) -> bool {
    sim.disk(id).is_some_and(|disk| disk.waiting > 0)
}

fn is_in_flight(sim: &Sim, from: NodeId, to: NodeId, is_wanted: fn(&Message) -> bool) -> bool {
    sim.packets().any(|packet| {
        (packet.from, packet.to) == (End::Node(from), End::Node(to))
            && matches!(&packet.body, PacketBody::Peer(body)
                if matches!(&**body, PeerMessage::Raft(message) if is_wanted(message)))
    })
}

fn describe(sim: &Sim) -> String {
    let states = sim.views().map(|view| {
        let (id, role, term) = (view.id(), view.role(), view.term());
        let (last, commit) = (view.last().index, view.commit());
        format!("{id} is {role:?} in term {term} with {commit} of {last} committed")
    });
    Vec::from_iter(states).join("; ")
}
