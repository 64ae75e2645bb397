//! Runs work that waits for a disk, so that the node's thread never does.

use std::{io, thread};

use tokio::sync::oneshot;

/// Runs `work` on a thread of its own. A blocking task of the runtime would keep a stopped server
/// from exiting while the disk hangs.
///
/// # Errors
/// If the thread cannot be started, or panics.
pub(crate) async fn run<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    let (sender, outcome) = oneshot::channel();
    thread::Builder::new()
        .name(name.into())
        .spawn(|| drop(sender.send(work())))?;
    outcome.await.map_err(|_| {
        io::Error::other(format!(
            "the {name} thread panicked; this is a bug, please report it"
        ))
    })
}

/// Like [`run`], for long work that runs at a lower priority.
pub(crate) async fn run_at_low_priority<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    run(name, || {
        super::lower_priority();
        work()
    })
    .await
}
