//! Whether this process's mirror is fed, and how far its take-over is. The thread that follows ZooKeeper shares both with
//! HTTP and signals.

use core::sync::atomic::{AtomicBool, Ordering};
use std::io;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use otterkeeper_api::take_over::{Switch, TakeOver};

static IS_FEEDING: AtomicBool = AtomicBool::new(false);
/// Set by `--take-over` and SIGUSR1. Unlike a request over HTTP, it cannot be withdrawn.
static IS_ORDERED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
static STATE: Mutex<State> = Mutex::new(State {
    report: None,
    is_requested: false,
    has_ended: false,
});

struct State {
    /// `None` unless this process follows a ZooKeeper or has replaced it.
    report: Option<TakeOver>,
    is_requested: bool,
    has_ended: bool,
}

impl State {
    fn is_wanted(&self) -> bool {
        self.is_requested || IS_ORDERED.load(Ordering::Relaxed)
    }
}

fn state() -> MutexGuard<'static, State> {
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether this process is connected to ZooKeeper's leader and brings its changes into the cluster.
pub(crate) fn is_feeding() -> bool {
    IS_FEEDING.load(Ordering::Relaxed)
}

pub(crate) fn set_feeding(is_feeding: bool) {
    IS_FEEDING.store(is_feeding, Ordering::Relaxed);
}

pub(crate) fn order() {
    IS_ORDERED.store(true, Ordering::Relaxed);
}

/// Makes SIGUSR1 order the take-over. Unlike tokio's signals, this works before there is a runtime.
pub(crate) fn order_on_signal() -> io::Result<()> {
    signal_hook::flag::register(libc::SIGUSR1, Arc::clone(&IS_ORDERED)).map(drop)
}

/// Requests the take-over or withdraws the request, and says how far it is. `None` if this process is no mirror.
pub(crate) fn request(is_requested: bool) -> Option<TakeOver> {
    let mut state = state();
    state.is_requested = is_requested;
    let requested = state.is_wanted();
    let report = state.report.clone();
    report.map(|report| TakeOver {
        requested,
        ..report
    })
}

pub(crate) fn is_wanted() -> bool {
    state().is_wanted()
}

pub(crate) fn wait_for(obstacles: Vec<String>) {
    let mut state = state();
    if !state.has_ended {
        state.report = Some(TakeOver {
            obstacles,
            ..TakeOver::default()
        });
    }
}

pub(crate) fn is_switching() -> bool {
    state().report.as_ref().is_some_and(|it| it.switching)
}

pub(crate) fn has_ended() -> bool {
    state().has_ended
}

/// The point of no return. Returns `false` if the request has been withdrawn.
pub(crate) fn begin_switch() -> bool {
    let mut state = state();
    if state.has_ended {
        return false;
    }
    let switching = state.is_wanted();
    state.report = Some(TakeOver {
        switching,
        ..TakeOver::default()
    });
    switching
}

/// With `None`, this process has stopped following without taking over.
pub(crate) fn end(done: Option<Switch>) {
    let mut state = state();
    state.has_ended = true;
    state.report = done.map(|done| TakeOver {
        done: Some(done),
        ..TakeOver::default()
    });
}
