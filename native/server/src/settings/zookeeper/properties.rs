//! Java's properties files, as people write them: `key=value`, `key: value` or `key value`. This is
//! how 0.1.2 read `zoo.cfg`.

use std::collections::BTreeMap;

/// The values of a file by their keys. The last value of a key counts.
pub(super) fn parse(text: &str) -> BTreeMap<String, String> {
    let lines = numbered(text).into_iter();
    lines.map(|(_, key, value)| (key, value)).collect()
}

/// The keys and values of a file in their order, each with the number of the line on which it
/// begins.
///
/// Unlike Java, this strips a comment after a value, which ZooKeeper would treat as part of the
/// number or the path.
pub(super) fn numbered(text: &str) -> Vec<(usize, String, String)> {
    let mut values = Vec::new();
    let text = text.replace("\r\n", "\n");
    // A carriage return ends a line too.
    let mut lines = (1..).zip(text.split(['\n', '\r']).map(str::trim));
    while let Some((number, line)) = lines.next() {
        if line.is_empty() || line.starts_with(['#', '!']) {
            continue;
        }
        let mut whole = line.to_owned();
        while has_more(&whole) {
            whole.pop();
            whole.push_str(lines.next().map_or("", |(_, line)| line));
        }
        let (key, value) = split(&whole);
        let value = value.split(" #").next().unwrap_or_default();
        values.push((number, unescape(key), unescape(value.trim())));
    }
    values
}

/// Whether a line ends with a backslash that is not escaped.
fn has_more(line: &str) -> bool {
    let backslashes = line.bytes().rev().take_while(|byte| *byte == b'\\');
    backslashes.count() % 2 == 1
}

fn split(line: &str) -> (&str, &str) {
    let mut is_escaped = false;
    let ends = |character: char| {
        let ends = !is_escaped && (matches!(character, '=' | ':') || character.is_whitespace());
        is_escaped = !is_escaped && character == '\\';
        ends
    };
    let end = line.find(ends).unwrap_or(line.len());
    let (key, rest) = line.split_at(end);
    let rest = rest.trim_start();
    (key, rest.strip_prefix(['=', ':']).unwrap_or(rest))
}

fn unescape(text: &str) -> String {
    let (mut out, mut characters) = (String::new(), text.chars());
    while let Some(character) = characters.next() {
        if character != '\\' {
            out.push(character);
            continue;
        }
        match characters.next() {
            Some('t') => out.push('\t'),
            Some('n') => out.push('\n'),
            Some('r') => out.push('\r'),
            Some('u') => {
                let digits: String = characters.by_ref().take(4).collect();
                let code = u32::from_str_radix(&digits, 16).ok();
                out.push(code.and_then(char::from_u32).unwrap_or('\u{FFFD}'));
            }
            other => out.extend(other),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_read_as_people_write_them() {
        let text = "# tick\r\n! old\r\ntickTime=2000 # ms\r dataDir : C:\\\\zk\\\r\n   /data\r\n\
                    clientPort\t2181\r\nserver.1=a:2888:3888;2181\r\nclientPort = 2182\r\nempty\r\nname=\\u00e9";
        let expected = [
            ("clientPort", "2182"),
            ("dataDir", "C:\\zk/data"),
            ("empty", ""),
            ("name", "\u{e9}"),
            ("server.1", "a:2888:3888;2181"),
            ("tickTime", "2000"),
        ];
        let expected = expected.map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(parse(text), expected.into());
        let lines: Vec<usize> = numbered(text).iter().map(|(line, ..)| *line).collect();
        assert_eq!(lines, [3, 4, 6, 7, 8, 9, 10]);
    }
}
