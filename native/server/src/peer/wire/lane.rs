//! One of the two connections to a peer: the queue of frames, and the task that writes them.

use core::cell::{Cell, RefCell};
use core::time::Duration;

use bytes::Bytes;
use futures_util::SinkExt;
use futures_util::stream::SplitSink;
use otterkeeper_node::flow::LinkQueue;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio::task::yield_now;
use tokio::time::{MissedTickBehavior, interval};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::frame::Frame as Fragment;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::{Error, Message as Frame};

use super::traffic::Traffic;

const PING_EVERY: Duration = Duration::from_secs(1);
/// A connection that receives nothing for this long is closed, unless the peer is known to be busy.
const SILENCE_LIMIT: Duration = Duration::from_secs(3);
/// A longer message is sent in fragments of this size.
const FRAGMENT_BYTES: usize = 2 << 20;

/// The two connections between a pair of members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(in crate::peer) enum LaneKind {
    Control,
    Bulk,
}

pub(in crate::peer) struct Lane {
    queue: RefCell<LinkQueue<Frame>>,
    /// Number of the current connection. Each new one replaces the one before.
    pub(in crate::peer) link: Cell<u64>,
    /// Whether there is a connection.
    pub(in crate::peer) up: Cell<bool>,
    wake: Notify,
}

impl Lane {
    pub(in crate::peer) fn new(limit_bytes: usize) -> Self {
        Self {
            queue: RefCell::new(LinkQueue::new(limit_bytes)),
            link: Cell::new(0),
            up: Cell::new(false),
            wake: Notify::new(),
        }
    }

    /// Closes the current connection, and returns the number of the next one.
    pub(in crate::peer) fn replace(&self) -> u64 {
        self.link.set(self.link.get() + 1);
        self.up.set(false);
        self.clear();
        self.wake.notify_waiters();
        self.link.get()
    }

    /// Queues a frame. Returns false if the queue is full.
    pub(in crate::peer) fn push(&self, frame: Frame) -> bool {
        let length = frame.len();
        self.queue.borrow_mut().push(frame, length)
    }

    /// Wakes the writer. Called once a step has queued all its frames.
    pub(in crate::peer) fn flush(&self) {
        if !self.queue.borrow().is_empty() {
            self.wake.notify_one();
        }
    }

    pub(in crate::peer) fn clear(&self) {
        self.queue.borrow_mut().clear();
    }

    /// Writes queued frames until the connection ends, with one flush for all frames of a step.
    /// `ping` gives what each ping carries, `stall` how much longer the peer may be silent, and
    /// `traffic` counts the bytes.
    pub(in crate::peer) async fn write<S>(
        &self,
        link: u64,
        mut sink: SplitSink<WebSocketStream<S>, Frame>,
        (received, traffic): (&Cell<bool>, &Traffic),
        ping: impl Fn() -> Bytes,
        stall: impl Fn() -> Duration,
    ) where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let mut pings = interval(PING_EVERY);
        // After a long write, a burst of ticks would look like seconds of silence.
        pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut silent = 0;
        while self.link.get() == link {
            tokio::select! {
                biased;
                () = self.wake.notified() => {}
                _ = pings.tick() => {
                    silent = if received.replace(false) { 0 } else { silent + 1 };
                    let is_dead = PING_EVERY * silent >= SILENCE_LIMIT + stall();
                    if is_dead || sink.feed(Frame::Ping(ping())).await.is_err() {
                        return;
                    }
                }
            }
            loop {
                let frame = self.queue.borrow_mut().pop();
                let Some((frame, length)) = frame else { break };
                traffic.count_sent(length);
                let sent = match frame {
                    Frame::Binary(bytes) if FRAGMENT_BYTES < length => {
                        send_in_fragments(&mut sink, bytes).await
                    }
                    frame => sink.feed(frame).await,
                };
                if sent.is_err() || self.link.get() != link {
                    return;
                }
            }
            if sink.flush().await.is_err() {
                return;
            }
        }
    }
}

/// Sends a long message without holding up the node. A ping after each fragment shows the peer that the connection lives.
async fn send_in_fragments<S>(
    sink: &mut SplitSink<WebSocketStream<S>, Frame>,
    mut bytes: Bytes,
) -> Result<(), Error>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let mut kind = Data::Binary;
    while !bytes.is_empty() {
        let piece = bytes.split_to(FRAGMENT_BYTES.min(bytes.len()));
        let fragment = Fragment::message(piece, OpCode::Data(kind), bytes.is_empty());
        kind = Data::Continue;
        sink.feed(Frame::Frame(fragment)).await?;
        sink.send(Frame::Ping(Bytes::new())).await?;
        yield_now().await;
    }
    Ok(())
}
