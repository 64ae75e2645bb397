//! The facts that the texts of the four-letter words show.

/// The facts that the texts show.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// `leader`, `follower`, `observer`, `standalone` or `read-only`; `None` while there is no
    /// leader.
    pub mode: Option<&'static str>,
    /// Applied index of this server.
    pub zxid: u64,
    /// Number of znodes, the root included.
    pub znodes: u64,
    /// Size of all paths and data in bytes.
    pub data_bytes: u64,
    /// Number of watches on this server.
    pub watches: u64,
    /// Number of ephemeral znodes.
    pub ephemerals: u64,
    /// Number of open sessions in the cluster.
    pub sessions: u64,
    /// On a leader: how many other members answer it, and how many followers among them get its
    /// entries.
    pub learners: Option<(u64, u64)>,
    /// Number of voting members.
    pub quorum_size: u64,
    /// Time since the start of the process in milliseconds.
    pub uptime_ms: u64,
    /// Minimum, mean and maximum time from a request to its reply, in microseconds.
    pub latency_us: (u64, u64, u64),
    /// Number of packets received from clients.
    pub received: u64,
    /// Number of packets sent to clients, watch events included.
    pub sent: u64,
    /// Number of unanswered requests.
    pub outstanding: u64,
    /// Connections with a session, in the order in which they were opened.
    pub connections: Vec<Connection>,
    /// Settings, for `conf`.
    pub conf: Conf,
    /// Size of the snapshots and of the log in bytes, for `conf` and `dirs`.
    pub directory_bytes: (u64, u64),
    /// Members in the format of `/zookeeper/config`, for `conf`.
    pub membership: String,
    /// Whether this member is a voter.
    pub votes: bool,
    /// Open sessions, for `dump`.
    pub listed: Vec<Session>,
    /// Sessions with watches on this server and the paths that they watch, for `wchc`, `wchp` and
    /// `wchs`.
    pub watched: Vec<(u64, Vec<String>)>,
    /// Digest of the replicated state, for `hash`.
    pub digest: u64,
}

/// Facts beside [`Facts`], whose fields programs name one by one.
#[derive(Clone, Debug, Default)]
pub(in crate::api::zookeeper) struct MoreFacts {
    /// How many files the process has open, and how many it may.
    pub(in crate::api::zookeeper) files: (u64, u64),
    /// On a leader: how many observers get its entries.
    pub(in crate::api::zookeeper) synced_observers: u64,
    /// On a leader: how many syncs wait until a quorum has confirmed it.
    pub(in crate::api::zookeeper) pending_syncs: u64,
    /// On a leader: bytes of the last, the smallest and the largest proposal.
    pub(in crate::api::zookeeper) proposal_bytes: Option<(u64, u64, u64)>,
    /// Time since the role, term or leader changed, in milliseconds.
    pub(in crate::api::zookeeper) role_ms: u64,
    /// The setting `zk-listen-backlog`.
    pub(in crate::api::zookeeper) listen_backlog: Option<i32>,
    /// Name of this machine.
    pub(in crate::api::zookeeper) host: String,
}

/// A connection in `stat` and `cons`.
#[derive(Clone, Debug, Default)]
pub struct Connection {
    /// Address of the client as `IP:PORT`.
    pub address: String,
    /// Number of unanswered requests.
    pub queued: u64,
    /// Number of packets received from the client.
    pub received: u64,
    /// Number of packets sent to the client.
    pub sent: u64,
    /// Whether the server has stopped reading from the connection.
    pub paused: bool,
    /// Id of the session, or 0 without one.
    pub session: u64,
    /// Timeout of the session in milliseconds.
    pub timeout_ms: u32,
    /// Time when the connection was opened, in milliseconds since 1970.
    pub established_ms: u64,
    /// The last operation that was answered, in ZooKeeper's abbreviation.
    pub last_op: &'static str,
    /// Number that the client gave to this operation.
    pub last_xid: Option<i32>,
    /// The last zxid that was sent to the client.
    pub last_zxid: u64,
    /// Time of the last reply in milliseconds since 1970, or 0 without one.
    pub last_ms: u64,
    /// Time from that request to its reply in microseconds.
    pub last_us: u64,
    /// Minimum, mean and maximum time from a request to its reply, in microseconds.
    pub latency_us: (u64, u64, u64),
}

/// The settings that `conf` lists.
#[derive(Clone, Debug, Default)]
pub struct Conf {
    /// Port for ZooKeeper's clients.
    pub client_port: u16,
    /// The data directory.
    pub data: String,
    /// Shortest session timeout in milliseconds.
    pub session_min_ms: u64,
    /// Longest session timeout in milliseconds.
    pub session_max_ms: u64,
    /// Limit on client connections. `conf` shows the limit for one address if that is lower.
    pub connections: u32,
    /// ID of this member.
    pub id: u64,
    /// Time between two heartbeats in milliseconds.
    pub heartbeat_ms: u64,
    /// HOST:PORT for the other members.
    pub listen: String,
}

/// A session in `dump`.
#[derive(Clone, Debug)]
pub struct Session {
    /// Id of the session.
    pub id: u64,
    /// Timeout of the session in milliseconds.
    pub timeout_ms: u32,
    /// Time until the session expires in milliseconds. Only the leader knows it.
    pub left_ms: Option<u64>,
    /// Paths of the session's ephemeral znodes.
    pub ephemerals: Vec<String>,
}

/// Microseconds, shown as milliseconds with up to three decimal places, as in ZooKeeper.
pub(super) struct Millis(pub(super) u64);

impl core::fmt::Display for Millis {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let text = format!("{}.{:03}", self.0 / 1_000, self.0 % 1_000);
        let text = text.trim_end_matches('0');
        f.write_str(text)?;
        f.write_str(if text.ends_with('.') { "0" } else { "" })
    }
}
