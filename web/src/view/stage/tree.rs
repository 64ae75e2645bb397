//! The ZooKeeper stage: the tree, and the clients with their sessions, ephemeral znodes, watches
//! and locks. All of it is read from the simulated state.

mod cards;
mod threads;

use otterkeeper_sim::sim::ClientId;
use otterkeeper_web_model::layout::geometry::at;
use otterkeeper_web_model::layout::tree::{Box, TreeLayout};
use otterkeeper_web_model::state::{Model, Ui};
use otterkeeper_web_model::{command, wording};
use yew::prelude::*;

use super::otter::{form, head, hue};
use super::raft::{Logs, waves};
use super::text::{clipped, plate, text};
use super::{least_text, messages, opens_menu, view_box};
use crate::model_handle::{ModelHandle, PanelProps};

#[component]
pub(super) fn TreeStage(props: &PanelProps) -> Html {
    let (handle, model) = (&props.handle, props.handle.read());
    let (layout, guests) = model.tree_layout();
    let boxes = layout.boxes.iter().map(|one| znode(&model, &layout, one));
    let ties = model.threads(&layout, &guests);
    let drawn = || ties.iter().filter(|_| model.shows_threads());
    let empty = layout.boxes.is_empty().then(|| {
        text(
            "small mid",
            layout.raft.plus(0.0, 96.0),
            model.words.get("tree-empty"),
        )
    });
    html! {
        <svg class="stage" id="stage" data-testid="tree-stage" viewBox={view_box(layout.size)} style={least_text(model.stage.text_growth(layout.size))} role="group" aria-label={model.words.get("tree-stage")}>
            { waves(layout.size) }{ plate("shoal", layout.shallows.0, layout.shallows.1, 44) }
            <path class="bough" d={layout.boxes.iter().map(|one| bough(&layout, one)).collect::<String>()} />
            <g>{ for drawn().map(threads::line) }</g>{ small_raft(handle, &model, &layout) }<g>{ for boxes }</g>{ for empty }
            <g>{ threads::bells(&model, &layout, &ties) }</g><g>{ for drawn().map(threads::mark) }</g>
            { cards::cards(handle, &model, &layout, &guests) }
            { messages(handle, &model) }
        </svg>
    }
}

/// The style that gives a client's colour to its card, its znodes and its bells. A keeps the violet
/// that clients have elsewhere.
pub(crate) fn colour(client: ClientId) -> String {
    match [200, 0, 250, 150, 45, 350][client.0 as usize % 6] {
        0 => String::new(),
        hue => format!("--client:oklch(var(--tl) var(--tc) {hue})"),
    }
}

/// The SVG path from a parent to a child.
fn bough(layout: &TreeLayout, child: &Box) -> String {
    let (from, to) = (child.parent, child.middle);
    if layout.is_tall {
        let x = to.x - layout.box_size.x / 2.0 - 8.0;
        return format!("M{}V{:.0}H{:.0}", at(x, from.y).pair(), to.y, to.x);
    }
    let (turn, bend) = (to.y - 38.0, (to.x - from.x).clamp(-10.0, 10.0));
    let before = to.x - bend;
    format!(
        "M{}V{turn:.0}H{before:.0}q{bend:.0} 0 {bend:.0} 10V{:.0}",
        from.pair(),
        to.y
    )
}

fn znode(model: &Model, layout: &TreeLayout, one: &Box) -> Html {
    let found = model.newest_tree().and_then(|tree| tree.get(&one.path));
    let found = found.filter(|_| !one.path.is_empty());
    let owner = model.owner_of(&one.path);
    let is_deleted = found.is_none() && !one.path.is_empty();
    let class = classes!(
        "znode",
        found.and(owner).is_some().then_some("ephemeral"),
        one.path.is_empty().then_some("count"),
        is_deleted.then_some("deleted")
    );
    let data = found
        .and_then(|znode| znode.data())
        // The root of settings holds a random mark, which means nothing to a visitor.
        .filter(|data| {
            model.scene().is_none() || data.len() < 32 || !data.iter().all(u8::is_ascii_hexdigit)
        })
        .filter(|data| !data.is_empty());
    let data = data.map(|data| wording::stored_name(&command::show(data.get(..64).or(Some(data)))));
    let kind = if is_deleted { "deleted" } else { "box" };
    let name = if one.path.is_empty() {
        one.name.clone()
    } else {
        model.znode_name(&one.path)
    };
    // The owner's letter serves those who cannot tell the colours apart.
    let data = data
        .filter(|data| *data != name)
        .or_else(|| is_deleted.then(|| model.words.get("tree-deleted")))
        .or_else(|| owner.map(wording::client_name));
    let name = text(
        "name",
        at(0.0, if data.is_some() { -3.0 } else { 5.0 }),
        clipped(&name, 13),
    );
    let key = if one.path.is_empty() {
        one.middle.pair()
    } else {
        one.path.clone()
    };
    html! {
        <g {key} {class} style={owner.map(colour)} data-testid={format!("{kind}:{}", one.path)} transform={one.middle.translate()}>
            <title>{ &one.path }</title>{ plate("plate", at(0.0, 0.0), layout.box_size, 12) }{ name }
            { for data.map(|data| text("small mid", at(0.0, 14.0), clipped(&data, 15))) }
        </g>
    }
}

/// The cluster that the tree hangs from. Its otters have their menus, as on the Raft stage.
fn small_raft(handle: &ModelHandle, model: &Model, layout: &TreeLayout) -> Html {
    let (cluster, words) = (model.cluster(), &model.words);
    let ids = cluster.members();
    let count = ids.len() as f64;
    let apart = if layout.is_tall {
        (150.0 / count).min(50.0)
    } else {
        50.0
    };
    let x = |place: usize| (place as f64 - (count - 1.0) / 2.0) * apart;
    // Smaller otters have their numbers below the raft.
    let has_room = 50.0 <= apart;
    let numbers = ids.iter().enumerate().filter(|_| !has_room);
    let numbers =
        numbers.map(|(place, id)| text("small mid", at(x(place), 42.0), id.0.to_string()));
    let otters = ids.iter().enumerate().map(|(place, id)| {
        let member = cluster.member(*id);
        let role = member.map_or("down", |member| form(member.role));
        let spot = at(x(place), 2.0);
        let label = words.with("otter-name", &args![node = id]);
        let id = *id;
        let onkeydown = opens_menu(handle, Ui::Menu(Some(id)));
        html! {
            <g key={id.0} class={classes!("node", "little", hue(member), cluster.is_isolated(id).then_some("adrift"))} transform={format!("{} scale({:.2})", spot.translate(), apart / 84.0)}>
                <g id={format!("node-{id}")} data-testid={format!("node-{id}")} data-role={role} data-term={member.map(|member| member.term.0.to_string())} tabindex="0" role="button" aria-label={label} onclick={handle.on(Ui::Menu(Some(id)))} {onkeydown}>
                    <circle class="halo" r="44" /><circle class="body" cy="10" r="30" />
                    <g transform="translate(0 -24)">{ head(role, role == "leader" && model.leader() != Some(id)) }</g>
                    { for has_room.then(|| text("number", at(0.0, 28.0), id.0.to_string())) }
                </g>
            </g>
        }
    });
    let width = count * apart + 30.0;
    let caption = (!layout.is_tall).then(|| html! {
        <>{ text("strong", at(width / 2.0 + 18.0, 0.0), words.get("tree-cluster")) }{ text("small", at(width / 2.0 + 18.0, 18.0), words.get(if 1 < model.islands().len() { "tree-split" } else { "tree-copies" })) }</>
    });
    html! {
        <g transform={layout.raft.translate()}>
            <g class="slim" transform="translate(0 4)"><Logs size={at(width, 48.0)} thickness=12.0 broken={[false; 2]} /></g>
            <g>{ for otters }</g><g>{ for numbers }</g>{ for caption }
        </g>
    }
}
