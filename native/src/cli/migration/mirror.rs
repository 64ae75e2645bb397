//! `otterkeeper mirror`: follows a running ZooKeeper, and takes over when an operator requests it.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::bail;
use otterkeeper_server::member::mirror::Source;
use otterkeeper_server::os::address::host_port;
use otterkeeper_server::settings::ZooCfg;

use crate::cli::cluster::serve;
use crate::cli::console::failure::MISUSED;
use crate::cli::console::terminal::print_error;

/// Copy a running ZooKeeper, follow its changes, and take over from it without losing a write.
///
/// The mirror joins ZooKeeper as a non-voting observer. The copy is a read-only cluster, which the
/// servers in the peer list join. `otterkeeper cluster take-over`, SIGUSR1 or --take-over starts
/// the take-over: once every client port of every server has been seen open and now refuses
/// connections, and nothing is missing, the copy becomes independent and serves all clients.
#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Args {
    /// The zoo.cfg of the running ZooKeeper, which lists its servers and their key stores.
    #[arg(long, value_name = "FILE")]
    from: PathBuf,
    /// Take over as soon as ZooKeeper's client ports are closed.
    #[arg(long)]
    take_over: bool,
    /// Client address of the ZooKeeper server with this ID, required unless it answers `conf`.
    /// Repeat for each of its ports.
    #[arg(long, value_name = "ID=HOST:PORT", value_parser = server_address, value_delimiter = ',')]
    client_address: Vec<(u64, String)>,
    /// A ZooKeeper server that is permanently down, so that the take-over does not wait for its
    /// ports to refuse connections.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    dead: Vec<u64>,
    /// Allow the take-over although ZooKeeper demands a login, or the tree has `sasl` ACLs, and a
    /// member has no such login.
    #[arg(long)]
    accept_login_loss: bool,
    #[command(flatten)]
    serve: serve::Args,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let servers = ZooCfg::servers(&args.from)?;
    if servers.is_empty() {
        bail!(
            "{} lists no servers: a ZooKeeper without server.N has no leader to follow. Stop it, and use \
             `otterkeeper import-zookeeper`",
            args.from.display()
        );
    }
    let server = match serve::server_of(args.serve.clone()) {
        Ok(server) => server,
        Err(error) => {
            print_error(&format!("{error:#}; see `otterkeeper mirror --help`"));
            return Ok(ExitCode::from(MISUSED));
        }
    };
    let source = Source {
        zoo_cfg: args.from,
        servers,
        client_addresses: args.client_address,
        dead: args.dead,
        take_over: args.take_over,
        accepts_login_loss: args.accept_login_loss,
    };
    let follower = source.prepare(&server, args.serve.check)?;
    serve::run(args.serve, Some(follower))
}

fn server_address(text: &str) -> Result<(u64, String), String> {
    let parts = text.split_once('=');
    let parts = parts.and_then(|(id, address)| Some((id.parse().ok()?, address)));
    let (id, address) = parts.ok_or("expected ID=HOST:PORT, such as 2=10.0.0.2:2181")?;
    Ok((id, host_port(address)?))
}
