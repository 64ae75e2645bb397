//! `reconfig`: changes the members of the cluster, in ZooKeeper's format.

use otterkeeper_server::os::text_file;
use std::path::PathBuf;

use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Reconfig, Request, Response};

use crate::cli::args::payload::{StandardInput, contents};
use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Change the cluster membership. The servers must have been started with --reconfig.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Also print the Stat of /zookeeper/config.
    #[arg(short = 's', long)]
    stat: bool,
    /// Apply the change only if the configuration has this version, in hexadecimal as printed by
    /// `config`.
    #[arg(short = 'v', long, value_name = "VERSION", value_parser = version)]
    version: Option<Index>,
    /// Comma-separated members to add or change, such as server.3=host:2888:3888:participant;2181.
    #[arg(
        long,
        value_name = "SERVERS",
        default_value = "",
        hide_default_value = true
    )]
    add: String,
    /// Comma-separated IDs of the members to remove.
    #[arg(
        long,
        value_name = "IDS",
        default_value = "",
        hide_default_value = true
    )]
    remove: String,
    /// The complete new list of members, comma-separated.
    #[arg(long, value_name = "SERVERS", conflicts_with_all = ["add", "remove", "file"], default_value = "", hide_default_value = true)]
    members: String,
    /// File with the complete new list of members, one per line.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["add", "remove"])]
    file: Option<PathBuf>,
}

impl Args {
    /// Reads the members from the file, if one is named.
    pub(crate) fn read_input(&mut self, input: StandardInput) -> Result<(), Failure> {
        if let Some(file) = &self.file {
            let text = text_file::decode(&contents(file, input)?).map_err(|error| {
                Failure::Usage(format!("cannot read {}: {error}", file.display()))
            })?;
            let of_members = text.lines().filter(|line| line.starts_with("server."));
            self.members = of_members.collect::<Vec<_>>().join(",");
        }
        Ok(())
    }
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    if args.add.is_empty() && args.remove.is_empty() && args.members.is_empty() {
        let what = "specify members to add (-add) or to remove (-remove), or the complete list (-members, -file)";
        return Err(Failure::Usage(what.into()));
    }
    let request = Request::Reconfig(Reconfig {
        joining: args.add,
        leaving: args.remove,
        members: args.members,
        version: args.version,
        met: Vec::new(),
    });
    if let Response::Data { data, stat } = session.request("/zookeeper/config", request).await? {
        let data = data.unwrap_or_default();
        session.print(format_args!(
            "Committed new configuration:\n{}",
            String::from_utf8_lossy(&data)
        ))?;
        if args.stat {
            session.print_stat(&stat)?;
        }
    }
    Ok(())
}

fn version(text: &str) -> Result<Index, String> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let number = u64::from_str_radix(digits, 16);
    number
        .map(Index)
        .map_err(|_| "expected hexadecimal digits".into())
}
