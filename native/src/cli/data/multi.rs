//! `multi`: makes several changes in one transaction. Each change is a line such as on the command
//! line: `create`, `set`, `delete`, `setAcl`, or `check [-v VERSION] PATH`.

use core::cell::RefCell;
use std::io::{IsTerminal, Read};
use std::path::PathBuf;

use clap::{CommandFactory, FromArgMatches, Parser};
use otterkeeper_client::culprit;
use otterkeeper_node::base::words::split;
use otterkeeper_node::request::{Op, Request, Response};
use otterkeeper_server::os::text_file;
use serde_json::json;

use super::{create, delete, set};
use crate::cli::access::set_acl;
use crate::cli::args::misused::in_a_line;
use crate::cli::args::payload::{StandardInput, refuse_commands};
use crate::cli::args::values::znode;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::whole_file::is_standard;
use crate::cli::remote::advice::explain;
use crate::cli::remote::{Session, first_failure};

/// Apply several changes atomically, in one transaction.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// File with one change per line. If neither a file nor CHANGE is given, changes are read from
    /// standard input.
    #[arg(short = 'f', long, value_name = "FILE", conflicts_with = "changes")]
    file: Option<PathBuf>,
    /// Check on the servers that the changes would succeed, without applying them.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// A quoted change, such as 'create /a x', 'set -v 3 /b y', 'delete /c', 'check -v 1 /d' or
    /// 'setAcl /e auth::cdrwa'.
    #[arg(value_name = "CHANGE")]
    changes: Vec<String>,
    /// The lines with changes, and the operation of each.
    #[arg(skip)]
    parsed: (Vec<String>, Vec<Op>),
}

impl Args {
    /// Reads the changes, and the files that they name.
    pub(crate) fn read_input(&mut self, input: StandardInput) -> Result<(), Failure> {
        let lines = lines(self, input)?;
        if lines.is_empty() {
            return Err(Failure::Usage("a multi needs at least one change".into()));
        }
        let ops = lines
            .iter()
            .map(|line| op(line))
            .collect::<Result<_, _>>()?;
        self.parsed = (lines, ops);
        Ok(())
    }
}

/// One change of a multi.
#[derive(Parser)]
#[command(multicall = true, disable_help_subcommand = true)]
enum Change {
    Create(create::Args),
    Set(set::Args),
    Delete(delete::Args),
    #[command(name = "setAcl", alias = "setacl")]
    SetAcl(set_acl::Args),
    /// Fail unless the znode exists and has this version.
    Check {
        #[arg(short = 'v', long, value_name = "VERSION", default_value_t = -1, allow_negative_numbers = true)]
        version: i32,
        #[arg(value_parser = znode)]
        path: String,
    },
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let (lines, mut ops) = args.parsed;
    if args.dry_run {
        // A dry run ends with a check that fails, so that the servers roll everything back.
        ops.push(Op::Check {
            path: "/".into(),
            version: i32::MAX,
        });
    }
    let reply = session.client.call(Request::Multi(ops.clone())).await?;
    if let Ok(Response::Multi(results)) = &reply.result
        && let Some((at, error)) = first_failure(results)
        // The check that ends a dry run has no line.
        && let Some(line) = lines.get(at)
    {
        let number = at + 1;
        let path = culprit(error, &ops[at]);
        let why = explain(error, path, &session.word(path));
        let why = format!("nothing was changed, because change {number} ({line:?}) failed: {why}");
        return Err(session.refuse_with(error, &why, &reply));
    }
    if args.dry_run && matches!(reply.result, Ok(Response::Multi(_))) {
        let text = format!("all {} changes would be made", lines.len());
        return session.print_or_json(text, &json!({ "changes": lines.len() }));
    }
    let Response::Multi(results) = session.answered("the multi", &reply)? else {
        return Ok(());
    };
    for result in results.into_iter().flatten() {
        match result {
            Response::Created { path, .. } => session.print(format_args!("Created {path}"))?,
            Response::Deleted => session.print("Deleted")?,
            Response::Stat(stat) => session.print(format_args!(
                "dataVersion = {}, aclVersion = {}",
                stat.version, stat.aversion
            ))?,
            Response::Checked => session.print("Checked")?,
            _ => {}
        }
    }
    Ok(())
}

/// The lines with changes. Blank lines and those that begin with `#` are skipped.
fn lines(args: &Args, input: StandardInput) -> Result<Vec<String>, Failure> {
    let unreadable = |what: &str, error| Failure::Usage(format!("cannot read {what}: {error}"));
    let text = match &args.file {
        _ if !args.changes.is_empty() => {
            return Ok(changes(args.changes.iter().map(|change| &**change)));
        }
        Some(file) if !is_standard(file) => {
            text_file::read(file).map_err(|error| unreadable(&file.display().to_string(), error))?
        }
        _ => {
            if std::io::stdin().is_terminal() {
                errln!("enter one change per line; press Ctrl-D to finish or Ctrl-C to cancel");
            } else {
                refuse_commands(input)?;
            }
            let mut bytes = Vec::new();
            let read = std::io::stdin().read_to_end(&mut bytes);
            let text = read.and_then(|_| text_file::decode(&bytes));
            text.map_err(|error| unreadable("standard input", error))?
        }
    };
    Ok(changes(text.lines()))
}

fn changes<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<String> {
    let lines = lines.map(str::trim_ascii);
    let changes = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    changes.map(str::to_owned).collect()
}

thread_local! {
    /// Cached, because building it takes far longer than parsing a line.
    static PARSER: RefCell<clap::Command> = RefCell::new(Change::command());
}

fn op(line: &str) -> Result<Op, Failure> {
    let words = split(line).map_err(Failure::Usage)?;
    let matches = PARSER.with_borrow_mut(|parser| parser.try_get_matches_from_mut(words));
    let change = matches.and_then(|mut matches| Change::from_arg_matches_mut(&mut matches));
    let change = change.map_err(|error| {
        let why = in_a_line(&error, &Change::command(), |_| {
            "a multi supports only create, set, delete, setAcl and check".into()
        });
        Failure::Usage(format!("{line:?} cannot be used in a multi: {why}"))
    })?;
    Ok(match change {
        Change::Create(args) => args.single()?,
        Change::Set(mut args) => {
            args.source.read(StandardInput::Commands)?;
            args.op()?
        }
        Change::Delete(args) => args.single()?,
        Change::SetAcl(args) => args.op(),
        Change::Check { version, path } => Op::Check { path, version },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_those_of_the_command_line() {
        let create = op("create /a 'two words'").ok();
        let Some(Op::Create { path, data, .. }) = create else {
            panic!("{create:?}")
        };
        assert_eq!((&*path, data.as_deref()), ("/a", Some(&b"two words"[..])));
        let check = Op::Check {
            path: "/a".into(),
            version: 3,
        };
        assert_eq!(op("check -v 3 /a").ok(), Some(check));
        for wrong in ["get /a", "create a", "delete", "set /a 'x", ""] {
            assert!(op(wrong).is_err(), "{wrong}");
        }
    }
}
