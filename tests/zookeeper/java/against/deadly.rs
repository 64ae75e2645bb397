//! A request that permanently breaks ZooKeeper 3.9.5, sent to a server of its own: createTTL with
//! flags that are no TTL mode, and without a time. ZooKeeper's checks let it pass, and the thread
//! that applies it dies. Otterkeeper refuses it as bad arguments.

use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{Cluster, wait_until, word};

use crate::zookeeper::answer::{Answer, op};
use crate::zookeeper::java::servers::{Lifetimes, ZooKeeper};

const BAD_ARGUMENTS: i32 = -8;

/// The flags of the modes that take no time.
const FLAGS: &[i32] = &[0, 1, 2, 3, 4];

/// Sends the requests, and returns how many there were.
pub(super) fn create_ttl_without_time() -> u64 {
    let ours = Cluster::start(1);
    let zk = &ours.member(0).zk;
    let mut wire = session(zk);
    for &flags in FLAGS {
        wire.send(&create(flags));
        let answer = Answer::read(op::CREATE_TTL, &wire.frame().expect("an answer"));
        assert_eq!(answer.error, BAD_ARGUMENTS, "flags {flags}: {answer}");
    }
    assert_eq!(word(zk, "ruok"), "imok");

    let theirs = ZooKeeper::start(1, Lifetimes::Long);
    let address = &theirs.addresses()[0];
    let mut wire = session(address);
    wire.send(&create(FLAGS[0]));
    let what = "ZooKeeper dies (if it survives by now, send the request in the streams)";
    wait_until(what, || word(address, "ruok"), |answer| answer != "imok");
    FLAGS.len() as u64 + 1
}

fn session(address: &str) -> Wire {
    let mut wire = Wire::open(address).expect("the server listens");
    let hello = Jute::default().int(0).long(0).int(30_000).long(0);
    wire.send(&hello.buffer(Some(&[0; 16])).framed());
    wire.frame().expect("a session");
    wire
}

fn create(flags: i32) -> Vec<u8> {
    let head = Jute::default()
        .int(1)
        .int(op::CREATE_TTL)
        .text(b"/deadly")
        .buffer(None);
    let list = head.int(1).int(31).text(b"world").text(b"anyone");
    list.int(flags).long(-1).framed()
}
