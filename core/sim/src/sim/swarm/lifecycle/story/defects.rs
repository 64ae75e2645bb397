//! Episodes in which a member detects that its state is defective, and must stop serving.

use alloc::format;

use otterkeeper_node::lifecycle::Intent;

use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::{Admin, Damage, NodeInput};
use crate::service::path;
use crate::sim::Property;
use crate::sim::swarm::lifecycle::World;
use crate::sim::swarm::{Flow, Over};

impl World {
    /// A voter's directory disappears. It comes back, or the voter is replaced.
    pub(super) fn lose_directory(&mut self) -> Flow {
        self.name("a lost directory");
        let id = self.pick(&self.voters());
        // The disk still finishes the writes that it has begun, however slow it is.
        let begun = self.view(id).ok_or(Over)?.last().index;
        self.report_directory(id, true)?;
        self.pass(Span::from_ms(500))?;
        self.demand_write("a member has lost its directory")?;
        self.pass(Span::from_ms(1_000))?;
        let view = self.view(id).ok_or(Over)?;
        if view.durable() > begun || view.outage().is_none() || view.should_reload() {
            let text = format!("server {id} carries on without its directory");
            self.breach(Property::NoLostWrite, text);
        }
        if self.rng.chance(500) {
            return self.report_directory(id, false);
        }
        self.lose_disk(id, self.voters());
        Ok(())
    }

    fn report_directory(&mut self, id: NodeId, is_gone: bool) -> Flow {
        let mut damage = Damage::default();
        damage.directory = is_gone;
        let sim = self.sim_of(id).ok_or(Over)?;
        sim.notify(id, NodeInput::Damage(damage));
        Ok(())
    }

    /// A znode changes in a voter's memory, which its next snapshot reveals.
    pub(super) fn corrupt_memory(&mut self) -> Flow {
        self.name("corrupt memory");
        let id = self.pick(&self.voters());
        let member = self.sim_of(id).and_then(|sim| sim.member_mut(id));
        let node = member.and_then(|member| member.node_mut());
        node.ok_or(Over)?.corrupt(path::QUOTA);
        self.work_until(|world| {
            world.admin(id, Admin::TakeSnapshot);
            let view = world.view(id);
            view.is_none_or(|view| view.snapshot_health().mismatch.is_some())
        })?;
        let view = self.view(id).ok_or(Over)?;
        if view.outage().is_none() || !view.should_reload() {
            let text = format!("server {id} serves from memory that has failed its digest");
            self.breach(Property::StateMachineSafety, text);
        }
        self.pass(Span::from_ms(1_000))?;
        self.kill(id);
        self.start(id, Intent::Serve);
        Ok(())
    }
}
