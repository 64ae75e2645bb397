//! The extended writes in the core, compared with the ordinary operations that they stand for.

use bytes::Bytes;
use otterkeeper_core::base::id::{ConnId, Index, NodeId, SessionId};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::config::FEATURE_LEVEL;
use otterkeeper_core::members::Configuration;
use otterkeeper_core::request::{self, Acl, CreateMode, Error, Once, Op, Request, Response};
use otterkeeper_core::wire;
use otterkeeper_node::internal::test_cluster::TestCluster;
use otterkeeper_node::service::command::{Applied, Change, LogCommand, Origin, WriteRequest};
use otterkeeper_node::service::machine::Machine;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

const OPENED: Index = Index(2);

/// A state with one session.
#[derive(Clone)]
struct State {
    machine: Machine,
    writes: u64,
}

/// The error of each operation of a multi, and its changes.
type Outcome = (Vec<Option<Error>>, Vec<Change>);

impl State {
    fn new() -> Self {
        let init = LogCommand::Init {
            members: Configuration::of_voters([NodeId(1)]),
            secret: [1; 32],
            features: FEATURE_LEVEL,
            max_depth: 10,
        };
        let open = LogCommand::Open {
            origin: Origin {
                node: NodeId(1),
                incarnation: 1,
                ticket: 1,
            },
            timeout_ms: 10_000,
            replaces: None,
        };
        let mut machine = Machine::new();
        machine.execute(Index(1), Time(0), &init, &mut Vec::new());
        machine.execute(OPENED, Time(0), &open, &mut Vec::new());
        Self { machine, writes: 0 }
    }

    fn next(&mut self, ops: Vec<Op>) -> (Index, LogCommand) {
        self.writes += 1;
        let write = LogCommand::Write {
            session: SessionId(OPENED.0),
            epoch: OPENED,
            number: self.writes,
            ids: Vec::new(),
            request: WriteRequest::Multi(ops),
            inherits: false,
        };
        (Index(OPENED.0 + self.writes), write)
    }

    fn plain(&mut self, ops: Vec<Op>) -> Outcome {
        let ((index, write), mut changes) = (self.next(ops), Vec::new());
        let applied = self.machine.execute(index, Time(0), &write, &mut changes);
        (errors(applied), changes)
    }

    /// Applies a multi from its bytes in the log, and then again, which must have no effect.
    fn extended(&mut self, ops: Vec<Op>) -> Outcome {
        let ((index, write), mut changes) = (self.next(ops), Vec::new());
        let write = wire::decode_log_command(&wire::encode_log_command(&write)).unwrap();
        let mut apply = || self.machine.execute(index, Time(0), &write, &mut changes);
        let applied = apply();
        assert_eq!(apply(), Applied::Nothing);
        (errors(applied), changes)
    }

    /// The ordinary operations that have the effect of this one, or its error.
    fn expand(&self, operation: &Op) -> Result<Vec<Op>, Error> {
        let tree = self.machine.tree();
        match operation.clone() {
            Op::CreateIfNotExists { path, .. } if tree.get(&path).is_some() => Ok(Vec::new()),
            Op::CreateIfNotExists {
                path, data, mode, ..
            } => Ok(vec![Op::create(path, data, mode)]),
            Op::CheckNotExists {
                path,
                version: ref asked,
            } => match tree.get(&path).map(|znode| znode.stat().version) {
                Some(version) if [-1, version].contains(asked) => Err(Error::NodeExists),
                _ => Ok(Vec::new()),
            },
            Op::RemoveRecursive { path: root, limit } => {
                let below = format!("{root}/");
                let paths = tree.iter().map(|znode| znode.path());
                let subtree = paths.filter(|path| *path == root || path.starts_with(&below));
                let mut deletes: Vec<Op> = subtree.map(delete).collect();
                deletes.reverse();
                (deletes.len() <= limit as usize)
                    .then_some(deletes)
                    .ok_or(Error::NotEmpty)
            }
            op => Ok(vec![op]),
        }
    }

    /// What a multi with extensions should do, found with ordinary multis alone.
    fn expect(&mut self, ops: &[Op]) -> Outcome {
        let (mut trial, mut all) = (self.clone(), Vec::new());
        for (at, op) in ops.iter().enumerate() {
            let error = trial.expand(op).map_or_else(Some, |plain| {
                all.extend(plain.clone());
                trial.plain(plain).0.into_iter().flatten().next()
            });
            if error.is_some() {
                let mut errors = vec![Some(Error::Ok); at];
                errors.push(error);
                errors.resize(ops.len(), Some(Error::RuntimeInconsistency));
                return (errors, self.plain(Vec::new()).1);
            }
        }
        (vec![None; ops.len()], self.plain(all).1)
    }
}

fn errors(applied: Applied) -> Vec<Option<Error>> {
    let Applied::Wrote {
        result: Ok(Response::Multi(results)),
        ..
    } = applied
    else {
        panic!("{applied:?}");
    };
    results.into_iter().map(Result::err).collect()
}

fn create_with(path: &str, data: &'static str, mode: CreateMode) -> Op {
    Op::Create {
        path: path.into(),
        data: Some(Bytes::from(data)),
        acl: vec![Acl::open()],
        mode,
        stat: false,
    }
}

fn create(path: &str) -> Op {
    create_with(path, "x", CreateMode::Persistent)
}

fn delete(path: &str) -> Op {
    Op::Delete {
        path: path.into(),
        version: -1,
    }
}

fn remove(path: &str, limit: u32) -> Op {
    Op::RemoveRecursive {
        path: path.into(),
        limit,
    }
}

fn ensure(path: &str, mode: CreateMode) -> Op {
    Op::CreateIfNotExists {
        path: path.into(),
        data: Some(Bytes::from("x")),
        acl: vec![Acl::open()],
        mode,
        stat: false,
    }
}

fn operation() -> impl Strategy<Value = Op> {
    ("(/[ab]){1,3}", 0..12, 0..6_u32).prop_map(|(path, kind, number)| match kind {
        0 => create(&path),
        1 => delete(&path),
        2 => Op::set_data(path, None, -1),
        3 => Op::CheckNotExists {
            path,
            version: number.cast_signed() % 3 - 1,
        },
        4 | 5 => remove(&path, number),
        6 => ensure(&path, CreateMode::Ephemeral),
        _ => ensure(&path, CreateMode::Persistent),
    })
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 40,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    /// The digest covers Stats, ephemeral owners and the quota's usage; the changes are what fires
    /// watches.
    #[test]
    fn a_multi_with_extensions_does_what_its_ordinary_operations_do(
        multis in prop::collection::vec(prop::collection::vec(operation(), 1..4), 60),
    ) {
        let mut state = State::new();
        let mut setup: Vec<Op> = ["/a", "/a/a", "/a/b", "/a/a/a", "/b", "/b/a", "/b/a/b", "/zookeeper/quota/a"].map(create).into();
        setup.push(create_with("/zookeeper/quota/a/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=4", CreateMode::Persistent));
        setup.push(create("/zookeeper/quota/a/zookeeper_stats"));
        prop_assert_eq!(state.plain(setup).0, [None; 10]);
        let beyond = ensure("/a/b/b", CreateMode::Persistent);
        prop_assert_eq!(state.extended(vec![beyond]).0, [Some(Error::QuotaExceeded)]);
        let mut model = state.clone();
        for ops in multis {
            let expected = model.expect(&ops);
            prop_assert_eq!(state.extended(ops), expected);
            prop_assert_eq!(state.machine.digest(), model.machine.digest());
        }
    }
}

#[test]
fn a_recursive_removal_needs_the_permission_on_the_parent_and_on_every_znode() {
    let mut state = State::new();
    state.plain(["/a", "/a/b", "/a/b/c", "/a/b/c/d"].map(create).into());
    for guarded in ["/a", "/a/b", "/a/b/c", "/a/b/c/d"] {
        let mut state = state.clone();
        let perms = Acl::open().perms & !Acl::DELETE;
        let acl = vec![Acl {
            perms,
            ..Acl::open()
        }];
        state.plain(vec![Op::SetAcl {
            path: guarded.into(),
            acl,
            version: -1,
        }]);
        let refused = (vec![Some(Error::NoAuth)], Vec::new());
        assert_eq!(
            state.extended(vec![remove("/a/b", 9)]),
            refused,
            "{guarded}"
        );
    }
    for path in ["/", "/zookeeper", "/zookeeper/quota", "/a/", "a", ""] {
        let refused = (vec![Some(Error::BadArguments)], Vec::new());
        assert_eq!(state.extended(vec![remove(path, 99)]), refused, "{path}");
    }
}

#[test]
fn one_transaction_removes_at_most_100_000_znodes() {
    let mut state = State::new();
    let children = (1..100_000).map(|number| create(&format!("/a/{number}")));
    state.plain(
        [create("/a"), create("/b")]
            .into_iter()
            .chain(children)
            .collect(),
    );
    let both = vec![remove("/b", u32::MAX), remove("/a", u32::MAX)];
    assert_eq!(
        state.extended(both).0,
        [Some(Error::Ok), Some(Error::NotEmpty)]
    );
    assert_eq!(state.extended(vec![remove("/a", u32::MAX)]).0, [None]);
}

#[test]
fn an_extended_write_with_a_sequence_number_is_refused_before_it_reaches_the_log() {
    let mut alone = TestCluster::new(1, |_| {});
    alone.connect(0, ConnId(1), "");
    let once = Request::Once(Once {
        number: 1,
        answered: 0,
        change: request::Change::One(ensure("/a", CreateMode::Persistent)),
    });
    assert_eq!(alone.ask(0, ConnId(1), once), Err(Error::Unimplemented));
}
