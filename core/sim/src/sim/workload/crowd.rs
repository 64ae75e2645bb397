//! Many recipes on one session, as a pool of workers in one process runs them: consumers of one
//! queue, contenders for one lock, and producers. The crowd checks that no two of them are given
//! the same thing.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::base::id::Index;
use crate::client::Event;
use crate::recipe::lock::{Kind, Lock, LockEvent};
use crate::recipe::queue::{Consumer, ConsumerEvent, Producer, ProducerEvent};
use crate::recipe::{Out, Recipe};
use crate::request::Request;
use crate::sim::Property;
use crate::sim::verify::oracle::{Verdict, broken};

/// The queue that the consumers take from.
pub(crate) const JOBS: &str = "/jobs";
/// The queue that the producers fill. Nobody takes from it.
pub(crate) const RESULTS: &str = "/results";
/// Consumers, and also producers: more than a session keeps replies.
const WORKERS: usize = 40;
const CONTENDERS: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Who {
    Consumer(usize),
    Contender(usize),
    Producer(usize),
}

#[derive(Clone)]
pub(crate) struct Crowd {
    consumers: Vec<Consumer>,
    contenders: Vec<Lock>,
    producers: Vec<Producer>,
    /// The requests that are yet to be sent, and the sender of each open call.
    pub(super) requests: Vec<(Who, Request)>,
    pub(super) callers: BTreeMap<u64, Who>,
    /// Who was given each fencing token.
    tokens: BTreeMap<Index, Who>,
    holders: Vec<Who>,
    pub(crate) jobs_done: u64,
    /// Values that were put, and those of them that were reported as stored or as failed.
    pub(crate) put: usize,
    pub(crate) stored: usize,
    pub(crate) failed: usize,
}

impl Crowd {
    /// Makes the recipes of a client that is about to connect.
    pub(crate) fn new(tells_claims_apart: bool) -> Self {
        let consumer = |place: usize| {
            let mut consumer = Consumer::new(JOBS, "worker");
            if tells_claims_apart {
                consumer.identify(place as u128);
            }
            consumer
        };
        let lock = |place: usize| Lock::new("/turn", Kind::Exclusive, place as u128, Bytes::new());
        Self {
            consumers: (0..WORKERS).map(consumer).collect(),
            contenders: (0..CONTENDERS).map(lock).collect(),
            producers: (0..WORKERS).map(|_| Producer::new(RESULTS)).collect(),
            requests: Vec::new(),
            callers: BTreeMap::new(),
            tokens: BTreeMap::new(),
            holders: Vec::new(),
            jobs_done: 0,
            put: 0,
            stored: 0,
            failed: 0,
        }
    }

    pub(crate) fn start(&mut self) -> Verdict {
        (0..WORKERS).try_for_each(|it| self.consume(it, Consumer::take))?;
        (0..CONTENDERS).try_for_each(|it| self.contend(it, Lock::acquire))
    }

    /// Finishes the jobs that are held, and passes the lock on.
    pub(crate) fn let_go(&mut self) -> Verdict {
        for who in core::mem::take(&mut self.holders) {
            match who {
                Who::Consumer(place) => self.consume(place, Consumer::finish)?,
                Who::Contender(place) => self.contend(place, Lock::release)?,
                Who::Producer(_) => {}
            }
        }
        Ok(())
    }

    /// Has every producer put a value of its own.
    pub(crate) fn put_results(&mut self) -> Verdict {
        for place in 0..WORKERS {
            self.put += 1;
            let value = Bytes::from(format!("{}", self.put));
            self.produce(place, |it, out| it.put(100, value, out));
        }
        Ok(())
    }

    pub(super) fn handle(&mut self, event: &Event) -> Verdict {
        if let Event::Done { id, .. } = event {
            let caller = self.callers.remove(id);
            return caller.map_or(Ok(()), |who| self.tell(who, event));
        }
        let workers = (0..WORKERS).flat_map(|it| [Who::Consumer(it), Who::Producer(it)]);
        let mut all = workers.chain((0..CONTENDERS).map(Who::Contender));
        all.try_for_each(|who| self.tell(who, event))
    }

    fn tell(&mut self, who: Who, event: &Event) -> Verdict {
        match who {
            Who::Consumer(place) => self.consume(place, |it, out| it.handle(event, out)),
            Who::Contender(place) => self.contend(place, |it, out| it.handle(event, out)),
            Who::Producer(place) => {
                self.produce(place, |it, out| it.handle(event, out));
                Ok(())
            }
        }
    }

    fn consume(
        &mut self,
        place: usize,
        act: impl FnOnce(&mut Consumer, &mut Out<ConsumerEvent>),
    ) -> Verdict {
        let who = Who::Consumer(place);
        for event in run(&mut self.consumers[place], act, who, &mut self.requests) {
            match event {
                ConsumerEvent::Taken { token, .. } => self.grant(token, who)?,
                ConsumerEvent::Suspended | ConsumerEvent::Resumed => {}
                end => {
                    self.jobs_done += u64::from(end == ConsumerEvent::Finished);
                    self.holders.retain(|it| *it != who);
                    run(
                        &mut self.consumers[place],
                        Consumer::take,
                        who,
                        &mut self.requests,
                    );
                }
            }
        }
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
                    if self
                        .holders
                        .iter()
                        .any(|it| matches!(it, Who::Contender(_)))
                    {
                        let text = String::from("two recipes of one session hold the lock");
                        return broken(Property::OneHolder, text);
                    }
                    self.grant(token, who)?;
                }
                LockEvent::Suspended | LockEvent::Resumed => {}
                _ => {
                    self.holders.retain(|it| *it != who);
                    run(
                        &mut self.contenders[place],
                        Lock::acquire,
                        who,
                        &mut self.requests,
                    );
                }
            }
        }
        Ok(())
    }

    fn produce(&mut self, place: usize, act: impl FnOnce(&mut Producer, &mut Out<ProducerEvent>)) {
        let who = Who::Producer(place);
        for event in run(&mut self.producers[place], act, who, &mut self.requests) {
            match event {
                ProducerEvent::Stored { .. } => self.stored += 1,
                ProducerEvent::Failed(_) => self.failed += 1,
            }
        }
    }

    fn grant(&mut self, token: Index, who: Who) -> Verdict {
        self.holders.push(who);
        match self.tokens.insert(token, who) {
            Some(other) if other != who => {
                let text = format!("{other:?} and {who:?} of one session both got token {token}");
                broken(Property::OneHolder, text)
            }
            _ => Ok(()),
        }
    }
}

/// Calls a recipe, queues its requests, and returns its events.
fn run<R: Recipe>(
    recipe: &mut R,
    act: impl FnOnce(&mut R, &mut Out<R::Told>),
    who: Who,
    requests: &mut Vec<(Who, Request)>,
) -> Vec<R::Told> {
    let mut out = Out::default();
    act(recipe, &mut out);
    requests.extend(out.requests.into_iter().map(|request| (who, request)));
    out.told
}
