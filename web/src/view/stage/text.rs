//! SVG text and its rounded backgrounds.

use otterkeeper_web_model::layout::geometry::Point;
pub(super) use otterkeeper_web_model::layout::text::clipped;
use yew::prelude::*;

pub(super) fn text(class: &'static str, spot: Point, text: impl Into<Html>) -> Html {
    html! { <text {class} x={format!("{:.0}", spot.x)} y={format!("{:.0}", spot.y)}>{ text.into() }</text> }
}

/// A rounded rectangle around a point.
pub(super) fn plate(class: &'static str, middle: Point, size: Point, radius: u8) -> Html {
    let number = |number: f64| format!("{number:.0}");
    let corner = middle.plus(-size.x / 2.0, -size.y / 2.0);
    html! { <rect {class} x={number(corner.x)} y={number(corner.y)} width={number(size.x)} height={number(size.y)} rx={radius.to_string()} /> }
}
