//! The successor of [`Bug`](super::Bug), which takes no new variants: mistakes that this project has made itself.

use serde::{Deserialize, Serialize};

/// A known mistake that `Sim::plant` can give to a simulated cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Flaw {
    /// A member that may not campaign never forgets a leader that has gone silent.
    LeaderNeverForgotten,
    /// A member answers a session without a lease.
    ServesWithoutLease,
    /// A leader adds the duration of each slow write to the deadline of every session.
    SlowDiskForgiven,
    /// A member that has stopped applying entries keeps its clients, and reports itself as ready.
    StalledMemberServes,
    /// Election timeouts and stall limits never back off.
    NoBackOff,
    /// A restored or recovered cluster keeps the password key, so that earlier sessions continue.
    SessionsSurviveRestore,
    /// A restored or recovered cluster starts a fixed distance above its last zxid.
    RestoreRepeatsZxids,
    /// Persistent watches of ZooKeeper's clients replay from the zxid that the client names.
    ReplaysFromClientZxid,
    /// A member leads although its clock is known to be wrong.
    WrongClockLeads,
    /// A leader raises the feature level without asking the other members.
    RaisesLevelUnasked,
    /// A member starts with a log that ends before its mark.
    ShortLogStarts,
    /// Our client trusts its locks for the whole session timeout after its last answered request.
    ClientSuspendsLate,
    /// An entry copies and hashes a parent once for each child that it changes.
    ParentCopiedPerChild,
    /// The leader's clean-up is limited in znodes, but not in bytes.
    CleanUpUnbounded,
    /// A follower fills all its room with large writes, and forwards them at once.
    NoWriteWindow,
    /// A snapshot travels one part at a time, while the leader cuts the log after it.
    SnapshotPartPerRoundTrip,
    /// A connection's window does not count the bytes that its requests ask for.
    RepliesNotCounted,
    /// A client that is taking bytes does not count as alive.
    BusyReaderExpires,
    /// All large replies that clients ask for are built in one step.
    NoTurns,
    /// Output that a client has taken is freed only once it has taken everything.
    SentBytesKept,
    /// An empty server replaces the member with its number, although that member still answers.
    ReplacesLiveMember,
    /// An empty server joins by itself under a number that an operator has removed.
    RemovalForgotten,
}

impl Flaw {
    /// All flaws, in the order of declaration.
    pub const ALL: &'static [Self] = &[
        Self::LeaderNeverForgotten,
        Self::ServesWithoutLease,
        Self::SlowDiskForgiven,
        Self::StalledMemberServes,
        Self::NoBackOff,
        Self::SessionsSurviveRestore,
        Self::RestoreRepeatsZxids,
        Self::ReplaysFromClientZxid,
        Self::WrongClockLeads,
        Self::RaisesLevelUnasked,
        Self::ShortLogStarts,
        Self::ClientSuspendsLate,
        Self::ParentCopiedPerChild,
        Self::CleanUpUnbounded,
        Self::NoWriteWindow,
        Self::SnapshotPartPerRoundTrip,
        Self::RepliesNotCounted,
        Self::BusyReaderExpires,
        Self::NoTurns,
        Self::SentBytesKept,
        Self::ReplacesLiveMember,
        Self::RemovalForgotten,
    ];

    /// Whether this is the planted flaw. Constant false in the server, which is built without planted bugs.
    #[inline]
    #[doc(hidden)]
    pub fn is(self, planted: Option<Self>) -> bool {
        cfg!(feature = "planted") && planted == Some(self)
    }
}
