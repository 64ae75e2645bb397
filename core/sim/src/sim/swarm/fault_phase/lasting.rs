//! Faults that are never repaired, and what the rest of the cluster must do while they last.

use alloc::format;
use alloc::vec::Vec;

use strum::VariantArray;

use super::{FaultPhase, Flow, Over, Phase, TICK, TIMEOUT, WAITER, WRITER};
use crate::base::id::{NodeId, SessionId, Term};
use crate::base::time::{Span, Time};
use crate::node::{NodeInput, View};
use crate::sim::verify::monitor::{SLOW_ELECTION, SLOWEST_SYNC, serves};
use crate::sim::{End, FIRST_WORKER, Packet, PacketBody, Property, Sim, SimAction};
use crate::wire::message::PeerMessage;

/// The time that a majority on healthy disks has to settle on a leader.
const ELECTION: Span = Span::from_ms(15_000);
/// How late after its timeout and grace a silent session may end, beside the time for commits.
const EXPIRY_BOUND: Span = Span::from_ms(1_000);
/// The longest outage of writes that must disconnect no client of a healthy member.
const SHORT_ELECTION: Span = Span::from_ms(1_000);
const DAY: Span = Span::from_ms(86_400_000);

#[derive(Clone, Copy, PartialEq, Eq, Debug, VariantArray)]
#[doc(hidden)]
pub enum Lasting {
    Crash,
    Pause,
    CutOff,
    /// The member is cut off, and paused a little later.
    CutOffAndPaused,
    /// No message of the member arrives.
    Mute,
    /// Messages reach the member up to 2 s late, and then none of its own arrives.
    LateAndMute,
    /// No message reaches the member.
    Deaf,
    HungDisk,
    HungAndCutOff,
    Removal,
    SlowDisk,
    /// The syncs of all members take up to 2 s.
    SlowDisks,
    /// All disks are slow, and the member crashes.
    SlowDisksAndCrash,
    WrongClock,
    /// The member crashes, loses the end of its log, and is started again.
    ShortLog,
}

impl Lasting {
    pub(super) const ALL: &[Self] = Self::VARIANTS;

    pub(super) const fn slows_all(self) -> bool {
        matches!(self, Self::SlowDisks | Self::SlowDisksAndCrash)
    }

    /// Whether the member can no longer serve.
    const fn disables(self) -> bool {
        !matches!(self, Self::SlowDisk | Self::SlowDisks | Self::WrongClock)
    }
}

/// The current leader's term of office.
struct Reign {
    term: Term,
    since: Time,
    /// The writer's count when it began.
    writes: u64,
}

impl FaultPhase<'_> {
    pub(super) fn endure(&mut self, fault: Lasting, victim: NodeId) -> Flow {
        let waiter = &self.sim.contenders[WAITER];
        let is_bystander = waiter.member().is_some_and(|id| id != victim);
        let disconnects = waiter.disconnects;
        // Some faults take time to start. A removal, for one, includes the election that follows.
        self.sim.contenders[WRITER].reset_gaps(self.sim.now);
        let sync = self.inflict(fault, victim)?;
        let dead = self.kill_workers();
        let is_slow = fault.slows_all();
        let election = if is_slow { SLOW_ELECTION } else { ELECTION };
        // A new leader commits its first entry and then the expiry, each in up to two syncs.
        let expiry = Span(TIMEOUT.0 * 4 / 3) + EXPIRY_BOUND + sync.times(4);
        let keep = expiry.max(self.sim.settings().node.stall_limit_max() + Span::from_ms(1_500));
        self.await_reign(victim, election, keep)?;

        let has_ended = |id: &SessionId| {
            let mut members = self
                .sim
                .running()
                .filter(|view| self.sim.is_counted_on(view.id()));
            members.any(|view| view.machine().session(*id).is_none())
        };
        if let Some(session) = dead.iter().find(|id| !has_ended(id)) {
            let text = format!(
                "session {session} is silent but lives {} ms into a leader's term",
                keep.as_ms()
            );
            return self.fail(Property::SilentSessionEnds, text);
        }
        let clings = |view: View<'_>| match fault {
            // Only a lease shows that the leader does not hear this member.
            Lasting::Mute | Lasting::LateAndMute => serves(view),
            Lasting::CutOff | Lasting::Deaf | Lasting::HungAndCutOff => {
                serves(view) || view.leader().is_some()
            }
            _ => serves(view) && fault.disables(),
        };
        if self
            .sim
            .running()
            .any(|view| view.id() == victim && clings(view))
        {
            let text = format!(
                "member {victim} still serves or follows a leader {} ms after its fault",
                keep.as_ms()
            );
            return self.fail(Property::StalledMemberLetsGo, text);
        }
        let was_dropped = disconnects < self.sim.contenders[WAITER].disconnects;
        let gap = self.sim.contenders[WRITER].longest_gap(self.sim.now);
        let is_short = gap <= SHORT_ELECTION;
        if is_bystander && was_dropped && is_short && fault.disables() && !is_slow {
            let text = format!(
                "writes stopped for only {} ms, but a healthy member lost a client",
                gap.as_ms()
            );
            return self.fail(Property::MajorityCommits, text);
        }
        Ok(())
    }

    /// Starts a fault. Returns the longest time that a sync takes from now on.
    fn inflict(&mut self, fault: Lasting, node: NodeId) -> Result<Span, Over> {
        let others: Vec<NodeId> = self.sim.nodes().filter(|id| *id != node).collect();
        let cut = |(from, to)| SimAction::Cut { from, to };
        let mut sync = self.sim.settings().disk.max;
        let interventions = match fault {
            Lasting::Crash => Vec::from([SimAction::Kill(node)]),
            Lasting::Pause => Vec::from([SimAction::Pause(node)]),
            Lasting::CutOff => Vec::from([SimAction::Isolate(node)]),
            Lasting::CutOffAndPaused => {
                self.twice(SimAction::Isolate(node), SimAction::Pause(node))?
            }
            Lasting::Mute => others.iter().map(|to| cut((node, *to))).collect(),
            Lasting::LateAndMute => {
                self.delay_messages(node, &others)?;
                others.iter().map(|to| cut((node, *to))).collect()
            }
            Lasting::Deaf => others.iter().map(|from| cut((*from, node))).collect(),
            Lasting::HungDisk => Vec::from([SimAction::FreezeDisk(node)]),
            Lasting::HungAndCutOff => {
                self.twice(SimAction::FreezeDisk(node), SimAction::Isolate(node))?
            }
            Lasting::Removal => {
                self.voters.retain(|id| *id != node);
                self.learners.retain(|id| *id != node);
                self.set_members()?;
                Vec::new()
            }
            Lasting::SlowDisk => {
                sync = Span::from_ms(self.rng.between(250, 700));
                let (min, max) = (sync, sync);
                Vec::from([SimAction::SlowDisk { node, min, max }])
            }
            Lasting::SlowDisks | Lasting::SlowDisksAndCrash => {
                sync = Span::from_ms(self.rng.between(200, 3_000)).min(SLOWEST_SYNC);
                let (min, max) = (Span(sync.0 / self.rng.between(1, 4)), sync);
                let slow = self
                    .sim
                    .nodes()
                    .map(|node| SimAction::SlowDisk { node, min, max });
                let crash = (fault == Lasting::SlowDisksAndCrash).then_some(SimAction::Kill(node));
                slow.chain(crash).collect()
            }
            Lasting::WrongClock => {
                self.tempt_wrong_clock(node)?;
                Vec::new()
            }
            Lasting::ShortLog => {
                self.shorten_log(node)?;
                Vec::new()
            }
        };
        interventions
            .iter()
            .for_each(|intervention| self.sim.intervene(intervention));
        Ok(sync)
    }

    /// Makes the first intervention, and returns the second after a pause.
    fn twice(&mut self, first: SimAction, then: SimAction) -> Result<Vec<SimAction>, Over> {
        self.sim.intervene(&first);
        let pause = Span::from_ms(self.rng.between(100, 2_000));
        self.pass(pause)?;
        Ok(Vec::from([then]))
    }

    /// Delays the next confirmation of a member's leases, or else all messages to it. Returns when
    /// the first of them is due.
    fn delay_messages(&mut self, node: NodeId, others: &[NodeId]) -> Flow {
        let late = Span::from_ms(self.rng.between(200, 2_000));
        let confirmation = |sim: &Sim| {
            let is_confirmation = |packet: &&Packet| {
                matches!(&packet.body, PacketBody::Peer(message)
                    if matches!(**message, PeerMessage::Renewed { .. }))
            };
            let mut inbound = sim.packets().filter(|packet| packet.to == End::Node(node));
            inbound.find(is_confirmation).map(|packet| packet.id)
        };
        // A confirmation is in flight for less than a tick.
        let until = self.sim.now() + Span(TIMEOUT.0 / 2);
        while confirmation(self.sim).is_none() && self.sim.now() < until && self.sim.step_event() {}
        if let Some(flight) = confirmation(self.sim)
            && self.rng.chance(700)
        {
            let by = late;
            self.sim.intervene(&SimAction::DelayFlight { flight, by });
        } else {
            for from in others {
                let (link, min, max) = (Some((*from, node)), late, late);
                self.sim.intervene(&SimAction::Delay { link, min, max });
            }
        }
        self.pass(late)
    }

    /// Sets a member's clock a day ahead, and offers it the leadership in every way.
    fn tempt_wrong_clock(&mut self, node: NodeId) -> Flow {
        self.sim.intervene(&SimAction::ClockJump { node, by: DAY });
        if self.sim.wrong_clocks.iter().all(|(id, _)| *id != node) {
            return Err(Over); // No majority of clocks can tell.
        }
        let is_replaced = |sim: &Sim| sim.leader().is_some_and(|leader| leader != node);
        self.demand(
            Property::WrongClockNeverLeads,
            ELECTION,
            "another member leads",
            is_replaced,
        )?;
        for to in [Some(node), None] {
            let from = self.sim.leader().unwrap_or(node);
            self.sim.intervene(&SimAction::Transfer { from, to });
            self.sim.intervene(&SimAction::Campaign(node));
            if self.wait(Span::from_ms(1_500), |sim| sim.leader() == Some(node))? {
                let text = format!("member {node} took the lead with a clock that is a day ahead");
                return self.fail(Property::WrongClockNeverLeads, text);
            }
        }
        let has_wrong_stamps = |view: View<'_>| DAY < view.stamp_ahead().times(2);
        if self.sim.running().any(has_wrong_stamps) {
            let text = "the log has timestamps of the wrong clock".into();
            return self.fail(Property::WrongClockNeverLeads, text);
        }
        Ok(())
    }

    /// Removes synced entries from the end of a member's log, and tries to restart it.
    fn shorten_log(&mut self, node: NodeId) -> Flow {
        let last = |sim: &Sim| sim.disk(node).map(|disk| disk.last);
        let before = last(self.sim);
        self.sim.intervene(&SimAction::CopyDisk(node));
        let has_grown = |sim: &Sim| before < last(sim);
        let what = "a healthy member's log grows";
        self.demand(Property::MajorityCommits, ELECTION, what, has_grown)?;
        self.sim.lose_log_end(node);
        if self.sim.node(node).is_some() {
            let text = format!("member {node} started although its log has lost synced entries");
            return self.fail(Property::ShortLogStopsStart, text);
        }
        Ok(())
    }

    /// Ends the workload's clients without closing their sessions, and returns those.
    pub(super) fn kill_workers(&mut self) -> Vec<SessionId> {
        let workers = self.sim.clients().filter(|view| FIRST_WORKER <= view.id.0);
        let workers: Vec<_> = workers.collect();
        for worker in &workers {
            self.sim.intervene(&SimAction::KillClient(worker.id));
        }
        workers.iter().map(|worker| worker.session).collect()
    }

    /// Waits for a leader that is elected within `election`, and then leads and commits for `keep`.
    fn await_reign(&mut self, victim: NodeId, election: Span, keep: Span) -> Flow {
        let begun = self.sim.now();
        let mut reign: Option<Reign> = None;
        let mut last_write = (0, begun);
        for tick in 0_u64.. {
            let (now, writes) = (self.sim.now(), self.sim.contenders[WRITER].writes);
            if writes != last_write.0 {
                last_write = (writes, now);
            }
            let term = self.sim.leader_view().map(|view| view.term());
            if term != reign.as_ref().map(|reign| reign.term) {
                let since = now;
                reign = term.map(|term| Reign {
                    term,
                    since,
                    writes,
                });
            }
            let has_lasted =
                |reign: &Reign| reign.since + keep <= now && reign.writes + 2 <= writes;
            if reign.as_ref().is_some_and(has_lasted) && now.since(last_write.1) < keep {
                break;
            }
            if begun + election + keep < now {
                let text = format!(
                    "no leader has led and committed for {} ms within {} ms",
                    keep.as_ms(),
                    election.as_ms()
                );
                self.fail(Property::MajorityCommits, text)?;
            }
            // A server does this every second.
            if tick.is_multiple_of(20) {
                self.sim.notify(victim, NodeInput::ProbeLeader);
            }
            self.pass(TICK)?;
        }
        Ok(())
    }
}
