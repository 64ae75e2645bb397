//! How a trace stores inputs and planted bugs.

use std::fs;

use otterkeeper_core::base::id::{ConnId, NodeId, ReplicaId, SaveId, SessionId, WriteId};
use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::Flaw;
use otterkeeper_core::node::{Admin, CloseCause, NodeInput};
use otterkeeper_core::request::{Batch, Identity, NodeRequest, Op, Query, Request};
use otterkeeper_core::sim::swarm::{SeedOptions, simulate_seed};
use otterkeeper_core::wire::message::PeerMessage;
use otterkeeper_node::trace::wire::{decode_calls, encode_calls};
use otterkeeper_node::trace::{TraceStep, replay_calls};

use super::{path, text};

#[test]
fn a_trace_keeps_a_flaw_that_its_format_has_no_setting_for() {
    let mut options = SeedOptions::default();
    (options.events, options.time) = (2_000, Span(0));
    (options.planted, options.record) = (Some(Flaw::ServesWithoutLease), true);
    let trace = simulate_seed(1, &options).trace.unwrap();
    let read = decode_calls(&encode_calls(&trace)).unwrap();
    let plant = NodeInput::Plant(Flaw::ServesWithoutLease);
    let plants = |step: &TraceStep| match step {
        TraceStep::Call { inputs, .. } => inputs.contains(&plant),
        _ => false,
    };
    assert!(read.steps.iter().any(plants));
    assert_eq!(
        replay_calls(&read, None).unwrap(),
        replay_calls(&trace, None).unwrap()
    );
}

#[test]
fn stored_bugs_and_inputs_keep_their_meaning() {
    let bytes = fs::read(path("0.1.6/catalogue.trace")).expect("it was kept");
    let trace = decode_calls(&bytes).expect("it is a trace");
    assert!(encode_calls(&trace)[1..].starts_with(&bytes[1..]));
    let Some((TraceStep::Call { inputs: stored, .. }, boots)) = trace.steps.split_last() else {
        panic!("it ends with a call");
    };
    assert_eq!(*stored, inputs());

    let bugs = boots.iter().filter_map(|step| match step {
        TraceStep::Boot { config, .. } => config.planted,
        TraceStep::Call { inputs, .. } if let [NodeInput::Plant(bug)] = inputs[..] => Some(bug),
        _ => None,
    });
    let names = text("0.1.6/bugs.txt");
    assert_eq!(
        Vec::from_iter(bugs.map(Flaw::name)),
        Vec::from_iter(names.lines())
    );
}

#[test]
fn the_bugs_and_inputs_that_0_2_0_added_keep_their_meaning() {
    let bytes = fs::read(path("0.2.0/cluster.trace")).expect("it was kept");
    let trace = decode_calls(&bytes).expect("it is a trace");
    let Some(TraceStep::Call { inputs: stored, .. }) = trace.steps.last() else {
        panic!("it ends with a call");
    };
    let request = Request::Write(Op::delete("/a", 4));
    let expected = None;
    let write = NodeRequest::Sessionless { request, expected };
    let inputs = [
        NodeInput::AskingPeers(true),
        NodeInput::client(ConnId(2), 3, write),
    ];
    let names = text("0.2.0/bugs.txt");
    let plant = |name| NodeInput::Plant(Flaw::named(name).expect("the bug keeps its name"));
    let plants = names.lines().map(plant);
    assert_eq!(*stored, Vec::from_iter(inputs.into_iter().chain(plants)));
}

fn inputs() -> Vec<NodeInput> {
    let (node, conn, tag) = (NodeId(1), ConnId(2), 3);
    let check = Op::CheckNotExists {
        path: "/a".into(),
        version: 4,
    };
    let list = Query::FilteredList {
        path: "/a".into(),
        watch: false,
        ephemeral: true,
    };
    let request = Request::SetWatches(Default::default());
    vec![
        NodeInput::Peer {
            from: node,
            message: PeerMessage::Gap {
                stream: 4,
                taken: 5,
            },
        },
        NodeInput::PeerLost { peer: node },
        NodeInput::ClientOpened {
            conn,
            address: "here".into(),
        },
        NodeInput::ClientIdentified {
            conn,
            identity: Identity {
                scheme: "sasl".into(),
                id: "ann".into(),
            },
        },
        NodeInput::client(conn, tag, Request::Ping),
        NodeInput::client(conn, tag, NodeRequest::from(Request::Multi(vec![check]))),
        NodeInput::client(conn, tag, NodeRequest::Read(Batch::One(list))),
        NodeInput::ClientGone { conn },
        NodeInput::Touched { conns: vec![conn] },
        NodeInput::Written(WriteId(4)),
        NodeInput::Saved(SaveId(5)),
        NodeInput::admin(tag, Admin::Campaign),
        NodeInput::ReadyReply {
            conn,
            tag,
            reply: "no".into(),
            close: Some(CloseCause::Refused),
        },
        NodeInput::Identified {
            question: 4,
            replica: Some(ReplicaId(5)),
        },
        NodeInput::Room { is_left: true },
        NodeInput::FoundingLevel(2),
        NodeInput::RaiseLevel { tag, level: 2 },
        NodeInput::WrongClocks(vec![(node, -4)]),
        NodeInput::ZooKeeperClient(conn),
        NodeInput::ProbeLeader,
        NodeInput::Plant(Flaw::NoTurns),
        NodeInput::DeferRepliesFrom(300),
        NodeInput::LongRequest,
        NodeInput::Provisional(true),
        NodeInput::client(conn, tag, NodeRequest::Resume { request, seen: 3 }),
        NodeInput::EndSession {
            tag,
            session: SessionId(4),
            at_once: true,
        },
    ]
}
