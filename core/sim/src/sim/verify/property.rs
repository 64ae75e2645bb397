//! Everything that the simulator checks: one name and one sentence for each property.

use alloc::string::String;

use strum::{IntoStaticStr, VariantArray};

/// A safety or liveness property of a cluster.
// See docs/invariants.md.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Property {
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
    DurableBeforeSent,
    /// A leader whose disk has stopped answering steps down in time.
    StalledLeaderStepsDown,
    /// Each member uses the latest configuration in its log, committed or not.
    LatestConfiguration,
    /// The configuration changes one step at a time, and only members that have caught up get a
    /// vote.
    #[strum(serialize = "one-change-at-a-time")]
    OneChange,
    /// No member halts or refuses its own disk, unless an older disk was put in its place.
    NoHalt,
    /// Each call gets one reply, in the order of calls, and of the kind that the call asks for.
    #[strum(serialize = "answers-in-order")]
    Answers,
    /// What a client sees never goes back in time, whichever member it asks, so it sees its own
    /// writes.
    MonotonicClients,
    /// A linearizable read, and a sync, show all that any client had seen before the call.
    NoStaleReads,
    /// No acknowledged write is lost: replies never contradict each other.
    NoLostWrite,
    /// A write happens at most once, never after it was refused, and not after its connection was
    /// replaced.
    ExactlyOnce,
    /// A multi happens whole and in one moment, or not at all.
    AllOrNothing,
    /// Sequence numbers are unique under their parent, and grow in the order of commits.
    SequenceNumbers,
    /// An ephemeral znode exists exactly as long as its session.
    Ephemerals,
    /// No session expires before its timeout has passed since its last acknowledged contact.
    NoEarlyExpiry,
    /// A one-shot watch fires at most once, and only for a change after its registration.
    WatchesOnce,
    /// A watch is never lost: its client is notified before it sees anything newer on that
    /// connection.
    WatchBeforeNewData,
    /// A persistent watch notifies of each change once, in order, and before its client sees
    /// anything newer.
    PersistentWatches,
    /// A request is refused for lack of permission exactly if the znode's access control list
    /// forbids it.
    Permissions,
    /// A container or TTL znode is removed no sooner than it may be, and soon after that.
    ExpirableZnodes,
    /// One order of writes and linearizable reads explains every reply about znodes anywhere in the
    /// tree, their parents, children and sequence numbers. In that order each ephemeral, container
    /// and TTL znode may end at any moment.
    Linearizable,
    /// A running client is disconnected before its session expires, so no two clients believe that
    /// they hold one lock.
    OneHolder,
    /// A member that stops applying entries disconnects its clients, and reports that it is not
    /// ready.
    StalledMemberLetsGo,
    /// A silent session ends within its timeout and a fixed bound.
    SilentSessionEnds,
    /// A connected majority elects a leader, keeps it and commits, even on slow disks.
    MajorityCommits,
    /// A member whose clock is known to be wrong does not lead while another can.
    WrongClockNeverLeads,
    /// After a restore or recovery, earlier sessions expire, and zxids, tokens and session ids
    /// never repeat.
    NoSessionOutlivesHistory,
    /// A ZooKeeper client never receives an event twice.
    NoEventTwice,
    /// No member gets a message or an entry above the feature level that it supports.
    FeatureLevelSupported,
    /// A member whose log ends before its mark does not start.
    ShortLogStopsStart,
    /// Under any load, every queue, buffer and entry stays within its limit.
    MemoryWithinLimits,
    /// Load alone causes no election, expires no live session, and disconnects no client that
    /// reads.
    LoadHarmsNoOne,
    /// A follower whose link is fast enough catches up, even under load.
    FollowerCatchesUp,
    /// Empty servers join by themselves, but never in place of a live member, under a removed ID or
    /// without a quorum.
    AutoJoinIsSafe,
    /// At most one cluster among the same servers, ZooKeeper included, accepts writes.
    OneHistory,
    /// A cluster that replaces ZooKeeper accepts writes only with all that ZooKeeper acknowledged.
    MirrorHasData,
    /// The command that a waiting server names gets it out of that state.
    AdviceWorks,
    /// A reachable server that is wanted as a member becomes one, in the wanted role.
    WantedServerJoins,
    /// A missing leader, unconfirmed keepalives, a stalled disk or a lag close no connection before
    /// its limit, which for a ZooKeeper client depends on its session timeout.
    ShortOutageKeepsClients,
}

/// Property names that scripts of earlier versions use, in addition to the current ones.
const EARLIER: [(&str, Property); 10] = [
    ("one-change", Property::OneChange),
    ("answers", Property::Answers),
    ("durable-before-told", Property::DurableBeforeSent),
    ("leader-writes", Property::StalledLeaderStepsDown),
    ("newest-members", Property::LatestConfiguration),
    ("fresh-reads", Property::NoStaleReads),
    ("sessions-kept", Property::NoEarlyExpiry),
    ("watches-first", Property::WatchBeforeNewData),
    ("lasting-watches", Property::PersistentWatches),
    ("mortals", Property::ExpirableZnodes),
];

impl Property {
    /// All properties, in the order in which reports list them.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The stable name in scripts, JSON and page texts, such as `election-safety`.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether only the swarm can put this property to the test, because it needs a restore, a
    /// ZooKeeper client, a member of an earlier version, a damaged log, heavy load or servers that
    /// join by themselves.
    #[must_use]
    pub const fn needs_swarm(self) -> bool {
        matches!(
            self,
            Self::NoSessionOutlivesHistory
                | Self::NoEventTwice
                | Self::FeatureLevelSupported
                | Self::ShortLogStopsStart
                | Self::MemoryWithinLimits
                | Self::LoadHarmsNoOne
                | Self::FollowerCatchesUp
                | Self::AutoJoinIsSafe
                | Self::OneHistory
                | Self::MirrorHasData
                | Self::AdviceWorks
                | Self::WantedServerJoins
                | Self::ShortOutageKeepsClients
        )
    }

    /// The property of this name: the present one, or one of an earlier version. Scripts of earlier
    /// versions write `OneChange` for `one-change-at-a-time`.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_read_and_means_one_invariant() {
        for invariant in Property::ALL {
            assert_eq!(Property::named(invariant.name()), Some(*invariant));
            let names = Property::ALL.iter().map(|other| other.name());
            assert_eq!(names.filter(|name| *name == invariant.name()).count(), 1);
        }
        assert_eq!(Property::named("OneChange"), Some(Property::OneChange));
        assert_eq!(Property::named("Mortals"), Property::named("mortals"));
        assert_eq!(Property::named("no-such-name"), None);
    }
}
