//! The options of a connection.

use core::time::Duration;

use crate::dial::Tls;

/// The servers that a client connects to, and the options of its session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnectOptions {
    pub(crate) servers: Vec<String>,
    pub(crate) timeout_ms: u32,
    pub(crate) shuffle: bool,
    pub(crate) read_only: bool,
    pub(crate) connect_timeout: Duration,
    pub(crate) request_timeout: Duration,
    pub(crate) tls: Option<Tls>,
}

impl ConnectOptions {
    /// Options for these servers, each given by its HTTP port as `HOST:PORT`. The session timeout is ten seconds.
    pub fn new<S: Into<String>>(servers: impl IntoIterator<Item = S>) -> Self {
        Self {
            servers: servers.into_iter().map(Into::into).collect(),
            timeout_ms: 10_000,
            shuffle: true,
            read_only: false,
            connect_timeout: Duration::from_secs(8),
            request_timeout: Duration::from_secs(15),
            tls: None,
        }
    }

    /// Sets the session timeout. The server adjusts it to its own limits.
    #[must_use]
    pub fn session_timeout(mut self, timeout: Duration) -> Self {
        self.timeout_ms = u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX);
        self
    }

    /// Sets how long [`Client::connect`](crate::Client::connect) waits for a leader at servers that can be reached.
    /// Without it, eight seconds.
    #[must_use]
    pub const fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.connect_timeout = timeout;
        self
    }

    /// Sets how long a request waits for its reply, over all connections on which it is sent. Without it, fifteen
    /// seconds. Recipes such as locks wait without a limit: wrap them in `tokio::time::timeout`.
    #[must_use]
    pub const fn request_timeout(mut self, timeout: Duration) -> Self {
        self.request_timeout = timeout;
        self
    }

    /// Sets whether the client tries the servers in a random order, which spreads many clients over them. Without
    /// it, each search for a server begins with the first one.
    #[must_use]
    pub const fn shuffle(mut self, shuffle: bool) -> Self {
        self.shuffle = shuffle;
        self
    }

    /// Connects with TLS.
    #[must_use]
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    /// Sets whether the client takes a server without a leader too, if that was started with `--read-only-mode`. It
    /// answers reads from its own state, which may be old, and refuses everything else.
    #[must_use]
    pub const fn read_only(mut self, read_only: bool) -> Self {
        self.read_only = read_only;
        self
    }
}
