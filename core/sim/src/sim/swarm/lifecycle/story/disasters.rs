//! Episodes in which a cluster is lost, and a new one is made from its data.

use alloc::format;
use alloc::vec::Vec;
use core::mem;

use otterkeeper_node::lifecycle::{Intent, Phase};

use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::members::MemberRole;
use crate::sim::Property;
use crate::sim::swarm::Flow;
use crate::sim::swarm::lifecycle::{SERVERS, World};

/// Every server allows sessions of this length, and so locks that outlive it by as much.
const LONG_SESSION: Span = Span::from_ms(10_000);

impl World {
    pub(super) fn disaster(&mut self) -> Flow {
        let (intent, name) = self.pick(&[
            (Intent::Restore, "restored"),
            (Intent::Recover, "recovered"),
        ]);
        self.name(name);
        self.back_up();
        // The lock changes hands meanwhile, so the backup lacks the newest token.
        self.pass(Span::from_ms(1_000))?;
        let survivors = self.main_sim()?.take_survivors();
        let home = self.pick(&self.voters());
        self.kill(home);
        for id in SERVERS
            .into_iter()
            .filter(|id| *id != home || intent == Intent::Restore)
        {
            self.wipe(id);
        }
        let locks_end_at = self.now + LONG_SESSION;
        self.zookeeper.iter_mut().for_each(|old| old.files.clear());
        self.renew_lists();
        if intent == Intent::Restore && self.rng.chance(500) {
            self.start_without_volumes()?;
        }
        (self.locks_end_at, self.skips_wait) = (locks_end_at, self.rng.chance(500));
        if self.skips_wait {
            self.pass(LONG_SESSION)?;
        }
        self.risk_chaos();
        self.found_from(home, &intent)?;
        self.skips_wait = false;
        self.survivors = Some(survivors);
        Ok(())
    }

    fn found_from(&mut self, home: NodeId, intent: &Intent) -> Flow {
        let all = mem::replace(&mut self.wanted, [(home, MemberRole::Voter)].into());
        self.fill_directory(home, intent)?;
        self.wanted = all;
        Ok(())
    }

    /// The service managers restart all voters before the operator arrives.
    fn start_without_volumes(&mut self) -> Flow {
        self.name("no volumes");
        let main = self.main;
        for id in self.voters() {
            self.server_mut(id).needs_init = true;
            self.start(id, Intent::Serve);
        }
        self.pass(Span::from_ms(4_000))?;
        for id in self.voters() {
            if self
                .server(id)
                .cluster()
                .is_some_and(|own| Some(own) != main)
            {
                self.breach(
                    Property::OneHistory,
                    format!("server {id} founds an empty cluster"),
                );
            }
            self.kill(id);
        }
        Ok(())
    }

    /// Two of three voters are given up, and return once the third has recovered onto new machines.
    pub(super) fn return_superseded(&mut self) -> Flow {
        self.name("superseded members");
        let (old_list, mut lost) = (self.voters(), self.voters());
        let home = lost.remove(self.rng.below(3) as usize);
        for id in SERVERS {
            if old_list.contains(&id) {
                self.kill(id);
            } else {
                self.wipe(id);
            }
        }
        self.locks_end_at = self.now + LONG_SESSION;
        self.network.delays.clear();
        self.zookeeper.iter_mut().for_each(|old| old.files.clear());
        let spare = SERVERS.into_iter().filter(|id| !old_list.contains(id));
        let voters = Vec::from_iter(spare.take(2).chain([home]));
        self.wanted = voters.iter().map(|id| (*id, MemberRole::Voter)).collect();
        self.lists.clear();
        self.renew_lists();
        self.found_from(home, &Intent::Recover)?;
        self.settle()?;

        for id in &lost {
            self.server_mut(*id).listed.clone_from(&old_list);
            self.start(*id, Intent::Serve);
        }
        self.pass(Span::from_ms(6_000))?;
        for id in lost {
            if self
                .status(id)
                .is_none_or(|status| status.phase != Phase::Yielded)
            {
                self.breach(Property::OneHistory, format!("server {id} does not yield"));
            }
            self.wipe(id);
        }
        self.demand_write("superseded members have returned")
    }
}
