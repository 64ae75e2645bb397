//! The scenery: water, the raft or its pieces, and what each piece can do.

use core::fmt::Write;

use otterkeeper_web_model::layout::geometry::{Point, at};
use otterkeeper_web_model::layout::{Aspect, Channel, Island, Layout};
use otterkeeper_web_model::state::{IslandLabel, Model};
use yew::prelude::*;

use super::text::{plate, text};

/// How much shorter each log is than its neighbours, so that no two rafts look machine-made.
const UNEVEN: [f64; 7] = [4.0, 11.0, 0.0, 8.0, 2.0, 13.0, 6.0];

#[derive(Clone, PartialEq, Properties)]
pub(super) struct LogsProps {
    pub(super) size: Point,
    /// About how thick a log is.
    pub(super) thickness: f64,
    /// Whether the left and the right ends have broken off.
    pub(super) broken: [bool; 2],
}

pub(super) fn scenery(model: &Model, layout: &Layout) -> Html {
    let shoal = layout.islands.first().filter(|_| !layout.is_split());
    let shoal = shoal.map(|raft| plate("shoal", raft.middle, raft.size.plus(56.0, 28.0), 120));
    let islands = layout.islands.iter().enumerate().map(|(place, island)| {
        let borders = |side: f64| {
            let edge = island.middle.plus(side * island.size.x / 2.0, 0.0);
            let is_beside = |channel: &Channel| channel.is_upright && channel.middle.distance(edge) < channel.width;
            layout.channels.iter().any(is_beside)
        };
        let tilt = f64::from(layout.is_split()) * [-1.5, 2.0][place % 2];
        html! {
            <g key={place} class="island" transform={format!("{} rotate({tilt})", island.middle.translate())}>
                <Logs size={island.size} thickness=35.0 broken={[-1.0, 1.0].map(borders)} />
            </g>
        }
    });
    let labels = layout.islands.iter().filter(|_| layout.is_split());
    html! {
        <g class="scenery">
            { waves(layout.size) }{ for shoal }
            <g class="channels">{ for layout.channels.iter().map(channel) }</g>
            <g>{ for islands }</g>
            <g class="sides">{ for labels.map(|island| label(model, island, layout)) }</g>
        </g>
    }
}

pub(super) fn waves(size: Point) -> Html {
    let spots = [(-0.39, -0.47), (-0.45, -0.37), (0.38, -0.49), (0.43, -0.36)];
    let spots = spots
        .into_iter()
        .flat_map(|(x, y)| [(x, y), (-x - 0.01, -y)]);
    let wave = |(x, y)| format!("M{}q5-5 10 0t10 0 10 0", at(x * size.x, y * size.y).pair());
    html! { <path class="wave" d={spots.map(wave).collect::<String>()} /> }
}

/// Logs side by side around the origin, tied with ropes.
#[component]
pub(super) fn Logs(raft: &LogsProps) -> Html {
    let count = (raft.size.y / raft.thickness).round().max(1.0);
    let pitch = raft.size.y / count;
    let (thick, scale) = (pitch - 2.0, pitch / 35.0);
    let (mut logs, mut ropes, mut grain) = (String::new(), String::new(), String::new());
    for place in 0..count as usize {
        let y = place as f64 * pitch - raft.size.y / 2.0;
        let rounded = ((y + pitch / 2.0) / raft.size.y * 2.0).powi(2) * raft.size.x / 16.0;
        // Each end runs clockwise: up on the left, down on the right.
        for (end, side) in [(0, -1.0), (1, 1.0)] {
            let uneven = UNEVEN[(place + end * 3) % UNEVEN.len()] * scale;
            let inset = if raft.broken[end] {
                uneven
            } else {
                rounded + uneven / 2.0
            };
            let x = side * (raft.size.x / 2.0 - thick / 4.0 - inset);
            let start = at(x, y + thick * (1 - end) as f64).pair();
            let _ = write!(logs, "{}{start}", ["M", "L"][end]);
            if raft.broken[end] {
                for splinter in [-11.0, 14.0, -15.0, 12.0] {
                    let _ = write!(logs, "l{}", at(side * splinter, side * thick / 4.0).pair());
                }
                continue;
            }
            let _ = write!(
                logs,
                "a{0:.1} {0:.1} 0 0 1 0 {1:.1}",
                thick / 2.0,
                side * thick
            );
            let knot = at(
                side * (raft.size.x * 7.0 / 16.0 - 26.0 * scale) - 3.0,
                y + 2.0,
            );
            let _ = write!(ropes, "M{0}v{1:.1}m6 0v-{1:.1}", knot.pair(), thick - 4.0);
        }
        logs += "z";
        let streak = at(
            (UNEVEN[place % UNEVEN.len()] - 8.0) * raft.size.x / 28.0,
            y + thick * 0.4,
        );
        let _ = write!(grain, "M{}h{:.0}", streak.pair(), 34.0 * scale);
    }
    html! {
        <>
            <path class="wake" transform="translate(0 6)" d={logs.clone()} /><path class="timber" d={logs} />
            <path class="grain" d={grain} /><path class="rope" d={ropes} />
        </>
    }
}

/// Three ever deeper bands of winding water.
fn channel(channel: &Channel) -> Html {
    // The round end must not reach the headline, and water across the stage has no ends in sight.
    let (start, length) = if channel.is_upright {
        (channel.width / 2.0 - channel.length / 2.0, channel.length)
    } else {
        (-channel.length, channel.length * 2.0)
    };
    let (bend, wave) = (channel.width / 7.0, length / 4.0);
    let d = format!("M0 {start:.0}q{bend:.0} {:.0} 0 {wave:.0}", wave / 2.0)
        + &format!("t0 {wave:.0}").repeat(3);
    let turn = if channel.is_upright { 0 } else { 90 };
    let band = |(class, part): (&'static str, f64)| {
        html! { <path {class} d={d.clone()} stroke-width={format!("{:.0}", channel.width * part)} /> }
    };
    html! {
        <g class="channel" transform={format!("{} rotate({turn})", channel.middle.translate())}>
            { for [("outer", 1.2), ("middle", 0.9), ("inner", 0.6)].map(band) }
        </g>
    }
}

/// Whether an island has a majority. Only nodes that run and may vote count.
fn label(model: &Model, island: &Island, layout: &Layout) -> Html {
    let (aspect, growth, words) = (
        layout.aspect,
        model.stage.text_growth(layout.size),
        &model.words,
    );
    let IslandLabel {
        name,
        meaning,
        up,
        all,
    } = model.island_label(&island.nodes);
    let count = words.with("island-count", &args![up = up as u64, all = all as u64]);
    let has_room = (190.0 + 14.0 * all as f64) * growth <= island.size.x;
    let dots = has_room.then(|| "\u{25cf}".repeat(up) + &"\u{25cb}".repeat(all.saturating_sub(up)));
    let top = island.middle.plus(
        0.0,
        -island.size.y / 2.0 - aspect.pick([9.0, 9.0, 9.0, 6.0]),
    );
    let is_wide = aspect == Aspect::Wide;
    let title = html! { <><tspan class={aspect.pick(["large", "", "", "least"])}>{ words.get(name) }</tspan>{ " " }<tspan class={classes!("count", (aspect == Aspect::Short).then_some("least"))}>{ for dots }{ " " }{ count }</tspan></> };
    html! {
        <g data-testid={name}>
            { text("side", top.plus(0.0, if is_wide { -21.0 } else { 0.0 }), title) }
            { for is_wide.then(|| text("small mid", top, words.get(meaning))) }
        </g>
    }
}
