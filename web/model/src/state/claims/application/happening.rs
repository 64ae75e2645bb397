//! The events of a scene that are worth a headline.

use otterkeeper_sim::base::id::SessionId;
use otterkeeper_sim::node::Note;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::recipe::election::ElectionEvent;
use otterkeeper_sim::recipe::lock::LockEvent;
use otterkeeper_sim::recipe::queue::{ConsumerEvent, ProducerEvent};
use otterkeeper_sim::recipe::{RecipeCommand, RecipeEvent};
use otterkeeper_sim::sim::{ClientEvent, ClientId, EventDetail, SimAction, SimEvent};

use crate::state::{Model, new_role};
use crate::wording::{client_name, intervention_text};

pub(super) struct Happening {
    pub(super) key: &'static str,
    pub(super) client: Option<ClientId>,
    pub(super) who: String,
    pub(super) what: String,
}

impl Model {
    pub(super) fn happening(&self, event: &SimEvent) -> Option<Happening> {
        let of = |key, client: ClientId, what| Happening {
            key,
            client: Some(client),
            who: client_name(client),
            what,
        };
        let plain = |key, client: &ClientId| Some(of(key, *client, String::new()));
        let general = |key, who, what| {
            Some(Happening {
                key,
                client: None,
                who,
                what,
            })
        };
        match &event.what {
            EventDetail::Intervened(action) => match action {
                SimAction::KillClient(client) => plain("app-killed", client),
                SimAction::PauseClient(client) => plain("app-frozen", client),
                SimAction::ResumeClient(client) => plain("app-woken", client),
                SimAction::CutClient(client) => plain("app-cut", client),
                SimAction::OpenClientWith { client, .. } => plain("app-restarted", client),
                SimAction::HealAll | SimAction::HealClient(_) => {
                    general("app-relinked", String::new(), String::new())
                }
                SimAction::Kill(_)
                | SimAction::Restart(_)
                | SimAction::Pause(_)
                | SimAction::Resume(_)
                | SimAction::Isolate(_)
                | SimAction::Rejoin(_) => general(
                    "app-node",
                    String::new(),
                    intervention_text(&self.words, action),
                ),
                SimAction::Recipe { client, command } => match command {
                    RecipeCommand::Change { .. } => plain("app-publishes", client),
                    RecipeCommand::Put { value, .. } => {
                        Some(of("app-adds", *client, value.clone()))
                    }
                    _ => None,
                },
                _ => None,
            },
            EventDetail::Client {
                client,
                event: ClientEvent::Recipe(RecipeEvent::Read { .. }),
            } => {
                let value = self.sim().application_input(*client)?;
                if self.has_missed_change(*client, event.number) {
                    return Some(of("app-caught-up", *client, value.to_owned()));
                }
                let uses = |id: &ClientId| self.sim().application_input(*id) == Some(value);
                let users = self.sim().clients().map(|view| view.id).filter(uses);
                let users = Vec::from_iter(users.map(client_name)).join(", ");
                general("app-uses", users, value.to_owned())
            }
            EventDetail::Client {
                client,
                event: step,
            } => {
                let (key, what) = self.step_of_client(step, event.number)?;
                Some(of(key, *client, what))
            }
            other if let Some(session) = expiry(other) => {
                // Every node notes it, and does so again when it replays its log.
                let mut earlier = self.before(event.number);
                if earlier.any(|what| expiry(what) == Some(session)) {
                    return None;
                }
                plain("app-expired", &self.client_of(session)?)
            }
            other => {
                let (node, ..) = new_role(other).filter(|role| role.1 == Role::Leader)?;
                general("app-elected", node.to_string(), String::new())
            }
        }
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
                    event: LockEvent::Acquired { token },
                    ..
                } => return Some(("app-locked", token.to_string())),
                RecipeEvent::Take {
                    event: ConsumerEvent::Taken { name, value, .. },
                    ..
                } => {
                    let was_taken = self.before(number).any(|what| taken(what) == Some(name));
                    let key = if was_taken { "app-retook" } else { "app-took" };
                    return Some((key, String::from_utf8_lossy(value).into()));
                }
                RecipeEvent::Put {
                    event: ProducerEvent::Stored { .. },
                    ..
                } => "app-added",
                RecipeEvent::Election {
                    event: ElectionEvent::Elected { .. },
                    ..
                } => "app-master",
                RecipeEvent::Election {
                    event: ElectionEvent::Deposed,
                    ..
                } => "app-deposed",
                _ => return None,
            },
            _ => return None,
        };
        Some((key, String::new()))
    }

    /// Whether the settings changed while a server was away, and it has not read them since.
    fn has_missed_change(&self, id: ClientId, number: u64) -> bool {
        let mut has_changed = false;
        for event in self.before(number) {
            match event {
                EventDetail::Intervened(SimAction::Recipe { .. }) => has_changed = true,
                EventDetail::Intervened(
                    SimAction::CutClient(client)
                    | SimAction::PauseClient(client)
                    | SimAction::KillClient(client),
                ) if *client == id => return has_changed,
                EventDetail::Client {
                    client,
                    event: ClientEvent::Recipe(RecipeEvent::Read { .. }),
                } if *client == id => break,
                _ => {}
            }
        }
        false
    }

    /// The journal before the event with this number, the latest first.
    fn before(&self, number: u64) -> impl Iterator<Item = &EventDetail> {
        let journal = self.run.journal().iter().rev();
        journal
            .skip_while(move |event| event.number >= number)
            .map(|event| &event.what)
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
        && let ClientEvent::Recipe(RecipeEvent::Take { event, .. }) = event
        && let ConsumerEvent::Taken { name, .. } = event
    {
        return Some(name);
    }
    None
}
