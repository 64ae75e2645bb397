//! The links between the members of an ensemble, as relays that can stall or lose packets (Linux).

use core::sync::atomic::{AtomicU32, Ordering};
use std::fs;
use std::net::TcpStream;
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, Result};
use otterkeeper_rig::member::Member;
use otterkeeper_rig::relay::{Direction, Relay};

/// The state of each direction, by sender and then by receiver.
#[derive(Clone)]
struct Directions(Vec<Vec<Arc<Direction>>>);

impl Directions {
    fn between(&self, from: usize, to: usize) -> [Arc<Direction>; 2] {
        [&self.0[from][to], &self.0[to][from]].map(Arc::clone)
    }
}

pub(super) struct Links {
    /// Where the configuration tells the members to reach each other.
    pub(super) addresses: Vec<String>,
    directions: Directions,
    processes: Arc<[AtomicU32]>,
    relays: Vec<Relay>,
}

impl Links {
    fn new(members: &[Member]) -> Self {
        let row = |_| members.iter().map(|_| Arc::default()).collect();
        Self {
            addresses: Vec::new(),
            directions: Directions(members.iter().map(row).collect()),
            processes: members.iter().map(|_| AtomicU32::default()).collect(),
            relays: Vec::new(),
        }
    }

    /// All members share one list of addresses, so each has one relay, which looks up its caller.
    pub(super) fn for_otterkeeper(members: &[Member]) -> Result<Self> {
        let mut links = Self::new(members);
        for (to, member) in members.iter().enumerate() {
            let (directions, processes) = (links.directions.clone(), Arc::clone(&links.processes));
            let relay = Relay::routed("127.0.0.1:0", &member.http, move |near| {
                Some(directions.between(caller(near, &processes)?, to))
            })?;
            links.addresses.push(relay.address.clone());
            links.relays.push(relay);
        }
        Ok(links)
    }

    /// During an election, ZooKeeper calls back the address that a member announces, which would
    /// bypass a relay. So the addresses are host names, and each member resolves the names of the
    /// others to relays of its own, on the same ports.
    pub(super) fn for_zookeeper(members: &[Member]) -> Result<Self> {
        let mut links = Self::new(members);
        for (to, member) in members.iter().enumerate() {
            let (_, quorum_port) = member.http.rsplit_once(':').context("there is no port")?;
            links
                .addresses
                .push(format!("member{}:{quorum_port}", member.id));
            for (from, caller) in members.iter().enumerate().filter(|(from, _)| *from != to) {
                for port in [quorum_port, &member.election_port.to_string()] {
                    let directions = links.directions.between(from, to);
                    links.relays.push(Relay::routed(
                        &format!("{}:{port}", relay_host(caller)),
                        &format!("127.0.0.1:{port}"),
                        move |_| Some(directions.clone()),
                    )?);
                }
            }
        }
        Ok(links)
    }

    /// Gives a member of ZooKeeper the host names that [`Self::for_zookeeper`] needs.
    pub(super) fn set_host_names(&self, member: &Member, java: &mut Command) -> Result<()> {
        let mut hosts = format!("127.0.0.1 localhost\n127.0.0.1 member{}\n", member.id);
        for other in (1..=self.addresses.len() as u64).filter(|id| *id != member.id) {
            hosts += &format!("{} member{other}\n", relay_host(member));
        }
        let file = member.data.with_extension("hosts");
        fs::write(&file, hosts)?;
        let option = format!("-Djdk.net.hosts.file={}", file.display());
        java.env("JAVA_TOOL_OPTIONS", option);
        Ok(())
    }

    pub(super) fn set_process(&self, member: usize, pid: u32) {
        self.processes[member].store(pid, Ordering::Relaxed);
    }

    /// Both directions of the link between two members.
    pub(super) fn between(&self, one: usize, other: usize) -> [Arc<Direction>; 2] {
        self.directions.between(one, other)
    }
}

/// The loopback address of the relays through which a member reaches the others.
fn relay_host(member: &Member) -> String {
    format!("127.0.1.{}", member.id)
}

/// Which of these processes has opened a connection.
fn caller(connection: &TcpStream, processes: &[AtomicU32]) -> Option<usize> {
    let [from, to] = [connection.peer_addr().ok()?, connection.local_addr().ok()?]
        .map(|address| format!("0100007F:{:04X}", address.port()));
    let ends = format!("{from} {to}");
    // The table may skip a socket while others come and go.
    let inode = (0..3).find_map(|_| {
        let table = fs::read_to_string("/proc/net/tcp").ok()?;
        let (_, columns) = table.split_once(&ends)?;
        columns.split_whitespace().nth(6).map(str::to_owned)
    })?;
    let socket = format!("socket:[{inode}]");
    processes.iter().position(|pid| {
        let files = fs::read_dir(format!("/proc/{}/fd", pid.load(Ordering::Relaxed)));
        let files = files.into_iter().flatten().flatten();
        let mut targets = files.filter_map(|file| fs::read_link(file.path()).ok());
        targets.any(|target| target.as_os_str() == &*socket)
    })
}
