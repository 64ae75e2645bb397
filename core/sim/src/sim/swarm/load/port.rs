//! The client port of one member. It stands in for the server's runtime: it runs a connection only
//! when that has been woken, so that a missing wake-up shows.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::task::Wake;
use alloc::vec::Vec;
use core::mem;
use core::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use core::task::{Context, Waker};

use super::client::Client;
use super::conn::{Conn, Member, sizes_of};
use super::{TICK, WORK_PER_TICK};
use crate::base::id::ConnId;
use crate::base::time::{Span, Time};
use crate::flow::{Connection, Connections, Limits};
use crate::node::{Node, NodeInput, NodeOutput, View};
use crate::request::Identity;

pub(super) struct Port {
    connections: Connections,
    /// A connection's ID is the index of its client.
    conns: BTreeMap<ConnId, (Conn, Arc<Wakeup>)>,
    /// Set when the connections need a step.
    driver: Arc<Wakeup>,
    /// The bytes that the link to all clients carries in one tick.
    pub(super) bandwidth: usize,
    /// The inputs of the next step.
    inputs: Vec<NodeInput>,
    /// When the thread for long replies has finished those that it has.
    built_at: Time,
}

/// Records whether a task has been woken, and in which order among those of its port.
#[derive(Default)]
struct Wakeup {
    /// 0 while the task sleeps.
    number: AtomicUsize,
    last_number: Arc<AtomicUsize>,
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        if self.number().is_none() {
            let number = self.last_number.fetch_add(1, Relaxed) + 1;
            self.number.store(number, Relaxed);
        }
    }
}

impl Wakeup {
    fn number(&self) -> Option<usize> {
        Some(self.number.load(Relaxed)).filter(|number| *number > 0)
    }

    fn reset(&self) {
        self.number.store(0, Relaxed);
    }
}

impl Port {
    pub(super) fn new(limits: Limits) -> Self {
        let driver = Arc::<Wakeup>::default();
        Self {
            connections: Connections::new(limits, Arc::clone(&driver).into()),
            conns: BTreeMap::new(),
            driver,
            bandwidth: usize::MAX,
            inputs: Vec::new(),
            built_at: Time(0),
        }
    }

    pub(super) fn open(&mut self, conn: ConnId, client: &Client) {
        let wakeup = Arc::new(Wakeup {
            last_number: Arc::clone(&self.driver.last_number),
            ..Wakeup::default()
        });
        let waker = Waker::from(Arc::clone(&wakeup));
        waker.wake_by_ref();
        let flow = Connection::new(&self.connections, client.policy, &waker);
        self.conns
            .insert(conn, (Conn::new(conn, flow, waker), wakeup));
        let address = String::new();
        self.inputs.push(NodeInput::ClientOpened { conn, address });
    }

    /// The client has proved an identity, as with a TLS certificate.
    pub(super) fn identify(&mut self, conn: ConnId, identity: Identity) {
        self.inputs
            .push(NodeInput::ClientIdentified { conn, identity });
    }

    pub(super) fn unsent(&self) -> usize {
        let conns = self.conns.values();
        conns.map(|(conn, _)| conn.flow.unsent()).sum()
    }

    pub(super) fn unfinished(&self) -> usize {
        self.conns.values().map(|(conn, _)| conn.unfinished()).sum()
    }

    pub(super) fn largest_buffer(&mut self) -> usize {
        let conns = self.conns.values_mut();
        let buffers = conns.map(|(conn, _)| conn.flow.output().len());
        buffers.max().unwrap_or(0)
    }

    pub(super) fn is_congested(&self, id: ConnId) -> bool {
        let conn = self.conns.get(&id);
        conn.is_some_and(|(conn, _)| !conn.outputs.is_empty() || conn.flow.unsent() > 0)
    }

    /// Divides one tick of the link evenly among the clients that have something to read.
    pub(super) fn share_link(&self, now: Time, clients: &mut [Client]) {
        if self.bandwidth == usize::MAX {
            return;
        }
        let places = self.conns.keys().map(|id| id.0 as usize);
        let mut readers: Vec<usize> = places.filter(|place| clients[*place].wants() > 0).collect();
        // The last readers get the bandwidth that the others leave unused, so rotate the order.
        let first = (now.0 / TICK.0) as usize % readers.len().max(1);
        readers.rotate_left(first);
        let mut left = self.bandwidth;
        for (served, place) in readers.iter().enumerate() {
            let client = &mut clients[*place];
            let bytes = client.wants().min(left / (readers.len() - served));
            client.link_share = Some(bytes);
            left -= bytes;
        }
    }

    /// Runs the connections that are ready, those first that were woken first. Returns the bytes
    /// that they have handled.
    pub(super) fn serve(&mut self, now: Time, node: &Node, clients: &mut [Client]) -> usize {
        self.connections.renew_portion();
        let mut ready = Vec::new();
        for (id, (conn, wakeup)) in &mut self.conns {
            let client = &mut clients[id.0 as usize];
            conn.deliver(now, client, &self.connections);
            let for_socket = || conn.is_ready(now, client).then_some(usize::MAX);
            ready.extend(
                wakeup
                    .number()
                    .or_else(for_socket)
                    .map(|order| (order, *id)),
            );
        }
        ready.sort_unstable();
        let mut member = Member {
            now,
            node,
            connections: &self.connections,
            inputs: &mut self.inputs,
            touched: Vec::new(),
            work: 0,
        };
        for (_, id) in ready {
            let Some((conn, wakeup)) = self.conns.get_mut(&id) else {
                continue;
            };
            wakeup.reset();
            if conn.run(&mut member, &mut clients[id.0 as usize]).is_err() {
                member.inputs.push(NodeInput::ClientGone { conn: id });
                self.conns.remove(&id);
            }
        }
        let Member { touched, work, .. } = member;
        if !touched.is_empty() {
            self.inputs.push(NodeInput::Touched { conns: touched });
        }
        work
    }

    /// Whether a connection waits for its turn, or has been woken.
    pub(super) fn is_busy(&self) -> bool {
        let context = Context::from_waker(Waker::noop());
        self.connections.poll_portion(&context).is_ready()
            || self
                .conns
                .values()
                .any(|(_, wakeup)| wakeup.number().is_some())
    }

    pub(super) fn needs_step(&self, now: Time) -> bool {
        !self.inputs.is_empty()
            || self.driver.number().is_some()
            || self.connections.has_touched()
            || self.connections.deadline() <= now
    }

    /// Returns the inputs of a step.
    pub(super) fn begin_step(&mut self) -> Vec<NodeInput> {
        self.driver.reset();
        self.connections.begin_step(&mut self.inputs);
        mem::take(&mut self.inputs)
    }

    pub(super) fn end_step(&self, view: View<'_>, now: Time) {
        self.connections.end_step(view, now, true);
    }

    /// Takes an output of the node. Returns the work that it has cost the node's thread.
    pub(super) fn take(
        &mut self,
        now: Time,
        output: NodeOutput,
        node: &mut Node,
        clients: &mut [Client],
    ) -> usize {
        let (id, due, output, work) = match output {
            NodeOutput::DeferredReply { conn, tag } => {
                let Some(deferred) = node.take_deferred(conn) else {
                    return 0;
                };
                let is_long = deferred.is_long();
                let (reply, cause) = deferred.reply_with_cause();
                let work = sizes_of(&reply).1;
                let output = NodeOutput::Reply {
                    conn,
                    tag,
                    reply,
                    cause,
                };
                if is_long {
                    self.built_at =
                        self.built_at.max(now) + Span(TICK.0 * work as u64 / WORK_PER_TICK as u64);
                    (conn, self.built_at, output, 0)
                } else {
                    (conn, now, output, work)
                }
            }
            NodeOutput::Reply {
                conn, ref reply, ..
            } => {
                let work = sizes_of(reply).1;
                (conn, now, output, work)
            }
            NodeOutput::ReadyReply { conn, .. }
            | NodeOutput::Notify { conn, .. }
            | NodeOutput::Hangup { conn, .. } => (conn, now, output, 0),
            _ => return 0,
        };
        if let Some((conn, _)) = self.conns.get_mut(&id) {
            conn.outputs.push_back((due, output));
            conn.deliver(now, &mut clients[id.0 as usize], &self.connections);
        }
        work
    }
}
