//! The threads between znodes and clients, with their knots, bells and labels.

use otterkeeper_web_model::layout::geometry::{Point, along};
use otterkeeper_web_model::state::{Thread, Tie};
use yew::prelude::*;

use crate::view::stage::text::{plate, text};

pub(super) const BELL: &str =
    "M-6.5 4.5c1.4-1.4 1.7-3 1.7-6a4.8 4.8 0 0 1 9.6 0c0 3 .3 4.6 1.7 6zM-1.7 7q1.7 1.4 3.4 0";
const SOUND: &str = "M-18-8q-4 8 0 16M18-8q4 8 0 16M-24-12q-6 12 0 24M24-12q6 12 0 24";
const FRAYED: &str = "M-6-6 6 6M6-6-6 6";

pub(super) fn curve([from, a, b, to]: [Point; 4]) -> String {
    format!("M{}C{} {} {}", from.pair(), a.pair(), b.pair(), to.pair())
}

pub(super) fn line(thread: &Thread) -> Html {
    let (class, id) = match thread.tie {
        Tie::Owns => ("thread", "thread"),
        Tie::AlsoOwns => ("thread thin", "thread"),
        Tie::Snapped => ("thread snapped", "snapped"),
        Tie::Watches | Tie::Rings => ("watching", "watching"),
        Tie::Notified => ("watching fired", "fired"),
    };
    let length = (thread.tie == Tie::Snapped).then_some("100");
    html! { <path {class} data-testid={id} pathLength={length} d={curve(thread.way)} /> }
}

pub(super) fn mark(thread: &Thread) -> Html {
    let transform = thread.way[0].translate();
    match thread.tie {
        Tie::Owns | Tie::AlsoOwns => html! { <circle class="knot" r="5" {transform} /> },
        Tie::Snapped => {
            html! { <path class="frayed" d={FRAYED} transform={along(thread.way, 0.5).translate()} /> }
        }
        // The bell has moved to the client's card.
        Tie::Notified => html! { <circle class="knot fired" r="5" {transform} /> },
        Tie::Watches | Tie::Rings => html! {
            <g class="bell" data-testid="bell" {transform}>
                <title>{ &thread.path }</title><circle r="14" /><path d={BELL} />
                { for (thread.tie == Tie::Rings).then(|| html! { <path class="sound" data-testid="rings" d={SOUND} /> }) }
            </g>
        },
    }
}

pub(super) fn label(thread: &Thread) -> Option<Html> {
    let (label, spot, size) = thread.label.clone()?;
    let class = match thread.tie {
        Tie::Snapped => "thread-tag ended",
        Tie::Owns | Tie::AlsoOwns => "thread-tag",
        Tie::Watches | Tie::Rings | Tie::Notified => "thread-tag watches",
    };
    Some(
        html! { <g {class}>{ plate("plate", spot, size, 12) }{ text("small mid", spot.plus(0.0, 4.5), label) }</g> },
    )
}
