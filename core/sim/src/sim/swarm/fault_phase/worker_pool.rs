//! A worker pool of recipes on one session, whose connection breaks while their writes are in
//! flight.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::internal::Verdict as JobVerdict;

use super::{FaultPhase, Flow, OURS, Over, Phase, SET_UP, TIMEOUT};
use crate::base::time::Span;
use crate::recipe::RecipeCommand;
use crate::sim::verify::oracle::Verdict;
use crate::sim::workload::worker_pool::{JOBS, RESULTS, Shape, WorkerPool};
use crate::sim::{ClientId, Property, Sim, SimAction};

const POOL: ClientId = OURS[0];
const EMPLOYER: ClientId = OURS[1];
const ROUNDS: u64 = 5;
/// Dispatchers, and also producers: more than a session keeps replies.
const MANY: usize = 40;

impl FaultPhase<'_> {
    pub(super) fn disturb_pool(&mut self) -> Flow {
        for client in OURS {
            let home = self.pick(self.voters.clone());
            self.sim.intervene(&SimAction::OpenClientWith {
                client,
                servers: self.sim.all_from(home),
                timeout_ms: TIMEOUT.as_ms() as u32,
                read_only: false,
                repeat: true,
            });
        }
        let pool = WorkerPool::new(
            &Shape {
                id: 0,
                dispatchers: MANY,
                workers: 1,
                producers: &[RESULTS; MANY],
            },
            self.sim.flaw,
        );
        self.sim.clients.get_mut(&POOL).ok_or(Over)?.pool = Some(Box::new(pool));
        self.direct(WorkerPool::start);
        self.pass(Span::from_ms(2_000))?;

        for round in 0..ROUNDS {
            if round > 0 && self.rng.chance(300) {
                self.direct(|pool| pool.put(1));
            }
            let command = RecipeCommand::Put {
                path: JOBS.into(),
                priority: 100,
                value: format!("{round}"),
            };
            let client = EMPLOYER;
            self.sim.intervene(&SimAction::Recipe { client, command });
            self.break_connection()?;
            self.pass(Span::from_ms(1_000))?;
            self.direct(finish);
            self.pass(Span::from_ms(300))?;
        }

        let until = self.sim.now() + SET_UP;
        while !is_done(self.sim) {
            if self.sim.now() > until {
                let text = "a pool of recipes leaves jobs or puts unfinished".into();
                return self.fail(Property::MajorityCommits, text);
            }
            self.direct(finish);
            self.pass(Span::from_ms(300))?;
        }
        self.check_results()
    }

    fn direct(&mut self, act: fn(&mut WorkerPool) -> Verdict) {
        self.sim
            .with_client(POOL, |client, context| client.direct_pool(context, act));
    }

    /// Breaks the worker pool's connection about when its claims are being committed.
    fn break_connection(&mut self) -> Flow {
        let commit = self.sim.settings().link.delay_max.times(3) + self.sim.settings().disk.max;
        let wait = Span(self.rng.below(2 * commit.0 + 15_000));
        self.sim.run_until(self.sim.now() + wait, u64::MAX);
        let leader = self.sim.leader().filter(|_| self.voters.len() >= 3);
        let (fault, repair) = match (self.rng.below(4), leader) {
            (0, Some(id)) => (SimAction::Kill(id), SimAction::Restart(id)),
            (1, _) => {
                self.sim.intervene(&SimAction::DropClient(POOL));
                return Ok(());
            }
            _ => (SimAction::CutClient(POOL), SimAction::HealClient(POOL)),
        };
        self.sim.intervene(&fault);
        // Some cuts outlast the session.
        let outage = Span(self.rng.below(2 * TIMEOUT.0));
        self.pass(outage)?;
        self.sim.intervene(&repair);
        Ok(())
    }

    /// Each value is stored at most once, and none is missing that was reported as stored.
    fn check_results(&mut self) -> Flow {
        let stored = pool(self.sim).ok_or(Over)?.stored.len();
        let Some(values) = entries(self.sim, RESULTS) else {
            return Ok(());
        };
        let (all, distinct) = (values.len(), BTreeSet::from_iter(values).len());
        let text = format!("{stored} puts succeeded, and {distinct} values have {all} entries");
        if distinct < all {
            self.fail(Property::ExactlyOnce, text)
        } else if all < stored {
            self.fail(Property::NoLostWrite, text)
        } else {
            Ok(())
        }
    }
}

/// Finishes the jobs that are held, and restarts whatever has failed.
fn finish(pool: &mut WorkerPool) -> Verdict {
    pool.let_go(|| JobVerdict::Finish)?;
    pool.start()
}

fn pool(sim: &Sim) -> Option<&WorkerPool> {
    Some(sim.clients.get(&POOL)?.pool.as_ref()?.get())
}

fn is_done(sim: &Sim) -> bool {
    let is_idle = |pool: &WorkerPool| pool.jobs_done > 0 && !pool.is_putting();
    let has_applied_all = sim
        .leader_view()
        .is_some_and(|view| view.applied() == sim.committed());
    has_applied_all
        && pool(sim).is_some_and(is_idle)
        && entries(sim, JOBS).is_some_and(|entries| entries.is_empty())
}

/// The values in a queue, according to the leader.
fn entries<'a>(sim: &'a Sim, queue: &str) -> Option<Vec<Option<&'a [u8]>>> {
    let prefix = format!("{queue}/entries/");
    let znodes = sim.leader_view()?.machine().stored();
    let entries = znodes.filter(|znode| znode.path.starts_with(&prefix));
    Some(entries.map(|znode| znode.data).collect())
}
