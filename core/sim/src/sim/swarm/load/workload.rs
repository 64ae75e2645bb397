//! The uneven loads. Sizes are given in a server's bytes. Meanwhile a light reader at each member
//! must be unaffected.

mod oversized;
mod rereaders;

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::iter::repeat_n;

use bytes::Bytes;
use strum::VariantArray;

use super::client::{Client, TIMEOUT};
use super::{Flow, Load, Over, Phase, TICK, WORK_PER_TICK, per_tick, scaled};
use crate::base::id::{ConnId, NodeId};
use crate::base::time::Span;
use crate::request::{Acl, CreateMode, Identity, Op, Read, ReadKind, Request, WatchMode};
use crate::sim::{Property, SimAction, place_of};

/// The time in which every job is done.
const WAIT_TIMEOUT: Span = Span::from_ms(30_000);
/// The time in which a small write is done, whatever other clients do.
const PROMPTLY: Span = Span::from_ms(200);
/// The time in which a large request is served although others hold its memory and do nothing.
const A_FEW_SECONDS: Span = Span::from_ms(5_000);
/// The speed at which a follower 80 ms away must catch up, in bytes per second on top of the
/// ongoing writes.
const CATCH_UP_SPEED: u64 = 16_000_000;

#[derive(Clone, Copy, Debug, VariantArray)]
#[doc(hidden)]
pub enum Workload {
    /// Many clients pipeline values of up to 900 kB through one member.
    LargeWrites,
    /// A session creates thousands of ephemerals below a large parent, and closes, while another
    /// lists them.
    WideParent,
    /// Many containers with long paths become empty at once.
    CleanUp,
    /// A herd lists the same children.
    Herd,
    /// A cache asks for more than may be unsent, and reads at full speed or slowly.
    Cache,
    /// One watcher stays far behind its events, and another reads nothing.
    Watchers,
    /// A follower 80 ms away has missed more than the log holds, and writes go on.
    CatchUp,
    /// All disks stall for longer than a lease while a deep pipeline waits, and another client
    /// reads nothing.
    Pipelines,
    /// A herd reads a large value promptly, and then a worker pool asks for it and reads nothing.
    StalledReaders,
    /// TTL znodes and containers are created at a high rate.
    Churn,
    /// A very long request stalls the leader for longer than an election timeout.
    LongRequest,
    /// A herd reads a large value or a list of long names over a link that needs many seconds.
    SlowLink,
    /// A worker pool stops in the middle of large requests, beside a client that sends one slowly.
    StalledWriters,
    /// An unauthenticated client starts a long request, and a client asks for more than the budget
    /// holds.
    Oversized,
    /// Slow watchers of a large transaction read values and a long list at their first events.
    Rereaders,
}

impl Workload {
    pub(super) const ALL: &[Self] = Self::VARIANTS;

    /// The smallest share of a memory budget, in MiB, under which this load harms no one.
    pub(super) const fn least_share_mib(self) -> u64 {
        match self {
            // Its tree has up to 90 MB.
            Self::CatchUp => 256,
            // The watcher that stays 5 MB behind must fit into the allowance.
            Self::Watchers => 32,
            // A budget for such requests is large.
            Self::LongRequest => 128,
            // The share under the smallest budget.
            _ => 16,
        }
    }
}

fn value(bytes: u64) -> Option<Bytes> {
    Some(vec![7; scaled(bytes)].into())
}

fn create(path: String, bytes: u64, mode: CreateMode) -> Op {
    Op::create(path, value(bytes), mode)
}

fn persistent(path: &str, bytes: u64) -> Request {
    Request::Write(create(path.into(), bytes, CreateMode::Persistent))
}

fn set(path: &str, bytes: u64) -> Request {
    Request::Write(Op::set_data(path, value(bytes), -1))
}

fn read(kind: ReadKind, path: &str, watch: bool) -> Request {
    let path = path.into();
    Request::Read(Read { kind, path, watch })
}

/// One multi that creates these children of `/a`.
fn children(numbers: core::ops::Range<u64>, mode: CreateMode) -> Request {
    let child = |number| create(format!("/a/{number}"), 0, mode);
    Request::Multi(numbers.map(child).collect())
}

fn long_path(number: u64, bytes: u64) -> String {
    format!("/{number:x<width$}", width = scaled(bytes))
}

impl Load {
    pub(super) fn run(&mut self, workload: Workload) -> Flow {
        let leader = self.sim.leader().ok_or(Over)?;
        let members = u64::from(self.sim.settings().nodes);
        let far = matches!(workload, Workload::CatchUp).then(|| NodeId(leader.0 % members + 1));
        let near: Vec<NodeId> = self.sim.nodes().filter(|id| Some(*id) != far).collect();
        for id in &near {
            let reader = self.open(*id);
            self.repeat(
                reader,
                read(ReadKind::Exists, "/", false),
                Span::from_ms(100),
            );
        }
        let at = near[self.rng.below(near.len() as u64) as usize];
        let main = self.open(at);
        match workload {
            Workload::LargeWrites => self.large_writes(main, at),
            Workload::WideParent => self.wide_parent(main, at),
            Workload::CleanUp => self.clean_up(main),
            Workload::Herd => self.herd(main, at),
            Workload::Cache => self.cache(main),
            Workload::Watchers => self.watchers(main, at),
            Workload::CatchUp => self.catch_up(main, far.ok_or(Over)?),
            Workload::Pipelines => self.pipelines(main, at),
            Workload::StalledReaders => self.stalled_readers(main, at),
            Workload::Churn => self.churn(main, at),
            Workload::LongRequest => self.long_request(leader),
            Workload::SlowLink => self.slow_link(main, at),
            Workload::StalledWriters => self.stalled_writers(main, at),
            Workload::Oversized => self.oversized(main, at),
            Workload::Rereaders => self.rereaders(main, at),
        }?;
        // Some violations appear only after a delay.
        self.pass(Span::from_ms(600))
    }

    /// Connects a client of any kind, which logs in if it must, and returns its index.
    fn open(&mut self, at: NodeId) -> usize {
        let client = Client::draw(self.sim.now(), &mut self.rng);
        let client = self.connect(client, at);
        if let Some(scheme) = self.sim.settings().node.enforce_auth.first().cloned() {
            let proof = Bytes::from_static(b"user:password");
            self.clients[client].send([Request::Auth { scheme, proof }]);
        }
        client
    }

    /// Connects a ZooKeeper client with the shortest timeout, which does not log in.
    fn open_strict(&mut self, at: NodeId) -> usize {
        self.connect(Client::strict(self.sim.now()), at)
    }

    fn connect(&mut self, client: Client, at: NodeId) -> usize {
        let index = self.clients.len();
        let port = &mut self.hosts[place_of(at)].port;
        port.open(ConnId(index as u64), &client);
        self.clients.push(client);
        index
    }

    fn repeat(&mut self, client: usize, request: Request, every: Span) {
        self.clients[client].repeats = Some((request, every, self.sim.now()));
    }

    /// Pipelines requests, and waits until the client has read all replies.
    fn ask(&mut self, client: usize, requests: impl IntoIterator<Item = Request>) -> Flow {
        self.clients[client].send(requests);
        let is_done = |load: &Self| load.clients[client].is_done();
        self.within(WAIT_TIMEOUT, "a client has all its replies", is_done)
    }

    /// Connects clients, and waits until they have sessions.
    fn open_many(&mut self, clients: u64, at: NodeId) -> Result<Vec<usize>, Over> {
        let pool: Vec<usize> = (0..clients).map(|_| self.open(at)).collect();
        pool.iter().try_for_each(|client| self.ask(*client, []))?;
        Ok(pool)
    }

    /// Has this many new clients pipeline the same requests at the same moment.
    fn ask_together(&mut self, clients: u64, at: NodeId, requests: &[Request]) -> Flow {
        let pool = self.open_many(clients, at)?;
        for client in &pool {
            self.clients[*client].send(requests.iter().cloned());
        }
        pool.iter().try_for_each(|client| self.ask(*client, []))
    }

    fn large_writes(&mut self, main: usize, at: NodeId) -> Flow {
        self.ask(main, [persistent("/a", 0)])?;
        let write = set("/a", self.rng.between(500_000, 900_000));
        let writers = [1, 4, 15, 20][self.rng.below(4) as usize];
        self.ask_together(writers, at, &vec![write; (120 / writers) as usize])
    }

    fn wide_parent(&mut self, main: usize, at: NodeId) -> Flow {
        let parent = persistent("/a", self.rng.between(500_000, 1_000_000));
        let multis =
            (0..3).map(|batch| children(batch * 700..(batch + 1) * 700, CreateMode::Ephemeral));
        self.ask(main, [parent].into_iter().chain(multis))?;
        let lister = self.open(at);
        self.ask(lister, repeat_n(read(ReadKind::Children, "/a", true), 10))?;
        self.ask(main, [Request::Close])?;
        let is_told = |load: &Self| load.clients[lister].events == 1;
        self.within(WAIT_TIMEOUT, "the watch of a long list fires", is_told)
    }

    fn clean_up(&mut self, main: usize) -> Flow {
        let paths: Vec<String> = (0..120).map(|number| long_path(number, 20_000)).collect();
        let fill = |path: &String| {
            let child = create(format!("{path}/x"), 0, CreateMode::Ephemeral);
            Request::Multi(vec![create(path.clone(), 0, CreateMode::Container), child])
        };
        self.ask(main, paths.iter().map(fill).chain([Request::Close]))?;
        let are_gone = |load: &Self| {
            let mut trees = load.sim.views().map(|view| view.machine().tree());
            trees.all(|tree| tree.expirable_count() == 0)
        };
        self.within(WAIT_TIMEOUT, "empty containers are removed", are_gone)
    }

    fn herd(&mut self, main: usize, at: NodeId) -> Flow {
        // The longest list that the node builds itself.
        let count = (self.limits.step / crate::flow::NAME_BYTES) as u64 - 1;
        let fill = children(0..count, CreateMode::Persistent);
        self.ask(main, [persistent("/a", 0), fill])?;
        let lists = vec![read(ReadKind::Children, "/a", self.rng.chance(500)); 5];
        let clients = self.rng.between(80, 120);
        let herd = self.open_many(clients, at)?;
        for client in &herd {
            self.clients[*client].send(lists.iter().cloned());
        }
        self.pass(TICK)?;
        self.clients[main].send([read(ReadKind::Exists, "/a", false)]);
        let is_done = |load: &Self| load.clients[main].is_done();
        self.within(PROMPTLY, "a small read passes a herd", is_done)?;
        herd.iter().try_for_each(|client| self.ask(*client, []))
    }

    fn cache(&mut self, main: usize) -> Flow {
        self.ask(main, [persistent("/a", 100_000)])?;
        let mut reads = 1_000;
        if self.rng.chance(500) {
            (self.clients[main].speed, reads) = (per_tick(3_000_000), 200);
        }
        // The reads wait for the write, and are then all due at once.
        let reads = repeat_n(read(ReadKind::Data, "/a", true), reads);
        self.ask(main, [persistent("/b", 0)].into_iter().chain(reads))
    }

    fn watchers(&mut self, main: usize, at: NodeId) -> Flow {
        const EVENT_BYTES: u64 = 64_000;
        let path = long_path(0, EVENT_BYTES);
        self.ask(main, [persistent(&path, 0)])?;
        let (steady, deaf) = (self.open(at), self.open(at));
        for watcher in [steady, deaf] {
            let (path, mode, since) = (path.clone(), WatchMode::Persistent, None);
            self.ask(watcher, [Request::AddWatch { path, mode, since }])?;
        }
        self.clients[steady].speed = per_tick(100 * EVENT_BYTES);
        self.clients[steady].pings = !self.clients[steady].policy.is_alive_by_reading;
        self.clients[deaf].speed = 0;
        self.ask(main, repeat_n(set(&path, 0), 80))?;
        self.repeat(main, set(&path, 0), Span::from_ms(10));
        let is_cut_off = |load: &Self| !load.clients[deaf].is_connected;
        self.within(
            WAIT_TIMEOUT,
            "a watcher that reads nothing is cut off",
            is_cut_off,
        )?;
        self.pass(Span::from_ms(6_000))
    }

    fn pipelines(&mut self, main: usize, at: NodeId) -> Flow {
        // Each shape hits a different limit: requests, the share of deep pipelines, or bytes.
        let shapes = [(0, 1_100, 200), (64, 100, 1_000), (0, 8, 900_000)];
        let (others, writes, bytes) = shapes[self.rng.below(3) as usize];
        self.ask(main, [persistent("/a", 0), persistent("/b", 100_000)])?;
        self.create_own(main, at, "/own")?;
        let deaf = self.open_strict(at);
        self.ask(deaf, [])?;
        self.clients[deaf].speed = 0;
        self.clients[deaf].send(repeat_n(read(ReadKind::Data, "/b", false), 200));
        let expired_by = self.sim.now() + Span(TIMEOUT.0 / 3 * 4) + Span::from_ms(1_200);
        // A lease starts with a report, and those go out every 500 ms.
        let phase = Span::from_ms(self.rng.below(500));
        self.pass(phase)?;
        let others = self.open_many(others, at)?;
        self.sim
            .nodes()
            .for_each(|id| self.sim.intervene(&SimAction::FreezeDisk(id)));
        for other in &others {
            self.clients[*other].send(repeat_n(set("/a", 0), 32));
        }
        self.ask(main, [Request::Ping])?;
        let invalid = read(ReadKind::Exists, "no-slash", false);
        self.clients[main].send([set("/own", 0), invalid]);
        self.clients[main].send(repeat_n(set("/own", bytes), writes));
        // Longer than a lease, and shorter than a client waits for a reply.
        let stall = Span::from_ms(self.rng.between(2_200, 2_400));
        self.pass(stall)?;
        self.sim
            .nodes()
            .for_each(|id| self.sim.intervene(&SimAction::ThawDisk(id)));
        self.ask(main, [])?;
        others
            .iter()
            .try_for_each(|client| self.ask(*client, [Request::Close]))?;
        let session = self.clients[deaf].session.ok_or(Over)?;
        let has_expired = |load: &Self| {
            let mut views = load.sim.views();
            views.all(|view| view.machine().session(session).is_none())
        };
        let limit = expired_by.since(self.sim.now());
        self.within(limit, "a client that reads nothing expires", has_expired)
    }

    /// Gives a client an identity, and a znode that only this identity may change.
    fn create_own(&mut self, client: usize, at: NodeId, path: &str) -> Flow {
        let identity = Identity {
            scheme: "x509".into(),
            id: "CN=owner".into(),
        };
        self.hosts[place_of(at)]
            .port
            .identify(ConnId(client as u64), identity);
        let mut own = create(path.into(), 0, CreateMode::Persistent);
        if let Op::Create { acl, .. } = &mut own {
            *acl = vec![Acl {
                scheme: "auth".into(),
                id: String::new(),
                ..Acl::open()
            }];
        }
        self.ask(client, [Request::Write(own)])
    }

    fn stalled_readers(&mut self, main: usize, at: NodeId) -> Flow {
        let bytes = self.rng.between(500_000, 1_000_000);
        self.ask(main, [persistent("/a", bytes), persistent("/b", 100_000)])?;
        let get = read(ReadKind::Data, "/a", self.rng.chance(500));
        let clients = self.rng.between(60, 100);
        let bystander = self.open_many(1, at)?[0];
        let pool = self.open_many(clients, at)?;
        for client in &pool {
            self.clients[*client].send([get.clone()]);
        }
        pool.iter().try_for_each(|client| self.ask(*client, []))?;
        for client in &pool {
            self.clients[*client].speed = 0;
            self.clients[*client].send(repeat_n(get.clone(), 8));
        }
        self.pass(TICK)?;
        self.clients[main].send([set("/a", bytes)]);
        self.clients[bystander].send([read(ReadKind::Data, "/b", false)]);
        let is_done = |load: &Self| load.clients[main].is_done();
        self.within(PROMPTLY, "a write passes stalled readers", is_done)?;
        let is_done = |load: &Self| load.clients[bystander].is_done();
        self.within(PROMPTLY, "a large read passes stalled readers", is_done)?;
        // It queues after the whole worker pool.
        self.pass(Span::from_ms(500))?;
        self.clients[main].send([get]);
        let is_done = |load: &Self| load.clients[main].is_done();
        self.within(A_FEW_SECONDS, "stalled readers make room", is_done)?;
        let is_closed = |load: &Self| {
            pool.iter()
                .any(|client| !load.clients[*client].is_connected)
        };
        self.within(
            Span::from_ms(1_500),
            "a stalled reader is closed",
            is_closed,
        )
    }

    fn slow_link(&mut self, main: usize, at: NodeId) -> Flow {
        // Each client must hear something while it waits for longer than its timeout.
        const SECONDS: u64 = 7;
        let (bytes, get) = if self.rng.chance(500) {
            self.ask(main, [persistent("/a", 1_000_000)])?;
            (1_000_000, read(ReadKind::Data, "/a", self.rng.chance(500)))
        } else {
            let child = |number| persistent(&format!("/a{}", long_path(number, 10_000)), 0);
            let fill = [persistent("/a", 0)].into_iter().chain((0..90).map(child));
            self.ask(main, fill)?;
            (
                912_000,
                read(ReadKind::Children, "/a", self.rng.chance(500)),
            )
        };
        let clients = self.rng.between(24, 40);
        let herd = self.open_many(clients, at)?;
        self.hosts[place_of(at)].port.bandwidth = per_tick(clients * bytes / SECONDS);
        for client in &herd {
            self.clients[*client].send([get.clone()]);
        }
        self.pass(Span::from_ms(1_000))?;
        self.clients[main].send([persistent("/b", 100), read(ReadKind::Data, "/b", false)]);
        let is_done = |load: &Self| load.clients[main].is_done();
        self.within(PROMPTLY, "small requests pass a herd", is_done)?;
        let is_served = |load: &Self| herd.iter().all(|client| load.clients[*client].is_done());
        let limit = Span::from_ms(SECONDS * 1_300 - 1_000);
        self.within(
            limit,
            "a herd is served at the speed of its link",
            is_served,
        )
    }

    fn stalled_writers(&mut self, main: usize, at: NodeId) -> Flow {
        const BYTES: u64 = 1_000_000;
        self.ask(main, [persistent("/a", 0)])?;
        let clients = self.rng.between(60, 100);
        let (pool, writers) = (self.open_many(clients, at)?, self.open_many(2, at)?);
        for client in &pool {
            self.clients[*client].stalls_at = Some(scaled(BYTES) - 1);
            self.clients[*client].send([set("/a", BYTES)]);
        }
        self.pass(Span::from_ms(100))?;
        self.clients[main].send([set("/a", 100)]);
        let is_done = |load: &Self| load.clients[main].is_done();
        self.within(PROMPTLY, "a small write passes stalled writers", is_done)?;
        // The second upload lasts longer than the stall limit of a request.
        for (writer, seconds) in writers.into_iter().zip([0, 3]) {
            let client = &mut self.clients[writer];
            // Its pings are stuck after the request.
            client.never_gives_up = true;
            client.upload_speed = per_tick(BYTES.checked_div(seconds).unwrap_or(1 << 30));
            client.send([set("/a", BYTES)]);
            let is_done = |load: &Self| load.clients[writer].is_done();
            let limit = A_FEW_SECONDS + Span::from_ms(seconds * 1_000);
            self.within(limit, "a large write passes stalled writers", is_done)?;
        }
        Ok(())
    }

    fn churn(&mut self, main: usize, at: NodeId) -> Flow {
        const EVERY: Span = Span::from_ms(50);
        /// That makes 500 per second.
        const BATCH: u64 = 25;
        /// The znodes created during one TTL, one check interval and a margin of 500 ms.
        const MOST_ZNODES: u64 = BATCH * (200 + 1_000 + 500) / EVERY.as_ms();
        self.ask(main, [persistent("/a", 0)])?;
        let other = self.open_many(1, at)?[0];
        let containers = self.rng.below(8);
        for batch in 0..50 {
            let next = self.sim.now() + EVERY;
            let mut ops = Vec::new();
            for number in 0..BATCH {
                // With long paths, a round of cleaning needs several slices.
                let path = long_path(batch * BATCH + number, 4_000);
                if number < containers {
                    let child = format!("{path}/x");
                    ops.push(create(path, 0, CreateMode::Container));
                    ops.push(create(child.clone(), 0, CreateMode::Persistent));
                    ops.push(Op::delete(child, -1));
                } else {
                    ops.push(create(path, 2_000, CreateMode::Ttl { ms: 200 }));
                }
            }
            self.clients[main].send([Request::Multi(ops)]);
            self.clients[other].send([set("/a", 0)]);
            let is_done = |load: &Self| load.clients[other].is_done();
            self.within(PROMPTLY, "a write passes the cleanup", is_done)?;
            self.pass(next.since(self.sim.now()))?;
            let trees = self.sim.views().map(|view| view.machine().tree());
            let znodes = trees.map(|tree| tree.expirable_count()).max().unwrap_or(0);
            if znodes > MOST_ZNODES {
                self.harm(format!("expired znodes pile up: {znodes} are left"));
                return Err(Over);
            }
        }
        self.ask(main, [])
    }

    fn long_request(&mut self, leader: NodeId) -> Flow {
        let writer = self.open_many(1, leader)?[0];
        let bytes = self.rng.between(9 << 20, 12 << 20);
        self.clients[writer].send([persistent("/a", bytes)]);
        self.pass(TICK)?;
        // A real server needs this long to allocate and copy the longest requests.
        let stall = Span::from_ms(self.rng.between(450, 700));
        self.hosts[place_of(leader)].owed += WORK_PER_TICK * (stall.0 / TICK.0) as usize;
        self.ask(writer, [])
    }

    fn catch_up(&mut self, main: usize, far: NodeId) -> Flow {
        const ZNODE_BYTES: u64 = 100_000;
        let znodes = self.rng.between(600, 900);
        self.sim.kill(far, 0);
        let fill = (0..znodes).map(|number| persistent(&format!("/{number}"), ZNODE_BYTES));
        self.ask(main, fill)?;
        let (min, max) = (Span::from_ms(40), Span::from_ms(41));
        for near in self.sim.nodes().filter(|id| *id != far) {
            for link in [Some((near, far)), Some((far, near))] {
                self.sim.intervene(&SimAction::Delay { link, min, max });
            }
        }
        // 4 MB per second.
        self.repeat(main, set("/0", ZNODE_BYTES), Span::from_ms(25));
        self.sim.boot(far);
        self.take_over(far);
        let limit = Span::from_ms(2_000 + 1_000 * znodes * ZNODE_BYTES / CATCH_UP_SPEED);
        let behind = |load: &Self| {
            let applied = load.sim.node(far).map_or(0, |view| view.applied().0);
            load.sim.committed().0 - applied
        };
        if self.wait_for_phase(limit, |load| behind(load) < 20)? {
            return Ok(());
        }
        let (entries, ms) = (behind(self), limit.as_ms());
        let text = format!("member {far} is {entries} entries behind after {ms} ms");
        self.sim.breach(Property::FollowerCatchesUp, text);
        Err(Over)
    }
}
