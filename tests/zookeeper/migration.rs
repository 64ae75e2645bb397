//! Migration from ZooKeeper and back: its files and its settings are taken over, running servers
//! are copied, and they open what is exported.

mod incomplete;
mod mirror;
mod sessions;
pub(crate) mod stand_in;

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, otterkeeper, serve_zoo_cfg, temp_folder, wait_until};
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};
use zookeeper_client::{Acls, Client, CreateMode, Error, Permission, Stat};

use super::foreign::secured;

/// The superuser of both sides. Every znode may be read with it.
const SUPER: &str = "super:test";
pub(super) const SUPER_DIGEST: &str = "super-digest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='";
/// What differs on purpose: ephemeral znodes have ended, and each cluster has its own members.
const OWN: [&str; 2] = ["/zookeeper/config", "/alive"];

/// In the order of their bits.
const PERMISSIONS: [Permission; 5] = [
    Permission::READ,
    Permission::WRITE,
    Permission::CREATE,
    Permission::DELETE,
    Permission::ADMIN,
];

/// Data, Stat and access control list of each znode.
pub(super) type Znodes = BTreeMap<String, (Vec<u8>, Stat, Vec<String>)>;

/// Checks that a server without `memory-bytes` limits its tree.
#[track_caller]
pub(super) fn assert_default_budget_holds(status: impl Fn() -> String) {
    wait_until("the default budget holds", status, |status| {
        let status: Value = serde_json::from_str(status).unwrap_or_default();
        status["memory"]["enforced"] == true && status["memory"]["tree_limit_bytes"].is_u64()
    });
}

pub(super) fn runtime() -> Runtime {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime")
}

/// Whether servers have the requests that came with version 3.5.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Age {
    New,
    Old,
}

pub(super) async fn connect(servers: &str, age: Age) -> Client {
    let connector = Client::connector().with_auth("digest", SUPER.as_bytes());
    let mut connector = connector.with_readonly(true);
    if age == Age::Old {
        connector = connector.with_server_version(3, 4, 14);
    }
    connector.connect(servers).await.expect("a session")
}

pub(super) async fn read_zookeeper(servers: &str) -> Znodes {
    read_all(&connect(servers, Age::New).await).await
}

/// Reads a member of a secure cluster over TLS.
pub(super) async fn read_member(cluster: &Cluster, number: usize) -> Znodes {
    let connector = secured(&cluster.credentials()).with_auth("digest", SUPER.as_bytes());
    let client = connector
        .with_readonly(true)
        .secure_connect(&cluster.member(number).zk);
    read_all(&client.await.expect("a session")).await
}

/// All znodes but those that differ on purpose.
async fn read_all(client: &Client) -> Znodes {
    // A mirror serves reads only.
    let synced = client.sync("/").await;
    assert!(
        matches!(synced, Ok(()) | Err(Error::NotReadOnly)),
        "{synced:?}"
    );
    let (mut znodes, mut left) = (Znodes::new(), vec!["/".to_owned()]);
    while let Some(path) = left.pop() {
        let (data, stat) = client.get_data(&path).await.expect("it is there");
        let (acl, _) = client.get_acl(&path).await.expect("it may be read");
        let prefix = path.trim_end_matches('/');
        let acl = acl.iter().map(|entry| {
            let perms = (0..5).filter(|bit| entry.permission().has(PERMISSIONS[*bit]));
            let perms: u32 = perms.map(|bit| 1 << bit).sum();
            format!("{perms} {} {}", entry.scheme(), entry.id())
        });
        let acl = acl.collect();
        let children = client.list_children(&path).await.expect("it is there");
        let children = children.iter().map(|name| format!("{prefix}/{name}"));
        left.extend(children.filter(|path| !OWN.contains(&&**path)));
        znodes.insert(path, (data, stat, acl));
    }
    znodes
}

pub(super) fn assert_equal(there: &Znodes, here: &Znodes) {
    let paths = there.keys().chain(here.keys());
    let different = paths.filter(|path| there.get(*path) != here.get(*path));
    let different: BTreeSet<&String> = different.collect();
    let first = different.first();
    let shown = first.map(|path| (path, there.get(*path), here.get(*path)));
    assert!(
        different.is_empty(),
        "{} differ: {shown:?}",
        different.len()
    );
}

/// What a client saw in a ZooKeeper whose files are kept here.
fn expected(folder: &Path) -> Znodes {
    let lines = fs::read_to_string(folder.join("expected.jsonl")).expect("it is kept here");
    let znodes = lines.lines().map(|line| {
        let znode: Value = serde_json::from_str(line).expect("it is JSON");
        let text = |value: &Value| value.as_str().expect("a text").to_owned();
        let numbers = znode["stat"].as_array().expect("a list").iter();
        let numbers: Vec<i64> = numbers.filter_map(Value::as_i64).collect();
        let int = |at: usize| numbers[at] as i32;
        let stat = Stat {
            czxid: numbers[0],
            mzxid: numbers[1],
            ctime: numbers[2],
            mtime: numbers[3],
            version: int(4),
            cversion: int(5),
            aversion: int(6),
            ephemeral_owner: numbers[7],
            data_length: int(8),
            num_children: int(9),
            pzxid: numbers[10],
        };
        let acl = znode["acl"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|entry| {
                let perms = entry[0].as_u64().expect("a number");
                format!("{perms} {} {}", text(&entry[1]), text(&entry[2]))
            });
        let data = BASE64_STANDARD.decode(text(&znode["data"]));
        let path = text(&znode["path"]);
        (path, (data.expect("it is base64"), stat, acl.collect()))
    });
    let is_own = |path: &str| OWN.iter().any(|own| path.starts_with(own));
    znodes.filter(|(path, _)| !is_own(path)).collect()
}

/// The kept files are small: a server of each version wrote them, was started again, and was
/// killed.
#[test]
fn files_of_each_version_are_read() {
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("zookeeper/migration/files");
    let mut versions: Vec<_> = fs::read_dir(kept)
        .expect("they are there")
        .flatten()
        .collect();
    versions.sort_by_key(|version| version.path());
    assert!(4 < versions.len());
    for version in versions {
        let mut cluster = Cluster::prepare_secure(1, SUPER_DIGEST);
        let (files, data) = (version.path(), cluster.data(0));
        let import = [
            "import-zookeeper",
            "--id=1",
            "--data",
            &data.display().to_string(),
            &files.display().to_string(),
        ];
        let done = otterkeeper(&import);
        assert!(done.status.success(), "{done:?}");
        let output = String::from_utf8_lossy(&done.stdout);
        assert!(output.contains("ephemeral znodes (1)"), "{output}");
        cluster.run(0);
        cluster.wait(0);
        let here = runtime().block_on(read_member(&cluster, 0));
        let (mut there, mut here) = (expected(&files), here);
        // Version 3.4 has no /zookeeper/config.
        for znodes in [&mut there, &mut here] {
            znodes.remove("/zookeeper");
        }
        assert_equal(&there, &here);
    }
}

/// Three servers start with nothing but the files of a ZooKeeper with TLS on all ports, and their
/// `myid`.
#[test]
fn files_of_settings_are_taken_over() {
    let credentials = Credentials::make("zoo-cfg");
    let mut cluster = Cluster::prepare(3, &[]);
    let line = |id: usize| {
        format!(
            "server.{id}={}:3888:participant\r\n",
            cluster.member(id - 1).http
        )
    };
    let servers: String = (1..=3).map(line).collect();
    for id in 1..=3 {
        let member = cluster.member_mut(id - 1);
        let text = format!(
            "\u{FEFF}# three servers\r\ntickTime = 2000 \r\ndataDir={}\r\nsslQuorum=TRUE\r\nsecureClientPort={}\r\n\
             secureClientPortAddress=127.0.0.1\r\nssl.clientAuth=want\r\nautopurge.purgeInterval=1\r\n\
             ssl.keyStore.location={own}\r\nssl.trustStore.location={trusted}\r\n\
             ssl.quorum.keyStore.location={own}\r\nssl.quorum.trustStore.location={trusted}\r\n\
             admin.enableServer=false\r\n{servers}",
            member.data.join("data").display(),
            member.zk.trim_start_matches("127.0.0.1:"),
            own = credentials.key_store(id),
            trusted = credentials.path("authority.pem"),
        );
        let file = member.configure("");
        fs::write(&file, text).expect("there is room");
        member.start(serve_zoo_cfg(&file));
    }
    credentials.wait_for_success(&cluster.member(0).http, &["put", "/from-zoo-cfg", "x"]);
    credentials.wait_for_success(&cluster.member(2).http, &["get", "/from-zoo-cfg"]);
}

#[test]
fn the_way_back_refuses_a_used_directory_and_prints_its_steps() {
    let cluster = Cluster::start_secure(1, "");
    let credentials = cluster.credentials();
    let token = format!("--admin-token=@{}", credentials.path("token"));
    let export = |directory: &Path| {
        let directory = directory.display().to_string();
        credentials.run(
            &cluster.servers(),
            &["export", "--zookeeper", &directory, &token],
        )
    };
    let back = cluster.folder().join("back");
    let inner = back.join("version-2");
    fs::create_dir_all(&inner).expect("there is room");
    fs::write(back.join("myid"), "1").expect("there is room");
    fs::write(inner.join("currentEpoch"), "1").expect("there is room");
    for (directory, why) in [(&back, "is not empty"), (&inner, "dataDir")] {
        let (is_done, output) = export(directory);
        assert!(!is_done && output.contains(why), "{output}");
    }
    assert_eq!(fs::read_dir(&inner).expect("it is there").count(), 1);

    fs::remove_file(inner.join("currentEpoch")).expect("it is there");
    let (is_done, output) = export(&back);
    assert!(is_done && output.contains("Stop all clients"), "{output}");
    assert!(!output.contains("extendedTypesEnabled"), "{output}");

    runtime().block_on(async {
        let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
        let options = options.with_ttl(Duration::from_secs(3_600));
        let client = secured(&credentials)
            .secure_connect(&cluster.zk_hosts())
            .await
            .expect("a session");
        client
            .create("/ttl", b"", &options)
            .await
            .expect("it is new");
    });
    let (is_done, output) = export(&cluster.folder().join("with-ttl"));
    assert!(
        !is_done && output.contains("extendedTypesEnabled"),
        "{output}"
    );
}

#[test]
fn files_with_damage_are_named() {
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("zookeeper/migration/files/3.9.5");
    let folder = temp_folder();
    let copy = folder.path().join("copy");
    let check = |change: &dyn Fn(&Path), expected: &str| {
        fs::create_dir_all(&copy).expect("there is room");
        for file in fs::read_dir(&kept).expect("it is there").flatten() {
            fs::copy(file.path(), copy.join(file.file_name())).expect("there is room");
        }
        change(&copy);
        let done = otterkeeper(&["import-zookeeper", "--check", &copy.display().to_string()]);
        let output = [done.stdout, done.stderr].concat();
        let output = String::from_utf8_lossy(&output);
        assert!(output.contains(expected), "{expected}: {output}");
        fs::remove_dir_all(&copy).expect("it can be removed");
    };
    let edit = |file: &str, edit: &dyn Fn(&mut Vec<u8>)| {
        let (file, edited) = (copy.join(file), copy.join(file));
        let mut bytes = fs::read(file).expect("it is there");
        edit(&mut bytes);
        fs::write(edited, bytes).expect("there is room");
    };
    check(&|_| {}, "as of zxid");
    // The last entry is not whole: the server had not acknowledged it.
    check(
        &|_| edit("log.21", &|log| log.truncate(2_000)),
        "as of zxid",
    );
    check(
        &|_| edit("log.21", &|log| log[1_000] ^= 1),
        "log.21 cannot be read: it has damage at byte",
    );
    check(
        &|_| edit("snapshot.20", &|file| file[900] ^= 1),
        "snapshot.20 was skipped",
    );
    let remove = |name: &str| fs::remove_file(copy.join(name)).expect("it is there");
    let lose = |_: &Path| ["snapshot.20", "log.1"].into_iter().for_each(remove);
    check(&lose, "transactions are missing between 0x0 and 0x21");
    check(
        &|_| ["log.1", "log.21"].into_iter().for_each(remove),
        "dataLogDir",
    );
}
