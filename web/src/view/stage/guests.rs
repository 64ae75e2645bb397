//! The clients on the shores of the Raft stage: a card with the last call for those that have room,
//! a diamond for the others.

use otterkeeper_web_model::i18n::{Word, Words};
use otterkeeper_web_model::layout::geometry::{Point, at, curve};
use otterkeeper_web_model::layout::{Aspect, Layout};
use otterkeeper_web_model::state::{CallReport, Client, Guest, Model, Outcome, Ui};
use otterkeeper_web_model::view_state::Tab;
use otterkeeper_web_model::wording;
use yew::prelude::*;

use super::text::{clipped, plate, text};
use crate::model_handle::ModelHandle;

pub(super) fn guests(handle: &ModelHandle, model: &Model, layout: &Layout) -> Html {
    let (words, seating) = (&model.words, model.seating(layout));
    let threads = seating.seated.iter().map(|(guest, spot, has_card)| {
        let class = classes!(
            "thread",
            (!has_card).then_some("thin"),
            (!guest.is_attached).then_some("loose")
        );
        html! { <path key={guest.id.0} {class} d={curve(layout.thread(*spot, *has_card, guest.home))} /> }
    });
    let marks = seating.seated.iter().map(|(guest, spot, has_card)| {
        let name = wording::client_name(guest.id);
        let mut label = words.with("stage-client", &args![client = name.clone()]);
        let call = has_card.then(|| model.call_report(*guest)).flatten();
        if let Some(CallReport { call, verdict, .. }) = &call {
            label = format!("{label}: {call}, {verdict}");
        }
        let inside = match (has_card, layout.aspect) {
            (false, _) => diamond(&name),
            (true, Aspect::Tall | Aspect::Short) => chip(words, &name, call, model.stage.is_small(layout)),
            (true, _) => card(model, *guest, &name, call),
        };
        let class = classes!("guest", guest.is_gone.then_some("is-gone"));
        html! {
            <g key={guest.id.0} {class} role="img" aria-label={label.clone()} data-testid={test_id(*guest)} transform={spot.translate()} onclick={select(handle, model, *guest)}>
                <title>{ label }</title>{ inside }
            </g>
        }
    });
    let more = seating
        .more
        .into_iter()
        .enumerate()
        .filter(|(_, count)| 0 < *count);
    let more = more.map(|(shore, count)| {
        let label = words.with("stage-more", &args![n = Word::Count(count as u64)]);
        html! {
            <g key={shore} data-testid="more-clients" role="img" aria-label={label.clone()} onclick={handle.on(Ui::Tab(Tab::Clients))}>
                <title>{ label }</title>{ text("more", layout.beyond_seats(shore), format!("+{count}")) }
            </g>
        }
    });
    html! { <g class="guests"><g>{ for threads }</g><g>{ for marks }</g><g>{ for more }</g></g> }
}

/// Lets the console talk through a client, if the console is visible.
fn select(handle: &ModelHandle, model: &Model, guest: Guest) -> Option<Callback<MouseEvent>> {
    let select = handle.listener(move |handle, _| {
        handle.act(Client::Select(guest.id));
        handle.act(Ui::Tab(Tab::Clients));
    });
    (model.ui.more && model.shown_dev().is_none() && guest.id.0 < 1_000).then_some(select)
}

/// The letter of a client on a violet square.
pub(super) fn badge(spot: Point, size: f64, name: &str) -> Html {
    html! { <>{ plate("badge", spot, at(size, size), 9) }{ text("initial", spot.plus(0.0, 6.0), clipped(name, 3)) }</> }
}

fn diamond(name: &str) -> Html {
    let initial = (name.len() == 1).then(|| text("letter", at(0.0, 4.0), name));
    html! { <><path class="diamond" d="M0-13 13 0 0 13-13 0Z" />{ for initial }</> }
}

pub(super) fn test_id(guest: Guest) -> String {
    if guest.is_gone {
        "gone-client".into()
    } else {
        format!("guest-{}", wording::client_hook(guest.id))
    }
}

fn card(model: &Model, guest: Guest, name: &str, call: Option<CallReport>) -> Html {
    let words = &model.words;
    let via = match guest {
        Guest { is_gone: true, .. } => "role-killed",
        Guest {
            is_attached: true, ..
        } => "card-via",
        _ => "card-no-connection",
    };
    let result = call.map(|report| {
        html! {
            <g class={classes!("result", class_of(&report.outcome))}>
                { plate("tint", at(0.0, 32.0), at(176.0, 74.0), 9) }
                { text("small code", at(-77.0, 15.0), clipped(&report.call, 19)) }
                { text("verdict", at(-77.0, 38.0), clipped(&report.verdict, 18)) }
                { text("small", at(-77.0, 58.0), clipped(&report.detail, 22)) }
            </g>
        }
    });
    let (middle, size) = match result {
        Some(_) => (at(0.0, 7.0), at(192.0, 140.0)),
        None => (at(0.0, -22.0), at(192.0, 82.0)),
    };
    let top = if result.is_some() { -34.0 } else { -22.0 };
    html! {
        <>
            { plate("lift", middle.plus(0.0, 3.0), size, 14) }{ plate("plate", middle, size, 14) }
            { badge(at(-66.0, top), 32.0, name) }
            { text("strong", at(-40.0, top - 3.0), words.with("stage-client", &args![client = name])) }
            { text("small", at(-40.0, top + 15.0), words.with(via, &args![node = guest.home])) }
            { for result }
        </>
    }
}

fn chip(words: &Words, name: &str, call: Option<CallReport>, is_small: bool) -> Html {
    let phrase = match call {
        None => text(
            "small",
            at(-54.0, 5.0),
            words.with("stage-client", &args![client = name]),
        ),
        Some(CallReport {
            call,
            outcome,
            verdict,
            ..
        }) => {
            let class = class_of(&outcome);
            let call = (!is_small).then(|| text("small code", at(-54.0, -3.0), clipped(&call, 18)));
            let (y, columns) = if is_small { (7.0, 12) } else { (13.0, 19) };
            html! { <g class={classes!("result", class)}>{ for call }{ text("verdict short", at(-54.0, y), clipped(&verdict, columns)) }</g> }
        }
    };
    html! { <>{ plate("plate", at(0.0, 0.0), at(184.0, 38.0), 11) }{ badge(at(-74.0, 0.0), 26.0, name) }{ phrase }</> }
}

const fn class_of(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Waiting | Outcome::Unknown => "waits",
        Outcome::Accepted | Outcome::Read(_) => "fine",
        Outcome::Refused(_) => "failed",
    }
}
