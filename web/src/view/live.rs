//! The page of the real cluster: its members on the stage, what has changed, a table of all
//! members, and beside them what the visitor looks at. Every line comes from a member.

mod bar;
mod login;
mod members;
mod metrics;
mod modal;
mod operations;
mod tables;
mod znodes;

use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{EventDetail, SimEvent};
use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::live::{Change, Live, Side, Waits};
use otterkeeper_web_model::state::Model;
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::live;
use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::panels::verdicts::majority;
use crate::view::stage::RaftStage;
use crate::view::stage::notices::notice;
use crate::view::widgets::tabs::{TabName, tabs};
use crate::view::widgets::term::term_class;

/// How many changes are listed.
const CHANGES: usize = 60;

#[component]
pub(crate) fn Cluster(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let Some(live) = &model.live else {
        return html! {};
    };
    let (handle, words) = (&props.handle, &model.words);
    let main = if live.znodes.address.is_some() {
        znodes::browser(props, words, live)
    } else {
        overview(props, &model, live)
    };
    html! {
        <>
            { bar::bar(handle, words, live) }<>{ main }</>
            <div class="notices" role="status">{ notice(handle, &model) }</div>
            { login::dialog(handle, words, &live.login) }
        </>
    }
}

fn overview(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let words = &model.words;
    let side = match live.side {
        Side::Members | Side::Story | Side::Table => members::side(props, model, live),
        Side::Sessions | Side::Watches => tables::side(props, model, live),
        Side::Metrics => metrics::side(model, live),
    };
    html! {
        <>
            <main class="work" data-tab={live.side.sheet()} data-mode="live" data-list={live.side.route().map(|_| "")} data-more="" data-all="">
                <div class="left"><section class="panel story" data-testid="live-story"><h2>{ words.get("live-story") }</h2>{ story(model, live) }</section></div>
                <div class="centre">
                    <div class="stage-frame" id="stage-frame"><div class="over"><p class="aside">{ words.get("stage-legend") }</p></div><RaftStage ..props.clone() /></div>
                    <div class="tools">{ for (live.silence.is_none() && !live.cluster.members.is_empty()).then(|| majority(words, model.cluster(), &live.cluster.voters(), Some(live.cluster.failure_tolerance))) }</div>
                </div>
                <section class="logs" aria-label={words.get("live-table")}>{ members::table(props, model, live) }</section>
                { side_tabs(props, model, live) }
                <div class="slot"><section class="panel right" role="tabpanel" aria-label={words.get(live.side.key())}>{ side }</section></div>
            </main>
            <p class="sr" aria-live="polite">{ live.cluster.changes.first().map(|change| describe(model, change)).unwrap_or_default() }</p>
        </>
    }
}

/// A server's state, and its advice.
fn waiting(words: &Words, node: u64, waits: &Waits) -> Html {
    let state = words.with("live-waits", &args![node, state = waits.state.clone()]);
    html! { <><b>{ state }</b>{ " " }{ with_commands(&waits.advice) }</> }
}

/// Renders a server's English message, with its commands formatted as code.
fn with_commands(text: &str) -> Html {
    let parts = text.split('`').enumerate().map(|(at, part)| {
        if at % 2 == 1 {
            html! { <code>{ part.to_owned() }</code> }
        } else {
            part.to_owned().into()
        }
    });
    html! { <span lang="en">{ for parts }</span> }
}

/// Says when a list was read.
fn as_of(words: &Words, ms: u64) -> String {
    words.with("live-as-of", &args![time = clock(ms)])
}

/// The elections and changes of leader, with the reasons that the members give.
fn story(model: &Model, live: &Live) -> Html {
    let changes = live.cluster.changes.iter();
    let noted = changes.filter(|change| change.note.is_some()).take(CHANGES);
    let lines = noted.map(|change| {
        let big = (change.role == Role::Leader).then_some("big");
        html! {
            <li class={classes!(term_class(change.term.0), big)}>
                <button><span class="who" aria-hidden="true">{ change.member.0 }</span><span class="said">{ describe(model, change) }<time>{ clock(change.at_ms) }</time></span></button>
            </li>
        }
    });
    let lines: Vec<Html> = lines.collect();
    if lines.is_empty() {
        html! { <p class="empty">{ model.words.get("live-quiet") }</p> }
    } else {
        html! { <ol>{ lines }</ol> }
    }
}

/// A change in the words of the playground's story.
fn describe(model: &Model, change: &Change) -> String {
    let Some(note) = change.note.clone() else {
        return String::new();
    };
    let event = SimEvent::new(
        0,
        Time(0),
        EventDetail::Note {
            node: change.member,
            note,
        },
    );
    wording::describe_event(&model.words, &event)
}

/// A time of day, as the visitor's browser writes it.
fn clock(ms: u64) -> String {
    let date = js_sys::Date::new(&(ms as f64).into());
    date.to_locale_time_string("de").into()
}

fn side_tabs(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let names = Side::ALL.iter().map(|side| TabName {
        id: side.key(),
        name: model.words.get(side.key()),
        is_narrow: side.is_narrow(),
    });
    let chosen = match live.side {
        side if !props.narrow && side.is_narrow() => Side::Members,
        side => side,
    };
    let place = Side::ALL.iter().position(|side| *side == chosen);
    let choose = props
        .handle
        .listener(move |handle, place: usize| live::show(handle, Side::ALL[place], ""));
    tabs(names.collect(), place.unwrap_or(0), props.narrow, &choose)
}

/// A button that changes something about the real cluster, or about what is shown of it.
fn button(
    handle: &ModelHandle,
    key: &'static str,
    class: &'static str,
    does: impl Fn(&ModelHandle) + 'static,
) -> Html {
    let name = handle.read().words.get(key);
    let onclick = on_single_click(handle, does);
    html! { <button key={key} class={classes!("btn", class)} data-testid={key} {onclick}>{ name }</button> }
}

/// Ignores the second click of a double click, by which time another button may be in that place.
fn on_single_click(
    handle: &ModelHandle,
    does: impl Fn(&ModelHandle) + 'static,
) -> Callback<MouseEvent> {
    handle.listener(move |handle, event: MouseEvent| {
        if event.detail() < 2 {
            does(handle);
        }
    })
}

/// Bytes in the largest unit that keeps the number readable.
fn bytes(count: u64) -> String {
    match count {
        0..10_000 => format!("{count} B"),
        10_000..10_000_000 => format!("{} kB", count / 1_000),
        _ => format!("{} MB", count / 1_000_000),
    }
}
