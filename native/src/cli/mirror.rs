//! `otterkeeper mirror`: follows a running ZooKeeper, and takes its place when an operator says so.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};

use super::remote::{MISUSED, print_error};
use super::serve;
use crate::address::host_port;
use crate::config::{ClientPorts, QuorumTls, ZooCfg};
use crate::identity;
use crate::new_cluster;
use crate::tls::QuorumConnector;
use crate::zookeeper::fence::{Declared, Fence};
use crate::zookeeper::follower::{Follower, say};
use crate::zookeeper::take_over;

/// Copy a running ZooKeeper, follow its changes, and take its place without losing a write.
///
/// It joins as an observer, which has no vote. The copy is a cluster, which the servers of the peer list join; clients can only
/// read it. `otterkeeper cluster take-over`, SIGUSR1 or --take-over starts the change: once every client port of every server was
/// seen open and now refuses connections, and nothing is missing, the copy becomes independent and serves all clients.
#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Args {
    /// The zoo.cfg of the running ZooKeeper, which names its servers and their key stores.
    #[arg(long, value_name = "FILE")]
    from: PathBuf,
    /// Take its place as soon as its ports for clients are closed.
    #[arg(long)]
    take_over: bool,
    /// A client address of ZooKeeper's server ID, needed unless that answers `conf`. Give one for each port of that server.
    #[arg(long, value_name = "ID=HOST:PORT", value_parser = server_address, value_delimiter = ',')]
    client_address: Vec<(u64, String)>,
    /// A ZooKeeper server that is down for good, so that the take-over does not wait for its ports to refuse connections.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    dead: Vec<u64>,
    #[command(flatten)]
    serve: serve::Args,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let servers = ZooCfg::servers(&args.from)?;
    if servers.is_empty() {
        bail!(
            "{} names no servers: a ZooKeeper without server.N has no leader to follow. Stop it, and use \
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
    let tls = QuorumTls::read(&args.from)?;
    let tls = tls.map(|it| QuorumConnector::load(&it.key_store, &it.trust_store, it.verifies_host));
    let tls = tls
        .transpose()
        .context("the stores of sslQuorum cannot be used")?;
    if args.take_over {
        take_over::order();
    }
    // SAFETY: the action sets an atomic flag and does nothing else.
    unsafe { signal_hook_registry::register(libc::SIGUSR1, take_over::order) }?;
    let declared = Declared {
        file: ClientPorts::read(&args.from)?,
        addresses: args.client_address,
        dead: args.dead,
    };
    let mut follower = Follower::new(servers, Fence::load(declared, &server.data)?, tls);
    if !args.serve.check && !server.data.join("identity").exists() {
        follower.copy()?;
        let tree = &mut follower.mirror.tree;
        say(&format!(
            "copied {} znodes as of zxid {:#x}",
            tree.count(),
            tree.zxid()
        ))?;
        tree.add_mark();
        let (machine, last, stamp) = tree.build_machine(identity::random()?)?;
        let data = new_cluster::of_zookeeper(machine.into_mirror(), last, stamp);
        new_cluster::write(&server.data, server.node.id, data)?;
    }
    serve::run_as_mirror(args.serve, follower)
}

fn server_address(text: &str) -> Result<(u64, String), String> {
    let parts = text.split_once('=');
    let parts = parts.and_then(|(id, address)| Some((id.parse().ok()?, address)));
    let (id, address) = parts.ok_or("expected ID=HOST:PORT, such as 2=10.0.0.2:2181")?;
    Ok((id, host_port(address)?))
}
