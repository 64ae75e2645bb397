//! Drives this server's [`Lifecycle`]: gives it the time and the node, and carries out its outputs.

use core::time::Duration;

use anyhow::Context;
use otterkeeper_api::take_over::{Switch, TakeOver};
use otterkeeper_node::base::time::Time;
use otterkeeper_node::lifecycle::{Input, Lifecycle, Output, Phase, Record, Status, Task};
use otterkeeper_node::node::{Admin, Inheritance, View};
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use super::Peers;
use crate::storage::files::lacks_descriptors;
use crate::storage::identity::Cluster;
use crate::storage::new_cluster;
use crate::telemetry::damage::Damage;

/// Supplies ZooKeeper's data and its last zxid, if this server is chosen to import them.
pub(crate) type Importer = Box<dyn FnOnce() -> anyhow::Result<(Inheritance, u64)>>;

impl Peers {
    /// Looks at the lifecycle, and at the node once there is one.
    pub(crate) fn life<R>(&self, look: impl FnOnce(&Lifecycle, Option<View<'_>>) -> R) -> R {
        let life = self.0.life.borrow();
        match self.node() {
            Some(hub) => hub.with_view(|view| look(&life, Some(view))),
            None => look(&life, None),
        }
    }

    pub(crate) fn tell(&self, input: Input) {
        self.update(|life, now, node| life.handle(now, input, node));
    }

    /// Changes the lifecycle. Its outputs block the thread, so no handshake gets ahead of the disk.
    pub(super) fn update<R>(
        &self,
        change: impl FnOnce(&mut Lifecycle, Time, Option<View<'_>>) -> R,
    ) -> R {
        let (life, now) = (&self.0.life, self.0.clock.now());
        let result = match self.node() {
            Some(hub) => hub.with_view(|view| change(&mut life.borrow_mut(), now, Some(view))),
            None => change(&mut life.borrow_mut(), now, None),
        };
        let next = || life.borrow_mut().next_output();
        while let Some(output) = next() {
            if !self.is_stopping()
                && let Err(error) = self.carry_out(output)
            {
                self.stop_refused(format!("{error:#}"));
            }
        }
        result
    }

    fn carry_out(&self, output: Output) -> anyhow::Result<()> {
        let node = || self.node().context("the node has not started");
        match output {
            Output::Store(record) => self.save(&record)?,
            Output::Remember(record) => {
                if let Err(error) = self.save(&record) {
                    self.0.warnings.warn(&format!("{error:#}"));
                }
            }
            Output::Clear => self.0.data.clear()?,
            Output::Fill { level } => self.import(level)?,
            Output::Boot => {
                self.0.importer.take();
                self.0.news.notify_one();
            }
            Output::Tell(input) => node()?.hear(input),
            Output::Propose(request) => {
                let hub = node()?;
                spawn_local(async move {
                    if let Err(why) = hub.admin(Admin::Reconfigure(request)).await {
                        tracing::info!("a server has not been added yet: {why}");
                    }
                });
            }
            Output::Greet {
                number,
                to,
                address,
            } => {
                let peers = self.clone();
                spawn_local(async move {
                    let reply = peers.greet(to, &address).await;
                    peers.tell(Input::Reply { number, reply });
                });
            }
            Output::Reach(members) => self.reach_all(&members),
            Output::Disconnect => self
                .0
                .peers
                .borrow()
                .values()
                .for_each(|peer| peer.disconnect()),
            Output::Info(sentence) => tracing::info!("{sentence}"),
            Output::Warn(sentence) => self.0.warnings.warn(&sentence),
            Output::Stop(sentence) => self.stop_refused(sentence),
        }
        Ok(())
    }

    fn save(&self, record: &Record) -> anyhow::Result<()> {
        let saved = self.0.data.save(&mut self.0.identity.borrow_mut(), record);
        saved.context("cannot store the member's identity")
    }

    /// Rewrites the file `identity` if it is damaged, or if an older release left out the checksum.
    pub(crate) fn mend_identity(&self) {
        let (data, identity) = (&self.0.data, self.0.identity.borrow());
        let (is_equal, has_checksum) = match data.compare(&identity) {
            Err(error) if lacks_descriptors(&error) => return,
            compared => compared.unwrap_or_default(),
        };
        if !is_equal {
            Damage::Identity.found("the identity file is damaged or missing");
        }
        if is_equal && has_checksum || data.store(&identity).is_ok() {
            Damage::Identity.repaired();
        }
    }

    fn import(&self, level: u32) -> anyhow::Result<()> {
        let (data, zxid) = self
            .0
            .importer
            .take()
            .context("this server has nothing to import")?()?;
        let (said, path) = (self.0.said.borrow().clone(), self.0.data.path());
        new_cluster::fill(
            path,
            &self.identity(),
            (said.address, said.clients),
            data.at_level(level),
        )
        .with_context(|| format!("{} cannot be written", path.display()))?;
        self.tell(Input::Filled { is_mirror: false });
        tracing::info!("imported ZooKeeper's data as of zxid {zxid:#x}");
        Ok(())
    }

    fn interval(&self) -> Duration {
        Duration::from_micros(self.0.life.borrow().interval().0)
    }

    pub(super) async fn keep_ticking(self) {
        loop {
            self.tell(Input::Tick);
            sleep(self.interval()).await;
        }
    }

    /// Waits until this server belongs to a cluster.
    ///
    /// # Errors
    /// If its identity cannot be stored, or it must not join its cluster.
    pub async fn formed(&self) -> Result<Cluster, String> {
        loop {
            // A server without peers need not have dialled.
            self.tell(Input::Tick);
            if let Some(sentence) = self.0.refused.get() {
                return Err(sentence.clone());
            }
            if let Some(cluster) = &self.0.identity.borrow().cluster {
                return Ok(cluster.clone());
            }
            let _ = timeout(self.interval(), self.0.news.notified()).await;
        }
    }

    pub(crate) fn status(&self) -> Status {
        self.life(Lifecycle::status)
    }

    /// What this server waits for before it belongs to a cluster, or before its cluster serves.
    #[must_use]
    pub fn waits_for(&self) -> Option<String> {
        let Status {
            phase, waits_for, ..
        } = self.status();
        waits_for.filter(|_| {
            self.cluster().is_none()
                || matches!(phase, Phase::Provisional | Phase::Yielded | Phase::OldCopy)
        })
    }

    /// Whether this member waits to be added to a cluster.
    #[must_use]
    pub fn is_joining(&self) -> bool {
        self.0.life.borrow().is_joining()
    }

    pub(crate) fn is_removed(&self) -> bool {
        self.life(|life, node| node.is_some_and(|node| life.is_removed(node)))
    }

    /// Notes that this process is taking over from ZooKeeper, or has done so.
    pub(crate) fn note_switch(&self, done: Option<Switch>) {
        self.0.switch.replace(Some(done));
    }

    /// How far the take-over is; `None` unless this process mirrors ZooKeeper or has replaced it.
    pub(crate) fn take_over(&self) -> Option<TakeOver> {
        let switch = self.0.switch.borrow().clone();
        self.life(|life, node| {
            let has_ended = matches!(life.task(node?), Task::Watch(_) | Task::Stop);
            let done = if has_ended { switch? } else { None };
            Some(TakeOver {
                requested: life.wants_take_over(),
                obstacles: life.take_over().obstacles.clone(),
                caveats: life.take_over().caveats.clone(),
                switching: life.is_switching() || has_ended && done.is_none(),
                done,
            })
        })
    }

    pub(crate) fn is_feeding(&self) -> bool {
        self.0.life.borrow().take_over().is_feeding
    }

    /// See [`Lifecycle::check_no_rival`].
    pub(crate) async fn check_no_rival(&self) -> Result<(), String> {
        while !self.life(|life, _| life.has_looked_for_rivals()) {
            sleep(self.interval()).await;
        }
        self.0.life.borrow().check_no_rival()
    }
}
