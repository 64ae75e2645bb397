//! The Rust client at a real server: access control lists, transactions, linearizable reads and
//! streams.

use std::pin::pin;

use futures_util::{FutureExt, StreamExt};
use otterkeeper_client::{
    Acl, Client, ConnectOptions, CreateMode, Error, ErrorKind, ServiceEvent, SessionEvent,
};
use otterkeeper_tests::process::Cluster;

#[test]
fn rights_transactions_and_streams() {
    let cluster = Cluster::start(1);
    let server = cluster.member(0).http.clone();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    runtime.block_on(use_client(server));
}

async fn use_client(server: String) {
    let connect = async || {
        let client = Client::connect(ConnectOptions::new([server.clone()])).await;
        client.expect("the server runs")
    };
    let (ann, other) = (connect().await, connect().await);
    rights(&ann, &other).await;
    changes(&ann, &other).await;
    waiting(&ann, &other).await;
    long_requests(&ann).await;
}

async fn long_requests(client: &Client) {
    let mut events = client.events();
    assert!(matches!(
        events.next().await,
        Some(SessionEvent::Connected { .. })
    ));
    for length in [2 << 20, 5 << 20, 20 << 20] {
        let long = client.create("/long", vec![0; length], CreateMode::Persistent);
        let next = client.create("/next-", "", CreateMode::PersistentSequential);
        let (long, next) = tokio::join!(long, next);
        let refused = long.expect_err("it exceeds the limit");
        assert!(refused.to_string().contains("size limit"), "{refused}");
        let cause = client.cause(Error::MarshallingError).expect("a cause");
        assert!(cause.contains("--request-bytes"), "{cause}");
        next.expect("it is not affected");
    }
    assert!(
        events.next().now_or_never().is_none(),
        "it was disconnected"
    );
}

async fn rights(ann: &Client, other: &Client) {
    ann.authenticate("ann", "secret")
        .await
        .expect("any user will do");
    let own = Acl {
        perms: Acl::ALL,
        scheme: "auth".into(),
        id: String::new(),
    };
    let created = ann.create_with_acl("/own", "x", CreateMode::Persistent, vec![own]);
    assert_eq!(created.await.as_deref(), Ok("/own"));
    let refused = other.get("/own").await.expect_err("it is not permitted");
    assert!(matches!(
        refused.kind(),
        ErrorKind::Server {
            source: Error::NoAuth,
            ..
        }
    ));
    let source = core::error::Error::source(&refused).expect("the server's error");
    assert_eq!(source.to_string(), Error::NoAuth.to_string());
    let (acl, stat) = ann.get_acl("/own").await.expect("it is hers");
    assert_eq!(acl[0].scheme, "digest");
    let opened = ann.set_acl("/own", vec![Acl::open()], Some(stat.aversion));
    opened.await.expect("it is hers");
    assert!(other.get("/own").await.is_ok());
}

async fn changes(ann: &Client, other: &Client) {
    let mut events = ann.events();
    ann.get_and_watch("/own").await.expect("it is there");
    let transaction = ann.transaction().set("/own", "y", Some(0));
    let failed = transaction.delete("/none", None).commit().await;
    let failed = failed.expect_err("there is no such znode");
    assert!(matches!(
        failed.kind(),
        ErrorKind::Server {
            source: Error::NoNode,
            path: "/none"
        }
    ));
    let results = ann
        .transaction()
        .set("/own", "y", Some(0))
        .check("/own", Some(1));
    assert_eq!(results.commit().await.map(|results| results.len()), Ok(2));
    other.sync().await.expect("the server runs");
    let (data, _) = other.get_latest("/own").await.expect("it is there");
    assert_eq!(data, "y");
    loop {
        match StreamExt::next(&mut events).await {
            Some(SessionEvent::Watch(event)) => break assert_eq!(event.path, "/own"),
            Some(_) => {}
            None => panic!("the client is open"),
        }
    }
}

async fn waiting(ann: &Client, other: &Client) {
    // Readers share a lock, and a writer waits for them.
    let (one, two) = (
        ann.read_lock("/lock", "a").await,
        other.read_lock("/lock", "b").await,
    );
    let wait = core::time::Duration::from_millis(200);
    assert!(
        tokio::time::timeout(wait, ann.lock("/lock", "c"))
            .await
            .is_err()
    );
    one.expect("it is shared")
        .release()
        .await
        .expect("it is held");
    drop(two);
    ann.lock("/lock", "c")
        .await
        .expect("it is free")
        .release()
        .await
        .expect("it is held");

    let registration = ann.register("/services/web", "10.0.0.7:80").await;
    let mut service = pin!(other.service("/services/web"));
    let first = service.next().await;
    assert!(matches!(first, Some(Ok(ServiceEvent::Snapshot(members))) if members.len() == 1));
    registration
        .expect("it is registered")
        .deregister()
        .await
        .expect("it was");
    assert!(matches!(
        service.next().await,
        Some(Ok(ServiceEvent::Removed(_)))
    ));
}
