//! The cards of the ZooKeeper stage. Besides its state, a card keeps what has happened to its
//! client since the last intervention, so that the event is still there when time stops.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::cluster_view::RecipeView;
use otterkeeper_sim::recipe::queue::ConsumerEvent;
use otterkeeper_sim::recipe::{RecipeCommand, RecipeEvent, RecipeKind, RecipeStatus};
use otterkeeper_sim::request::{EventKind, WatchEvent};
use otterkeeper_sim::sim::{ClientEvent, ClientId, SimAction, Store};

use crate::clusters::WORKLOAD;
use crate::layout::tree::{TreeLayout, short};
use crate::state::{Guest, Model, Outcome, client_event};
use crate::wording::{client_name, stored_name};

/// How many clients and storages have room.
const CLIENTS: usize = 6;
const STORAGES: usize = 2;
/// For how long a card in a scene shows an event.
const RECENT: Span = Span::from_ms(2_000);
/// The places that the scenes' directories keep for children, so that only those children move.
const PLACES: &[(&str, usize)] = &[
    (JOBS, 4),
    (CLAIMS, 2),
    ("/election", 3),
    ("/servers", 3),
    ("/lock", 3),
];
const JOBS: &str = "/queue/entries";
const CLAIMS: &str = "/queue/taken";
/// The znode whose owner is the master in the simplest kind of election.
const MASTER: &str = "/master";

pub struct Card {
    pub title: String,
    pub doing: String,
    pub session: String,
    /// What is left of the session, and its timeout, while it runs out.
    pub left: Option<(Span, Span)>,
    pub has_expired: bool,
    pub is_frozen: bool,
    pub is_master: bool,
    /// The fencing token of the lock that the client believes it holds.
    pub token: Option<u64>,
    pub news: Option<(News, String)>,
}

/// The storage that a lock protects.
pub struct Storage {
    pub value: String,
    pub fence: String,
    /// What became of the latest write.
    pub write: Option<(News, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum News {
    Notified,
    Accepted,
    Rejected,
}

impl Model {
    /// The places on the stage, and the clients that have cards. The storages' cards follow theirs.
    pub fn tree_layout(&self) -> (TreeLayout, Vec<Guest>) {
        let mut guests = self.guests();
        guests.retain(|guest| guest.id.0 < WORKLOAD);
        // A killed client stays in view after its session has ended.
        for one in self.run.interventions().iter().rev() {
            if let SimAction::KillClient(id) = one.intervention
                && guests.iter().all(|guest| guest.id != id)
                && let Some(home) = self.last_home(id)
            {
                guests.push(Guest {
                    id,
                    home,
                    is_attached: false,
                    is_gone: true,
                });
            }
        }
        guests.truncate(CLIENTS);
        guests.sort_by_key(|guest| guest.id);
        let places = self.scene().map_or(&[][..], |_| PLACES);
        let mut deleted = self.deleted_znodes();
        // A claim that has ended would look like the one that replaces it.
        deleted.retain(|znode| places.is_empty() || !znode.path().starts_with("/queue/"));
        let cards = guests.len() + self.stores().len();
        let (tree, aspect) = (self.newest_tree(), self.stage.aspect);
        let layout = TreeLayout::new(tree, &deleted, places, cards, aspect);
        (layout, guests)
    }

    /// The client whose session an ephemeral znode belongs to, or did until it was deleted.
    pub fn owner_of(&self, path: &str) -> Option<ClientId> {
        let deleted = || {
            self.deleted_znodes()
                .into_iter()
                .find(|znode| znode.path() == path)
        };
        let znode = self.newest_tree()?.get(path).or_else(deleted)?;
        self.client_of(Some(znode.stat().ephemeral_owner).filter(|owner| owner.0 != 0)?)
    }

    /// The short name of a znode. Recipes use random names, and an election is built on a lock.
    pub fn znode_name(&self, path: &str) -> String {
        let (parent, full) = path.rsplit_once('/').unwrap_or_default();
        let name = short(full, usize::from(!parent.is_empty()));
        let renamed = self.run.interventions().iter().find_map(|one| {
            let (SimAction::Recipe { command, .. } | SimAction::Loop { command, .. }) =
                &one.intervention
            else {
                return None;
            };
            match command {
                RecipeCommand::Stand { path } if path == parent => {
                    Some(name.replace("lock", "ticket"))
                }
                RecipeCommand::Join { path: group } if group == parent => {
                    Some(format!("server-{}", client_name(self.owner_of(path)?)))
                }
                // A queue entry's sequence number differs from its job's number, so show the job's
                // name.
                RecipeCommand::Take { .. }
                    if self.scene().is_some() && [JOBS, CLAIMS].contains(&parent) =>
                {
                    Some(String::from_utf8_lossy(self.job_of(full)?).into())
                }
                _ => None,
            }
        });
        renamed.unwrap_or(name)
    }

    /// The value of an entry in the scene's queue. If the znode is gone, the value comes from the
    /// event in which a worker took it.
    fn job_of(&self, entry: &str) -> Option<&[u8]> {
        if let Some(znode) = self.newest_tree()?.get(&format!("{JOBS}/{entry}")) {
            return znode.data();
        }
        let mut journal = self.run.journal().iter().rev();
        journal.find_map(|event| match client_event(&event.what)?.1 {
            ClientEvent::Recipe(RecipeEvent::Take {
                event: ConsumerEvent::Taken { name, value, .. },
                ..
            }) if name == entry => Some(&value[..]),
            _ => None,
        })
    }

    /// What has happened at clients since the last intervention, or just now in a scene. The latest
    /// comes first.
    pub(crate) fn client_events(
        &self,
    ) -> impl DoubleEndedIterator<Item = (ClientId, &ClientEvent)> {
        let recent = if self.scene().is_some() {
            let (journal, now) = (self.run.journal(), self.sim().now());
            &journal[journal.partition_point(|event| now.since(event.time) > RECENT)..]
        } else {
            let last = self.run.interventions().last().map(|one| one.event);
            self.run.journal_after(last.unwrap_or(u64::MAX))
        };
        let events = recent.iter().rev();
        events.filter_map(|event| client_event(&event.what))
    }

    /// The notification that a client's card keeps: the first, which the others follow from.
    pub(crate) fn notification(&self, id: ClientId) -> Option<&WatchEvent> {
        // A consumer hears of every change to its queue, but only a new entry is news.
        let recipes = self.cluster().recipes(id);
        let queue = recipes
            .iter()
            .find(|recipe| recipe.kind == RecipeKind::Consumer);
        let is_news = |event: &WatchEvent| {
            queue.is_none_or(|queue| !event.path.starts_with(queue.path))
                || queue_of_new_entry(event).is_some()
        };
        self.client_events()
            .rev()
            .find_map(|(client, event)| match event {
                ClientEvent::Watch(event) if client == id && is_news(event) => Some(event),
                _ => None,
            })
    }

    pub(crate) fn notification_text(&self, event: &WatchEvent) -> String {
        let group = group_of_member(event);
        let key = match event.kind {
            _ if group.is_some() => "notified-changed",
            EventKind::NodeCreated => "notified-created",
            EventKind::NodeDeleted => "notified-deleted",
            EventKind::NodeDataChanged | EventKind::NodeChildrenChanged => "notified-changed",
        };
        let name = self.znode_name(group.unwrap_or(&event.path));
        self.words.with(key, &args![name])
    }

    pub fn card(&self, guest: Guest) -> Card {
        let (cluster, words) = (self.cluster(), &self.words);
        let recipes = cluster.recipes(guest.id);
        let held = |kind| {
            recipes.iter().find_map(|recipe| match recipe.status {
                RecipeStatus::Holding { token } if recipe.kind == kind && !guest.is_gone => token,
                _ => None,
            })
        };
        let seat = self.newest_tree().and_then(|tree| tree.get(MASTER));
        // A master that has lost its connection stops acting as one.
        let is_master = held(RecipeKind::Election).is_some() && guest.is_attached
            || seat.is_some_and(|znode| {
                Some(znode.stat().ephemeral_owner) == self.session_of(guest.id)
            });
        let is_frozen = cluster
            .clients()
            .any(|client| client.id == guest.id && client.paused);
        // A recipe's own calls mean nothing to the visitor.
        let report = self.call_report(guest).filter(|_| recipes.is_empty());
        let states = [
            (guest.is_gone, "role-killed"),
            (
                is_frozen && self.intends_to_write(guest.id),
                "card-will-write",
            ),
            (is_frozen, "role-paused"),
            (self.is_client_cut(guest.id), "card-cut-off"),
            (!guest.is_attached, "card-no-connection"),
            (is_master, "card-master"),
        ];
        let state = states
            .iter()
            .find(|(is_so, _)| *is_so)
            .map(|(_, key)| words.get(key));
        let input = self.sim().application_input(guest.id).unwrap_or("\u{2013}");
        // A server keeps its settings whatever happens to its connection.
        let has_settings = !guest.is_gone
            && recipes
                .iter()
                .any(|recipe| recipe.kind == RecipeKind::Reader);
        let state = state.map(|state| {
            if has_settings {
                format!("{input}, {state}")
            } else {
                state
            }
        });
        let doing = state
            .or_else(|| self.activity(&recipes, input))
            .unwrap_or_else(|| match &report {
                Some(it) if matches!(it.outcome, Outcome::Accepted | Outcome::Waiting) => {
                    it.call.clone()
                }
                Some(it) => it.verdict.clone(),
                None => words.get("card-idle"),
            });
        let (left, has_expired) = self.session_left(guest.id);
        let is_silent = is_frozen || !guest.is_attached || self.is_client_cut(guest.id);
        let left = left.filter(|_| is_silent || self.shows_threads());
        let session = match left {
            Some((left, _)) => {
                let seconds = format!("{}.{}", left.as_ms() / 1_000, left.as_ms() / 100 % 10);
                words.with("card-session", &args![left = seconds])
            }
            None if has_expired => words.get("card-expired"),
            None => String::new(),
        };
        let title = if guest.is_attached && self.scene().is_none() {
            "card-title"
        } else {
            "stage-client"
        };
        let names = args![client = guest.id, node = guest.home];
        let refusal = report.filter(|report| matches!(report.outcome, Outcome::Refused(_)));
        let notified = self.notification(guest.id);
        let notified = notified.map(|event| (News::Notified, self.notification_text(event)));
        Card {
            title: words.with(title, &names),
            doing,
            session,
            left,
            has_expired,
            is_frozen,
            is_master,
            token: held(RecipeKind::Lock).map(|token| token.0),
            news: notified.or(refusal.map(|report| (News::Rejected, report.detail))),
        }
    }

    /// Whether a client has been told to write to the storage since it was last frozen.
    fn intends_to_write(&self, id: ClientId) -> bool {
        let done = self
            .run
            .interventions()
            .iter()
            .rev()
            .map(|action| &action.intervention);
        let mut since = done.take_while(|action| **action != SimAction::PauseClient(id));
        since.any(|action| matches!(action, SimAction::Store { client, .. } if *client == id))
    }

    /// What a client's recipes are doing. Being registered is the least interesting.
    fn activity(&self, recipes: &[RecipeView<'_>], input: &str) -> Option<String> {
        let is_running = self.scene().is_some();
        let active = recipes
            .iter()
            .filter(|recipe| is_running || recipe.status != RecipeStatus::Idle);
        let recipe = active.min_by_key(|recipe| recipe.kind == RecipeKind::Member)?;
        let key = match (recipe.kind, recipe.status) {
            (RecipeKind::Reader, _) => "card-uses",
            (RecipeKind::Producer, _) => "card-adds",
            (RecipeKind::Writer, _) => "card-publishes",
            (_, RecipeStatus::Busy | RecipeStatus::Idle) => "card-busy",
            (RecipeKind::Group | RecipeKind::Directory, _) => "card-sees",
            (RecipeKind::Lock, RecipeStatus::Holding { .. }) => "card-holds-lock",
            (RecipeKind::Lock | RecipeKind::Election, _) => "card-in-line",
            (RecipeKind::Consumer, RecipeStatus::Holding { .. }) => "card-working",
            (RecipeKind::Consumer, _) => "card-wants-work",
            (RecipeKind::Member, RecipeStatus::Holding { .. }) => "card-member",
            _ => "card-watching",
        };
        let group = recipe
            .group
            .iter()
            .map(|member| stored_name(&String::from_utf8_lossy(&member.data)));
        let mut group = Vec::from_iter(group);
        group.sort_unstable();
        let who = group
            .into_iter()
            .reduce(|all, name| format!("{all} {name}"));
        let who = who.unwrap_or_else(|| "\u{2013}".into());
        Some(self.words.with(key, &args![who, what = input]))
    }

    fn stores(&self) -> Vec<(&str, Option<&Store>)> {
        let stores = self.cluster().stores().take(STORAGES);
        let mut stores: Vec<_> = stores.map(|(path, store)| (path, Some(store))).collect();
        // The simulator creates a storage at its first write, but texts speak of it earlier.
        if stores.is_empty()
            && self
                .run
                .lesson
                .as_deref()
                .is_some_and(crate::clusters::has_storage)
        {
            stores.push(("", None));
        }
        stores
    }

    pub fn storages(&self) -> Vec<Storage> {
        let words = &self.words;
        let storage = |(lock, store): (&str, Option<&Store>)| {
            let value = store
                .and_then(|store| store.value.as_ref())
                .map(|(client, value)| {
                    let names = args![value, client];
                    words.with("store-value", &names)
                });
            let highest = store.map_or(0, |store| store.greatest().0);
            let fence = if highest > 0 {
                "card-fence"
            } else {
                "card-no-fence"
            };
            let write = self.client_events().find_map(|(_, event)| match event {
                ClientEvent::Stored {
                    path,
                    token,
                    refused,
                    ..
                } if path == lock => {
                    let (news, key) = match refused {
                        Some(_) => (News::Rejected, "card-stale-token"),
                        None => (News::Accepted, "card-accepted"),
                    };
                    Some((news, words.with(key, &args![token = token.0])))
                }
                _ => None,
            });
            Storage {
                value: value.unwrap_or_else(|| words.get("card-empty")),
                fence: words.with(fence, &args![token = highest]),
                write,
            }
        };
        self.stores().into_iter().map(storage).collect()
    }
}

/// The group whose list this event changes.
pub(super) fn group_of_member(event: &WatchEvent) -> Option<&str> {
    let (group, name) = event.path.rsplit_once('/')?;
    name.ends_with("__party__").then_some(group)
}

/// The queue that this event reports a new entry of.
pub(super) fn queue_of_new_entry(event: &WatchEvent) -> Option<&str> {
    let (queue, _) = event.path.split_once("/entries/")?;
    (event.kind == EventKind::NodeCreated).then_some(queue)
}

#[cfg(test)]
mod tests {
    use crate::i18n::Lang;
    use crate::layout::Aspect;
    use crate::state::{Game, Model, Travel};
    use crate::wording::stored_name;

    /// Looks at a scene ten times per second while it runs, and presses a button now and then.
    fn watch(scene: &str, button: &str, mut look: impl FnMut(&mut Model)) {
        let mut model = Model::new(3, 1, Lang::En);
        model.open_scene(scene);
        for frame in 0..600 {
            if frame % 200 == 100 {
                model.update(Game::Press(button.into()));
            }
            if !model.playback.playing {
                model.update(Travel::Play(true));
            }
            model.frame(100.0);
            look(&mut model);
        }
    }

    #[test]
    fn contenders_and_jobs_stand_in_the_order_of_their_creation() {
        for (scene, button, line) in [
            ("lock", "freeze-holder", "/lock/"),
            ("queue", "put", "/queue/entries/"),
        ] {
            let mut compared = 0;
            watch(scene, button, |model| {
                for aspect in [Aspect::Wide, Aspect::Tall] {
                    model.stage.aspect = aspect;
                    let (layout, tree) = (model.tree_layout().0, model.newest_tree().unwrap());
                    let boxes = layout.boxes.iter().filter(|one| one.path.starts_with(line));
                    let mut places = Vec::from_iter(boxes.filter_map(|one| {
                        Some((
                            tree.get(&one.path)?.stat().czxid,
                            one.middle.x + one.middle.y,
                        ))
                    }));
                    places.sort_by_key(|(created, _)| *created);
                    assert!(places.is_sorted_by(|a, b| a.1 < b.1), "{places:?}");
                    compared += usize::from(places.len() > 1);
                }
            });
            assert!(compared > 20, "{scene}: {compared}");
        }
    }

    #[test]
    fn the_queue_names_jobs_and_workers_and_no_entry_or_session() {
        let (mut claims, mut deletions) = (0, 0);
        watch("queue", "kill-worker", |model| {
            let (layout, guests) = model.tree_layout();
            let mut texts = Vec::from_iter(model.parcels().into_iter().map(|parcel| parcel.text));
            deletions += texts
                .iter()
                .filter(|text| text.ends_with(" deleted"))
                .count();
            texts.extend(
                guests
                    .iter()
                    .filter_map(|guest| Some(model.card(*guest).news?.1)),
            );
            texts.extend(layout.boxes.iter().map(|one| model.znode_name(&one.path)));
            assert!(
                !texts.iter().any(|text| text.contains("entry")),
                "{texts:?}"
            );
            for one in layout
                .boxes
                .iter()
                .filter(|one| one.path.starts_with("/queue/taken/"))
            {
                let data = model.newest_tree().unwrap().get(&one.path).unwrap().data();
                let owner = crate::wording::client_name(model.owner_of(&one.path).unwrap());
                assert_eq!(stored_name(&String::from_utf8_lossy(data.unwrap())), owner);
                claims += 1;
            }
        });
        assert!(claims > 100 && deletions > 0, "{claims}, {deletions}");
    }
}
