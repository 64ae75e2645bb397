//! Both directions of each link. Only those from a leader and those that are cut are drawn; the
//! others appear under the pointer.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_web_model::i18n::Lang;
use otterkeeper_web_model::layout::Layout;
use otterkeeper_web_model::layout::geometry::{Point, between, line};
use otterkeeper_web_model::state::{Model, Ui, is_up};
use otterkeeper_web_model::view_state::Selection;
use yew::prelude::*;

use super::otter::hue;
use crate::model_handle::ModelHandle;

#[derive(Clone, PartialEq, Properties)]
struct LinkProps {
    handle: ModelHandle,
    from: NodeId,
    to: NodeId,
    ends: (Point, Point),
    is_up: bool,
    /// Whether it leads from one island towards another.
    sinks: bool,
    class: Classes,
    lang: Lang,
}

pub(super) fn links(handle: &ModelHandle, model: &Model, layout: &Layout) -> Vec<Html> {
    let cluster = model.cluster();
    let ids = || layout.nodes.iter().map(|(id, _)| *id);
    let pairs = ids().flat_map(|from| ids().map(move |to| (from, to)));
    // With two leaders, show the links of the one that is cut off.
    let stranded = model.old_leader().or_else(|| model.leader());
    let stranded = stranded.filter(|id| {
        layout
            .islands
            .first()
            .is_some_and(|island| !island.nodes.contains(id))
    });
    let links = pairs.filter(|(from, to)| from != to).map(|(from, to)| {
        let (sender, sinks) = (cluster.member(from), layout.are_apart(from, to));
        let leads = sender.is_some_and(|sender| sender.role == Role::Leader)
            && cluster.member(to).is_some();
        let is_drawn =
            leads && (!sinks || stranded == Some(from) && !layout.is_obstructed(from, to));
        let link = LinkProps {
            handle: handle.clone(),
            from,
            to,
            ends: layout.link(from, to),
            is_up: is_up(cluster, from, to),
            sinks,
            class: classes!(
                "link",
                is_drawn.then(|| format!("lead {}", hue(sender))),
                sinks.then_some("sinks"),
                (model.focus.selection == Some(Selection::Link(from, to))).then_some("sel")
            ),
            lang: model.words.lang,
        };
        html! { <Link key={format!("{from}-{to}")} ..link /> }
    });
    links.collect()
}

#[component]
fn Link(link: &LinkProps) -> Html {
    let model = link.handle.read();
    let (words, (a, b)) = (&model.words, link.ends);
    let (state, name) = if link.is_up {
        ("up", "stage-link-up")
    } else {
        ("cut", "stage-link-cut")
    };
    let names = args![from = link.from.0, to = link.to.0, state = words.get(name)];
    let label = words.with("stage-link", &names);
    // The cross is at the end that hears nothing, which shows the direction of a one-way cut.
    let cross = (!link.is_up).then(|| {
        let spot = if link.sinks { b } else { between(a, b, 0.72) };
        html! { <g class="cross" transform={spot.translate()}><circle r="10" /><path d="M-3.500-3.500l7 7m0-7l-7 7" /></g> }
    });
    let select = Ui::Select(Some(Selection::Link(link.from, link.to)));
    html! {
        <g class={link.class.clone()} data-testid={format!("link-{}-{}", link.from, link.to)} data-state={state}
            role="button" aria-label={label.clone()} onclick={link.handle.on(select)}>
            <title>{ label }</title>
            <path class="wire" d={line(a, b)} /><path class="hit" d={line(a, b)} />{ for cross }
        </g>
    }
}
