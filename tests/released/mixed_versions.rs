//! A member in a cluster whose other members run an earlier release.

use otterkeeper_tests::process::{Cluster, binary, wait_for_success, wait_until};
use serde_json::{Value, json};

use super::rolling::release;
use crate::security::administrators::{TOKEN, assert_locked_down, config_acl, import_3_4};
use crate::server::gathered::{all_run, ask, list};

/// Members of 0.1.0 answer no questions, but have a status.
#[test]
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
fn members_of_0_1_0_are_shown() {
    let mut cluster = Cluster::launch_as(&release("0.1.0"), 3, &[]);
    cluster.wait_all();
    cluster.set_binary(binary());
    cluster.stop(0);
    cluster.run(0);
    cluster.wait(0);
    let server = cluster.member(0).http.clone();
    let shown = wait_until(
        "all members run",
        || ask(&server, "/api/v1/cluster"),
        all_run,
    );
    for member in &list(&shown, "members")[1..] {
        let report = &member["report"];
        assert!(
            report["term"].is_u64() && report["committed"].is_string(),
            "{member}"
        );
        assert_eq!(report["changes"], Value::Null);
    }
    assert_eq!(ask(&server, "/api/v1/watches")["missing"], json!([2, 3]));
    let refused = ask(&server, "/api/v1/figures?member=2");
    assert!(
        refused["message"]
            .as_str()
            .is_some_and(|why| why.contains("older version"))
    );
}

#[test]
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
fn one_upgraded_member_repairs_an_import_of_0_1_2() {
    let released = release("0.1.2");
    let mut cluster = Cluster::prepare(3, &[TOKEN, "--enforce-auth=digest"]);
    import_3_4(&released, &cluster.data(0));
    cluster.set_binary(&released);
    cluster.run_all();
    let first = cluster.member(0).http.clone();
    for (id, number) in [("2", 1), ("3", 2)] {
        let url = format!("ws://{}", cluster.member(number).http);
        wait_for_success(&["cluster", "add", id, &url, TOKEN, "--server", &first]);
    }
    cluster.wait_all();
    assert_eq!(config_acl(&first), "world:anyone:cdrwa");

    cluster.stop(2);
    cluster.set_binary(binary());
    cluster.run(2);
    for number in 0..3 {
        assert_locked_down(&cluster.member(number).http);
    }
}
