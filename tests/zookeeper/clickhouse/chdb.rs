//! ClickHouse itself, as the library chdb, on real servers. `on_chdb.py` has the statements and the checks.

use std::process::Command;

use otterkeeper_tests::process::{Cluster, temp_folder};

use super::EXTENSIONS_ON;

fn run(scenario: &str, cluster: &Cluster) {
    let python =
        std::env::var_os("OTTERKEEPER_CHDB").expect("OTTERKEEPER_CHDB is a Python with chdb");
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/zookeeper/clickhouse/on_chdb.py"
    );
    let follower = (cluster.wait_for_leader() + 1) % 3;
    let folder = temp_folder();
    let status = Command::new(python)
        .args(["-B", script, scenario, &cluster.member(follower).zk])
        .current_dir(folder.path())
        .status();
    assert!(status.expect("Python starts").success(), "see above");
}

#[test]
#[ignore = "needs chdb: cargo xtask test --rest"]
fn clickhouse_uses_the_extensions() {
    run("on", &Cluster::start_with(3, &EXTENSIONS_ON));
}

#[test]
#[ignore = "needs chdb: cargo xtask test --rest"]
fn without_them_clickhouse_cannot_load_a_refreshable_view() {
    run("off", &Cluster::start(3));
}
