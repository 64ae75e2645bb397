//! Judges a step of a challenge by the simulator's state and events, whatever the moves were.
//!
//! Besides the core's conditions, a step may check `overwritten`, `one copy` or `stale write`. With
//! `lasts SPAN`, its conditions must keep holding for that long after a move has ended.

use otterkeeper_sim::base::id::{Index, LogId};
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario::{self, Progress, Step};
use otterkeeper_sim::sim::{ClientEvent, EventDetail, Sim, SimEvent};

use crate::state::lesson::conditions;

pub(super) enum Goal {
    Conditions(Progress),
    Lasting(Progress, Span),
    /// A majority replaces one of these entries, each of which a majority has had on disk.
    Overwritten(Vec<LogId>),
    /// A client has been told of an entry that only one log has.
    OneCopy,
    /// The storage accepts a write from an earlier lock holder after one from a later holder.
    StaleWrite {
        highest: Index,
        is_seen: bool,
    },
}

impl Goal {
    pub(super) fn of(step: &Step) -> Self {
        let checks: Vec<&str> = step.checks.iter().map(String::as_str).collect();
        let lasts = |check: &&str| scenario::span(check.strip_prefix("lasts ")?).ok();
        let progress = conditions(
            checks
                .iter()
                .copied()
                .filter(|check| lasts(check).is_none()),
        );
        match (&checks[..], checks.iter().find_map(lasts)) {
            (["overwritten"], _) => Self::Overwritten(Vec::new()),
            (["one copy"], _) => Self::OneCopy,
            (["stale write"], _) => Self::StaleWrite {
                highest: Index(0),
                is_seen: false,
            },
            (_, Some(span)) => Self::Lasting(progress, span),
            (_, None) => Self::Conditions(progress),
        }
    }

    pub(super) fn observe(&mut self, event: &SimEvent) {
        match self {
            Self::Conditions(progress) | Self::Lasting(progress, _) => progress.count(event),
            Self::StaleWrite { highest, is_seen } => {
                if let EventDetail::Client { event, .. } = &event.what
                    && let ClientEvent::Stored {
                        token,
                        refused: None,
                        ..
                    } = *event
                {
                    *is_seen |= token < *highest;
                    *highest = token.max(*highest);
                }
            }
            Self::Overwritten(_) | Self::OneCopy => {}
        }
    }

    /// Must be asked after every event.
    pub(super) fn is_reached(&mut self, sim: &Sim, has_move_ended: bool) -> bool {
        match self {
            Self::Conditions(progress) => progress.is_done(sim),
            Self::Lasting(progress, span) => has_move_ended && lasts(progress, sim, *span),
            Self::Overwritten(stored) => is_overwritten(stored, sim),
            Self::OneCopy => sim.clients().any(|client| {
                let nodes = sim.nodes().filter_map(|id| sim.node(id));
                nodes
                    .filter(|node| node.last().index >= client.last_zxid)
                    .count()
                    == 1
            }),
            Self::StaleWrite { is_seen, .. } => *is_seen,
        }
    }
}

/// Whether the conditions keep holding for `span`, checked on a copy of the cluster.
fn lasts(progress: &Progress, sim: &Sim, span: Span) -> bool {
    let (mut future, end) = (sim.clone(), sim.now() + span);
    while progress.is_done(&future) {
        if future.now() >= end || !future.step_event() {
            return true;
        }
        future.take_events();
    }
    false
}

fn is_overwritten(stored: &mut Vec<LogId>, sim: &Sim) -> bool {
    let nodes: Vec<_> = sim.nodes().filter_map(|id| sim.node(id)).collect();
    let is_on_majority = |id: LogId| {
        let durable = nodes.iter().filter(|node| node.durable() >= id.index);
        let holders =
            durable.filter(|node| node.entry(id.index).is_some_and(|entry| entry.id == id));
        2 * holders.count() > sim.nodes().count()
    };
    for node in &nodes {
        let open = sim.committed().0 + 1..=node.durable().0;
        for entry in open.filter_map(|index| node.entry(Index(index))) {
            if !stored.contains(&entry.id) && is_on_majority(entry.id) {
                stored.push(entry.id);
            }
        }
    }
    let is_replaced = |id: &LogId| {
        let entries = nodes.iter().filter_map(|node| node.entry(id.index));
        2 * entries.filter(|entry| entry.id != *id).count() > sim.nodes().count()
    };
    stored.iter().any(is_replaced)
}
