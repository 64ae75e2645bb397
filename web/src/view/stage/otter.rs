//! A node as an otter in the colour of its term, holding the value that it has applied. All that it
//! shows is in its properties, so that it is drawn again only when one of them changes. The frame
//! loop moves its timer arc.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::cluster_view::{ClusterView, MemberView};
use otterkeeper_sim::raft::note::Role;
use otterkeeper_web_model::derived::values::{VALUES, value};
use otterkeeper_web_model::i18n::{Lang, Words};
use otterkeeper_web_model::layout::geometry::{Point, at};
use otterkeeper_web_model::message::shape::{self, Shape};
use otterkeeper_web_model::state::{Intervene, Model, Tally, Ui};
use otterkeeper_web_model::view_state::Selection;
use otterkeeper_web_model::wording::role_name;
use yew::prelude::*;

use super::opens_menu;
use super::text::{clipped, plate, text};

use crate::model_handle::ModelHandle;
use crate::view::widgets::term::term_class;

/// The ring's two halves, from the name tag up to the head. Both drain alike, so that no part of
/// the time that is left is hidden behind the tag.
const TIMER: &str = "M45 36.600A58 58 0 0 0 37-44.700M-45 36.600A58 58 0 0 1-37-44.700";

#[derive(Clone, PartialEq, Properties)]
pub(super) struct OtterProps {
    handle: ModelHandle,
    id: NodeId,
    spot: Point,
    /// The role that decides the look, also while the node is frozen: `down` if it does not run.
    form: &'static str,
    /// The key of the word for what it is now.
    role: &'static str,
    is_frozen: bool,
    /// Whether it leads a term that is over.
    is_outdated: bool,
    term: u64,
    commit: u64,
    applied: u64,
    held: Option<String>,
    /// Whether that is its commit index, and not a value.
    holds_index: bool,
    /// Whether all panels are open, where an otter also shows that it has no value.
    is_detailed: bool,
    tally: Option<Tally>,
    /// `Some(true)` if its disk is stalled, `Some(false)` if it is busy, and otherwise `None`.
    disk: Option<bool>,
    /// The messages that wait for the disk.
    waiting: Vec<Shape>,
    is_selected: bool,
    /// Whether the lesson mentions this node.
    is_marked: bool,
    is_dragged: bool,
    /// Whether the picture is so small that the labels, which do not shrink, have to be shorter.
    is_small: bool,
    /// On a phone, a name tag would cover the next otter's tally, so it has only the number.
    has_tag: bool,
    has_timer: bool,
    /// Where its button is, if it can be restarted.
    restart: Option<Point>,
    /// The value that the visitor has chosen to see for all nodes.
    speech_text: Option<String>,
    lang: Lang,
}

impl OtterProps {
    fn is_running(&self) -> bool {
        !matches!(self.form, "down" | "unknown")
    }

    pub(super) fn of(
        handle: &ModelHandle,
        model: &Model,
        id: NodeId,
        spot: Point,
        winner: Option<NodeId>,
    ) -> Self {
        let (cluster, layout) = (model.cluster(), model.layout());
        let (member, disk) = (cluster.member(id), cluster.disk(id));
        let withheld = cluster.withheld(id);
        let waiting: Vec<Shape> = withheld
            .iter()
            .filter(|_| model.ui.more)
            .map(|withheld| shape::of_raft(&withheld.message))
            .collect();
        let is_real = model.is_real();
        let is_watched = model.shows_live() || model.recorded.is_some();
        let wanted = model
            .panels
            .value_on_stage
            .checked_sub(1)
            .filter(|_| !is_real);
        let speech_text = wanted.and_then(|place| {
            let key = VALUES.get(place)?;
            Some(format!(
                "{} {}",
                model.words.get(key),
                value(model, id, key)?
            ))
        });
        let busy = disk.filter(|disk| disk.frozen || disk.waiting > 0 || !withheld.is_empty());
        let busy = busy.filter(|_| model.shows_disk(id));
        let stored_term = disk.map_or(0, |disk| disk.vote.term.0);
        Self {
            handle: handle.clone(),
            id,
            spot,
            form: form_of(cluster, id),
            role: model.role_key(id),
            is_frozen: member.is_some() && cluster.is_paused(id),
            is_outdated: model.is_old_leader(id),
            term: member.map_or(stored_term, |member| member.term.0),
            commit: member.map_or(0, |member| member.commit.0),
            applied: member.map_or(0, |member| member.applied.0),
            // The stage does not read the data of real servers, so it shows their commit index.
            held: if is_watched {
                member.map(|member| format!("#{}", member.commit))
            } else {
                model.held_by(id)
            },
            holds_index: is_watched,
            is_detailed: model.ui.more,
            tally: model.tally(id, winner),
            disk: busy.map(|disk| disk.frozen),
            waiting,
            is_selected: model.focus.is_selected(id),
            is_marked: model
                .course
                .lesson
                .as_ref()
                .is_some_and(|progress| progress.moment == Some(id)),
            is_dragged: model.stage.moved.of(id.0) != (0.0, 0.0),
            is_small: model.stage.is_small(&layout),
            has_tag: layout.aspect.pick([true, true, false, false]),
            has_timer: !is_real && member.is_some_and(|member| member.role != Role::Leader),
            restart: (member.is_none() && !is_watched && model.course.attempt.is_none())
                .then(|| layout.restart_button()),
            speech_text,
            lang: model.words.lang,
        }
    }
}

/// The role's name in tests and in the style sheet.
pub(crate) fn form(role: Role) -> &'static str {
    role_name(role).trim_start_matches("role-")
}

/// The same for any node: `down` if it does not run, and `unknown` if its role is not known.
pub(crate) fn form_of(cluster: &dyn ClusterView, id: NodeId) -> &'static str {
    match cluster.member(id) {
        Some(member) => form(member.role),
        None if cluster.is_unknown(id) => "unknown",
        None => "down",
    }
}

/// The class that gives a node its colour.
pub(super) fn hue(member: Option<MemberView>) -> String {
    member.map_or_else(|| "dead".into(), |member| term_class(member.term.0))
}

#[component]
pub(super) fn Otter(otter: &OtterProps) -> Html {
    let model = otter.handle.read();
    let (words, id) = (&model.words, otter.id);
    let class = classes!(
        "node",
        if !otter.is_running() {
            "dead".into()
        } else {
            term_class(otter.term)
        },
        format!("is-{}", otter.form),
        otter.is_outdated.then_some("outdated"),
        otter.is_selected.then_some("sel"),
        otter.is_marked.then_some("moment"),
        otter.is_dragged.then_some("dragged")
    );
    let onclick = otter.handle.listener(move |handle, event: MouseEvent| {
        event.prevent_default();
        handle.act(if event.shift_key() {
            Ui::SelectAlso(id)
        } else {
            Ui::Menu(Some(id))
        });
    });
    let onkeydown = opens_menu(&otter.handle, Ui::Menu(Some(id)));
    let hint = if model.shows_live() {
        "live-node-what"
    } else {
        "stage-node-what"
    };
    let timer = otter.has_timer.then(|| html! {
        <><path class="timer track" d={TIMER} /><path class="timer" id={format!("timer-{id}")} d={TIMER} pathLength="200" /></>
    });
    let ice = otter.is_frozen.then(|| html! {
        <path class="ice" d="M0-80 24-76 40-52 58-28 60 6 54 40 30 56 0 60-32 56-54 38-61 4-56-30-40-54-26-76Z" />
    });
    html! {
        <g {class} transform={otter.spot.translate()}>
            <g id={format!("node-{id}")} data-testid={format!("node-{id}")} data-role={if otter.is_frozen { "paused" } else { otter.form }} data-term={otter.term.to_string()}
                data-commit={otter.commit.to_string()} data-applied={otter.applied.to_string()} data-value={otter.held.clone()} data-node={id.to_string()} tabindex="0" role="button"
                aria-label={name(words, otter)} aria-pressed={otter.is_selected.to_string()} oncontextmenu={onclick.clone()} {onclick} {onkeydown}>
                <title>{ words.get(hint) }</title>
                <circle class="halo" r="63" /><circle class="glow" r="58" /><g>{ for timer }</g>
                <circle class="body" r="48" />
                <g transform="translate(0 -53)">{ head(otter.form, otter.is_outdated) }</g>
                { for ice }
            </g>
            { labels(words, otter) }
            // Always render this group: with a varying number of children, Yew would reuse the
            // focused group for another.
            <g>{ for otter.restart.map(|spot| restart(words, otter, spot)) }</g>
        </g>
    }
}

/// An otter's head around the origin.
pub(crate) fn head(form: &str, is_outdated: bool) -> Html {
    let eyes = match form {
        "down" => {
            html! { <path class="stitch" d="M-15.500-7l5.500 5.500m0-5.500l-5.500 5.500M10-7l5.500 5.500m0-5.500l-5.500 5.500" /> }
        }
        _ => html! { <path class="eyes" d="M-12.500-3.500h.01M12.500-3.500h.01" /> },
    };
    let mouth = if form == "down" || is_outdated {
        "M0 7v3M-4.500 13.500q4.500-5.500 9 0"
    } else {
        "M-7 10.500Q-2.500 14 0 7.500q2.500 6.500 7 3"
    };
    let crown = (form == "leader").then(|| html! {
        <g transform={is_outdated.then_some("rotate(-30) translate(0 -3)")}><path class="crown" d="M-13-17l-4-19 10 8 7-13 7 13 10-8-4 19q-13-3-26 0z" /></g>
    });
    html! {
        <>
            <path class="ears" d="M-24.500-9h.01M24.500-9h.01" />
            <path class="face" d="M-27 3C-27-12-16-20 0-20S27-12 27 3C27 15 14 20.500 0 20.500S-27 15-27 3z" />
            <path class="muzzle" d="M0 0C-7-1-15 2-15 8.500-15 15-7 18 0 18s15-3 15-9.500C15 2 7-1 0 0z" />
            { eyes }<path class="nose" d="M-6 1.500Q0-2.500 6 1.500 5.500 6 0 7.500-5.500 6-6 1.500z" /><path class="stitch" d={mouth} />
            <path class="whisker" d="M-13 6.500q-11-3-21-1M-13 10q-10 0-19 4M13 6.500q11-3 21-1M13 10q10 0 19 4" />
            { for crown }
        </>
    }
}

/// What is written on and around the otter. Its own label says all of this to screen readers.
fn labels(words: &Words, otter: &OtterProps) -> Html {
    let held = match otter.held.as_deref() {
        None => (otter.is_detailed).then(|| text("held none", at(0.0, 3.0), "\u{2013}")),
        Some(value) if value.len() <= 5 || otter.is_small => {
            Some(text("held", at(0.0, 4.0), clipped(value, 5)))
        }
        Some(value) => Some(text("held long", at(0.0, 2.0), clipped(value, 8))),
    };
    let held = held
        .map(|held| html! { <>{ plate("slate", at(0.0, -2.0), at(72.0, 33.0), 15) }{ held }</> });
    let role = otter.role;
    let state = otter.is_running().then(|| {
        if otter.is_small || !otter.has_tag {
            format!("t{}", otter.term)
        } else {
            words.with("term", &args![term = otter.term])
        }
    });
    // Most otters are followers, so that label is dropped when space is short.
    let role = (!otter.is_small || role != "role-follower").then(|| words.get(role));
    let tag = if otter.has_tag {
        let name = html! { <><tspan class="strong">{ words.with("otter-name", &args![node = otter.id.0]) }</tspan>{ " " }<tspan class="term">{ for state }</tspan></> };
        html! { <>{ plate("plate", at(0.0, 54.0), at(122.0, 24.0), 12) }{ text("tag-text", at(0.0, 54.0), name) }</> }
    } else if otter.is_detailed {
        let term = state
            .map(|state| format!(" \u{b7} {state}"))
            .unwrap_or_default();
        html! { <>{ plate("plate", at(0.0, 56.0), at(92.0, 28.0), 14) }{ text("tag-text strong", at(0.0, 56.0), format!("{}{term}", otter.id)) }</> }
    } else {
        html! { <>{ plate("plate", at(0.0, 52.0), at(34.0, 26.0), 13) }{ text("tag-text strong", at(0.0, 52.0), otter.id.to_string()) }</> }
    };
    html! {
        <g class="labels" aria-hidden="true">
            <g>{ for held }</g>
            <path class="paws" d="M-35-16.500l4 3M35-16.500l-4 3" />
            { text("role", at(0.0, 30.0), role.unwrap_or_default()) }
            { tag }
            <g>{ for otter.tally.map(|votes| tally(votes, otter.form == "leader")) }</g>
            { disk(otter) }
            { for otter.speech_text.clone().map(|speech_text| text("said", at(0.0, 81.0), speech_text)) }
        </g>
    }
}

/// A dot for each voter above the head. A winner has its crown there, so its votes are to the left
/// of the head and the others to the right.
fn tally(Tally { votes, voters }: Tally, has_crown: bool) -> Html {
    let dots = (0..voters).map(|place| {
        let is_cast = place < votes;
        let Point { x, y } = if has_crown {
            let aside = if is_cast { -29.0 } else { 29.0 };
            at((place as f64 - votes as f64 + 0.5) * 13.0 + aside, -66.0)
        } else {
            at((place as f64 - (voters as f64 - 1.0) / 2.0) * 13.0, -83.0)
        };
        html! { <circle class={classes!("ballot", is_cast.then_some("got"))} cx={format!("{x:.0}")} cy={format!("{y:.0}")} r="4.500" /> }
    });
    html! { <g data-testid="tally" data-votes={votes.to_string()}>{ for dots }</g> }
}

fn restart(words: &Words, otter: &OtterProps, spot: Point) -> Html {
    let (handle, id) = (otter.handle.clone(), otter.id);
    let onclick = Callback::from(move |_: MouseEvent| {
        handle.act(Ui::Select(Some(Selection::Node(id))));
        handle.act(Intervene::Restart);
    });
    // Keyboard users have the same action in the menu.
    html! {
        <g class="restart" data-testid="restart" role="button" {onclick}>
            { plate("plate", spot, at(76.0, 30.0), 15) }{ text("mid", spot.plus(0.0, 5.0), words.get("tool-restart")) }
        </g>
    }
}

fn name(words: &Words, otter: &OtterProps) -> String {
    let key = match (otter.form, &otter.held) {
        ("down" | "unknown", _) => "stage-node-down",
        (_, Some(_)) if otter.holds_index => "stage-node-committed",
        (_, Some(_)) => "stage-node-holds",
        (_, None) => "stage-node",
    };
    let names = args![
        node = otter.id.0,
        role = words.get(otter.role),
        term = otter.term,
        value = otter.held.clone().unwrap_or_default()
    ];
    let speech_text = otter
        .speech_text
        .iter()
        .map(|speech_text| format!(", {speech_text}"));
    words.with(key, &names) + &speech_text.collect::<String>()
}

/// The disk with the messages that wait for it.
fn disk(otter: &OtterProps) -> Html {
    let Some(is_stalled) = otter.disk else {
        return html! {};
    };
    let shown = otter.waiting.iter().take(3).enumerate().map(|(place, shape)| html! {
        <g key={place} class={classes!("msg", shape.class, "waits")} transform={format!("translate({} 0) scale(.62)", 22 + place * 14)}><path d={shape.path} /></g>
    });
    let more = otter.waiting.len().saturating_sub(3);
    html! {
        <g transform="translate(40 -58)">
            <path class={classes!("disk", is_stalled.then_some("frozen"))} d="M0-4.500v9c0 3.500 12 3.500 12 0v-9c0-3.500-12-3.500-12 0s12 3.500 12 0" />
            <g>{ for shown }</g>{ for (0 < more).then(|| text("small", at(60.0, 4.0), format!("+{more}"))) }
        </g>
    }
}
