//! Removes expired znodes: containers that lost their last child, and znodes whose time to live is
//! over. The leader looks through them a slice at a time, and proposes to remove the expired ones.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::base::id::Index;
use crate::base::time::{Span, Time};
use crate::config::{Flaw, NodeConfig};
use crate::node::replica::Replica;
use crate::service::command::LogCommand;
use crate::service::machine::{Cursor, Search, Slice};

/// The number of znodes examined in one step, and so the maximum that one entry removes.
const SLICE: usize = 1_000;
/// The pause after a slice that led to no entry, and so has nothing else to wait for.
const PAUSE: Span = Span::from_ms(10);
/// The least time between two rounds for znodes with a time to live.
const TTL_PAUSE: Span = Span::from_ms(500);

/// How many interruptions are remembered.
const INTERRUPTIONS: usize = 64;

/// The leader's progress in looking for expired znodes, and when it continues.
#[derive(Clone, Debug)]
pub(in crate::node) struct Cleaning {
    /// The earliest time for the next slice.
    due: Time,
    /// When a round is to include the containers again.
    containers_due: Time,
    /// When writes last resumed, after an outage or after they were refused.
    outage_end: Option<Time>,
    /// Since when the cluster has refused renewals.
    refused_since: Option<Time>,
    /// The latest times in which no TTL could be renewed, each with its end and its length.
    interruptions: VecDeque<(Time, Span)>,
    round: Option<Round>,
}

/// A pass over all expirable znodes that needs more than one slice.
#[derive(Clone, Debug)]
struct Round {
    from: Cursor,
    has_containers: bool,
    /// The entry of the previous slice.
    proposed: Option<Index>,
    /// Clients have outrun the round once `Tree::expirables_added` reaches this value. It grows by
    /// one for every two znodes examined, so every round ends.
    outrun_at: u64,
}

impl Round {
    fn is_outrun(&self, replica: &Replica) -> bool {
        replica.machine.tree().expirables_added() >= self.outrun_at
    }

    /// Whether to wait until the previous slice's entry is applied. That leaves room for clients,
    /// unless they create znodes faster than the round removes them.
    fn waits_for_entry(&self, replica: &Replica) -> bool {
        self.proposed
            .is_some_and(|index| replica.applied.index < index)
            && !self.is_outrun(replica)
    }
}

impl Cleaning {
    /// The first check of containers is at a multiple of its interval, or else members that keep
    /// restarting would postpone it for good.
    pub(in crate::node) fn new(now: Time, config: &NodeConfig) -> Self {
        let interval = config.container_check.0.max(1);
        Self {
            due: now,
            containers_due: now + Span(interval - now.0 % interval),
            outage_end: None,
            refused_since: None,
            interruptions: VecDeque::new(),
            round: None,
        }
    }

    /// Forgets the entry of an earlier term. The timer and the round continue, or else frequent
    /// elections would postpone the cleaning for good.
    pub(in crate::node) fn restart(&mut self, replica: &Replica) {
        if replica.is_ending_outage() {
            self.outage_end = Some(replica.now);
        }
        if let Some(round) = &mut self.round {
            round.proposed = None;
        }
    }

    /// Stops the TTLs while the cluster refuses renewals. Every member calls this, because it may
    /// lead afterwards.
    pub(in crate::node) fn follow_renewals(&mut self, is_renewable: bool, now: Time) {
        if !is_renewable {
            self.refused_since.get_or_insert(now);
        } else if let Some(since) = self.refused_since.take() {
            self.outage_end = Some(now);
            self.note_pause(now.since(since), now);
        }
    }

    /// Extends the TTLs by a time that has just ended.
    pub(in crate::node) fn note_pause(&mut self, length: Span, now: Time) {
        if self.refused_since.is_none() {
            if self.interruptions.len() == INTERRUPTIONS {
                self.interruptions.pop_front();
            }
            self.interruptions.push_back((now, length));
        }
    }

    /// When the leader looks at the next slice. A leader that may not propose yet sets no timer:
    /// the event that allows it causes a step anyway.
    pub(in crate::node) fn deadline(&self, replica: &Replica) -> Time {
        let machine = &replica.machine;
        // ZooKeeper removes the expired znodes that a mirror has.
        let has_work = machine.tree().expirable_count() != 0 && !machine.is_mirror();
        let waits = |round: &Round| round.waits_for_entry(replica);
        if !replica.serves_as_leader() || !has_work || self.round.as_ref().is_some_and(waits) {
            return Time::NEVER;
        }
        let mut due = self.due;
        if self.round.is_none() {
            let ttl_end = machine.first_ttl_end_ms();
            let ttl_end = ttl_end.filter(|_| self.refused_since.is_none());
            let ttl_end = ttl_end.map_or(Time::NEVER, |ms| {
                replica.now + Time(ms.saturating_mul(1_000)).since(date(replica))
            });
            due = due.max(ttl_end.min(self.containers_due));
        }
        due.max(replica.now)
    }

    /// Looks at the next slice if it is time, and at more for as long as clients are ahead.
    pub(in crate::node) fn step(&mut self, replica: &mut Replica) {
        while replica.now >= self.deadline(replica) {
            self.clean_slice(replica);
            if !self
                .round
                .as_ref()
                .is_some_and(|round| round.is_outrun(replica))
            {
                break;
            }
        }
    }

    fn clean_slice(&mut self, replica: &mut Replica) {
        let has_containers = match &self.round {
            Some(round) => round.has_containers,
            None => replica.now >= self.containers_due,
        };
        let from = self.round.as_ref().map(|round| round.from.clone());
        let mut limits = (SLICE, replica.own_bytes());
        if replica.config.has_planted_bug(Flaw::CleanUpUnbounded) {
            limits.1 = usize::MAX;
        }
        // After an outage, a znode gets its full TTL again, up to the check interval.
        let served = self.outage_end.map(|end| replica.now.since(end));
        let served = served.filter(|served| *served < replica.config.container_check);
        let served = self.refused_since.map(|_| Span(0)).or(served);
        let now_ms = date(replica).as_ms();
        let interruptions = Vec::from_iter(self.interruptions.iter().map(|(end, length)| {
            let end_ms = now_ms.saturating_sub(replica.now.since(*end).as_ms());
            end_ms.saturating_sub(length.as_ms())..end_ms
        }));
        let search = Search {
            now_ms,
            spared_ttl_ms: served.map_or(u64::MAX, |served| served.as_ms()),
            interruptions: &interruptions,
            has_containers,
        };
        let Slice { znodes, seen, next } = replica.machine.expired_within(from, limits, search);
        let found = !znodes.is_empty();
        if found && !replica.propose(&LogCommand::Clean { znodes }) {
            // Skipping the slice would let a busy leader fall behind for good.
            self.due = replica.now + PAUSE;
            return;
        }
        let added = replica.machine.tree().expirables_added();
        let outrun_at = self.round.as_ref().map_or(added, |round| round.outrun_at);
        self.round = next.map(|from| Round {
            from,
            has_containers,
            proposed: found.then(|| replica.raft.last().index),
            outrun_at: outrun_at + seen.div_ceil(2),
        });
        if has_containers && self.round.is_none() {
            self.containers_due = replica.now + replica.config.container_check;
        }
        self.due = match &self.round {
            _ if found && replica.config.has_planted_bug(Flaw::CleansOnce) => Time::NEVER,
            None => replica.now + TTL_PAUSE.min(replica.config.container_check),
            Some(round) if found || round.is_outrun(replica) => replica.now,
            Some(_) => replica.now + PAUSE,
        };
    }
}

/// The leader's clock decides, because the log's timestamps may run ahead of it.
fn date(replica: &Replica) -> Time {
    if replica.config.has_planted_bug(Flaw::EndsByAnotherClock) {
        replica.raft.date() + Span::from_ms(1_000)
    } else {
        replica.raft.date()
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;
    use alloc::{format, vec};

    use super::*;
    use crate::base::id::ConnId;
    use crate::base::map::Key;
    use crate::node::tests::{Alone, op, read, write};
    use crate::node::{NodeInput, NodeOutput};
    use crate::request::{ReadKind, Request};

    fn expirables(alone: &Alone) -> u64 {
        alone.node().view().machine().tree().expirable_count()
    }

    #[test]
    fn cleaning_keeps_up_with_creation() {
        let mut alone = Alone::with(|config| config.container_check = Span::from_ms(1_000));
        let (conn, ..) = alone.open();
        for second in 0..5 {
            let creates = (0..2_500).map(|number| op(&format!("create -t 500 /{second}-{number}")));
            alone.ask(conn, Request::Multi(creates.collect())).unwrap();
            alone.pass(1_000);
            assert!(expirables(&alone) <= 2_500, "in second {second}");
        }
    }

    #[test]
    fn elections_do_not_postpone_the_cleaning() {
        let mut alone = Alone::with(|config| config.container_check = Span::from_ms(3_000));
        let (conn, ..) = alone.open();
        for line in ["create -c /c", "create /c/1", "delete /c/1"] {
            alone.ask(conn, write(line)).unwrap();
        }
        for _ in 0..4 {
            alone.pass(1_000);
            alone.node_mut().begin_leadership();
        }
        assert_eq!(expirables(&alone), 0);
    }

    #[test]
    fn the_owner_of_a_ttl_znode_has_time_to_return_after_an_outage() {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        for line in ["create -t 5000 /short", "create -t 90000 /long"] {
            alone.ask(conn, write(line)).unwrap();
        }
        alone.now += Span::from_ms(100_000);
        alone.restart(0);
        let left = [4_900, 1_500, 53_000, 2_000].map(|ms| {
            alone.pass(ms);
            expirables(&alone)
        });
        assert_eq!(left, [2, 1, 1, 0]);
    }

    /// A TTL of 5 s has 3 s left when `interrupt` takes 20 s.
    fn check_ttl_stops(interrupt: impl FnOnce(&mut Alone)) {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        alone.ask(conn, write("create -t 5000 /t")).unwrap();
        alone.pass(2_000);
        interrupt(&mut alone);
        let left = [2_500, 3_500].map(|ms| {
            alone.pass(ms);
            expirables(&alone)
        });
        assert_eq!(left, [1, 0]);
    }

    #[test]
    fn a_ttl_stops_while_full_disks_refuse_writes() {
        check_ttl_stops(|alone| {
            alone.step(vec![NodeInput::Room { is_left: false }]);
            alone.pass(20_000);
            alone.step(vec![NodeInput::Room { is_left: true }]);
        });
    }

    #[test]
    fn a_ttl_stops_during_a_pause() {
        check_ttl_stops(|alone| {
            alone.now += Span::from_ms(20_000);
            alone.step(Vec::new());
        });
    }

    #[test]
    fn containers_with_children_do_not_delay_the_cleaning() {
        let mut alone = Alone::with(|config| config.container_check = Span::from_ms(1_000));
        let (conn, ..) = alone.open();
        let lines =
            (0..5_000).flat_map(|name| [format!("create -c /{name}"), format!("create /{name}/a")]);
        alone
            .ask(conn, Request::Multi(lines.map(|line| op(&line)).collect()))
            .unwrap();
        let tree = alone.node().view().machine().tree();
        assert_eq!(tree.expirables(Key::least(0)).count(), 0);
        alone.ask(conn, write("delete /999/a")).unwrap();
        alone.pass(1_010);
        assert_eq!(expirables(&alone), 4_999);
    }

    /// A leader with twenty slices of expired znodes, at the time of its first check.
    fn with_backlog() -> (Alone, ConnId) {
        let mut alone = Alone::with(|config| config.container_check = Span::from_ms(2_000));
        let (conn, ..) = alone.open();
        for name in ["a", "z"] {
            alone.ask(conn, batch(name, 10 * SLICE)).unwrap();
        }
        alone.now += Span::from_ms(101);
        (alone, conn)
    }

    fn batch(name: &str, znodes: usize) -> Request {
        let creates = (0..znodes).map(|number| op(&format!("create -t 100 /{name}{number}")));
        Request::Multi(creates.collect())
    }

    #[test]
    fn a_slice_waits_for_the_previous_one() {
        let (mut alone, conn) = with_backlog();
        let before = alone.zxid().0;
        // These steps never report a write as durable, so nothing is applied.
        for tag in 0..600 {
            let set = NodeInput::client(conn, tag, write("set /a0 x"));
            alone.handle([set]);
            alone.now += Span::from_ms(1);
        }
        assert_eq!(alone.node().replica.raft.last().index.0 - before, 600 + 1);
    }

    #[test]
    fn cleaning_goes_twice_as_fast_as_large_transactions_create() {
        let (mut alone, conn) = with_backlog();
        let create = NodeInput::client(conn, 0, batch("b", 4 * SLICE));
        let outputs = alone.handle([create]);
        let before = alone.node().replica.raft.last().index.0;
        let synced = outputs.iter().filter_map(|output| match output {
            NodeOutput::Write { id, .. } => Some(NodeInput::Written(*id)),
            _ => None,
        });
        alone.handle(synced);
        // A large transaction is announced in one step, and applied in the next.
        alone.handle([]);
        assert_eq!(alone.node().replica.raft.last().index.0 - before, 8);
    }

    #[test]
    fn a_clean_up_of_long_paths_is_split_into_entries_that_fit() {
        let mut alone = Alone::with(|config| config.request_bytes = 5_000);
        let (conn, ..) = alone.open();
        for number in 0..30 {
            let create = write(&format!("create -t 1 /{number:x<1000}"));
            alone.ask(conn, create).unwrap();
        }
        alone.pass(61_000);
        assert_eq!(alone.node().view().machine().tree().expirable_count(), 0);
        assert!((4_000..5_100).contains(&alone.largest_entry()));
    }

    #[test]
    fn a_ttl_znode_goes_within_a_second_and_a_container_within_a_minute() {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        for line in [
            "create -c /c",
            "create /c/1",
            "delete /c/1",
            "create -t 2500 /t",
            "create -t 90500 /u",
            "create -t 2500 /renewed",
        ] {
            alone.ask(conn, write(line)).unwrap();
        }
        for path in ["/c", "/t", "/u"] {
            alone.ask(conn, read(ReadKind::Data, path, true)).unwrap();
        }
        let mut gone = Vec::new();
        for second in 1..=100 {
            alone.pass(1_000);
            alone.ask(conn, write("set /renewed x")).unwrap();
            gone.extend(
                alone
                    .events()
                    .into_iter()
                    .map(|event| format!("{second} s: {event}")),
            );
        }
        assert_eq!(
            gone,
            [
                "3 s: 1 NodeDeleted /t",
                "59 s: 1 NodeDeleted /c",
                "91 s: 1 NodeDeleted /u"
            ]
        );
        alone.pass(3_000);
        assert_eq!(expirables(&alone), 0);
    }
}
