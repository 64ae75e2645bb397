//! Clients that run outside of the simulator, such as an application under the JavaScript test kit.
//! What they do is not recorded as interventions.

use alloc::vec::Vec;

use super::{ClientId, PacketBody, Sim};
use crate::base::id::{ConnId, NodeId, SessionId};
use crate::node::NodeInput;

/// Guests share this ID, and differ by their connections.
pub(super) const GUEST: ClientId = ClientId(u32::MAX);

#[doc(hidden)]
impl Sim {
    /// Opens a connection to a member.
    pub fn guest_connects(&mut self, node: NodeId) -> ConnId {
        self.conns += 1;
        let conn = ConnId(self.conns);
        self.guest_sends(node, PacketBody::Open { conn });
        conn
    }

    /// Sends a request on a connection, or closes the connection.
    pub fn guest_sends(&mut self, node: NodeId, packet: PacketBody) {
        self.net.client_sends(self.now, GUEST, node, packet);
    }

    /// Takes what has arrived for guests.
    pub fn take_guest_packets(&mut self) -> Vec<PacketBody> {
        core::mem::take(&mut self.for_guests)
    }

    /// Asks the leader to end a session, as an administrator does.
    pub fn end_session(&mut self, session: SessionId, at_once: bool) {
        if let Some(leader) = self.leader() {
            self.notify(
                leader,
                NodeInput::EndSession {
                    tag: 0,
                    session,
                    at_once,
                },
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::Span;
    use crate::sim::workload::contender::{Library, Task};
    use crate::sim::{Property, SimAction, SimSettings};

    /// Ends the session of a lock's holder, whose member may not hear of that.
    fn evict(seed: u64, at_once: bool) -> Sim {
        let run = |sim: &mut Sim, ms| sim.run_until(sim.now() + Span::from_ms(ms), u64::MAX);
        let mut sim = Sim::launch(SimSettings::new(3), seed);
        run(&mut sim, 3_000);
        let leader = sim.leader().unwrap();
        let follower = NodeId(leader.0 % 3 + 1);
        for (library, home) in [(Library::Java, follower), (Library::Kazoo, leader)] {
            sim.add_contender(
                (library, Task::Lock),
                sim.all_from(home),
                Span::from_ms(4_000),
            );
            run(&mut sim, 1_000 + seed * 37);
        }
        assert!(sim.contenders[0].holds());
        let (session, _) = sim
            .node(leader)
            .unwrap()
            .machine()
            .sessions()
            .next()
            .unwrap();
        match seed % 3 {
            0 => sim.intervene(&SimAction::Isolate(follower)),
            1 => sim.intervene(&SimAction::FreezeDisk(follower)),
            _ => {}
        }
        sim.end_session(session, at_once);
        run(&mut sim, 200);
        if seed % 2 == 1 {
            // Now only snapshots know of it.
            for action in [SimAction::TakeSnapshot, SimAction::Kill, SimAction::Restart] {
                for id in sim.nodes().filter(|id| *id != follower) {
                    sim.intervene(&action(id));
                }
                run(&mut sim, 50);
            }
        }
        run(&mut sim, 12_000);
        assert!(
            sim.leader_view()
                .unwrap()
                .machine()
                .session(session)
                .is_none(),
            "seed {seed}"
        );
        assert!(
            sim.contenders.iter().any(|contender| contender.holds()),
            "seed {seed}"
        );
        sim
    }

    #[test]
    fn an_ended_session_expires_without_a_second_holder() {
        for seed in 0..60 {
            assert_eq!(evict(seed, false).counterexamples(), [], "seed {seed}");
        }
    }

    #[test]
    fn ending_it_at_once_would_not_be_safe() {
        assert!(evict(0, true).violates(Property::OneHolder));
    }
}
