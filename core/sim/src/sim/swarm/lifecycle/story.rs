//! How a cluster is founded, and the episodes that follow.

mod changes;
mod defects;
mod disasters;
mod returns;
mod short;
mod strangers;

use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::{Input, Intent, TakeOverRequest};

pub use self::short::Episode;
use super::operator::mirror;
use super::server::FAST_DISK;
use super::zookeeper::{self, Fence, ZooKeeper};
use super::{Flow, Over, SERVERS, World};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::members::MemberRole;
use crate::node::{Admin, Inheritance};
use crate::sim::verify::monitor::HAND_OVER;
use crate::sim::world::clock::Clock;
use crate::sim::{DiskProfile, Property, SimAction};

const EPISODES: usize = 4;

impl World {
    pub(super) fn live(&mut self) -> Flow {
        let founders = &SERVERS[..self.pick(&[1, 1, 2, 3, 3])];
        self.want_founders(founders);
        self.risk_chaos();
        match self.rng.below(8) {
            0 => self.swap(founders),
            1 => self.import(founders)?,
            2..5 => self.mirror(founders)?,
            5 => self.name("founded"),
            _ => self.init()?,
        }
        self.settle()?;
        for _ in 0..EPISODES {
            let (voters, has_room) = (self.voters().len(), self.wanted.len() < SERVERS.len());
            self.main_sim()?.pass_lock();
            match self.rng.below(19) {
                _ if self.wanted.len() == 1 && self.auto_join => self.put_back_sole_voter()?,
                _ if voters < 3 && has_room => self.grow(2)?,
                0 | 1 if has_room => self.grow(1)?,
                2 if has_room => self.lose_member_during_change()?,
                3 if voters > 3 => self.shrink()?,
                4 => self.cut_off_leader()?,
                5 => self.disaster()?,
                6 if has_room => self.change_ones_mind()?,
                7 => self.put_back_old_image()?,
                8 if voters == 3 => self.switch_on_retired()?,
                9 => self.replace_beside_laggard()?,
                10 if voters >= 3 => self.set_clock_ahead()?,
                11 if voters >= 3 => self.lose_directory()?,
                12 => self.corrupt_memory()?,
                13 if voters == 3 => self.return_superseded()?,
                14 if !self.auto_join => self.pose_as_member()?,
                15 if has_room => self.offer_weaker_server()?,
                _ => self.lose_disks()?,
            }
            self.settle()?;
            self.end_handicaps();
        }
        self.audit()
    }

    pub(super) fn want_founders(&mut self, founders: &[NodeId]) {
        self.wanted
            .extend(founders.iter().map(|id| (*id, MemberRole::Voter)));
        self.renew_lists();
    }

    fn end_handicaps(&mut self) {
        self.clusters
            .values_mut()
            .for_each(|sim| sim.net.narrow.clear());
        self.has_slow_disk = false;
        for id in SERVERS {
            self.with_disk(id, |disk| disk.profile = FAST_DISK);
        }
    }

    fn name(&mut self, episode: &str) {
        self.outcome.plan += &format!(", {episode}");
        self.outcome.log.push(format!("--- {episode}"));
    }

    fn init(&mut self) -> Flow {
        self.name("initialised");
        self.servers
            .iter_mut()
            .for_each(|server| server.needs_init = true);
        self.is_new = true;
        self.work_until(|world| {
            world
                .servers
                .iter()
                .any(|server| server.cluster().is_some())
        })?;
        self.is_new = false;
        Ok(())
    }

    fn risk_chaos(&mut self) {
        if self.rng.chance(600) {
            self.chaos_until = self.now + self.span(2_000, 10_000);
        }
    }

    fn voters(&self) -> Vec<NodeId> {
        self.wanted
            .iter()
            .filter(|(_, role)| role.votes())
            .map(|(id, _)| *id)
            .collect()
    }

    /// Lists all voters in every settings file.
    fn renew_lists(&mut self) {
        let voters = self.voters();
        self.servers
            .iter_mut()
            .for_each(|server| server.listed.clone_from(&voters));
        self.lists.push(voters);
    }

    fn swap(&mut self, founders: &[NodeId]) {
        self.name("swapped");
        let mut zookeeper = ZooKeeper::new(Fence::Lost);
        zookeeper
            .files
            .extend(founders.iter().map(|id| (*id, zookeeper.zxid)));
        if founders.len() == 3 {
            zookeeper
                .files
                .insert(self.pick(founders), self.pick(&[0, zookeeper.zxid - 1]));
        }
        self.zookeeper = Some(zookeeper);
    }

    fn import(&mut self, founders: &[NodeId]) -> Flow {
        self.name("imported");
        let zxid = self.zookeeper.insert(ZooKeeper::new(Fence::Lost)).zxid;
        self.backup = Some(zookeeper::data(zxid, false));
        let home = self.pick(founders);
        self.fill_directory(home, &Intent::Import)
    }

    /// Runs a command until it has touched the directory, and then leaves it to the operator.
    fn fill_directory(&mut self, id: NodeId, intent: &Intent) -> Flow {
        let before = self.server(id).record.clone();
        while self.server(id).record == before && self.server(id).refused.is_none() {
            self.start(id, intent.clone());
        }
        let lost = self.main;
        self.work_until(|world| {
            world
                .server(id)
                .cluster()
                .is_some_and(|cluster| Some(cluster) != lost)
        })?;
        self.main = self.server(id).cluster();
        Ok(())
    }

    fn mirror(&mut self, founders: &[NodeId]) -> Flow {
        self.name("mirrored");
        self.zookeeper = Some(ZooKeeper::new(Fence::Open));
        let home = self.pick(founders);
        if founders.len() > 1 && self.rng.chance(400) {
            // Someone tries `serve` first.
            self.start(home, Intent::Serve);
            self.pass(Span::from_ms(1_500))?;
            self.kill(home);
        }
        self.server_mut(home).command = mirror();
        let all = self.wanted.clone();
        let are_late = self.rng.chance(300);
        self.wanted.retain(|id, _| *id == home || !are_late);
        self.work_until(|world| {
            let mirror = world
                .server(home)
                .record
                .as_ref()
                .and_then(|record| record.mirror());
            mirror.is_some_and(|mirror| !mirror.ports.open.is_empty())
        })?;
        self.risk_chaos();
        let end = if self.rng.chance(200) {
            Fence::Lost
        } else {
            Fence::Closed
        };
        let request = self.pick(&[TakeOverRequest::Requested, TakeOverRequest::Ordered]);
        for fence in [Fence::Open, self.pick(&[Fence::Leaky, end]), end] {
            self.zookeeper.as_mut().ok_or(Over)?.fence = fence;
            let until = self.now + self.span(1_000, 5_000);
            self.work_until(|world| {
                world.tell(home, Input::TakeOverRequest(request));
                world.now > until
            })?;
        }
        self.wanted = all;
        let request = if end == Fence::Lost {
            TakeOverRequest::Forced
        } else {
            request
        };
        self.work_until(|world| {
            world.tell(home, Input::TakeOverRequest(request));
            !world.writes.is_empty()
        })?;
        self.settle()?;
        self.pass(Span::from_ms(500))?;
        self.check_alarm(home);
        self.server_mut(home).command = Intent::Serve;
        Ok(())
    }

    /// The mirror raises its alarm if and only if it can see that ZooKeeper has accepted further
    /// writes.
    fn check_alarm(&mut self, id: NodeId) {
        let Some((zookeeper, run)) = self.zookeeper.as_ref().zip(self.server(id).run.as_ref())
        else {
            return;
        };
        let has_gone_on = self
            .view(id)
            .is_some_and(|view| zookeeper::copied(view) < zookeeper.zxid);
        if zookeeper.fence != Fence::Lost
            && has_gone_on != run.lifecycle.late_write_alarm().is_some()
        {
            let text = format!("the alarm is wrong: ZooKeeper has later writes: {has_gone_on}");
            self.breach(Property::MirrorHasData, text);
        }
    }

    /// Adds a server with an empty disk to the intended membership.
    fn want(&mut self, role: MemberRole) -> Option<NodeId> {
        let id = SERVERS
            .into_iter()
            .find(|id| !self.wanted.contains_key(id))?;
        // An ID that was removed may be in an old list, which its server must not act on.
        self.server_mut(id).listed = self.voters();
        self.wanted.insert(id, role);
        Some(id)
    }

    fn grow(&mut self, count: usize) -> Flow {
        self.name("grown");
        if self.network.delays.is_empty() && self.rng.chance(250) {
            self.add_distant_learner()?;
        }
        let new = Vec::from_iter((0..count).filter_map(|_| self.want(MemberRole::Voter)));
        if let Some(id) = new.last() {
            self.handicap(*id)?;
        }
        if self.rng.chance(300) {
            self.lists.push(self.voters());
        }
        if self.rng.chance(200) {
            self.name("cluster-id");
            self.servers
                .iter_mut()
                .for_each(|server| server.cluster_id = self.main);
        }
        self.risk_chaos();
        Ok(())
    }

    fn add_distant_learner(&mut self) -> Flow {
        let Some(id) = self.want(MemberRole::Learner) else {
            return Ok(());
        };
        self.name("a distant learner");
        self.network.delays.insert(id, Span::from_ms(250));
        self.settle()?;
        self.pass(Span::from_ms(6_000))
    }

    /// Sometimes gives a server that is about to join a slow disk or a narrow link.
    fn handicap(&mut self, id: NodeId) -> Flow {
        if self.rng.chance(250) {
            self.slow_down_disk(id);
        } else if self.rng.chance(80) {
            self.prolong_copy(id)?;
        }
        Ok(())
    }

    fn slow_down_disk(&mut self, id: NodeId) {
        self.name("a slow disk");
        self.has_slow_disk = true;
        let sync = self.span(250, 2_000);
        self.log(id, &format!("each sync takes {} ms", sync.as_ms()));
        let (min, max) = (sync, sync);
        self.with_disk(id, |disk| disk.profile = DiskProfile { min, max });
    }

    fn prolong_copy(&mut self, id: NodeId) -> Flow {
        let Some(leader) = self.leader().map(|view| view.id()) else {
            return Ok(());
        };
        let now = self.now;
        self.add_ballast(leader)?;
        self.name("a long copy");
        self.sim_of(leader).ok_or(Over)?.net.narrow.insert(id, now);
        Ok(())
    }

    /// Any voter leads and is cut off, while its clients keep reading.
    fn cut_off_leader(&mut self) -> Flow {
        self.name("a leader cut off");
        let id = self.pick(&self.voters());
        if let Some(leader) = self.leader() {
            self.admin(leader.id(), Admin::Transfer { to: Some(id) });
        }
        self.pass(Span::from_ms(1_500))?;
        self.network.cut_off.insert(id);
        if self.rng.chance(500) {
            // The others come back with other settings, and must still keep their promises.
            for other in self.voters().into_iter().filter(|voter| *voter != id) {
                self.kill(other);
                self.start(other, Intent::Serve);
            }
        }
        self.pass(Span::from_ms(3_000))?;
        self.network.cut_off.clear();
        Ok(())
    }

    /// The leader's clock jumps an hour ahead, until the operator stops the server and resets it.
    fn set_clock_ahead(&mut self) -> Flow {
        self.name("a wrong clock");
        let (node, by) = (self.leader().ok_or(Over)?.id(), Span::from_ms(3_600_000));
        self.main_sim()?
            .intervene(&SimAction::ClockJump { node, by });
        self.pass(HAND_OVER + Span::from_ms(1_000))?;
        self.kill(node);
        let sim = self.main_sim()?;
        let right = Clock::new(sim.now);
        sim.member_mut(node)
            .ok_or(Over)?
            .change_clock(|clock| *clock = right);
        sim.compare_clocks();
        Ok(())
    }

    /// A minority loses its disks, and restarts with any peer list that was ever in use.
    fn lose_disks(&mut self) -> Flow {
        self.name("lost disks");
        let (voters, list) = (self.voters(), self.pick(&self.lists.clone()));
        if voters.len() < 3 {
            return Ok(());
        }
        let mut lost = Vec::from_iter(list.iter().copied().filter(|id| voters.contains(id)));
        if lost.is_empty() || 2 * lost.len() >= voters.len() {
            lost = Vec::from([self.pick(&voters)]);
        }
        for id in &lost {
            self.lose_disk(*id, list.clone());
        }
        self.handicap(lost[0])?;
        // An empty server listens for an existing cluster before founding one, which works only if
        // a member reaches it. Otherwise, the new cluster must yield.
        let may_split = self
            .server(lost[0])
            .cluster_id
            .is_none()
            .then_some(self.now);
        match self.rng.below(5) {
            0 => {
                self.name("nobody gets through");
                self.may_split = may_split;
                self.network.cut_off.extend(lost);
                let silence = Span::from_ms(self.pick(&[6_000, 6_000, 65_000]));
                self.may_meet_late = silence > Span::from_ms(60_000);
                self.work_for(silence)?;
                self.network.cut_off.clear();
            }
            1 => {
                self.may_split = may_split;
                self.may_meet_late = true;
                self.risk_chaos();
            }
            2 if list.len() > 2 * lost.len() && may_split.is_some() => {
                self.name("a needless restore");
                self.back_up();
                self.start(lost[0], Intent::Restore);
            }
            _ => {}
        }
        Ok(())
    }

    fn lose_disk(&mut self, id: NodeId, listed: Vec<NodeId>) {
        self.wipe(id);
        self.server_mut(id).listed = listed;
        // An empty server may not hear of the cluster, and an imported cluster never yields, so the
        // manual says to remove ZooKeeper's files.
        if let Some(zookeeper) = &mut self.zookeeper {
            zookeeper.files.remove(&id);
        }
    }

    fn back_up(&mut self) {
        let views = self.wanted.keys().filter_map(|id| self.view(*id));
        let frozen = views
            .max_by_key(|view| view.applied())
            .map(|view| view.frozen());
        self.backup = frozen.map(|(meta, state)| Inheritance::new(state, meta.last, meta.stamp));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With the small snapshot parts of a lifecycle run, the copy would miss the deadline on the
    /// learner's own link.
    #[test]
    fn a_run_may_end_while_a_distant_learner_receives_a_snapshot() {
        let live = |world: &mut World| {
            let [founder, learner, ..] = SERVERS;
            world.want_founders(&[founder]);
            // An imported cluster has no log from the start, so each new member needs a snapshot.
            world.import(&[founder])?;
            world.settle()?;
            world.add_ballast(founder)?;
            world.admin(founder, Admin::TakeSnapshot);
            world.want(MemberRole::Learner);
            world.network.delays.insert(learner, Span::from_ms(250));
            world.work_until(|world| {
                world
                    .view(learner)
                    .is_some_and(|view| view.leader().is_some())
            })?;
            world.audit()
        };
        let mut world = World::new(1, None);
        world.auto_join = false;
        let flow = live(&mut world);
        assert_eq!(world.outcome.failure, None);
        assert!(flow.is_ok());
    }
}
