//! The links between the members of an ensemble, as relays that can stall or lose packets (Linux).

use core::sync::atomic::{AtomicU32, Ordering};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::fd::FromRawFd;
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, Result};
use nix::libc;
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
    let inode = caller_inode(connection)?;
    let socket = format!("socket:[{inode}]");
    processes.iter().position(|pid| {
        let files = fs::read_dir(format!("/proc/{}/fd", pid.load(Ordering::Relaxed)));
        let files = files.into_iter().flatten().flatten();
        let mut targets = files.filter_map(|file| fs::read_link(file.path()).ok());
        targets.any(|target| target.as_os_str() == &*socket)
    })
}

/// The inode of the socket at the other end of a connection on 127.0.0.1, from `sock_diag(7)`.
/// While clients keep reconnecting, `/proc/net/tcp` is so long that members would give up dialling.
fn caller_inode(connection: &TcpStream) -> Option<u32> {
    const AF_NETLINK: i32 = 16;
    const NETLINK_SOCK_DIAG: i32 = 4;
    const SOCK_DIAG_BY_FAMILY: [u8; 2] = 20_u16.to_ne_bytes();
    const NLM_F_REQUEST: [u8; 2] = 1_u16.to_ne_bytes();
    const LOOPBACK: [u8; 16] = [127, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
    const INODE_OFFSET: usize = 84;
    let ends = [connection.peer_addr().ok()?, connection.local_addr().ok()?];
    let [from, to] = ends.map(|address| address.port().to_be_bytes());
    let header: [&[u8]; 4] = [
        &72_u32.to_ne_bytes(),
        &SOCK_DIAG_BY_FAMILY,
        &NLM_F_REQUEST,
        &[0; 8],
    ];
    let tcp_in_any_state = [
        libc::AF_INET as u8,
        libc::IPPROTO_TCP as u8,
        0,
        0,
        !0,
        !0,
        !0,
        !0,
    ];
    // It ends with any interface, and no cookie.
    let socket_id: [&[u8]; 6] = [&from, &to, &LOOPBACK, &LOOPBACK, &[0; 4], &[!0; 8]];
    let request = [&header.concat()[..], &tcp_in_any_state, &socket_id.concat()].concat();
    // SAFETY: the call touches no memory, and nothing else owns the new descriptor.
    let mut kernel = unsafe {
        let descriptor = libc::socket(AF_NETLINK, libc::SOCK_DGRAM, NETLINK_SOCK_DIAG);
        (descriptor >= 0).then(|| File::from_raw_fd(descriptor))?
    };
    kernel.write_all(&request).ok()?;
    let mut reply = [0; 1_024];
    let length = kernel.read(&mut reply).ok()?;
    let inode = reply[..length].get(INODE_OFFSET..)?.first_chunk()?;
    (reply[4..6] == SOCK_DIAG_BY_FAMILY).then_some(u32::from_ne_bytes(*inode))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn the_process_that_opened_a_connection_is_found() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let _opened = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (accepted, _) = listener.accept().unwrap();
        let processes = [0, std::process::id()].map(AtomicU32::new);
        assert_eq!(caller(&accepted, &processes), Some(1));
        assert_eq!(caller(&accepted, &processes[..1]), None);
    }
}
