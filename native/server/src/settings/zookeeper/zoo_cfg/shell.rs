//! Finds out what a script such as `java.env` assigns to variables, without running it. A value is
//! either the shell's, or marked as unknown.

mod lenient;
mod syntax;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use self::syntax::{Command, commands, word_end};

/// A placeholder for text that only running the script would yield. No variable can hold this
/// character.
pub(super) const UNKNOWN: char = '\0';
/// Variables that `zkServer.sh` or the shell sets without exporting them.
const IMPLICIT: &str = "ZOOBIN ZOOBINDIR ZOOKEEPER_PREFIX ZOOCFG BASH_SOURCE EUID HOSTNAME IFS \
                        LINENO OSTYPE PPID PWD RANDOM SECONDS UID _";

/// The variables of a shell.
#[derive(Clone)]
pub(super) struct Shell {
    pub(super) values: BTreeMap<String, String>,
    /// The file and line of the last assignment to each variable.
    pub(super) origins: BTreeMap<String, String>,
    pub(super) exported: BTreeSet<String>,
    /// Variables that a function assigns, so that any later command may change them.
    volatile: BTreeSet<String>,
}

impl Shell {
    pub(super) fn new(values: BTreeMap<String, String>) -> Self {
        Self {
            exported: values.keys().cloned().collect(),
            values,
            origins: BTreeMap::new(),
            volatile: BTreeSet::new(),
        }
    }

    /// Follows the assignments of a script. One that depends on a condition makes its variable
    /// unknown.
    ///
    /// # Errors
    /// The line of a command that cannot be parsed, or that could set any variable.
    pub(super) fn follow(&mut self, script: &str, file: &str) -> Result<(), usize> {
        let mut may_have_returned = false;
        for mut command in commands(script) {
            let command = command.as_mut().map_err(|line| *line)?;
            command.is_certain &= !may_have_returned;
            may_have_returned |= command
                .words
                .iter()
                .any(|word| self.expand(word) == "return")
                && !command.is_in_function;
            self.run(command, file).ok_or(command.line)?;
        }
        Ok(())
    }

    fn run(&mut self, command: &Command<'_>, file: &str) -> Option<()> {
        let set = |shell: &mut Self, name: &str, value: Option<&str>| {
            let own = name.trim_end_matches('+');
            if command.is_in_function {
                shell.volatile.insert(own.into());
            }
            let value = value.filter(|_| command.is_certain && !shell.volatile.contains(own));
            shell.assign(name, value, format!("{file}:{}", command.line));
            // It changes how all flags are split.
            (own != "IFS").then_some(())
        };
        // `${NAME:=VALUE}` and `$((NAME=1))` assign too.
        for inner in command
            .words
            .iter()
            .flat_map(|word| word.split('$').skip(1))
        {
            if inner.starts_with(['{', '('])
                && let Some((name, _)) = inner.split_once('=')
            {
                set(self, name.trim_matches(['{', '(', ':', ' ']), None)?;
            }
        }
        let count = command
            .words
            .iter()
            .map_while(|word| assignment(word))
            .count();
        let (prefix, rest) = command.words.split_at(count);
        let words = Vec::from_iter(rest.iter().map(|word| self.expand(word)));
        for (name, value) in prefix.iter().filter_map(|word| assignment(word)) {
            let value = rest.is_empty().then(|| self.expand(value));
            set(self, name, value.as_deref())?;
        }
        let Some((program, arguments)) = words.split_first() else {
            return Some(());
        };
        let is_plain = rest[1..]
            .iter()
            .all(|word| assignment(word).is_some() || word.chars().all(is_of_name));
        match program.as_str() {
            "command" if arguments.first().is_some_and(|argument| argument == "-v") => {}
            "." | "source" | "eval" | "alias" | "builtin" | "command" | "trap" => return None,
            _ if rest[0].contains(['$', '`']) && !program.starts_with('/') => return None,
            "export" | "unset" if !is_plain => return None,
            "export" => {
                for argument in arguments {
                    let pair = assignment(argument);
                    if let Some((name, value)) = pair {
                        set(self, name, Some(value))?;
                    }
                    if command.is_certain {
                        self.exported
                            .insert(pair.map_or(&**argument, |pair| pair.0).into());
                    }
                }
            }
            "unset" => {
                for name in arguments {
                    set(self, name, Some(""))?;
                    self.exported.remove(name);
                }
            }
            "declare" | "for" | "getopts" | "let" | "local" | "printf" | "read" | "readonly"
            | "typeset" => {
                for argument in arguments {
                    set(self, argument.split('=').next()?, None)?;
                }
            }
            _ => {}
        }
        Some(())
    }

    fn assign(&mut self, name: &str, value: Option<&str>, origin: String) {
        let own = name.trim_end_matches('+');
        let stored = self.values.entry(own.to_owned()).or_default();
        if own == name {
            stored.clear();
        }
        match value {
            Some(value) => stored.push_str(value),
            None => stored.extend([' ', UNKNOWN]),
        }
        self.origins.insert(own.to_owned(), origin);
    }

    /// A word without its quotes, and with its variables expanded.
    fn expand(&self, word: &str) -> String {
        let (mut text, mut quote, mut at) = (String::new(), None, 0);
        while let Some(next) = word[at..].chars().next() {
            let before = &word[..at];
            at += next.len_utf8();
            let after = word[at..].chars().next();
            let end = |from, close| word_end(word, from, Some(close)).unwrap_or(word.len());
            match (next, after) {
                _ if quote == Some(next) => quote = None,
                _ if quote == Some('\'') => text.push(next),
                ('\\', Some(escaped)) if quote.is_none() || "$`\"\\\n".contains(escaped) => {
                    text.extend(after.filter(|letter| *letter != '\n'));
                    at += escaped.len_utf8();
                }
                ('$', Some('{')) => {
                    let from = at + 1;
                    at = end(from, b'}');
                    text += &self.parameter(word[from..at].trim_end_matches('}'));
                }
                ('$', Some('(')) => {
                    at = end(at + 1, b')');
                    text.push(UNKNOWN);
                }
                ('`', _) => {
                    at = end(at, b'`');
                    text.push(UNKNOWN);
                }
                ('$', None | Some(')' | '/' | ' ')) => text.push(next),
                ('$', _) => {
                    let name = word[at..]
                        .split(|letter| !is_of_name(letter))
                        .next()
                        .unwrap_or_default();
                    at += name.len();
                    // The name may continue on the next line.
                    let is_split = word[at..].starts_with("\\\n")
                        && word[at + 2..]
                            .starts_with(|letter| is_of_name(letter) || letter == '\\');
                    text += &self.parameter(if is_split { "" } else { name });
                }
                _ if quote.is_some() => text.push(next),
                ('\'' | '"', _) => quote = Some(next),
                ('~', _) if !before.ends_with(is_of_name) => text.push(UNKNOWN),
                // Bash expands braces after `export`.
                ('{', _) => text.push(UNKNOWN),
                _ => text.push(next),
            }
        }
        text
    }

    /// The value of `NAME` or `NAME:-DEFAULT`.
    fn parameter(&self, inner: &str) -> String {
        let (name, default) = inner.split_once(":-").unwrap_or((inner, ""));
        match self.values.get(name) {
            _ if !is_name(name) => UNKNOWN.into(),
            None if IMPLICIT.split(' ').any(|implicit| implicit == name) => UNKNOWN.into(),
            Some(value) if !value.is_empty() => value.clone(),
            _ if default.contains(['$', '`', '"', '\'', '\\', '~']) => UNKNOWN.into(),
            _ => default.into(),
        }
    }
}

/// The name, with its `+` if it appends, and the value of `NAME=VALUE`.
fn assignment(word: &str) -> Option<(&str, &str)> {
    word.split_once('=')
        .filter(|(name, _)| is_name(name.trim_end_matches('+')))
}

fn is_name(text: &str) -> bool {
    text.starts_with(|letter: char| !letter.is_ascii_digit()) && text.chars().all(is_of_name)
}

const fn is_of_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}
