//! Fits text into a picture, where it neither wraps nor shrinks by itself.

/// The columns that a character takes. Hangul and the scripts after it in Unicode are twice as
/// wide.
fn width(letter: char) -> usize {
    1 + usize::from('\u{2e80}' <= letter)
}

pub fn columns_of(text: &str) -> usize {
    text.chars().map(width).sum()
}

/// Truncates a string to this many columns.
pub fn clipped(text: &str, columns: usize) -> String {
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
