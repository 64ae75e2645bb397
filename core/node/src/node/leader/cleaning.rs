//! Removes expired znodes: containers that lost their last child, and znodes whose time to live is over. The leader
//! looks through all of them now and then, a slice at a time, and proposes to remove the expired ones.

use crate::base::id::Index;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::replica::Replica;
use crate::service::command::LogCommand;
use crate::service::machine::Cursor;

/// Znodes looked at in one step, and so the most that one entry removes.
const SLICE: usize = 1_000;
/// The pause after a slice that led to no entry, and so has nothing else to wait for.
const PAUSE: Span = Span::from_ms(10);

/// How far the leader has looked, and when it goes on.
#[derive(Clone, Debug)]
pub(in crate::node) struct Cleaning {
    due: Time,
    from: Option<Cursor>,
    /// The entry of the previous slice in this round.
    proposed: Option<Index>,
}

impl Cleaning {
    pub(in crate::node) const fn new(due: Time) -> Self {
        Self {
            due,
            from: None,
            proposed: None,
        }
    }

    /// When the leader looks at the next slice. A leader that may not propose yet sets no timer: the event that allows
    /// it causes a step anyway.
    pub(in crate::node) fn deadline(&self, replica: &Replica) -> Time {
        let machine = &replica.machine;
        // ZooKeeper removes the expired znodes that a mirror has.
        let has_work = machine.tree().expirable_count() != 0 && !machine.is_mirror();
        if replica.serves_as_leader() && has_work && !self.waits_for_entry(replica) {
            self.due.max(replica.now)
        } else {
            Time::NEVER
        }
    }

    /// One slice at a time leaves room for clients. But deep pipelines can create more than a slice
    /// per commit, so the next one is also due once they have added half a slice of entries.
    fn waits_for_entry(&self, replica: &Replica) -> bool {
        self.proposed.is_some_and(|index| {
            replica.applied.index < index
                && replica.raft.last().index.0 < index.0 + SLICE as u64 / 2
        })
    }

    /// Looks at the next slice, if it is time.
    pub(in crate::node) fn step(&mut self, replica: &mut Replica) {
        if replica.now < self.deadline(replica) {
            return;
        }
        // The leader's clock decides, because the log's timestamps may run ahead of it.
        let mut now = replica.raft.date();
        if replica.config.has(Flaw::EndsByAnotherClock) {
            now += Span::from_ms(1_000);
        }
        let from = self.from.clone();
        let mut limits = (SLICE, replica.own_bytes());
        if replica.config.has(Flaw::CleanUpUnbounded) {
            limits.1 = usize::MAX;
        }
        let (znodes, next) = replica.machine.expired_within(from, limits, now.as_ms());
        let found = !znodes.is_empty();
        self.proposed = None;
        self.due = replica.now + PAUSE;
        if found && !replica.propose(&LogCommand::Clean { znodes }) {
            // Skipping the slice would let a busy leader fall behind for good.
            return;
        }
        if next.is_none() {
            self.due = replica.now + replica.config.container_check;
        } else if found {
            self.proposed = Some(replica.raft.last().index);
            self.due = replica.now;
        }
        if replica.config.has(Flaw::CleansOnce) && found {
            self.due = Time::NEVER;
        }
        self.from = next;
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::vec::Vec;

    use super::*;
    use crate::node::NodeInput;
    use crate::node::tests::{Alone, op, read, write};
    use crate::request::{ReadKind, Request};

    fn expirables(alone: &Alone) -> u64 {
        alone.node.view().machine().tree().expirable_count()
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
    fn a_slice_waits_for_the_previous_one_unless_clients_outrun_it() {
        let mut alone = Alone::with(|config| config.container_check = Span::from_ms(2_000));
        let (conn, ..) = alone.open();
        let creates = (0..4 * SLICE).map(|it| op(&format!("create -t 1 /{it}")));
        alone.ask(conn, Request::Multi(creates.collect())).unwrap();
        let before = alone.zxid().0;
        let mut now = alone.node.cleaning.due;
        // These steps never report a write as durable, so nothing is applied.
        let mut entries_after = |writes: u64| {
            let inputs = (0..writes).map(|tag| NodeInput::client(conn, tag, write("set /0 x")));
            alone.node.handle(now, inputs, &mut Vec::new());
            for _ in 0..5 {
                now += PAUSE;
                alone.node.handle(now, [], &mut Vec::new());
            }
            alone.node.replica.raft.last().index.0 - before
        };
        assert_eq!(entries_after(0), 1);
        assert_eq!(entries_after(499), 1 + 499);
        assert_eq!(entries_after(1), 1 + 500 + 1);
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
        assert_eq!(alone.node.view().machine().tree().expirable_count(), 0);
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
        assert_eq!(alone.node.view().machine().tree().expirable_count(), 0);
    }
}
