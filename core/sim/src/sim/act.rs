//! Carries out interventions, whether a person, a script or a fault makes them.

use super::{
    Client, ClientId, End, EventDetail, FIRST_WORKER, FlightId, LossReason, Packet, PacketBody,
    Sim, SimAction, Start, TimedAction, place_of,
};
use crate::base::id::{ConnId, NodeId};
use crate::members::{Change, MemberRole};
use crate::node::{Admin, NodeInput, Reconfigure};
use crate::request::Request;

/// Session timeout of a client that was opened without one.
const VISITOR_TIMEOUT_MS: u32 = 10_000;

impl Sim {
    /// Makes an intervention at `now()`. One that makes no sense, such as killing a node that is
    /// down, does nothing.
    pub fn intervene(&mut self, intervention: &SimAction) {
        let timed = TimedAction {
            event: self.events,
            time: self.now,
            intervention: intervention.clone(),
        };
        self.interventions.push(timed);
        self.events += 1;
        self.carry_out(intervention);
        self.settle();
    }

    pub(crate) fn carry_out(&mut self, intervention: &SimAction) {
        let now = self.now;
        self.monitor.calm_since = now;
        self.note(|| EventDetail::Intervened(intervention.clone()));
        match *intervention {
            SimAction::Kill(id) => {
                let keep = self.draw_kept(id);
                self.kill(id, keep);
            }
            SimAction::Unplug(id) => {
                let keep = self.draw_kept(id);
                self.end_process(id, keep);
            }
            SimAction::Crash { node, keep } => self.kill(node, keep),
            SimAction::Restart(id) => self.boot(id),
            SimAction::Pause(id) => self.pause(id),
            SimAction::Resume(id) => self.resume(id),
            SimAction::Isolate(id) => {
                self.net.isolate(id, true);
                self.cut_off_member(id);
            }
            SimAction::Rejoin(id) => self.net.isolate(id, false),
            SimAction::Cut { from, to } => {
                self.net.cut(from, to, true);
                self.cut_off(from, to);
            }
            SimAction::Heal { from, to } => self.net.cut(from, to, false),
            SimAction::HealAll => self.net.heal_all(now),
            SimAction::Clog { from, to } => self.net.clog(now, from, to, true),
            SimAction::Unclog { from, to } => self.net.clog(now, from, to, false),
            SimAction::ClockRate { node, per_mille } => {
                if let Some(member) = self.member_mut(node) {
                    member.change_clock(|clock| clock.go(now, per_mille));
                    self.clocks.went(per_mille);
                }
            }
            SimAction::ClockJump { node, by } => {
                self.jump_clock(node, by);
                self.compare_clocks();
            }
            SimAction::Loss { link, per_mille } => {
                self.net
                    .tune(link, |profile| profile.loss_per_mille = per_mille);
            }
            SimAction::Delay { link, min, max } => self.net.tune(link, |profile| {
                (profile.delay_min, profile.delay_max) = (min.min(max), max);
            }),
            SimAction::Duplicate { link, per_mille } => {
                self.net
                    .tune(link, |profile| profile.duplicate_per_mille = per_mille);
            }
            SimAction::Reorder { link, per_mille } => {
                self.net
                    .tune(link, |profile| profile.reorder_per_mille = per_mille);
            }
            SimAction::DropFlight(id) => self.drop_flight(id),
            SimAction::DelayFlight { flight, by } => {
                if let Some(arrives) = self.net.flight(flight).map(|flight| flight.arrives) {
                    self.net.reschedule(flight, arrives + by);
                }
            }
            SimAction::DuplicateFlight(id) => self.net.duplicate(now, id),
            SimAction::DeliverFlight(id) => self.deliver_flight(id),
            SimAction::FreezeDisk(id) => {
                if let Some(member) = self.member_mut(id) {
                    member.disk.freeze();
                }
            }
            SimAction::ThawDisk(id) => {
                if let Some(member) = self.members.get_mut(place_of(id)) {
                    member.disk.thaw(now, &mut self.disk_rng);
                }
            }
            SimAction::SlowDisk { node, min, max } => {
                if let Some(member) = self.member_mut(node) {
                    (member.disk.profile.min, member.disk.profile.max) = (min.min(max), max);
                }
            }
            SimAction::Campaign(id) => self.admin(id, Admin::Campaign),
            SimAction::TakeSnapshot(id) => self.admin(id, Admin::TakeSnapshot),
            SimAction::Transfer { from, to } => self.admin(from, Admin::Transfer { to }),
            SimAction::Members {
                node,
                ref voters,
                ref learners,
            } => {
                let voters = voters.iter().map(|id| (*id, MemberRole::Voter));
                let learners = learners.iter().map(|id| (*id, MemberRole::Learner));
                let all = voters.chain(learners);
                let all = all.filter_map(|(id, role)| self.as_member(id, role));
                let request = Reconfigure {
                    version: self
                        .node(node)
                        .map(|view| view.machine().members_revision()),
                    change: Change::Replace(all.collect()),
                };
                self.admin(node, Admin::Reconfigure(request));
            }
            SimAction::Wipe(id) => self.wipe(id),
            SimAction::CopyDisk(id) => {
                if let Some(member) = self.member_mut(id) {
                    member.disk.copy();
                }
            }
            SimAction::PutBackDisk(id) => self.put_back_disk(id),
            SimAction::RaiseLevel(level) => self.ask_for_level(level),
            SimAction::CutClient(id) => self.net.cut_client(id),
            SimAction::HealClient(id) => self.net.heal_client(now, id),
            SimAction::CancelTransfer(id) => self.admin(id, Admin::CancelTransfer),
            SimAction::CallerLeaves(id) => self.notify(id, NodeInput::CallerGone { tag: 0 }),
            SimAction::OpenClient { client, node } => {
                if self.member(node).is_some() {
                    let servers = self.all_from(node);
                    self.open_client(self.start(client, servers, VISITOR_TIMEOUT_MS));
                }
            }
            SimAction::OpenClientWith {
                client,
                ref servers,
                timeout_ms,
                read_only,
                repeat,
            } => {
                let known = |id: &NodeId| self.member(*id).is_some();
                if !servers.is_empty() && servers.iter().all(known) {
                    let start = self.start(client, servers.clone(), timeout_ms);
                    self.open_client(Start {
                        read_only,
                        repeat,
                        ..start
                    });
                }
            }
            SimAction::Client {
                client,
                ref request,
            } => {
                let request = request.clone();
                self.with_client(client, |client, context| client.call(context, request));
            }
            SimAction::CloseClient(id) => {
                self.with_client(id, |client, context| client.call(context, Request::Close))
            }
            SimAction::KillClient(id) => self.with_client(id, Client::kill),
            SimAction::DropClient(id) => self.with_client(id, Client::disconnect),
            SimAction::PauseClient(id) => self.with_client(id, |client, _| {
                client.pause();
                Ok(())
            }),
            SimAction::ResumeClient(id) => self.with_client(id, Client::resume),
            SimAction::Recipe {
                client,
                ref command,
            } => {
                self.with_client(client, |client, context| client.command(context, command));
            }
            SimAction::Loop {
                client,
                ref command,
                work,
            } => self.with_client(client, |client, _| {
                client.start_loop(now, command, work);
                Ok(())
            }),
            SimAction::Store {
                client,
                ref path,
                ref value,
                fenced,
            } => self.with_client(client, |client, context| {
                client.store(context, path, value, fenced);
                Ok(())
            }),
            SimAction::Workload { ops_per_second } => self.pace(ops_per_second),
            SimAction::SessionlessWriters => self.start_sessionless_writers(),
            SimAction::Faults(on) => {
                if let Some(nemesis) = &mut self.nemesis {
                    nemesis.switch(on, now);
                }
                if !on {
                    self.end_mishaps();
                }
            }
        }
    }

    fn open_client(&mut self, start: Start) {
        let id = start.id;
        if FIRST_WORKER <= id.0 {
            return;
        }
        let client = match self.clients.remove(&id) {
            None => Client::new(start, None),
            Some(gone) if gone.is_gone() => Client::after(gone, start),
            Some(there) => there,
        };
        self.clients.insert(id, client);
    }

    /// Loses the messages in flight between a member and all others.
    pub(crate) fn cut_off_member(&mut self, id: NodeId) {
        for other in self.nodes() {
            self.cut_off(id, other);
            self.cut_off(other, id);
        }
    }

    /// Loses the messages in flight on a direction that went down.
    fn cut_off(&mut self, from: NodeId, to: NodeId) {
        for flight in self.net.take_between(from, to) {
            self.lost(flight, LossReason::Cut);
        }
    }

    fn drop_flight(&mut self, id: FlightId) {
        let Some(flight) = self.net.take(id) else {
            return;
        };
        let ends = (flight.from, flight.to);
        let conn = flight.body.conn();
        self.lost(flight, LossReason::Dropped);
        let (
            Some(conn),
            (End::Node(node), End::Client(client)) | (End::Client(client), End::Node(node)),
        ) = (conn, ends)
        else {
            return;
        };
        self.break_connection(conn, node, client);
    }

    /// Breaks a client connection. Both ends notice at once.
    fn break_connection(&mut self, conn: ConnId, node: NodeId, client: ClientId) {
        let on_it = |flight: &&Packet| flight.body.conn() == Some(conn);
        let ids: alloc::vec::Vec<FlightId> =
            self.net.flights().filter(on_it).map(|f| f.id).collect();
        for id in ids {
            if let Some(flight) = self.net.take(id) {
                self.lost(flight, LossReason::Down);
            }
        }
        self.net.forget(conn);
        if self
            .member_mut(node)
            .is_some_and(|member| member.close_connection(conn))
        {
            self.input(node, alloc::vec![NodeInput::ClientGone { conn }]);
        }
        let end = PacketBody::End { conn, reason: None };
        self.with_client(client, |client, context| client.arrive(context, end));
    }

    fn deliver_flight(&mut self, id: FlightId) {
        let now = self.now;
        self.net.reschedule(id, now);
        // Earlier messages of the same client connection are due at this moment too, and arrive
        // first.
        while self.net.flight(id).is_some() && self.net.deadline() <= now {
            if let Some(flight) = self.net.arrive() {
                self.deliver(flight);
            }
        }
    }

    pub(crate) fn admin(&mut self, id: NodeId, command: Admin) {
        self.input(id, alloc::vec![NodeInput::admin(0, command)]);
    }
}
