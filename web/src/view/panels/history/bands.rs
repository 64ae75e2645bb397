//! The faults that were active while clients made their calls, and their durations.

use litemap::LiteMap;
use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::sim::{EventDetail, SimAction, SimEvent};
use otterkeeper_web_model::state::Model;

/// How many bands are shown, the newest.
const BANDS: usize = 5;

/// One fault, from its start to its end.
pub(super) struct Band {
    pub(super) from: Span,
    pub(super) to: Span,
    pub(super) text: String,
}

/// The faults that were active after a moment.
pub(super) fn bands(model: &Model, from: Span) -> Vec<Band> {
    let mut open: LiteMap<(&'static str, Option<NodeId>), Span> = LiteMap::new();
    let mut cuts = 0_u32;
    let mut bands = Vec::new();
    let words = &model.words;
    let close = |bands: &mut Vec<Band>, key: (&'static str, Option<NodeId>), begun, to| {
        if from <= to {
            let node = key.1.map_or(0, |node| node.0);
            let text = words.with(key.0, &args![node]);
            bands.push(Band {
                from: begun,
                to,
                text,
            });
        }
    };
    for event in model.run.journal() {
        let at = model.run.since_start(event.time);
        for (key, begins) in faults(event, &mut cuts) {
            if begins {
                open.entry(key).or_insert(at);
            } else if let Some(begun) = open.remove(&key) {
                close(&mut bands, key, begun, at);
            }
        }
        if matches!(event.what, EventDetail::Intervened(SimAction::HealAll)) {
            let healed = |key: &(&'static str, Option<NodeId>)| {
                matches!(key.0, "band-isolated" | "band-cut")
            };
            let keys: Vec<_> = open.keys().copied().filter(healed).collect();
            for key in keys {
                if let Some(begun) = open.remove(&key) {
                    close(&mut bands, key, begun, at);
                }
            }
            cuts = 0;
        }
    }
    for (key, begun) in open {
        close(&mut bands, key, begun, model.run.now());
    }
    bands.sort_by_key(|band| band.from);
    let skip = bands.len().saturating_sub(BANDS);
    bands.drain(..skip);
    bands
}

/// Which faults an event begins or ends.
fn faults(event: &SimEvent, cuts: &mut u32) -> Vec<((&'static str, Option<NodeId>), bool)> {
    let one = |key, node: NodeId, begins| vec![((key, Some(node)), begins)];
    match &event.what {
        EventDetail::Died { node, .. } => one("band-down", *node, true),
        EventDetail::Booted { node } => one("band-down", *node, false),
        EventDetail::Intervened(intervention) => match intervention {
            SimAction::Kill(node) | SimAction::Unplug(node) | SimAction::Crash { node, .. } => {
                one("band-down", *node, true)
            }
            SimAction::Restart(node) => one("band-down", *node, false),
            SimAction::Pause(node) => one("band-paused", *node, true),
            SimAction::Resume(node) => one("band-paused", *node, false),
            SimAction::Isolate(node) => one("band-isolated", *node, true),
            SimAction::Rejoin(node) => one("band-isolated", *node, false),
            SimAction::FreezeDisk(node) => one("band-frozen", *node, true),
            SimAction::ThawDisk(node) => one("band-frozen", *node, false),
            SimAction::Cut { .. } => {
                *cuts += 1;
                vec![(("band-cut", None), true)]
            }
            SimAction::Heal { .. } => {
                *cuts = cuts.saturating_sub(1);
                match cuts {
                    0 => vec![(("band-cut", None), false)],
                    _ => Vec::new(),
                }
            }
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}
