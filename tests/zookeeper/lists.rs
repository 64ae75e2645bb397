//! A list of children is encoded outside a step, in or right after a step if it sets a watch, or on
//! another thread if it is long. All of them give the same bytes.

use otterkeeper_rig::wire::op::{CREATE, EXISTS, GET_CHILDREN, GET_CHILDREN2, MULTI, SET_ACL};
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::Cluster;

const NO_AUTH: i32 = -102;

fn ask(wire: &mut Wire, op: i32, body: &Jute) -> Vec<u8> {
    wire.request(1, op, &body.0);
    wire.frame().expect("a reply")
}

fn read(path: &str, watch: bool) -> Jute {
    Jute::default().text(path.as_bytes()).bool(watch)
}

fn create_children(wire: &mut Wire, parent: &str, names: &[String]) {
    for names in names.chunks(2_000) {
        let mut multi = Jute::default();
        for name in names {
            multi = multi.int(CREATE).bool(false).int(-1);
            let create = Jute::create(&format!("{parent}/{name}"), b"", 0);
            multi.0.extend(create.0);
        }
        ask(wire, MULTI, &multi.int(-1).bool(true).int(-1));
    }
}

fn assert_lists(wire: &mut Wire, path: &str, mut names: Vec<String>) {
    names.sort();
    let names = Vec::from_iter(names.into_iter().map(String::into_bytes));
    let names = Jute::default().texts(&names).0;
    let stat = ask(wire, EXISTS, &read(path, false)).split_off(16);
    for watch in [false, true] {
        for (op, stat) in [(GET_CHILDREN, &[][..]), (GET_CHILDREN2, &stat)] {
            let reply = ask(wire, op, &read(path, watch));
            let is_right = reply[16..] == [&names, stat].concat();
            assert!(is_right, "operation {op} on {path}, watch: {watch}");
        }
    }
}

#[test]
fn lists_have_the_same_bytes_and_the_same_checks_on_every_route() {
    let cluster = Cluster::start(1);
    let wire = &mut Wire::session(&cluster.member(0).zk, 30_000);
    // The tree shares the long prefixes of paths, and stores short ones whole.
    let parents = [
        ("a", 0),
        ("b", 40),
        ("c", 500),
        ("a-long-name-for-a-parent", 20_000),
    ];
    let mut top = Vec::from_iter(parents.iter().map(|(name, _)| (*name).to_owned()));
    create_children(wire, "", &top);
    for (parent, count) in parents {
        let path = format!("/{parent}");
        let names =
            Vec::from_iter((0..count).map(|number| format!("{}{number}", "é".repeat(number % 7))));
        create_children(wire, &path, &names);
        assert_lists(wire, &path, names);

        let only_admin = Jute::default().text(path.as_bytes()).int(1).int(16);
        let only_admin = only_admin.text(b"world").text(b"anyone").int(-1);
        assert_eq!(error_of(&ask(wire, SET_ACL, &only_admin)), Some(0));
        let refusal = ask(wire, GET_CHILDREN, &read(&path, false));
        assert_eq!((error_of(&refusal), refusal.len()), (Some(NO_AUTH), 16));
    }
    top.push("zookeeper".into());
    assert_lists(wire, "/", top);
    assert_lists(wire, "/zookeeper/config", Vec::new());
}
