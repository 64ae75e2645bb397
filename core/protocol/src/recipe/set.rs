//! Runs several recipes on one client, as the simulator and the web page do. The set routes each
//! command to its recipe. Like the libraries, it runs each in a `Runner`, behind one `Router`.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use litemap::LiteMap;
use serde::{Deserialize, Serialize};

use super::barrier::{self, DoubleBarrier};
use super::counter::{self, Counter};
use super::election::{self, Election};
use super::group::{GroupEvent, GroupMember, GroupWatcher, Member, MemberEvent};
use super::lock::{self, Kind, Lock};
use super::queue::{ConsumerEvent, Producer, ProducerEvent};
use super::router::{Router, RouterOutput};
use super::runner::{Runner, RunnerOutput};
use super::service::{Directory, DirectoryEvent};
use super::settings::{Reader, SettingsEvent, Update, Writer, Written};
use super::steps::{Out, Recipe, RecipeStatus};
use super::taker::Taker;
use crate::base::id::Index;
use crate::client::Event;
use crate::request::{Acl, Request};

/// A command for a recipe. If no recipe exists at the path, one is started.
///
/// Commands are stored in links and traces, so new variants must be appended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RecipeCommand {
    /// Acquires a lock.
    Lock {
        /// The path of the lock.
        path: String,
        /// The kind of the lock.
        kind: Kind,
    },
    /// Releases a lock, or stops waiting for it.
    Unlock {
        /// The path of the lock.
        path: String,
        /// The kind of the lock.
        kind: Kind,
    },
    /// Stands for election.
    Stand {
        /// The path of the election.
        path: String,
    },
    /// Stops being the leader or a candidate.
    Withdraw {
        /// The path of the election.
        path: String,
    },
    /// Puts a value into a queue.
    Put {
        /// The path of the queue.
        path: String,
        /// The priority; lower ones are taken first.
        priority: u16,
        /// The value.
        value: String,
    },
    /// Takes an entry from a queue.
    Take {
        /// The path of the queue.
        path: String,
    },
    /// Deletes the taken entry, whose work is done.
    Finish {
        /// The path of the queue.
        path: String,
    },
    /// Gives the taken entry back to the queue.
    GiveBack {
        /// The path of the queue.
        path: String,
    },
    /// Joins a group.
    Join {
        /// The path of the group.
        path: String,
    },
    /// Leaves a group.
    Leave {
        /// The path of the group.
        path: String,
    },
    /// Watches the members of a group.
    Call {
        /// The path of the group.
        path: String,
    },
    /// Enters a double barrier.
    Enter {
        /// The path of the barrier.
        path: String,
        /// The number of parties that must enter.
        parties: u32,
    },
    /// Leaves a double barrier.
    Exit {
        /// The path of the barrier.
        path: String,
    },
    /// Adds to a counter.
    Add {
        /// The path of the counter.
        path: String,
        /// The number to add.
        number: i64,
    },
    /// Reads and watches settings.
    Read {
        /// The path of the settings.
        path: String,
    },
    /// Changes settings.
    Change {
        /// The path of the settings.
        path: String,
        /// The expected version of the settings, or `None` to match any version.
        version: Option<i32>,
        /// The new value of each changed key; `None` deletes the key.
        values: Vec<(String, Option<String>)>,
    },
    /// Watches the servers of a service.
    Look {
        /// The path of the service's group.
        path: String,
    },
}

impl RecipeCommand {
    /// The path of the recipe that the command is for.
    #[must_use]
    pub fn path(&self) -> &str {
        match self {
            Self::Lock { path, .. }
            | Self::Unlock { path, .. }
            | Self::Stand { path }
            | Self::Withdraw { path }
            | Self::Put { path, .. }
            | Self::Take { path }
            | Self::Finish { path }
            | Self::GiveBack { path }
            | Self::Join { path }
            | Self::Leave { path }
            | Self::Call { path }
            | Self::Enter { path, .. }
            | Self::Exit { path }
            | Self::Add { path, .. }
            | Self::Read { path }
            | Self::Change { path, .. }
            | Self::Look { path } => path,
        }
    }
}

/// An event from one of the recipes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecipeEvent {
    /// An event from a lock.
    Lock {
        /// The path of the lock.
        path: String,
        /// The event.
        event: lock::LockEvent,
    },
    /// An event from a candidate.
    Election {
        /// The path of the election.
        path: String,
        /// The event.
        event: election::ElectionEvent,
    },
    /// An event from a producer.
    Put {
        /// The path of the queue.
        path: String,
        /// The event.
        event: ProducerEvent,
    },
    /// An event from a consumer.
    Take {
        /// The path of the queue.
        path: String,
        /// The event.
        event: ConsumerEvent,
    },
    /// An event from a member of a group.
    Member {
        /// The path of the group.
        path: String,
        /// The event.
        event: MemberEvent,
    },
    /// An event from a watcher of a group.
    Group {
        /// The path of the group.
        path: String,
        /// The event.
        event: GroupEvent,
    },
    /// An event from a party of a double barrier.
    Barrier {
        /// The path of the barrier.
        path: String,
        /// The event.
        event: barrier::DoubleBarrierEvent,
    },
    /// An event from a counter.
    Counter {
        /// The path of the counter.
        path: String,
        /// The event.
        event: counter::CounterEvent,
    },
    /// An event from a reader of settings.
    Read {
        /// The path of the settings.
        path: String,
        /// The event.
        event: SettingsEvent,
    },
    /// An event from a writer of settings.
    Changed {
        /// The path of the settings.
        path: String,
        /// The event.
        event: Written,
    },
    /// An event from a directory of a service.
    Directory {
        /// The path of the service's group.
        path: String,
        /// The event.
        event: DirectoryEvent,
    },
}

/// The kind of a recipe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecipeKind {
    /// Waits for a lock and holds it.
    Lock,
    /// Stands for election and leads.
    Election,
    /// Puts values into a queue.
    Producer,
    /// Takes entries from a queue.
    Consumer,
    /// Is a member of a group.
    Member,
    /// Watches the members of a group.
    Group,
    /// Enters and leaves a barrier together with other parties.
    Barrier,
    /// Adds to a number.
    Counter,
    /// Reads and watches settings.
    Reader,
    /// Changes settings.
    Writer,
    /// Watches the servers of a service.
    Directory,
}

/// A running recipe.
#[derive(Clone, PartialEq, Eq, Debug)]
struct One {
    path: String,
    /// The kind of a lock: a client may have one lock of each kind at a path.
    kind: Option<Kind>,
    state: State,
}

/// The path of a recipe, and the kind if it is a lock. A set has one recipe of each type at an
/// address.
type Address<'a> = (&'a str, Option<Kind>);

/// A type of recipe that a set can run.
trait Runnable: Recipe {
    const KIND: RecipeKind;
    fn into_state(self) -> State;
    /// The recipe in this state, if it is of this type.
    fn of(state: &mut State) -> Option<&mut Self>;
    fn event(path: String, event: Self::Event) -> RecipeEvent;
}

/// Declares the state of each kind of recipe: its type, and the variant of its events.
macro_rules! kinds {
    ($($kind:ident($recipe:ty), $event:ident;)*) => {
        #[derive(Clone, PartialEq, Eq, Debug)]
        enum State {
            $($kind($recipe),)*
        }

        $(impl Runnable for $recipe {
            const KIND: RecipeKind = RecipeKind::$kind;

            fn into_state(self) -> State {
                State::$kind(self)
            }

            fn of(state: &mut State) -> Option<&mut Self> {
                match state {
                    State::$kind(one) => Some(one),
                    _ => None,
                }
            }

            fn event(path: String, event: Self::Event) -> RecipeEvent {
                RecipeEvent::$event { path, event }
            }
        })*

        impl State {
            const fn kind(&self) -> RecipeKind {
                match self {
                    $(Self::$kind(_) => RecipeKind::$kind,)*
                }
            }
        }

        impl Recipe for One {
            type Event = RecipeEvent;

            fn status(&self) -> RecipeStatus {
                match &self.state {
                    $(State::$kind(one) => one.status(),)*
                }
            }

            fn handle(&mut self, event: &Event, out: &mut Out<RecipeEvent>) {
                match self.state {
                    $(State::$kind(_) => self.act::<$recipe>(out, |one, out| one.handle(event, out)),)*
                }
            }

            fn watched_paths(&self) -> Option<Vec<String>> {
                match &self.state {
                    $(State::$kind(one) => one.watched_paths(),)*
                }
            }

            fn contender(&self) -> Option<(String, bool)> {
                match &self.state {
                    $(State::$kind(one) => one.contender(),)*
                }
            }

            fn held_znode(&self) -> Option<String> {
                match &self.state {
                    $(State::$kind(one) => one.held_znode(),)*
                }
            }

            fn held_znode_deleted(&mut self, out: &mut Out<RecipeEvent>) {
                match self.state {
                    $(State::$kind(_) => self.act(out, <$recipe>::held_znode_deleted),)*
                }
            }
        }
    };
}

impl One {
    fn act<R: Runnable>(
        &mut self,
        out: &mut Out<RecipeEvent>,
        act: impl FnOnce(&mut R, &mut Out<R::Event>),
    ) {
        if let Some(recipe) = R::of(&mut self.state) {
            for event in out.nested(|out| act(recipe, out)) {
                out.emit(R::event(self.path.clone(), event));
            }
        }
    }
}

kinds! {
    Lock(Lock), Lock;
    Election(Election), Election;
    Producer(Producer), Put;
    Consumer(Taker), Take;
    Member(Member), Member;
    Group(GroupWatcher), Group;
    Barrier(DoubleBarrier), Barrier;
    Counter(Counter), Counter;
    Reader(Reader), Read;
    Writer(Writer), Changed;
    Directory(Directory), Directory;
}

/// The recipes of one client.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RecipeSet {
    /// The router knows each by its index.
    recipes: Vec<Runner<One>>,
    router: Router,
    /// The ticket of each call in flight.
    tickets: LiteMap<u64, usize>,
    /// The last `Connected` event, which tells a new recipe its session.
    connected: Option<Event>,
}

/// The output of a [`RecipeSet`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RecipeOutput {
    /// Requests to send, each with a ticket. Report each call's ID to [`RecipeSet::asked`].
    pub requests: Vec<(usize, Request)>,
    /// The recipes' events, in order.
    pub events: Vec<RecipeEvent>,
}

impl RecipeSet {
    /// Sends a command to its recipe, starting the recipe if necessary. `unique` is a random ID for
    /// the recipe's znode names, and `name` is a human-readable description of the client.
    pub fn send(
        &mut self,
        command: &RecipeCommand,
        unique: u128,
        name: &str,
        output: &mut RecipeOutput,
    ) {
        let path = command.path();
        let data = || Bytes::copy_from_slice(name.as_bytes());
        let at = match *command {
            RecipeCommand::Lock { kind, .. } | RecipeCommand::Unlock { kind, .. } => {
                (path, Some(kind))
            }
            _ => (path, None),
        };
        match *command {
            RecipeCommand::Lock { kind, .. } => {
                self.start(at, Lock::new(path, kind, unique, data()));
                self.act(at, output, Lock::acquire);
            }
            RecipeCommand::Unlock { .. } => self.act(at, output, Lock::release),
            RecipeCommand::Stand { .. } => {
                self.start(at, Election::new(path, unique, name.into()));
                self.act(at, output, Election::stand);
            }
            RecipeCommand::Withdraw { .. } => self.act(at, output, Election::withdraw),
            RecipeCommand::Put {
                priority,
                ref value,
                ..
            } => {
                let value = Bytes::copy_from_slice(value.as_bytes());
                self.start(at, Producer::new(path));
                self.act::<Producer>(at, output, |one, out| one.put(priority, value, out));
            }
            RecipeCommand::Take { .. } => {
                self.start(at, Taker::new(path, unique, name));
                self.act(at, output, Taker::take);
            }
            RecipeCommand::Finish { .. } => self.act(at, output, Taker::finish),
            RecipeCommand::GiveBack { .. } => self.act(at, output, Taker::give_back),
            RecipeCommand::Join { .. } => {
                self.start(at, Member::new(path, unique, data()));
                self.act(at, output, Member::join);
            }
            RecipeCommand::Leave { .. } => self.act(at, output, Member::leave),
            RecipeCommand::Call { .. } => {
                self.start(at, GroupWatcher::new(path));
                self.act(at, output, GroupWatcher::call);
            }
            RecipeCommand::Enter { parties, .. } => {
                let barrier = DoubleBarrier::new(path, parties as usize, unique, data());
                self.start(at, barrier);
                self.act(at, output, DoubleBarrier::enter);
            }
            RecipeCommand::Exit { .. } => self.act(at, output, DoubleBarrier::leave),
            RecipeCommand::Read { .. } => {
                self.start(at, Reader::new(path));
                self.act(at, output, Reader::read);
            }
            RecipeCommand::Change {
                version,
                ref values,
                ..
            } => {
                let bytes = |value: &String| Bytes::copy_from_slice(value.as_bytes());
                let values = values.iter();
                let values = values.map(|(key, value)| (key.clone(), value.as_ref().map(bytes)));
                let update = Update {
                    version,
                    values: values.collect(),
                };
                self.start(at, Writer::new(path, unique));
                self.act::<Writer>(at, output, |one, out| one.update(update, out));
            }
            RecipeCommand::Look { .. } => {
                self.start(at, Directory::new(path));
                self.act(at, output, Directory::look);
            }
            RecipeCommand::Add { number, .. } => {
                let mut counter = Counter::new(path);
                counter.identify(unique);
                self.start(at, counter);
                self.act::<Counter>(at, output, |one, out| one.add(number, out));
            }
        }
    }

    /// Records the call ID under which the request with this ticket was sent.
    pub fn asked(&mut self, ticket: usize, id: u64) {
        self.tickets.insert(id, ticket);
    }

    /// Handles a client event. Outcomes that no recipe is waiting for are ignored.
    pub fn handle(&mut self, event: &Event, output: &mut RecipeOutput) {
        let mut event = match event {
            Event::Done { id, .. } if !self.tickets.contains_key(id) => return,
            event => event.clone(),
        };
        match &mut event {
            Event::Done { id, .. } => *id = self.tickets.remove(id).unwrap_or_default() as u64,
            Event::Connected { .. } => self.connected = Some(event.clone()),
            _ => {}
        }
        let mut routed = RouterOutput::default();
        self.router.handle(event, &mut routed);
        self.deliver(routed, output);
    }

    fn deliver(&mut self, mut routed: RouterOutput, output: &mut RecipeOutput) {
        let mut events = VecDeque::new();
        loop {
            events.extend(routed.events.drain(..));
            let Some((id, event)) = events.pop_front() else {
                break;
            };
            let mut out = RunnerOutput::default();
            self.recipes[id as usize].handle(&event, &mut out);
            self.pass_on(id, out, &mut routed, output);
        }
        let requests = routed.requests.into_iter();
        (output.requests).extend(requests.map(|(ticket, request)| (ticket as usize, request)));
    }

    fn pass_on(
        &mut self,
        id: u64,
        mut out: RunnerOutput<RecipeEvent>,
        routed: &mut RouterOutput,
        output: &mut RecipeOutput,
    ) {
        for call in out.requests {
            self.router.call(id, call, routed);
        }
        output.events.append(&mut out.events);
    }

    fn all(&self) -> impl Iterator<Item = &One> {
        self.recipes.iter().map(Runner::recipe)
    }

    /// The kind, path and status of each recipe that was ever started.
    pub fn statuses(&self) -> impl Iterator<Item = (RecipeKind, &str, RecipeStatus)> {
        self.all()
            .map(|one| (one.state.kind(), &*one.path, one.status()))
    }

    /// Returns the members of the group at `path`, as last seen by one of this client's watchers or
    /// directories.
    pub fn present(&self, path: &str) -> impl Iterator<Item = GroupMember> {
        let rolls = self.all().filter(move |one| one.path == path);
        rolls.flat_map(|one| {
            let (roll, directory) = match &one.state {
                State::Group(roll) => (Some(roll.present()), None),
                State::Directory(directory) => (None, Some(directory.present())),
                _ => (None, None),
            };
            let of_roll = roll.into_iter().flatten();
            of_roll.chain(directory.into_iter().flatten())
        })
    }

    /// The fencing tokens of all held locks and leaderships, with their paths.
    pub fn tokens(&self) -> impl Iterator<Item = (&str, Index)> {
        self.all().filter_map(|one| {
            let token = match &one.state {
                State::Lock(lock) => lock.token(),
                State::Election(election) => election.token(),
                _ => None,
            };
            Some((&*one.path, token?))
        })
    }

    /// The index of the recipe of this type at an address.
    fn find<R: Runnable>(&self, (path, kind): Address<'_>) -> Option<usize> {
        let is_wanted = |one: &One| one.path == path && one.kind == kind;
        self.all()
            .position(|one| is_wanted(one) && one.state.kind() == R::KIND)
    }

    /// Adds a recipe, unless there is one of its type at the address.
    fn start<R: Runnable>(&mut self, (path, kind): Address<'_>, new: R) {
        if self.find::<R>((path, kind)).is_none() {
            let (path, state) = (path.into(), new.into_state());
            self.add(One { path, kind, state });
        }
    }

    fn add(&mut self, one: One) {
        let id = self.recipes.len() as u64;
        self.router.add(id, one.watched_paths());
        let mut runner = Runner::new(one, [Acl::open()].into());
        if let Some(connected) = &self.connected {
            runner.handle(connected, &mut RunnerOutput::default());
        }
        self.recipes.push(runner);
    }

    /// Calls the recipe at an address, if there is one.
    fn act<R: Runnable>(
        &mut self,
        address: Address<'_>,
        output: &mut RecipeOutput,
        act: impl FnOnce(&mut R, &mut Out<R::Event>),
    ) {
        if let Some(index) = self.find::<R>(address) {
            let (mut act, mut out) = (Some(act), RunnerOutput::default());
            // One closure type for all recipes keeps the page small.
            let command: &mut dyn FnMut(&mut One, &mut Out<RecipeEvent>) =
                &mut |one, out| act.take().into_iter().for_each(|act| one.act(out, act));
            self.recipes[index].send(command, &mut out);
            let mut routed = RouterOutput::default();
            self.pass_on(index as u64, out, &mut routed, output);
            self.deliver(routed, output);
        }
    }
}
