//! The command line: what is typed becomes calls of a client, and what clients report becomes lines.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::cluster_view::ClusterView;
use otterkeeper_sim::request::{CreateMode, Op, Request};
use otterkeeper_sim::scenario;
use otterkeeper_sim::service::tree::Tree;
use otterkeeper_sim::sim::{ClientId, ClientView, Intervention, SimEventKind};

use crate::clusters::WORKLOAD;
use crate::command::{self, Body, Line};
use crate::state::{Client, Guest, Model};

/// How many znodes one transaction of `deleteall` deletes, as in zkCli.
const DELETED_AT_ONCE: usize = 1_000;
/// How many lines the console shows.
const LINES: usize = 200;
/// The session timeout of a client that repeats calls.
const TIMEOUT_MS: u32 = 10_000;
/// The znode whose value the otters hold.
pub(crate) const OTTER: &str = "/otter";
/// The limit of events while clients open their sessions.
const OPENING_EVENTS: usize = 2_000;

/// The value of the visitor's write with this number.
pub(crate) fn word(number: usize) -> String {
    const WORDS: [&str; 8] = [
        "kelp", "crab", "fish", "clam", "eel", "krill", "squid", "prawn",
    ];
    WORDS[number % WORDS.len()].to_owned()
}

/// Where the visitor's commands go, and what the page answers itself.
pub struct Console {
    /// The node whose tree is shown and that gets the commands.
    pub at: NodeId,
    /// The client that gets the commands.
    pub client: Option<ClientId>,
    /// Whether the next client repeats a call whose reply was lost.
    pub repeat: bool,
    /// Lines of the console that come from the page and not from a client, with the event that they follow.
    page_lines: Vec<(u64, Line)>,
    /// The client that writes on the majority side of the last split.
    pub(crate) split_writer: Option<ClientId>,
}

impl Default for Console {
    fn default() -> Self {
        Self {
            at: NodeId(1),
            client: None,
            repeat: false,
            page_lines: Vec::new(),
            split_writer: None,
        }
    }
}

impl Console {
    /// Forgets what belongs to the old run.
    pub(crate) fn reset(&mut self) {
        self.page_lines.clear();
        (self.client, self.at) = (None, NodeId(1));
    }
}

impl Model {
    pub(crate) fn update_client(&mut self, action: Client) {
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
            Client::Disconnect(client) => self.act(vec![Intervention::DropClient(client)]),
            Client::Kill(client) => self.act(vec![Intervention::KillClient(client)]),
            Client::PauseOrResume(client) => {
                let paused = self.client_view(client).is_some_and(|view| view.paused);
                self.act(vec![match paused {
                    true => Intervention::ResumeClient(client),
                    false => Intervention::PauseClient(client),
                }]);
            }
        }
    }

    fn client_view(&self, client: ClientId) -> Option<ClientView> {
        self.sim().clients().find(|view| view.id == client)
    }

    /// The clients that were opened from the page, and not by a lesson or the workload.
    fn own_clients(&self) -> impl DoubleEndedIterator<Item = Guest> + use<> {
        let guests = self.guests().into_iter();
        guests.filter(|guest| guest.id.0 <= 26 && !guest.is_gone)
    }

    /// What `Client::Write` writes next, unless the visitor types a value.
    pub fn next_word(&self) -> String {
        match self.shown_dev() {
            Some(dev) => word(dev.writes),
            None => word(self.otter_writers().count()),
        }
    }

    /// The client of each write to `/otter` so far.
    fn otter_writers(&self) -> impl Iterator<Item = ClientId> {
        let done = self.run.interventions().iter();
        done.filter_map(|one| match &one.intervention {
            Intervention::Client {
                client,
                request: Request::Write(op),
            } if op.path() == OTTER => Some(*client),
            _ => None,
        })
    }

    /// Writes `/otter` on each island that has a client, or else through the leader. Without a leader it asks another node.
    pub(crate) fn write(&mut self, mut value: Option<String>) {
        let on = |island: Vec<NodeId>| self.own_clients().rfind(|it| island.contains(&it.home));
        let sides: Vec<Guest> = self.islands().into_iter().filter_map(on).collect();
        if 1 < sides.len() {
            for guest in sides {
                self.write_as(guest.id, guest.home, value.take());
            }
            return;
        }
        let is_up = |id: &NodeId| self.sim().node(*id).is_some();
        let shown = Some(self.console.at).filter(is_up);
        let any = || self.sim().nodes().find(is_up);
        let Some(node) = self.leader().or(shown).or_else(any) else {
            return;
        };
        self.console.at = node;
        let (client, opening) = self.client_on(node);
        self.act(opening);
        self.write_as(client, node, value);
    }

    fn write_as(&mut self, client: ClientId, node: NodeId, value: Option<String>) {
        let value = value.unwrap_or_else(|| self.next_word());
        self.act(vec![self.write_of(client, node, value)]);
    }

    /// A write for each of these clients, with the next values.
    pub(crate) fn first_writes(&self, clients: &[ClientId]) -> Vec<Intervention> {
        let numbers = self.otter_writers().count()..;
        let writes = clients.iter().zip(numbers).filter_map(|(client, number)| {
            Some(self.write_of(*client, self.client_view(*client)?.node?, word(number)))
        });
        writes.collect()
    }

    fn write_of(&self, client: ClientId, node: NodeId, value: String) -> Intervention {
        let path = OTTER.to_owned();
        let tree = self.cluster().tree(node).or_else(|| self.newest_tree());
        let exists = tree.is_some_and(|tree| tree.get(OTTER).is_some());
        let is_busy = self.client_view(client).is_some_and(|it| 0 < it.pending);
        let is_creating = is_busy && self.otter_writers().any(|writer| writer == client);
        let op = match exists || is_creating {
            true => Op::set_data(path, Some(value.into_bytes().into()), -1),
            false => command::create(path, &value, CreateMode::Persistent),
        };
        let request = Request::Write(op);
        Intervention::Client { client, request }
    }

    /// Replaces the page's idle clients with one for each side, which knows only the nodes of that side. Opening a session
    /// takes a majority, so time passes until both have one. Returns them, unless they get none.
    pub(crate) fn open_clients(&mut self, sides: &[Vec<NodeId>; 2]) -> Vec<ClientId> {
        if self.leader().is_none() {
            return Vec::new();
        }
        let idle = self.own_clients().filter(|guest| self.is_idle(guest.id));
        let idle: Vec<ClientId> = idle.map(|guest| guest.id).collect();
        self.act(
            idle.iter()
                .copied()
                .map(Intervention::CloseClient)
                .collect(),
        );
        let mut opened = Vec::new();
        for side in sides {
            let client = self.unused_client();
            opened.push(client);
            self.act(vec![Intervention::OpenClientWith {
                client,
                servers: side.clone(),
                timeout_ms: TIMEOUT_MS,
                read_only: false,
                repeat: false,
            }]);
        }
        for _ in 0..OPENING_EVENTS {
            let is_attached = |id: &ClientId| self.client_view(*id).is_some_and(|it| it.attached);
            let is_ready = opened.iter().all(is_attached) && !idle.iter().any(is_attached);
            if is_ready {
                return opened;
            }
            self.run.step();
        }
        Vec::new()
    }

    /// Whether closing a client's session would change nothing else.
    fn is_idle(&self, id: ClientId) -> bool {
        let (cluster, tree) = (self.cluster(), self.newest_tree());
        self.client_view(id).is_some_and(|client| {
            let owns = tree.is_some_and(|tree| tree.ephemerals(client.session).next().is_some());
            let waits = 0 < client.pending || cluster.watches(id).next().is_some();
            client.attached && !client.paused && !owns && !waits && cluster.recipes(id).is_empty()
        })
    }

    fn command(&mut self, text: &str) {
        let typed = text.trim();
        if typed.is_empty() {
            return;
        }
        match command::parse(typed) {
            Ok(command::Parsed::Request(request)) => self.call(vec![request]),
            Ok(command::Parsed::DeleteAll(path)) => self.call(self.deletes(&path)),
            Ok(command::Parsed::Help) => self.print(Body::Help(typed.to_owned())),
            Err(mistake) => {
                let interventions = match mistake {
                    command::Mistake::Unknown(_) => self.scripted(typed),
                    _ => Vec::new(),
                };
                self.print(match interventions.is_empty() {
                    true => Body::Mistake(typed.to_owned(), mistake),
                    false => Body::Typed(typed.to_owned()),
                });
                self.act(interventions);
            }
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
            Request::Close => Intervention::CloseClient(client),
            request => Intervention::Client { client, request },
        });
        interventions.extend(calls);
        self.act(interventions);
    }

    /// Requests that delete a znode and all that its node sees below it, children before their parents. If
    /// another client creates a child meanwhile, a request fails as a whole.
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

    /// What a script would mean by this line: for the selected client first, and else for the cluster.
    fn scripted(&mut self, typed: &str) -> Vec<Intervention> {
        let before = self.console.client;
        let (client, mut interventions) = self.addressed();
        let name = format!("client-{}", client.0);
        let words: Vec<&str> = typed.split_whitespace().collect();
        let of_client = [&[name.as_str()], &words[..]].concat();
        match scenario::interventions(self.sim(), &of_client) {
            Ok(more) => interventions.extend(more),
            Err(_) => {
                self.console.client = before;
                interventions = self.meant(typed);
            }
        }
        let nodes = self.run.nodes;
        interventions.retain(|one| crate::shared_run::is_sane(one, nodes));
        interventions
    }

    /// The client that gets the commands, with what opens it if there is none.
    fn addressed(&mut self) -> (ClientId, Vec<Intervention>) {
        match self
            .console
            .client
            .filter(|id| self.client_view(*id).is_some())
        {
            Some(client) => (client, Vec::new()),
            None => self.client_on(self.console.at),
        }
    }

    /// Selects a client of the page that is connected to a node. If there is none, comes with what opens one.
    fn client_on(&mut self, node: NodeId) -> (ClientId, Vec<Intervention>) {
        if let Some(client) = self.client_at(node) {
            self.console.client = Some(client);
            return (client, Vec::new());
        }
        let client = self.unused_client();
        self.console.client = Some(client);
        let open = match self.console.repeat {
            false => Intervention::OpenClient { client, node },
            true => {
                // The client tries the other nodes in a circle, as other clients do.
                let nodes = u64::from(self.run.nodes);
                let after = |place| NodeId((node.0 - 1 + place) % nodes + 1);
                Intervention::OpenClientWith {
                    client,
                    servers: (0..nodes).map(after).collect(),
                    timeout_ms: TIMEOUT_MS,
                    read_only: false,
                    repeat: true,
                }
            }
        };
        (client, vec![open])
    }

    /// Each client of a run has a number of its own, also after its end.
    fn unused_client(&self) -> ClientId {
        let used = |id: u32| {
            let mut done = self.run.interventions().iter();
            done.any(|one| matches!(one.intervention, Intervention::OpenClient { client, .. } | Intervention::OpenClientWith { client, .. } if client.0 == id))
        };
        let free = (1..WORKLOAD).find(|id| !used(*id));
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
        for event in self.run.journal() {
            while let Some((_, line)) = own.next_if(|(after, _)| *after < event.number) {
                lines.push(line.clone());
            }
            if let SimEventKind::Client {
                client,
                event: what,
            } = &event.what
                && client.0 < WORKLOAD
            {
                let request_of = |tag| {
                    let mut calls = self.sim().history(*client);
                    let call = calls.find(|call| call.tag == tag);
                    call.map(|call| call.request.clone())
                };
                for line in command::lines(*client, event.number, what, request_of) {
                    match lines.last_mut() {
                        Some(last) if line.repeats(last) => {
                            let times = last.times + 1;
                            *last = Line { times, ..line };
                        }
                        _ => lines.push(line),
                    }
                }
            }
        }
        let own = own.filter(|(after, _)| *after <= events);
        lines.extend(own.map(|(_, line)| line.clone()));
        let skip = lines.len().saturating_sub(LINES);
        lines.split_off(skip)
    }
}
