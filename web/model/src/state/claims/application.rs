//! The story of a scene: what has just happened to its application, and what to try next.

use std::rc::Rc;

use otterkeeper_sim::base::id::SessionId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::node::Note;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::recipe::election::ElectionEvent;
use otterkeeper_sim::recipe::lock::LockEvent;
use otterkeeper_sim::recipe::queue::{ConsumerEvent, ProducerEvent};
use otterkeeper_sim::recipe::{RecipeCommand, RecipeEvent, RecipeKind, RecipeStatus};
use otterkeeper_sim::sim::{ClientEvent, ClientId, EventDetail, SimAction, SimEvent};

use crate::sentence::client_name;
use crate::state::{Model, new_role};

/// For how long the events after a move count as its consequences.
const AFTERMATH: Span = Span::from_ms(12_000);
/// The events that must not push those consequences out of the headline.
const ROUTINE: [&str; 4] = ["app-added", "app-took", "app-locked", "app-connected"];
/// The events that the scenes lead to. The headline stays on them until the next move.
const POINTS: [&str; 4] = ["app-retook", "app-caught-up", "app-master", "app-rejected"];

struct Happening {
    key: &'static str,
    who: String,
    what: String,
}

impl Model {
    /// The headline of a scene and the line below it.
    pub(super) fn application_news(&self) -> Option<(String, String)> {
        let next = self.suggestion()?;
        let stale = self.stale_holder().map(|id| Happening {
            key: "app-believes",
            who: client_name(id),
            what: String::new(),
        });
        let mut journal = self.run.journal().iter().rev();
        let latest = stale
            .or_else(|| self.consequence())
            .or_else(|| journal.find_map(|it| self.happening(it)))?;
        let detail = match latest.key {
            "app-killed" | "app-frozen" | "app-cut" | "app-expired" => "app-silent-why".into(),
            "app-master" if self.has_frozen_master() => "app-two-masters".into(),
            key @ ("app-elected" | "app-believes") => format!("{key}-what"),
            key if POINTS.contains(&key) && self.is_touched() => format!("{key}-what"),
            _ if next == "heal" => "app-try-heal".into(),
            _ => format!("move-{next}-what"),
        };
        let names = args![who = latest.who, what = latest.what];
        Some((self.words.with(latest.key, &names), self.words.get(&detail)))
    }

    /// The button that leads on to the scene's point: one of its own, or `heal`.
    pub fn suggestion(&self) -> Option<&'static str> {
        let scene = self.scene().filter(|_| self.shows_tree())?;
        let last = &self.run.interventions().last()?.intervention;
        let is_broken = !self.repairs().is_empty();
        let has_added = matches!(last, SimAction::Recipe { .. }) && self.is_touched();
        let awaits = |it: Happening| ["app-killed", "app-expired"].contains(&it.key);
        Some(match scene.name() {
            _ if is_broken && self.leader().is_none() => "heal",
            "queue" if self.consequence().is_some_and(awaits) => "put",
            "configuration" if matches!(last, SimAction::CutClient(_)) => "publish",
            "lock" if !self.meant("asleep /lock resume").is_empty() => "store-late",
            _ if is_broken => "heal",
            "queue" if has_added => "kill-worker",
            "queue" => "put",
            "configuration" if has_added => "cut-server",
            "configuration" => "publish",
            "membership" => "kill-master",
            _ => "freeze-holder",
        })
    }

    /// The journal from the visitor's last move to the end of its consequences. Adding a job does
    /// not count, because the application does that all the time.
    pub(super) fn aftermath_of_move(&self) -> (&[Rc<SimEvent>], bool) {
        let is_put = |it: &SimAction| matches!(it, SimAction::Recipe { wish, .. } if matches!(wish, RecipeCommand::Put { .. }));
        let setup = self.scene().map_or(0, |it| it.setup_len());
        let mut moves = self.run.interventions().iter().skip(setup);
        let Some(last) = moves.rfind(|it| !is_put(&it.intervention)) else {
            return (&[], true);
        };
        let (journal, end) = (self.run.journal(), last.time + AFTERMATH);
        let journal = &journal[journal.partition_point(|it| it.number < last.event)..];
        let count = journal.partition_point(|it| it.time < end);
        (&journal[..count], self.sim().now() >= end)
    }

    /// The point that the last move has led to, or else its latest effect while that is news.
    fn consequence(&self) -> Option<Happening> {
        let (events, is_over) = self.aftermath_of_move();
        let all = events.iter().filter_map(|it| self.happening(it));
        all.filter(|it| POINTS.contains(&it.key) || !is_over && !ROUTINE.contains(&it.key))
            .max_by_key(|it| POINTS.contains(&it.key))
    }

    /// A frozen client that believes it holds the lock, although a later holder has written.
    pub(crate) fn stale_holder(&self) -> Option<ClientId> {
        let highest = self.cluster().stores().next()?.1.greatest();
        let is_stale =
            |it| matches!(it, RecipeStatus::Holding { token: Some(own) } if own < highest);
        let mut frozen = self.sim().clients().filter(|it| it.paused).map(|it| it.id);
        frozen.find(|id| self.sim().standings(*id).any(|it| is_stale(it.2)))
    }

    /// Whether the settings changed while a server was away, and it has not read them since.
    fn has_missed_change(&self, id: ClientId, number: u64) -> bool {
        let mut has_changed = false;
        for event in self.before(number) {
            match event {
                EventDetail::Intervened(SimAction::Recipe { .. }) => has_changed = true,
                EventDetail::Intervened(
                    SimAction::CutClient(it)
                    | SimAction::PauseClient(it)
                    | SimAction::KillClient(it),
                ) if *it == id => return has_changed,
                EventDetail::Client {
                    client,
                    event: ClientEvent::Recipe(RecipeEvent::Read { .. }),
                } if *client == id => break,
                _ => {}
            }
        }
        false
    }

    fn has_frozen_master(&self) -> bool {
        let frozen = self.sim().clients().filter(|it| it.paused);
        let mut recipes = frozen.flat_map(|it| self.sim().standings(it.id));
        recipes.any(|it| matches!(it, (RecipeKind::Election, _, RecipeStatus::Holding { .. })))
    }

    fn happening(&self, event: &SimEvent) -> Option<Happening> {
        let of = |key, client: ClientId| (key, client_name(client), String::new());
        let (key, who, what) = match &event.what {
            EventDetail::Intervened(action) => match action {
                SimAction::KillClient(client) => of("app-killed", *client),
                SimAction::PauseClient(client) => of("app-frozen", *client),
                SimAction::ResumeClient(client) => of("app-woken", *client),
                SimAction::CutClient(client) => of("app-cut", *client),
                SimAction::Recipe {
                    client,
                    wish: RecipeCommand::Change { .. },
                } => of("app-publishes", *client),
                _ => return None,
            },
            EventDetail::Client {
                client,
                event: ClientEvent::Recipe(RecipeEvent::Read { .. }),
            } => {
                let value = self.sim().application_input(*client)?;
                let uses = |id: &ClientId| self.sim().application_input(*id) == Some(value);
                let users = self.sim().clients().map(|it| it.id).filter(uses);
                let (key, who) = if self.has_missed_change(*client, event.number) {
                    ("app-caught-up", client_name(*client))
                } else {
                    (
                        "app-uses",
                        Vec::from_iter(users.map(client_name)).join(", "),
                    )
                };
                (key, who, value.to_owned())
            }
            EventDetail::Client {
                client,
                event: told,
            } => {
                let (key, what) = self.step_of_client(told, event.number)?;
                (key, client_name(*client), what)
            }
            other if let Some(session) = expiry(other) => {
                // Every node notes it, and does so again when it replays its log.
                if self
                    .before(event.number)
                    .any(|it| expiry(it) == Some(session))
                {
                    return None;
                }
                of("app-expired", self.client_of(session)?)
            }
            other => {
                let (node, ..) = new_role(other).filter(|it| it.1 == Role::Leader)?;
                ("app-elected", node.to_string(), String::new())
            }
        };
        Some(Happening { key, who, what })
    }

    /// The key of the sentence for a client's event, and the job, token or node that it names.
    fn step_of_client(&self, event: &ClientEvent, number: u64) -> Option<(&'static str, String)> {
        let key = match event {
            ClientEvent::Attached { node, .. } => return Some(("app-connected", node.to_string())),
            ClientEvent::Stored {
                token,
                refused: Some(_),
                ..
            } => return Some(("app-rejected", token.to_string())),
            ClientEvent::Recipe(recipe) => match recipe {
                RecipeEvent::Lock {
                    told: LockEvent::Acquired { token },
                    ..
                } => return Some(("app-locked", token.to_string())),
                RecipeEvent::Take {
                    told: ConsumerEvent::Taken { name, value, .. },
                    ..
                } => {
                    let was_taken = self.before(number).any(|it| taken(it) == Some(name));
                    let key = if was_taken { "app-retook" } else { "app-took" };
                    return Some((key, String::from_utf8_lossy(value).into()));
                }
                RecipeEvent::Put {
                    told: ProducerEvent::Stored { .. },
                    ..
                } => "app-added",
                RecipeEvent::Election {
                    told: ElectionEvent::Elected { .. },
                    ..
                } => "app-master",
                RecipeEvent::Election {
                    told: ElectionEvent::Deposed,
                    ..
                } => "app-deposed",
                _ => return None,
            },
            _ => return None,
        };
        Some((key, String::new()))
    }

    /// The journal before the event with this number, the latest first.
    fn before(&self, number: u64) -> impl Iterator<Item = &EventDetail> {
        let journal = self.run.journal().iter().rev();
        journal
            .skip_while(move |it| it.number >= number)
            .map(|it| &it.what)
    }
}

const fn expiry(event: &EventDetail) -> Option<SessionId> {
    match event {
        EventDetail::Note {
            note:
                Note::SessionClosed {
                    session,
                    expired: true,
                    ..
                },
            ..
        } => Some(*session),
        _ => None,
    }
}

/// The entry of a queue that a worker takes.
const fn taken(event: &EventDetail) -> Option<&String> {
    if let EventDetail::Client { event, .. } = event
        && let ClientEvent::Recipe(RecipeEvent::Take { told, .. }) = event
        && let ConsumerEvent::Taken { name, .. } = told
    {
        return Some(name);
    }
    None
}
