//! Recipes under ACLs, and the Rust client's guards, at a real server.

use core::time::Duration;

use otterkeeper_client::recipe::queue::Producer;
use otterkeeper_client::{Acl, Client, ConnectOptions, CreateMode};
use otterkeeper_core::node::digest_id;
use otterkeeper_tests::process::{Cluster, Request, feed, wait_until_async};
use tokio::time::timeout;

pub(super) fn run(test: impl Future<Output = ()>) {
    let runtime = tokio::runtime::LocalRuntime::new().unwrap();
    runtime.block_on(async { timeout(Duration::from_secs(60), test).await.unwrap() });
}

async fn user(options: ConnectOptions, name: &str) -> Client {
    let client = Client::connect(options).await.unwrap();
    client.authenticate(name, "secret").await.unwrap();
    client
}

fn entry(name: &str, perms: u32) -> Acl {
    Acl {
        perms,
        scheme: "digest".into(),
        id: digest_id(&format!("{name}:secret")),
    }
}

pub(super) async fn wait_for_children(client: &Client, path: &str, count: usize) -> Vec<String> {
    wait_until_async(
        path,
        async || client.get_children(path).await.unwrap(),
        |names| names.len() == count,
    )
    .await
}

#[test]
fn two_users_share_a_lock_that_others_cannot_touch() {
    let cluster = Cluster::start(1);
    let options = || ConnectOptions::new([cluster.servers()]);
    run(async {
        let (ann, bob, eve) = (
            user(options(), "ann").await,
            user(options(), "bob").await,
            user(options(), "eve").await,
        );
        let team = vec![entry("ann", Acl::ALL), entry("bob", Acl::ALL)];
        ann.create_with_acl("/team", "", CreateMode::Persistent, team.clone())
            .await
            .unwrap();
        let first = ann.lock("/team/a/lock", "ann").await.unwrap();
        let held = format!(
            "/team/a/lock/{}",
            wait_for_children(&bob, "/team/a/lock", 1).await[0]
        );
        assert_eq!(bob.get_acl(&held).await.unwrap().0, team);
        assert!(eve.delete(&held, None).await.is_err());
        assert!(eve.lock("/team/a/lock", "eve").await.is_err());
        let token = first.token();
        let release = async {
            wait_for_children(&ann, "/team/a/lock", 2).await;
            drop(first);
        };
        let (second, ()) = tokio::join!(bob.lock("/team/a/lock", "bob"), release);
        assert!(second.unwrap().token() > token);

        // Bob cannot watch a private znode, and must not leave his own in the line.
        let private = user(options().default_acl(vec![entry("ann", Acl::ALL)]), "ann").await;
        let _held = private.lock("/team/a/lock", "ann").await.unwrap();
        assert!(bob.lock("/team/a/lock", "bob").await.is_err());
        wait_for_children(&ann, "/team/a/lock", 1).await;

        ann.create("/team/plain", "", CreateMode::Persistent)
            .await
            .unwrap();
        assert_eq!(bob.get_acl("/team/plain").await.unwrap().0, team);
        assert!(eve.get_acl("/team/plain").await.is_err());
    });
}

#[test]
fn commands_work_below_a_closed_root_and_inherit_a_masked_acl() {
    let cluster = Cluster::start(1);
    let ann = |line: &str| {
        let words = Vec::from_iter(
            ["--auth", "digest:ann:secret"]
                .into_iter()
                .chain(line.split(' ')),
        );
        let (code, output, error) = feed(&cluster.servers(), &words, b"");
        if code == Some(0) {
            Ok(output)
        } else {
            Err(error)
        }
    };
    for line in [
        "create /team x auth::cdrwa",
        "create /masked x auth::cdrw",
        "create /drop x world:anyone:cr",
        "acl set / world:anyone:r",
        "queue put /team/a/jobs x",
        "settings set /team/b/config key=x",
        "put -p /team/c/d x",
        "queue put /drop/jobs x",
        "queue take /drop/jobs",
        "queue put /masked/jobs x",
    ] {
        ann(line).expect(line);
    }
    for path in ["/team/a/jobs/entries", "/team/b/config/key", "/masked/jobs"] {
        assert!(
            !ann(&format!("acl get {path}")).unwrap().contains("world"),
            "{path}"
        );
    }
    assert!(
        ann("queue put /missing/jobs x")
            .unwrap_err()
            .contains("permission denied")
    );
    for (path, code) in [("team/e/f", 201), ("missing/e/f", 403)] {
        let put = Request::new(
            &cluster.servers(),
            &format!("PUT /api/v1/znodes/{path}?parents"),
        );
        assert_eq!(
            put.headers(["Authorization: digest ann:secret"])
                .send()
                .unwrap()
                .code,
            code
        );
    }
}

#[test]
fn guards_release_on_drop_and_notice_a_deletion() {
    let cluster = Cluster::start(1);
    run(async {
        let client = Client::connect(ConnectOptions::new([cluster.servers()]))
            .await
            .unwrap();
        let evict = async |parent: &str, znodes| {
            let names = wait_for_children(&client, parent, znodes).await;
            let path = format!("{parent}/{}", names[0]);
            // This uses up the holder's first watch.
            client.set(&path, "changed", None).await.unwrap();
            client.delete(&path, None).await.unwrap();
        };
        drop(client.elect("/election", "a").await.unwrap());
        let mut leader = client.elect("/election", "b").await.unwrap();
        evict("/election", 1).await;
        leader.lost().await;

        let member = client.join("/group", "a").await.unwrap();
        evict("/group", 1).await;
        wait_for_children(&client, "/group", 1).await;
        drop(member);
        wait_for_children(&client, "/group", 0).await;

        let mut producer = client.start(Producer::new("/queue"));
        producer.send(|queue, out| queue.put(100, "job".into(), out));
        producer.next_event().await;
        drop(client.take("/queue", "a").await.unwrap());
        let mut old = client.take("/queue", "b").await.unwrap();
        // The claim sorts before its receipt.
        evict("/queue/taken", 2).await;
        let new = client.take("/queue", "c").await.unwrap();
        old.lost().await;
        assert_eq!(old.finish().await, Ok(false));
        assert_eq!(new.value(), "job");
        assert_eq!(new.finish().await, Ok(true));
        wait_for_children(&client, "/queue/entries", 0).await;
    });
}
