//! The network between the members: a proxy before each of them, which can hold back what one member sends to another.

use core::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use core::time::Duration;
use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::thread::{sleep, spawn};

/// More members than a test has.
const MOST: usize = 8;

/// The links between all members.
#[derive(Clone)]
pub(super) struct Links {
    /// HOST:PORT of the proxy before each member.
    pub(super) addresses: Vec<String>,
    state: Arc<State>,
}

#[derive(Default)]
struct State {
    /// Whether nothing arrives from the first member at the second.
    cut: [[AtomicBool; MOST]; MOST],
    delay_ms: AtomicU64,
}

impl Links {
    /// Opens a proxy before each of these addresses.
    pub(super) fn open(members: Vec<String>) -> Self {
        let state = Arc::<State>::default();
        let open = |(to, target): (usize, String)| {
            let listener = TcpListener::bind("127.0.0.1:0").expect("loopback has free ports");
            let address = listener.local_addr().expect("it is bound").to_string();
            let state = Arc::clone(&state);
            spawn(move || {
                for stream in listener.incoming().flatten() {
                    let (target, state) = (target.clone(), Arc::clone(&state));
                    spawn(move || connect(stream, &target, to, &state));
                }
            });
            address
        };
        Self {
            addresses: members.into_iter().enumerate().map(open).collect(),
            state,
        }
    }

    /// Cuts the link from one member to another, or mends it. The other direction stays as it is.
    pub(super) fn set_cut(&self, from: usize, to: usize, is_cut: bool) {
        self.state.cut[from][to].store(is_cut, Ordering::Relaxed);
    }

    /// Sets how long all messages take.
    pub(super) fn set_delay(&self, ms: u64) {
        self.state.delay_ms.store(ms, Ordering::Relaxed);
    }

    pub(super) fn mend(&self) {
        let cuts = self.state.cut.iter().flatten();
        cuts.for_each(|cut| cut.store(false, Ordering::Relaxed));
        self.set_delay(0);
    }
}

/// Passes on what a member says to another one, and back.
fn connect(near: TcpStream, target: &str, to: usize, state: &Arc<State>) {
    // A member that has ended since is nowhere.
    let (Some(from), Ok(far)) = (sender(&near), TcpStream::connect(target)) else {
        return;
    };
    let _ = near.set_nodelay(true);
    let _ = far.set_nodelay(true);
    let (Ok(back), Ok(answers)) = (near.try_clone(), far.try_clone()) else {
        return;
    };
    let other = Arc::clone(state);
    spawn(move || pass(answers, back, (to, from), &other));
    pass(near, far, (from, to), state);
}

/// The member at the other end of a connection. TLS hides what the members say of themselves, so the system is asked which
/// process has that port.
fn sender(near: &TcpStream) -> Option<usize> {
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
    let (_, id) = arguments.split_once("--id\0")?;
    let id: usize = id.split('\0').next()?.parse().ok()?;
    Some(id - 1)
}

/// Passes on what one member sends to another, until the connection ends.
fn pass(mut from: TcpStream, mut to: TcpStream, (sender, receiver): (usize, usize), state: &State) {
    let mut buffer = vec![0; 64 << 10];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        while state.cut[sender][receiver].load(Ordering::Relaxed) {
            sleep(Duration::from_millis(2));
        }
        let delay = state.delay_ms.load(Ordering::Relaxed);
        if 0 < delay {
            sleep(Duration::from_millis(delay));
        }
        if to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    // An error means that the connection has ended already.
    let _ = from.shutdown(Shutdown::Both);
    let _ = to.shutdown(Shutdown::Both);
}
