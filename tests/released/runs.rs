//! Recorded runs of each release still play: traces, flight recordings, scripts and lessons.

use std::fs;
use std::path::Path;

use otterkeeper_core::base::id::{ConnId, Index, NodeId, SaveId};
use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::Flaw;
use otterkeeper_core::node::{Candidacy, Damage, DiskSpace, NodeInput, PeerReport};
use otterkeeper_core::scenario::{
    Lesson, Order, Progress, RunRecord, holds, parse_settings, play, play_line,
};
use otterkeeper_core::sim::{EventDetail, Property, Sim, SimEvent};
use otterkeeper_node::trace::wire::{decode_calls, encode_calls};
use otterkeeper_node::trace::{TraceStep, replay_calls};
use otterkeeper_sim::cluster_view::leader;
use otterkeeper_sim::playback::recording::Recording;
use otterkeeper_tests::process::temp_folder;

use super::{path, text, unpack};

#[path = "../../web/model/core_hash.rs"]
mod core_hash;

/// The name of each release's core.
const CORES: [(&str, &str); 8] = [
    ("0.1.0", "cde7dfecbe70"),
    ("0.1.1", "60a7f314a34a"),
    ("0.1.2", "3d8e988dfaf4"),
    ("0.1.3", "498a1c82c86e"),
    ("0.1.4", "fc09618019f2"),
    ("0.1.5", "2bcb90cea653"),
    ("0.1.6", "501c004f2e00"),
    ("0.2.0", "4f3dcc337232"),
];

/// Whether this is the core that recorded a fixture. Only then must digests agree.
fn is_same_core(fixture: &str) -> bool {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let core = core_hash::core_hash(&root);
    CORES
        .iter()
        .any(|(release, name)| fixture.starts_with(release) && core == *name)
}

#[test]
fn traces_are_played_again() {
    for (name, calls, planted) in [
        ("0.1.0/node", 18, None),
        ("0.1.0/cluster", 806, None),
        ("0.1.0/planted", 839, Some(Flaw::NoPreVote)),
        ("0.1.1/cluster", 320, None),
        ("0.1.2/cluster", 313, None),
        ("0.1.3/cluster", 223, None),
        ("0.1.4/cluster", 99, None),
        ("0.1.5/cluster", 318, None),
        ("0.1.6/cluster", 293, None),
        ("0.2.0/cluster", 373, None),
    ] {
        let bytes = fs::read(path(&format!("{name}.trace"))).expect("it was kept");
        let trace = decode_calls(&bytes).expect("it is a trace");
        // Each version only appends to the bytes of the one before.
        assert!(
            encode_calls(&trace)[1..].starts_with(&bytes[1..]),
            "{name}: its release wrote other bytes"
        );
        let is_planted = |step: &TraceStep| matches!(step, TraceStep::Boot { config, .. } if config.planted == planted);
        assert!(trace.steps.iter().any(is_planted), "{name}");
        if is_same_core(name) {
            replay_calls(&trace, None).expect("it goes as it went");
        }
        // With another core it may go another way, but it goes.
        let without_digest = |step| match step {
            TraceStep::Call {
                node, now, inputs, ..
            } => TraceStep::Call {
                node,
                now,
                inputs,
                digest: None,
            },
            boot => boot,
        };
        let steps = trace.steps.into_iter().map(without_digest).collect();
        let replayed = replay_calls(&steps, None).expect("it can be played");
        assert_eq!(replayed.calls, calls, "{name}");
    }
}

#[test]
fn a_version_2_trace_keeps_its_settings_and_inputs() {
    let bytes = fs::read(path("0.1.1/cluster.trace")).expect("it was kept");
    assert_eq!(bytes[0], 2);
    let steps = decode_calls(&bytes).expect("it is a trace").steps;
    let [
        TraceStep::Boot { config, .. },
        ..,
        TraceStep::Call { inputs, .. },
    ] = &steps[..]
    else {
        panic!("it begins with a boot and ends with a call");
    };
    assert!(config.gives_way && config.spares_messages);
    assert_eq!(
        [config.batch_wait, config.reserve_wait],
        [20, 150].map(Span::from_ms)
    );
    let counts = [
        config.apply_later_from,
        config.requests_per_second,
        config.watches_per_connection,
        config.ephemerals_per_session,
    ];
    assert_eq!(counts, [2, 1_000, 30, 40]);
    let expected = [
        NodeInput::ReadyReply {
            conn: ConnId(1),
            tag: 5,
            reply: "reply".into(),
            close: None,
        },
        NodeInput::Identified {
            question: 6,
            replica: None,
        },
        NodeInput::Room { is_left: false },
    ];
    assert_eq!(*inputs, expected);
}

#[test]
fn a_trace_of_0_1_4_keeps_its_inputs() {
    let bytes = fs::read(path("0.1.4/cluster.trace")).expect("it was kept");
    let steps = decode_calls(&bytes).expect("it is a trace").steps;
    let Some(TraceStep::Call { inputs, .. }) = steps.last() else {
        panic!("it ends with a call");
    };
    let budget = NodeInput::MemoryBudget {
        tree_bytes: 1 << 20,
        log_bytes: 1 << 16,
    };
    assert_eq!(
        *inputs,
        [budget, NodeInput::RewriteSnapshot, NodeInput::OldCopy]
    );
}

#[test]
fn a_trace_of_0_1_5_keeps_its_facts() {
    let bytes = fs::read(path("0.1.5/cluster.trace")).expect("it was kept");
    let steps = decode_calls(&bytes).expect("it is a trace").steps;
    let Some(TraceStep::Call { inputs, .. }) = steps.last() else {
        panic!("it ends with a call");
    };
    let mut space = DiskSpace::default();
    space.free = 4_000;
    space.reusable = 300;
    space.reserve = 20;
    space.snapshot_file = 1;
    let mut damage = Damage::default();
    damage.data = true;
    damage.directory = true;
    let mut report = PeerReport::new(NodeId(2));
    report.clock_ahead = Some(-5);
    report.memory_share = Some(1 << 20);
    report.lacks_room = true;
    report.rejected = Some(Index(6));
    let expected = [
        NodeInput::SaveFailed(SaveId(7)),
        NodeInput::CallerGone { tag: 8 },
        NodeInput::DiskSpace(space),
        NodeInput::MemoryShare(Some(1 << 21)),
        NodeInput::Damage(damage),
        NodeInput::PeerReports(vec![report]),
    ];
    assert_eq!(*inputs, expected);
}

#[test]
fn a_version_4_trace_keeps_its_settings_and_inputs() {
    let bytes = fs::read(path("0.1.6/cluster.trace")).expect("it was kept");
    assert_eq!(bytes[0], 4);
    let steps = decode_calls(&bytes).expect("it is a trace").steps;
    let [
        TraceStep::Boot { config, .. },
        ..,
        TraceStep::Call { inputs, .. },
    ] = &steps[..]
    else {
        panic!("it begins with a boot and ends with a call");
    };
    assert_eq!(config.outage_grace, Span::from_ms(4_000));
    let mut candidacy = Candidacy::default();
    candidacy.priority = 4;
    candidacy.is_ready = true;
    candidacy.reaches = vec![NodeId(1), NodeId(3)];
    candidacy.sync_time = Some(Span(500));
    let expected = [
        NodeInput::RateLimit(1_000),
        NodeInput::LeaderPriority(3),
        NodeInput::Candidacy {
            from: NodeId(2),
            candidacy,
        },
    ];
    assert_eq!(*inputs, expected);
}

#[test]
fn a_flight_recording_shows_its_incident() {
    assert_eq!(incident("0.1.1/flight.tar.gz"), (vec![1, 2], 1449));
    assert_eq!(incident("0.1.2/flight.tar.gz"), (vec![1, 2], 1469));
    assert_eq!(incident("0.1.3/flight.tar.gz"), (vec![1, 3], 1443));
}

/// Plays a recording in which member 1 dies, and returns its leaders and its number of events.
fn incident(archive: &str) -> (Vec<u64>, usize) {
    let folder = temp_folder();
    unpack(archive, folder.path());
    let bytes = fs::read(folder.path().join("incident.flight")).expect("it was unpacked");
    let mut recording = Recording::read(&bytes, usize::MAX).expect("it is a recording");
    assert_eq!(recording.recorders.len(), 2);
    let (mut events, mut leaders) = (Vec::new(), Vec::new());
    recording.rewind();
    while recording.advance(&mut events) {
        leaders.extend(leader(&recording).map(|id| id.0));
    }
    leaders.dedup();
    let died = events.iter().filter_map(|event| match event.what {
        EventDetail::Died { node, .. } => Some(node),
        _ => None,
    });
    assert_eq!(died.collect::<Vec<_>>(), [NodeId(1)]);

    let data = recording.data.as_ref().expect("it was saved with data");
    let replayed = data.replay(&recording.digests).expect("the log applies");
    assert_eq!((replayed.differs, replayed.equal), (None, 1));
    (leaders, events.len())
}

#[test]
fn a_record_is_played_again() {
    let text = text("0.1.0/record.txt");
    let record = RunRecord::parse(&text).expect("it is a record");
    assert_eq!(record.interventions.len(), 95);
    let (moments, digest) = text.split_once("digest").expect("it ends with one");
    let sim = play(moments).expect("it can be played");
    if is_same_core("0.1.0") {
        assert_eq!(digest.trim(), format!("{:016x}", sim.digest()));
    }
}

#[test]
fn scripts_are_understood() {
    for name in [
        "0.1.0/scenario.txt",
        "0.1.5/scenario.txt",
        "0.1.6/scenario.txt",
        "0.2.0/scenario.txt",
    ] {
        let sim = play(&text(name)).expect("each line is carried out, and each condition comes");
        assert!(sim.counterexamples().is_empty(), "{name}");
    }
}

/// Every name that a script can say: of a bug to plant, and of an invariant that may break.
#[test]
fn names_are_understood() {
    let text = text("0.1.0/names.txt");
    let names = |word: &str| -> Vec<Vec<&str>> {
        let rows = text.lines().map(|line| line.split(' ').collect::<Vec<_>>());
        rows.filter(|row| row[0] == word).collect()
    };
    let planted = names("planted");
    let mut bugs: Vec<Flaw> = planted
        .iter()
        .map(|row| {
            parse_settings(&["nodes", "3", "planted", row[1]])
                .expect("it is a bug")
                .0
        })
        .filter_map(|config| config.planted)
        .collect();
    bugs.dedup();
    assert_eq!((planted.len(), bugs.len()), (69, 69));

    let broken = names("broken");
    assert_eq!(broken.len(), 25);
    for row in &broken {
        let invariant = Property::named(row[1]);
        assert!(invariant.is_some(), "{row:?}");
        assert_eq!(invariant, Property::named(row[2]), "{row:?}");
    }
    // Members that do everything wrong break most of them; a script says so with the name of then.
    let mut seen = Vec::new();
    for bug in [
        Flaw::AckBeforeSync,
        Flaw::ConfigurationAtCommit,
        Flaw::FrozenDiskLeads,
        Flaw::PersistentWatchesLost,
        Flaw::ListsShownToAll,
        Flaw::PageSkips,
        Flaw::PreVotesCount,
        Flaw::RepeatsRunAgain,
    ] {
        for seed in 1..=4 {
            let sim = troubled(bug, seed);
            for violation in sim.counterexamples() {
                let row = broken
                    .iter()
                    .find(|row| Property::named(row[2]) == Some(violation.property))
                    .expect("it has its name of then");
                assert_eq!(holds(&sim, &["broken", row[1]]), Ok(true), "{row:?}");
                seen.push(violation.property);
            }
        }
    }
    seen.sort_unstable();
    seen.dedup();
    assert!(12 <= seen.len(), "only {seen:?} broke");
}

/// A cluster with a bug, to which much happens.
fn troubled(bug: Flaw, seed: u64) -> Sim {
    let text = text("0.1.0/trouble.txt");
    let mut lines = text
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>());
    let (mut config, _) =
        parse_settings(&lines.next().expect("it begins with `nodes`")).expect("it is a cluster");
    config.planted = Some(bug);
    let mut sim = Sim::launch(config, seed);
    for line in lines {
        // What cannot be done in this run is left out.
        let _ = play_line(&mut sim, &line);
    }
    sim
}

#[test]
fn lessons_are_understood() {
    let lesson = Lesson::parse(&text("0.1.0/lesson.txt")).expect("it is a lesson");
    assert!(lesson.paused && !lesson.rule && lesson.look.as_deref() == Some("ring"));
    let mut sim: Option<Sim> = None;
    for (place, step) in lesson.steps.iter().enumerate() {
        let scene = &lesson.scenes[step.scene];
        if lesson.opens_scene(place) {
            let words: Vec<&str> = scene.nodes.split_whitespace().collect();
            let (config, seed) = parse_settings(&words).expect("it is a cluster");
            let begun = sim.insert(Sim::launch(config, seed));
            scene
                .begin
                .iter()
                .for_each(|order| carry_out(begun, order, &mut Vec::new()));
        }
        let sim = sim.as_mut().expect("the first step opens a scene");
        let mut events = Vec::new();
        step.actions
            .iter()
            .for_each(|order| carry_out(sim, order, &mut events));
        let checks = step.checks.iter().map(String::as_str);
        let mut progress = Progress::new(checks.clone()).expect("these are conditions");
        events.iter().for_each(|event| progress.count(event));
        for (check, holds) in checks.zip(progress.each(sim)) {
            assert!(holds, "{}: {check}", step.name);
        }
    }
}

fn carry_out(sim: &mut Sim, order: &Order, events: &mut Vec<SimEvent>) {
    let line = match order {
        Order::Run(span) => format!("run {}us", span.0),
        Order::Until(condition) => match condition.strip_prefix("seen ") {
            None => format!("until {condition}"),
            Some(_) => {
                let mut progress = Progress::new([condition.as_str()]).expect("it is a condition");
                while !progress.is_done(sim) {
                    assert!(sim.step_event(), "{condition}");
                    let new = sim.take_events();
                    new.iter().for_each(|event| progress.count(event));
                    events.extend(new);
                }
                return;
            }
        },
        Order::Do(line) => line.clone(),
    };
    let words: Vec<&str> = line.split_whitespace().collect();
    play_line(sim, &words).unwrap_or_else(|miss| panic!("{line}: {}", miss.text()));
    events.extend(sim.take_events());
}
