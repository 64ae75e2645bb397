//! ZooKeeper's real servers under load: their files are imported and compared znode by znode, and a
//! server opens what is exported.

use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::process::{Cluster, otterkeeper};
use tokio::task::JoinSet;
use zookeeper_client::{Acl, Acls, AuthId, Client, CreateMode, Error, Permission};

use super::servers::{Lifetimes, ZooKeeper};
use crate::zookeeper::migration::{
    Age, SUPER_DIGEST, assert_equal, connect, read_member, read_zookeeper, runtime,
};

/// A low snapshot interval, so that snapshots are written while changes continue.
pub(super) const SNAPSHOTS: &str = "-Dzookeeper.snapCount=300";

/// Changes znodes in all ways that ZooKeeper has.
async fn change(servers: String, age: Age, number: u64) {
    let client = connect(&servers, age).await;
    let mut rng = Rng::stream(7, number);
    let owner = [Acl::new(Permission::ALL, AuthId::new("digest", "ann:x"))];
    let everyone = [Acl::new(Permission::ALL, AuthId::anyone())];
    let lists = [&everyone[..], &owner[..]];
    for request in 0..500 {
        let path = format!("/znodes/{}", rng.below(60));
        let child = format!("{path}/{}", rng.below(20));
        let data = vec![b'x'; rng.below(200) as usize];
        let list = lists[rng.below(2) as usize];
        let acl = Acls::new(list);
        let mode = match rng.below(5) {
            0 if age == Age::New => CreateMode::Container,
            1 => CreateMode::PersistentSequential,
            _ => CreateMode::Persistent,
        };
        let done = match rng.below(10) {
            0..3 => client
                .create(&path, &data, &mode.with_acls(acl))
                .await
                .map(drop),
            3..6 => client
                .create(&child, &data, &mode.with_acls(acl))
                .await
                .map(drop),
            6 => client.set_data(&path, &data, None).await.map(drop),
            7 => client.set_acl(&path, list, None).await.map(drop),
            8 => client.delete(&child, None).await,
            _ => {
                let mut all = client.new_multi_writer();
                let plain = CreateMode::Persistent.with_acls(acl);
                let made = format!("/znodes/all-{number}-{request}");
                all.add_create(&made, &data, &plain).expect("it is valid");
                all.add_set_data("/znodes", &data, None)
                    .expect("it is valid");
                all.commit().await.map(drop).map_err(|_| Error::NoNode)
            }
        };
        let expected = [Error::NoNode, Error::NodeExists, Error::NotEmpty];
        assert!(
            done.as_ref()
                .err()
                .is_none_or(|error| expected.contains(error)),
            "{done:?}"
        );
    }
}

/// Lets four clients work at once. One keeps an ephemeral znode until the end of the returned
/// value.
pub(super) async fn fill(servers: &str, age: Age) -> Client {
    let client = connect(servers, age).await;
    for path in ["/znodes", "/alive"] {
        let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
        client.create(path, b"", &open).await.expect("it is new");
    }
    let mortal = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
    client
        .create("/alive/one", b"", &mortal)
        .await
        .expect("it is new");
    let mut clients: JoinSet<()> = (0..4)
        .map(|number| change(servers.to_owned(), age, number))
        .collect();
    while let Some(done) = clients.join_next().await {
        done.expect("a client does not panic");
    }
    client
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn every_znode_comes_over_and_goes_back() {
    let mut zookeeper = ZooKeeper::start_with(3, Lifetimes::Long, &[SNAPSHOTS]);
    let servers = zookeeper.addresses().join(",");
    let runtime = runtime();
    let client = runtime.block_on(fill(&servers, Age::New));
    let there = runtime.block_on(read_zookeeper(&servers));
    (0..3).for_each(|at| zookeeper.kill(at));
    drop(client);

    let directories: Vec<String> = (0..3)
        .map(|at| zookeeper.data(at).display().to_string())
        .collect();
    let directories: Vec<&str> = directories.iter().map(String::as_str).collect();
    // Each server by itself, and all of them.
    let mut imports: Vec<&[&str]> = directories.chunks(1).collect();
    imports.push(&directories);
    let mut cluster = Cluster::prepare_secure(1, SUPER_DIGEST);
    for directories in imports {
        let data = cluster.data(0).display().to_string();
        let import = ["import-zookeeper", "--id=1", "--data", &data];
        let mut import = [&import[..], directories].concat();
        if directories.len() == 1 {
            let refusal = String::from_utf8(otterkeeper(&import).stderr).expect("it is text");
            assert!(refusal.contains("the ensemble has 3 voters"), "{refusal}");
            import.push("--allow-incomplete");
        }
        let done = otterkeeper(&import);
        assert!(done.status.success(), "{done:?}");
        cluster.run(0);
        cluster.wait(0);
        let here = runtime.block_on(read_member(&cluster, 0));
        assert_equal(&there, &here);
        if 1 < directories.len() {
            break;
        }
        cluster.kill(0);
        cluster.wipe(0, false);
    }

    let back = cluster.data(0).with_file_name("back");
    let credentials = cluster.credentials();
    let export = [
        "export",
        "--allow-ttl",
        "--zookeeper",
        &back.display().to_string(),
        &format!("--admin-token=@{}", credentials.path("token")),
        "--auth=digest:super:test",
    ];
    let (is_done, output) = credentials.run(&cluster.member(0).http, &export);
    assert!(is_done, "{output}");
    let again = ZooKeeper::open(&back);
    assert_equal(
        &there,
        &runtime.block_on(read_zookeeper(&again.addresses()[0])),
    );
    println!("* {} znodes came over and went back", there.len());
}

/// Tests each available ZooKeeper version other than the one that the other tests use.
#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn other_versions_come_over() {
    let others = std::env::var("OTTERKEEPER_OTHER_ZOOKEEPERS");
    let others =
        others.expect("OTTERKEEPER_OTHER_ZOOKEEPERS has VERSION=CLASSPATH, separated by commas");
    for (version, classpath) in others.split(',').filter_map(|other| other.split_once('=')) {
        let age = if version.starts_with("3.4") {
            Age::Old
        } else {
            Age::New
        };
        let mut zookeeper = ZooKeeper::start_other(classpath, &[SNAPSHOTS]);
        let server = zookeeper.addresses().remove(0);
        let runtime = runtime();
        let client = runtime.block_on(fill(&server, age));
        let mut there = runtime.block_on(read_zookeeper(&server));
        zookeeper.kill(0);
        drop(client);

        let mut cluster = Cluster::prepare_secure(1, SUPER_DIGEST);
        let (files, data) = (zookeeper.data(0), cluster.data(0));
        let done = otterkeeper(&[
            "import-zookeeper",
            "--id=1",
            "--data",
            &data.display().to_string(),
            &files.display().to_string(),
        ]);
        assert!(done.status.success(), "{version}: {done:?}");
        cluster.run(0);
        cluster.wait(0);
        let mut here = runtime.block_on(read_member(&cluster, 0));
        for znodes in [&mut there, &mut here] {
            // Version 3.4 has no /zookeeper/config.
            znodes.remove("/zookeeper");
        }
        assert_equal(&there, &here);
        println!("* {} znodes of ZooKeeper {version} came over", there.len());
    }
}
