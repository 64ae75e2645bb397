//! The options of a connection.

use core::fmt;
use core::time::Duration;

use otterkeeper_protocol::request::Acl;

use crate::dial::Tls;

/// The servers to connect to, and the session's options.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnectOptions {
    pub(crate) servers: Vec<String>,
    pub(crate) timeout_ms: u32,
    pub(crate) shuffle: bool,
    pub(crate) read_only: bool,
    pub(crate) connect_timeout: Duration,
    pub(crate) request_timeout: Duration,
    pub(crate) tls: Option<Tls>,
    pub(crate) default_acl: Vec<Acl>,
    pub(crate) login: Option<Login>,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Login {
    pub(crate) user: String,
    pub(crate) password: String,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut login = f.debug_struct("Login");
        login.field("user", &self.user).finish_non_exhaustive()
    }
}

impl ConnectOptions {
    /// Creates options for the given servers, each as the `HOST:PORT` of its HTTP listener.
    pub fn new<S: Into<String>>(servers: impl IntoIterator<Item = S>) -> Self {
        Self {
            servers: servers.into_iter().map(Into::into).collect(),
            timeout_ms: 10_000,
            shuffle: true,
            read_only: false,
            connect_timeout: Duration::from_secs(8),
            request_timeout: Duration::from_secs(15),
            tls: None,
            default_acl: Acl::inherited(),
            login: None,
        }
    }

    /// Sets the session timeout, which the server clamps to its own limits. The default is 10
    /// seconds.
    #[must_use]
    pub fn session_timeout(mut self, timeout: Duration) -> Self {
        self.timeout_ms = u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX);
        self
    }

    /// Sets how long [`Client::connect`](crate::Client::connect) waits for a reachable server to
    /// have a leader. The default is 8 seconds.
    #[must_use]
    pub const fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.connect_timeout = timeout;
        self
    }

    /// Sets how long a request waits for its reply, including retries on other connections. The
    /// default is 15 seconds.
    ///
    /// Recipes such as locks wait indefinitely; wrap them in `tokio::time::timeout` to set a limit.
    #[must_use]
    pub const fn request_timeout(mut self, timeout: Duration) -> Self {
        self.request_timeout = timeout;
        self
    }

    /// Sets whether to try the servers in random order, which spreads clients across them. The
    /// default is `true`. If `false`, the client always starts with the first server.
    #[must_use]
    pub const fn shuffle(mut self, shuffle: bool) -> Self {
        self.shuffle = shuffle;
        self
    }

    /// Makes the client [authenticate](crate::Client::authenticate) when it connects.
    #[must_use]
    pub fn login(mut self, user: &str, password: &str) -> Self {
        let (user, password) = (user.into(), password.into());
        self.login = Some(Login { user, password });
        self
    }

    /// Enables TLS.
    #[must_use]
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    /// Sets the ACL of the znodes that recipes, `create` and transactions make.
    ///
    /// Without it, they get their parent's ACL, plus all permissions for the client. Below an open
    /// parent, they are open.
    #[must_use]
    pub fn default_acl(mut self, acl: Vec<Acl>) -> Self {
        self.default_acl = acl;
        self
    }

    /// Sets whether the client may connect to a server that has no leader and runs with
    /// `--read-only-mode`. Such a server serves possibly stale reads and rejects all other
    /// requests. The default is `false`.
    #[must_use]
    pub const fn read_only(mut self, read_only: bool) -> Self {
        self.read_only = read_only;
        self
    }
}
