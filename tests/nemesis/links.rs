//! The network between the members: a relay in front of each of them.

use core::time::Duration;
use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;

use otterkeeper_rig::relay::{Cut, Direction, Relay};

/// The links between all members.
pub(crate) struct Links {
    pub(crate) relays: Vec<Relay>,
    /// By sender, and then by receiver.
    directions: Vec<Vec<Arc<Direction>>>,
}

impl Links {
    /// Opens a relay in front of each of these addresses.
    pub(crate) fn open(members: &[String]) -> Self {
        let row = |_| members.iter().map(|_| Arc::default()).collect();
        let directions: Vec<Vec<Arc<Direction>>> = members.iter().map(row).collect();
        let open = |(to, target): (usize, &String)| {
            let directions = directions.clone();
            let relay = Relay::routed("127.0.0.1:0", target, move |near| {
                // The sender cannot be found if it has exited since it connected.
                let from = sender(near, to)?;
                Some([&directions[from][to], &directions[to][from]].map(Arc::clone))
            });
            relay.expect("loopback has free ports")
        };
        Self {
            relays: members.iter().enumerate().map(open).collect(),
            directions,
        }
    }

    /// Cuts the directions between these senders and receivers, until the result is dropped.
    pub(super) fn cut(&self, is_cut: impl Fn(usize, usize) -> bool) -> Vec<Cut> {
        let count = self.relays.len();
        let pairs = (0..count).flat_map(|from| (0..count).map(move |to| (from, to)));
        let pairs = pairs.filter(|(from, to)| is_cut(*from, *to));
        pairs
            .map(|(from, to)| self.directions[from][to].cut())
            .collect()
    }

    /// Both directions of the link between two members.
    pub(crate) fn between(&self, one: usize, other: usize) -> [&Arc<Direction>; 2] {
        [&self.directions[one][other], &self.directions[other][one]]
    }

    pub(super) fn isolate(&self, member: usize) -> Vec<Cut> {
        self.cut(|from, to| from == member || to == member)
    }

    /// Sets how long all messages take.
    pub(super) fn set_delay(&self, ms: u64) {
        for direction in self.directions.iter().flatten() {
            direction.set_delay(Duration::from_millis(ms));
        }
    }
}

/// The member at the other end of a connection to member `to`, found by its port, because TLS hides
/// the handshake. A process that is no member, such as the command line, counts as `to`.
fn sender(near: &TcpStream, to: usize) -> Option<usize> {
    let port = format!(":{:04X}", near.peer_addr().ok()?.port());
    let connections = fs::read_to_string("/proc/net/tcp").ok()?;
    let socket = connections.lines().find_map(|line| {
        let mut columns = line.split_whitespace().skip(1);
        let is_own = columns.next()?.ends_with(&port);
        is_own.then(|| columns.nth(7))?
    })?;
    let socket = format!("socket:[{socket}]");
    let has_socket = |process: &Path| {
        let mut files = fs::read_dir(process.join("fd")).into_iter().flatten();
        files.any(|file| {
            let file = file.and_then(|file| fs::read_link(file.path()));
            file.is_ok_and(|file| file.as_os_str() == &*socket)
        })
    };
    let mut processes = fs::read_dir("/proc").ok()?.flatten();
    let process = processes.find(|process| has_socket(&process.path()))?;
    let arguments = fs::read_to_string(process.path().join("cmdline")).ok()?;
    let Some((_, id)) = arguments.split_once("--id=") else {
        // A process that is exiting has no arguments.
        return (!arguments.is_empty()).then_some(to);
    };
    let id: usize = id.split('\0').next()?.parse().ok()?;
    Some(id - 1)
}
