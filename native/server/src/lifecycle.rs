//! Drives this server's [`Lifecycle`]: gives it the time and the node, stores its record, and has
//! the [`Network`] greet and reach other servers.
//!
//! Another thread stores the record, so that the node keeps running meanwhile. Until it has
//! finished, further inputs and outputs wait here, and whatever relies on the lifecycle's state
//! must wait for [`LifecycleDriver::stored`].

mod directory;

use core::cell::{Cell, OnceCell, RefCell};
use core::time::Duration;
use std::collections::VecDeque;
use std::rc::{Rc, Weak};

use anyhow::Context;
use otterkeeper_api::take_over::{Switch, TakeOver};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::lifecycle::{Addresses, Input, Lifecycle, Output, Phase, Status, Task};
use otterkeeper_node::node::{Admin, Inheritance, NodeInput, View};
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use self::directory::Directory;
use crate::driver::NodeHandle;
use crate::driver::budget::Budget;
use crate::os::clock::Clock;
use crate::storage::identity::{Cluster, DataDir, Identity};
use crate::storage::new_cluster;
use crate::storage::record::Started;
use crate::telemetry::log_limit::Warnings;

/// Supplies ZooKeeper's data and its last zxid, if this server is chosen to import them.
pub(crate) type Importer = Box<dyn FnOnce() -> anyhow::Result<(Inheritance, u64)> + Send>;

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
pub(crate) struct LifecycleDriver(Rc<Shared>);

struct Shared {
    lifecycle: RefCell<Lifecycle>,
    clock: Clock,
    network: Weak<dyn Network>,
    importer: RefCell<Option<Importer>>,
    /// Present once this process has begun a take-over, with its report once that is complete.
    switch: RefCell<Option<Option<Switch>>>,
    directory: Directory,
    /// Whether an output is waiting for the disk. It stays set if that fails.
    is_storing: Cell<bool>,
    waiting_inputs: RefCell<VecDeque<Input>>,
    waiting_outputs: RefCell<VecDeque<Output>>,
    /// Notified when `is_storing` is cleared.
    has_stored: Notify,
    warnings: Warnings,
    /// Absent until the cluster has been formed.
    node: RefCell<Option<NodeHandle>>,
    /// Why this member cannot continue, for the operator.
    refused: OnceCell<String>,
    /// Notified when the node can start, or `refused` is set.
    news: Notify,
}

impl LifecycleDriver {
    pub(crate) fn new(
        Started {
            lifecycle,
            identity,
            ..
        }: Started,
        data: DataDir,
        importer: Option<Importer>,
        network: Weak<dyn Network>,
    ) -> Self {
        Self(Rc::new(Shared {
            lifecycle: RefCell::new(lifecycle),
            clock: Clock::start(),
            network,
            importer: RefCell::new(importer),
            switch: RefCell::default(),
            directory: Directory::new(data, identity),
            is_storing: Cell::new(false),
            waiting_inputs: RefCell::default(),
            waiting_outputs: RefCell::default(),
            has_stored: Notify::new(),
            warnings: Warnings::default(),
            node: RefCell::default(),
            refused: OnceCell::new(),
            news: Notify::new(),
        }))
    }

    pub(crate) fn id(&self) -> NodeId {
        self.0.directory.identity().node
    }

    pub(crate) fn identity(&self) -> Identity {
        self.0.directory.identity().clone()
    }

    /// Whether the data directory is still at its path; `None` if that cannot be checked now.
    pub(crate) async fn has_directory(&self) -> Option<std::io::Result<bool>> {
        self.0.directory.is_in_place().await
    }

    /// The ID of the cluster that this server belongs to.
    pub(crate) fn cluster(&self) -> Option<String> {
        let identity = self.0.directory.identity();
        Some(identity.cluster.as_ref()?.id.to_string())
    }

    /// Reports that the node has started. It must take no step before [`Self::stored`].
    pub(crate) fn attach(&self, node: NodeHandle) {
        self.0.node.replace(Some(node));
        self.handle(Input::Booted);
    }

    /// The node, once the cluster has been formed.
    pub(crate) fn node(&self) -> Option<NodeHandle> {
        self.0.node.borrow().clone()
    }

    /// Calls `look` with a view of the node; `None` until the cluster has been formed.
    pub(crate) fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> Option<R> {
        Some(self.node()?.with_view(look))
    }

    /// Calls `look` with the lifecycle, and with the node once there is one.
    pub(crate) fn look<R>(&self, look: impl FnOnce(&Lifecycle, Option<View<'_>>) -> R) -> R {
        let lifecycle = self.0.lifecycle.borrow();
        match self.node() {
            Some(node) => node.with_view(|view| look(&lifecycle, Some(view))),
            None => look(&lifecycle, None),
        }
    }

    /// Gives the lifecycle an input, as soon as its state is durable.
    pub(crate) fn tell(&self, input: Input) {
        if !self.is_storing() {
            self.handle(input);
        } else if !matches!(input, Input::Tick) {
            self.0.waiting_inputs.borrow_mut().push_back(input);
        }
    }

    /// Like [`Self::tell`], and waits until the effects are durable too.
    pub(crate) async fn tell_and_wait(&self, input: Input) {
        self.stored().await;
        self.handle(input);
        self.stored().await;
    }

    fn handle(&self, input: Input) {
        self.update(|lifecycle, now, node| lifecycle.handle(now, input, node));
    }

    pub(crate) fn is_storing(&self) -> bool {
        self.0.is_storing.get()
    }

    /// Waits until the lifecycle's state is durable, and all outputs are carried out. That holds
    /// until the caller's next `await`. It never returns after a failure of the disk.
    pub(crate) async fn stored(&self) {
        while self.is_storing() {
            self.0.has_stored.notified().await;
        }
    }

    /// Waits until nothing more is being written, so that a graceful stop loses nothing.
    pub(crate) async fn flush(&self) {
        self.stored().await;
        self.0.directory.wait_until_idle().await;
    }

    /// Changes the lifecycle. If the change can have outputs, call it right after [`Self::stored`].
    pub(crate) fn update<R>(
        &self,
        change: impl FnOnce(&mut Lifecycle, Time, Option<View<'_>>) -> R,
    ) -> R {
        let (lifecycle, now) = (&self.0.lifecycle, self.0.clock.now());
        let result = match self.node() {
            Some(node) => {
                node.with_view(|view| change(&mut lifecycle.borrow_mut(), now, Some(view)))
            }
            None => change(&mut lifecycle.borrow_mut(), now, None),
        };
        self.carry_out_all();
        result
    }

    fn carry_out_all(&self) {
        while let Some(output) = self.next_output() {
            if self.is_storing() && !is_urgent(&output) {
                self.0.waiting_outputs.borrow_mut().push_back(output);
            } else if !self.is_stopping()
                && let Err(error) = self.carry_out(output)
            {
                self.stop(format!("{error:#}"));
            }
        }
    }

    fn next_output(&self) -> Option<Output> {
        let mut waiting = self.0.waiting_outputs.borrow_mut();
        let released = waiting.pop_front_if(|_| !self.is_storing());
        released.or_else(|| self.0.lifecycle.borrow_mut().next_output())
    }

    /// Starts an output that needs the disk. An error ends the process.
    fn store(&self, work: impl AsyncFnOnce(&Self) -> anyhow::Result<()> + 'static) {
        self.0.is_storing.set(true);
        let this = self.clone();
        spawn_local(async move {
            match work(&this).await {
                Ok(()) => this.resume(),
                Err(error) => this.stop(format!("{error:#}")),
            }
        });
    }

    /// Processes the inputs and outputs that were waiting for the disk, until one needs the disk
    /// again.
    fn resume(&self) {
        self.0.is_storing.set(false);
        self.carry_out_all();
        while !self.is_storing() {
            let Some(input) = self.0.waiting_inputs.borrow_mut().pop_front() else {
                return self.0.has_stored.notify_waiters();
            };
            self.handle(input);
        }
    }

    fn carry_out(&self, output: Output) -> anyhow::Result<()> {
        let node = || self.node().context("the node has not started");
        let network = || self.0.network.upgrade().context("the server has stopped");
        match output {
            Output::Store(record) => self.store(async |this| this.0.directory.save(record).await),
            Output::Remember(record) => self.store(async |this| {
                if let Err(error) = this.0.directory.save(record).await {
                    this.0.warnings.warn(&format!("{error:#}"));
                }
                Ok(())
            }),
            Output::Clear => self
                .store(async |this| Ok(this.0.directory.change(|data, _| data.clear()).await??)),
            Output::Fill { level } => self.store(async move |this| this.import(level).await),
            Output::Boot => {
                self.0.importer.take();
                self.0.news.notify_one();
            }
            Output::Tell(input) => node()?.hear(input),
            Output::Propose(request) => {
                let handle = node()?;
                spawn_local(async move {
                    if let Err(why) = handle.admin(Admin::Reconfigure(request)).await {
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
            Output::Info(message) => tracing::info!("{message}"),
            Output::Warn(message) => self.0.warnings.warn(&message),
            Output::Stop(message) => self.stop(message),
        }
        Ok(())
    }

    /// Starts to store the address for clients that the configuration has taken over, unless it is
    /// stored. Returns whether it was new.
    pub(crate) fn remember_clients(&self, clients: &str) -> bool {
        if self.0.directory.identity().clients.as_deref() == Some(clients) {
            return false;
        }
        let (this, clients) = (self.clone(), clients.to_owned());
        spawn_local(async move {
            if let Err(error) = this.0.directory.save_clients(clients).await {
                tracing::warn!("cannot store the member's identity: {error}");
            }
        });
        true
    }

    /// Rewrites the file `identity` and the markers if they are damaged.
    pub(crate) async fn repair_files(&self) {
        self.stored().await;
        let record = self.0.lifecycle.borrow().record().clone();
        self.0.directory.repair(record).await;
    }

    async fn import(&self, level: u32) -> anyhow::Result<()> {
        let importer = self.0.importer.take();
        let importer = importer.context("this server has nothing to import")?;
        let own = self.0.lifecycle.borrow().settings().clone();
        let fill = move |directory: &DataDir, identity: &mut Identity| {
            let ((data, zxid), path) = (importer()?, directory.path());
            let addresses = (own.address, own.clients);
            new_cluster::fill(path, identity, addresses, data.at_level(level))
                .with_context(|| format!("{} cannot be written", path.display()))?;
            anyhow::Ok(zxid)
        };
        let zxid = self.0.directory.change(fill).await??;
        self.handle(Input::Filled { is_mirror: false });
        let done = Output::Info(format!("imported ZooKeeper's data as of zxid {zxid:#x}"));
        self.0.waiting_outputs.borrow_mut().push_back(done);
        Ok(())
    }

    fn interval(&self) -> Duration {
        Duration::from_micros(self.0.lifecycle.borrow().interval().0)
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
            if let Some(message) = self.0.refused.get() {
                return Err(message.clone());
            }
            if let Some(cluster) = &self.0.directory.identity().cluster {
                return Ok(cluster.clone());
            }
            let _ = timeout(self.interval(), self.0.news.notified()).await;
        }
    }

    /// Waits until the cluster refuses this member, and returns the reason.
    pub(crate) async fn refused(&self) -> String {
        loop {
            if let Some(message) = self.0.refused.get() {
                return message.clone();
            }
            self.0.news.notified().await;
        }
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.0.refused.get().is_some()
    }

    pub(crate) fn stop(&self, message: String) {
        self.0.refused.get_or_init(|| message);
        self.0.news.notify_one();
    }

    /// Enforces a default budget too, unless the cluster is old enough to have outgrown it. A peer
    /// cannot decide that in its handshake, because it may not have joined the cluster yet.
    pub(crate) fn effective(&self, mut budget: Budget) -> Budget {
        budget.is_enforced |= self.0.lifecycle.borrow().enforces_default_budget();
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
        self.0.lifecycle.borrow().is_joining()
    }

    pub(crate) fn is_removed(&self) -> bool {
        self.look(|lifecycle, node| node.is_some_and(|node| lifecycle.is_removed(node)))
    }

    /// Notes that this process is taking over from ZooKeeper, or has done so.
    pub(crate) fn note_switch(&self, done: Option<Switch>) {
        self.0.switch.replace(Some(done));
    }

    /// How far the take-over is; `None` unless this process mirrors ZooKeeper or has replaced it.
    pub(crate) fn take_over(&self) -> Option<TakeOver> {
        let switch = self.0.switch.borrow().clone();
        self.look(|lifecycle, node| {
            let has_ended = matches!(lifecycle.task(node?), Task::Watch(_) | Task::Stop);
            let done = if has_ended { switch? } else { None };
            Some(TakeOver {
                requested: lifecycle.wants_take_over(),
                obstacles: lifecycle.take_over().obstacles.clone(),
                caveats: lifecycle.take_over().caveats.clone(),
                switching: lifecycle.is_switching() || has_ended && done.is_none(),
                done,
            })
        })
    }

    pub(crate) fn is_feeding(&self) -> bool {
        self.0.lifecycle.borrow().take_over().is_feeding
    }

    /// See [`Lifecycle::check_no_rival`].
    pub(crate) async fn check_no_rival(&self) -> Result<(), String> {
        while !self.look(|lifecycle, _| lifecycle.has_looked_for_rivals()) {
            sleep(self.interval()).await;
        }
        self.0.lifecycle.borrow().check_no_rival()
    }
}

/// Whether an output must reach the node before its next message from a peer, although an earlier
/// one is not durable yet. Each of these only restricts or informs the node, and none lets it act
/// on the new record.
const fn is_urgent(output: &Output) -> bool {
    matches!(
        output,
        Output::Tell(
            NodeInput::Yield
                | NodeInput::OldCopy
                | NodeInput::Provisional(true)
                | NodeInput::AskingPeers(true)
                | NodeInput::FoundingLevel(_)
                | NodeInput::EarlierPromise(_)
                | NodeInput::PeerPromise { .. }
        )
    )
}
