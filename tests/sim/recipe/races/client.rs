//! A program that runs one recipe as the client libraries do, and whose requests can be delayed.
//!
//! It handles replies and watch events at once. To the server, a client that is slow to handle them
//! looks like one whose next request is delayed, so this loses no schedule.

use core::fmt::{self, Debug};
use core::mem;
use std::collections::{BTreeSet, VecDeque};

use otterkeeper_core::base::id::SessionId;
use otterkeeper_core::client::{Event, Outcome};
use otterkeeper_core::recipe::{Out, Recipe, RecipeStatus, Runner, RunnerOutput};
use otterkeeper_core::request::{Acl, Op, Request};
use otterkeeper_node::internal::{Router, RouterOutput};

pub(super) type Command<R> = fn(&mut R, &mut Out<<R as Recipe>::Event>);
type Condition<R> = fn(&R) -> bool;

/// A request in flight.
#[derive(Clone)]
pub(super) struct Call {
    pub(super) id: u64,
    pub(super) request: Request,
    /// The persistent znodes that were created since it was sent, if it checks a version.
    pub(super) newer_znodes: BTreeSet<String>,
}

impl Call {
    pub(super) fn checks_version(&self) -> bool {
        let ops = self.request.ops().unwrap_or_default();
        ops.iter().any(|op| match op {
            Op::Check { version, .. }
            | Op::Delete { version, .. }
            | Op::SetData { version, .. } => *version != -1,
            _ => false,
        })
    }
}

#[derive(Clone)]
pub(super) struct Client<R: Recipe> {
    runner: Runner<R>,
    router: Router,
    script: VecDeque<(Condition<R>, Command<R>)>,
    calls: VecDeque<Call>,
    pub(super) session: SessionId,
    pub(super) is_closed: bool,
    pub(super) has_expired: bool,
    /// What the recipe has emitted in the last step.
    pub(super) events: Vec<R::Event>,
}

impl<R: Recipe> Client<R> {
    /// A client that has given its recipe a first command.
    pub(super) fn new(recipe: R, command: impl FnOnce(&mut R, &mut Out<R::Event>)) -> Self {
        let mut router = Router::default();
        router.add(0, recipe.watched_paths());
        let mut client = Self {
            router,
            is_closed: false,
            has_expired: false,
            runner: Runner::new(recipe, Acl::inherited()),
            script: VecDeque::new(),
            calls: VecDeque::new(),
            session: SessionId(0),
            events: Vec::new(),
        };
        client.drive(|runner, out| runner.send(command, out));
        client
    }

    /// Adds a command, which may follow the previous one at any time while the condition holds.
    pub(super) fn then(mut self, condition: Condition<R>, command: Command<R>) -> Self {
        self.script.push_back((condition, command));
        self
    }

    pub(super) fn recipe(&self) -> &R {
        self.runner.recipe()
    }

    pub(super) fn status(&self) -> RecipeStatus {
        self.recipe().status()
    }

    /// Without a request in flight, a recipe has no excuse for being out of date.
    pub(super) fn has_request(&self) -> bool {
        !self.calls.is_empty()
    }

    fn drive(&mut self, act: impl FnOnce(&mut Runner<R>, &mut RunnerOutput<R::Event>)) {
        let mut out = RunnerOutput::default();
        act(&mut self.runner, &mut out);
        self.events.append(&mut out.events);
        let mut routed = RouterOutput::default();
        for call in out.requests {
            self.router.call(0, call, &mut routed);
        }
        self.carry_out(routed);
    }

    fn carry_out(&mut self, routed: RouterOutput) {
        for (id, request) in routed.requests {
            self.calls.push_back(Call {
                id,
                request,
                newer_znodes: BTreeSet::new(),
            });
        }
        for (_, event) in routed.events {
            self.drive(|runner, out| runner.handle(&event, out));
        }
    }
}

/// Leaves out the IDs of calls, which would distinguish states that behave alike.
impl<R: Recipe + Debug> Debug for Client<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} {} {}",
            self.recipe(),
            self.script.len(),
            self.is_closed
        )?;
        let router = format!("{:?}", self.router);
        let locks = &router[router.find("locks:").unwrap()..router.find("callers:").unwrap()];
        for part in locks.split("call: Some(") {
            f.write_str(part.trim_start_matches(|letter: char| letter.is_ascii_digit()))?;
        }
        for call in &self.calls {
            write!(f, "{:?} {:?}", call.request, call.newer_znodes)?;
        }
        Ok(())
    }
}

pub(super) fn always<R>(_: &R) -> bool {
    true
}

pub(super) fn is_holding<R: Recipe>(recipe: &R) -> bool {
    matches!(recipe.status(), RecipeStatus::Holding { .. })
}

/// A client of any recipe.
pub(super) trait AnyClient {
    fn calls(&mut self) -> &mut VecDeque<Call>;
    fn handle(&mut self, event: &Event);
    fn has_command(&self) -> bool;
    fn run_command(&mut self);
    fn take_events(&mut self) -> Vec<String>;

    /// Ends the calls in flight, and refuses those that follow from that, as a client does at the
    /// end of its session.
    fn give_up_calls(&mut self) {
        for Call { id, .. } in mem::take(self.calls()) {
            let outcome = Outcome::Unknown;
            self.handle(&Event::Done { id, outcome });
        }
        while let Some(Call { id, .. }) = self.calls().pop_front() {
            let outcome = Outcome::Unsent;
            self.handle(&Event::Done { id, outcome });
        }
    }
}

impl<R: Recipe<Event: Debug>> AnyClient for Client<R> {
    fn calls(&mut self) -> &mut VecDeque<Call> {
        &mut self.calls
    }

    fn handle(&mut self, event: &Event) {
        match event {
            Event::Connected { session, .. } => self.session = *session,
            Event::Expired { .. } => self.has_expired = true,
            Event::Closed { .. } => self.is_closed = true,
            _ => {}
        }
        let mut routed = RouterOutput::default();
        self.router.handle(event.clone(), &mut routed);
        self.carry_out(routed);
    }

    fn has_command(&self) -> bool {
        let next = self.script.front();
        !self.is_closed && next.is_some_and(|(condition, _)| condition(self.recipe()))
    }

    fn run_command(&mut self) {
        let (_, command) = self.script.pop_front().expect("a command is due");
        self.drive(|runner, out| runner.send(command, out));
    }

    fn take_events(&mut self) -> Vec<String> {
        let events = self.events.drain(..);
        events.map(|event| format!("{event:?}")).collect()
    }
}

pub(super) fn any<R: Recipe<Event: Debug>>(clients: &mut [Client<R>]) -> Vec<&mut dyn AnyClient> {
    clients.iter_mut().map(|client| client as _).collect()
}
