//! Faults that are timed to hit a specific state, which random faults rarely do, and cuts of the
//! clients' own links. All are ordinary actions, so a failing run can be shrunk.

use alloc::vec::Vec;
use core::mem;

use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::node::{PeerState, View};
use crate::sim::{Faults, Sim, SimAction};

/// The request rate during a burst. Followers go into reserve only while commits are milliseconds
/// apart.
const RUSH: u32 = 5_000;
/// The most bursts per run. More would overflow the clients' histories.
const RUSHES: u32 = 2;

pub(super) struct TargetedFaults {
    rng: Rng,
    rushes: u32,
    repairs: Vec<(Time, SimAction)>,
}

impl TargetedFaults {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            rng: Rng::stream(seed, 21),
            rushes: 0,
            repairs: Vec::new(),
        }
    }

    /// Makes the repairs that are due, and perhaps a fault of a family that the run has.
    pub(super) fn inject(&mut self, sim: &mut Sim) {
        let Some(faults) = sim.settings().faults else {
            return;
        };
        // A script acts only after all events of a moment.
        pass(sim, Span(0));
        for (due, repair) in mem::take(&mut self.repairs) {
            if due <= sim.now() {
                sim.intervene(&repair);
            } else {
                self.repairs.push((due, repair));
            }
        }
        match self.rng.below(16) {
            0 if faults.halves > 0 => self.cut_client(sim, &faults),
            1 | 2 if faults.crash > 0 => self.crash_in_rush(sim),
            3 if faults.crash > 0 => self.crash_when(sim, |view| view.transfer().is_some()),
            4..7 if faults.crash > 0 && faults.members > 0 => {
                self.crash_when(sim, |view| view.configuration().is_joint());
            }
            7..11 if faults.snapshot > 0 => self.stall_snapshot(sim),
            11 if faults.crash > 0 && faults.snapshot > 0 => {
                self.crash_when(sim, |view| {
                    view.paces_snapshots() && view.holds_frozen_copy()
                });
            }
            _ => {}
        }
    }

    fn cut_client(&mut self, sim: &mut Sim, faults: &Faults) {
        let clients = Vec::from_iter(sim.clients().map(|client| client.id));
        if let Some(&id) = clients.get(self.rng.below(clients.len() as u64) as usize) {
            sim.intervene(&SimAction::CutClient(id));
            let due = sim.now() + Span(self.rng.below(4 * faults.repair.0));
            self.repairs.push((due, SimAction::HealClient(id)));
        }
    }

    fn crash_in_rush(&mut self, sim: &mut Sim) {
        let settings = sim.settings();
        let can_form_reserve = settings.link.delay_max < settings.node.reserve_wait;
        let Some(usual) = settings.workload.map(|workload| workload.ops_per_second) else {
            return;
        };
        if !can_form_reserve || self.rushes == RUSHES || sim.leader().is_none() {
            return;
        }
        self.rushes += 1;
        let pace = |ops_per_second| SimAction::Workload { ops_per_second };
        sim.intervene(&pace(RUSH));
        pass(sim, Span(self.rng.between(150_000, 300_000)));
        let victim = NodeId(self.rng.between(1, sim.settings().nodes.into()));
        self.crash(sim, victim);
        sim.intervene(&pace(usual));
    }

    /// Crashes the leader if it gets into this state within a second.
    fn crash_when(&mut self, sim: &mut Sim, is_exposed: fn(View<'_>) -> bool) {
        if let Some(leader) = lie_in_wait(sim, |view| is_exposed(view).then(|| view.id())) {
            self.crash(sim, leader);
        }
    }

    /// Stalls the disk of a member that pulls a snapshot, while the leader's log moves on.
    fn stall_snapshot(&mut self, sim: &mut Sim) {
        let puller = |leader: View<'_>| {
            let mut peers = leader.peers().into_iter();
            Some(peers.find(|peer| peer.state == PeerState::Snapshot)?.id)
        };
        let Some(id) = lie_in_wait(sim, puller) else {
            return;
        };
        pass(sim, Span(self.rng.below(30_000)));
        sim.intervene(&SimAction::FreezeDisk(id));
        let due = sim.now() + Span::from_ms(self.rng.between(1_000, 10_000));
        self.repairs.push((due, SimAction::ThawDisk(id)));
    }

    fn crash(&mut self, sim: &mut Sim, id: NodeId) {
        sim.intervene(&SimAction::Kill(id));
        let due = sim.now() + Span::from_ms(self.rng.below(1_000));
        self.repairs.push((due, SimAction::Restart(id)));
    }
}

/// Polls the leader for up to a second, until `victim` returns a member.
fn lie_in_wait(sim: &mut Sim, victim: impl Fn(View<'_>) -> Option<NodeId>) -> Option<NodeId> {
    (0..500).find_map(|_| {
        pass(sim, Span::from_ms(2));
        victim(sim.leader_view()?)
    })
}

fn pass(sim: &mut Sim, span: Span) {
    sim.run_until(sim.now() + span, super::MOST_EVENTS);
}
