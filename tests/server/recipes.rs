//! The Rust client's queues, locks, elections and settings, against real servers with TLS.

use core::time::Duration;

use futures_util::future::{join_all, try_join_all};
use otterkeeper_client::request::WatchKind;
use otterkeeper_client::{
    Client, ClientError, ConnectOptions, CreateMode, Error, ErrorKind, LockOptions, Request,
    Update, WatchMode,
};
use otterkeeper_node::service::acl;
use otterkeeper_tests::process::{Cluster, metric, wait_until_async};
use tokio::time::sleep;

use super::guards::{run, wait_for_children};

const LIMIT: Duration = Duration::from_secs(30);

pub(super) fn options(cluster: &Cluster) -> ConnectOptions {
    ConnectOptions::new(cluster.servers().split(','))
        .tls(cluster.credentials().tls())
        .session_timeout(LIMIT)
        .connect_timeout(LIMIT)
}

pub(super) async fn connect(cluster: &Cluster) -> Client {
    Client::connect(options(cluster)).await.unwrap()
}

async fn fill(client: &Client, jobs: usize) -> Vec<String> {
    let first = client.enqueue("/q", "job").await.unwrap();
    let rest = try_join_all((1..jobs).map(|_| client.enqueue("/q", "job"))).await;
    let mut names = [vec![first], rest.unwrap()].concat();
    names.sort();
    names
}

pub(super) async fn wait_for_watches(cluster: &Cluster, count: u64) {
    let watches = async || metric(&cluster.member(0).http, "watches");
    wait_until_async("watches", watches, |found| *found == Some(count)).await;
}

#[test]
fn fifty_workers_need_at_most_two_log_entries_per_job_and_leave_no_watch() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        // More than the client's limit on plain calls.
        fill(&client, 1_500).await;
        let zxid = async || client.set("/q", "", None).await.unwrap().mzxid.0;
        let before = zxid().await;
        join_all((0..50).map(async |_| {
            for _ in 0..30 {
                assert_eq!(
                    client.take("/q", "").await.unwrap().finish().await,
                    Ok(true)
                );
            }
        }))
        .await;
        assert!(zxid().await - before <= 3_000);
        wait_for_children(&client, "/q/entries", 0).await;
        wait_for_watches(&cluster, 0).await;
    });
}

#[test]
fn jobs_that_are_taken_together_have_tokens_of_their_own() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        fill(&client, 100).await;
        let jobs = try_join_all((0..100).map(|_| client.take("/q", ""))).await;
        assert!(jobs.unwrap().is_sorted_by(|a, b| a.token() < b.token()));
    });
}

#[test]
fn a_job_is_set_aside_and_the_programs_own_watch_stays() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        client
            .add_watch("/q", WatchMode::Recursive, None)
            .await
            .unwrap();
        client.enqueue("/q", "good").await.unwrap();
        client.enqueue_with_priority("/q", "bad", 1).await.unwrap();
        assert!(client.enqueue_with_priority("/q", "", 1_000).await.is_err());
        assert_eq!(
            client.take("/q", "").await.unwrap().set_aside().await,
            Ok(true)
        );
        for (path, value) in [("/q", "good"), ("/q/failed", "bad")] {
            assert_eq!(client.take(path, "").await.unwrap().value(), value);
        }
        wait_for_watches(&cluster, 1).await;
        let (path, kind) = ("/q".into(), WatchKind::Recursive);
        let reply = client.call(Request::CheckWatches { path, kind }).await;
        assert!(reply.unwrap().result.is_ok());
    });
}

#[test]
fn a_job_keeps_its_acl_and_none_is_taken_that_could_not_be_finished() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        let acl = |text| acl::parse(text).unwrap();
        let set_acl = async |path, text| client.set_acl(path, acl(text), None).await.unwrap();
        let refusal = |error, path: &str| Some(ClientError::Refused(error, path.into()));
        let entry = format!("/q/entries/{}", client.enqueue("/q", "job").await.unwrap());

        set_acl("/q/entries", "world:anyone:cra").await;
        client
            .enqueue("/q", "producers need no more")
            .await
            .unwrap();
        assert_eq!(
            client.take("/q", "").await.err(),
            refusal(Error::NoAuth, "/q/entries")
        );
        assert_eq!(
            client.lock("/q/entries", "").await.err(),
            refusal(Error::NoAuth, "/q/entries")
        );
        set_acl("/q/entries", "world:anyone:cdrwa").await;

        let child = client
            .create(&format!("{entry}/child"), "", CreateMode::Persistent)
            .await
            .unwrap();
        let next = client.take("/q", "").await.unwrap();
        assert_eq!(next.value(), "producers need no more");
        assert_eq!(next.finish().await, Ok(true));
        client.delete(&child, None).await.unwrap();

        // This client sees no hash, and could not write it into a new ACL.
        set_acl(&entry, "digest:ann:hash=:cdrwa,world:anyone:r").await;
        assert_eq!(
            client.take("/q", "").await.unwrap().set_aside().await,
            Ok(true)
        );
        let moved = client
            .get_acl("/q/failed/entries/entry-100-0000000000")
            .await
            .unwrap()
            .0;
        assert_eq!(moved, acl("digest:ann:x:cdrwa,world:anyone:r"));
    });
}

#[test]
fn an_unreadable_entry_neither_blocks_the_others_nor_ends_work() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        let hidden = format!("/q/entries/{}", client.enqueue("/q", "").await.unwrap());
        let closed = acl::parse("digest:ann:hash=:cdrwa").unwrap();
        client.set_acl(&hidden, closed, None).await.unwrap();
        client.enqueue("/q", "first").await.unwrap();
        let job = client.take("/q", "").await.unwrap();
        assert_eq!(job.value(), "first");
        assert_eq!(job.finish().await, Ok(true));
        let refusal = ClientError::Refused(Error::NoAuth, hidden);
        assert_eq!(client.take("/q", "").await.err(), Some(refusal));

        let (worker, done) = (connect(&cluster).await, tokio::sync::Notify::new());
        let handler = async |job: otterkeeper_client::Job| {
            assert_eq!(job.value, "second");
            done.notify_one();
            Ok::<(), String>(())
        };
        let stop = async {
            sleep(Duration::from_millis(500)).await;
            client.enqueue("/q", "second").await.unwrap();
            done.notified().await;
        };
        let options = otterkeeper_client::WorkOptions::new("");
        assert_eq!(
            worker.work_until("/q", handler, options, stop).await,
            Ok(())
        );
    });
}

#[test]
fn graceful_restarts_and_a_killed_leader_neither_lose_nor_repeat_a_job() {
    let mut cluster = Cluster::start_secure(3, "");
    let work = async |client: Client| {
        let mut ran = Vec::new();
        while let Ok(job) = client.take("/q", "").await {
            ran.push(job.name().to_owned());
            sleep(Duration::from_millis(50)).await;
            assert_eq!(job.finish().await, Ok(true));
        }
        ran
    };
    run(async {
        let observer = connect(&cluster).await;
        let (names, mut ran) = (fill(&observer, 300).await, Vec::new());
        let mut leader = Some(cluster.wait_for_leader());
        while !observer
            .get_children("/q/entries")
            .await
            .unwrap()
            .is_empty()
        {
            let clients = [connect(&cluster).await, connect(&cluster).await];
            let workers = join_all((0..10).map(|number| work(clients[number % 2].clone())));
            let restart = async {
                sleep(Duration::from_millis(300)).await;
                if let Some(leader) = leader.take() {
                    cluster.kill(leader);
                }
                assert_eq!(
                    join_all(clients.map(|client| client.shutdown(LIMIT))).await,
                    [true; 2]
                );
            };
            ran.extend(tokio::join!(workers, restart).0.concat());
        }
        ran.sort();
        assert_eq!(ran, names);
    });
}

#[test]
fn contended_locks_leave_no_watches() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let clients = [connect(&cluster).await, connect(&cluster).await];
        join_all(clients.iter().map(async |client| {
            for _ in 0..200 {
                client
                    .lock("/l", "")
                    .await
                    .unwrap()
                    .release()
                    .await
                    .unwrap();
            }
        }))
        .await;
        wait_for_watches(&cluster, 0).await;
    });
}

#[test]
fn a_leader_is_observed_and_writes_only_while_it_leads() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        let mut election = client.watch_leader("/e");
        assert_eq!(election.next_event().await, Ok(None));
        let old = client.elect("/e", "old").await.unwrap();
        assert_eq!(
            election.next_event().await.unwrap().unwrap().token,
            old.token()
        );
        let attempt = || client.try_lock("/e", LockOptions::new("new"));
        assert!(attempt().await.unwrap().is_none());

        client.ensure_path("/a/b").await.unwrap();
        let write = || old.transaction().set("/a/b", "", None).commit();
        write().await.unwrap();
        client.delete_tree("/e").await.unwrap();
        let _new = attempt().await.unwrap().unwrap();
        assert_eq!(client.leader("/e").await.unwrap().unwrap().name, "new");
        let lost = ClientError::Refused(Error::NoNode, old.znode().into());
        assert_eq!(write().await, Err(lost));

        let _member = client.join("/g", "one").await.unwrap();
        assert_eq!(
            client.members("/g").next_event().await.unwrap()[0].data,
            "one"
        );
    });
}

#[test]
fn settings_follow_direct_edits_and_spare_other_data() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        client
            .create("/c", "{}", CreateMode::Persistent)
            .await
            .unwrap();
        client
            .update_settings("/c", Update::default())
            .await
            .unwrap_err();
        assert!(
            client
                .cause(Error::BadArguments)
                .unwrap()
                .contains("other data")
        );
        client.ensure_path("/c/limit").await.unwrap();
        let mut reader = client.settings("/c");
        reader.next_event().await.unwrap();
        client.set("/c/limit", "2", None).await.unwrap();
        assert_eq!(reader.next_event().await.unwrap().values["limit"], "2");
    });
}

#[test]
fn waiting_calls_learn_that_the_cluster_has_lost_its_data() {
    let mut cluster = Cluster::start_secure(1, "");
    run(async {
        let options = options(&cluster).request_timeout(LIMIT);
        let options = options.session_timeout(Duration::from_secs(4));
        let client = Client::connect(options).await.unwrap();
        fill(&client, 50).await;
        cluster.begin_afresh();
        let (lock, job, data) = tokio::join!(
            client.lock("/l", ""),
            client.take("/q", ""),
            client.get("/")
        );
        for error in [lock.unwrap_err(), job.unwrap_err(), data.unwrap_err()] {
            assert_eq!(error.kind(), ErrorKind::Closed);
            assert!(error.to_string().contains("reset or replaced"), "{error}");
        }
    });
}
