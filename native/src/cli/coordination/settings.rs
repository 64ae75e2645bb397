//! `otterkeeper settings`: a configuration of several keys that changes atomically. Readers never
//! see a part of an update, and an update for a certain version fails if the configuration has
//! another one.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::process::ExitCode;

use bytes::Bytes;
use otterkeeper_node::recipe::settings::{Settings, Update, Written};
use otterkeeper_node::request::Error;
use otterkeeper_node::service::path;
use otterkeeper_server::os::quoting::without_line_ends;
use serde_json::{Value, json};

use super::hook::Hook;
use super::lock::place;
use super::options::RecipeRemote;
use crate::cli::args::payload::{StandardInput, contents, in_json, shown};
use crate::cli::console::failure::Failure;
use crate::cli::data::get::print_data;
use crate::cli::remote::listing::print_names;
use crate::cli::remote::{Remote, Session};

/// Read, update or watch a multi-key configuration.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: SettingsCommand,
}

#[derive(clap::Subcommand)]
enum SettingsCommand {
    /// Print a configuration, or the value of one key.
    Get {
        #[command(flatten)]
        remote: Remote,
        /// Configuration name (under /config) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/config", text))]
        path: String,
        /// Print only the value of this key. A pipe or a file gets it byte for byte.
        #[arg(value_parser = key)]
        key: Option<String>,
    },
    /// List all configurations under /config.
    List {
        #[command(flatten)]
        remote: Remote,
    },
    /// Update several keys atomically, and print the configuration's new version.
    Set {
        #[command(flatten)]
        remote: RecipeRemote,
        /// Update only if the configuration's version, as printed by get, matches, and no key was
        /// edited directly since the last update.
        #[arg(short = 'v', long, value_name = "VERSION")]
        version: Option<i32>,
        /// Remove this key. Can be repeated.
        #[arg(long, value_name = "KEY", value_parser = key)]
        remove: Vec<String>,
        /// Read a key's value from a file, byte for byte. Use `-` for standard input. Can be
        /// repeated.
        #[arg(long = "file", value_name = "KEY=FILE", value_parser = setting)]
        files: Vec<(String, String)>,
        /// Configuration name (under /config) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/config", text))]
        path: String,
        /// Keys to set, with their new values.
        #[arg(value_name = "KEY=VALUE", value_parser = setting, required_unless_present_any = ["remove", "files"])]
        values: Vec<(String, String)>,
    },
    /// Print a configuration now and after each change, until Ctrl-C.
    Watch {
        #[command(flatten)]
        remote: Remote,
        /// Exit after this many updates, counting the initial output.
        #[arg(short = 'n', long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        count: Option<u64>,
        /// Configuration name (under /config) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/config", text))]
        path: String,
        /// Command to run at the start and after each update, instead of printing. It receives that
        /// output on standard input, exactly only with --json. Updates that arrive while it runs
        /// count as one.
        #[arg(last = true, value_name = "COMMAND")]
        command: Vec<OsString>,
    },
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        SettingsCommand::Get { remote, path, key } => remote
            .for_listing()
            .run(async |session| get(session, &path, key).await),
        SettingsCommand::List { remote } => remote
            .for_listing()
            .run(async |session| print_names(session, "/config").await),
        SettingsCommand::Set {
            remote,
            version,
            remove,
            files,
            path,
            values,
        } => {
            let values = read_changes(remove, files, values);
            remote
                .into_remote()
                .run_with(values, async |session, values| {
                    set_all(session, &path, Update { version, values }).await
                })
        }
        SettingsCommand::Watch {
            remote,
            count,
            path,
            command,
        } => remote.for_listing().run(async |session| {
            let hook = Hook::new(command);
            let watching = watch(session, &path, count.unwrap_or(u64::MAX), &hook);
            hook.until_signal(watching).await
        }),
    }
}

async fn get(session: &Session<'_>, path: &str, key: Option<String>) -> Result<(), Failure> {
    let settings = session.client.get_settings(path).await?;
    let Some(key) = key else {
        return show(session, &settings);
    };
    match settings.values.get(&key) {
        Some(value) if session.shows_text() => print_data(session, value, "redirect it"),
        Some(value) => session.print_data_or_json(value, &in_json(value)),
        None => {
            let what = format!("{path} has no key {key}");
            Err(session.refuse(Error::NoNode, &what))
        }
    }
}

/// The new value of each key, or `None` to remove it.
fn read_changes(
    remove: Vec<String>,
    files: Vec<(String, String)>,
    values: Vec<(String, String)>,
) -> Result<BTreeMap<String, Option<Bytes>>, Failure> {
    let mut changes = BTreeMap::from_iter(remove.into_iter().map(|key| (key, None)));
    for (key, file) in files {
        changes.insert(key, Some(contents(file.as_ref(), StandardInput::Data)?));
    }
    changes.extend(
        values
            .into_iter()
            .map(|(key, value)| (key, Some(value.into()))),
    );
    Ok(changes)
}

async fn set_all(session: &Session<'_>, path: &str, update: Update) -> Result<(), Failure> {
    let wanted = update.version;
    match session.client.update_settings(path, update).await? {
        Written::Done { version } => session.print_or_json(
            format_args!("version {version}"),
            &json!({ "version": version }),
        ),
        Written::Outdated { version } => {
            let wanted = wanted.unwrap_or_default();
            let what = format!(
                "nothing was changed, because {path} has version {version}, not {wanted}; read it again, or omit --version"
            );
            Err(session.refuse(Error::BadVersion, &what))
        }
        Written::Unknown | Written::Failed(_) => {
            let what = format!(
                "the outcome of the change to {path} is unknown; check its current value before retrying"
            );
            Err(session.refuse(Error::OutcomeUnknown, &what))
        }
    }
}

async fn watch(
    session: &mut Session<'_>,
    path: &str,
    count: u64,
    hook: &Hook,
) -> Result<(), Failure> {
    let mut reader = session.client.settings(path);
    let (mut left, mut last_run) = (count, None);
    loop {
        tokio::select! {
            biased;
            settings = reader.next_event() => {
                let settings = settings?;
                if !hook.has_command() {
                    show(session, &settings)?;
                } else {
                    let (lines, json) = formats(&settings);
                    // The first update creates the empty parent, in a transaction of its own.
                    let contents = Some((settings.version, settings.values));
                    if contents == last_run {
                        continue;
                    }
                    last_run = contents;
                    let input = session.line_or_json(lines, &json) + "\n";
                    hook.run(&[("OTTERKEEPER_PATH", path)], input.into()).await?;
                }
                left -= 1;
                if left == 0 {
                    return Ok(());
                }
            }
            event = session.next() => {
                let event = event?;
                session.report_connection(&event);
            }
        }
    }
}

fn show(session: &Session<'_>, settings: &Settings) -> Result<(), Failure> {
    let (lines, json) = formats(settings);
    session.print_or_json(lines, &json)
}

/// The settings as text, and as JSON.
fn formats(settings: &Settings) -> (String, Value) {
    let values = settings.values.iter();
    let values: BTreeMap<&str, Value> = values
        .map(|(key, value)| (&**key, in_json(value)))
        .collect();
    let json = json!({
        "version": settings.version,
        "zxid": settings.zxid.to_string(),
        "values": values,
    });
    let mut lines = format!("version {}", settings.version);
    for (key, value) in &settings.values {
        // Other clients can create any key.
        let key = without_line_ends(key).replace('=', r"\u003d");
        lines.push_str(&format!("\n{key}={}", shown(value)));
    }
    (lines, json)
}

fn key(text: &str) -> Result<String, String> {
    if text.is_empty() || text.contains('/') {
        return Err("a key is the name of a znode and must not be empty or contain /".into());
    }
    let path = format!("/{text}");
    match path::check(&path) {
        Ok(()) => Ok(text.to_owned()),
        Err(why) => Err(format!(
            "a key is the name of a znode, and {path:?} is not a valid path: {why}"
        )),
    }
}

/// Parses `KEY=VALUE`.
fn setting(text: &str) -> Result<(String, String), String> {
    let (name, value) = text
        .split_once('=')
        .ok_or("expected KEY=VALUE, such as limit=20")?;
    Ok((key(name)?, value.to_owned()))
}
