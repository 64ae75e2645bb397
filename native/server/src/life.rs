//! Drives this server's [`Lifecycle`]: gives it the time and the node, stores its record, and has
//! the [`Network`] greet and reach other servers.

use core::cell::{OnceCell, RefCell};
use core::time::Duration;
use std::rc::{Rc, Weak};

use anyhow::Context;
use otterkeeper_api::take_over::{Switch, TakeOver};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::lifecycle::{
    Addresses, Input, Lifecycle, Output, Phase, Record, Status, Task,
};
use otterkeeper_node::node::{Admin, Inheritance, View};
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use crate::driver::NodeHandle;
use crate::driver::budget::Budget;
use crate::os::clock::Clock;
use crate::storage::files::lacks_descriptors;
use crate::storage::identity::{Cluster, DataDir, Identity};
use crate::storage::new_cluster;
use crate::storage::record::Started;
use crate::telemetry::damage::Damage;
use crate::telemetry::log_limit::Warnings;

/// Supplies ZooKeeper's data and its last zxid, if this server is chosen to import them.
pub(crate) type Importer = Box<dyn FnOnce() -> anyhow::Result<(Inheritance, u64)>>;

/// What the lifecycle needs from the connections to other servers.
pub(crate) trait Network {
    /// Greets a server, and reports the outcome as [`Input::Reply`] with this number.
    fn greet(self: Rc<Self>, number: u64, to: NodeId, address: String);
    /// Connects to these members, which may be newer than this member's log.
    fn reach(self: Rc<Self>, members: &Addresses);
    /// Closes all connections.
    fn disconnect(&self);
}

/// Which cluster this server belongs to, and its node. Clones share it, on the driver's thread.
#[derive(Clone)]
pub(crate) struct Life(Rc<Shared>);

struct Shared {
    life: RefCell<Lifecycle>,
    clock: Clock,
    network: Weak<dyn Network>,
    importer: RefCell<Option<Importer>>,
    /// Present once this process has begun a take-over, with its report once that is complete.
    switch: RefCell<Option<Option<Switch>>>,
    /// The file that holds the lifecycle's record, as it is on disk.
    identity: RefCell<Identity>,
    data: DataDir,
    warnings: Warnings,
    /// Absent until the cluster has been formed.
    hub: RefCell<Option<NodeHandle>>,
    /// Why this member cannot continue, for the operator.
    refused: OnceCell<String>,
    /// Notified when the node can start, or `refused` is set.
    news: Notify,
}

impl Life {
    pub(crate) fn new(
        Started { life, identity, .. }: Started,
        data: DataDir,
        importer: Option<Importer>,
        network: Weak<dyn Network>,
    ) -> Self {
        Self(Rc::new(Shared {
            life: RefCell::new(life),
            clock: Clock::start(),
            network,
            importer: RefCell::new(importer),
            switch: RefCell::default(),
            identity: RefCell::new(identity),
            data,
            warnings: Warnings::default(),
            hub: RefCell::default(),
            refused: OnceCell::new(),
            news: Notify::new(),
        }))
    }

    pub(crate) fn id(&self) -> NodeId {
        self.0.identity.borrow().node
    }

    pub(crate) fn identity(&self) -> Identity {
        self.0.identity.borrow().clone()
    }

    pub(crate) fn data(&self) -> &DataDir {
        &self.0.data
    }

    /// The ID of the cluster that this server belongs to.
    pub(crate) fn cluster(&self) -> Option<String> {
        let identity = self.0.identity.borrow();
        Some(identity.cluster.as_ref()?.id.to_string())
    }

    /// Reports that the node has started.
    pub(crate) fn attach(&self, hub: NodeHandle) {
        self.0.hub.replace(Some(hub));
        self.tell(Input::Booted);
    }

    /// The node, once the cluster has been formed.
    pub(crate) fn node(&self) -> Option<NodeHandle> {
        self.0.hub.borrow().clone()
    }

    /// Looks at the node; `None` until the cluster has been formed.
    pub(crate) fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> Option<R> {
        Some(self.node()?.with_view(look))
    }

    /// Looks at the lifecycle, and at the node once there is one.
    pub(crate) fn look<R>(&self, look: impl FnOnce(&Lifecycle, Option<View<'_>>) -> R) -> R {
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
    pub(crate) fn update<R>(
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
                self.stop(format!("{error:#}"));
            }
        }
        result
    }

    fn carry_out(&self, output: Output) -> anyhow::Result<()> {
        let node = || self.node().context("the node has not started");
        let network = || self.0.network.upgrade().context("the server has stopped");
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
            } => network()?.greet(number, to, address),
            Output::Reach(members) => network()?.reach(&members),
            Output::Disconnect => network()?.disconnect(),
            Output::Info(sentence) => tracing::info!("{sentence}"),
            Output::Warn(sentence) => self.0.warnings.warn(&sentence),
            Output::Stop(sentence) => self.stop(sentence),
        }
        Ok(())
    }

    fn save(&self, record: &Record) -> anyhow::Result<()> {
        let saved = self.0.data.save(&mut self.0.identity.borrow_mut(), record);
        saved.context("cannot store the member's identity")
    }

    /// Stores the address for clients that the configuration has taken over, unless it is stored.
    /// Returns whether it was new.
    pub(crate) fn remember_clients(&self, clients: &str) -> anyhow::Result<bool> {
        let mut identity = self.identity();
        if identity.clients.replace(clients.to_owned()).as_deref() == Some(clients) {
            return Ok(false);
        }
        self.0.data.store(&identity)?;
        self.0.identity.replace(identity);
        Ok(true)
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
        let (own, path) = (self.0.life.borrow().settings().clone(), self.0.data.path());
        new_cluster::fill(
            path,
            &self.identity(),
            (own.address, own.clients),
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

    pub(crate) async fn keep_ticking(self) {
        loop {
            self.tell(Input::Tick);
            sleep(self.interval()).await;
        }
    }

    /// Waits until this server belongs to a cluster.
    ///
    /// # Errors
    /// If its identity cannot be stored, or it must not join its cluster.
    pub(crate) async fn formed(&self) -> Result<Cluster, String> {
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

    /// Waits until the cluster refuses this member, and returns the reason.
    pub(crate) async fn refused(&self) -> String {
        loop {
            if let Some(sentence) = self.0.refused.get() {
                return sentence.clone();
            }
            self.0.news.notified().await;
        }
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.0.refused.get().is_some()
    }

    pub(crate) fn stop(&self, sentence: String) {
        self.0.refused.get_or_init(|| sentence);
        self.0.news.notify_one();
    }

    /// Enforces a default budget too, unless the cluster is old enough to have outgrown it. A peer
    /// cannot decide that in its handshake, because it may not have joined the cluster yet.
    pub(crate) fn effective(&self, mut budget: Budget) -> Budget {
        let life = self.0.life.borrow();
        budget.is_enforced |= life.record().history().is_some_and(|it| it.limits_memory);
        budget
    }

    pub(crate) fn status(&self) -> Status {
        self.look(Lifecycle::status)
    }

    /// What this server waits for before it belongs to a cluster, or before its cluster serves.
    pub(crate) fn waits_for(&self) -> Option<String> {
        let Status {
            phase, waits_for, ..
        } = self.status();
        waits_for.filter(|_| {
            self.cluster().is_none()
                || matches!(phase, Phase::Provisional | Phase::Yielded | Phase::OldCopy)
        })
    }

    /// Whether this member waits to be added to a cluster.
    pub(crate) fn is_joining(&self) -> bool {
        self.0.life.borrow().is_joining()
    }

    pub(crate) fn is_removed(&self) -> bool {
        self.look(|life, node| node.is_some_and(|node| life.is_removed(node)))
    }

    /// Notes that this process is taking over from ZooKeeper, or has done so.
    pub(crate) fn note_switch(&self, done: Option<Switch>) {
        self.0.switch.replace(Some(done));
    }

    /// How far the take-over is; `None` unless this process mirrors ZooKeeper or has replaced it.
    pub(crate) fn take_over(&self) -> Option<TakeOver> {
        let switch = self.0.switch.borrow().clone();
        self.look(|life, node| {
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
        while !self.look(|life, _| life.has_looked_for_rivals()) {
            sleep(self.interval()).await;
        }
        self.0.life.borrow().check_no_rival()
    }
}
