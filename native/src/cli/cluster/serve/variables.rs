//! Environment variables that look like settings but are not. A misspelt one has no effect, and a
//! server without its `--peer` forms a cluster of its own, so the server names them when it starts.

use clap::Command;

/// The prefix of all of this program's variables.
const PREFIX: &str = "OTTERKEEPER_";

/// The variables among `given` that neither the server nor another command reads, each with the
/// nearest name that one does read.
pub(crate) fn unknown_variables(
    command: &Command,
    given: impl Iterator<Item = String>,
) -> Vec<(String, String)> {
    let mut known = Vec::new();
    list(command, &mut known);
    let is_unknown = |name: &String| {
        name.starts_with(PREFIX) && !known.contains(name) && !is_of_kubernetes(name)
    };
    let nearest = |name: &String| {
        let distance = |known: &&String| strsim::damerau_levenshtein(known, name);
        known.iter().min_by_key(distance).cloned()
    };
    let unknown = given.filter(is_unknown);
    unknown
        .filter_map(|name| nearest(&name).map(|near| (name, near)))
        .collect()
}

/// The variables that a command and those below it read.
fn list(command: &Command, known: &mut Vec<String>) {
    let variables = command.get_arguments().filter_map(|arg| arg.get_env());
    known.extend(variables.map(|name| name.to_string_lossy().into_owned()));
    command
        .get_subcommands()
        .for_each(|command| list(command, known));
}

/// Whether Kubernetes makes a variable of this name in each container, for a service that is called
/// `otterkeeper`.
fn is_of_kubernetes(name: &str) -> bool {
    let is_port = |rest: &str| rest.is_empty() || rest.starts_with('_');
    name.ends_with("_SERVICE_HOST")
        || ["_SERVICE_PORT", "_PORT"]
            .iter()
            .any(|port| name.split_once(port).is_some_and(|(_, rest)| is_port(rest)))
}

#[cfg(test)]
mod tests {
    use clap::Arg;

    use super::*;

    #[test]
    fn a_misspelt_variable_is_named_with_the_nearest_one() {
        let arg = |name: &'static str| Arg::new(name).env(name);
        let serve = Command::new("serve").args([arg("OTTERKEEPER_PEER"), arg("OTTERKEEPER_ID")]);
        let get = Command::new("get").arg(arg("OTTERKEEPER_SERVER"));
        let command = Command::new("otterkeeper").subcommands([serve, get]);
        let given = [
            "OTTERKEEPER_PEERS",
            "OTTERKEEPER_PEER",
            "OTTERKEEPER_SERVER",
            "OTTERKEEPER_SERVICE_HOST",
            "OTTERKEEPER_SERVICE_PORT_HTTP",
            "OTTERKEEPER_PORT",
            "OTTERKEEPER_PORT_8080_TCP_ADDR",
            "OTTERKEEPER_DI",
            "HOME",
        ];
        let unknown = unknown_variables(&command, given.map(String::from).into_iter());
        let near = |name: &str, near: &str| (name.to_owned(), near.to_owned());
        assert_eq!(
            unknown,
            [
                near("OTTERKEEPER_PEERS", "OTTERKEEPER_PEER"),
                near("OTTERKEEPER_DI", "OTTERKEEPER_ID")
            ]
        );
    }
}
