//! What clients are offered, and how much they may use.

use core::time::Duration;

use otterkeeper_node::config::MAX_REQUEST_BYTES;

use super::{DAY_MS, MAX_U32};
use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "read-only-mode",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Serve reads while there is no leader, to clients that accept a read-only \
                  session.",
        caution: "These reads can return old data.",
        value: Value::Switch(|server, on| server.node.read_only_mode = on),
    },
    Setting {
        name: "clickhouse-extensions",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Offer ClickHouse Keeper's extensions on ZooKeeper's port.",
        caution: "Give all members the same value.",
        value: Value::Switch(|server, on| server.clickhouse_extensions = on),
    },
    Setting {
        name: "connections",
        placeholder: "NUMBER",
        default: Preset::Is("20000"),
        purpose: "Limit on client connections that are open at the same time.",
        caution: "Connections beyond the limit are closed at once. Each one needs a file \
                  descriptor.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.connections = number as u32
        }),
    },
    Setting {
        name: "connections-per-address",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Limit on the client connections of one IP address, like ZooKeeper's maxClientCnxns.",
        caution: "Connections beyond the limit are closed at once. Clients behind one router share an \
                  address.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.limits.connections_per_address = number as u32
        }),
    },
    Setting {
        name: "login-ms",
        placeholder: "MS",
        default: Preset::Is("10000"),
        purpose: "Time in milliseconds in which a client must open a session on a new connection.",
        caution: "If it is too short, clients behind slow networks get no session.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.limits.login = Duration::from_millis(ms)
        }),
    },
    Setting {
        name: "unsent-bytes",
        placeholder: "BYTES",
        default: Preset::Is("67108864"),
        purpose: "Limit on the bytes of replies and events that one client has not taken yet.",
        caution: "A client that falls further behind loses its connection, but not its session. Its \
                  longest reply does not count.",
        value: Value::Number(&(0..=MAX_U32), |server, bytes| {
            server.limits.unsent_bytes = bytes as usize
        }),
    },
    Setting {
        name: "watches-per-connection",
        placeholder: "NUMBER",
        default: Preset::Is("1000000"),
        purpose: "Limit on the watches of one connection, or 0 for any number.",
        caution: "A read that would register one more is refused with QUOTA_EXCEEDED.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.watches_per_connection = number as u32
        }),
    },
    Setting {
        name: "ephemerals-per-session",
        placeholder: "NUMBER",
        default: Preset::Is("100000"),
        purpose: "Limit on the ephemeral znodes of one session, or 0 for any number.",
        caution: "Writes that would create more are refused with QUOTA_EXCEEDED. Those under way at the \
                  same time may exceed it a little.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.ephemerals_per_session = number as u32
        }),
    },
    Setting {
        name: "requests-per-connection",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Limit on the unanswered requests of one connection. A connection that exceeds \
                  it is closed.",
        caution: "The server stops reading from a connection with 1000 unanswered requests, so \
                  only a lower limit has an effect.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.requests_per_connection = number as u32;
        }),
    },
    Setting {
        name: "requests-per-second",
        placeholder: "NUMBER",
        default: Preset::Is("0"),
        purpose: "Limit on the requests of one identity within a second at this server, or 0 for any number. The \
                  identity is the name in a client's certificate or its SASL user, else its IP address.",
        caution: "Requests beyond the limit are refused with THROTTLED_OP. With a limit, reads take more of the \
                  server's time.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.requests_per_second = number as u32
        }),
    },
    Setting {
        name: "request-bytes",
        placeholder: "BYTES",
        default: Preset::Is("1048575"),
        purpose: "Limit on the size of one request in bytes, like ZooKeeper's jute.maxbuffer.",
        caution: "Larger requests are refused. A limit above 8 MiB needs feature level 3, and applies \
                  only to znode data. ZooKeeper's clients cannot read a reply above their own \
                  jute.maxbuffer.",
        value: Value::Number(&(0..=MAX_REQUEST_BYTES as u64), |server, bytes| {
            server.node.request_bytes = bytes as u32;
        }),
    },
];
