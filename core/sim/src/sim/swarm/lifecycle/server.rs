//! One machine, and the driver that carries out the outputs of its lifecycle.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::{
    Demands, Greeting, Input, Intent, Lifecycle, Logins, Output, PeerTrust, Process, Record,
    Settings, Status, Uid,
};

use super::probes::Probe;
use super::zookeeper::Follower;
use super::{World, address};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::NodeConfig;
use crate::members::{Member, MemberRole};
use crate::node::{Admin, Inheritance, SnapshotImage, View};
use crate::sim::world::disk::Disk;
use crate::sim::{DiskProfile, Property};

/// Short enough for the end of a run to wait for expired znodes.
pub(super) const CONTAINER_CHECK: Span = Span::from_ms(1_000);

pub(super) const FAST_DISK: DiskProfile = DiskProfile {
    min: Span::from_ms(1),
    max: Span::from_ms(15),
};

pub(super) struct Server {
    /// What the service manager runs, and with which settings.
    pub(super) command: Intent,
    pub(super) listed: Vec<NodeId>,
    pub(super) cluster_id: Option<Uid>,
    pub(super) needs_init: bool,
    pub(super) logins: Logins,
    pub(super) peer_trust: PeerTrust,
    pub(super) demands: Demands,
    pub(super) record: Option<Record>,
    /// Its disk while no node runs.
    pub(super) disk: Disk,
    /// Whether the record and the disk were put back from an older image.
    pub(super) is_old_copy: bool,
    /// The cluster in which that image runs, if it can commit entries without the real one.
    pub(super) fork: Option<Uid>,
    pub(super) run: Option<Run>,
    /// The state in which the last start was refused.
    pub(super) refused: Option<Status>,
    /// How many more outputs of the lifecycle are carried out before a crash.
    pub(super) fuse: Option<u64>,
}

/// A process.
pub(super) struct Run {
    pub(super) id: Uid,
    pub(super) lifecycle: Lifecycle,
    /// The cluster in which its node runs, once that has booted.
    pub(super) cluster: Option<Uid>,
    /// The peers that it dials, besides those in its log.
    pub(super) known: BTreeSet<NodeId>,
    pub(super) probes: [Probe; 2],
    pub(super) follower: Follower,
    intent: Intent,
    config: NodeConfig,
    pub(super) tick_at: Time,
}

impl Server {
    pub(super) fn new() -> Self {
        Self {
            command: Intent::Serve,
            listed: Vec::new(),
            cluster_id: None,
            needs_init: false,
            logins: Logins::default(),
            peer_trust: PeerTrust::Open,
            demands: Demands::default(),
            record: None,
            disk: Disk::new(FAST_DISK),
            is_old_copy: false,
            fork: None,
            run: None,
            refused: None,
            fuse: None,
        }
    }

    pub(super) fn cluster(&self) -> Option<Uid> {
        Some(self.record.as_ref()?.history()?.cluster.id)
    }
}

impl World {
    pub(super) fn status(&self, id: NodeId) -> Option<Status> {
        let server = self.server(id);
        let running = server
            .run
            .as_ref()
            .map(|run| run.lifecycle.status(self.view(id)));
        running.or_else(|| server.refused.clone())
    }

    pub(super) fn greeting(&self, id: NodeId, to: NodeId, via: &str) -> Option<Greeting> {
        let run = self.server(id).run.as_ref()?;
        let process = Some(Process {
            id: run.id,
            place: String::new(),
        });
        Some(Greeting {
            process,
            ..run.lifecycle.greeting(to, via, self.view(id))
        })
    }

    /// Calls the lifecycle of a running server. Its outputs wait for `carry_out`.
    pub(super) fn with_lifecycle<R>(
        &mut self,
        id: NodeId,
        call: impl FnOnce(&mut Lifecycle, Option<View<'_>>) -> R,
    ) -> Option<R> {
        let run = self.servers[id.0 as usize - 1].run.as_mut()?;
        let view = run
            .cluster
            .and_then(|cluster| self.clusters.get(&cluster)?.node(id));
        Some(call(&mut run.lifecycle, view))
    }

    /// Starts a command on a machine that runs none.
    pub(super) fn start(&mut self, id: NodeId, intent: Intent) {
        let config = self.draw_config(id);
        let server = self.server(id);
        let listed = server.listed.iter().chain([&id]);
        let settings = Settings {
            listed: listed.map(|id| (*id, address(*id))).collect(),
            address: address(id),
            joins: !server.listed.contains(&id),
            is_learner: self.wanted.get(&id) == Some(&MemberRole::Learner),
            cluster_id: server.cluster_id,
            needs_init: server.needs_init,
            logins: server.logins,
            discovery: Span::from_ms(1_000),
            auto_join: self.auto_join.then_some(Span::from_ms(3_000)),
            promise: config.promise(),
            zookeeper: self
                .zookeeper
                .as_ref()
                .and_then(|zookeeper| zookeeper.files_of(id)),
            planted: self.flaw,
            // `auto-join` needs authenticated peers, and the other runs cover clusters without
            // them.
            peer_trust: if self.auto_join {
                PeerTrust::Authenticated
            } else {
                server.peer_trust
            },
            demands: server.demands.clone(),
            ..Settings::offline(id)
        };
        let record = server.record.clone();
        let contacts = record
            .iter()
            .flat_map(|record| record.contacts().into_keys());
        let known = contacts.chain(server.listed.iter().copied()).collect();
        self.log(id, &format!("starts {intent:?} with {:?}", server.listed));
        let run = Run {
            id: Uid(self.rng.next_u64().into()),
            lifecycle: Lifecycle::start(settings, intent.clone(), record, self.entropy(), self.now),
            cluster: None,
            known,
            probes: Default::default(),
            follower: Follower::default(),
            intent,
            config,
            tick_at: self.now,
        };
        let fuse = (self.is_chaotic() && self.rng.chance(400)).then(|| self.rng.below(6));
        let server = self.server_mut(id);
        (server.run, server.refused, server.fuse) = (Some(run), None, fuse);
        self.carry_out(id);
    }

    /// Settings differ between members, and between the starts of one member.
    fn draw_config(&mut self, id: NodeId) -> NodeConfig {
        let mut config = NodeConfig::new(id, Vec::new()).for_server();
        config.election_min = Span::from_ms(self.pick(&[200, 200, 400, 1_500]));
        config.heartbeat = Span::from_ms(self.pick(&[50, 100]));
        config.lease_reads = self.rng.chance(850);
        config.clock_drift_per_mille = self.pick(&[0, 100, 500]);
        config.batch_wait = Span::from_ms(self.pick(&[0, 2, 50]));
        config.reserve_wait = Span::from_ms(self.pick(&[0, 10, 50]));
        config.read_only_mode = self.rng.chance(300);
        config.session_max = Span::from_ms(self.pick(&[10_000, 40_000]));
        config.keep_entries = self.pick(&[10, 10_000]);
        config.compact_entries = self.pick(&[300, 1_000_000]);
        // Small messages let a small tree make a long copy.
        (config.snapshot_part_bytes, config.append_bytes) = (1_000, 1_000);
        (config.container_check, config.planted) = (CONTAINER_CHECK, self.flaw);
        config.derive_limits();
        config
    }

    pub(super) fn kill(&mut self, id: NodeId) {
        if self.server(id).run.is_none() {
            return;
        }
        self.log(id, "ends");
        self.stop_node(id);
        self.server_mut(id).run = None;
        self.disconnect(id);
    }

    pub(super) fn wipe(&mut self, id: NodeId) {
        self.kill(id);
        self.log(id, "gets an empty disk");
        let server = self.server_mut(id);
        (server.record, server.refused, server.is_old_copy) = (None, None, false);
        server.fork = None;
        server.disk = Disk::new(server.disk.profile);
    }

    pub(super) fn tell(&mut self, id: NodeId, input: Input) {
        let now = self.now;
        self.with_lifecycle(id, |lifecycle, node| lifecycle.handle(now, input, node));
        self.carry_out(id);
    }

    pub(super) fn admin(&mut self, id: NodeId, request: Admin) {
        if let Some(sim) = self.sim_of(id) {
            sim.admin(id, request);
        }
    }

    pub(super) fn carry_out(&mut self, id: NodeId) {
        loop {
            let server = self.server_mut(id);
            let Some(run) = &mut server.run else { return };
            let Some(output) = run.lifecycle.next_output() else {
                return self.wake_node(id);
            };
            // Handshakes and log lines do not count, or nearly all crashes would happen at one of
            // them.
            let is_routine = matches!(
                output,
                Output::Greet { .. } | Output::Info(_) | Output::Warn(_)
            );
            match &mut server.fuse {
                Some(0) => return self.kill(id),
                Some(left) if !is_routine => *left -= 1,
                _ => {}
            }
            match output {
                Output::Store(record) | Output::Remember(record) => {
                    server.record = Some(record);
                    if run.lifecycle.is_old_copy() && !server.is_old_copy {
                        let text = format!("server {id} takes itself for an old copy");
                        self.breach(Property::NoHalt, text);
                    }
                    if let Some(status) = self.status(id) {
                        self.reach(status.phase);
                    }
                }
                Output::Clear => server.disk = Disk::new(server.disk.profile),
                Output::Fill { level } => self.fill(id, level),
                Output::Boot => self.boot(id),
                Output::Tell(input) => {
                    if let Some(member) = self.sim_of(id).and_then(|sim| sim.member_mut(id)) {
                        member.tell(input);
                    }
                }
                Output::Propose(request) => self.admin(id, Admin::Reconfigure(request)),
                Output::Greet {
                    number,
                    to,
                    address,
                } => {
                    if let Some(greeting) = self.greeting(id, to, &address) {
                        self.greet(number, greeting);
                    }
                }
                Output::Reach(members) => run.known.extend(members.into_keys()),
                Output::Disconnect => self.disconnect(id),
                Output::Info(text) | Output::Warn(text) => self.log(id, &text),
                Output::Stop(why) => {
                    server.refused = Some(run.lifecycle.status(None));
                    if run.cluster.is_some() && !server.is_old_copy {
                        self.breach(Property::NoHalt, format!("server {id} exits: {why}"));
                    }
                    self.log(id, &why);
                    return self.kill(id);
                }
            }
        }
    }

    /// Steps the node, so that it handles the lifecycle's inputs.
    fn wake_node(&mut self, id: NodeId) {
        if let Some(sim) = self.sim_of(id)
            && sim.member(id).is_some_and(|member| member.has_notices())
        {
            sim.call(id, Vec::new());
        }
    }

    fn fill(&mut self, id: NodeId, level: u32) {
        let secret = self.entropy();
        let server = self.server(id);
        let Some(run) = &server.run else { return };
        let data = match run.intent {
            Intent::Recover => Inheritance::of_disk(server.disk.image()).ok(),
            Intent::Restore | Intent::Import => self.backup.clone(),
            Intent::Serve => self
                .zookeeper
                .as_ref()
                .map(|zookeeper| zookeeper.data_of(id)),
            Intent::Mirror(_) => self.zookeeper.as_ref().map(|zookeeper| zookeeper.copy()),
        };
        let Some(data) = data else {
            let text = format!("server {id} accepts {:?} over a member's data", run.intent);
            return self.breach(Property::OneHistory, text);
        };
        let own = Member {
            id,
            replica: run.lifecycle.record().replica.number(),
            address: address(id),
            clients: String::new(),
            role: MemberRole::Voter,
        };
        let (meta, state) = data
            .at_level(level)
            .waiting_for_locks(
                matches!(run.intent, Intent::Restore | Intent::Recover) && !self.skips_wait,
            )
            .found_with(self.flaw, own, secret, self.now);
        let parts = state.parts(u64::MAX).map(|(part, _)| part).collect();
        let disk = &mut self.server_mut(id).disk;
        *disk = Disk::restored(disk.profile, SnapshotImage { meta, parts });
        self.tell(
            id,
            Input::Filled {
                is_mirror: state.is_mirror(),
            },
        );
    }

    fn boot(&mut self, id: NodeId) {
        let Some(run) = &self.server(id).run else {
            return;
        };
        if !matches!(run.intent, Intent::Serve | Intent::Mirror(_)) {
            return self.kill(id);
        }
        let mut config = run.config.clone();
        config.replica = run.lifecycle.record().replica.number();
        config.members = run.lifecycle.founding_members();
        let Some(cluster) = run.lifecycle.cluster() else {
            return self.breach(
                Property::OneHistory,
                format!("server {id} boots in no cluster"),
            );
        };
        self.start_node(self.server(id).fork.unwrap_or(cluster), config);
        self.tell(id, Input::Booted);
    }

    pub(super) fn run_server(&mut self, id: NodeId) {
        let now = self.now;
        let Some(run) = &mut self.server_mut(id).run else {
            return;
        };
        if now >= run.tick_at {
            run.tick_at = now + run.lifecycle.interval();
            self.tell(id, Input::Tick);
            self.dial(id);
            self.ping(id);
        }
        self.follow_zookeeper(id);
        self.run_probes(id);
    }
}
