//! Reads a file exactly as `java.util.Properties` does, and trims it as ZooKeeper does.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

const BLANKS: [char; 3] = [' ', '\t', '\x0c'];

/// The keys and values in their order, each with the line on which it begins.
///
/// # Errors
/// The line of an invalid `\u` escape.
pub(super) fn parse(bytes: &[u8]) -> Result<Vec<(usize, String, String)>, usize> {
    let text = String::from_iter(bytes.iter().copied().map(char::from)).replace("\r\n", "\n");
    let (mut entries, mut whole, mut first) = (Vec::new(), String::new(), 0);
    // The extra empty line ends an entry whose last line has a continuation.
    for (number, line) in (1..).zip(text.split(['\n', '\r']).chain([""])) {
        let line = line.trim_start_matches(BLANKS);
        if whole.is_empty() {
            if line.is_empty() || line.starts_with(['#', '!']) {
                continue;
            }
            first = number;
        }
        whole += line;
        if (line.len() - line.trim_end_matches('\\').len()) % 2 == 1 {
            whole.pop();
            continue;
        }
        let (key, value) = split(&whole);
        entries.push((
            first,
            unescape(key).ok_or(first)?,
            unescape(value).ok_or(first)?,
        ));
        whole.clear();
    }
    Ok(entries)
}

/// The values by their keys. The last value of a key counts.
pub(super) fn keys(bytes: &[u8]) -> Result<BTreeMap<String, String>, usize> {
    let entries = parse(bytes)?.into_iter();
    Ok(entries.map(|(_, key, value)| (key, value)).collect())
}

fn split(line: &str) -> (&str, &str) {
    let mut is_escaped = false;
    let end = line.find(|next| {
        let ends = !is_escaped && (next == '=' || next == ':' || BLANKS.contains(&next));
        is_escaped = !is_escaped && next == '\\';
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(BLANKS);
    (key, rest.strip_prefix(['=', ':']).unwrap_or(rest))
}

fn unescape(text: &str) -> Option<String> {
    let (mut units, mut rest) = (Vec::new(), text.chars());
    while let Some(next) = rest.next() {
        let escaped = if next == '\\' { rest.next() } else { None };
        units.push(match escaped {
            Some('u') => (0..4).try_fold(0, |unit, _| {
                Some(unit << 4 | rest.next()?.to_digit(16)? as u16)
            })?,
            Some('t') => 9,
            Some('n') => 10,
            Some('f') => 12,
            Some('r') => 13,
            other => other.unwrap_or(next) as u16,
        });
    }
    Some(
        String::from_utf16(&units)
            .ok()?
            .trim_matches(|letter| letter <= ' ')
            .into(),
    )
}
