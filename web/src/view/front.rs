//! The first screen: the stage with the four actions, and below it the logs. With real nodes, a
//! chart and the elections take their place. The ZooKeeper stage needs the room for itself.

mod chart;
pub(crate) mod elections;

use otterkeeper_web_model::state::Model;
use yew::prelude::*;

use self::chart::Chart;
use self::elections::Elections;
use crate::model_handle::{PanelProps, Part};
use crate::view::controls::dock::Dock;
use crate::view::controls::play_bar::Corner;
use crate::view::panels::logs::Logs;
use crate::view::panels::verdicts::Verdicts;
use crate::view::stage::Stage;

/// `floating` is what opens over the stage.
pub(crate) fn front(model: &Model, of: impl Fn(Part) -> PanelProps, floating: Html) -> Html {
    let is_real = model.shown_dev().is_some();
    let writes = if is_real {
        html! { <><Chart ..of(Part::Logs) /><Elections ..of(Part::Story) /></> }
    } else {
        html! { <Logs ..of(Part::Logs) /> }
    };
    let strip = (!model.shows_tree()).then(|| html! { <div class="strip">{ writes }</div> });
    // The play bar comes with the diagram, and has the same controls.
    let corner = match (is_real, model.diagram.open) {
        (true, _) => html! { { model.words.get("front-click") } },
        (_, true) => html! {},
        _ => html! { <Corner ..of(Part::Time) /> },
    };
    html! {
        <main class="front" data-tree={model.shows_tree().then_some("")}>
            <div class="sea">
                <Stage ..of(Part::Stage) />
                <div class="controls"><Verdicts ..of(Part::Story) /><Dock ..of(Part::Story) /><div class="corner">{ corner }</div></div>
                { floating }
            </div>
            { for strip }
        </main>
    }
}
