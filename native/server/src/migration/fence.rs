//! Finds and tests the client ports of a ZooKeeper ensemble. The lifecycle judges the results.

use core::net::SocketAddr;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Instant;

use super::held::Holder;
use super::probe::{State, probe, resolve};
use crate::os::address::host_port;
use crate::settings::ClientPorts;
use otterkeeper_node::lifecycle::{Held, PortState, PortTest, Ports, Survey};

/// What the operator has declared about the servers, by their IDs.
pub(crate) struct Declared {
    pub(crate) file: ClientPorts,
    /// These replace the client addresses that follow from the configuration.
    pub(crate) addresses: Vec<(u64, String)>,
    /// The ports of these servers need no proof, but must not be open.
    pub(crate) dead: Vec<u64>,
    /// Whether the file demands a login. A secure port cannot be asked.
    pub(crate) demands_login: bool,
    pub(crate) accepts_login_loss: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Plain,
    Secure,
    /// It was open once, and is not configured any more. A server that `reconfig` has removed still
    /// serves clients.
    Former,
}

/// The ports to test, by server id and HOST:PORT.
type Targets = BTreeMap<(u64, String), Kind>;

pub(crate) struct Fence {
    declared: Declared,
    seen: Ports,
    holders: BTreeMap<SocketAddr, Holder>,
    /// When this process last found a port open, or a connection to it alive.
    pub(super) last_open: Option<Instant>,
}

impl Fence {
    pub(crate) fn new(declared: Declared) -> Self {
        Self {
            declared,
            seen: Ports::default(),
            holders: BTreeMap::new(),
            last_open: None,
        }
    }

    /// Tests the ports. `live` is the leader's configuration, and `seen` what earlier surveys
    /// found. Unless the survey is to be complete, ports that are known and held are left alone.
    pub(super) fn survey(&mut self, live: &str, seen: Ports, is_complete: bool) -> Survey {
        let reported = seen.reported.clone();
        self.seen = seen;
        let parsed = ClientPorts::parse(live);
        let unparsed = parsed
            .as_ref()
            .err()
            .map(|error| format!("in the leader's configuration, {error}"));
        let live = parsed.unwrap_or_default();
        let (mut tests, mut doubts) = self.test_all(&live, is_complete);
        if reported != self.seen.reported {
            // The servers may have named more ports.
            (tests, doubts) = self.test_all(&live, is_complete);
        }
        let unconfirmed = self
            .seen
            .open
            .keys()
            .filter(|id| !self.knows_ports_of(**id));
        doubts.extend(unconfirmed.map(|id| {
            let why =
                format!("server {id} does not answer `conf`, so it may have other client ports");
            unknown(*id, &why)
        }));
        doubts.extend(unparsed);
        self.seen.demand_login |=
            self.declared.demands_login || self.holders.values().any(Holder::needs_login);
        Survey {
            tests,
            is_complete,
            seen: self.seen.clone(),
            doubts,
            accepts_login_loss: self.declared.accepts_login_loss,
            ..Survey::default()
        }
    }

    /// Whether ZooKeeper is known to demand a login, which the operator wants to keep.
    pub(super) const fn demands_login(&self) -> bool {
        self.seen.demand_login && !self.declared.accepts_login_loss
    }

    fn test_all(&mut self, live: &ClientPorts, is_complete: bool) -> (Vec<PortTest>, Vec<String>) {
        let (targets, mut doubts) = self.targets(live);
        let test = |((id, address), kind): (&(u64, String), &Kind)| {
            let sockets = resolve(address);
            let holders = || sockets.iter().filter_map(|socket| self.holders.get(socket));
            let is_known = self.seen.was_open(*id, address) && self.knows_ports_of(*id);
            let is_due =
                is_complete || !is_known || *kind != Kind::Secure && holders().next().is_none();
            let state = is_due.then(|| probe(&sockets, *kind == Kind::Plain));
            let held = holders().map(Holder::test).max();
            (sockets, state, held)
        };
        // In parallel, because the mirror does not read from the leader meanwhile.
        let results: Vec<_> = thread::scope(|scope| {
            let start = |target| scope.spawn(move || test(target));
            let threads: Vec<_> = targets.iter().map(start).collect();
            threads.into_iter().map(|thread| thread.join()).collect()
        });
        let (mut owners, mut tests) = (BTreeMap::<SocketAddr, u64>::new(), Vec::new());
        for (((id, address), kind), result) in targets.into_iter().zip(results) {
            let (sockets, state, mut held) =
                result.unwrap_or((Vec::new(), Some(State::Silent), None));
            if held == Some(Held::Alive) {
                self.last_open = Some(Instant::now());
            }
            let is_dead = self.declared.dead.contains(&id);
            if kind != Kind::Former && !is_dead {
                let mut owners = sockets
                    .iter()
                    .map(|socket| *owners.entry(*socket).or_insert(id));
                if let Some(other) = owners.find(|owner| *owner != id) {
                    let why = format!("servers {other} and {id} cannot both be at {address}");
                    doubts.push(unknown(id, &why));
                    continue;
                }
            }
            let state = match state {
                None => continue,
                Some(State::Open(Some(conf))) if conf.id != id => {
                    let why = format!("{address} is server {}, not server {id}", conf.id);
                    doubts.push(unknown(id, &why));
                    continue;
                }
                Some(State::Open(conf)) => {
                    self.last_open = Some(Instant::now());
                    self.seen.reported.extend(conf.map(|conf| (id, conf.ports)));
                    self.seen
                        .open
                        .entry(id)
                        .or_default()
                        .insert(address.clone());
                    // The mirror has no client certificate.
                    if kind != Kind::Secure {
                        held = held.max(self.hold(&sockets));
                    }
                    PortState::Open
                }
                Some(State::Refused) => PortState::Refused,
                Some(State::Silent) => PortState::Silent,
            };
            let held = held.unwrap_or(Held::Never);
            tests.push(PortTest {
                server: id,
                address,
                state,
                held,
                is_dead,
            });
        }
        (tests, doubts)
    }

    /// Opens a session at each of these addresses that has none. Returns the best new outcome.
    fn hold(&mut self, sockets: &[SocketAddr]) -> Option<Held> {
        let outcomes = sockets
            .iter()
            .filter_map(|socket| match self.holders.entry(*socket) {
                Entry::Vacant(entry) => Some(entry.insert(Holder::start(*socket)).test()),
                Entry::Occupied(_) => None,
            });
        outcomes.max()
    }

    /// Stops holding connections, and returns their sessions.
    pub(super) fn release(&mut self) -> Vec<u64> {
        core::mem::take(&mut self.holders)
            .values()
            .filter_map(Holder::session)
            .collect()
    }

    /// The ports of all servers, and an obstacle for each server whose ports are unknown.
    fn targets(&self, live: &ClientPorts) -> (Targets, Vec<String>) {
        let (mut targets, mut obstacles) = (Targets::new(), Vec::new());
        for (id, open) in &self.seen.open {
            let open = open.iter().cloned();
            targets.extend(open.map(|address| ((*id, address), Kind::Former)));
        }
        let declared = &self.declared;
        let configured = live.servers.keys().chain(declared.file.servers.keys());
        let ids = configured.chain(declared.addresses.iter().map(|(id, _)| id));
        for id in ids.copied().collect::<BTreeSet<_>>() {
            match self.addresses(id, live) {
                Ok(all) => targets.extend(all.into_iter().map(|(at, kind)| ((id, at), kind))),
                Err(_) if declared.dead.contains(&id) => {}
                Err(why) => obstacles.push(unknown(id, &why)),
            }
        }
        (targets, obstacles)
    }

    /// The client addresses of a server, or why they are unknown.
    fn addresses(&self, id: u64, live: &ClientPorts) -> Result<BTreeMap<String, Kind>, String> {
        let file = &self.declared.file;
        let lines = || [live, file].into_iter().flat_map(|of| of.servers.get(&id));
        let listeners = [0, 1].map(|at| {
            let mut own = lines().map(|line| &line.listeners[at]);
            let own = own.find(|listener| listener.port.is_some());
            own.unwrap_or(&file.listeners[at])
        });
        let configured = listeners.map(|listener| listener.port);
        let reported = self.seen.reported.get(&id).unwrap_or(&configured);

        let named = self.declared.addresses.iter().filter(|(of, _)| *of == id);
        let named: BTreeMap<_, _> = named.map(|(_, at)| (at.clone(), Kind::Plain)).collect();
        match (named.len(), reported.iter().flatten().count()) {
            (0, 0) => return Err(format!("no client port is configured for server {id}")),
            (0, _) => {}
            (1, 2) => {
                return Err(format!(
                    "server {id} has both a plaintext and a secure port"
                ));
            }
            _ => return Ok(named),
        }

        let mut machine = lines().map(|line| line.hosts());
        let machine = machine.find(|hosts| !hosts.is_empty()).unwrap_or_default();
        let mut addresses = BTreeMap::new();
        for (at, kind) in [(0, Kind::Plain), (1, Kind::Secure)] {
            let host = listeners[at].host.as_deref();
            let hosts = host.map_or_else(|| machine.clone(), |host| vec![host]);
            for port in [configured[at], reported[at]].into_iter().flatten() {
                if hosts.is_empty() {
                    return Err(format!("server {id} has only a wildcard address"));
                }
                for host in &hosts {
                    addresses.insert(host_port(&format!("{host}:{port}"))?, kind);
                }
            }
        }
        Ok(addresses)
    }

    /// Whether the server or the operator has listed its ports. Its own `zoo.cfg` may have one that
    /// no other file names.
    fn knows_ports_of(&self, id: u64) -> bool {
        self.seen.reported.contains_key(&id)
            || self.declared.dead.contains(&id)
            || self.declared.addresses.iter().any(|(of, _)| *of == id)
    }
}

fn unknown(id: u64, why: &str) -> String {
    format!("{why} (pass --client-address {id}=HOST:PORT for each client port of server {id})")
}
