//! Removes expired znodes: containers that lost their last child, and znodes whose time to live is over. The leader
//! looks through all of them now and then, a slice at a time, and proposes to remove the expired ones.

use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::replica::Replica;
use crate::service::command::LogCommand;
use crate::service::machine::Cursor;

/// Znodes looked at in one step, and so the most that one entry removes.
const SLICE: usize = 1_000;
/// Shortest time between two slices.
const PAUSE: Span = Span::from_ms(10);
/// Time between two slices for each znode that the first removes. That makes 10,000 a minute, as in ZooKeeper.
const PAUSE_PER_ZNODE: Span = Span::from_ms(6);

/// How far the leader has looked, and when it goes on.
#[derive(Clone, Debug)]
pub(in crate::node) struct Cleaning {
    due: Time,
    from: Option<Cursor>,
}

impl Cleaning {
    pub(in crate::node) const fn new(due: Time) -> Self {
        Self { due, from: None }
    }

    /// When the leader looks at the next slice. A leader that may not propose yet sets no timer: the event that allows
    /// it causes a step anyway.
    pub(in crate::node) fn deadline(&self, replica: &Replica) -> Time {
        let machine = &replica.machine;
        // ZooKeeper removes the expired znodes that a mirror has.
        let has_work = machine.tree().expirable_count() != 0 && !machine.is_mirror();
        match replica.serves_as_leader() && has_work {
            true => self.due,
            false => Time::NEVER,
        }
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
        let from = self.from.take();
        let mut limits = (SLICE, replica.own_bytes());
        if replica.config.has(Flaw::CleanUpUnbounded) {
            limits.1 = usize::MAX;
        }
        let (znodes, next) = replica.machine.expired_within(from, limits, now.as_ms());
        let pause = match next {
            None => replica.config.container_check,
            Some(_) => Span(PAUSE_PER_ZNODE.0 * znodes.len() as u64).max(PAUSE),
        };
        let found = !znodes.is_empty();
        if found {
            // A leader that is too busy finds them again in the next round.
            replica.propose(&LogCommand::Clean { znodes });
        }
        self.due = replica.now + pause;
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

    use crate::node::tests::{Alone, read, write};
    use crate::request::ReadKind;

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
            alone.ask(conn, crate::request::Request::Ping).unwrap();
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
