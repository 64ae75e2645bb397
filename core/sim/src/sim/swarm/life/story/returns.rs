//! Episodes in which something from the past comes back: an older image of a disk, or the machines
//! of a retired cluster.

use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::Intent;

use crate::base::time::Span;
use crate::members::MemberRole;
use crate::sim::Property;
use crate::sim::swarm::life::{SERVERS, World};
use crate::sim::swarm::{Flow, Over};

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
        if self.view(id).is_some_and(|it| it.outage().is_none()) {
            let text = format!("server {id} serves from an older image of its disk");
            self.breach(Property::ShortLogStopsStart, text);
        }
        self.lose_disk(id, self.voters());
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
            self.server_mut(id).cluster_id = None;
        }
        // A greeting that is still on its way would rightly keep the new cluster from forming, and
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
