//! A writer and a reader on every machine. They show which clusters serve, which the clients of a
//! single cluster cannot tell.

use alloc::vec::Vec;
use alloc::{format, vec};
use core::mem;

use super::{Flow, Over, SERVERS, World};
use crate::base::id::{ConnId, Index, NodeId};
use crate::base::time::{Span, Time};
use crate::config::FEATURE_LEVEL;
use crate::request::{Connect, CreateMode, Op, Reply, Request};
use crate::sim::{PacketBody, Property, Sim};

#[derive(Default)]
pub(super) struct Probe {
    conn: Option<ConnId>,
    has_session: bool,
    /// While a request waits: the last zxid that its cluster had acknowledged before it.
    floor: Option<Index>,
    next_at: Time,
}

/// What one cluster has acknowledged.
#[derive(Clone, Copy, Default)]
pub(super) struct Writes {
    zxid: Index,
    pub(super) count: i32,
    pub(super) last_at: Time,
}

const WRITER: usize = 0;

/// Opens a connection and a session.
fn connect(sim: &mut Sim, id: NodeId) -> ConnId {
    let connect = Connect::new(30_000);
    let conn = sim.guest_connects(id);
    send(sim, id, conn, Request::Connect(connect));
    conn
}

fn send(sim: &mut Sim, id: NodeId, conn: ConnId, request: Request) {
    let tag = 0;
    sim.guest_sends(id, PacketBody::Request { conn, tag, request });
}

impl World {
    pub(super) fn run_probes(&mut self, id: NodeId) -> Option<()> {
        let run = self.servers[id.0 as usize - 1].run.as_mut()?;
        let sim = self.clusters.get_mut(&run.cluster?)?;
        // Frequent writes at the leader keep a slow learner from ever catching up completely.
        let leads = sim.node(id)?.leader() == Some(id);
        let next_at = self.now + Span::from_ms(if leads { 100 } else { 700 });
        for (place, probe) in run.probes.iter_mut().enumerate() {
            if probe.floor.is_some() || self.now < probe.next_at {
                continue;
            }
            let floor = self.writes.get(&run.cluster?).map(|writes| writes.zxid);
            (probe.floor, probe.next_at) = (Some(floor.unwrap_or_default()), next_at);
            let request = if place == WRITER {
                Request::Write(Op::set_data("/", None, -1))
            } else {
                Request::Sync { path: "/".into() }
            };
            match probe.conn {
                Some(conn) => send(sim, id, conn, request),
                None => probe.conn = Some(connect(sim, id)),
            }
        }
        Some(())
    }

    /// A probe is silent while it waits, so its lease may end and its reply be held back. A real
    /// client's next ping would release that reply.
    pub(super) fn ping_probes(&mut self) {
        for (id, server) in SERVERS.into_iter().zip(&self.servers) {
            if let Some(run) = &server.run
                && let Some(sim) = run
                    .cluster
                    .and_then(|cluster| self.clusters.get_mut(&cluster))
            {
                let attached = run.probes.iter().filter(|probe| probe.has_session);
                for conn in attached.filter_map(|probe| probe.conn) {
                    send(sim, id, conn, Request::Ping);
                }
            }
        }
    }

    /// Has a member store 700 KB, which take over a minute on a narrow link.
    pub(super) fn add_ballast(&mut self, id: NodeId) -> Flow {
        self.has_ballast = true;
        let conn = connect(self.sim_of(id).ok_or(Over)?, id);
        self.pass(Span::from_ms(500))?;
        let sim = self.sim_of(id).ok_or(Over)?;
        for number in 0..700 {
            let data = Some(vec![0; 1_000].into());
            let create = Op::create(format!("/{number}"), data, CreateMode::Persistent);
            send(sim, id, conn, Request::Write(create));
        }
        self.pass(Span::from_ms(3_000))
    }

    pub(super) fn take_replies(&mut self) {
        let mut arrived = Vec::new();
        for (cluster, sim) in &mut self.clusters {
            arrived.extend(
                sim.take_guest_packets()
                    .into_iter()
                    .map(|packet| (*cluster, packet)),
            );
        }
        for (cluster, packet) in arrived {
            let reply = match &packet {
                PacketBody::Reply { reply, .. } => Some(reply),
                _ => None,
            };
            for id in SERVERS {
                let run = self.server(id).run.as_ref();
                if run.is_some_and(|run| run.cluster == Some(cluster)) {
                    self.replied(id, packet.conn(), reply);
                }
            }
        }
    }

    /// Takes a reply, or the end of a connection, if it is for a probe of this server.
    fn replied(&mut self, id: NodeId, conn: Option<ConnId>, reply: Option<&Reply>) {
        let Some(run) = &mut self.server_mut(id).run else {
            return;
        };
        let Some(place) = run.probes.iter().position(|probe| probe.conn == conn) else {
            return;
        };
        let client = &mut run.probes[place];
        let floor = client.floor.take().unwrap_or_default();
        let had_session = mem::replace(&mut client.has_session, reply.is_some());
        match reply {
            None => client.conn = None,
            Some(reply) if !had_session || reply.result.is_err() => {}
            Some(reply) if reply.zxid < floor => {
                let text = format!(
                    "member {id} answered as of {}, after {floor} was acknowledged",
                    reply.zxid
                );
                self.breach(Property::NoStaleReads, text);
            }
            Some(reply) if place == WRITER => self.acknowledged(id, reply.zxid),
            Some(_) => {}
        }
    }

    fn acknowledged(&mut self, id: NodeId, zxid: Index) {
        let cluster = self.server(id).run.as_ref().and_then(|run| run.cluster);
        let Some((cluster, view)) = cluster.zip(self.view(id)) else {
            return;
        };
        let level = view.machine().features();
        if level != FEATURE_LEVEL {
            let text =
                format!("a new cluster is at level {level}, below what all founders support");
            self.breach(Property::FeatureLevelSupported, text);
        }
        if self.now < self.locks_end_at {
            let text = format!("server {id} serves while locks of the lost cluster may be held");
            self.breach(Property::OneHolder, text);
        }
        if *self.main.get_or_insert(cluster) == cluster {
            self.check_has_zookeepers_data(id);
        } else if self.may_split.is_none() {
            let text = format!("server {id} acknowledged a write in a second cluster");
            self.breach(Property::OneHistory, text);
        }
        let writes = self.writes.entry(cluster).or_default();
        *writes = Writes {
            zxid: writes.zxid.max(zxid),
            count: writes.count + 1,
            last_at: self.now,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::succeeds;
    use super::*;
    use crate::node::Admin;
    use crate::request::{Read, ReadKind};

    #[test]
    fn the_audit_does_not_wait_for_the_session_of_a_silent_probe() {
        succeeds(|world| {
            world.want_founders(&SERVERS[..3]);
            world.settle()?;
            world.work_for(Span::from_ms(3_000))?;
            let leader = world.leader().ok_or(Over)?.id();
            let follower = NodeId(leader.0 % 3 + 1);
            let probes = &mut world.server_mut(follower).run.as_mut().ok_or(Over)?.probes;
            probes[WRITER].next_at = Time::NEVER;
            let conn = probes[WRITER].conn.ok_or(Over)?;
            let mut read = Read::new(ReadKind::Exists, "/late");
            read.watch = true;
            send(world.main_sim()?, follower, conn, Request::Read(read));

            // The event comes after the lease has ended, so it is held back.
            world.work_for(Span::from_ms(5_500))?;
            let sim = world.main_sim()?;
            let writer = connect(sim, leader);
            world.pass(Span::from_ms(100))?;
            let create = Request::Write(Op::create("/late", None, CreateMode::Persistent));
            send(world.main_sim()?, leader, writer, create);
            world.pass(Span::from_ms(100))?;
            assert_eq!(world.view(follower).ok_or(Over)?.held_outputs(), 1);

            // A new leader gives the session its whole timeout again.
            let to = Some(follower);
            world.admin(leader, Admin::Transfer { to });
            world.audit()
        });
    }
}
