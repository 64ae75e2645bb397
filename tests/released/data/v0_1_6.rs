//! What 0.1.6 left: an ordinary cluster, and one that it has run at feature level 3.

use otterkeeper_tests::process::wait_until;

use super::{
    Fixture, ORDINARY_0_1_0, RESTORED_0_1_1, assert_writes_continue, import_with_quota, restore,
};
use crate::server::lifecycle::{get, run};

pub(super) const ORDINARY: Fixture = Fixture {
    folder: "0.1.6/ordinary",
    port: 32_300,
    ..ORDINARY_0_1_0
};
/// It continues the cluster that 0.1.2 restored.
const PROMOTING: Fixture = Fixture {
    folder: "0.1.6/promoting",
    port: 29_100,
    ..RESTORED_0_1_1
};

#[test]
fn ordinary_members_continue() {
    let (_ports, cluster) = ORDINARY.serve();
    assert_writes_continue(&ORDINARY, &cluster);
}

#[test]
fn a_backup_and_an_export_are_read() {
    restore("0.1.6/backup.tar.gz", &ORDINARY);
    import_with_quota("0.1.6/export.jsonl");
}

#[test]
fn a_change_that_was_pending_at_level_3_becomes_a_lasting_one() {
    let (_ports, mut cluster) = PROMOTING.prepare();
    cluster.set_flags(vec![super::TOKEN.into()]);
    PROMOTING.start(&mut cluster, 0..2);
    PROMOTING.start(&mut cluster, 2..3);
    let pending = get(&cluster, 0, "/api/v1/members")["pending"].take();
    assert!(!pending.is_null());

    // Only a lasting change lets another member join meanwhile.
    cluster.add(5).joins = true;
    cluster.run(3);
    let address = &cluster.member(3).http;
    run(
        &cluster,
        0,
        &format!("cluster add 5 ws://{address} --learner {}", super::TOKEN),
    );

    let learner = cluster.add(4);
    (learner.http, learner.joins) = (PROMOTING.address(4), true);
    cluster.run(4);
    let role = || get(&cluster, 0, "/api/v1/members/4")["role"].take();
    wait_until("member 4 votes", role, |role| role == "voter");
}
