//! The chart of the calls: a lane for each client, a bar for each call, and the faults in the
//! background.

use litemap::LiteMap;
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::sim::ClientId;
use otterkeeper_web_model::command;
use otterkeeper_web_model::i18n::{Word, seconds};
use otterkeeper_web_model::state::Model;
use otterkeeper_web_model::wording;
use yew::prelude::*;

use super::bands::{Band, bands};
use super::{Bar, LEFT, WIDTH, commits, committed, go, moment, plot};
use crate::model_handle::PanelProps;

/// The height of a bar with its gap, and of a strip that names a fault.
const BAR: f64 = 11.0;
const STRIP: f64 = 14.0;
/// The maximum number of lanes, and of rows per lane.
const LANES: usize = 12;
const ROWS: usize = 3;

/// The position of each bar. Overlapping calls of one client are stacked.
struct Layout<'a> {
    /// For each client, when each of its rows is free again.
    lanes: LiteMap<ClientId, Vec<Time>>,
    /// The bars with their rows.
    bars: Vec<(&'a Bar<'a>, usize)>,
    /// Clients for which there is no lane.
    without: Vec<ClientId>,
}

impl<'a> Layout<'a> {
    fn of(bars: &'a [Bar<'a>]) -> Self {
        let mut layout = Self {
            lanes: LiteMap::new(),
            bars: Vec::new(),
            without: Vec::new(),
        };
        for bar in bars {
            if layout.lanes.len() == LANES && !layout.lanes.contains_key(&bar.client) {
                layout.without.push(bar.client);
                continue;
            }
            let rows = layout.lanes.entry(bar.client).or_default();
            let free = rows.iter().position(|free| *free <= bar.call.invoked);
            let row = free.unwrap_or(rows.len()).min(ROWS - 1);
            let end = bar.end.unwrap_or(Time::NEVER);
            match rows.get_mut(row) {
                Some(free) => *free = end.max(*free),
                None => rows.push(end),
            }
            layout.bars.push((bar, row));
        }
        layout.without.sort_unstable();
        layout.without.dedup();
        layout
    }
}

pub(super) fn chart(props: &PanelProps, model: &Model, bars: &[Bar<'_>]) -> Html {
    let words = &model.words;
    let Some(first) = bars.first() else {
        return html! {};
    };
    let now = model.run.now();
    let from = match model.panels.window {
        0 => model.run.since_start(first.call.invoked),
        seconds => Span(now.0.saturating_sub(u64::from(seconds) * 1_000_000)),
    };
    let bands = bands(model, from);
    let axis = axis(model, bars, &bands, (from, now));
    let x = |at: Span| LEFT + (WIDTH - LEFT) * axis.part(at);
    let layout = Layout::of(bars);
    let top = STRIP * bands.len() as f64 + 4.0;
    let mut bottom = top;
    let mut tops: LiteMap<ClientId, f64> = LiteMap::new();
    let names = layout.lanes.iter().map(|(client, rows)| {
        let height = rows.len() as f64 * BAR + 7.0;
        tops.insert(*client, bottom + 3.0);
        let (line, middle) = (bottom, bottom + height / 2.0);
        bottom += height;
        html! {
            <g key={client.0}><path class="lane" d={format!("M0 {line:.1}H{WIDTH}")} /><text class="who" x="10" y={format!("{:.1}", middle + 4.0)}>{ wording::client_name(*client) }</text></g>
        }
    });
    let commits = commits(model);
    let names: Vec<Html> = names.collect();
    let drawn = layout.bars.iter().map(|(bar, row)| {
        let y = tops.get(&bar.client).copied().unwrap_or(top) + *row as f64 * BAR;
        drawn_bar(model, bar, &commits, y, &x)
    });
    let without = (!layout.without.is_empty()).then(|| {
        let n = Word::Count(layout.without.len() as u64);
        html! { <p class="sub" data-testid="without-lane">{ words.with("history-without", &[("n", n)]) }</p> }
    });
    let label = args![n = layout.lanes.len() as u64];
    let height = bottom + 16.0;
    html! {
        <>
        <svg class="chart" viewBox={format!("0 0 {WIDTH} {height:.0}")} role="img" aria-label={words.with("history-chart", &label)} data-testid="history" onclick={go(props)}>
            { strips(&bands, bottom, &x) }{ names }<path class="lane" d={format!("M0 {bottom:.1}H{WIDTH}")} />{ for drawn }
            <text class="tick" x={LEFT.to_string()} y={format!("{:.1}", bottom + 12.0)}>{ seconds(from.0) }</text>
            <text class="tick end" x={WIDTH.to_string()} y={format!("{:.1}", bottom + 12.0)}>{ seconds(now.0) }</text>
        </svg>
        { for without }
        { plot::plot(model, bars, x) }
        </>
    }
}

/// An axis on which every call and every fault has room.
fn axis(model: &Model, bars: &[Bar<'_>], bands: &[Band], (from, to): (Span, Span)) -> Axis {
    let calls = bars.iter().flat_map(|bar| {
        let end = bar.end.map_or(to, |end| model.run.since_start(end));
        [model.run.since_start(bar.call.invoked), end]
    });
    let faults = bands.iter().flat_map(|band| [band.from, band.to]);
    Axis::of(from, to, calls.chain(faults))
}

/// The faults, as strips with names at the top and shadows behind the bars.
fn strips(bands: &[Band], bottom: f64, x: &impl Fn(Span) -> f64) -> Vec<Html> {
    let strips = bands.iter().enumerate().map(|(row, band)| {
        let (left, right) = (x(band.from), x(band.to));
        let (left, wide) = (format!("{left:.1}"), format!("{:.1}", (right - left).max(2.0)));
        let y = (row as f64 * STRIP).to_string();
        html! {
            <g key={row}>
                <rect class="band" x={left.clone()} y="0" width={wide.clone()} height={format!("{bottom:.1}")} />
                <svg x={left} {y} width={wide} height={STRIP.to_string()}><rect class="strip" width="100%" height="13" rx="2" /><text x="4" y="10">{ &band.text }</text></svg>
                <title>{ &band.text }</title>
            </g>
        }
    });
    strips.collect()
}

/// The bar of a call, with a mark at the moment at which its write was committed.
fn drawn_bar(
    model: &Model,
    bar: &Bar<'_>,
    commits: &[(u64, Span)],
    y: f64,
    x: &impl Fn(Span) -> f64,
) -> Html {
    let left = x(model.run.since_start(bar.call.invoked));
    let end = bar
        .end
        .map_or(model.run.now(), |end| model.run.since_start(end));
    let width = (x(end) - left).max(3.0);
    let class = classes!(
        "bar",
        bar.state,
        bar.write.then_some("write"),
        bar.behind.is_some().then_some("behind")
    );
    let key = format!("{}-{}", bar.client.0, bar.call.tag);
    let client = wording::client_name(bar.client);
    let title = format!("{client}: {}", command::typed(&bar.call.request));
    let point = committed(bar, commits).map(|(_, at)| html! { <path class="point" data-testid="point" d={format!("M{:.1} {:.1}v13", x(at), y - 2.0)} /> });
    html! {
        <g {key}><rect {class} x={format!("{left:.1}")} y={format!("{y:.1}")} width={format!("{width:.1}")} height="9" rx="2" data-at={moment(model, bar).0.to_string()}>
            <title>{ title }</title>
        </rect>{ for point }</g>
    }
}

/// A time axis that is stretched where much happens: a call takes milliseconds, but the next one
/// can come seconds later.
struct Axis {
    /// Moments, and how far along the axis each is, from 0 to 1.
    stops: Vec<(u64, f64)>,
}

impl Axis {
    fn of(from: Span, to: Span, turns: impl Iterator<Item = Span>) -> Self {
        let within = turns.map(|at| at.0.clamp(from.0, to.0));
        let mut moments: Vec<u64> = within.chain([from.0, to.0]).collect();
        moments.sort_unstable();
        moments.dedup();
        // Half of the width follows the clock. The other half is divided equally between the
        // moments.
        let all = (to.0 - from.0).max(1) as f64;
        let gaps = moments.len().saturating_sub(1).max(1) as f64;
        let stop = |(place, at): (usize, &u64)| {
            let clock = (at - from.0) as f64 / all;
            (*at, (clock + place as f64 / gaps) / 2.0)
        };
        Self {
            stops: moments.iter().enumerate().map(stop).collect(),
        }
    }

    fn part(&self, at: Span) -> f64 {
        let next = self.stops.partition_point(|(stop, _)| *stop < at.0);
        match (self.stops.get(next.wrapping_sub(1)), self.stops.get(next)) {
            (Some((before, low)), Some((after, high))) => {
                let share = (at.0 - before) as f64 / (after - before).max(1) as f64;
                low + (high - low) * share
            }
            (None, Some((_, first))) => *first,
            _ => 1.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_stretched_and_never_turned_back() {
        let turns = [2_000, 2_010, 2_020, 900_000].map(Span);
        let axis = Axis::of(Span(1_000), Span(1_001_000), turns.into_iter());
        let parts: Vec<f64> = [
            0, 1_000, 2_000, 2_010, 2_020, 500_000, 900_000, 1_001_000, 9_000_000,
        ]
        .into_iter()
        .map(|at| axis.part(Span(at)))
        .collect();
        assert!(parts.is_sorted(), "{parts:?}");
        assert_eq!((parts[0], parts[8]), (0.0, 1.0));
        assert!(
            0.1 < parts[4] - parts[3],
            "ten microseconds have room: {parts:?}"
        );
    }
}
