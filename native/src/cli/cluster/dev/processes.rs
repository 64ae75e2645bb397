//! The node processes: starting them, signalling them, and noticing when they end.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use otterkeeper_api::dev::NodeState;
use otterkeeper_server::api::http::Refusal;
use otterkeeper_server::storage::identity::RandomId;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStderr, Command};
use tokio::time::timeout;

use super::network;
use super::state::{Cluster, Phase, Shared, until, update};
use crate::cli::console::signals::end_with_parent;

/// Time that a node has to stop before it is killed.
const STOP_TIME: Duration = Duration::from_secs(5);

pub(super) struct Processes {
    shared: Shared,
    binary: PathBuf,
    data: PathBuf,
    allowed_origins: Vec<String>,
    /// The proxy through which each node reaches the others.
    proxies: Vec<SocketAddr>,
    member_secret: String,
}

impl Processes {
    pub(super) async fn new(
        shared: Shared,
        data: &Path,
        allowed_origins: &[String],
    ) -> anyhow::Result<Self> {
        let binary = std::env::current_exe();
        let binary = binary.context("cannot determine the path of this executable")?;
        let ids = shared.borrow().ids();
        let mut proxies = Vec::new();
        for id in ids {
            let proxy = network::start_proxy(shared.clone(), id).await;
            proxies.push(proxy.context("cannot open a port for the links between the nodes")?);
        }
        Ok(Self {
            shared,
            binary,
            data: data.to_owned(),
            allowed_origins: allowed_origins.to_vec(),
            proxies,
            member_secret: RandomId::draw()?.to_string(),
        })
    }

    /// Starts the node unless it has a process.
    fn start(&self, id: usize) -> Result<(), Refusal> {
        if self.pid(id).is_some() {
            return Ok(());
        }
        let mut child = self.command(id).spawn().map_err(|error| {
            let binary = self.binary.display();
            Refusal::unavailable(format!("cannot start node {id} from {binary}: {error}"))
        })?;
        update(&self.shared, |cluster| {
            let node = cluster.node_mut(id);
            (node.status.pid, node.was_killed) = (child.id(), false);
            cluster.set_state(id, NodeState::Running);
        });
        if let Some(stderr) = child.stderr.take() {
            tokio::spawn(show_log(id, stderr));
        }
        tokio::spawn(reap(self.shared.clone(), id, child));
        Ok(())
    }

    fn command(&self, id: usize) -> Command {
        let cluster = self.shared.borrow();
        let node = cluster.node(id);
        let mut command = Command::new(&self.binary);
        command.arg("serve").args(["--id", &id.to_string()]);
        command.arg("--data");
        command.arg(self.data.join(format!("node-{id}")));
        command.args(["--listen", &node.http.to_string()]);
        command.args(["--zk-listen", &node.zk.to_string()]);
        for origin in &self.allowed_origins {
            command.args(["--allowed-origins", origin]);
        }
        // All members are started together, so there is no other cluster to listen for.
        command.env("OTTERKEEPER_DISCOVERY_MS", "0");
        command.env("OTTERKEEPER_MEMBER_SECRET", &self.member_secret);
        command.args(["--peer-proxy", &self.proxies[id - 1].to_string()]);
        for peer in &cluster.nodes {
            let peer = format!("{}=ws://{}", peer.status.id, peer.address());
            command.args(["--peer", &peer]);
        }
        // A process group of its own, so that only the supervisor receives Ctrl-C from the
        // terminal.
        command.process_group(0).kill_on_drop(true);
        command.stderr(Stdio::piped());
        // The node ends even if the supervisor is killed. No other signal would end a paused one.
        end_with_parent(command.as_std_mut(), Signal::SIGKILL);
        command
    }

    /// Kills the node, and waits until its process is gone.
    pub(super) async fn kill(&self, id: usize) {
        let Some(pid) = self.pid(id) else { return };
        update(&self.shared, |cluster| {
            cluster.node_mut(id).was_killed = true
        });
        self.signal(id, Signal::SIGKILL);
        let is_gone = |cluster: &Cluster| cluster.node(id).status.pid != Some(pid);
        until(&self.shared, is_gone).await;
    }

    pub(super) async fn restart(&self, id: usize) -> Result<(), Refusal> {
        self.kill(id).await;
        self.shared.borrow().refuse_if_stopping()?;
        self.start(id)
    }

    pub(super) fn pause(&self, id: usize) -> Result<(), Refusal> {
        self.switch(id, Signal::SIGSTOP, NodeState::Paused)
    }

    pub(super) fn resume(&self, id: usize) -> Result<(), Refusal> {
        self.switch(id, Signal::SIGCONT, NodeState::Running)
    }

    fn switch(&self, id: usize, signal: Signal, state: NodeState) -> Result<(), Refusal> {
        if self.pid(id).is_none() {
            let why = format!("node {id} is not running: restart it first");
            return Err(Refusal::conflict(why));
        }
        self.signal(id, signal);
        update(&self.shared, |cluster| cluster.set_state(id, state));
        Ok(())
    }

    /// Rejoins the network, and gets every node running.
    pub(super) fn heal(&self) -> Result<(), Refusal> {
        update(&self.shared, Cluster::rejoin);
        let mut ids = self.shared.borrow().ids();
        ids.try_for_each(|id| self.start(id).and_then(|()| self.resume(id)))
    }

    /// Stops all nodes, and waits until their processes are gone.
    pub(super) async fn stop(&self) -> anyhow::Result<()> {
        // A leader that is cut off would wait in vain for another node to take over.
        update(&self.shared, Cluster::rejoin);
        let ids = || self.shared.borrow().ids();
        for id in ids() {
            self.signal(id, Signal::SIGTERM);
            self.signal(id, Signal::SIGCONT);
        }
        let are_gone = |cluster: &Cluster| cluster.nodes.iter().all(|n| n.status.pid.is_none());
        let in_time = timeout(STOP_TIME, until(&self.shared, are_gone)).await;
        for id in ids() {
            self.kill(id).await;
        }
        let seconds = STOP_TIME.as_secs();
        ensure!(
            in_time.is_ok(),
            "a node did not stop within {seconds} s and was killed"
        );
        Ok(())
    }

    fn pid(&self, id: usize) -> Option<u32> {
        self.shared.borrow().node(id).status.pid
    }

    fn signal(&self, id: usize, signal: Signal) {
        if let Some(pid) = self.pid(id) {
            // The pid is still our child's: `reap` runs on this thread, and
            // clears it in the same step in which it frees it.
            let _ = kill(Pid::from_raw(pid.cast_signed()), signal);
        }
    }
}

async fn show_log(id: usize, stderr: ChildStderr) {
    let mut lines = BufReader::new(stderr).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        // A line that cannot be shown is no reason to stop reading.
        let _ = writeln!(io::stderr(), "{id} | {line}");
    }
}

async fn reap(shared: Shared, id: usize, mut child: Child) {
    // It does not matter how the process ended.
    let _ = child.wait().await;
    let is_unexpected = update(&shared, |cluster| {
        cluster.node_mut(id).status.pid = None;
        cluster.set_state(id, NodeState::Killed);
        cluster.phase == Phase::Ready && cluster.node(id).has_exited()
    });
    if is_unexpected {
        let _ = writeln!(
            io::stderr(),
            "node {id} has stopped; its log output above may show why. To restart it, run:\n  \
             otterkeeper dev restart {id}"
        );
    }
}
