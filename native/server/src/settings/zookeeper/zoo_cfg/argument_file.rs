//! Reads an `@argfile` as Java's launcher does.

/// The arguments in a file.
pub(super) fn parse(text: &str) -> Vec<String> {
    let mut arguments = Vec::new();
    // A comment discards the unquoted letters before it, so they are collected separately.
    let (mut argument, mut unquoted) = (String::new(), String::new());
    let mut quote = None;
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        match (letter, quote) {
            ('\n' | '\r', _) | (' ' | '\t' | '\x0c', None) => {
                argument.extend(unquoted.drain(..));
                arguments.push(core::mem::take(&mut argument));
                quote = None;
            }
            ('#', None) => {
                unquoted.clear();
                while letters
                    .next_if(|letter| !matches!(letter, '\n' | '\r'))
                    .is_some()
                {}
                while letters.next_if(char::is_ascii_whitespace).is_some() {}
            }
            ('"' | '\'', None) => {
                argument.extend(unquoted.drain(..));
                quote = Some(letter);
            }
            (_, None) => unquoted.push(letter),
            _ if quote == Some(letter) => quote = None,
            ('\\', _) => match letters.next() {
                Some('\n' | '\r') => while letters.next_if(char::is_ascii_whitespace).is_some() {},
                Some('n') => argument.push('\n'),
                Some('r') => argument.push('\r'),
                Some('t') => argument.push('\t'),
                Some('f') => argument.push('\x0c'),
                other => argument.extend(other),
            },
            _ => argument.push(letter),
        }
    }
    arguments.push(argument + &unquoted);
    arguments.retain(|argument| !argument.is_empty());
    arguments
}

#[cfg(test)]
mod tests {
    use super::parse;

    /// The expectations are what Java 17 reads.
    #[test]
    fn comments_quotes_and_continuation_lines_are_read_as_in_java() {
        for (text, expected) in [
            ("-Da=1  # -Db=2\r\n\t-Dc=3", &["-Da=1", "-Dc=3"][..]),
            ("-Da=1#one\n-Db=2\n", &["-Db=2"]),
            ("-Da='1'2#one\n  3\n", &["-Da=13"]),
            ("-Da=\"1 #'2\"3 '-Db=\"'\n", &["-Da=1 #'23", "-Db=\""]),
            ("\"-Da=1\\\r\n   2\" -Db=3\n", &["-Da=12", "-Db=3"]),
            (r#"-Da=\t "-Db=\t\\\q""#, &[r"-Da=\t", "-Db=\t\\q"]),
            ("-Da=\"1 2\n-Db=3 -Dc=4\n", &["-Da=1 2", "-Db=3", "-Dc=4"]),
        ] {
            assert_eq!(parse(text), expected, "{text}");
        }
    }
}
