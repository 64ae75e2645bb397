//! The memory of a server that has become calm. Under load the log grows to about half the
//! tree, and freed memory is kept for the next entries. Once writes are rare, a snapshot replaces
//! that log, and the system gets the memory back.

use core::sync::atomic::{AtomicUsize, Ordering};
use core::time::Duration;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use otterkeeper_node::internal::{QuietCredit, holds_frozen_copy, snapshot_gain};
use otterkeeper_node::node::{Admin, View};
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
    let (mut credit, mut paid_for) = (QuietCredit::default(), None);
    for look in (1..=BUSY_LOOKS).cycle() {
        let before = handle.with_view(|view| view.applied());
        let (turn, wait) = next_turn(UNIX_EPOCH.elapsed().unwrap_or_default());
        sleep(wait).await;
        let file = handle.with_view(|view| Some(snapshots.join(name_of(view.snapshot()?.last))));
        let is_new = paid_for != file;
        paid_for.clone_from(&file);
        let length = spawn_blocking(|| Some(file?.metadata().ok()?.len())).await;
        let length = length.ok().flatten().unwrap_or(0);
        let logged = handle.with_view(|view| view.log_bytes_after(before));
        let is_calm = logged < CALM_BYTES;
        credit.update(logged, length, is_new);
        if is_calm
            && handle
                .with_view(snapshot_gain)
                .is_due_when_quiet(length, credit)
        {
            // All members become calm together, so they take turns at large snapshots.
            if handle
                .with_view(|view| length <= view.settings().compact_bytes || has_turn(view, turn))
            {
                // An error means that the server stops.
                let _ = handle.admin(Admin::TakeSnapshot).await;
            }
        } else if is_calm || look == BUSY_LOOKS {
            let (index, znodes) = progress();
            let changes = (index - packed.0).max(znodes.abs_diff(packed.1));
            let is_loose = changes > (znodes / 8).max(MANY_CHANGES);
            if is_calm && is_loose && repack(&handle).await {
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
    TREE_COPIES.load(Ordering::Relaxed) > 0 || holds_frozen_copy(view)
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
}
