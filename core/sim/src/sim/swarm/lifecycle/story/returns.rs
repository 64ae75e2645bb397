//! Episodes in which something from the past comes back: an older image of a disk, or the machines
//! of a retired cluster.

use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::{Intent, Phase, Uid};

use crate::base::time::Span;
use crate::members::MemberRole;
use crate::sim::swarm::lifecycle::{SERVERS, World};
use crate::sim::swarm::{Flow, Over};
use crate::sim::{Property, SimAction};

impl World {
    /// A follower's machine is rolled back. It has forgotten its votes, so it must stop.
    pub(super) fn put_back_old_image(&mut self) -> Flow {
        let leader = self.leader().ok_or(Over)?.id();
        let mut followers = self.voters();
        followers.retain(|id| *id != leader);
        if followers.len() < 2 {
            return Ok(());
        }
        self.name("an old image");
        let id = self.pick(&followers);
        let record = self.server(id).record.clone();
        self.with_disk(id, |disk| disk.copy());
        self.pass(Span::from_ms(5_000))?;
        self.kill(id);
        if self.rng.chance(600) {
            // The next leader knows only from its peers what the follower had.
            self.kill(leader);
            self.start(leader, Intent::Serve);
            self.pass(Span::from_ms(6_000))?;
        }
        let server = self.server_mut(id);
        (server.record, server.is_old_copy) = (record, server.disk.put_back());
        self.start(id, Intent::Serve);
        self.pass(Span::from_ms(5_000))?;
        if self.view(id).is_some_and(|view| view.outage().is_none()) {
            let text = format!("server {id} serves from an older image of its disk");
            self.breach(Property::ShortLogStopsStart, text);
        }
        self.lose_disk(id, self.voters());
        Ok(())
    }

    /// A single server grows into a cluster, and is then rolled back to when it was alone. It
    /// elects itself, and may serve until a peer reports the rollback. After that it must never
    /// serve, even after a restart.
    pub(super) fn put_back_sole_voter(&mut self) -> Flow {
        let id = self.leader().ok_or(Over)?.id();
        let record = self.server(id).record.clone();
        // What the image commits contradicts the cluster, so it needs checks of its own.
        let mut image = self.main_sim()?.clone();
        image.intervene(&SimAction::Kill(id));
        self.grow(2)?;
        self.settle()?;
        self.end_handicaps();
        self.pass(Span::from_ms(10_000))?;

        self.name("an image of the only voter");
        self.kill(id);
        image.run_until(self.now, u64::MAX);
        let (fork, listed) = (Uid(self.rng.next_u64().into()), self.voters());
        // Include the learners: evidence from an unknown address must not mark the server as an old
        // copy.
        let members = Vec::from_iter(self.wanted.keys().copied());
        let server = self.server_mut(id);
        server.disk = image.member(id).ok_or(Over)?.disk.clone();
        (server.record, server.is_old_copy) = (record, true);
        (server.fork, server.listed) = (Some(fork), members);
        self.clusters.insert(fork, image);
        self.may_split = Some(self.now);
        for _ in 0..3 {
            // Each time, it has elected itself before any member gets through.
            self.network.cut_off.insert(id);
            self.start(id, Intent::Serve);
            self.pass(Span::from_ms(2_000))?;
            self.network.cut_off.clear();
            self.pass(Span::from_ms(3_000))?;
            self.may_split = None;
            let is_marked = self
                .status(id)
                .is_some_and(|status| status.phase == Phase::OldCopy);
            if !is_marked || self.view(id).is_none_or(|view| view.leader().is_some()) {
                let text = format!("server {id} does not stand aside as an old copy");
                self.breach(Property::ShortLogStopsStart, text);
            }
            self.kill(id);
        }
        self.lose_disk(id, listed);
        self.clusters.remove(&fork);
        self.writes.remove(&fork);
        Ok(())
    }

    /// A new cluster reuses the ID and address of one of three retired machines. The other two are
    /// switched on again, when the new cluster is named or no longer young.
    pub(super) fn switch_on_retired(&mut self) -> Flow {
        self.name("retired machines");
        let old_list = self.voters();
        let mut retired = old_list.clone();
        let reused = retired.remove(self.rng.below(3) as usize);
        for id in SERVERS {
            if retired.contains(&id) {
                self.kill(id);
            } else {
                self.wipe(id);
            }
            let server = self.server_mut(id);
            (server.cluster_id, server.needs_init) = (None, false);
        }
        // A handshake that is still in flight would rightly keep the new cluster from forming, and
        // the distant learner's link is too slow for a voter.
        self.pass(Span::from_ms(500))?;
        self.network.delays.clear();
        let spare = SERVERS.into_iter().filter(|id| !old_list.contains(id));
        let founders = Vec::from_iter(spare.take(2).chain([reused]));
        self.wanted = founders.iter().map(|id| (*id, MemberRole::Voter)).collect();
        (self.main, self.zookeeper) = (None, None);
        self.lists.clear();
        self.renew_lists();
        self.settle()?;

        if self.rng.chance(750) {
            self.name("cluster-id");
            for id in founders {
                self.server_mut(id).cluster_id = self.main;
                self.kill(id);
            }
            self.settle()?;
        } else {
            self.pass(Span::from_ms(61_000))?;
        }

        self.may_split = Some(self.now);
        for id in &retired {
            self.server_mut(*id).listed.clone_from(&old_list);
            self.start(*id, Intent::Serve);
        }
        self.pass(Span::from_ms(6_000))?;
        for id in retired {
            self.wipe(id);
        }
        self.demand_write("retired machines were switched on")
    }
}

// Scripts drive nodes only. Handshakes and the mark belong to the lifecycle, which only this
// simulation runs.
#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Flaw;

    /// Runs a lifecycle with only this episode, and returns its failure, if any.
    fn roll_back_sole_voter(seed: u64, flaw: Option<Flaw>) -> Option<&'static str> {
        let mut world = World::new(seed, flaw);
        world.auto_join = true;
        world.wanted.insert(SERVERS[0], MemberRole::Voter);
        world.renew_lists();
        let flow = world
            .settle()
            .and_then(|()| world.put_back_sole_voter())
            .and_then(|()| world.settle());
        assert_eq!(flow.is_err(), world.outcome.failure.is_some());
        world.outcome.failure.map(|failure| failure.name)
    }

    #[test]
    fn an_old_copy_of_a_sole_voter_stands_aside_for_good() {
        for seed in 1..=3 {
            assert_eq!(roll_back_sole_voter(seed, None), None, "seed {seed}");
        }
    }

    #[test]
    #[cfg(feature = "planted")]
    fn without_the_mark_it_does_not() {
        for seed in 1..=3 {
            let failure = roll_back_sole_voter(seed, Some(Flaw::SoleVoterNotMarked));
            assert_eq!(failure, Some(Property::ShortLogStopsStart.name()));
        }
    }
}
