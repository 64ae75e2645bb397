//! The layout of a lesson in progress: the stage, the logs where the lesson mentions them, and the
//! lesson's bar.

use otterkeeper_web_model::state::Model;
use yew::prelude::*;

use crate::model_handle::{PanelProps, Part};
use crate::view::controls::header::Header;
use crate::view::controls::help::Help;
use crate::view::controls::play_bar::Time;
use crate::view::lesson::Lesson;
use crate::view::panels::logs::Logs;
use crate::view::panels::spacetime::SpaceTime;
use crate::view::stage::Stage;
use crate::view::stage::menu::menu;

/// Whether the page has this layout.
pub(crate) fn is_open(model: &Model) -> bool {
    model.course.attempt.is_some() || !model.ui.more && model.course.lesson.is_some()
}

/// `card` describes the selected link or message, and `spoken` is the latest event, for screen
/// readers.
pub(crate) fn classroom(
    model: &Model,
    of: impl Fn(Part) -> PanelProps,
    card: Option<Html>,
    spoken: &str,
) -> Html {
    let progress = model.course.lesson.as_ref();
    let shows_logs = progress.is_some_and(|one| one.screen().shows_logs)
        || matches!(model.look(), Some("logs" | "terms" | "links"));
    let logs = shows_logs.then(|| html! { <Logs ..of(Part::Logs) /> });
    // An embedded lesson without its text is a figure, which plays by itself.
    let bar = if progress.is_some() && model.course.plays_on {
        html! { <div class="times"><SpaceTime ..of(Part::Diagram) /><Time ..of(Part::Time) /></div> }
    } else {
        html! { <Lesson ..of(Part::Story) /> }
    };
    html! {
        <div key="classroom" class="page classroom" lang={model.words.lang.tag()} data-testid="classroom">
            <Header ..of(Part::Frame) />
            <main>
                <div class="centre"><Stage ..of(Part::Stage) />{ for card.filter(|_| progress.is_some()) }{ menu(&of(Part::Stage).handle, model) }</div>
                { logs.unwrap_or_default() }
                { bar }
            </main>
            <Help ..of(Part::Frame) />
            <p class="sr" aria-live="polite">{ spoken }</p>
        </div>
    }
}
