//! `otterkeeper zk-server`: the actions of ZooKeeper's `zkServer.sh`, with its output and exit
//! codes.

mod daemon;
mod layout;
mod pid_file;
mod status;

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use otterkeeper_server::api::zookeeper::four_letter_words::VERSION;

use self::layout::Layout;
use crate::cli::console::print::{errln, outln};
use crate::cli::remote::protection::Access;

/// Start, stop or query a server like ZooKeeper's zkServer.sh.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Directory with zoo.cfg, zookeeper-env.sh and java.env.
    #[arg(long, env = "ZOOCFGDIR", value_name = "DIR")]
    config: Option<PathBuf>,
    /// Set by zkServer.sh: the path by which it was called.
    #[arg(long, hide = true, value_name = "FILE")]
    script: Option<PathBuf>,
    /// Action to perform.
    action: Action,
    /// Configuration file: a name in the --config directory, or a path. Defaults to $ZOOCFG, or
    /// else zoo.cfg.
    file: Option<PathBuf>,
    #[command(flatten)]
    access: Access,
}

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq)]
enum Action {
    Start,
    StartForeground,
    Stop,
    Version,
    Restart,
    Status,
    PrintCmd,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let layout = || {
        let script = args.script.as_deref();
        let layout = Layout::find(args.config.as_deref(), script, args.file.as_deref())?;
        errln!("Using config: {}", layout.source().1.display());
        anyhow::Ok(layout)
    };
    let is_done = match args.action {
        Action::Start => daemon::start(&layout()?)?,
        Action::Stop => daemon::stop(&layout()?).map(|()| true)?,
        Action::Restart => {
            let layout = layout()?;
            daemon::stop(&layout)?;
            daemon::start(&layout)?
        }
        Action::StartForeground => {
            let layout = layout()?;
            layout.check_data_dir()?;
            return Err(layout.server()?.exec()).context("cannot run the server");
        }
        Action::Status => status::show(&layout()?, args.access.clone())?,
        Action::PrintCmd => {
            let layout = layout()?;
            let (program, log) = (std::env::current_exe()?, layout.log_file()?);
            let (flag, file) = layout.source();
            let [program, file, log] = [&program, &file, &log].map(|path| path.display());
            outln!("\"{program}\" serve {flag} \"{file}\" >> \"{log}\" 2>&1 < /dev/null");
            true
        }
        Action::Version => {
            outln!("Apache ZooKeeper, version {VERSION}");
            true
        }
    };
    Ok(ExitCode::from(u8::from(!is_done)))
}
