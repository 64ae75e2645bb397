//! Timers of elections, reads and sessions.

use core::time::Duration;

use otterkeeper_node::base::time::Span;

use super::{DAY_MS, MAX_U32};
use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "election-min-ms",
        placeholder: "MS",
        default: Preset::Is("200"),
        purpose: "Minimum election timeout in milliseconds: how long a follower waits to hear \
                  from the leader before it starts an election.",
        caution: "Must be at least twice --heartbeat-ms. If it is too short, slow networks and \
                  disks trigger elections; if it is too long, failover is slow.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.election_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "election-spread-ms",
        placeholder: "MS",
        default: Preset::Is("200"),
        purpose: "Maximum random jitter added to each election timeout, in milliseconds.",
        caution: "If it is too small, several followers start elections at the same time and \
                  split the vote.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.election_spread = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "heartbeat-ms",
        placeholder: "MS",
        default: Preset::Is("50"),
        purpose: "Interval between the leader's heartbeats, in milliseconds.",
        caution: "If it is too long, a single lost heartbeat triggers an election; if it is too \
                  short, an idle cluster sends many messages.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.heartbeat = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "leader-priority",
        placeholder: "NUMBER",
        default: Preset::Is("0"),
        purpose: "Preference for this member as the leader. A leader hands over to a healthy voter \
                  whose number is higher.",
        caution: "It does not affect elections, so any voter may lead for a while.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.leader_priority = number as u32;
        }),
    },
    Setting {
        name: "ready-wait-ms",
        placeholder: "MS",
        default: Preset::Is("0"),
        purpose: "Maximum time, in milliseconds, that /readyz keeps failing after a start while \
                  this member cannot reach a voter that the others reach.",
        caution: "If DNS caches outlast it, a rollout can stop the next member too early.",
        value: Value::Number(&(0..=DAY_MS), |server, ms| {
            server.ready_wait = Duration::from_millis(ms);
        }),
    },
    Setting {
        name: "batch-wait-ms",
        placeholder: "MS",
        default: Preset::Is("2"),
        purpose: "Maximum time to delay writes, in milliseconds, so that they share a disk sync \
                  with writes from other busy clients. 0 disables the delay.",
        caution: "If it is shorter than the write latency, busy clients cause more syncs; if it \
                  is long, a few writes are that much slower.",
        value: Value::Number(&(0..=50), |server, ms| {
            server.node.batch_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "reserve-wait-ms",
        placeholder: "MS",
        default: Preset::Is("10"),
        purpose: "Maximum time, in milliseconds, that a follower defers syncing writes that are \
                  already durable on a majority. With 0, every member syncs each write \
                  immediately, before its own clients see it.",
        caution: "If it is shorter than the write latency, it saves no syncs; if it is long, the \
                  copies outside the majority lag by that much.",
        value: Value::Number(&(0..=50), |server, ms| {
            server.node.reserve_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "lease-reads",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Let the leader serve linearizable reads under a lease, without a round trip to \
                  its followers. Takes effect once it is set on a majority of the members.",
        caution: "If clock drift exceeds --clock-drift-per-mille, a read can return stale data.",
        value: Value::Switch(|server, on| server.node.lease_reads = on),
    },
    Setting {
        name: "clock-drift-per-mille",
        placeholder: "PER MILLE",
        default: Preset::Is("100"),
        purpose: "Maximum difference in clock rate between members that --lease-reads tolerates, \
                  in parts per thousand.",
        caution: "If it is too low, a lease read can return stale data; higher values shorten the \
                  lease.",
        value: Value::Number(&(0..=MAX_U32), |server, drift| {
            server.node.clock_drift_per_mille = drift as u32;
        }),
    },
    Setting {
        name: "session-min-ms",
        placeholder: "MS",
        default: Preset::Is("4000"),
        purpose: "Minimum session timeout in milliseconds. Shorter timeouts requested by clients \
                  are raised to this value.",
        caution: "If it is too short, sessions expire during brief network outages.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.session_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "session-max-ms",
        placeholder: "MS",
        default: Preset::Is("40000"),
        purpose: "Maximum session timeout in milliseconds. Longer timeouts requested by clients \
                  are lowered to this value.",
        caution: "Must be at least --session-min-ms. If it is too long, a failed client's locks \
                  and ephemeral znodes linger.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.session_max = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "outage-grace-ms",
        placeholder: "MS",
        default: Preset::Is("10000"),
        purpose: "Maximum time, in milliseconds, that a ZooKeeper client stays connected while \
                  this member has no leader, has a stalled disk or lags behind. No client waits \
                  for more than a third of its session timeout. With 0, clients are disconnected \
                  as soon as the member stops accepting new ones.",
        caution: "If it is too short, brief network trouble suspends all locks; if it is long, \
                  clients of a failed member take that long to move.",
        value: Value::Number(&(0..=DAY_MS), |server, ms| {
            server.node.outage_grace = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "container-check-ms",
        placeholder: "MS",
        default: Preset::Is("60000"),
        purpose: "Interval between the leader's checks for empty containers, in milliseconds.",
        caution: "A longer interval delays their deletion.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.container_check = Span::from_ms(ms);
        }),
    },
];
