//! A session's deadlines, for code that may have been paused and so cannot wait for an event.

use core::future::poll_fn;
use core::sync::atomic::{AtomicU64, Ordering};
use core::task::Poll;
use core::time::Duration;
use std::sync::{Arc, Weak};

use crate::platform::steady_time;

/// How long one session is known to last. It does not follow the client into its next session.
#[derive(Clone, Default, Debug)]
pub struct Lease(Arc<Deadlines>);

/// Both are values of [`steady_time`].
#[derive(Default, Debug)]
struct Deadlines {
    certain_until: AtomicU64,
    stop_by: AtomicU64,
}

impl Lease {
    /// Whether the session certainly exists, and may still write.
    #[must_use]
    pub fn is_certain(&self) -> bool {
        steady_time() < self.0.certain_until.load(Ordering::Relaxed)
    }

    /// Completes when it is polled after the session is no longer certain to exist. It needs no
    /// timer, because the task that awaits it is also woken by the session's `Suspended` event.
    pub(crate) async fn lapsed(&self) {
        poll_fn(|_| {
            if self.is_certain() {
                Poll::Pending
            } else {
                Poll::Ready(())
            }
        })
        .await;
    }

    /// The time that a holder has left to stop, before its session can expire.
    #[must_use]
    pub fn time_to_stop(&self) -> Duration {
        let stop_by = self.0.stop_by.load(Ordering::Relaxed);
        Duration::from_micros(stop_by.saturating_sub(steady_time()))
    }

    /// When the session stops being certain to exist, and when a holder must have stopped, as
    /// values of [`steady_time`].
    #[doc(hidden)]
    #[must_use]
    pub fn deadlines(&self) -> (u64, u64) {
        let load = |deadline: &AtomicU64| deadline.load(Ordering::Relaxed);
        (load(&self.0.certain_until), load(&self.0.stop_by))
    }

    pub(crate) fn renew(&self, certain_until: u64, stop_by: u64) {
        self.0.stop_by.store(stop_by, Ordering::Relaxed);
        self.0.certain_until.store(certain_until, Ordering::Relaxed);
    }

    /// Ends the lease. The deadline for stopping stays, because the znodes of a revoked session
    /// remain until it expires.
    pub(crate) fn end(&self) {
        self.0.certain_until.store(0, Ordering::Relaxed);
    }
}

/// What a callback knows of the guard under which it runs.
#[derive(Clone, Debug)]
pub(crate) struct Hold {
    lease: Lease,
    guard: Weak<()>,
}

impl Hold {
    /// The hold ends when the returned `Arc` is dropped.
    pub(crate) fn new(lease: Lease) -> (Self, Arc<()>) {
        let owner = Arc::new(());
        let guard = Arc::downgrade(&owner);
        (Self { lease, guard }, owner)
    }

    pub(crate) fn is_held(&self) -> bool {
        self.guard.strong_count() > 0 && self.lease.is_certain()
    }
}
