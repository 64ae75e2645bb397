//! Episodes in which a server must not be admitted: an impostor, or one with weaker client
//! authentication.

use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::{Greeting, Intent, PeerTrust, Uid};

use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::members::MemberRole;
use crate::sim::Property;
use crate::sim::swarm::lifecycle::World;
use crate::sim::swarm::lifecycle::server::Server;
use crate::sim::swarm::{Flow, Over};

impl World {
    /// Restarts the members one at a time with other settings, which must shut none of them out.
    fn roll(&mut self, change: impl Fn(&mut Server)) -> Flow {
        self.servers.iter_mut().for_each(&change);
        for id in Vec::from_iter(self.wanted.keys().copied()) {
            self.kill(id);
            self.start(id, Intent::Serve);
            self.settle()?;
        }
        Ok(())
    }

    /// The members have no secret, and a stranger claims to know a newer configuration.
    pub(super) fn pose_as_member(&mut self) -> Flow {
        self.name("a stranger");
        self.roll(|server| server.peer_trust = PeerTrust::Exposed)?;
        let (id, now) = (self.pick(&self.voters()), self.now);
        let forged = Greeting {
            from: self.pick(&[id, NodeId(9)]),
            replica: Uid(9),
            expected: None,
            since: u64::MAX,
            ..self.greeting(id, id, "").ok_or(Over)?
        };
        let verdict = self.with_lifecycle(id, |lifecycle, node| {
            lifecycle.admit(now, &forged, None, node)
        });
        if verdict.ok_or(Over)?.is_ok() {
            self.breach(
                Property::Permissions,
                format!("member {id} admits a stranger"),
            );
        }
        self.roll(|server| server.peer_trust = PeerTrust::Open)
    }

    /// A server without the members' token waits to be added, until it gets that too.
    pub(super) fn offer_weaker_server(&mut self) -> Flow {
        self.name("a weaker server");
        let demand_token = |server: &mut Server| {
            server.demands.restrictions = [("admin-token".into(), "set".into())].into();
        };
        self.roll(demand_token)?;
        let id = self.want(MemberRole::Voter).ok_or(Over)?;
        self.server_mut(id).demands.restrictions.clear();
        self.work_for(Span::from_ms(6_000))?;
        if self.server(id).cluster().is_some() {
            let text = format!("server {id} has joined without the members' token");
            self.breach(Property::Permissions, text);
        }
        self.kill(id);
        demand_token(self.server_mut(id));
        Ok(())
    }
}
