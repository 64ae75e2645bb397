//! The memory of a server that has become calm. Under load the log grows as large as the snapshot, and freed memory is
//! kept for the next entries. Once writes are rare, a snapshot replaces that log, and the system gets the memory back.

use core::sync::atomic::{AtomicUsize, Ordering};
use core::time::Duration;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::{Admin, Outage, PeerState, View};
use otterkeeper_node::service::tree::RepackCursor;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::storage::snapshots::name_of;

/// Time between two looks at the log.
const LOOK_EVERY: Duration = Duration::from_secs(5);
/// A busy server gives free memory back at one of so many looks.
const BUSY_LOOKS: u32 = 12;
/// A server is calm if its log grows by fewer bytes between two looks: some hundred small writes a second.
const CALM_BYTES: u64 = 256 << 10;
/// A shorter log is not worth a snapshot.
const SHORT_BYTES: u64 = 1 << 20;
/// The most bytes of snapshot for each byte of log.
const AMPLIFICATION: u64 = 3;
/// How many snapshots' worth of credit is kept. In a growing tree, the next regular snapshot can be
/// twice as large as the last, and the credit must cover an early one after that.
const CREDIT_SNAPSHOTS: u64 = 4;
/// Fewer changes are not worth repacking the tree.
const MANY_CHANGES: u64 = 50_000;

static TREE_COPIES: AtomicUsize = AtomicUsize::new(0);

/// Postpones repacking while a backup or an export works on a copy of the tree.
pub(crate) struct TreeCopy(());

impl TreeCopy {
    pub(crate) fn begin() -> Self {
        TREE_COPIES.fetch_add(1, Ordering::Relaxed);
        Self(())
    }
}

impl Drop for TreeCopy {
    fn drop(&mut self) {
        TREE_COPIES.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Frees memory whenever this server is calm.
pub(crate) async fn free_when_calm(handle: NodeHandle, snapshots: PathBuf) {
    let progress = || handle.with_view(|view| (view.applied().0, view.machine().tree().count()));
    let mut packed = progress();
    let (mut credit, mut paid_for) = (0, None);
    for look in (1..=BUSY_LOOKS).cycle() {
        let before = handle.with_view(|view| view.applied());
        let (turn, wait) = next_turn(UNIX_EPOCH.elapsed().unwrap_or_default());
        sleep(wait).await;
        let file = handle.with_view(|view| Some(snapshots.join(name_of(view.snapshot()?.last))));
        let is_new = paid_for != file;
        paid_for.clone_from(&file);
        let length = spawn_blocking(|| Some(file?.metadata().ok()?.len())).await;
        let sizes =
            handle.with_view(|view| Sizes::of(view, before, length.ok().flatten().unwrap_or(0)));
        credit = sizes.credit_after(credit, is_new);
        if sizes.is_snapshot_due(credit) {
            // All members become calm together, so they take turns at large snapshots.
            if sizes.snapshot <= sizes.compact || handle.with_view(|view| has_turn(view, turn)) {
                // An error means that the server stops.
                let _ = handle.admin(Admin::TakeSnapshot).await;
            }
        } else if sizes.is_calm() || look == BUSY_LOOKS {
            let (index, znodes) = progress();
            let changes = (index - packed.0).max(znodes.abs_diff(packed.1));
            let is_loose = changes > (znodes / 8).max(MANY_CHANGES);
            if sizes.is_calm() && is_loose && repack(&handle).await {
                packed = (index, znodes);
                tracing::info!("repacked {znodes} znodes to free memory");
            }
            release().await;
        }
    }
}

/// Returns free memory to the system.
pub(crate) async fn release() {
    collect(false);
    // On another thread, because gigabytes take longer than heartbeats can wait.
    let _ = spawn_blocking(|| collect(true)).await;
}

/// The number of the next look, and the time until then. Members agree on both if their clocks do.
fn next_turn(since_1970: Duration) -> (u64, Duration) {
    // A very short interval would make a busy server look calm.
    let turn = (since_1970 + LOOK_EVERY / 2).as_secs() / LOOK_EVERY.as_secs() + 1;
    let start = Duration::from_secs(turn * LOOK_EVERY.as_secs());
    (turn, start.saturating_sub(since_1970))
}

fn has_turn(view: View<'_>, turn: u64) -> bool {
    let members = view.configuration().members();
    let rank = members.iter().position(|it| it.id == view.settings().id);
    rank.is_none_or(|rank| turn % members.len() as u64 == rank as u64)
}

/// Writes leave blocks half empty and of many sizes, whose gaps the allocator cannot return.
/// Returns whether the whole tree was repacked.
async fn repack(handle: &NodeHandle) -> bool {
    let step = |cursor| handle.0.node.borrow_mut().repack(cursor);
    let mut cursor = RepackCursor::default();
    while !handle.with_view(is_tree_shared) {
        let Some(next) = step(cursor) else {
            return true;
        };
        cursor = next;
        sleep(Duration::from_millis(1)).await;
    }
    false
}

/// Whether a copy keeps the tree's old blocks alive, so that repacking would double its memory.
fn is_tree_shared(view: View<'_>) -> bool {
    let peers = view.peers();
    TREE_COPIES.load(Ordering::Relaxed) > 0
        || view.outage() == Some(Outage::Snapshot)
        || peers.iter().any(|peer| peer.state == PeerState::Snapshot)
}

/// What decides about a snapshot, in bytes.
struct Sizes {
    /// The entries since the last look.
    recent: u64,
    /// The entries since the last snapshot.
    log: u64,
    /// The file of the last snapshot.
    snapshot: u64,
    /// The setting `compact-bytes`.
    compact: u64,
}

impl Sizes {
    fn of(view: View<'_>, before: Index, snapshot: u64) -> Self {
        let covered = view.snapshot().map_or(Index(0), |meta| meta.last.index);
        Self {
            recent: view.log_bytes_after(before),
            log: view.log_bytes_after(covered),
            snapshot,
            compact: view.settings().compact_bytes,
        }
    }

    const fn is_calm(&self) -> bool {
        self.recent < CALM_BYTES
    }

    /// The bytes of snapshot that the log has allowed, but that were not written. Compression
    /// leaves some under load, and they pay for an early snapshot when the load ends.
    fn credit_after(&self, credit: u64, has_new_snapshot: bool) -> u64 {
        let spent = if has_new_snapshot { self.snapshot } else { 0 };
        (credit + AMPLIFICATION * self.recent)
            .saturating_sub(spent)
            .min(CREDIT_SNAPSHOTS * self.snapshot)
    }

    /// A snapshot writes all znodes, so it must save memory or restart time that matters beside
    /// them.
    fn is_snapshot_due(&self, credit: u64) -> bool {
        let least = (self.compact / 4).max(self.snapshot / 32).max(SHORT_BYTES);
        let is_affordable = credit.max(AMPLIFICATION * self.log) >= self.snapshot;
        self.is_calm() && self.log > least && is_affordable
    }
}

/// Gathers what other threads have freed of this one's memory, and may return free memory to the
/// system. By itself the allocator does so only while it is busy.
#[cfg_attr(not(feature = "mimalloc"), expect(unused_variables))]
fn collect(gives_back: bool) {
    #[cfg(feature = "mimalloc")]
    {
        use mimalloc as _;
        unsafe extern "C" {
            fn mi_collect(force: bool);
        }
        // The allocator ignores the call on a thread that has never used it.
        drop(core::hint::black_box(Box::new(0)));
        // SAFETY: the allocator is linked, and the call touches only memory that is free.
        unsafe { mi_collect(gives_back) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_needs_calm_and_a_log_that_matters() {
        for (mib, is_due) in [
            ([0, 60, 100, 32], true),
            ([1, 60, 100, 32], false),
            ([0, 7, 1, 32], false),
            ([0, 60, 200, 32], false),
            ([0, 60, 100, 1_000], false),
            ([0, 1, 0, 0], false),
        ] {
            let [recent, log, snapshot, compact] = mib.map(|mib: u64| mib << 20);
            let sizes = Sizes {
                recent,
                log,
                snapshot,
                compact,
            };
            assert_eq!(sizes.is_snapshot_due(0), is_due, "{mib:?}");
        }
    }

    #[test]
    fn looks_align_with_the_clock_and_skip_no_turn() {
        for (now_ms, turn, wait_ms) in [
            (49_999, 11, 5_001),
            (50_000, 11, 5_000),
            (52_499, 11, 2_501),
            (52_500, 12, 7_500),
        ] {
            let next = next_turn(Duration::from_millis(now_ms));
            assert_eq!(next, (turn, Duration::from_millis(wait_ms)));
        }
    }

    #[test]
    fn early_snapshots_stay_within_the_budget() {
        let mut sizes = Sizes {
            recent: 0,
            log: 0,
            snapshot: 400 << 20,
            compact: 32 << 20,
        };
        let (mut credit, mut is_new, mut logged, mut taken) = (0, false, 0, Vec::new());
        // A burst, with one regular snapshot and a tail of 50 MiB, and then a trickle.
        for look in 0..10_000 {
            sizes.recent = if look < 7 { 50 << 20 } else { 100 << 10 };
            sizes.log += sizes.recent;
            logged += sizes.recent;
            credit = sizes.credit_after(credit, is_new);
            is_new = look == 5 || sizes.is_snapshot_due(credit);
            if is_new {
                sizes.log = 0;
                taken.push(look);
            }
            assert!(taken.len() as u64 * sizes.snapshot <= 3 * logged);
        }
        assert_eq!(taken[..2], [5, 7]);
    }

    #[test]
    fn a_burst_that_grows_the_tree_pays_for_an_early_snapshot() {
        let mut sizes = Sizes {
            recent: 300 << 20,
            log: 300 << 20,
            snapshot: 200 << 20,
            compact: 32 << 20,
        };
        let credit = sizes.credit_after(0, false);
        // The next regular snapshot is nearly twice as large, and the burst ends soon after it.
        (sizes.recent, sizes.log, sizes.snapshot) = (0, 40 << 20, 380 << 20);
        let credit = sizes.credit_after(credit, true);
        assert!(sizes.is_snapshot_due(credit));
    }
}
