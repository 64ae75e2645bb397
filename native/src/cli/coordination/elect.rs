//! `otterkeeper elect`: runs a command on one of several machines, and on another one if that fails. An
//! election uses the same znodes as a lock, as in kazoo.

use std::process::ExitCode;

use otterkeeper_client::unique;
use otterkeeper_sim::recipe::lock::{Kind, Lock};

use super::lock::{Guarded, name, place};
use crate::cli::remote::Remote;

/// Run a command only on the machine that leads an election.
///
/// Waits until this candidate leads, then runs the command until it ends or the leadership is lost (exit code
/// 125). Use a loop or a supervisor to become a candidate again.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    remote: Remote,
    /// The election: a path, or a name below /elections.
    #[arg(value_name = "NAME", value_parser = |text: &str| place("/elections", text))]
    path: String,
    // These arguments follow the name, as on the command line.
    #[command(flatten)]
    guarded: Guarded,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let Args {
        remote,
        guarded,
        path,
    } = args;
    remote.run(async |session| {
        let lock = Lock::new(&path, Kind::Exclusive, unique(), name());
        let mut lock = session.client.start(lock);
        guarded.run(session, &mut lock).await
    })
}
