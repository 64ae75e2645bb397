//! Removes expired znodes: containers that lost their last child, and znodes whose time to live is over. The leader
//! looks through all of them now and then, a slice at a time, and proposes to remove the expired ones.

use crate::base::id::Index;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::replica::Replica;
use crate::service::command::LogCommand;
use crate::service::machine::{Cursor, Slice};

/// Znodes looked at in one step, and so the most that one entry removes.
const SLICE: usize = 1_000;
/// The pause after a slice that led to no entry, and so has nothing else to wait for.
const PAUSE: Span = Span::from_ms(10);

/// How far the leader has looked, and when it goes on.
#[derive(Clone, Debug)]
pub(in crate::node) struct Cleaning {
    due: Time,
    round: Option<Round>,
}

/// A pass over all expirable znodes that needs more than one slice.
#[derive(Clone, Debug)]
struct Round {
    from: Cursor,
    /// The entry of the previous slice.
    proposed: Option<Index>,
    /// The round is outrun once `Tree::expirables_added` reaches this. Looking at two znodes allows
    /// clients to add one, so every round ends.
    outrun_at: u64,
}

impl Round {
    fn is_outrun(&self, replica: &Replica) -> bool {
        replica.machine.tree().expirables_added() >= self.outrun_at
    }

    /// One slice at a time leaves room for clients, unless they create znodes faster than that.
    fn waits_for_entry(&self, replica: &Replica) -> bool {
        self.proposed.is_some_and(|it| replica.applied.index < it) && !self.is_outrun(replica)
    }
}

impl Cleaning {
    pub(in crate::node) const fn new(due: Time) -> Self {
        Self { due, round: None }
    }

    /// Forgets the round of an earlier term. The timer keeps running, or else frequent elections
    /// would postpone the cleaning for good.
    pub(in crate::node) fn restart(&mut self, replica: &Replica) {
        *self = Self::new(self.due.min(replica.now + replica.config.container_check));
    }

    /// When the leader looks at the next slice. A leader that may not propose yet sets no timer: the event that allows
    /// it causes a step anyway.
    pub(in crate::node) fn deadline(&self, replica: &Replica) -> Time {
        let machine = &replica.machine;
        // ZooKeeper removes the expired znodes that a mirror has.
        let has_work = machine.tree().expirable_count() != 0 && !machine.is_mirror();
        let waits = |round: &Round| round.waits_for_entry(replica);
        if replica.serves_as_leader() && has_work && !self.round.as_ref().is_some_and(waits) {
            self.due.max(replica.now)
        } else {
            Time::NEVER
        }
    }

    /// Looks at the next slice if it is time, and at more for as long as clients are ahead.
    pub(in crate::node) fn step(&mut self, replica: &mut Replica) {
        while replica.now >= self.deadline(replica) {
            self.clean_slice(replica);
            if !self.round.as_ref().is_some_and(|it| it.is_outrun(replica)) {
                break;
            }
        }
    }

    fn clean_slice(&mut self, replica: &mut Replica) {
        // The leader's clock decides, because the log's timestamps may run ahead of it.
        let mut now = replica.raft.date();
        if replica.config.has(Flaw::EndsByAnotherClock) {
            now += Span::from_ms(1_000);
        }
        let from = self.round.as_ref().map(|round| round.from.clone());
        let mut limits = (SLICE, replica.own_bytes());
        if replica.config.has(Flaw::CleanUpUnbounded) {
            limits.1 = usize::MAX;
        }
        let Slice { znodes, seen, next } =
            replica.machine.expired_within(from, limits, now.as_ms());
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
            proposed: found.then(|| replica.raft.last().index),
            outrun_at: outrun_at + seen.div_ceil(2),
        });
        self.due = match &self.round {
            _ if found && replica.config.has(Flaw::CleansOnce) => Time::NEVER,
            None => replica.now + replica.config.container_check,
            Some(round) if found || round.is_outrun(replica) => replica.now,
            Some(_) => replica.now + PAUSE,
        };
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::vec::Vec;

    use super::*;
    use crate::base::id::ConnId;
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
            let creates = (0..2_500).map(|it| op(&format!("create -t 500 /{second}-{it}")));
            alone.ask(conn, Request::Multi(creates.collect())).unwrap();
            alone.pass(1_000);
            assert!(expirables(&alone) <= 2_500, "in second {second}");
        }
    }

    #[test]
    fn elections_do_not_postpone_the_cleaning() {
        let mut alone = Alone::with(|config| config.container_check = Span::from_ms(3_000));
        let (conn, ..) = alone.open();
        alone.ask(conn, write("create -t 500 /a")).unwrap();
        for _ in 0..4 {
            alone.pass(1_000);
            alone.node_mut().begin_leadership();
        }
        assert_eq!(expirables(&alone), 0);
    }

    /// A leader with twenty slices of expired znodes, at the time of its first check.
    fn with_backlog() -> (Alone, ConnId) {
        let mut alone = Alone::with(|config| config.container_check = Span::from_ms(2_000));
        let (conn, ..) = alone.open();
        alone.ask(conn, batch("a", 20 * SLICE)).unwrap();
        alone.now = alone.node().cleaning.due;
        (alone, conn)
    }

    fn batch(name: &str, znodes: usize) -> Request {
        let creates = (0..znodes).map(|it| op(&format!("create -t 1 /{name}{it}")));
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

    /// Containers and znodes with a time to live are removed by the clock, and their removal fires watches.
    #[test]
    fn a_leader_cleans_once_a_minute() {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        for line in [
            "create -c /c",
            "create /c/1",
            "delete /c/1",
            "create -t 30000 /t",
            "create -t 90000 /u",
        ] {
            alone.ask(conn, write(line)).unwrap();
        }
        for path in ["/c", "/t", "/u"] {
            alone.ask(conn, read(ReadKind::Data, path, true)).unwrap();
        }
        let mut gone = Vec::new();
        for second in 0..200 {
            alone.pass(1_000);
            alone.ask(conn, Request::Ping).unwrap();
            gone.extend(alone.events().into_iter().map(|event| (second / 60, event)));
        }
        let gone: Vec<_> = gone
            .iter()
            .map(|(minute, event)| (*minute, &**event))
            .collect();
        assert_eq!(
            gone,
            [
                (0, "1 NodeDeleted /c"),
                (0, "1 NodeDeleted /t"),
                (1, "1 NodeDeleted /u")
            ]
        );
        assert_eq!(alone.node().view().machine().tree().expirable_count(), 0);
    }
}
