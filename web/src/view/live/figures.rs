//! The last hour of a member as small plots.

use yew::prelude::*;

use super::bytes;
use crate::state::Model;
use crate::state::live::Live;

/// The size of a plot, in the units of its view box.
const WIDTH: f64 = 320.0;
const HEIGHT: f64 = 48.0;

/// What is plotted: the server's name for it, and the key of its name here.
const FIGURES: [(&str, &str); 9] = [
    ("writes", "figure-writes"),
    ("reads", "figure-reads"),
    ("write_ms", "figure-write-ms"),
    ("write_p99_ms", "figure-write-p99"),
    ("read_ms", "figure-read-ms"),
    ("sync_ms", "figure-sync-ms"),
    ("sync_p99_ms", "figure-sync-p99"),
    ("sessions", "live-sessions"),
    ("memory_bytes", "live-memory"),
];

pub(super) fn side(model: &Model, live: &Live) -> Html {
    let words = &model.words;
    let Some(told) = live.told.first() else {
        return html! { <p class="empty">{ words.get("live-begins") }</p> };
    };
    let refused = told.at("message").text();
    if !refused.is_empty() {
        return html! { <p class="quote bad">{ refused }</p> };
    }
    let title = words.with("live-hour", &[("node", told.at("id").count().into())]);
    let plots = FIGURES.iter().map(|(name, key)| {
        let values = told.at(name).numbers();
        let most = values.iter().flatten().fold(0.0, |most: f64, value| most.max(*value));
        let say = |value: f64| match *name {
            "memory_bytes" => bytes(value as u64),
            _ if name.ends_with("_ms") => format!("{value:.2} ms"),
            _ if value.fract() != 0.0 && value < 10.0 => format!("{value:.1}"),
            _ => format!("{value:.0}"),
        };
        let last = values.iter().rev().flatten().next();
        let last = last.map_or_else(|| "\u{2013}".to_owned(), |value| say(*value));
        html! {
            <figure key={*key} data-testid={*key}><figcaption>{ words.get(key) }<b>{ last }</b><small>{ format!("\u{2264} {}", say(most)) }</small></figcaption>
                <svg class="figure" viewBox={format!("0 0 {WIDTH} {HEIGHT}")} preserveAspectRatio="none" aria-hidden="true"><path d={line(&values, most)} /></svg>
            </figure>
        }
    });
    let plots: Vec<Html> = plots.collect();
    html! { <><div class="title">{ title }</div>{ plots }</> }
}

/// The path of a plot. Where nothing was measured, it has a gap.
fn line(values: &[Option<f64>], most: f64) -> String {
    let step = WIDTH / (values.len().max(2) - 1) as f64;
    let (mut path, mut pen) = (String::new(), 'M');
    for (place, value) in values.iter().enumerate() {
        let Some(value) = value else {
            pen = 'M';
            continue;
        };
        let (x, y) = (
            place as f64 * step,
            HEIGHT - 2.0 - value / most.max(1e-9) * (HEIGHT - 4.0),
        );
        path += &format!("{pen}{x:.1} {y:.1}");
        pen = 'L';
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_not_measured_is_a_gap() {
        let values = [Some(0.0), Some(2.0), None, Some(1.0), Some(1.0)];
        let path = line(&values, 2.0);
        assert_eq!(path, "M0.0 46.0L80.0 2.0M240.0 24.0L320.0 24.0");
        assert_eq!(line(&[], 0.0), "");
    }
}
