//! `otterkeeper serve`: puts one member of a cluster together and runs it until it is stopped.

mod bind;
mod check;
mod client_ports;
mod ports;
mod rerun;
mod stop;
mod swap;

use core::cell::OnceCell;
use core::net::SocketAddr;
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::Arc;

use anyhow::{Context, anyhow, bail};
use clap::CommandFactory;
use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::node::Node;
use otterkeeper_core::raft::configuration::{Configuration, Member, MemberRole};
use tokio::task::spawn_local;

use self::client_ports::ClientPorts;
use self::ports::{Ports, listed_settings};
use self::stop::{StopSignals, leave};
use self::swap::Swap;
use super::place::SettingsFiles;
use super::remote::{MISUSED, colours, print_error};
use super::store::Store;
use crate::audit;
use crate::backup;
use crate::config::{Predecessor, Server, Settings, Setup, unknown_variables};
use crate::disk::Disk;
use crate::driver::{Clock, DiskStatus, Driver, NodeHandle};
use crate::files::Patience;
use crate::http::{self, Site};
use crate::identity::{self, Cluster, DataDir};
use crate::logging;
use crate::memory;
use crate::open_files::{self, Purpose};
use crate::peer::{Peers, Reserve};
use crate::service_manager;
use crate::zk::Monitor;
use crate::zookeeper::follower::Follower;

/// Run one member of a cluster.
#[derive(clap::Args, Clone)]
pub(crate) struct Args {
    #[command(flatten)]
    files: SettingsFiles,
    /// Only check the settings and the files that they name, and print the settings as a TOML file without secrets.
    #[arg(long)]
    pub(super) check: bool,
    /// Set by `otterkeeper dev`: the proxy for all connections to other members.
    #[arg(long, hide = true, value_name = "ADDRESS")]
    peer_proxy: Option<SocketAddr>,
    #[command(flatten)]
    settings: Settings,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    run_following(args, None)
}

/// Runs a member of a cluster that mirrors a ZooKeeper, until the cluster has taken its place and beyond.
pub(super) fn run_as_mirror(args: Args, follower: Follower) -> anyhow::Result<ExitCode> {
    run_following(args, Some(follower))
}

fn run_following(args: Args, follower: Option<Follower>) -> anyhow::Result<ExitCode> {
    let (is_check, peer_proxy) = (args.check, args.peer_proxy);
    let settings = args.files.below(args.settings);
    let checked = settings.and_then(|(settings, mut cfg)| {
        let text = settings.to_toml();
        let mut server = settings.into_setup()?;
        server.security.logins.load()?;
        if is_check {
            cfg.notes.extend(check::files(&server)?);
            rerun::Guard::new(&server, &cfg.predecessor, follower.is_some()).check()?;
        }
        Ok((server, cfg.notes, cfg.predecessor, text))
    });
    let (mut server, notes, predecessor, text) = match checked {
        Ok(checked) => checked,
        Err(error) => {
            print_error(&format!("{error:#}; see `otterkeeper serve --help`"));
            return Ok(ExitCode::from(MISUSED));
        }
    };
    if is_check {
        notes.iter().for_each(|note| println!("# {note}"));
        print!("{text}");
        return Ok(ExitCode::SUCCESS);
    }
    let _last_lines = logging::start(server.log_level, server.log_json, colours())?;
    warn_of_variables();
    notes.iter().for_each(|note| tracing::warn!("{note}"));
    if server.node.read_only_mode || follower.is_some() {
        // ZooKeeper's clients look for a server with a leader by this word.
        server.words.add("isro");
    }
    // One thread owns the node and every connection, so that they need no locks.
    let runtime = tokio::runtime::LocalRuntime::new()?;
    match runtime.block_on(serve(server, predecessor, follower, peer_proxy)) {
        Ok(()) => Ok(ExitCode::SUCCESS),
        Err(error) => {
            tracing::error!("{error:#}");
            Ok(ExitCode::FAILURE)
        }
    }
}

/// The checked settings.
pub(super) fn server_of(args: Args) -> anyhow::Result<Server> {
    args.files.below(args.settings)?.0.validate()
}

async fn serve(
    server: Setup,
    predecessor: Predecessor,
    follower: Option<Follower>,
    peer_proxy: Option<SocketAddr>,
) -> anyhow::Result<()> {
    let rerun = rerun::Guard::new(&server, &predecessor, follower.is_some());
    rerun.check()?;
    let mut swap = Swap::prepare(&server, predecessor.clone())?;
    let mut stop = StopSignals::listen()?;
    make_room_for_clients(server.node.connections);
    start_audit_log(&server)?;
    let ports = Ports::open(&server, follower.is_some(), peer_proxy).await?;
    let id = server.node.id;
    let unusable = || {
        format!(
            "the data directory {} cannot be used",
            server.data.display()
        )
    };
    let data = DataDir::lock(&server.data).with_context(unusable)?;
    let identity = data.identity(id).with_context(unusable)?;
    let patience = Patience::default();
    let store = Store::open(&server.data, &identity, &patience).with_context(unusable)?;

    let clients = ports.client_address(&server)?;
    let clients = server.zk_config_entry.clone().unwrap_or(clients);
    let peers = swap.peers(&server, identity, data, clients)?;
    peers.set_learner(server.is_learner);
    let Ports {
        gate,
        http,
        side,
        zookeeper,
    } = ports;
    peers.listens_at(http.local_addr()?);
    let admin = server.security.admin_listen.clone().unwrap_or_default();
    peers.protect(Rc::clone(&gate), admin);
    let site = Rc::new(Site {
        peers: peers.clone(),
        host_names: server.host_names.clone(),
        request_bytes: server.node.request_bytes,
        hub: OnceCell::new(),
    });
    let monitor = Monitor::default();
    let (at, shown) = (Rc::clone(&gate), (Rc::clone(&site), monitor.clone()));
    spawn_local(http::serve_behind(at, http, side, shown));
    peers.dial();
    tracing::info!(member = %id, http = server.listen, zookeeper = server.zk_listen, "started");
    service_manager::ready();

    let (cluster, store) = tokio::select! {
        biased;
        () = stop.next() => return Ok(()),
        formed = swap.form(&server, &peers, (store, &patience)) => formed?,
        never = zookeeper.serve_words(&server.words) => match never {},
    };
    rerun.remember()?;
    let (driver, hub) = start_node(&server, &cluster, store, &peers).with_context(unusable)?;
    patience.set(true);
    hub.set_limits(server.limits);
    peers.attach(hub.clone());
    let reserve = Reserve {
        data: server.data.clone(),
        bytes: server.disk_reserve,
    };
    spawn_local(peers.clone().watch_room(hub.clone(), reserve));
    spawn_local(peers.clone().complete_mirror(hub.clone()));
    hub.set_peer_probe(Box::new(peers.clone()));
    // The cell is set here only, so this cannot fail.
    let _ = site.hub.set(hub.clone());
    let conf = listed_settings(&server, zookeeper.first());
    let (words, users) = (server.words.clone(), server.users.clone());
    monitor.begin(hub.clone(), server.node.request_bytes, (words, conf), users);
    monitor.set_extensions(server.clickhouse_extensions);
    match follower {
        Some(follower) => spawn_local(take_over(follower, hub.clone(), zookeeper, monitor)),
        None => spawn_local(zookeeper.serve(monitor)),
    };

    drive(driver, &peers, &patience, (hub, stop)).await
}

fn start_audit_log(server: &Server) -> anyhow::Result<()> {
    let Some(file) = &server.audit_log else {
        return Ok(());
    };
    let unusable = || format!("--audit-log {} cannot be written", file.display());
    audit::start(file).with_context(unusable)
}

/// Starts the node of a member that belongs to a cluster, and its disk.
fn start_node(
    server: &Setup,
    cluster: &Cluster,
    store: Store,
    peers: &Peers,
) -> anyhow::Result<(Driver<Disk, Peers>, NodeHandle)> {
    let mut config = server.node.clone();
    config.replica = peers.replica();
    config.members = first_members(cluster, &server.members);
    let mut clock = Clock::start();
    if config.lease_reads {
        clock.keep_within(config.clock_drift_per_mille);
    }
    let connections = config.connections as usize;
    let node = Node::boot(config, store.boot, identity::random()?, clock.now());
    let node = node.map_err(|error| anyhow!("{}", error.0))?;
    let signals = Arc::<DiskStatus>::default();
    let disk = Disk::start(store.wal, store.snapshots, &signals)?;
    let (driver, hub) = Driver::new(node, clock, connections, signals, disk, peers.clone());
    let snapshots = server.data.join("snapshots");
    hub.flight().begin(server.flight_bytes, snapshots);
    spawn_local(memory::free_when_calm(hub.clone()));
    backup::start(&server.backups, &cluster.id, &hub);
    Ok((driver, hub))
}

/// Follows a ZooKeeper until this cluster has taken its place, and then opens the port for ZooKeeper's clients.
async fn take_over(follower: Follower, hub: NodeHandle, ports: ClientPorts, monitor: Monitor) {
    if let Err(error) = follower.feed(&hub).await {
        return tracing::error!("ZooKeeper is not followed: {error:#}");
    }
    ports.serve(monitor).await;
}

/// Runs a member until it is to stop, until the other members refuse it, or until its disk fails.
async fn drive(
    driver: Driver<Disk, Peers>,
    peers: &Peers,
    patience: &Patience,
    (hub, mut stop): (NodeHandle, StopSignals),
) -> anyhow::Result<()> {
    let mut driving = spawn_local(driver.run());
    let stopped = async {
        stop.next().await;
        service_manager::stopping();
        // A second signal ends it at once.
        tokio::select! {
            () = stop.next() => {}
            () = leave(&hub) => {}
        }
    };
    let refused = tokio::select! {
        biased;
        () = stopped => None,
        sentence = peers.refused() => Some(sentence),
        ended = &mut driving => {
            let panicked = "the driver has panicked; this is a bug, please report it";
            let Err(sentence) = ended.context(panicked)?;
            bail!("{sentence}");
        }
    };
    patience.set(false);
    // Dropping the driver waits until the disk threads have written what is queued.
    driving.abort();
    let _ = driving.await;
    if let Some(sentence) = refused {
        bail!("{sentence}");
    }
    tracing::info!("stopped");
    Ok(())
}

/// Names variables of the environment that are probably misspelt settings.
fn warn_of_variables() {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for (name, near) in unknown_variables(&super::Cli::command(), names) {
        tracing::warn!("the variable {name} has no effect: the nearest one that has is {near}");
    }
}

/// Raises the limit of open files, and says if it is too low for all clients.
fn make_room_for_clients(connections: u32) {
    open_files::raise_limit();
    let room = open_files::room_for(Purpose::Session);
    if room < connections.into() {
        tracing::warn!(
            "about {room} clients can be served instead of the {connections} of --connections, because this process may \
             open only {} files: raise LimitNOFILE of the systemd unit, or `ulimit -n`",
            open_files::limit()
        );
    }
}

/// The configuration of a new cluster.
fn first_members(cluster: &Cluster, addresses: &BTreeMap<NodeId, String>) -> Configuration {
    let members = cluster.members.iter().map(|member| Member {
        id: member.node,
        replica: member.replica.number(),
        address: addresses.get(&member.node).cloned().unwrap_or_default(),
        clients: member.clients.clone(),
        standing: MemberRole::Voter,
    });
    Configuration::new(members.collect())
}
