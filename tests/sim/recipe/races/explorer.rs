//! Tries every schedule of a scenario, depth first, and continues from each distinct state once.
//! If a check fails, it prints the schedule that led there.

use core::fmt::{Arguments, Debug, Write};
use core::hash::{Hash, Hasher};
use std::collections::BTreeMap;
use std::hash::DefaultHasher;
use std::rc::Rc;
use std::thread;

use otterkeeper_client::request::first_failure;
use otterkeeper_core::client::{Event, Outcome};
use otterkeeper_core::request::{Error, Request, Response, WatchKind, WatchMode};

use super::client::{AnyClient, Call};
use super::operator::Edit;
use super::server::Server;
use super::tree::{Tree, Znode};

/// A schedule with more steps counts as one that never ends.
const MAX_STEPS: usize = 120;
/// A scenario with more states takes too long.
const MAX_STATES: usize = 20_000;

/// A few clients, and the guarantees of their recipes. `Debug` must show all of its state.
pub(super) trait Scenario: Clone + Debug {
    /// The name of the children that the operator adds.
    const CHILD: &str = "extra";
    /// The znodes that the operator may create while they are missing.
    const PATHS: &[&str] = &[];

    /// How many clients may lose a reply or their session. With none, `outcomes` has the faults.
    const FAULTY_CLIENTS: usize = 2;

    fn clients(&mut self) -> Vec<&mut dyn AnyClient>;

    /// Whether the search includes this edit.
    fn includes(&self, _edit: &Edit) -> bool {
        true
    }

    /// Asserts what must hold after every step.
    fn check(&mut self, step: &Step);

    /// Asserts what must hold when no client has anything left to do.
    fn check_end(&self, step: &Step);
}

/// What has just happened: a client's request, a command to its recipe, or an operator's edit.
pub(super) struct Step<'a> {
    /// The client whose request the server has executed.
    pub(super) sender: Option<usize>,
    call: Option<&'a Call>,
    pub(super) before: &'a Tree,
    pub(super) after: &'a Tree,
    pub(super) edit: Option<&'a Edit>,
    /// Whether there has been any edit or fault so far.
    pub(super) is_edited: bool,
    pub(super) has_fault: bool,
}

impl Step<'_> {
    pub(super) fn request(&self) -> Option<&Request> {
        self.call.map(|call| &call.request)
    }

    pub(super) fn created(&self) -> impl Iterator<Item = &Znode> {
        let znodes = self.after.znodes();
        znodes.filter(|znode| !self.before.contains(znode))
    }

    pub(super) fn deleted(&self) -> impl Iterator<Item = &Znode> {
        let znodes = self.before.znodes();
        znodes.filter(|znode| !self.after.contains(znode))
    }

    /// Whether the znode was created, set or deleted.
    pub(super) fn has_changed(&self, path: &str) -> bool {
        let mzxid = |tree: &Tree| tree.get(path).map(|znode| znode.stat.mzxid);
        mzxid(self.before) != mzxid(self.after)
    }

    /// Whether the request checks versions, but the znode was created while it was in flight.
    pub(super) fn is_newer_than_request(&self, path: &str) -> bool {
        self.call
            .is_some_and(|call| call.newer_znodes.contains(path))
    }
}

/// Explores a scenario with up to `edits` edits, or else one fault, on the tree that `setup`
/// creates. To show that the search is not vacuous, each of the `expected` words must occur in some
/// schedule's requests, errors or events.
pub(super) fn explore<S: Scenario>(
    mut scenario: S,
    setup: &[Request],
    edits: usize,
    expected: &[&'static str],
) {
    let operator = scenario.clients().len();
    let mut server = Server::new(operator + 1);
    for request in setup {
        let events = server.execute(operator, 0, request.clone());
        assert_eq!(error_in(&events), None, "{request:?}");
    }
    for (index, client) in scenario.clients().into_iter().enumerate() {
        client.handle(&Event::Connected {
            server: 0,
            session: server.session(index),
            resumed: false,
        });
    }
    let start = State {
        tree: Rc::new(server.tree()),
        server,
        scenario,
        edits: 0,
        has_fault: false,
    };
    let mut explorer = Explorer {
        max_edits: edits,
        has_faults: false,
        visited: BTreeMap::new(),
        unseen: expected.into(),
        schedule: Vec::new(),
    };
    explorer.search(&start);
    if S::FAULTY_CLIENTS > 0 {
        (explorer.max_edits, explorer.has_faults) = (0, true);
        explorer.search(&start);
    }
    let unseen = &explorer.unseen;
    assert!(unseen.is_empty(), "no schedule has {unseen:?}");
}

#[derive(Clone)]
struct State<S> {
    server: Server,
    tree: Rc<Tree>,
    scenario: S,
    edits: usize,
    has_fault: bool,
}

/// What can happen to a client.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    /// The outcome of its oldest request is unknown.
    LostReply,
    Expiry,
    Close,
}

enum Move {
    /// The server executes this client's oldest request.
    Execute(usize),
    /// This client gives its recipe the next command.
    Command(usize),
    Edit(Edit),
    /// Has the client, and whether its oldest request is executed first.
    Fault(Fault, usize, bool),
}

impl<S: Scenario> State<S> {
    fn client_moves(&mut self) -> Vec<Move> {
        let mut moves = Vec::new();
        for (index, client) in self.scenario.clients().into_iter().enumerate() {
            moves.extend((!client.calls().is_empty()).then_some(Move::Execute(index)));
            moves.extend(client.has_command().then_some(Move::Command(index)));
        }
        moves
    }

    fn faults(&mut self) -> Vec<Move> {
        let (mut moves, clients) = (Vec::new(), self.scenario.clients());
        // With three clients, the faults of all would take too long.
        let count = if clients.len() > 2 {
            1
        } else {
            S::FAULTY_CLIENTS
        };
        for (index, client) in clients.into_iter().enumerate().take(count) {
            let has_call = !client.calls().is_empty();
            for fault in [Fault::LostReply, Fault::Expiry, Fault::Close] {
                let is_possible = has_call || fault != Fault::LostReply;
                moves.extend(is_possible.then_some(Move::Fault(fault, index, false)));
                moves.extend(has_call.then_some(Move::Fault(fault, index, true)));
            }
        }
        moves
    }

    fn end_session(&mut self, client: usize, fault: Fault) {
        let session = self.server.session(client);
        let watches = self.server.watches(client).into_iter();
        let watches = Vec::from_iter(watches.filter_map(|(path, kind)| match kind {
            WatchKind::Persistent => Some((path.to_owned(), WatchMode::Persistent)),
            WatchKind::Recursive => Some((path.to_owned(), WatchMode::Recursive)),
            _ => None,
        }));
        self.execute(client, None, Request::Close);
        self.scenario.clients()[client].give_up_calls();
        if fault == Fault::Close {
            self.scenario.clients()[client].handle(&Event::Closed { session });
            return self.scenario.clients()[client].give_up_calls();
        }
        self.server.replace_session(client);
        let connected = Event::Connected {
            server: 0,
            session: self.server.session(client),
            resumed: false,
        };
        for event in [Event::Expired { session }, connected] {
            self.scenario.clients()[client].handle(&event);
        }
        for (path, mode) in watches {
            let missed = Event::Missed { path: path.clone() };
            let since = None;
            self.execute(client, None, Request::AddWatch { path, mode, since });
            self.scenario.clients()[client].handle(&missed);
        }
    }

    /// Executes a request, and delivers the watch events. Without an ID, its reply is lost. Returns
    /// its error.
    fn execute(&mut self, sender: usize, id: Option<u64>, request: Request) -> Option<Error> {
        let is_close = request == Request::Close;
        let is_write = request.ops().is_some() || is_close;
        let mut events = self.server.execute(sender, id.unwrap_or(0), request);
        let error = error_in(&events);
        events.retain(|(receiver, event)| match event {
            Event::Done { .. } => id.is_some(),
            _ => !is_close || *receiver != sender,
        });
        let mut clients = self.scenario.clients();
        if is_write && error.is_none() {
            let tree = Rc::new(self.server.tree());
            let is_new = |znode: &&Znode| znode.is_persistent() && !self.tree.contains(znode);
            let calls = clients.iter_mut().flat_map(|client| client.calls());
            for call in calls.filter(|call| call.checks_version()) {
                let paths = tree.znodes().filter(is_new).map(|znode| znode.path.clone());
                call.newer_znodes.extend(paths);
            }
            self.tree = tree;
        }
        for (receiver, event) in events {
            if let Some(client) = clients.get_mut(receiver) {
                client.handle(&event);
            }
        }
        error
    }

    /// Recipes only compare zxids, so states are equal if their zxids are in the same order.
    fn fingerprint(&mut self) -> u64 {
        let mut text = format!(
            "{:?}",
            (&self.scenario, &self.tree, self.edits, self.has_fault)
        );
        for client in 0..self.scenario.clients().len() {
            write!(text, "{:?}", self.server.watches(client)).unwrap();
        }
        let (mut hasher, mut zxids) = (DefaultHasher::new(), Vec::<u64>::new());
        let mut parts = text.split("Index(");
        parts.next().hash(&mut hasher);
        for part in parts {
            let (zxid, rest) = part.split_once(')').unwrap();
            zxids.push(zxid.parse().unwrap());
            rest.hash(&mut hasher);
        }
        let mut sorted = [&zxids[..], &[0]].concat();
        sorted.sort_unstable();
        sorted.dedup();
        for zxid in zxids {
            sorted.binary_search(&zxid).hash(&mut hasher);
        }
        hasher.finish()
    }
}

struct Explorer {
    max_edits: usize,
    has_faults: bool,
    /// The number of schedules that continue from each state.
    visited: BTreeMap<u64, u128>,
    /// The expected words that no schedule has had so far.
    unseen: Vec<&'static str>,
    /// The steps that lead to the current state.
    schedule: Vec<String>,
}

impl Explorer {
    fn search<S: Scenario>(&mut self, start: &State<S>) {
        self.visited.clear();
        let schedules = self.visit(&mut start.clone());
        println!("{} states, {schedules} schedules", self.visited.len());
    }

    /// Returns the number of schedules that continue from this state.
    fn visit<S: Scenario>(&mut self, state: &mut State<S>) -> u128 {
        assert!(self.schedule.len() < MAX_STEPS, "the recipes never finish");
        assert!(self.visited.len() < MAX_STATES, "the scenario is too large");
        let fingerprint = state.fingerprint();
        if let Some(schedules) = self.visited.get(&fingerprint) {
            return *schedules;
        }
        let mut moves = state.client_moves();
        let mut schedules = u128::from(moves.is_empty());
        if self.has_faults && !state.has_fault {
            moves.extend(state.faults());
        }
        if state.edits < self.max_edits {
            let edits = Edit::all(&state.tree, S::CHILD, S::PATHS).into_iter();
            let edits = edits.filter(|edit| state.scenario.includes(edit));
            moves.extend(edits.map(Move::Edit));
        }
        for next in moves {
            let mut state = state.clone();
            self.schedule.push(String::new());
            self.step(&mut state, &next);
            schedules += self.visit(&mut state);
            self.schedule.pop();
        }
        self.visited.insert(fingerprint, schedules);
        schedules
    }

    fn step<S: Scenario>(&mut self, state: &mut State<S>, next: &Move) {
        let before = state.tree.clone();
        let (mut sender, mut call) = (None, None);
        match *next {
            Move::Execute(client) => {
                let oldest = state.scenario.clients()[client].calls().pop_front();
                let Call { id, request, .. } = call.insert(oldest.expect("one is in flight"));
                sender = Some(client);
                self.log(format_args!("client {client}: {request:?}"));
                if let Some(error) = state.execute(client, Some(*id), request.clone()) {
                    self.log(format_args!(" fails with {error:?}"));
                }
            }
            Move::Command(client) => {
                self.log(format_args!("client {client}: the next command"));
                state.scenario.clients()[client].run_command();
            }
            Move::Edit(ref edit) => {
                self.log(format_args!("operator: {edit:?}"));
                // The data is a number, so that it is valid for a counter too, and differs for each
                // edit.
                let data = (1_000 * (state.edits + 1)).to_string();
                let operator = state.scenario.clients().len();
                for request in edit.requests(&before, S::CHILD, &data) {
                    assert_eq!(state.execute(operator, None, request), None);
                }
                state.edits += 1;
            }
            Move::Fault(fault, client, is_executed) => {
                self.log(format_args!("client {client}: {fault:?}"));
                state.has_fault = true;
                let oldest = state.scenario.clients()[client].calls().front().cloned();
                if let Some(Call { request, .. }) = oldest.filter(|_| is_executed) {
                    self.log(format_args!(" after {request:?}"));
                    state.execute(client, None, request);
                    sender = Some(client);
                }
                if fault == Fault::LostReply {
                    let client = &mut state.scenario.clients()[client];
                    let (id, outcome) = (client.calls().pop_front().unwrap().id, Outcome::Unknown);
                    client.handle(&Event::Done { id, outcome });
                } else {
                    state.end_session(client, fault);
                }
            }
        }
        let has_ended = state.client_moves().is_empty();
        let step = Step {
            sender,
            call: call.as_ref(),
            before: &before,
            after: &state.tree,
            edit: match next {
                Move::Edit(edit) => Some(edit),
                _ => None,
            },
            is_edited: state.edits > 0 || state.has_fault,
            has_fault: state.has_fault,
        };
        state.scenario.check(&step);
        if has_ended {
            state.scenario.check_end(&step);
        }
        for (index, client) in state.scenario.clients().into_iter().enumerate() {
            for event in client.take_events() {
                self.log(format_args!("\n    client {index} emits {event}"));
            }
        }
    }

    fn log(&mut self, text: Arguments) {
        let step = self.schedule.last_mut().expect("a step is in progress");
        step.write_fmt(text).unwrap();
        self.unseen.retain(|word| !step.contains(word));
    }
}

impl Drop for Explorer {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("the schedule:\n{}", self.schedule.join("\n"));
        }
    }
}

/// The error of the request whose outcome is among these events.
fn error_in(events: &[(usize, Event)]) -> Option<Error> {
    events.iter().find_map(|(_, event)| match event {
        Event::Done {
            outcome: Outcome::Answered(reply),
            ..
        } => match &reply.result {
            Ok(Response::Multi(results)) => first_failure(results).map(|(_, error)| error),
            result => result.as_ref().err().copied(),
        },
        _ => None,
    })
}
