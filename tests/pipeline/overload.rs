//! Clients that ask for more than a server can do at once are slowed down, and nothing else happens.

use otterkeeper_tests::process::metric;

use super::*;

fn watched(path: &str) -> Jute {
    Jute::default().text(path.as_bytes()).bool(true)
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn many_large_writes_through_a_follower_are_logged_once() {
    const WRITES: i32 = 120;
    let cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    let follower = cluster.member((leader + 1) % 3);
    let mut bystander = Client::new(&follower.zk);
    // Together they have more under way than the link to the leader can queue.
    let mut writers: Vec<Client> = (0..12).map(|_| Client::new(&follower.zk)).collect();
    bystander.done(op::CREATE, &create("/large", None, OPEN, 0));
    let path = Jute::default().text(b"/large");
    let set = &path.buffer(Some(&vec![0; 500_000])).int(-1);
    std::thread::scope(|scope| {
        for writer in &mut writers {
            scope.spawn(move || {
                (0..WRITES / 12).for_each(|xid| writer.send(xid, op::SET_DATA, set));
                (0..WRITES / 12).for_each(|_| assert_eq!(writer.answer(op::SET_DATA).error, 0));
            });
        }
    });
    let stat = bystander.done(op::EXISTS, &quietly("/large"));
    let Value::Zxid(created) = value(&stat, "czxid") else {
        panic!("{stat}")
    };
    let last = Value::Zxid(created + i64::from(WRITES));
    assert_eq!(value(&stat, "mzxid"), last);
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_cache_that_watches_more_than_may_be_unsent_gets_it_all() {
    const READS: i32 = 400;
    let cluster = Cluster::start_with(1, &["--unsent-bytes=8000000"]);
    let mut client = Client::new(&cluster.member(0).zk);
    client.done(op::CREATE, &create("/a", Some(&vec![7; 100_000]), OPEN, 0));
    let head = Jute::default().int(1).int(op::GET_DATA);
    let read = Jute([head.0, watched("/a").0].concat()).framed();
    client.wire.send(&read.repeat(READS as usize));
    (0..READS).for_each(|_| assert_eq!(client.answer(op::GET_DATA).error, 0));
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_slow_reader_keeps_its_session() {
    const READS: i32 = 300;
    let cluster = Cluster::start(1);
    let member = cluster.member(0);
    let mut client = Client::with_timeout(&member.zk, 4_000);
    client.done(op::CREATE, &create("/a", Some(&vec![7; 100_000]), OPEN, 0));
    (0..READS).for_each(|xid| client.send(xid, op::GET_DATA, &watched("/a")));
    // For longer than the session's timeout, the pings are behind requests that the server does not take yet.
    for read in 0..READS {
        assert_eq!(client.answer(op::GET_DATA).xid, read);
        if read < 130 {
            sleep(Duration::from_millis(50));
            client.send(-2, op::PING, &Jute::default());
        }
    }
    assert_eq!(metric(&member.http, "sessions"), Some(1));
}
