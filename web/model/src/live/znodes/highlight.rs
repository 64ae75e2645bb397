//! Colours and marks for the editor's text. They never change a character of it.

use std::collections::BTreeSet;

/// Splits a line of JSON, valid or not, into pieces with their CSS classes.
pub fn tokens(mut line: &str) -> Vec<(Option<&'static str>, &str)> {
    let is_word = |char: char| char.is_ascii_alphanumeric() || matches!(char, '-' | '+' | '.');
    let mut tokens = Vec::new();
    while !line.is_empty() {
        let (class, end) = if line.starts_with('"') {
            let end = string_end(line);
            let is_key = line[end..].trim_start().starts_with(':');
            (Some(if is_key { "zb-key" } else { "zb-string" }), Some(end))
        } else if line.starts_with(is_word) {
            (Some("zb-literal"), line.find(|char| !is_word(char)))
        } else {
            (None, line.find(|char| char == '"' || is_word(char)))
        };
        let (token, rest) = line.split_at(end.unwrap_or(line.len()));
        tokens.push((class, token));
        line = rest;
    }
    tokens
}

/// The end of the JSON string at the start of a line.
fn string_end(line: &str) -> usize {
    let mut is_escaped = true;
    let end = line.bytes().position(|byte| {
        let ends = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        ends
    });
    end.map_or(line.len(), |end| end + 1)
}

/// For each line of `text`, whether it is new or changed.
pub fn changed_lines(base: &str, text: &str) -> Vec<bool> {
    let (old, new) = (base.split('\n'), text.split('\n'));
    if old.clone().count() == new.clone().count() {
        return old.zip(new).map(|(old, new)| old != new).collect();
    }
    let known: BTreeSet<&str> = old.collect();
    new.map(|line| !known.contains(line)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_add_up_to_the_line() {
        let found = tokens(r#"{"a\"" : -1.10,"\\"}"#);
        let expected = [
            (None, "{"),
            (Some("zb-key"), r#""a\"""#),
            (None, " : "),
            (Some("zb-literal"), "-1.10"),
            (None, ","),
            (Some("zb-string"), r#""\\""#),
            (None, "}"),
        ];
        assert_eq!(found, expected);
        for odd in ["\"", "\"\\", "\u{d55c}\"\\\u{d55c}"] {
            let pieces = tokens(odd).into_iter().map(|(_, piece)| piece);
            assert_eq!(pieces.collect::<String>(), odd);
        }
    }

    #[test]
    fn an_inserted_line_marks_only_itself() {
        assert_eq!(changed_lines("a\nb", "a\nx\nb"), [false, true, false]);
        assert_eq!(changed_lines("a\nb", "b\nb"), [true, false]);
    }
}
