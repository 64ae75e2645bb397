//! What every driver does around a recipe: it protects new znodes, creates no contender
//! that it could not delete, watches the one that is held, and deletes one that a failure has left
//! behind.

use alloc::string::String;
use alloc::vec::Vec;

use litemap::LiteMap;

use super::requests::{Answer, answer, delete, read};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{
    Acl, Condition, CreateMode, Error, EventKind, Op, ReadKind, Reply, Request, Response,
};
use crate::service::path;

/// A recipe, as the libraries and the simulator run it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Runner<R: Recipe> {
    recipe: R,
    /// The ACL of the recipe's new znodes.
    // See docs/access.md#new-znodes.
    acl: Vec<Acl>,
    calls: LiteMap<u64, Purpose>,
    last_call: u64,
    /// The ephemeral znode that the recipe has created, until a request may delete it.
    own: Option<String>,
    /// The zxid that created it.
    own_zxid: Index,
    watched: Option<String>,
}

/// A request of a [`Runner`], for the client's router.
#[derive(Debug)]
pub struct Call {
    /// The ID that its [`Event::Done`] must have.
    pub(super) id: u64,
    pub(super) request: Request,
    /// See [`Recipe::contender`].
    pub(super) contender: Option<(String, bool)>,
}

/// What a [`Runner`] wants from its driver.
pub struct RunnerOutput<T> {
    /// The recipe's requests, and the runner's own.
    pub requests: Vec<Call>,
    /// The recipe's events.
    pub events: Vec<T>,
}

impl<T> Default for RunnerOutput<T> {
    fn default() -> Self {
        Self {
            requests: Vec::new(),
            events: Vec::new(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Purpose {
    Recipe,
    /// The recipe's create, in a transaction that checks the permission to delete first.
    Contender,
    Watch(String),
    Cleanup,
}

impl<R: Recipe> Runner<R> {
    /// Wraps an idle recipe, whose new znodes get this ACL.
    pub const fn new(recipe: R, acl: Vec<Acl>) -> Self {
        Self {
            recipe,
            acl,
            calls: LiteMap::new(),
            last_call: 0,
            own: None,
            own_zxid: Index(0),
            watched: None,
        }
    }

    /// The recipe.
    pub const fn recipe(&self) -> &R {
        &self.recipe
    }

    /// Takes the path of the recipe's ephemeral znode, for a driver that abandons the recipe.
    pub const fn take_znode(&mut self) -> Option<String> {
        self.own.take()
    }

    /// Gives the recipe a command.
    pub fn send(
        &mut self,
        command: impl FnOnce(&mut R, &mut Out<R::Event>),
        out: &mut RunnerOutput<R::Event>,
    ) {
        let mut inner = Out::default();
        command(&mut self.recipe, &mut inner);
        out.events.append(&mut inner.events);
        for request in inner.requests {
            self.submit(request, out);
        }
        let held = self.recipe.held_znode();
        if held != self.watched {
            self.watched.clone_from(&held);
            if let Some(path) = held {
                self.ask(
                    read(ReadKind::Data, path.clone(), true),
                    Purpose::Watch(path),
                    out,
                );
            }
        }
    }

    /// Handles an event of the session, or the outcome of one of this runner's requests.
    pub fn handle(&mut self, event: &Event, out: &mut RunnerOutput<R::Event>) {
        match event {
            Event::Done { id, outcome } => {
                return match self.calls.remove(id) {
                    Some(Purpose::Recipe) => self.answered(event, outcome, out),
                    Some(Purpose::Contender) => {
                        let outcome = of_last_operation(outcome);
                        let event = Event::Done {
                            id: *id,
                            outcome: outcome.clone(),
                        };
                        self.answered(&event, &outcome, out);
                    }
                    Some(Purpose::Watch(path)) => self.watch_answered(&path, outcome, out),
                    Some(Purpose::Cleanup) | None => {}
                };
            }
            Event::Watch(event) if self.watched.as_ref() == Some(&event.path) => {
                if event.kind == EventKind::NodeDeleted {
                    return self.deleted(out);
                }
                // The watch has fired, so `send` must set it again.
                self.watched = None;
            }
            Event::Expired { .. } | Event::Closed { .. } => self.own = None,
            _ => {}
        }
        self.send(|recipe, out| recipe.handle(event, out), out);
    }

    fn ask(&mut self, request: Request, purpose: Purpose, out: &mut RunnerOutput<R::Event>) {
        self.last_call += 1;
        let (id, is_recipes) = (self.last_call, purpose == Purpose::Recipe);
        let contender = self.recipe.contender().filter(|_| is_recipes);
        self.calls.insert(id, purpose);
        out.requests.push(Call {
            id,
            request,
            contender,
        });
    }

    fn submit(&mut self, mut request: Request, out: &mut RunnerOutput<R::Event>) {
        let keeps = |op: &Op| {
            matches!(
                op,
                Op::Create { .. } | Op::SetData { .. } | Op::Require { .. }
            )
        };
        let keeps_znodes = request.ops().is_some_and(|ops| ops.iter().all(keeps));
        if !keeps_znodes && !matches!(request, Request::Read(_)) {
            self.own = None;
        }
        self.protect(&mut request);
        match request {
            Request::Write(
                create @ Op::Create {
                    mode: CreateMode::EphemeralSequential,
                    ..
                },
            ) => {
                let parent = path::parent(create.path());
                let guard = Op::require(parent, Condition::MayDeleteChildren);
                let request = Request::Multi([guard, create].into());
                self.ask(request, Purpose::Contender, out);
            }
            request => self.ask(request, Purpose::Recipe, out),
        }
    }

    fn protect(&self, request: &mut Request) {
        for op in request.ops_mut() {
            if let Op::Create { acl, .. } = op
                && *acl == [Acl::open()]
            {
                acl.clone_from(&self.acl);
            }
        }
    }

    fn answered(&mut self, event: &Event, outcome: &Outcome, out: &mut RunnerOutput<R::Event>) {
        let answer = answer(outcome);
        if let Answer::Yes(Response::Created {
            path,
            stat: Some(stat),
        }) = answer
            && stat.ephemeral_owner != SessionId(0)
        {
            (self.own, self.own_zxid) = (Some(path.clone()), stat.czxid);
        }
        self.send(|recipe, out| recipe.handle(event, out), out);
        // The znode of a contender that has failed would block all later ones.
        if matches!(answer, Answer::No(_))
            && self.recipe.status() == RecipeStatus::Idle
            && let Some(path) = self.own.take()
        {
            self.ask(delete(path), Purpose::Cleanup, out);
        }
    }

    fn watch_answered(&mut self, path: &str, outcome: &Outcome, out: &mut RunnerOutput<R::Event>) {
        if self.watched.as_deref() != Some(path) {
            return;
        }
        let czxid = match self.recipe.status() {
            RecipeStatus::Holding { token: Some(token) } => Some(token),
            _ => (self.own.as_deref() == Some(path)).then_some(self.own_zxid),
        };
        match (answer(outcome), czxid) {
            (Answer::No(Error::NoNode), _) => self.deleted(out),
            // Another client has deleted the znode, and created one with the same name.
            (Answer::Yes(Response::Data { stat, .. }), Some(czxid)) if stat.czxid != czxid => {
                self.deleted(out);
            }
            (Answer::Yes(_), _) => {}
            // The next event tries again.
            _ => self.watched = None,
        }
    }

    fn deleted(&mut self, out: &mut RunnerOutput<R::Event>) {
        self.own = None;
        self.send(R::held_znode_deleted, out);
    }
}

fn of_last_operation(outcome: &Outcome) -> Outcome {
    match outcome.clone() {
        Outcome::Answered(Reply { zxid, result }) => {
            let result = result.and_then(Response::into_last);
            Outcome::Answered(Reply { zxid, result })
        }
        outcome => outcome,
    }
}
