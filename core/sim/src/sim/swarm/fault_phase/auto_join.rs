//! Servers with empty disks that the leader adds automatically, as with the setting `auto-join`.

use alloc::format;

use super::{FaultPhase, Flow, Over, Phase, SET_UP, TICK, is_settled, is_settled_with};
use crate::base::id::{NodeId, ReplicaId};
use crate::base::time::{Span, Time};
use crate::members::{Member, MemberRole};
use crate::node::Admin;
use crate::sim::{Property, Sim, SimAction};

const GUARANTEE: Property = Property::AutoJoinIsSafe;
/// How long a member must be silent before its disk counts as lost.
const SILENCE: Span = Span::from_ms(2_000);

/// What the fault phase has done to the cluster, and the leader must respect.
#[derive(Default)]
struct Past {
    removed: Option<NodeId>,
    /// When the disks were lost.
    wiped_at: Time,
}

impl FaultPhase<'_> {
    /// Lets the empty servers join a new cluster of one, except those that the lost cluster had
    /// removed.
    pub(super) fn grow(&mut self) -> Flow {
        let is_whole = |sim: &Sim| {
            let Some(leader) = sim.leader_view() else {
                return false;
            };
            let members = leader.machine().members();
            is_settled(sim)
                && sim
                    .nodes()
                    .all(|id| sim.is_counted_on(id) || members.was_removed(id))
        };
        self.demand_joins(&Past::default(), "the empty servers join", is_whole)?;
        self.voters = self
            .sim
            .latest_configuration()
            .ok_or(Over)?
            .voters()
            .collect();
        self.learners.clear();
        Ok(())
    }

    /// Removes a member if the cluster can spare one, and then loses its disk and up to two more.
    pub(super) fn lose_disks(&mut self) -> Flow {
        let mut past = Past::default();
        if 4 <= self.voters.len() {
            let id = self.pick(self.voters.clone());
            self.voters.retain(|voter| *voter != id);
            self.set_members()?;
            self.sim.intervene(&SimAction::Wipe(id));
            past.removed = Some(id);
        }
        let mut kept = self.voters.clone();
        for _ in 0..self.rng.between(1, 2).min(kept.len() as u64 - 1) {
            let id = self.pick(kept.clone());
            kept.retain(|voter| *voter != id);
            self.sim.intervene(&SimAction::Wipe(id));
        }
        past.wiped_at = self.sim.now();
        if 2 * kept.len() <= self.voters.len() {
            let survivor = self.sim.node(kept[0]).ok_or(Over)?;
            let before = survivor.configuration().clone();
            let has_changed = |sim: &Sim| {
                sim.running()
                    .any(|view| kept.contains(&view.id()) && *view.configuration() != before)
            };
            return if self.join_until(&past, SILENCE.times(2), has_changed)? {
                self.fail(GUARANTEE, "a minority changes the members".into())
            } else {
                Ok(())
            };
        }
        // The next leader must finish what this one began, and remember the removal.
        let calm = Span(self.rng.below(SILENCE.0 * 2));
        self.join_until(&past, calm, |_| false)?;
        let id = self.sim.leader().unwrap_or(kept[0]);
        self.sim.intervene(&SimAction::Kill(id));
        self.sim.intervene(&SimAction::Restart(id));
        let voters = self.voters.clone();
        let is_whole = |sim: &Sim| is_settled_with(sim, &voters);
        self.demand_joins(&past, "the lost disks are replaced", is_whole)
    }

    fn demand_joins(&mut self, past: &Past, what: &str, is_done: impl Fn(&Sim) -> bool) -> Flow {
        if self.join_until(past, SET_UP.times(2), is_done)? {
            Ok(())
        } else {
            self.fail(GUARANTEE, format!("not in time: {what}"))
        }
    }

    /// Does what a server's driver does, until a condition holds. Returns false if it does not hold
    /// within `limit`.
    fn join_until(
        &mut self,
        past: &Past,
        limit: Span,
        is_done: impl Fn(&Sim) -> bool,
    ) -> Result<bool, Over> {
        let until = self.sim.now() + limit;
        while !self.wait(TICK.times(2), &is_done)? {
            if until <= self.sim.now() {
                return Ok(false);
            }
            for id in self.sim.nodes() {
                self.apply_as(id, past)?;
            }
        }
        Ok(true)
    }

    /// Offers the leader an empty server with this ID. If that member is healthy, the server is an
    /// impostor.
    fn apply_as(&mut self, id: NodeId, past: &Past) -> Flow {
        let Some(leader) = self.sim.leader_view() else {
            return Ok(());
        };
        let is_well = self.sim.is_counted_on(id);
        let mut applicant: Member = self.sim.as_member(id, MemberRole::Voter).ok_or(Over)?;
        if is_well {
            applicant.replica = ReplicaId(u128::MAX - 1);
        }
        let Ok(request) = leader.auto_join(&applicant, SILENCE) else {
            return Ok(());
        };
        let is_replacement = leader.machine().members().settled().member(id).is_some();
        // Silence counts from the old replica's last reply, which can slightly precede the disk
        // loss. Half the limit is an ample margin.
        let is_early = self.sim.now() < past.wiped_at + Span(SILENCE.0 / 2);
        if is_well || is_replacement && is_early {
            return self.fail(
                GUARANTEE,
                format!("member {id} is replaced without having been silent"),
            );
        }
        if past.removed == Some(id) {
            return self.fail(
                GUARANTEE,
                format!("member {id} was removed, and joins again"),
            );
        }
        let leader = leader.id();
        self.sim.admin(leader, Admin::Reconfigure(request));
        Ok(())
    }
}
