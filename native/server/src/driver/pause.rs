//! Monitors a connection's socket while the server has paused reading from it, and reports to the
//! core.

use core::pin::Pin;
use core::task::Context;
use core::time::Duration;

use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::base::time::Span;
use otterkeeper_node::flow::{Liveness, Paused};
use tokio::time::{Sleep, sleep};

use super::handle::NodeHandle;
use crate::net::socket::Socket;

#[derive(Default)]
pub(crate) struct PauseTimer {
    /// The timer is kept between pauses, because a busy connection pauses many times before it
    /// fires.
    timer: Option<Pin<Box<Sleep>>>,
    liveness: Liveness,
}

impl PauseTimer {
    /// Call this before the task of a connection with a session sleeps without waiting for input.
    pub(crate) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        (node, conn): (&NodeHandle, ConnId),
        socket: Option<Socket>,
        timeout_ms: u32,
        has_backlog: bool,
    ) {
        let interval = Liveness::interval(Span::from_ms(timeout_ms.into()));
        let start = || Box::pin(sleep(Duration::from_micros(interval.0)));
        let timer = self.timer.get_or_insert_with(start);
        if timer.as_mut().poll(cx).is_ready() {
            *timer = start();
            // This registers the waker.
            let _ = timer.as_mut().poll(cx);
            let paused = Paused {
                is_closed: socket.is_some_and(Socket::is_closed),
                has_backlog,
                unread: socket.map_or(0, Socket::unread) as usize,
            };
            if self.liveness.check(paused, &node.flow()) {
                node.touch(conn);
                node.shared.disk.wakeup.notify_one();
            }
        }
    }
}
