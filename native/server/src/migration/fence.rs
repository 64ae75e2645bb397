//! Decides whether clients are locked out of every server of a ZooKeeper ensemble, so that a mirror may take over.
//!
//! A wrong address refuses connections too, so a port counts as closed only after it was seen open.

use core::net::SocketAddr;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Instant;
use std::{fs, thread};

use anyhow::Context;
use serde::{Deserialize, Serialize};

use super::probe::{State, probe, resolve};
use crate::os::address::host_port;
use crate::os::atomic_file::AtomicFile;
use crate::os::unreadable;
use crate::settings::ClientPorts;

/// The file in the data directory that holds [`Seen`].
const FILE: &str = "zookeeper-ports";

/// What the operator says about the servers, by their ids.
pub(crate) struct Declared {
    pub(crate) file: ClientPorts,
    /// These replace the client addresses that follow from the configuration.
    pub(crate) addresses: Vec<(u64, String)>,
    /// The ports of these servers need no proof, but must not be open.
    pub(crate) dead: Vec<u64>,
}

/// What the mirror has observed, by server id. It is stored, because closed ports can tell nothing after a restart.
#[derive(Clone, PartialEq, Default, Serialize, Deserialize)]
struct Seen {
    open: BTreeMap<u64, BTreeSet<String>>,
    /// The plain and the secure port in the last answer to `conf`.
    reported: BTreeMap<u64, [Option<u16>; 2]>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Plain,
    Secure,
    /// It was open once, and is not configured any more. A server that `reconfig` has removed still serves clients.
    Former,
}

/// The ports to test, by server id and HOST:PORT.
type Targets = BTreeMap<(u64, String), Kind>;

pub(crate) struct Fence {
    declared: Declared,
    path: PathBuf,
    seen: Seen,
    stored: Seen,
    /// When this process last found a port open.
    pub(super) last_open: Option<Instant>,
}

impl Fence {
    /// Loads what earlier runs on this data directory have seen.
    pub(crate) fn load(declared: Declared, data: &Path) -> anyhow::Result<Self> {
        let path = data.join(FILE);
        let read = || match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Seen::default()),
            bytes => anyhow::Ok(serde_json::from_slice(&bytes?)?),
        };
        let seen = read().with_context(|| unreadable(&path))?;
        Ok(Self {
            declared,
            path,
            stored: seen.clone(),
            seen,
            last_open: None,
        })
    }

    /// Tests the ports, and returns what prevents a take-over. `live` is the leader's configuration. Until a take-over is
    /// wanted, ports that were seen open are left alone, and are no obstacle.
    pub(super) fn obstacles(&mut self, live: &str, is_wanted: bool) -> io::Result<Vec<String>> {
        let live = match ClientPorts::parse(live) {
            Ok(live) => live,
            Err(error) => return Ok(vec![format!("in the leader's configuration, {error}")]),
        };
        let reported = self.seen.reported.clone();
        let mut obstacles = self.survey(&live, is_wanted);
        if reported != self.seen.reported {
            // The servers may have named more ports.
            obstacles = self.survey(&live, is_wanted);
        }
        let unconfirmed = self
            .seen
            .open
            .keys()
            .filter(|id| !self.knows_ports_of(**id));
        obstacles.extend(unconfirmed.map(|id| {
            let why =
                format!("server {id} does not answer `conf`, so it may have other client ports");
            unknown(*id, &why)
        }));
        self.store().map_err(|error| {
            let path = self.path.display();
            io::Error::other(format!("{path} cannot be written: {error}"))
        })?;
        Ok(obstacles)
    }

    fn survey(&mut self, live: &ClientPorts, is_wanted: bool) -> Vec<String> {
        let (targets, mut obstacles) = self.targets(live);
        let test = |((id, address), kind): (&(u64, String), &Kind)| {
            let sockets = resolve(address);
            let is_due = is_wanted || !self.was_open(*id, address) || !self.knows_ports_of(*id);
            let state = is_due.then(|| probe(&sockets, *kind == Kind::Plain));
            (sockets, state)
        };
        // In parallel, because the mirror does not read from the leader meanwhile.
        let results: Vec<_> = thread::scope(|scope| {
            let start = |target| scope.spawn(move || test(target));
            let threads: Vec<_> = targets.iter().map(start).collect();
            threads.into_iter().map(|thread| thread.join()).collect()
        });
        let mut owners = BTreeMap::<SocketAddr, u64>::new();
        for (((id, address), kind), result) in targets.into_iter().zip(results) {
            let (sockets, state) = result.unwrap_or((Vec::new(), Some(State::Silent)));
            if kind != Kind::Former && !self.declared.dead.contains(&id) {
                let mut owners = sockets
                    .iter()
                    .map(|socket| *owners.entry(*socket).or_insert(id));
                if let Some(other) = owners.find(|owner| *owner != id) {
                    let why = format!("servers {other} and {id} cannot both be at {address}");
                    obstacles.push(unknown(id, &why));
                    continue;
                }
            }
            obstacles.extend(state.and_then(|state| self.judge(id, address, state, is_wanted)));
        }
        obstacles
    }

    /// Records the state of a port, and returns why it is an obstacle.
    fn judge(&mut self, id: u64, address: String, state: State, is_wanted: bool) -> Option<String> {
        match state {
            State::Open(Some(conf)) if conf.id != id => {
                let why = format!("{address} is server {}, not server {id}", conf.id);
                Some(unknown(id, &why))
            }
            State::Open(conf) => {
                self.last_open = Some(Instant::now());
                let obstacle = is_wanted.then(|| format!("{address} not closed"));
                self.seen.reported.extend(conf.map(|conf| (id, conf.ports)));
                self.seen.open.entry(id).or_default().insert(address);
                obstacle
            }
            _ if self.declared.dead.contains(&id) => None,
            _ if !self.was_open(id, &address) => Some(format!(
                "{address} was never seen open (let the mirror reach it once, or pass --client-address {id}=HOST:PORT or \
                 --dead {id})"
            )),
            State::Silent => Some(format!(
                "{address} does not respond (make it refuse connections, or pass --dead {id})"
            )),
            State::Refused => None,
        }
    }

    fn was_open(&self, id: u64, address: &str) -> bool {
        let open = self.seen.open.get(&id);
        open.is_some_and(|open| open.contains(address))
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

    /// Whether the server or the operator has listed its ports. Its own `zoo.cfg` may have one that no other file names.
    fn knows_ports_of(&self, id: u64) -> bool {
        self.seen.reported.contains_key(&id)
            || self.declared.dead.contains(&id)
            || self.declared.addresses.iter().any(|(of, _)| *of == id)
    }

    fn store(&mut self) -> io::Result<()> {
        if self.seen != self.stored {
            let mut whole = match self.path.exists() {
                true => AtomicFile::replace(&self.path)?,
                false => AtomicFile::create(&self.path)?,
            };
            whole.file.write_all(&serde_json::to_vec(&self.seen)?)?;
            whole.keep()?;
            self.stored = self.seen.clone();
        }
        Ok(())
    }
}

fn unknown(id: u64, why: &str) -> String {
    format!("{why} (pass --client-address {id}=HOST:PORT for each client port of server {id})")
}
