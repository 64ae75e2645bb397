//! The branches of this run, its interventions and marked moments, and ways to other moments and
//! runs.

mod branches;
pub(crate) mod compare;

use otterkeeper_sim::base::time::Span;
use otterkeeper_web_model::i18n::seconds;
use otterkeeper_web_model::state::{Branch, Model, Timeline, Travel, Until};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::browser::{dom, local_storage};
use crate::model_handle::PanelProps;
use crate::view::controls::export::ExportMenu;
use crate::view::widgets::field::Field;
use crate::view::widgets::icon::{self, icon};

/// The maximum number of interventions listed.
const SHOWN: usize = 60;

#[component]
pub(crate) fn Runs(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let option = |until: Until| {
        html! { <option key={until.name()} value={until.name()} selected={until == model.playback.until}>{ until_name(&model, until) }</option> }
    };
    let (kinds, turns): (Vec<Until>, Vec<Until>) =
        Until::all().partition(|until| matches!(until, Until::Sent(_)));
    let until: Vec<Html> = turns.into_iter().map(option).collect();
    let kinds: Vec<Html> = kinds.into_iter().map(option).collect();
    let chosen = props.handle.listener(move |handle, event: Event| {
        let named = |(_, name)| Until::all().find(|until| until.name() == name);
        if let Some(until) = dom::choice(&event).and_then(named) {
            handle.act(Travel::Until(until));
        }
    });
    let go = props.handle.listener(move |handle, event: KeyboardEvent| {
        let text = dom::input(&event);
        if event.key() == "Enter"
            && let Some(at) = text.and_then(|text| dom::number(text.trim()))
        {
            handle.act(Travel::To(Span((at.max(0.0) * 1e6) as u64)));
        }
    });
    let earlier = local_storage::earlier().into_iter().map(|run| {
        let text = words.with(
            "earlier-run",
            &args![n = run.nodes, seed = run.seed, did = run.interventions],
        );
        html! { <li key={run.address.clone()}><a href={run.address}>{ text }</a></li> }
    });
    let earlier: Vec<Html> = earlier.collect();
    html! {
        <section class="panel right runs" role="tabpanel" aria-label={words.get("tab-runs")}>
            <div class="goals">
                <label for="until">{ words.get("run-until") }</label>
                <select id="until" data-testid="until" onchange={chosen}>{ until }<optgroup label={words.get("until-sent")}>{ kinds }</optgroup></select>
                <button class="btn" data-testid="run-until" onclick={props.handle.on(Travel::RunUntil)}>{ words.get("go") }</button>
                <label for="goto">{ words.get("go-to") }</label>
                <input id="goto" inputmode="decimal" placeholder="1.250" onkeydown={go} /><span class="unit">{ "s" }</span>
            </div>
            { if props.narrow { html! { <ExportMenu ..props.clone() /> } } else { html! {} } }
            <h3>{ words.get("runs") }</h3>
            { branches::tree(props, &model) }
            <div class="branches">{ branches(props, &model) }</div>
            { compare::compare(props, &model) }
            <h3>{ words.get("bookmarks") }<span class="grow"></span>
                <button class="tiny" data-testid="bookmark" aria-label={words.get("bookmark")} title={words.get("bookmark")} onclick={props.handle.on(Travel::ToggleBookmark)}>{ icon(icon::FLAG) }</button>
            </h3>
            { bookmarks(props, &model) }
            <h3>{ words.get("interventions") }<span class="grow"></span>
                <button class="tiny" aria-label={words.get("tool-undo")} title={words.get("tool-undo")} disabled={model.run.interventions().is_empty()} onclick={props.handle.on(Travel::Undo)}>{ icon(icon::UNDO) }</button>
                <button class="tiny" data-testid="redo" aria-label={words.get("redo")} title={words.get("redo")} disabled={!model.undo.can_redo()} onclick={props.handle.on(Travel::Redo)}>{ icon(icon::REDO) }</button>
            </h3>
            { interventions(props, &model) }
            <h3>{ words.get("digest") }</h3>
            <p class="mono" data-testid="digest">{ if model.playback.playing { "\u{2026}".to_owned() } else { format!("{:016x}", model.digest()) } }</p>
            { if earlier.is_empty() { html! {} } else { html! { <><h3>{ words.get("earlier-runs") }</h3><ul class="earlier" data-testid="earlier">{ earlier }</ul></> } } }
        </section>
    }
}

fn branches(props: &PanelProps, model: &Model) -> Html {
    let all = model.run.branches.iter().enumerate();
    let all = all.filter(|(_, branch)| !branch.deleted);
    all.map(|(number, branch)| row(props, model, number, branch))
        .collect()
}

fn row(props: &PanelProps, model: &Model, number: usize, branch: &Branch) -> Html {
    let words = &model.words;
    let name = match (&branch.name, branch.fork) {
        (Some(name), _) => name.clone(),
        (None, None) => words.get("branch-main"),
        (None, Some(left)) => {
            let parent = compare::name(model, left.branch);
            words.with("branch-from", &args![parent, event = left.event])
        }
    };
    let time = format!("{:.3}", branch.end.0 as f64 / 1e6);
    let end = words.with("run-end", &args![events = branch.end_event, time]);
    let here = number == model.run.branch;
    let compared = model.compared() == Some(number);
    let other = (!compared).then_some(number);
    let beside = if here {
        let renamed = props
            .handle
            .listener(move |handle, name| handle.act(Timeline::Name(number, name)));
        html! { <Field name="branch-name" class="name" maxlength="40" label={words.get("branch-name")} value={branch.name.clone().unwrap_or_default()} enter={renamed} /> }
    } else {
        html! {
            <>
                <button class="tiny wide" data-testid={format!("compare-{}", number + 1)} aria-pressed={compared.to_string()} onclick={props.handle.on(Timeline::Compare(other))}>{ words.get("compare") }</button>
                <button class="tiny" data-testid={format!("delete-{}", number + 1)} aria-label={words.with("branch-delete", &args![name = compare::name(model, number)])} title={words.get("branch-delete-hint")} onclick={props.handle.on(Timeline::Delete(number))}>{ icon(icon::CROSS) }</button>
            </>
        }
    };
    html! {
        <div key={number} class="branch-row">
            <button class={classes!("card", "branch", here.then_some("on"))} data-testid={format!("branch-{}", number + 1)} aria-pressed={here.to_string()} onclick={props.handle.on(Timeline::Switch(number))}>
                <b>{ number + 1 }</b><span>{ name }<small>{ end }</small></span>
                { if here { html! { <span class="tag">{ words.get("run-here") }</span> } } else { html! {} } }
            </button>
            <div class="beside">{ beside }</div>
        </div>
    }
}

fn bookmarks(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    if model.bookmarks.is_empty() {
        return html! { <p class="empty">{ words.get("bookmarks-none") }</p> };
    }
    let rows = model.bookmarks.iter().enumerate().map(|(place, mark)| {
        let text = words.with("bookmark-at", &args![branch = mark.branch as u64 + 1, event = mark.event]);
        html! {
            <li key={place} data-testid="bookmarked">
                <button onclick={props.handle.on(Travel::ToBookmark(place))}><time>{ seconds(mark.at.0) }</time><span>{ text }</span></button>
            </li>
        }
    });
    html! { <ol class="interventions">{ for rows }</ol> }
}

fn interventions(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let all = &model.run.current().interventions;
    if all.is_empty() {
        return html! { <p class="empty">{ words.get("interventions-none") }</p> };
    }
    let done = model.run.interventions().len();
    let rows = all.iter().enumerate().rev().take(SHOWN).map(|(place, one)| {
        html! {
            <li key={place} class={classes!((place >= done).then_some("ahead"))}>
                <button onclick={props.handle.on(Travel::ToEvent(one.event))}><time>{ seconds(model.run.since_start(one.time).0) }</time><span>{ wording::intervention_text(words, &one.intervention) }</span></button>
            </li>
        }
    });
    html! { <ol class="interventions">{ for rows }</ol> }
}

fn until_name(model: &Model, until: Until) -> String {
    model.words.get(match until {
        Until::Leader => "until-leader",
        Until::Commit => "until-commit",
        Until::StepDown => "until-step-down",
        Until::Watch => "until-watch",
        Until::Violation => "until-violation",
        Until::Sent(kind) => kind,
    })
}
