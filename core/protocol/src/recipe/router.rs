//! Sits between a client and the [`Runner`](super::Runner)s of its recipes. It gives each outcome
//! and event to the recipes that it concerns, so that none pays for another one's traffic. It also
//! keeps what they share: persistent watches, and the contenders of each lock.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use super::contenders::{Contenders, ContendersOutput, Waiter, lock_of};
use super::runner::Call;
use crate::base::id::Index;
use crate::client::{Event, Outcome};
use crate::request::{Error, Reply, Request, WatchEvent, WatchMode, covering_paths};

/// A wildcard that matches all paths.
const ANY: &str = "";

/// What a [`Router`] wants from its driver.
#[derive(Clone, Default, Debug)]
pub struct RouterOutput {
    /// Requests, each with the ID that its [`Event::Done`] must have.
    pub requests: Vec<(u64, Request)>,
    /// Events, each with the ID of its recipe. The recipe may have been removed.
    pub events: Vec<(u64, Event)>,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Route {
    paths: Vec<String>,
    /// The znode of its last one-shot watch, unless `paths` covers that.
    watched: Option<String>,
    persistent_watch: Option<(String, WatchMode)>,
    /// Its znode, while it waits for a lock.
    contender: Option<String>,
    /// How that wait has ended, until the recipe asks.
    verdict: Option<Outcome>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Caller {
    /// A recipe, and its own ID for the request.
    Recipe(u64, u64),
    /// The contenders of a lock, and the znode that they watch with this request.
    Lock(String, Option<String>),
}

/// The recipes of one client, by their IDs.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Router {
    routes: BTreeMap<u64, Route>,
    by_path: BTreeMap<String, BTreeSet<u64>>,
    locks: BTreeMap<String, Contenders>,
    /// The open calls, sorted by ID.
    callers: VecDeque<(u64, Caller)>,
    last_call: u64,
}

impl Router {
    /// Adds a recipe with its [watched paths](super::Recipe::watched_paths).
    pub fn add(&mut self, id: u64, paths: Option<Vec<String>>) {
        let paths = paths.unwrap_or_else(|| vec![ANY.into()]);
        for path in &paths {
            self.by_path.entry(path.clone()).or_default().insert(id);
        }
        let route = Route {
            paths,
            ..Route::default()
        };
        self.routes.insert(id, route);
    }

    /// Removes a recipe, if it was added. Returns its persistent watch if it was the last user, for
    /// [`Client::release_watch`](crate::client::Client::release_watch).
    pub fn remove(&mut self, id: u64, out: &mut RouterOutput) -> Option<(String, WatchMode)> {
        self.withdraw(id, out);
        let route = self.routes.remove(&id)?;
        for path in route.paths.iter().chain(&route.watched) {
            self.unsubscribe(id, path);
        }
        let (path, _) = route.persistent_watch.as_ref()?;
        let mut others = self.by_path.get(path).into_iter().flatten();
        let is_shared = others.any(|id| self.routes[id].persistent_watch == route.persistent_watch);
        route.persistent_watch.filter(|_| !is_shared)
    }

    /// The path of a recipe's persistent watch.
    #[must_use]
    pub fn watch_of(&self, id: u64) -> Option<&str> {
        Some(&self.routes.get(&id)?.persistent_watch.as_ref()?.0)
    }

    /// The recipe that has made an open call.
    #[must_use]
    pub fn caller(&self, call: u64) -> Option<u64> {
        match self.callers[self.position(call)?].1 {
            Caller::Recipe(id, _) => Some(id),
            Caller::Lock(..) => None,
        }
    }

    /// Takes a request of a recipe.
    pub fn call(&mut self, id: u64, call: Call, out: &mut RouterOutput) {
        if let Some((znode, waits)) = call.contender {
            let waiter = Waiter {
                recipe: id,
                call: Some(call.id),
                waits,
            };
            return self.wait(znode, waiter, out);
        }
        self.note_watch(id, &call.request);
        let is_write = call.request.ops().is_some();
        self.send(Caller::Recipe(id, call.id), call.request, out);
        // This comes second, so that the other contenders' next look includes a release.
        if is_write {
            self.withdraw(id, out);
        }
    }

    /// Handles an event of the client, or the outcome of one of this router's requests.
    pub fn handle(&mut self, event: Event, out: &mut RouterOutput) {
        let receivers = match event {
            Event::Done { id, outcome } => return self.answered(id, outcome, out),
            Event::Watch(WatchEvent { ref path, .. }) | Event::Missed { ref path } => {
                self.receivers(path)
            }
            _ => self.routes.keys().copied().collect(),
        };
        match &event {
            Event::Watch(event) => {
                self.with_lock(&lock_of(&event.path), out, |lock, _| lock.fired(event));
            }
            Event::Connected { .. } => {
                for path in Vec::from_iter(self.locks.keys().cloned()) {
                    self.with_lock(&path, out, |lock, _| lock.resume());
                }
            }
            Event::Expired { .. } | Event::Closed { .. } => self.session_ended(out),
            _ => {}
        }
        let events = receivers.into_iter().map(|id| (id, event.clone()));
        out.events.extend(events);
    }

    fn receivers(&self, path: &str) -> Vec<u64> {
        let paths = covering_paths(path).chain([ANY]);
        let found = paths.filter_map(|path| self.by_path.get(path));
        let mut ids: Vec<u64> = found.flatten().copied().collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    fn note_watch(&mut self, id: u64, request: &Request) {
        let Some(route) = self.routes.get_mut(&id) else {
            return;
        };
        let path = match request {
            Request::AddWatch { path, mode, .. } => {
                route.persistent_watch = Some((path.clone(), *mode));
                if !route.paths.contains(path) {
                    route.paths.push(path.clone());
                }
                path
            }
            Request::Read(read) if read.watch && route.paths.is_empty() => {
                if let Some(old) = route.watched.replace(read.path.clone()) {
                    self.unsubscribe(id, &old);
                }
                &read.path
            }
            _ => return,
        };
        self.by_path.entry(path.clone()).or_default().insert(id);
    }

    fn unsubscribe(&mut self, id: u64, path: &str) {
        if let Some(ids) = self.by_path.get_mut(path) {
            ids.remove(&id);
            if ids.is_empty() {
                self.by_path.remove(path);
            }
        }
    }

    fn send(&mut self, caller: Caller, request: Request, out: &mut RouterOutput) {
        self.last_call += 1;
        self.callers.push_back((self.last_call, caller));
        out.requests.push((self.last_call, request));
    }

    fn position(&self, call: u64) -> Option<usize> {
        self.callers.binary_search_by_key(&call, |(id, _)| *id).ok()
    }

    fn answered(&mut self, call: u64, outcome: Outcome, out: &mut RouterOutput) {
        match self.position(call).and_then(|at| self.callers.remove(at)) {
            Some((_, Caller::Recipe(recipe, id))) => {
                out.events.push((recipe, Event::Done { id, outcome }));
            }
            Some((_, Caller::Lock(path, watched))) => self.with_lock(&path, out, |lock, out| {
                lock.answered(watched.as_deref(), &outcome, out);
            }),
            None => {}
        }
    }

    fn wait(&mut self, znode: String, waiter: Waiter, out: &mut RouterOutput) {
        let Some(route) = self.routes.get_mut(&waiter.recipe) else {
            return;
        };
        if let (Some(outcome), Some(id)) = (route.verdict.take(), waiter.call) {
            return out
                .events
                .push((waiter.recipe, Event::Done { id, outcome }));
        }
        route.contender = Some(znode.clone());
        let path = lock_of(&znode);
        let new = || Contenders::new(&znode);
        self.locks.entry(path.clone()).or_insert_with(new);
        self.with_lock(&path, out, |lock, out| lock.add(&znode, waiter, out));
    }

    fn withdraw(&mut self, id: u64, out: &mut RouterOutput) {
        let Some(route) = self.routes.get_mut(&id) else {
            return;
        };
        route.verdict = None;
        if let Some(znode) = route.contender.take() {
            self.with_lock(&lock_of(&znode), out, |lock, out| {
                lock.withdraw(&znode, out)
            });
        }
    }

    /// The contenders' znodes and watches are gone, and the recipes are about to hear of that.
    fn session_ended(&mut self, out: &mut RouterOutput) {
        self.callers
            .retain(|(_, caller)| matches!(caller, Caller::Recipe(..)));
        for lock in mem::take(&mut self.locks).values() {
            for (recipe, id) in lock.open_calls() {
                let (zxid, result) = (Index(0), Err(Error::SessionExpired));
                let outcome = Outcome::Answered(Reply { zxid, result });
                out.events.push((recipe, Event::Done { id, outcome }));
            }
        }
        for route in self.routes.values_mut() {
            (route.contender, route.verdict) = (None, None);
        }
    }

    fn with_lock(
        &mut self,
        path: &str,
        out: &mut RouterOutput,
        act: impl FnOnce(&mut Contenders, &mut ContendersOutput),
    ) {
        if let Some(lock) = self.locks.get_mut(path) {
            let mut wanted = ContendersOutput::default();
            act(lock, &mut wanted);
            self.carry_out(path, wanted, out);
        }
    }

    fn carry_out(&mut self, path: &str, mut wanted: ContendersOutput, out: &mut RouterOutput) {
        if let Some(lock) = self.locks.get_mut(path) {
            lock.advance(&mut wanted);
            if lock.is_done() {
                self.locks.remove(path);
            }
        }
        for (watched, request) in wanted.requests {
            self.send(Caller::Lock(path.into(), watched), request, out);
        }
        for (Waiter { recipe, call, .. }, result) in wanted.verdicts {
            let zxid = Index(0);
            let outcome = Outcome::Answered(Reply { zxid, result });
            if let Some(id) = call {
                out.events.push((recipe, Event::Done { id, outcome }));
            } else if let Some(route) = self.routes.get_mut(&recipe)
                && let Some(path) = route.contender.clone()
            {
                // This makes it ask again.
                route.verdict = Some(outcome);
                out.events.push((recipe, Event::Missed { path }));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recipe::requests::{add_watch, read};
    use crate::request::ReadKind;

    fn call(router: &mut Router, id: u64, request: Request) {
        let call = Call {
            id: 1,
            request,
            contender: None,
        };
        router.call(id, call, &mut RouterOutput::default());
    }

    #[test]
    fn an_event_reaches_the_recipes_at_its_path_and_above() {
        let mut router = Router::default();
        router.add(1, Some(vec!["/q".into()]));
        router.add(2, Some(vec!["/q/entries".into(), "/q/taken".into()]));
        router.add(3, Some(Vec::new()));
        router.add(4, None);
        for path in ["/q", "/own"] {
            call(&mut router, 3, read(ReadKind::Data, path.into(), true));
        }
        assert_eq!(router.receivers("/q"), [1, 4]);
        assert_eq!(router.receivers("/q/taken/a"), [1, 2, 4]);
        assert_eq!(router.receivers("/queue"), [4]);
        assert_eq!(router.receivers("/own"), [3, 4]);
        (1..=4).for_each(|id| assert_eq!(router.remove(id, &mut RouterOutput::default()), None));
        assert!(router.by_path.is_empty() && router.routes.is_empty());
    }

    #[test]
    fn a_watch_is_released_by_its_last_user() {
        let (mut router, mut out) = (Router::default(), RouterOutput::default());
        let mode = WatchMode::Recursive;
        for id in [1, 2] {
            router.add(id, None);
            call(&mut router, id, add_watch("/q", mode));
        }
        assert_eq!(router.remove(1, &mut out), None);
        assert_eq!(router.remove(2, &mut out), Some(("/q".into(), mode)));
    }
}
