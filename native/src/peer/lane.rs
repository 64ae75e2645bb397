//! One of the two connections to a peer: the queue of frames, and the task that writes them.

use core::cell::{Cell, RefCell};
use core::time::Duration;
use std::collections::VecDeque;

use bytes::Bytes;
use futures_util::SinkExt;
use futures_util::stream::SplitSink;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio::time::interval;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message as Frame;

use super::traffic::Traffic;

/// Time between two pings. A connection that receives nothing for three pings is closed.
const PING_EVERY: Duration = Duration::from_secs(1);

/// The two connections between a pair of members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum LaneKind {
    Control,
    Bulk,
}

pub(super) struct Lane {
    queue: RefCell<VecDeque<Frame>>,
    queued_bytes: Cell<usize>,
    limit_bytes: usize,
    /// Number of the current connection. Each new one replaces the one before.
    pub(super) link: Cell<u64>,
    /// Whether there is a connection.
    pub(super) up: Cell<bool>,
    wake: Notify,
}

impl Lane {
    pub(super) fn new(limit_bytes: usize) -> Self {
        Self {
            queue: RefCell::default(),
            queued_bytes: Cell::new(0),
            limit_bytes,
            link: Cell::new(0),
            up: Cell::new(false),
            wake: Notify::new(),
        }
    }

    /// Closes the current connection, and returns the number of the next one.
    pub(super) fn replace(&self) -> u64 {
        self.link.set(self.link.get() + 1);
        self.up.set(false);
        self.clear();
        self.wake.notify_waiters();
        self.link.get()
    }

    /// Queues a frame. Returns false if the queue is full.
    pub(super) fn push(&self, frame: Frame) -> bool {
        let bytes = self.queued_bytes.get();
        let fits = bytes < self.limit_bytes;
        if fits {
            self.queued_bytes.set(bytes + frame.len());
            self.queue.borrow_mut().push_back(frame);
        }
        fits
    }

    /// Wakes the writer. Called once a step has queued all its frames.
    pub(super) fn flush(&self) {
        if self.queued_bytes.get() != 0 {
            self.wake.notify_one();
        }
    }

    pub(super) fn clear(&self) {
        self.queue.borrow_mut().clear();
        self.queued_bytes.set(0);
    }

    /// Writes queued frames until the connection ends, with one flush for all frames of a step. `ping` gives what each ping
    /// carries, and `traffic` counts the bytes.
    pub(super) async fn write<S>(
        &self,
        link: u64,
        mut sink: SplitSink<WebSocketStream<S>, Frame>,
        (received, traffic): (&Cell<bool>, &Traffic),
        ping: impl Fn() -> Bytes,
    ) where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let mut pings = interval(PING_EVERY);
        let mut silent = 0;
        while self.link.get() == link {
            tokio::select! {
                biased;
                () = self.wake.notified() => {}
                _ = pings.tick() => {
                    silent = if received.replace(false) { 0 } else { silent + 1 };
                    if silent == 3 || sink.feed(Frame::Ping(ping())).await.is_err() {
                        return;
                    }
                }
            }
            loop {
                let frame = self.queue.borrow_mut().pop_front();
                let Some(frame) = frame else { break };
                self.queued_bytes.set(self.queued_bytes.get() - frame.len());
                traffic.count_sent(frame.len());
                if sink.feed(frame).await.is_err() || self.link.get() != link {
                    return;
                }
            }
            if sink.flush().await.is_err() {
                return;
            }
        }
    }
}
