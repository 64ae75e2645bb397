//! The Rust crate `zookeeper-client`, an independent client with tests after ZooKeeper's own, on
//! three real servers, with TLS and a login. It covers operations that kazoo does not use.

use core::time::Duration;
use std::fs;

use otterkeeper_tests::credentials::{Credentials, LOGIN};
use otterkeeper_tests::process::{Cluster, WAIT_TIMEOUT, wait_until_async};
use tokio::runtime::Builder;
use tokio::time::{sleep, timeout};
use zookeeper_client as zk;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode, EventType, MultiReadResult};

const OPEN: zk::CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());
const EPHEMERAL: zk::CreateOptions<'static> = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
const CONTAINER: zk::CreateOptions<'static> = CreateMode::Container.with_acls(Acls::anyone_all());

/// A connector that logs in. Its `secure_connect` uses TLS.
pub(crate) fn secured(credentials: &Credentials) -> zk::Connector {
    let authority = fs::read_to_string(credentials.path("authority.pem")).expect("it was made");
    let tls = zk::TlsOptions::new().with_pem_ca(&authority);
    Client::connector()
        .with_tls(tls.expect("it is a certificate"))
        .with_auth("digest", [LOGIN.0, LOGIN.1].join(":").as_bytes())
}

#[test]
fn another_rust_client_finds_what_it_expects() {
    let mut cluster = Cluster::start_secure(3, "read-only-mode = true\ncontainer-check-ms = 200");
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime").block_on(async {
        let client = secured(&cluster.credentials())
            .secure_connect(&cluster.zk_hosts())
            .await
            .expect("a session");
        persistent_watches(&cluster, &client).await;
        reads_of_one_moment(&client).await;
        expirable_znodes(&client).await;
        a_session_is_restored(&cluster, &client).await;
        a_session_survives_its_server(&mut cluster).await;
        read_only(&mut cluster).await;
    });
    println!("* zookeeper-client: addWatch, multiRead, TTL, container, session restore, read-only");
}

/// addWatch in both modes, each event with its zxid.
async fn persistent_watches(cluster: &Cluster, client: &Client) {
    let watcher = secured(&cluster.credentials())
        .secure_connect(&cluster.member(1).zk)
        .await
        .expect("a session");
    let recursive = AddWatchMode::PersistentRecursive;
    let mut recursive = watcher.watch("/watched", recursive).await.expect("a watch");
    let mut plain = watcher
        .watch("/watched", AddWatchMode::Persistent)
        .await
        .expect("a watch");
    let made = client
        .create("/watched", b"1", &OPEN)
        .await
        .expect("made")
        .0;
    let child = client
        .create("/watched/child", b"2", &OPEN)
        .await
        .expect("made")
        .0;
    let set = client
        .set_data("/watched/child", b"3", None)
        .await
        .expect("set");
    client
        .delete("/watched/child", None)
        .await
        .expect("deleted");
    for (kind, path, zxid) in [
        (EventType::NodeCreated, "/watched", Some(made.czxid)),
        (EventType::NodeCreated, "/watched/child", Some(child.czxid)),
        (
            EventType::NodeDataChanged,
            "/watched/child",
            Some(set.mzxid),
        ),
        (EventType::NodeDeleted, "/watched/child", None),
    ] {
        let event = timeout(WAIT_TIMEOUT, recursive.changed())
            .await
            .expect("an event");
        assert_eq!((event.event_type, &*event.path), (kind, path));
        assert!(zxid.is_none_or(|zxid| event.zxid == zxid), "{event:?}");
    }
    for kind in [
        EventType::NodeCreated,
        EventType::NodeChildrenChanged,
        EventType::NodeChildrenChanged,
    ] {
        let event = timeout(WAIT_TIMEOUT, plain.changed())
            .await
            .expect("an event");
        assert_eq!((event.event_type, &*event.path), (kind, "/watched"));
    }
}

async fn reads_of_one_moment(client: &Client) {
    client.create("/read", b"data", &OPEN).await.expect("made");
    client
        .create("/read/child", b"", &OPEN)
        .await
        .expect("made");
    let mut reader = client.new_multi_reader();
    reader.add_get_data("/read").expect("a path");
    reader.add_get_children("/read").expect("a path");
    reader.add_get_data("/none").expect("a path");
    let results = reader.commit().await.expect("an answer");
    match &results[..] {
        [
            MultiReadResult::Data { data, stat },
            MultiReadResult::Children { children },
            MultiReadResult::Error { err },
        ] => {
            assert_eq!((&data[..], stat.num_children), (&b"data"[..], 1));
            assert_eq!(children[..], ["child"]);
            assert_eq!(*err, zk::Error::NoNode);
        }
        other => panic!("{other:?}"),
    }
    let count = client.count_descendants_number("/read").await;
    assert_eq!(count.expect("a number"), 1);
}

async fn expirable_znodes(client: &Client) {
    // In one transaction, so that the znode cannot expire before it has its child.
    let brief = OPEN.with_ttl(Duration::from_millis(300));
    let mut both = client.new_multi_writer();
    both.add_create("/brief", b"", &brief).expect("a path");
    both.add_create("/brief/child", b"", &OPEN).expect("a path");
    both.commit().await.expect("made");
    client
        .create("/contains", b"", &CONTAINER)
        .await
        .expect("made");
    // Several cleanings must spare both: one znode has a child, the other never had one.
    sleep(Duration::from_secs(1)).await;
    for path in ["/brief", "/contains"] {
        assert!(exists(client, path).await, "{path} is gone");
    }
    client
        .create("/contains/child", b"", &OPEN)
        .await
        .expect("made");
    for path in ["/brief/child", "/contains/child"] {
        client.delete(path, None).await.expect("deleted");
    }
    for path in ["/brief", "/contains"] {
        wait_until_gone(client, path).await;
    }
}

async fn wait_until_gone(client: &Client, path: &str) {
    let stat = async || client.check_stat(path).await.expect("an answer");
    wait_until_async(&format!("{path} is gone"), stat, Option::is_none).await;
}

async fn exists(client: &Client, path: &str) -> bool {
    client.check_stat(path).await.expect("an answer").is_some()
}

/// Another connection, at any server, takes the session over with its id and password.
async fn a_session_is_restored(cluster: &Cluster, client: &Client) {
    let connector = secured(&cluster.credentials()).with_detached();
    let first = connector
        .secure_connect(&cluster.member(0).zk)
        .await
        .expect("a session");
    first
        .create("/restored", b"", &EPHEMERAL)
        .await
        .expect("made");
    let (id, session) = (first.session_id(), first.into_session());
    let connector = secured(&cluster.credentials()).with_session(session.clone());
    let second = connector
        .secure_connect(&cluster.member(2).zk)
        .await
        .expect("the session");
    assert_eq!(second.session_id(), id);
    let stat = second
        .check_stat("/restored")
        .await
        .expect("an answer")
        .expect("it is there");
    assert_eq!(stat.ephemeral_owner, id.0);
    client.sync("/restored").await.expect("an answer");
    // Dropping a client closes its session for good.
    drop(second);
    wait_until_gone(client, "/restored").await;
    let late = secured(&cluster.credentials()).with_session(session);
    let error = late.secure_connect(&cluster.member(1).zk).await.map(drop);
    assert_eq!(error, Err(zk::Error::SessionExpired));
}

async fn a_session_survives_its_server(cluster: &mut Cluster) {
    let client = secured(&cluster.credentials())
        .secure_connect(&cluster.zk_hosts())
        .await
        .expect("a session");
    client
        .create("/alive", b"", &EPHEMERAL)
        .await
        .expect("made");
    let id = client.session_id();
    for number in 0..3 {
        cluster.kill(number);
        let write = async || client.set_data("/alive", b"", None).await;
        let _ = wait_until_async("the client writes again", write, Result::is_ok).await;
        cluster.run(number);
        cluster.wait(number);
    }
    let stat = client
        .check_stat("/alive")
        .await
        .expect("an answer")
        .expect("it is there");
    assert_eq!((stat.ephemeral_owner, client.session_id()), (id.0, id));
}

/// The last of three servers serves reads to clients that accept read-only mode.
async fn read_only(cluster: &mut Cluster) {
    cluster.kill(0);
    cluster.kill(1);
    let last = &cluster.member(2).zk;
    let connect = async || {
        let connector = secured(&cluster.credentials())
            .with_readonly(true)
            .with_fail_eagerly();
        connector.secure_connect(last).await
    };
    let is_read_only = |client: &Result<Client, _>| {
        client
            .as_ref()
            .is_ok_and(|client| client.session().is_readonly())
    };
    let client = wait_until_async("a session is read-only", connect, is_read_only).await;
    let client = client.expect("it is connected");
    let (data, _) = client.get_data("/read").await.expect("it is there");
    assert_eq!(data, b"data");
    let refused = client.set_data("/read", b"", None).await.map(drop);
    assert_eq!(refused, Err(zk::Error::NotReadOnly));
}
