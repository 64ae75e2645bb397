//! Disconnects clients in order, when the server stops or has too many: they get the replies to all
//! that it has taken from them, and continue elsewhere.

use core::ops::RangeInclusive;
use core::time::Duration;
use std::time::Instant;

use tokio::time::sleep;

use super::handle::{Client, NodeHandle};

/// How many clients are sent away at a time, so that the other servers do not get all of them at
/// once.
const PORTION: usize = 256;
/// How long the others have for such a portion.
const INTERVAL: Duration = Duration::from_millis(10);
/// A server waits no longer than this for replies and for clients that take them.
const LIMIT: Duration = Duration::from_secs(5);

/// A connection to a client that is not over yet.
pub(crate) struct Served(NodeHandle);

impl Drop for Served {
    fn drop(&mut self) {
        let served = &self.0.shared.served;
        served.set(served.get() - 1);
    }
}

impl NodeHandle {
    /// Counts a connection until the value is dropped.
    pub(crate) fn serving(&self) -> Served {
        self.shared.served.set(self.shared.served.get() + 1);
        Served(self.clone())
    }

    /// Whether this server stops, and sends its clients away.
    pub(crate) fn is_leaving(&self) -> bool {
        self.shared.is_leaving.get()
    }

    /// Takes no further request, and closes each connection when its earlier ones are answered.
    /// Returns how many there were.
    pub(crate) async fn send_clients_away(&self) -> usize {
        let (clients, until) = (self.connections(), Instant::now() + LIMIT);
        self.shared.is_leaving.set(true);
        while self.shared.served.get() > 0 && Instant::now() < until {
            self.disconnect_idle(PORTION, |_| true);
            sleep(INTERVAL).await;
        }
        clients
    }

    /// Disconnects up to `count` sessions with a connection of such an age, and returns how many.
    pub(crate) fn shed_clients(&self, count: usize, ages: RangeInclusive<Duration>) -> usize {
        let now = Instant::now();
        // An HTTP request's connection has no place, and could not move.
        let is_wanted =
            |client: &Client| client.place.is_some() && ages.contains(&(now - client.opened));
        self.disconnect_idle(count, is_wanted)
    }

    /// Disconnects up to `count` of the wanted clients that await no reply, the newest first.
    fn disconnect_idle(&self, count: usize, is_wanted: impl Fn(&Client) -> bool) -> usize {
        let clients = self.shared.clients.borrow();
        let stepped = self.shared.queues.borrow().stepped;
        let newest_first = clients.iter().rev();
        let idle = newest_first
            .filter(|(_, client)| client.waits_for_nothing(stepped) && is_wanted(client));
        let idle = Vec::from_iter(idle.map(|(conn, _)| *conn).take(count));
        drop(clients);
        for conn in &idle {
            if let Some(mut client) = self.take_out(*conn) {
                client.sink.send_away();
            }
        }
        idle.len()
    }
}
