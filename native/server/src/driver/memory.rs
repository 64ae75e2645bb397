//! The memory of a server that has become calm. Under load the log grows as large as the snapshot, and freed memory is
//! kept for the next entries. Once writes are rare, a snapshot replaces that log, and the system gets the memory back.

use core::time::Duration;

use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::{Admin, View};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::driver::NodeHandle;

/// Time between two looks at the log.
const LOOK_EVERY: Duration = Duration::from_secs(5);
/// A busy server gives free memory back at one of so many looks.
const BUSY_LOOKS: u32 = 12;
/// A server is calm if its log grows by fewer bytes between two looks: some hundred small writes a second.
const CALM_BYTES: u64 = 256 << 10;
/// A shorter log is not worth a snapshot.
const SHORT_BYTES: u64 = 1 << 20;

/// Frees memory whenever this server is calm.
pub(crate) async fn free_when_calm(handle: NodeHandle) {
    for look in (1..=BUSY_LOOKS).cycle() {
        let before = handle.with_view(|view| view.applied());
        sleep(LOOK_EVERY).await;
        let sizes = handle.with_view(|view| Sizes::of(view, before));
        if sizes.is_snapshot_due() {
            // An error means that the server stops.
            let _ = handle.admin(Admin::TakeSnapshot).await;
        } else if sizes.is_calm() || look == BUSY_LOOKS {
            // On another thread, because gigabytes take longer than heartbeats can wait.
            let _ = spawn_blocking(give_back).await;
        }
    }
}

/// What decides about a snapshot, in bytes.
struct Sizes {
    /// The entries since the last look.
    recent: u64,
    /// The entries since the last snapshot.
    log: u64,
    /// All paths and data.
    znodes: u64,
    /// The setting `compact-bytes`.
    compact: u64,
}

impl Sizes {
    fn of(view: View<'_>, before: Index) -> Self {
        let covered = view.snapshot().map_or(Index(0), |meta| meta.last.index);
        Self {
            recent: view.log_bytes_after(before),
            log: view.log_bytes_after(covered),
            znodes: view.machine().tree().data_bytes(),
            compact: view.settings().compact_bytes,
        }
    }

    const fn is_calm(&self) -> bool {
        self.recent < CALM_BYTES
    }

    /// A snapshot writes all znodes, so it must free a part of the memory that matters beside them.
    fn is_snapshot_due(&self) -> bool {
        let least = (self.compact / 4).max(self.znodes / 16).max(SHORT_BYTES);
        self.is_calm() && least < self.log
    }
}

/// Returns free memory to the system. By itself the allocator does so only while it is busy.
fn give_back() {
    #[cfg(feature = "mimalloc")]
    {
        use mimalloc as _;
        unsafe extern "C" {
            fn mi_collect(force: bool);
        }
        // The allocator ignores the call on a thread that has never used it.
        drop(core::hint::black_box(Box::new(0)));
        // SAFETY: the allocator is linked, and the call touches only memory that is free.
        unsafe { mi_collect(true) };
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
            ([0, 60, 1_000, 32], false),
            ([0, 60, 100, 1_000], false),
            ([0, 1, 0, 0], false),
        ] {
            let [recent, log, znodes, compact] = mib.map(|mib: u64| mib << 20);
            let sizes = Sizes {
                recent,
                log,
                znodes,
                compact,
            };
            assert_eq!(sizes.is_snapshot_due(), is_due, "{mib:?}");
        }
    }
}
