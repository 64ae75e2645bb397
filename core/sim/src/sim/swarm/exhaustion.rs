//! A healthy cluster whose machines run short of memory or disk space. The members get only
//! measurements, and must react correctly.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use bytes::Bytes;
use otterkeeper_node::lifecycle::ChangeCheck;

use super::phase::{Phase, SeedRun};
use super::{Failure, Flow, Over};
use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::node::View;
use crate::request::{CreateMode, Error, Op, Request};
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{CallEnd, ClientId, LinkProfile, Property, Sim, SimAction, SimSettings, place_of};

const TICK: Span = Span::from_ms(25);
/// The time for anything that a healthy cluster does.
const TIMEOUT: Span = Span::from_ms(15_000);
/// After this time, every member has received every other member's status report.
const TWO_REPORTS: Span = Span::from_ms(2_100);
const LIGHT: ClientId = ClientId(1);
const HEAVY: ClientId = ClientId(2);

/// What the cluster is short of.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exhaustion {
    /// The log reaches its share of the budget while slow disks save a snapshot.
    SlowSnapshot,
    /// The leader's disk fills up while a follower's clock is wrong, and then most disks do.
    FullDisks,
    /// An operator wants to add a voter with too little memory for the tree.
    SmallVoter,
    /// A snapshot is not due, but would free the memory of a quiet server.
    QuietServer,
    /// The same on a disk that is nearly full.
    LongLog,
}

struct Run {
    sim: Sim,
    rng: Rng,
}

/// Runs the wanted kind, or else draws one.
pub(super) fn run(seed_run: &mut SeedRun, wanted: Option<Exhaustion>) -> Option<Failure> {
    let seed = seed_run.seed;
    let mut rng = Rng::stream(seed, 22);
    let kind = wanted.unwrap_or(match rng.below(20) {
        0..5 => Exhaustion::SlowSnapshot,
        5..11 => Exhaustion::FullDisks,
        11..17 => Exhaustion::SmallVoter,
        17..19 => Exhaustion::QuietServer,
        _ => Exhaustion::LongLog,
    });
    seed_run.plan += &format!(", then a cluster with scarce resources: {kind:?}");
    let mut settings = SimSettings::as_shipped(3);
    (settings.log, settings.planted) = (false, seed_run.planted);
    settings.link = LinkProfile::new(0, 2);
    settings.shares = vec![16 * AMPLE_SHARE];
    match kind {
        Exhaustion::SlowSnapshot => {
            // One byte stands for 256 of a server with a budget of 256 MiB.
            settings.shares = vec![(48 << 20) / 256];
            settings.node.compact_bytes /= 256;
            settings.node.snapshot_part_bytes /= 256;
            settings.node.election_min = Span::from_ms(1_500);
            settings.node.derive_limits();
        }
        Exhaustion::FullDisks if rng.chance(400) => settings.nodes = 5,
        Exhaustion::FullDisks => {}
        Exhaustion::SmallVoter => {
            (settings.nodes, settings.voters) = (4, Some(3));
            settings.shares = vec![AMPLE_SHARE, AMPLE_SHARE, AMPLE_SHARE, 64 << 10];
        }
        Exhaustion::QuietServer => {
            settings.node.compact_bytes = 4 << 20;
            settings.nodes = if rng.chance(500) { 1 } else { 3 };
        }
        Exhaustion::LongLog => settings.nodes = 1,
    }
    let mut run = Run {
        sim: Sim::launch(settings, seed),
        rng,
    };
    let failure = run.run_script(|run| {
        run.open_clients()?;
        match kind {
            Exhaustion::SlowSnapshot => run.save_slowly(),
            Exhaustion::FullDisks => run.fill_disks(),
            Exhaustion::SmallVoter => run.add_small_voter(),
            Exhaustion::QuietServer => run.snapshot_early(24, None),
            Exhaustion::LongLog => run.snapshot_early(340, Some(64 << 20)),
        }
    });
    seed_run.sent.add(run.sim.sent);
    failure
}

impl Run {
    fn open_clients(&mut self) -> Flow {
        let voters = self.sim.settings().voters;
        let voters = u64::from(voters.unwrap_or(self.sim.settings().nodes));
        for client in [LIGHT, HEAVY] {
            let mut servers = Vec::from_iter((1..=voters).map(NodeId));
            servers.rotate_left(self.rng.below(voters) as usize);
            self.sim.intervene(&SimAction::OpenClientWith {
                client,
                servers,
                timeout_ms: 40_000,
                read_only: false,
                repeat: true,
            });
        }
        self.expect(create("/light", 1), None)?;
        self.pass(TWO_REPORTS)
    }

    /// A budget may at most double the longest wait of a small write.
    fn save_slowly(&mut self) -> Flow {
        let znodes = self.rng.between(150, 240);
        for number in 0..znodes {
            self.send(HEAVY, create(&format!("/{number}"), 400));
        }
        self.eventually("the tree is filled", |sim| is_idle(sim, HEAVY))?;
        let sync = Span::from_ms(self.rng.between(100, 250));
        for node in self.sim.nodes() {
            let (min, max) = (sync, sync);
            self.sim.intervene(&SimAction::SlowDisk { node, min, max });
        }
        let mut unlimited = Self {
            sim: self.sim.clone(),
            rng: self.rng.clone(),
        };
        unlimited.sim.raise_budgets();
        let Ok(usual) = unlimited.longest_wait(znodes) else {
            self.sim = unlimited.sim;
            return Err(Over);
        };
        let longest = self.longest_wait(znodes)?;
        if longest > usual.times(2) {
            let (longest, usual) = (longest.as_ms(), usual.as_ms());
            let text = format!("a small write waited {longest} ms, and {usual} without a budget");
            return self.fail(Property::LoadHarmsNoOne, text);
        }
        Ok(())
    }

    fn longest_wait(&mut self, znodes: u64) -> Result<Span, Over> {
        let (mut longest, mut asked_at) = (Span(0), self.sim.now());
        for tick in 0..600 {
            self.send(HEAVY, set(&format!("/{}", tick % znodes), 400));
            longest = longest.max(self.sim.now().since(asked_at));
            if is_idle(&self.sim, LIGHT) {
                asked_at = self.sim.now();
                self.send(LIGHT, set("/light", 1));
            }
            self.pass(TICK)?;
        }
        Ok(longest)
    }

    fn fill_disks(&mut self) -> Flow {
        let leader = self.sim.leader().ok_or(Over)?;
        let mut others = Vec::from_iter(self.sim.nodes().filter(|id| *id != leader));
        let mut draw = || others.swap_remove(self.rng.below(others.len() as u64) as usize);
        let wrong = draw();
        let mut full = vec![leader];
        if self.sim.settings().nodes == 5 {
            full.push(draw());
        }
        self.sim.jump_clock(wrong, Span::from_ms(3_600_000));
        full[1..].iter().for_each(|id| self.set_space(*id, Some(0)));
        self.pass(Span::from_ms(7_000))?;

        self.set_space(leader, Some(0));
        let leads_well = |sim: &Sim| sim.leader().is_some_and(|id| others.contains(&id));
        self.eventually("a fit member takes over from a full disk", leads_well)?;
        let term = |sim: &Sim| sim.leader_view().map(|view| view.term());
        let reign = term(&self.sim);
        self.expect(create("/kept", 10), None)?;
        self.pass(TWO_REPORTS)?;
        if term(&self.sim) != reign {
            return self.fail(Property::MajorityCommits, "a fit leader was deposed".into());
        }

        full.push(wrong);
        self.set_space(wrong, Some(0));
        self.pass(TWO_REPORTS)?;
        self.expect(create("/refused", 10), Some(Error::QuotaExceeded))?;
        self.expect(Op::delete("/kept", -1), None)?;
        full.iter().for_each(|id| self.set_space(*id, None));
        self.pass(TWO_REPORTS)?;
        self.expect(create("/refused", 10), None)
    }

    fn add_small_voter(&mut self) -> Flow {
        let (small, old) = (NodeId(4), Vec::from_iter((1..=3).map(NodeId)));
        let share = self.sim.share_of(small);
        let length = self.rng.between(10_000, 200_000) as usize;
        self.expect(create("/large", length), None)?;
        let node = self.sim.leader_view().ok_or(Over)?;
        let fits = Some(node.machine().tree().counted_bytes()) < share;
        let is_connected = &|_| true;
        let verdict = ChangeCheck { node, is_connected }.new_voter(small, share);
        if fits && let Err(why) = verdict {
            return self.fail(Property::WantedServerJoins, why);
        }
        // If it is refused, the operator uses force.
        self.set_voters(self.sim.nodes().collect())?;
        self.pass(TWO_REPORTS)?;
        if verdict.is_ok() {
            return self.expect(create("/more", 2_000), None);
        }

        if self.rng.chance(500) {
            self.sim.intervene(&SimAction::Kill(small));
            self.pass(TWO_REPORTS)?;
        }
        self.expect(create("/more", 2_000), Some(Error::QuotaExceeded))?;
        let limiter = |view: View<'_>| view.verdicts().tree_limit.map(|limit| limit.member);
        if self.sim.views().any(|view| limiter(view) != Some(small)) {
            let text = "a member does not name the voter that limits the tree".into();
            return self.fail(Property::AdviceWorks, text);
        }
        self.end_new_session()?;
        // Its removal must lift the limit without another report.
        self.sim.reports.due = self.sim.now() + TIMEOUT.times(2);
        self.set_voters(old)?;
        self.expect(create("/more", 2_000), None)
    }

    /// A full tree admits a new session, and an operator can end it.
    fn end_new_session(&mut self) -> Flow {
        let (client, node) = (ClientId(3), NodeId(1));
        self.sim.intervene(&SimAction::OpenClient { client, node });
        self.eventually("a session opens", |sim| is_idle(sim, client))?;
        let opened = self.sim.clients().find(|view| view.id == client);
        let session = opened.ok_or(Over)?.session;
        self.sim.clients.get_mut(&client).ok_or(Over)?.ended = session;
        self.sim.end_session(session, false);
        let has_ended = |view: View<'_>| view.machine().session(session).is_none();
        self.eventually("the session ends", |sim| {
            sim.node(node).is_some_and(has_ended)
        })
    }

    /// Writes less than would make a snapshot due, and demands one on every member.
    fn snapshot_early(&mut self, writes: u32, space: Option<u64>) -> Flow {
        let value = Bytes::from(vec![7; 50_000]);
        for _ in 0..writes {
            self.expect(Op::set_data("/light", Some(value.clone()), -1), None)?;
        }
        // On a quiet server, a snapshot waits for a whole turn, so an earlier one must be due to
        // the full disk.
        let limit = space.map_or(TIMEOUT, |_| TWO_REPORTS);
        self.sim.nodes().for_each(|id| self.set_space(id, space));
        let are_saved = |sim: &Sim| sim.views().all(|view| view.snapshot_health().saved > 0);
        if !self.wait(limit, are_saved)? {
            let text = "a member keeps a log that a snapshot should replace".into();
            return self.fail(Property::MemoryWithinLimits, text);
        }
        Ok(())
    }

    fn set_space(&mut self, id: NodeId, scarce_space: Option<u64>) {
        self.sim.members[place_of(id)].machine.scarce_space = scarce_space;
    }

    fn set_voters(&mut self, voters: Vec<NodeId>) -> Flow {
        self.eventually("there is a leader", |sim| sim.leader().is_some())?;
        self.sim.intervene(&SimAction::Members {
            node: self.sim.leader().ok_or(Over)?,
            voters: voters.clone(),
            learners: Vec::new(),
        });
        let agrees = |view: View<'_>| {
            let settled = view.machine().members().settled();
            settled.voters().eq(voters.iter().copied())
        };
        let all_agree = |sim: &Sim| voters.iter().all(|id| sim.node(*id).is_some_and(agrees));
        self.eventually("the voters change", all_agree)
    }

    fn send(&mut self, client: ClientId, op: Op) {
        let request = Request::Write(op);
        self.sim.intervene(&SimAction::Client { client, request });
    }

    /// Demands that a write succeeds, or fails with this error.
    fn expect(&mut self, op: Op, error: Option<Error>) -> Flow {
        let path = String::from(op.path());
        self.send(LIGHT, op);
        self.eventually("a write is answered", |sim| is_idle(sim, LIGHT))?;
        let found = match self
            .sim
            .history(LIGHT)
            .last()
            .and_then(|call| call.end.as_ref())
        {
            Some(CallEnd::Returned { reply, .. }) => reply.result.as_ref().err().copied(),
            _ => return self.fail(Property::MajorityCommits, "a write was not answered".into()),
        };
        if found == error {
            return Ok(());
        }
        let text = format!("a write to {path} ended with {found:?} instead of {error:?}");
        self.fail(Property::MajorityCommits, text)
    }

    /// Demands what a healthy cluster must do in time.
    fn eventually(&mut self, what: &str, holds: impl Fn(&Sim) -> bool) -> Flow {
        self.demand(Property::MajorityCommits, TIMEOUT, what, holds)
    }
}

impl Phase for Run {
    const TICK: Span = TICK;

    fn sim(&mut self) -> &mut Sim {
        &mut self.sim
    }
}

fn is_idle(sim: &Sim, client: ClientId) -> bool {
    sim.clients()
        .any(|view| view.id == client && view.attached && view.pending == 0)
}

fn create(path: &str, length: usize) -> Op {
    Op::create(path, Some(vec![1; length].into()), CreateMode::Persistent)
}

fn set(path: &str, length: usize) -> Op {
    Op::set_data(path, Some(vec![2; length].into()), -1)
}
