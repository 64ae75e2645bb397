//! The writes to the otters' znode that the buttons make, and the clients that send them.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::request::{CreateMode, Op, Request};
use otterkeeper_sim::sim::{ClientId, ClientView, SimAction};

use super::console::TIMEOUT_MS;
use crate::clusters::WORKLOAD;
use crate::command::OTTER;
use crate::state::observed::majority::reached_by;
use crate::state::timeline::writes::Write;
use crate::state::{Guest, Model};

/// The maximum number of events to run while clients open their sessions.
const OPENING_EVENTS: usize = 2_000;

/// The value of the visitor's write with this number.
pub(crate) fn word(number: usize) -> String {
    const WORDS: [&str; 8] = [
        "kelp", "crab", "fish", "clam", "eel", "krill", "squid", "prawn",
    ];
    WORDS[number % WORDS.len()].to_owned()
}

impl Model {
    /// The clients that were opened from the page, and not by a lesson or the workload.
    fn own_clients(&self) -> impl DoubleEndedIterator<Item = Guest> + use<> {
        let guests = self.guests().into_iter();
        guests.filter(|guest| guest.id.0 <= 26 && !guest.is_gone)
    }

    /// What `Client::Write` writes next, unless the visitor types a value.
    pub fn next_word(&self) -> String {
        match self.shown_dev() {
            Some(dev) => word(dev.writes),
            None => word(self.writes_so_far()),
        }
    }

    fn writes_so_far(&self) -> usize {
        self.run.writes().count()
    }

    /// Writes `/otter` on each island on which a node runs. `value` goes to the largest.
    pub(crate) fn write(&mut self, mut value: Option<String>) {
        let mut islands = self.islands();
        let is_split = islands.len() > 1;
        islands.retain(|island| island.iter().any(|id| self.sim().node(*id).is_some()));
        let clients = if is_split && !islands.is_empty() {
            islands
                .into_iter()
                .map(|island| self.client_within(island))
                .collect()
        } else {
            vec![self.client_of_leader()]
        };
        for client in clients {
            self.write_as(client, value.take());
        }
    }

    /// A client on the leader, or else on another node. It is opened if there is none.
    fn client_of_leader(&mut self) -> ClientId {
        let mut others = [self.console.at].into_iter().chain(self.sim().nodes());
        let running = others.find(|id| self.sim().node(*id).is_some());
        self.console.at = self.leader().or(running).unwrap_or(self.console.at);
        let (client, opening) = self.client_on(self.console.at);
        self.act(opening);
        client
    }

    /// A client whose next request stays on this island. It is opened if there is none.
    fn client_within(&mut self, mut island: Vec<NodeId>) -> ClientId {
        let sim = self.sim();
        let is_awake = |id: &NodeId| sim.node(*id).is_some() && !sim.is_paused(*id);
        let fits = |view: &ClientView| {
            let nodes = match view.node.filter(|_| view.attached) {
                Some(node) => vec![node],
                None => self.servers_of(view.id),
            };
            let can_write = !view.paused && !view.read_only && !sim.is_client_cut(view.id);
            let is_within =
                nodes.iter().all(|id| island.contains(id)) && nodes.iter().any(is_awake);
            view.id.0 < WORKLOAD && can_write && is_within
        };
        if let Some(view) = sim.clients().filter(fits).last() {
            return view.id;
        }
        let best = |id: &NodeId| (!is_awake(id), self.leader() != Some(*id));
        let first = (0..island.len()).min_by_key(|position| best(&island[*position]));
        island.rotate_left(first.unwrap_or(0));
        self.open_client_of(island)
    }

    /// Opens a client that knows only these nodes.
    fn open_client_of(&mut self, servers: Vec<NodeId>) -> ClientId {
        let client = self.unused_client();
        self.act(vec![SimAction::OpenClientWith {
            client,
            servers,
            timeout_ms: TIMEOUT_MS,
            read_only: false,
            repeat: false,
        }]);
        client
    }

    /// The nodes that a client tries to connect to.
    fn servers_of(&self, client: ClientId) -> Vec<NodeId> {
        match self.opening_of(client) {
            Some(SimAction::OpenClientWith { servers, .. }) => servers.clone(),
            _ => self.sim().nodes().collect(),
        }
    }

    /// Whether a write cannot reach this leader until a fault is repaired.
    pub(crate) fn is_stuck(&self, write: &Write, leader: NodeId) -> bool {
        if write.end.is_some() || write.holders.contains(&leader) {
            return false;
        }
        let reached = reached_by(self.sim(), leader);
        let nodes = write
            .sent
            .map_or_else(|| self.servers_of(write.client), |sent| vec![sent.node]);
        !nodes.iter().any(|id| reached.contains(id))
    }

    fn write_as(&mut self, client: ClientId, value: Option<String>) {
        let value = value.unwrap_or_else(|| self.next_word());
        self.act(self.write_of(client, value));
    }

    /// A write for each of these clients, with the next values.
    pub(crate) fn first_writes(&self, clients: &[ClientId]) -> Vec<SimAction> {
        let numbered = clients.iter().zip(self.writes_so_far()..);
        numbered
            .flat_map(|(client, number)| self.write_of(*client, word(number)))
            .collect()
    }

    /// A missing znode is created first, without the value. Another client may be creating it too,
    /// and then only that request fails, not the write.
    fn write_of(&self, client: ClientId, value: String) -> Vec<SimAction> {
        let exists = self
            .newest_tree()
            .is_some_and(|tree| tree.get(OTTER).is_some());
        let create = (!exists).then(|| Op::create(OTTER, None, CreateMode::Persistent));
        let set = Op::set_data(OTTER, Some(value.into_bytes().into()), -1);
        let requests = create.into_iter().chain([set]).map(Request::Write);
        requests
            .map(|request| SimAction::Client { client, request })
            .collect()
    }

    /// Gives the otters a value if they have never had one, so that each side of a split has
    /// something to change.
    pub(crate) fn ensure_value(&mut self, client: ClientId) {
        if self.writes_so_far() > 0 {
            return;
        }
        self.write_as(client, None);
        for _ in 0..OPENING_EVENTS {
            let reached = self.leader().map(|id| reached_by(self.cluster(), id));
            if reached
                .into_iter()
                .flatten()
                .all(|id| self.held_by(id).is_some())
                && self.is_idle(client)
            {
                break;
            }
            self.run.step();
        }
    }

    /// Makes the clients of stuck writes give up. Otherwise those writes would reach the leader
    /// after the repair, and overwrite what the majority has written meanwhile.
    pub(crate) fn giving_up(&self) -> Vec<SimAction> {
        let Some(leader) = self.working_leader() else {
            return Vec::new();
        };
        let waits = |view: &ClientView| {
            let mut own = self.run.writes().filter(|write| write.client == view.id);
            !view.repeat
                && own.any(|write| write.abandoned.is_none() && self.is_stuck(write, leader))
        };
        // A disconnected client queues its write, and only ending the client drops it.
        let give_up = |view: ClientView| {
            if view.attached {
                SimAction::DropClient(view.id)
            } else {
                SimAction::KillClient(view.id)
            }
        };
        self.sim().clients().filter(waits).map(give_up).collect()
    }

    /// Replaces the page's idle clients with one for each side, which knows only the nodes of that
    /// side. Opening a session takes a majority, so time passes until both have one. Returns them,
    /// unless they get none.
    pub(crate) fn open_clients(&mut self, sides: &[Vec<NodeId>; 2]) -> Vec<ClientId> {
        if self.leader().is_none() {
            return Vec::new();
        }
        let idle = self.own_clients().filter(|guest| self.is_idle(guest.id));
        let idle: Vec<ClientId> = idle.map(|guest| guest.id).collect();
        self.act(idle.iter().copied().map(SimAction::CloseClient).collect());
        let opened = Vec::from(sides.clone().map(|side| self.open_client_of(side)));
        for _ in 0..OPENING_EVENTS {
            let is_attached =
                |id: &ClientId| self.client_view(*id).is_some_and(|view| view.attached);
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
            let waits = client.pending > 0 || cluster.watches(id).next().is_some();
            client.attached && !client.paused && !owns && !waits && cluster.recipes(id).is_empty()
        })
    }
}
