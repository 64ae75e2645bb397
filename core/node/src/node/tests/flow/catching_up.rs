//! Snapshot offers and pulls that come late, early or from far away.

use super::*;
use crate::base::id::Term;
use crate::raft::message::SnapshotMeta;

impl Trio {
    /// The offers, pulls and parts that a member sends in one step with this input.
    fn snapshot_messages(&mut self, member: usize, input: NodeInput) -> Vec<RaftMessage> {
        let mut out = Vec::new();
        let now = self.now;
        self.nodes[member].handle(now, [input], &mut out);
        let mut messages = Vec::new();
        for output in out {
            match self.carry_out(member, output).map(|(_, input)| input) {
                written @ Some(NodeInput::Written(_)) => self.unsynced[member] = written,
                Some(NodeInput::Peer {
                    message:
                        PeerMessage::Raft(
                            message @ (RaftMessage::SnapshotOffer { .. }
                            | RaftMessage::SnapshotPull { .. }
                            | RaftMessage::SnapshotPart { .. }),
                        ),
                    ..
                }) => messages.push(message),
                _ => {}
            }
        }
        messages
    }

    fn term(&self) -> Term {
        self.nodes[LEADER].view().term()
    }

    /// The far member's request for a snapshot that the leader does not have.
    fn stale_pull(&self) -> NodeInput {
        let term = self.term();
        let index = Index(1);
        let pull = RaftMessage::SnapshotPull {
            term,
            last: LogId { term, index },
            cursor: Bytes::new(),
        };
        from(FAR, pull)
    }

    /// Makes the far member miss a write, and describes a snapshot that includes it.
    fn snapshot_ahead_of_far(&mut self) -> SnapshotMeta {
        self.delay_ms[FAR] = None;
        self.set(1);
        self.pass(20);
        self.nodes[LEADER].replica.frozen().0
    }
}

fn from(member: usize, message: RaftMessage) -> NodeInput {
    NodeInput::Peer {
        from: NodeId(member as u64 + 1),
        message: PeerMessage::Raft(message),
    }
}

/// A slow member that is offered ever newer snapshots overtakes none, and never serves again.
#[test]
fn a_member_that_follows_the_log_is_offered_no_newer_snapshot() {
    let mut trio = Trio::new(|_| {});
    trio.pass(100);
    assert_eq!(trio.last(FAR), trio.last(LEADER));
    assert_eq!(trio.snapshot_messages(LEADER, trio.stale_pull()), []);
}

#[test]
fn a_member_that_pulls_a_dropped_snapshot_is_offered_the_newest() {
    let mut trio = Trio::with_far_member_behind();
    trio.pass(400);
    let newest = trio.snapshots_sent[0];
    let sent = trio.snapshot_messages(LEADER, trio.stale_pull());
    assert!(
        matches!(&sent[..], [RaftMessage::SnapshotOffer { meta, .. }] if meta.last == newest),
        "{sent:?}"
    );
}

#[test]
fn a_member_gives_up_a_snapshot_that_its_log_has_overtaken() {
    let mut trio = Trio::new(|_| {});
    let meta = trio.snapshot_ahead_of_far();
    let term = trio.term();
    trio.tell(FAR, from(LEADER, RaftMessage::SnapshotOffer { term, meta }));
    trio.pass(1);
    assert!(trio.nodes[FAR].snapshots.is_receiving());
    trio.delay_ms[FAR] = Some(0);
    trio.pass(1_000);
    assert_eq!(trio.last(FAR), trio.last(LEADER));
    assert!(!trio.nodes[FAR].snapshots.is_receiving());
}

#[test]
fn a_pull_waits_until_its_term_is_durable() {
    let mut trio = Trio::new(|_| {});
    let meta = trio.snapshot_ahead_of_far();
    let term = Term(trio.term().0 + 1);
    let offer = from(FOLLOWER, RaftMessage::SnapshotOffer { term, meta });
    assert_eq!(trio.snapshot_messages(FAR, offer), []);
    let written = trio.unsynced[FAR].take().unwrap();
    let sent = trio.snapshot_messages(FAR, written);
    assert!(
        matches!(sent[..], [RaftMessage::SnapshotPull { .. }]),
        "{sent:?}"
    );
}

/// The founding members are in no entry, so its snapshot would have no members.
#[test]
fn a_joining_member_takes_no_snapshot_before_it_knows_the_members() {
    let mut trio = Trio::new(|_| {});
    let leader = trio.nodes[LEADER].view();
    let entries = (1..=trio.last(LEADER)).map(|index| leader.entry(Index(index)).unwrap().clone());
    let append = RaftMessage::Append {
        term: leader.term(),
        prev: LogId::default(),
        entries: entries.collect(),
        commit: leader.commit(),
    };
    let commit = leader.commit();

    trio.configs[FAR] = NodeConfig::new(NodeId(3), Vec::new()).for_server();
    trio.stores[FAR] = MemoryStore::default();
    trio.restart(FAR);
    trio.tell(FAR, from(LEADER, append));
    trio.unsynced[FAR] = None;
    (0..3).for_each(|_| trio.step(FAR));
    assert_eq!(trio.nodes[FAR].view().applied(), commit);
    let request = Admin::TakeSnapshot;
    trio.tell(FAR, NodeInput::admin(1, request));
    (0..10).for_each(|_| trio.step(FAR));
    assert_eq!(trio.nodes[FAR].view().snapshot(), None);
}

/// Its replies name heartbeat rounds that the leader has forgotten, but it is not silent.
#[test]
fn the_log_is_kept_for_a_member_whose_round_trip_exceeds_the_election_timeout() {
    let mut trio = Trio::with_far_member_behind();
    trio.delay_ms[FAR] = Some(900);
    for _ in 0..400 {
        trio.set(700);
        trio.pass(50);
    }
    trio.snapshots_sent.dedup();
    assert_eq!(trio.snapshots_sent.len(), 1, "{:?}", trio.snapshots_sent);
    assert!(trio.last(LEADER) - trio.last(FAR) < 40);
}
