//! What has just happened to the application of a scene.

use otterkeeper_sim::base::id::SessionId;
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::node::Note;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::recipe::election::ElectionEvent;
use otterkeeper_sim::recipe::lock::LockEvent;
use otterkeeper_sim::recipe::queue::{ConsumerEvent, ProducerEvent};
use otterkeeper_sim::recipe::{RecipeCommand, RecipeEvent, RecipeKind, RecipeStatus};
use otterkeeper_sim::sim::{ClientEvent, ClientId, EventDetail, SimAction, SimEvent};

use crate::boards::Board;
use crate::sentence::client_name;
use crate::state::{Model, new_role};

/// For how long an event counts as news.
pub(super) const RECENT: Span = Span::from_ms(2_000);
/// The events that must not push recent news out of the headline.
const ROUTINE: [&str; 5] = [
    "app-added",
    "app-took",
    "app-finished",
    "app-locked",
    "app-connected",
];

struct Happening {
    time: Time,
    key: &'static str,
    who: String,
    what: String,
}

impl Model {
    /// The headline of a scene and the line below it.
    pub(super) fn application_news(&self, scene: &Board) -> Option<(String, String)> {
        let happenings = || {
            self.run
                .journal()
                .iter()
                .rev()
                .filter_map(|it| self.happening(it))
        };
        let setup = self.run.interventions().get(scene.setup_len() - 1)?.time;
        // A reconnection that comes with the news does not replace it later either.
        let last = happenings().next()?;
        let now = if last.key == "app-connected" {
            last.time
        } else {
            self.sim().now()
        };
        let is_recent = |it: &Happening| it.time >= setup && now.since(it.time) < RECENT;
        // Waking a client outdates the news that it was frozen.
        let notable = happenings()
            .take_while(|it| is_recent(it) && it.key != "app-woken")
            .find(|it| !ROUTINE.contains(&it.key));
        let latest = notable.unwrap_or(last);
        let mut before = happenings().take_while(|it| latest.time.since(it.time) < RECENT);
        let say = |it: &Happening| {
            self.words.with(
                it.key,
                &[
                    ("who", it.who.as_str().into()),
                    ("what", it.what.as_str().into()),
                ],
            )
        };
        let goal = format!("{}-goal", scene.key());
        let detail = match latest.key {
            "app-killed" | "app-frozen" | "app-cut" => "app-silent-why",
            "app-expired" => "app-expired-why",
            "app-rejected" => "app-rejected-why",
            "app-elected" => "app-elected-why",
            "app-master" if self.has_frozen_master() => "app-two-masters",
            "app-master" | "app-retook"
                if let Some(cause) = before.find(|it| it.key == "app-expired") =>
            {
                return Some((say(&latest), say(&cause)));
            }
            _ => &goal,
        };
        Some((say(&latest), self.words.get(detail)))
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
                (
                    "app-uses",
                    Vec::from_iter(users.map(client_name)).join(", "),
                    value.to_owned(),
                )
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
        Some(Happening {
            time: event.time,
            key,
            who,
            what,
        })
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
                RecipeEvent::Take {
                    told: ConsumerEvent::Finished,
                    ..
                } => "app-finished",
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
