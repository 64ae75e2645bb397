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
use otterkeeper_node::internal::{self, Dispatcher, JobEvent};

use crate::base::id::Index;
use crate::client::Event;
use crate::config::Flaw;
use crate::recipe::lock::{Kind, Lock, LockEvent};
use crate::recipe::queue::{Producer, ProducerEvent};
use crate::recipe::{Out, Recipe};
use crate::request::{Error, Request};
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
    producer: Producer,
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
    dispatchers: Vec<Dispatcher>,
    contenders: Vec<Lock>,
    suppliers: Vec<Supplier>,
    /// The requests that are yet to be sent, and the sender of each open call.
    requests: Vec<(Who, Request)>,
    callers: BTreeMap<u64, Who>,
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
        let dispatcher = |place| {
            let looks_alike = Flaw::WritesOutrunReplies.is(flaw);
            let mut dispatcher = Dispatcher::new(JOBS, if looks_alike { 0 } else { unique(place) });
            dispatcher.omits_receipts = Flaw::VerdictByName.is(flaw);
            dispatcher
        };
        let lock = |place: usize| {
            let (kind, limit) = DEMANDS[place];
            Lock::new(LOCK, kind, unique(place), Bytes::new()).limit(limit)
        };
        let supplier = |queue: &&'static str| Supplier {
            producer: Producer::new(queue),
            queue,
            unanswered: VecDeque::new(),
        };
        let workers = |place| (0..shape.workers).map(move |id| (place, id));
        Self {
            id: shape.id,
            dispatchers: (0..shape.dispatchers).map(dispatcher).collect(),
            contenders: (0..CONTENDERS).map(lock).collect(),
            suppliers: shape.producers.iter().map(supplier).collect(),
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
        self.dispatchers.iter().all(Dispatcher::is_done)
            && self.contenders.iter().all(Lock::is_idle)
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
            self.produce(place, |producer, out| producer.put_all(values, out));
        }
        Ok(())
    }

    pub(crate) fn is_putting(&self) -> bool {
        self.suppliers
            .iter()
            .any(|supplier| !supplier.unanswered.is_empty())
    }

    fn route(&mut self, event: &Event) -> Verdict {
        if let Event::Done { id, .. } = event {
            let caller = self.callers.remove(id);
            return caller.map_or(Ok(()), |who| self.tell(who, event));
        }
        let dispatchers = (0..self.dispatchers.len()).map(Who::Dispatcher);
        let producers = (0..self.suppliers.len()).map(Who::Producer);
        let mut all = dispatchers
            .chain(producers)
            .chain((0..CONTENDERS).map(Who::Contender));
        all.try_for_each(|who| self.tell(who, event))
    }

    fn tell(&mut self, who: Who, event: &Event) -> Verdict {
        match who {
            Who::Dispatcher(place) => {
                self.dispatch(place, |dispatcher, out| dispatcher.handle(event, out))
            }
            Who::Contender(place) => self.contend(place, |lock, out| lock.handle(event, out)),
            Who::Producer(place) => {
                self.produce(place, |producer, out| producer.handle(event, out));
                Ok(())
            }
        }
    }

    fn dispatch(
        &mut self,
        place: usize,
        act: impl FnOnce(&mut Dispatcher, &mut Out<(u64, JobEvent)>),
    ) -> Verdict {
        let who = Who::Dispatcher(place);
        for (id, event) in run(&mut self.dispatchers[place], act, who, &mut self.requests) {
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
                    if !self.is_ending {
                        self.dispatchers[place].take(id, "worker");
                    }
                }
            }
        }
        run(
            &mut self.dispatchers[place],
            Dispatcher::flush,
            who,
            &mut self.requests,
        );
        Ok(())
    }

    fn contend(
        &mut self,
        place: usize,
        act: impl FnOnce(&mut Lock, &mut Out<LockEvent>),
    ) -> Verdict {
        let who = Who::Contender(place);
        for event in run(&mut self.contenders[place], act, who, &mut self.requests) {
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
                        run(
                            &mut self.contenders[place],
                            Lock::acquire,
                            who,
                            &mut self.requests,
                        );
                    }
                }
            }
        }
        Ok(())
    }

    fn produce(&mut self, place: usize, act: impl FnOnce(&mut Producer, &mut Out<ProducerEvent>)) {
        let (who, supplier) = (Who::Producer(place), &mut self.suppliers[place]);
        for event in run(&mut supplier.producer, act, who, &mut self.requests) {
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
        self.route(event)
    }

    fn send_requests(&mut self, send: &mut dyn FnMut(Request) -> u64) {
        for (who, request) in self.requests.drain(..) {
            self.callers.insert(send(request), who);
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

/// Calls a recipe, queues its requests, and returns its events.
fn run<R: Recipe>(
    recipe: &mut R,
    act: impl FnOnce(&mut R, &mut Out<R::Event>),
    who: Who,
    requests: &mut Vec<(Who, Request)>,
) -> Vec<R::Event> {
    let mut out = Out::default();
    act(recipe, &mut out);
    requests.extend(out.requests.into_iter().map(|request| (who, request)));
    out.events
}
