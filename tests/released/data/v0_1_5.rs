//! What 0.1.5 added still works: claims with receipts, and settings saved for the service.

use std::fs;

use otterkeeper_tests::process::{
    Process, binary, lock_fixed_ports, serve, temp_folder, wait_for_success, wait_until, word,
};
use serde_json::json;

use super::v0_1_4::move_saved_paths;
use super::{Fixture, unpack};

const QUEUE: Fixture = Fixture {
    folder: "0.1.5/queue",
    members: [1, 2, 3],
    founders: 3,
    port: 31_900,
};
const SERVICE_PORT: u16 = 32_100;

#[test]
fn a_claim_holds_its_job_and_the_next_worker_deletes_its_receipt() {
    let (_ports, cluster) = QUEUE.serve();
    let server = &cluster.member(0).http;
    let mut session = QUEUE.resume(server);
    let mut children = |path: &str| -> Vec<String> {
        session.ask(json!({ "op": "sync", "path": path }));
        let mut reply = session.ask(json!({ "op": "children", "path": path }));
        serde_json::from_value(reply["ok"]["names"].take()).unwrap()
    };
    let take = |queue| {
        let taken = wait_for_success(&["queue", "take", queue, "--wait=0", "--server", server]);
        String::from_utf8(taken.stdout).unwrap().trim().to_owned()
    };

    let taken = children("/jobs/taken");
    let [claim, receipt] = &taken[..] else {
        panic!("{taken:?} are not a claim and its receipt");
    };
    assert!(receipt.starts_with(&format!("{claim}#")), "{receipt}");
    assert_eq!(take("/jobs"), "waiting");
    assert_eq!(take("/jobs/failed"), "bad");
    assert_eq!(children("/jobs/taken"), taken);

    let claim = format!("/jobs/taken/{claim}");
    wait_for_success(&["delete", &claim, "--server", server]);
    assert_eq!(take("/jobs"), "held");
    for path in ["/jobs/taken", "/jobs/entries"] {
        assert_eq!(children(path), [""; 0], "{path}");
    }
}

#[test]
fn settings_for_the_service_import_the_data_once() {
    let (_ports, root) = (lock_fixed_ports(SERVICE_PORT), temp_folder());
    unpack("0.1.5/service.tar.gz", root.path());
    let file = root.path().join("etc/otterkeeper/otterkeeper.toml");
    let state = root.path().join("var/lib/otterkeeper");
    move_saved_paths(&file, root.path());
    let start = || {
        let mut command = serve(binary());
        command.args(["--discovery-ms=0", "--config"]).arg(&file);
        Process::logged("the service", &mut command)
    };
    let [http, zk] = [1, 101].map(|offset| format!("127.0.0.1:{}", SERVICE_PORT + offset));

    let permit = state.join("import-once");
    assert!(permit.exists());
    let server = start();
    let read = wait_for_success(&["get", "/app", "--server", &http]);
    assert_eq!(read.stdout.trim_ascii(), b"kept");
    assert!(word(&zk, "stat").contains("not in the whitelist"));
    wait_until("the permit is spent", || permit.exists(), |exists| !exists);

    drop(server);
    fs::remove_dir_all(state.join("data")).unwrap();
    let server = start();
    let is_refused = |log: &String| log.contains("has been imported before");
    wait_until("the import is refused", || server.log(), is_refused);
}
