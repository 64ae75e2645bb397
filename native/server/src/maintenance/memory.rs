//! Returns free memory to the system, which the allocator would otherwise keep for the next load.

use core::sync::atomic::{AtomicUsize, Ordering};
use core::time::Duration;

use otterkeeper_node::node::View;
use otterkeeper_node::service::tree::RepackCursor;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::driver::budget::Budget;
use crate::os::Usage;

const LOOK_EVERY: Duration = Duration::from_secs(5);
/// A busy server returns free memory once per this many checks.
const BUSY_LOOKS: u32 = 12;
/// The time between two measurements while half of the budget is used.
const TIGHT_EVERY: Duration = Duration::from_millis(250);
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

/// Frees memory whenever this server is quiet.
pub(crate) async fn free_when_quiet(handle: NodeHandle) {
    let progress = || handle.with_view(|view| (view.applied().0, view.machine().tree().count()));
    let mut packed = progress();
    for look in (1..=BUSY_LOOKS).cycle() {
        sleep(LOOK_EVERY).await;
        let is_quiet = handle.with_view(|view| view.is_quiet());
        let (index, znodes) = progress();
        let changes = (index - packed.0).max(znodes.abs_diff(packed.1));
        let is_loose = changes > (znodes / 8).max(MANY_CHANGES);
        if is_quiet && is_loose && repack(&handle).await {
            packed = (index, znodes);
            tracing::info!("repacked {znodes} znodes to free memory");
        }
        if is_quiet || look == BUSY_LOOKS {
            release().await;
        }
    }
}

/// For the given time, frees memory whenever the process nears its budget, because a container
/// counts what the allocator keeps.
pub(crate) async fn release_when_tight(budget: Budget, mut left: Duration) {
    while !left.is_zero() {
        let both = Usage::read().memory_bytes.zip(budget.bytes);
        let uses = |quarters| both.is_some_and(|(used, budget)| used > budget / 4 * quarters);
        if uses(3) {
            release().await;
        }
        let pause = if uses(2) { left.min(TIGHT_EVERY) } else { left };
        sleep(pause).await;
        left -= pause;
    }
}

/// Returns free memory to the system.
pub(crate) async fn release() {
    collect(false);
    // On another thread, because gigabytes take longer than heartbeats can wait.
    let _ = spawn_blocking(|| collect(true)).await;
}

/// Writes leave blocks half empty and of many sizes, whose gaps the allocator cannot return.
/// Returns whether the whole tree was repacked.
async fn repack(handle: &NodeHandle) -> bool {
    let mut cursor = RepackCursor::default();
    while !handle.with_view(is_tree_shared) {
        let Some(next) = handle.repack(cursor) else {
            return true;
        };
        cursor = next;
        sleep(Duration::from_millis(1)).await;
    }
    false
}

/// Whether a copy keeps the tree's old blocks alive, so that repacking would double its memory.
fn is_tree_shared(view: View<'_>) -> bool {
    TREE_COPIES.load(Ordering::Relaxed) > 0 || view.holds_frozen_copy()
}

/// Collects this thread's memory that other threads have freed, and may return free memory to the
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
