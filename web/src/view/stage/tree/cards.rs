//! The cards of the ZooKeeper stage: what each client is doing and what is left of its session, and
//! the storage that a lock protects.

use otterkeeper_sim::base::time::Span;
use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::layout::geometry::{Point, at};
use otterkeeper_web_model::layout::space::pill;
use otterkeeper_web_model::layout::tree::TreeLayout;
use otterkeeper_web_model::state::{Guest, Model, News, Storage, Ui};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use super::colour;
use super::threads::BELL;

use crate::model_handle::ModelHandle;
use crate::view::stage::guests::{badge, test_id};
use crate::view::stage::opens_menu;
use crate::view::stage::text::{clipped, plate, text};

const CROWN: &str = "M-13 2l-4-19 10 8 7-13 7 13 10-8-4 19q-13-3-26 0z";
const ICICLES: &str = "M14 0l7 16 7-16 7 10 7-10h40l7 13 7-13h22l8 17 8-17 6 9 6-9z";

pub(super) fn cards(
    handle: &ModelHandle,
    model: &Model,
    layout: &TreeLayout,
    guests: &[Guest],
) -> Html {
    let seated = guests.iter().zip(&layout.cards);
    let clients = seated.map(|(guest, spot)| client(handle, model, layout, *guest, *spot));
    let storages = model.storages();
    let placed = storages.iter().zip(&layout.cards[guests.len()..]);
    let storages = placed.map(|(store, spot)| storage(model, layout, store, *spot));
    html! { <><g>{ for storages }</g><g>{ for clients }</g></> }
}

fn client(
    handle: &ModelHandle,
    model: &Model,
    layout: &TreeLayout,
    guest: Guest,
    spot: Point,
) -> Html {
    let (card, size) = (model.card(guest), layout.card_size);
    let (ring, x, columns) = if layout.is_tall {
        (14.0, -40.0, 16)
    } else {
        (27.0, -38.0, 20)
    };
    let (letter, pitch) = (at(-size.x / 2.0 + ring + 9.0, 0.0), size.y / 4.0 + 1.0);
    let class = classes!(
        "guest",
        guest.is_gone.then_some("is-gone"),
        card.is_frozen.then_some("iced"),
        (card.token.is_some() || card.is_master).then_some("holder"),
        (card.has_expired || !guest.is_attached).then_some("unsure"),
        card.has_expired.then_some("expired")
    );
    let icicles = card.is_frozen.then(|| html! {
        <path class="icicles" transform={at(-size.x / 2.0, size.y / 2.0 - 2.0).translate()} d={ICICLES} />
    });
    let crown = card.is_master.then(|| html! {
        <g data-testid="master" transform={format!("{} scale({:.1})", letter.plus(0.0, -ring - 4.0).translate(), ring / 17.0)}>
            <path class="crown" d={CROWN} />
        </g>
    });
    let y = if card.session.is_empty() {
        5.0 + pitch / 2.0
    } else {
        5.0
    };
    let phrase = card.news.as_ref().map_or("", |(_, text)| text);
    let label = format!("{}: {}, {} {phrase}", card.title, card.doing, card.session);
    let onkeydown = opens_menu(handle, Ui::ClientMenu(guest.id));
    html! {
        <g key={guest.id.0} id={format!("card-{}", guest.id.0)} {class} style={colour(guest.id)} role="button" tabindex="0"
            data-testid={test_id(guest)} transform={spot.translate()} onclick={handle.on(Ui::ClientMenu(guest.id))} {onkeydown}>
            <title>{ label }</title>{ for icicles }
            { plate("lift", at(0.0, 3.0), size, 16) }{ plate("plate", at(0.0, 0.0), size, 16) }
            { for card.left.map(|left| session_ring(letter, ring, left)) }{ badge(letter, ring * 1.3, &wording::client_name(guest.id)) }{ for crown }
            { text("strong", at(x, y - pitch), clipped(&card.title, columns)) }
            { text("doing", at(x, y), clipped(&card.doing, columns)) }
            { text("small session", at(x, 4.0 + pitch), card.session) }
            { for card.token.map(|token| padlock(&model.words, layout, token)) }
            { for card.news.map(|(news, phrase)| note(model, layout, news, &phrase)) }
        </g>
    }
}

/// The class and the icon of an event.
const fn look(news: News) -> (&'static str, &'static str) {
    match news {
        News::Notified => ("notified", BELL),
        News::Accepted => ("accepted", "M-5 0l3.5 4L5-4"),
        News::Rejected => ("rejected", "M-4-4 4 4M4-4-4 4"),
    }
}

/// An event, pinned to the lower edge of a card.
fn note(model: &Model, layout: &TreeLayout, news: News, phrase: &str) -> Html {
    let (phrase, (class, icon)) = (
        clipped(phrase, if layout.is_tall { 18 } else { 24 }),
        look(news),
    );
    let size = pill(&phrase, model.stage.text_growth(layout.size)).plus(28.0, 0.0);
    let spot = at(
        ((layout.card_size.x - size.x) / 2.0).min(0.0),
        (layout.card_size.y + size.y) / 2.0 - 4.0,
    );
    html! {
        <g class={classes!("pinned", class)} data-testid={class} transform={spot.translate()}>
            { plate("", at(0.0, 0.0), size, 11) }
            <path d={icon} transform={at(14.0 - size.x / 2.0, 0.0).translate()} />
            { text("mid", at(10.0, 4.5), phrase) }
        </g>
    }
}

fn session_ring(middle: Point, radius: f64, (left, all): (Span, Span)) -> Html {
    let part = format!("{} 100", left.0 * 100 / all.0.max(1));
    let r = radius.to_string();
    html! {
        <g class="session-ring" transform={format!("{} rotate(-90)", middle.translate())}>
            <circle class="timer track" r={r.clone()} />
            <circle class="timer" {r} pathLength="100" stroke-dasharray={part} />
        </g>
    }
}

fn padlock(words: &Words, layout: &TreeLayout, token: u64) -> Html {
    let corner = at(
        layout.card_size.x / 2.0 - 16.0,
        -layout.card_size.y / 2.0 - 20.0,
    );
    let (spot, scale) = if layout.is_tall {
        (at(-layout.card_size.x / 2.0 - 8.0, -16.0), 0.62)
    } else {
        (corner, 1.0)
    };
    // A phone has no room for the word.
    let word = (!layout.is_tall).then(|| text("word", at(0.0, -4.0), words.get("card-token")));
    html! {
        <g class="padlock" data-testid="padlock" data-token={token.to_string()} transform={format!("{} rotate(6) scale({scale})", spot.translate())}>
            <path d="M-16-20v-11a16 16 0 0 1 32 0v11" />{ plate("case", at(0.0, 5.0), at(60.0, 54.0), 12) }
            { text("token", at(0.0, if word.is_some() { 22.0 } else { 14.0 }), token.to_string()) }{ for word }
        </g>
    }
}

fn storage(model: &Model, layout: &TreeLayout, storage: &Storage, spot: Point) -> Html {
    let size = layout.card_size;
    let (x, pitch) = (14.0 - size.x / 2.0, size.y / 4.0 + 1.0);
    html! {
        <g class="storage" data-testid="storage" transform={spot.translate()}>
            { plate("plate", at(0.0, 0.0), size, 6) }
            { text("strong", at(x, 5.0 - pitch), model.words.get("card-storage")) }
            { text("doing", at(x, 5.0), clipped(&storage.value, 20)) }
            { text("small", at(x, 4.0 + pitch), &storage.fence) }
            { for storage.write.as_ref().map(|(news, phrase)| note(model, layout, *news, phrase)) }
        </g>
    }
}
