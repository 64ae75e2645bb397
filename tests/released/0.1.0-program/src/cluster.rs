//! A simulated cluster: damage, clients with recipes, checks, scripts, records, exports and random runs.

use otterkeeper_core::id::NodeId;
use otterkeeper_core::raft::note::Role;
use otterkeeper_core::recipe::lock::Kind;
use otterkeeper_core::recipe::{Standing, Trade, Wish};
use otterkeeper_core::request::{CreateMode, ReadKind, Request};
use otterkeeper_core::scenario::export::{self, Export, rust_test};
use otterkeeper_core::scenario::words::sentence;
use otterkeeper_core::scenario::{Progress, Record, holds, play};
use otterkeeper_core::sim::swarm::{Options, Profile, recover, run_seed};
use otterkeeper_core::sim::{CallEnd, ClientId, Intervention, Invariant, Sim, SimConfig, Workload};
use otterkeeper_core::time::Span;
use otterkeeper_core::trace::replay;

use crate::requests;

/// A cluster that has a leader.
pub fn elected(config: SimConfig, seed: u64) -> Sim {
    let mut sim = Sim::new(config, seed);
    while sim.leader().is_none() {
        assert!(sim.step_event(), "something is always due");
    }
    sim
}

/// A run with a client that asks for everything, a lock, and a leader that goes.
pub fn eventful(config: SimConfig) -> Sim {
    let mut sim = elected(config, 7);
    let (client, other, kind) = (ClientId(1), ClientId(2), Kind::Exclusive);
    let pass = |sim: &mut Sim, ms| sim.run_until(sim.now() + Span::from_ms(ms), u64::MAX);
    for (client, node) in [(client, NodeId(1)), (other, NodeId(2))] {
        sim.apply(&Intervention::OpenClient { client, node });
        sim.apply(&Intervention::Recipe { client, wish: Wish::Lock { path: "/lock".into(), kind } });
        pass(&mut sim, 200);
    }
    for request in requests::all() {
        // A watch that is not there is refused; everything else about it is the same.
        if request != Request::Close {
            sim.apply(&Intervention::Client { client, request });
        }
    }
    pass(&mut sim, 300);
    // Messages that are lost between others, while both ask for what only the leader knows.
    sim.apply(&Intervention::Loss { link: None, per_mille: 200 });
    for _ in 0..10 {
        for client in [client, other] {
            let read = requests::read(ReadKind::Exists, "/lock", false);
            let write = requests::create("/lost-", CreateMode::PersistentSequential);
            sim.apply(&Intervention::Client { client, request: Request::Latest(read) });
            sim.apply(&Intervention::Client { client, request: Request::Write(write) });
        }
        pass(&mut sim, 20);
    }
    sim.apply(&Intervention::Loss { link: None, per_mille: 0 });
    pass(&mut sim, 300);
    let leader = sim.leader().expect("one leads");
    sim.apply(&Intervention::Kill(leader));
    pass(&mut sim, 600);
    // It comes back when what it lacks is in a snapshot alone.
    let next = sim.leader().expect("another was elected");
    sim.apply(&Intervention::TakeSnapshot(next));
    pass(&mut sim, 100);
    sim.apply(&Intervention::Restart(leader));
    pass(&mut sim, 400);
    sim.apply(&Intervention::Transfer { from: next, to: Some(leader) });
    pass(&mut sim, 200);
    let node = sim.leader().expect("it was handed over");
    let (voters, learners) = ([node, next].into(), Vec::new());
    sim.apply(&Intervention::Members { node, voters, learners });
    pass(&mut sim, 500);
    sim
}

/// Three members that keep no more of their logs than they must.
pub fn config() -> SimConfig {
    let mut config = SimConfig { record: true, ..SimConfig::new(3) };
    (config.node.keep_entries, config.node.snapshot_part_bytes) = (0, 500);
    config
}

pub fn run() {
    let mut sim = eventful(config());
    assert!(sim.violations().is_empty(), "{:?}", sim.violations());
    let leader = sim.leader().expect("one leads");
    let view = sim.node(leader).expect("it runs");
    assert_eq!((view.role(), view.voters().len()), (Role::Leader, 2));
    let standing = |client| sim.standings(ClientId(client)).next();
    assert!(matches!(standing(1), Some((Trade::Lock, "/lock", Standing::Holding { .. }))));
    assert_eq!(standing(2), Some((Trade::Lock, "/lock", Standing::Waiting)));
    let answered = |client| {
        let calls = sim.history(ClientId(client));
        calls.filter(|call| matches!(call.end, Some(CallEnd::Returned { .. }))).count()
    };
    assert!(30 < answered(1), "{} answers", answered(1));
    assert_eq!(holds(&sim, &["leaders", "1"]), Ok(true));
    let mut progress = Progress::new(["seen * is leader in term", "leader"]).expect("these are conditions");
    let log = sim.take_log();
    log.iter().for_each(|event| progress.observe(event));
    assert!(progress.is_done(&sim));
    assert!(log.iter().any(|event| sentence(&event.what, true).is_some_and(|line| line.contains("dies"))));

    // The run as its calls, and as a script.
    let trace = sim.trace();
    let replayed = replay(&trace, None).expect("it goes as it went");
    assert_eq!(replayed.nodes.len(), 3);
    let record = Record::of(&sim);
    let script = record.script();
    assert_eq!(Record::parse(&script).map(|record| record.deeds), Ok(record.deeds.clone()));
    assert_eq!(play(&script).map(|again| again.digest()), Ok(sim.digest()));
    assert!(rust_test(&record).contains("#[test]"));
    for kind in [export::Kind::Perfetto, export::Kind::ShiViz, export::Kind::Lanes] {
        let mut export = Export::new(kind, record.clone());
        while !export.advance(10_000) {}
        assert!(!export.finish().is_empty());
    }

    // Clients that work by themselves, and random faults.
    let workload = Some(Workload { clients: 3, repeat: true, ..Workload::default() });
    let mut sim = elected(SimConfig { workload, ..SimConfig::new(5) }, 3);
    sim.apply(&Intervention::Isolate(NodeId(1)));
    sim.run_until(sim.now() + Span::from_ms(2_000), u64::MAX);
    assert_eq!(recover(&mut sim), None);
    let outcome = run_seed(1, &Options { nodes: Some(3), profile: Profile::Calm, events: 2_000, ..Options::default() });
    assert_eq!(outcome.failure, None);
    assert_eq!(Invariant::ElectionSafety.name(), "election-safety");
}
