//! Long responses that another thread produces as the client reads them, so that the node keeps
//! running meanwhile.

use core::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures_util::stream::{StreamExt, once, poll_fn};
use tokio::runtime::Handle;
use tokio::sync::mpsc::{Sender, channel};
use tokio::sync::{Semaphore, SemaphorePermit, oneshot};
use tokio::time::timeout;

use crate::api::http::refusal::Refusal;
use crate::maintenance::memory::TreeCopy;
use crate::os::lower_priority;

/// Limits the number of concurrent streaming responses. Each may keep a copy of everything that
/// changes meanwhile.
static SLOTS: Semaphore = Semaphore::const_new(3);
/// Each kind has a lower limit, so that clients' exports never prevent a backup.
static EXPORTS: Semaphore = Semaphore::const_new(2);
static OTHERS: Semaphore = Semaphore::const_new(2);
/// How many parts may be queued for sending.
const PARTS: usize = 4;
/// A response is aborted if its client reads nothing for this long.
const STALL_LIMIT: Duration = Duration::from_secs(60);

/// The client has stopped reading.
pub(in crate::api::http) struct Gone;

/// Parts on their way to the client.
pub(in crate::api::http) struct Outflow {
    parts: Sender<Bytes>,
    runtime: Handle,
}

/// A permit for one streaming response.
pub(in crate::api::http) struct Slot {
    _permits: [SemaphorePermit<'static>; 2],
    _copy: TreeCopy,
}

impl Slot {
    pub(in crate::api::http) fn take() -> Result<Self, Refusal> {
        Self::take_of(&OTHERS)
    }

    pub(in crate::api::http) fn take_for_export() -> Result<Self, Refusal> {
        Self::take_of(&EXPORTS)
    }

    fn take_of(kind: &'static Semaphore) -> Result<Self, Refusal> {
        let permits = kind
            .try_acquire()
            .and_then(|permit| Ok([permit, SLOTS.try_acquire()?]));
        let permits = permits.map_err(|_| {
            let why =
                "too many exports and backups are in progress on this server: try again later";
            Refusal::unavailable(why)
        })?;
        Ok(Self {
            _permits: permits,
            _copy: TreeCopy::begin(),
        })
    }

    /// A response that `write` produces on its own thread. If that fails, the response is aborted,
    /// so that no client mistakes a part for the whole.
    pub(in crate::api::http) fn answer(
        self,
        write: impl FnOnce(Outflow) -> Result<(), Gone> + Send + 'static,
    ) -> Body {
        let (parts, mut received) = channel(PARTS);
        let (complete, completed) = oneshot::channel();
        let runtime = Handle::current();
        // A plain thread, because the runtime would wait for a task when it shuts down.
        std::thread::spawn(move || {
            lower_priority();
            if write(Outflow { parts, runtime }).is_ok() {
                let _ = complete.send(());
            } else {
                tracing::warn!(
                    "aborted the download of a backup, export or recording: its client left, or \
                     read nothing for {STALL_LIMIT:?}"
                );
            }
            drop(self);
        });
        let parts = poll_fn(move |cx| received.poll_recv(cx)).map(Ok);
        let failure = once(completed).filter_map(async |end| end.err().map(Err));
        Body::from_stream(parts.chain(failure))
    }
}

impl Outflow {
    /// Sends a part, once there is room for it.
    pub(in crate::api::http) fn send(&self, part: Vec<u8>) -> Result<(), Gone> {
        let sent = self.parts.send(part.into());
        let sent = self
            .runtime
            .block_on(async { timeout(STALL_LIMIT, sent).await });
        sent.map_err(|_| Gone)?.map_err(|_| Gone)
    }
}

#[cfg(test)]
mod tests {
    use axum::body::to_bytes;

    use super::*;

    #[tokio::test]
    async fn a_body_that_is_cut_off_ends_in_an_error() {
        for (end, expected) in [(Ok(()), Some("part".into())), (Err(Gone), None)] {
            let slot = Slot::take().ok().unwrap();
            let body = slot.answer(|out| out.send(b"part".into()).and(end));
            assert_eq!(to_bytes(body, usize::MAX).await.ok(), expected);
        }
    }
}
