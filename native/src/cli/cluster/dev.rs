//! `otterkeeper dev`: a temporary cluster of real node processes on loopback addresses, for
//! experiments. This process is their supervisor: it serves the page on a port of its own, and
//! injects the faults that are requested there.

mod control;
mod demo;
mod guard;
mod ledger;
mod network;
mod probe;
mod processes;
mod relay;
mod routes;
mod state;
mod znodes;

use core::net::{Ipv4Addr, SocketAddr};
use std::env;
use std::fs::{self, DirBuilder};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, anyhow, bail};
use axum::serve::ListenerExt;
use otterkeeper_server::os::open_files;
use tokio::net::{TcpListener, TcpSocket};

use self::control::Control;
use self::demo::Demo;
use self::processes::Processes;
use self::routes::Supervisor;
use self::state::{Cluster, Node, Phase, Shared, reachable, until, update, wait_for};
use crate::cli::console::print::outln;
use crate::cli::console::signals::Signals;
use crate::cli::console::terminal::print_error;

/// The page's port for a cluster on the default ports, where the commands that control it look
/// first.
const PAGE_PORT: u16 = 8079;

/// Run a temporary cluster on this machine, and kill, pause or split its nodes.
///
/// Without a subcommand, starts the cluster and prints the URL of its web page. The subcommands act
/// on a cluster that is already running.
#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Args {
    #[command(subcommand)]
    control: Option<Control>,
    /// Number of nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: u8,
    /// HTTP address of node 1. Each additional node uses the next port,
    /// or any free one if the port is 0.
    #[arg(long, default_value = "127.0.0.1:8080", value_name = "ADDRESS")]
    http: SocketAddr,
    /// ZooKeeper client address of node 1. Each additional node uses the next port,
    /// or any free one if the port is 0.
    #[arg(long, default_value = "127.0.0.1:2181", value_name = "ADDRESS")]
    zk: SocketAddr,
    /// Data directory, with one subdirectory per node. If omitted, the data is deleted when the
    /// cluster stops.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Port of the web page and its controls, always on 127.0.0.1. Defaults to 8079 if that is free
    /// and --http uses port 8080, otherwise to any free port.
    #[arg(long, value_name = "PORT")]
    page_port: Option<u16>,
    /// Origin whose pages may use the nodes, such as `http://localhost:3000`. Can be repeated.
    #[arg(long, value_name = "ORIGIN")]
    allowed_origins: Vec<String>,
    /// Once all nodes are ready, print their addresses as one line of JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::LocalRuntime::new()?;
    if let Some(control) = args.control {
        return runtime.block_on(control::run(control));
    }
    let data = match &args.data {
        Some(data) => data.clone(),
        None => temporary_directory()?,
    };
    let outcome = runtime.block_on(supervise(&args, &data));
    if args.data.is_none() {
        fs::remove_dir_all(&data).with_context(|| format!("cannot delete {}", data.display()))?;
    }
    outcome.map(|()| ExitCode::SUCCESS)
}

/// Creates a directory that only this user can read. A cluster that was killed may have left one
/// with the same PID, whose data belongs to another cluster.
fn temporary_directory() -> anyhow::Result<PathBuf> {
    let base = env::temp_dir().join(format!("otterkeeper-dev-{}", std::process::id()));
    for attempt in 0..u8::MAX {
        let directory = base.with_extension(attempt.to_string());
        match DirBuilder::new().mode(0o700).create(&directory) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            created => {
                let unusable = || format!("cannot create {}", directory.display());
                return created.map(|()| directory.clone()).with_context(unusable);
            }
        }
    }
    bail!("{} and all alternative names already exist", base.display())
}

async fn supervise(args: &Args, data: &Path) -> anyhow::Result<()> {
    let mut signals = Signals::listen();
    // The links between nine nodes take about 300 sockets.
    open_files::raise_limit();
    let mut reserved = Vec::new();
    let shared = Shared::new(Cluster::new(addresses(args, &mut reserved)?));
    let listener = listen(args).await?;
    let page = listener.local_addr()?;
    let supervisor = Arc::new(Supervisor {
        processes: Processes::new(shared.clone(), data, &args.allowed_origins).await?,
        demo: Demo::new(shared.clone()),
        shared,
    });
    let listener = listener.tap_io(|stream| drop(stream.set_nodelay(true)));
    let router = routes::router(Arc::clone(&supervisor), &args.allowed_origins);
    tokio::spawn(axum::serve(listener, router).into_future());

    let outcome = tokio::select! {
        _ = signals.next() => Ok(()),
        outcome = run_nodes(&supervisor, page, args.json) => outcome,
    };
    update(&supervisor.shared, |cluster| {
        cluster.phase = Phase::Stopping
    });
    // Temporary data is deleted as a whole.
    if args.data.is_some() {
        remove_demo(&supervisor, &mut signals).await;
    }
    supervisor.processes.stop().await.and(outcome)
}

/// The HTTP and ZooKeeper address of each node.
fn addresses(
    args: &Args,
    reserved: &mut Vec<TcpSocket>,
) -> anyhow::Result<Vec<(SocketAddr, SocketAddr)>> {
    let mut above = |base: SocketAddr, i: u8| {
        if base.port() == 0 {
            return free_port(base, reserved).with_context(|| format!("cannot listen on {base}"));
        }
        let port = base
            .port()
            .checked_add(u16::from(i))
            .context("not enough ports: the last one would be above 65535")?;
        anyhow::Ok(SocketAddr::new(base.ip(), port))
    };
    (0..args.nodes)
        .map(|i| Ok((above(args.http, i)?, above(args.zk, i)?)))
        .collect()
}

/// Picks a port. On Linux, a socket that is bound but not listening keeps the system from giving it
/// to anyone else, even while its node is down. Elsewhere it would block the node too.
fn free_port(any: SocketAddr, reserved: &mut Vec<TcpSocket>) -> std::io::Result<SocketAddr> {
    let socket = if any.is_ipv4() {
        TcpSocket::new_v4()?
    } else {
        TcpSocket::new_v6()?
    };
    socket.set_reuseaddr(true)?;
    socket.bind(any)?;
    let address = socket.local_addr()?;
    reserved.extend(cfg!(target_os = "linux").then_some(socket));
    Ok(address)
}

/// Opens the page's port. A port derived from `--http` could be one that another cluster is about
/// to use.
async fn listen(args: &Args) -> anyhow::Result<TcpListener> {
    let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    if args.page_port.is_none()
        && args.http.port() == PAGE_PORT + 1
        && let Ok(listener) = bind(PAGE_PORT).await
    {
        return Ok(listener);
    }
    let port = args.page_port.unwrap_or(0);
    let unusable = || format!("cannot serve the page on port {port}; choose another --page-port");
    bind(port).await.with_context(unusable)
}

/// Starts the nodes, and fails when all of them have exited. Nodes that were killed on request do
/// not count.
async fn run_nodes(supervisor: &Supervisor, page: SocketAddr, json: bool) -> anyhow::Result<()> {
    let shared = &supervisor.shared;
    let started = supervisor.processes.heal();
    started.map_err(|refusal| anyhow!(refusal.message))?;
    for id in shared.borrow().ids() {
        tokio::spawn(probe::poll(shared.clone(), id));
    }
    let exited = |cluster: &Cluster| cluster.ids().find(|id| cluster.node(*id).has_exited());
    tokio::select! {
        id = wait_for(shared, exited) => bail!("node {id} could not start; see its log output above for the reason"),
        () = probe::ready(shared) => update(shared, |cluster| cluster.phase = Phase::Ready),
    }
    if json {
        outln!("{}", in_json(&shared.borrow(), page));
    } else {
        announce(&shared.borrow(), page);
    }
    until(shared, |cluster| cluster.nodes.iter().all(Node::has_exited)).await;
    bail!("all nodes have stopped")
}

fn in_json(cluster: &Cluster, page: SocketAddr) -> serde_json::Value {
    let list = |address: fn(&Node) -> SocketAddr| {
        Vec::from_iter(cluster.nodes.iter().map(|node| address(node).to_string()))
    };
    serde_json::json!({
        "http": list(Node::address),
        "zk": list(|node| reachable(node.zk)),
        "supervisor": page.to_string(),
    })
}

fn announce(cluster: &Cluster, page: SocketAddr) {
    outln!("The cluster is ready. Ctrl-C stops it.");
    outln!("  page     http://{page}");
    for node in &cluster.nodes {
        let (id, http, zk) = (node.status.id, node.address(), reachable(node.zk));
        outln!("  node {id}   http://{http}   ZooKeeper clients: {zk}");
    }
    let servers = cluster.nodes.iter().map(|node| node.address().to_string());
    let servers = Vec::from_iter(servers).join(",");
    outln!("For other commands in this shell: export OTTERKEEPER_SERVER={servers}");
    outln!(
        "For commands such as `otterkeeper dev kill leader`: export OTTERKEEPER_SUPERVISOR={page}"
    );
}

/// Removes the demo's znodes before the cluster stops, which takes a majority. Another signal skips
/// it.
async fn remove_demo(supervisor: &Supervisor, signals: &mut Signals) {
    let Some(demo) = supervisor.shared.borrow().status().demo else {
        return;
    };
    let removal = async {
        // The nodes that do run may be enough, and the removal fails if they are not.
        let _ = supervisor.processes.heal();
        supervisor.demo.remove().await
    };
    tokio::select! {
        removed = removal => removed.unwrap_or_else(|refusal| print_error(&refusal.message)),
        _ = signals.next() => print_error(&format!("{} was not removed", demo.path)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cluster_has_a_directory_of_its_own() {
        let [one, other] = [(); 2].map(|()| temporary_directory().expect("there is room"));
        assert!(one != other && one.is_dir() && other.is_dir());
        for directory in [one, other] {
            fs::remove_dir(directory).expect("it is empty");
        }
    }
}
