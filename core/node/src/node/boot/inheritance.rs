//! The start of a new cluster from existing data: a backup, a surviving member, or another system.
// See docs/design-rules.md#new-histories.

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::Time;
use crate::config::{FEATURE_LEVEL, Flaw, NodeConfig, OLDEST_LEVEL};
use crate::members::{Configuration, Member};
use crate::node::replica::lock_wait;
use crate::node::{Boot, BootError, Node};
use crate::raft::message::SnapshotMeta;
use crate::service::machine::{ImportedSession, Machine};
use crate::service::tree::Tree;
use crate::wire;

/// A state that a new cluster starts from.
#[derive(Clone)]
pub struct Inheritance {
    state: Machine,
    last: LogId,
    stamp: Time,
    sessions: Vec<ImportedSession>,
    level: u32,
    waits: bool,
}

impl Inheritance {
    /// The state after the entry `last`, whose timestamp is `stamp`.
    #[must_use]
    pub const fn new(state: Machine, last: LogId, stamp: Time) -> Self {
        Self {
            state,
            last,
            stamp,
            sessions: Vec::new(),
            level: FEATURE_LEVEL,
            waits: false,
        }
    }

    /// The znodes that the new cluster starts with.
    #[must_use]
    pub const fn tree(&self) -> &Tree {
        self.state.tree()
    }

    /// Adds sessions of ZooKeeper, which their clients can resume in the new cluster.
    #[must_use]
    pub fn with_sessions(self, sessions: Vec<ImportedSession>) -> Self {
        Self { sessions, ..self }
    }

    /// Whether the new cluster opens no session for 4/3 of its `session_max`, because clients of
    /// the lost one may still hold locks.
    #[must_use]
    pub fn waiting_for_locks(self, waits: bool) -> Self {
        Self { waits, ..self }
    }

    /// Raises the state only to this feature level, so that members of the previous release can
    /// join.
    #[must_use]
    pub fn at_level(self, level: u32) -> Self {
        Self {
            level: level.clamp(OLDEST_LEVEL, FEATURE_LEVEL),
            ..self
        }
    }

    /// The state at the end of a member's log, committed or not: the lost members may have
    /// committed all of it.
    ///
    /// # Errors
    /// If the snapshot or an entry is damaged, or of a later version.
    pub fn of_disk(boot: Boot) -> Result<Self, BootError> {
        Self::load(boot, &mut core::iter::empty())
    }

    /// Like [`Inheritance::of_disk`], for a snapshot that continues in `parts`.
    #[doc(hidden)]
    pub fn load(boot: Boot, parts: &mut dyn Iterator<Item = Bytes>) -> Result<Self, BootError> {
        let config = NodeConfig::new(NodeId(1), Vec::new());
        let replica = Node::load(config, boot, parts, [0; 32], Time(0))?.replica;
        let mut own = Self::new(replica.machine, replica.applied, replica.stamp);
        while let Some(entry) = replica.raft.entry(own.last.index.next()) {
            wire::apply_entry(&mut own.state, entry).map_err(|error| {
                BootError(format!("entry {} cannot be read: {error}", entry.id.index))
            })?;
            (own.last, own.stamp) = (entry.id, entry.stamp);
        }
        Ok(own)
    }

    /// The first snapshot of a cluster whose only member is `own`, founded at the date `now`.
    ///
    /// `secret` must be newly drawn. The sessions of the state can then not be attached, and expire
    /// with their ephemeral znodes after their timeout.
    #[must_use]
    pub fn found(self, own: Member, secret: [u8; 32], now: Time) -> (SnapshotMeta, Machine) {
        self.found_with(None, own, secret, now)
    }

    /// Like [`Inheritance::found`], with a flaw that the simulator has planted.
    #[doc(hidden)]
    pub fn found_with(
        mut self,
        flaw: Option<Flaw>,
        own: Member,
        secret: [u8; 32],
        now: Time,
    ) -> (SnapshotMeta, Machine) {
        if !Flaw::SessionsSurviveRestore.is(flaw) {
            self.state.replace_secret(secret);
        }
        self.state.raise_level(self.level);
        // Timestamps never fall, so one date in the future would stop the new cluster's time.
        self.stamp = self.stamp.min(now);
        self.state.import_sessions(self.sessions);
        lock_wait::mark(
            &mut self.state,
            self.waits && !Flaw::RestoreServesAtOnce.is(flaw),
        );
        let index = if !Flaw::RestoreRepeatsZxids.is(flaw) {
            first_index(self.last.index, self.stamp, now)
        } else {
            Index(self.last.index.0 + (1 << 40))
        };
        let meta = SnapshotMeta {
            last: LogId {
                term: self.last.term.max(Term(1)),
                index,
            },
            stamp: self.stamp,
            configuration: Configuration::new(Vec::from([own.clone()])),
        };
        (meta, self.state.taken_over_by(own, index, self.stamp))
    }
}

/// An index above all that the lost cluster can have reached, because none commits an entry in
/// every microsecond.
fn first_index(last: Index, stamp: Time, now: Time) -> Index {
    let elapsed = now.since(stamp).0.max(1);
    Index(now.0.max(last.0.saturating_add(elapsed)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_in_the_future_does_not_set_the_new_clock() {
        let own = Configuration::of_voters([NodeId(1)]).members()[0].clone();
        let data = Inheritance::new(
            Machine::of_stored([1; 32], 10, []),
            LogId::default(),
            Time(9_000),
        );
        assert_eq!(data.found(own, [0; 32], Time(1_000)).0.stamp, Time(1_000));
    }

    #[test]
    fn the_first_index_grows_with_the_date() {
        assert_eq!(first_index(Index(7), Time(900), Time(1_000)), Index(1_000));
        let high = Index(5_000);
        assert_eq!(first_index(high, Time(900), Time(1_000)), Index(5_100));
        assert_eq!(first_index(high, Time(900), Time(1_001)), Index(5_101));
        // A clock that is behind the data still never repeats one of its zxids.
        assert_eq!(first_index(high, Time(900), Time(0)), Index(5_001));
    }
}
