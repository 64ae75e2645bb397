//! A member: the node, its disk, its clock and its client connections. This is the simulator's
//! driver, which fulfils the duties listed in `otterkeeper-core` as the server's driver does.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use litemap::LiteMap;
use otterkeeper_node::internal::fit_buffers;

use super::clock::Clock;
use super::disk::Disk;
use super::host::Host;
use super::reads::answer_now;
use crate::base::id::{ConnId, Index, LogId, NodeId, ReplicaId, Term};
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, NodeConfig};
use crate::members::{self, Configuration, MemberRole};
use crate::node::{Node, NodeInput, NodeOutput, Note, SnapshotImage, View};
use crate::raft::halt::Halt;
use crate::request::NodeRequest;
use crate::sim::hard_paths::Trail;
use crate::sim::hash::mix;
use crate::sim::verify::CHECKS_RULES;
use crate::sim::verify::leases::Leases;
use crate::sim::verify::monitor::Observed;
use crate::sim::workload::sessionless::is_sessionless;
use crate::sim::{
    ClientId, DiskProfile, End, EventDetail, Finding, LossReason, Packet, PacketBody, Property,
    Sim, place_of,
};
use crate::trace::{DIGEST_EVERY, TraceStep};
use crate::wire::message::PeerMessage;

#[derive(Clone)]
pub(crate) struct Member {
    node: Option<Node>,
    clock: Clock,
    /// When the member's clock reaches the node's deadline.
    due: Time,
    paused: bool,
    /// Inputs for the next call: what arrives while the member is paused, and answers to its own
    /// outputs.
    waiting: Vec<NodeInput>,
    /// Connections whose reads were answered outside a step since the last step.
    touched: Vec<ConnId>,
    /// Notices that go first into the next step.
    notices: Vec<NodeInput>,
    conns: LiteMap<ConnId, ClientId>,
    calls: u64,
    /// The replica id of the disk. A wiped member gets another one.
    pub(crate) replica: ReplicaId,
    /// The newest feature level that the member's version supports.
    pub(crate) level: u32,
    pub(crate) observed: Observed,
    pub(crate) leases: Leases,
    pub(crate) trail: Trail,
    /// Whether the disk was put back from an older copy, so that votes and acknowledgements are
    /// lost.
    pub(crate) forgetful: bool,
    pub(crate) disk: Disk,
    pub(crate) machine: Host,
}

impl Member {
    pub(crate) fn new(now: Time, profile: DiskProfile, replica: ReplicaId) -> Self {
        Self {
            replica,
            level: FEATURE_LEVEL,
            observed: Observed::new(now),
            leases: Leases::default(),
            trail: Trail::default(),
            notices: Vec::new(),
            forgetful: false,
            clock: Clock::new(now),
            node: None,
            due: Time::NEVER,
            paused: false,
            waiting: Vec::new(),
            touched: Vec::new(),
            conns: LiteMap::new(),
            calls: 0,
            disk: Disk::new(profile),
            machine: Host::default(),
        }
    }

    pub(crate) fn view(&self) -> Option<View<'_>> {
        self.node.as_ref().map(Node::view)
    }

    pub(crate) fn observe(&mut self) -> Option<(View<'_>, &mut Observed)> {
        Some((self.node.as_ref()?.view(), &mut self.observed))
    }

    pub(crate) fn fingerprint(&self) -> Option<u64> {
        self.node.as_ref().map(Node::fingerprint)
    }

    pub(crate) const fn node_mut(&mut self) -> Option<&mut Node> {
        self.node.as_mut()
    }

    /// Whether a paused node would have anything to do.
    pub(crate) fn has_work(&self, now: Time) -> bool {
        self.node.is_some() && (self.due <= now || !self.waiting.is_empty())
    }

    /// Tells the node something in its next step.
    pub(crate) fn tell(&mut self, notice: NodeInput) {
        self.notices.push(notice);
    }

    pub(crate) const fn has_notices(&self) -> bool {
        !self.notices.is_empty()
    }

    pub(crate) const fn is_up(&self) -> bool {
        self.node.is_some()
    }

    pub(crate) const fn is_paused(&self) -> bool {
        self.paused
    }

    /// The time on the member's clock.
    pub(crate) fn clock(&self, now: Time) -> Time {
        self.clock.at(now)
    }

    /// Changes the member's clock, and with it the true moment of the node's deadline.
    pub(crate) fn change_clock(&mut self, change: impl FnOnce(&mut Clock)) {
        change(&mut self.clock);
        if let Some(node) = &self.node {
            self.due = self.clock.when(node.deadline());
        }
    }

    /// When the node must be called next.
    pub(crate) const fn deadline(&self) -> Time {
        if self.paused || self.node.is_none() {
            Time::NEVER
        } else {
            self.due
        }
    }

    /// Closes a client's connection. Returns false if there is no such connection.
    pub(crate) fn close_connection(&mut self, conn: ConnId) -> bool {
        self.conns.remove(&conn).is_some()
    }

    pub(crate) fn digest(&self, hash: u64) -> u64 {
        let node = self.node.as_ref().map_or(0, Node::digest);
        let hash = mix(mix(hash, node), u64::from(self.paused));
        self.disk.digest(mix(hash, self.waiting.len() as u64))
    }
}

impl Sim {
    /// Gives the first members the disks of a cluster that was restored from a backup.
    pub(crate) fn restore(&mut self) {
        let last = LogId {
            term: Term(1),
            index: self.config.begins_after,
        };
        let image = SnapshotImage::of_empty_tree(
            self.first_members(NodeId(1)),
            self.config.level,
            self.config.node.max_depth,
            last,
            self.now,
        );
        let voters = self.config.voters.unwrap_or(self.config.nodes);
        for member in self.members.iter_mut().take(voters.into()) {
            member.disk = Disk::restored(member.disk.profile, image.clone());
        }
    }

    /// Boots a member from its disk. The opposite of `kill`.
    pub(crate) fn boot(&mut self, id: NodeId) {
        let mut config = self.config.node.clone();
        config.id = id;
        config.replica = self
            .member(id)
            .map_or(ReplicaId(0), |member| member.replica);
        config.members = self.first_members(id);
        config.planted = self.config.planted;
        self.boot_with(config);
    }

    pub(crate) fn boot_with(&mut self, mut config: NodeConfig) {
        let id = config.id;
        let now = self.clock(id);
        let (entropy, mut notices) = (self.draw_entropy(), self.first_notices());
        if let Some(share) = self.share_of(id) {
            fit_buffers(&mut config, share);
            notices.push(NodeInput::MemoryShare(Some(share)));
        }
        let (observed, flaw) = (Observed::new(self.now), self.flaw);
        let Some(member) = self.member_mut(id) else {
            return;
        };
        if member.node.is_some() || !member.disk.is_whole(flaw) {
            return;
        }
        let boot = member.disk.image();
        let step = TraceStep::Boot {
            config: Box::new(config.clone()),
            boot: boot.clone(),
            entropy,
            now,
        };
        match Node::new(config, boot, entropy, now) {
            Ok(node) => {
                member.due = member.clock.when(node.deadline());
                member.node = Some(node);
                member.calls = 0;
                member.observed = observed;
                member.leases = Leases::default();
                if member.machine.priority > 0 {
                    notices.push(NodeInput::LeaderPriority(member.machine.priority));
                }
                member.notices = notices;
                member.machine.restart();
                if self.config.record {
                    self.trace.push(step);
                }
                if let Some(view) = self.members[place_of(id)].view() {
                    self.checker.booted(id, view);
                }
                self.note(|| EventDetail::Booted { node: id });
            }
            Err(why) => self.halted(id, Halt::Disk(why.0)),
        }
    }

    pub(crate) fn draw_entropy(&mut self) -> [u8; 32] {
        let mut entropy = [0; 32];
        for word in entropy.chunks_exact_mut(8) {
            word.copy_from_slice(&self.boot_rng.next_u64().to_le_bytes());
        }
        entropy
    }

    /// The configuration that a member boots with: empty for a member or a replica that is added
    /// later.
    fn first_members(&self, id: NodeId) -> Configuration {
        let voters = u64::from(self.config.voters.unwrap_or(self.config.nodes));
        let is_first = |id: NodeId| ReplicaId(id.0.into());
        let own = self.member(id).map(|member| member.replica);
        if voters < id.0 || own != Some(is_first(id)) {
            return Configuration::default();
        }
        let voter = |id| members::Member {
            id: NodeId(id),
            replica: is_first(NodeId(id)),
            address: String::new(),
            clients: String::new(),
            role: MemberRole::Voter,
        };
        Configuration::new((1..=voters).map(voter).collect())
    }

    /// A member of a configuration, with the disk that it has at this moment.
    pub(crate) fn as_member(&self, id: NodeId, role: MemberRole) -> Option<members::Member> {
        Some(members::Member {
            id,
            replica: self.member(id)?.replica,
            address: String::new(),
            clients: String::new(),
            role,
        })
    }

    /// The configuration of the latest leader.
    pub(crate) fn latest_configuration(&self) -> Option<&Configuration> {
        Some(self.leader_view()?.configuration())
    }

    /// Whether the latest configuration names this member with the disk that it has at this moment.
    pub(crate) fn is_counted_on(&self, id: NodeId) -> bool {
        let newest = self
            .latest_configuration()
            .and_then(|newest| newest.member(id));
        let own = self.member(id).map(|member| member.replica);
        newest.is_some_and(|newest| Some(newest.replica) == own)
    }

    /// Whether all members are up with the disks that the latest configuration names, and no change
    /// of it is pending.
    pub(crate) fn all_settled(&self) -> bool {
        let Some(leader) = self.leader_view() else {
            return false;
        };
        let newest = leader.configuration_index();
        let quiet = |member: &Member| {
            let view = member.view();
            view.is_some_and(|view| {
                let pending = view.machine().members().pending();
                pending.is_none() && view.configuration_index() <= newest
            })
        };
        let mut members = leader.configuration().members().iter();
        self.members.iter().all(quiet)
            && newest <= leader.commit()
            && !leader.configuration().is_joint()
            && members.all(|member| self.is_counted_on(member.id))
    }

    /// Ends a member's process, and boots it on an empty disk as another replica.
    pub(crate) fn wipe(&mut self, id: NodeId) {
        self.replace_disk(id);
        self.boot(id);
    }

    /// Ends a member's process, and gives it the empty disk of another replica.
    pub(crate) fn replace_disk(&mut self, id: NodeId) {
        let now = self.now;
        self.kill(id, 0);
        // Connections end with the replica, so that its messages are not taken for those of the new
        // one.
        self.cut_off_member(id);
        let profile = self.config.disk;
        let Some(member) = self.member_mut(id) else {
            return;
        };
        // The first replica ids are below 256, so each disk gets an id of its own.
        let replica = ReplicaId(member.replica.0 + 256);
        let clock = member.clock;
        *member = Member::new(now, profile, replica);
        member.clock = clock;
        self.checker.forgot(id, replica);
    }

    /// Ends a member's process, and boots the same replica on an older copy of its disk.
    pub(crate) fn put_back_disk(&mut self, id: NodeId) {
        if self.member(id).is_some_and(|member| member.disk.has_copy()) {
            self.boot_on_older_disk(id, Disk::put_back);
        }
    }

    /// Ends a member's process, and tries to boot it with only the part of its log that was copied.
    pub(crate) fn lose_log_end(&mut self, id: NodeId) {
        self.boot_on_older_disk(id, Disk::lose_end);
    }

    /// Ends a member's process, and boots it after `go_back`, which returns whether it has changed
    /// the disk.
    fn boot_on_older_disk(&mut self, id: NodeId, go_back: fn(&mut Disk) -> bool) {
        self.kill(id, 0);
        let Some(member) = self.member_mut(id) else {
            return;
        };
        member.forgetful = go_back(&mut member.disk);
        let replica = member.replica;
        self.checker.forgot(id, replica);
        self.boot(id);
    }

    /// Whether both ends of a link admit each other, which drivers ask before they connect.
    pub(super) fn is_admitted(&self, from: NodeId, to: NodeId) -> bool {
        let admits = |host: NodeId, guest: NodeId| {
            let (Some(host), Some(guest_member)) = (self.member(host), self.member(guest)) else {
                return false;
            };
            let since = guest_member
                .view()
                .map_or(Index(0), |view| view.configuration_index());
            host.view()
                .is_none_or(|view| view.admits(guest, guest_member.replica, since).is_ok())
        };
        self.is_hosted || admits(to, from) && admits(from, to)
    }

    /// Ends a member's process; of the records that are not synced, `keep` survive. The opposite of
    /// `boot`.
    pub(crate) fn kill(&mut self, id: NodeId, keep: u32) {
        if self.end_process(id, keep).is_some() {
            for peer in self.nodes().filter(|peer| *peer != id) {
                self.send(id, peer, PacketBody::PeerLost);
            }
        }
    }

    /// Like `kill`, without notifying the peers. Returns `None` if the member is down already.
    pub(crate) fn end_process(&mut self, id: NodeId, keep: u32) -> Option<()> {
        let now = self.now;
        let member = self.member_mut(id)?;
        member.node.take()?;
        member.paused = false;
        member.waiting.clear();
        member.touched.clear();
        let conns = core::mem::take(&mut member.conns);
        let lost = member.disk.crash(keep);
        let image = member.disk.image();
        match lost {
            Ok(lost) => self.note(|| EventDetail::Died { node: id, lost }),
            Err(text) => self.stopped(id, Halt::Disk(text)),
        }
        if self.config.checks {
            self.checker.crashed(id, &image);
            self.trail_crash(id);
        }
        for (conn, client) in conns {
            let end = PacketBody::End { conn, reason: None };
            self.net.member_sends(now, id, client, end);
        }
        Some(())
    }

    /// Draws how many records a crash of this member keeps: often none or all.
    pub(crate) fn draw_kept(&mut self, id: NodeId) -> u32 {
        let Some(member) = self.member(id) else {
            return 0;
        };
        let unsynced = member.disk.unsynced();
        match self.disk_rng.below(4) {
            0 => 0,
            1 => unsynced,
            _ => self.disk_rng.below(u64::from(unsynced) + 1) as u32,
        }
    }

    pub(crate) fn pause(&mut self, id: NodeId) {
        if let Some(member) = self.member_mut(id)
            && member.node.is_some()
        {
            member.paused = true;
        }
    }

    /// Resumes a paused process. All inputs that waited go into one step, so that the node hears of
    /// its successor before its timers fire.
    pub(crate) fn resume(&mut self, id: NodeId) {
        let now = self.now;
        let Some(member) = self.member_mut(id) else {
            return;
        };
        if core::mem::replace(&mut member.paused, false) {
            (member.observed.heard_at, member.observed.slow_at) = (now, Some(now));
            let inputs = core::mem::take(&mut member.waiting);
            self.call(id, inputs);
        }
    }

    pub(crate) fn disk_reports(&mut self, id: NodeId) {
        let now = self.now;
        let Some(member) = self.members.get_mut(place_of(id)) else {
            return;
        };
        let took = member
            .disk
            .oldest()
            .map_or(Span(0), |oldest| now.since(oldest));
        if self.config.node.disk_stall_limit < took.times(3) {
            member.observed.slow_at = Some(now);
        }
        match member.disk.complete(now, &mut self.disk_rng) {
            Ok((written, saved)) => {
                let failed = member.disk.failed.take();
                if failed.is_some() {
                    self.trail_failed_save(id);
                }
                if let Some(write) = written {
                    self.note(|| EventDetail::Synced { node: id, write });
                }
                let written = written.map(NodeInput::Written);
                let inputs: Vec<NodeInput> = written
                    .into_iter()
                    .chain(saved.map(NodeInput::Saved))
                    .chain(failed.map(NodeInput::SaveFailed))
                    .collect();
                if !inputs.is_empty() {
                    self.input(id, inputs);
                }
            }
            Err(text) => {
                self.stopped(id, Halt::Disk(text));
                self.kill(id, 0);
            }
        }
    }

    pub(crate) fn arrive_at_node(&mut self, id: NodeId, flight: Packet) {
        if matches!(&flight.body, PacketBody::Peer(message) if self.is_too_new(id, message)) {
            return;
        }
        let now = self.now;
        let is_zookeepers = matches!(flight.from, End::Client(it) if self.contender(it).is_some());
        let Some(member) = self.member_mut(id) else {
            return;
        };
        let input = match (flight.from, flight.body) {
            (End::Node(from), PacketBody::Peer(message)) => {
                member.observed.heard_at = now;
                let message = Arc::try_unwrap(message).unwrap_or_else(|shared| (*shared).clone());
                NodeInput::Peer { from, message }
            }
            (End::Node(peer), PacketBody::PeerLost) => NodeInput::PeerLost { peer },
            (End::Client(client), PacketBody::Open { conn }) => {
                member.conns.insert(conn, client);
                let address = format!("client {}", client.0);
                let mut inputs = Vec::from([NodeInput::ClientOpened { conn, address }]);
                inputs.extend(is_zookeepers.then(|| NodeInput::ZooKeeperClient(conn)));
                return self.input(id, inputs);
            }
            (End::Client(client), PacketBody::Request { conn, tag, request }) => {
                let request = if is_sessionless(client) {
                    let expected = None;
                    NodeRequest::Sessionless { request, expected }
                } else {
                    request.into()
                };
                return self.take_request(id, conn, tag, request);
            }
            (End::Client(_), PacketBody::End { conn, .. }) => {
                self.net.forget(conn);
                let Some(member) = self.member_mut(id) else {
                    return;
                };
                if member.conns.remove(&conn).is_none() {
                    return;
                }
                NodeInput::ClientGone { conn }
            }
            _ => return,
        };
        self.input(id, Vec::from([input]));
    }

    /// Gives a member a guest's request at once, because packets cannot carry every kind. Nothing
    /// that the guest has sent on this connection may still be in flight.
    pub(crate) fn guest_asks(&mut self, id: NodeId, conn: ConnId, request: NodeRequest) {
        self.take_request(id, conn, 0, request);
        self.settle();
    }

    fn take_request(&mut self, id: NodeId, conn: ConnId, tag: u64, request: NodeRequest) {
        let (now, checks_leases) = (self.now, self.checks_leases());
        let Some(member) = self.members.get_mut(place_of(id)) else {
            return;
        };
        let Some(&client) = member.conns.get(&conn) else {
            return;
        };
        let shown = member.clock.at(now);
        if !member.paused
            && let Some(node) = &member.node
            && let NodeRequest::Standard(standard) = &request
            && let Some(reply) = answer_now(node, shown, conn, standard)
        {
            if CHECKS_RULES {
                self.sent.insert_request(&request);
            }
            if let Err(place) = member.touched.binary_search(&conn) {
                member.touched.insert(place, conn);
            }
            if checks_leases {
                let checked = member.leases.check_output(shown, node.view(), conn);
                self.judge_leases(id, checked);
            }
            if self.config.checks {
                self.shown(id, reply.zxid);
            }
            let body = PacketBody::Reply { conn, tag, reply };
            self.net.member_sends(now, id, client, body);
        } else {
            self.input(id, Vec::from([NodeInput::client(conn, tag, request)]));
        }
    }

    /// Gives inputs to a member, or keeps them while its process is paused.
    pub(crate) fn input(&mut self, id: NodeId, inputs: Vec<NodeInput>) {
        let Some(member) = self.member_mut(id) else {
            return;
        };
        if member.node.is_none() {
            return;
        }
        if member.paused {
            member.waiting.extend(inputs);
        } else {
            self.call(id, inputs);
        }
    }

    /// Executes one step of a node, and carries out its outputs.
    pub(crate) fn call(&mut self, id: NodeId, mut inputs: Vec<NodeInput>) {
        let now = self.now;
        let place = place_of(id);
        let checks_leases = self.checks_leases();
        let mut out = core::mem::take(&mut self.out);
        let Some(member) = self.members.get_mut(place) else {
            return;
        };
        let Some(node) = &mut member.node else { return };
        if inputs
            .iter()
            .any(|input| matches!(input, NodeInput::Written(_)))
        {
            member.observed.outrun_at = None;
        }
        inputs.splice(..0, member.notices.drain(..));
        if !member.touched.is_empty() {
            let conns = core::mem::take(&mut member.touched);
            inputs.push(NodeInput::Touched { conns });
        }
        if CHECKS_RULES {
            inputs.iter().for_each(|input| self.sent.insert(input));
        }
        let record = self.config.record.then(|| inputs.clone());
        let shown = member.clock.at(now);
        if checks_leases {
            inputs
                .iter()
                .for_each(|input| member.leases.receive(shown, input));
        }
        if CHECKS_RULES && self.config.checks {
            member.observed.receive(shown, node.view(), &inputs);
        }
        node.handle(shown, inputs, &mut out);
        member.due = member.clock.when(node.deadline());
        member.calls += 1;
        if let Some(inputs) = record {
            let digest = member
                .calls
                .is_multiple_of(DIGEST_EVERY)
                .then(|| node.digest());
            self.trace.push(TraceStep::Call {
                node: id,
                now: shown,
                inputs,
                digest,
            });
        }
        for output in &mut out {
            if let NodeOutput::Write { id, records } = output {
                member
                    .disk
                    .write(now, *id, core::mem::take(records), &mut self.disk_rng);
            }
        }
        let since = member.disk.oldest().unwrap_or(now);
        let stall = member.observed.stall_limit(since, node.view(), now);
        if checks_leases {
            let checked = member.leases.check_step(shown, node.view(), &out);
            self.judge_leases(id, checked);
        }
        if self.config.checks
            && let Some(view) = self.members[place].view()
        {
            let disks: Vec<&Disk> = self.members.iter().map(|member| &member.disk).collect();
            let stall = self.clocks.at_most(stall);
            self.checker.stepped(now, id, view, &disks, stall);
            self.judge_level(id);
            if CHECKS_RULES {
                self.check_decisions(id, &out);
            }
            self.trail_step(id, &out);
        }
        for output in out.drain(..) {
            self.carry_out_output(id, output);
        }
        self.out = out;
        let member = &mut self.members[place];
        if !member.paused && !member.waiting.is_empty() {
            let inputs = core::mem::take(&mut member.waiting);
            self.call(id, inputs);
        }
    }

    fn carry_out_output(&mut self, id: NodeId, output: NodeOutput) {
        let now = self.now;
        let place = place_of(id);
        let client = |sim: &Self, conn: ConnId| sim.members[place].conns.get(&conn).copied();
        if self.config.checks {
            let disk = &self.members[place].disk;
            match &output {
                NodeOutput::Send { to, message } => {
                    self.checker.durable_before_sent(id, *to, message, disk);
                }
                NodeOutput::Reply { reply, .. } => self.shown(id, reply.zxid),
                NodeOutput::Notify { event, .. } => self.shown(id, event.zxid),
                _ => {}
            }
        }
        if let Some(diverted) = &mut self.diverted
            && !matches!(output, NodeOutput::Save { .. } | NodeOutput::Halt(_))
        {
            return diverted.push(output);
        }
        match output {
            NodeOutput::Identify {
                question,
                id: asked,
                ..
            } => {
                let up = self.member(asked).filter(|member| member.is_up());
                let replica = up.map(|member| member.replica);
                let answer = NodeInput::Identified { question, replica };
                self.members[place].waiting.push(answer);
            }
            NodeOutput::Save { id: save, part } => {
                self.members[place]
                    .disk
                    .save(now, save, part, &mut self.disk_rng);
            }
            NodeOutput::Send { to, mut message } => {
                // This build emulates an earlier version, so cap the feature level that it reports.
                if let PeerMessage::Level { level, .. } = &mut message {
                    *level = self.members[place].level.min(*level);
                }
                self.damage_in_transit(&mut message);
                self.send(id, to, PacketBody::Peer(Arc::new(message)));
            }
            NodeOutput::Reply {
                conn, tag, reply, ..
            } => {
                if let Some(client) = client(self, conn) {
                    let body = PacketBody::Reply { conn, tag, reply };
                    self.net.member_sends(now, id, client, body);
                }
            }
            NodeOutput::Notify { conn, event, .. } => {
                if let Some(client) = client(self, conn) {
                    let body = PacketBody::Watch { conn, event };
                    self.net.member_sends(now, id, client, body);
                }
            }
            NodeOutput::Hangup { conn, reason } => {
                if let Some(client) = self.members[place].conns.remove(&conn) {
                    let body = PacketBody::End {
                        conn,
                        reason: Some(reason.into()),
                    };
                    self.net.member_sends(now, id, client, body);
                }
            }
            NodeOutput::Note(note) => {
                if let Note::SessionClosed {
                    session,
                    expired: true,
                } = note
                {
                    self.judge_expiry(id, session);
                }
                self.note(|| EventDetail::Note { node: id, note });
            }
            NodeOutput::Halt(why) => {
                self.halted(id, why);
                let keep = self.members[place].disk.unsynced();
                self.kill(id, keep);
            }
            // Writes have already been passed to the disk, and nothing here waits for the other
            // outputs.
            NodeOutput::Write { .. }
            | NodeOutput::Done { .. }
            | NodeOutput::ReadyReply { .. }
            | NodeOutput::DeferredReply { .. } => {}
            other => unreachable!("the simulator cannot carry out {other:?}"),
        }
    }

    /// A member shows a client the state at this zxid.
    fn shown(&mut self, id: NodeId, zxid: Index) {
        let member = &mut self.members[place_of(id)];
        member.trail.shown = member.trail.shown.max(zxid);
        self.checker.durable_before_shown(id, zxid, &member.disk);
    }

    /// Sends a message to another member, and notes one that is lost at once.
    pub(crate) fn send(&mut self, from: NodeId, to: NodeId, body: PacketBody) {
        let admitted = matches!(body, PacketBody::PeerLost) || self.is_admitted(from, to);
        if let Some(flight) = self.net.send(self.now, (from, to), body, admitted) {
            let up = self.net.link(from, to).up;
            let why = match (admitted, up) {
                (false, _) => LossReason::NotAdmitted,
                (true, true) => LossReason::Chance,
                (true, false) => LossReason::Cut,
            };
            self.lost(flight, why);
        }
    }

    /// Notes that a node halted. A member that has lost its votes and acknowledgements is right to
    /// do so.
    fn halted(&mut self, id: NodeId, why: Halt) {
        if !self.member(id).is_some_and(|member| member.forgetful) {
            self.stopped(id, why.clone());
        }
        self.note(|| EventDetail::Halted { node: id, why });
    }

    fn stopped(&mut self, node: NodeId, why: Halt) {
        self.broken(Property::NoHalt, Finding::Halted { node, why });
    }
}
