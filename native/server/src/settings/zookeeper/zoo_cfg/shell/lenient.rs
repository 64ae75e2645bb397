//! How 0.1.2 read scripts. The members that it set up depend on this, so it must not change.

use core::iter::Peekable;
use core::str::Chars;

use super::{Shell, UNKNOWN, assignment, is_of_name};

type Input<'a> = Peekable<Chars<'a>>;

impl Shell {
    /// Follows the assignments of a script. One that depends on a condition makes its variable
    /// unknown.
    ///
    /// # Errors
    /// The line of a command that could set any variable.
    pub(in crate::settings::zookeeper::zoo_cfg) fn follow_leniently(
        &mut self,
        script: &str,
        file: &str,
    ) -> Result<(), usize> {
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

    /// The words of the next command, without quotes and with variables expanded.
    fn command(&self, input: &mut Input) -> Vec<String> {
        let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
        while let Some(next) = input.next() {
            match (next, quote) {
                (_, Some(open)) if next == open => quote = None,
                (_, Some('\'')) => word.push(next),
                ('\\', _) => word.extend(input.next().filter(|next| *next != '\n')),
                ('$', _) => word.push_str(&self.after_dollar(input)),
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
    fn after_dollar(&self, input: &mut Input) -> String {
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
