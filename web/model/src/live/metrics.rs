//! The last hour of every member, as series for charts.

use std::rc::Rc;

use litemap::LiteMap;
use otterkeeper_api::figures::Samples;

use super::json::{ApiError, Reply};

/// A member's values of one metric, newest last; `None` where nothing was measured.
pub(crate) type Series = (u64, Vec<Option<f64>>);

/// Selects one metric from a member's samples.
pub type Metric = fn(&Samples) -> Vec<Option<f64>>;

/// What each member has answered.
#[derive(Default)]
pub struct Metrics(pub LiteMap<u64, Reply<Samples>>);

impl Metrics {
    /// The members that have not sent their metrics, each with the reason.
    pub fn missing(&self) -> impl Iterator<Item = (u64, &ApiError)> {
        self.0
            .iter()
            .filter_map(|(id, one)| Some((*id, one.as_ref().err()?)))
    }

    pub fn chart(&self, metric: Metric) -> Rc<Chart> {
        let most = |of: fn(&Samples) -> u64| self.0.values().flatten().map(of).fold(0, u64::max);
        let series = self.0.iter();
        let series = series.map(|(id, one)| (*id, one.as_ref().map(metric).unwrap_or_default()));
        let (until_ms, every_s) = (most(|one| one.until_ms), most(|one| one.every_s));
        Rc::new(Chart::new(series.collect(), until_ms, every_s * 1_000))
    }
}

#[derive(PartialEq)]
pub struct Chart {
    /// One series per member, all of the same length.
    pub series: Vec<Series>,
    pub len: usize,
    /// The top of the axis: a round number that no value exceeds.
    pub top: f64,
    until_ms: u64,
    every_ms: u64,
}

impl Chart {
    /// Lines the series up at their ends: all were requested together, whatever the members' clocks
    /// say.
    fn new(mut series: Vec<Series>, until_ms: u64, every_ms: u64) -> Self {
        let lengths = series.iter().map(|(_, values)| values.len());
        let len = lengths.fold(2, usize::max);
        for (_, values) in &mut series {
            values.splice(..0, vec![None; len - values.len()]);
        }
        let values = series.iter().flat_map(|(_, values)| values).flatten();
        let most = values.copied().fold(0.0, f64::max);
        let mut unit = 0.1;
        while unit * 10.0 < most {
            unit *= 10.0;
        }
        let mut tops = [2.0, 4.0, 6.0, 8.0].into_iter().map(|step| step * unit);
        let top = tops.find(|top| 0.0 < most && most <= *top);
        Self {
            series,
            len,
            top: top.unwrap_or(unit * 10.0),
            until_ms,
            every_ms,
        }
    }

    /// The time of the samples at an index.
    pub const fn time_ms(&self, place: usize) -> u64 {
        let age = (self.len - 1 - place) as u64 * self.every_ms;
        self.until_ms.saturating_sub(age)
    }

    /// Two SVG paths in a box of 100 by 100: the line of a series, with a gap where nothing was
    /// measured, and a dot for each value between two gaps.
    pub fn paths(&self, values: &[Option<f64>]) -> [String; 2] {
        let (mut line, mut dots) = (String::new(), String::new());
        let is_known = |place: usize| values.get(place).is_some_and(Option::is_some);
        for (place, value) in values.iter().enumerate() {
            let Some(value) = value else { continue };
            let (x, y) = (self.percent(place), 100.0 - value / self.top * 100.0);
            let point = format!("{x:.1} {y:.1}");
            match (0 < place && is_known(place - 1), is_known(place + 1)) {
                (true, _) => line += &format!("L{point}"),
                (false, true) => line += &format!("M{point}"),
                (false, false) => dots += &format!("M{point}h0"),
            }
        }
        [line, dots]
    }

    /// The horizontal position of a sample index, in per cent.
    pub fn percent(&self, place: usize) -> f64 {
        place as f64 * 100.0 / (self.len - 1) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restarted_member_ends_with_the_others_and_what_was_not_measured_is_a_gap() {
        let old = vec![Some(0.0), Some(40.0), None, Some(20.0), Some(20.0)];
        let chart = Chart::new(vec![(1, old), (2, vec![Some(10.0)])], 90_000, 10_000);
        let [first, second] = [0, 1].map(|place| chart.paths(&chart.series[place].1));
        assert_eq!(first, ["M0.0 100.0L25.0 0.0M75.0 50.0L100.0 50.0", ""]);
        assert_eq!(second, ["", "M100.0 75.0h0"]);
        assert_eq!([chart.time_ms(0), chart.time_ms(4)], [50_000, 90_000]);
    }

    #[test]
    fn the_axis_ends_at_a_round_number() {
        let top = |most| Chart::new(vec![(1, vec![Some(most)])], 0, 0).top;
        assert_eq!([0.0, 0.3, 41.0, 900.0].map(top), [1.0, 0.4, 60.0, 1_000.0]);
    }
}
