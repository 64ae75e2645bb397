//! Splits a script into simple commands, and works out which of them are sure to run.

/// Longer ones come first.
const SEPARATORS: [&str; 8] = ["&&", "||", "\n", ";", "&", "|", "(", ")"];
const REDIRECTIONS: [&str; 4] = [">&", "<&", ">", "<"];

pub(super) struct Command<'a> {
    /// As written, without leading keywords.
    pub(super) words: Vec<&'a str>,
    pub(super) line: usize,
    /// Whether it runs exactly once, and in the script's own shell.
    pub(super) is_certain: bool,
    pub(super) is_in_function: bool,
}

#[derive(Default)]
struct Parser<'a> {
    rest: &'a str,
    /// The word that closes each open block, and whether the block is a function's body.
    blocks: Vec<(&'static str, bool)>,
    /// Whether the last command ended in `&&`, `||` or `|`.
    is_chained: bool,
    expects_body: bool,
}

/// The commands of a script. An error is the line at which the caller must stop.
pub(super) fn commands(script: &str) -> impl Iterator<Item = Result<Command<'_>, usize>> {
    let mut parser = Parser {
        rest: script,
        ..Parser::default()
    };
    core::iter::from_fn(move || {
        let line = 1 + script[..script.len() - parser.rest.len()]
            .matches('\n')
            .count();
        (!parser.rest.is_empty()).then(|| parser.command(line).ok_or(line))
    })
}

impl<'a> Parser<'a> {
    fn command(&mut self, line: usize) -> Option<Command<'a>> {
        let (mut words, end) = self.words()?;
        let was_blank = words.is_empty() && end == "\n";
        while let Some(&first) = words.first() {
            match first {
                "if" => self.open("fi"),
                "while" | "until" => self.open("done"),
                "{" => self.open("}"),
                "for" | "case" => {
                    self.open(if first == "for" { "done" } else { "esac" });
                    break;
                }
                "function" if words.len() > 1 => {
                    self.expects_body = true;
                    words.remove(0);
                }
                "fi" | "done" | "esac" | "}" => self.close(first),
                "then" | "elif" | "else" | "do" | "!" | "time" => {}
                _ => break,
            }
            words.remove(0);
        }
        let command = Command {
            line,
            is_certain: self.blocks.is_empty()
                && !self.is_chained
                && !["&", "|", "("].contains(&end),
            is_in_function: self.expects_body || self.blocks.iter().any(|(_, is_body)| *is_body),
            words,
        };
        match (end, self.rest.trim_start().strip_prefix(')')) {
            ("(", Some(rest)) => (self.rest, self.expects_body) = (rest, true),
            ("(", None) => self.open(")"),
            (")", _) => self.close(")"),
            // The whole list ran in the background, including what has been followed already.
            ("&", _) if self.is_chained => return None,
            _ => {}
        }
        self.is_chained = ["&&", "||", "|"].contains(&end) || self.is_chained && was_blank;
        Some(command)
    }

    fn open(&mut self, closer: &'static str) {
        self.blocks
            .push((closer, core::mem::take(&mut self.expects_body)));
    }

    fn close(&mut self, word: &str) {
        self.blocks.pop_if(|(closer, _)| *closer == word);
    }

    /// The next words, and the separator after them.
    fn words(&mut self) -> Option<(Vec<&'a str>, &'static str)> {
        let mut words = Vec::new();
        loop {
            let rest = self.rest.trim_start_matches([' ', '\t']);
            let starting =
                |all: &[&'static str]| all.iter().copied().find(|prefix| rest.starts_with(prefix));
            if let Some(end) = starting(&SEPARATORS).or(rest.is_empty().then_some("")) {
                self.rest = &rest[end.len()..];
                return Some((words, end));
            }
            let length = if rest.starts_with('#') {
                rest.find('\n').unwrap_or(rest.len())
            } else if rest.starts_with("\\\n") {
                2
            } else {
                let redirection = starting(&REDIRECTIONS);
                let word = &rest[..redirection
                    .map(str::len)
                    .or_else(|| word_end(rest, 0, None))?];
                // A carriage return would become part of a value, which nobody intends.
                let hides_command =
                    redirection.is_some() && words.iter().all(|word: &&str| word.contains('='));
                if rest.starts_with("<<") || word.contains('\r') || hides_command {
                    return None;
                }
                words.push(word);
                word.len()
            };
            self.rest = &rest[length..];
        }
    }
}

/// Where the word at `at` ends, or with `close`, the quote or substitution that is open there.
pub(super) fn word_end(text: &str, mut at: usize, close: Option<u8>) -> Option<usize> {
    let bytes = text.as_bytes();
    while let Some(&next) = bytes.get(at) {
        let nested = |skip: usize, close| word_end(text, at + skip, Some(close));
        at = match (next, bytes.get(at + 1), close) {
            _ if close == Some(next) => return Some(at + 1),
            (_, _, None) if b" \t\n;&|()<>".contains(&next) => return Some(at),
            (_, _, Some(b'\'')) => at + 1,
            (b'\\', Some(_), _) => at + 2,
            (_, _, Some(b'`')) => at + 1,
            (b'$', Some(b'$'), _) => at + 2,
            (b'$', Some(b'{'), _) => nested(2, b'}')?,
            (b'$', Some(b'('), _) => nested(2, b')')?,
            (b'`', ..) => nested(1, next)?,
            (_, _, Some(b'"')) => at + 1,
            (b'\'' | b'"', ..) => nested(1, next)?,
            (b'(', _, Some(b')')) => nested(1, b')')?,
            _ => at + 1,
        };
    }
    close.is_none().then_some(at)
}
