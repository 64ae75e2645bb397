//! The swap on a table of real deployments, each compared with ZooKeeper.

use std::path::Path;
use std::process::Command;

use otterkeeper_tests::process::{binary, python, skip};

#[test]
#[ignore = "needs bubblewrap and a KDC: cargo xtask test swap"]
fn every_deployment_is_the_same_or_refused_or_announced() {
    let sandbox = Command::new("bwrap")
        .args("--unshare-net --unshare-pid --ro-bind / / --proc /proc true".split(' '))
        .status();
    if !sandbox.expect("bubblewrap is installed").success() || !Path::new("/proc/net/tcp6").exists()
    {
        return skip("this machine lacks namespaces or IPv6");
    }
    let status = python("zookeeper/deployments/run.py")
        .env("OTTERKEEPER_BIN", binary())
        .status();
    assert!(status.expect("Python starts").success());
}
