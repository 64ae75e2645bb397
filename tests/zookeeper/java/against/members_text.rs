//! ZooKeeper's own classes read the members from `/zookeeper/config`. Some of its clients end their
//! program if they cannot, and some connect to the addresses that they find there.

use otterkeeper_tests::process::Cluster;

use crate::zookeeper::java::servers::java;

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn zookeepers_classes_find_the_addresses_that_an_operator_named() {
    let silent = Cluster::start(3);
    assert_eq!(addresses(&silent), "");
    drop(silent);
    let named = Cluster::start_with(3, &["--zk-advertise={zk}"]);
    let expected: Vec<&str> = (0..3).map(|at| &*named.member(at).zk).collect();
    let found = addresses(&named);
    let mut found: Vec<&str> = found.split(',').collect();
    found.sort_by_key(|address| expected.iter().position(|known| known == address));
    assert_eq!(found, expected);
}

/// The addresses for clients that `zkCli.sh config -c` prints after the version.
fn addresses(cluster: &Cluster) -> String {
    let output = java()
        .args(["org.apache.zookeeper.ZooKeeperMain", "-server"])
        .args([&cluster.member(0).zk, "config", "-c"])
        .output()
        .expect("java starts");
    let received = [output.stdout, output.stderr].concat();
    let received = String::from_utf8_lossy(&received);
    assert!(!received.contains("ConfigException"), "{received}");
    let is_version = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_hexdigit());
    let found = received.lines().find_map(|line| {
        let (version, addresses) = line.split_once(' ')?;
        is_version(version).then(|| addresses.trim_matches(',').to_owned())
    });
    found.unwrap_or_else(|| panic!("no version: {received}"))
}
