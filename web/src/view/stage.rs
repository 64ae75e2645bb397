//! The stage: a headline above the picture of the raft or of the tree. The frame loop draws messages, bursts and timer arcs
//! into the elements that stay empty here.

mod bubble;
mod guests;
mod links;
pub(crate) mod menu;
mod notices;
mod otter;
mod pointer;
mod raft;
mod text;
mod tree;

use otterkeeper_sim::sim::FlightId;
use otterkeeper_web_model::layout::geometry::Point;
use otterkeeper_web_model::state::{Learn, Model, Ui};
use otterkeeper_web_model::view_state::Selection;
use yew::prelude::*;

pub(crate) use self::otter::form;
use self::otter::{Otter, OtterProps};
use self::pointer::Grip;
use crate::browser::dom;
use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::panels::runs::compare::ghosts;

#[component]
pub(crate) fn Stage(props: &PanelProps) -> Html {
    let (handle, model) = (&props.handle, props.handle.read());
    let said = notices::above(handle, &model);
    let picture = match model.shows_tree() {
        true => html! { <tree::TreeStage ..props.clone() /> },
        false => html! { <RaftStage ..props.clone() /> },
    };
    html! {
        <div id="stage-frame" class={classes!("stage-frame", model.stage.scissors.then_some("scissors"))}>
            <div class="over">{ said.unwrap_or_else(|| headline(handle, &model)) }</div>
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
    let shrinkage = model.stage.shrinkage(layout.size);
    let otters = layout.nodes.iter().map(|(id, spot)| {
        html! { <Otter key={id.0} ..OtterProps::of(handle, &model, *id, *spot, model.stage.is_small(&layout)) /> }
    });
    html! {
        <svg class="stage" id="stage" viewBox={view_box(layout.size)} style={least_text(shrinkage)} role="group" aria-label={model.words.get("stage")}
            data-islands={layout.islands.len().to_string()} onpointerdown={down} onpointermove={moved} onpointerup={up}>
            { raft::scenery(&model, &layout) }
            <g class="links">{ links::links(handle, &model, &layout) }</g>
            { guests::guests(handle, &model, &layout) }
            <g class="nodes">{ for otters }</g>
            { for bubble::bubble(&model, &layout) }
            { messages(handle, &model) }
            { ghosts(&model, &layout) }
            <path class="stroke" id="stroke" d="" />
        </svg>
    }
}

fn view_box(size: Point) -> String {
    let Point { x, y } = size;
    format!("{:.0} {:.0} {x:.0} {y:.0}", -x / 2.0, -y / 2.0)
}

/// The style that keeps all text at 13 px or more in a picture that is shrunk by this factor.
fn least_text(shrinkage: f64) -> String {
    format!("--least:{:.2}px", 13.0 * shrinkage)
}

/// The layers that the frame loop draws into. One listener serves all messages.
fn messages(handle: &ModelHandle, model: &Model) -> Html {
    if model.is_real() {
        return html! {};
    }
    let handle = handle.clone();
    let pick = Callback::from(move |event: MouseEvent| {
        if let Some(id) = dom::closest_number(&event, "data-flight") {
            handle.act(Ui::Select(Some(Selection::Message(FlightId(id)))));
        }
    });
    let muted = model.ui.heartbeats_hidden.then_some("muted");
    html! {
        <>
            <g id="messages" class={muted} tabindex="0" role="group" aria-label={model.words.get("stage-messages")} aria-keyshortcuts="F" onclick={pick}></g>
            <g id="bursts"></g>
        </>
    }
}

/// What has just happened. The name of the node has the colour of its term.
fn headline(handle: &ModelHandle, model: &Model) -> Html {
    if model.course.lesson.is_some() || model.ui.embedded {
        return html! {};
    }
    if model.shows_tree() {
        // Otherwise a typed command would seem to vanish.
        let paused = (!model.playback.playing).then(|| model.words.get("news-paused"));
        return html! { { for paused.map(|text| html! { <p class="hint paused" data-testid="paused">{ text }</p> }) } };
    }
    let (words, headline) = (&model.words, model.headline());
    let text = &headline.text;
    let named = headline.node.and_then(|id| {
        let name = words.with("end-node", &[("node", id.0.into())]);
        let start = text.to_ascii_lowercase().find(&name)?;
        let (end, class) = (start + name.len(), otter::hue(model.cluster().member(id)));
        Some(html! { <>{ &text[..start] }<span {class}>{ &text[start..end] }</span>{ &text[end..] }</> })
    });
    let invitation = headline.invites.then(|| html! {
        <button class="link" data-testid="hint-lesson" onclick={handle.on(Learn::Begin("roles".into()))}>{ words.get("news-lesson") }</button>
    });
    html! {
        <div class="headline" data-testid="headline">
            <h2>{ named.unwrap_or_else(|| html! { { text } }) }</h2>
            <p>{ headline.detail }{ " " }{ for invitation }</p>
        </div>
    }
}
