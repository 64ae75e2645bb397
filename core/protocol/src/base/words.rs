//! The words of a command line, for the shell and for the page's console.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

/// Splits a line into words as zkCli does: a quote keeps blanks together only at the beginning of a word, and within a
/// word quotes and backslashes are data, so that JSON can be pasted. Beyond zkCli, a backslash quotes a blank and, within
/// double quotes, a double quote.
///
/// # Errors
/// If a quote is not closed.
pub fn split(line: &str) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    let mut letters = line.trim_start().chars().peekable();
    while letters.peek().is_some() {
        let mut word = String::new();
        if let Some(quote) = letters.next_if(|letter| matches!(letter, '"' | '\'')) {
            loop {
                match letters.next() {
                    None => return Err(format!("missing closing quote ({quote})")),
                    Some(letter) if letter == quote => break,
                    Some('\\') if quote == '"' => {
                        word.push(letters.next_if_eq(&'"').unwrap_or('\\'));
                    }
                    Some(letter) => word.push(letter),
                }
            }
        }
        while let Some(letter) = letters.next_if(|letter| !letter.is_whitespace()) {
            let blank = match letter {
                '\\' => letters.next_if(|letter| letter.is_whitespace()),
                _ => None,
            };
            word.push(blank.unwrap_or(letter));
        }
        words.push(word);
        while letters.next_if(|letter| letter.is_whitespace()).is_some() {}
    }
    Ok(words)
}

/// Writes a word so that [`split`] gives it back.
#[must_use]
pub fn quoted(word: &str) -> String {
    let is_special = |letter: char| letter.is_whitespace() || matches!(letter, '"' | '\'' | '\\');
    if !word.is_empty() && !word.contains(is_special) {
        return word.into();
    }
    if !word.contains('\'') {
        return format!("'{word}'");
    }
    // After a closing quote, only blanks have a meaning.
    let mut escaped = String::from("''");
    for letter in word.chars() {
        escaped.extend(letter.is_whitespace().then_some('\\'));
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
    }
}
