//! The network: loss, delay and load for all links, and a matrix that cuts single directions by
//! mouse or keyboard.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_web_model::state::{Intervene, delays, is_up};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::controls::header;
use crate::view::widgets::field::Field;

#[component]
pub(crate) fn Network(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let cluster = model.cluster();
    let (loss, delay, load) = model.sliders;
    let (min, max) = delays(delay);
    let ids = cluster.members();
    let rows = ids.iter().map(|from| {
        let cells = ids.iter().map(|to| {
            let cell = if from == to {
                html! {}
            } else {
                let up = is_up(cluster, *from, *to);
                let state = words.get(if up { "stage-link-up" } else { "stage-link-cut" });
                let label = words.with("stage-link", &args![from, to, state]);
                html! {
                    <button id={cell_id(from.0, to.0)} onkeydown={arrows(from.0, to.0)} aria-pressed={(!up).to_string()} aria-label={label.clone()} title={label} onclick={props.handle.on(Intervene::CutOrHeal(*from, *to))}>
                        { if up { "\u{b7}" } else { "\u{d7}" } }
                    </button>
                }
            };
            html! { <td key={to.0}>{ cell }</td> }
        });
        html! { <tr key={from.0}><th scope="row">{ from.0 }</th>{ for cells }</tr> }
    });
    if model.recorded.is_some() {
        // A recording's links cannot be changed, so show only the run's controls.
        return html! { <section class="panel network">{ header::run_controls(props, model.run.nodes, model.run.seed) }</section> };
    }
    html! {
        <section class="panel network" aria-label={words.get("network")}>
            <h2 class="wide-only">{ words.get("network") }</h2>
            { header::run_controls(props, model.run.nodes, model.run.seed) }
            <div class="sliders">
                <label for="loss">{ words.get("loss") }</label>
                <Field name="loss" kind="range" range={["0", "500", "10"]} value={loss.to_string()} enter={slid(&props.handle, Intervene::Loss)} />
                <output>{ format!("{} %", wording::percent(loss)) }</output>
                <label for="delay">{ words.get("delay") }</label>
                <Field name="delay" kind="range" range={["3", "300", "3"]} value={delay.to_string()} enter={slid(&props.handle, Intervene::Delay)} />
                <output>{ words.with("delay-value", &args![min = min.as_ms(), max = max.as_ms()]) }</output>
                <label for="load">{ words.get("load") }</label>
                <Field name="load" kind="range" range={["0", "200", "5"]} value={load.to_string()} enter={slid(&props.handle, Intervene::Load)} />
                <output>{ words.with("load-value", &args![n = u64::from(load)]) }</output>
            </div>
            <div class="matrix-row">
                <table class="matrix" aria-label={words.get("matrix")} title={words.get("matrix")}>
                    <thead><tr><th></th>{ for ids.iter().map(|id| html! { <th key={id.0} scope="col">{ id.0 }</th> }) }</tr></thead>
                    <tbody>{ for rows }</tbody>
                </table>
                <div class="presets">
                    <button class="btn" data-testid="split" onclick={props.handle.on(Intervene::Split)}>{ words.get("preset-split") }</button>
                    <button class="btn" data-testid="leader-alone" onclick={props.handle.on(Intervene::IsolateLeader)}>{ words.get("preset-leader") }</button>
                    { for presets(&ids, model.leader()).into_iter().map(|(key, cuts)| html! {
                        <button {key} class="btn" data-testid={key} onclick={props.handle.on(Intervene::Cut(cuts))}>{ words.get(key) }</button>
                    }) }
                    <button class="btn" data-testid="preset-hold" title={words.get("preset-hold-what")} onclick={props.handle.on(Intervene::Script(by_hand(&ids)))}>{ words.get("preset-hold") }</button>
                </div>
            </div>
        </section>
    }
}

/// The first cell is the one that the shortcut for the matrix focuses.
fn cell_id(from: u64, to: u64) -> String {
    if (from, to) == (1, 2) {
        "matrix".into()
    } else {
        format!("matrix-{from}-{to}")
    }
}

/// The arrow keys move through the matrix, across its diagonal.
fn arrows(from: u64, to: u64) -> Callback<KeyboardEvent> {
    Callback::from(move |event: KeyboardEvent| {
        let (down, right) = match event.key().as_str() {
            "ArrowUp" => (-1, 0),
            "ArrowDown" => (1, 0),
            "ArrowLeft" => (0, -1),
            "ArrowRight" => (0, 1),
            _ => return,
        };
        dom::consume(&event);
        let cell = |steps: i64| {
            (
                from.saturating_add_signed(down * steps),
                to.saturating_add_signed(right * steps),
            )
        };
        let (from, to) = Some(cell(1))
            .filter(|(from, to)| from != to)
            .unwrap_or(cell(2));
        dom::focus(&cell_id(from, to));
    })
}

/// A script that clogs every direction, so that a visitor delivers each message by hand.
fn by_hand(ids: &[NodeId]) -> String {
    let pairs = ids.iter().flat_map(|a| ids.iter().map(move |b| (a, b)));
    let lines = pairs
        .filter(|(a, b)| a != b)
        .map(|(a, b)| format!("clog {a}->{b}"));
    lines.collect::<Vec<String>>().join(";")
}

/// The named partitions, each with the directions that it cuts.
fn presets(ids: &[NodeId], leader: Option<NodeId>) -> [(&'static str, Vec<(NodeId, NodeId)>); 3] {
    let all = ids.len() as u64;
    let middle = all.div_ceil(2);
    let cut = |cuts: &dyn Fn(u64, u64) -> bool| {
        let pairs = ids.iter().flat_map(|a| ids.iter().map(move |b| (*a, *b)));
        pairs.filter(|(a, b)| a != b && cuts(a.0, b.0)).collect()
    };
    [
        // Each node hears its two neighbours only.
        (
            "preset-ring",
            cut(&|a, b| a.abs_diff(b) != 1 && a.abs_diff(b) != all - 1),
        ),
        // Only the node in the middle hears both sides.
        (
            "preset-bridge",
            cut(&|a, b| a != middle && b != middle && (a < middle) != (b < middle)),
        ),
        // The leader is heard, but hears no other node.
        (
            "preset-deaf",
            cut(&|_, b| leader.is_some_and(|leader| leader.0 == b)),
        ),
    ]
}

fn slid(handle: &ModelHandle, action: fn(u32) -> Intervene) -> Callback<String> {
    handle.listener(move |handle, text: String| {
        if let Ok(value) = text.parse() {
            handle.act(action(value));
        }
    })
}
