//! `otterkeeper sim --speed`: measures the simulator on one core in processor time, which other
//! load on the machine does not change. The cases are five members under the usual load (50
//! operations per second, half of them writes), with and without invariants, and an idle hour.

use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::sim::{Sim, SimSettings, Workload};
use serde_json::{Value, json};

use crate::cli::tools::bench::usage;

/// Number of members.
const NODES: u8 = 5;
/// Number of events of the cases with load.
const EVENTS: u64 = 2_000_000;
/// Virtual time of the idle case.
const HOUR: Span = Span::from_ms(3_600_000);

/// Runs all cases.
pub(super) fn measure() -> Value {
    json!({
        "nodes": NODES,
        "load": case(false, true),
        "load_with_invariants": case(true, true),
        "idle_hour": case(false, false),
    })
}

fn case(checks: bool, load: bool) -> Value {
    let mut config = SimSettings::new(NODES);
    config.checks = checks;
    config.log = false;
    config.node.notes = false;
    config.workload = load.then(Workload::default);
    let mut sim = Sim::launch(config, 1);
    let start = sim.now();
    let begun = usage::of_thread();
    let events = if load {
        sim.run_until(Time::NEVER, EVENTS)
    } else {
        sim.run_until(start + HOUR, u64::MAX)
    };
    let took = (usage::of_thread() - begun).as_micros().max(1) as u64;
    let passed = sim.now().since(start).0;
    json!({
        "events": events,
        "virtual_ms": passed / 1_000,
        "processor_ms": took / 1_000,
        "events_per_second": events.saturating_mul(1_000_000) / took,
        "cluster_hours_per_hour": passed / took,
    })
}
