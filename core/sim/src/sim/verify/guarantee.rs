//! The successor of [`Invariant`], which takes no new variants: everything that the simulator checks.

use alloc::string::String;

use super::invariant::Invariant;
use crate::base::time::Time;

/// A promise that the simulator checks. `docs/invariants.md` describes each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Guarantee {
    /// One of the invariants of version 0.1.1.
    Invariant(Invariant),
    /// A running client is disconnected before its session expires, so no two clients believe that they hold one lock.
    OneHolder,
    /// A member that stops applying entries sends its clients away, and reports that it is not ready.
    StalledMemberLetsGo,
    /// A silent session ends within its timeout and a fixed bound.
    SilentSessionEnds,
    /// A connected majority elects a leader, keeps it and commits, even on slow disks.
    MajorityCommits,
    /// A member whose clock is known to be wrong does not lead while another can.
    WrongClockNeverLeads,
    /// After a restore or recovery, earlier sessions expire, and zxids, tokens and session ids never repeat.
    NoSessionOutlivesHistory,
    /// A ZooKeeper client never receives an event twice.
    NoEventTwice,
    /// No member gets a message or an entry above the feature level that it supports.
    FeatureLevelSupported,
    /// A member whose log ends before its mark does not start.
    ShortLogStopsStart,
    /// Under any load, every queue, buffer and entry stays within its limit.
    MemoryWithinLimits,
    /// Load alone causes no election, expires no live session, and disconnects no client that reads.
    LoadHarmsNoOne,
    /// A follower whose link is fast enough catches up, even under load.
    FollowerCatchesUp,
    /// Empty servers join by themselves, but never in place of a live member, under a removed number or without a quorum.
    AutoJoinIsSafe,
}

/// The first violation of a [`Guarantee`] that is no [`Invariant`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Breach {
    /// The guarantee.
    pub guarantee: Guarantee,
    /// The number of the event that broke it.
    pub event: u64,
    /// The virtual time of that event.
    pub time: Time,
    /// The facts that contradict the guarantee.
    pub text: String,
}

impl Guarantee {
    /// All guarantees, in the order in which reports list them.
    pub fn all() -> impl Iterator<Item = Self> {
        let invariants = Invariant::ALL.iter().copied().map(Self::Invariant);
        invariants.chain([
            Self::OneHolder,
            Self::StalledMemberLetsGo,
            Self::SilentSessionEnds,
            Self::MajorityCommits,
            Self::WrongClockNeverLeads,
            Self::NoSessionOutlivesHistory,
            Self::NoEventTwice,
            Self::FeatureLevelSupported,
            Self::ShortLogStopsStart,
            Self::MemoryWithinLimits,
            Self::LoadHarmsNoOne,
            Self::FollowerCatchesUp,
            Self::AutoJoinIsSafe,
        ])
    }

    /// The stable name in scripts, JSON and page texts, such as `one-holder`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Invariant(invariant) => invariant.name(),
            Self::OneHolder => "one-holder",
            Self::StalledMemberLetsGo => "stalled-member-lets-go",
            Self::SilentSessionEnds => "silent-session-ends",
            Self::MajorityCommits => "majority-commits",
            Self::WrongClockNeverLeads => "wrong-clock-never-leads",
            Self::NoSessionOutlivesHistory => "no-session-outlives-history",
            Self::NoEventTwice => "no-event-twice",
            Self::FeatureLevelSupported => "feature-level-supported",
            Self::ShortLogStopsStart => "short-log-stops-start",
            Self::MemoryWithinLimits => "memory-within-limits",
            Self::LoadHarmsNoOne => "load-harms-no-one",
            Self::FollowerCatchesUp => "follower-catches-up",
            Self::AutoJoinIsSafe => "auto-join-is-safe",
        }
    }

    /// The guarantee with this name, which may be an earlier name of an invariant.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let invariant = Invariant::named(name).map(Self::Invariant);
        invariant.or_else(|| Self::all().find(|one| one.name() == name))
    }

    /// Whether only the swarm can put this guarantee to the test, because it needs a restore, a ZooKeeper client, a
    /// member of an earlier version, a damaged log, heavy load or servers that join by themselves.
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
        )
    }
}
