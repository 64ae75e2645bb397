//! `otterkeeper bench --floor`: a baseline of three minimal servers. They parse requests, make
//! writes durable in groups on a majority, and answer. They keep no tree and check nothing, so the
//! load measures what this machine allows to a server of one thread.
//!
//! The servers are threads of the load generator, and talk over loopback connections as separate
//! processes would.

use core::net::{Ipv4Addr, SocketAddr};
use core::sync::atomic::{AtomicU64, Ordering};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::thread;

use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token};

use super::{usage, wire};

const SERVERS: usize = 3;
/// Length of a log, which is filled beforehand and reused as a ring, so that a sync has only data
/// to write.
const LOG_BYTES: usize = 16 << 20;
const READ_BYTES: usize = 64 << 10;
const LISTENER: Token = Token(usize::MAX);
const BOTH: Interest = Interest::READABLE.add(Interest::WRITABLE);

/// Running floor servers. They end with the process.
pub(super) struct Floor {
    /// Where the leader serves clients.
    pub(super) address: SocketAddr,
    /// CPU time of each thread in ns.
    cpu: Arc<[AtomicU64; SERVERS]>,
}

impl Floor {
    /// Starts the servers with their logs in `directory`. A read returns `value`.
    pub(super) fn start(directory: &Path, value: &[u8]) -> io::Result<Self> {
        let cpu: Arc<[AtomicU64; SERVERS]> = Arc::default();
        let mut followers = Vec::new();
        for at in 1..SERVERS {
            let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
            followers.push(Follower::connect(listener.local_addr()?)?);
            let (leader, _) = listener.accept()?;
            let (log, cpu) = (Log::create(directory)?, Arc::clone(&cpu));
            thread::spawn(move || follow(leader, log, &cpu[at]));
        }
        let mut listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0).into())?;
        let address = listener.local_addr()?;
        let poll = Poll::new()?;
        poll.registry()
            .register(&mut listener, LISTENER, Interest::READABLE)?;
        let leader = Leader {
            poll,
            listener,
            clients: BTreeMap::new(),
            followers: Followers::new(followers)?,
            log: Log::create(directory)?,
            batch: Vec::new(),
            waiting: Vec::new(),
            value: value.into(),
        };
        let own = Arc::clone(&cpu);
        thread::spawn(move || leader.run(&own[0]));
        Ok(Self { address, cpu })
    }

    /// CPU time of all servers so far in seconds.
    pub(super) fn cpu_seconds(&self) -> f64 {
        let ns = self.cpu.iter().map(|cpu| cpu.load(Ordering::Relaxed));
        ns.sum::<u64>() as f64 / 1e9
    }
}

fn note_cpu(cpu: &AtomicU64) {
    cpu.store(usage::of_thread().as_nanos() as u64, Ordering::Relaxed);
}

/// A log file without a name, so that nothing is left of it.
struct Log {
    file: File,
    at: usize,
}

impl Log {
    fn create(directory: &Path) -> io::Result<Self> {
        let file = tempfile::tempfile_in(directory)?;
        file.write_all_at(&vec![0; LOG_BYTES], 0)?;
        file.sync_all()?;
        Ok(Self { file, at: 0 })
    }

    fn append(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let (now, rest) = bytes.split_at(bytes.len().min(LOG_BYTES - self.at));
            self.file.write_all_at(now, self.at as u64)?;
            self.at = (self.at + now.len()) % LOG_BYTES;
            bytes = rest;
        }
        self.file.sync_data()
    }
}

/// A follower: makes each batch durable, and answers with one byte.
fn follow(mut leader: std::net::TcpStream, mut log: Log, cpu: &AtomicU64) -> io::Result<()> {
    leader.set_nodelay(true)?;
    let mut batch = Vec::new();
    loop {
        let mut length = [0; 4];
        leader.read_exact(&mut length)?;
        batch.resize(u32::from_be_bytes(length) as usize, 0);
        leader.read_exact(&mut batch)?;
        log.append(&batch)?;
        leader.write_all(&[1])?;
        note_cpu(cpu);
    }
}

/// The leader's connection to a follower.
struct Follower {
    stream: TcpStream,
    /// How many batches it has made durable.
    durable: u64,
}

impl Follower {
    fn connect(address: SocketAddr) -> io::Result<Self> {
        let stream = std::net::TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        Ok(Self {
            stream: TcpStream::from_std(stream),
            durable: 0,
        })
    }
}

struct Followers {
    poll: Poll,
    events: Events,
    followers: Vec<Follower>,
    /// How many batches were sent.
    sent: u64,
}

impl Followers {
    fn new(mut followers: Vec<Follower>) -> io::Result<Self> {
        let poll = Poll::new()?;
        for (at, follower) in followers.iter_mut().enumerate() {
            poll.registry()
                .register(&mut follower.stream, Token(at), BOTH)?;
        }
        Ok(Self {
            poll,
            events: Events::with_capacity(SERVERS),
            followers,
            sent: 0,
        })
    }

    fn send(&mut self, batch: &[u8]) -> io::Result<()> {
        self.sent += 1;
        for at in 0..self.followers.len() {
            let mut rest = batch;
            while !rest.is_empty() {
                match self.followers[at].stream.write(rest) {
                    Ok(count) => rest = &rest[count..],
                    Err(error) if error.kind() == ErrorKind::WouldBlock => self.wait()?,
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// Waits until one of the two followers has all batches: with the leader that is a majority.
    fn wait_for_majority(&mut self) -> io::Result<()> {
        loop {
            for follower in &mut self.followers {
                let mut answers = [0; 64];
                match follower.stream.read(&mut answers) {
                    Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                    Ok(count) => follower.durable += count as u64,
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                    Err(error) => return Err(error),
                }
            }
            if self.followers.iter().any(|one| one.durable == self.sent) {
                return Ok(());
            }
            self.wait()?;
        }
    }

    fn wait(&mut self) -> io::Result<()> {
        match self.poll.poll(&mut self.events, None) {
            Err(error) if error.kind() != ErrorKind::Interrupted => Err(error),
            _ => Ok(()),
        }
    }
}

struct Leader {
    poll: Poll,
    listener: TcpListener,
    clients: BTreeMap<Token, Client>,
    followers: Followers,
    log: Log,
    /// Writes for the next sync, after a length prefix.
    batch: Vec<u8>,
    /// Requests that are answered after it. A client's answers come in the order of its requests.
    waiting: Vec<(Token, wire::Asked)>,
    value: Vec<u8>,
}

impl Leader {
    fn run(mut self, cpu: &AtomicU64) -> io::Result<()> {
        let mut events = Events::with_capacity(1_024);
        let mut next = 0;
        loop {
            match self.poll.poll(&mut events, None) {
                Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
                _ => {}
            }
            for event in &events {
                if event.token() != LISTENER {
                    self.serve(event.token());
                    continue;
                }
                while let Ok((mut stream, _)) = self.listener.accept() {
                    stream.set_nodelay(true)?;
                    let token = Token(next);
                    next += 1;
                    self.poll.registry().register(&mut stream, token, BOTH)?;
                    self.clients.insert(token, Client::new(stream));
                }
            }
            if !self.waiting.is_empty() {
                self.commit()?;
            }
            note_cpu(cpu);
        }
    }

    /// Handles a client's requests. Reads are answered at once, unless the client has a write in
    /// flight.
    fn serve(&mut self, token: Token) {
        let Some(client) = self.clients.get_mut(&token) else {
            return;
        };
        let (batch, waiting, value) = (&mut self.batch, &mut self.waiting, &self.value);
        let taken = client.receive(|client, asked, frame| {
            if asked.is_read && client.waiting == 0 {
                return wire::answer(&asked, value, &mut client.output);
            }
            if !asked.is_read {
                if batch.is_empty() {
                    batch.extend([0; 4]);
                }
                batch.extend_from_slice(frame);
            }
            client.waiting += 1;
            waiting.push((token, asked));
        });
        if taken.and_then(|()| client.send()).is_err() {
            // The client has gone.
            self.clients.remove(&token);
        }
    }

    /// Makes the batch durable on a majority, and answers.
    fn commit(&mut self) -> io::Result<()> {
        if let Some((length, writes)) = self.batch.split_first_chunk_mut::<4>() {
            *length = (writes.len() as u32).to_be_bytes();
            self.followers.send(&self.batch)?;
            // The followers sync theirs meanwhile.
            self.log.append(&self.batch)?;
            self.followers.wait_for_majority()?;
            self.batch.clear();
        }
        let mut answered = Vec::new();
        for (token, asked) in self.waiting.drain(..) {
            if let Some(client) = self.clients.get_mut(&token) {
                client.waiting -= 1;
                wire::answer(&asked, &self.value, &mut client.output);
                if answered.last() != Some(&token) {
                    answered.push(token);
                }
            }
        }
        for token in answered {
            let sent = self.clients.get_mut(&token).map(Client::send);
            if sent.is_some_and(|sent| sent.is_err()) {
                self.clients.remove(&token);
            }
        }
        Ok(())
    }
}

struct Client {
    stream: TcpStream,
    input: Vec<u8>,
    /// Number of valid bytes in `input`.
    filled: usize,
    output: Vec<u8>,
    is_open: bool,
    /// Requests that wait for a sync.
    waiting: usize,
}

impl Client {
    const fn new(stream: TcpStream) -> Self {
        Self {
            stream,
            input: Vec::new(),
            filled: 0,
            output: Vec::new(),
            is_open: false,
            waiting: 0,
        }
    }

    /// Reads until the socket is empty, and passes on each request with its bytes.
    fn receive(&mut self, mut take: impl FnMut(&mut Self, wire::Asked, &[u8])) -> io::Result<()> {
        loop {
            self.input.resize(self.filled + READ_BYTES, 0);
            match self.stream.read(&mut self.input[self.filled..]) {
                Ok(0) => return Err(ErrorKind::ConnectionAborted.into()),
                Ok(count) => self.filled += count,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            }
            let input = core::mem::take(&mut self.input);
            let mut at = 0;
            while let Some((body, length)) = wire::frame(&input[at..self.filled])? {
                if core::mem::replace(&mut self.is_open, true) {
                    take(self, wire::asked(body)?, &input[at..at + length]);
                } else {
                    wire::welcome(&mut self.output);
                }
                at += length;
            }
            self.input = input;
            self.input.copy_within(at..self.filled, 0);
            self.filled -= at;
        }
    }

    /// Writes as much as the socket accepts.
    fn send(&mut self) -> io::Result<()> {
        while !self.output.is_empty() {
            match self.stream.write(&self.output) {
                Ok(count) => drop(self.output.drain(..count)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::super::load::{self, Plan};
    use super::super::paths::{Numbered, Paths};
    use super::super::server::Server;
    use super::super::wire::Template;
    use super::*;

    #[test]
    fn floor_servers_answer_reads_and_writes() {
        let value = [7; 100];
        let folder = tempfile::tempdir().expect("a temporary folder");
        let floor = Floor::start(folder.path(), &value).expect("three servers");
        let plan = Plan {
            servers: &[Server::resolve(&floor.address.to_string()).expect("an address")],
            connections: 5,
            window: 4,
            reads_percent: 50,
            read: Template::get_data(),
            write: Template::set_data(&value, false),
            churn: None,
            interval: None,
            warm_up: Duration::ZERO,
            span: Duration::from_millis(200),
            pids: &[],
            floor: Some(&floor),
            seed: 1,
        };
        let paths = Paths::Numbered(Numbered::new("/bench", 10));
        let results = load::run(&plan, paths, &mut |_| {}).expect("a load");
        assert!(!results.reads.is_empty() && !results.writes.is_empty());
        assert!(results.errors.is_empty() && results.lost_connections == 0);
        assert!(0.0 < floor.cpu_seconds());
    }
}
