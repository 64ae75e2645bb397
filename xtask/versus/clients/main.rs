//! Many clients that behave like ZooKeeper's Java client, in one event loop.
//!
//! `clients SERVERS COUNTS PATH [write | recursive | children=N] [ephemerals=N] [certificate=FILE]
//! [bytes-per-second=N]`
//!
//! `COUNTS` lists how many clients start at each server. Each creates an ephemeral znode below
//! `/sessions`, and `ephemerals` more below `PATH`. It then watches `PATH` and reads it after each
//! change, unless it keeps writing `PATH`, watches it recursively, or watches its `children`, which
//! are named `partition-000000` and so on.
//! All clients together read at most `bytes-per-second`, as if they shared a link.
//!
//! Each line of input is answered with the totals in JSON, and `reset` also clears them.
//! Disconnects are logged to the standard error. The program exits when its input ends.

mod client;
mod connection;
mod timers;

use core::cmp::Reverse;
use core::error::Error;
use core::net::SocketAddr;
use core::time::Duration;
use std::collections::{BinaryHeap, VecDeque};
use std::sync::{Arc, mpsc};
use std::time::Instant;
use std::{env, io, thread};

use mio::{Events, Poll, Registry, Token, Waker};
use rustix::process::{Resource, getrlimit, setrlimit};

use self::client::Client;

/// How many clients open their first session at a time. It fits ZooKeeper's listen backlog.
const OPENING: usize = 40;
/// How many connections are served before the timers are checked again.
const READS_PER_TURN: usize = 64;
const READ_BYTES: usize = 32 << 10;
/// How much unused time a limited link may make up for, because sleeps are not exact.
const BURST: Duration = Duration::from_millis(10);
const INPUT: Token = Token(usize::MAX);

/// What each client does with the path.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Task {
    Read,
    Write,
    WatchRecursively,
    WatchChildren(usize),
}

struct Options {
    servers: Vec<SocketAddr>,
    counts: Vec<usize>,
    path: String,
    task: Task,
    ephemerals: usize,
    tls: Option<Arc<rustls::ClientConfig>>,
    bytes_per_second: Option<f64>,
}

impl Options {
    fn parse(words: &[String]) -> Result<Self, Box<dyn Error>> {
        let [servers, counts, path, rest @ ..] = words else {
            return Err("expected SERVERS COUNTS PATH".into());
        };
        let mut options = Self {
            servers: servers
                .split(',')
                .map(str::parse)
                .collect::<Result<_, _>>()?,
            counts: counts
                .split(',')
                .map(str::parse)
                .collect::<Result<_, _>>()?,
            path: path.clone(),
            task: Task::Read,
            ephemerals: 0,
            tls: None,
            bytes_per_second: None,
        };
        for word in rest {
            match word.split_once('=') {
                None if word == "write" => options.task = Task::Write,
                None if word == "recursive" => options.task = Task::WatchRecursively,
                Some(("children", count)) => options.task = Task::WatchChildren(count.parse()?),
                Some(("ephemerals", count)) => options.ephemerals = count.parse()?,
                Some(("certificate", file)) => options.tls = Some(connection::trusting(file)?),
                Some(("bytes-per-second", rate)) => options.bytes_per_second = Some(rate.parse()?),
                _ => return Err(format!("unknown option {word}").into()),
            }
        }
        Ok(options)
    }
}

#[derive(Default)]
struct Totals {
    /// Established connections that ended, whichever side closed them.
    disconnects: usize,
    /// Successful reads or writes of the path.
    requests: usize,
    /// Events of watches that are not followed by a read.
    events: usize,
    longest_write: Duration,
}

/// What all clients share.
struct Context {
    options: Options,
    registry: Registry,
    totals: Totals,
    /// How many clients have created their ephemeral znodes.
    registered: usize,
}

struct EventLoop {
    context: Context,
    clients: Vec<Client>,
    /// How many clients have been started.
    started: usize,
    /// An entry counts only if it matches the client's element of `wake_at`.
    alarms: BinaryHeap<Reverse<(Instant, usize)>>,
    wake_at: Vec<Option<Instant>>,
    /// The clients whose sockets may have data. They take turns, so they share a link evenly.
    readable: VecDeque<usize>,
    is_readable: Vec<bool>,
    link_free_at: Instant,
}

impl EventLoop {
    fn new(options: Options, registry: Registry) -> Self {
        let mut clients = Vec::new();
        for (server, count) in options.counts.iter().enumerate() {
            for _ in 0..*count {
                clients.push(Client::new(Token(clients.len()), server));
            }
        }
        Self {
            context: Context {
                options,
                registry,
                totals: Totals::default(),
                registered: 0,
            },
            started: 0,
            alarms: BinaryHeap::new(),
            wake_at: vec![None; clients.len()],
            readable: VecDeque::new(),
            is_readable: vec![false; clients.len()],
            link_free_at: Instant::now(),
            clients,
        }
    }

    fn mark_readable(&mut self, index: usize) {
        if !self.is_readable[index] {
            self.is_readable[index] = true;
            self.readable.push_back(index);
        }
    }

    /// Lets a client do what is due, and sets its next alarm.
    fn tick(&mut self, index: usize) {
        let next = self.clients[index].tick(&mut self.context, Instant::now());
        if let Some(next) = next
            && self.wake_at[index].is_none_or(|earlier| next < earlier)
        {
            self.wake_at[index] = Some(next);
            self.alarms.push(Reverse((next, index)));
        }
    }

    fn read(&mut self, buffer: &mut [u8]) {
        for _ in 0..READS_PER_TURN {
            let now = Instant::now();
            if self.link_free_at > now {
                return;
            }
            let Some(index) = self.readable.pop_front() else {
                return;
            };
            self.is_readable[index] = false;
            let length = self.clients[index].receive(&mut self.context, buffer, now);
            if length > 0 {
                self.mark_readable(index);
            }
            if let Some(rate) = self.context.options.bytes_per_second {
                let busy = Duration::from_secs_f64(length as f64 / rate);
                self.link_free_at = self.link_free_at.max(now - BURST) + busy;
            }
            self.tick(index);
        }
    }

    /// Does what is due, and returns how long the loop may sleep.
    fn turn(&mut self, buffer: &mut [u8]) -> Option<Duration> {
        self.read(buffer);
        while self.started < self.clients.len().min(self.context.registered + OPENING) {
            self.tick(self.started);
            self.started += 1;
        }
        let now = Instant::now();
        while let Some(&Reverse((at, index))) = self.alarms.peek()
            && at <= now
        {
            self.alarms.pop();
            if self.wake_at[index].take_if(|wake| *wake == at).is_some() {
                self.tick(index);
            }
        }
        let alarm = self.alarms.peek().map(|Reverse((at, _))| *at);
        let link = self.readable.front().map(|_| self.link_free_at);
        let next = alarm.into_iter().chain(link).min()?;
        Some(next.saturating_duration_since(Instant::now()))
    }

    fn report(&self) -> String {
        let count = |test: fn(&Client) -> bool| self.clients.iter().filter(|c| test(c)).count();
        let (connected, expired) = (count(Client::is_connected), count(Client::is_expired));
        let totals = &self.context.totals;
        let (disconnects, requests, events) = (totals.disconnects, totals.requests, totals.events);
        let waits = self.clients.iter().filter_map(Client::write_wait);
        let longest = waits.fold(totals.longest_write, Duration::max).as_millis();
        format!(
            "{{\"connected\":{connected},\"expired\":{expired},\"disconnects\":{disconnects},\
             \"requests\":{requests},\"events\":{events},\"longest_write_ms\":{longest}}}"
        )
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let options = Options::parse(&Vec::from_iter(env::args().skip(1)))?;
    let mut files = getrlimit(Resource::Nofile);
    files.current = files.maximum;
    setrlimit(Resource::Nofile, files)?;

    let mut poll = Poll::new()?;
    let waker = Waker::new(poll.registry(), INPUT)?;
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        for line in io::stdin().lines().map_while(Result::ok) {
            if sender.send(line).is_err() || waker.wake().is_err() {
                break;
            }
        }
        std::process::exit(0);
    });

    let mut event_loop = EventLoop::new(options, poll.registry().try_clone()?);
    let (mut events, mut buffer) = (Events::with_capacity(1_024), vec![0; READ_BYTES]);
    loop {
        match poll.poll(&mut events, event_loop.turn(&mut buffer)) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            result => result?,
        }
        for event in events.iter().filter(|event| event.token() != INPUT) {
            event_loop.mark_readable(event.token().0);
        }
        for line in lines.try_iter() {
            println!("{}", event_loop.report());
            if line == "reset" {
                event_loop.context.totals = Totals::default();
            }
        }
    }
}
