//! Many recipes on one session, as a pool of workers in one process runs them: workers on one
//! queue, contenders for one lock, and producers. The pool checks that no two of them are given the
//! same thing.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;
use core::panic::{RefUnwindSafe, UnwindSafe};

use bytes::Bytes;
use otterkeeper_node::internal::{self, Dispatcher, JobEvent, Router, RouterOutput};

use crate::base::id::Index;
use crate::client::Event;
use crate::config::Flaw;
use crate::recipe::lock::{Kind, Lock, LockEvent};
use crate::recipe::queue::{Producer, ProducerEvent};
use crate::recipe::{Out, Recipe, Runner, RunnerOutput};
use crate::request::{Acl, Error, Request};
use crate::sim::Property;
use crate::sim::verify::oracle::{Verdict, broken};

/// The queue that the workers take from.
pub(crate) const JOBS: &str = "/jobs";
/// A queue that nobody takes from.
pub(crate) const RESULTS: &str = "/results";
/// The lock that the contenders want, and the kind and limit of each.
pub(crate) const LOCK: &str = "/turn";
const DEMANDS: [Demand; 8] = [
    (Kind::Exclusive, 3),
    (Kind::Exclusive, 3),
    (Kind::Exclusive, 3),
    (Kind::Exclusive, 2),
    (Kind::Exclusive, 1),
    (Kind::Read, 1),
    (Kind::Exclusive, 1),
    (Kind::Read, 1),
];
const CONTENDERS: usize = DEMANDS.len();

pub(crate) type Demand = (Kind, u32);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Who {
    Dispatcher(usize),
    Contender(usize),
    Producer(usize),
}

impl Who {
    const fn id(self) -> u64 {
        match self {
            Self::Dispatcher(place) => 3 * place as u64,
            Self::Contender(place) => 3 * place as u64 + 1,
            Self::Producer(place) => 3 * place as u64 + 2,
        }
    }

    const fn of(id: u64) -> Self {
        let place = (id / 3) as usize;
        match id % 3 {
            0 => Self::Dispatcher(place),
            1 => Self::Contender(place),
            _ => Self::Producer(place),
        }
    }
}

/// The router, and what it wants done.
#[derive(Clone, Default)]
struct Routing {
    router: Router,
    due: RouterOutput,
}

impl Routing {
    fn add<R: Recipe>(&mut self, who: Who, recipe: R) -> Runner<R> {
        self.router.add(who.id(), recipe.watched_paths());
        Runner::new(recipe, [Acl::open()].into())
    }

    /// Calls a runner, passes on its requests, and returns its events.
    fn run<R: Recipe>(
        &mut self,
        who: Who,
        runner: &mut Runner<R>,
        act: impl FnOnce(&mut Runner<R>, &mut RunnerOutput<R::Event>),
    ) -> Vec<R::Event> {
        let mut out = RunnerOutput::default();
        act(runner, &mut out);
        for call in out.requests {
            self.router.call(who.id(), call, &mut self.due);
        }
        out.events
    }
}

/// What a worker pool consists of.
pub(crate) struct Shape<'a> {
    /// Tells this worker pool's znodes and values from those of others.
    pub(crate) id: u8,
    pub(crate) dispatchers: usize,
    /// The workers of each dispatcher.
    pub(crate) workers: u64,
    /// The queue of each producer.
    pub(crate) producers: &'a [&'static str],
}

#[derive(Clone)]
struct Supplier {
    producer: Runner<Producer>,
    queue: &'static str,
    unanswered: VecDeque<Bytes>,
}

#[derive(Clone)]
struct Job {
    entry: String,
    value: Bytes,
    token: Index,
}

#[derive(Clone, Default)]
pub(crate) struct WorkerPool {
    id: u8,
    dispatchers: Vec<Runner<Dispatcher>>,
    contenders: Vec<Runner<Lock>>,
    suppliers: Vec<Supplier>,
    routing: Routing,
    /// The router's ID of each open call.
    calls: BTreeMap<u64, u64>,
    /// The workers that have not started or have failed, each with its dispatcher.
    resting: Vec<(usize, u64)>,
    /// The jobs that have no verdict yet.
    jobs: BTreeMap<(usize, u64), Job>,
    /// The token of each contender that holds the lock.
    holders: BTreeMap<usize, Index>,
    tokens: BTreeSet<Index>,
    last_value: u64,
    is_ending: bool,
    pub(crate) jobs_done: u64,
    /// The values that were reported as stored, with their queues.
    pub(crate) stored: Vec<(&'static str, Bytes)>,
    /// The values that a worker had, and wanted out of the queue.
    pub(crate) settled: BTreeSet<Bytes>,
    /// The errors that workers have failed with.
    pub(crate) errors: BTreeSet<Error>,
}

impl WorkerPool {
    /// Makes the recipes of a client that is about to connect.
    pub(crate) fn new(shape: &Shape<'_>, flaw: Option<Flaw>) -> Self {
        let unique = |place: usize| u128::from(shape.id) << 96 | (place as u128) << 64;
        let mut routing = Routing::default();
        let dispatchers = Vec::from_iter((0..shape.dispatchers).map(|place| {
            let looks_alike = Flaw::WritesOutrunReplies.is(flaw);
            let mut dispatcher = Dispatcher::new(JOBS, if looks_alike { 0 } else { unique(place) });
            dispatcher.omits_receipts = Flaw::VerdictByName.is(flaw);
            routing.add(Who::Dispatcher(place), dispatcher)
        }));
        let contenders = Vec::from_iter((0..CONTENDERS).map(|place| {
            let (kind, limit) = DEMANDS[place];
            let lock = Lock::new(LOCK, kind, unique(place), Bytes::new()).limit(limit);
            routing.add(Who::Contender(place), lock)
        }));
        let supplier = |(place, queue): (usize, &&'static str)| Supplier {
            producer: routing.add(Who::Producer(place), Producer::new(queue)),
            queue,
            unanswered: VecDeque::new(),
        };
        let workers = |place| (0..shape.workers).map(move |id| (place, id));
        Self {
            id: shape.id,
            dispatchers,
            contenders,
            suppliers: shape.producers.iter().enumerate().map(supplier).collect(),
            routing,
            resting: (0..shape.dispatchers).flat_map(workers).collect(),
            ..Self::default()
        }
    }

    /// Starts the workers and contenders that are not running.
    pub(crate) fn start(&mut self) -> Verdict {
        for (place, id) in mem::take(&mut self.resting) {
            self.dispatch(place, |dispatcher, _| dispatcher.take(id, "worker"))?;
        }
        (0..CONTENDERS).try_for_each(|contender| self.contend(contender, Lock::acquire))
    }

    /// Ends the jobs that are held, and passes the lock on.
    pub(crate) fn let_go(&mut self, mut draw: impl FnMut() -> internal::Verdict) -> Verdict {
        for ((place, id), job) in mem::take(&mut self.jobs) {
            let verdict = draw();
            if verdict != internal::Verdict::GiveBack {
                self.settled.insert(job.value);
            }
            self.dispatch(place, |dispatcher, out| {
                dispatcher.release(id, verdict, out)
            })?;
        }
        let mut holders = mem::take(&mut self.holders).into_keys();
        holders.try_for_each(|place| self.contend(place, Lock::release))
    }

    /// Sends a contender to the end of the lock's queue, even if it is only waiting.
    pub(crate) fn requeue(&mut self, draw: u64) -> Verdict {
        let place = (draw % CONTENDERS as u64) as usize;
        self.holders.remove(&place);
        self.contend(place, Lock::release)
    }

    /// The demand and the token of each contender that holds the lock.
    pub(crate) fn holders(&self) -> impl Iterator<Item = (Demand, Index)> {
        let holders = self.holders.iter();
        holders.map(|(place, token)| (DEMANDS[*place], *token))
    }

    /// The entry and the token of each job that has no verdict yet.
    pub(crate) fn claims(&self) -> impl Iterator<Item = (&str, Index)> {
        self.jobs.values().map(|job| (&*job.entry, job.token))
    }

    /// Gives up everything that is held or awaited, for good.
    pub(crate) fn end(&mut self) -> Verdict {
        self.is_ending = true;
        for place in 0..self.dispatchers.len() {
            self.dispatch(place, Dispatcher::dismiss_waiting)?;
        }
        self.let_go(|| internal::Verdict::GiveBack)?;
        (0..CONTENDERS).try_for_each(|contender| self.contend(contender, Lock::release))
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.dispatchers
            .iter()
            .all(|runner| runner.recipe().is_done())
            && self
                .contenders
                .iter()
                .all(|runner| runner.recipe().is_idle())
    }

    /// Has every producer put `count` increasing values.
    pub(crate) fn put(&mut self, count: u64) -> Verdict {
        for place in 0..self.suppliers.len() {
            let numbers = self.last_value..self.last_value + count;
            self.last_value = numbers.end;
            let values = Vec::from_iter(
                numbers.map(|number| Bytes::from(format!("{}-{number:06}", self.id))),
            );
            self.suppliers[place].unanswered.extend(values.clone());
            let values = values.into_iter().map(|value| (100, value));
            self.produce(place, |runner, out| {
                runner.send(|producer, out| producer.put_all(values, out), out)
            });
        }
        Ok(())
    }

    pub(crate) fn is_putting(&self) -> bool {
        self.suppliers
            .iter()
            .any(|supplier| !supplier.unanswered.is_empty())
    }

    fn route(&mut self, event: &Event) {
        let mut event = event.clone();
        if let Event::Done { id, .. } = &mut event {
            let Some(call) = self.calls.remove(id) else {
                return;
            };
            *id = call;
        }
        self.routing.router.handle(event, &mut self.routing.due);
    }

    fn tell(&mut self, who: Who, event: &Event) -> Verdict {
        match who {
            Who::Dispatcher(place) => {
                self.run_dispatcher(place, |runner, out| runner.handle(event, out))
            }
            Who::Contender(place) => {
                self.run_contender(place, |runner, out| runner.handle(event, out))
            }
            Who::Producer(place) => {
                self.produce(place, |runner, out| runner.handle(event, out));
                Ok(())
            }
        }
    }

    fn dispatch(
        &mut self,
        place: usize,
        command: impl FnOnce(&mut Dispatcher, &mut Out<(u64, JobEvent)>),
    ) -> Verdict {
        self.run_dispatcher(place, |runner, out| runner.send(command, out))
    }

    fn run_dispatcher(
        &mut self,
        place: usize,
        act: impl FnOnce(&mut Runner<Dispatcher>, &mut RunnerOutput<(u64, JobEvent)>),
    ) -> Verdict {
        let (who, mut returning) = (Who::Dispatcher(place), Vec::new());
        for (id, event) in self.routing.run(who, &mut self.dispatchers[place], act) {
            match event {
                JobEvent::Taken {
                    name: entry,
                    value,
                    token,
                } => {
                    self.grant(token)?;
                    self.jobs.insert(
                        (place, id),
                        Job {
                            entry,
                            value,
                            token,
                        },
                    );
                }
                JobEvent::Suspended => {}
                JobEvent::Failed(error, _) => {
                    self.jobs.remove(&(place, id));
                    self.errors.insert(error);
                    self.resting.push((place, id));
                }
                JobEvent::Done | JobEvent::Lost => {
                    self.jobs.remove(&(place, id));
                    self.jobs_done += u64::from(event == JobEvent::Done);
                    returning.extend((!self.is_ending).then_some(id));
                }
            }
        }
        let command = |dispatcher: &mut Dispatcher, out: &mut Out<_>| {
            for id in returning {
                dispatcher.take(id, "worker");
            }
            dispatcher.flush(out);
        };
        let runner = &mut self.dispatchers[place];
        self.routing
            .run(who, runner, |runner, out| runner.send(command, out));
        Ok(())
    }

    fn contend(&mut self, place: usize, command: fn(&mut Lock, &mut Out<LockEvent>)) -> Verdict {
        self.run_contender(place, |runner, out| runner.send(command, out))
    }

    fn run_contender(
        &mut self,
        place: usize,
        act: impl FnOnce(&mut Runner<Lock>, &mut RunnerOutput<LockEvent>),
    ) -> Verdict {
        let who = Who::Contender(place);
        for event in self.routing.run(who, &mut self.contenders[place], act) {
            match event {
                LockEvent::Acquired { token } => {
                    if !may_share(DEMANDS[place], self.holders().map(|(demand, _)| demand)) {
                        let text = String::from("too many recipes of one session hold the lock");
                        return broken(Property::OneHolder, text);
                    }
                    self.grant(token)?;
                    self.holders.insert(place, token);
                }
                LockEvent::Suspended | LockEvent::Resumed | LockEvent::Failed(_) => {}
                LockEvent::Lost | LockEvent::Released => {
                    self.holders.remove(&place);
                    if !self.is_ending {
                        self.contend(place, Lock::acquire)?;
                    }
                }
            }
        }
        Ok(())
    }

    fn produce(
        &mut self,
        place: usize,
        act: impl FnOnce(&mut Runner<Producer>, &mut RunnerOutput<ProducerEvent>),
    ) {
        let (who, supplier) = (Who::Producer(place), &mut self.suppliers[place]);
        for event in self.routing.run(who, &mut supplier.producer, act) {
            if let (Some(value), ProducerEvent::Stored { .. }) =
                (supplier.unanswered.pop_front(), event)
            {
                self.stored.push((supplier.queue, value));
            }
        }
    }

    fn grant(&mut self, token: Index) -> Verdict {
        if self.tokens.insert(token) {
            return Ok(());
        }
        broken(
            Property::OneHolder,
            format!("two recipes of one session both got token {token}"),
        )
    }
}

/// A client holds its worker pool through this trait, so that the page, which creates no pool, does
/// not link its code.
pub(crate) trait HostedPool: Send + Sync + UnwindSafe + RefUnwindSafe {
    fn get(&self) -> &WorkerPool;
    fn get_mut(&mut self) -> &mut WorkerPool;
    fn handle(&mut self, event: &Event) -> Verdict;
    /// Gives the recipes the events that the router has for them.
    fn deliver(&mut self) -> Verdict;
    /// Passes on the requests that are yet to be sent. `send` returns the ID of the call.
    fn send_requests(&mut self, send: &mut dyn FnMut(Request) -> u64);
    fn boxed_clone(&self) -> Box<dyn HostedPool>;
}

impl HostedPool for WorkerPool {
    fn get(&self) -> &WorkerPool {
        self
    }

    fn get_mut(&mut self) -> &mut WorkerPool {
        self
    }

    fn handle(&mut self, event: &Event) -> Verdict {
        self.route(event);
        self.deliver()
    }

    fn deliver(&mut self) -> Verdict {
        while !self.routing.due.events.is_empty() {
            for (id, event) in mem::take(&mut self.routing.due.events) {
                self.tell(Who::of(id), &event)?;
            }
        }
        Ok(())
    }

    fn send_requests(&mut self, send: &mut dyn FnMut(Request) -> u64) {
        for (call, request) in self.routing.due.requests.drain(..) {
            self.calls.insert(send(request), call);
        }
    }

    fn boxed_clone(&self) -> Box<dyn HostedPool> {
        Box::new(self.clone())
    }
}

impl Clone for Box<dyn HostedPool> {
    fn clone(&self) -> Self {
        self.boxed_clone()
    }
}

/// Whether a contender may hold the lock together with all of these.
pub(crate) fn may_share(own: Demand, others: impl Iterator<Item = Demand>) -> bool {
    let all = Vec::from_iter(others.chain([own]));
    all.iter().all(|(kind, _)| *kind == Kind::Read)
        || all.iter().all(|(_, limit)| all.len() <= *limit as usize)
}
