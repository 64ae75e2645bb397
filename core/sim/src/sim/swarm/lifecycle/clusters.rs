//! Each cluster of a lifecycle run is a [`Sim`], which has its nodes, links, clients and checks.
//! The servers' lifecycles decide which of its members run, and which are connected.

use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::Uid;

use super::server::FAST_DISK;
use super::{Flow, Over, SERVERS, World};
use crate::base::id::{Index, NodeId};
use crate::base::time::Span;
use crate::config::NodeConfig;
use crate::node::View;
use crate::request::{Op, Request};
use crate::sim::swarm::Gathered;
use crate::sim::swarm::heal::converge;
use crate::sim::verify::oracle::{Oracle, is_of_workload};
use crate::sim::workload::contender::{Library, Task};
use crate::sim::world::disk::Disk;
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{ClientId, FIRST_WORKER, LinkProfile, Sim, SimAction, SimSettings, Workload};

/// The client that deletes what an earlier cluster's workload has left.
const SWEEPER: ClientId = ClientId(2);
const LINK: LinkProfile = LinkProfile::new(1, 5);
const OPS_PER_SECOND: u32 = 8;
/// Three rivals for a lock, and the writer of the znode that the Java clients watch.
const CONTENDERS: [(Library, Task); 4] = [
    (Library::Java, Task::Lock),
    (Library::Kazoo, Task::Lock),
    (Library::Java, Task::Lock),
    (Library::Kazoo, Task::Write),
];
const CONTENDER_TIMEOUT: Span = Span::from_ms(4_000);

impl World {
    pub(super) fn view(&self, id: NodeId) -> Option<View<'_>> {
        let cluster = self.server(id).run.as_ref()?.cluster?;
        self.clusters.get(&cluster)?.node(id)
    }

    /// The cluster in which a server's node runs.
    pub(super) fn sim_of(&mut self, id: NodeId) -> Option<&mut Sim> {
        let cluster = self.server(id).run.as_ref()?.cluster?;
        self.clusters.get_mut(&cluster)
    }

    pub(super) fn main_sim(&mut self) -> Result<&mut Sim, Over> {
        self.clusters.get_mut(&self.main.ok_or(Over)?).ok_or(Over)
    }

    /// Starts a server's node. Its disk belongs to the cluster until `stop_node`.
    pub(super) fn start_node(&mut self, cluster: Uid, config: NodeConfig) -> Option<()> {
        let (id, replica) = (config.id, config.replica);
        let (disk, is_old_copy) = (self.server(id).disk.clone(), self.server(id).is_old_copy);
        if !self.clusters.contains_key(&cluster) {
            let sim = self.new_cluster(&disk);
            self.clusters.insert(cluster, sim);
        }
        self.server_mut(id).run.as_mut()?.cluster = Some(cluster);
        let sim = self.sim_of(id)?;
        if sim.member(id)?.replica != replica || is_old_copy {
            sim.checker.forgot(id, replica);
        }
        let member = sim.member_mut(id)?;
        (member.replica, member.disk, member.forgetful) = (replica, disk, is_old_copy);
        sim.monitor.calm_since = sim.now;
        sim.boot_with(config);
        self.open_links(id);
        Some(())
    }

    pub(super) fn stop_node(&mut self, id: NodeId) -> Option<()> {
        let sim = self.sim_of(id)?;
        sim.intervene(&SimAction::Kill(id));
        // The cluster keeps a copy, because what the member has acknowledged still counts.
        self.server_mut(id).disk = sim.member(id)?.disk.clone();
        Some(())
    }

    /// Changes a server's disk, wherever that is now.
    pub(super) fn with_disk(&mut self, id: NodeId, change: impl FnOnce(&mut Disk)) {
        match self.sim_of(id).and_then(|sim| sim.member_mut(id)) {
            Some(member) => change(&mut member.disk),
            None => change(&mut self.server_mut(id).disk),
        }
    }

    fn new_cluster(&mut self, founders_disk: &Disk) -> Sim {
        let mut config = SimSettings::as_shipped(SERVERS.len() as u8);
        (config.start, config.log, config.planted) = (self.now, false, self.flaw);
        (config.link, config.disk) = (LINK, FAST_DISK);
        config.node.container_check = super::server::CONTAINER_CHECK;
        config.shares = Vec::from([AMPLE_SHARE]);
        let snapshot = founders_disk.image().snapshot;
        config.begins_after = snapshot.map_or(Index(0), |snapshot| snapshot.meta.last.index);
        config.workload = Some(Workload {
            clients: 3,
            repeat: self.rng.chance(500),
            ..Workload::default()
        });
        let mut sim = Sim::all_down(config, self.rng.next_u64());
        sim.is_hosted = true;
        for (from, to) in SERVERS
            .iter()
            .flat_map(|from| SERVERS.map(|to| (*from, to)))
        {
            sim.net.cut(from, to, true);
        }
        sim
    }

    pub(super) fn run_clusters(&mut self) {
        self.break_links();
        for (cluster, sim) in &mut self.clusters {
            if let Some(survivors) = self.survivors.take_if(|_| self.main == Some(*cluster)) {
                sim.adopt(survivors);
            }
            sim.run_until(self.now, u64::MAX);
            if has_workload(sim) {
                sim.judge_along();
            } else if self.writes.contains_key(cluster) {
                // Until its first write, a cluster may be provisional or a read-only mirror.
                start_contenders(sim);
                start_workload(sim);
            }
        }
        self.take_replies();
        self.report_violations();
        for id in SERVERS {
            if self.sim_of(id).is_some_and(|sim| sim.node(id).is_none()) {
                self.log(id, "halts");
                self.kill(id);
            }
        }
    }

    /// Checks the clients' histories, and forgets the clusters whose disks are all gone.
    pub(super) fn judge_clusters(&mut self) {
        for sim in self.clusters.values_mut().filter(|sim| has_workload(sim)) {
            sim.judge();
        }
        self.report_violations();
        self.count_inputs();
        let servers = &self.servers;
        self.clusters
            .retain(|id, _| servers.iter().any(|server| server.cluster() == Some(*id)));
    }

    /// Runs the final checks of every random run: the members must agree, and have lost nothing.
    pub(super) fn audit(&mut self) -> Flow {
        self.work_until(|world| {
            let main = world.main.and_then(|main| world.clusters.get(&main));
            main.is_some_and(has_workload)
        })?;
        self.pass(Span::from_ms(1_000))?;
        // Wait for all links first: the audit runs without the servers' lifecycles, so nothing
        // reconnects.
        self.work_until(|world| {
            let wanted = || world.wanted.keys();
            let is_linked = |one, other| one == other || world.network.is_linked(one, other);
            wanted().all(|one| wanted().all(|other| is_linked(*one, *other)))
        })?;
        self.ping_probes();
        let sim = self.main_sim()?;
        // Their writes would keep the members from ever reaching the same index.
        sim.contenders.clear();
        // The deadline assumes fast links, and a distant learner may still need a whole snapshot.
        sim.net.tune(None, |link| *link = LINK);
        let failure = converge(sim, &mut Gathered::default());
        let last_calls = sim.callers().filter_map(|id| sim.history(id).last());
        self.outcome.calls = last_calls.map(|call| call.tag).sum();
        self.outcome.failure = self.outcome.failure.take().or(failure);
        Ok(())
    }

    fn report_violations(&mut self) {
        let mut all = self.clusters.values().flat_map(Sim::counterexamples);
        if let Some(first) = all.next() {
            self.breach(first.property, format!("{}", first.seen));
        }
    }
}

fn has_workload(sim: &Sim) -> bool {
    sim.clients.contains_key(&ClientId(FIRST_WORKER))
}

fn start_contenders(sim: &mut Sim) {
    if sim.contenders.is_empty() {
        for (kind, first) in CONTENDERS.into_iter().zip(SERVERS) {
            sim.add_contender(kind, sim.all_from(first), CONTENDER_TIMEOUT);
        }
    }
}

/// Starts the workload, once the znodes of an earlier one are gone. The oracle needs an empty
/// start.
fn start_workload(sim: &mut Sim) -> Option<()> {
    if sim.clients().any(|client| client.pending > 0) {
        return None;
    }
    let leader = sim.leader_view()?;
    let paths = leader.machine().stored().map(|znode| znode.path);
    let mut left = Vec::from_iter(paths.filter(|path| is_of_workload(path)));
    // Delete children before their parents.
    left.sort_unstable_by(|one, other| other.cmp(one));
    let deletes = Vec::from_iter(left.into_iter().map(|path| Op::delete(path, -1)));
    if deletes.is_empty() {
        sim.clients.remove(&SWEEPER);
        (sim.oracle, sim.judge) = (Oracle::default(), Default::default());
        sim.pace(OPS_PER_SECOND);
        return Some(());
    }
    let servers = sim.all_from(leader.id());
    sim.intervene(&SimAction::OpenClientWith {
        client: SWEEPER,
        servers,
        timeout_ms: 10_000,
        read_only: false,
        repeat: true,
    });
    for op in deletes {
        let (client, request) = (SWEEPER, Request::Write(op));
        sim.intervene(&SimAction::Client { client, request });
    }
    Some(())
}
