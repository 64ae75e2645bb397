//! Text in a picture, which neither wraps nor shrinks by itself.

use otterkeeper_web_model::layout::geometry::Point;
use yew::prelude::*;

/// The columns that a character takes. Hangul and the scripts after it in Unicode are twice as wide.
fn width(letter: char) -> usize {
    1 + usize::from('\u{2e80}' <= letter)
}

pub(super) fn columns_of(text: &str) -> usize {
    text.chars().map(width).sum()
}

/// A text in lines of at most so many columns, broken between words.
pub(super) fn wrapped(text: &str, columns: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if columns_of(line) + columns_of(word) < columns => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// At most so many columns of a text.
pub(super) fn clipped(text: &str, columns: usize) -> String {
    if columns_of(text) <= columns {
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
    fn lines_break_between_words() {
        assert_eq!(wrapped("an old sea otter", 6), ["an old", "sea", "otter"]);
    }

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
