//! How far the take-over of this process's mirror is. The thread that follows ZooKeeper shares it with HTTP and signals.

use core::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use otterkeeper_api::take_over::{Switch, TakeOver};

/// Set by `--take-over` and SIGUSR1. Unlike a request over HTTP, it cannot be withdrawn.
static IS_ORDERED: AtomicBool = AtomicBool::new(false);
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

/// Safe in a signal handler.
pub(crate) fn order() {
    IS_ORDERED.store(true, Ordering::Relaxed);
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

pub(super) fn is_wanted() -> bool {
    state().is_wanted()
}

pub(super) fn wait_for(obstacles: Vec<String>) {
    let mut state = state();
    if !state.has_ended {
        state.report = Some(TakeOver {
            obstacles,
            ..TakeOver::default()
        });
    }
}

pub(super) fn is_switching() -> bool {
    state().report.as_ref().is_some_and(|it| it.switching)
}

pub(super) fn has_ended() -> bool {
    state().has_ended
}

/// The point of no return. Returns `false` if the request has been withdrawn.
pub(super) fn begin_switch() -> bool {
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
pub(super) fn end(done: Option<Switch>) {
    let mut state = state();
    state.has_ended = true;
    state.report = done.map(|done| TakeOver {
        done: Some(done),
        ..TakeOver::default()
    });
}
