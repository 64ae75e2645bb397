//! `otterkeeper acl`: shows and replaces ACLs, and computes digests. `get` and `set` equal zkCli's
//! getAcl and setAcl.

use std::process::ExitCode;

use otterkeeper_server::security::login::schemes::Algorithm;

use super::{get_acl, set_acl};
use crate::cli::console::print::outln;
use crate::cli::remote::Remote;

/// Show or replace a znode's access control list (ACL).
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Show the ACL of a znode.
    Get {
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        get: get_acl::Args,
    },
    /// Replace the ACL of a znode.
    Set {
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        set: set_acl::Args,
    },
    /// Print the digest ID for USER:PASSWORD, for use in ACLs and --super-digest.
    Digest {
        /// User name and password. Pass `-` to read them from standard input, which keeps them out
        /// of the process list.
        #[arg(value_name = "USER:PASSWORD", value_parser = secret)]
        secret: String,
        /// Hash algorithm that the servers use.
        #[arg(
            long,
            value_name = "NAME",
            default_value = "SHA-1",
            env = "OTTERKEEPER_DIGEST_ALGORITHM"
        )]
        digest_algorithm: Algorithm,
    },
}

fn secret(text: &str) -> Result<String, String> {
    match text.split_once(':') {
        Some((user, password)) if !user.is_empty() && !password.is_empty() => Ok(text.to_owned()),
        None if text == "-" => {
            let line = std::io::stdin().lines().next();
            let line = line.and_then(Result::ok).filter(|line| line != "-");
            secret(&line.unwrap_or_default())
        }
        _ => Err("expected USER:PASSWORD".into()),
    }
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        Command::Get { remote, get } => remote
            .for_reading()
            .run(async |session| get_acl::run(get, session).await),
        Command::Set { remote, set } => {
            remote.run(async |session| set_acl::run(set, session).await)
        }
        Command::Digest {
            secret,
            digest_algorithm,
        } => {
            outln!("{}", digest_algorithm.id(&secret));
            Ok(ExitCode::SUCCESS)
        }
    }
}
