//! One of the two connections to a peer: the queue of frames, and the task that writes them.

use core::cell::{Cell, RefCell};
use core::time::Duration;
use std::io;

use bytes::Bytes;
use otterkeeper_node::flow::LinkQueue;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWrite;
use tokio::sync::Notify;
use tokio::task::yield_now;
use tokio::time::{MissedTickBehavior, interval};
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Control, Data, OpCode};

use super::frames::{FRAGMENT_BYTES, Writer};
use super::held::{Held, Total};
use super::traffic::Traffic;

const PING_EVERY: Duration = Duration::from_secs(1);
/// A connection that receives nothing for this long is closed, unless the peer is known to be busy.
const SILENCE_LIMIT: Duration = Duration::from_secs(3);
const PING: OpCode = OpCode::Control(Control::Ping);
const PONG: OpCode = OpCode::Control(Control::Pong);

/// The two connections between a pair of members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(in crate::peer) enum LaneKind {
    Control,
    Bulk,
}

/// A message, which counts until it has been written.
struct Queued {
    kind: Data,
    bytes: Bytes,
    _held: Held,
}

pub(in crate::peer) struct Lane {
    queue: RefCell<LinkQueue<Queued>>,
    total: Total,
    /// The reply to the peer's last ping, until it is written.
    pong: Cell<Option<Bytes>>,
    /// Number of the current connection. Each new one replaces the one before.
    pub(in crate::peer) link: Cell<u64>,
    /// Whether there is a connection.
    pub(in crate::peer) up: Cell<bool>,
    wake: Notify,
    replaced: Notify,
}

impl Lane {
    pub(in crate::peer) fn new(limit_bytes: usize, total: &Total) -> Self {
        Self {
            queue: RefCell::new(LinkQueue::new(limit_bytes)),
            total: total.clone(),
            pong: Cell::new(None),
            link: Cell::new(0),
            up: Cell::new(false),
            wake: Notify::new(),
            replaced: Notify::new(),
        }
    }

    /// Closes the current connection, and returns the number of the next one.
    pub(in crate::peer) fn replace(&self) -> u64 {
        self.link.set(self.link.get() + 1);
        self.up.set(false);
        self.clear();
        self.replaced.notify_waiters();
        self.link.get()
    }

    /// Waits until connection `link` is no longer the current one.
    pub(in crate::peer) async fn replaced(&self, link: u64) {
        while self.link.get() == link {
            self.replaced.notified().await;
        }
    }

    /// Queues a message. Returns false if the queue is full, or holds `share` bytes in addition to
    /// its longest message.
    pub(in crate::peer) fn push(&self, kind: Data, bytes: Bytes, share: usize) -> bool {
        let length = bytes.len();
        let message = Queued {
            kind,
            bytes,
            _held: self.total.hold(length),
        };
        self.queue.borrow_mut().push_within(message, length, share)
    }

    fn pop(&self) -> Option<Queued> {
        self.queue.borrow_mut().pop().map(|(message, _)| message)
    }

    /// Wakes the writer. Called once a step has queued all its frames.
    pub(in crate::peer) fn flush(&self) {
        if !self.queue.borrow().is_empty() {
            self.wake.notify_one();
        }
    }

    /// Answers a ping ahead of the queue. Only the last one is answered if several wait.
    pub(in crate::peer) fn answer_ping(&self, carried: Bytes) {
        self.pong.set(Some(carried));
        self.wake.notify_one();
    }

    pub(in crate::peer) fn clear(&self) {
        self.queue.borrow_mut().clear();
        self.pong.set(None);
    }

    /// Writes queued frames until the connection ends, with one flush for all frames of a step.
    /// `ping` returns each ping's payload, `stall` how much longer the peer may be silent, and
    /// `traffic` counts the bytes.
    pub(in crate::peer) async fn write(
        &self,
        link: u64,
        mut writer: Writer<impl AsyncWrite + Unpin>,
        (received, traffic): (&Cell<bool>, &Traffic),
        ping: impl Fn() -> Bytes,
        stall: impl Fn() -> Duration,
    ) -> io::Result<()> {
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
                    if PING_EVERY * silent >= SILENCE_LIMIT + stall() {
                        return Err(io::ErrorKind::TimedOut.into());
                    }
                    writer.feed(PING, &ping(), true).await?;
                }
            }
            while self.link.get() == link {
                if let Some(carried) = self.pong.take() {
                    writer.feed(PONG, &carried, true).await?;
                } else if let Some(message) = self.pop() {
                    traffic.count_sent(message.bytes.len());
                    send(&mut writer, &message).await?;
                } else {
                    writer.flush().await?;
                    break;
                }
            }
        }
        Ok(())
    }
}

/// Sends a long message in fragments, without holding up the node.
async fn send(writer: &mut Writer<impl AsyncWrite + Unpin>, message: &Queued) -> io::Result<()> {
    let mut opcode = OpCode::Data(message.kind);
    if message.bytes.len() <= FRAGMENT_BYTES {
        return writer.feed(opcode, &message.bytes, true).await;
    }
    let mut fragments = message.bytes.chunks(FRAGMENT_BYTES);
    while let Some(fragment) = fragments.next() {
        writer.feed(opcode, fragment, fragments.len() == 0).await?;
        opcode = OpCode::Data(Data::Continue);
        writer.flush().await?;
        yield_now().await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_message_does_not_count_against_the_share() {
        let total = Total::default();
        let lane = Lane::new(1 << 20, &total);
        let push = |length| lane.push(Data::Binary, vec![0; length].into(), 1_000);
        assert!(push(5_000));
        assert_eq!((0..20).filter(|_| push(100)).count(), 10);
        assert_eq!(total.get(), 6_000);
        while lane.pop().is_some() {}
        assert_eq!((0..20).filter(|_| push(100)).count(), 11);
        lane.clear();
        assert_eq!(total.get(), 0);
    }
}
