//! Methods of [`Client`] that send its frames.

use core::future::poll_fn;
use core::mem;
use core::pin::{Pin, pin};
use core::task::{Context, Poll};
use core::time::Duration;
use std::borrow::Cow;
use std::rc::Rc;

use axum::extract::ws::WebSocket;
use futures_util::{FutureExt, Sink};
use otterkeeper_node::flow::Unsent;
use tokio::time::{Instant, sleep};

use super::outbox::length_of;
use super::{Client, End};
use crate::net::socket::{Socket, closes_at_once};
use crate::telemetry::incidents::Incident;

/// Time after which a client that reads nothing is disconnected.
const STALL_LIMIT: Duration = Duration::from_secs(10);
/// The library moves the rest of a frame after each partial write, so a frame above this size is written in few pieces.
const LONG_FRAME: usize = 4 << 20;
const PIECES: usize = 32;

const SLOW: End = End::CutOff(
    Incident::SlowReader,
    Cow::Borrowed("the client is not reading its replies"),
);

/// A step of writing to a WebSocket.
type Write = fn(Pin<&mut WebSocket>, &mut Context<'_>) -> Poll<Result<(), axum::Error>>;

impl Client {
    /// Sends all waiting frames with one flush.
    pub(super) async fn write(&mut self) -> Result<(), End> {
        self.check_backlog()?;
        let (frames, end) = {
            let mut out = self.out.borrow_mut();
            let end = match (out.closing, out.is_sent_away) {
                (Some(_), _) => Err(End::Closed),
                (None, true) => Err(End::SentAway),
                (None, false) => Ok(()),
            };
            out.bytes = 0;
            out.window.drained();
            (mem::take(&mut out.frames), end)
        };
        if !frames.is_empty() {
            let longest = frames.iter().map(length_of).max().unwrap_or(0);
            self.batch.bytes = frames.iter().map(length_of).sum();
            self.batch.longest_reply = longest;
            let widened = self.tcp.filter(|_| LONG_FRAME < longest);
            widened.inspect(|it| it.buffer_little(longest / PIECES));
            // The library holds a frame until it is ready for the next.
            let mut last = 0;
            for frame in frames {
                self.complete(Sink::poll_ready).await?;
                self.batch.bytes -= last;
                self.batch.taken += mem::replace(&mut last, length_of(&frame));
                let sent = Pin::new(&mut self.socket).start_send(frame);
                sent.map_err(|_| End::Gone)?;
            }
            self.complete(Sink::poll_flush).await?;
            widened.inspect(|it| it.buffer_little(0));
            self.batch.bytes = 0;
            self.batch.longest_reply = 0;
            self.batch.taken += last;
        }
        self.report_unsent()?;
        let mut out = self.out.borrow_mut();
        out.is_backlog &= !out.frames.is_empty();
        end
    }

    fn report_unsent(&mut self) -> Result<(), End> {
        let out = self.out.borrow();
        let unsent = Unsent {
            bytes: self.batch.bytes + out.bytes,
            longest_reply: self.batch.longest_reply.max(out.window.longest_reply()),
            taken: mem::take(&mut self.batch.taken),
        };
        if self.hub.report_unsent(self.id, unsent) {
            Ok(())
        } else {
            Err(End::OverAllowance)
        }
    }

    fn note_reading(&self) {
        if !self.options.heartbeat {
            self.hub.touch(self.id);
        }
    }

    fn check_backlog(&self) -> Result<(), End> {
        let out = self.out.borrow();
        if out.is_backlog && out.closing.is_some_and(closes_at_once) {
            return Err(End::Late);
        }
        if let Some(tcp) = self.tcp.filter(|_| out.is_sent_away) {
            tcp.buffer_much();
        }
        match out.window.is_overrun(out.bytes) {
            true => Err(SLOW),
            false => Ok(()),
        }
    }

    /// Completes a step of writing. A backlog is written only under the session's lease, and a
    /// client counts as alive if it makes room in a full socket.
    async fn complete(&mut self, write: Write) -> Result<(), End> {
        if !self.out.borrow().is_backlog {
            let attempt = poll_fn(|cx| write(Pin::new(&mut self.socket), cx));
            if let Some(written) = attempt.now_or_never() {
                return written.map_err(|_| End::Gone);
            }
            self.out.borrow_mut().is_backlog = true;
        }
        let wake = Rc::clone(&self.wake);
        let (mut stall, mut woken) = (pin!(sleep(STALL_LIMIT)), pin!(wake.notified()));
        let written = poll_fn(|cx| {
            while woken.as_mut().poll(cx).is_ready() {
                woken.set(wake.notified());
            }
            self.check_backlog()?;
            self.report_unsent()?;
            if self.hub.may_send_backlog(self.id, self.tcp) {
                if self.tcp.is_some_and(Socket::has_room) {
                    self.note_reading();
                    stall.as_mut().reset(Instant::now() + STALL_LIMIT);
                }
                if let Poll::Ready(written) = write(Pin::new(&mut self.socket), cx) {
                    self.note_reading();
                    return Poll::Ready(written.map_err(|_| End::Gone));
                }
            }
            stall.as_mut().poll(cx).map(|()| Err(SLOW))
        })
        .await;
        // The wake-ups that this has taken were meant for the connection's loop too.
        wake.notify_one();
        written
    }
}
