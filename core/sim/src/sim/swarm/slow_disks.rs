//! A busy cluster on slow disks, in which nothing else is wrong. A handover must succeed at the
//! first attempt, and a joining member must copy one snapshot.

use alloc::vec::Vec;
use alloc::{format, vec};

use super::phase::{Phase, SeedRun};
use super::{Failure, Flow, Over};
use crate::base::id::{Index, NodeId};
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::node::{Note, SnapshotStage, View};
use crate::sim::verify::monitor::SLOW_ELECTION;
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{
    EventDetail, LinkProfile, Property, Sim, SimAction, SimSettings, Workload, place_of,
};

const TICK: Span = Span::from_ms(50);
/// The time for a report, the wait for an acknowledgement, the refusal and the voters' syncs.
const HANDOVER_LIMIT: Span = Span::from_ms(15_000);
const JOINER: NodeId = NodeId(4);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Occasion {
    FullDisk,
    WrongClock,
    Operator,
    RemovedLeader,
    StalledLeader,
    Join,
}

struct Run {
    sim: Sim,
    rng: Rng,
    /// The longest sync of a slow disk.
    sync: Span,
    /// How many snapshots the joining member has started to copy.
    copies: u32,
}

pub(super) fn run(seed_run: &mut SeedRun) -> Option<Failure> {
    let seed = seed_run.seed;
    let mut rng = Rng::stream(seed, 61);
    let occasion = match rng.below(10) {
        0..3 => Occasion::FullDisk,
        3 => Occasion::WrongClock,
        4..6 => Occasion::Operator,
        6 => Occasion::RemovedLeader,
        7 => Occasion::StalledLeader,
        _ => Occasion::Join,
    };
    let sync_ms = [600, 1_900, rng.between(100, 1_900)][rng.below(3) as usize];
    seed_run.plan += &format!(", then a cluster with syncs of {sync_ms} ms: {occasion:?}");
    let mut settings = SimSettings::as_shipped(if rng.chance(700) { 3 } else { 5 });
    (settings.log, settings.planted) = (occasion == Occasion::Join, seed_run.planted);
    settings.link = LinkProfile::new(0, 2);
    settings.shares = vec![16 * AMPLE_SHARE];
    settings.workload = Some(Workload {
        clients: 8,
        ops_per_second: 20,
        write_per_mille: 900,
        timeout_ms: 40_000,
        repeat: true,
    });
    if occasion == Occasion::Join {
        (settings.nodes, settings.voters) = (4, Some(3));
        (settings.node.keep_entries, settings.node.keep_bytes) = (0, 0);
    }
    let mut run = Run {
        sim: Sim::launch(settings, seed),
        rng,
        sync: Span::from_ms(sync_ms),
        copies: 0,
    };
    run.run_script(|run| {
        run.pass(Span::from_ms(2_000))?;
        match occasion {
            Occasion::Join => run.join(),
            _ => run.hand_over(occasion),
        }
    })
}

impl Run {
    fn hand_over(&mut self, occasion: Occasion) -> Flow {
        let are_all_slow = self.rng.chance(500);
        for node in self.sim.nodes() {
            if are_all_slow || self.rng.chance(600) {
                self.slow_down(node);
            }
        }
        // A slow leader may step down once, before it has learnt to expect slow syncs.
        let settling = self.sync.times(5) + Span::from_ms(self.rng.below(2_000));
        self.pass(settling)?;
        self.eventually("a leader commits", |sim| {
            sim.leader_view().is_some_and(has_settled)
        })?;
        let view = self.sim.leader_view().ok_or(Over)?;
        let (leader, term, earlier) = (view.id(), view.term(), view.failed_transfer());
        let others = Vec::from_iter(self.sim.nodes().filter(|id| *id != leader));
        self.unseat(leader, &others, occasion)?;

        let has_successor = |sim: &Sim| sim.leader().is_some_and(|id| id != leader);
        if matches!(occasion, Occasion::RemovedLeader | Occasion::StalledLeader) {
            // These leaders step down whether or not a successor is ready.
            return self.eventually("another member leads", has_successor);
        }
        let what = "a slow member takes over";
        self.demand(
            Property::MajorityCommits,
            HANDOVER_LIMIT,
            what,
            has_successor,
        )?;
        self.pass(TICK)?;
        let failed = self
            .sim
            .node(leader)
            .and_then(|view| view.failed_transfer());
        if let Some(failed) = failed.filter(|new| Some(new) != earlier.as_ref()) {
            return self.fail(Property::MajorityCommits, failed.why);
        }
        if self.sim.views().any(|view| view.term() > term.next()) {
            let text = "a handover took more than one election".into();
            return self.fail(Property::MajorityCommits, text);
        }
        Ok(())
    }

    fn unseat(&mut self, leader: NodeId, others: &[NodeId], occasion: Occasion) -> Flow {
        let action = match occasion {
            Occasion::FullDisk => {
                self.sim.members[place_of(leader)].machine.scarce_space = Some(0);
                return Ok(());
            }
            // A jump of the leader's own clock would make it step down for lack of a quorum.
            Occasion::WrongClock => {
                for id in &others[..=others.len() / 2] {
                    self.pass(self.sync.times(2))?;
                    self.sim.jump_clock(*id, Span::from_ms(3_600_000));
                }
                return Ok(());
            }
            Occasion::Operator => SimAction::Transfer {
                from: leader,
                to: Some(others[self.rng.below(others.len() as u64) as usize]),
            },
            Occasion::RemovedLeader => SimAction::Members {
                node: leader,
                voters: others.into(),
                learners: Vec::new(),
            },
            Occasion::StalledLeader => SimAction::FreezeDisk(leader),
            Occasion::Join => return Ok(()),
        };
        self.sim.intervene(&action);
        Ok(())
    }

    /// The leader compacts its log while the acknowledgement of the snapshot is lost.
    fn join(&mut self) -> Flow {
        let leader = self.sim.leader().ok_or(Over)?;
        self.sim.intervene(&SimAction::TakeSnapshot(leader));
        self.pass(Span::from_ms(500))?;
        self.slow_down(JOINER);
        self.sim.intervene(&SimAction::Members {
            node: leader,
            voters: self.sim.nodes().collect(),
            learners: Vec::new(),
        });
        self.eventually("the joining member can pull", |sim| {
            sim.disk(JOINER).is_some_and(|disk| disk.vote.term.0 > 0)
        })?;
        self.pass(TICK)?;
        // Saving may outlast the leader's copy of the state.
        self.sim.intervene(&SimAction::FreezeDisk(JOINER));
        let saving = Span::from_ms(self.rng.below(14_000));
        self.pass(saving)?;
        self.sim.intervene(&SimAction::ThawDisk(JOINER));
        self.eventually("the snapshot is being installed", |sim| {
            sim.disk(JOINER).is_some_and(|disk| disk.waiting > 0)
        })?;
        let (from, to) = (JOINER, leader);
        self.sim.intervene(&SimAction::Cut { from, to });
        let silence = self.sync + Span::from_ms(self.rng.between(100, 3_500));
        self.pass(silence)?;
        self.sim.intervene(&SimAction::TakeSnapshot(leader));
        self.pass(TICK)?;
        self.sim.intervene(&SimAction::Heal { from, to });
        self.eventually("the joining member votes", |sim| {
            let joiner = sim.node(JOINER);
            joiner.is_some_and(|view| view.is_voter() && view.applied() > Index(0))
        })?;
        if self.copies == 1 {
            return Ok(());
        }
        let text = format!("a joining member copied {} snapshots", self.copies);
        self.fail(Property::WantedServerJoins, text)
    }

    fn slow_down(&mut self, node: NodeId) {
        let (min, max) = (Span(self.sync.0 / 10 * 9), self.sync);
        self.sim.intervene(&SimAction::SlowDisk { node, min, max });
    }

    fn eventually(&mut self, what: &str, holds: impl Fn(&Sim) -> bool) -> Flow {
        self.demand(Property::MajorityCommits, SLOW_ELECTION, what, holds)
    }
}

/// Whether a leader has committed a few entries of its own, and every peer has stored one.
fn has_settled(leader: View<'_>) -> bool {
    let is_own = |index| {
        leader
            .entry(index)
            .is_some_and(|entry| entry.id.term == leader.term())
    };
    is_own(Index(leader.commit().0.saturating_sub(10)))
        && leader.peers().iter().all(|peer| is_own(peer.matched))
        && leader.transfer().is_none()
}

impl Phase for Run {
    const TICK: Span = TICK;

    fn sim(&mut self) -> &mut Sim {
        &mut self.sim
    }

    fn after_tick(&mut self) {
        for event in self.sim.take_events() {
            if let EventDetail::Note {
                node: JOINER,
                note: Note::Snapshot { stage, .. },
            } = event.what
            {
                self.copies += u32::from(stage == SnapshotStage::Offered);
            }
        }
    }
}
