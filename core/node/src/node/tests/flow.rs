//! Windows between members, and limits on what one command or reply may hold.

mod catching_up;
mod deadlines;
mod dropped_requests;
mod large;
mod levels;
mod memory;
mod old_data;
mod promotions;
mod removals;
mod session_leases;
mod transfers;

use super::*;
use crate::config::MAX_REQUEST_BYTES;
use crate::members;
use crate::raft::message::Message as RaftMessage;
use crate::request::Op;
use crate::service::command::{Mirror, MirroredChange, Reconfigure};

const CONN: ConnId = ConnId(1);
const LEADER: usize = 0;
const FOLLOWER: usize = 1;
const FAR: usize = 2;

/// Three members whose links and disks can be slow. Time passes in steps of a millisecond.
struct Trio {
    cluster: TestCluster,
    /// The delay of messages to each member; `None` if they are lost.
    delay_ms: [Option<u64>; 3],
    /// Whether the disks report writes.
    syncs: bool,
    unsynced: [Option<NodeInput>; 3],
    /// How long each disk takes for a part of a snapshot.
    save_ms: [u64; 3],
    /// How many of the next messages with forwarded commands are lost.
    lose_forwards: usize,
    forwarded_bytes: usize,
    /// The bytes of the long messages for the far member.
    far_bytes: u64,
    /// If set, entries and snapshot parts for the far member queue on a link of 250 KB/s, which is
    /// busy until then.
    narrow_link: Option<Time>,
    /// The snapshots of which a first part was sent.
    snapshots_sent: Vec<LogId>,
    replies: usize,
    errors: Vec<Error>,
    expected_hangup: Option<CloseCause>,
    /// The results of operators' requests, with their tags.
    done: Vec<(u64, Result<(), String>)>,
}

impl Deref for Trio {
    type Target = TestCluster;

    fn deref(&self) -> &TestCluster {
        &self.cluster
    }
}

impl DerefMut for Trio {
    fn deref_mut(&mut self) -> &mut TestCluster {
        &mut self.cluster
    }
}

impl Trio {
    fn new(change: impl Fn(&mut NodeConfig)) -> Self {
        let mut cluster = TestCluster::new(3, change);
        cluster.pass(100);
        cluster.connect(FOLLOWER, CONN, "");
        cluster.ask(FOLLOWER, CONN, write("create /a")).unwrap();
        cluster.pass(20);
        Self::of(cluster)
    }

    fn of(cluster: TestCluster) -> Self {
        Self {
            cluster,
            delay_ms: [Some(0); 3],
            syncs: true,
            save_ms: [0; 3],
            unsynced: Default::default(),
            lose_forwards: 0,
            forwarded_bytes: 0,
            far_bytes: 0,
            narrow_link: None,
            snapshots_sent: Vec::new(),
            replies: 0,
            errors: Vec::new(),
            expected_hangup: None,
            done: Vec::new(),
        }
    }

    /// Sends a request through the follower.
    fn ask(&mut self, request: Request) {
        let (conn, tag) = (CONN, 0);
        let input = NodeInput::client(conn, tag, request);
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

    fn leader_survives_stall(&mut self, ms: u64) -> bool {
        let term = self.nodes[FOLLOWER].view().term();
        for _ in 0..ms {
            self.now += Span::from_ms(1);
            self.step(FOLLOWER);
            self.step(FAR);
        }
        self.pass(500);
        self.nodes[FOLLOWER].view().term() == term
    }

    fn step(&mut self, member: usize) {
        if let Some(written) = self.unsynced[member].take_if(|_| self.syncs) {
            self.tell_at(member, Time(0), written);
        }
        let mut out = Vec::new();
        self.handle(member, &mut out);
        for output in out {
            match self.carry_out(member, output) {
                Some((to, NodeInput::Peer { from, message })) => self.send(from, to, message),
                Some((_, written @ NodeInput::Written(_))) => self.unsynced[member] = Some(written),
                Some((_, saved)) => {
                    let done = self.now + Span::from_ms(self.save_ms[member]);
                    self.tell_at(member, done, saved);
                }
                None => {}
            }
        }
        for (_, output) in self.cluster.outputs.drain(..) {
            match output {
                NodeOutput::Reply { reply, .. } => {
                    self.replies += usize::from(reply.result.is_ok());
                    self.errors.extend(reply.result.err());
                }
                NodeOutput::Done { tag, result } => self.done.push((tag, result)),
                NodeOutput::Hangup {
                    reason: CloseCause::Closed,
                    ..
                } => {}
                NodeOutput::Hangup { reason, .. } if self.expected_hangup == Some(reason) => {
                    self.expected_hangup = None;
                }
                NodeOutput::Hangup { .. } => panic!("{output:?}"),
                _ => {}
            }
        }
    }

    fn send(&mut self, from: NodeId, to: usize, message: PeerMessage) {
        match &message {
            PeerMessage::Forward { commands, .. } if !commands.is_empty() => {
                self.forwarded_bytes += commands.iter().map(Bytes::len).sum::<usize>();
                if 0 < self.lose_forwards {
                    self.lose_forwards -= 1;
                    return;
                }
            }
            PeerMessage::Raft(RaftMessage::SnapshotPart { last, cursor, .. })
                if cursor.is_empty() =>
            {
                self.snapshots_sent.push(*last);
            }
            _ => {}
        }
        if let Some(mut delay) = self.delay_ms[to] {
            if let PeerMessage::Raft(message) = &message
                && to == FAR
                && 1 << 20 < message.encoded_bytes()
            {
                // 10 MB per second, while heartbeats still get through.
                self.far_bytes += message.encoded_bytes();
                delay += message.encoded_bytes() / 10_000;
            }
            let mut arrives = self.now + Span::from_ms(delay);
            if let (Some(busy), PeerMessage::Raft(raft)) = (&mut self.narrow_link, &message)
                && to == FAR
                && message.is_bulk()
            {
                arrives = arrives.max(*busy) + Span(4 * raft.encoded_bytes());
                *busy = arrives;
            }
            self.tell_at(to, arrives, NodeInput::Peer { from, message });
        }
    }

    fn last(&self, member: usize) -> u64 {
        self.nodes[member].view().last().index.0
    }

    /// Breaks the link to the far member. A leader would keep its log for one that is merely slow.
    fn lose_far_member(&mut self) {
        self.delay_ms[FAR] = None;
        self.tell(LEADER, NodeInput::PeerLost { peer: NodeId(3) });
    }

    /// Makes the far member miss 200 znodes, which fill about 100 parts of the leader's snapshot,
    /// and reconnects it 80 ms away.
    fn with_far_member_behind() -> Self {
        let mut trio = Self::new(small_snapshots);
        trio.leave_far_member_behind();
        trio
    }

    fn leave_far_member_behind(&mut self) {
        self.lose_far_member();
        for number in 0..200 {
            self.ask(write(&format!("create /{number:x<200}")));
        }
        self.pass(500);
        assert!(self.nodes[LEADER].view().first_index().0 > self.last(FAR) + 1);
        self.delay_ms[FAR] = Some(80);
    }
}

fn small_snapshots(config: &mut NodeConfig) {
    (config.compact_bytes, config.keep_bytes) = (40_000, 0);
    config.snapshot_part_bytes = 400;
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

/// The results of the far member's request for its own promotion, which it forwards just before it
/// falls behind the leader's snapshot. The promotion has to wait until it has caught up.
fn change_over_a_snapshot(version: Option<Index>) -> Vec<(u64, Result<(), String>)> {
    let mut trio = Trio::new(|config| {
        small_snapshots(config);
        // It would drop the request if it gave up on its leader.
        if config.id == NodeId(3) {
            config.election_min = Span::from_ms(1_000);
        }
    });
    trio.lose_far_member();
    let voter = trio.nodes[LEADER].view().configuration().members()[FAR].clone();
    let learner = voter.with_role(members::MemberRole::Learner);
    removals::request(&mut trio, vec![learner], &[]);
    let (joining, leaving) = (vec![voter], Vec::new());
    let change = members::Change::Incremental { joining, leaving };
    let request = Admin::Reconfigure(Reconfigure { version, change });
    trio.tell(FAR, NodeInput::admin(7, request));
    trio.leave_far_member_behind();
    trio.done.clear();
    trio.pass(40 * 80);
    assert_eq!(trio.last(FAR), trio.last(LEADER));
    assert_eq!(trio.nodes[FAR].view().pending_bytes(), 0);
    trio.done
}

#[test]
fn an_operators_request_ends_when_a_snapshot_hides_its_result() {
    // The wrong version ends the change at once.
    let done = change_over_a_snapshot(Some(Index(u64::MAX)));
    let is_unknown = |why: &str| why.contains("cannot tell");
    assert!(
        matches!(&done[..], [(7, Err(why))] if is_unknown(why)),
        "{done:?}"
    );
}

#[test]
fn an_operators_request_gets_a_result_that_comes_after_a_snapshot() {
    assert_eq!(change_over_a_snapshot(None), [(7, Ok(()))]);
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
fn a_narrow_link_is_not_clogged_with_copies_of_snapshot_parts() {
    let mut trio = Trio::new(|config| (config.compact_bytes, config.keep_bytes) = (5_000_000, 0));
    trio.lose_far_member();
    for number in 0..110 {
        trio.ask(write(&format!("create /{number}")));
        trio.ask(write(&format!("set /{number} {}", "x".repeat(50_000))));
        trio.pass(5);
    }
    trio.pass(500);
    (trio.delay_ms[FAR], trio.narrow_link) = (Some(1), Some(trio.now));
    // The snapshot alone takes 20 s.
    for _ in 0..1_600 {
        trio.now += Span::from_ms(19);
        trio.pass(1);
    }
    assert!(!trio.snapshots_sent.is_empty());
    assert_eq!(trio.last(FAR), trio.last(LEADER));
}

#[test]
fn a_narrow_link_carries_the_log_once() {
    for (count, bytes) in [(500, 10_000), (10, 500_000)] {
        let mut trio = Trio::new(|_| {});
        trio.lose_far_member();
        for _ in 0..count {
            trio.set(bytes);
            trio.pass(2);
        }
        (trio.delay_ms[FAR], trio.narrow_link) = (Some(1), Some(trio.now));
        // The entries alone take 20 s.
        for _ in 0..1_080 {
            trio.now += Span::from_ms(19);
            trio.pass(1);
        }
        assert_eq!(trio.last(FAR), trio.last(LEADER), "{bytes} bytes each");
    }
}

#[test]
fn a_slow_follower_of_a_server_needs_no_snapshot() {
    let mut trio = Trio::new(|config| {
        (config.compact_bytes, config.keep_bytes) = (40_000, 0);
        config.inflight_bytes = 5_000;
    });
    trio.delay_ms[FAR] = Some(50);
    // After a pause, the log is compacted before the far member has acknowledged any of the burst.
    trio.pass(1_000);
    (0..200).for_each(|_| trio.set(1_000));
    trio.pass(3_000);
    assert_eq!(trio.last(FAR), trio.last(LEADER));
    assert_eq!(trio.snapshots_sent, []);
}

#[test]
fn many_sessions_expire_in_entries_that_fit() {
    let mut alone = Alone::with(|config| config.request_bytes = 300);
    for _ in 0..200 {
        alone.open();
    }
    alone.pass(EXPIRY_MS);
    assert_eq!(alone.node().view().machine().session_count(), 0);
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

fn set_of(path: &str, bytes: usize) -> Request {
    Request::Write(Op::SetData {
        path: path.into(),
        data: Some(vec![7; bytes].into()),
        version: -1,
    })
}

#[test]
fn a_request_above_8_mib_must_be_data() {
    let mut alone = Alone::with(|config| config.request_bytes = MAX_REQUEST_BYTES);
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    let too_long = Some(Error::MarshallingError);
    assert!(alone.ask(conn, set_of("/a", 64 << 20)).is_ok());
    assert_eq!(alone.ask(conn, set_of("/a", 65 << 20)).err(), too_long);
    let long_path = set_of(&"/a".repeat(9 << 19), 0);
    assert_eq!(alone.ask(conn, long_path).err(), too_long);
}

#[test]
fn a_mirrored_change_must_fit_into_an_entry() {
    let refusal = |mib: usize| {
        let (path, znode) = ("/a".repeat(mib << 19), None);
        let (version, changes) = (0, vec![MirroredChange { path, znode }]);
        admin::too_large(&Mirror { version, changes })
    };
    assert_eq!(refusal(64), None);
    assert!(
        refusal(65)
            .unwrap()
            .ends_with("64 MiB: shrink it in ZooKeeper")
    );
}

#[test]
fn a_very_long_entry_neither_waits_for_others_nor_shuts_them_out() {
    let mut trio = Trio::new(|config| {
        (config.request_bytes, config.uncommitted_bytes) = (MAX_REQUEST_BYTES, 1 << 20);
    });
    let before = trio.last(LEADER);
    trio.syncs = false;
    let (conn, address, tag) = (CONN, String::new(), 0);
    trio.tell(LEADER, NodeInput::ClientOpened { conn, address });
    let request = Request::Connect(hello());
    trio.tell(LEADER, NodeInput::client(conn, tag, request));
    trio.pass(5);
    trio.ask(set_of("/a", 9 << 20));
    trio.pass(5);
    let (conn, address) = (ConnId(2), String::new());
    trio.tell(LEADER, NodeInput::ClientOpened { conn, address });
    let request = Request::Connect(hello());
    trio.tell(LEADER, NodeInput::client(conn, tag, request));
    trio.pass(5);
    assert_eq!(trio.last(LEADER) - before, 3);
}

#[test]
fn a_very_long_message_is_not_repeated_while_it_is_on_the_wire() {
    for as_snapshot in [false, true] {
        let mut trio = Trio::new(|config| {
            config.request_bytes = MAX_REQUEST_BYTES;
            if as_snapshot {
                (config.compact_bytes, config.keep_bytes) = (40_000, 0);
            }
        });
        trio.lose_far_member();
        trio.ask(set_of("/a", 9 << 20));
        trio.pass(50);
        trio.delay_ms[FAR] = Some(1);
        trio.pass(2_000);
        assert_eq!(trio.last(FAR), trio.last(LEADER));
        assert_eq!(trio.snapshots_sent.is_empty(), !as_snapshot);
        assert_eq!(trio.far_bytes >> 20, 9, "as a snapshot: {as_snapshot}");
    }
}

#[test]
fn a_leader_that_stalls_over_a_very_long_entry_stays() {
    for (bytes, stays) in [(9 << 20, true), (1 << 19, false)] {
        let mut trio = Trio::new(|config| config.request_bytes = MAX_REQUEST_BYTES);
        trio.ask(set_of("/a", bytes));
        trio.pass(20);
        assert_eq!(trio.leader_survives_stall(700), stays);
    }
}

#[test]
fn a_leader_that_stalls_before_it_sends_a_very_long_entry_stays() {
    // The limit, the time from the notice to the stall, and the length of the stall.
    for (limit, quiet_ms, stall_ms, stays) in [
        (MAX_REQUEST_BYTES, 1, 900, true),
        (MAX_REQUEST_BYTES, 1, 2_000, false),
        (MAX_REQUEST_BYTES, 14_000, 900, false),
        (1 << 20, 1, 900, false),
    ] {
        let mut trio = Trio::new(|config| config.request_bytes = limit);
        trio.tell(LEADER, NodeInput::LongRequest);
        trio.pass(quiet_ms);
        let survives = trio.leader_survives_stall(stall_ms);
        assert_eq!(survives, stays, "{limit} {quiet_ms} {stall_ms}");
    }
}

#[test]
fn a_deferred_reply_shows_the_state_at_its_turn() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    for line in ["create /a", "create /a/1", "create /a/2"] {
        alone.ask(conn, write(line)).unwrap();
    }
    let list = read(ReadKind::Children, "/a", true);
    let expected = alone.ask(conn, read(ReadKind::Children, "/a", false));
    let (tag, request) = (1, list);
    let out = alone.handle([
        NodeInput::DeferRepliesFrom(100),
        NodeInput::client(conn, tag, request),
    ]);
    assert!(out.contains(&NodeOutput::DeferredReply { conn, tag }));
    let deferred = alone.node_mut().take_deferred(conn).unwrap();
    alone.ask(conn, write("create /a/3")).unwrap();
    assert_eq!(alone.events(), ["1 NodeChildrenChanged /a"]);
    assert_eq!(deferred.reply().result, expected);
}

#[test]
fn a_list_is_left_to_the_driver_once_that_is_cheaper_than_a_copy() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.step(vec![NodeInput::DeferRepliesFrom(1 << 20)]);
    alone.ask(conn, write("create /a")).unwrap();
    for count in 1..=64 {
        alone
            .ask(conn, write(&format!("create /a/{count}")))
            .unwrap();
        let list = NodeInput::client(conn, 1, read(ReadKind::Children, "/a", true));
        alone.handle([list]);
        let deferred = alone.node_mut().take_deferred(conn);
        let listed =
            deferred.map(|reply| (reply.is_long(), reply.listing().unwrap().names().count()));
        assert_eq!(listed, (count == 64).then_some((false, 64)));
    }
    alone.events();
    alone.ask(conn, write("delete /a/1")).unwrap();
    assert_eq!(alone.events(), ["1 NodeChildrenChanged /a"]);
}
