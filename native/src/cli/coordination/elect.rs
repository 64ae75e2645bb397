//! `otterkeeper elect`: runs a command on one of several machines, and on another one if that
//! fails. An election uses the same znodes as a lock, as in kazoo.

use std::process::ExitCode;

use otterkeeper_node::recipe::lock::Kind;

use super::lock::{AfterLoss, Guarded, place};
use super::options::RecipeRemote;

/// Join a leader election, and run a command while elected.
///
/// Waits until this candidate is elected, then runs the command until it exits or leadership is
/// lost (exit code 125).
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    remote: RecipeRemote,
    /// If leadership is lost, stop the command, join the election again, and restart the command
    /// when elected.
    #[arg(long, conflicts_with = "warn")]
    rejoin: bool,
    /// Election name (under /elections) or absolute path.
    #[arg(value_name = "NAME", value_parser = |text: &str| place("/elections", text))]
    path: String,
    // These arguments follow the name, as on the command line.
    #[command(flatten)]
    guarded: Guarded,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let after_loss = if args.rejoin {
        AfterLoss::Rejoin
    } else {
        AfterLoss::Exit
    };
    args.guarded
        .run(args.remote, &args.path, (Kind::Exclusive, 1), after_loss)
}
