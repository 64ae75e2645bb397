//! The invariants, which are checked after every event, and whether a majority of the nodes serves.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::cluster_view::ClusterView;
use otterkeeper_sim::sim::Property;
use otterkeeper_web_model::i18n::{Lang, Words};
use otterkeeper_web_model::state::{Action, Travel, Ui, together};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::panels::story::broken;
use crate::view::widgets::icon::{self, icon};

#[component]
pub(crate) fn Verdicts(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let broken: Vec<_> = Property::ALL
        .iter()
        .copied()
        .filter_map(|invariant| Some((invariant, broken(&model, invariant)?)))
        .collect();
    let strip = Promises {
        handle: props.handle.clone(),
        lang: model.words.lang,
        has_count: model.ui.more,
        all: model.ui.promises && model.ui.more,
        broken,
    };
    html! {
        <div class="verdicts">
            { match &model.recorded {
                Some(recorded) => html! { <span data-testid="recorded-log">{ recorded.log(&model.words) }</span> },
                None if model.shown_dev().is_some() => html! {},
                None => html! { <Strip ..strip /> },
            } }
            { majority(&model.words, model.cluster(), &model.voters(), None) }
        </div>
    }
}

/// The properties of the list of invariants. It is drawn again only when one of them breaks.
#[derive(Clone, PartialEq, Properties)]
struct Promises {
    handle: ModelHandle,
    lang: Lang,
    /// Whether those that hold are counted.
    has_count: bool,
    /// Whether those that hold are listed too.
    all: bool,
    /// The broken invariants, each with the action that jumps to the event and what the checker
    /// saw.
    broken: Vec<(Property, (Travel, String))>,
}

#[component]
fn Strip(promises: &Promises) -> Html {
    let model = promises.handle.read();
    let words = &model.words;
    let found = |invariant| {
        Some(
            &promises
                .broken
                .iter()
                .find(|broken| broken.0 == invariant)?
                .1,
        )
    };
    let checked = Property::ALL
        .iter()
        .filter(|property| !property.needs_swarm());
    let holding = checked.count() - promises.broken.len();
    let summary = html! {
        <button class={classes!("verdict", "summary", promises.broken.is_empty().then_some("all-hold"))} data-testid="promises" aria-expanded={promises.all.to_string()} onclick={promises.handle.on(Ui::TogglePromises)}>
            { icon(icon::TICK) }{ words.with(if promises.broken.is_empty() { "verdicts-all" } else { "verdicts-others" }, &args![n = holding as u64]) }
        </button>
    };
    // Broken invariants come first, because a narrow page shows only the first ones.
    let mut all = Vec::from_iter(
        Property::ALL
            .iter()
            .map(|property| (*property, found(*property))),
    );
    all.sort_by_key(|(_, broken)| broken.is_none());
    all.retain(|(_, broken)| promises.all || broken.is_some());
    let verdicts = all.into_iter().map(|(invariant, broken)| {
        let (state, spoken, mark) = match broken {
            Some(_) => ("broken", "verdict-broken", icon(icon::CROSS)),
            None if invariant.needs_swarm() => ("untested", "verdict-untested", html! {}),
            None => ("ok", "verdict-holds", icon(icon::TICK)),
        };
        let promise = wording::promise(words, invariant);
        let (title, go) = match broken {
            Some((way, text)) => (format!("{promise} {text}"), way.clone().into()),
            None => (promise, Action::from(Ui::Explain(invariant))),
        };
        html! {
            <button key={invariant.name()} class="verdict" data-testid={format!("invariant-{}", invariant.name())} data-state={state} {title} onclick={promises.handle.on(go)}>
                { mark }{ wording::guarantee(words, invariant) }<span class="sr">{ words.get(spoken) }</span>
            </button>
        }
    });
    html! { <div class="all" role="group" aria-label={words.get("verdicts")}>{ for verdicts }{ for promises.has_count.then_some(summary) }</div> }
}

/// Which of these voters reach each other, and how many more may fail. A real cluster reports that
/// as its `tolerance`.
pub(crate) fn majority(
    words: &Words,
    cluster: &dyn ClusterView,
    ids: &[NodeId],
    tolerance: Option<usize>,
) -> Html {
    let together = together(cluster);
    let up = ids.iter().filter(|id| together.contains(id)).count() as u64;
    let all = ids.len() as u64;
    let need = all / 2 + 1;
    let spare = tolerance.map_or(up.saturating_sub(need), |count| count as u64);
    let unknown = ids.iter().filter(|id| cluster.is_unknown(**id)).count() as u64;
    let numbers = args![up, all, need, spare, unknown];
    let key = match (unknown, up < need) {
        (1.., _) => "quorum-unknown",
        (0, true) => "quorum-lost",
        (0, false) => "quorum",
    };
    let dots = ids
        .iter()
        .map(|id| html! { <i key={id.0} class={together.contains(id).then_some("up")}></i> });
    html! {
        <span class={classes!("quorum", (key == "quorum-lost").then_some("lost"))} data-testid="quorum">
            <span class="dots" aria-hidden="true">{ for dots }</span>
            { words.with(key, &numbers) }
        </span>
    }
}
