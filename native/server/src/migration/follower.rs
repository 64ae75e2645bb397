//! Follows a running ZooKeeper, and carries out the tasks that the lifecycle gives a mirror.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Arc;
use std::thread;
use std::time::Instant;

use nix::libc;
use otterkeeper_api::Decimal;
use otterkeeper_api::take_over::Switch;
use otterkeeper_node::lifecycle::{
    Input, Intent, Observation, Ports, Survey, TakeOverRequest, Task,
};

use super::feed::{Feed, task_of};
use super::fence::Fence;
use super::observer::Mirror;
use super::tree::Tree;
use crate::api::memory;
use crate::driver::budget;
use crate::net::tls::QuorumConnector;
use crate::peer::Peers;
use crate::settings::{ClientPorts, ZooServer};

/// How often the state is printed, and the ports are tested while no take-over is wanted.
const PERIOD: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_secs(1);
/// The least time between two tests of the ports, in which the pings that have queued up are read.
const BETWEEN_TESTS: Duration = Duration::from_millis(200);
const POLL: Duration = Duration::from_millis(10);

/// A copy of a running ZooKeeper, and the means to reach its leader.
pub struct Follower {
    pub(crate) mirror: Mirror,
    servers: BTreeMap<u64, ZooServer>,
    progress: Progress,
    /// Set by `--take-over` and SIGUSR1.
    is_ordered: Arc<AtomicBool>,
    /// The cluster's own copy, while this process has none and cannot reach ZooKeeper.
    remains: Option<Tree>,
}

impl Follower {
    pub(crate) fn new(
        servers: BTreeMap<u64, ZooServer>,
        fence: Fence,
        tls: Option<QuorumConnector>,
        take_over: bool,
    ) -> io::Result<Self> {
        let is_ordered = Arc::new(AtomicBool::new(take_over));
        // Unlike tokio's signals, this works during the first copy, before there is a runtime.
        signal_hook::flag::register(libc::SIGUSR1, Arc::clone(&is_ordered))?;
        Ok(Self {
            mirror: Mirror::new(tls),
            servers,
            progress: Progress {
                fence,
                tested: None,
                logged_at: None,
                obstacles: Vec::new(),
                caveats: Vec::new(),
            },
            is_ordered,
            remains: None,
        })
    }

    /// Makes `cluster take-over` print this warning.
    pub(crate) fn add_caveat(&mut self, caveat: String) {
        self.progress.caveats.push(caveat);
    }

    pub(crate) fn intent(&self) -> Intent {
        Intent::Mirror(
            self.servers
                .values()
                .map(|server| server.quorum.clone())
                .collect(),
        )
    }

    /// Copies all of ZooKeeper's data.
    ///
    /// # Errors
    /// If nothing can be printed.
    pub(crate) fn copy(&mut self) -> io::Result<()> {
        while let Err(why) = follow(&mut self.mirror, &self.servers, |mirror, _| {
            Ok(!mirror.has_caught_up())
        }) {
            say(&why)?;
            thread::sleep(PAUSE);
        }
        // The copy must not be served for a moment without the login.
        let fence = &mut self.progress.fence;
        fence.survey(&self.mirror.configuration, Ports::default(), false);
        if fence.demands_login() {
            self.mirror.tree.mark_login();
        }
        Ok(())
    }

    /// Feeds the cluster from another thread, and returns once the cluster is no longer a mirror.
    pub(crate) async fn feed(self, peers: &Peers) {
        let is_ordered = Arc::clone(&self.is_ordered);
        let feed = Feed::start(peers.clone());
        thread::spawn(move || {
            if let Err(error) = self.run(feed) {
                tracing::warn!("no longer following ZooKeeper: {error}");
            }
        });
        while !matches!(task_of(peers), Task::Watch(_) | Task::Stop) {
            if is_ordered.swap(false, Ordering::Relaxed) {
                peers
                    .lifecycle()
                    .tell(Input::TakeOverRequest(TakeOverRequest::Ordered));
            }
            tokio::time::sleep(POLL).await;
            peers.lifecycle().stored().await;
        }
        if peers.lifecycle().take_over().is_none() {
            tracing::warn!(
                "not following ZooKeeper: this cluster has taken over, or was imported or restored, \
                 and serves its own data. Start it with `otterkeeper serve`, or mirror into an empty \
                 directory"
            );
        }
    }

    fn run(mut self, mut feed: Feed) -> io::Result<()> {
        loop {
            let outcome = match feed.ask(task_of)? {
                Task::Stop => return Ok(()),
                Task::Watch(zxid) => return self.watch(zxid, &feed),
                Task::Wait => {
                    thread::sleep(POLL);
                    continue;
                }
                Task::Follow | Task::Reconnect | Task::Confirm => {
                    follow(&mut self.mirror, &self.servers, |mirror, server| {
                        self.remains = None;
                        self.progress.step(mirror, server, &mut feed)
                    })
                }
                Task::Switch => self
                    .switch(&mut feed)
                    .map_err(|error| format!("the take-over has not completed: {error}")),
            };
            if let Err(why) = outcome {
                self.report_trouble(why, &feed)?;
            }
        }
    }

    fn report_trouble(&mut self, why: String, feed: &Feed) -> io::Result<()> {
        say(&why)?;
        let mut survey = None;
        if feed.ask(|peers| {
            peers
                .lifecycle()
                .look(|lifecycle, _| lifecycle.wants_take_over())
        })? {
            if self.mirror.tree.zxid() == 0 && self.remains.is_none() {
                self.remains = Some(Tree::of_mirror(&feed.state()?.1));
            }
            let tree = self.remains.as_ref().unwrap_or(&self.mirror.tree);
            survey = self.progress.survey(&self.mirror, tree, feed)?;
        }
        let zxid = self.remains.as_ref().unwrap_or(&self.mirror.tree).zxid();
        feed.observe(Observation::Unreachable { zxid, why, survey })?;
        thread::sleep(PAUSE);
        Ok(())
    }

    fn switch(&mut self, feed: &mut Feed) -> io::Result<()> {
        feed.ask(|peers| peers.lifecycle().note_switch(None))?;
        // The tree stops being a true copy here, so another attempt must not use it.
        let own = core::mem::replace(&mut self.mirror.tree, Tree::new());
        let tree = &mut self.remains.take().unwrap_or(own);
        let (begun, zxid) = (Instant::now(), tree.zxid());
        for session in self.progress.fence.release() {
            tree.remove_session(session);
        }
        let sessions = if feed.state()?.1.can_import_sessions() {
            tree.keep_sessions()
        } else {
            tree.end_sessions()
        };
        tree.count_quotas();
        feed.bring_up(tree)?;
        tree.remove_mark();
        feed.bring_up(tree)?;
        let (znodes, last_open) = (tree.count() as u64, self.progress.fence.last_open);
        let done = Switch {
            zxid: Decimal(zxid),
            znodes,
            gap_ms: last_open.map(|at| at.elapsed().as_millis() as u64),
        };
        feed.ask(|peers| {
            peers.lifecycle().note_switch(Some(done));
            peers.lifecycle().tell(Input::Tick);
        })?;
        let extent = if self.mirror.leads_to.is_some() {
            "fully synced"
        } else {
            "unconfirmed"
        };
        say(&format!(
            "{extent}: {znodes} znodes as of zxid {zxid:#x}. {sessions}. Taking over after {:.1?}",
            begun.elapsed()
        ))
    }

    /// Reports ZooKeeper's writes after `zxid`, for as long as this process runs.
    fn watch(mut self, zxid: u64, feed: &Feed) -> io::Result<()> {
        // Only the position matters from here on.
        let forget = |mirror: &mut Mirror, zxid| {
            mirror.tree = Tree::new();
            mirror.tree.set_zxid(zxid);
        };
        forget(&mut self.mirror, zxid);
        self.progress.fence.release();
        loop {
            // ZooKeeper is meant to stop, so losing it is not worth reporting.
            let _ = follow(&mut self.mirror, &self.servers, |mirror, _| {
                feed.observe(Observation::Write(mirror.tree.last_write))?;
                forget(mirror, mirror.tree.zxid());
                Ok(true)
            });
            feed.observe(Observation::Write(self.mirror.tree.last_write))?;
            thread::sleep(PERIOD);
        }
    }
}

/// When the ports were last tested, and what was last printed.
struct Progress {
    fence: Fence,
    tested: Option<Instant>,
    logged_at: Option<Instant>,
    obstacles: Vec<String>,
    caveats: Vec<String>,
}

fn is_due(last: Option<Instant>, pause: Duration) -> bool {
    last.is_none_or(|at| at.elapsed() >= pause)
}

impl Progress {
    /// Tests the ports if that is due.
    fn survey(&mut self, mirror: &Mirror, tree: &Tree, feed: &Feed) -> io::Result<Option<Survey>> {
        let (task, is_wanted, seen) = feed.ask(|peers| {
            peers.lifecycle().look(|lifecycle, _| {
                let seen = lifecycle
                    .record()
                    .mirror()
                    .map(|mirror| mirror.ports.clone());
                (
                    task_of(peers),
                    lifecycle.wants_take_over(),
                    seen.unwrap_or_default(),
                )
            })
        })?;
        if task == Task::Follow
            && !is_due(self.tested, if is_wanted { BETWEEN_TESTS } else { PERIOD })
        {
            return Ok(None);
        }
        let survey = self.fence.survey(&mirror.configuration, seen, is_wanted);
        self.tested = Some(Instant::now());
        Ok(Some(Survey {
            has_sasl_acls: tree.has_sasl_acls(),
            caveats: self.caveats.clone(),
            ..survey
        }))
    }

    /// The work after each ping. Returns whether to keep this connection.
    fn step(&mut self, mirror: &mut Mirror, server: &str, feed: &mut Feed) -> io::Result<bool> {
        if self.fence.demands_login() {
            mirror.tree.mark_login();
        }
        feed.bring_up(&mut mirror.tree)?;
        let task = feed.observe(Observation::Ping {
            zxid: mirror.tree.zxid(),
            is_whole: mirror.is_whole(),
            is_first: mirror.signs == 1,
            survey: self.survey(mirror, &mirror.tree, feed)?,
        })?;
        let obstacles =
            feed.ask(|peers| peers.lifecycle().take_over().unwrap_or_default().obstacles)?;
        if obstacles != self.obstacles || is_due(self.logged_at, PERIOD) {
            report(mirror, server, &obstacles)?;
            let memory = feed.ask(|peers| {
                peers
                    .lifecycle()
                    .with_view(|view| memory::usage(peers.budget(), view))
            })?;
            if let Some(warning) = memory.as_ref().and_then(budget::mirror_excess) {
                say(&format!("warning: {warning}"))?;
            }
            (self.obstacles, self.logged_at) = (obstacles, Some(Instant::now()));
        }
        Ok(matches!(task, Task::Follow | Task::Confirm))
    }
}

/// Follows the leader, whichever server it is, until `goes_on` returns false.
fn follow(
    mirror: &mut Mirror,
    servers: &BTreeMap<u64, ZooServer>,
    mut goes_on: impl FnMut(&mut Mirror, &str) -> io::Result<bool>,
) -> Result<(), String> {
    let mut reasons = Vec::new();
    for address in &candidates(mirror, servers) {
        match mirror.follow(address, |mirror| goes_on(mirror, address)) {
            Ok(()) => return Ok(()),
            Err(error) => reasons.push(format!("{address}: {error}")),
        }
    }
    Err(format!("cannot follow any server ({})", reasons.join("; ")))
}

/// The servers that may lead: the last leader, the voters of the file, and those that `reconfig`
/// has added since.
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

/// Reports the copy's progress, and what prevents a take-over.
fn report(mirror: &Mirror, server: &str, obstacles: &[String]) -> io::Result<()> {
    let leads_to = mirror.leads_to.unwrap_or_default();
    let behind = leads_to.saturating_sub(mirror.tree.zxid());
    let waits = if obstacles.is_empty() {
        String::new()
    } else {
        format!("; cannot take over: {}", obstacles.join("; "))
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
