use alloc::sync::Arc;
use alloc::task::Wake;
use alloc::{format, vec};
use core::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::*;
use crate::internal::test_cluster::TestCluster;
use crate::node::{NodeInput, View};
use crate::request::{CreateMode, Op, Read, ReadKind, WatchMode};

const WRITER: ConnId = ConnId(1);
const WATCHER: ConnId = ConnId(2);

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Relaxed);
    }
}

struct IdleSocket;

impl Socket for IdleSocket {
    fn has_room(&self) -> bool {
        true
    }

    fn is_closed(&self) -> bool {
        false
    }

    fn unread(&self) -> usize {
        0
    }

    fn unacknowledged(&self) -> Option<usize> {
        None
    }
}

/// One member with an allowance of 4 MiB, a writer, and a client that watches everything.
struct Member {
    cluster: TestCluster,
    all: Connections,
    woken: Arc<Woken>,
    transactions: usize,
}

impl Host for Member {
    fn now(&self) -> Time {
        self.cluster.now
    }

    fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> R {
        look(self.cluster.nodes[0].view())
    }
}

impl Member {
    fn new() -> Self {
        // Few events then fit into a step.
        let mut cluster = TestCluster::new(1, |config| config.append_bytes = 32 << 10);
        cluster.tell(0, NodeInput::DeferRepliesFrom(50_000));
        cluster.connect(0, WRITER, "");
        cluster.connect(0, WATCHER, "");
        let (path, mode, since) = ("/".into(), WatchMode::Recursive, None);
        let watch = Request::AddWatch { path, mode, since };
        cluster.ask(0, WATCHER, watch).unwrap();
        let limits = Limits::default().within(Some(16 << 20));
        Self {
            cluster,
            all: Connections::new(limits, Waker::noop().clone()),
            woken: Arc::default(),
            transactions: 0,
        }
    }

    fn open(&self, conn: ConnId) -> Connection {
        let policy = Policy {
            is_alive_by_reading: true,
            accepts_early_pongs: true,
            is_json: false,
        };
        let mut connection = Connection::new(&self.all, policy, Waker::noop());
        connection.attach(conn);
        connection.open_session(40_000);
        connection
    }

    fn sleep(&self, connection: &mut Connection) {
        self.woken.0.store(false, Relaxed);
        let waker = Arc::clone(&self.woken).into();
        connection.sleep(0, &waker, &IdleSocket, self);
    }

    fn step(&mut self, is_congested: bool) {
        self.cluster.nodes[0].report_congestion(|_| is_congested);
        self.cluster.tick();
        self.all.begin_step(&mut Vec::new());
        self.with_view(|view| self.all.end_step(view, self.now(), true));
    }

    /// Applies a write, while the watcher's socket is full.
    fn write(&mut self, request: Request) {
        self.cluster.tell(0, NodeInput::client(WRITER, 1, request));
        (0..500).for_each(|_| self.step(true));
    }

    /// Leaves the node with many events for the watcher.
    fn burst(&mut self) {
        self.transactions += 1;
        let path = |number| format!("/{}-{number}", self.transactions);
        let create = |number| Op::create(path(number), None, CreateMode::Persistent);
        self.write(Request::Multi((0..3_000).map(create).collect()));
        assert!(self.holds_output());
    }

    fn holds_output(&self) -> bool {
        self.with_view(|view| !view.held_range(WATCHER).is_empty())
    }
}

fn incoming(request: Request) -> Incoming {
    Incoming {
        tag: 1,
        request: request.into(),
        length: 20,
    }
}

fn get() -> Incoming {
    incoming(Request::Read(Read::new(ReadKind::Data, "/")))
}

#[test]
fn a_read_waits_for_the_events_before_it_and_a_ping_does_not() {
    let mut member = Member::new();
    let (mut watcher, mut other) = (member.open(WATCHER), member.open(WRITER));
    member.burst();
    assert!(other.admit(get(), &member).is_some());
    assert!(watcher.admit(get(), &member).is_none());
    assert!(!watcher.wants_request() && watcher.may_ping_overtake());
    member.sleep(&mut watcher);
    while member.holds_output() {
        assert!(!member.woken.0.load(Relaxed));
        member.step(false);
    }
    assert!(member.woken.0.load(Relaxed));
    assert!(watcher.admit_held(&member).is_some());
}

#[test]
fn a_watcher_that_never_catches_up_can_still_read() {
    let mut member = Member::new();
    let mut watcher = member.open(WATCHER);
    member.burst();
    assert!(watcher.admit(get(), &member).is_none());
    member.sleep(&mut watcher);
    member.burst();
    member.burst();
    while !member.woken.0.load(Relaxed) {
        assert!(watcher.admit_held(&member).is_none());
        member.step(false);
    }
    assert!(member.holds_output());
    assert!(watcher.admit_held(&member).is_some());
    assert!(watcher.admit(get(), &member).is_some());

    while member.holds_output() {
        member.step(false);
    }
    member.burst();
    assert!(watcher.admit(get(), &member).is_none(), "it waits again");
}

#[test]
fn a_frozen_tree_that_waits_counts_as_the_tree_changes() {
    let mut member = Member::new();
    let watcher = member.open(WATCHER);
    let value = || Some(vec![7; 1_000_000].into());
    let paths = Vec::from_iter((0..8).map(|number| format!("/{number}")));
    for path in &paths {
        member.write(Request::Write(Op::create(
            path,
            value(),
            CreateMode::Persistent,
        )));
    }
    member.burst();
    // As if the read had passed just before the transaction was applied.
    let list = Request::Read(Read::new(ReadKind::Children, "/"));
    member.cluster.tell(0, NodeInput::client(WATCHER, 1, list));
    (0..2_000).for_each(|_| member.step(true));
    assert_eq!(watcher.account.check(), Ok(()));
    for path in &paths {
        member.write(Request::Write(Op::set_data(path, value(), -1)));
    }
    (0..2_000).for_each(|_| member.step(true));
    assert_eq!(watcher.account.check(), Err(Eviction::TooManyEvents));
}

#[test]
fn few_costly_reads_wait_for_the_other_thread() {
    let member = Member::new();
    let costly = || {
        incoming(Request::MultiRead(vec![
            Read::new(ReadKind::Exists, "/");
            2_000
        ]))
    };
    let mut connections = Vec::from_iter((0..10).map(|_| member.open(WRITER)));
    let admitted = connections.iter_mut().filter_map(|connection| {
        member.all.renew_portion();
        connection.admit(costly(), &member)
    });
    assert_eq!(admitted.count(), 3);
    assert!(connections[3].may_ping_overtake());
}

#[test]
fn a_small_write_waits_for_room() {
    let mut member = Member::new();
    let mut writer = member.open(WRITER);
    let write = || Incoming {
        length: 2_500,
        ..incoming(Request::Write(Op::set_data("/", None, -1)))
    };
    let room = member.with_view(|view| view.settings().pending_bytes);
    let admitted = (0..room).take_while(|_| writer.admit(write(), &member).is_some());
    assert!((room / 3_000..room / 2_500).contains(&(admitted.count() as u64)));
    member.sleep(&mut writer);
    member.step(false);
    assert!(member.woken.0.load(Relaxed) && writer.admit_held(&member).is_some());
}

#[test]
fn a_step_wakes_only_a_portion_of_its_connections_at_once() {
    let member = Member::new();
    let mut connections = Vec::from_iter((0..1_500).map(|_| member.open(WATCHER)));
    let flags = Vec::from_iter(connections.iter_mut().map(|connection| {
        let woken = Arc::<Woken>::default();
        connection.sleep(0, &Arc::clone(&woken).into(), &IdleSocket, &member);
        connection.add_output();
        woken
    }));
    for expected in [512, 1_024, 1_500] {
        let woken = flags.iter().filter(|woken| woken.0.load(Relaxed));
        assert_eq!(woken.count(), expected);
        member.all.renew_portion();
    }
    assert!(!connections[511].has_backlog() && connections[512].has_backlog());
}

#[test]
fn a_long_request_is_received_only_after_a_login() {
    let member = Member::new();
    let limit = member.all.limits().before_login;
    let size = |connection: &mut Connection, announced| {
        let input = Buffered {
            announced,
            ..Buffered::default()
        };
        let size = connection.read_size(input, &member);
        size.map(|size| size > 0).map_err(|long| long.limit)
    };
    assert_eq!(size(&mut member.open(WRITER), usize::MAX), Ok(true));
    let mut stranger = member.open(ConnId(9));
    assert_eq!(size(&mut stranger, limit), Ok(true));
    assert_eq!(size(&mut stranger, limit + 1), Err(limit));
    stranger.count_request(20);
    assert_eq!(
        size(&mut stranger, limit + 1),
        Ok(false),
        "it may be a login"
    );
    stranger.add_reply(20);
    assert_eq!(size(&mut stranger, limit + 1), Err(limit));
    let mut fresh = Connection::new(&member.all, stranger.policy, Waker::noop());
    assert_eq!(size(&mut fresh, 4_096), Ok(true));
    assert_eq!(size(&mut fresh, 4_097), Err(4_096));
}
