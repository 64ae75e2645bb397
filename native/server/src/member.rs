//! Assembles one member of a cluster from all other parts, and runs it until it is stopped.

mod bind;
mod client_listeners;
mod corruption;
mod credentials;
mod facts;
mod import_once;
mod load;
pub mod mirror;
mod ports;
pub mod preflight;
mod reload;
mod scrubber;
mod start;
mod stop;
mod stray_data;

use core::cell::{Cell, OnceCell};
use core::net::SocketAddr;
use core::time::Duration;
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::Arc;

use anyhow::{Context, anyhow, bail, ensure};
use otterkeeper_node::lifecycle::Intent;
use otterkeeper_node::node::NodeInput;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_local;
use tokio::time::timeout;

use self::facts::Host;
use self::ports::{Ports, listed_settings};
use self::reload::Source;
use self::scrubber::Scrubber;
use self::start::{Start, unusable};
use self::stop::{StopSignals, leave};
use crate::api::cluster_report::warm_up;
use crate::api::http::{self, Site};
use crate::api::warnings;
use crate::api::zookeeper::Monitor;
use crate::driver::budget::{self, Budget};
use crate::driver::disk::Disk;
use crate::driver::{Clock, DiskStatus, Driver, NO_LIMIT, NodeHandle};
use crate::maintenance::{backup, memory};
use crate::membership;
use crate::migration::follower::Follower;
use crate::os::open_files::{self, Purpose};
use crate::os::{background, restart, service_manager};
use crate::peer::{Links, Peers};
use crate::settings::reload::Values;
use crate::settings::{Settings, Setup, ZooCfg, check_sample};
use crate::storage::files::WaitForSpace;
use crate::storage::identity::{Cluster, DataDir};
use crate::storage::store::Store;
use crate::telemetry::{audit, foreign_folder, logging, old_server, pauses};

/// How long a graceful stop waits for the identity to be stored.
const FLUSH_LIMIT: Duration = Duration::from_secs(1);

const UNKNOWN_FLAGS: &str = "the Java flags of the running ZooKeeper are unknown, so its logins \
    may be missing, clients may get the data without one, and other ports may open: start from \
    the settings that `serve --zoo-cfg FILE --check --save FILE` writes beside it";

/// A member with valid settings that has not started yet.
pub struct Launch {
    settings: Settings,
    server: Setup,
    source: Source,
    /// What works differently from `zoo.cfg`.
    notes: Vec<String>,
    unused_keys: Vec<String>,
    /// Set if the member mirrors a ZooKeeper.
    follower: Option<Follower>,
}

impl Launch {
    /// Validates the settings and loads the logins that they name.
    pub fn new(
        mut settings: Settings,
        mut cfg: ZooCfg,
        mut follower: Option<Follower>,
    ) -> anyhow::Result<Self> {
        let given = settings.clone();
        let source = Source {
            at_start: Values::of(&given),
            read: Arc::new(move || Ok(given.clone())),
        };
        if let Some(follower) = follower.as_mut().filter(|_| !settings.is_pinned()) {
            follower.add_caveat(UNKNOWN_FLAGS.into());
            cfg.notes.push(UNKNOWN_FLAGS.into());
            let closed = settings.close_admin_server(&cfg);
            cfg.notes.extend(closed.map(|address| {
                format!("{address} stays closed, because ZooKeeper may have no AdminServer: see --commands-listen")
            }));
        }
        let mut server = settings.clone().into_setup()?;
        if follower.is_none() {
            check_sample(&settings, &server)?;
        }
        server.security.logins.load()?;
        server.predecessor = server.predecessor.over(cfg.predecessor);
        if server.predecessor.clients.is_none() && server.predecessor.data_dir.is_some() {
            server.predecessor.clients.clone_from(&server.zk_listen);
        }
        start::check_new_member(&server)?;
        if server.node.read_only_mode || follower.is_some() {
            // ZooKeeper's clients look for a server with a leader with this four-letter word.
            server.words.add("isro");
        }
        Ok(Self {
            settings,
            server,
            source,
            notes: cfg.notes,
            unused_keys: cfg.unused_keys,
            follower,
        })
    }

    /// Sets how SIGHUP reads the settings again.
    #[must_use]
    pub fn reloading(
        mut self,
        read: impl Fn() -> anyhow::Result<Settings> + Send + Sync + 'static,
    ) -> Self {
        self.source.read = Arc::new(read);
        self
    }

    /// Runs the member until it is stopped. The log starts with `warnings`, and also receives the
    /// error of a failed run.
    pub fn run(
        self,
        warnings: &[String],
        colours: bool,
        peer_proxy: Option<SocketAddr>,
    ) -> anyhow::Result<ExitCode> {
        let mut server = self.server;
        let last_lines = logging::start(server.log_level, server.log_json, colours)?;
        for warning in warnings.iter().chain(&self.notes).chain(&self.unused_keys) {
            tracing::warn!("{warning}");
        }
        server.security.is_for_tests = peer_proxy.is_some();
        start::load_local_token(&mut server);
        // One thread owns the node and every connection, so that they need no locks.
        let runtime = tokio::runtime::LocalRuntime::new()?;
        let ending = runtime.block_on(serve(server, self.source, self.follower, peer_proxy));
        audit::wait_for_last_lines();
        match ending {
            Ok(Ending::Stop) => Ok(ExitCode::SUCCESS),
            Ok(Ending::Reload(reason)) => {
                drop(last_lines);
                Err(restart::exec(&reason)).context("cannot restart to reload the data")
            }
            Err(error) => {
                tracing::error!("{error:#}");
                Ok(ExitCode::FAILURE)
            }
        }
    }
}

/// Why a member ends without an error.
enum Ending {
    Stop,
    /// Its memory is corrupt, as this message says, and its files are sound.
    Reload(String),
}

async fn serve(
    server: Setup,
    source: Source,
    follower: Option<Follower>,
    peer_proxy: Option<SocketAddr>,
) -> anyhow::Result<Ending> {
    // Loading can take long, and a SIGHUP meanwhile must not end the process.
    let source = Rc::new(source);
    let hangup = signal(SignalKind::hangup())?;
    let intent = follower.as_ref().map_or(Intent::Serve, Follower::intent);
    let mut start = Start::check(&server, &intent)?;
    if !start.has_cluster && server.predecessor.is_from_zoo_cfg {
        tracing::warn!("{UNKNOWN_FLAGS}");
    }
    if let Some(survey) = start.survey(&server)? {
        start.take_part(survey);
    }
    let mut stop = StopSignals::listen()?;
    make_room_for_clients(server.node.connections);
    pauses::start()?;
    crate::os::started();
    let ports = Ports::open(&server, follower.is_some(), peer_proxy).await?;
    let id = server.node.id;
    let unusable = || unusable(&server);
    let wait_for_space = WaitForSpace::default();
    let (peers, store) = open_directory(&server, start, intent, &ports, &wait_for_space)?;
    // The log may be in the data directory, which must be empty when it is first opened.
    start_audit_log(&server)?;
    let Ports {
        endpoint,
        http,
        side,
        zookeeper,
        announcement: _announcement,
    } = ports;
    let address = http.local_addr()?;
    peers.listens_at(address);
    let reloadable = reload::listen(hangup, Rc::clone(&source), &server, &peers);
    tracing::info!("{}", budget::describe(server.memory_bytes));
    foreign_folder::examine(&server.data);
    peers.set_budget(Budget::new(server.memory_bytes));
    endpoint
        .tickets()
        .set_share(Budget::new(server.memory_bytes).share());
    let site = Rc::new(Site {
        peers: peers.clone(),
        host_names: server.host_names.clone(),
        request_bytes: server.node.request_bytes,
        node: OnceCell::new(),
    });
    let monitor = Monitor::default();
    let (at, shown) = (Rc::clone(&endpoint), (Rc::clone(&site), monitor.clone()));
    spawn_local(http::serve_behind(at, http, side, shown));
    peers.dial();
    tracing::info!(member = %id, http = %address, zookeeper = server.zk_listen, "started");
    service_manager::ready();

    let cluster = tokio::select! {
        biased;
        () = stop.next() => return Ok(Ending::Stop),
        formed = peers.lifecycle().formed() => formed.map_err(|why| anyhow!(why))?,
        never = zookeeper.serve_words(&server.words) => match never {},
    };
    let boot = async {
        import_once::spend(&server).await?;
        let store = match store {
            Some(store) => Ok(store),
            None => reopen_store(&server, &peers, &wait_for_space).await,
        };
        let started = start_node(&server, &cluster, store.with_context(unusable)?, &peers);
        let (driver, node, scrubber) = started.await.with_context(unusable)?;
        wait_for_space.set(true);
        node.set_limits(server.limits, peers.budget().share());
        reload::follow(reloadable, &node);
        membership::watch_over(&peers, &node);
        peers.lifecycle().attach(node.clone());
        // The node must promise nothing that a restart would forget.
        peers.lifecycle().stored().await;
        anyhow::Ok((driver, node, scrubber))
    };
    let (driver, node, scrubber) = tokio::select! {
        biased;
        () = stop.next() => return Ok(Ending::Stop),
        message = peers.lifecycle().refused() => bail!("{message}"),
        started = boot => started?,
        never = zookeeper.serve_words(&server.words) => match never {},
    };
    let lifecycle = peers.lifecycle().clone();
    let has_replaced =
        move || lifecycle.look(|lifecycle, _| lifecycle.record().has_replaced_zookeeper());
    spawn_local(old_server::watch(server.data.clone(), has_replaced));
    if let Some(warning) = warnings::of_member_port(&peers) {
        tracing::warn!("{}", warning.message);
    }
    warm_up::begin(&peers, &node, server.ready_wait);
    spawn_local(http::config_acl::repair(node.clone()));
    node.set_peer_probe(Box::new(peers.clone()));
    // The cell is set here only, so this cannot fail.
    let _ = site.node.set(node.clone());
    let conf = listed_settings(&server, zookeeper.first());
    monitor.begin(
        node.clone(),
        server.node.request_bytes,
        (server.words.clone(), conf),
    );
    monitor.set_extensions(server.clickhouse_extensions);
    monitor.set_listen_backlog(server.zk_listen_backlog);
    spawn_local(async move {
        // On the same machine, ZooKeeper has the client ports until the take-over.
        if let Some(follower) = follower {
            follower.feed(&site.peers).await;
        }
        zookeeper.serve(monitor).await;
    });

    let corruption = corruption::calls_for_reload(&scrubber, &source);
    drive(driver, &peers, &wait_for_space, (node, stop), corruption).await
}

/// Locks the data directory and starts the lifecycle. The log stays open unless an import may
/// replace it.
fn open_directory(
    server: &Setup,
    mut start: Start,
    intent: Intent,
    ports: &Ports,
    wait_for_space: &WaitForSpace,
) -> anyhow::Result<(Peers, Option<Store>)> {
    let clients = ports.client_address(server)?;
    start.settings.clients = server.zk_config_entry.clone().unwrap_or(clients);
    let open = || {
        let data = DataDir::lock(&server.data)?;
        let started = data.start(start.settings.clone(), intent)?;
        ensure!(
            started.fill.is_none(),
            "the mirror's copy has disappeared from it"
        );
        let store = Store::open(&server.data, &started.identity, wait_for_space)?;
        Ok((data, started, store))
    };
    let (data, started, store) = open().with_context(|| unusable(server))?;
    start.check_stopped()?;
    let importer = start.into_importer();
    let store = importer.is_none().then_some(store);
    Ok((
        Peers::new(started, data, Rc::clone(&ports.endpoint), importer),
        store,
    ))
}

async fn reopen_store(
    server: &Setup,
    peers: &Peers,
    wait_for_space: &WaitForSpace,
) -> anyhow::Result<Store> {
    let (data, identity) = (server.data.clone(), peers.lifecycle().identity());
    let wait_for_space = wait_for_space.clone();
    background::run("load", move || {
        Store::open(&data, &identity, &wait_for_space)
    })
    .await?
}

fn start_audit_log(server: &Setup) -> anyhow::Result<()> {
    let Some(file) = &server.audit_log else {
        return Ok(());
    };
    let unusable = || format!("--audit-log {} cannot be written", file.display());
    audit::start(file).with_context(unusable)
}

/// Starts the node of a member that belongs to a cluster, and its disk.
async fn start_node(
    server: &Setup,
    cluster: &Cluster,
    store: Store,
    peers: &Peers,
) -> anyhow::Result<(Driver<Disk, Links>, NodeHandle, Rc<Scrubber>)> {
    let mut config = server.node.clone();
    config.replica = peers.lifecycle().identity().replica.number();
    config.members = peers
        .lifecycle()
        .look(|lifecycle, _| lifecycle.founding_members());
    let mut flight_bytes = server.flight_bytes;
    peers.budget().fit(&mut config, &mut flight_bytes);
    let mut clock = Clock::start();
    if config.lease_reads {
        clock.keep_within(config.clock_drift_per_mille);
    }
    // The driver applies this limit, because only it can distinguish sessions from HTTP requests.
    let connections = core::mem::replace(&mut config.connections, u32::MAX) as usize;
    let node = load::node(server.data.clone(), config, store.boot, clock.now()).await?;
    let signals = Arc::<DiskStatus>::default();
    let disk = Disk::start(store.wal, store.snapshots, &signals)?;
    let log = disk.inspector();
    let (driver, node) = Driver::new(node, clock, connections, signals, disk, peers.transport());
    node.flight()
        .begin(flight_bytes, server.data.join("snapshots"));
    let host = Rc::new(Host {
        node: node.clone(),
        data: server.data.clone(),
        disk_reserve: server.disk_reserve,
        peers: peers.clone(),
        snapshot: Cell::default(),
    });
    node.hear(NodeInput::MemoryShare(peers.budget().enforced_share()));
    // The first step must know whether the disk is full.
    host.report_disk_space().await;
    spawn_local(Rc::clone(&host).report());
    spawn_local(memory::free_when_quiet(node.clone()));
    let scrubber = Rc::new(Scrubber {
        host,
        lifecycle: peers.lifecycle().clone(),
        log,
        reported: Cell::default(),
    });
    spawn_local(Rc::clone(&scrubber).watch_directory());
    if !server.scrub_interval.is_zero() {
        spawn_local(Rc::clone(&scrubber).run(server.scrub_interval));
    }
    backup::start(&server.backups, &cluster.id, &node);
    Ok((driver, node, scrubber))
}

/// Runs a member until it is to stop, until the other members refuse it, or until its disk fails.
async fn drive(
    driver: Driver<Disk, Links>,
    peers: &Peers,
    wait_for_space: &WaitForSpace,
    (node, mut stop): (NodeHandle, StopSignals),
    corruption: impl Future<Output = String>,
) -> anyhow::Result<Ending> {
    let mut driving = spawn_local(driver.run());
    let stopped = async {
        let ending = tokio::select! {
            () = stop.next() => {
                service_manager::stopping();
                Ending::Stop
            }
            reason = corruption => Ending::Reload(reason),
        };
        peers.send_candidacy(&node, true);
        let leave = async {
            leave(&node).await;
            // An interrupted write of the record is as safe as a crash.
            let _ = timeout(FLUSH_LIMIT, peers.lifecycle().flush()).await;
        };
        // A second signal ends it at once.
        tokio::select! {
            () = stop.next() => Ending::Stop,
            () = leave => ending,
        }
    };
    let outcome = tokio::select! {
        biased;
        ending = stopped => Ok(ending),
        message = peers.lifecycle().refused() => Err(anyhow!(message)),
        ended = &mut driving => {
            let panicked = "the driver panicked; this is a bug, please report it";
            let Err(message) = ended.context(panicked)?;
            bail!("{message}");
        }
    };
    wait_for_space.set(false);
    // Dropping the driver waits until the disk threads have written what is queued.
    driving.abort();
    let _ = driving.await;
    outcome.inspect(|_| tracing::info!("stopped"))
}

/// Raises the limit of open files, and warns if it is too low for all clients.
fn make_room_for_clients(connections: u32) {
    open_files::raise_limit();
    let room = open_files::room_for(Purpose::Session);
    if connections != NO_LIMIT && room < connections.into() {
        tracing::warn!(
            "this process may open only {} files, enough for about {room} clients instead of the \
             {connections} allowed by --connections: raise LimitNOFILE in the systemd unit, or \
             `ulimit -n`",
            open_files::limit()
        );
    }
}
