//! ZooKeeper's TCP protocol, which serves ZooKeeper's clients unchanged: framing, the handshake in
//! both lengths, sessions, watch events and four-letter words. The core executes the operations;
//! this module encodes them and keeps replies in order.
//!
//! Supported: create, create2, createContainer, createTTL, delete, exists, getData, setData,
//! getACL, setACL, getChildren, getChildren2, sync, multi, multiRead, checkWatches, removeWatches,
//! setWatches, setWatches2, addWatch, getEphemerals, getAllChildrenNumber, auth, sasl, reconfig,
//! whoAmI, ping, closeSession. Any other operation gets error -6 (unimplemented), and the
//! connection is closed after that reply. A setting adds ClickHouse Keeper's extensions.

mod collect;
mod conn;
pub mod decode;
mod encode;
mod forming;
pub mod four_letter_words;
#[doc(hidden)]
pub mod keeper;
mod listing;
pub(crate) mod sasl;
#[doc(hidden)]
pub use four_letter_words as words;

use core::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use bytes::BytesMut;
pub(crate) use collect::{directory_bytes, host_name};
pub(crate) use forming::serve_words;
use otterkeeper_node::base::id::ConnId;
use tokio::net::TcpListener;
use tokio::task::spawn_local;

use crate::driver::NodeHandle;
use crate::net::accept::next_unidentified;
use crate::net::transport::Endpoint;
use crate::os::open_files::Purpose;
use crate::telemetry::incidents::{Incident, note};

/// Address of a client, and the queue of bytes for it.
type Peer = (String, Rc<RefCell<conn::Outbox>>);

/// State that the connections of one listener share.
struct Server {
    node: NodeHandle,
    words: four_letter_words::Allowed,
    /// Settings that the word `conf` lists.
    conf: four_letter_words::Conf,
    /// Limit on the length of a packet.
    request_bytes: usize,
    /// Whether clients may use ClickHouse Keeper's extensions.
    has_extensions: Cell<bool>,
    /// The setting `zk-listen-backlog`, which `conf` lists too.
    listen_backlog: Cell<Option<i32>>,
    started: Instant,
    scratch: conn::Scratch,
    /// A spare output buffer for long replies. While it is lent out, this holds the borrower's own
    /// buffer.
    lent: RefCell<Vec<u8>>,
    latency: Latency,
    connections: RefCell<BTreeMap<ConnId, Peer>>,
    /// Packets received from and sent to closed connections.
    past: Cell<(u64, u64)>,
    /// Packets that `srst` has subtracted from the statistics.
    forgotten: Cell<(u64, u64)>,
}

/// The server's state for monitoring tools made for ZooKeeper, outside the ZooKeeper client port.
/// Empty until the server has a node.
#[derive(Clone, Default)]
pub(crate) struct Monitor(Rc<OnceCell<Rc<Server>>>);

impl Monitor {
    /// The facts for a four-letter word; `None` without a leader.
    pub(crate) fn facts(&self, word: &str) -> Option<four_letter_words::Facts> {
        let (facts, _) = self.0.get()?.facts(word);
        facts.mode.is_some().then_some(facts)
    }

    /// The output of `mntr`, without the prefix of its keys.
    pub(crate) fn values(&self) -> Vec<(String, String)> {
        let Some(server) = self.0.get() else {
            return Vec::new();
        };
        let (words, facts) = (
            four_letter_words::Allowed::parse("mntr"),
            server.facts("mntr"),
        );
        let text = four_letter_words::answer_whole("mntr", &words, || facts);
        let line = |line: &str| {
            let (key, value) = line.strip_prefix("zk_")?.split_once('\t')?;
            Some((key.to_owned(), value.to_owned()))
        };
        text.lines().filter_map(line).collect()
    }

    /// Turns ClickHouse Keeper's extensions on or off.
    pub(crate) fn set_extensions(&self, is_on: bool) {
        if let Some(server) = self.0.get() {
            server.has_extensions.set(is_on);
        }
    }

    pub(crate) fn set_listen_backlog(&self, backlog: Option<i32>) {
        if let Some(server) = self.0.get() {
            server.listen_backlog.set(backlog);
        }
    }

    pub(crate) fn listen_backlog(&self) -> Option<i32> {
        self.0.get()?.listen_backlog.get()
    }

    /// Whether the settings allow this word to all.
    pub(crate) fn allows(&self, word: &str) -> bool {
        self.0.get().is_some_and(|server| server.words.has(word))
    }

    /// Resets the statistics for `srst` or `crst`.
    pub(crate) fn reset(&self, word: &str) {
        if let Some(server) = self.0.get() {
            server.reset(word);
        }
    }
}

/// Accepts ZooKeeper's clients as `serve_behind` does, all of them.
pub async fn serve(
    listener: TcpListener,
    node: NodeHandle,
    request_bytes: u32,
    words: four_letter_words::Allowed,
    conf: four_letter_words::Conf,
) {
    let monitor = Monitor::default();
    monitor.begin(node, request_bytes, (words, conf));
    serve_behind(Endpoint::open(), listener, monitor).await;
}

impl Monitor {
    /// Gives the server its node. `request_bytes` limits the length of a packet, and `conf` holds
    /// the settings that the word of that name lists.
    pub(crate) fn begin(
        &self,
        node: NodeHandle,
        request_bytes: u32,
        (words, conf): (four_letter_words::Allowed, four_letter_words::Conf),
    ) {
        let server = Rc::new(Server {
            node,
            words,
            conf,
            request_bytes: request_bytes as usize,
            has_extensions: Cell::new(false),
            listen_backlog: Cell::new(None),
            started: Instant::now(),
            scratch: RefCell::new(BytesMut::new()),
            lent: RefCell::default(),
            latency: Latency::default(),
            connections: RefCell::new(BTreeMap::new()),
            past: Cell::new((0, 0)),
            forgotten: Cell::new((0, 0)),
        });
        // There is one node in a process, so this is the first call.
        let _ = self.0.set(server);
    }
}

/// Accepts ZooKeeper's clients until the future is dropped. It spawns local tasks, so it must run
/// inside a `LocalSet`.
pub(crate) async fn serve_behind(endpoint: Rc<Endpoint>, listener: TcpListener, monitor: Monitor) {
    let Some(server) = monitor.0.get().cloned() else {
        return;
    };
    loop {
        let (stream, mut accepted, ticket) =
            next_unidentified(&listener, Purpose::FourLetterWord, endpoint.tickets()).await;
        if server.node.is_leaving() {
            continue;
        }
        let (endpoint, server) = (Rc::clone(&endpoint), Rc::clone(&server));
        spawn_local(async move {
            let (address, limit) = (accepted.address().to_string(), server.node.limits().login);
            let entered = endpoint
                .enter(stream, (&mut accepted, &ticket), limit)
                .await;
            let Some((stream, proof)) = entered else {
                return;
            };
            if let Err(why) = endpoint.admit_client(&proof) {
                return note(Incident::NoTls, || {
                    format!("closed the connection from {address}: {why}")
                });
            }
            let ids = endpoint.security().identities(proof.subject.as_deref());
            let security = Arc::clone(endpoint.security());
            // Boxed, so that an idle connection does not reserve memory for this future.
            Box::pin(conn::run(server, security, (stream, ticket), address, ids)).await;
        });
    }
}

impl Server {
    /// The reply to a word from `address`; empty if the server stops first.
    async fn answer(&self, word: &'static str, address: &str) -> String {
        if self.words.has(word) {
            self.reset(word);
            if let Some(listing) = self.listing(word) {
                let words = self.words.clone();
                let text = move || four_letter_words::answer(word, &words, || listing.complete());
                return super::elsewhere(text).await.unwrap_or_default();
            }
            if matches!(word, "conf" | "dirs") {
                let (words, (mut facts, more)) = (self.words.clone(), self.facts(word));
                let text = move || {
                    facts.directory_bytes = directory_bytes(&facts.conf.data);
                    four_letter_words::answer_whole(word, &words, || (facts, more))
                };
                return super::elsewhere(text).await.unwrap_or_default();
            }
        }
        four_letter_words::answer_whole(word, &self.words, || self.facts_for(word, address))
    }

    /// Removes a closed connection from the node and from the statistics. Further calls have no
    /// effect.
    fn forget(&self, id: ConnId) {
        self.node.gone(id);
        if let Some((_, out)) = self.connections.borrow_mut().remove(&id) {
            let (out, (received, sent)) = (out.borrow(), self.past.get());
            self.past
                .set((received + out.flow.asked(), sent + out.sent));
        }
    }

    /// Packets received and sent by all connections since the start.
    fn packets(&self) -> (u64, u64) {
        let connections = self.connections.borrow();
        let past = self.past.get();
        connections
            .values()
            .fold(past, |(received, sent), (_, out)| {
                let out = out.borrow();
                (received + out.flow.asked(), sent + out.sent)
            })
    }

    /// Resets the statistics for `srst` or `crst`.
    fn reset(&self, word: &str) {
        match word {
            "srst" => {
                self.forgotten.set(self.packets());
                self.latency.reset();
            }
            "crst" => {
                for (_, out) in self.connections.borrow().values() {
                    out.borrow_mut().reset();
                }
            }
            _ => {}
        }
    }
}

/// Time in microseconds from the read of a request to the write of its reply.
#[derive(Default)]
struct Latency {
    least: Cell<u64>,
    most: Cell<u64>,
    last: Cell<u64>,
    total: Cell<u64>,
    count: Cell<u64>,
}

impl Latency {
    /// Removes the marks whose packets are all answered, and adds their times to the server's and
    /// the connection's statistics.
    fn measure(&self, own: &Self, marks: &mut VecDeque<(u64, Instant)>, answered: u64) {
        let now = Instant::now();
        while let Some((_, read_at)) = marks.pop_front_if(|(count, _)| *count <= answered) {
            let us = now.duration_since(read_at).as_micros() as u64;
            self.add(us);
            own.add(us);
        }
    }

    fn add(&self, us: u64) {
        let least = if self.count.get() == 0 {
            us
        } else {
            self.least.get().min(us)
        };
        self.least.set(least);
        self.most.set(self.most.get().max(us));
        self.last.set(us);
        self.total.set(self.total.get() + us);
        self.count.set(self.count.get() + 1);
    }

    fn reset(&self) {
        for cell in [
            &self.least,
            &self.most,
            &self.last,
            &self.total,
            &self.count,
        ] {
            cell.set(0);
        }
    }

    /// Minimum, mean and maximum.
    fn read(&self) -> (u64, u64, u64) {
        let mean = self.total.get() / self.count.get().max(1);
        (self.least.get(), mean, self.most.get())
    }
}

#[cfg(test)]
mod tests;
