//! The menu of a node, beside the node: what can be done to it, each with a line that says what that means.

use otterkeeper_core::base::id::NodeId;
use yew::prelude::*;

use crate::dom::{self, element};
use crate::model_handle::ModelHandle;
use crate::sentence;
use crate::state::{Action, Intervene, Model, Ui};

/// The size of the menu in pixels, for its place beside the node.
const WIDTH: f64 = 264.0;
const HEIGHT: f64 = 330.0;
const GAP: f64 = 8.0;

struct Entry {
    id: &'static str,
    key: &'static str,
    /// The key of the name. The meaning has the same key with `-what`.
    name: &'static str,
    action: Action,
}

pub(crate) fn menu(handle: &ModelHandle, model: &Model) -> Html {
    let Some(id) = model.menu else {
        return html! {};
    };
    let words = &model.words;
    let role = match model.cluster().member(id) {
        Some(member) => sentence::role(words, member.role),
        None => words.get("role-down"),
    };
    let (mut first, mut rest) = entries(model, id);
    if model.shown_dev().is_some() {
        // Only a simulation has timers and disks to tamper with.
        first.retain(|entry| entry.id != "campaign");
        rest.clear();
    }
    let button = |entry: Entry| {
        let (handle, action) = (handle.clone(), entry.action);
        let onclick = Callback::from(move |_: MouseEvent| {
            handle.act(action.clone());
            // The button is gone, and the keyboard goes on at the node.
            dom::focus_later(format!("node-{id}"));
        });
        let key =
            (!entry.key.is_empty()).then(|| html! { <kbd aria-hidden="true">{ entry.key }</kbd> });
        html! {
            <button key={entry.id} role="menuitem" data-testid={format!("menu-{}", entry.id)} {onclick}>
                <b>{ words.get(entry.name) }</b>{ for key }<small>{ words.get(&format!("{}-what", entry.name)) }</small>
            </button>
        }
    };
    let title = words.with(
        "menu-title",
        &[("node", id.0.into()), ("role", role.into())],
    );
    html! {
        <div class="node-menu" id="menu" role="menu" aria-label={title.clone()} style={place(id)}>
            <h3>{ title }<button class="close" aria-label={words.get("close")} onclick={handle.on(Ui::Menu(None))}>{ "\u{d7}" }</button></h3>
            { for first.into_iter().map(button) }
            { for (!rest.is_empty()).then(|| html! { <details><summary>{ words.get("menu-more") }</summary>{ for rest.into_iter().map(button) }</details> }) }
        </div>
    }
}

/// What is done often, and what is done rarely.
fn entries(model: &Model, id: NodeId) -> (Vec<Entry>, Vec<Entry>) {
    let cluster = model.cluster();
    let entry = |id, key, name, action: Intervene| Entry {
        id,
        key,
        name,
        action: action.into(),
    };
    let is_up = cluster.member(id).is_some();
    let isolate = match cluster.is_isolated(id) {
        true => "tool-rejoin",
        false => "tool-isolate",
    };
    let isolate = entry("isolate", "I", isolate, Intervene::IsolateOrRejoin);
    let everything = Entry {
        id: "inspect",
        key: "",
        name: "menu-inspect",
        action: Ui::Tab(crate::view_state::Tab::Inspect).into(),
    };
    let wipe = entry("wipe", "", "tool-wipe", Intervene::Wipe);
    if !is_up {
        let restart = entry("restart", "K", "tool-restart", Intervene::Restart);
        return (vec![restart, isolate], vec![wipe, everything]);
    }
    let pause = match cluster.is_paused(id) {
        true => "tool-resume",
        false => "tool-pause",
    };
    let disk = match cluster.disk(id).is_some_and(|disk| disk.frozen) {
        true => "tool-thaw",
        false => "tool-freeze",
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

/// The place beside the node: on its outer side, where it covers no other node, if that has room.
fn place(id: NodeId) -> Option<String> {
    let stage = element("stage-frame")?.get_bounding_client_rect();
    let node = element(&format!("node-{id}"))?.get_bounding_client_rect();
    let right = node.right() - stage.left() + GAP;
    let left = node.left() - stage.left() - GAP - WIDTH;
    let is_on_the_left = node.left() + node.right() + GAP < stage.left() + stage.right();
    let left = match stage.width() < right + WIDTH || is_on_the_left && 0.0 <= left {
        true => left.max(GAP),
        false => right,
    };
    let top = (node.top() - stage.top())
        .min(stage.height() - HEIGHT)
        .max(GAP);
    Some(format!("left:{left:.0}px;top:{top:.0}px"))
}
