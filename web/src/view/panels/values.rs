//! The table of all nodes. The visitor chooses its rows; values that differ from those of most
//! nodes are marked, and a value that has changed flashes.

use otterkeeper_web_model::derived::values::{RARE, VALUES, is_clock, is_common, value};
use otterkeeper_web_model::state::{Model, Panel, Ui};
use otterkeeper_web_model::view_state::Selection;
use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::PanelProps;

pub(crate) fn values(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let shown = model.panels.values_turned ^ !RARE;
    let heads = model.cluster().members().into_iter().map(|id| {
        let name = words.with("end-node", &args![node = id]);
        html! { <th key={id.0} scope="col"><button class="pick" aria-label={name} data-testid={format!("column-{id}")} onclick={props.handle.on(Ui::Select(Some(Selection::Node(id))))}>{ id.0 }</button></th> }
    });
    let chosen = VALUES.into_iter().enumerate();
    let chosen = chosen.filter(|(place, _)| (shown >> place) & 1 == 1);
    let rows: Vec<Html> = chosen.map(|(_, key)| row(model, key)).collect();
    let boxes = VALUES.into_iter().enumerate().map(|(place, key)| {
        let on = (shown >> place) & 1 == 1;
        html! { <label {key} class="check"><input type="checkbox" data-testid={format!("row-{key}")} checked={on} onchange={props.handle.on(Panel::ToggleValue(place))} />{ words.get(key) }</label> }
    });
    html! {
        <>
            <div class="title">{ words.get("tree-cluster") }</div>
            <div class="wide" tabindex="0" role="region" aria-label={words.get("tree-cluster")}>
                <table class="grid values">
                    <thead><tr><th scope="col">{ words.get("tool-node") }</th>{ for heads }</tr></thead>
                    <tbody>{ rows }</tbody>
                </table>
            </div>
            <details><summary>{ words.get("values-rows") }</summary><div class="boxes">{ for boxes }</div></details>
            { on_stage(props, model) }
            <p class="empty">{ words.get("inspect-none") }</p>
        </>
    }
}

fn row(model: &Model, key: &'static str) -> Html {
    let words = &model.words;
    let ids = model.cluster().members();
    let texts: Vec<Option<String>> = ids.iter().map(|id| value(model, *id, key)).collect();
    let known: Vec<&String> = texts.iter().flatten().collect();
    let times = |text: &String| known.iter().filter(|one| **one == text).count();
    // The most frequent value; of several, the first.
    let usual = known.iter().rev().max_by_key(|text| times(text));
    let mut differs = false;
    let cells = texts.iter().zip(&ids).map(|(text, id)| {
        let odd = is_common(key) && text.as_ref().is_some_and(|text| usual != Some(&text));
        differs |= odd;
        // Each value is an element of its own, so that a change flashes. Values that change with
        // the clock do not flash.
        let text = text.clone().unwrap_or_else(|| "\u{2013}".to_owned());
        let element = if is_clock(key) { key.to_owned() } else { text.clone() };
        html! { <td key={id.0} class={odd.then_some("odd")}><span key={element} class="changed">{ text }</span></td> }
    });
    let cells: Vec<Html> = cells.collect();
    let mark = differs.then(|| html! { <b title={words.get("values-differ")}><span aria-hidden="true">{ "\u{2260}" }</span><span class="sr">{ words.get("values-differ") }</span></b> });
    html! { <tr {key} data-testid={format!("value-of-{key}")} data-clock={is_clock(key).then_some("")} data-differs={differs.to_string()}><th scope="row">{ words.get(key) }{ for mark }</th>{ cells }</tr> }
}

/// The choice of the value below each node on the stage.
fn on_stage(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let choose = props.handle.listener(move |handle, event: Event| {
        if let Some((place, _)) = dom::choice(&event) {
            handle.act(Panel::ValueOnStage(place));
        }
    });
    let options = ["fact-none"].into_iter().chain(VALUES).enumerate();
    let options = options.map(|(place, key)| html! { <option {key} selected={model.panels.value_on_stage == place}>{ words.get(key) }</option> });
    html! { <label class="goals stage-value">{ words.get("values-stage") }<select data-testid="stage-value" onchange={choose}>{ for options }</select></label> }
}
