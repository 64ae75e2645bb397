//! Runs all recipes on a cluster that keeps refusing their requests: it has a rate limit, a quota
//! or a full tree, and an operator deletes claims, entries and the whole queue while workers are
//! offline.

mod audit;

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use otterkeeper_node::internal::{Verdict as JobVerdict, is_receipt};

use self::audit::Audit;
use super::phase::{Phase, SeedRun};
use super::{Failure, Flow, Over};
use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::node::NodeInput;
use crate::recipe::lock::Kind;
use crate::recipe::{RecipeCommand, RecipeKind, RecipeStatus};
use crate::request::{CreateMode, Error, Op, Request};
use crate::sim::verify::oracle::{Complaint, Verdict};
use crate::sim::workload::worker_pool::{JOBS, RESULTS, Shape, WorkerPool};
use crate::sim::{CallEnd, ClientId, Property, Sim, SimAction, SimSettings};

const APPLICATIONS: [ClientId; 2] = [ClientId(1), ClientId(2)];
const OPERATOR: ClientId = ClientId(3);
const ROUNDS: u64 = 6;
const TICK: Span = Span::from_ms(100);
/// The time for anything that must happen, even at the lowest rate limit.
const TIMEOUT: Span = Span::from_ms(120_000);
/// Each member's share of memory if the tree is to be full. The reserve then has room for four
/// ephemeral znodes.
const TREE_BYTES: u64 = 64 << 10;
const BALLAST: &str = "/ballast";

struct Run {
    sim: Sim,
    rng: Rng,
    audit: Audit,
    /// The values of the entries that the operator may have deleted.
    deleted: BTreeSet<Bytes>,
    /// A request whose recipe was told that it was throttled.
    throttled: Option<Request>,
}

pub(super) fn run(seed_run: &mut SeedRun) -> Option<Failure> {
    let (seed, plan) = (seed_run.seed, &mut seed_run.plan);
    let mut rng = Rng::stream(seed, 99);
    let mut settings = SimSettings::as_shipped(3);
    (settings.log, settings.planted) = (false, seed_run.planted);
    *plan += ", then recipes with an operator";
    if rng.chance(600) {
        settings.node.requests_per_second = rng.between(15, 80) as u32;
        *plan += " and a rate limit";
    }
    let quota = [None, None, Some("/jobs/entries"), Some(JOBS)][rng.below(4) as usize];
    if let Some(path) = quota {
        *plan += &format!(" and a quota on {path}");
    }
    let fills_tree = rng.chance(300);
    if fills_tree {
        settings.shares = vec![TREE_BYTES];
        *plan += " and a full tree";
    }
    let mut run = Run::new(Sim::launch(settings, seed), rng);
    let failure = run.run_script(|run| run.play(quota, fills_tree));
    seed_run.sent.add(run.sim.sent);
    failure
}

impl Run {
    fn new(sim: Sim, rng: Rng) -> Self {
        Self {
            sim,
            rng,
            audit: Audit::default(),
            deleted: BTreeSet::new(),
            throttled: None,
        }
    }

    fn play(&mut self, quota: Option<&'static str>, fills_tree: bool) -> Flow {
        self.open_clients()?;
        if let Some(path) = quota {
            self.set_quota(path)?;
        }
        for round in 0..ROUNDS {
            self.reload_rate_limit(round);
            let is_full = fills_tree && self.rng.chance(500);
            self.fill_tree(is_full)?;
            self.round()?;
            if let Err(Complaint(property, text)) = self.audit.check_quota(&self.sim) {
                return self.fail(property, text);
            }
        }
        self.fill_tree(false)?;
        let claims_fit = quota != Some(JOBS);
        self.drain(claims_fit)?;
        self.end_recipes()?;
        self.check_entries()?;
        self.check_errors(claims_fit && !fills_tree)
    }

    /// In the later rounds, an operator removes, raises or restores one member's rate limit.
    fn reload_rate_limit(&mut self, round: u64) {
        let configured = self.sim.settings().node.requests_per_second;
        let factors = [0, 4, 1];
        if let Some(factor) = round.checked_sub(3).and_then(|at| factors.get(at as usize)) {
            let limit = NodeInput::RateLimit(factor * configured);
            self.sim.notify(NodeId(1), limit);
        }
    }

    fn open_clients(&mut self) -> Flow {
        for client in APPLICATIONS.into_iter().chain([OPERATOR]) {
            let servers = self.sim.all_from(NodeId(self.rng.between(1, 3)));
            self.sim.intervene(&SimAction::OpenClientWith {
                client,
                servers,
                timeout_ms: 6_000,
                read_only: false,
                repeat: true,
            });
        }
        for client in APPLICATIONS {
            let shape = Shape {
                id: client.0 as u8,
                dispatchers: 1,
                workers: self.rng.between(1, 6),
                producers: &[JOBS, RESULTS],
            };
            let pool = WorkerPool::new(&shape, self.sim.flaw);
            self.sim.clients.get_mut(&client).ok_or(Over)?.pool = Some(Box::new(pool));
            // The rate limit is per identity, and a simulated client has no IP address.
            let (scheme, proof) = ("digest".into(), format!("{}:secret", client.0).into());
            let request = Request::Auth { scheme, proof };
            self.sim.intervene(&SimAction::Client { client, request });
        }
        self.eventually("the clients connect", |sim| {
            sim.clients().all(|client| client.attached)
        })
    }

    fn set_quota(&mut self, subtree: &'static str) -> Flow {
        let mut path = String::from("/zookeeper/quota");
        for name in subtree.split('/').skip(1) {
            path = format!("{path}/{name}");
            self.insist(create(&path, Bytes::new()))?;
        }
        let limit = self.rng.between(6, 16);
        self.audit.quota = Some((subtree, limit as usize));
        let limits = format!("count=-1,bytes=-1=;countHardLimit={limit}");
        self.insist(create(&format!("{path}/zookeeper_limits"), limits.into()))?;
        self.insist(create(&format!("{path}/zookeeper_stats"), Bytes::new()))
    }

    /// Creates or deletes a znode that takes up the whole share.
    fn fill_tree(&mut self, is_full: bool) -> Flow {
        self.insist(if is_full {
            create(BALLAST, vec![0; TREE_BYTES as usize].into())
        } else {
            Op::delete(BALLAST, -1)
        })
    }

    /// One application ends its jobs without knowing what the operator and the other one have done.
    fn round(&mut self) -> Flow {
        for client in APPLICATIONS {
            self.direct(client, WorkerPool::start);
            self.put(client);
            self.command(client, other_recipes());
        }
        self.pause(1_500)?;

        let mut clients = APPLICATIONS;
        clients.rotate_left(self.rng.below(2) as usize);
        let [absent, present] = clients;
        let is_cut = self.rng.chance(700);
        if is_cut {
            self.sim.intervene(&SimAction::CutClient(absent));
        }
        self.let_go(absent);
        self.operate();
        let contender = self.rng.next_u64();
        self.direct(present, |pool| pool.requeue(contender));
        self.pause(500)?;
        self.put(present);
        // Some cuts outlast the session.
        let most_ms = if self.rng.chance(100) { 12_000 } else { 2_000 };
        self.pause(most_ms)?;
        if is_cut {
            self.sim.intervene(&SimAction::HealClient(absent));
        }
        self.pause(2_500)?;

        if let Some(leader) = self.sim.leader().filter(|_| self.rng.chance(150)) {
            self.sim.intervene(&SimAction::Kill(leader));
            self.sim.intervene(&SimAction::Restart(leader));
        }
        for client in APPLICATIONS {
            self.let_go(client);
            self.command(client, releases());
        }
        self.pause(500)
    }

    fn put(&mut self, client: ClientId) {
        let count = self.rng.between(1, 4);
        self.direct(client, |pool| pool.put(count));
    }

    fn let_go(&mut self, client: ClientId) {
        let mut rng = Rng::new(self.rng.next_u64());
        let draw = move || match rng.below(10) {
            0 => JobVerdict::SetAside,
            1..4 => JobVerdict::GiveBack,
            _ => JobVerdict::Finish,
        };
        self.direct(client, |pool| pool.let_go(draw));
    }

    /// Deletes a claim, an entry or the whole queue, as the leader has it.
    fn operate(&mut self) {
        // Otherwise, a name might stand for another entry by the time it is deleted.
        if !is_idle(&self.sim, OPERATOR) || !is_current(&self.sim) {
            return;
        }
        let mut znodes = match self.rng.below(4) {
            0 => znodes(&self.sim, "/jobs/taken/"),
            1 => znodes(&self.sim, "/jobs/entries/"),
            _ => znodes(&self.sim, JOBS),
        };
        if znodes.first().is_some_and(|(path, _)| path != JOBS) {
            // A receipt is deleted only now and then, so that most deletions hit claims.
            let spares_receipts = self.rng.chance(800);
            znodes.retain(|(path, _)| !(spares_receipts && is_receipt(path)));
            let index = self.rng.below(znodes.len().max(1) as u64) as usize;
            znodes = znodes.get(index).cloned().into_iter().collect();
        }
        let ops = znodes.iter().rev().map(|(path, _)| Op::delete(path, -1));
        let (client, request) = (OPERATOR, Request::Multi(ops.collect()));
        self.sim.intervene(&SimAction::Client { client, request });
        self.deleted
            .extend(znodes.into_iter().map(|(_, value)| value));
    }

    /// Unless a quota leaves no room for claims, the workers must empty the queue.
    fn drain(&mut self, claims_fit: bool) -> Flow {
        let until = self.sim.now() + TIMEOUT;
        while pools(&self.sim).any(WorkerPool::is_putting)
            || claims_fit
                && !(is_current(&self.sim) && znodes(&self.sim, "/jobs/entries/").is_empty())
        {
            if self.sim.now() > until {
                // Check for a leftover claim first, because that is the more useful failure to
                // report.
                self.end_recipes()?;
                return self.fail(Property::MajorityCommits, "the queue is not drained".into());
            }
            for client in APPLICATIONS {
                self.direct(client, WorkerPool::start);
                self.direct(client, |pool| pool.let_go(|| JobVerdict::Finish));
            }
            self.pass(TICK.times(5))?;
        }
        Ok(())
    }

    /// Once all recipes have ended, none may own a znode, although their sessions live.
    fn end_recipes(&mut self) -> Flow {
        for client in APPLICATIONS {
            self.direct(client, WorkerPool::end);
            self.command(client, releases());
        }
        self.leave_barrier()?;
        let has_ended = |(kind, _, status): (RecipeKind, &str, RecipeStatus)| {
            let only_watches = matches!(
                kind,
                RecipeKind::Group | RecipeKind::Reader | RecipeKind::Directory
            );
            status == RecipeStatus::Idle || only_watches
        };
        self.eventually("all recipes end", |sim| {
            let mut clients = APPLICATIONS.into_iter();
            pools(sim).all(WorkerPool::has_ended)
                && clients.all(|client| is_idle(sim, client) && sim.statuses(client).all(has_ended))
                && is_current(sim)
        })?;
        let machine = self.sim.leader_view().ok_or(Over)?.machine();
        let sessions = self.sim.clients().map(|client| client.session);
        let Some(path) = sessions
            .flat_map(|session| machine.tree().ephemerals(session))
            .min()
        else {
            return Ok(());
        };
        let text = format!("{path} belongs to a recipe that has ended");
        self.fail(Property::Ephemerals, text)
    }

    /// A party ignores the command to leave while it is still entering, so that is repeated.
    fn leave_barrier(&mut self) -> Flow {
        let has_status = |sim: &Sim, client, wanted| {
            let mut recipes = sim.statuses(client);
            recipes.any(|(kind, _, status)| kind == RecipeKind::Barrier && status == wanted)
        };
        self.eventually("the barrier's parties get their replies", |sim| {
            let is_busy = |client| has_status(sim, client, RecipeStatus::Busy);
            !APPLICATIONS.into_iter().any(is_busy)
        })?;
        for client in APPLICATIONS {
            if has_status(&self.sim, client, RecipeStatus::Holding { token: None }) {
                let path = "/barrier".into();
                self.command(client, vec![RecipeCommand::Exit { path }]);
            }
        }
        Ok(())
    }

    /// Checks that jobs disappeared only through their verdict or the operator, and that each
    /// producer's order was kept.
    fn check_entries(&mut self) -> Flow {
        let values = |prefix| {
            znodes(&self.sim, prefix)
                .into_iter()
                .map(|(_, value)| value)
        };
        let results: Vec<Bytes> = values("/results/entries/").collect();
        let mut accounted_for = self.deleted.clone();
        accounted_for.extend(values("/jobs/entries/").chain(results.clone()));
        accounted_for.extend(pools(&self.sim).flat_map(|pool| pool.settled.clone()));
        let missing = pools(&self.sim)
            .flat_map(|pool| &pool.stored)
            .find(|(_, value)| !accounted_for.contains(value));
        if let Some((queue, value)) = missing {
            let text = format!("{value:?} has vanished from {queue}, and nobody has finished it");
            return self.fail(Property::NoLostWrite, text);
        }
        // A value starts with the ID of its worker pool.
        let mut by_pool = results;
        by_pool.sort_by_key(|value| value.first().copied());
        if by_pool.is_sorted_by(|one, next| one < next) {
            return Ok(());
        }
        let text = format!("a producer's values are repeated or out of order: {by_pool:?}");
        self.fail(Property::ExactlyOnce, text)
    }

    fn check_errors(&mut self, has_room: bool) -> Flow {
        let is_wrong = |error: &Error| has_room || *error != Error::QuotaExceeded;
        let error = pools(&self.sim)
            .flat_map(|pool| pool.errors.clone())
            .find(is_wrong);
        let text = match (&self.throttled, error) {
            (Some(request), _) => format!("a recipe was left with the throttled {request:?}"),
            (None, Some(error)) => format!("a worker has failed with {}", error.name()),
            (None, None) => return Ok(()),
        };
        self.fail(Property::Answers, text)
    }

    fn direct(&mut self, client: ClientId, act: impl FnOnce(&mut WorkerPool) -> Verdict) {
        self.sim
            .with_client(client, |client, context| client.direct_pool(context, act));
    }

    fn command(&mut self, client: ClientId, commands: Vec<RecipeCommand>) {
        for command in commands {
            self.sim.intervene(&SimAction::Recipe { client, command });
        }
    }

    /// Has the operator create or delete a znode, and tries until that is done.
    fn insist(&mut self, op: Op) -> Flow {
        let until = self.sim.now() + TIMEOUT;
        let is_deletion = matches!(op, Op::Delete { .. });
        while self.audit.exists(op.path()) == is_deletion {
            if self.sim.now() > until {
                return self.fail(
                    Property::MajorityCommits,
                    format!("the operator cannot write {}", op.path()),
                );
            }
            let (client, request) = (OPERATOR, Request::Write(op.clone()));
            self.sim.intervene(&SimAction::Client { client, request });
            self.eventually("the operator gets a reply", |sim| is_idle(sim, client))?;
        }
        Ok(())
    }

    fn pause(&mut self, most_ms: u64) -> Flow {
        let span = Span::from_ms(self.rng.between(most_ms / 10, most_ms));
        self.pass(span)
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

    fn tick(&mut self) {
        let (Ok(()) | Err(Over)) = self.pass(TICK);
    }

    /// Advances time without rounding to ticks, so that faults can hit the recipes at any point.
    fn pass(&mut self, span: Span) -> Flow {
        let until = self.sim.now() + span;
        while self.sim.run_until(until, 1) > 0 {
            if let Err(Complaint(property, text)) = self.audit.check(&self.sim) {
                return self.fail(property, text);
            }
        }
        let is_throttled = |end: &CallEnd| match end {
            CallEnd::Returned { reply, .. } => reply.result == Err(Error::ThrottledOp),
            _ => false,
        };
        let mut calls = APPLICATIONS
            .into_iter()
            .flat_map(|client| self.sim.history(client));
        if let Some(call) = calls.find(|call| call.end.as_ref().is_some_and(is_throttled)) {
            self.throttled = Some(call.request.clone());
        }
        if self.sim.has_failed() {
            Err(Over)
        } else {
            Ok(())
        }
    }
}

/// Starts the recipes that a worker pool lacks.
fn other_recipes() -> Vec<RecipeCommand> {
    let path = String::from;
    let values = vec![(path("limit"), Some(path("1")))];
    vec![
        RecipeCommand::Lock {
            path: path("/shared"),
            kind: Kind::Read,
        },
        RecipeCommand::Stand {
            path: path("/election"),
        },
        RecipeCommand::Join {
            path: path("/group"),
        },
        RecipeCommand::Call {
            path: path("/group"),
        },
        RecipeCommand::Look {
            path: path("/group"),
        },
        RecipeCommand::Enter {
            path: path("/barrier"),
            parties: 1,
        },
        RecipeCommand::Add {
            path: path("/counter"),
            number: 1,
        },
        RecipeCommand::Read {
            path: path("/settings"),
        },
        RecipeCommand::Change {
            path: path("/settings"),
            version: None,
            values,
        },
    ]
}

/// Gives up what those recipes hold or wait for.
fn releases() -> Vec<RecipeCommand> {
    let path = String::from;
    vec![
        RecipeCommand::Unlock {
            path: path("/shared"),
            kind: Kind::Read,
        },
        RecipeCommand::Withdraw {
            path: path("/election"),
        },
        RecipeCommand::Leave {
            path: path("/group"),
        },
        RecipeCommand::Exit {
            path: path("/barrier"),
        },
    ]
}

fn pools(sim: &Sim) -> impl Iterator<Item = &WorkerPool> {
    sim.clients
        .values()
        .filter_map(|client| Some(client.pool.as_ref()?.get()))
}

fn is_idle(sim: &Sim, client: ClientId) -> bool {
    sim.clients()
        .any(|view| view.id == client && view.attached && view.pending == 0)
}

/// Whether the leader has applied every committed entry.
fn is_current(sim: &Sim) -> bool {
    sim.leader_view()
        .is_some_and(|view| view.applied() == sim.committed())
}

/// The sorted paths with this prefix, and their data, according to the leader.
fn znodes(sim: &Sim, prefix: &str) -> Vec<(String, Bytes)> {
    let all = sim
        .leader_view()
        .into_iter()
        .flat_map(|view| view.machine().stored());
    let found = all.filter(|znode| znode.path.starts_with(prefix));
    let mut found = Vec::from_iter(found.map(|znode| {
        (
            String::from(znode.path),
            Bytes::copy_from_slice(znode.data.unwrap_or_default()),
        )
    }));
    found.sort_unstable();
    found
}

fn create(path: &str, data: Bytes) -> Op {
    Op::create(path, Some(data), CreateMode::Persistent)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether all values of both producers are stored after this preparation.
    fn stores_all(prepare: fn(&mut Run) -> Flow) -> bool {
        let mut settings = SimSettings::as_shipped(3);
        settings.shares = vec![TREE_BYTES];
        let mut run = Run::new(Sim::launch(settings, 1), Rng::new(1));
        assert!(run.open_clients().and_then(|()| prepare(&mut run)).is_ok());
        run.direct(APPLICATIONS[0], |pool| pool.put(20));
        let have_ended = |sim: &Sim| !pools(sim).any(WorkerPool::is_putting);
        assert!(run.eventually("the puts end", have_ended).is_ok());
        pools(&run.sim).map(|pool| pool.stored.len()).sum::<usize>() == 40
    }

    #[test]
    fn a_party_that_enters_after_the_last_release_still_leaves() {
        assert_eq!(run(&mut SeedRun::new(2_347_458_019_000_766, None)), None);
    }

    #[test]
    fn the_quota_and_the_full_tree_refuse_entries() {
        assert!(stores_all(|run| run
            .fill_tree(true)
            .and_then(|()| run.fill_tree(false))));
        assert!(!stores_all(|run| run.set_quota("/jobs/entries")));
        assert!(!stores_all(|run| run.fill_tree(true)));
    }
}
