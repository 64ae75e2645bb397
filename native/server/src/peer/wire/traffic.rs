//! Traffic counters and ping round-trip times of the connections to a peer.

use core::cell::{Cell, RefCell};
use core::time::Duration;
use std::time::Instant;

use bytes::Bytes;
use otterkeeper_node::base::id::NodeId;

use crate::peer::Peers;

/// What is measured of a peer's connections since this process started.
#[derive(Default)]
pub(in crate::peer) struct Traffic {
    /// Bytes of all messages, without those that the connections add.
    pub(in crate::peer) sent: Cell<u64>,
    pub(in crate::peer) received: Cell<u64>,
    /// The last ping on the control connection, and when it was sent.
    pinged: RefCell<Option<(Bytes, Instant)>>,
    /// How long the last answered pings took, the newest first.
    round_trips: Cell<[Option<Duration>; 30]>,
    /// Since when an answer to a ping has been awaited, and the longest wait that has ended lately.
    awaited_since: Cell<Option<Instant>>,
    longest_wait: Cell<Duration>,
    /// When the peer gave its last sign of life that counts here: the answer to a ping or to a
    /// question.
    heard: Cell<Option<Instant>>,
}

impl Traffic {
    pub(in crate::peer) fn count_sent(&self, bytes: usize) {
        self.sent.set(self.sent.get() + bytes as u64);
    }

    pub(in crate::peer) fn count_received(&self, bytes: usize) {
        self.received.set(self.received.get() + bytes as u64);
    }

    pub(in crate::peer) fn ping(&self, carried: &Bytes) {
        let ping = (carried.clone(), Instant::now());
        self.awaited_since.update(|since| since.or(Some(ping.1)));
        self.pinged.replace(Some(ping));
    }

    /// Handles a pong, which echoes the ping's payload.
    pub(in crate::peer) fn pong(&self, carried: &Bytes) {
        self.hear();
        let mut pinged = self.pinged.borrow_mut();
        if let Some((_, since)) = pinged.take_if(|(sent, _)| sent == carried) {
            let mut trips = self.round_trips.get();
            trips.rotate_right(1);
            trips[0] = Some(since.elapsed());
            self.round_trips.set(trips);
            let waited = self.awaited_since.take().unwrap_or(since).elapsed();
            self.longest_wait.update(|longest| longest.max(waited));
        }
    }

    /// The shortest recent round trip, which a burst of load does not inflate.
    pub(in crate::peer) fn steady_round_trip(&self) -> Option<Duration> {
        self.round_trips.get().into_iter().take(5).min()?
    }

    /// The shortest round trip of half a minute, which not even lasting load inflates.
    fn min_round_trip(&self) -> Option<Duration> {
        self.round_trips.get().into_iter().flatten().min()
    }

    /// By how much the latest pings were later than the fastest. `None` until one is answered, and
    /// while the link is down: that gap counts only if the same process returns.
    fn take_delay(&self, is_up: bool) -> Option<Duration> {
        if !is_up {
            self.awaited_since.update(|since| since.or(self.heard()));
            return None;
        }
        let since = self.awaited_since.get();
        let waiting = since.map_or(Duration::ZERO, |since| since.elapsed());
        let longest = self.longest_wait.take().max(waiting);
        Some(longest.saturating_sub(self.min_round_trip()?))
    }

    /// The peer has restarted, so its silence was not the link's fault.
    pub(in crate::peer) fn forget_wait(&self) {
        self.hear();
        self.awaited_since.set(None);
        self.longest_wait.take();
    }

    pub(in crate::peer) fn hear(&self) {
        self.heard.set(Some(Instant::now()));
    }

    /// Since when the peer has been silent.
    pub(in crate::peer) fn heard(&self) -> Option<Instant> {
        self.heard.get()
    }
}

/// A link to a peer, as this member sees it.
#[derive(Debug)]
pub(crate) struct LinkView {
    pub(crate) to: NodeId,
    /// Whether both connections are up.
    pub(crate) is_up: bool,
    pub(crate) round_trip: Option<Duration>,
    pub(crate) min_round_trip: Option<Duration>,
    pub(crate) sent_bytes: u64,
    pub(crate) received_bytes: u64,
}

impl Peers {
    /// The links to all peers, ordered by ID.
    pub(crate) fn links(&self) -> Vec<LinkView> {
        let peers = self.0.peers.borrow();
        let links = peers.iter().map(|(to, peer)| {
            let is_up = peer.is_up();
            LinkView {
                to: *to,
                is_up,
                round_trip: peer.traffic.round_trips.get()[0].filter(|_| is_up),
                min_round_trip: peer.traffic.min_round_trip().filter(|_| is_up),
                sent_bytes: peer.traffic.sent.get(),
                received_bytes: peer.traffic.received.get(),
            }
        });
        links.collect()
    }

    /// How late each member's answers to pings have been since the last call.
    pub(crate) fn take_link_delays(&self) -> Vec<(NodeId, Option<Duration>)> {
        let (peers, members) = (self.0.peers.borrow(), self.members());
        let peers = peers
            .iter()
            .filter(|(id, _)| members.member(**id).is_some());
        peers
            .map(|(id, peer)| (*id, peer.traffic.take_delay(peer.is_up())))
            .collect()
    }

    pub(crate) fn is_connected(&self, id: NodeId) -> bool {
        self.peer(id).is_some_and(|peer| peer.is_up())
    }

    /// For how long a peer has given no sign of life; `None` if it never did.
    pub(crate) fn silence_of(&self, id: NodeId) -> Option<Duration> {
        Some(self.peer(id)?.traffic.heard()?.elapsed())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_answer_to_the_last_ping_is_timed() {
        let traffic = Traffic::default();
        let [first, second] = [&b"1"[..], b"2"].map(Bytes::from_static);
        traffic.ping(&first);
        traffic.ping(&second);
        traffic.pong(&first);
        assert_eq!(traffic.round_trips.get()[0], None);
        assert!(traffic.heard().is_some());
        traffic.pong(&second);
        assert!(traffic.round_trips.get()[0].is_some());
    }
}
