//! Episodes in which members leave, and membership changes overlap with faults or each other.

use alloc::format;

use otterkeeper_node::lifecycle::{Intent, Phase};

use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::members::MemberRole;
use crate::sim::Property;
use crate::sim::swarm::lifecycle::network::ends;
use crate::sim::swarm::lifecycle::{SERVERS, World};
use crate::sim::swarm::{Flow, Over};

/// Long enough for a change to take effect, and for a leader to notice that a member is down.
const QUIET: Span = Span::from_ms(4_000);

impl World {
    fn remove(&mut self, id: NodeId) -> Flow {
        self.wanted.remove(&id);
        let mut asked = None;
        self.work_until(|world| {
            let Some(members) = world
                .leader()
                .map(|leader| leader.machine().members().clone())
            else {
                return false;
            };
            // A new leader holds an inherited removal back, until the operator asks again.
            let term = world.leader().map(|leader| leader.term());
            let is_due = members.wanted().member(id).is_some()
                || members.settled().member(id).is_some() && asked != term;
            if is_due && world.change(id, None).is_some() {
                asked = term;
            }
            members
                .wanted()
                .member(id)
                .or(members.settled().member(id))
                .is_none()
        })
    }

    pub(super) fn shrink(&mut self) -> Flow {
        self.name("shrunk");
        let id = self.pick(&self.voters());
        let is_away = self.rng.chance(400);
        if is_away {
            self.kill(id);
        }
        self.risk_chaos();
        self.remove(id)?;
        self.settle()?;
        if is_away && self.server(id).run.is_none() {
            self.name("the removed server comes back");
            self.start(id, Intent::Serve);
            self.pass(QUIET)?;
            self.demand_write("a removed server has come back")?;
        }
        if let Some(status) = self.status(id) {
            self.reach(status.phase);
        }
        self.wipe(id);
        Ok(())
    }

    /// A voter is lost while a new server is stuck. It must be removed or replaced all the same.
    pub(super) fn lose_member_during_change(&mut self) -> Flow {
        self.name("a loss during a change");
        let lost = self.pick(&self.voters());
        let stuck = self.add_stuck_voter()?;
        self.wipe(lost);
        if self.rng.chance(500) {
            self.remove(lost)?;
        } else {
            self.work_until(|world| world.is_in_place(lost))?;
        }
        match self.rng.below(3) {
            0 => self.wipe(stuck),
            1 => {
                self.remove(stuck)?;
                self.wipe(stuck);
            }
            _ => self.thaw(stuck),
        }
        Ok(())
    }

    /// Adds a voter whose disk hangs, so that its promotion stays pending.
    fn add_stuck_voter(&mut self) -> Result<NodeId, Over> {
        let id = self.want(MemberRole::Voter).ok_or(Over)?;
        self.with_disk(id, |disk| disk.freeze());
        self.work_until(|world| {
            world
                .status(id)
                .is_some_and(|status| status.phase == Phase::Joining)
        })?;
        Ok(id)
    }

    fn thaw(&mut self, id: NodeId) {
        let (now, mut rng) = (self.now, self.rng.clone());
        self.with_disk(id, |disk| disk.thaw(now, &mut rng));
    }

    /// While a promotion is pending, the operator removes voters and cancels changes, and a voter
    /// fails. No command is forced, so the cluster must keep its majority.
    pub(super) fn change_ones_mind(&mut self) -> Flow {
        self.name("overlapping changes");
        let voters = self.voters();
        let stuck = self.add_stuck_voter()?;
        let (leaving, failing) = (self.pick(&voters), self.pick(&voters));
        for step in 0..5 {
            self.pass(QUIET)?;
            match step {
                _ if self.rng.chance(150) => {}
                0 => drop(self.change(leaving, None)),
                1 => self.kill_if_spare(failing),
                2 | 4 => drop(self.cancel(stuck)),
                _ if self.rng.chance(500) => drop(self.cancel(leaving)),
                _ => drop(self.change(failing, None)),
            }
        }
        self.pass(QUIET)?;
        self.demand_write("unforced changes of the members")?;

        // The operator accepts the cluster's current target membership.
        let members = self.leader().ok_or(Over)?.machine().members();
        let wanted = members.wanted().members().iter();
        self.wanted = wanted.map(|member| (member.id, member.role)).collect();
        self.thaw(stuck);
        if !self.wanted.contains_key(&stuck) {
            self.wipe(stuck);
        }
        self.settle()?;
        for id in SERVERS {
            if !self.wanted.contains_key(&id) {
                self.wipe(id);
            }
        }
        Ok(())
    }

    fn kill_if_spare(&mut self, id: NodeId) {
        let can_spare = self.leader().is_some_and(|leader| {
            let members = leader.configuration();
            !members.is_joint() && members.voters().count() >= 3
        });
        if can_spare {
            self.kill(id);
        }
    }

    /// Demands that the main cluster accepts a write soon, without the operator's help.
    pub(super) fn demand_write(&mut self, after: &str) -> Flow {
        let count = |world: &Self| Some(world.writes.get(&world.main?)?.count);
        let (before, until) = (count(self), self.now + Span::from_ms(20_000));
        while count(self) == before {
            if self.now > until {
                let text = format!("the cluster accepts no writes after {after}");
                self.breach(Property::MajorityCommits, text);
            }
            self.pass(Span::from_ms(100))?;
        }
        Ok(())
    }

    /// A voter is replaced while another one, cut off from the leader, still knows the old replica.
    pub(super) fn replace_beside_laggard(&mut self) -> Flow {
        if self.voters().len() < 5 {
            self.grow(5 - self.voters().len())?;
            self.settle()?;
        }
        let leader = self.leader().ok_or(Over)?.id();
        let mut followers = self.voters();
        followers.retain(|id| *id != leader);
        if followers.len() < 4 {
            return Ok(());
        }
        self.name("a replacement beside a laggard");
        followers.rotate_left(self.rng.below(4) as usize);
        let (lost, laggard) = (followers[0], followers[1]);
        self.network.cut = Some(ends(leader, laggard));
        self.lose_disk(lost, self.voters());
        self.handicap(lost)?;
        self.work_until(|world| world.is_in_place(lost))?;
        self.network.cut = None;
        Ok(())
    }
}
