//! What every client library does around a recipe: it protects new znodes, watches the one that is
//! held, and deletes one that a failure has left behind.

mod protection;

use alloc::string::String;
use alloc::vec::Vec;

use litemap::LiteMap;

pub use self::protection::Protection;
use self::protection::{is_masked, open_znodes, with_own_rights};
use super::requests::{Answer, answer, delete, read};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{Acl, Error, EventKind, Op, Read, ReadKind, Reply, Request, Response};

/// A recipe in a client library.
#[derive(Debug)]
pub struct Runner<R: Recipe> {
    recipe: R,
    /// The driver keeps this up to date.
    pub protection: Protection,
    calls: LiteMap<u64, Purpose>,
    last_call: u64,
    /// The ephemeral znode that the recipe has created, until it makes another change.
    own: Option<String>,
    watched: Option<String>,
}

/// What a [`Runner`] wants from its driver.
pub struct RunnerOutput<T> {
    /// Requests, each with the ID that its [`Event::Done`] must have.
    pub requests: Vec<(u64, Request)>,
    /// The recipe's events.
    pub events: Vec<T>,
    /// The parent whose ACL could not be copied, if that is why the recipe got `NoAuth`.
    pub hidden_acl: Option<String>,
}

impl<T> Default for RunnerOutput<T> {
    fn default() -> Self {
        Self {
            requests: Vec::new(),
            events: Vec::new(),
            hidden_acl: None,
        }
    }
}

#[derive(Debug)]
enum Purpose {
    Recipe,
    /// Reads the ACL of a parent, for a request that waits.
    ParentAcl(Request, String),
    /// Finds out whether this ACL includes the client.
    Identities(Request, Vec<Acl>),
    Watch(String),
    Cleanup,
}

impl<R: Recipe> Runner<R> {
    /// Wraps an idle recipe.
    pub const fn new(recipe: R) -> Self {
        Self {
            recipe,
            protection: Protection::Open,
            calls: LiteMap::new(),
            last_call: 0,
            own: None,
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
                    Some(Purpose::Watch(path)) => self.watch_answered(&path, outcome, out),
                    Some(Purpose::Cleanup) | None => {}
                    Some(waiting) => self.inherit(waiting, outcome, out),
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
        self.calls.insert(self.last_call, purpose);
        out.requests.push((self.last_call, request));
    }

    fn submit(&mut self, mut request: Request, out: &mut RunnerOutput<R::Event>) {
        if !matches!(
            request,
            Request::Read(_) | Request::Write(Op::Create { .. })
        ) {
            self.own = None;
        }
        // The znodes that a recipe creates in one request are siblings.
        let parent = open_znodes(&mut request)
            .next()
            .map(|(it, _)| String::from(it));
        match (&self.protection, parent) {
            (Protection::Fixed(acl), Some(_)) => self.create(request, &acl.clone(), out),
            (Protection::Inherit, Some(parent)) => {
                // A stale read could miss that the parent has just been protected.
                let read = Request::Latest(Read::new(ReadKind::Acl, &parent));
                self.ask(read, Purpose::ParentAcl(request, parent), out);
            }
            _ => self.ask(request, Purpose::Recipe, out),
        }
    }

    fn create(&mut self, mut request: Request, acl: &[Acl], out: &mut RunnerOutput<R::Event>) {
        open_znodes(&mut request).for_each(|(_, list)| *list = acl.to_vec());
        self.ask(request, Purpose::Recipe, out);
    }

    fn inherit(&mut self, waiting: Purpose, outcome: &Outcome, out: &mut RunnerOutput<R::Event>) {
        let failed = |error| {
            Outcome::Answered(Reply {
                zxid: Index(0),
                result: Err(error),
            })
        };
        let outcome = match (waiting, answer(outcome)) {
            (Purpose::ParentAcl(request, _), Answer::Yes(Response::Acl { acl, .. }))
                if acl.contains(&Acl::open()) =>
            {
                return self.ask(request, Purpose::Recipe, out);
            }
            (Purpose::ParentAcl(request, _), Answer::Yes(Response::Acl { acl, .. }))
                if !is_masked(acl) =>
            {
                return self.ask(
                    Request::WhoAmI,
                    Purpose::Identities(request, acl.clone()),
                    out,
                );
            }
            (Purpose::ParentAcl(_, parent), Answer::Yes(_) | Answer::No(Error::NoAuth)) => {
                out.hidden_acl = Some(parent);
                failed(Error::NoAuth)
            }
            (Purpose::Identities(request, acl), Answer::Yes(Response::Identities(ids))) => {
                return self.create(request, &with_own_rights(acl, ids), out);
            }
            (_, Answer::No(error)) => failed(error),
            // The session has ended before the recipe's own request was sent.
            _ => Outcome::Unsent,
        };
        self.send(
            |recipe, out| recipe.handle(&Event::Done { id: 0, outcome }, out),
            out,
        );
    }

    fn answered(&mut self, event: &Event, outcome: &Outcome, out: &mut RunnerOutput<R::Event>) {
        let answer = answer(outcome);
        if let Answer::Yes(Response::Created {
            path,
            stat: Some(stat),
        }) = answer
            && stat.ephemeral_owner != SessionId(0)
        {
            self.own = Some(path.clone());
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
        match (answer(outcome), self.recipe.status()) {
            (Answer::No(Error::NoNode), _) => self.deleted(out),
            // Another consumer's claim on the same entry has the same name.
            (
                Answer::Yes(Response::Data { stat, .. }),
                RecipeStatus::Holding { token: Some(token) },
            ) if stat.czxid != token => self.deleted(out),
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
