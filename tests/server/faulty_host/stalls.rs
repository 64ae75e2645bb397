//! Sessions during a disk stall that outlasts their leases.

use core::time::Duration;
use std::io::Write;
use std::net::TcpStream;
use std::thread::{scope, sleep};

use otterkeeper_rig::wire::op::{CREATE, GET_DATA, SET_DATA};
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::{Cluster, Socket, wait_until};

const EPHEMERAL: i32 = 1;
const NO_NODE: i32 = -101;

fn ask(wire: &mut Wire, op: i32, body: &Jute) -> Option<i32> {
    wire.request(1, op, &body.0);
    error_of(&wire.frame()?)
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn deep_pipelines_get_their_replies_but_a_client_that_does_not_read_expires() {
    const WRITES: usize = 1_500;
    let library = std::env::var("OTTERKEEPER_BAD_DISK").expect("the path of the faulty disk");
    // The member then tolerates the stall.
    let mut cluster = Cluster::prepare(1, &["--election-min-ms=4000"]);
    let switch = cluster.folder().join("disk");
    cluster.run_with(0, |command| {
        command
            .env("LD_PRELOAD", library)
            .env("OTTERKEEPER_DISK", &switch)
    });
    cluster.wait_all();
    let member = cluster.member(0);
    let mut observer = Wire::session(&member.zk, 30_000);
    let create = Jute::create("/a", b"", 0);
    assert_eq!(ask(&mut observer, CREATE, &create), Some(0));

    let mut stalled = Wire::session(&member.zk, 4_000);
    let create = Jute::create("/lock", &vec![7; 100_000], EPHEMERAL);
    assert_eq!(ask(&mut stalled, CREATE, &create), Some(0));
    let get = Jute::default().text(b"/lock").bool(false);
    stalled.send(&Jute::request(1, GET_DATA, &get.0).framed().repeat(200));

    let mut sender = TcpStream::connect(&member.zk).unwrap();
    let mut wire = Wire::over(sender.try_clone().unwrap(), &member.zk)
        .unwrap()
        .connect(&Jute::hello(0, 4_000));
    let mut socket = Socket::session(&member.http, 4_000);

    std::fs::write(&switch, "hung").unwrap();
    scope(|scope| {
        scope.spawn(move || {
            let set = Jute::default().text(b"/a").buffer(Some(&[7; 200])).int(-1);
            let set = Jute::request(1, SET_DATA, &set.0).framed();
            sender.write_all(&set.repeat(WRITES)).unwrap();
        });
        scope.spawn(move || {
            let set = r#"{"id":2,"op":"set","path":"/a","data":null}"#;
            (0..WRITES).for_each(|_| socket.send(set.into()).unwrap());
            let frames = core::iter::from_fn(|| socket.read().ok());
            let replies = frames.filter(|frame| frame.to_string().contains("mzxid"));
            assert_eq!(replies.take(WRITES).count(), WRITES, "on the WebSocket");
        });
        // A lease lasts half the session's timeout, from a report that may be 500 ms late.
        sleep(Duration::from_millis(3_000));
        std::fs::write(&switch, "healthy").unwrap();
        let replies =
            core::iter::from_fn(|| wire.frame()).filter(|frame| error_of(frame) == Some(0));
        assert_eq!(replies.take(WRITES).count(), WRITES);
    });
    let error = || ask(&mut observer, GET_DATA, &get);
    wait_until("the lock is released", error, |error| {
        *error == Some(NO_NODE)
    });
}
