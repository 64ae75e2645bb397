//! How the thread that follows ZooKeeper reaches the cluster that mirrors it.

use std::io;
use std::sync::mpsc;

use anyhow::{Context, anyhow, bail};
use otterkeeper_node::base::id::Index;
use otterkeeper_node::lifecycle::{Input, Observation, Task};
use otterkeeper_node::node::Admin;
use otterkeeper_node::service::command::Mirror;
use otterkeeper_node::service::machine::Machine;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::spawn_local;

use super::tree::Tree;
use crate::peer::Peers;

type Job = Box<dyn FnOnce(&Peers) + Send>;

pub(super) struct Feed {
    jobs: UnboundedSender<Job>,
    /// The version of the znode that marks the mirror.
    version: i32,
    /// The last zxid that was copied into the cluster.
    zxid: u64,
    /// A zxid of the cluster itself, which must stay above ZooKeeper's.
    own: u64,
}

pub(super) fn task_of(peers: &Peers) -> Task {
    peers
        .lifecycle()
        .look(|lifecycle, node| node.map_or(Task::Wait, |node| lifecycle.task(node)))
}

fn stopping<T>(_: T) -> io::Error {
    io::Error::other("the server is stopping")
}

impl Feed {
    /// Call it on the node's thread.
    pub(super) fn start(peers: Peers) -> Self {
        let (jobs, mut queue) = unbounded_channel::<Job>();
        spawn_local(async move {
            while let Some(job) = queue.recv().await {
                // The mirror must not act on a stage that is not durable.
                peers.lifecycle().stored().await;
                job(&peers);
            }
        });
        Self {
            jobs,
            version: 0,
            zxid: 0,
            own: 0,
        }
    }

    /// Runs `job` on the node's thread.
    pub(super) fn ask<T: Send + 'static>(
        &self,
        job: impl FnOnce(&Peers) -> T + Send + 'static,
    ) -> io::Result<T> {
        let (sender, answer) = mpsc::channel();
        self.jobs
            .send(Box::new(move |peers| drop(sender.send(job(peers)))))
            .map_err(stopping)?;
        answer.recv().map_err(stopping)
    }

    /// Reports an observation to the lifecycle, and returns the next task.
    pub(super) fn observe(&self, observation: Observation) -> io::Result<Task> {
        self.ask(|peers| peers.lifecycle().tell(Input::ZooKeeper(observation)))?;
        self.ask(task_of)
    }

    pub(super) fn state(&self) -> io::Result<(Index, Machine)> {
        let state = self.ask(|peers| {
            peers
                .lifecycle()
                .with_view(|view| (view.applied(), view.machine().clone()))
        })?;
        state.ok_or_else(|| stopping(()))
    }

    fn submit(&self, request: Mirror) -> io::Result<Result<(), String>> {
        let (sender, outcome) = mpsc::channel();
        self.ask(|peers| {
            if let Some(node) = peers.lifecycle().node() {
                spawn_local(async move { sender.send(node.admin(Admin::Mirror(request)).await) });
            }
        })?;
        outcome.recv().map_err(stopping)
    }

    /// Copies the tree's changes into the cluster.
    pub(super) fn bring_up(&mut self, tree: &mut Tree) -> io::Result<()> {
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
                let (applied, state) = self.state()?;
                let version = state
                    .mirror_version()
                    .context("the cluster is no longer a mirror")?;
                if state.mirrors_login() {
                    tree.mark_login();
                }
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
            let taken = self.submit(request)?;
            taken.map_err(|reason| anyhow!("the mirror rejected the changes: {reason}"))?;
            self.version = self.version.wrapping_add(1);
            if changed.is_empty() {
                break;
            }
        }
        self.zxid = tree.zxid();
        Ok(())
    }
}
