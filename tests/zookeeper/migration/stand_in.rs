//! Stand-ins for ZooKeeper's leader and for its client ports, so that the mirror can be tested
//! without Java.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::thread::{JoinHandle, sleep, spawn};

use otterkeeper_tests::process::free_address;

const PING: i32 = 5;
const INFORM: i32 = 8;
const NEW_LEADER: i32 = 10;
const UP_TO_DATE: i32 = 12;
const SNAP: i32 = 15;
const LEADER_INFO: i32 = 17;
const INFORM_AND_ACTIVATE: i32 = 19;
/// The zxid before the first transaction.
const START: u64 = 1 << 32;

/// What the leader has, and how it behaves.
#[derive(Default)]
pub(super) struct History {
    pub(super) configuration: String,
    /// The number of elections since the last transaction.
    pub(super) elections: u64,
    /// Whether each ping finds a transaction that is proposed and not yet committed.
    pub(super) is_busy: bool,
    /// Whether open connections deliver only old pings, as they do to an observer that reads far
    /// behind.
    pub(super) has_backlog: bool,
    /// Whether it closes every connection.
    pub(super) is_lost: bool,
    packets: Vec<Vec<u8>>,
}

impl History {
    /// Commits a znode.
    pub(super) fn create(&mut self, path: &str) {
        self.create_with(path, &[]);
    }

    pub(super) fn create_with(&mut self, path: &str, data: &[u8]) {
        self.create_with_acl(path, data, &[0; 4]);
    }

    /// Commits a znode that only this SASL user may use.
    pub(super) fn create_for(&mut self, path: &str, user: &str) {
        let head = [1, 31].map(i32::to_be_bytes).concat();
        self.create_with_acl(path, &[], &[head, text("sasl"), text(user)].concat());
    }

    pub(super) fn delete(&mut self, path: &str) {
        let transaction = self.transaction(2, &text(path));
        self.packets.push(packet(INFORM, 0, &transaction));
    }

    fn create_with_acl(&mut self, path: &str, data: &[u8], acl: &[u8]) {
        // It is not ephemeral.
        let create = [&text(path)[..], &buffer(data), acl, &[0]].concat();
        let transaction = self.transaction(1, &create);
        self.packets.push(packet(INFORM, 0, &transaction));
    }

    /// Commits the end of a session.
    pub(super) fn end_session(&mut self) {
        let transaction = self.transaction(-11, &[0; 4]);
        self.packets.push(packet(INFORM, 0, &transaction));
    }

    /// Commits a `reconfig`.
    pub(super) fn reconfigure(&mut self, configuration: &str) {
        let set = [text("/zookeeper/config"), text(configuration), vec![0; 4]];
        let data = [vec![0; 8], self.transaction(16, &set.concat())].concat();
        self.packets.push(packet(INFORM_AND_ACTIVATE, 0, &data));
        configuration.clone_into(&mut self.configuration);
    }

    fn transaction(&self, kind: i32, body: &[u8]) -> Vec<u8> {
        let zxid = START + self.packets.len() as u64 + 1;
        let head = [&[0; 12][..], &zxid.to_be_bytes(), &[0; 8]].concat();
        [&head[..], &kind.to_be_bytes(), body].concat()
    }
}

pub(crate) struct Leader {
    pub(crate) address: String,
    history: Arc<Mutex<History>>,
}

impl Leader {
    pub(crate) fn start() -> Self {
        let (address, history) = (free_address(), Arc::<Mutex<History>>::default());
        let listener = TcpListener::bind(&address).expect("the port is free");
        let shared = Arc::clone(&history);
        spawn(move || {
            for observer in listener.incoming().flatten() {
                let history = Arc::clone(&shared);
                spawn(move || lead(observer, &history));
            }
        });
        Self { address, history }
    }

    pub(super) fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().expect("no panic")
    }
}

/// Sends an empty snapshot and all transactions, and then pings until the observer leaves.
fn lead(mut observer: TcpStream, history: &Mutex<History>) -> io::Result<()> {
    let history = || history.lock().expect("no panic");
    if history().is_lost {
        return Ok(());
    }
    let (epoch, mut sent) = {
        let history = history();
        let epoch = START + (history.elections << 32);
        let root = [text(""), text(""), vec![0xFF; 8], vec![0; 60]].concat();
        let greeting = [
            packet(LEADER_INFO, epoch, &[]),
            packet(SNAP, START, &[]),
            [vec![0; 8], root, text("/"), text("BenWasHere")].concat(),
            history.packets.concat(),
            packet(NEW_LEADER, epoch, history.configuration.as_bytes()),
            packet(UP_TO_DATE, 0, &[]),
        ];
        observer.write_all(&greeting.concat())?;
        (epoch, history.packets.len())
    };
    loop {
        sleep(Duration::from_millis(30));
        let mut history = history();
        if history.is_lost {
            return Ok(());
        }
        if history.is_busy {
            history.create(&format!("/busy-{sent}"));
        }
        if !history.has_backlog {
            observer.write_all(&history.packets[sent..].concat())?;
            sent = history.packets.len();
        }
        let proposed = START + sent as u64 + u64::from(history.is_busy);
        observer.write_all(&packet(PING, proposed.max(epoch), &[]))?;
    }
}

fn buffer(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as i32).to_be_bytes()[..], bytes].concat()
}

fn text(text: &str) -> Vec<u8> {
    buffer(text.as_bytes())
}

fn packet(kind: i32, zxid: u64, data: &[u8]) -> Vec<u8> {
    let (kind, zxid) = (kind.to_be_bytes(), zxid.to_be_bytes());
    [&kind[..], &zxid, &buffer(data), &[0xFF; 4]].concat()
}

/// A client port that is open until it is dropped.
pub(crate) struct Port {
    pub(crate) address: String,
    is_open: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
    /// Its sessions last as long as this does.
    sessions: Arc<Sessions>,
}

#[derive(Default)]
pub(super) struct Sessions {
    need_login: AtomicBool,
}

impl Port {
    /// The only client port of a server, according to its answer to `conf`.
    pub(crate) fn of(id: u64) -> Self {
        Self::at(free_address(), id)
    }

    pub(super) fn at(address: String, id: u64) -> Self {
        let (_, port) = address.rsplit_once(':').expect("it has a port");
        let conf = format!("clientPort={port}\nsecureClientPort=-1\nserverId={id}\n");
        Self::answering(address, conf)
    }

    /// A secure port, or that of a server that does not allow `conf`, which is ZooKeeper's default.
    pub(super) fn open() -> Self {
        Self::answering(free_address(), "conf is not in the whitelist.\n".into())
    }

    pub(crate) fn answering(address: String, conf: String) -> Self {
        let listener = TcpListener::bind(&address).expect("the port is free");
        let is_open = Arc::new(AtomicBool::new(true));
        let shared = Arc::clone(&is_open);
        let sessions = Arc::<Sessions>::default();
        let lifeline = Arc::downgrade(&sessions);
        let thread = spawn(move || {
            let clients = listener.incoming().flatten();
            for mut client in clients.take_while(|_| shared.load(Ordering::Relaxed)) {
                // A probe of a secure port sends nothing.
                let mut first = [0; 4];
                if client.read_exact(&mut first).is_err() {
                    continue;
                }
                if first[0].is_ascii_lowercase() {
                    let _ = client.write_all(conf.as_bytes());
                } else {
                    let lifeline = lifeline.clone();
                    spawn(move || serve_session(client, u32::from_be_bytes(first), &lifeline));
                }
            }
        });
        Self {
            address,
            is_open,
            thread: Some(thread),
            sessions,
        }
    }

    /// Refuses new connections, and serves the existing ones until the result is dropped.
    pub(super) fn leak(self) -> Arc<Sessions> {
        Arc::clone(&self.sessions)
    }

    /// Ends each connection at its first request, as `sessionRequireClientSASLAuth` does.
    pub(super) fn demand_login(&self) {
        self.sessions.need_login.store(true, Ordering::Relaxed);
    }

    pub(super) fn number(&self) -> &str {
        self.address.rsplit(':').next().expect("it has a port")
    }
}

/// Answers a connect request of this length, and then pings.
fn serve_session(mut client: TcpStream, length: u32, lifeline: &Weak<Sessions>) -> io::Result<()> {
    client.read_exact(&mut vec![0; length as usize])?;
    let granted = [0, 10_000, 0, 7].map(i32::to_be_bytes);
    client.write_all(&buffer(
        &[granted.as_flattened(), &buffer(&[0; 16]), &[0]].concat(),
    ))?;
    let pong = |error| buffer([-2, 0, 0, error].map(i32::to_be_bytes).as_flattened());
    while client.read_exact(&mut [0; 12]).is_ok()
        && let Some(sessions) = lifeline.upgrade()
    {
        if sessions.need_login.load(Ordering::Relaxed) {
            return client.write_all(&pong(-124));
        }
        client.write_all(&pong(0))?;
    }
    Ok(())
}

impl Drop for Port {
    fn drop(&mut self) {
        self.is_open.store(false, Ordering::Relaxed);
        // Connect once to wake the listener, which then exits.
        drop(TcpStream::connect(&self.address));
        drop(self.thread.take().map(JoinHandle::join));
    }
}
