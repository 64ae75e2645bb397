//! Turns clap's errors into one line that suggests a fix.

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};

/// Read-only commands. If two commands are equally similar to a word, the read-only one is
/// suggested.
const READS: [&str; 15] = [
    "config",
    "count",
    "diff",
    "explain",
    "get",
    "getAcl",
    "list",
    "listquota",
    "ls",
    "peek",
    "stat",
    "status",
    "tree",
    "watch",
    "whoami",
];

/// Commands of other tools, and their equivalents here. The first one that the command has is
/// suggested.
const HABITS: [(&str, &[&str]); 11] = [
    ("delete", &["remove", "set --remove"]),
    ("del", &["remove", "set --remove"]),
    ("rm", &["remove", "set --remove"]),
    ("remove", &["delete", "set --remove"]),
    ("list", &["ls"]),
    ("ls", &["list"]),
    ("ls2", &["ls -s"]),
    ("member", &["cluster status"]),
    ("members", &["cluster status"]),
    ("read", &["get"]),
    ("rmr", &["deleteall"]),
];

/// The error as one line with the word that was probably meant. Without such a word, `help` builds
/// a pointer to the help from the command's words.
pub(crate) fn in_a_line(
    error: &clap::Error,
    root: &Command,
    help: impl FnOnce(&str) -> String,
) -> String {
    let mut text = error.to_string();
    if let Some(secret) = secret(error, root) {
        text = text.replacen(&format!(" '{secret}'"), "", 1);
    }
    let lines = text
        .lines()
        .take_while(|line| !line.is_empty())
        .map(str::trim);
    let line = lines.collect::<Vec<_>>().join(" ");
    let mut what = line.strip_prefix("error: ").unwrap_or(&line).to_owned();
    if let Some(variable) = variable(error, root) {
        what.push_str(&format!(" (from the environment variable {variable})"));
    }
    let (words, command) = addressed(error, root);
    match meant(error, command) {
        Some(meant) => format!("{what}; did you mean '{meant}'?"),
        None if lacks_dashes(error, command) => format!("{what}; put -- before the command"),
        None => format!("{what}; {}", help(&words)),
    }
}

/// The command that the error is about, and the words that lead to it, each followed by a space.
fn addressed<'a>(error: &clap::Error, root: &'a Command) -> (String, &'a Command) {
    let (mut words, mut command) = (String::new(), root);
    let usage = match error.get(ContextKind::Usage) {
        Some(ContextValue::StyledStr(usage)) => usage.to_string(),
        // An invalid value: the error does not say of which command.
        _ => std::env::args().skip(1).collect::<Vec<_>>().join(" "),
    };
    for word in usage.split_whitespace() {
        if let Some(inner) = command.find_subcommand(word) {
            words.push_str(&format!("{word} "));
            command = inner;
        }
    }
    (words, command)
}

/// The environment variable that an invalid value comes from, if it does not come from the command
/// line.
fn variable(error: &clap::Error, root: &Command) -> Option<String> {
    let (option, value) = invalid_value(error, root)?;
    let variable = option.get_env()?.to_str()?;
    let comes_from_it = std::env::var(variable).is_ok_and(|set| set.contains(value));
    let is_typed = std::env::args().any(|word| word.contains(value));
    (comes_from_it && !is_typed).then(|| variable.to_owned())
}

/// An invalid value that must not be printed, such as a password.
fn secret<'a>(error: &'a clap::Error, root: &'a Command) -> Option<&'a str> {
    let (option, value) = invalid_value(error, root)?;
    option.is_hide_env_values_set().then_some(value)
}

fn invalid_value<'a>(error: &'a clap::Error, root: &'a Command) -> Option<(&'a Arg, &'a str)> {
    let name = text(error, ContextKind::InvalidArg)?;
    let long = name.strip_prefix("--")?.split([' ', '=']).next()?;
    Some((option(root, long)?, text(error, ContextKind::InvalidValue)?))
}

/// An option of the command or of one below it.
fn option<'a>(command: &'a Command, long: &str) -> Option<&'a Arg> {
    let mut own = command.get_arguments();
    own.find(|arg| arg.get_long() == Some(long)).or_else(|| {
        command
            .get_subcommands()
            .find_map(|inner| option(inner, long))
    })
}

/// Whether words of another command appear where only options are allowed.
fn lacks_dashes(error: &clap::Error, command: &Command) -> bool {
    error.kind() == ErrorKind::UnknownArgument && command.get_arguments().any(Arg::is_last_set)
}

fn text(error: &clap::Error, kind: ContextKind) -> Option<&str> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text),
        _ => None,
    }
}

/// The word that was probably meant.
fn meant(error: &clap::Error, command: &Command) -> Option<String> {
    if let Some(word) = text(error, ContextKind::InvalidSubcommand) {
        return habit(word, command).or_else(|| nearest(word, command));
    }
    present_form(error, command).or_else(|| suggested(error))
}

/// Our equivalent of another tool's command.
fn habit(word: &str, command: &Command) -> Option<String> {
    let (_, forms) = HABITS.iter().find(|(habit, _)| *habit == word)?;
    let exists = |form: &&&str| {
        let subcommand = form.split(' ').next();
        subcommand.is_some_and(|subcommand| command.find_subcommand(subcommand).is_some())
    };
    forms.iter().find(exists).map(|form| (*form).to_owned())
}

/// The current form of an argument that only zkCli 3.4 understood.
fn present_form(error: &clap::Error, command: &Command) -> Option<String> {
    let is_for = |commands: &[&str]| commands.contains(&command.get_name());
    match text(error, ContextKind::InvalidArg)? {
        "watch" if is_for(&["get", "ls", "stat"]) => Some("-w".into()),
        version if is_for(&["delete", "set"]) && version.parse::<i32>().is_ok() => {
            Some(format!("-v {version}"))
        }
        _ => None,
    }
}

/// The command whose name has at most two typing errors. Case is ignored.
fn nearest(word: &str, command: &Command) -> Option<String> {
    let commands = command
        .get_subcommands()
        .filter(|subcommand| !subcommand.is_hide_set());
    let near = commands.map(Command::get_name).filter_map(|name| {
        let slips = slips(word, name);
        (slips <= 2 && slips + 1 < word.len()).then_some((slips, !READS.contains(&name), name))
    });
    near.min().map(|(.., name)| name.to_owned())
}

/// The edit distance: the number of missing, extra, wrong and swapped letters.
fn slips(word: &str, meant: &str) -> usize {
    strsim::osa_distance(&word.to_lowercase(), &meant.to_lowercase())
}

/// The option or value that clap suggests.
fn suggested(error: &clap::Error) -> Option<String> {
    let kinds = [ContextKind::SuggestedArg, ContextKind::SuggestedValue];
    match kinds.into_iter().find_map(|kind| error.get(kind))? {
        ContextValue::String(word) => Some(word.clone()),
        // The last suggestion is the most similar.
        ContextValue::Strings(words) => words.last().cloned(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::{in_a_line, slips};
    use crate::cli::Cli;

    #[test]
    fn slips_are_counted() {
        for (word, meant, number) in [
            ("get", "get", 0),
            ("gte", "get", 1),
            ("GET", "get", 0),
            ("crate", "create", 1),
            ("lss", "ls", 1),
            ("sat", "set", 1),
            ("", "ls", 2),
            ("export", "import", 2),
        ] {
            assert_eq!(slips(word, meant), number, "{word} {meant}");
        }
    }

    #[test]
    fn the_way_out_is_the_right_one() {
        for (line, way_out) in [
            ("GET /a", "did you mean 'get'?"),
            ("SET /a x", "did you mean 'set'?"),
            ("sat /a", "did you mean 'stat'?"),
            ("gte /a", "did you mean 'get'?"),
            ("remove /a", "did you mean 'delete'?"),
            ("tre /", "did you mean 'tree'?"),
            ("cd /a", "see `otterkeeper --help`"),
            ("member list", "did you mean 'cluster status'?"),
            ("queue ls jobs", "did you mean 'list'?"),
            ("queue add jobs x", "see `otterkeeper queue --help`"),
            ("settings del mail k", "did you mean 'set --remove'?"),
            ("cluster del 3", "did you mean 'remove'?"),
            ("lock backup echo hi", "put -- before the command"),
            ("get /a --jsno", "did you mean '--json'?"),
        ] {
            let words = core::iter::once("otterkeeper").chain(line.split(' '));
            let Err(error) = Cli::try_parse_from(words) else {
                panic!("{line} is understood")
            };
            let help = |words: &str| format!("see `otterkeeper {words}--help`");
            let output = in_a_line(&error, &Cli::command(), help);
            assert!(output.ends_with(way_out), "{line}: {output}");
        }
    }
}
