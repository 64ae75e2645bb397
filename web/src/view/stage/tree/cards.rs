//! The cards of the ZooKeeper stage: what each client is doing and what is left of its session, and the storage that a lock protects.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::cluster_view::RecipeView;
use otterkeeper_sim::recipe::{RecipeKind, RecipeStatus};
use otterkeeper_sim::sim::{ClientId, Store};
use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::layout::geometry::{Point, at};
use otterkeeper_web_model::layout::tree::TreeLayout;
use otterkeeper_web_model::sentence;
use otterkeeper_web_model::state::{Client, Guest, Model, Outcome};
use yew::prelude::*;

use crate::model_handle::ModelHandle;
use crate::view::stage::guests::{badge, verdict};
use crate::view::stage::text::{clipped, plate, text};

pub(super) fn cards(
    handle: &ModelHandle,
    model: &Model,
    layout: &TreeLayout,
    guests: &[Guest],
) -> Html {
    let clients = guests.iter().zip(&layout.cards);
    let clients = clients.map(|(guest, spot)| client(handle, model, layout, *guest, *spot));
    let stores = model.cluster().stores().zip(&layout.cards[guests.len()..]);
    let stores = stores.map(|((_, found), spot)| store(&model.words, layout, found, *spot));
    html! { <><g>{ for clients }</g><g>{ for stores }</g></> }
}

/// Recipes store `client` and a number as the name of a client. The page shows the client's letter instead.
pub(super) fn named(data: &str) -> String {
    let number = data.trim_matches('"').strip_prefix("client ");
    let id = number.and_then(|id| id.parse().ok()).map(ClientId);
    id.map_or_else(|| data.to_owned(), sentence::client_name)
}

fn client(
    handle: &ModelHandle,
    model: &Model,
    layout: &TreeLayout,
    guest: Guest,
    spot: Point,
) -> Html {
    let (cluster, words, size) = (model.cluster(), &model.words, layout.card_size);
    let name = sentence::client_name(guest.id);
    let is_frozen = cluster.clients().any(|it| it.id == guest.id && it.paused);
    let recipes = cluster.recipes(guest.id);
    let (left, has_expired) = model.session_left(guest.id);
    let token = recipes
        .iter()
        .find_map(|recipe| match (recipe.kind, recipe.status) {
            (RecipeKind::Lock, RecipeStatus::Holding { token }) => token,
            _ => None,
        });
    let doing = match recipes.iter().find_map(|recipe| activity(words, recipe)) {
        _ if guest.is_gone => words.get("role-killed"),
        _ if is_frozen => words.get("role-paused"),
        _ if !guest.is_attached => words.get("card-no-connection"),
        Some(activity) => activity,
        // A recipe's own calls mean nothing to the visitor.
        None => match model.last_call(guest.id).filter(|_| recipes.is_empty()) {
            Some((call, Outcome::Accepted | Outcome::Waiting)) => call,
            Some((_, outcome)) => verdict(words, &outcome).1,
            None => words.get("card-idle"),
        },
    };
    let session = match left {
        _ if has_expired => words.get("card-expired"),
        Some((left, _)) => {
            let seconds = format!("{}.{}", left.as_ms() / 1_000, left.as_ms() / 100 % 10);
            words.with("card-session", &[("left", seconds.into())])
        }
        None => String::new(),
    };
    let (ring, x, columns) = if layout.is_tall {
        (16.0, -34.0, 14)
    } else {
        (27.0, -32.0, 18)
    };
    let (letter, pitch) = (at(-size.x / 2.0 + ring + 9.0, 0.0), size.y / 4.0 + 1.0);
    let title = match guest.is_attached {
        true => words.with(
            "card-title",
            &[
                ("client", name.clone().into()),
                ("node", guest.home.0.into()),
            ],
        ),
        false => words.with("stage-client", &[("client", name.clone().into())]),
    };
    let class = classes!(
        "guest",
        guest.is_gone.then_some("is-gone"),
        is_frozen.then_some("iced"),
        token.is_some().then_some("holder"),
        has_expired.then_some("expired")
    );
    let id = if guest.is_gone {
        "gone-client".into()
    } else {
        format!("guest-{name}")
    };
    let icicles = is_frozen.then(|| html! {
        <path class="icicles" transform={at(-size.x / 2.0, size.y / 2.0 - 2.0).translate()} d="M14 0l7 16 7-16 7 10 7-10h40l7 13 7-13h22l8 17 8-17 6 9 6-9z" />
    });
    let label = format!("{title}: {doing}, {session}");
    html! {
        <g key={guest.id.0} {class} role="img" aria-label={label.clone()} data-testid={id} transform={spot.translate()} onclick={handle.on(Client::Select(guest.id))}>
            <title>{ label }</title>{ for icicles }
            { plate("lift", at(0.0, 3.0), size, 16) }{ plate("plate", at(0.0, 0.0), size, 16) }
            { session_ring(letter, ring, left) }{ badge(letter, ring * 1.3, &name) }
            { text("strong", at(x, 5.0 - pitch), clipped(&title, columns + 1)) }
            { text("doing", at(x, 5.0), clipped(&doing, columns + 1)) }
            { text("small session", at(x, 4.0 + pitch), session) }
            { for token.map(|token| padlock(words, layout, token.0)) }
        </g>
    }
}

/// What a recipe is doing, unless it is idle.
fn activity(words: &Words, recipe: &RecipeView<'_>) -> Option<String> {
    let holds = match recipe.status {
        RecipeStatus::Idle => return None,
        RecipeStatus::Busy => return Some(words.get("card-busy")),
        RecipeStatus::Waiting => false,
        RecipeStatus::Holding { .. } => true,
    };
    let key = match (recipe.kind, holds) {
        (RecipeKind::Roll | RecipeKind::Directory, _) => "card-sees",
        (RecipeKind::Lock, true) => "card-holds-lock",
        (RecipeKind::Election, true) => "card-master",
        (RecipeKind::Lock | RecipeKind::Election, false) => "card-in-line",
        (RecipeKind::Consumer, true) => "card-working",
        (RecipeKind::Consumer, false) => "card-wants-work",
        (RecipeKind::Member, true) => "card-member",
        _ => "card-watching",
    };
    let group = recipe.group.iter();
    let group: Vec<String> = group
        .map(|it| named(&String::from_utf8_lossy(&it.data)))
        .collect();
    let who = if group.is_empty() {
        "\u{2013}".into()
    } else {
        group.join(" ")
    };
    Some(words.with(key, &[("who", who.into())]))
}

fn session_ring(middle: Point, radius: f64, left: Option<(Span, Span)>) -> Html {
    let part = left.map(|(left, all)| format!("{} 100", left.0 * 100 / all.0.max(1)));
    let r = radius.to_string();
    html! {
        <g class="session-ring" transform={format!("{} rotate(-90)", middle.translate())}>
            <circle class="timer track" r={r.clone()} />
            { for part.map(|part| html! { <circle class="timer" {r} pathLength="100" stroke-dasharray={part} /> }) }
        </g>
    }
}

fn padlock(words: &Words, layout: &TreeLayout, token: u64) -> Html {
    let corner = at(
        layout.card_size.x / 2.0 - 16.0,
        -layout.card_size.y / 2.0 - 20.0,
    );
    let (spot, scale) = if layout.is_tall {
        (corner.plus(0.0, 26.0), 0.62)
    } else {
        (corner, 0.95)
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

fn store(words: &Words, layout: &TreeLayout, store: &Store, spot: Point) -> Html {
    let size = layout.card_size;
    let (x, pitch) = (12.0 - size.x / 2.0, size.y / 4.0 + 1.0);
    let value = store.value.as_ref().map(|(client, value)| {
        let names = [
            ("value", clipped(value, 10).into()),
            ("client", sentence::client_name(*client).into()),
        ];
        text("doing", at(x, 5.0), words.with("store-value", &names))
    });
    let token = store.greatest().0;
    let fence = words.with(
        if 0 < token {
            "card-fence"
        } else {
            "card-no-fence"
        },
        &[("token", token.into())],
    );
    html! {
        <g class="storage" data-testid="storage" transform={spot.translate()}>
            { plate("plate", at(0.0, 0.0), size, 6) }{ text("strong", at(x, 5.0 - pitch), words.get("card-storage")) }
            { for value }{ text("small", at(x, 4.0 + pitch), fence) }
        </g>
    }
}
