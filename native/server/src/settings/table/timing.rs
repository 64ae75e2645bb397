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
        purpose: "Minimum time that a follower waits to hear from the leader before it starts an \
                  election.",
        caution: "Must be at least twice --heartbeat-ms. Low values let slow networks and disks \
                  trigger elections; high values slow down failover.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.election_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "election-spread-ms",
        placeholder: "MS",
        default: Preset::Is("200"),
        purpose: "Maximum random jitter added to each election timeout.",
        caution: "If it is too small, candidates split the vote.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.election_spread = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "heartbeat-ms",
        placeholder: "MS",
        default: Preset::Is("50"),
        purpose: "Interval between the leader's heartbeats.",
        caution: "If it is too long, a single lost heartbeat triggers an election; a short one \
                  costs more messages.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.heartbeat = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "leader-priority",
        placeholder: "NUMBER",
        default: Preset::Is("0"),
        purpose: "A leader hands over to a healthy voter whose priority is higher.",
        caution: "It does not affect elections, so any voter may lead for a while.",
        value: Value::Number(&(0..=MAX_U32), |server, number| {
            server.leader_priority = number as u32;
        }),
    },
    Setting {
        name: "ready-wait-ms",
        placeholder: "MS",
        default: Preset::Is("0"),
        purpose: "Maximum time that /readyz keeps failing after a start while this member cannot \
                  reach a voter that the others reach.",
        caution: "If DNS caches outlast it, a rollout can stop the next member too early.",
        value: Value::Number(&(0..=DAY_MS), |server, ms| {
            server.ready_wait = Duration::from_millis(ms);
        }),
    },
    Setting {
        name: "batch-wait-ms",
        placeholder: "MS",
        default: Preset::Is("2"),
        purpose: "Maximum time to delay writes so that busy clients share a disk sync, or 0 for no \
                  delay.",
        caution: "Values below the write latency cause more syncs; high values slow down a few \
                  writes.",
        value: Value::Number(&(0..=50), |server, ms| {
            server.node.batch_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "reserve-wait-ms",
        placeholder: "MS",
        default: Preset::Is("10"),
        purpose: "Maximum time that a follower defers syncing writes that are already durable on a \
                  majority. With 0, every member syncs each write before its own clients see it.",
        caution: "Values below the write latency save no syncs; high values let those followers' \
                  disks lag.",
        value: Value::Number(&(0..=50), |server, ms| {
            server.node.reserve_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "lease-reads",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Let the leader serve linearizable reads without a round trip to its followers. \
                  Takes effect once a majority of the members has it.",
        caution: "If clock drift exceeds --clock-drift-per-mille, a read can return stale data.",
        value: Value::Switch(|server, on| server.node.lease_reads = on),
    },
    Setting {
        name: "clock-drift-per-mille",
        placeholder: "PER MILLE",
        default: Preset::Is("100"),
        purpose: "Maximum difference between members' clock rates that --lease-reads tolerates.",
        caution: "Low values risk stale reads; high values shorten the lease.",
        value: Value::Number(&(0..=MAX_U32), |server, drift| {
            server.node.clock_drift_per_mille = drift as u32;
        }),
    },
    Setting {
        name: "session-min-ms",
        placeholder: "MS",
        default: Preset::Is("4000"),
        purpose: "Minimum session timeout, to which shorter requests are raised.",
        caution: "If it is too short, sessions expire during brief network outages.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.session_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "session-max-ms",
        placeholder: "MS",
        default: Preset::Is("40000"),
        purpose: "Maximum session timeout, to which longer requests are lowered.",
        caution: "Must be at least --session-min-ms. If it is too long, a failed client's locks \
                  linger.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.session_max = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "outage-grace-ms",
        placeholder: "MS",
        default: Preset::Is("10000"),
        purpose: "Maximum time that a ZooKeeper client stays connected while this member has no \
                  leader, has a stalled disk or lags behind. No client waits for more than a third \
                  of its session timeout.",
        caution: "Low values let brief network trouble suspend all locks; high values keep clients \
                  on a failed member.",
        value: Value::Number(&(0..=DAY_MS), |server, ms| {
            server.node.outage_grace = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "container-check-ms",
        placeholder: "MS",
        default: Preset::Is("60000"),
        purpose: "Interval between the leader's checks for empty containers.",
        caution: "A longer interval delays their deletion.",
        value: Value::Number(&(1..=DAY_MS), |server, ms| {
            server.node.container_check = Span::from_ms(ms);
        }),
    },
];
