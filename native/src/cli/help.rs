//! What `--help` shows in addition to the descriptions: the commands in groups, and two examples
//! for each.

mod examples;

use clap::{Arg, Command};

use self::examples::EXAMPLES;

/// Columns of the narrowest usual terminal.
const WIDTH: usize = 80;

/// The commands, grouped by purpose.
const GROUPS: [(&str, &[&str]); 6] = [
    (
        "Data",
        &[
            "get",
            "set",
            "put",
            "create",
            "delete",
            "deleteall",
            "ls",
            "tree",
            "count",
            "stat",
            "edit",
            "multi",
            "watch",
            "explain",
            "shell",
        ],
    ),
    (
        "Coordination",
        &[
            "lock", "elect", "leader", "queue", "group", "service", "settings",
        ],
    ),
    (
        "Access and quotas",
        &["acl", "whoami", "quota", "getEphemerals"],
    ),
    (
        "Backup and migration",
        &[
            "export",
            "import",
            "diff",
            "backup",
            "restore",
            "import-zookeeper",
            "mirror",
        ],
    ),
    (
        "Cluster",
        &[
            "dev",
            "serve",
            "zk-server",
            "cluster",
            "doctor",
            "flight",
            "reconfig",
            "recover",
            "certificate",
        ],
    ),
    (
        "Tools",
        &["bench", "sim", "replay", "sync", "completions", "man"],
    ),
];

/// The paragraphs after the list of commands.
const MORE: [&str; 2] = [
    "Run `otterkeeper COMMAND --help` for a command's options and examples. zkCli's command names, such as getAcl and \
     listquota, also work. Set OTTERKEEPER_SERVER to choose the servers that commands connect to.",
    "Exit codes: 0 success, 1 failure, 2 invalid arguments, 3 no server reachable.",
];

/// Adds the groups and the examples to the commands.
pub(crate) fn with_help(root: Command) -> Command {
    let mut list = String::new();
    for (title, commands) in GROUPS {
        list.push_str(&format!("{title}:\n"));
        for name in commands {
            let about = root.find_subcommand(name).and_then(Command::get_about);
            let about = about.map(ToString::to_string).unwrap_or_default();
            list.push_str(&beside(name, &about));
        }
        list.push('\n');
    }
    let more = MORE.map(|paragraph| wrapped(paragraph, WIDTH).join("\n"));
    list.push_str(&more.join("\n\n"));
    root.after_help(list)
        .help_template("{about-with-newline}\n{usage-heading} {usage}{after-help}")
        .mut_subcommands(|command| with_examples("", with_paths_explained(command)))
        .mut_subcommands(|command| match command.get_name() {
            "serve" => with_short_summary(command),
            _ => command,
        })
}

/// Keeps `serve -h` to what a first cluster needs.
fn with_short_summary(serve: Command) -> Command {
    serve.mut_args(|arg| {
        let summary = match arg.get_id().as_str() {
            "config" => "Read settings from this TOML file",
            "zoo_cfg" => "Read ZooKeeper's configuration",
            "check" => "Print what a start would do, and exit",
            "id" => "ID of this member",
            "data" => "Directory for its data",
            "listen" => "Address for HTTP and the other members",
            "zk-listen" => "Address for ZooKeeper's clients",
            "peer" => "A member of the cluster; repeat for each",
            _ => return arg.hide_short_help(true),
        };
        let long = arg
            .get_long_help()
            .or(arg.get_help())
            .cloned()
            .unwrap_or_default();
        let variable = arg
            .get_env()
            .map(|name| format!("\n\n[env: {}]", name.display()));
        arg.long_help(format!("{long}{}", variable.unwrap_or_default()))
            .help(summary)
            .hide_env(true)
    })
}

/// Adds the examples to a command and to those below it. `above` is the name of the command that it
/// belongs to.
fn with_examples(above: &str, command: Command) -> Command {
    let name = format!("{above} {}", command.get_name());
    let name = name.trim_start();
    let found = EXAMPLES.iter().find(|(known, _)| *known == name);
    let command = match found {
        Some((_, [one, other])) => {
            let lines = format!("Examples:\n  otterkeeper {one}\n  otterkeeper {other}");
            command.after_help(lines)
        }
        None => command,
    };
    command.mut_subcommands(|nested| with_examples(name, nested))
}

/// Adds a default help text to the path arguments that have none of their own.
fn with_paths_explained(command: Command) -> Command {
    let explained = |arg: Arg| match (arg.get_id().as_str(), arg.get_help()) {
        ("path", None) => arg.help("Path of the znode"),
        _ => arg,
    };
    command
        .mut_args(explained)
        .mut_subcommands(with_paths_explained)
}

/// A command with its description in a column of its own.
fn beside(name: &str, about: &str) -> String {
    const COLUMN: usize = 14;
    let mut lines = wrapped(about, WIDTH - COLUMN).into_iter();
    let mut text = format!("  {name}");
    if name.len() + 3 <= COLUMN {
        text.push_str(&" ".repeat(COLUMN - 2 - name.len()))
    } else {
        text.push_str(&format!("\n{}", " ".repeat(COLUMN)))
    }
    text.push_str(&lines.next().unwrap_or_default());
    for line in lines {
        text.push_str(&format!("\n{}{line}", " ".repeat(COLUMN)));
    }
    text.push('\n');
    text
}

/// Lines of at most `width` columns.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let line = lines.last_mut().expect("there is one from the start");
        if !line.is_empty() && width < line.len() + 1 + word.len() {
            lines.push(word.to_owned());
            continue;
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    lines
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::{CommandFactory, FromArgMatches};
    use otterkeeper_node::base::words::split;

    use super::*;
    use crate::cli::Cli;
    use crate::cli::session_command::with_dashes;

    #[test]
    fn every_command_has_its_group() {
        let listed = GROUPS.iter().flat_map(|(_, commands)| *commands);
        let listed: Vec<&str> = listed.copied().collect();
        let root = Cli::command();
        let shown = root
            .get_subcommands()
            .filter(|command| !command.is_hide_set());
        let shown: BTreeSet<&str> = shown.map(Command::get_name).collect();
        assert_eq!(listed.iter().copied().collect::<BTreeSet<_>>(), shown);
        assert_eq!(listed.len(), shown.len(), "none is listed twice");
    }

    /// Adds the full names of all commands that have more than one use.
    fn add_names(above: &str, command: &Command, names: &mut Vec<String>) {
        for nested in command.get_subcommands() {
            let name = format!("{above} {}", nested.get_name());
            let name = name.trim_start();
            if name != "version" {
                names.push(name.to_owned());
            }
            add_names(name, nested, names);
        }
    }

    #[test]
    fn every_command_has_examples() {
        let mut names = Vec::new();
        add_names("", &Cli::command(), &mut names);
        names.sort();
        let mut known: Vec<&str> = EXAMPLES.iter().map(|(name, _)| *name).collect();
        known.sort_unstable();
        assert_eq!(names, known);
        for (name, examples) in EXAMPLES {
            assert_ne!(examples[0], examples[1], "{name}");
            for example in examples {
                let begins = example.starts_with(&format!("{name} ")) || example == name;
                assert!(begins || name.split(' ').count() == 1, "{name}: {example}");
            }
        }
    }

    #[test]
    fn examples_are_understood() {
        for (name, examples) in EXAMPLES {
            for example in examples
                .iter()
                .filter(|example| !example.ends_with("--help"))
            {
                let words = split(&format!("otterkeeper {example}")).expect(example);
                let matches = Cli::command().try_get_matches_from(with_dashes(words));
                let matches = matches.unwrap_or_else(|error| panic!("{name}: {error}"));
                assert!(Cli::from_arg_matches(&matches).is_ok(), "{example}");
            }
        }
    }

    #[test]
    fn the_summary_of_serve_fits_one_screen() {
        let root = with_help(Cli::command()).term_width(WIDTH);
        let help = root
            .try_get_matches_from(["otterkeeper", "serve", "-h"])
            .unwrap_err()
            .to_string();
        assert!(
            help.lines().count() <= 24 && help.contains("--peer"),
            "{help}"
        );
    }

    #[test]
    fn help_fits_a_narrow_terminal() {
        let help = with_help(Cli::command()).render_help().to_string();
        for line in help.lines() {
            assert!(line.chars().count() <= WIDTH, "{line}");
        }
        assert!(
            help.contains("\n  get         Print the data of a znode\n"),
            "{help}"
        );
        assert!(!help.contains("\n\n\n"), "{help}");
    }
}
