//! The writes to the otters' znode that the buttons make, and the clients that send them.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::request::{CreateMode, Op, Request};
use otterkeeper_sim::sim::{ClientId, SimAction};

use super::console::TIMEOUT_MS;
use crate::state::observed::majority::reached_by;
use crate::state::{Guest, Model};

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

/// The value that a request writes to the otters' znode.
pub(crate) fn value_of(request: &Request) -> Option<&[u8]> {
    match request {
        Request::Write(Op::Create { path, data, .. } | Op::SetData { path, data, .. })
            if path == OTTER =>
        {
            data.as_deref()
        }
        _ => None,
    }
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
        let done = self.run.interventions().iter().map(|one| &one.intervention);
        done.filter(
            |it| matches!(it, SimAction::Client { request, .. } if value_of(request).is_some()),
        )
        .count()
    }

    /// Writes `/otter` on each island that has a client, or else through the leader. Without a
    /// leader it asks another node.
    pub(crate) fn write(&mut self, mut value: Option<String>) {
        // The task's client will not do if the visitor has just cut off its node.
        let can_write = |id| {
            let node = self.client_view(id).and_then(|it| it.node);
            node.is_some_and(|node| self.leader() == Some(node) || !self.sim().is_isolated(node))
        };
        if let Some(write @ SimAction::Client { client, .. }) = self.write_of_task()
            && value.is_none()
            && can_write(client)
        {
            return self.act(vec![write]);
        }
        let on = |island: Vec<NodeId>| self.own_clients().rfind(|it| island.contains(&it.home));
        let sides: Vec<Guest> = self.islands().into_iter().filter_map(on).collect();
        if sides.len() > 1 {
            for guest in sides {
                self.write_as(guest.id, value.take());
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
        self.write_as(client, value);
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

    /// Has the clients that still wait for a replaced leader give up, as they soon would anyway.
    /// Otherwise their node passes the write on to the new leader once the network heals.
    pub(crate) fn giving_up(&self) -> Vec<SimAction> {
        let node = |id: Option<NodeId>| self.sim().node(id?);
        // By its log, because a node that campaigns in vain raises its own term.
        let is_outdated = |id| {
            node(id).map(|view| view.last().term) < node(self.leader()).map(|view| view.term())
        };
        let views = self
            .own_clients()
            .filter_map(|guest| self.client_view(guest.id));
        let stuck = views
            .filter(|client| client.attached && client.pending > 0 && is_outdated(client.node));
        stuck.map(|it| SimAction::DropClient(it.id)).collect()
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
        let mut opened = Vec::new();
        for side in sides {
            let client = self.unused_client();
            opened.push(client);
            self.act(vec![SimAction::OpenClientWith {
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
            let waits = client.pending > 0 || cluster.watches(id).next().is_some();
            client.attached && !client.paused && !owns && !waits && cluster.recipes(id).is_empty()
        })
    }
}
