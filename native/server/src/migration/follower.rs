//! Follows a running ZooKeeper, and brings its changes into the cluster that mirrors it, until that cluster takes its place.

use core::time::Duration;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::mpsc;
use std::thread;
use std::time::Instant;

use anyhow::{anyhow, bail};
use otterkeeper_api::Decimal;
use otterkeeper_api::take_over::Switch;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::Admin;
use otterkeeper_node::service::command::Mirror as Request;
use otterkeeper_node::service::machine::Machine;
use tokio::sync::mpsc as asynchronous;

use super::fence::Fence;
use super::observer::Mirror;
use super::tree::Tree;
use crate::api::mirror_state;
use crate::driver::NodeHandle;
use crate::net::tls::QuorumConnector;
use crate::peer::Peers;
use crate::settings::{ClientPorts, ZooServer};

/// How often the state is told.
const PERIOD: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_secs(1);
/// The least time between two tests of the ports while a take-over is wanted. Pings that have queued up are read in it.
const BETWEEN_TESTS: Duration = Duration::from_millis(200);

/// A copy of a running ZooKeeper, and the way to its leader.
pub struct Follower {
    pub(crate) mirror: Mirror,
    servers: BTreeMap<u64, ZooServer>,
    progress: Progress,
}

impl Follower {
    pub(crate) fn new(
        servers: BTreeMap<u64, ZooServer>,
        fence: Fence,
        tls: Option<QuorumConnector>,
    ) -> Self {
        mirror_state::wait_for(Vec::new());
        Self {
            mirror: Mirror::new(tls),
            servers,
            progress: Progress {
                fence,
                tested: None,
                told: None,
                obstacles: Vec::new(),
                is_fenced: false,
            },
        }
    }

    /// Copies all that ZooKeeper has.
    ///
    /// # Errors
    /// If nothing can be printed.
    pub(crate) fn copy(&mut self) -> io::Result<()> {
        follow(&mut self.mirror, &self.servers, |mirror, _| {
            Ok(!mirror.has_caught_up())
        })
    }

    /// Brings the changes into the cluster of this node, if it is a mirror, until it has taken ZooKeeper's place.
    ///
    /// # Errors
    /// If the copy cannot go on.
    pub(crate) async fn feed(self, hub: &NodeHandle, peers: &Peers) -> anyhow::Result<()> {
        let outcome = self.feed_until_switch(hub, peers).await;
        if matches!(outcome, Ok(None)) {
            tracing::warn!(
                "not following ZooKeeper: this cluster has taken over, or was imported or restored, \
                 and serves its own data. Start it with `otterkeeper serve`, or mirror into an empty \
                 directory"
            );
        }
        mirror_state::end(outcome.as_ref().ok().cloned().flatten());
        outcome.map(drop)
    }

    async fn feed_until_switch(
        self,
        hub: &NodeHandle,
        peers: &Peers,
    ) -> anyhow::Result<Option<Switch>> {
        while !hub.with_view(|view| view.machine().initialised()) {
            tokio::time::sleep(PAUSE).await;
        }
        let is_mirror = || hub.with_view(|view| view.machine().is_mirror());
        if !is_mirror() {
            return Ok(None);
        }
        let (questions, mut asked) = asynchronous::unbounded_channel();
        let following = thread::spawn(move || self.run(Cluster::new(questions)));
        loop {
            let question = match tokio::time::timeout(BETWEEN_TESTS, asked.recv()).await {
                Ok(Some(question)) => question,
                Ok(None) => break,
                // A member that restarts after the take-over learns of it only when it has applied its log.
                Err(_) if !is_mirror() && !mirror_state::is_switching() => return Ok(None),
                Err(_) => continue,
            };
            // An error means that the thread has ended.
            match question {
                Question::State(answer) => {
                    let state = hub.with_view(|view| (view.applied(), view.machine().clone()));
                    drop(answer.send(state));
                }
                Question::MissingMembers(answer) => drop(answer.send(peers.waits_for())),
                Question::Take(request, answer) => {
                    drop(answer.send(hub.admin(Admin::Mirror(request)).await));
                }
            }
        }
        mirror_state::set_feeding(false);
        let ended = following.join();
        ended.map_err(|_| anyhow!("the thread that follows ZooKeeper panicked"))?
    }

    fn run(mut self, mut cluster: Cluster) -> anyhow::Result<Option<Switch>> {
        while !cluster.is_on_its_own && !self.follow_until_fenced(&mut cluster)? {}
        if cluster.is_on_its_own {
            return Ok(None);
        }
        let tree = &mut self.mirror.tree;
        let (begun, zxid, znodes) = (Instant::now(), tree.zxid(), tree.count());
        let (_, state) = cluster.ask(Question::State)?;
        let sessions = if state.can_import_sessions() {
            tree.keep_sessions()
        } else {
            tree.end_sessions()
        };
        tree.count_quotas();
        cluster.bring_up(tree)?;
        tree.remove_mark();
        cluster.bring_up(tree)?;
        say(&format!(
            "fully synced: {} znodes as of zxid {zxid:#x}. {sessions}. Taking over after {:.1?}",
            znodes - 1,
            begun.elapsed()
        ))?;
        let last_open = self.progress.fence.last_open;
        Ok(Some(Switch {
            zxid: Decimal(zxid),
            znodes: tree.count() as u64,
            gap_ms: last_open.map(|at| at.elapsed().as_millis() as u64),
        }))
    }

    /// Follows until the client ports are closed, and then until ZooKeeper is idle. Returns `false` if a port opens again,
    /// or the request is withdrawn.
    fn follow_until_fenced(&mut self, cluster: &mut Cluster) -> io::Result<bool> {
        let progress = &mut self.progress;
        follow(&mut self.mirror, &self.servers, |mirror, server| {
            progress.step(mirror, server, cluster, false)?;
            Ok(!cluster.is_on_its_own && !progress.is_fenced)
        })?;
        if cluster.is_on_its_own {
            return Ok(false);
        }
        // Pings on the old connection may be older than writes that the mirror has yet to read. Those on a new one were all
        // sent after the ports closed.
        let mut whole_at = None;
        follow(&mut self.mirror, &self.servers, |mirror, server| {
            let now = mirror.is_whole().then(|| mirror.tree.zxid());
            // Changes that were under way when the ports closed come before the next ping.
            let before = core::mem::replace(&mut whole_at, now).filter(|_| 1 < mirror.signs);
            let is_idle = now.is_some() && before == now;
            progress.step(mirror, server, cluster, is_idle)?;
            Ok(!cluster.is_on_its_own && progress.is_fenced && !is_idle)
        })?;
        Ok(progress.is_fenced && mirror_state::begin_switch())
    }
}

/// How far the take-over is.
struct Progress {
    fence: Fence,
    tested: Option<Instant>,
    told: Option<Instant>,
    obstacles: Vec<String>,
    /// Whether a take-over is wanted, and the last test found no obstacle.
    is_fenced: bool,
}

impl Progress {
    /// The work after each ping: tests the ports if that is due or `must_test`, feeds the cluster, and reports.
    fn step(
        &mut self,
        mirror: &mut Mirror,
        server: &str,
        cluster: &mut Cluster,
        must_test: bool,
    ) -> io::Result<()> {
        let is_due = |last: Option<Instant>, pause| last.is_none_or(|at| pause <= at.elapsed());
        let is_wanted = mirror_state::is_wanted();
        let pause = if is_wanted { BETWEEN_TESTS } else { PERIOD };
        if must_test || is_due(self.tested, pause) {
            let mut obstacles = self.fence.obstacles(&mirror.configuration, is_wanted)?;
            if is_wanted {
                // A cluster that still waits for its members could not serve ZooKeeper's clients.
                let missing = cluster.ask(Question::MissingMembers);
                obstacles.extend(missing.map_err(io::Error::other)?);
            }
            self.tested = Some(Instant::now());
            self.is_fenced = is_wanted && obstacles.is_empty();
            mirror_state::wait_for(obstacles.clone());
            if obstacles != self.obstacles {
                (self.obstacles, self.told) = (obstacles, None);
            }
        }
        cluster.bring_up(&mut mirror.tree)?;
        mirror_state::set_feeding(true);
        if is_due(self.told, PERIOD) {
            self.told = Some(Instant::now());
            report(mirror, server, &self.obstacles)?;
        }
        Ok(())
    }
}

/// Follows the leader, whichever server it is, until `goes_on` says otherwise.
fn follow(
    mirror: &mut Mirror,
    servers: &BTreeMap<u64, ZooServer>,
    mut goes_on: impl FnMut(&mut Mirror, &str) -> io::Result<bool>,
) -> io::Result<()> {
    loop {
        let mut reasons = Vec::new();
        for address in &candidates(mirror, servers) {
            match mirror.follow(address, |mirror| goes_on(mirror, address)) {
                Ok(()) => return Ok(()),
                Err(error) => reasons.push(format!("{address}: {error}")),
            }
            mirror_state::set_feeding(false);
        }
        if mirror_state::has_ended() {
            return Err(io::Error::other("the cluster is no longer a mirror"));
        }
        let trouble = format!("cannot follow any server ({})", reasons.join("; "));
        say(&trouble)?;
        mirror_state::wait_for(vec![trouble]);
        thread::sleep(PAUSE);
    }
}

/// The servers that may lead: the last leader, the voters of the file, and those that `reconfig` has added since.
fn candidates(mirror: &Mirror, servers: &BTreeMap<u64, ZooServer>) -> Vec<String> {
    let live = ClientPorts::parse(&mirror.configuration).unwrap_or_default();
    let voters = servers.values().filter(|server| !server.is_observer);
    let voters = voters.map(|server| &server.quorum);
    let added = live.voters().flat_map(|line| &line.quorum);
    let mut all = Vec::new();
    for address in mirror.leader.iter().chain(voters).chain(added) {
        if !all.contains(address) {
            all.push(address.clone());
        }
    }
    all
}

/// Says how far the copy is, and what prevents a take-over.
fn report(mirror: &Mirror, server: &str, obstacles: &[String]) -> io::Result<()> {
    let leads_to = mirror.leads_to.unwrap_or_default();
    let behind = leads_to.saturating_sub(mirror.tree.zxid());
    let waits = match obstacles.is_empty() {
        true => String::new(),
        false => format!("; cannot take over: {}", obstacles.join("; ")),
    };
    let znodes = mirror.tree.count() - 1;
    say(&format!(
        "following {server}: {znodes} znodes, {behind} transactions behind{waits}"
    ))
}

pub(crate) fn say(text: &str) -> io::Result<()> {
    let mut out = io::stdout();
    writeln!(out, "{text}")?;
    out.flush()
}

/// What the thread that follows ZooKeeper asks of the node.
enum Question {
    State(mpsc::Sender<(Index, Machine)>),
    MissingMembers(mpsc::Sender<Option<String>>),
    Take(Request, mpsc::Sender<Result<(), String>>),
}

/// The cluster that mirrors ZooKeeper, as the following thread reaches it.
struct Cluster {
    questions: asynchronous::UnboundedSender<Question>,
    /// The version of the znode that marks the mirror.
    version: i32,
    /// The last zxid that was brought.
    zxid: u64,
    /// A zxid of the cluster itself, which must stay above ZooKeeper's.
    own: u64,
    /// Whether the cluster mirrors nothing any more, because another copy has made it take over.
    is_on_its_own: bool,
}

impl Cluster {
    const fn new(questions: asynchronous::UnboundedSender<Question>) -> Self {
        Self {
            questions,
            version: 0,
            zxid: 0,
            own: 0,
            is_on_its_own: false,
        }
    }

    /// Brings what has changed in the tree into the cluster.
    fn bring_up(&mut self, tree: &mut Tree) -> io::Result<()> {
        let brought = self.try_to_bring_up(tree);
        if brought.is_err() {
            tree.forget_changed();
        }
        brought.map_err(io::Error::other)
    }

    fn try_to_bring_up(&mut self, tree: &mut Tree) -> anyhow::Result<()> {
        let mut changed = match tree.take_changed() {
            Some(changed) => changed,
            None => {
                tree.add_mark();
                let (applied, state) = self.ask(Question::State)?;
                let Some(version) = state.mirror_version() else {
                    self.is_on_its_own = true;
                    return Ok(());
                };
                (self.version, self.own) = (version, applied.0);
                tree.differences(&state)?
            }
        };
        if changed.is_empty() && self.zxid == tree.zxid() {
            return Ok(());
        }
        if self.own <= tree.zxid() {
            bail!(
                "ZooKeeper has held so many elections that its zxids have caught up with this \
                 cluster's: start a new mirror in an empty directory"
            );
        }
        loop {
            let request = tree.next_request(&mut changed, self.version)?;
            let taken = self.ask(|answer| Question::Take(request, answer))?;
            taken.map_err(|reason| anyhow!("the mirror rejected the changes: {reason}"))?;
            self.version = self.version.wrapping_add(1);
            if changed.is_empty() {
                break;
            }
        }
        self.zxid = tree.zxid();
        Ok(())
    }

    fn ask<T>(&self, question: impl FnOnce(mpsc::Sender<T>) -> Question) -> anyhow::Result<T> {
        let (sender, answer) = mpsc::channel();
        let stopping = || anyhow!("the server is stopping");
        let asked = self.questions.send(question(sender));
        asked.map_err(|_| stopping())?;
        answer.recv().map_err(|_| stopping())
    }
}
