//! The one task that owns the node. It gathers what happened since the last step (completions of
//! the disk first, then peers, then clients), calls `handle`, and carries out the outputs: writes
//! go to the disk thread, messages to the links, replies to the connections. The driver itself
//! handles no encodings, sockets or membership.

mod activity;
pub(crate) mod budget;
mod builder;
mod busiest;
mod changes;
mod config_znode;
mod delivery;
pub mod disk;
mod disk_status;
mod farewell;
mod flow;
mod handle;
mod limits;
mod traits;

use core::cell::OnceCell;
use core::convert::Infallible;
use core::future::poll_fn;
use core::iter;
use core::task::Poll;
use core::time::Duration;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use otterkeeper_node::base::id::{Index, NodeId, SaveId, Term, WriteId};
use otterkeeper_node::base::time::{Span, Time};
use otterkeeper_node::members::Configuration;
use otterkeeper_node::node::{Node, NodeInput, NodeOutput, Note, SnapshotStage};
use otterkeeper_node::raft::message::Message as RaftMessage;
use otterkeeper_node::raft::note::Note as RaftNote;
use otterkeeper_node::raft::note::Role;
use otterkeeper_node::wire::message::PeerMessage;

pub(crate) use self::changes::RoleChanges;
pub use self::disk_status::DiskStatus;
pub(crate) use self::farewell::Served;
pub use self::handle::{Counters, NodeHandle, TooMany};
pub use self::limits::ClientLimits;
pub(crate) use self::limits::{NO_LIMIT, shown_limit};
pub use self::traits::{ClientSink, PeerProbe, Storage, Transport};
pub use crate::os::clock::Clock;

pub(crate) use self::handle::Reading;
pub(crate) use self::traits::{Encoder, ListingEncoder};

use self::builder::Builder;
use self::delivery::Delivery;
use self::handle::{Client, TOUCH_EVERY};
use crate::os::service_manager;
use crate::telemetry::audit;
use crate::telemetry::disconnections::DisconnectionLog;
use crate::telemetry::durations::{COMMITS, LEADERLESS};
use crate::telemetry::incidents::{Incident, note};
use crate::telemetry::zookeeper_metrics::{COMMITTED, SNAPSHOTS_SENT};

/// Messages of peers that go into one step; the rest waits for the next.
const INPUTS_PER_STEP: usize = 8_192;
/// How often the sockets are polled while one step follows another without a pause.
const POLL_EVERY: Duration = Duration::from_millis(5);

/// The loop around the node.
pub struct Driver<S, N> {
    handle: NodeHandle,
    storage: S,
    network: N,
    clock: Clock,
    inputs: Vec<NodeInput>,
    outputs: Vec<NodeOutput>,
    /// Absent if its thread could not be started. The node then builds all replies itself.
    builder: Option<Builder>,
    /// The last write and the last snapshot part that the node knows to be durable.
    written: WriteId,
    saved: SaveId,
    /// The last snapshot part that the node knows to be lost.
    discarded: SaveId,
    /// The last entries of writes that are not committed, and when they were written.
    uncommitted: VecDeque<(Index, Instant)>,
    /// The commit index after the last step.
    commit: Index,
    /// Since when there has been no leader.
    leaderless: Option<Instant>,
    /// Role, term and leader as they were logged last.
    logged: Option<(Role, Term, Option<NodeId>)>,
    disconnections: DisconnectionLog,
    /// The configuration that the network was given last.
    configuration: Configuration,
}

impl<S: Storage, N: Transport> Driver<S, N> {
    /// A driver for `node`, and the handle for connections, links and operators. `connections`
    /// limits the clients.
    pub fn new(
        mut node: Node,
        clock: Clock,
        connections: usize,
        disk: Arc<DiskStatus>,
        storage: S,
        network: N,
    ) -> (Self, NodeHandle) {
        if audit::is_on() {
            node.record_authors();
        }
        let commit = node.view().commit();
        let builder = Builder::start(Arc::clone(&disk)).ok();
        let handle = NodeHandle::new(node, clock, connections, disk);
        let long = u32::try_from(handle.flow_limits().step).unwrap_or(u32::MAX);
        let defers = builder.as_ref().map(|_| NodeInput::DeferRepliesFrom(long));
        let driver = Self {
            handle: handle.clone(),
            storage,
            network,
            clock,
            inputs: defers.into_iter().collect(),
            outputs: Vec::new(),
            builder,
            written: WriteId(0),
            saved: SaveId(0),
            discarded: SaveId(0),
            uncommitted: VecDeque::new(),
            commit,
            leaderless: Some(Instant::now()),
            logged: None,
            disconnections: DisconnectionLog::default(),
            configuration: Configuration::default(),
        };
        (driver, handle)
    }

    /// Drives the node for as long as it is polled. It must be a task of its own: the future that a
    /// runtime blocks on is woken through the kernel, even by its own thread.
    ///
    /// # Errors
    /// A message for the operator, if the node or the disk reports that this process must stop.
    pub async fn run(mut self) -> Result<Infallible, String> {
        let mut timer = core::pin::pin!(tokio::time::sleep(Duration::ZERO));
        let disk = Arc::clone(&self.handle.shared.disk);
        tokio::task::spawn_local(flow::renew_portions(self.handle.flow().clone()));
        let mut polled = Instant::now();
        let mut last_step = self.clock.now();
        loop {
            let (step_due, wait) = self.next_step(last_step);
            if wait != Duration::ZERO {
                // An early timer does no harm, and most are postponed before they fire. So it is
                // reset only if it would fire too late.
                let due = tokio::time::Instant::now() + wait;
                if due < timer.deadline() || timer.is_elapsed() {
                    timer.as_mut().reset(due);
                }
                tokio::select! {
                    biased;
                    () = disk.wakeup.notified() => {}
                    () = &mut timer => {}
                }
            } else if polled.elapsed() >= POLL_EVERY {
                // On its own, a busy runtime polls only after dozens of steps, and heartbeats
                // would go unread for that long.
                tokio::task::yield_now().await;
                polled = Instant::now();
            }
            let_ready_tasks_run().await;
            if let Some(message) = disk.failure() {
                return Err(message);
            }
            self.gather();
            let now = self.read_clock();
            self.time_step(step_due, now);
            last_step = now;
            self.step(now);
            self.carry_out()?;
            self.resume_connections(now);
            self.time_commits();
            self.log_role();
            self.handle
                .with_view(|view| self.disconnections.follow(view.disconnected()));
            self.configure_network();
        }
    }

    /// The time of this step. It follows changes of the system clock gradually.
    fn read_clock(&mut self) -> Time {
        if let Some(ahead) = self.clock.follow() {
            tracing::warn!(
                "the system clock was set {} s {}: this server adjusts gradually; restart it to adopt the new time immediately",
                ahead.unsigned_abs() / 1_000_000,
                if ahead > 0 { "forward" } else { "back" },
            );
        }
        self.handle.shared.clock.set(self.clock);
        self.clock.now()
    }

    /// Passes the gathered inputs to the node, and as many client inputs as it accepts.
    fn step(&mut self, now: Time) {
        let shared = &self.handle.shared;
        shared.flight.receive(now, &self.inputs);
        let mut node = shared.node.borrow_mut();
        let clients = shared.clients.borrow();
        node.report_congestion(|conn| clients.get(&conn).is_some_and(Client::is_congested));
        let mut queues = shared.queues.borrow_mut();
        let before = queues.clients.len();
        let mut waiting = iter::from_fn(|| queues.clients.pop_front());
        node.handle_bounded(now, self.inputs.drain(..), &mut waiting, &mut self.outputs);
        let taken = before - queues.clients.len();
        queues.count_stepped(taken);
        for author in node.take_authors() {
            if let Some(audited) = queues.audits.pop_front().flatten() {
                audited.set_author(author);
            }
        }
        self.handle
            .count(|counters| counters.requests += taken as u64);
        shared.flight.look(node.view());
    }

    fn resume_connections(&self, now: Time) {
        let has_taken_all = self.handle.shared.queues.borrow().clients.is_empty();
        self.handle
            .with_view(|view| self.handle.flow().end_step(view, now, has_taken_all));
    }

    /// When the step after the one at `last` is due, and how long the driver can sleep.
    fn next_step(&self, last: Time) -> (Time, Duration) {
        let queues = self.handle.shared.queues.borrow();
        if !queues.peers.is_empty() || !queues.clients.is_empty() {
            return (last, Duration::ZERO);
        }
        let now = self.clock.now();
        let mut deadline = self.handle.shared.node.borrow().deadline();
        deadline = deadline.min(self.handle.flow().deadline());
        if !queues.touched.is_empty() || self.handle.flow().has_touched() {
            deadline = deadline.min(now + TOUCH_EVERY);
        }
        let wait = Duration::from_micros(deadline.since(now).0);
        (deadline.max(last), wait)
    }

    fn time_step(&self, due: Time, now: Time) {
        let timeout = || self.handle.with_view(|view| view.settings().election_min);
        let delays = &self.handle.shared.step_delays;
        delays.record(due, now, || Span(timeout().0 / 2));
    }

    /// Collects the inputs of the next step: the disk's first, then the peers'.
    fn gather(&mut self) {
        let shared = &*self.handle.shared;
        let written = shared.disk.last_written();
        if self.written < written {
            self.written = written;
            self.inputs.push(NodeInput::Written(written));
        }
        let saved = shared.disk.last_saved();
        if self.saved < saved {
            self.saved = saved;
            self.inputs.push(NodeInput::Saved(saved));
        }
        let discarded = shared.disk.last_discarded();
        if discarded > self.discarded {
            self.discarded = discarded;
            self.inputs.push(NodeInput::SaveFailed(discarded));
        }
        let mut queues = shared.queues.borrow_mut();
        let peers = queues.peers.len().min(INPUTS_PER_STEP);
        self.inputs.extend(queues.peers.drain(..peers));
        if !queues.touched.is_empty() {
            let mut conns = core::mem::take(&mut queues.touched);
            conns.sort_unstable();
            let mut clients = shared.clients.borrow_mut();
            for conn in &conns {
                if let Some(client) = clients.get_mut(conn) {
                    client.touched = false;
                }
            }
            self.inputs.push(NodeInput::Touched { conns });
        }
        self.handle.flow().begin_step(&mut self.inputs);
        self.handle.count(|counters| {
            counters.steps += 1;
            counters.received += peers as u64;
        });
    }

    /// Carries out the outputs of a step.
    fn carry_out(&mut self) -> Result<(), String> {
        let shared = &*self.handle.shared;
        let mut counters = shared.counters.get();
        let mut delivery = Delivery {
            shared,
            clients: &mut shared.clients.borrow_mut(),
            builder: self.builder.as_ref(),
            now: OnceCell::new(),
        };
        delivery.take_built();
        for output in self.outputs.drain(..) {
            if let NodeOutput::Note(note) = &output {
                shared.flight.note(note);
            }
            match output {
                NodeOutput::Write { id, records } => {
                    counters.writes += 1;
                    shared.measure(&records.entries);
                    if let Some(last) = records.entries.last() {
                        self.uncommitted.push_back((last.id.index, Instant::now()));
                    }
                    self.storage.write(id, records);
                }
                NodeOutput::Save { id, part } => self.storage.save(id, part),
                NodeOutput::Send { to, message } => {
                    counters.sent += 1;
                    let is_queued = self.network.enqueue(to, &message);
                    counters.dropped += u64::from(!is_queued);
                    if let PeerMessage::Raft(RaftMessage::SnapshotPart { next: None, .. }) = message
                    {
                        SNAPSHOTS_SENT.add(is_queued.into());
                    }
                    shared.flight.send(to, &message, is_queued);
                }
                NodeOutput::Reply { conn, .. }
                | NodeOutput::ReadyReply { conn, .. }
                | NodeOutput::DeferredReply { conn, .. }
                | NodeOutput::Notify { conn, .. }
                | NodeOutput::Hangup { conn, .. } => delivery.take(conn, output)?,
                NodeOutput::Identify {
                    question,
                    id,
                    address,
                } => self.handle.identify_server(question, id, address),
                NodeOutput::Done { tag, result } => {
                    if let Some(operator) = shared.queues.borrow_mut().admin_requests.remove(&tag) {
                        // An error means that the operator did not wait for the end.
                        let _ = operator.send(result);
                    }
                }
                NodeOutput::Note(Note::Raft(RaftNote::ClockBehind { by })) => tracing::warn!(
                    "the log's timestamps are {} s ahead of this machine's clock: either this clock is slow, or an earlier leader's clock was fast",
                    by.as_ms() / 1_000
                ),
                NodeOutput::Note(Note::Raft(RaftNote::Role { role, term, why })) => {
                    shared.changes.borrow_mut().note(role, term, why);
                }
                NodeOutput::Note(Note::SessionClosed {
                    session,
                    expired: true,
                }) => note(Incident::SessionExpired, || {
                    format!(
                        "session {session:#x} has expired: its client was not heard from within the timeout"
                    )
                }),
                NodeOutput::Note(Note::Snapshot { last, stage }) => log_transfer(last, stage),
                NodeOutput::Note(_) => {}
                NodeOutput::Halt(why) => return Err(why.to_string()),
                _ => return Err("the node gave an unknown output; please report this bug".into()),
            }
        }
        self.storage.flush();
        self.network.transmit();
        shared.counters.set(counters);
        Ok(())
    }

    /// Records the latency of the entries that were committed by this step, if this member leads.
    fn time_commits(&mut self) {
        let node = self.handle.shared.node.borrow();
        let (commit, leads) = (node.view().commit(), node.view().role() == Role::Leader);
        let before = core::mem::replace(&mut self.commit, commit);
        if leads {
            COMMITTED.add(commit.0.saturating_sub(before.0));
        }
        while let Some((_, since)) = self.uncommitted.pop_front_if(|(last, _)| *last <= commit) {
            if leads {
                COMMITS.add(since.elapsed());
            }
        }
    }

    /// Logs each change of the role, the term or the leader.
    fn log_role(&mut self) {
        let node = self.handle.shared.node.borrow();
        let view = node.view();
        let present = (view.role(), view.term(), view.leader());
        if self.logged != Some(present) {
            self.logged = Some(present);
            self.handle.flow().forget_latency();
            let (role, term, leader) = present;
            let changes = &self.handle.shared.changes;
            let reason = changes.borrow_mut().settle(role, term, leader).reason();
            match leader {
                None => {
                    self.leaderless.get_or_insert_with(Instant::now);
                }
                Some(_) => {
                    if let Some(since) = self.leaderless.take() {
                        LEADERLESS.add(since.elapsed());
                    }
                }
            }
            let leader = leader.map_or_else(|| "none".into(), |leader| leader.to_string());
            tracing::info!(?role, %term, %leader, reason, "the role, term or leader changed");
            service_manager::show(&format!("{role:?} in term {term}; leader: {leader}"));
        }
    }

    /// Gives the network each new configuration.
    fn configure_network(&mut self) {
        let node = self.handle.shared.node.borrow();
        let view = node.view();
        let configuration = view.configuration();
        if self.configuration == *configuration {
            return;
        }
        let own = view.id();
        if configuration.member(own).is_none() && self.configuration.member(own).is_some() {
            tracing::warn!(
                "member {own} is being removed from the cluster: it will then stop serving clients"
            );
        }
        self.configuration = configuration.clone();
        drop(node);
        self.handle.flow().forget_latency();
        self.network.set_members(&self.configuration);
    }
}

/// Lets every task that is ready add its inputs first, so that they share one step. Unlike the
/// runtime's own way to yield, this makes no system call.
async fn let_ready_tasks_run() {
    let mut yielded = false;
    poll_fn(|cx| {
        if core::mem::replace(&mut yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

impl<S, N> Drop for Driver<S, N> {
    /// The writes that are still unanswered get their lines in the audit log.
    fn drop(&mut self) {
        for client in self.handle.shared.clients.borrow_mut().values_mut() {
            client.waiting.clear();
        }
    }
}

fn log_transfer(last: Index, stage: SnapshotStage) {
    match stage {
        SnapshotStage::Offered => tracing::info!("copying the leader's snapshot at entry {last}"),
        SnapshotStage::Installed => tracing::info!("installed the snapshot at entry {last}"),
        _ => {}
    }
}
