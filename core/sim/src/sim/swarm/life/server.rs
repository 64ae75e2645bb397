//! One machine, and the driver that carries out the outputs of its lifecycle and its node.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::mem;

use otterkeeper_node::lifecycle::{
    Greeting, Input, Intent, Lifecycle, Output, Process, Record, Settings, Status, Uid,
};

use super::clients::Client;
use super::zookeeper::Follower;
use super::{World, address};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::NodeConfig;
use crate::members::{Member, MemberRole};
use crate::node::{Admin, Inheritance, Node, NodeInput, NodeOutput, SnapshotImage, View};
use crate::sim::world::disk::Disk;
use crate::sim::{DiskProfile, Property};

pub(super) const FAST_DISK: DiskProfile = DiskProfile {
    min: Span::from_ms(1),
    max: Span::from_ms(15),
};

pub(super) struct Server {
    /// What the service manager runs, and with which settings.
    pub(super) command: Intent,
    pub(super) listed: Vec<NodeId>,
    pub(super) cluster_id: Option<Uid>,
    pub(super) record: Option<Record>,
    pub(super) disk: Disk,
    pub(super) run: Option<Run>,
    /// The state in which the last start was refused.
    pub(super) refused: Option<Status>,
    /// How many more outputs of the lifecycle are carried out before a crash.
    pub(super) fuse: Option<u64>,
}

/// A process.
pub(super) struct Run {
    pub(super) id: Uid,
    pub(super) life: Lifecycle,
    pub(super) node: Option<Node>,
    pub(super) inbox: Vec<NodeInput>,
    /// The peers that it dials, besides those in its log.
    pub(super) known: BTreeSet<NodeId>,
    pub(super) clients: [Client; 2],
    pub(super) follower: Follower,
    intent: Intent,
    config: NodeConfig,
    tick_at: Time,
}

impl Server {
    pub(super) fn new() -> Self {
        Self {
            command: Intent::Serve,
            listed: Vec::new(),
            cluster_id: None,
            record: None,
            disk: Disk::new(FAST_DISK),
            run: None,
            refused: None,
            fuse: None,
        }
    }

    pub(super) fn view(&self) -> Option<View<'_>> {
        self.run.as_ref()?.view()
    }

    pub(super) fn cluster(&self) -> Option<Uid> {
        Some(self.record.as_ref()?.history()?.cluster.id)
    }

    pub(super) fn status(&self) -> Option<Status> {
        let running = self.run.as_ref().map(|it| it.life.status(it.view()));
        running.or_else(|| self.refused.clone())
    }
}

impl Run {
    pub(super) fn view(&self) -> Option<View<'_>> {
        self.node.as_ref().map(Node::view)
    }

    pub(super) fn greeting(&self, to: NodeId, via: &str) -> Greeting {
        let process = Some(Process {
            id: self.id,
            place: String::new(),
        });
        Greeting {
            process,
            ..self.life.greeting(to, via, self.view())
        }
    }
}

impl World {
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
            discovery: Span::from_ms(1_000),
            auto_join: self.auto_join.then_some(Span::from_ms(3_000)),
            promise: config.promise(),
            zookeeper: self.zookeeper.as_ref().and_then(|it| it.files_of(id)),
            planted: self.flaw,
            ..Settings::offline(id)
        };
        let record = server.record.clone();
        let contacts = record.iter().flat_map(|it| it.contacts().into_keys());
        let known = contacts.chain(server.listed.iter().copied()).collect();
        self.log(id, &format!("starts {intent:?} with {:?}", server.listed));
        let run = Run {
            id: Uid(self.rng.next_u64().into()),
            life: Lifecycle::start(settings, intent.clone(), record, self.entropy(), self.now),
            node: None,
            inbox: Vec::new(),
            known,
            clients: Default::default(),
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
        (config.notes, config.planted) = (false, self.flaw);
        config.derive_limits();
        config
    }

    pub(super) fn kill(&mut self, id: NodeId) {
        if self.server_mut(id).run.take().is_none() {
            return;
        }
        self.log(id, "ends");
        let kept = self
            .rng
            .below(u64::from(self.server(id).disk.unsynced()) + 1);
        if let Err(why) = self.server_mut(id).disk.crash(kept as u32) {
            self.breach(Property::NoHalt, why);
        }
        self.disconnect(id);
    }

    pub(super) fn wipe(&mut self, id: NodeId) {
        self.kill(id);
        self.log(id, "gets an empty disk");
        let server = self.server_mut(id);
        (server.record, server.refused) = (None, None);
        server.disk = Disk::new(server.disk.profile);
    }

    pub(super) fn tell(&mut self, id: NodeId, input: Input) {
        let now = self.now;
        if let Some(run) = &mut self.server_mut(id).run {
            run.life
                .handle(now, input, run.node.as_ref().map(Node::view));
            self.carry_out(id);
        }
    }

    pub(super) fn admin(&mut self, id: NodeId, wish: Admin) {
        if let Some(run) = &mut self.server_mut(id).run {
            run.inbox.push(NodeInput::Admin { tag: 0, wish });
        }
    }

    pub(super) fn carry_out(&mut self, id: NodeId) {
        loop {
            let server = self.server_mut(id);
            let Some(run) = &mut server.run else { return };
            let Some(output) = run.life.next_output() else {
                return;
            };
            // Greetings and log lines are so frequent that they would take nearly all crashes.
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
                    let phase = run.life.status(run.view()).phase;
                    self.reach(phase);
                }
                Output::Clear => server.disk = Disk::new(server.disk.profile),
                Output::Fill { level } => self.fill(id, level),
                Output::Boot => self.boot(id),
                Output::Tell(input) => run.inbox.push(input),
                Output::Propose(request) => self.admin(id, Admin::Reconfigure(request)),
                Output::Greet {
                    number,
                    to,
                    address,
                } => {
                    let greeting = run.greeting(to, &address);
                    self.greet(number, greeting);
                }
                Output::Reach(members) => run.known.extend(members.into_keys()),
                Output::Disconnect => self.disconnect(id),
                Output::Info(text) | Output::Warn(text) => self.log(id, &text),
                Output::Stop(why) => {
                    server.refused = Some(run.life.status(None));
                    self.log(id, &why);
                    return self.kill(id);
                }
            }
        }
    }

    fn fill(&mut self, id: NodeId, level: u32) {
        let secret = self.entropy();
        let server = self.server(id);
        let Some(run) = &server.run else { return };
        let data = match run.intent {
            Intent::Recover => Inheritance::of_disk(server.disk.image()).ok(),
            Intent::Restore | Intent::Import => self.backup.clone(),
            Intent::Serve => self.zookeeper.as_ref().map(|it| it.data_of(id)),
            Intent::Mirror(_) => self.zookeeper.as_ref().map(|it| it.copy()),
        };
        let Some(data) = data else {
            let text = format!("server {id} accepts {:?} over a member's data", run.intent);
            return self.breach(Property::OneHistory, text);
        };
        let own = Member {
            id,
            replica: run.life.record().replica.number(),
            address: address(id),
            clients: String::new(),
            standing: MemberRole::Voter,
        };
        let (meta, state) = data.at_level(level).found(own, secret, self.now);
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
        let (entropy, now) = (self.entropy(), self.now);
        let server = self.server_mut(id);
        let Some(run) = &mut server.run else { return };
        if !matches!(run.intent, Intent::Serve | Intent::Mirror(_)) {
            return self.kill(id);
        }
        let mut config = run.config.clone();
        config.replica = run.life.record().replica.number();
        config.members = run.life.founding_members();
        match Node::new(config, server.disk.image(), entropy, now) {
            Ok(node) => (run.node, run.inbox) = (Some(node), Vec::new()),
            Err(why) => return self.breach(Property::NoHalt, why.0),
        }
        self.tell(id, Input::Booted);
    }

    pub(super) fn run_server(&mut self, id: NodeId) {
        let now = self.now;
        let Some(run) = &mut self.server_mut(id).run else {
            return;
        };
        if now >= run.tick_at {
            run.tick_at = now + run.life.interval();
            self.tell(id, Input::Tick);
            self.dial(id);
        }
        self.follow_zookeeper(id);
        self.run_clients(id);
        self.step_node(id);
    }

    fn step_node(&mut self, id: NodeId) {
        let (now, place) = (self.now, id.0 as usize - 1);
        let Server {
            run:
                Some(Run {
                    node: Some(node),
                    inbox,
                    ..
                }),
            disk,
            ..
        } = &mut self.servers[place]
        else {
            return;
        };
        while disk.deadline() <= now {
            let (written, saved) = match disk.complete(now, &mut self.rng) {
                Ok(done) => done,
                Err(why) => return self.breach(Property::NoHalt, why),
            };
            inbox.extend(written.map(NodeInput::Written));
            inbox.extend(saved.map(NodeInput::Saved));
        }
        if inbox.is_empty() && now < node.deadline() {
            return;
        }
        let mut outputs = Vec::new();
        node.handle(now, mem::take(inbox), &mut outputs);
        for output in outputs {
            let disk = &mut self.servers[place].disk;
            match output {
                NodeOutput::Write { id, records } => disk.write(now, id, records, &mut self.rng),
                NodeOutput::Save { id, part } => disk.save(now, id, part, &mut self.rng),
                NodeOutput::Send { to, message } => self.send(id, to, message),
                NodeOutput::Reply { conn, reply, .. } => self.replied(id, conn, Some(&reply)),
                NodeOutput::Hangup { conn, .. } => self.replied(id, conn, None),
                NodeOutput::Done {
                    result: Err(why), ..
                } => self.log(id, &why),
                NodeOutput::Halt(why) => self.breach(Property::NoHalt, why.to_string()),
                _ => {}
            }
        }
    }
}
