//! Leadership transfers on slow disks.

use otterkeeper_tests::process::{Cluster, Request, wait_until};

use super::{set_disk, use_faulty_disks};
use crate::server::lifecycle::run;

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_page_that_asks_a_follower_learns_that_a_slow_transfer_has_succeeded() {
    let mut cluster = Cluster::prepare(3, &[]);
    use_faulty_disks(&mut cluster);
    cluster.run_all();
    cluster.wait_all();
    let leader = cluster.wait_for_leader();
    let successor = (leader + 1) % 3;
    for number in 0..3 {
        set_disk(&cluster, number, "slow 1700");
    }
    // The leader learns how slow the disks are.
    run(&cluster, leader, "set / data");

    let address = &cluster.member(successor).http;
    let reply = Request::new(address, "POST /api/v1/leader")
        .with_local_token()
        .headers([
            format!("Host: {address}"),
            format!("Origin: http://{address}"),
        ])
        .body(format!(r#"{{"id": {}}}"#, successor + 1))
        .send()
        .unwrap();
    assert_eq!(reply.code, 204, "{}", reply.body);
    wait_until(
        "the successor leads",
        || cluster.leader(),
        |now| *now == Some(successor),
    );
}
