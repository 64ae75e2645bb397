//! A client's settings.

use crate::base::time::Span;

/// A client's settings. [`ClientConfig::new`] returns the defaults.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientConfig {
    /// The number of servers. The client refers to them by index, starting at 0; only its driver
    /// knows their addresses.
    pub servers: u32,
    /// Whether to try the servers in random order and move on to the next one when a connection is
    /// lost, as ZooKeeper's clients do. Otherwise, the client starts with server 0, unless it has
    /// left a silent server, which it then tries last.
    pub shuffle: bool,
    /// The requested session timeout, in milliseconds. The server clamps it to its configured
    /// range.
    pub timeout_ms: u32,
    /// How long to wait for a server to open or resume the session before trying another one.
    pub attach_limit: Span,
    /// The initial backoff before reconnecting. It doubles with each failed attempt, up to
    /// `pause_max`. The actual delay is random, and at most the backoff.
    pub pause: Span,
    /// The maximum backoff between connection attempts.
    pub pause_max: Span,
    /// The maximum number of credentials that the client stores to reauthenticate on each new
    /// connection.
    pub proofs: u32,
    /// Whether to accept a server that has no leader. Such a server serves possibly stale reads
    /// from its local state and rejects writes.
    pub read_only: bool,
    /// Whether to resend in-flight requests after reconnecting. Writes then carry sequence numbers,
    /// so that each is executed only once. Otherwise, their outcome is reported as unknown as soon
    /// as the connection breaks.
    pub repeat: bool,
    /// Whether to close if the cluster has lost data that this client has seen, instead of trying
    /// to connect forever.
    pub detect_data_loss: bool,
    /// A planted bug, for the simulator: the client sends more writes than its session keeps
    /// replies.
    #[doc(hidden)]
    pub has_no_window: bool,
    /// A planted bug, for the simulator: the client reports too late that it is unsure.
    #[doc(hidden)]
    pub suspends_late: bool,
}

impl ClientConfig {
    /// Returns the default settings for the given number of servers.
    #[must_use]
    pub const fn new(servers: u32) -> Self {
        Self {
            servers,
            shuffle: true,
            timeout_ms: 10_000,
            attach_limit: Span::from_ms(3_000),
            pause: Span::from_ms(100),
            pause_max: Span::from_ms(1_000),
            proofs: 16,
            read_only: false,
            repeat: true,
            detect_data_loss: false,
            has_no_window: false,
            suspends_late: false,
        }
    }
}
