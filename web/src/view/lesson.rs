//! The bar of the lesson or the challenge under way.

mod bar;
pub(crate) mod catalogue;
mod challenge;
pub(crate) mod classroom;
mod damage;
pub(crate) mod sheets;

use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::PanelProps;

/// The id of the bar's one filled button.
pub(crate) const MAIN_BUTTON: &str = "lesson-button";

#[component]
pub(crate) fn Lesson(props: &PanelProps) -> Html {
    let model = props.handle.read();
    // The button that opened or solved a challenge is gone, and would take the keyboard's place
    // on the page with it.
    let attempt = model.course.attempt.as_ref();
    use_effect_with(
        attempt.map(|it| (it.board.key(), it.takes_moves())),
        |attempt| {
            if attempt.is_some() {
                dom::focus("challenge");
            }
        },
    );
    let inside = match (&model.course.lesson, &model.course.attempt) {
        (Some(progress), _) => bar::lesson_bar(props, &model, progress),
        (_, Some(attempt)) => challenge::bar(&props.handle, &model, attempt),
        (None, None) => html! {},
    };
    html! { <section class="panel lesson" aria-label={model.words.get("lesson")}>{ inside }</section> }
}
