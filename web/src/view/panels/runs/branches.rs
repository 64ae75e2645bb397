//! The branches of a run as a tree: a lane of virtual time for each, which joins its parent at the
//! fork.

use otterkeeper_sim::base::time::Span;
use otterkeeper_web_model::i18n::seconds;
use otterkeeper_web_model::state::{Branch, Fork, Model, Run, Timeline, Travel};
use yew::prelude::*;

use crate::browser::dom::{self, element};
use crate::model_handle::PanelProps;
use crate::view::panels::runs::compare;

/// The width of the picture, and the x coordinates at which its time axis starts and ends.
const WIDTH: f64 = 312.0;
const LEFT: f64 = 28.0;
const RIGHT: f64 = 304.0;
/// The height of a lane for a mouse, and for touch screens.
const HIGH: f64 = 24.0;
const HIGH_NARROW: f64 = 38.0;

#[derive(Clone, PartialEq, Eq, Debug)]
struct Lane {
    branch: usize,
    /// The row of its parent, and the time at which it leaves the parent.
    fork: Option<(usize, Span)>,
    end: Span,
    /// The times of its own interventions, without those that it shares with its parent.
    interventions: Vec<Span>,
    /// Up to which time this lane is part of the current branch's history.
    past: Option<Span>,
}

impl Lane {
    fn start(&self) -> Span {
        self.fork.map_or(Span(0), |(_, at)| at)
    }
}

/// A lane for each branch that is not deleted, oldest first, and the row of the present moment.
fn lanes(run: &Run) -> (Vec<Lane>, usize) {
    let mut lanes: Vec<Lane> = Vec::new();
    let all = run.branches.iter().enumerate();
    for (number, branch) in all.filter(|(_, branch)| !branch.deleted) {
        let fork = fork_of(run, branch);
        let shared = fork.map_or(0, |fork| fork.done);
        let own = branch.interventions.iter().skip(shared);
        let row = |fork: Fork| {
            let row = lanes.iter().position(|lane| lane.branch == fork.branch)?;
            Some((row, fork.at))
        };
        lanes.push(Lane {
            branch: number,
            fork: fork.and_then(row),
            end: branch.end,
            interventions: own.map(|one| run.since_start(one.time)).collect(),
            past: None,
        });
    }
    let mut now = run.now();
    let here = lanes.iter().position(|lane| lane.branch == run.branch);
    let mut row = here.unwrap_or(0);
    let mut head = row;
    // Before its fork, the past of a branch is that of its parent.
    while let Some(lane) = lanes.get_mut(row) {
        if lane.start() <= now {
            lane.past = Some(now);
        }
        let Some((parent, at)) = lane.fork else { break };
        if now < at {
            head = parent;
        }
        (row, now) = (parent, now.min(at));
    }
    (lanes, head)
}

/// Where a branch leaves the closest parent that is not deleted.
fn fork_of(run: &Run, branch: &Branch) -> Option<Fork> {
    let mut fork = branch.fork?;
    while run.branches[fork.branch].deleted {
        let above = run.branches[fork.branch].fork?;
        fork = Fork {
            branch: above.branch,
            ..above.min(fork)
        };
    }
    Some(fork)
}

#[derive(Clone, Copy)]
struct Scale {
    end: Span,
    high: f64,
}

impl Scale {
    fn x(self, at: Span) -> f64 {
        LEFT + (RIGHT - LEFT) * at.0 as f64 / self.end.0 as f64
    }

    fn y(self, row: usize) -> f64 {
        self.high * (row as f64 + 0.5)
    }

    /// The time at an x coordinate, which may be outside the picture.
    fn time(self, x: f64) -> Span {
        Span(((x - LEFT) / (RIGHT - LEFT) * self.end.0 as f64).max(0.0) as u64)
    }
}

/// The tree of branches. A single branch needs none.
pub(super) fn tree(props: &PanelProps, model: &Model) -> Html {
    let (lanes, head) = lanes(&model.run);
    if lanes.len() < 2 {
        return html! {};
    }
    let end = lanes.iter().map(|lane| lane.end).max();
    let scale = Scale {
        end: end.unwrap_or_default().max(Span(1)),
        high: if props.narrow { HIGH_NARROW } else { HIGH },
    };
    let drawn = (0..lanes.len()).map(|row| drawn_lane(props, model, &lanes, row, scale));
    let foot = scale.high * lanes.len() as f64 + 12.0;
    let now = format!(
        "M{:.1} {:.1}v16",
        scale.x(model.run.now()),
        scale.y(head) - 8.0
    );
    html! {
        <svg id="branch-tree" class="branch-tree" viewBox={format!("0 0 {WIDTH} {}", foot + 3.0)} role="group" aria-label={model.words.get("branch-tree")} data-testid="branch-tree">
            { for drawn }
            <path class="now" d={now} />
            <text class="axis" x={LEFT.to_string()} y={foot.to_string()}>{ "0" }</text>
            <text class="axis last" x={RIGHT.to_string()} y={foot.to_string()}>{ seconds(scale.end.0) }</text>
        </svg>
    }
}

fn drawn_lane(props: &PanelProps, model: &Model, lanes: &[Lane], row: usize, scale: Scale) -> Html {
    let lane = &lanes[row];
    let number = lane.branch;
    let (from, y) = (scale.x(lane.start()), scale.y(row));
    let begin = match lane.fork {
        Some((parent, _)) => format!("M{from:.1} {:.1}V{:.1}q0 6 6 6", scale.y(parent), y - 6.0),
        None => format!("M{from:.1} {y:.1}"),
    };
    // The bend at the fork takes 6 units, also where the lane is shorter.
    let right = |to: Span| scale.x(to).max(from + 6.0);
    let line = |to: Span| format!("{begin}H{:.1}", right(to));
    let past = lane
        .past
        .map(|past| html! { <path class="past" d={line(past.min(lane.end))} /> });
    let here = number == model.run.branch;
    let branches: Vec<usize> = lanes.iter().map(|lane| lane.branch).collect();
    html! {
        <g key={number} id={lane_id(number)} class={classes!("lane", here.then_some("on"))} role="button" tabindex={if here { "0" } else { "-1" }} aria-pressed={here.to_string()} aria-label={label(model, lanes, lane)} data-testid={lane_id(number)} onclick={clicked(props, lane, scale)} onkeydown={pressed(props, row, branches)}>
            <rect x="0" y={(scale.high * row as f64).to_string()} width={WIDTH.to_string()} height={scale.high.to_string()} rx="6" />
            <path class="line" d={line(lane.end)} />{ past }<path class="mk" d={marks(lane, y, scale)} />
            <circle cx={format!("{:.1}", right(lane.end))} cy={y.to_string()} r="3.5" />
            <text x="12" y={(y + 4.0).to_string()}>{ number + 1 }</text>
        </g>
    }
}

/// A stroke for each intervention, or for several at almost the same time.
fn marks(lane: &Lane, y: f64, scale: Scale) -> String {
    let mut marks = String::new();
    let mut last = f64::NEG_INFINITY;
    for x in lane.interventions.iter().map(|at| scale.x(*at)) {
        if last + 1.0 <= x {
            marks += &format!("M{x:.1} {:.1}v10", y - 5.0);
            last = x;
        }
    }
    marks
}

fn label(model: &Model, lanes: &[Lane], lane: &Lane) -> String {
    let name = ("name", compare::name(model, lane.branch).into());
    let end = ("end", seconds(lane.end.0).into());
    let Some((parent, at)) = lane.fork else {
        return model.words.with("branch-first", &[name, end]);
    };
    let parent = ("parent", compare::name(model, lanes[parent].branch).into());
    let from = ("from", seconds(at.0).into());
    model.words.with("branch-fork", &[name, parent, from, end])
}

/// A click on a lane switches to its branch, and to the time below the pointer if the lane has one
/// there.
fn clicked(props: &PanelProps, lane: &Lane, scale: Scale) -> Callback<MouseEvent> {
    let (handle, number) = (props.handle.clone(), lane.branch);
    let times = lane.start()..=lane.end;
    Callback::from(move |event: MouseEvent| {
        let Some(picture) = element("branch-tree") else {
            return;
        };
        let area = picture.get_bounding_client_rect();
        let x = (f64::from(event.client_x()) - area.left()) * WIDTH / area.width().max(1.0);
        let at = scale.time(x);
        handle.act(Timeline::Switch(number));
        if LEFT - 4.0 <= x && times.contains(&at) {
            handle.act(Travel::To(at));
        }
    })
}

fn lane_id(branch: usize) -> String {
    format!("lane-{}", branch + 1)
}

/// Arrow keys go from lane to lane, and Enter switches to the branch.
fn pressed(props: &PanelProps, row: usize, branches: Vec<usize>) -> Callback<KeyboardEvent> {
    props.handle.listener(move |handle, event: KeyboardEvent| {
        let next = match event.key().as_str() {
            "ArrowUp" => row.saturating_sub(1),
            "ArrowDown" => (row + 1).min(branches.len() - 1),
            "Home" => 0,
            "End" => branches.len() - 1,
            "Enter" | " " => {
                handle.act(Timeline::Switch(branches[row]));
                row
            }
            _ => return,
        };
        dom::consume(&event);
        dom::focus(&lane_id(branches[next]));
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use otterkeeper_sim::base::id::NodeId;
    use otterkeeper_web_model::i18n::Lang;
    use otterkeeper_web_model::state::Intervene;

    const fn ms(ms: u64) -> Span {
        Span::from_ms(ms)
    }

    /// Branch 1 runs to 3 s. Branch 2 leaves it at 2 s and runs to 4 s, 3 leaves 2 at 2.5 s, and 4
    /// leaves 1 at 1 s.
    fn grown() -> Model {
        let mut model = Model::new(3, 42, Lang::En);
        model.playback.playing = false;
        let cut = |node: u64| Intervene::CutOrHeal(NodeId(node), NodeId(node % 3 + 1));
        model.seek(ms(500));
        model.update(cut(1));
        model.seek(ms(3_000));
        model.seek(ms(2_000));
        model.update(cut(2));
        model.seek(ms(4_000));
        model.seek(ms(2_500));
        model.update(cut(3));
        model.seek(ms(3_500));
        model.update(Timeline::Switch(0));
        model.seek(ms(1_000));
        model.update(cut(3));
        model.update(cut(2));
        model
    }

    #[test]
    fn each_branch_joins_its_parent_where_it_leaves_it() {
        let mut model = grown();
        let (lanes, head) = lanes(&model.run);
        let left: Vec<_> = lanes.iter().map(|lane| lane.fork).collect();
        assert_eq!(
            left,
            [
                None,
                Some((0, ms(2_000))),
                Some((1, ms(2_500))),
                Some((0, ms(1_000)))
            ]
        );
        let ends: Vec<_> = lanes.iter().map(|lane| lane.end).collect();
        assert_eq!(ends, [ms(3_000), ms(4_000), ms(3_500), ms(1_000)]);
        let interventions: Vec<_> = lanes
            .iter()
            .map(|lane| lane.interventions.clone())
            .collect();
        assert_eq!(
            interventions,
            [
                vec![ms(500)],
                vec![ms(2_000)],
                vec![ms(2_500)],
                vec![ms(1_000); 2]
            ],
            "each intervention is drawn once"
        );
        let past: Vec<_> = lanes.iter().map(|lane| lane.past).collect();
        assert_eq!(past, [Some(ms(1_000)), None, None, Some(ms(1_000))]);
        assert_eq!(head, 3);
        // Before its fork, a branch shares its parent's history.
        model.update(Timeline::Switch(2));
        model.seek(ms(2_200));
        let (lanes, head) = super::lanes(&model.run);
        let past: Vec<_> = lanes.iter().map(|lane| lane.past).collect();
        assert_eq!(past, [Some(ms(2_000)), Some(ms(2_200)), None, None]);
        assert_eq!(head, 1);
    }

    #[test]
    fn the_children_of_a_deleted_branch_keep_what_it_had() {
        let mut model = grown();
        model.update(Timeline::Delete(1));
        let (lanes, head) = lanes(&model.run);
        assert_eq!(lanes.len(), 3);
        assert_eq!((lanes[1].branch, lanes[1].fork), (2, Some((0, ms(2_000)))));
        assert_eq!(lanes[1].interventions, [ms(2_000), ms(2_500)]);
        assert_eq!(head, 2);
        model.update(Timeline::Delete(0));
        let (lanes, _) = super::lanes(&model.run);
        assert_eq!(lanes[0].fork, None);
        assert_eq!(lanes[0].interventions, [ms(500), ms(2_000), ms(2_500)]);
        assert_eq!(lanes[1].fork, None);
    }
}
