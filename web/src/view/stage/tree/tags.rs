//! The labels on the threads of the ZooKeeper stage. A label that would cover something is left out.

use otterkeeper_web_model::layout::geometry::{Point, at, between, overlap};
use otterkeeper_web_model::layout::tree::TreeLayout;
use yew::prelude::*;

use crate::view::stage::text::{columns_of, plate, text};

pub(super) struct Tags {
    /// The middle and the size of all that must stay in sight.
    taken: Vec<(Point, Point)>,
    pub(super) shown: Vec<Html>,
}

impl Tags {
    pub(super) fn new(layout: &TreeLayout) -> Self {
        // The margins leave room for bells and padlocks.
        let boxes = layout.boxes.iter();
        let boxes = boxes.map(|one| (one.middle, layout.box_size.plus(20.0, 20.0)));
        let cards = layout.cards.iter().flat_map(|card| {
            let size = layout.card_size;
            let padlock = card.plus(size.x / 2.0 - 16.0, -size.y / 2.0 - 28.0);
            [(*card, size.plus(0.0, 8.0)), (padlock, at(64.0, 80.0))]
        });
        Self {
            taken: boxes.chain(cards).collect(),
            shown: Vec::new(),
        }
    }

    /// Puts a label on a cubic curve, as close to its middle as there is room.
    pub(super) fn hang(&mut self, class: &'static str, [a, b, c, d]: [Point; 4], label: String) {
        let size = at(columns_of(&label) as f64 * 7.4 + 18.0, 24.0);
        let spots = [0.5, 0.6, 0.4, 0.7, 0.3, 0.8, 0.2, 0.9].map(|part| {
            let step = |from, to| between(from, to, part);
            let middle = step(b, c);
            step(step(step(a, b), middle), step(middle, step(c, d)))
        });
        let is_free = |spot: &Point| !self.taken.iter().any(|it| overlap((*spot, size), *it));
        if let Some(spot) = spots.into_iter().find(is_free) {
            self.taken.push((spot, size.plus(4.0, 4.0)));
            self.shown.push(html! {
                <g class={classes!("thread-tag", class)}>{ plate("plate", spot, size, 12) }{ text("small mid", spot.plus(0.0, 4.5), label) }</g>
            });
        }
    }
}
