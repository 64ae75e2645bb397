//! Decides whether a client counts as alive while the server is not reading from it, and so does
//! not see its pings.
// See docs/design-rules.md#flow-control.

use core::mem;

use super::Limits;
use crate::base::time::Span;
use crate::config::Flaw;

/// What the driver knows about a connection that it does not read from.
#[derive(Clone, Copy)]
pub(super) struct Paused {
    /// Whether the client has closed or reset the connection.
    pub(super) is_closed: bool,
    /// Whether output is waiting for the client.
    pub(super) has_backlog: bool,
    /// The bytes that have arrived in the socket.
    pub(super) unread: usize,
}

/// The liveness check of one connection.
#[derive(Default)]
pub(super) struct Liveness {
    unread: usize,
}

impl Liveness {
    /// How often the driver checks a paused connection whose session has this timeout. That is well
    /// within a lease, and rare enough for a large number of waiting connections.
    pub(super) const fn interval(timeout: Span) -> Span {
        Span(timeout.0 / 8)
    }

    /// Whether the client counts as alive. Without a backlog, it is waiting for the server,
    /// whichever window is full. With one, the server is waiting for the client, which must ping.
    pub(super) fn check(&mut self, paused: Paused, limits: &Limits) -> bool {
        let before = mem::replace(&mut self.unread, paused.unread);
        // A client that piles up requests and reads nothing does not keep its locks that way.
        let has_pinged = paused.unread > before && paused.unread <= limits.socket;
        let is_waiting = !paused.has_backlog && !limits.has_planted_bug(Flaw::WaitingClientExpires);
        !paused.is_closed && (is_waiting || has_pinged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_is_alive_while_it_waits_for_the_server_or_pings() {
        let (mut liveness, limits) = (Liveness::default(), Limits::default());
        for (is_closed, has_backlog, unread, is_alive) in [
            (false, false, 0, true),
            (false, true, 0, false),
            (false, true, 12, true),
            (false, true, 12, false),
            (true, true, 24, false),
            (false, true, 100_000, false),
            (false, false, 100_000, true),
            (true, false, 100_000, false),
        ] {
            let paused = Paused {
                is_closed,
                has_backlog,
                unread,
            };
            let case = (is_closed, has_backlog, unread);
            assert_eq!(liveness.check(paused, &limits), is_alive, "{case:?}");
        }
    }
}
