//! A client's settings.

use crate::base::time::Span;

/// A client's settings. `ClientConfig::new` gives the defaults.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientConfig {
    /// The number of servers. The client calls them 0, 1, 2 and so on; its driver knows their addresses.
    pub servers: u32,
    /// Whether the client tries the servers in a random order, and after a loss continues with the next
    /// server, as ZooKeeper's clients do. Without it, each search begins with server 0.
    pub shuffle: bool,
    /// The session timeout that the client asks for, in milliseconds. The server adjusts it to its own
    /// limits.
    pub timeout_ms: u32,
    /// Time that a server has to attach the session. After it the client tries another server.
    pub attach_limit: Span,
    /// Longest pause between the loss of a connection and the next attempt. It doubles with each failed
    /// attempt, up to `pause_max`; the pause itself is random.
    pub pause: Span,
    /// Upper limit of the growing pause between attempts to connect.
    pub pause_max: Span,
    /// Limit of calls without an outcome. The client refuses further calls.
    pub calls: u32,
    /// Limit of registered watches. The client refuses calls that may exceed it.
    pub watches: u32,
    /// Limit of authentications that the client keeps, to repeat them on each new connection.
    pub proofs: u32,
    /// Whether the client accepts a server without a leader, which answers reads from its own, possibly old
    /// state and refuses writes.
    pub read_only: bool,
    /// Whether the client repeats the open requests of a broken connection on the next one. Writes then carry
    /// numbers, so that a repeated write is executed once. Without it, their outcome is unknown at once.
    pub repeat: bool,
}

impl ClientConfig {
    /// The defaults, for this number of servers.
    #[must_use]
    pub const fn new(servers: u32) -> Self {
        Self {
            servers,
            shuffle: true,
            timeout_ms: 10_000,
            attach_limit: Span::from_ms(3_000),
            pause: Span::from_ms(100),
            pause_max: Span::from_ms(1_000),
            calls: 1_000,
            watches: 100_000,
            proofs: 16,
            read_only: false,
            repeat: true,
        }
    }
}
