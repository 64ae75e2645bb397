//! Snapshots before they are due: on a quiet server, and on a disk that is nearly full. The driver
//! supplies what only it knows, which is the size of the file and the free space.

use super::AMPLIFICATION;
use crate::base::id::Index;
use crate::node::replica::Replica;
use crate::node::snapshots::Snapshots;

/// Less than this is not worth a snapshot on a quiet server, or on a full disk.
const LEAST_WHEN_QUIET: u64 = 1 << 20;
const LEAST_ON_FULL_DISK: u64 = 16 << 20;
/// Bytes that a snapshot may need beside those of the znodes.
const BESIDE_ZNODES: u64 = 32 << 20;
/// How many snapshots' worth of credit is kept. In a growing tree, the next regular snapshot can be
/// twice as large as the last, and the credit must cover an early one after that.
const CREDIT_SNAPSHOTS: u64 = 4;

/// What a snapshot would cost and save, in bytes.
#[derive(Clone, Copy, Default, Debug)]
pub struct SnapshotGain {
    /// The log since the last snapshot, and by how much the tree has shrunk since.
    obsolete: u64,
    /// The log before the last snapshot.
    retained: u64,
    /// The paths and data of today's tree.
    znodes: u64,
    /// The setting `compact-bytes`.
    compact: u64,
}

/// The bytes of snapshot that the log has allowed, but that were not written. Compression leaves
/// some under load, and they pay for an early snapshot when the load ends.
#[derive(Clone, Copy, Default, Debug)]
pub struct QuietCredit(u64);

impl Snapshots {
    pub(in crate::node) fn gain(&self, replica: &Replica) -> SnapshotGain {
        let (raft, tree) = (&replica.raft, &replica.machine.tree);
        let log = raft.log_bytes_after(raft.snapshot().map_or(Index(0), |it| it.last.index));
        SnapshotGain {
            obsolete: log + self.tree_bytes.saturating_sub(tree.counted_bytes()),
            retained: raft.log_bytes().saturating_sub(log),
            znodes: tree.data_bytes(),
            compact: replica.config.compact_bytes,
        }
    }
}

impl SnapshotGain {
    /// Whether a snapshot fits into this much free space, even if it cannot be compressed.
    #[must_use]
    pub const fn fits(self, free: u64) -> bool {
        free >= self.znodes + self.znodes / 4 + BESIDE_ZNODES
    }

    /// Whether a snapshot would relieve a disk that is nearly full.
    #[must_use]
    pub const fn is_due_on_full_disk(self, free: u64) -> bool {
        self.obsolete + self.retained > LEAST_ON_FULL_DISK && self.fits(free)
    }

    /// Whether a snapshot saves enough memory or restart time to justify writing a `file` again.
    #[must_use]
    pub fn is_due_when_quiet(self, file: u64, credit: QuietCredit) -> bool {
        let least = (self.compact / 4).max(file / 32).max(LEAST_WHEN_QUIET);
        self.obsolete > least && credit.0.max(AMPLIFICATION * self.obsolete) >= file
    }
}

impl QuietCredit {
    /// Accounts for the bytes that were `logged`, and for the snapshot's `file` if it is new.
    pub fn update(&mut self, logged: u64, file: u64, is_new: bool) {
        let spent = if is_new { file } else { 0 };
        self.0 = (self.0 + AMPLIFICATION * logged)
            .saturating_sub(spent)
            .min(CREDIT_SNAPSHOTS * file);
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    fn gain(obsolete: u64, compact: u64) -> SnapshotGain {
        SnapshotGain {
            obsolete,
            compact,
            ..SnapshotGain::default()
        }
    }

    #[test]
    fn a_quiet_snapshot_needs_a_log_that_matters() {
        for (mib, is_due) in [
            ([60, 100, 32], true),
            ([7, 1, 32], false),
            ([60, 200, 32], false),
            ([60, 100, 1_000], false),
            ([1, 0, 0], false),
        ] {
            let [log, file, compact] = mib.map(|mib: u64| mib << 20);
            let found = gain(log, compact).is_due_when_quiet(file, QuietCredit(0));
            assert_eq!(found, is_due, "{mib:?}");
        }
    }

    #[test]
    fn early_snapshots_stay_within_their_credit() {
        let (mut gain, mut credit, file) = (gain(0, 32 << 20), QuietCredit(0), 400 << 20);
        let (mut is_new, mut logged, mut taken) = (false, 0, Vec::new());
        // A burst, with one regular snapshot and a tail of 50 MiB, and then a trickle.
        for look in 0..10_000 {
            let recent = if look < 7 { 50 << 20 } else { 100 << 10 };
            gain.obsolete += recent;
            logged += recent;
            credit.update(recent, file, is_new);
            is_new = look == 5 || look >= 7 && gain.is_due_when_quiet(file, credit);
            if is_new {
                gain.obsolete = 0;
                taken.push(look);
            }
            assert!(taken.len() as u64 * file <= 3 * logged);
        }
        assert_eq!(taken[..2], [5, 7]);
    }

    #[test]
    fn a_burst_that_grows_the_tree_pays_for_an_early_snapshot() {
        let mut credit = QuietCredit(0);
        credit.update(300 << 20, 200 << 20, false);
        // The next regular snapshot is nearly twice as large, and the burst ends soon after it.
        credit.update(0, 380 << 20, true);
        assert!(gain(40 << 20, 32 << 20).is_due_when_quiet(380 << 20, credit));
    }
}
