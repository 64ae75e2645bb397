//! The stage: a headline above the picture of the raft or of the tree. The frame loop draws
//! messages, bursts and timer arcs into the elements that stay empty here.

mod election;
mod guests;
mod links;
pub(crate) mod menu;
pub(crate) mod notices;
mod otter;
mod pointer;
mod raft;
mod text;
mod tree;

use otterkeeper_sim::sim::FlightId;
use otterkeeper_web_model::layout::geometry::Point;
use otterkeeper_web_model::state::{Learn, Model, SMALL_TEXT, Ui};
use otterkeeper_web_model::view_state::Selection;
use yew::prelude::*;

use self::otter::{Otter, OtterProps};
pub(crate) use self::otter::{form_of, head};
use self::pointer::Grip;
pub(crate) use self::tree::colour;
use crate::browser::dom;
use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::controls::scenes;
use crate::view::panels::runs::compare::ghosts;

#[component]
pub(crate) fn Stage(props: &PanelProps) -> Html {
    let (handle, model) = (&props.handle, props.handle.read());
    let notice = notices::above(&model);
    let has_scenes = model.shows_tree() && !model.course.learning && !model.ui.embedded;
    let scenes = has_scenes.then(|| scenes::chooser(handle, &model));
    let picture = if model.shows_tree() {
        html! { <tree::TreeStage ..props.clone() /> }
    } else {
        html! { <RaftStage ..props.clone() /> }
    };
    html! {
        <div id="stage-frame" class={classes!("stage-frame", model.stage.scissors.then_some("scissors"))}>
            <div class="over">{ for notices::planted(handle, &model) }{ for scenes }{ for notices::note(handle, &model) }{ notice.unwrap_or_else(|| headline(handle, &model)) }{ for notices::setback(&model) }</div>
            { picture }
            <div class="notices" role="status">{ notices::notice(handle, &model) }</div>
        </div>
    }
}

/// The otters on their islands, with their links and their clients.
#[component]
pub(crate) fn RaftStage(props: &PanelProps) -> Html {
    // The stage can be drawn again during a stroke.
    let grip = use_mut_ref(Grip::default);
    let (handle, model) = (&props.handle, props.handle.read());
    let layout = model.layout();
    let listeners = (!model.is_real()).then(|| pointer::listeners(handle, &layout, &grip));
    let [down, moved, up] = listeners.map_or([None, None, None], |all| all.map(Some));
    let growth = model.stage.text_growth(layout.size);
    let winner = model.winner();
    let otters = layout.nodes.iter().map(|(id, spot)| {
        html! { <Otter key={id.0} ..OtterProps::of(handle, &model, *id, *spot, winner) /> }
    });
    html! {
        <svg class="stage raft" id="stage" viewBox={view_box(layout.size)} style={least_text(growth)} role="group" aria-label={model.words.get("stage")}
            data-islands={layout.islands.len().to_string()} onpointerdown={down} onpointermove={moved} onpointerup={up}>
            { raft::scenery(&model, &layout) }
            <g class={classes!("links", (model.look() == Some("links")).then_some("all-drawn"))}>{ links::links(handle, &model, &layout) }</g>
            { guests::guests(handle, &model, &layout) }
            <g class="nodes">{ for otters }</g>
            { election::arrows(&model, &layout) }
            { messages(handle, &model) }
            { election::speech(&model) }
            { ghosts(&model, &layout) }
            <path class="stroke" id="stroke" d="" />
        </svg>
    }
}

/// The listener with which Enter opens a menu and moves the focus into it.
fn opens_menu(handle: &ModelHandle, menu: Ui) -> Callback<KeyboardEvent> {
    handle.listener(move |handle, event: KeyboardEvent| {
        if event.key() == "Enter" {
            handle.act(menu.clone());
            dom::focus_later("menu");
        }
    })
}

fn view_box(size: Point) -> String {
    let Point { x, y } = size;
    format!("{:.0} {:.0} {x:.0} {y:.0}", -x / 2.0, -y / 2.0)
}

/// The style that lets small text grow by this factor.
fn least_text(growth: f64) -> String {
    format!("--least:{:.2}px", SMALL_TEXT * growth)
}

/// The layers that the frame loop draws into. One listener serves all messages.
fn messages(handle: &ModelHandle, model: &Model) -> Html {
    if model.is_real() {
        return html! {};
    }
    let pick = handle.listener(move |handle, event: MouseEvent| {
        if let Some(id) = dom::closest_number(&event, "data-flight") {
            handle.act(Ui::Select(Some(Selection::Message(FlightId(id)))));
        }
    });

    html! {
        <>
            <g id="messages" tabindex="0" role="group" aria-label={model.words.get("stage-messages")} aria-keyshortcuts="F" onclick={pick}></g>
            <g id="bursts"></g>
        </>
    }
}

/// What has just happened. The name of the node has the colour of its term.
fn headline(handle: &ModelHandle, model: &Model) -> Html {
    if model.course.learning && model.broken_guarantee().is_none() {
        return notices::aside(model).unwrap_or_default();
    }
    let (words, headline) = (&model.words, model.headline());
    let text = &headline.text;
    let named = headline.node.and_then(|id| {
        let name = words.with("end-node", &args![node = id]);
        let start = text.to_ascii_lowercase().find(&name)?;
        let (end, class) = (start + name.len(), otter::hue(model.cluster().member(id)));
        Some(html! { <>{ &text[..start] }<span {class}>{ &text[start..end] }</span>{ &text[end..] }</> })
    });
    let is_paused = model.shows_tree() && !model.playback.playing;
    let invitation = headline.invites.then(|| html! {
        <button class="link" data-testid="hint-lesson" onclick={handle.on(Learn::Begin("problem".into()))}>{ words.get("news-lesson") }</button>
    });
    html! {
        <div class={classes!("headline", model.broken_guarantee().map(|_| "alarm"))} data-testid="headline">
            <h2>{ named.unwrap_or_else(|| html! { { text } }) }</h2>
            <p data-testid={is_paused.then_some("paused")}>{ headline.detail }{ " " }{ for invitation }</p>
        </div>
    }
}
