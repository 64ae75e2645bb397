//! The speech bubble of a leader that has been replaced and cannot know it.

use otterkeeper_web_model::layout::geometry::at;
use otterkeeper_web_model::layout::{BUBBLE, Layout};
use otterkeeper_web_model::state::Model;
use yew::prelude::*;

use super::text::{plate, text, wrapped};

pub(super) fn bubble(model: &Model, layout: &Layout) -> Option<Html> {
    let old = model.old_leader()?;
    let island = layout.islands.iter().find(|it| it.nodes.contains(&old))?;
    let is_stranded = 2 * island.nodes.len() <= layout.nodes.len();
    let spot = layout
        .bubble(old)
        .filter(|_| is_stranded && !model.stage.is_small(layout))?;
    let otter = layout.node(old);
    let up = (otter.y - spot.y).signum();
    let root = at(otter.x - spot.x - 10.0, up * (BUBBLE.y / 2.0 - 1.0));
    let lines = wrapped(&model.words.get("island-bubble"), 20);
    let top = 13.0 - lines.len() as f64 * 8.5;
    let lines = lines.into_iter().enumerate();
    let lines = lines.map(|(row, line)| text("small mid", at(0.0, top + row as f64 * 17.0), line));
    Some(html! {
        <g class="bubble" data-testid="bubble" transform={spot.translate()}>
            { plate("", at(0.0, 0.0), BUBBLE, 10) }<path d={format!("M{}l10 {} 10 {}z", root.pair(), up * 11.0, up * -11.0)} />{ for lines }
        </g>
    })
}
