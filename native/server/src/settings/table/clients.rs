//! What clients are offered, and how much they may use.

use core::time::Duration;

use otterkeeper_node::config::MAX_REQUEST_BYTES;

use super::{DAY_MS, MAX_U32};
use crate::driver::NO_LIMIT;
use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "read-only-mode",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Serve reads while there is no leader, to clients that accept a read-only \
                  session.",
        caution: "These reads can return stale data.",
        value: Value::Switch(|server, on| server.node.read_only_mode = on),
    },
    Setting {
        name: "clickhouse-extensions",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Enable ClickHouse Keeper's protocol extensions on the ZooKeeper port.",
        caution: "Use the same value on all members.",
        value: Value::Switch(|server, on| server.clickhouse_extensions = on),
    },
    Setting {
        name: "connections",
        placeholder: "NUMBER",
        default: Preset::Is("20000"),
        purpose: "Maximum number of client connections, or 0 for no limit.",
        caution: "Each needs a file descriptor. The same limit applies separately to HTTP requests \
                  in progress.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.connections = limit(number)
        }),
    },
    Setting {
        name: "connections-per-address",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Like --connections, but per IP address, as with ZooKeeper's maxClientCnxns.",
        caution: "Clients behind the same NAT share an address.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.limits.connections_per_address = limit(number)
        }),
    },
    Setting {
        name: "login-ms",
        placeholder: "MS",
        default: Preset::Is("10000"),
        purpose: "Time allowed for a new connection to open a session.",
        caution: "If it is too short, clients on slow networks cannot connect.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.limits.login = Duration::from_millis(ms)
        }),
    },
    Setting {
        name: "unsent-bytes",
        placeholder: "BYTES",
        default: Preset::Is("67108864"),
        purpose: "Maximum bytes of replies and events buffered for one client, apart from its \
                  largest reply.",
        caution: "A client that falls further behind is disconnected but keeps its session.",
        value: Value::Size(&(0..=MAX_U32), |server, bytes| {
            server.limits.unsent_bytes = bytes as usize
        }),
    },
    Setting {
        name: "watches-per-connection",
        placeholder: "NUMBER",
        default: Preset::Is("1000000"),
        purpose: "Maximum number of watches per connection, or 0 for no limit.",
        caution: "Further watches fail with QUOTA_EXCEEDED.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.watches_per_connection = number as u32
        }),
    },
    Setting {
        name: "ephemerals-per-session",
        placeholder: "NUMBER",
        default: Preset::Is("100000"),
        purpose: "Maximum number of ephemeral znodes per session, or 0 for no limit.",
        caution: "Further ones fail with QUOTA_EXCEEDED. Concurrent writes may exceed the limit \
                  slightly.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.ephemerals_per_session = number as u32
        }),
    },
    Setting {
        name: "requests-per-connection",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Maximum number of outstanding requests per connection, or 0 for no limit. A \
                  connection that exceeds it is closed.",
        caution: "The server stops reading at 1000, so only a lower limit has any effect.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.requests_per_connection = limit(number);
        }),
    },
    Setting {
        name: "requests-per-second",
        placeholder: "NUMBER",
        default: Preset::Is("0"),
        purpose: "Maximum requests per second on this server for each certificate name, SASL user \
                  or else IP address, or 0 for no limit.",
        caution: "Excess requests fail with THROTTLED_OP. A limit makes reads more expensive. HTTP \
                  requests are counted separately.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.node.requests_per_second = number as u32
        }),
    },
    Setting {
        name: "request-bytes",
        placeholder: "BYTES",
        default: Preset::Is("1048575"),
        purpose: "Maximum size of a request, like ZooKeeper's jute.maxbuffer.",
        caution: "A limit above 8 MiB applies only to znode data. ZooKeeper clients cannot read a \
                  reply larger than their own jute.maxbuffer.",
        value: Value::Size(&(1..=MAX_REQUEST_BYTES as u64), |server, bytes| {
            server.node.request_bytes = bytes as u32;
        }),
    },
];

/// As in ZooKeeper, 0 means no limit.
const fn limit(number: u64) -> u32 {
    if number == 0 { NO_LIMIT } else { number as u32 }
}
