//! The writes of the demo clients on real nodes. They write only once the visitor has asked for it.

use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::state::{Chronicle, Client, Demo, ObservedAction};
use yew::prelude::*;

use crate::browser::address;
use crate::model_handle::PanelProps;
use crate::view::widgets::term::term_class;

/// The time that one bar covers, in ms.
const BAR_MS: u64 = 500;

#[component]
pub(super) fn Chart(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let demo = model.shown_dev().and_then(|dev| dev.demo.as_ref());
    let is_counting = demo.is_some_and(|demo| demo.is_counting);
    let switch = html! {
        <button class="btn" data-testid="demo" onclick={props.handle.on(Client::Count(!is_counting))}>{ words.get(if is_counting { "demo-stop" } else { "demo-start" }) }</button>
    };
    let (summary, body) = match demo {
        None => (
            html! {},
            html! { <p class="invite"><span>{ words.get("demo-what") }</span>{ switch }</p> },
        ),
        Some(demo) => (
            html! { <><span data-testid="demo-count">{ count(words, demo) }</span>{ switch }</> },
            bars(words, demo, &model.chronicle()),
        ),
    };
    html! {
        <section class="rates" aria-label={words.get("demo")}>
            <h2>{ words.get("demo") }{ summary }<a class="link" href={address::CLUSTER} data-testid="metrics">{ words.get("demo-metrics") }</a></h2>
            { body }
        </section>
    }
}

fn count(words: &Words, demo: &Demo) -> String {
    let key = if demo.lost.is_some() {
        "demo-checked"
    } else {
        "demo-confirmed"
    };
    let lost = demo.lost.unwrap_or_default();
    words.with(key, &args![n = demo.confirmed, lost])
}

/// Marks the last fault, while it is within the chart. Its pause is known once the writes have been
/// read back.
fn fault(words: &Words, demo: &Demo, chronicle: &Chronicle, now: u64) -> Option<Html> {
    let (action, at) = chronicle.fault?;
    let span = demo.rate.len() as u64 * BAR_MS;
    let percent = (span.checked_sub(now.saturating_sub(at))? * 100).checked_div(span)?;
    let what = match action {
        ObservedAction::Killed(id) => words.with("demo-killed", &args![node = id]),
        ObservedAction::Froze(id) => words.with("demo-froze", &args![node = id]),
        ObservedAction::Cut | ObservedAction::Healed => words.get("demo-cut"),
    };
    let gap = demo.gap_ms.map(|ms| words.with("demo-gap", &args![ms]));
    Some(html! {
        <p class="fault" style={format!("--at:{percent}%")}><span data-testid="demo-fault">{ what }{ " " }{ for gap }</span></p>
    })
}

/// Each bar has the colour of the term that the page knew of at its time.
fn bars(words: &Words, demo: &Demo, chronicle: &Chronicle) -> Html {
    let now = js_sys::Date::now() as u64;
    let most = demo.rate.iter().copied().max().unwrap_or(0).max(1);
    let bars = demo.rate.iter().enumerate().map(|(place, count)| {
        let end = now.saturating_sub((demo.rate.len() - 1 - place) as u64 * BAR_MS);
        let election = chronicle
            .elections
            .iter()
            .rfind(|election| election.at <= end);
        let class = election.map(|election| term_class(election.term.0));
        let title = words.with("demo-rate", &args![n = count * 2]);
        html! { <i {class} {title} style={format!("height:{}%", count * 100 / most)}></i> }
    });
    let ago = |seconds: usize| words.with("elections-ago", &args![s = seconds as u64]);
    let span = demo.rate.len() / 2;
    html! {
        <div class="plot-of-writes" role="img" aria-label={words.get("demo")}>
            <div class="scale"><span>{ most * 2 }</span><span>{ 0 }</span></div>
            <div class="bars"><>{ for bars }</>{ for fault(words, demo, chronicle, now) }</div>
            <div class="axis"><span>{ ago(span) }</span><span>{ ago(span / 2) }</span><span>{ words.get("demo-now") }</span></div>
        </div>
    }
}
