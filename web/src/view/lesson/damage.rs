//! The fewest interventions that break the promise of a lesson.

use otterkeeper_web_model::i18n::seconds;
use otterkeeper_web_model::sentence;
use otterkeeper_web_model::state::{Job, Model, Work};
use yew::prelude::*;

use crate::model_handle::PanelProps;

/// The result of the search, its progress, or the button that starts it.
pub(crate) fn damage(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    if let Some(Job::Shrink(shrink)) = &model.jobs.now {
        let (before, left) = shrink.lengths();
        let text = words.with(
            "damage-searching",
            &[
                ("before", (before as u64).into()),
                ("left", (left as u64).into()),
                ("runs", u64::from(shrink.runs()).into()),
            ],
        );
        return html! {
            <div class="working" data-testid="damage-state" role="status"><progress aria-label={words.get("damage")}></progress><span>{ text }</span>
                <button class="btn" data-testid="cancel" onclick={props.handle.on(Work::Cancel)}>{ words.get("cancel") }</button>
            </div>
        };
    }
    let Some(shortest) = &model.jobs.shortest else {
        return html! { <button class="btn" data-testid="damage-find" onclick={props.handle.on(Work::Shrink)}>{ words.get("damage-find") }</button> };
    };
    let counts = [
        ("before", (shortest.before as u64).into()),
        ("after", (shortest.after as u64).into()),
        ("from", seconds(shortest.spans.0.0).into()),
        ("to", seconds(shortest.spans.1.0).into()),
        ("nodes", u64::from(shortest.record.config.nodes).into()),
    ];
    let start = shortest.record.config.start;
    let rows = shortest.record.deeds.iter().enumerate().map(|(place, one)| {
        let at = seconds(one.time.since(start).0);
        html! { <li key={place}><time>{ at }</time><span>{ sentence::intervention_text(words, &one.intervention) }</span></li> }
    });
    let rows: Vec<Html> = rows.collect();
    html! {
        <div class="damage" data-testid="damage" data-before={shortest.before.to_string()} data-after={shortest.after.to_string()}>
            <h3>{ words.get("damage") }</h3>
            <p>{ words.with("damage-counts", &counts) }</p>
            <button class="btn primary" data-testid="damage-play" onclick={props.handle.on(Work::PlayShortest)}>{ words.get("damage-play") }</button>
            <ol class="interventions">{ rows }</ol>
        </div>
    }
}
