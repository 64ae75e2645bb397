//! A member must replace a damaged file, and its disk fails to store snapshots for a while.

use alloc::format;

use super::{FaultPhase, Flow, Over, Phase, SET_UP, WRITER};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::{Damage, NodeInput};
use crate::sim::{Property, Sim, SimAction};

impl FaultPhase<'_> {
    /// The member must keep running and keep its files, and finish the repair once it can.
    pub(super) fn fail_repair(&mut self) -> Flow {
        let victim = self.pick(self.voters.clone());
        let others = self.voters.iter().copied().filter(|id| *id != victim);
        let elsewhere = others.max().unwrap_or(victim);
        self.open_clients(victim, elsewhere)?;

        let health = move |sim: &Sim| {
            sim.node(victim)
                .map(|view| view.snapshot_health())
                .unwrap_or_default()
        };
        for _ in 0..2 {
            let before = health(self.sim);
            let sound_parts = self.rng.below(4) as u32;
            self.fail_saves(victim, Some(sound_parts))?;
            self.report_damage(victim, true);
            self.demand(
                Property::MajorityCommits,
                SET_UP,
                "a member gives up a snapshot that its disk has lost",
                |sim| health(sim).failures > before.failures,
            )?;
        }
        if self.voters.len() >= 3 && self.rng.chance(500) {
            self.fall_behind(victim)?;
        }
        let writes = self.sim.contenders[WRITER].writes;
        self.demand(
            Property::MajorityCommits,
            SET_UP,
            "writes continue after a failed repair",
            |sim| sim.contenders[WRITER].writes > writes + 1,
        )?;

        self.fail_saves(victim, None)?;
        let saved = health(self.sim).saved;
        // The scrubber asks again in each pass.
        for _ in 0..10 {
            self.report_damage(victim, true);
            if self.wait(Span::from_ms(2_000), |sim| health(sim).saved > saved)? {
                self.report_damage(victim, false);
                self.sim.intervene(&SimAction::Kill(victim));
                self.sim.intervene(&SimAction::Restart(victim));
                return self.pass(Span::from_ms(500));
            }
        }
        let text = format!("member {victim} does not repair its files on a healthy disk");
        self.fail(Property::MajorityCommits, text)
    }

    fn report_damage(&mut self, id: NodeId, is_damaged: bool) {
        let mut damage = Damage::default();
        damage.data = is_damaged;
        self.sim.notify(id, NodeInput::Damage(damage));
    }

    fn fail_saves(&mut self, id: NodeId, sound_parts: Option<u32>) -> Flow {
        self.sim.member_mut(id).ok_or(Over)?.disk.sound_parts = sound_parts;
        Ok(())
    }

    /// Lets the others compact their logs without the member, which may then have to pull a
    /// snapshot that it cannot store either.
    fn fall_behind(&mut self, victim: NodeId) -> Flow {
        self.sim.intervene(&SimAction::Isolate(victim));
        self.pass(Span::from_ms(3_000))?;
        for id in self.voters.clone() {
            self.sim.intervene(&SimAction::TakeSnapshot(id));
        }
        self.pass(Span::from_ms(500))?;
        self.sim.intervene(&SimAction::Rejoin(victim));
        self.pass(Span::from_ms(1_000))
    }
}
