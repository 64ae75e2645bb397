//! The load generator: many connections on one thread, with readiness events from mio. Reading the
//! clock once for each batch of replies keeps its own CPU time far below that of the fastest
//! server.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Read, Write};
use std::time::Instant;

use hdrhistogram::Histogram;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Registry, Token};

use super::floor::Floor;
use super::paths::Paths;
use super::server::{Server, Stream};
use super::wire::{self, Session, Template};
use super::{histogram, usage};

/// Free space in the buffer for each read.
const READ_BYTES: usize = 64 << 10;
/// Pause before a lost connection is opened again.
const REOPEN: Duration = Duration::from_millis(20);
/// Time limit for opening the sessions of all connections.
const OPEN_LIMIT: Duration = Duration::from_secs(30);
/// Time limit for the last replies and for closing the sessions.
const CLOSE_LIMIT: Duration = Duration::from_secs(3);
/// Longest pause in an open loop.
const OFFER_EVERY: Duration = Duration::from_millis(1);
/// Time between two reports of progress.
const REPORT_EVERY: Duration = Duration::from_millis(100);

pub(super) struct Plan<'a> {
    pub(super) servers: &'a [Server],
    pub(super) connections: usize,
    /// Number of outstanding requests on each connection.
    pub(super) window: usize,
    /// Percentage of reads.
    pub(super) reads_percent: u32,
    pub(super) read: Template,
    pub(super) write: Template,
    pub(super) churn: Option<Churn>,
    /// In an open loop, the time between two requests of one connection.
    pub(super) interval: Option<Duration>,
    pub(super) warm_up: Duration,
    pub(super) span: Duration,
    /// Process ids of servers whose CPU time is measured.
    pub(super) pids: &'a [u32],
    /// The servers, if they are threads of this process.
    pub(super) floor: Option<&'a Floor>,
    pub(super) seed: u64,
}

/// Each connection creates and deletes a znode in turn, with this percentage of its requests.
pub(super) struct Churn {
    pub(super) percent: u32,
    pub(super) create: Template,
    pub(super) delete: Template,
    /// Distinguishes this run's znodes from those of others.
    pub(super) run: u32,
}

pub(super) struct Results {
    pub(super) seconds: f64,
    /// Latencies of reads in ns. The number of values is the number of operations.
    pub(super) reads: Histogram<u64>,
    /// Latencies of writes in ns.
    pub(super) writes: Histogram<u64>,
    /// Number of refused requests by ZooKeeper's error code.
    pub(super) errors: BTreeMap<i32, u64>,
    pub(super) lost_connections: u64,
    pub(super) client_cpu: f64,
    pub(super) server_cpu: f64,
}

/// Progress of a run, for the progress bar.
pub(super) enum Stage {
    Opening,
    WarmUp,
    Measuring { elapsed: Duration, operations: u64 },
}

pub(super) fn run(
    plan: &Plan<'_>,
    paths: Paths,
    progress: &mut dyn FnMut(Stage),
) -> io::Result<Results> {
    Load::new(plan, paths)?.run(progress)
}

struct Load<'a> {
    plan: &'a Plan<'a>,
    poll: Poll,
    events: Events,
    conns: Vec<Conn>,
    shared: Shared<'a>,
}

/// State that all connections share.
struct Shared<'a> {
    plan: &'a Plan<'a>,
    paths: Paths,
    reads: Histogram<u64>,
    writes: Histogram<u64>,
    errors: BTreeMap<i32, u64>,
    lost_connections: u64,
    random: u64,
    count: u64,
    /// Whether each reply is followed by a new request.
    refill: bool,
}

impl<'a> Load<'a> {
    fn new(plan: &'a Plan<'a>, paths: Paths) -> io::Result<Self> {
        let poll = Poll::new()?;
        let open = |at| Conn::open(at, &plan.servers[at % plan.servers.len()], poll.registry());
        let conns = (0..plan.connections).map(open).collect::<io::Result<_>>()?;
        let shared = Shared {
            plan,
            paths,
            reads: histogram::latencies(),
            writes: histogram::latencies(),
            errors: BTreeMap::new(),
            lost_connections: 0,
            random: plan.seed | 1,
            count: 0,
            refill: true,
        };
        Ok(Self {
            plan,
            poll,
            events: Events::with_capacity(1_024),
            conns,
            shared,
        })
    }

    fn run(mut self, progress: &mut dyn FnMut(Stage)) -> io::Result<Results> {
        progress(Stage::Opening);
        let limit = Instant::now() + OPEN_LIMIT;
        while !self.conns.iter().all(Conn::is_open) {
            if limit <= Instant::now() {
                let open = self.conns.iter().filter(|conn| conn.is_open()).count();
                let text = format!("{open} of {} connections have a session", self.conns.len());
                return Err(io::Error::new(io::ErrorKind::TimedOut, text));
            }
            self.turn()?;
        }
        progress(Stage::WarmUp);
        let limit = Instant::now() + self.plan.warm_up;
        while Instant::now() < limit {
            self.turn()?;
        }
        let results = self.measure(progress)?;
        self.close()?;
        Ok(results)
    }

    fn measure(&mut self, progress: &mut dyn FnMut(Stage)) -> io::Result<Results> {
        self.shared.reset_statistics();
        let (server_cpu, client_cpu) = self.cpu_seconds()?;
        let start = Instant::now();
        let mut reported = start;
        let elapsed = loop {
            self.turn()?;
            let now = Instant::now();
            if self.plan.span <= now - start {
                break now - start;
            }
            if REPORT_EVERY <= now - reported {
                reported = now;
                progress(Stage::Measuring {
                    elapsed: now - start,
                    operations: self.shared.operations(),
                });
            }
        };
        let after = self.cpu_seconds()?;
        Ok(Results {
            seconds: elapsed.as_secs_f64(),
            reads: self.shared.reads.clone(),
            writes: self.shared.writes.clone(),
            errors: self.shared.errors.clone(),
            lost_connections: self.shared.lost_connections,
            client_cpu: after.1 - client_cpu,
            server_cpu: after.0 - server_cpu,
        })
    }

    /// CPU time of the servers and of this load generator so far.
    fn cpu_seconds(&self) -> io::Result<(f64, f64)> {
        let floor = self.plan.floor.map_or(0.0, Floor::cpu_seconds);
        let own = usage::of_process()?.as_secs_f64() - floor;
        Ok((usage::cpu_seconds(self.plan.pids)? + floor, own))
    }

    /// Waits for events and handles them.
    fn turn(&mut self) -> io::Result<()> {
        let pause = self.plan.interval.map_or(REOPEN, |_| OFFER_EVERY);
        match self.poll.poll(&mut self.events, Some(pause)) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(()),
            result => result?,
        }
        for event in &self.events {
            self.conns[event.token().0].proceed(&mut self.shared);
        }
        for (at, conn) in self.conns.iter_mut().enumerate() {
            if let Some(interval) = self.plan.interval.filter(|_| self.shared.refill) {
                conn.offer(interval, &mut self.shared);
            }
            if conn.reopen_at.is_some_and(|due| due <= Instant::now()) && self.shared.refill {
                // Use the next server, as clients do.
                conn.hops += 1;
                let server = &self.plan.servers[(at + conn.hops) % self.plan.servers.len()];
                *conn = Conn {
                    hops: conn.hops,
                    ..Conn::open(at, server, self.poll.registry())?
                };
            }
        }
        Ok(())
    }

    /// Waits for the outstanding replies, then closes the sessions.
    fn close(&mut self) -> io::Result<()> {
        self.shared.refill = false;
        let limit = Instant::now() + CLOSE_LIMIT;
        while !self.conns.iter().all(Conn::is_idle) && Instant::now() < limit {
            self.turn()?;
        }
        let close = Template::close();
        for conn in self.conns.iter_mut().filter(|conn| conn.is_open()) {
            if let Some(path) = conn.created.take() {
                conn.request(&Template::delete(), &path, 0, Instant::now());
            }
            conn.request(&close, b"", 0, Instant::now());
            conn.proceed(&mut self.shared);
        }
        while !self.conns.iter().all(Conn::is_idle) && Instant::now() < limit {
            self.turn()?;
        }
        Ok(())
    }
}

impl Shared<'_> {
    fn operations(&self) -> u64 {
        self.reads.len() + self.writes.len()
    }

    /// Resets the statistics.
    fn reset_statistics(&mut self) {
        self.reads.reset();
        self.writes.reset();
        self.errors.clear();
        self.lost_connections = 0;
    }

    fn record(&mut self, request: &Outstanding, error: i32, now: Instant) {
        if error == 0 {
            let latencies = if request.is_read {
                &mut self.reads
            } else {
                &mut self.writes
            };
            latencies.saturating_record((now - request.sent).as_nanos() as u64);
        } else {
            *self.errors.entry(error).or_default() += 1;
        }
    }

    /// A random number below `bound`, from xorshift64*.
    fn below(&mut self, bound: u32) -> u32 {
        self.random ^= self.random >> 12;
        self.random ^= self.random << 25;
        self.random ^= self.random >> 27;
        let mixed = self.random.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 32;
        ((mixed * u64::from(bound)) >> 32) as u32
    }
}

struct Conn {
    number: usize,
    stream: Stream<TcpStream>,
    login: Vec<u8>,
    state: State,
    input: Vec<u8>,
    /// Number of valid bytes in `input`.
    filled: usize,
    output: Vec<u8>,
    /// Number of bytes of `output` that have been sent.
    sent: usize,
    /// Requests without a reply, in the order of their numbers.
    outstanding: VecDeque<Outstanding>,
    xid: i32,
    /// Time of the next attempt to connect, if the connection is lost.
    reopen_at: Option<Instant>,
    /// Number of changes to another server.
    hops: usize,
    /// The znode that this connection has created, and will delete next.
    created: Option<Vec<u8>>,
    /// When the next request is due in an open loop.
    due: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Connecting,
    Handshake,
    Open,
    Lost,
}

struct Outstanding {
    xid: i32,
    sent: Instant,
    is_read: bool,
}

impl Conn {
    fn open(at: usize, server: &Server, registry: &Registry) -> io::Result<Self> {
        let mut stream = TcpStream::connect(server.address)?;
        registry.register(
            &mut stream,
            Token(at),
            Interest::READABLE | Interest::WRITABLE,
        )?;
        Ok(Self {
            number: at,
            stream: server.stream(stream)?,
            login: server.login.clone(),
            state: State::Connecting,
            input: vec![0; READ_BYTES],
            filled: 0,
            output: Vec::new(),
            sent: 0,
            outstanding: VecDeque::new(),
            xid: 1,
            reopen_at: None,
            hops: 0,
            created: None,
            due: Instant::now(),
        })
    }

    fn is_open(&self) -> bool {
        self.state == State::Open
    }

    fn is_idle(&self) -> bool {
        !self.is_open() || self.outstanding.is_empty()
    }

    /// Reads, handles replies and writes until the socket would block.
    fn proceed(&mut self, shared: &mut Shared<'_>) {
        if self.state == State::Lost {
            return;
        }
        if self.attempt(shared).is_err() {
            if self.is_open() && shared.refill {
                shared.lost_connections += 1;
            }
            self.state = State::Lost;
            self.reopen_at = Some(Instant::now() + REOPEN);
        }
    }

    fn attempt(&mut self, shared: &mut Shared<'_>) -> io::Result<()> {
        if self.state == State::Connecting {
            match self.stream.socket.peer_addr() {
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::NotConnected => {
                    return self.stream.socket.take_error()?.map_or(Ok(()), Err);
                }
                Err(error) => return Err(error),
            }
            self.stream.socket.set_nodelay(true)?;
            self.output = wire::connect(&Session::default(), super::link::SESSION_MS);
            self.state = State::Handshake;
        }
        self.receive(shared)?;
        match self.send() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(()),
            result => result,
        }
    }

    fn receive(&mut self, shared: &mut Shared<'_>) -> io::Result<()> {
        loop {
            if self.input.len() - self.filled < READ_BYTES / 2 {
                self.input.resize(self.filled + READ_BYTES, 0);
            }
            let room = self.input.len() - self.filled;
            let count = match self.stream.read(&mut self.input[self.filled..]) {
                Ok(0) => return Err(io::ErrorKind::ConnectionAborted.into()),
                Ok(count) => count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            };
            self.filled += count;
            self.take_frames(shared)?;
            // A read that does not fill the buffer has emptied the socket. New data causes a new
            // event.
            if count < room && self.stream.is_plain() {
                return Ok(());
            }
        }
    }

    fn take_frames(&mut self, shared: &mut Shared<'_>) -> io::Result<()> {
        let now = Instant::now();
        let mut taken = 0;
        while let Some((body, length)) = wire::frame(&self.input[taken..self.filled])? {
            if self.state == State::Handshake {
                if Session::parse(body)?.is_none() {
                    return Err(io::Error::other("the server did not open a session"));
                }
                self.state = State::Open;
                self.due = now;
                self.output.extend(&self.login);
                for _ in 0..shared.plan.window {
                    self.request_any(now, shared);
                }
            } else if let (xid, error) = wire::reply(body)?
                && (xid, error) != (wire::AUTH_XID, 0)
            {
                let request = self
                    .outstanding
                    .pop_front()
                    .filter(|request| request.xid == xid);
                let Some(request) = request else {
                    return Err(io::Error::other("a reply is out of order"));
                };
                shared.record(&request, error, now);
                if shared.refill && shared.plan.interval.is_none() {
                    self.request_any(now, shared);
                }
            }
            taken += length;
        }
        self.input.copy_within(taken..self.filled, 0);
        self.filled -= taken;
        Ok(())
    }

    /// Sends the requests that are due in an open loop. Those that the socket does not accept yet
    /// are sent later, and count from when they were due.
    fn offer(&mut self, interval: Duration, shared: &mut Shared<'_>) {
        if !self.is_open() || !self.output.is_empty() {
            return;
        }
        let now = Instant::now();
        while self.due <= now && self.output.len() < READ_BYTES {
            self.request_any(self.due, shared);
            self.due += interval;
        }
        if !self.output.is_empty() {
            self.proceed(shared);
        }
    }

    /// Queues a random request.
    fn request_any(&mut self, now: Instant, shared: &mut Shared<'_>) {
        let plan = shared.plan;
        if let Some(churn) = &plan.churn
            && shared.below(100) < churn.percent
        {
            if let Some(path) = self.created.take() {
                self.request(&churn.delete, &path, 0, now);
            } else {
                let path = shared.paths.temporary(churn.run, self.number);
                self.request(&churn.create, &path, 0, now);
                self.created = Some(path);
            }
            return;
        }
        let is_read = shared.below(100) < plan.reads_percent;
        let request = if is_read { &plan.read } else { &plan.write };
        let random = shared.below(shared.paths.count());
        shared.count += 1;
        self.request(request, shared.paths.next(random), shared.count, now);
    }

    fn request(&mut self, request: &Template, path: &[u8], count: u64, now: Instant) {
        request.put(self.xid, path, count, &mut self.output);
        self.outstanding.push_back(Outstanding {
            xid: self.xid,
            sent: now,
            is_read: request.is_read(),
        });
        self.xid = self.xid.wrapping_add(1);
    }

    fn send(&mut self) -> io::Result<()> {
        while self.sent < self.output.len() {
            self.sent += self.stream.write(&self.output[self.sent..])?;
        }
        self.output.clear();
        self.sent = 0;
        self.stream.flush()
    }
}
