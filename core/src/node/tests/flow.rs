//! Windows between members, and limits on what one command or reply may hold.

use alloc::collections::VecDeque;

use super::*;
use crate::raft::message::Message as RaftMessage;

const CONN: ConnId = ConnId(1);
const LEADER: usize = 0;
const FOLLOWER: usize = 1;
const FAR: usize = 2;

/// Three members with perfect disks. Time passes in steps of a millisecond.
struct Trio {
    nodes: Vec<Node>,
    now: Time,
    /// The inputs on their way to each member, with their times of arrival.
    inputs: [VecDeque<(Time, Input)>; 3],
    /// The delay of messages to each member; `None` if they are lost.
    delay_ms: [Option<u64>; 3],
    /// Whether the disks report writes.
    syncs: bool,
    unsynced: [Option<Input>; 3],
    /// How many of the next messages with forwarded commands are lost.
    lose_forwards: usize,
    forwarded_bytes: usize,
    /// The snapshots of which a first part was sent.
    snapshots_sent: Vec<LogId>,
    replies: usize,
}

impl Trio {
    fn new(change: impl Fn(&mut Config)) -> Self {
        let now = Time(1_000_000_000_000);
        let boot = |id: u64| {
            let mut config = Config::new(NodeId(id), (1..=3).map(NodeId).collect());
            change(&mut config);
            Node::boot(config, Boot::default(), [id as u8; 32], now).unwrap()
        };
        let mut trio = Self {
            nodes: (1..=3).map(boot).collect(),
            now,
            inputs: Default::default(),
            delay_ms: [Some(0); 3],
            syncs: true,
            unsynced: Default::default(),
            lose_forwards: 0,
            forwarded_bytes: 0,
            snapshots_sent: Vec::new(),
            replies: 0,
        };
        let (tag, wish) = (0, Admin::Campaign);
        trio.tell(LEADER, Notice::FoundingLevel(FEATURE_LEVEL).into());
        trio.tell(LEADER, Input::Admin { tag, wish });
        trio.pass(100);
        let (conn, address) = (CONN, String::new());
        trio.tell(FOLLOWER, Input::ClientOpened { conn, address });
        let timeout_ms = 40_000;
        trio.ask(Request::Connect(Connect {
            timeout_ms,
            ..hello()
        }));
        trio.pass(20);
        trio.ask(write("create /a"));
        trio.pass(20);
        assert_eq!(mem::take(&mut trio.replies), 2);
        trio.forwarded_bytes = 0;
        trio
    }

    fn tell(&mut self, member: usize, input: Input) {
        let due = self.inputs[member].partition_point(|(at, _)| *at <= self.now);
        self.inputs[member].insert(due, (self.now, input));
    }

    /// Sends a request through the follower.
    fn ask(&mut self, request: Request) {
        let (conn, tag) = (CONN, 0);
        let input = Input::Client { conn, tag, request };
        self.tell(FOLLOWER, input);
    }

    fn set(&mut self, bytes: usize) {
        self.ask(write(&format!("set /a {}", "x".repeat(bytes))));
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms {
            self.now += Span::from_ms(1);
            (0..3).for_each(|member| self.step(member));
        }
    }

    fn step(&mut self, member: usize) {
        let (mut inputs, mut out) = (Vec::new(), Vec::new());
        inputs.extend(self.unsynced[member].take_if(|_| self.syncs));
        while let Some((_, input)) = self.inputs[member].pop_front_if(|(at, _)| *at <= self.now) {
            inputs.push(input);
        }
        self.nodes[member].step(self.now, inputs, &mut out);
        for output in out {
            match output {
                Output::Write { id, .. } => self.unsynced[member] = Some(Input::Written(id)),
                Output::Save { id, .. } => self.tell(member, Input::Saved(id)),
                Output::Send { to, message } => self.send(member, to.0 as usize - 1, message),
                Output::Reply { reply, .. } => self.replies += usize::from(reply.result.is_ok()),
                Output::Hangup { .. } | Output::Halt(_) => panic!("{output:?}"),
                _ => {}
            }
        }
    }

    fn send(&mut self, from: usize, to: usize, message: Message) {
        match &message {
            Message::Forward { commands, .. } if !message.is_signal() && !commands.is_empty() => {
                self.forwarded_bytes += commands.iter().map(Bytes::len).sum::<usize>();
                if 0 < self.lose_forwards {
                    self.lose_forwards -= 1;
                    return;
                }
            }
            Message::Raft(RaftMessage::SnapshotPart { last, cursor, .. }) if cursor.is_empty() => {
                self.snapshots_sent.push(*last);
            }
            _ => {}
        }
        if let Some(delay) = self.delay_ms[to] {
            let from = NodeId(from as u64 + 1);
            let arrives = self.now + Span::from_ms(delay);
            self.inputs[to].push_back((arrives, Input::Peer { from, message }));
        }
    }

    fn last(&self, member: usize) -> u64 {
        self.nodes[member].view().last().index.0
    }

    /// Makes the far member miss 200 znodes, which fill about 100 parts of the leader's snapshot, and reconnects it 80 ms
    /// away.
    fn with_far_member_behind() -> Self {
        let mut trio = Self::new(|config| {
            (config.compact_bytes, config.keep_bytes) = (40_000, 0);
            config.snapshot_part_bytes = 400;
        });
        trio.delay_ms[FAR] = None;
        for number in 0..200 {
            trio.ask(write(&format!("create /{number:x<200}")));
        }
        trio.pass(500);
        trio.delay_ms[FAR] = Some(80);
        trio
    }
}

#[test]
fn a_follower_forwards_one_window_and_repeats_nothing_to_a_slow_leader() {
    let mut trio = Trio::new(|config| config.inflight_bytes = 10_000);
    let before = trio.last(LEADER);
    trio.syncs = false;
    (0..50).for_each(|_| trio.set(1_000));
    trio.pass(3_000);
    assert!((9_000..=10_000).contains(&trio.forwarded_bytes));
    trio.syncs = true;
    trio.pass(200);
    assert_eq!((trio.replies, trio.last(LEADER) - before), (50, 50));
}

#[test]
fn a_follower_repeats_only_the_commands_after_a_gap() {
    let mut trio = Trio::new(|_| {});
    let before = trio.last(LEADER);
    trio.syncs = false;
    for lost in [0, 1, 0] {
        trio.lose_forwards = lost;
        trio.set(1_000);
        trio.pass(5);
    }
    trio.pass(1_000);
    trio.syncs = true;
    trio.pass(50);
    assert_eq!((trio.replies, trio.last(LEADER) - before), (3, 3));
    assert_eq!(trio.forwarded_bytes / 1_000, 5);
}

#[test]
fn a_snapshot_needs_far_fewer_round_trips_than_it_has_parts() {
    let mut trio = Trio::with_far_member_behind();
    trio.pass(20 * 80);
    assert_eq!(trio.last(FAR), trio.last(LEADER));
}

#[test]
fn one_snapshot_is_enough_although_the_log_grows_meanwhile() {
    let mut trio = Trio::with_far_member_behind();
    // Each second brings several times the entries at which the leader takes a snapshot.
    for _ in 0..600 {
        trio.set(700);
        trio.pass(5);
    }
    assert_eq!(trio.snapshots_sent.len(), 1, "{:?}", trio.snapshots_sent);
    assert!(trio.last(LEADER) - trio.last(FAR) < 40);
}

#[test]
fn many_sessions_expire_in_entries_that_fit() {
    let mut alone = Alone::with(|config| config.request_bytes = 300);
    for _ in 0..200 {
        alone.open();
    }
    alone.pass(11_000);
    assert_eq!(alone.node.view().machine().session_count(), 0);
    assert!(alone.largest_entry() <= 300);
}

#[test]
fn a_multi_read_for_more_than_64_mib_is_refused() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    let set = write(&format!("set /a {}", "x".repeat(1_000_000)));
    alone.ask(conn, set).unwrap();
    let Request::Read(get) = read(ReadKind::Data, "/a", false) else {
        unreachable!()
    };
    let mut ask = |count| alone.ask(conn, Request::MultiRead(vec![get.clone(); count]));
    assert!(ask(67).is_ok());
    assert_eq!(ask(68).err(), Some(Error::QuotaExceeded));
}
