//! `otterkeeper mirror`: follows a running ZooKeeper, and takes its place when an operator says so.

use core::sync::atomic::{AtomicBool, Ordering};
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::bail;

use super::remote::{MISUSED, print_error};
use super::serve;
use crate::config::ZooCfg;
use crate::identity;
use crate::new_cluster;
use crate::zookeeper::follower::{Follower, say};

/// Copy a running ZooKeeper, follow its changes, and take its place without losing a write.
///
/// It joins as an observer, which has no vote. The copy is a cluster, to which members can be added at once; clients can only
/// read it. SIGUSR1 or --take-over starts the change: once ZooKeeper's ports for clients are closed and nothing is missing,
/// the copy stands on its own and serves all clients.
#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Args {
    /// The zoo.cfg of the running ZooKeeper, which names its servers.
    #[arg(long, value_name = "FILE")]
    from: PathBuf,
    /// Take its place as soon as its ports for clients are closed.
    #[arg(long)]
    take_over: bool,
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
    let wanted = Arc::new(AtomicBool::new(args.take_over));
    take_over_by_signal(&wanted)?;
    let mut follower = Follower::new(servers, wanted);
    if !server.data.join("identity").exists() {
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

fn take_over_by_signal(wanted: &Arc<AtomicBool>) -> io::Result<()> {
    let wanted = Arc::clone(wanted);
    let note = move || wanted.store(true, Ordering::Relaxed);
    // SAFETY: the action sets a flag and does nothing else.
    let noted = unsafe { signal_hook_registry::register(libc::SIGUSR1, note) };
    noted.map(drop)
}
