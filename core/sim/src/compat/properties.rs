//! The properties that the simulator checks, split into invariants and other guarantees.

use alloc::string::{String, ToString};

use otterkeeper_node::compat::convert::each;
use otterkeeper_node::frozen;
use serde::{Deserialize, Serialize};

use crate::base::time::Time;
use crate::sim::{Counterexample, Finding, Property, Sim};

frozen! {
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
    enum Invariant in Property {
        ElectionSafety,
        LeaderAppendOnly,
        LogMatching,
        LeaderCompleteness,
        StateMachineSafety,
        #[serde(alias = "DurableBeforeTold")]
        DurableBeforeSent,
        #[serde(alias = "LeaderWrites")]
        StalledLeaderStepsDown,
        #[serde(alias = "NewestMembers")]
        LatestConfiguration,
        OneChange,
        NoHalt,
        Answers,
        MonotonicClients,
        #[serde(alias = "FreshReads")]
        NoStaleReads,
        NoLostWrite,
        ExactlyOnce,
        AllOrNothing,
        SequenceNumbers,
        Ephemerals,
        #[serde(alias = "SessionsKept")]
        NoEarlyExpiry,
        WatchesOnce,
        #[serde(alias = "WatchesFirst")]
        WatchBeforeNewData,
        #[serde(alias = "LastingWatches")]
        PersistentWatches,
        Permissions,
        #[serde(alias = "Mortals")]
        ExpirableZnodes,
        Linearizable,
    }
}

impl Invariant {
    #[deprecated(note = "renamed to `DurableBeforeSent`")]
    pub const DurableBeforeTold: Self = Self::DurableBeforeSent;

    #[deprecated(note = "renamed to `StalledLeaderStepsDown`")]
    pub const LeaderWrites: Self = Self::StalledLeaderStepsDown;

    #[deprecated(note = "renamed to `LatestConfiguration`")]
    pub const NewestMembers: Self = Self::LatestConfiguration;

    #[deprecated(note = "renamed to `NoStaleReads`")]
    pub const FreshReads: Self = Self::NoStaleReads;

    #[deprecated(note = "renamed to `NoEarlyExpiry`")]
    pub const SessionsKept: Self = Self::NoEarlyExpiry;

    #[deprecated(note = "renamed to `WatchBeforeNewData`")]
    pub const WatchesFirst: Self = Self::WatchBeforeNewData;

    #[deprecated(note = "renamed to `PersistentWatches`")]
    pub const LastingWatches: Self = Self::PersistentWatches;

    #[deprecated(note = "renamed to `ExpirableZnodes`")]
    pub const Mortals: Self = Self::ExpirableZnodes;
}

#[deprecated(note = "use `Property`")]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Guarantee {
    Invariant(Invariant),
    OneHolder,
    StalledMemberLetsGo,
    SilentSessionEnds,
    MajorityCommits,
    WrongClockNeverLeads,
    NoSessionOutlivesHistory,
    NoEventTwice,
    FeatureLevelSupported,
    ShortLogStopsStart,
    MemoryWithinLimits,
    LoadHarmsNoOne,
    FollowerCatchesUp,
    AutoJoinIsSafe,
}

impl Guarantee {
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

    pub const fn name(self) -> &'static str {
        self.successor().name()
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::of(Property::named(name)?)
    }

    pub const fn needs_swarm(self) -> bool {
        self.successor().needs_swarm()
    }

    fn of(property: Property) -> Option<Self> {
        Self::all().find(|it| it.successor() == property)
    }

    const fn successor(self) -> Property {
        match self {
            Self::Invariant(invariant) => invariant.successor(),
            Self::OneHolder => Property::OneHolder,
            Self::StalledMemberLetsGo => Property::StalledMemberLetsGo,
            Self::SilentSessionEnds => Property::SilentSessionEnds,
            Self::MajorityCommits => Property::MajorityCommits,
            Self::WrongClockNeverLeads => Property::WrongClockNeverLeads,
            Self::NoSessionOutlivesHistory => Property::NoSessionOutlivesHistory,
            Self::NoEventTwice => Property::NoEventTwice,
            Self::FeatureLevelSupported => Property::FeatureLevelSupported,
            Self::ShortLogStopsStart => Property::ShortLogStopsStart,
            Self::MemoryWithinLimits => Property::MemoryWithinLimits,
            Self::LoadHarmsNoOne => Property::LoadHarmsNoOne,
            Self::FollowerCatchesUp => Property::FollowerCatchesUp,
            Self::AutoJoinIsSafe => Property::AutoJoinIsSafe,
        }
    }
}

#[deprecated(note = "use `Counterexample`")]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    pub invariant: Invariant,
    pub event: u64,
    pub time: Time,
    pub seen: Finding,
}

impl From<Violation> for Counterexample {
    fn from(old: Violation) -> Self {
        Self {
            property: old.invariant.into(),
            event: old.event,
            time: old.time,
            seen: old.seen,
        }
    }
}

impl TryFrom<Counterexample> for Violation {
    type Error = ();

    fn try_from(new: Counterexample) -> Result<Self, ()> {
        Ok(Self {
            invariant: new.property.try_into()?,
            event: new.event,
            time: new.time,
            seen: new.seen,
        })
    }
}

#[deprecated(note = "use `Counterexample`")]
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Breach {
    pub guarantee: Guarantee,
    pub event: u64,
    pub time: Time,
    pub text: String,
}

impl TryFrom<&Counterexample> for Breach {
    type Error = ();

    fn try_from(new: &Counterexample) -> Result<Self, ()> {
        match Guarantee::of(new.property) {
            None | Some(Guarantee::Invariant(_)) => Err(()),
            Some(guarantee) => Ok(Self {
                guarantee,
                event: new.event,
                time: new.time,
                text: new.seen.to_string(),
            }),
        }
    }
}

impl Sim {
    #[deprecated(note = "use `counterexamples`")]
    pub fn violations(&self) -> &[Violation] {
        let convert = || each(self.counterexamples().iter().cloned());
        self.compat.violations.get(convert)
    }

    #[deprecated(note = "use `counterexamples`")]
    pub fn breaches(&self) -> &[Breach] {
        self.compat.breaches.get(|| each(self.counterexamples()))
    }

    #[deprecated(note = "use `violates`")]
    pub fn is_broken(&self, guarantee: Guarantee) -> bool {
        self.violates(guarantee.successor())
    }
}
