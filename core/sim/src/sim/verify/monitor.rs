//! Checks the guarantees that span time, in every run and while faults last. The swarm's
//! `fault_phase` adds tighter deadlines for the situations that it sets up.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::joint::JointChanges;
use super::log_share::LogShare;
use super::outages::Outages;
use super::reasons::Reasons;
use super::transfers::Transfers;
use crate::base::id::{ConnId, Index, NodeId, SessionId};
use crate::base::time::{Span, Time};
use crate::node::{ConnView, NodeInput, NodeOutput, View};
use crate::raft::note::Role;
use crate::sim::{Property, Sim, place_of};

/// Time between two checks.
const EVERY: Span = Span::from_ms(250);
/// The slowest sync with which a majority must work.
pub(crate) const SLOWEST_SYNC: Span = Span::from_ms(2_000);
/// The time that a majority has to elect a leader on such disks.
pub(crate) const SLOW_ELECTION: Span = Span::from_ms(60_000);
/// The time that a leader with a wrong clock has to hand over. It allows for one failed attempt.
pub(crate) const HAND_OVER: Span = Span::from_ms(15_000);
/// How long after a slow write a node may still use its longer stall limit, with a margin for
/// drift.
const SLOW_FOR: Span = Span::from_ms(22_000);

/// What the checks remember of the whole cluster.
#[derive(Clone)]
pub(crate) struct Monitor {
    due: Time,
    /// When a clock last jumped. Leases allow for drift only.
    pub(crate) jumped_at: Time,
    /// When the last intervention was made.
    pub(crate) calm_since: Time,
    /// The commit index, and when it last grew or a leader had nothing left to commit.
    progress: (Index, Time),
    /// The last time at which no member with a wrong clock was leading.
    well_led_at: Time,
}

/// What the checks remember of one member.
#[derive(Clone)]
pub(crate) struct Observed {
    /// When the member last received a message from a peer, started or resumed.
    pub(crate) heard_at: Time,
    /// When a write last looked slow to the member.
    pub(crate) slow_at: Option<Time>,
    /// Since when entries have been committed that its disk lacks, without a report from the disk.
    pub(crate) outrun_at: Option<Time>,
    joint: JointChanges,
    log: LogShare,
    reasons: Reasons,
    outages: Outages,
    transfers: Transfers,
}

impl Monitor {
    pub(crate) const fn new(now: Time) -> Self {
        Self {
            due: now,
            jumped_at: Time(0),
            calm_since: now,
            progress: (Index(0), now),
            well_led_at: now,
        }
    }
}

impl Observed {
    pub(crate) fn new(now: Time) -> Self {
        Self {
            heard_at: now,
            slow_at: None,
            outrun_at: None,
            joint: JointChanges::default(),
            log: LogShare::new(),
            reasons: Reasons::default(),
            outages: Outages::default(),
            transfers: Transfers::default(),
        }
    }

    /// Records the inputs of the step that starts when the member's clock shows `now`.
    pub(crate) fn receive(&mut self, now: Time, view: View<'_>, inputs: &[NodeInput]) {
        for input in inputs {
            self.joint.receive(now, input);
            self.log.receive(now, input);
            self.reasons.receive(now, view, input);
            self.outages.receive(now, view, input);
            self.transfers.receive(now, input);
        }
    }

    /// How long the member may keep leading after the start of a write that its disk does not
    /// report.
    pub(crate) fn stall_limit(&mut self, since: Time, view: View<'_>, now: Time) -> Span {
        let config = view.settings();
        if view.durable() < view.commit() {
            self.outrun_at.get_or_insert(now);
        }
        let is_slow = self.slow_at.is_some_and(|at| since < at + SLOW_FOR);
        let mut limit = config.stall_limit_max();
        if let Some(outrun) = self.outrun_at.filter(|_| !is_slow) {
            limit = limit.min(outrun.since(since) + config.disk_stall_limit);
        }
        match view.transfer() {
            Some(_) => limit + config.election_max(),
            None => limit,
        }
    }
}

impl Sim {
    /// Records the first violation of a guarantee.
    pub(crate) fn breach(&mut self, guarantee: Property, text: String) {
        if self.config.checks {
            self.broken(guarantee, text);
        }
    }

    /// Checks a member's step against the record of its inputs.
    pub(crate) fn check_decisions(&mut self, id: NodeId, out: &[NodeOutput]) {
        let Some((view, observed)) = self.members[place_of(id)].observe() else {
            return;
        };
        let mut outages = observed.outages.check_step(view, out);
        // A planted bug that turns off leases should be caught by its own property.
        if self.flaw.is_some() {
            outages = Ok(());
        }
        for (property, checked) in [
            (Property::ShortOutageKeepsClients, outages),
            (
                Property::MemoryWithinLimits,
                observed.log.check_step(view, out),
            ),
            (Property::MajorityCommits, observed.joint.check_step(view)),
            (Property::Answers, observed.reasons.check_step(view, out)),
            (
                Property::MajorityCommits,
                observed.transfers.check_step(view, out),
            ),
        ] {
            if let Err(text) = checked {
                self.breach(property, format!("member {id} {text}"));
            }
        }
    }

    /// A member has applied the expiry of a session, so its locks may go to others.
    pub(crate) fn judge_expiry(&mut self, id: NodeId, session: SessionId) {
        let is_covered = |timeout: Span| self.monitor.jumped_at + timeout.times(2) < self.now;
        let ours = self
            .clients
            .values()
            .filter_map(|client| client.belief(session));
        let others = self
            .contenders
            .iter()
            .filter_map(|contender| contender.belief(session));
        if let Some((client, _)) = ours.chain(others).find(|(_, timeout)| is_covered(*timeout)) {
            let text = format!(
                "session {session} expired at member {id} while client {} was running and connected",
                client.0
            );
            self.breach(Property::OneHolder, text);
        }
    }

    /// Runs the periodic checks, if they are due.
    pub(crate) fn monitor(&mut self) {
        if !self.config.checks || self.now < self.monitor.due {
            return;
        }
        self.monitor.due = self.now + EVERY;
        let clinging = self.running().find_map(|view| self.clinging(view));
        let lingering = self.running().find_map(lingering);
        for (guarantee, text) in [
            (Property::StalledMemberLetsGo, clinging),
            (Property::SilentSessionEnds, lingering),
            (Property::MajorityCommits, self.idle_majority()),
            (Property::WrongClockNeverLeads, self.wrong_leader()),
        ] {
            if let Some(text) = text {
                self.breach(guarantee, text);
            }
        }
    }

    /// The members that are up and not paused.
    pub(crate) fn running(&self) -> impl Iterator<Item = View<'_>> {
        let running = self.members.iter().filter(|member| !member.is_paused());
        running.filter_map(|member| member.view())
    }

    /// Describes a member that serves although its disk or all its peers have been silent for too
    /// long.
    fn clinging(&self, view: View<'_>) -> Option<String> {
        let (id, config) = (view.id(), view.settings());
        let member = self.member(id)?;
        let unheard = (view.voters() != [id]).then_some(member.observed.heard_at);
        let since = unheard.into_iter().chain(member.disk.oldest()).min()?;
        let leaderless = config.election_max() + config.leaderless_limit;
        let limit = self
            .clocks
            .at_most(config.stall_limit_max().max(leaderless));
        let overdue = self.now.since(since + limit + EVERY);
        let is_overdue = |conn| {
            let grace = member.observed.outages.grace(conn, config);
            overdue > self.clocks.at_most(grace)
        };
        (overdue > Span(0) && serves_any(view, is_overdue)).then(|| {
            let ms = self.now.since(since).as_ms();
            format!("member {id} still serves after {ms} ms without a report from its disk or a message from a peer")
        })
    }

    /// Describes a sound majority that has committed nothing for too long.
    fn idle_majority(&mut self) -> Option<String> {
        let is_done =
            |view: View<'_>| view.role() == Role::Leader && view.commit() == view.last().index;
        if self.monitor.progress.0 != self.committed() || self.running().any(is_done) {
            self.monitor.progress = (self.committed(), self.now);
        }
        let since = self.monitor.progress.1.max(self.monitor.calm_since);
        let voters = (since + SLOW_ELECTION < self.now).then(|| self.sound_majority())??;
        Some(format!(
            "{} connected voters have committed nothing for {} ms",
            voters.len(),
            self.now.since(since).as_ms()
        ))
    }

    /// Describes a member with a wrong clock that keeps leading although another could.
    fn wrong_leader(&mut self) -> Option<String> {
        let is_wrong = |id: &NodeId| self.wrong_clocks.iter().any(|(wrong, _)| wrong == id);
        let Some(leader) = self.leader().filter(is_wrong) else {
            self.monitor.well_led_at = self.now;
            return None;
        };
        let since = self.monitor.well_led_at.max(self.monitor.calm_since);
        let voters = (since + HAND_OVER < self.now).then(|| self.sound_majority())??;
        let other = voters.iter().find(|id| !is_wrong(id))?;
        (!self.is_paused(leader)).then(|| {
            format!("member {leader} leads with a wrong clock, although member {other} could lead instead")
        })
    }

    /// The voters that run, write and reach each other well, if they are a majority of a
    /// configuration that all agree on.
    fn sound_majority(&self) -> Option<Vec<NodeId>> {
        let configuration = self.running().next()?.configuration();
        let agrees = |view: View<'_>| view.configuration() == configuration;
        if configuration.is_joint() || !self.running().all(agrees) {
            return None;
        }
        let is_sound = |view: &View<'_>| {
            let disk = self.disk(view.id());
            view.is_voter()
                && !self.is_isolated(view.id())
                && disk.is_some_and(|disk| !disk.frozen && disk.profile.max <= SLOWEST_SYNC)
        };
        let sound = self.running().filter(is_sound);
        let sound: Vec<NodeId> = sound.map(|view| view.id()).collect();
        let config = &self.config.node;
        let is_good = |from: NodeId, to: NodeId| {
            let link = self.link(from, to);
            let delay = link.profile.delay_max.times(4) + config.heartbeat;
            let is_fast = delay <= config.election_min.min(config.election_spread);
            from == to || link.up && !link.clogged && link.profile.loss_per_mille == 0 && is_fast
        };
        let reaches_all = |from: &NodeId| sound.iter().all(|to| is_good(*from, *to));
        let is_majority = configuration.voters().count() < 2 * sound.len();
        (is_majority && sound.iter().all(reaches_all)).then_some(sound)
    }
}

/// Whether a member reports itself as ready, or has a client with a session of the cluster.
pub(crate) fn serves(view: View<'_>) -> bool {
    serves_any(view, |_| true)
}

/// Like [`serves`], but only some connections count.
fn serves_any(view: View<'_>, counts: impl Fn(ConnId) -> bool) -> bool {
    let is_served =
        |client: &ConnView| view.machine().session(client.session).is_some() && counts(client.conn);
    view.outage().is_none() || view.connections().iter().any(is_served)
}

/// Describes a session that a leader would keep for longer than its timeout and the grace if it
/// went silent now.
fn lingering(view: View<'_>) -> Option<String> {
    view.machine().sessions().find_map(|(id, session)| {
        let left = view.session_deadline(id)?.since(view.now()).as_ms();
        let timeout = u64::from(session.timeout_ms);
        (timeout * 4 / 3 < left).then(|| {
            format!(
                "session {id} has a timeout of {timeout} ms, but leader {} gives it {left} ms",
                view.id()
            )
        })
    })
}
