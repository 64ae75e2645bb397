//! The command line: what is typed becomes calls of a client, and what clients report becomes
//! lines.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::cluster_view::ClusterView;
use otterkeeper_sim::request::{Op, Request};
use otterkeeper_sim::scenario;
use otterkeeper_sim::service::tree::Tree;
use otterkeeper_sim::sim::{ClientEvent, ClientId, ClientView, EventDetail, SimAction, SimEvent};

use crate::clusters::WORKLOAD;
use crate::command::{self, Body, Line, Mistake};
use crate::state::{Client, Model, client_event};

/// How many znodes one transaction of `deleteall` deletes, as in zkCli.
const DELETED_AT_ONCE: usize = 1_000;
/// Scripts number their clients by the code of their letter, and the page from 1.
const SCRIPTED: u32 = b'a' as u32 - 1;
/// Lessons have the clients A to E.
const LESSON_CLIENTS: u32 = 5;
const LINES: usize = 200;
/// The session timeout of a client that repeats calls.
pub(super) const TIMEOUT_MS: u32 = 10_000;

/// Where the visitor's commands go, and what the page answers itself.
pub struct Console {
    /// The node whose tree is shown and that gets the commands.
    pub at: NodeId,
    pub client: Option<ClientId>,
    /// Whether the next client repeats a call whose reply was lost.
    pub repeat: bool,
    /// Console lines produced by the page itself, with the event that they follow.
    page_lines: Vec<(u64, Line)>,
    /// The events of the reads that were typed with `-s`.
    with_stat: Vec<u64>,
    /// What was typed, and how many lines back the arrow keys have gone.
    history: Vec<String>,
    recalled: usize,
}

impl Default for Console {
    fn default() -> Self {
        Self {
            at: NodeId(1),
            client: None,
            repeat: false,
            page_lines: Vec::new(),
            with_stat: Vec::new(),
            history: Vec::new(),
            recalled: 0,
        }
    }
}

impl Console {
    /// The line before or after the one recalled last. After the newest comes an empty one.
    pub fn recall(&mut self, is_earlier: bool) -> &str {
        let step = if is_earlier { 1 } else { -1 };
        self.recalled = self
            .recalled
            .saturating_add_signed(step)
            .min(self.history.len());
        let line = self.history.get(self.history.len() - self.recalled);
        line.map_or("", String::as_str)
    }

    /// Forgets what belongs to the old run.
    pub(crate) fn reset(&mut self) {
        self.page_lines.clear();
        self.with_stat.clear();
        (self.client, self.at) = (None, NodeId(1));
    }
}

impl Model {
    pub(crate) fn update_client(&mut self, action: Client) {
        self.focus.client_menu = None;
        match action {
            Client::Write(value) => self.write(value),
            Client::Count(_) => {}
            Client::Command(text) => self.command(&text),
            Client::At(node) => {
                self.console.at = node;
                self.console.client = self.client_at(node);
            }
            Client::Select(client) => {
                self.console.client = Some(client);
                let view = self.client_view(client);
                self.console.repeat = view.is_some_and(|view| view.repeat);
                self.console.at = view.and_then(|view| view.node).unwrap_or(self.console.at);
            }
            Client::ToggleRepeat => {
                self.console.repeat = !self.console.repeat;
                self.console.client = self.client_at(self.console.at);
            }
            Client::Disconnect(client) => self.act(vec![SimAction::DropClient(client)]),
            Client::Kill(client) => self.act(vec![SimAction::KillClient(client)]),
            Client::CutOrHeal(id) if self.is_client_cut(id) => {
                self.act(vec![SimAction::HealClient(id)])
            }
            Client::CutOrHeal(id) => self.act(vec![SimAction::CutClient(id)]),
            Client::Restart(client) => self.act(Vec::from_iter(self.opening_of(client).cloned())),
            Client::PauseOrResume(client) => {
                let paused = self.client_view(client).is_some_and(|view| view.paused);
                self.act(vec![if paused {
                    SimAction::ResumeClient(client)
                } else {
                    SimAction::PauseClient(client)
                }]);
            }
        }
    }

    pub(super) fn client_view(&self, client: ClientId) -> Option<ClientView> {
        self.sim().clients().find(|view| view.id == client)
    }

    fn command(&mut self, text: &str) {
        let typed = text.trim();
        if typed.is_empty() {
            return;
        }
        self.console.history.push(typed.to_owned());
        self.console.recalled = 0;
        match command::parse(typed) {
            Ok(command::Parsed::WithStat(request)) => {
                self.call(vec![request]);
                self.console.with_stat.push(self.events());
            }
            Ok(command::Parsed::Request(request)) => self.call(vec![request]),
            Ok(command::Parsed::DeleteAll(path)) => self.call(self.deletes(&path)),
            Ok(command::Parsed::Help) => self.print(Body::Help(typed.to_owned())),
            Err(Mistake::Unknown(word)) => match self.scripted(typed, word) {
                Ok(interventions) => {
                    self.print(Body::Typed(typed.to_owned()));
                    self.act(interventions);
                }
                Err(mistake) => self.print(Body::Mistake(typed.to_owned(), mistake)),
            },
            Err(mistake) => self.print(Body::Mistake(typed.to_owned(), mistake)),
        }
    }

    fn print(&mut self, body: Body) {
        let line = (self.sim().events(), Line::of_the_page(body));
        self.console.page_lines.push(line);
    }

    /// Has the selected client send requests.
    fn call(&mut self, requests: Vec<Request>) {
        let (client, mut interventions) = self.addressed();
        let calls = requests.into_iter().map(|request| match request {
            Request::Close => SimAction::CloseClient(client),
            request => SimAction::Client { client, request },
        });
        interventions.extend(calls);
        self.act(interventions);
    }

    /// Requests that delete a znode and all that its node sees below it, children before their
    /// parents. If another client creates a child meanwhile, a request fails as a whole.
    fn deletes(&self, path: &str) -> Vec<Request> {
        let tree = self.sim().tree(self.console.at);
        let prefix = format!("{path}/");
        let found = tree.into_iter().flat_map(Tree::iter);
        let below = found.filter(|znode| znode.path().starts_with(&prefix));
        let mut paths: Vec<String> = below.map(|znode| znode.path().to_owned()).collect();
        // A tree iterates by depth, so the reverse begins with the deepest.
        paths.reverse();
        paths.push(path.to_owned());
        let delete = |path: &String| Op::delete(path.clone(), -1);
        let request = |paths: &[String]| match paths {
            [path] => Request::Write(delete(path)),
            paths => Request::Multi(paths.iter().map(delete).collect()),
        };
        paths.chunks(DELETED_AT_ONCE).map(request).collect()
    }

    /// Parses a line as a script: first as a command for the selected client, then for the cluster.
    fn scripted(&mut self, typed: &str, command: String) -> Result<Vec<SimAction>, Mistake> {
        let before = self.console.client;
        let (client, mut interventions) = self.addressed();
        let name = format!("client-{}", client.0);
        let words: Vec<&str> = typed.split_whitespace().collect();
        let of_client = [&[name.as_str()], &words[..]].concat();
        match scenario::parse_actions(self.sim(), &of_client) {
            Ok(more) => interventions.extend(more),
            Err(_) => {
                self.console.client = before;
                interventions = self.meant(&self.with_own_client(typed));
            }
        }
        let is_sane = |one| crate::shared_run::is_sane(one, self.run.nodes);
        if interventions.is_empty() {
            Err(command::usage_of(&command).map_or(Mistake::Unknown(command), Mistake::Usage))
        } else if interventions.iter().all(is_sane) {
            Ok(interventions)
        } else {
            Err(Mistake::OutOfRange)
        }
    }

    /// Resolves a leading letter to the client that has this letter on the stage.
    fn with_own_client(&self, line: &str) -> String {
        let [letter, b' ', ..] = *line.as_bytes() else {
            return line.to_owned();
        };
        let letter = letter.to_ascii_lowercase();
        let own = u32::from(letter).saturating_sub(SCRIPTED);
        if self.opening_of(ClientId(own)).is_some() {
            format!("client-{own}{}", &line[1..])
        } else {
            format!("{}{}", char::from(letter), &line[1..])
        }
    }

    /// The client that receives the commands, and the actions that open it if it does not exist
    /// yet.
    fn addressed(&mut self) -> (ClientId, Vec<SimAction>) {
        match self
            .console
            .client
            .filter(|id| self.client_view(*id).is_some())
        {
            Some(client) => (client, Vec::new()),
            None => self.client_on(self.console.at),
        }
    }

    /// Selects a client of the page that is connected to a node. If there is none, also returns the
    /// actions that open one.
    pub(super) fn client_on(&mut self, node: NodeId) -> (ClientId, Vec<SimAction>) {
        if let Some(client) = self.client_at(node) {
            self.console.client = Some(client);
            return (client, Vec::new());
        }
        let client = self.unused_client();
        self.console.client = Some(client);
        let open = if !self.console.repeat {
            SimAction::OpenClient { client, node }
        } else {
            // The client tries the other nodes round-robin, as other clients do.
            let nodes = u64::from(self.run.nodes);
            let after = |place| NodeId((node.0 - 1 + place) % nodes + 1);
            SimAction::OpenClientWith {
                client,
                servers: (0..nodes).map(after).collect(),
                timeout_ms: TIMEOUT_MS,
                read_only: false,
                repeat: true,
            }
        };
        (client, vec![open])
    }

    /// A client ID that this run has not used. IDs are never reused, even after a client ends.
    pub(super) fn unused_client(&self) -> ClientId {
        // A script's client with the same letter may exist, or be yet to come in a lesson.
        let first = if self.course.lesson.is_some() {
            LESSON_CLIENTS + 1
        } else {
            1
        };
        let is_free = |id: u32| self.opening_of(ClientId(id)).is_none();
        let free = (first..WORKLOAD).find(|id| is_free(*id) && is_free(id + SCRIPTED));
        ClientId(free.unwrap_or(WORKLOAD - 1))
    }

    /// A client of the page that is connected to a node and repeats calls as the next one would.
    pub(crate) fn client_at(&self, node: NodeId) -> Option<ClientId> {
        let fits = |view: &ClientView| {
            view.id.0 < WORKLOAD && view.node == Some(node) && view.repeat == self.console.repeat
        };
        self.sim().clients().find(fits).map(|view| view.id)
    }

    /// The lines of the console up to this moment.
    pub fn console_lines(&self) -> Vec<Line> {
        let mut lines: Vec<Line> = Vec::new();
        let mut own = self.console.page_lines.iter().peekable();
        let events = self.sim().events();
        // A scene's application would bury the visitor's own commands.
        let is_scene = self.scene().is_some();
        let mut stats = StatReads::default();
        for event in self.run.journal() {
            let stat = stats.follow(event, &self.console.with_stat);
            while let Some((_, line)) = own.next_if(|(after, _)| *after < event.number) {
                lines.push(line.clone());
            }
            if let Some((client, what)) = client_event(&event.what)
                && client.0 < WORKLOAD
                && (!is_scene || self.console.client == Some(client) || client.0 < SCRIPTED)
            {
                let request_of = |tag| {
                    let mut calls = self.sim().history(client);
                    let call = calls.find(|call| call.tag == tag);
                    call.map(|call| call.request.clone())
                };
                for line in command::lines(client, event.number, what, request_of) {
                    match lines.last_mut() {
                        Some(last) if line.repeats(last) => {
                            let times = last.times + 1;
                            *last = Line { times, ..line };
                        }
                        _ => lines.push(line),
                    }
                }
                if let (
                    Some(stat),
                    Some(Line {
                        body: Body::Text(text),
                        ..
                    }),
                ) = (stat, lines.last_mut())
                {
                    *text = format!("{text}\n{stat}");
                }
            }
        }
        let own = own.filter(|(after, _)| *after <= events);
        lines.extend(own.map(|(_, line)| line.clone()));
        let skip = lines.len().saturating_sub(LINES);
        lines.split_off(skip)
    }
}

/// The reads with `-s` that have no reply yet, each with the number of its call once it is sent.
#[derive(Default)]
struct StatReads<'a>(Vec<(ClientId, &'a Request, Option<u64>)>);

impl<'a> StatReads<'a> {
    /// Returns the Stat to print, if this event is the reply to such a read.
    fn follow(&mut self, event: &'a SimEvent, with_stat: &[u64]) -> Option<String> {
        if let EventDetail::Intervened(SimAction::Client { client, request }) = &event.what
            && with_stat.contains(&event.number)
        {
            self.0.push((*client, request, None));
        }
        let (client, what) = client_event(&event.what)?;
        let mut own = self.0.iter_mut().filter(|read| read.0 == client);
        match what {
            ClientEvent::Called { tag, request } => {
                own.find(|read| read.1 == request && read.2.is_none())?.2 = Some(*tag);
                None
            }
            ClientEvent::Returned { tag, reply } if own.any(|read| read.2 == Some(*tag)) => {
                command::stat_of(reply)
            }
            _ => None,
        }
    }
}
