//! The sessions of the real cluster, and which client watches what.

use yew::prelude::*;

use super::button;
use super::credentials::credentials;
use crate::live;
use crate::model_handle::PanelProps;
use crate::state::Model;
use crate::state::live::{Json, Live, Side};
use crate::view::field::Field;

pub(super) fn side(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let words = &model.words;
    let watches = live.side == Side::Watches;
    let (list, columns): (_, [(&str, &str); 4]) = match watches {
        true => (
            "watches",
            [
                ("path", "live-path"),
                ("kind", "live-kind"),
                ("session", "live-session"),
                ("address", "live-address"),
            ],
        ),
        false => (
            "sessions",
            [
                ("id", "live-session"),
                ("address", "live-address"),
                ("ephemerals", "live-ephemerals"),
                ("watches", "znodes-watches"),
            ],
        ),
    };
    let handle = props.handle.clone();
    let filter = Callback::from(move |text: String| {
        live::change(&handle, |live| live.filter = text.trim().to_owned());
        live::look(&handle);
    });
    let heads = columns.map(|(_, key)| html! { <th {key} scope="col">{ words.get(key) }</th> });
    let pages = live.told.iter();
    let rows: Vec<Json> = pages.flat_map(|page| page.at(list).list()).collect();
    let told = live.told.last();
    let is_empty = rows.is_empty();
    let rows = rows.iter().enumerate().map(|(key, row)| {
        let cells = columns.map(|(name, _)| html! { <td key={name}>{ cell(&row.at(name)) }</td> });
        html! { <tr {key}>{ for cells }<td>{ cell(&row.at("member")) }</td></tr> }
    });
    let rows: Vec<Html> = rows.collect();
    let missing = told
        .map(|told| told.at("missing").list())
        .unwrap_or_default();
    let missing: Vec<String> = missing.iter().map(cell).collect();
    let refused = told.and_then(Json::refusal);
    let is_refused = refused.is_some();
    let next = told.map(|told| told.at("next").text()).unwrap_or_default();
    let more = (!next.is_empty()).then(|| {
        button(&props.handle, "live-next", "", move |handle| {
            live::look_after(handle, &next)
        })
    });
    let key = if watches {
        "live-find-watches"
    } else {
        "live-find-sessions"
    };
    html! {
        <>
            <span class="field find"><Field name="live-filter" kind="search" label={words.get(key)} value={live.filter.clone()} enter={filter} /></span>
            { if missing.is_empty() { html! {} } else { html! { <p class="quote bad">{ words.with("live-missing", &[("members", missing.join(", ").into())]) }</p> } } }
            { refused.map(|why| html! { <p class="quote bad">{ words.get(&why) }</p> }).unwrap_or_default() }
            { if is_refused { credentials(&props.handle, words, html! {}) } else { html! {} } }
            <div class="wide" tabindex="0" role="region" aria-label={words.get(live.side.key())}>
                <table class="grid" data-testid="live-rows"><thead><tr>{ for heads }<th scope="col">{ words.get("live-at") }</th></tr></thead><tbody>{ rows }</tbody></table>
            </div>
            { if told.is_some() && is_empty && !is_refused { html! { <p class="empty">{ words.get("live-none") }</p> } } else { html! {} } }
            { for more }
        </>
    }
}

fn cell(value: &Json) -> String {
    match value.text() {
        text if !text.is_empty() => text,
        _ => value
            .number()
            .map_or_else(|| "\u{2013}".to_owned(), |number| number.to_string()),
    }
}
