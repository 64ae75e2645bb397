//! Changes the members of two ensembles, one change after the other, because each takes its time.
//! One member becomes an observer and a participant again, leaves, and comes back; both ensembles
//! are whole at the end.
//!
//! Two cases are left out: two members at one address, which ZooKeeper accepts and Otterkeeper
//! refuses (-8), and a change while another is in progress, because this test has one request in
//! flight at a time.

use otterkeeper_rig::wire::Jute;
use otterkeeper_tests::process::{Cluster, http, wait_until, word};

use super::Run;
use super::action::{Action, Piece};
use super::side::Side;
use super::stream::Stream;
use crate::zookeeper::answer::op;
use crate::zookeeper::java::servers::{Lifetimes, ZooKeeper};

/// The slots of the connection that asks for changes and of the one that watches.
const OPERATOR: usize = 0;
const WATCHER: usize = 1;
/// The seed that a failure names for these actions.
pub(super) const SEED: u64 = 30_000;
const CONFIG: &[u8] = b"/zookeeper/config";
const ANY: i64 = -1;

/// The three texts of a reconfig. An empty text stands for null.
#[derive(Default)]
struct Change {
    joining: Option<String>,
    leaving: Option<String>,
    all: Option<String>,
}

impl Run {
    /// Starts fresh ensembles on both sides and makes the changes.
    pub(super) fn change_members(&mut self) {
        let mut options = Lifetimes::Long.ours();
        // ZooKeeper's members have named their addresses too.
        options.push("--zk-advertise={zk}".into());
        let options: Vec<&str> = options.iter().map(String::as_str).collect();
        let mut ours = Cluster::start_with(3, &options);
        let theirs = ZooKeeper::start(3, Lifetimes::Long);
        self.pairing = super::Pairing::default();
        let zk: Vec<String> = (0..3).map(|at| ours.member(at).zk.clone()).collect();
        let members = (0..3).map(|at| {
            let peers = &ours.member(at).http;
            let port = peers.rsplit(':').next().unwrap_or_default();
            [format!("{peers}:{port}"), zk[at].clone()]
        });
        let mut sides = [
            Side::new(theirs.addresses()).with_members(theirs.members()),
            Side::new(zk.clone()).with_members(members.collect()),
        ];
        let own = follower(&[theirs.addresses(), zk]);
        let number = own + 1;
        let mut history = Vec::new();
        let mut stream = Stream::new(SEED, true, Lifetimes::Long);
        for action in changes(&mut stream, own) {
            // After a difference the remaining actions are still compared.
            self.step(&mut sides, &action, SEED, &mut history);
        }
        // The member comes back. Otterkeeper knows members by their disks, so the member gets a new
        // one.
        come_back(&mut ours, own);
        let back = Change {
            joining: Some(format!("server.{number}=@{number}:participant;%{number}")),
            ..Change::default()
        };
        let back = back.asked(&mut stream, Piece::Version);
        self.step(&mut sides, &back, SEED, &mut history);
        let look = stream.ask(
            OPERATOR,
            op::GET_DATA,
            Jute::default().text(CONFIG).bool(false),
        );
        self.step(&mut sides, &look, SEED, &mut history);
    }
}

impl Change {
    fn asked(self, stream: &mut Stream, version: Piece) -> Action {
        let text = |text: Option<String>| match text {
            Some(text) => Piece::Members(text),
            None => Piece::Bytes(Jute::default().buffer(None).0),
        };
        let mut action = stream.ask(OPERATOR, op::RECONFIG, Jute::default());
        if let Action::Ask { body, .. } = &mut action {
            *body = vec![
                text(self.joining),
                text(self.leaving),
                text(self.all),
                version,
            ];
        }
        action
    }
}

/// All actions that are compared; `own` is the index of the member that is changed.
fn changes(stream: &mut Stream, own: usize) -> Vec<Action> {
    let number = own + 1;
    let [operator, watcher] = [1, 2].map(|step| (own + step) % 3);
    let mut actions: Vec<Action> = [(OPERATOR, operator), (WATCHER, watcher)]
        .into_iter()
        .map(|(slot, server)| {
            let hello = super::action::Hello {
                timeout_ms: 30_000,
                ..Default::default()
            };
            Action::Connect {
                slot,
                server,
                hello,
            }
        })
        .collect();
    let joins = |text: String| Change {
        joining: Some(text),
        ..Change::default()
    };
    let leaves = |text: String| Change {
        leaving: Some(text),
        ..Change::default()
    };
    let replaces = |text: String| Change {
        all: Some(text),
        ..Change::default()
    };
    let seat = |number: usize, role: &str| format!("server.{number}=@{number}{role};%{number}");
    let long = |version: i64| Piece::Bytes(Jute::default().long(version).0);
    let watched = |stream: &mut Stream| {
        stream.ask(
            WATCHER,
            op::GET_DATA,
            Jute::default().text(CONFIG).bool(true),
        )
    };
    actions.push(watched(stream));

    // First without the permission, then with it.
    let same = |number| joins(seat(number, ":participant"));
    actions.push(same(number).asked(stream, long(ANY)));
    let proof = Jute::default().int(0).text(b"digest").text(b"super:test");
    actions.push(stream.ask(OPERATOR, op::AUTH, proof));
    let look = Jute::default().text(CONFIG).bool(false);
    actions.push(stream.ask(OPERATOR, op::GET_DATA, look.clone()));

    // Invalid changes, in the order of the checks.
    let everything = seat(1, "") + "," + &seat(2, "") + "," + &seat(3, "");
    let senseless = [
        (joins("nonsense".into()), long(7)),
        (joins("nonsense".into()), Piece::Version),
        (joins(format!("server.{number}=127.0.0.1:1")), long(ANY)),
        (
            joins(format!("server.{number}=@{number}:leader;%{number}")),
            long(ANY),
        ),
        (leaves("1,2,3".into()), Piece::Version),
        (replaces("nonsense".into()), long(ANY)),
        (same(number), long(7)),
    ];
    for (change, version) in senseless {
        actions.push(change.asked(stream, version));
    }
    let new_members = format!(
        "{},server.8=127.0.0.1:8:9;7,server.9=127.0.0.1:6:5;4",
        seat(operator + 1, "")
    );
    actions.push(replaces(new_members).asked(stream, long(ANY)));

    // Valid changes: the present members, all members anew, both forms at once, no member leaves,
    // an observer, and a participant again.
    let both = Change {
        leaving: Some("2".into()),
        ..replaces(everything.clone())
    };
    let changes = [
        (same(number), Piece::Version),
        (replaces(everything), Piece::Version),
        (both, Piece::Version),
        (leaves("77".into()), long(ANY)),
        (joins(seat(number, ":observer")), Piece::Version),
        (same(number), Piece::Version),
        (leaves(number.to_string()), Piece::Version),
    ];
    for (change, version) in changes {
        actions.push(change.asked(stream, version));
        actions.push(watched(stream));
        actions.push(stream.ask(OPERATOR, op::GET_DATA, look.clone()));
    }
    // The version before the last change, which is outdated.
    actions.push(same(operator + 1).asked(stream, long(1)));
    actions
}

/// A member that leads on neither side, so that its clients' connections survive.
fn follower(sides: &[Vec<String>; 2]) -> usize {
    let follows = |address: &String| word(address, "srvr").contains("Mode: follower");
    let find = || (0..3).find(|&at| sides.iter().all(|side| follows(&side[at])));
    wait_until("a member follows on both sides", find, Option::is_some).expect("one follows")
}

/// A removed Otterkeeper member waits to be added again, with a new disk.
fn come_back(ours: &mut Cluster, at: usize) {
    ours.kill(at);
    ours.wipe(at, true);
    ours.run(at);
    let status = || {
        http(&ours.member(at).http, "GET", "/api/v1/status")
            .unwrap_or_default()
            .1
    };
    wait_until("it waits to be added", status, |status| {
        status.contains("\"joining\"")
    });
}
