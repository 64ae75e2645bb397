//! The Rust client's recipes at a server that refuses requests, and beside other clients' traffic.

use futures_util::FutureExt;
use futures_util::future::{join_all, try_join_all};
use otterkeeper_client::recipe::{Out, Recipe, RecipeStatus};
use otterkeeper_client::{Client, ClientError, ConnectOptions, CreateMode, Error, SessionEvent};
use otterkeeper_core::client::Event;
use otterkeeper_tests::process::Cluster;

use super::guards::{run, wait_for_children};

async fn connect(cluster: &Cluster) -> Client {
    let options = ConnectOptions::new([cluster.servers()]).tls(cluster.credentials().tls());
    Client::connect(options).await.unwrap()
}

/// Uses up the rate limit with plain calls, which get the error.
async fn flood(client: &Client) {
    let throttled = Err(ClientError::Refused(Error::ThrottledOp, "/".into()));
    while !join_all((0..100).map(|_| client.exists("/")))
        .await
        .contains(&throttled)
    {}
}

#[test]
fn a_throttled_client_still_gives_up_what_it_holds() {
    let cluster = Cluster::start_secure(1, "requests-per-second = 20");
    run(async {
        let (busy, other) = (connect(&cluster).await, connect(&cluster).await);
        busy.enqueue("/q", "job").await.unwrap();
        let lock = busy.lock("/lock", "").await.unwrap();
        let member = busy.join("/group", "").await.unwrap();
        let job = busy.take("/q", "").await.unwrap();
        flood(&busy).await;
        drop((lock, job));
        member.deregister().await.unwrap();
        other
            .lock("/lock", "")
            .await
            .unwrap()
            .release()
            .await
            .unwrap();
        let job = other.take("/q", "").await.unwrap();
        flood(&other).await;
        assert_eq!(job.finish().await, Ok(true));
    });
}

#[test]
fn enqueues_on_a_new_queue_keep_their_order_under_a_rate_limit() {
    let cluster = Cluster::start_secure(1, "requests-per-second = 20");
    run(async {
        let client = connect(&cluster).await;
        let calls = try_join_all((0..2_000).map(|_| client.enqueue("/a/new/queue", "job")));
        let ((), names) = tokio::join!(flood(&client), calls);
        let expected = (0..2_000).map(|number| format!("entry-100-{number:010}"));
        assert!(names.unwrap().into_iter().eq(expected));
    });
}

#[test]
fn a_full_queue_is_drained_once_its_quota_is_where_the_error_says() {
    let cluster = Cluster::start_secure(1, "");
    for line in [
        "create --parents /q/taken",
        "create /q/entries",
        "quota set /q --hard-count 20",
    ] {
        cluster.command(0, line);
    }
    run(async {
        let client = connect(&cluster).await;
        let puts = join_all((0..30).map(|_| client.enqueue("/q", "job"))).await;
        assert_eq!(puts.iter().position(Result::is_err), Some(17));
        let error = client.take("/q", "").await.unwrap_err().to_string();
        assert!(error.contains("move it to /q/entries"), "{error}");

        cluster.command(0, "quota delete /q");
        cluster.command(0, "quota set /q/entries --hard-count 18");
        // This leaves room for one claim at a time, so the other workers wait.
        cluster.command(0, "quota set /q/taken --hard-count 3");
        let work = async |_| client.take("/q", "").await?.finish().await;
        assert_eq!(try_join_all((0..17).map(work)).await, Ok(vec![true; 17]));
    });
}

/// Reports the watch events that reach a recipe at `/lock`.
struct Listener;

impl Recipe for Listener {
    type Event = String;

    fn status(&self) -> RecipeStatus {
        RecipeStatus::Waiting
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some(vec!["/lock".into()])
    }

    fn handle(&mut self, event: &Event, out: &mut Out<String>) {
        if let Event::Watch(event) = event {
            out.events.push(event.path.clone());
        }
    }
}

#[test]
fn a_queues_events_reach_neither_other_recipes_nor_the_application() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        let (mut events, mut recipe) = (client.events(), client.start(Listener));
        for _ in 0..3 {
            client.enqueue("/q", "job").await.unwrap();
            client.take("/q", "").await.unwrap().finish().await.unwrap();
        }
        wait_for_children(&client, "/q/entries", 0).await;
        client.exists_and_watch("/lock").await.unwrap();
        client
            .create("/lock", "", CreateMode::Persistent)
            .await
            .unwrap();
        assert_eq!(recipe.next_event().await.unwrap(), "/lock");
        let mut paths = Vec::new();
        while let Some(Some(event)) = events.next_event().now_or_never() {
            if let SessionEvent::Watch(event) = event {
                paths.push(event.path);
            }
        }
        assert_eq!(paths, ["/lock"]);
    });
}
