//! What a message carries on the stage. Heartbeats and bookkeeping have no label, and stay small.

use otterkeeper_sim::base::id::Term;
use otterkeeper_sim::raft::message::{Entry, Message as Raft};
use otterkeeper_sim::request::{Op, Request, Response};
use otterkeeper_sim::sim::{End, Packet, PacketBody};
use otterkeeper_sim::wire::{self, message::PeerMessage};

use crate::clusters::WORKLOAD;
use crate::command::{self, OTTER};
use crate::layout::text::clipped;
use crate::layout::tree::is_drawn;
use crate::state::Model;

const YES: &str = "\u{2713}";
const NO: &str = "\u{d7}";
/// The maximum display width of a value, in columns.
const VALUE: usize = 10;

/// The text on a message, and the term whose colour it has.
pub(crate) fn of(model: &Model, flight: &Packet) -> Option<(String, Option<Term>)> {
    let text = match &flight.body {
        PacketBody::Peer(message) => match &**message {
            PeerMessage::Raft(message) => return of_raft(model, flight.from, message),
            PeerMessage::Forward { commands, .. } => commands.iter().rev().find_map(|bytes| {
                value(&command::command_label(
                    &wire::decode_log_command(bytes).ok()?,
                ))
            })?,
            _ => return None,
        },
        // An application makes calls all the time. Its notifications tell the story.
        PacketBody::Request { .. } | PacketBody::Reply { .. } if model.scene().is_some() => {
            return None;
        }
        PacketBody::Request { .. } => asked(request_of(model, flight)?)?,
        PacketBody::Reply { reply, .. } => {
            let asked = asked(request_of(model, flight)?)?;
            match command::result_of(reply) {
                Ok(Response::Data { data, .. }) => clipped(&command::show(data.as_deref()), VALUE),
                Ok(_) => format!("{YES} {asked}"),
                Err(_) => format!("{NO} {asked}"),
            }
        }
        // A claim has the name of its job, so "job1 created" would announce the job twice.
        PacketBody::Watch { event, .. } if event.path.contains("/taken/") => return None,
        PacketBody::Watch { event, .. } if is_drawn(&event.path) => {
            clipped(&model.notification_text(event), 22)
        }
        _ => return None,
    };
    Some((text, None))
}

/// The request that a message carries or answers, unless it belongs to the workload.
pub(crate) fn request_of<'a>(model: &'a Model, flight: &'a Packet) -> Option<&'a Request> {
    match (&flight.body, flight.from, flight.to) {
        (PacketBody::Request { request, .. }, End::Client(id), _) if id.0 < WORKLOAD => {
            Some(request)
        }
        (PacketBody::Reply { reply, .. }, ..) if reply.result == Ok(Response::Pong) => None,
        (PacketBody::Reply { tag, .. }, _, End::Client(id)) if id.0 < WORKLOAD => {
            let call = model.cluster().calls(id).find(|call| call.tag == *tag);
            call.map(|call| &call.request)
        }
        _ => None,
    }
}

fn of_raft(model: &Model, from: End, message: &Raft) -> Option<(String, Option<Term>)> {
    match message {
        Raft::Append { entries, .. } => {
            let mut writes = entries
                .iter()
                .filter_map(|entry| Some((of_entry(model, entry)?, entry.id.term)));
            let (first, term) = writes.next()?;
            let text = match writes.count() {
                0 => first,
                more => format!("{first} +{more}"),
            };
            Some((text, Some(term)))
        }
        Raft::Appended { matched, .. } => {
            let End::Node(node) = from else { return None };
            let entry = model.entry(node, *matched)?;
            let value = of_entry(model, entry)?;
            Some((format!("{YES} {value}"), Some(entry.id.term)))
        }
        Raft::SnapshotOffer { .. } | Raft::SnapshotPart { .. } => {
            Some((model.words.get("legend-snapshot"), None))
        }
        _ => None,
    }
}

/// An in-flight entry gets a label only if the log table labels it too.
fn of_entry(model: &Model, entry: &Entry) -> Option<String> {
    model
        .is_listed(entry)
        .then(|| clipped(&command::short(&command::label(entry)), VALUE))
}

fn value(label: &str) -> Option<String> {
    command::is_write(label).then(|| clipped(&command::short(label), VALUE))
}

/// A request in a word or two. On the ZooKeeper stage, the message's route already shows the path.
fn asked(request: &Request) -> Option<String> {
    let set = |data: &[u8]| format!("set {}", clipped(&command::show(Some(data)), VALUE));
    match request {
        Request::Write(Op::SetData {
            data: Some(data), ..
        }) => Some(set(data)),
        Request::Write(Op::Create { path, data, .. }) if path == OTTER => data.as_deref().map(set),
        Request::Ping | Request::Connect(_) | Request::Close | Request::SetWatches(_) => None,
        _ => command::typed(request).split(' ').next().map(str::to_owned),
    }
}
