//! Text in a picture, which neither wraps nor shrinks by itself.

use yew::prelude::*;

use crate::geometry::Point;

/// At most so many columns of a text. A character that is not ASCII counts twice, as Hangul is that wide.
pub(super) fn clipped(text: &str, columns: usize) -> String {
    let width = |letter: char| 2 - usize::from(letter.is_ascii());
    if text.chars().map(width).sum::<usize>() <= columns {
        return text.to_owned();
    }
    let mut used = 0;
    let fits = |letter: &char| {
        used += width(*letter);
        used < columns
    };
    text.chars().take_while(fits).chain(['\u{2026}']).collect()
}

pub(super) fn text(class: &'static str, spot: Point, text: impl Into<Html>) -> Html {
    html! { <text {class} x={format!("{:.0}", spot.x)} y={format!("{:.0}", spot.y)}>{ text.into() }</text> }
}

/// A rounded rectangle around a point.
pub(super) fn plate(class: &'static str, middle: Point, size: Point, radius: u8) -> Html {
    let number = |number: f64| format!("{number:.0}");
    let corner = middle.plus(-size.x / 2.0, -size.y / 2.0);
    html! { <rect {class} x={number(corner.x)} y={number(corner.y)} width={number(size.x)} height={number(size.y)} rx={radius.to_string()} /> }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_is_cut_says_so() {
        assert_eq!(clipped("squid", 5), "squid");
        assert_eq!(clipped("squids", 5), "squi\u{2026}");
        assert_eq!(
            clipped("\u{c218}\u{b2ec}\u{c218}", 5),
            "\u{c218}\u{b2ec}\u{2026}"
        );
    }
}
