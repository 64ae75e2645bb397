//! The catalogue of planted bugs: known bugs of real systems, this one included, that a simulated
//! node can be given, to prove that the invariants notice them.

use serde::{Deserialize, Serialize};

/// Declares the bugs, each with its stable name.
macro_rules! bugs {
    ($($(#[doc = $doc:literal])* $bug:ident = $name:literal,)*) => {
        /// A known bug that a simulated node can be given by `NodeConfig::planted`.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
        #[doc(alias = "PlantedBug")]
        pub enum Flaw {
            $($(#[doc = $doc])* $bug,)*
        }

        impl Flaw {
            /// All bugs, in the order of declaration, including the [retired](Self::RETIRED) ones.
            pub const ALL: &'static [Self] = &[$(Self::$bug,)*];

            /// The name of this bug in scripts. It never changes.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$bug => $name,)*
                }
            }

            /// The bug with this name. The variants' own names are understood too, as earlier
            /// versions wrote them.
            #[must_use]
            pub fn named(name: &str) -> Option<Self> {
                match name {
                    $($name | stringify!($bug) => Some(Self::$bug),)*
                    "LastingWatchesLost" => Some(Self::PersistentWatchesLost),
                    "DeadlinesOutliveLead" => Some(Self::DeadlinesOutliveLeadership),
                    "SnapshotForgetsLives" => Some(Self::SnapshotForgetsIncarnations),
                    _ => None,
                }
            }
        }
    };
}

// Traces store a flaw by its position, so new ones go last.
bugs! {
    /// A member that may not campaign never forgets a leader that has gone silent.
    LeaderNeverForgotten = "leader-never-forgotten",
    /// A member answers a session without a lease.
    ServesWithoutLease = "serves-without-lease",
    /// A leader adds the duration of each slow write to the deadline of every session.
    SlowDiskForgiven = "slow-disk-forgiven",
    /// A member that has stopped applying entries keeps its clients, and reports itself as ready.
    StalledMemberServes = "stalled-member-serves",
    /// Election timeouts and stall limits never back off.
    NoBackOff = "no-back-off",
    /// A restored or recovered cluster keeps the password key, so that earlier sessions continue.
    SessionsSurviveRestore = "sessions-survive-restore",
    /// A restored or recovered cluster starts a fixed distance above its last zxid.
    RestoreRepeatsZxids = "restore-repeats-zxids",
    /// Persistent watches of ZooKeeper's clients replay from the zxid that the client names.
    ReplaysFromClientZxid = "replays-from-client-zxid",
    /// A member leads although its clock is known to be wrong.
    WrongClockLeads = "wrong-clock-leads",
    /// A leader raises the feature level without asking the other members.
    RaisesLevelUnasked = "raises-level-unasked",
    /// A member starts with a log that ends before its mark.
    ShortLogStarts = "short-log-starts",
    /// Our client trusts its locks for the whole session timeout after its last answered request.
    ClientSuspendsLate = "client-suspends-late",
    /// An entry copies and hashes a parent once for each child that it changes.
    ParentCopiedPerChild = "parent-copied-per-child",
    /// The leader's clean-up is limited in znodes, but not in bytes.
    CleanUpUnbounded = "clean-up-unbounded",
    /// A follower fills its whole write buffer with large writes, and forwards them at once.
    NoWriteWindow = "no-write-window",
    /// A snapshot travels one part at a time, while the leader cuts the log after it.
    SnapshotPartPerRoundTrip = "snapshot-part-per-round-trip",
    /// A connection's window does not count the bytes that its requests ask for.
    RepliesNotCounted = "replies-not-counted",
    /// A client that is reading its output does not count as alive.
    BusyReaderExpires = "busy-reader-expires",
    /// All large replies that clients ask for are built in one step.
    NoTurns = "no-turns",
    /// Sent output is freed only once the client has read all of it.
    SentBytesKept = "sent-bytes-kept",
    /// An empty server replaces the member with its ID, although that member still answers.
    ReplacesLiveMember = "replaces-live-member",
    /// An empty server joins by itself under an ID that an operator has removed.
    RemovalForgotten = "removal-forgotten",
    /// An ack that waits for the disk is sent although its entry was truncated in the meantime.
    WithheldAckSurvivesTruncation = "withheld-ack-survives-truncation",
    /// A leader whose disk hangs keeps leading (etcd-io/etcd#15247).
    FrozenDiskLeads = "frozen-disk-leads",
    /// The leader counts itself in the quorum before its own entries are durable
    /// (etcd-io/etcd#14370).
    LeaderCountsBeforeSync = "leader-counts-before-sync",
    /// A restart forgets the vote (hashicorp/raft#661).
    ForgetVote = "forget-vote",
    /// A leader commits entries of older terms by counting their copies (logcabin/logcabin#44; Raft
    /// paper, figure 8).
    CommitOldTerm = "commit-old-term",
    /// Votes are granted without comparing the logs (Raft paper, section 5.4.1).
    NoLogCheck = "no-log-check",
    /// A write in flight still counts as proof of durability for entries that were truncated after
    /// it started (ClickHouse/ClickHouse#102629).
    ClaimsNotLowered = "claims-not-lowered",
    /// A late, shorter append truncates entries that match the leader's log (openraft, commit
    /// 9540c904).
    TruncateMatchingTail = "truncate-matching-tail",
    /// A follower commits entries that it has not compared with its leader's log
    /// (atomix/copycat#265).
    CommitBeyondMatch = "commit-beyond-match",
    /// Vote requests are sent before the candidate's term and vote are durable.
    VoteRequestBeforeSync = "vote-request-before-sync",
    /// A configuration takes effect only once it is committed (etcd-io/etcd#11284).
    ConfigurationAtCommit = "configuration-at-commit",
    /// In a joint configuration the new set of voters decides alone (etcd-io/etcd#12637).
    NewSetDecidesAlone = "new-set-decides-alone",
    /// A truncated configuration stays in force (andy-yx-chen/jraft#1).
    ConfigurationNotRolledBack = "configuration-not-rolled-back",
    /// A learner counts in quorums (RedisLabs/raft#13).
    LearnerCounts = "learner-counts",
    /// A learner is promoted before it has caught up (Raft dissertation, section 4.2.1).
    PromotedUnready = "promoted-unready",
    /// A member with an empty data directory is accepted under its old ID
    /// (ClickHouse/ClickHouse#31150).
    ReplicaReused = "replica-reused",
    /// A leader that is being removed counts itself in quorums (etcd-io/raft#83).
    RemovedLeaderCounts = "removed-leader-counts",
    /// A new leader changes the members before it has committed an entry of its own term
    /// (databendlabs/openraft#2051).
    NoOwnTermBarrier = "no-own-term-barrier",
    /// A leader leaves an inherited joint configuration before that is committed
    /// (camunda/camunda#60086).
    JointLeftEarly = "joint-left-early",
    /// A leader answers linearizable reads without confirming its leadership (hashicorp/raft#359).
    ReadUnconfirmed = "read-unconfirmed",
    /// A new leader assumes that its commit index covers the newest acknowledged write
    /// (etcd-io/etcd#7331).
    ReadBeforeOwnTerm = "read-before-own-term",
    /// One replica skips committed commands (ClickHouse/ClickHouse#65198).
    ReplicaDiverges = "replica-diverges",
    /// A follower acknowledges entries before they are durable (NodeDB-Lab/nodedb#161).
    AckBeforeSync = "ack-before-sync",
    /// Entries are written before the term that they belong to.
    EntriesBeforeVote = "entries-before-vote",
    /// A leader counts acks of earlier terms (openraft, commit f076cf6f).
    AckOfOldTermCounts = "ack-of-old-term-counts",
    /// A repeated append is acknowledged only up to the commit index (yugabyte/yugabyte-db#32876).
    RepeatNotAcked = "repeat-not-acked",
    /// A follower rejects appends that begin below its snapshot (scylladb/scylladb#9552).
    StaleBelowSnapshot = "stale-below-snapshot",
    /// An append leaves out one of its entries (logcabin/logcabin#160).
    HoleInAppend = "hole-in-append",
    /// A rejection names the end of the follower's log, and the leader probes there again
    /// (cubefs/cubefs#2376).
    HintBeyondProbe = "hint-beyond-probe",
    /// After each rejection the leader probes only one entry further back (eBay/NuRaft#105).
    BackOffByOne = "back-off-by-one",
    /// Committed entries that do not fit into a page count as applied (etcd-io/etcd#9982).
    PageSkips = "page-skips",
    /// A write without entries is not synced (etcd-io/raft, commit 0675f3d).
    VoteNotSynced = "vote-not-synced",
    /// Committed entries are applied before they are durable here (tikv/raft-rs#543).
    AppliesUnsynced = "applies-unsynced",
    /// A restart mistakes the commit index for the applied index (ongardie/raftscope#12).
    AppliedFromCommit = "applied-from-commit",
    /// A node campaigns without a pre-vote (Raft dissertation, section 9.6).
    NoPreVote = "no-pre-vote",
    /// Pre-votes count as votes in the election that follows (canonical/raft#196).
    PreVotesCount = "pre-votes-count",
    /// Messages of an old term are not answered (etcd-io/etcd#8525).
    OldTermIgnored = "old-term-ignored",
    /// A leader without answers from a quorum keeps leading (Cloudflare's outage of November 2020).
    NoQuorumCheck = "no-quorum-check",
    /// A leader's messages do not reset the election timer while the logs differ
    /// (redpanda-data/redpanda#30817).
    RecoveringHearsNobody = "recovering-hears-nobody",
    /// A follower that hears its leader votes for other candidates (logcabin/logcabin#56).
    NoLoyalty = "no-loyalty",
    /// Leadership is transferred to a member that lacks entries (databendlabs/openraft#1805).
    TransferUnready = "transfer-unready",
    /// Election timeouts have no random part (Raft paper, section 9.3).
    EqualTimeouts = "equal-timeouts",
    /// A voter refuses a repeated request of the candidate it voted for (vesoft-inc/nebula#2419).
    AskedTwiceRefused = "asked-twice-refused",
    /// A candidate that steps down forgets its vote in the same term (xnnyygn/xraft#29).
    VoteForgottenOnStepDown = "vote-forgotten-on-step-down",
    /// Removed members do not receive the configuration without them, and campaign forever
    /// (etcd-io/etcd#11284).
    LeaversNotTold = "leavers-not-told",
    /// A member that believes it is a learner answers no candidate (etcd's test
    /// `campaign_learner_must_vote`).
    LearnersDoNotVote = "learners-do-not-vote",
    /// Entries that conflict with an installed snapshot stay in the log (hashicorp/raft#697).
    KeepTailOnConflict = "keep-tail-on-conflict",
    /// A received snapshot replaces a log that already continues it (etcd-io/etcd#1763).
    DropTailOnMatch = "drop-tail-on-match",
    /// A snapshot holds the newest configuration instead of the one at its index
    /// (etcd-io/etcd#10864).
    SnapshotOfNewestMembers = "snapshot-of-newest-members",
    /// A lost snapshot offer is not repeated (cockroachdb/cockroach#39034).
    SnapshotOfferedOnce = "snapshot-offered-once",
    /// The log is compacted when a snapshot starts, before that snapshot is durable
    /// (tikv/raft-rs#417).
    LogCutBeforeSnapshot = "log-cut-before-snapshot",
    /// Client connections survive the installation of a snapshot, although their calls and watches
    /// are lost (willemt/raft#130).
    ClientsOutliveInstall = "clients-outlive-install",
    /// A snapshot lacks part of the sessions' state (logcabin/logcabin, commit 445f383).
    SnapshotForgetsIncarnations = "snapshot-forgets-incarnations",
    /// An answer to an old heartbeat round confirms the newest round (etcd-io/raft#397).
    LateAnswersConfirm = "late-answers-confirm",
    /// A leader continues with the session deadlines of its previous leadership
    /// (etcd-io/etcd#15247).
    DeadlinesOutliveLeadership = "deadlines-outlive-leadership",
    /// A leader lets sessions expire by its own clock, without a log entry (etcd-io/etcd#15247).
    ExpiresBesideTheLog = "expires-beside-the-log",
    /// A lost probe is not repeated (etcd-io/raft#52).
    ProbeSentOnce = "probe-sent-once",
    /// A leader does not ask about lost appends while no further entries follow
    /// (etcd-io/etcd#7042).
    WindowNotAsked = "window-not-asked",
    /// The answer to a heartbeat waits until the log is durable (willemt/raft#75).
    HeartbeatsWaitForData = "heartbeats-wait-for-data",
    /// A forwarded write that arrives twice is executed twice (Raft dissertation, chapter 6).
    WritesRunAgain = "writes-run-again",
    /// A write that its client repeats is executed again (Raft dissertation, section 6.3).
    RepeatsRunAgain = "repeats-run-again",
    /// Durable entries are applied before they are committed (ClickHouse/ClickHouse#107556).
    AppliesUncommitted = "applies-uncommitted",
    /// A lease counts from the arrival of the answers instead of the sending of the round
    /// (databendlabs/openraft#1747).
    LeaseFromReceipt = "lease-from-receipt",
    /// A leader without a quorum commits what its own disk holds, so that both sides of a partition
    /// accept writes (MySQL's semi-synchronous replication after its timeout).
    CommitsAlone = "commits-alone",
    /// Persistent watches are not registered again after a reconnect (ZOOKEEPER-1416).
    PersistentWatchesLost = "persistent-watches-lost",
    /// Any client may read access control lists (CVE-2019-0201, ZOOKEEPER-1392).
    ListsShownToAll = "lists-shown-to-all",
    /// A TTL expires by a clock that is ahead of the one that started it.
    EndsByAnotherClock = "ends-by-another-clock",
    /// A leader looks for expired znodes only once.
    CleansOnce = "cleans-once",
    /// A member that lost acknowledged entries continues with the rest (etcd-io/etcd#10166).
    LostLogUnnoticed = "lost-log-unnoticed",
    /// A mirror skips its copy in any directory that a server has started in.
    MirrorSkipsCopy = "mirror-skips-copy",
    /// A mirror refuses a directory in which its own copy was interrupted.
    CopyNotResumed = "copy-not-resumed",
    /// A port that refuses new connections counts as closed, although old ones are alive.
    OpenConnectionsIgnored = "open-connections-ignored",
    /// A mirror takes over without its members, and then stops adding them.
    TakesOverAlone = "takes-over-alone",
    /// An empty server founds a cluster without listening for an existing one.
    FoundsAtOnce = "founds-at-once",
    /// A new cluster keeps serving beside the older one that its servers belong to.
    NeverYields = "never-yields",
    /// A restart forgets the feature level that the founders agreed on.
    FoundingLevelForgotten = "founding-level-forgotten",
    /// A learner is promoted only after a round that is shorter than an election timeout.
    SlowDiskNeverVotes = "slow-disk-never-votes",
    /// A membership change is abandoned after a fixed time, although it makes progress.
    ChangeHasDeadline = "change-has-deadline",
    /// A slow learner that is to stay a learner makes the leader abandon other changes.
    LearnerBlocksChange = "learner-blocks-change",
    /// A leader assumes that its followers have the same election timeout as itself.
    PromisesAssumedEqual = "promises-assumed-equal",
    /// A removal waits for a pending promotion, and is later carried out without a majority.
    RemovalDeferred = "removal-deferred",
    /// A cluster yields to an older one at any age, even if `cluster-id` names it.
    YieldsAtAnyAge = "yields-at-any-age",
    /// A replacement server is blamed for lacking what its predecessor acknowledged.
    ReplacementTakenForOldCopy = "replacement-taken-for-old-copy",
    /// Members do not pass on what each replica has acknowledged, so an old copy can rejoin.
    OldCopyAdmitted = "old-copy-admitted",
    /// A client has more writes in flight than its session keeps replies, and its consumers cannot
    /// tell their claims apart.
    WritesOutrunReplies = "writes-outrun-replies",
    /// A request to change the membership or end a session is sent to every later leader.
    RequestOutlivesLeader = "request-outlives-leader",
    /// Such a request is still sent after its caller has left.
    RequestOutlivesCaller = "request-outlives-caller",
    /// An old copy that has elected itself as the only voter exits, and forgets why.
    SoleVoterNotMarked = "sole-voter-not-marked",
    /// A small tree is saved one part per sync, although a full log waits for it.
    SmallSnapshotCrawls = "small-snapshot-crawls",
    /// An unfit leader chooses its successor by the log alone.
    UnfitSuccessorChosen = "unfit-successor-chosen",
    /// An operator can add a voter whose memory budget is too small for the tree.
    SmallVoterAdmitted = "small-voter-admitted",
    /// A client whose pings are stuck after a deep pipeline expires while it waits for the server.
    WaitingClientExpires = "waiting-client-expires",
    /// A recipe fails when a server throttles its request, even if the request was to release
    /// something.
    ThrottlingEndsRecipe = "throttling-ends-recipe",
    /// A worker deletes its queue entry by name, even if another znode has that name by now.
    VerdictByName = "verdict-by-name",
    /// While reads wait for memory, readers are closed although their link is full.
    ClosesReadersOnFullLink = "closes-readers-on-full-link",
    /// A leader leaves old data at its feature level until an operator raises it.
    OldLevelKept = "old-level-kept",
    /// A member without a secret believes any server that claims to know a newer configuration.
    StrangerAdmitted = "stranger-admitted",
    /// A server is added although it demands less of clients than the leader does.
    WeakerServerAdded = "weaker-server-added",
    /// A member that returns after `recover` has replaced its cluster serves again.
    SupersededServes = "superseded-serves",
    /// A restored cluster grants locks at once, while clients of the lost one still hold them.
    RestoreServesAtOnce = "restore-serves-at-once",
    /// Servers that have all lost their disks found an empty cluster.
    ClusterForgotten = "cluster-forgotten",
    /// A member whose data directory is gone keeps acknowledging writes.
    WritesWithoutDirectory = "writes-without-directory",
    /// A member whose memory has failed its digest keeps serving.
    CorruptMemoryServes = "corrupt-memory-serves",
    /// A leader runs a forwarded write without a session however late it arrives.
    LateWritesRun = "late-writes-run",
    /// A restarted member answers a write without a session with an earlier process's result.
    EarlierProcessAnswers = "earlier-process-answers",
    /// Small replies are built although they must wait behind events, and nothing counts them.
    HeldRepliesNotCounted = "held-replies-not-counted",
}

impl Flaw {
    /// Bugs in code that has been removed. They have no effect, but traces and links still name
    /// them.
    pub const RETIRED: &'static [Self] = &[Self::FoundingLevelForgotten, Self::LearnerBlocksChange];

    /// Whether this is the planted flaw. Constant false in the server, which is built without
    /// planted bugs.
    #[inline]
    #[doc(hidden)]
    pub fn is(self, planted: Option<Self>) -> bool {
        cfg!(any(test, feature = "planted")) && planted == Some(self)
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn every_bug_is_found_by_its_names() {
        for bug in Flaw::ALL {
            assert_eq!(Flaw::named(bug.name()), Some(*bug));
            assert_eq!(Flaw::named(&format!("{bug:?}")), Some(*bug));
        }
        assert_eq!(Flaw::named(""), None);
    }
}
