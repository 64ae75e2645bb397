//! The story in short: one line for each election.

use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::state::{Election, ObservedAction};
use yew::prelude::*;

use crate::model_handle::PanelProps;
use crate::view::widgets::term::term_class;

/// How many elections are shown.
const SHOWN: usize = 3;

#[component]
pub(crate) fn Elections(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let (words, is_real) = (&model.words, model.shown_dev().is_some());
    let elections = model.chronicle().elections;
    let term = |term: u64| words.with("elections-term", &args![term]);
    let lines = elections.iter().enumerate().rev().take(SHOWN).map(|(place, election)| {
        // With real nodes, the first election happened before the page was opened.
        let is_seen = !is_real || 0 < place;
        let when = if is_real { ("elections-ago", ((js_sys::Date::now() as u64).saturating_sub(election.at) / 1_000).to_string()) } else { ("elections-at", format!("{}.{}", election.at / 1_000, election.at / 100 % 10)) };
        html! {
            <li key={place} class={term_class(election.term.0)}>
                <b class="term">{ term(election.term.0) }</b><span>{ describe(words, election) }</span>
                { for is_seen.then(|| html! { <time>{ words.with(when.0, &args![s = when.1]) }</time> }) }
            </li>
        }
    });
    html! {
        <section class="elections" aria-label={words.get("elections")}>
            <h2>{ words.get("elections") }</h2>
            <ol data-testid="elections">{ for lines }</ol>
        </section>
    }
}

fn describe(words: &Words, election: &Election) -> String {
    let (key, old) = match election.after {
        Some((ObservedAction::Killed(id), _)) => ("elections-killed", id.0),
        Some((ObservedAction::Froze(id), _)) => ("elections-froze", id.0),
        Some((ObservedAction::Cut, _)) => ("elections-cut", 0),
        Some((ObservedAction::Healed, _)) | None => ("elections-won", 0),
    };
    words.with(key, &args![node = election.winner, old])
}
