//! A node's settings and planted bugs.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

#[cfg(feature = "planted")]
use super::convert::maybe;
use crate::base::id::{Index, NodeId, ReplicaId};
use crate::base::time::{Span, Time};
use crate::config::{Flaw, NodeConfig};
use crate::frozen;
use crate::members::Configuration;
use crate::node::{Boot, BootError, Node, View};
use crate::raft::Raft;
use crate::raft::message::{Entry, SnapshotMeta, Vote};

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    struct Config <=> NodeConfig {
        id: NodeId,
        replica: ReplicaId,
        members: Configuration,

        election_min: Span,
        election_spread: Span,
        #[serde(skip)]
        gives_way: bool,
        #[serde(skip)]
        spares_messages: bool,
        #[serde(skip)]
        batch_wait: Span,
        #[serde(skip)]
        reserve_wait: Span,
        #[serde(skip)]
        apply_later_from: u32,
        heartbeat: Span,
        disk_stall_limit: Span,
        leaderless_limit: Span,
        retry: Span,

        lease_reads: bool,
        clock_drift_per_mille: u32,

        stamp_ahead_limit: Span,

        inflight_messages: u32,
        catch_up_rounds: u32,
        change_limit: Span,
        farewell: Span,
        inflight_bytes: u64,
        append_bytes: u64,
        uncommitted_bytes: u64,
        unapplied_bytes: u64,
        withheld_bytes: u64,
        pending_bytes: u64,
        forward_streams: u32,
        waiting_reads: u32,
        snapshot_part_bytes: u64,
        compact_bytes: u64,
        compact_entries: u64,
        keep_entries: u64,
        keep_bytes: u64,

        session_min: Span,
        session_max: Span,
        read_only_mode: bool,
        container_check: Span,
        watch_history_bytes: u64,
        explain_bytes: u64,
        requests_per_connection: u32,
        connections: u32,
        #[serde(skip)]
        requests_per_second: u32,
        #[serde(skip)]
        watches_per_connection: u32,
        #[serde(skip)]
        ephemerals_per_session: u32,
        request_bytes: u32,
        max_depth: u32,
        identity_bytes: u32,

        super_digest: Option<String>,
        reconfig: bool,
        enforce_auth: Vec<String>,

        digest_every: u64,

        notes: bool,
        #[serde(skip)]
        lean: bool,
        #[cfg(feature = "planted")]
        #[serde(skip)]
        planted: Option<Bug> as maybe,
    }
    ..NodeConfig::new(NodeId(0), Vec::new())
}

impl Config {
    pub fn new(id: NodeId, members: Vec<NodeId>) -> Self {
        NodeConfig::new(id, members).into()
    }

    pub fn for_server(self) -> Self {
        NodeConfig::from(self).for_server().into()
    }

    pub fn derive_limits(&mut self) {
        let mut config = self.successor();
        config.derive_limits();
        *self = config.into();
    }

    pub fn request_bytes_at(&self, level: u32) -> u32 {
        self.successor().request_bytes_at(level)
    }

    pub fn stall_limit_max(&self) -> Span {
        self.successor().stall_limit_max()
    }

    pub fn election_max(&self) -> Span {
        self.successor().election_max()
    }

    pub fn has(&self, bug: Bug) -> bool {
        self.successor().has(bug.into())
    }

    fn successor(&self) -> NodeConfig {
        self.clone().into()
    }
}

#[deprecated(note = "use `NodeConfig::planted`")]
pub fn with_bug(config: Config, planted: Option<Bug>) -> Config {
    let mut config = NodeConfig::from(config);
    config.planted = planted.map(Flaw::from);
    config.into()
}

impl Node {
    #[deprecated(note = "use `new`")]
    pub fn boot(
        config: Config,
        boot: Boot,
        entropy: [u8; 32],
        now: Time,
    ) -> Result<Self, BootError> {
        Self::new(config.into(), boot, entropy, now)
    }
}

impl<'a> View<'a> {
    #[deprecated(note = "use `settings`")]
    pub fn config(&self) -> &'a Config {
        self.node.compat.get(|| self.settings().clone().into())
    }
}

impl Raft {
    #[deprecated(note = "use `new`")]
    pub fn boot(
        config: &Config,
        vote: Vote,
        commit_hint: Index,
        snapshot: Option<SnapshotMeta>,
        log: Vec<Entry>,
        seed: u64,
        now: Time,
    ) -> Result<Self, String> {
        Self::new(
            &config.successor(),
            vote,
            commit_hint,
            snapshot,
            log,
            seed,
            now,
        )
    }
}

frozen! {
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
    enum Bug in Flaw {
        WithheldAckSurvivesTruncation, FrozenDiskLeads, LeaderCountsBeforeSync, ForgetVote,
        CommitOldTerm, NoLogCheck, ClaimsNotLowered, TruncateMatchingTail, CommitBeyondMatch,
        VoteRequestBeforeSync, ConfigurationAtCommit, NewSetDecidesAlone,
        ConfigurationNotRolledBack, LearnerCounts, PromotedUnready, ReplicaReused,
        RemovedLeaderCounts, NoOwnTermBarrier, JointLeftEarly, ReadUnconfirmed, ReadBeforeOwnTerm,
        ReplicaDiverges, AckBeforeSync, EntriesBeforeVote, AckOfOldTermCounts, RepeatNotAcked,
        StaleBelowSnapshot, HoleInAppend, HintBeyondProbe, BackOffByOne, PageSkips, VoteNotSynced,
        AppliesUnsynced, AppliedFromCommit, NoPreVote, PreVotesCount, OldTermIgnored, NoQuorumCheck,
        RecoveringHearsNobody, NoLoyalty, TransferUnready, EqualTimeouts, AskedTwiceRefused,
        VoteForgottenOnStepDown, LeaversNotTold, LearnersDoNotVote, KeepTailOnConflict,
        DropTailOnMatch, SnapshotOfNewestMembers, SnapshotOfferedOnce, LogCutBeforeSnapshot,
        ClientsOutliveInstall, SnapshotForgetsIncarnations, LateAnswersConfirm,
        DeadlinesOutliveLeadership, ExpiresBesideTheLog, ProbeSentOnce, WindowNotAsked,
        HeartbeatsWaitForData, WritesRunAgain, RepeatsRunAgain, AppliesUncommitted,
        LeaseFromReceipt, CommitsAlone, PersistentWatchesLost, ListsShownToAll, EndsByAnotherClock,
        CleansOnce, LostLogUnnoticed,
    }
}

impl Bug {
    #[deprecated(note = "renamed to `PersistentWatchesLost`")]
    pub const LastingWatchesLost: Self = Self::PersistentWatchesLost;

    #[deprecated(note = "renamed to `DeadlinesOutliveLeadership`")]
    pub const DeadlinesOutliveLead: Self = Self::DeadlinesOutliveLeadership;

    #[deprecated(note = "renamed to `SnapshotForgetsIncarnations`")]
    pub const SnapshotForgetsLives: Self = Self::SnapshotForgetsIncarnations;
}
