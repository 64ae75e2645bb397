//! What must hold after every event: one name and one sentence for each invariant.

use alloc::string::String;

use serde::{Deserialize, Serialize};

/// What must hold after every event of a simulated cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Invariant {
    /// At most one leader is elected in a term, and no member votes for two candidates.
    ElectionSafety,
    /// A leader never changes or removes an entry of its own log.
    LeaderAppendOnly,
    /// Logs that hold an entry of the same index and term are equal up to that entry.
    LogMatching,
    /// A committed entry stays, and every later leader has it.
    LeaderCompleteness,
    /// Members that applied the same index hold the same state.
    StateMachineSafety,
    /// A message leaves a member only when the facts in it would survive a crash at that moment.
    #[serde(alias = "DurableBeforeTold")]
    DurableBeforeSent,
    /// A leader whose disk has stopped answering steps down in time.
    #[serde(alias = "LeaderWrites")]
    StalledLeaderStepsDown,
    /// Each member acts by the latest configuration in its log, committed or not.
    #[serde(alias = "NewestMembers")]
    LatestConfiguration,
    /// The configuration changes one step at a time, and only members that have caught up get a vote.
    OneChange,
    /// No member halts or refuses its own disk, unless an older disk was put in its place.
    NoHalt,
    /// Each call gets one reply, in the order of calls, and of the kind that the call asks for.
    Answers,
    /// What a client sees never goes back in time, whichever member it asks, so it sees its own writes.
    MonotonicClients,
    /// A linearizable read, and a sync, show all that any client had seen before the call.
    #[serde(alias = "FreshReads")]
    NoStaleReads,
    /// No acknowledged write is lost: replies never contradict each other.
    NoLostWrite,
    /// A write happens at most once, never after it was refused, and not after its connection was replaced.
    ExactlyOnce,
    /// A multi happens whole and in one moment, or not at all.
    AllOrNothing,
    /// Sequence numbers are unique under their parent, and grow in the order of commits.
    SequenceNumbers,
    /// An ephemeral znode exists exactly as long as its session.
    Ephemerals,
    /// No session expires before its timeout has passed since its last acknowledged contact.
    #[serde(alias = "SessionsKept")]
    NoEarlyExpiry,
    /// A one-shot watch fires at most once, and only for a change after its registration.
    WatchesOnce,
    /// A watch is never lost: its client is notified before it sees anything newer on that connection.
    #[serde(alias = "WatchesFirst")]
    WatchBeforeNewData,
    /// A persistent watch notifies of each change once, in order, and before its client sees anything newer.
    #[serde(alias = "LastingWatches")]
    PersistentWatches,
    /// A request is refused for lack of permission exactly if the znode's access control list forbids it.
    Permissions,
    /// A container or TTL znode is removed no sooner than it may be, and soon after that.
    #[serde(alias = "Mortals")]
    ExpirableZnodes,
    /// One order of writes and linearizable reads explains every reply about znodes anywhere in the tree,
    /// their parents, children and sequence numbers. In that order each ephemeral, container and TTL znode
    /// may end at any moment.
    Linearizable,
}

/// Names that scripts of earlier versions use, beside the present ones.
const EARLIER: [(&str, Invariant); 10] = [
    ("one-change", Invariant::OneChange),
    ("answers", Invariant::Answers),
    ("durable-before-told", Invariant::DurableBeforeSent),
    ("leader-writes", Invariant::StalledLeaderStepsDown),
    ("newest-members", Invariant::LatestConfiguration),
    ("fresh-reads", Invariant::NoStaleReads),
    ("sessions-kept", Invariant::NoEarlyExpiry),
    ("watches-first", Invariant::WatchBeforeNewData),
    ("lasting-watches", Invariant::PersistentWatches),
    ("mortals", Invariant::ExpirableZnodes),
];

impl Invariant {
    /// All invariants, in the order in which reports list them.
    pub const ALL: &'static [Self] = &[
        Self::ElectionSafety,
        Self::LeaderAppendOnly,
        Self::LogMatching,
        Self::LeaderCompleteness,
        Self::StateMachineSafety,
        Self::DurableBeforeSent,
        Self::StalledLeaderStepsDown,
        Self::LatestConfiguration,
        Self::OneChange,
        Self::NoHalt,
        Self::Answers,
        Self::MonotonicClients,
        Self::NoStaleReads,
        Self::NoLostWrite,
        Self::ExactlyOnce,
        Self::AllOrNothing,
        Self::SequenceNumbers,
        Self::Ephemerals,
        Self::NoEarlyExpiry,
        Self::WatchesOnce,
        Self::WatchBeforeNewData,
        Self::PersistentWatches,
        Self::Permissions,
        Self::ExpirableZnodes,
        Self::Linearizable,
    ];

    /// The stable name in scripts, JSON and page texts, such as `election-safety`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ElectionSafety => "election-safety",
            Self::LeaderAppendOnly => "leader-append-only",
            Self::LogMatching => "log-matching",
            Self::LeaderCompleteness => "leader-completeness",
            Self::StateMachineSafety => "state-machine-safety",
            Self::DurableBeforeSent => "durable-before-sent",
            Self::StalledLeaderStepsDown => "stalled-leader-steps-down",
            Self::LatestConfiguration => "latest-configuration",
            Self::OneChange => "one-change-at-a-time",
            Self::NoHalt => "no-halt",
            Self::Answers => "answers-in-order",
            Self::MonotonicClients => "monotonic-clients",
            Self::NoStaleReads => "no-stale-reads",
            Self::NoLostWrite => "no-lost-write",
            Self::ExactlyOnce => "exactly-once",
            Self::AllOrNothing => "all-or-nothing",
            Self::SequenceNumbers => "sequence-numbers",
            Self::Ephemerals => "ephemerals",
            Self::NoEarlyExpiry => "no-early-expiry",
            Self::WatchesOnce => "watches-once",
            Self::WatchBeforeNewData => "watch-before-new-data",
            Self::PersistentWatches => "persistent-watches",
            Self::Permissions => "permissions",
            Self::ExpirableZnodes => "expirable-znodes",
            Self::Linearizable => "linearizable",
        }
    }

    /// The invariant of this name: the present one, or one of an earlier version. Scripts of earlier versions
    /// write `OneChange` for `one-change-at-a-time`.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let name = kebab(name);
        let present = Self::ALL.iter().copied().find(|one| one.name() == name);
        present.or_else(|| {
            let earlier = EARLIER.iter().find(|(earlier, _)| *earlier == name);
            earlier.map(|(_, invariant)| *invariant)
        })
    }
}

/// `OneChange` as `one-change`.
fn kebab(name: &str) -> String {
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !words.is_empty() {
            words.push('-');
        }
        words.push(letter.to_ascii_lowercase());
    }
    words
}

/// Names of earlier versions.
#[allow(non_upper_case_globals)]
impl Invariant {
    /// The earlier name of [`Invariant::DurableBeforeSent`].
    #[deprecated(note = "renamed to `DurableBeforeSent`")]
    pub const DurableBeforeTold: Self = Self::DurableBeforeSent;
    /// The earlier name of [`Invariant::StalledLeaderStepsDown`].
    #[deprecated(note = "renamed to `StalledLeaderStepsDown`")]
    pub const LeaderWrites: Self = Self::StalledLeaderStepsDown;
    /// The earlier name of [`Invariant::LatestConfiguration`].
    #[deprecated(note = "renamed to `LatestConfiguration`")]
    pub const NewestMembers: Self = Self::LatestConfiguration;
    /// The earlier name of [`Invariant::NoStaleReads`].
    #[deprecated(note = "renamed to `NoStaleReads`")]
    pub const FreshReads: Self = Self::NoStaleReads;
    /// The earlier name of [`Invariant::NoEarlyExpiry`].
    #[deprecated(note = "renamed to `NoEarlyExpiry`")]
    pub const SessionsKept: Self = Self::NoEarlyExpiry;
    /// The earlier name of [`Invariant::WatchBeforeNewData`].
    #[deprecated(note = "renamed to `WatchBeforeNewData`")]
    pub const WatchesFirst: Self = Self::WatchBeforeNewData;
    /// The earlier name of [`Invariant::PersistentWatches`].
    #[deprecated(note = "renamed to `PersistentWatches`")]
    pub const LastingWatches: Self = Self::PersistentWatches;
    /// The earlier name of [`Invariant::ExpirableZnodes`].
    #[deprecated(note = "renamed to `ExpirableZnodes`")]
    pub const Mortals: Self = Self::ExpirableZnodes;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_read_and_means_one_invariant() {
        for invariant in Invariant::ALL {
            assert_eq!(Invariant::named(invariant.name()), Some(*invariant));
            let names = Invariant::ALL.iter().map(|other| other.name());
            assert_eq!(names.filter(|name| *name == invariant.name()).count(), 1);
        }
        assert_eq!(Invariant::named("OneChange"), Some(Invariant::OneChange));
        assert_eq!(Invariant::named("Mortals"), Invariant::named("mortals"));
        assert_eq!(Invariant::named("no-such-name"), None);
    }
}
