//! The deprecated entry points do what their successors do.

#![allow(deprecated)]

use std::collections::BTreeMap;

use otterkeeper_core::base::id::{ConnId, Index, NodeId, ReplicaId, SaveId, SessionId, WriteId};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::{Bug, Flaw};
use otterkeeper_core::node::{Admin, CloseCause, Input, Node, NodeInput, Notice, Output};
use otterkeeper_core::request::{
    Batch, Extended, Extension, Identity, NodeRequest, Op, Operation, Query, Request,
};
use otterkeeper_core::service::command::{Command, Directive, LogCommand, WriteRequest};
use otterkeeper_core::sim::swarm::{Options, SeedOptions, plan_seed, run_seed, simulate_seed};
use otterkeeper_core::sim::{Intervention, Sim, SimAction, SimConfig, SimSettings};
use otterkeeper_core::trace::{CallTrace, Step, Trace, TraceStep, replay_calls, with_bug};
use otterkeeper_core::wire::message::{Message, PeerMessage, Signal};
use otterkeeper_core::wire::{self, codec, format};

fn recorded(planted: Option<Flaw>) -> SeedOptions {
    let mut options = SeedOptions::from(Options::default());
    (options.events, options.time) = (2_000, Span(0));
    (options.planted, options.record) = (planted, true);
    options
}

#[test]
fn step_and_handle_give_the_same_outputs_and_digests() {
    let mut signals = 0;
    for seed in 1..=4 {
        let trace = simulate_seed(seed, &recorded(None)).trace.unwrap();
        let mut nodes = BTreeMap::new();
        for steps in Trace::from(trace.clone())
            .steps
            .into_iter()
            .zip(trace.steps)
        {
            match steps {
                (
                    Step::Boot {
                        config: old,
                        planted,
                        ..
                    },
                    TraceStep::Boot {
                        config,
                        boot,
                        entropy,
                        now,
                    },
                ) => {
                    let old =
                        Node::boot(with_bug(*old, planted), boot.clone(), entropy, now).unwrap();
                    let new = Node::new(*config, boot, entropy, now).unwrap();
                    assert_eq!(old.view().settings(), new.view().settings());
                    nodes.insert(old.view().config().id, (old, new));
                }
                (
                    Step::Call {
                        inputs: old_inputs, ..
                    },
                    TraceStep::Call {
                        node,
                        now,
                        mut inputs,
                        ..
                    },
                ) => {
                    let (old, new) = nodes.get_mut(&node).unwrap();
                    let (mut old_out, mut new_out) = (Vec::new(), Vec::new());
                    // A program that calls `step` cannot send the inputs of later releases.
                    inputs.retain(|input| Input::try_from(input.clone()).is_ok());
                    old.step(now, old_inputs, &mut old_out);
                    new.handle(now, inputs, &mut new_out);
                    assert_eq!(old.digest(), new.digest());
                    assert_eq!(
                        Ok(&old_out),
                        Result::from_iter(new_out.into_iter().map(Output::try_from)).as_ref()
                    );
                    let is_signal = |it: &&Output| match it {
                        Output::Send { message, .. } => message.is_signal(),
                        _ => false,
                    };
                    signals += old_out.iter().filter(is_signal).count();
                }
                other => panic!("{other:?}"),
            }
        }
    }
    assert!(signals > 0);
}

#[test]
fn a_seed_runs_alike_through_both() {
    let options = Options {
        planted: Some(Bug::NoPreVote),
        ..recorded(None).into()
    };
    assert!(run_seed(7, &options) == simulate_seed(7, &recorded(Some(Flaw::NoPreVote))).into());
}

#[test]
fn later_settings_never_vanish_from_a_trace() {
    let has_later_settings = |options: &SeedOptions| {
        let mut nodes = (1..=20).map(|seed| plan_seed(seed, options).0.node);
        nodes.any(|node| {
            node.waits_for_slow_disks || node.prefers_near_successor || node.outage_grace != Span(0)
        })
    };
    assert!(has_later_settings(&SeedOptions::default()));
    assert!(!has_later_settings(&Options::default().into()));

    let mut trace = simulate_seed(1, &recorded(None)).trace.unwrap();
    let decode = |trace: &CallTrace| wire::trace::decode_trace(&wire::trace::encode_calls(trace));
    assert!(decode(&trace).is_ok());
    let TraceStep::Boot { config, .. } = &mut trace.steps[0] else {
        panic!("a trace starts with a boot");
    };
    config.waits_for_slow_disks = true;
    assert_eq!(decode(&trace).err(), Some(wire::WireError::Version(4)));
}

#[test]
fn a_trace_keeps_a_flaw_that_its_format_has_no_setting_for() {
    let trace = simulate_seed(1, &recorded(Some(Flaw::ServesWithoutLease)))
        .trace
        .unwrap();
    let read = wire::trace::decode_calls(&wire::trace::encode_calls(&trace)).unwrap();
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

/// The derived encoding of the deprecated types is what the releases wrote.
fn assert_released_bytes(trace: &CallTrace) -> CallTrace {
    let old = Trace::from(trace.clone());
    let mut steps = Vec::new();
    codec::append(&old, &mut steps);
    let bytes = wire::trace::encode_calls(trace);
    assert!(bytes[1..].starts_with(&steps));
    let read = wire::trace::decode_calls(&bytes).unwrap();
    assert!(read == old.into());
    read
}

#[test]
fn traces_keep_their_bytes_with_every_flaw() {
    let mut trace = simulate_seed(1, &recorded(None)).trace.unwrap();
    assert_released_bytes(&trace);
    trace.steps.truncate(100);
    for flaw in Flaw::ALL {
        let TraceStep::Boot { config, .. } = &mut trace.steps[0] else {
            panic!("a trace starts with a boot");
        };
        config.planted = Some(*flaw);
        assert_released_bytes(&trace);
    }
}

#[test]
fn traces_keep_the_bytes_of_every_input() {
    let (node, conn, tag) = (NodeId(1), ConnId(2), 3);
    let check = Operation::CheckNotExists {
        path: "/a".into(),
        version: 4,
    };
    let list = Query::FilteredList {
        path: "/a".into(),
        watch: false,
        ephemeral: true,
    };
    let inputs = vec![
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
        NodeInput::client(conn, tag, NodeRequest::Write(Batch::Multi(vec![check]))),
        NodeInput::client(conn, tag, NodeRequest::Read(Batch::One(list))),
        NodeInput::ClientGone { conn },
        NodeInput::Touched { conns: vec![conn] },
        NodeInput::Written(WriteId(4)),
        NodeInput::Saved(SaveId(5)),
        NodeInput::Admin {
            tag,
            wish: Admin::Campaign,
        },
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
    ];
    let trace = CallTrace::from_iter([TraceStep::Call {
        node,
        now: Time(6),
        inputs,
        digest: Some(7),
    }]);
    assert_eq!(assert_released_bytes(&trace), trace);
}

#[test]
fn inputs_that_no_release_has_survive_a_trace() {
    let request = Request::SetWatches(Default::default());
    let inputs = vec![
        NodeInput::client(ConnId(1), 2, NodeRequest::Resume { request, seen: 3 }),
        NodeInput::EndSession {
            tag: 4,
            session: Default::default(),
            at_once: true,
        },
    ];
    let trace = CallTrace::from_iter([TraceStep::Call {
        node: NodeId(1),
        now: Time(6),
        inputs,
        digest: None,
    }]);
    assert_eq!(
        wire::trace::decode_calls(&wire::trace::encode_calls(&trace)),
        Ok(trace)
    );
}

#[test]
fn borrowed_views_follow_the_simulation() {
    let (mut old, mut new) = (
        Sim::new(SimConfig::new(3), 1),
        Sim::launch(SimSettings::new(3), 1),
    );
    assert_eq!(*old.config(), SimConfig::new(3));
    for count in 1..=20 {
        while old.flights().next().is_none() {
            assert!(old.step_event() && new.step_event());
        }
        let (flight, by) = (old.flights().next().unwrap().id, Span(7));
        old.apply(&Intervention::DelayFlight { flight, by });
        new.intervene(&SimAction::DelayFlight { flight, by });
        assert_eq!(
            old.flight(flight).unwrap().arrives,
            new.packet(flight).unwrap().arrives
        );
        assert_eq!(old.interventions().count(), count);
        assert_eq!(old.take_log().len(), new.take_events().len());
        assert_eq!(old.digest(), new.digest());
    }
}

#[test]
fn later_messages_keep_the_envelope_of_0_1_2() {
    let (number, sessions) = (300, vec![SessionId(5)]);
    let envelope = |contents: Vec<u8>| Message::Forward {
        stream: 0,
        at: u64::MAX,
        commands: vec![contents.into()],
    };
    for signal in [
        Signal::AskLevel { number },
        Signal::Level { number, level: 3 },
        Signal::Renewed {
            number,
            refused: sessions.clone(),
            commit: Index(9),
        },
        Signal::Renew { number, sessions },
        Signal::Gap {
            stream: 1,
            taken: 2,
        },
        Signal::LongRequest,
    ] {
        let mut contents = vec![2];
        codec::append(&signal, &mut contents);
        let (old, new) = (envelope(contents), PeerMessage::from(signal.clone()));
        let bytes = wire::encode_message(&old);
        assert_eq!(old.signal(), Some(signal));
        assert_eq!(wire::encode_peer_message(&new), bytes);
        assert!(wire::decode_peer_message(&codec::encoded(format::MESSAGE, &new)).is_err());
        assert_eq!(wire::decode_peer_message(&bytes), Ok(new));
    }
    for contents in [vec![], vec![2, 90], vec![2, 255], vec![3, 5]] {
        let bytes = wire::encode_message(&envelope(contents.clone()));
        assert_eq!(
            wire::decode_peer_message(&bytes),
            Ok(PeerMessage::Unknown(contents.into()))
        );
    }
}

#[test]
fn an_extension_becomes_an_operation_and_keeps_its_bytes() {
    let (op, extensions) = (
        Op::delete("/a", -1),
        vec![Extension::RemoveRecursive { limit: 7 }],
    );
    let operations = Batch::One(Operation::RemoveRecursive {
        path: "/a".into(),
        limit: 7,
    });
    let (conn, tag) = (ConnId(1), 2);
    let extended = Extended {
        request: Request::Write(op.clone()),
        extensions: extensions.clone(),
    };
    let old = Input::from(Notice::ExtendedRequest {
        conn,
        tag,
        extended,
    });
    let new = NodeInput::client(conn, tag, NodeRequest::Write(operations.clone()));
    assert!(matches!(
        old,
        Input::Peer {
            from: NodeId(0),
            ..
        }
    ));
    assert_eq!(NodeInput::from(old.clone()), new);
    assert_eq!(Input::try_from(new), Ok(old));

    let (session, epoch, number) = (SessionId(3), Index(4), 5);
    let write = Box::new(Command::Write {
        session,
        epoch,
        number,
        ids: Vec::new(),
        request: WriteRequest::Op(op),
    });
    let bytes = wire::encode_directive(Directive::ExtendedWrite { write, extensions });
    let new = LogCommand::ExtendedWrite {
        session,
        epoch,
        number,
        ids: Vec::new(),
        operations,
    };
    assert_eq!(wire::encode_log_command(&new), bytes);
    assert_eq!(wire::decode_log_command(&bytes), Ok(new));
}
