//! Timers of elections, reads and sessions.

use otterkeeper_node::base::time::Span;

use super::{DAY_MS, MAX_U32};
use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "election-min-ms",
        placeholder: "MS",
        default: Preset::Is("200"),
        purpose: "Shortest election timeout in milliseconds: how long a follower waits for its \
                  leader before it starts an election.",
        caution: "It must be at least twice --heartbeat-ms. If it is too short, slow networks and \
                  disks cause elections; if it is too long, the cluster notices late that its \
                  leader failed.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.election_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "election-spread-ms",
        placeholder: "MS",
        default: Preset::Is("200"),
        purpose: "Longest random time in milliseconds that is added to each election timeout.",
        caution: "If it is too short, several followers start elections at once and split the \
                  votes.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.election_spread = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "heartbeat-ms",
        placeholder: "MS",
        default: Preset::Is("50"),
        purpose: "Time between two heartbeats of the leader in milliseconds.",
        caution: "If it is too long, a single lost heartbeat causes an election; if it is too \
                  short, an idle cluster sends many messages.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.heartbeat = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "batch-wait-ms",
        placeholder: "MS",
        default: Preset::Is("2"),
        purpose: "Longest time in milliseconds for which a server lets writes wait for those of \
                  other busy clients, so that they share one sync. 0 turns it off.",
        caution: "If it is shorter than a write takes, busy clients need more syncs; if it is \
                  long, a few writes are that much slower.",
        value: Value::Number(&(0..=50), |server, ms| {
            server.node.batch_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "reserve-wait-ms",
        placeholder: "MS",
        default: Preset::Is("10"),
        purpose: "Longest time in milliseconds for which a follower postpones the sync of writes \
                  that a majority has on disk already. With 0, each member syncs a write at \
                  once, and before its clients see it.",
        caution: "If it is shorter than a write takes, it saves no syncs; if it is long, the \
                  copies beyond a majority are that much behind.",
        value: Value::Number(&(0..=50), |server, ms| {
            server.node.reserve_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "lease-reads",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Let the leader answer linearizable reads under a lease, without a round trip to \
                  its followers. It takes effect once a majority of the members has this setting.",
        caution: "If clocks differ by more than --clock-drift-per-mille, a read can return old \
                  data.",
        value: Value::Switch(|server, on| server.node.lease_reads = on),
    },
    Setting {
        name: "clock-drift-per-mille",
        placeholder: "PER MILLE",
        default: Preset::Is("100"),
        purpose: "How much faster the clock of one member may run than that of another, for \
                  --lease-reads.",
        caution: "If it is too low, a read under a lease can return old data; if it is high, \
                  leases are short.",
        value: Value::Number(&(0..=MAX_U32), |server, drift| {
            server.node.clock_drift_per_mille = drift as u32;
        }),
    },
    Setting {
        name: "session-min-ms",
        placeholder: "MS",
        default: Preset::Is("4000"),
        purpose: "Shortest session timeout in milliseconds. A client that asks for less gets \
                  this.",
        caution: "If it is too short, sessions expire during short interruptions of the network.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.session_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "session-max-ms",
        placeholder: "MS",
        default: Preset::Is("40000"),
        purpose: "Longest session timeout in milliseconds. A client that asks for more gets this.",
        caution: "It must not be below --session-min-ms. If it is too long, locks and ephemeral \
                  znodes of a client that failed stay for long.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.session_max = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "container-check-ms",
        placeholder: "MS",
        default: Preset::Is("60000"),
        purpose: "Time in milliseconds between two searches of the leader for empty containers \
                  and expired TTL znodes.",
        caution: "If it is long, such znodes are deleted late.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.container_check = Span::from_ms(ms);
        }),
    },
];
