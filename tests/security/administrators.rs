//! Whom the ACL of `/zookeeper/config` makes an administrator.

use std::path::Path;
use std::process::{Command, Output};

use otterkeeper_core::node::digest_id;
use otterkeeper_tests::process::{Cluster, binary, otterkeeper, wait_until};
use otterkeeper_tests::workspace::root;

pub(crate) const TOKEN: &str = "--admin-token=otter";
const STRANGER: &str = "--auth=digest:nobody:anything";
const CONFIG: &str = "/zookeeper/config";

fn run(server: &str, words: &[&str]) -> Output {
    otterkeeper(&[words, &["--server", server]].concat())
}

fn printed(server: &str, words: &[&str]) -> String {
    String::from_utf8_lossy(&run(server, words).stdout).into_owned()
}

fn gets_backup(server: &str, credentials: &str) -> bool {
    run(server, &["backup", "-", credentials]).status.success()
}

/// The ACL as this server has it.
pub(crate) fn config_acl(server: &str) -> String {
    printed(server, &["acl", "get", CONFIG, STRANGER])
        .trim()
        .to_owned()
}

/// Imports the files of ZooKeeper 3.4, which has no `/zookeeper/config`, for member 1.
pub(crate) fn import_3_4(program: &Path, data: &Path) {
    let done = Command::new(program)
        .args(["import-zookeeper", "--id=1", "--data"])
        .arg(data)
        .arg(root().join("tests/zookeeper/migration/files/3.4.14"))
        .output()
        .expect("it starts");
    assert!(done.status.success(), "{done:?}");
}

/// Waits until the znode is read-only, and checks that a stranger cannot become an administrator.
pub(crate) fn assert_locked_down(server: &str) {
    wait_until(
        "it is read-only",
        || config_acl(server),
        |acl| acl == "world:anyone:r",
    );
    let set = run(server, &["acl", "set", CONFIG, "auth::cdrwa", STRANGER]);
    assert!(!set.status.success(), "{set:?}");
    assert!(!gets_backup(server, STRANGER));
    assert!(gets_backup(server, TOKEN));
}

#[test]
fn an_import_of_3_4_makes_no_administrator() {
    let mut cluster = Cluster::prepare(1, &[TOKEN]);
    import_3_4(binary(), &cluster.data(0));
    cluster.run(0);
    cluster.wait(0);
    assert_locked_down(&cluster.member(0).http);
    cluster.stop(0);
    assert!(!cluster.log(0).contains("was open"), "it needed no repair");
}

#[test]
fn only_credentials_that_the_acl_names_make_an_administrator() {
    let super_digest = format!("--super-digest={}", digest_id("super:test"));
    let (as_super, as_ann) = ("--auth=digest:super:test", "--auth=digest:ann:secret");
    let mut cluster = Cluster::start_with(1, &[TOKEN, &super_digest]);
    let server = &cluster.member(0).http.clone();
    let set = |acl: &str| {
        assert!(
            run(server, &["acl", "set", CONFIG, acl, as_super])
                .status
                .success()
        )
    };
    assert!(!printed(server, &["doctor"]).contains(CONFIG));

    // No import made this ACL, so a restart keeps it.
    set("world:anyone:cdrwa");
    cluster.stop(0);
    cluster.run(0);
    cluster.wait(0);
    assert!(!gets_backup(server, STRANGER) && gets_backup(server, as_super));
    assert!(printed(server, &["doctor"]).contains("by world:anyone:cdrwa:"));

    set(&format!(
        "ip:127.0.0.0/8:rw,digest:{}:w",
        digest_id("ann:secret")
    ));
    assert!(!gets_backup(server, STRANGER) && gets_backup(server, as_ann));
    let output = printed(server, &["doctor", TOKEN]);
    assert!(
        output.contains("by ip:127.0.0.0/8:rw, digest:ann:x:w:"),
        "{output}"
    );
    let output = printed(server, &["doctor"]);
    assert!(
        output.contains("by ip:(hidden):rw, digest:(hidden):w:"),
        "{output}"
    );
}
