//! A cluster with leader priorities whose members keep failing. Each handover must go to a member
//! that is really healthy and whose back-off has elapsed, and the best member must lead in the end.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::phase::{Phase, SeedRun};
use super::{Failure, Flow};
use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::node::Note;
use crate::raft::note::{Note as RaftNote, Role};
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{
    EventDetail, LinkProfile, Property, Sim, SimAction, SimSettings, Workload, place_of,
};

const TICK: Span = Span::from_ms(50);
const FIRST_WAIT: Span = Span::from_ms(60_000);
/// The time in which a fault, or its end, shows in the members' reports.
const NEWS_DELAY: Span = Span::from_ms(4_000);
/// The time for a healthy member to be recognised as healthy, and to take over.
const TAKEOVER_LIMIT: Span = Span::from_ms(30_000);
const SLOW_SYNC: Span = Span::from_ms(200);
const FAULTS: u64 = 7;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    Crash,
    Pause,
    /// The link to this member fails.
    Cut(NodeId),
    SlowDisk,
    FullDisk,
    /// A graceful stop that takes long.
    Stop,
    /// The member crashes just as it is to take over.
    CrashInHandover,
}

/// What one process can know of the members' earlier leaderships, as a lower bound on their
/// back-offs.
#[derive(Default)]
struct History {
    /// The leader that it followed last, and when.
    leader: Option<(NodeId, Time)>,
    /// Its last handover, and whether the target has led since.
    handover: Option<(Time, NodeId)>,
    has_target_led: bool,
    /// How often each member has lost the leadership or failed to take it, and when it last did.
    setbacks: BTreeMap<NodeId, (u32, Time)>,
}

struct Run {
    sim: Sim,
    rng: Rng,
    /// The member with the highest priority.
    best: NodeId,
    /// An upper bound on its setbacks.
    best_setbacks: u32,
    /// The fault in progress, its member, and when it began.
    fault: Option<(Fault, NodeId, Time)>,
    histories: BTreeMap<NodeId, History>,
    handovers_after_a_wait: u64,
}

pub(super) fn run(seed_run: &mut SeedRun) -> Option<Failure> {
    let seed = seed_run.seed;
    let mut rng = Rng::stream(seed, 64);
    let size = if rng.chance(800) { 3 } else { 5 };
    seed_run.plan += &format!(", then {size} members with leader priorities");
    let mut settings = SimSettings::as_shipped(size);
    settings.link = LinkProfile::new(0, 2);
    settings.shares = vec![16 * AMPLE_SHARE];
    settings.workload = Some(Workload {
        clients: 2,
        ops_per_second: 2,
        write_per_mille: 900,
        timeout_ms: 40_000,
        repeat: true,
    });
    let mut sim = Sim::launch(settings, seed);
    let best = NodeId(rng.between(1, size.into()));
    for id in sim.nodes() {
        sim.set_priority(id, if id == best { 3 } else { rng.below(3) as u32 });
    }
    let mut run = Run {
        sim,
        rng,
        best,
        best_setbacks: 0,
        fault: None,
        histories: BTreeMap::new(),
        handovers_after_a_wait: 0,
    };
    let failure = run.run_script(Run::play);
    seed_run.sent.add(run.sim.sent);
    seed_run.hard_paths.priority_handovers_after_a_wait += run.handovers_after_a_wait;
    failure
}

impl Run {
    fn play(&mut self) -> Flow {
        self.pass(Span::from_ms(2_000))?;
        for _ in 0..FAULTS {
            self.cause_fault()?;
            let calm = Span::from_ms(self.rng.below(9_000));
            self.pass(calm)?;
        }
        // Longer waits would make the run slow, and the unit tests cover them.
        if self.best_setbacks > 2 {
            return Ok(());
        }
        let (best, wait) = (self.best, FIRST_WAIT.times(self.best_setbacks.into()));
        let what = "the member with the highest priority leads";
        let leads = |sim: &Sim| sim.leader() == Some(best);
        self.demand(
            Property::MajorityCommits,
            wait + TAKEOVER_LIMIT,
            what,
            leads,
        )
    }

    fn cause_fault(&mut self) -> Flow {
        let size = self.sim.nodes().count() as u64;
        let any = NodeId(self.rng.between(1, size));
        let id = if self.rng.chance(600) { self.best } else { any };
        let other = NodeId((id.0 + self.rng.below(size - 1)) % size + 1);
        let faults = [
            Fault::Crash,
            Fault::Pause,
            Fault::Cut(other),
            Fault::SlowDisk,
            Fault::FullDisk,
            Fault::Stop,
            Fault::CrashInHandover,
        ];
        let fault = faults[self.rng.below(faults.len() as u64) as usize];
        let duration = Span::from_ms(self.rng.between(500, 16_000));
        self.fault = Some((fault, id, self.sim.now()));
        self.start(fault, id);
        self.pass(duration)?;
        self.fault = None;
        self.repair(fault, id);
        Ok(())
    }

    fn start(&mut self, fault: Fault, id: NodeId) {
        let machine = &mut self.sim.members[place_of(id)].machine;
        match fault {
            Fault::Crash => self.kill(id),
            Fault::Pause => self.act(&SimAction::Pause(id)),
            Fault::Cut(other) => {
                for (from, to) in [(id, other), (other, id)] {
                    self.act(&SimAction::Cut { from, to });
                }
            }
            Fault::SlowDisk => self.set_disk(id, SLOW_SYNC, SLOW_SYNC),
            Fault::FullDisk => machine.scarce_space = Some(0),
            Fault::Stop => machine.is_stopping = true,
            Fault::CrashInHandover => {}
        }
    }

    fn repair(&mut self, fault: Fault, id: NodeId) {
        match fault {
            Fault::Crash | Fault::CrashInHandover => {}
            Fault::Pause => self.act(&SimAction::Resume(id)),
            Fault::Cut(_) => self.act(&SimAction::HealAll),
            Fault::SlowDisk => {
                let usual = self.sim.settings().disk;
                self.set_disk(id, usual.min, usual.max);
            }
            Fault::FullDisk => self.sim.members[place_of(id)].machine.scarce_space = None,
            Fault::Stop => self.kill(id),
        }
        if self.sim.node(id).is_none() {
            self.act(&SimAction::Restart(id));
        }
    }

    fn act(&mut self, action: &SimAction) {
        self.sim.intervene(action);
    }

    fn kill(&mut self, id: NodeId) {
        self.act(&SimAction::Kill(id));
        self.histories.remove(&id);
    }

    fn set_disk(&mut self, node: NodeId, min: Span, max: Span) {
        self.act(&SimAction::SlowDisk { node, min, max });
    }

    /// Updates a process's history, and checks its new handover if it has begun one.
    fn observe(&mut self, id: NodeId) -> Result<(), String> {
        let Some(view) = self.sim.node(id) else {
            return Ok(());
        };
        let history = self.histories.entry(id).or_default();
        let handover = view.verdicts().priority_handover;
        let handover = handover.filter(|_| handover != history.handover);
        let mut has_waited = false;
        if let Some((at, to)) = handover {
            has_waited = history.begin_handover(at, to)?;
        }
        if let Some(leader) = view.leader() {
            history.follow(leader, view.now());
        }
        let Some((_, to)) = handover else {
            return Ok(());
        };
        self.handovers_after_a_wait += u64::from(has_waited);
        self.best_setbacks += u32::from(to == self.best && self.sim.leader() != Some(to));
        self.check_target(id, to)?;
        if matches!(self.fault, Some((Fault::CrashInHandover, victim, _)) if victim == to) {
            self.kill(to);
        }
        Ok(())
    }

    fn check_target(&self, leader: NodeId, to: NodeId) -> Result<(), String> {
        let priority = |id| self.sim.members[place_of(id)].machine.priority;
        if priority(to) <= priority(leader) {
            return Err(format!("member {to}, whose priority is not higher"));
        }
        let Some((fault, member, since)) = self.fault else {
            return Ok(());
        };
        let is_affected = member == to || fault == Fault::Cut(to);
        let is_known = self.sim.now().since(since) > NEWS_DELAY;
        if is_affected && is_known && fault != Fault::CrashInHandover {
            return Err(format!("member {to}, which has a lasting fault"));
        }
        Ok(())
    }
}

impl History {
    fn follow(&mut self, leader: NodeId, now: Time) {
        self.has_target_led |= self.handover.is_some_and(|(_, to)| to == leader);
        if let Some((before, seen)) = self.leader.replace((leader, now))
            && before != leader
        {
            self.set_back(before, seen);
        }
    }

    fn set_back(&mut self, id: NodeId, at: Time) {
        let (count, last) = self.setbacks.entry(id).or_default();
        (*count, *last) = (*count + 1, at.max(*last));
    }

    /// Checks that the target's back-off has elapsed. Returns whether it had one.
    fn begin_handover(&mut self, at: Time, to: NodeId) -> Result<bool, String> {
        if let Some((earlier, target)) = self.handover.replace((at, to))
            && !self.has_target_led
        {
            self.set_back(target, earlier);
        }
        self.has_target_led = false;
        let Some((count, last)) = self.setbacks.get(&to) else {
            return Ok(false);
        };
        if at.since(*last) < FIRST_WAIT.times(1 << (count - 1).min(6)) {
            let ms = at.since(*last).as_ms();
            return Err(format!(
                "member {to}, {ms} ms after its setback number {count}"
            ));
        }
        Ok(true)
    }
}

impl Phase for Run {
    const TICK: Span = TICK;

    fn sim(&mut self) -> &mut Sim {
        &mut self.sim
    }

    fn after_tick(&mut self) {
        for event in self.sim.take_events() {
            if let EventDetail::Note {
                node,
                note: Note::Raft(RaftNote::Role { role, .. }),
            } = event.what
            {
                self.best_setbacks += u32::from(node == self.best && role == Role::Leader);
            }
        }
        for id in Vec::from_iter(self.sim.nodes()) {
            if let Err(target) = self.observe(id) {
                let text = format!("member {id} hands over to {target}");
                self.sim.breach(Property::MajorityCommits, text);
            }
        }
    }
}
