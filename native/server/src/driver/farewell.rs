//! Disconnects clients gracefully when the server stops or has too many. They get the replies to
//! all accepted requests, and continue on other servers.

use core::ops::RangeInclusive;
use core::time::Duration;
use std::time::Instant;

use tokio::time::sleep;

use super::handle::{Client, NodeHandle};

/// How many clients are disconnected at a time, so that the other servers do not get all of them at
/// once.
const PORTION: usize = 256;
/// The pause between two such batches.
const INTERVAL: Duration = Duration::from_millis(10);
/// The longest that a server waits for outstanding replies, and for clients to read them.
const LIMIT: Duration = Duration::from_secs(5);

/// A guard that counts a client connection as open.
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

    /// Whether this server is stopping, and disconnecting its clients.
    pub(crate) fn is_leaving(&self) -> bool {
        self.shared.is_leaving.get()
    }

    /// Accepts no further requests, and closes each connection when its earlier ones are answered.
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
        // Skip the connections of HTTP requests: they hold no permit, and cannot move to another
        // server.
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
