//! Finds out what a shell script such as `java.env` assigns to variables, without running it.

use core::iter::Peekable;
use core::str::Chars;
use std::collections::BTreeMap;

/// Stands for text that only running the script would yield. No variable can hold this character.
pub(super) const UNKNOWN: char = '\0';

/// The variables of a shell.
pub(super) struct Shell {
    pub(super) values: BTreeMap<String, String>,
    /// The file and line of the last assignment to each variable.
    pub(super) origins: BTreeMap<String, String>,
}

type Input<'a> = Peekable<Chars<'a>>;

impl Shell {
    /// Follows the assignments of a script. One that depends on a condition makes its variable unknown.
    ///
    /// # Errors
    /// The line of a command that could set any variable.
    pub(super) fn follow(&mut self, script: &str, file: &str) -> Result<(), usize> {
        let script = script.replace("\r\n", "\n");
        let count_lines = |input: Input| input.filter(|next| *next == '\n').count();
        let mut input = script.chars().peekable();
        let (lines, mut depth) = (count_lines(input.clone()), 0_usize);
        while input.peek().is_some() {
            let line = 1 + lines - count_lines(input.clone());
            let words = self.command(&mut input);
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            let is_plain = |word: &&str| assignment(word).is_some();
            let is_list = words.iter().any(|word| ["&", "|"].contains(word));
            let is_exported = words.first() == Some(&"export") && !is_list;
            let is_certain = depth == 0 && (is_exported || words.iter().all(is_plain));
            let mut is_unset = false;
            for word in words {
                let assigned = match word {
                    "." | "source" | "eval" => return Err(line),
                    "if" | "case" | "for" | "while" | "until" | "{" => {
                        depth += 1;
                        None
                    }
                    "fi" | "esac" | "done" | "}" => {
                        depth = depth.saturating_sub(1);
                        None
                    }
                    "unset" => {
                        is_unset = true;
                        None
                    }
                    name if is_unset => Some((name, "", depth == 0 && !is_list)),
                    word => assignment(word).map(|(name, value)| (name, value, is_certain)),
                };
                if let Some((name, value, is_certain)) = assigned {
                    self.assign(name, is_certain.then_some(value), format!("{file}:{line}"));
                }
            }
        }
        Ok(())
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

    /// The words of the next command, without quotes and with variables expanded.
    fn command(&self, input: &mut Input) -> Vec<String> {
        let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
        while let Some(next) = input.next() {
            match (next, quote) {
                (_, Some(open)) if next == open => quote = None,
                (_, Some('\'')) => word.push(next),
                ('\\', _) => word.extend(input.next().filter(|next| *next != '\n')),
                ('$', _) => word.push_str(&self.expand(input)),
                ('`', _) => {
                    input.find(|next| *next == '`');
                    word.push(UNKNOWN);
                }
                (_, Some(_)) => word.push(next),
                ('\'' | '"', None) => quote = Some(next),
                ('\n' | ';', None) => break,
                ('#', None) if word.is_empty() => {
                    input.find(|next| *next == '\n');
                    break;
                }
                (' ' | '\t', None) => words.push(core::mem::take(&mut word)),
                ('&' | '|' | '(' | ')', None) => {
                    words.extend([core::mem::take(&mut word), next.to_string()]);
                }
                _ => word.push(next),
            }
        }
        words.push(word);
        words.retain(|word| !word.is_empty());
        words
    }

    /// The value of what follows a dollar sign.
    fn expand(&self, input: &mut Input) -> String {
        let value = |name: &str| self.values.get(name).cloned().unwrap_or_default();
        let Some(open) = input.next_if(|next| matches!(next, '{' | '(')) else {
            let name = core::iter::from_fn(|| input.next_if(|next| is_of_name(*next)));
            return match &*name.collect::<String>() {
                "" => UNKNOWN.into(),
                name => value(name),
            };
        };
        let (close, mut depth) = (if open == '{' { '}' } else { ')' }, 1);
        let is_inside = |next: &char| {
            depth += i32::from(*next == open) - i32::from(*next == close);
            0 < depth
        };
        let inner: String = input.take_while(is_inside).collect();
        let (name, default) = inner.split_once(":-").unwrap_or((&inner, ""));
        if open == '(' || !name.chars().all(is_of_name) || default.contains(['$', '`', '"', '\'']) {
            return UNKNOWN.into();
        }
        match value(name) {
            value if value.is_empty() => default.to_owned(),
            value => value,
        }
    }
}

/// The name, with its `+` if it appends, and the value of `NAME=VALUE`.
fn assignment(word: &str) -> Option<(&str, &str)> {
    let (name, value) = word.split_once('=')?;
    let own = name.trim_end_matches('+');
    (!own.is_empty() && own.chars().all(is_of_name)).then_some((name, value))
}

const fn is_of_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value_of_a(script: &str) -> Result<String, usize> {
        let mut shell = Shell {
            values: [("A".into(), "old".into())].into(),
            origins: BTreeMap::new(),
        };
        shell.follow(script, "env")?;
        Ok(shell.values["A"].trim().replace(UNKNOWN, "?"))
    }

    #[test]
    fn assignments_are_followed_and_the_rest_is_unknown() {
        for (script, expected) in [
            ("# A=no\nulimit -n 9\nexport A", "old"),
            ("export A=\"$A x \\\n y\" # z\r\n", "old x  y"),
            ("B='$A b'; A=${B}${C:-c}$D", "$A bc"),
            ("A+=\" x\"", "old x"),
            ("unset A", ""),
            ("A=\"x-$(date +$(echo s))-`id`-${A#o}\"", "x-?-?-?"),
            ("if true; then\n A=x\nfi", "?"),
            ("if true; then B=x; fi\nA=y", "y"),
            ("[ -f x ] && A=x", "?"),
            ("export B=1 || A=x", "?"),
        ] {
            assert_eq!(value_of_a(script).as_deref(), Ok(expected), "{script}");
        }
        assert_eq!(value_of_a("A=\"x\ny\"\n. other"), Err(3));
    }
}
