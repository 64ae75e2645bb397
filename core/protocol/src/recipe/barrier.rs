//! Barriers, compatible with kazoo's.
//!
//! A [`Barrier`] is a single znode, and clients wait until it is deleted. A [`DoubleBarrier`]
//! blocks a fixed number of parties until all have entered, and again until all have left. Each
//! party has an ephemeral znode under the path, named with 32 hexadecimal digits. A znode called
//! `ready` signals that all have entered.
//!
//! kazoo's parties delete `ready` as soon as they start to leave. A party therefore watches for
//! `ready` before creating its own znode, and enters once `ready` has been created, even if it no
//! longer exists. A party that is disconnected at that moment would never learn that all had
//! entered, so in this implementation only the last party to leave deletes `ready`.
//!
//! A party that is slow to leave can mistake the next round's parties for its own. Start the next
//! round only after all have left, or use a different path.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer, create, delete, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{
    CreateMode, Error, EventKind, List, Listed, ReadKind, Request, Response, WatchEvent,
};

/// How many parties one that leaves looks at.
const LISTED_PARTIES: u32 = 4;

/// An event from a [`Barrier`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BarrierEvent {
    /// The barrier does not exist, or was deleted.
    Open,
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Looking {
    Idle,
    Asking,
    Waiting,
    Stopped,
}

/// Waits until a barrier is gone. Creating its znode raises a barrier, and deleting the znode
/// lowers it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Barrier {
    path: String,
    state: Looking,
}

impl Barrier {
    /// Creates a handle to the barrier at `path`. It is idle until you call [`Barrier::wait`].
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            path: path.into(),
            state: Looking::Idle,
        }
    }

    /// Starts waiting. Emits [`BarrierEvent::Open`].
    pub fn wait(&mut self, out: &mut Out<BarrierEvent>) {
        if self.state == Looking::Idle {
            self.ask(out);
        }
    }

    fn ask(&mut self, out: &mut Out<BarrierEvent>) {
        out.ask(read(ReadKind::Exists, self.path.clone(), true));
        self.state = Looking::Asking;
    }
}

impl Recipe for Barrier {
    type Event = BarrierEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            Looking::Idle => RecipeStatus::Idle,
            Looking::Waiting => RecipeStatus::Waiting,
            Looking::Asking | Looking::Stopped => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<BarrierEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Barrier {
    fn connected(&mut self, _session: SessionId, out: &mut Out<BarrierEvent>) {
        if self.state == Looking::Stopped {
            self.ask(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<BarrierEvent>) {
        match answer(outcome) {
            Answer::Yes(_) => self.state = Looking::Waiting,
            Answer::No(error) => {
                self.state = Looking::Idle;
                out.emit(match error {
                    Error::NoNode => BarrierEvent::Open,
                    error => BarrierEvent::Failed(error),
                });
            }
            Answer::Unknown => self.ask(out),
            Answer::Not => self.state = Looking::Stopped,
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<BarrierEvent>) {
        // The znode may only have new data, so it is read again.
        if event.path == self.path && self.state == Looking::Waiting {
            self.ask(out);
        }
    }

    fn expired(&mut self, out: &mut Out<BarrierEvent>) {
        if self.state == Looking::Waiting {
            self.ask(out);
        }
    }
}

/// An event from a [`DoubleBarrier`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DoubleBarrierEvent {
    /// All parties have entered.
    Entered,
    /// The session ended while the party was inside. The other parties may leave without it.
    Lost,
    /// All parties have left.
    Left,
    /// The server returned an error. The party is outside.
    Failed(Error),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum State {
    Outside,
    Creating,
    Ensuring(Ensure),
    /// The znode exists although the reply to its creation was lost: its owner is being read.
    Examining,
    /// `ready` is being watched, before this party's znode is created and the parties are counted.
    Looking,
    Counting,
    Waiting,
    Readying,
    /// This party created `ready` a second time, and is deleting it.
    Retracting,
    Inside,
    /// All other parties have left, and `ready` is being deleted. If this party is inside, its
    /// znode is next.
    Unreadying {
        inside: bool,
    },
    /// The parties that are still inside are being listed.
    Listing,
    /// This party's znode is being deleted. Afterwards the party waits for the znode of this name,
    /// if any.
    Leaving(Option<String>),
    /// The znode of this name is being looked for and watched.
    Watching(String),
    /// The znode of this name exists, and the party waits until it is deleted.
    Lingering(String),
    Stopped,
}

/// What the watch on `ready` has reported since the party set it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Ready {
    /// Nothing.
    Watched,
    /// All parties have entered, at this zxid. It is 0 if the client was disconnected then.
    Created(Index),
    /// A `ready` of an earlier round was deleted, and nothing is watched.
    Deleted,
}

/// One party of a double barrier.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DoubleBarrier {
    path: String,
    /// The number of parties that must enter.
    parties: usize,
    data: Bytes,
    name: String,
    session: SessionId,
    enters: bool,
    ready: Ready,
    state: State,
}

impl DoubleBarrier {
    /// Creates one of the `parties` participants in the barrier at `path`. `unique` is a random ID
    /// for its znode name, and `data` is a human-readable description of the party.
    #[must_use]
    pub fn new(path: &str, parties: usize, unique: u128, data: Bytes) -> Self {
        Self {
            path: path.into(),
            parties,
            data,
            name: format!("{unique:032x}"),
            session: SessionId(0),
            enters: false,
            ready: Ready::Watched,
            state: State::Outside,
        }
    }

    /// Enters the barrier. Emits [`DoubleBarrierEvent::Entered`] once all parties have entered.
    pub fn enter(&mut self, out: &mut Out<DoubleBarrierEvent>) {
        if self.state == State::Outside {
            self.enters = true;
            self.look(out);
        }
    }

    /// Leaves the barrier, if this party has entered. Emits [`DoubleBarrierEvent::Left`] once all
    /// parties have left.
    pub fn leave(&mut self, out: &mut Out<DoubleBarrierEvent>) {
        if self.state == State::Inside {
            self.enters = false;
            self.list(State::Listing, out);
        }
    }

    fn own(&self) -> String {
        join(&self.path, &self.name)
    }

    fn ready_path(&self) -> String {
        join(&self.path, "ready")
    }

    fn create(&mut self, out: &mut Out<DoubleBarrierEvent>) {
        out.ask(create(self.own(), self.data.clone(), CreateMode::Ephemeral));
        self.state = State::Creating;
    }

    fn look(&mut self, out: &mut Out<DoubleBarrierEvent>) {
        out.ask(read(ReadKind::Exists, self.ready_path(), true));
        self.ready = Ready::Watched;
        self.state = State::Looking;
    }

    fn make_ready(&mut self, out: &mut Out<DoubleBarrierEvent>) {
        out.ask(create(
            self.ready_path(),
            Bytes::new(),
            CreateMode::Persistent,
        ));
        self.state = State::Readying;
    }

    /// Whether another party had created `ready` before this zxid.
    fn was_ready_before(&self, zxid: Index) -> bool {
        matches!(self.ready, Ready::Created(first) if first != Index(0) && first < zxid)
    }

    /// Deletes a `ready` that this party created a second time. A kazoo party that has already
    /// deleted the first would mistake it for a party, and wait for it to leave.
    fn retract_ready(&mut self, out: &mut Out<DoubleBarrierEvent>) {
        out.ask(delete(self.ready_path()));
        self.state = State::Retracting;
    }

    fn unready(&mut self, inside: bool, out: &mut Out<DoubleBarrierEvent>) {
        out.ask(delete(self.ready_path()));
        self.state = State::Unreadying { inside };
    }

    /// Lists `ready` to count the parties, or else the first parties. A full list for each party
    /// would grow with the square of their number.
    fn list(&mut self, next: State, out: &mut Out<DoubleBarrierEvent>) {
        let prefix = if next == State::Counting { "ready" } else { "" };
        out.ask(Request::List(List {
            path: self.path.clone(),
            prefix: prefix.into(),
            limit: LISTED_PARTIES,
            ..List::default()
        }));
        self.state = next;
    }

    fn delete(&mut self, then: Option<String>, out: &mut Out<DoubleBarrierEvent>) {
        out.ask(delete(self.own()));
        self.state = State::Leaving(then);
    }

    fn watch(&mut self, name: String, out: &mut Out<DoubleBarrierEvent>) {
        out.ask(read(ReadKind::Exists, join(&self.path, &name), true));
        self.state = State::Watching(name);
    }

    fn end(&mut self, state: State, event: DoubleBarrierEvent, out: &mut Out<DoubleBarrierEvent>) {
        self.state = state;
        out.emit(event);
    }

    /// The next step to leave, given the parties that are still inside. The party with the lowest
    /// name leaves last and watches another; all others leave at once and watch the lowest. So each
    /// departure wakes few parties.
    fn still_inside(
        &mut self,
        first: &[Listed],
        has_more: bool,
        out: &mut Out<DoubleBarrierEvent>,
    ) {
        let names = first.iter().map(|znode| &znode.name);
        let names = Vec::from_iter(names.filter(|name| *name != "ready"));
        let may_be_unlisted = has_more && names.last().is_some_and(|last| **last < self.name);
        match (names.first(), names.last()) {
            (Some(lowest), Some(highest)) if **lowest == self.name => {
                if names.len() == 1 {
                    self.unready(true, out);
                } else {
                    self.watch((*highest).clone(), out);
                }
            }
            (Some(lowest), _) if may_be_unlisted || names.contains(&&self.name) => {
                self.delete(Some((*lowest).clone()), out);
            }
            (Some(lowest), _) => self.watch((*lowest).clone(), out),
            (None, _) => self.unready(false, out),
        }
    }
}

impl Recipe for DoubleBarrier {
    type Event = DoubleBarrierEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Outside => RecipeStatus::Idle,
            State::Waiting | State::Lingering(_) => RecipeStatus::Waiting,
            State::Inside => RecipeStatus::Holding { token: None },
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<DoubleBarrierEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for DoubleBarrier {
    fn connected(&mut self, session: SessionId, out: &mut Out<DoubleBarrierEvent>) {
        self.session = session;
        if self.state == State::Stopped {
            if self.enters {
                self.look(out);
            } else {
                self.list(State::Listing, out);
            }
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<DoubleBarrierEvent>) {
        match (
            mem::replace(&mut self.state, State::Stopped),
            answer(outcome),
        ) {
            (State::Ensuring(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = State::Ensuring(ensure),
                Ensured::Done => self.create(out),
                Ensured::Failed(error) => {
                    self.end(State::Outside, DoubleBarrierEvent::Failed(error), out)
                }
                Ensured::Stopped => {}
            },
            (_, Answer::Not) => {}
            (State::Looking, Answer::Yes(_) | Answer::No(Error::NoNode)) => self.create(out),
            (State::Looking, Answer::Unknown) => self.look(out),
            (State::Creating, Answer::Yes(_)) => self.list(State::Counting, out),
            (State::Creating, Answer::No(Error::NoNode)) => {
                self.state = State::Ensuring(Ensure::begin(&self.path, out));
            }
            (State::Creating, Answer::No(Error::NodeExists))
            | (State::Examining, Answer::Unknown) => {
                out.ask(read(ReadKind::Exists, self.own(), false));
                self.state = State::Examining;
            }
            (State::Creating, Answer::Unknown) => self.create(out),
            (State::Examining, Answer::Yes(Response::Stat(stat)))
                if stat.ephemeral_owner == self.session =>
            {
                self.list(State::Counting, out);
            }
            // A znode of an earlier session: delete it to make room.
            (State::Examining, Answer::Yes(_)) => {
                out.ask(delete(self.own()));
                self.state = State::Ensuring(Ensure::new(&self.path));
            }
            (State::Examining, Answer::No(Error::NoNode)) => self.create(out),
            (State::Counting, Answer::Yes(Response::Page { znodes, stat, .. })) => {
                if matches!(self.ready, Ready::Created(_))
                    || znodes.iter().any(|znode| znode.name == "ready")
                {
                    self.end(State::Inside, DoubleBarrierEvent::Entered, out);
                } else if self.parties <= stat.num_children as usize {
                    self.make_ready(out);
                } else if self.ready == Ready::Deleted {
                    self.look(out);
                } else {
                    self.state = State::Waiting;
                }
            }
            (State::Counting, Answer::Unknown) => self.list(State::Counting, out),
            (State::Readying, Answer::Yes(Response::Created { stat, .. }))
                if stat.is_some_and(|stat| self.was_ready_before(stat.czxid)) =>
            {
                self.retract_ready(out);
            }
            (State::Retracting, Answer::Unknown) => self.retract_ready(out),
            (State::Readying, Answer::Yes(_) | Answer::No(Error::NodeExists))
            | (State::Retracting, Answer::Yes(_) | Answer::No(Error::NoNode)) => {
                self.end(State::Inside, DoubleBarrierEvent::Entered, out);
            }
            (State::Readying, Answer::Unknown) => self.make_ready(out),
            (State::Listing, Answer::No(Error::NoNode)) => {
                self.end(State::Outside, DoubleBarrierEvent::Left, out);
            }
            (State::Unreadying { inside }, Answer::Yes(_) | Answer::No(Error::NoNode)) => {
                if inside {
                    self.delete(None, out);
                } else {
                    self.end(State::Outside, DoubleBarrierEvent::Left, out);
                }
            }
            (State::Listing, Answer::Unknown)
            | (State::Watching(_), Answer::No(Error::NoNode) | Answer::Unknown) => {
                self.list(State::Listing, out);
            }
            (State::Unreadying { inside }, Answer::Unknown) => self.unready(inside, out),
            (State::Listing, Answer::Yes(Response::Page { znodes, more, .. })) => {
                self.still_inside(znodes, *more, out);
            }
            (State::Watching(name), Answer::Yes(_)) => self.state = State::Lingering(name),
            (State::Leaving(then), Answer::Yes(_) | Answer::No(Error::NoNode)) => match then {
                Some(name) => self.watch(name, out),
                None => self.end(State::Outside, DoubleBarrierEvent::Left, out),
            },
            (State::Leaving(then), Answer::Unknown) => self.delete(then, out),
            (_, Answer::No(error)) => {
                self.end(State::Outside, DoubleBarrierEvent::Failed(error), out)
            }
            // Ignore a reply that does not match the current state.
            (state, _) => self.state = state,
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<DoubleBarrierEvent>) {
        if event.path == self.ready_path() {
            self.ready = match event.kind {
                EventKind::NodeCreated => Ready::Created(event.zxid),
                _ => Ready::Deleted,
            };
        }
        match &self.state {
            State::Waiting if matches!(self.ready, Ready::Created(_)) => {
                self.end(State::Inside, DoubleBarrierEvent::Entered, out);
            }
            State::Waiting if self.ready == Ready::Deleted => self.look(out),
            State::Lingering(name) if event.path == join(&self.path, name) => {
                self.list(State::Listing, out);
            }
            _ => {}
        }
    }

    fn expired(&mut self, out: &mut Out<DoubleBarrierEvent>) {
        match self.state {
            State::Inside => self.end(State::Outside, DoubleBarrierEvent::Lost, out),
            State::Waiting => self.look(out),
            State::Lingering(_) => self.list(State::Listing, out),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::{Reply, Stat};

    /// A party of two, and the path of each of its requests, in order.
    struct Party {
        barrier: DoubleBarrier,
        asked: Vec<String>,
        events: Vec<DoubleBarrierEvent>,
    }

    impl Party {
        /// A party that watches for `ready` and has created its own znode.
        fn that_counts() -> Self {
            let mut party = Self {
                barrier: DoubleBarrier::new("/b", 2, 1, Bytes::new()),
                asked: Vec::new(),
                events: Vec::new(),
            };
            party.act(DoubleBarrier::enter);
            party.answer(Err(Error::NoNode));
            let path = party.barrier.own();
            let stat = Some(Stat::default());
            party.answer(Ok(Response::Created { path, stat }));
            assert_eq!(party.asked, ["/b/ready", &*party.barrier.own(), "/b"]);
            party
        }

        fn act(&mut self, act: impl FnOnce(&mut DoubleBarrier, &mut Out<DoubleBarrierEvent>)) {
            let mut out = Out::default();
            act(&mut self.barrier, &mut out);
            self.events.append(&mut out.events);
            self.asked
                .extend(out.requests.into_iter().map(|request| match request {
                    Request::Read(read) => read.path,
                    Request::List(list) => list.path,
                    Request::Write(op) => op.path().into(),
                    other => panic!("{other:?}"),
                }));
        }

        fn answer(&mut self, result: Result<Response, Error>) {
            let zxid = Index(1);
            let outcome = Outcome::Answered(Reply { zxid, result });
            self.act(|barrier, out| barrier.handle(&Event::Done { id: 1, outcome }, out));
        }

        /// Answers that this party is alone.
        fn is_alone(&mut self) {
            self.counts(1);
        }

        fn counts(&mut self, num_children: i32) {
            let (znodes, more) = (Vec::new(), false);
            let stat = Stat {
                num_children,
                ..Stat::default()
            };
            self.answer(Ok(Response::Page { znodes, more, stat }));
        }

        fn sees_ready(&mut self, kind: EventKind) {
            let (path, zxid) = (self.barrier.ready_path(), Index(2));
            let event = Event::Watch(WatchEvent { kind, path, zxid });
            self.act(|barrier, out| barrier.handle(&event, out));
        }
    }

    #[test]
    fn a_party_enters_although_ready_is_gone_again() {
        let mut waits = Party::that_counts();
        waits.is_alone();
        assert_eq!(waits.events, []);
        waits.sees_ready(EventKind::NodeCreated);
        assert_eq!(waits.events, [DoubleBarrierEvent::Entered]);

        let mut counts = Party::that_counts();
        counts.sees_ready(EventKind::NodeCreated);
        assert_eq!(counts.events, []);
        counts.is_alone();
        assert_eq!(counts.events, [DoubleBarrierEvent::Entered]);
    }

    #[test]
    fn ready_is_deleted_if_kazoo_had_created_and_deleted_it_first() {
        // The watch reports a creation at zxid 2.
        for (czxid, is_second) in [(Index(2), false), (Index(4), true)] {
            let mut party = Party::that_counts();
            let (path, mut stat) = (party.barrier.ready_path(), Stat::default());
            party.counts(2);
            party.sees_ready(EventKind::NodeCreated);
            stat.czxid = czxid;
            let stat = Some(stat);
            party.answer(Ok(Response::Created { path, stat }));
            if is_second {
                assert_eq!(party.asked[3..], ["/b/ready", "/b/ready"]);
                party.answer(Ok(Response::Deleted));
            }
            assert_eq!(party.events, [DoubleBarrierEvent::Entered]);
        }
    }

    #[test]
    fn ready_of_an_earlier_round_is_watched_again_when_it_goes() {
        let mut party = Party::that_counts();
        party.sees_ready(EventKind::NodeDeleted);
        party.is_alone();
        assert_eq!(party.events, []);
        assert_eq!(party.asked.last(), Some(&party.barrier.ready_path()));
    }
}
