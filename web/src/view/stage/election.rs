//! What otters say, and the arrows from voters to their candidates.

use otterkeeper_web_model::layout::Layout;
use otterkeeper_web_model::layout::geometry::{at, curve};
use otterkeeper_web_model::state::{Model, Vote};
use yew::prelude::*;

use super::text::text;

pub(super) fn arrows(model: &Model, layout: &Layout) -> Html {
    let arrow = |vote: Vote| {
        let Vote {
            voter,
            candidate,
            is_counted,
        } = vote;
        let [from, first, last, tip] = layout.arrow(voter, candidate);
        // The shaft ends inside the arrowhead, which it would otherwise blunt.
        let shaft = curve([from, first, last, tip.towards(last, 10.0)]);
        let angle = (tip.y - last.y).atan2(tip.x - last.x).to_degrees();
        let label = model
            .words
            .with("stage-vote", &args![node = voter, candidate]);
        html! {
            <g key={voter.0} class={classes!("vote-arrow", (!is_counted).then_some("open"))} role="img" aria-label={label} data-testid={format!("vote-{voter}-{candidate}")}>
                <path class="casing" d={shaft.clone()} /><path class="shaft" d={shaft} />
                <path class="tip" d="M0 0-17-9V9Z" transform={format!("{} rotate({angle:.0})", tip.translate())} />
            </g>
        }
    };
    // Where two arrows cross, the shorter one is drawn on top.
    let mut votes = model.votes_cast();
    let length = |vote: &Vote| {
        layout
            .node(vote.voter)
            .distance(layout.node(vote.candidate))
    };
    votes.sort_by(|a, b| length(b).total_cmp(&length(a)));
    html! { <g>{ for votes.into_iter().map(arrow) }</g> }
}

/// Screen readers hear the same from the messages and the arrows.
pub(super) fn speech(model: &Model) -> Html {
    let labels = model.speech().into_iter().map(|speech| html! {
        <g key={speech.node.0} class={classes!("msg", "says", speech.class)} data-testid={format!("speech-{}", speech.node)} transform={speech.spot.translate()}>
            <path d={speech.outline} />{ text("", at(0.0, 1.0), speech.text) }
        </g>
    });
    html! { <g class="speech" aria-hidden="true">{ for labels }</g> }
}
