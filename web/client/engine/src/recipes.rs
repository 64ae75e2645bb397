//! The recipes that JavaScript can start, as one type with one kind of event.

use bytes::Bytes;
use otterkeeper_protocol::client::Event;
use otterkeeper_protocol::internal::{
    Dispatcher, JobEvent, LeaderEvent, LeaderWatcher, Subscription, SubscriptionEvent, Subtree,
    SubtreeEvent,
};
use otterkeeper_protocol::recipe::cache::{Cache, CacheEvent, TreeChange};
use otterkeeper_protocol::recipe::group::{GroupEvent, GroupWatcher, Member, MemberEvent};
use otterkeeper_protocol::recipe::lock::{Kind, Lock, LockEvent};
use otterkeeper_protocol::recipe::queue::{Producer, ProducerEvent};
use otterkeeper_protocol::recipe::settings::{self, Reader, SettingsEvent, Writer, Written};
use otterkeeper_protocol::recipe::{Out, Recipe, RecipeStatus};
use otterkeeper_protocol::request::{Error, WatchMode};
use serde::Deserialize;

use crate::report::Update;

/// A recipe's kind and arguments.
#[derive(Deserialize)]
pub(crate) enum Spec {
    Lock {
        shared: bool,
        limit: u32,
        temporary: bool,
        waits: bool,
        name: String,
    },
    Join {
        data: Bytes,
        /// Whether the program has been a member before.
        again: bool,
    },
    Members,
    Watch(WatchMode),
    Cache,
    Put {
        /// Each value with its priority.
        values: Vec<(u16, Bytes)>,
    },
    Queue,
    Leader,
    WatchLeader,
    EnsurePath,
    DeleteTree,
    Config,
    WatchConfig,
    Update {
        version: Option<i32>,
        values: Vec<(String, Option<Bytes>)>,
    },
}

pub(crate) enum AnyRecipe {
    Lock(Lock),
    Member(Member),
    Group(GroupWatcher),
    Watch(Subscription),
    Cache(Cache),
    Producer(Producer),
    Queue(Box<Dispatcher>),
    Leader(LeaderWatcher),
    Subtree(Subtree),
    Reader(Reader),
    Writer(Writer),
}

macro_rules! each {
    ($recipe:expr, $name:ident => $body:expr) => {
        match $recipe {
            AnyRecipe::Lock($name) => $body,
            AnyRecipe::Member($name) => $body,
            AnyRecipe::Group($name) => $body,
            AnyRecipe::Watch($name) => $body,
            AnyRecipe::Cache($name) => $body,
            AnyRecipe::Producer($name) => $body,
            AnyRecipe::Queue($name) => $body,
            AnyRecipe::Leader($name) => $body,
            AnyRecipe::Subtree($name) => $body,
            AnyRecipe::Reader($name) => $body,
            AnyRecipe::Writer($name) => $body,
        }
    };
}

impl AnyRecipe {
    pub(crate) fn new(path: &str, spec: &Spec, unique: u128) -> Self {
        match spec {
            Spec::Lock {
                shared,
                limit,
                temporary,
                name,
                ..
            } => {
                let kind = if *shared { Kind::Read } else { Kind::Exclusive };
                let lock = Lock::new(path, kind, unique, name.clone().into());
                Self::Lock(lock.limit(*limit).temporary(*temporary))
            }
            Spec::Join { data, .. } => Self::Member(Member::new(path, unique, data.clone())),
            Spec::Members => Self::Group(GroupWatcher::new(path)),
            Spec::Watch(mode) => Self::Watch(Subscription::new(path, *mode)),
            Spec::Cache => Self::Cache(Cache::new(path)),
            Spec::Put { .. } => Self::Producer(Producer::new(path)),
            Spec::Queue => Self::Queue(Box::new(Dispatcher::new(path, unique))),
            Spec::Leader => Self::Leader(LeaderWatcher::new(path, false)),
            Spec::WatchLeader => Self::Leader(LeaderWatcher::new(path, true)),
            Spec::EnsurePath | Spec::DeleteTree => Self::Subtree(Subtree::new(path)),
            Spec::Config | Spec::WatchConfig => Self::Reader(Reader::new(path)),
            Spec::Update { .. } => Self::Writer(Writer::new(path, unique)),
        }
    }

    pub(crate) fn start(&mut self, spec: Spec, out: &mut Out<Update>) {
        match (self, spec) {
            (Self::Lock(lock), Spec::Lock { waits: false, .. }) => {
                translated(out, |out| lock.try_acquire(out))
            }
            (Self::Lock(lock), _) => translated(out, |out| lock.acquire(out)),
            (Self::Member(member), Spec::Join { again: true, .. }) => {
                translated(out, |out| member.rejoin(out))
            }
            (Self::Watch(watch), _) => translated(out, |out| watch.start(out)),
            (Self::Cache(cache), _) => translated(out, |out| cache.follow(out)),
            (Self::Member(member), _) => translated(out, |out| member.join(out)),
            (Self::Group(group), _) => translated(out, |out| group.call(out)),
            (Self::Queue(_), _) => {}
            (Self::Leader(leader), _) => translated(out, |out| leader.start(out)),
            (Self::Subtree(subtree), Spec::DeleteTree) => {
                translated(out, |out| subtree.delete(out))
            }
            (Self::Subtree(subtree), _) => translated(out, |out| subtree.create(out)),
            (Self::Reader(reader), Spec::Config) => translated(out, |out| reader.load(out)),
            (Self::Reader(reader), _) => translated(out, |out| reader.read(out)),
            (Self::Producer(producer), Spec::Put { values }) => {
                translated(out, |out| producer.put_all(values.into_iter(), out))
            }
            (Self::Writer(writer), Spec::Update { version, values }) => {
                let mut update = settings::Update {
                    version,
                    ..Default::default()
                };
                update.values.extend(values);
                translated(out, |out| writer.update(update, out));
            }
            (Self::Producer(_) | Self::Writer(_), _) => unreachable!("`new` had the same spec"),
        }
    }

    /// Gives a command to a queue's dispatcher. Other recipes ignore it.
    pub(crate) fn dispatch(
        &mut self,
        command: impl FnOnce(&mut Dispatcher, &mut Out<(u64, JobEvent)>),
        out: &mut Out<Update>,
    ) {
        if let Self::Queue(queue) = self {
            translated(out, |out| command(queue, out));
        }
    }

    /// Why the recipe has failed, if its error does not explain that.
    pub(crate) fn refusal(&self) -> Option<&'static str> {
        match self {
            Self::Lock(lock) => lock.refusal(),
            Self::Writer(writer) => writer.refusal(),
            _ => None,
        }
    }

    /// Releases what the recipe holds or waits for.
    pub(crate) fn stop(&mut self, out: &mut Out<Update>) {
        match self {
            Self::Lock(lock) => translated(out, |out| lock.release(out)),
            Self::Member(member) => translated(out, |out| member.leave(out)),
            Self::Queue(queue) => queue.retire(),
            _ => out.events.push(Update::Ended),
        }
    }
}

impl Recipe for AnyRecipe {
    type Event = Update;

    fn status(&self) -> RecipeStatus {
        each!(self, recipe => recipe.status())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<Update>) {
        let before = out.events.len();
        each!(self, recipe => translated(out, |out| recipe.handle(event, out)));
        // Only the cache itself knows what it has loaded.
        if let (Self::Cache(cache), Some(Update::Done)) = (&*self, out.events.get(before)) {
            let znodes = cache.znodes().iter();
            let znodes = znodes.map(|(path, znode)| (path.clone(), znode.data.clone(), znode.stat));
            let znodes = znodes.collect();
            out.events[before] = Update::Znodes { znodes };
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        each!(self, recipe => recipe.watched_paths())
    }

    fn contender(&self) -> Option<(String, bool)> {
        match self {
            Self::Lock(lock) => lock.contender(),
            _ => None,
        }
    }

    fn held_znode(&self) -> Option<String> {
        each!(self, recipe => recipe.held_znode())
    }

    fn held_znode_deleted(&mut self, out: &mut Out<Update>) {
        each!(self, recipe => translated(out, |out| recipe.held_znode_deleted(out)));
    }
}

fn translated<T: Translate>(out: &mut Out<Update>, act: impl FnOnce(&mut Out<T>)) {
    let mut inner = Out::default();
    act(&mut inner);
    out.requests.append(&mut inner.requests);
    out.events
        .extend(inner.events.into_iter().filter_map(T::translate));
}

/// Suspensions are left out, because JavaScript learns of them from the session.
trait Translate {
    fn translate(self) -> Option<Update>;
}

impl Translate for LockEvent {
    fn translate(self) -> Option<Update> {
        match self {
            Self::Acquired { token } => Some(Update::Held {
                token,
                data: Bytes::new(),
                name: String::new(),
            }),
            Self::Lost => Some(Update::Lost),
            Self::Failed(error) => Some(error.into()),
            Self::Suspended | Self::Resumed | Self::Released => None,
        }
    }
}

impl Translate for MemberEvent {
    fn translate(self) -> Option<Update> {
        match self {
            Self::Joined { token } => Some(Update::Held {
                token,
                data: Bytes::new(),
                name: String::new(),
            }),
            Self::Lost => Some(Update::Lost),
            Self::Failed(error) => Some(error.into()),
            Self::Suspended | Self::Resumed | Self::Left => None,
        }
    }
}

impl Translate for (u64, JobEvent) {
    fn translate(self) -> Option<Update> {
        let update = match self.1 {
            JobEvent::Taken { name, value, token } => Update::Held {
                token,
                data: value,
                name,
            },
            JobEvent::Suspended => return None,
            JobEvent::Done => Update::Done,
            JobEvent::Lost => Update::Lost,
            JobEvent::Failed(error, path) => Update::failed_at(error, path),
        };
        Some(Update::Worker {
            id: self.0,
            update: Box::new(update),
        })
    }
}

impl Translate for LeaderEvent {
    fn translate(self) -> Option<Update> {
        match self {
            Ok(leader) => GroupEvent::Present(leader.into_iter().collect()).translate(),
            Err(error) => Some(error.into()),
        }
    }
}

impl Translate for SubtreeEvent {
    fn translate(self) -> Option<Update> {
        Some(match self {
            Self::Found(_) | Self::Changed(_) => return None,
            Self::Done => Update::Done,
            Self::Failed(error, path) => Update::failed_at(error, path),
        })
    }
}

impl Translate for ProducerEvent {
    fn translate(self) -> Option<Update> {
        Some(match self {
            Self::Stored { name } => Update::Stored { name },
            Self::Failed(error) => error.into(),
        })
    }
}

impl Translate for GroupEvent {
    fn translate(self) -> Option<Update> {
        Some(match self {
            Self::Present(all) => Update::Members {
                members: all
                    .into_iter()
                    .map(|member| (member.name, member.data, member.token))
                    .collect(),
            },
            Self::Failed(error) => error.into(),
        })
    }
}

impl Translate for SettingsEvent {
    fn translate(self) -> Option<Update> {
        Some(match self {
            Self::Now(now) => Update::Config {
                version: now.version,
                values: now.values.into_iter().collect(),
            },
            Self::Failed(error) => error.into(),
        })
    }
}

impl Translate for Written {
    fn translate(self) -> Option<Update> {
        Some(match self {
            Self::Done { version } => Update::Written { version },
            Self::Outdated { .. } => Error::BadVersion.into(),
            Self::Unknown => Error::OutcomeUnknown.into(),
            Self::Failed(error) => error.into(),
        })
    }
}

impl Translate for SubscriptionEvent {
    fn translate(self) -> Option<Update> {
        Some(match self {
            Self::Ready => Update::Done,
            Self::Changed(event) => Update::Watch { event },
            Self::Overflow => Update::Overflow,
            Self::Failed(error) => error.into(),
        })
    }
}

impl Translate for CacheEvent {
    fn translate(self) -> Option<Update> {
        Some(match self {
            Self::Loaded => Update::Done,
            Self::Change(TreeChange::Added(path, znode) | TreeChange::Changed(path, znode)) => {
                let znodes = vec![(path, znode.data, znode.stat)];
                Update::Znodes { znodes }
            }
            Self::Change(TreeChange::Removed(path, _)) => Update::Removed { path },
            Self::Failed(error) => error.into(),
        })
    }
}
