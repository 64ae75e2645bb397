//! The last phase of a seed: a healthy cluster gets one fault that is never repaired, while clients
//! hold locks, write and die. The guarantees then have deadlines.

mod auto_join;
mod disaster;
mod failed_repair;
mod lasting;
#[cfg(test)]
mod tests;
mod trouble;
mod worker_pool;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

pub use self::lasting::Lasting;
pub use self::trouble::Trouble;
use super::phase::Phase;
use super::reached::count;
use super::{Failure, Flow, Gathered, Over};
use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::config::{FEATURE_LEVEL, NodeConfig};
use crate::node::View;
use crate::recipe::RecipeCommand;
use crate::recipe::lock::Kind;
use crate::request::Request;
use crate::sim::workload::contender::{Library, Task};
use crate::sim::{ClientId, ClientView, Property, Sim, SimAction, SimSettings};

/// The interval at which the cluster is checked.
const TICK: Span = Span::from_ms(50);
/// The time that a healthy cluster has for each preparation.
const SET_UP: Span = Span::from_ms(20_000);
/// The session timeout of the clients that compete for locks.
const TIMEOUT: Span = Span::from_ms(4_000);
/// The session timeout of the writer, long enough for the slowest disks.
const WRITER_TIMEOUT: Span = Span::from_ms(40_000);
/// The two clients that use our own client library. They compete for a separate lock.
const OURS: [ClientId; 2] = [ClientId(2), ClientId(3)];
/// The positions of the contenders.
const HOLDER: usize = 0;
const WAITER: usize = 1;
const WRITER: usize = 2;

/// What a fault phase does to the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum FaultPhaseKind {
    /// Old members are upgraded. In the swarm, one of the other kinds follows.
    Upgrade,
    /// The cluster has started on data below the oldest feature level.
    OldData,
    /// The cluster is restored or recovered, and then loses disks.
    Disaster,
    /// Many recipes share a session whose connection breaks.
    WorkerPool,
    /// A member cannot store the snapshots that would repair its files.
    FailedRepair,
    Fault(Lasting),
    /// A brief or partial fault, which clients should not notice.
    Trouble(Trouble),
}

pub(super) struct FaultPhase<'a> {
    sim: &'a mut Sim,
    gathered: &'a mut Gathered,
    rng: Rng,
    /// The kind to run in place of the one that is drawn.
    wanted: Option<FaultPhaseKind>,
    voters: Vec<NodeId>,
    learners: Vec<NodeId>,
    /// Whether our lock's holder can reach only the victim, and keeps asking it. It then trusts its
    /// lock the longest.
    is_stranded: bool,
}

impl<'a> FaultPhase<'a> {
    /// Runs the wanted kind of fault phase, or else draws one, and adds its name to `plan`.
    pub(super) fn run(
        sim: &'a mut Sim,
        gathered: &'a mut Gathered,
        rng: Rng,
        wanted: Option<FaultPhaseKind>,
        plan: &mut String,
    ) -> Option<Failure> {
        let mut fault_phase = Self {
            sim,
            gathered,
            rng,
            wanted,
            voters: Vec::new(),
            learners: Vec::new(),
            is_stranded: false,
        };
        fault_phase.run_script(|phase| phase.draw_and_run(plan))
    }

    fn draw_and_run(&mut self, plan: &mut String) -> Flow {
        // A change that waits for a lost disk is given up only after a minute, and the fault phase
        // needs known members.
        self.wait(Span::from_ms(2_000), is_settled)?
            .then_some(())
            .ok_or(Over)?;
        let members = self.sim.latest_configuration().ok_or(Over)?;
        (self.voters, self.learners) = (members.voters().collect(), members.learners().collect());
        let is_mixed = self.sim.nodes().any(|id| self.sim.is_old(id));
        let is_disaster = self.draws(FaultPhaseKind::Disaster, 150);
        if is_mixed || is_disaster || self.rng.chance(500) {
            self.upgrade()?;
        }
        if matches!(
            self.wanted,
            Some(FaultPhaseKind::Upgrade | FaultPhaseKind::OldData)
        ) {
            return Ok(());
        }
        if self.wanted == Some(FaultPhaseKind::FailedRepair) {
            *plan += ", then a failed repair";
            return self.fail_repair();
        }
        if is_disaster {
            let restores = self.rng.chance(500);
            *plan += if restores {
                ", then a restore"
            } else {
                ", then a recovery"
            };
            let home = self.pick(self.voters.clone());
            self.open_clients(home, home)?;
            if restores {
                self.restore()?
            } else {
                self.recover()?
            }
            *plan += ", then lost disks";
            return self.lose_disks();
        }
        // Small limits would close the connection of so many recipes.
        if self.sim.settings().has_server_options() && self.draws(FaultPhaseKind::WorkerPool, 200) {
            *plan += ", then a pool of recipes";
            return self.disturb_pool();
        }
        if let Some(trouble) = self.draw_trouble() {
            *plan += &format!(", then {trouble:?}");
            return self.ride_out(trouble);
        }
        let (fault, victim, role) = self.draw_fault()?;
        *plan += &format!(", then {fault:?} at a {role}");
        let others = self.voters.iter().copied().filter(|id| *id != victim);
        let others: Vec<NodeId> = others.collect();
        let elsewhere = if others.is_empty() {
            victim
        } else {
            self.pick(others)
        };
        self.is_stranded = self.rng.chance(500);
        self.open_clients(victim, elsewhere)?;
        self.endure(fault, victim)
    }

    fn draws(&mut self, kind: FaultPhaseKind, per_mille: u32) -> bool {
        let is_drawn = self.rng.chance(per_mille);
        self.wanted.map_or(is_drawn, |wanted| wanted == kind)
    }

    fn pick(&mut self, ids: Vec<NodeId>) -> NodeId {
        ids[self.rng.below(ids.len() as u64) as usize]
    }

    /// Draws a fault that the cluster can survive, the member that it hits, and that member's role.
    fn draw_fault(&mut self) -> Result<(Lasting, NodeId, &'static str), Over> {
        let leader = self.sim.leader().ok_or(Over)?;
        // With a replication window of a few entries, slow disks cannot keep up with the clients,
        // so no deadline would hold.
        let (config, usual) = (&self.sim.settings().node, SimSettings::new(1).node);
        let windows = |config: &NodeConfig| {
            (
                config.inflight_messages,
                [
                    config.inflight_bytes,
                    config.append_bytes,
                    config.uncommitted_bytes,
                ],
            )
        };
        let is_wide = windows(config) == windows(&usual);
        let faults = Lasting::ALL
            .iter()
            .copied()
            .filter(|fault| is_wide || !fault.slows_all());
        let faults: Vec<Lasting> = faults.collect();
        let fault = match self.wanted {
            Some(FaultPhaseKind::Fault(fault)) => fault,
            _ => faults[self.rng.below(faults.len() as u64) as usize],
        };
        let mut followers = self.voters.clone();
        followers.retain(|id| *id != leader);
        let role = self.rng.below(3);
        if role == 0 && self.learners.is_empty() && 3 <= followers.len() {
            self.voters.retain(|id| *id != followers[0]);
            self.learners.push(followers[0]);
            self.set_members()?;
        }
        Ok(
            if !self.learners.is_empty() && (role == 0 || followers.len() < 2) {
                (fault, self.pick(self.learners.clone()), "learner")
            } else if followers.len() < 2 {
                is_wide
                    .then_some((Lasting::SlowDisks, leader, "leader"))
                    .ok_or(Over)?
            } else if role == 1 {
                (fault, self.pick(followers), "follower")
            } else {
                (fault, leader, "leader")
            },
        )
    }

    /// Asks for the members that this fault phase has noted, and waits until they are in force.
    fn set_members(&mut self) -> Flow {
        let mut voters = self.voters.clone();
        let mut learners = self.learners.clone();
        voters.sort_unstable();
        learners.sort_unstable();
        let until = self.sim.now() + SET_UP;
        let is_done = |sim: &Sim| {
            let members = sim.latest_configuration();
            is_settled_with(sim, &voters)
                && members.is_some_and(|members| members.learners().eq(learners.iter().copied()))
        };
        let leadership = |sim: &Sim| sim.leader_view().map(|view| (view.id(), view.term()));
        let mut asked = None;
        while !is_done(self.sim) && self.sim.now() < until {
            // A change of leader leaves the outcome unknown, so the operator asks the next one.
            if let Some((node, term)) = leadership(self.sim)
                && asked.replace(term) != Some(term)
            {
                self.sim.intervene(&SimAction::Members {
                    node,
                    voters: voters.clone(),
                    learners: learners.clone(),
                });
            }
            self.pass(TICK)?;
        }
        if is_done(self.sim) {
            return Ok(());
        }
        let text = format!("not within {} ms: the members change", SET_UP.as_ms());
        self.fail(Property::MajorityCommits, text)
    }

    /// Upgrades the old members one at a time, and raises the feature level.
    fn upgrade(&mut self) -> Flow {
        for id in self.sim.nodes() {
            if self.sim.is_old(id) {
                self.sim.raise_level();
                self.pass(Span::from_ms(500))?;
                self.sim.install_version(id, FEATURE_LEVEL);
            }
        }
        let is_raised = |sim: &Sim| {
            let mut members = sim.running().filter(|view| sim.is_counted_on(view.id()));
            is_settled(sim) && members.all(|view| view.machine().features() == FEATURE_LEVEL)
        };
        for _ in 0..10 {
            if is_raised(self.sim) {
                return Ok(());
            }
            self.sim.raise_level();
            self.wait(Span::from_ms(2_000), is_raised)?;
        }
        self.fail(
            Property::FeatureLevelSupported,
            "an upgraded cluster does not raise its level".into(),
        )
    }

    /// Opens the holders of both locks at `home`, and their rivals and the writer at `elsewhere`.
    fn open_clients(&mut self, home: NodeId, elsewhere: NodeId) -> Flow {
        let mut libraries = [Library::Java, Library::Kazoo];
        libraries.rotate_left(self.rng.below(2) as usize);
        for ((library, ours), first) in libraries.into_iter().zip(OURS).zip([home, elsewhere]) {
            let servers = self.sim.all_from(first);
            let is_stranded = self.is_stranded && ours == OURS[0];
            self.sim.intervene(&SimAction::OpenClientWith {
                client: ours,
                servers: servers[..if is_stranded { 1 } else { servers.len() }].to_vec(),
                timeout_ms: TIMEOUT.as_ms() as u32,
                read_only: false,
                repeat: true,
            });
            let (path, kind) = ("/ours".into(), Kind::Exclusive);
            let command = RecipeCommand::Lock { path, kind };
            let lock = SimAction::Recipe {
                client: ours,
                command,
            };
            self.sim.intervene(&lock);
            self.sim
                .add_contender((library, Task::Lock), servers, TIMEOUT);
            let hold =
                |sim: &Sim| sim.contenders[HOLDER].holds() && sim.tokens(OURS[0]).next().is_some();
            // The members may not know yet that their disks have room again.
            for _ in 0..5 {
                if !self.wait(Span::from_ms(2_000), hold)? {
                    self.sim.intervene(&lock);
                }
            }
            self.demand(
                Property::MajorityCommits,
                Span(SET_UP.0 / 2),
                "both locks are taken",
                hold,
            )?;
        }
        let servers = self.sim.all_from(elsewhere).into_iter();
        let servers = servers
            .filter(|id| *id != home || home == elsewhere)
            .collect();
        self.sim
            .add_contender((Library::Kazoo, Task::Write), servers, WRITER_TIMEOUT);
        let writes = |sim: &Sim| 3 <= sim.contenders[WRITER].writes;
        self.demand(
            Property::MajorityCommits,
            SET_UP,
            "the writer writes",
            writes,
        )?;
        // The fault may come at any point between two pings.
        let pause = Span(self.rng.below(TIMEOUT.0 / 3));
        self.pass(pause)
    }

    fn keep_asking(&mut self) {
        let (client, request) = (OURS[0], Request::Ping);
        let is_idle = |view: ClientView| view.id == client && view.attached && view.pending == 0;
        if self.is_stranded && self.sim.clients().any(is_idle) {
            self.sim.intervene(&SimAction::Client { client, request });
        }
    }
}

impl Phase for FaultPhase<'_> {
    const TICK: Span = TICK;

    fn sim(&mut self) -> &mut Sim {
        self.sim
    }

    fn after_tick(&mut self) {
        count(self.sim, self.gathered);
        self.keep_asking();
        let holders = self.sim.clients().filter(|view| view.attached);
        let holders = holders.filter(|view| self.sim.tokens(view.id).next().is_some());
        if holders.count() > 1 {
            let text = "two clients of ours are connected and hold the lock".into();
            self.sim.breach(Property::OneHolder, text);
        }
    }
}

/// Whether there is a leader with a committed configuration, no change is pending, and all members
/// are ready.
fn is_settled(sim: &Sim) -> bool {
    let Some(leader) = sim.leader_view() else {
        return false;
    };
    let is_ready =
        |view: View<'_>| view.outage().is_none() && view.configuration() == leader.configuration();
    let mut members = leader.configuration().members().iter();
    leader.machine().members().pending().is_none()
        && leader.machine().members().settled() == leader.configuration()
        && members
            .all(|member| sim.is_counted_on(member.id) && sim.node(member.id).is_some_and(is_ready))
}

/// Whether the cluster is settled, and has exactly these voters.
fn is_settled_with(sim: &Sim, voters: &[NodeId]) -> bool {
    let members = sim.latest_configuration();
    is_settled(sim) && members.is_some_and(|members| members.voters().eq(voters.iter().copied()))
}
