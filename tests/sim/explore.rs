//! A bounded search. It starts where a script says so, on a cluster as shipped, and tries every
//! schedule that deviates from the orderly one a few times within a window of events. A deviation
//! is a loss, a delay, a crash, a timeout, or one of the moment's requests.
//!
//! No state is merged with another, and nothing is cut off: the search ends when it has tried all.

mod search;

use std::{fs, thread};

use otterkeeper_core::config::Flaw;
use otterkeeper_core::scenario::play;
use otterkeeper_core::sim::Sim;

use self::search::{Bound, Search};
use super::script::as_shipped;
use crate::root;

const MARK: &str = "# The search starts here.";

/// A difficult starting point: its script, the lines that trigger it, and the requests that may
/// follow.
struct Moment {
    script: &'static str,
    then: &'static [&'static str],
    requests: &'static [&'static str],
}

const FIGURE_8: Moment = Moment {
    script: "replication/prior-term-entries",
    then: &["restart 5"],
    requests: &[],
};
const STALE_ACK: Moment = Moment {
    script: "replication/stale-ack",
    then: &[],
    requests: &[],
};
const CONFLICTING_TAIL: Moment = Moment {
    script: "snapshots/conflict-at-snapshot",
    then: &[],
    requests: &["snapshot leader", "rejoin 1", "a create /more"],
};
const TWO_CANDIDATES: Moment = Moment {
    script: "durability/vote-remembered",
    then: &[],
    requests: &[],
};
const DEPOSED_LEADER: Moment = Moment {
    script: "reads/read-index",
    then: &["b set /x 2"],
    requests: &["a latest /x", "rejoin 1"],
};
const LEASE: Moment = Moment {
    script: "reads/lease-reads",
    then: &["b set /x 2"],
    requests: &["a latest /x", "b latest /x", "transfer leader"],
};
const TRANSFER: Moment = Moment {
    script: "elections/leadership-transfer",
    then: &["a create /x 1"],
    requests: &["transfer 1 to 2", "cancel-transfer 1", "a latest /x"],
};
const JOINT: Moment = Moment {
    script: "membership/joint-consensus",
    then: &[],
    requests: &["snapshot leader", "transfer leader"],
};
const REPLACEMENT: Moment = Moment {
    script: "membership/wiped-replica",
    then: &["members leader to 1,2,3"],
    requests: &["snapshot leader", "transfer leader"],
};
const SNAPSHOT: Moment = Moment {
    script: "snapshots/catch-up-by-snapshot",
    then: &["restart 3"],
    requests: &["snapshot leader", "transfer leader", "a create /5"],
};
const RESERVE: Moment = Moment {
    script: "durability/reserve",
    then: &["workload 0"],
    requests: &["snapshot 3", "transfer 1 to 3"],
};

const MOMENTS: [Moment; 11] = [
    FIGURE_8,
    STALE_ACK,
    CONFLICTING_TAIL,
    TWO_CANDIDATES,
    DEPOSED_LEADER,
    LEASE,
    TRANSFER,
    JOINT,
    REPLACEMENT,
    SNAPSHOT,
    RESERVE,
];

/// The bounds of every commit, and of the suite `long`. `docs/testing.md` states them.
const BOUNDS: [Bound; 2] = [Bound::new(1, 150), Bound::new(2, 16)];
const DEEP_BOUNDS: [Bound; 2] = [Bound::new(2, 40), Bound::new(3, 6)];

impl Moment {
    fn start(&self, flaw: Option<Flaw>) -> Sim {
        let path = root().join(format!("tests/scripts/{}.txt", self.script));
        let text = fs::read_to_string(path).expect("a script can be read");
        let (before, _) = text.split_once(MARK).expect("the script marks its moment");
        let mut text = as_shipped(before) + "\n" + &self.then.join("\n");
        if let Some(flaw) = flaw {
            let planted = format!(" planted {} settings server", flaw.name());
            text = text.replacen(" settings server", &planted, 1);
        }
        play(&text).expect("the script gets to its moment")
    }
}

fn explore_all(bounds: [Bound; 2]) {
    thread::scope(|scope| {
        for moment in &MOMENTS {
            scope.spawn(move || explore(moment, bounds));
        }
    });
}

fn explore(moment: &Moment, bounds: [Bound; 2]) {
    for bound in bounds {
        let mut search = Search::new(moment.requests);
        let outcome = search.run(moment.start(None), bound);
        println!(
            "* {}, {bound:?}: {} schedules, {} events, {} states",
            moment.script,
            search.schedules,
            search.events,
            search.states.len()
        );
        assert_eq!(outcome, Ok(()), "{}", moment.script);
    }
}

#[test]
fn every_schedule_within_the_bounds_is_safe_and_recovers() {
    explore_all(BOUNDS);
}

#[test]
#[ignore = "takes minutes: cargo xtask test long"]
fn every_schedule_within_deeper_bounds_is_too() {
    explore_all(DEEP_BOUNDS);
}

#[test]
fn planted_bugs_are_found_by_deviating() {
    for (flaw, moment) in [
        (Flaw::CommitOldTerm, FIGURE_8),
        (Flaw::AckOfOldTermCounts, STALE_ACK),
        (Flaw::KeepTailOnConflict, CONFLICTING_TAIL),
        (Flaw::ForgetVote, TWO_CANDIDATES),
        (Flaw::ReadUnconfirmed, DEPOSED_LEADER),
        (Flaw::LeaderCountsBeforeSync, TRANSFER),
        (Flaw::NewSetDecidesAlone, JOINT),
        (Flaw::NoLogCheck, SNAPSHOT),
    ] {
        let search = |bound| Search::new(moment.requests).run(moment.start(Some(flaw)), bound);
        assert_eq!(search(Bound::new(0, 0)), Ok(()), "{flaw:?} needs no search");
        let found = BOUNDS.into_iter().find_map(|bound| search(bound).err());
        println!(
            "{flaw:?}: {}",
            found.unwrap_or_else(|| panic!("{flaw:?} survived"))
        );
    }
}
