//! The bells on znodes, and the threads between znodes and clients with their knots.

use otterkeeper_web_model::layout::geometry::{along, curve};
use otterkeeper_web_model::layout::tree::TreeLayout;
use otterkeeper_web_model::state::{Model, Thread, Tie};
use yew::prelude::*;

use super::colour;

pub(super) const BELL: &str =
    "M-6.5 4.5c1.4-1.4 1.7-3 1.7-6a4.8 4.8 0 0 1 9.6 0c0 3 .3 4.6 1.7 6zM-1.7 7q1.7 1.4 3.4 0";
const SOUND: &str = "M-18-8q-4 8 0 16M18-8q4 8 0 16M-24-12q-6 12 0 24M24-12q6 12 0 24";
const FRAYED: &str = "M-6-6 6 6M6-6-6 6";

pub(super) fn line(thread: &Thread) -> Html {
    let (class, id) = match thread.tie {
        Tie::Owns => ("thread", "thread"),
        Tie::Snapped => ("thread snapped", "snapped"),
        Tie::Watches | Tie::Rings => ("watching", "watching"),
        Tie::Notified => ("watching fired", "fired"),
    };
    let length = (thread.tie == Tie::Snapped).then_some("100");
    html! { <path {class} style={colour(thread.client)} data-testid={id} pathLength={length} d={curve(thread.way)} /> }
}

pub(super) fn mark(thread: &Thread) -> Html {
    let transform = thread.way[0].translate();
    match thread.tie {
        Tie::Owns => {
            html! { <circle class="knot" style={colour(thread.client)} r="5" {transform} /> }
        }
        Tie::Snapped => {
            html! { <path class="frayed" d={FRAYED} transform={along(thread.way, 0.5).translate()} /> }
        }
        // The bell has moved to the client's card.
        Tie::Notified => html! { <circle class="knot fired" r="5" {transform} /> },
        Tie::Watches | Tie::Rings => html! {},
    }
}

/// A bell for each watch, in the colour of its client. Those of one znode are drawn in a row.
pub(super) fn bells(model: &Model, layout: &TreeLayout, ties: &[Thread]) -> Html {
    let watches = || {
        ties.iter()
            .filter(|thread| matches!(thread.tie, Tie::Watches | Tie::Rings))
    };
    let bells = watches().map(|watch| {
        let before = watches().filter(|other| other.way[0] == watch.way[0] && other.client < watch.client);
        // In a wide layout, the next znode is on the right.
        let step = if layout.is_tall { 20.0 } else { -26.0 };
        let spot = watch.way[0].plus(before.count() as f64 * step, 0.0);
        let names = args![client = watch.client, name = model.znode_name(&watch.path)];
        html! {
            <g key={format!("{} {}", watch.client.0, watch.path)} class="bell" data-testid="bell" style={colour(watch.client)} transform={spot.translate()}>
                <title>{ model.words.with("tree-watches", &names) }</title><circle r="14" /><path d={BELL} />
                { for (watch.tie == Tie::Rings).then(|| html! { <path class="sound" data-testid="rings" d={SOUND} /> }) }
            </g>
        }
    });
    bells.collect()
}
