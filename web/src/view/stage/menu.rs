//! The menu of a node or a client: what can be done to it, each with a line that says what that
//! means. In a challenge it offers only the challenge's moves.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::sim::ClientId;
use otterkeeper_web_model::state::{Action, Client, Game, Intervene, Model, Ui};
use otterkeeper_web_model::view_state::Tab;

use yew::prelude::*;

use crate::browser::dom::{self, element};
use crate::model_handle::ModelHandle;

/// The size of the menu in pixels, when it is beside the otters.
const WIDTH: f64 = 264.0;
const HEIGHT: f64 = 330.0;
const GAP: f64 = 8.0;
/// The minimum usable height of the menu, when it is below the otters.
const LEAST: f64 = 120.0;
const ITEMS: &str = "#menu > div > button, #menu summary, #menu [open] button";

struct Entry {
    id: &'static str,
    key: &'static str,
    /// The key of the name. The meaning has the same key with `-what`.
    name: &'static str,
    action: Action,
}

fn entry(
    id: &'static str,
    key: &'static str,
    name: &'static str,
    action: impl Into<Action>,
) -> Entry {
    Entry {
        id,
        key,
        name,
        action: action.into(),
    }
}

pub(crate) fn menu(handle: &ModelHandle, model: &Model) -> Html {
    let (words, node, client) = (&model.words, model.focus.menu, model.focus.client_menu);
    let (anchor, title, (mut first, mut rest)) = match (node, client) {
        (Some(id), _) => {
            let role = words.get(model.role_key(id));
            let title = words.with("menu-title", &args![node = id, role]);
            (format!("node-{id}"), title, entries(model, id))
        }
        (None, Some(id)) => {
            let title = words.with("stage-client", &args![client = id]);
            let entries = (client_entries(model, id), Vec::new());
            (format!("card-{}", id.0), title, entries)
        }
        (None, None) => return html! {},
    };
    if model.shown_dev().is_some() {
        // Only a simulation has timers and disks to tamper with.
        first.retain(|entry| entry.id != "campaign");
        rest.clear();
    }
    rest.retain(|entry| entry.id != "inspect" || !model.ui.embedded);
    let item = |id: &str, action: Action, inside: Html| {
        let (handle, anchor) = (handle.clone(), anchor.clone());
        let onclick = Callback::from(move |_: MouseEvent| {
            handle.act(action.clone());
            // The button is gone, so return the focus to where the menu was opened.
            dom::focus_later(anchor.clone());
        });
        html! { <button key={id} role="menuitem" data-testid={format!("menu-{id}")} {onclick}>{ inside }</button> }
    };
    let button = |entry: Entry| {
        let key =
            (!entry.key.is_empty()).then(|| html! { <kbd aria-hidden="true">{ entry.key }</kbd> });
        let meaning = words.get(&format!("{}-what", entry.name));
        item(
            entry.id,
            entry.action,
            html! { <><b>{ words.get(entry.name) }</b>{ for key }<small>{ meaning }</small></> },
        )
    };
    let items: Vec<Html> = if let Some(attempt) = &model.course.attempt {
        rest.clear();
        let choices = model
            .choices()
            .into_iter()
            .filter(|choice| choice.is_possible && attempt.takes_moves());
        let own = choices
            .filter(|choice| node.map_or(choice.client == client, |id| choice.nodes.contains(&id)));
        own.map(|choice| {
            let link = (choice.nodes.len() > 1).then(|| format!(" {}", choice.target));
            let name = html! { <b>{ words.get(&choice.button.key()) }{ for link }</b> };
            item(&choice.id, Game::Press(choice.id.clone()).into(), name)
        })
        .collect()
    } else {
        first.into_iter().map(button).collect()
    };
    let (class, style) = node
        .map_or_else(|| beside_card(&anchor), |id| place(model, id))
        .unzip();
    html! {
        <div class={classes!("node-menu", class)} id="menu" role="dialog" tabindex="-1" aria-label={title.clone()} {style} onkeydown={|event| { dom::move_focus(&event, ITEMS); }}>
            <h3>{ title.clone() }<button class="close" aria-label={words.get("close")} onclick={handle.on(Ui::Menu(None))}>{ "\u{d7}" }</button></h3>
            <div role="menu" aria-label={title}>{ items }</div>
            { for (!rest.is_empty()).then(|| html! { <details><summary>{ words.get("menu-more") }</summary><div role="menu" aria-label={words.get("menu-more")}>{ for rest.into_iter().map(button) }</div></details> }) }
        </div>
    }
}

fn client_entries(model: &Model, id: ClientId) -> Vec<Entry> {
    let view = model.cluster().clients().find(|client| client.id == id);
    let Some(view) = view else {
        return vec![entry("restart", "", "client-restart", Client::Restart(id))];
    };
    let pause = if view.paused {
        "tool-resume"
    } else {
        "tool-pause"
    };
    let cut = if model.is_client_cut(id) {
        "client-reconnect"
    } else {
        "client-cut-off"
    };
    vec![
        entry("kill", "", "client-kill", Client::Kill(id)),
        entry("pause", "", pause, Client::PauseOrResume(id)),
        entry("isolate", "", cut, Client::CutOrHeal(id)),
    ]
}

/// The class and the style that put the menu above or below a card, wherever there is more room.
fn beside_card(id: &str) -> Option<(&'static str, String)> {
    let window = element("app")?.get_bounding_client_rect();
    let card = element(id)?.get_bounding_client_rect();
    let left = card.left().min(window.width() - WIDTH - GAP).max(GAP);
    let (side, distance) = if card.top() > window.height() - card.bottom() {
        ("bottom", window.height() - card.top())
    } else {
        ("top", card.bottom())
    };
    Some((
        "beside",
        format!("left:{left:.0}px;{side}:{:.0}px", distance + GAP),
    ))
}

/// The common entries of the menu, and the rare ones.
fn entries(model: &Model, id: NodeId) -> (Vec<Entry>, Vec<Entry>) {
    let cluster = model.cluster();

    let is_up = cluster.member(id).is_some();
    let isolate = if cluster.is_isolated(id) {
        "tool-rejoin"
    } else {
        "tool-isolate"
    };
    let isolate = entry("isolate", "I", isolate, Intervene::IsolateOrRejoin);
    let everything = entry("inspect", "", "menu-inspect", Ui::Tab(Tab::Inspect));
    let wipe = entry("wipe", "", "tool-wipe", Intervene::Wipe);
    if !is_up {
        let restart = entry("restart", "K", "tool-restart", Intervene::Restart);
        return (vec![restart, isolate], vec![wipe, everything]);
    }
    let pause = if cluster.is_paused(id) {
        "tool-resume"
    } else {
        "tool-pause"
    };
    let disk = if cluster.disk(id).is_some_and(|disk| disk.frozen) {
        "tool-thaw"
    } else {
        "tool-freeze"
    };
    let first = vec![
        entry("kill", "K", "tool-kill", Intervene::Kill),
        entry("pause", "P", pause, Intervene::PauseOrResume),
        isolate,
        entry("campaign", "T", "tool-campaign", Intervene::Campaign),
    ];
    let rest = vec![
        entry(
            "hand-over",
            "",
            "tool-transfer",
            Intervene::TransferLeadership,
        ),
        entry("snapshot", "", "tool-snapshot", Intervene::TakeSnapshot),
        entry("freeze", "", disk, Intervene::FreezeOrThawDisk),
        wipe,
        entry("add-again", "", "tool-add-again", Intervene::AddAgain),
        everything,
    ];
    (first, rest)
}

/// The class and the style that put the menu where it covers no otter: in the free column of the
/// window that is closest to its node, or else below them all.
fn place(model: &Model, id: NodeId) -> Option<(&'static str, String)> {
    let window = element("app")?.get_bounding_client_rect();
    // An otter's labels are its siblings in the DOM, so measure their parent.
    let bounds = |id| {
        let otter = element(&format!("node-{id}"))?.parent_element()?;
        Some(otter.get_bounding_client_rect())
    };
    let node = bounds(id)?;
    let members = model.cluster().members().into_iter();
    let otters: Vec<_> = members.filter_map(bounds).collect();
    // The inspector shows the very node whose menu this is.
    let inspector = element("slot")
        .filter(|_| !model.ui.narrow)
        .map(|slot| slot.get_bounding_client_rect());
    let edge = inspector
        .filter(|bounds| bounds.width() > 0.0)
        .map_or(window.width(), |bounds| bounds.left());
    let is_free = |left: &f64| {
        let right = left + WIDTH;
        let is_clear = otters
            .iter()
            .all(|bounds| bounds.right() <= *left || right <= bounds.left());
        is_clear && 0.0 <= *left && right <= edge
    };
    let distance = |left: &f64| (2.0 * left + WIDTH - node.left() - node.right()).abs();
    let columns = otters
        .iter()
        .flat_map(|bounds| [bounds.right() + GAP, bounds.left() - GAP - WIDTH]);
    let closest = columns
        .filter(is_free)
        .min_by(|a, b| distance(a).total_cmp(&distance(b)));
    let Some(left) = closest else {
        let lowest = otters
            .iter()
            .map(|bounds| bounds.bottom())
            .fold(0.0, f64::max);
        let height = (window.height() - lowest - 2.0 * GAP).max(LEAST);
        return Some(("below", format!("max-height:{height:.0}px")));
    };
    let top = node.top().min(window.height() - HEIGHT).max(GAP);
    let height = window.height() - top - GAP;
    let style = format!("left:{left:.0}px;top:{top:.0}px;max-height:{height:.0}px");
    Some(("beside", style))
}
