//! Hands the node's replies, events and hang-ups to the client connections, in order.

use core::cell::OnceCell;
use core::time::Duration;
use std::collections::BTreeMap;
use std::time::Instant;

use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::config::SHORT_REQUEST_BYTES;
use otterkeeper_node::node::{Node, NodeOutput, RefusalCause};
use otterkeeper_node::request::Error;

use super::builder::{Builder, Built, Job};
use super::config_znode;
use super::handle::{Client, Shared, Waiting};
use crate::api::refusal_cause;
use crate::net::socket::closes_at_once;
use crate::telemetry::incidents::{Incident, note};
use crate::telemetry::refused_writes;

/// The delivery of one step's outputs.
pub(super) struct Delivery<'a> {
    pub(super) shared: &'a Shared,
    pub(super) clients: &'a mut BTreeMap<ConnId, Client>,
    pub(super) builder: Option<&'a Builder>,
    pub(super) now: OnceCell<Instant>,
}

impl Delivery<'_> {
    /// Delivers an output for a connection, or queues it after a reply that is being built.
    pub(super) fn take(&mut self, conn: ConnId, output: NodeOutput) -> Result<(), String> {
        if let NodeOutput::DeferredReply { tag, .. } = output {
            return self.take_deferred(conn, tag);
        }
        let Some(client) = self.clients.get_mut(&conn) else {
            return Ok(());
        };
        match &output {
            NodeOutput::Hangup { reason, .. } if closes_at_once((*reason).into()) => {}
            _ if !client.behind.is_empty() => {
                client.behind.push_back(output);
                return Ok(());
            }
            _ => {}
        }
        if !deliver(output, client, self.shared, &self.now) {
            self.clients.remove(&conn);
        }
        Ok(())
    }

    /// Builds a reply from a frozen state: a long one on the builder's thread, a short one here.
    fn take_deferred(&mut self, conn: ConnId, tag: u64) -> Result<(), String> {
        let deferred = self.shared.node.borrow_mut().take_deferred(conn);
        let (Some(mut deferred), Some(client)) = (deferred, self.clients.get_mut(&conn)) else {
            return Ok(());
        };
        deferred.set_json(client.sink.is_json());
        if let Some(builder) = self.builder.filter(|_| deferred.is_long()) {
            let job = Job {
                conn,
                deferred,
                reader: client.sink.reader(tag),
                config: config_znode::stored(&self.shared.node),
                encoder: client.sink.encoder(tag),
                listing_encoder: client.sink.listing_encoder().map(|encoder| (encoder, tag)),
            };
            if !builder.build(job) {
                return Err(
                    "the thread for long replies panicked; this is a bug, please report it".into(),
                );
            }
            client
                .behind
                .push_back(NodeOutput::DeferredReply { conn, tag });
            return Ok(());
        }
        if client.behind.is_empty()
            && let Some(listing) = deferred.listing().filter(config_znode::spares)
            && client.sink.listing(tag, &listing)
        {
            answered(client, &self.now);
            return Ok(());
        }
        let (reply, cause) = deferred.reply_with_cause();
        let output = NodeOutput::Reply {
            conn,
            tag,
            reply,
            cause,
        };
        self.take(conn, output)
    }

    /// Delivers the replies that have been built, and what waited for them.
    pub(super) fn take_built(&mut self) {
        while let Some((conn, built)) = self.builder.and_then(Builder::next) {
            let Some(client) = self.clients.get_mut(&conn) else {
                continue;
            };
            if let Some(NodeOutput::DeferredReply { tag, .. }) = client.behind.pop_front() {
                answered(client, &self.now);
                match built {
                    Built::Plain(reply, None) => client.sink.reply(tag, reply),
                    Built::Plain(reply, Some(cause)) => client.sink.refuse(tag, reply, cause),
                    Built::Encoded(zxid, bytes) => client.sink.encoded_reply(tag, zxid, bytes),
                }
            }
            let mut is_open = true;
            while let Some(output) = client.behind.pop_front_if(|output| !is_deferred(output)) {
                is_open &= deliver(output, client, self.shared, &self.now);
            }
            if !is_open {
                self.clients.remove(&conn);
            }
        }
    }
}

fn is_deferred(output: &NodeOutput) -> bool {
    matches!(output, NodeOutput::DeferredReply { .. })
}

/// Gives an output to a connection's sink. Returns false if it closes the connection.
fn deliver(
    output: NodeOutput,
    client: &mut Client,
    shared: &Shared,
    now: &OnceCell<Instant>,
) -> bool {
    match output {
        NodeOutput::Reply {
            conn,
            tag,
            reply,
            cause,
        } => {
            if reply.result == Err(Error::MarshallingError) {
                note(Incident::LongWrite, || {
                    format!(
                        "refused a write that is {}",
                        too_long(&shared.node.borrow())
                    )
                });
            }
            if let Some(cause) = cause {
                log_refusal(cause, conn, shared);
            }
            if let Some((request, took)) = answered(client, now) {
                // A refused write may never have left this member.
                if request.operation.is_write() && reply.result.is_ok() {
                    shared.flow.borrow().record_write(took);
                }
                if request.operation.is_write() {
                    refused_writes::note_reply(&reply, cause);
                }
                if let Some(audited) = request.audited {
                    audited.record(&reply);
                }
            }
            let stored = || config_znode::stored(&shared.node);
            let reply = config_znode::shown(reply, client.sink.reader(tag), stored);
            match cause {
                Some(cause) => client.sink.refuse(tag, reply, cause),
                None => client.sink.reply(tag, reply),
            }
        }
        NodeOutput::ReadyReply { tag, reply, .. } => client.sink.ready_reply(tag, reply),
        NodeOutput::Notify { event, cursor, .. } => client.sink.event(event, cursor),
        NodeOutput::Hangup { reason, .. } => {
            client.sink.hangup(reason);
            return false;
        }
        _ => {}
    }
    true
}

/// Logs a refusal that ZooKeeper would not have made, since its clients see only an error code.
fn log_refusal(cause: RefusalCause, conn: ConnId, shared: &Shared) {
    if matches!(cause, RefusalCause::TooMuchWork | RefusalCause::AclTooLong) {
        note(Incident::CostlyRequest, || {
            let node = shared.node.borrow();
            let (session, _) = node.view().client(conn).unwrap_or_default();
            let why = refusal_cause::of_request(node.view(), cause);
            format!("refused a request of session {:#x}: {why}", session.0)
        });
    }
}

/// Removes the connection's oldest request, which has its reply now, and times it.
fn answered(client: &mut Client, now: &OnceCell<Instant>) -> Option<(Waiting, Duration)> {
    let waiting = client.waiting.pop_front()?;
    let took = now.get_or_init(Instant::now).duration_since(waiting.since);
    waiting.operation.durations().add(took);
    Some((waiting, took))
}

/// The limit that a refused write has exceeded.
pub(super) fn too_long(node: &Node) -> String {
    let limit = node.view().settings().request_limit();
    if limit > SHORT_REQUEST_BYTES {
        format!(
            "longer than {limit} bytes, or than {SHORT_REQUEST_BYTES} without its data, the most that --request-bytes permits"
        )
    } else {
        format!("longer than {limit} bytes, the most that --request-bytes permits")
    }
}
