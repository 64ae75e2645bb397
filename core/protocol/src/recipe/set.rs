//! Runs several recipes on one client, as the simulator and the web page do. The set routes each command to its recipe,
//! and each outcome to the recipe that made the request.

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
use super::queue::{Consumer, ConsumerEvent, Producer, ProducerEvent};
use super::service::{Directory, DirectoryEvent};
use super::settings::{Reader, SettingsEvent, Update, Writer, Written};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::base::id::Index;
use crate::client::Event;
use crate::request::Request;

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
        told: lock::LockEvent,
    },
    /// An event from a candidate.
    Election {
        /// The path of the election.
        path: String,
        /// The event.
        told: election::ElectionEvent,
    },
    /// An event from a producer.
    Put {
        /// The path of the queue.
        path: String,
        /// The event.
        told: ProducerEvent,
    },
    /// An event from a consumer.
    Take {
        /// The path of the queue.
        path: String,
        /// The event.
        told: ConsumerEvent,
    },
    /// An event from a member of a group.
    Member {
        /// The path of the group.
        path: String,
        /// The event.
        told: MemberEvent,
    },
    /// An event from a watcher of a group.
    Roll {
        /// The path of the group.
        path: String,
        /// The event.
        told: GroupEvent,
    },
    /// An event from a party of a double barrier.
    Barrier {
        /// The path of the barrier.
        path: String,
        /// The event.
        told: barrier::DoubleBarrierEvent,
    },
    /// An event from a counter.
    Counter {
        /// The path of the counter.
        path: String,
        /// The event.
        told: counter::CounterEvent,
    },
    /// An event from a reader of settings.
    Read {
        /// The path of the settings.
        path: String,
        /// The event.
        told: SettingsEvent,
    },
    /// An event from a writer of settings.
    Changed {
        /// The path of the settings.
        path: String,
        /// The event.
        told: Written,
    },
    /// An event from a directory of a service.
    Directory {
        /// The path of the service's group.
        path: String,
        /// The event.
        told: DirectoryEvent,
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
    Roll,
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

/// Declares the state of each kind of recipe: its type, the method that gets it, and the variant of its events.
macro_rules! kinds {
    ($($kind:ident($recipe:ty), $get:ident, $told:ident;)*) => {
        #[derive(Clone, PartialEq, Eq, Debug)]
        enum State {
            $($kind($recipe),)*
        }

        impl State {
            $(fn $get(&mut self) -> Option<&mut $recipe> {
                match self {
                    Self::$kind(one) => Some(one),
                    _ => None,
                }
            })*

            fn standing(&self) -> (RecipeKind, RecipeStatus) {
                match self {
                    $(Self::$kind(one) => (RecipeKind::$kind, one.standing()),)*
                }
            }
        }

        impl One {
            fn handle(&mut self, place: usize, event: &Event, output: &mut RecipeOutput) {
                let path = &self.path;
                match &mut self.state {
                    $(State::$kind(one) => {
                        let told = |told| {
                            let path = path.clone();
                            RecipeEvent::$told { path, told }
                        };
                        run(output, place, one, told, |one, out| one.handle(event, out));
                    })*
                }
            }
        }
    };
}

kinds! {
    Lock(Lock), lock, Lock;
    Election(Election), election, Election;
    Producer(Producer), producer, Put;
    Consumer(Consumer), consumer, Take;
    Member(Member), member, Member;
    Roll(GroupWatcher), roll, Roll;
    Barrier(DoubleBarrier), barrier, Barrier;
    Counter(Counter), counter, Counter;
    Reader(Reader), reader, Read;
    Writer(Writer), writer, Changed;
    Directory(Directory), directory, Directory;
}

/// The recipes of one client.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RecipeSet {
    recipes: Vec<One>,
    /// The place in `recipes` that each open call belongs to.
    callers: LiteMap<u64, usize>,
}

/// The output of a [`RecipeSet`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RecipeOutput {
    /// Requests to send, each with the index of its recipe. Report each call's ID to [`RecipeSet::asked`].
    pub requests: Vec<(usize, Request)>,
    /// The recipes' events, in order.
    pub told: Vec<RecipeEvent>,
}

/// Calls a recipe and collects its output.
fn run<R: Recipe>(
    output: &mut RecipeOutput,
    place: usize,
    recipe: &mut R,
    told: impl FnMut(R::Told) -> RecipeEvent,
    act: impl FnOnce(&mut R, &mut Out<R::Told>),
) {
    let mut out = Out::default();
    act(recipe, &mut out);
    let requests = out.requests.into_iter().map(|request| (place, request));
    output.requests.extend(requests);
    output.told.extend(out.told.into_iter().map(told));
}

impl RecipeSet {
    /// Sends a command to its recipe, starting the recipe if necessary. `unique` is a random ID for the recipe's znode
    /// names, and `name` is a human-readable description of the client.
    pub fn send(
        &mut self,
        command: &RecipeCommand,
        unique: u128,
        name: &str,
        output: &mut RecipeOutput,
    ) {
        let path = command.path();
        let data = || Bytes::copy_from_slice(name.as_bytes());
        let own = || path.into();
        match *command {
            RecipeCommand::Lock { kind, .. } => {
                let new = State::Lock(Lock::new(path, kind, unique, data()));
                let place = self.place(path, Some(kind), State::lock, new);
                let told = |told| RecipeEvent::Lock { path: own(), told };
                self.act(place, State::lock, output, told, Lock::acquire);
            }
            RecipeCommand::Unlock { kind, .. } => {
                let place = self.find(path, Some(kind), State::lock);
                let told = |told| RecipeEvent::Lock { path: own(), told };
                self.act(place, State::lock, output, told, Lock::release);
            }
            RecipeCommand::Stand { .. } => {
                let new = State::Election(Election::new(path, unique, name.into()));
                let place = self.place(path, None, State::election, new);
                let told = |told| RecipeEvent::Election { path: own(), told };
                self.act(place, State::election, output, told, Election::stand);
            }
            RecipeCommand::Withdraw { .. } => {
                let place = self.find(path, None, State::election);
                let told = |told| RecipeEvent::Election { path: own(), told };
                self.act(place, State::election, output, told, Election::withdraw);
            }
            RecipeCommand::Put {
                priority,
                ref value,
                ..
            } => {
                let new = State::Producer(Producer::new(path));
                let place = self.place(path, None, State::producer, new);
                let told = |told| RecipeEvent::Put { path: own(), told };
                let value = Bytes::copy_from_slice(value.as_bytes());
                self.act(place, State::producer, output, told, |one, out| {
                    one.put(priority, value, out);
                });
            }
            RecipeCommand::Take { .. } => {
                let new = State::Consumer(Consumer::new(path, name));
                let place = self.place(path, None, State::consumer, new);
                let told = |told| RecipeEvent::Take { path: own(), told };
                self.act(place, State::consumer, output, told, Consumer::take);
            }
            RecipeCommand::Finish { .. } => {
                let place = self.find(path, None, State::consumer);
                let told = |told| RecipeEvent::Take { path: own(), told };
                self.act(place, State::consumer, output, told, Consumer::finish);
            }
            RecipeCommand::GiveBack { .. } => {
                let place = self.find(path, None, State::consumer);
                let told = |told| RecipeEvent::Take { path: own(), told };
                self.act(place, State::consumer, output, told, Consumer::give_back);
            }
            RecipeCommand::Join { .. } => {
                let new = State::Member(Member::new(path, unique, data()));
                let place = self.place(path, None, State::member, new);
                let told = |told| RecipeEvent::Member { path: own(), told };
                self.act(place, State::member, output, told, Member::join);
            }
            RecipeCommand::Leave { .. } => {
                let place = self.find(path, None, State::member);
                let told = |told| RecipeEvent::Member { path: own(), told };
                self.act(place, State::member, output, told, Member::leave);
            }
            RecipeCommand::Call { .. } => {
                let place = self.place(
                    path,
                    None,
                    State::roll,
                    State::Roll(GroupWatcher::new(path)),
                );
                let told = |told| RecipeEvent::Roll { path: own(), told };
                self.act(place, State::roll, output, told, GroupWatcher::call);
            }
            RecipeCommand::Enter { parties, .. } => {
                let barrier = DoubleBarrier::new(path, parties as usize, unique, data());
                let place = self.place(path, None, State::barrier, State::Barrier(barrier));
                let told = |told| RecipeEvent::Barrier { path: own(), told };
                self.act(place, State::barrier, output, told, DoubleBarrier::enter);
            }
            RecipeCommand::Exit { .. } => {
                let place = self.find(path, None, State::barrier);
                let told = |told| RecipeEvent::Barrier { path: own(), told };
                self.act(place, State::barrier, output, told, DoubleBarrier::leave);
            }
            RecipeCommand::Read { .. } => {
                let new = State::Reader(Reader::new(path));
                let place = self.place(path, None, State::reader, new);
                let told = |told| RecipeEvent::Read { path: own(), told };
                self.act(place, State::reader, output, told, Reader::read);
            }
            RecipeCommand::Change {
                version,
                ref values,
                ..
            } => {
                let new = State::Writer(Writer::new(path, unique));
                let place = self.place(path, None, State::writer, new);
                let told = |told| RecipeEvent::Changed { path: own(), told };
                let bytes = |value: &String| Bytes::copy_from_slice(value.as_bytes());
                let values = values.iter();
                let values = values.map(|(key, value)| (key.clone(), value.as_ref().map(bytes)));
                let update = Update {
                    version,
                    values: values.collect(),
                };
                self.act(place, State::writer, output, told, |one, out| {
                    one.update(update, out);
                });
            }
            RecipeCommand::Look { .. } => {
                let new = State::Directory(Directory::new(path));
                let place = self.place(path, None, State::directory, new);
                let told = |told| RecipeEvent::Directory { path: own(), told };
                self.act(place, State::directory, output, told, Directory::look);
            }
            RecipeCommand::Add { number, .. } => {
                let new = State::Counter(Counter::new(path));
                let place = self.place(path, None, State::counter, new);
                let told = |told| RecipeEvent::Counter { path: own(), told };
                self.act(place, State::counter, output, told, |one, out| {
                    one.add(number, out);
                });
            }
        }
    }

    /// Deprecated alias for [`RecipeSet::send`].
    #[deprecated(note = "renamed to `send`")]
    pub fn wish(
        &mut self,
        command: &RecipeCommand,
        unique: u128,
        name: &str,
        output: &mut RecipeOutput,
    ) {
        self.send(command, unique, name, output);
    }

    /// Records the call ID under which a request from the recipe at index `place` was sent.
    pub fn asked(&mut self, place: usize, id: u64) {
        self.callers.insert(id, place);
    }

    /// Handles a client event. Outcomes that no recipe is waiting for are ignored.
    pub fn handle(&mut self, event: &Event, output: &mut RecipeOutput) {
        if let Event::Done { id, .. } = event {
            if let Some(place) = self.callers.remove(id)
                && let Some(one) = self.recipes.get_mut(place)
            {
                one.handle(place, event, output);
            }
            return;
        }
        for (place, one) in self.recipes.iter_mut().enumerate() {
            one.handle(place, event, output);
        }
    }

    /// The kind, path and status of each recipe that was ever started.
    pub fn standings(&self) -> impl Iterator<Item = (RecipeKind, &str, RecipeStatus)> {
        self.recipes.iter().map(|one| {
            let (kind, status) = one.state.standing();
            (kind, &*one.path, status)
        })
    }

    /// Returns the members of the group at `path`, as last seen by one of this client's watchers or directories.
    pub fn present(&self, path: &str) -> impl Iterator<Item = &GroupMember> {
        let rolls = self.recipes.iter().filter(move |one| one.path == path);
        rolls.flat_map(|one| {
            let (roll, directory) = match &one.state {
                State::Roll(roll) => (Some(roll.present()), None),
                State::Directory(directory) => (None, Some(directory.present())),
                _ => (None, None),
            };
            let of_roll = roll.into_iter().flatten();
            of_roll.chain(directory.into_iter().flatten())
        })
    }

    /// The fencing tokens of all held locks and leaderships, with their paths.
    pub fn tokens(&self) -> impl Iterator<Item = (&str, Index)> {
        self.recipes.iter().filter_map(|one| {
            let token = match &one.state {
                State::Lock(lock) => lock.token(),
                State::Election(election) => election.token(),
                _ => None,
            };
            Some((&*one.path, token?))
        })
    }

    fn find<R>(
        &mut self,
        path: &str,
        kind: Option<Kind>,
        get: fn(&mut State) -> Option<&mut R>,
    ) -> Option<usize> {
        self.recipes
            .iter_mut()
            .position(|one| one.path == path && one.kind == kind && get(&mut one.state).is_some())
    }

    /// The place of a recipe, which is added if there is none.
    fn place<R>(
        &mut self,
        path: &str,
        kind: Option<Kind>,
        get: fn(&mut State) -> Option<&mut R>,
        new: State,
    ) -> Option<usize> {
        let found = self.find(path, kind, get);
        if found.is_none() {
            let path = path.into();
            self.recipes.push(One {
                path,
                kind,
                state: new,
            });
        }
        found.or(Some(self.recipes.len() - 1))
    }

    fn act<R: Recipe>(
        &mut self,
        place: Option<usize>,
        get: fn(&mut State) -> Option<&mut R>,
        output: &mut RecipeOutput,
        told: impl FnMut(R::Told) -> RecipeEvent,
        act: impl FnOnce(&mut R, &mut Out<R::Told>),
    ) {
        if let Some(place) = place
            && let Some(one) = self.recipes.get_mut(place)
            && let Some(recipe) = get(&mut one.state)
        {
            run(output, place, recipe, told, act);
        }
    }
}
