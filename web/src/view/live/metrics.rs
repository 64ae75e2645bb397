//! The last hour of all members as charts. The pointer or the arrow keys choose the moment whose
//! values are listed.

use std::rc::Rc;

use otterkeeper_web_model::live::{Chart, Live, Metric};
use otterkeeper_web_model::state::Model;
use yew::prelude::*;

use super::{bytes, clock};
use crate::browser::dom;
use crate::view::widgets::term::term_class;

/// What is plotted: the key of its name, and its values.
const METRICS: [(&str, Metric); 9] = [
    ("figure-writes", |all| all.writes.clone()),
    ("figure-reads", |all| all.reads.clone()),
    ("figure-write-ms", |all| all.write_ms.clone()),
    ("figure-write-p99", |all| all.write_p99_ms.clone()),
    ("figure-read-ms", |all| all.read_ms.clone()),
    ("figure-sync-ms", |all| all.sync_ms.clone()),
    ("figure-sync-p99", |all| all.sync_p99_ms.clone()),
    ("figure-sessions", |all| floats(&all.sessions)),
    ("figure-memory", |all| floats(&all.memory_bytes)),
];
/// The dashes of the members' lines, used in turn, so that they differ in more than colour.
const DASHES: [&str; 3] = ["none", "6 4", "1 4"];

fn floats(counts: &[Option<u64>]) -> Vec<Option<f64>> {
    counts
        .iter()
        .map(|count| count.map(|count| count as f64))
        .collect()
}

pub(super) fn side(model: &Model, live: &Live) -> Html {
    let words = &model.words;
    if live.metrics.0.is_empty() {
        return html! { <p class="empty">{ words.get("live-begins") }</p> };
    }
    let missing = live.metrics.missing().map(|(id, why)| {
        let text = words.with("figure-missing", &args![node = id, why = why.text(words)]);
        html! { <p class="quote bad">{ text }</p> }
    });
    let plots = METRICS.map(|(key, metric)| html! { <Plot {key} id={key} title={words.get(key)} is_bytes={key == "figure-memory"} chart={live.metrics.chart(metric)} /> });
    html! { <><p class="sub">{ words.get("live-hour") }</p><div>{ for missing }</div><div>{ for plots }</div></> }
}

#[derive(PartialEq, Properties)]
struct PlotProps {
    id: &'static str,
    title: AttrValue,
    is_bytes: bool,
    chart: Rc<Chart>,
}

#[component]
fn Plot(props: &PlotProps) -> Html {
    let (chart, chosen) = (&props.chart, use_state_eq(|| None::<usize>));
    let last = chart.len - 1;
    let place = chosen.unwrap_or(last).min(last);
    let say = |value: f64| {
        if props.is_bytes {
            bytes(value as u64)
        } else if value < 100.0 {
            format!("{value:.2}")
                .trim_end_matches('0')
                .trim_end_matches('.')
                .to_owned()
        } else {
            format!("{value:.0}")
        }
    };
    let (mut lines, mut legend) = (Vec::new(), Vec::new());
    for (turn, (id, values)) in chart.series.iter().enumerate() {
        let (class, dashes) = (term_class(turn as u64), DASHES[turn % DASHES.len()]);
        let value = values[place].map_or_else(|| "\u{2013}".to_owned(), say);
        let [line, dots] = chart.paths(values);
        lines.push(html! { <g class={class.clone()}><path stroke-dasharray={dashes} d={line} /><path class="trend-dots" d={dots} /></g> });
        legend.push(html! { <li {class}><svg aria-hidden="true"><path stroke-dasharray={dashes} d="M1 4h16" /></svg>{ format!("{id}: ") }<b>{ value }</b></li> });
    }
    let held = chosen.clone();
    let point = Callback::from(move |event: PointerEvent| {
        let width = dom::target::<web_sys::Element>(&event).map_or(1, |plot| plot.client_width());
        let part = f64::from(event.offset_x()) / f64::from(width);
        held.set(Some((part * last as f64).round() as usize));
    });
    let held = chosen.clone();
    let onkeydown = Callback::from(move |event: KeyboardEvent| match &*event.key() {
        "ArrowLeft" => held.set(Some(place.saturating_sub(1))),
        "ArrowRight" => held.set(Some(place + 1)),
        _ => {}
    });
    let held = chosen.clone();
    let leave = Callback::from(move |()| held.set(None));
    let cursor = chosen.map(|_| html! { <path class="trend-cursor" d={format!("M{:.1} 0v100", chart.percent(place))} /> });
    // Before the first sample there is no time.
    let time = |place| {
        Some(chart.time_ms(place))
            .filter(|ms| 0 < *ms)
            .map(clock)
            .unwrap_or_default()
    };
    html! {
        <figure class="trend" data-testid={props.id}>
            <figcaption>{ props.title.clone() }<time>{ time(place) }</time></figcaption>
            <div class="trend-y">{ for [1.0, 0.5, 0.0].map(|part| html! { <span>{ say(chart.top * part) }</span> }) }</div>
            <div class="trend-plot" tabindex="0" role="img" aria-label={props.title.clone()} onpointermove={point.clone()} onpointerdown={point} onmouseleave={leave.reform(drop)} onblur={leave.reform(drop)} {onkeydown}>
                <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path class="trend-grid" d="M0 0h100M0 50h100M0 100h100" /><g>{ lines }</g>{ cursor.unwrap_or_default() }</svg>
            </div>
            <div class="trend-x"><span data-testid="chart-start">{ time(0) }</span><span>{ time(last) }</span></div>
            <ul>{ legend }</ul>
        </figure>
    }
}
