//! The loss of a whole cluster, and its restore or recovery while the clients keep running.

use alloc::format;
use alloc::vec::Vec;

use super::{FaultPhase, Flow, HOLDER, Over, Phase, SET_UP, TIMEOUT, WAITER, WRITER};
use crate::base::id::{NodeId, SessionId};
use crate::base::time::Span;
use crate::node::Inheritance;
use crate::sim::workload::contender::Task;
use crate::sim::{Property, Sim, SimAction};

const GUARANTEE: Property = Property::NoSessionOutlivesHistory;

impl FaultPhase<'_> {
    /// Takes a backup, lets the lock change hands, and restores the backup twice.
    pub(super) fn restore(&mut self) -> Flow {
        let id = self.sim.leader().ok_or(Over)?;
        let (meta, state) = self.sim.node(id).ok_or(Over)?.frozen();
        let backup = Inheritance::new(state, meta.last, meta.stamp);
        self.pass_lock()?;
        for _ in 0..2 {
            self.stop_all()?;
            self.start_anew(id, backup.clone())?;
        }
        Ok(())
    }

    /// Recovers from a member that has missed the last change of the lock's holder, if the cluster
    /// can spare one.
    pub(super) fn recover(&mut self) -> Flow {
        let id = self.pick(self.voters.clone());
        if 3 <= self.voters.len() {
            self.sim.intervene(&SimAction::Kill(id));
        }
        self.pass_lock()?;
        self.stop_all()?;
        let disk = self.sim.member(id).ok_or(Over)?.disk.image();
        match Inheritance::of_disk(disk) {
            Ok(data) => self.start_anew(id, data),
            Err(error) => self.fail(GUARANTEE, error.0),
        }
    }

    fn pass_lock(&mut self) -> Flow {
        let now = self.sim.now();
        self.sim.contenders[HOLDER].assign(Task::Unlock, now);
        let has_passed = |sim: &Sim| sim.contenders[WAITER].holds();
        // The delete may be lost with its connection. The holder then finds that it still has the
        // lock.
        self.wait(Span::from_ms(5_000), has_passed)?;
        let now = self.sim.now();
        self.sim.contenders[HOLDER].assign(Task::Lock, now);
        Ok(())
    }

    fn stop_all(&mut self) -> Flow {
        self.kill_workers();
        for id in self.sim.nodes() {
            self.sim.intervene(&SimAction::Kill(id));
        }
        let downtime = Span::from_ms(self.rng.between(100, 3_000));
        self.pass(downtime)
    }

    /// Founds the new cluster, and checks what happens to the sessions of the lost one.
    fn start_anew(&mut self, id: NodeId, data: Inheritance) -> Flow {
        self.sim.found_anew(id, data);
        let sessions = |sim: &Sim| -> Vec<SessionId> {
            let all = sim
                .node(id)
                .into_iter()
                .flat_map(|view| view.machine().sessions());
            let short = all.filter(|(_, session)| u64::from(session.timeout_ms) == TIMEOUT.as_ms());
            short.map(|(id, _)| id).collect()
        };
        let earlier = sessions(self.sim);
        let count = |sim: &Sim| {
            sessions(sim)
                .iter()
                .filter(|id| earlier.contains(id))
                .count()
        };
        if self.wait(TIMEOUT, |sim| count(sim) < earlier.len())? {
            let text = format!(
                "an earlier session lost its ephemeral znodes within {} ms",
                TIMEOUT.as_ms()
            );
            return self.fail(GUARANTEE, text);
        }
        self.demand(
            GUARANTEE,
            Span::from_ms(2_500),
            "all earlier sessions end",
            |sim| count(sim) == 0,
        )?;
        let know = |sim: &Sim| {
            sim.contenders[..WRITER]
                .iter()
                .all(|contender| !contender.is_orphan())
        };
        self.demand(
            GUARANTEE,
            SET_UP,
            "the clients learn that they have expired",
            know,
        )?;
        let is_held = |sim: &Sim| sim.contenders.iter().any(|contender| contender.holds());
        self.demand(GUARANTEE, SET_UP, "the lock is taken again", is_held)?;
        self.grow()
    }
}
