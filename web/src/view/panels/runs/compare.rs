//! Two branches side by side: their first difference, and their nodes at this moment. Also the
//! ghost on the stage, which shows the nodes as they would be without the last intervention.

use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::cluster_view::{ClusterView, MemberView};
use otterkeeper_sim::sim::SimEvent;
use otterkeeper_web_model::i18n::seconds;
use otterkeeper_web_model::layout::Layout;
use otterkeeper_web_model::state::{Model, Timeline};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::model_handle::PanelProps;

/// The comparison below the list of branches.
pub(crate) fn compare(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let haunted = model.comparison.ghost_on;
    let ghost = html! {
        <label class="check ghost-switch"><input type="checkbox" data-testid="ghost" checked={haunted} disabled={model.run.interventions().is_empty()} onchange={props.handle.on(Timeline::Ghost(!haunted))} /><span>{ words.get("ghost") }</span></label>
    };
    let Some(other) = model.compared() else {
        return ghost;
    };
    let Some(difference) = model.run.difference(other) else {
        return ghost;
    };
    let number = |branch: usize| name(model, branch);
    let (ours, theirs) = (number(model.run.branch), number(other));
    html! {
        <>
            { ghost }
            <div class="compare" data-testid="compare">
                <h3>{ words.with("compare-title", &args![a = ours.clone(), b = theirs.clone()]) }</h3>
                <div class="sides">{ side(model, &ours, &difference.ours) }{ side(model, &theirs, &difference.theirs) }</div>
                { states(model, [&ours, &theirs]) }
            </div>
        </>
    }
}

/// The visitor's name for a branch, or else its number.
pub(crate) fn name(model: &Model, branch: usize) -> String {
    let named = model
        .run
        .branches
        .get(branch)
        .and_then(|branch| branch.name.clone());
    named.unwrap_or_else(|| (branch + 1).to_string())
}

fn side(model: &Model, name: &str, events: &[Rc<SimEvent>]) -> Html {
    let words = &model.words;
    let rows = events.iter().enumerate().map(|(place, event)| {
        let at = seconds(model.run.since_start(event.time).0);
        let class = (place == 0).then_some("first");
        html! { <li key={place} {class}><time>{ at }</time><span>{ wording::describe_event(words, event) }</span></li> }
    });
    let rows: Vec<Html> = rows.collect();
    let nothing = rows
        .is_empty()
        .then(|| html! { <li class="empty">{ words.get("compare-nothing") }</li> });
    html! { <div><b>{ name }</b><ol>{ rows }{ nothing }</ol></div> }
}

/// The nodes of both branches at this moment.
fn states(model: &Model, names: [&str; 2]) -> Html {
    let words = &model.words;
    if model.playback.playing {
        return html! { <p class="empty">{ words.get("compare-pause") }</p> };
    }
    let Some(there) = model.other_cluster() else {
        return html! {};
    };
    let here = model.cluster();
    let rows = here.members().into_iter().map(|id| {
        let (a, b) = (state(model, here, id), state(model, &there, id));
        let differs = (a != b).then_some("differs");
        html! { <tr key={id.0} class={differs}><th scope="row">{ id.0 }</th><td>{ a }</td><td>{ b }</td></tr> }
    });
    html! {
        <table>
            <thead><tr><th scope="col"><span class="sr">{ words.get("tool-node") }</span></th><th scope="col">{ names[0] }</th><th scope="col">{ names[1] }</th></tr></thead>
            <tbody>{ for rows }</tbody>
        </table>
    }
}

fn state(model: &Model, cluster: &dyn ClusterView, id: NodeId) -> String {
    let words = &model.words;
    let say = |member: MemberView| {
        let role = wording::role(words, member.role);
        let (term, commit) = (member.term.0, member.commit.0);
        words.with("compare-node", &args![role, term, commit])
    };
    cluster
        .member(id)
        .map_or_else(|| words.get("role-down"), say)
}

/// Marks the nodes that would be different without the last intervention.
pub(crate) fn ghosts(model: &Model, layout: &Layout) -> Html {
    let Some(ghost) = model.ghost() else {
        return html! {};
    };
    let words = &model.words;
    let is = |cluster: &dyn ClusterView, id| {
        let member = cluster.member(id);
        member.map(|member| (member.role, member.term))
    };
    let ids = ghost.members().into_iter();
    let differ = ids.filter(|id| is(ghost, *id) != is(model.cluster(), *id));
    let marks = differ.map(|id| {
        let at = layout.node(id);
        let would = match is(ghost, id) {
            Some((role, term)) => format!("{} t{}", wording::role(words, role), term.0),
            None => words.get("role-down"),
        };
        html! {
            <g key={id.0} class="ghost" data-testid={format!("ghost-{id}")} transform={at.translate()}>
                <circle r="66" /><text y="82">{ would }</text>
            </g>
        }
    });
    html! { <g class="ghosts" role="img" aria-label={words.get("ghost")}>{ for marks }</g> }
}
