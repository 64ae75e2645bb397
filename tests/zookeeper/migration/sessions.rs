//! A session in the files of a real ZooKeeper can be resumed after an import, until a restore ends
//! it.

use std::path::Path;

use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{Cluster, http, otterkeeper, wait_for_success};

/// The owner of `/alive/session` in the files of ZooKeeper 3.9.5, and the password that Java
/// computes for it.
const SESSION: i64 = 72_059_466_277_322_752;
const PASSWORD: [u8; 16] = 0xc4086701_01050404_42d32175_b287aed5_u128.to_be_bytes();
const TOKEN: &str = "--admin-token=secret-of-this-test";

/// Whether the server lets a client resume the session.
fn resumes(cluster: &Cluster, password: &[u8]) -> bool {
    let mut wire = Wire::open(&cluster.member(0).zk).expect("it listens");
    let hello = Jute::default().int(0).long(35).int(40_000).long(SESSION);
    wire.send(&hello.buffer(Some(password)).framed());
    wire.frame().expect("it answers")[8..16] == SESSION.to_be_bytes()
}

fn start(cluster: &mut Cluster, command: &[&str], source: &Path) {
    let (source, data) = (source.display(), cluster.data(0));
    let data = format!("--data={}", data.display());
    let done = otterkeeper(&[command, &["--id=1", &data, &source.to_string()]].concat());
    assert!(done.status.success(), "{done:?}");
    cluster.run(0);
    cluster.wait(0);
}

#[test]
fn a_session_survives_the_import_and_a_crash_but_not_a_restore() {
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("zookeeper/migration/files/3.9.5");
    let mut cluster = Cluster::prepare(1, &[TOKEN]);
    start(&mut cluster, &["import-zookeeper"], &files);
    let status = || {
        http(&cluster.member(0).http, "GET", "/api/v1/status")
            .unwrap()
            .1
    };
    super::assert_default_budget_holds(status);
    assert!(!resumes(&cluster, &[0; 16]));
    assert!(resumes(&cluster, &PASSWORD));

    cluster.kill(0);
    cluster.run(0);
    cluster.wait(0);
    assert!(resumes(&cluster, &PASSWORD));
    let (backup, server) = (cluster.folder().join("backup"), cluster.servers());
    let stat = otterkeeper(&["stat", "/alive/session", "--server", &server]);
    let owner = format!("ephemeralOwner = {SESSION:#x}");
    assert!(String::from_utf8_lossy(&stat.stdout).contains(&owner));

    let file = backup.display().to_string();
    wait_for_success(&["backup", &file, "--server", &server, TOKEN]);
    cluster.kill(0);
    cluster.wipe(0, false);
    start(&mut cluster, &["restore", "--no-wait"], &backup);
    assert!(!resumes(&cluster, &PASSWORD));
}
