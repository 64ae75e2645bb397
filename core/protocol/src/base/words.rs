//! The words of a command line, for the shell and for the page's console.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

/// Whether a character separates words. As in zkCli, only ASCII whitespace does.
const fn is_blank(letter: char) -> bool {
    matches!(letter, ' ' | '\t'..='\r')
}

/// Splits a line into words as zkCli does: a quote keeps blanks together only at the beginning of a
/// word, and within a word quotes and backslashes are data, so that JSON can be pasted. Beyond
/// zkCli, a backslash quotes a blank and, within double quotes, a double quote.
///
/// # Errors
/// If a quote is not closed.
pub fn split(line: &str) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    let mut rest = line.trim_start_matches(is_blank);
    while !rest.is_empty() {
        let (word, after) = first_word(rest);
        words.push(word);
        let after = after.map_err(|quote| format!("missing closing quote ({quote})"))?;
        rest = after.trim_start_matches(is_blank);
    }
    Ok(words)
}

/// The word that is being typed at the end of a line, and the offset at which it begins.
#[must_use]
pub fn last_word(line: &str) -> (usize, String) {
    let mut rest = line;
    loop {
        rest = rest.trim_start_matches(is_blank);
        match first_word(rest) {
            (word, Ok("") | Err(_)) => return (line.len() - rest.len(), word),
            (_, Ok(after)) => rest = after,
        }
    }
}

/// Parses the first word of a string. Also returns the rest, or the quote character if it is not
/// closed.
fn first_word(text: &str) -> (String, Result<&str, char>) {
    let mut word = String::new();
    let mut letters = text.chars();
    if let Some(quote @ ('"' | '\'')) = text.chars().next() {
        letters.next();
        loop {
            match letters.next() {
                None => return (word, Err(quote)),
                Some(letter) if letter == quote => break,
                Some('\\') if quote == '"' && letters.as_str().starts_with('"') => {
                    word.extend(letters.next());
                }
                Some(letter) => word.push(letter),
            }
        }
    }
    loop {
        let rest = letters.as_str();
        match letters.next() {
            Some('\\') if letters.as_str().starts_with(is_blank) => word.extend(letters.next()),
            Some(letter) if !is_blank(letter) => word.push(letter),
            _ => return (word, Ok(rest)),
        }
    }
}

/// Quotes a word so that [`split`] returns it unchanged.
#[must_use]
pub fn quoted(word: &str) -> String {
    let is_special = |letter: char| is_blank(letter) || matches!(letter, '"' | '\'' | '\\');
    if !word.is_empty() && !word.contains(is_special) {
        return word.into();
    }
    if !word.contains('\'') {
        return format!("'{word}'");
    }
    // After a closing quote, only blanks have a meaning.
    let mut escaped = String::from("''");
    for letter in word.chars() {
        escaped.extend(is_blank(letter).then_some('\\'));
        escaped.push(letter);
    }
    escaped
}

#[cfg(test)]
mod tests {
    use alloc::borrow::ToOwned;

    use super::*;

    #[test]
    fn quotes_and_backslashes() {
        let words = |line: &str| split(line).map_err(|_| ());
        let check = |line, expected: &[&str]| {
            let expected = expected.iter().map(|word| (*word).to_owned()).collect();
            assert_eq!(words(line), Ok(expected), "{line}");
        };
        check("", &[]);
        check("  get   /a ", &["get", "/a"]);
        check(r#"set /a "two words""#, &["set", "/a", "two words"]);
        check(r#"set /a """#, &["set", "/a", ""]);
        check(r#"set /a 'a "b" \c'"#, &["set", "/a", r#"a "b" \c"#]);
        check(r#"set /a "a \"b\"""#, &["set", "/a", r#"a "b""#]);
        check(r"set /a\ b x", &["set", "/a b", "x"]);
        check(r#"set /a "C:\new dir""#, &["set", "/a", r"C:\new dir"]);
        for data in [
            r#"[{"host":"cache.example","port":6379}]"#,
            r#"{"version":1,"partitions":{"0":[1,2]}}"#,
            r"C:\data\new\",
            r"^[a-z]+\.[0-9]+$",
            "it's",
            r#"\"x\""#,
        ] {
            let expected = ["set", "/a", data].map(str::to_owned).to_vec();
            assert_eq!(words(&format!("set /a {data}")), Ok(expected));
        }
        assert_eq!(words("set /a 'x"), Err(()));
        check("\u{3000}a\u{a0}b\u{b}c", &["\u{3000}a\u{a0}b", "c"]);
    }

    #[test]
    fn the_last_word_may_be_unfinished() {
        for (line, start, word) in [
            ("", 0, ""),
            ("get ", 4, ""),
            ("get /a", 4, "/a"),
            (r"get /a\ b", 4, "/a b"),
            ("get '/a b", 4, "/a b"),
            ("get '/a b'/c", 4, "/a b/c"),
        ] {
            assert_eq!(last_word(line), (start, word.into()), "{line}");
        }
    }
}
