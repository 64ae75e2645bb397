//! The bar of the lesson under way, or else the list of lessons.

mod bar;
pub(crate) mod classroom;
mod damage;
pub(crate) mod sheets;

use otterkeeper_web_model::clusters::{key_of, lessons};
use otterkeeper_web_model::state::{Learn, Model};
use yew::prelude::*;

use self::bar::lesson_bar;
use crate::model_handle::PanelProps;
use crate::view::widgets::icon::{self, icon};

#[component]
pub(crate) fn Lesson(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let inside = match &model.course.lesson {
        Some(progress) => lesson_bar(props, &model, progress),
        None => list(props, &model),
    };
    html! { <section class="panel lesson" aria-label={model.words.get("lesson")}>{ inside }</section> }
}

fn list(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let [mut taught, mut broken] = [Vec::new(), Vec::new()];
    for lesson in lessons() {
        let name = lesson.name.clone();
        let key = key_of(&lesson);
        let title = words.get(&key);
        let list = if lesson.rule {
            &mut broken
        } else {
            &mut taught
        };
        let place = list.len();
        let start = props.handle.on(Learn::Begin(name.clone()));
        let done = model
            .course
            .finished
            .get(&key)
            .copied()
            .unwrap_or_default()
            .count_ones() as usize;
        let steps = lesson.steps.len();
        let progress = (0 < done).then(|| match done < steps {
            true => html! { <small>{ format!("{done}/{steps}") }</small> },
            false => html! { <span class="done">{ icon(icon::TICK) }</span> },
        });
        list.push(html! {
            <li key={name}>
                <button class="choice" data-testid={key} onclick={start}><b aria-hidden="true">{ place + 1 }</b><span>{ title }</span>{ for progress }</button>
            </li>
        });
    }
    let lessons = html! { <><h2>{ words.get("lesson-choose") }</h2><ol class="choices">{ taught }</ol><p class="sub"><a href="#/teach" data-testid="teach">{ words.get("teach") }</a></p></> };
    let rules = html! { <><h2>{ words.get("rules") }</h2><p class="sub">{ words.get("rules-hint") }</p><ol class="choices">{ broken }</ol></> };
    match model.course.rules_first {
        true => html! { <>{ rules }{ lessons }</> },
        false => html! { <>{ lessons }{ rules }</> },
    }
}
