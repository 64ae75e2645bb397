//! Snapshots before they are due: on a quiet server, to free memory and shorten a restart, and on a
//! disk that is nearly full. Both are considered when the driver reports its disk space.

use super::{AMPLIFICATION, Trigger};
use crate::base::id::{Index, LogId};
use crate::base::time::{Span, Time};
use crate::node::DiskSpace;
use crate::node::replica::Replica;
use crate::node::snapshots::Snapshots;

/// The log is measured once per turn. Members agree on the turn if their clocks do.
const TURN: Span = Span::from_ms(5_000);
/// A server is quiet if its log grows by less in a turn: some hundred small writes a second.
const QUIET_BYTES: u64 = 256 << 10;
/// Less than this is not worth a snapshot on a quiet server, or on a full disk.
const LEAST_WHEN_QUIET: u64 = 1 << 20;
const LEAST_ON_FULL_DISK: u64 = 16 << 20;
/// How many snapshots' worth of credit is kept. In a growing tree, the next regular snapshot can be
/// twice as large as the last, and the credit must cover an early one after that.
const CREDIT_SNAPSHOTS: u64 = 4;

#[derive(Clone, Default)]
pub(in crate::node::snapshots) struct Quiet {
    /// When the log was last measured, and the entry that had been applied then.
    measured: Option<(Time, Index)>,
    is_quiet: bool,
    credit: Credit,
    /// The snapshot that was last charged to the credit.
    charged: Option<LogId>,
}

/// The snapshot bytes that the log's growth would have justified, but that were not written.
/// Compression builds up such credit under load, and it pays for an early snapshot when the load
/// ends.
#[derive(Clone, Copy, Default)]
struct Credit(u64);

impl Snapshots {
    pub(in crate::node) fn take_disk_space(
        &mut self,
        space: DiskSpace,
        is_disk_nearly_full: bool,
        replica: &mut Replica,
    ) {
        self.free_bytes = space.free;
        let (raft, tree) = (&replica.raft, &replica.machine.tree);
        let shrunk = self.tree_bytes.saturating_sub(tree.counted_bytes());
        let relieves_disk = is_disk_nearly_full
            && raft.log_bytes() + shrunk > LEAST_ON_FULL_DISK
            && self.fits_on_disk(replica);

        let covered = raft.snapshot().map_or(Index(0), |meta| meta.last.index);
        let obsolete = raft.log_bytes_after(covered) + shrunk;
        let (file, compact) = (space.snapshot_file, replica.config.compact_bytes);
        let frees_memory = self.quiet.measure(file, replica)
            && self.quiet.credit.pays_for(obsolete, file, compact)
            // All members become quiet together, so they take turns at large snapshots.
            && (file <= compact || has_turn(replica));

        if relieves_disk {
            self.take(Some(Trigger::FullDisk), replica);
        } else if frees_memory {
            self.take(Some(Trigger::Quiet), replica);
        }
    }

    /// Whether few writes came in the last turn.
    pub(in crate::node) const fn is_quiet(&self) -> bool {
        self.quiet.is_quiet
    }
}

impl Quiet {
    /// Returns whether a quiet turn has just ended.
    fn measure(&mut self, file: u64, replica: &Replica) -> bool {
        let present = (replica.now, replica.applied.index);
        let (at, applied) = *self.measured.get_or_insert(present);
        // A very short interval would make a busy server look quiet.
        if turn(replica.now) <= turn(at + Span(TURN.0 / 2)) {
            return false;
        }
        self.measured = Some(present);
        let logged = replica.raft.log_bytes_after(applied);
        let snapshot = replica.raft.snapshot().map(|meta| meta.last);
        self.credit.update(logged, file, snapshot != self.charged);
        self.charged = snapshot;
        self.is_quiet = logged < QUIET_BYTES;
        self.is_quiet
    }
}

const fn turn(time: Time) -> u64 {
    time.0 / TURN.0
}

fn has_turn(replica: &Replica) -> bool {
    let members = replica.raft.configuration().members();
    let rank = members
        .iter()
        .position(|member| member.id == replica.config.id);
    rank.is_none_or(|rank| turn(replica.now) % members.len() as u64 == rank as u64)
}

impl Credit {
    /// Accounts for the bytes that were `logged`, and for the snapshot's `file` if it is new.
    fn update(&mut self, logged: u64, file: u64, is_new: bool) {
        let spent = if is_new { file } else { 0 };
        self.0 = (self.0 + AMPLIFICATION * logged)
            .saturating_sub(spent)
            .min(file.saturating_mul(CREDIT_SNAPSHOTS));
    }

    /// Whether dropping the `obsolete` bytes justifies writing the `file` again.
    fn pays_for(self, obsolete: u64, file: u64, compact: u64) -> bool {
        let least = (compact / 4).max(file / 32).max(LEAST_WHEN_QUIET);
        obsolete > least && self.0.max(AMPLIFICATION * obsolete) >= file
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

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
            let found = Credit(0).pays_for(log, file, compact);
            assert_eq!(found, is_due, "{mib:?}");
        }
    }

    #[test]
    fn early_snapshots_stay_within_their_credit() {
        let (mut obsolete, mut credit, file) = (0, Credit(0), 400 << 20);
        let (mut is_new, mut logged, mut taken) = (false, 0, Vec::new());
        // A burst, with one regular snapshot and a tail of 50 MiB, and then a trickle.
        for look in 0..10_000 {
            let recent = if look < 7 { 50 << 20 } else { 100 << 10 };
            obsolete += recent;
            logged += recent;
            credit.update(recent, file, is_new);
            is_new = look == 5 || look >= 7 && credit.pays_for(obsolete, file, 32 << 20);
            if is_new {
                obsolete = 0;
                taken.push(look);
            }
            assert!(taken.len() as u64 * file <= 3 * logged);
        }
        assert_eq!(taken[..2], [5, 7]);
    }

    #[test]
    fn a_burst_that_grows_the_tree_pays_for_an_early_snapshot() {
        let mut credit = Credit(0);
        credit.update(300 << 20, 200 << 20, false);
        // The next regular snapshot is nearly twice as large, and the burst ends soon after it.
        credit.update(0, 380 << 20, true);
        assert!(credit.pays_for(40 << 20, 380 << 20, 32 << 20));
    }
}
