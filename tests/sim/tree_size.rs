//! The tree with a million znodes: its overhead per znode, and the work of cloning it, saving it in
//! parts and dropping an old version. `steps` checks the same for whole members.

use otterkeeper_core::base::id::{Index, NodeId, SessionId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::Time;
use otterkeeper_core::config::FEATURE_LEVEL;
use otterkeeper_core::members::Configuration;
use otterkeeper_core::request::{Acl, CreateMode, Op};
use otterkeeper_core::wire::Rebuild;
use otterkeeper_node::service::command::{Applied, LogCommand, Origin, WriteRequest};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_sim_tests::counting::{live_bytes, turnover};

mod steps;

/// The members in the state: a leader changes the members in force to those that the state names.
const MEMBERS: [NodeId; 2] = [NodeId(1), NodeId(2)];
const ZNODES: usize = 1_000_000;
const SERVICES: usize = 100;
const DATA: [u8; 100] = [b'x'; 100];
const PART_BYTES: u64 = 256 << 10;
const SAMPLES: usize = 200_000;
/// Pages of an old version that are dropped at a time.
const DROP_PAGES: usize = 64;
/// The most that one uninterrupted piece of work may allocate and free. The tree has over 150 MB.
const SLICE_BYTES: usize = 8 << 20;

/// A machine with one session, and its log.
struct Service {
    machine: Machine,
    index: Index,
    session: SessionId,
    epoch: Index,
    number: u64,
}

impl Service {
    fn new() -> Self {
        let mut service = Self {
            machine: Machine::new(),
            index: Index(0),
            session: SessionId(0),
            epoch: Index(0),
            number: 0,
        };
        service.apply(&LogCommand::Init {
            members: Configuration::of_voters(MEMBERS.to_vec()),
            secret: [1; 32],
            features: FEATURE_LEVEL,
            max_depth: 1_024,
        });
        let origin = Origin {
            node: NodeId(1),
            incarnation: 1,
            ticket: 1,
        };
        let opened = service.apply(&LogCommand::Open {
            origin,
            timeout_ms: 10_000,
            replaces: None,
        });
        let Applied::Attached { session, epoch, .. } = opened else {
            panic!("{opened:?}")
        };
        Self {
            session,
            epoch,
            ..service
        }
    }

    fn apply(&mut self, command: &LogCommand) -> Applied {
        self.index = self.index.next();
        let stamp = Time(1_700_000_000_000_000 + self.index.0 * 10);
        self.machine
            .execute(self.index, stamp, command, &mut Vec::new())
    }

    fn write(&mut self, op: Op) {
        self.number += 1;
        let (session, epoch, number) = (self.session, self.epoch, self.number);
        let request = WriteRequest::Op(op);
        let applied = self.apply(&LogCommand::Write {
            session,
            epoch,
            number,
            ids: Vec::new(),
            request,
            inherits: false,
        });
        assert!(
            matches!(applied, Applied::Wrote { result: Ok(_), .. }),
            "{applied:?}"
        );
    }

    fn create(&mut self, path: String) {
        let (data, acl, mode) = (
            Some(DATA[..].into()),
            vec![Acl::open()],
            CreateMode::Persistent,
        );
        self.write(Op::Create {
            path,
            data,
            acl,
            mode,
            stat: false,
        });
    }

    fn set(&mut self, path: String) {
        self.write(Op::SetData {
            path,
            data: Some(DATA[..].into()),
            version: -1,
        });
    }
}

#[test]
fn tree_size_sorted() {
    measure("sorted", &(0..ZNODES).collect::<Vec<_>>());
}

#[test]
fn tree_size_random() {
    let mut order: Vec<usize> = (0..ZNODES).collect();
    shuffle(&mut order);
    measure("random", &order);
}

fn shuffle(order: &mut [usize]) {
    let mut rng = Rng::new(7);
    for last in (1..order.len()).rev() {
        order.swap(last, rng.below(last as u64 + 1) as usize);
    }
}

fn path(znode: usize) -> String {
    let per_service = ZNODES / SERVICES;
    format!(
        "/app/service-{}/node-{:06}",
        znode / per_service,
        znode % per_service
    )
}

fn measure(name: &str, order: &[usize]) {
    let mut service = Service::new();
    service.create("/app".into());
    (0..SERVICES).for_each(|number| service.create(format!("/app/service-{number}")));

    let (bytes, content) = (live_bytes(), service.machine.tree().data_bytes());
    order.iter().for_each(|&znode| service.create(path(znode)));
    let content = service.machine.tree().data_bytes() - content;
    let overhead = (live_bytes() - bytes - content as isize) as usize / ZNODES;

    println!("{ZNODES} znodes, {name}: {overhead} bytes a znode beside path and data");
    assert!(overhead <= 140, "{overhead} bytes");

    let (snapshot, copied) = turnover(|| service.machine.clone());
    assert!(copied < 4_096, "a clone copies {copied} bytes");
    for znode in (0..ZNODES).step_by(ZNODES / SAMPLES) {
        service.set(path(znode));
    }

    let (mut rebuild, mut cursor) = (Rebuild::new(), Some(bytes::Bytes::new()));
    while let Some(from) = cursor {
        let ((part, next), work) = turnover(|| snapshot.part(&from, PART_BYTES));
        assert!(work < SLICE_BYTES, "a part takes {work} bytes");
        rebuild.add(&part).expect("a part");
        cursor = next;
    }
    let rebuilt = rebuild.finish().expect("a whole snapshot");
    assert_eq!(rebuilt.digest(), snapshot.digest());

    let (mut retired, mut has_more) = (snapshot.retire(), true);
    while has_more {
        let ((), freed) = turnover(|| has_more = retired.drop_pages(DROP_PAGES));
        assert!(freed < SLICE_BYTES, "{freed} bytes are freed at once");
    }
}
