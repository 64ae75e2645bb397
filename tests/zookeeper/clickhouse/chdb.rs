//! ClickHouse itself, as the library chdb, on real servers. `on_chdb.py` has the statements and the
//! checks.

use otterkeeper_tests::process::{Cluster, python_of, temp_folder};

fn run(extensions: &str, transport: &str) {
    let is_on = extensions == "on";
    let settings = format!("enforce-auth = ['digest']\nclickhouse-extensions = {is_on}");
    let cluster = Cluster::start_secure(3, &settings);
    let follower = (cluster.wait_for_leader() + 1) % 3;
    let folder = temp_folder();
    let status = python_of("OTTERKEEPER_CHDB", "zookeeper/clickhouse/on_chdb.py")
        .envs(cluster.credentials().for_python())
        .args([extensions, transport, &cluster.member(follower).zk])
        .current_dir(folder.path())
        .status();
    assert!(status.expect("Python starts").success(), "see above");
}

#[test]
#[ignore = "needs chdb: cargo xtask test rest"]
fn clickhouse_uses_the_extensions() {
    run("on", "tapped");
}

#[test]
#[ignore = "needs chdb: cargo xtask test rest"]
fn clickhouse_works_over_tls() {
    run("on", "tls");
}

#[test]
#[ignore = "needs chdb: cargo xtask test rest"]
fn without_them_clickhouse_cannot_load_a_refreshable_view() {
    run("off", "tapped");
}
