//! The sessions of the real cluster, and which client watches what.

use otterkeeper_api::top::Order;
use otterkeeper_web_model::live::{Live, Operation, Side, UNKNOWN, filter_parameter};
use otterkeeper_web_model::state::Model;
use yew::prelude::*;

use super::{as_of, button, login, on_single_click, operations};
use crate::live;
use crate::model_handle::PanelProps;
use crate::view::widgets::field::Field;

pub(super) fn side(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let (handle, words) = (&props.handle, &model.words);
    let watches = live.side == Side::Watches;
    let columns = if watches {
        ["live-path", "live-kind", "live-session", "live-address"]
    } else if live.order.is_some() {
        [
            "live-session",
            "live-address",
            "live-requests",
            "live-kilobytes",
        ]
    } else {
        [
            "live-session",
            "live-address",
            "live-ephemerals",
            "znodes-watches",
        ]
    };
    let filter = props.handle.listener(move |handle, text: String| {
        live::change(handle, |live| {
            live.filter = text.trim().to_owned();
            // The old pages must not be continued under the new filter.
            live.pages.clear();
        });
        live::look(handle);
    });
    let heads = columns.map(|key| html! { <th {key} scope="col">{ words.get(key) }</th> });
    let rows = live.pages.iter().flatten().flat_map(|page| &page.rows);
    let rows = rows.enumerate().map(|(key, row)| {
        let cells = row.iter().enumerate().map(|(key, cell)| {
            // The button goes into the first cell, because a column of its own would be scrolled
            // out of view.
            let end =
                (key == 0 && !watches && cell != UNKNOWN).then(|| end_button(props, model, cell));
            html! { <td {key}>{ cell.clone() }{ for end }</td> }
        });
        html! { <tr {key}>{ for cells }</tr> }
    });
    let rows: Vec<Html> = rows.collect();
    let is_empty = rows.is_empty();
    let last = live.pages.last();
    let page = last.and_then(|reply| reply.as_ref().ok());
    let missing = page.iter().flat_map(|page| &page.missing);
    let missing: Vec<String> = missing.map(u64::to_string).collect();
    let refused = last.and_then(|reply| reply.as_ref().err());
    let is_refused = refused.is_some();
    let more = page.and_then(|page| page.next.clone()).map(|next| {
        button(&props.handle, "live-next", "", move |handle| {
            live::look_after(handle, &next)
        })
    });
    let key = if watches {
        "live-find-watches"
    } else {
        "live-find-sessions"
    };
    let state = match refused {
        Some(why) => login::failure(handle, words, why),
        None if filter_parameter(&live.filter, watches).is_none() => {
            format!("{} {}", words.get("live-bad-filter"), words.get(key)).into()
        }
        None if last.is_none() => words.get("live-begins").into(),
        None => as_of(words, live.listed_ms).into(),
    };
    let refresh = button(handle, "browser-refresh", "quiet", |handle| {
        live::change(handle, |live| live.pages.clear());
        live::look(handle);
    });
    let is_ending = |operation: &Operation| matches!(operation, Operation::EndSession(_));
    html! {
        <>
            { for (!watches).then(|| orders(props, model, live)) }
            if live.order.is_none() {
                <span class="field find"><Field name="live-filter" kind="search" label={words.get(key)} value={live.filter.clone()} enter={filter} /></span>
            }
            { if missing.is_empty() { html! {} } else { html! { <p class="quote bad">{ words.with("live-missing", &args![members = missing.join(", ")]) }</p> } } }
            <div class="live-age"><p class={classes!(is_refused.then_some("zb-bad"))} data-testid="live-age">{ state }</p><>{ refresh }</></div>
            <div class="session-ending">{ operations::results(handle, words, live, is_ending) }{ operations::question(handle, words, live) }</div>
            <div class="wide" tabindex="0" role="region" aria-label={words.get(live.side.key())}>
                <table class={classes!("grid", watches.then_some("paths"))} data-testid="live-rows"><thead><tr>{ for heads }<th scope="col">{ words.get("live-at") }</th></tr></thead><tbody>{ rows }</tbody></table>
            </div>
            { if last.is_some() && is_empty && !is_refused { html! { <p class="empty">{ words.get("live-none") }</p> } } else { html! {} } }
            <div>{ for more }</div>
        </>
    }
}

fn orders(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let orders = [
        ("live-by-id", None),
        ("live-by-requests", Some(Order::Requests)),
        ("live-by-bytes", Some(Order::Bytes)),
    ];
    let buttons = orders.map(|(key, order)| {
        let onclick = props.handle.listener(move |handle, _: MouseEvent| live::sort(handle, order));
        let is_chosen = (live.order == order).to_string();
        html! { <button {key} class="btn" data-testid={key} aria-pressed={is_chosen} {onclick}>{ model.words.get(key) }</button> }
    });
    html! { <div class="seg orders" role="group" aria-label={model.words.get("live-order")}>{ for buttons }</div> }
}

fn end_button(props: &PanelProps, model: &Model, session: &str) -> Html {
    let label = model
        .words
        .with("live-end-named", &args![session = session.to_owned()]);
    let operation = Operation::EndSession(session.to_owned());
    let onclick = on_single_click(&props.handle, move |handle| {
        live::change(handle, |live| live.plan(operation.clone()));
    });
    html! { <div><button class="btn" data-testid={format!("live-end-{session}")} aria-label={label} {onclick}>{ model.words.get("live-end") }</button></div> }
}
