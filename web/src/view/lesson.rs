//! The bar of the lesson or the challenge in progress.

mod bar;
pub(crate) mod catalogue;
mod challenge;
pub(crate) mod classroom;
pub(crate) mod sheets;

use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::PanelProps;

/// The id of the bar's one filled button.
pub(crate) const MAIN_BUTTON: &str = "lesson-button";

#[component]
pub(crate) fn Lesson(props: &PanelProps) -> Html {
    let model = props.handle.read();
    // The button that opened a lesson, or opened or solved a challenge, is gone, and would take the
    // keyboard's focus with it. An embed that is still loading must not take it from its host.
    let course = &model.course;
    let lesson = course.lesson.as_ref().map(|progress| progress.number);
    let attempt = course
        .attempt
        .as_ref()
        .map(|attempt| (attempt.board.key(), attempt.takes_moves()));
    let is_embedded = model.ui.embedded;
    use_effect_with((lesson, attempt), move |(_, attempt)| {
        let is_kept =
            dom::focused().is_some_and(|element| element.id() == MAIN_BUTTON) && attempt.is_none();
        let is_active = !is_embedded
            || dom::document().is_some_and(|document| document.has_focus() == Ok(true));
        if is_active && !is_kept {
            dom::focus(if attempt.is_some() {
                "challenge"
            } else {
                "lesson"
            });
        }
    });
    let inside = match (&model.course.lesson, &model.course.attempt) {
        (Some(progress), _) => bar::lesson_bar(props, &model, progress),
        (_, Some(attempt)) => challenge::bar(&props.handle, &model, attempt),
        (None, None) => html! {},
    };
    html! { <section class="panel lesson" aria-label={model.words.get("lesson")}>{ inside }</section> }
}
