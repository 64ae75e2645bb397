//! What a service builds on in Rust: semaphores, caches, counters, one-time reads and spawned work.
//! `tests/npm/behaviours.mjs` takes each recipe through expiries, freezes and refusals.

use core::cell::Cell;
use core::time::Duration;
use std::io;

use futures_util::future::{join_all, try_join_all};
use otterkeeper_client::recipe::counter::{Counter, CounterEvent};
use otterkeeper_client::{
    Acl, Change, Client, ClientError, ConnectOptions, CreateMode, Error, Job, LockOptions,
    TreeChange, Update, WorkOptions, Written,
};
use otterkeeper_tests::process::Cluster;
use tokio::time::sleep;

use super::guards::{run, wait_for_children};
use super::recipes::{connect, options, wait_for_watches};

const PERSISTENT: CreateMode = CreateMode::Persistent;

async fn zxid(client: &Client) -> u64 {
    client.set("/", "", None).await.unwrap().mzxid.0
}

#[test]
fn a_semaphore_admits_its_limit_in_order_of_arrival() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        let permit = |limit| LockOptions::new("").limit(limit);
        let three = try_join_all((0..3).map(|_| client.lock_with("/s", permit(3)))).await;
        let mut holders = three.unwrap();
        for limit in [1, 3, 9] {
            let rival = client.try_lock("/s", permit(limit)).await;
            assert!(rival.unwrap().is_none(), "with a limit of {limit}");
        }
        let mut waiting = Vec::new();
        for count in 4..=5 {
            let own = client.clone();
            waiting.push(tokio::spawn(
                async move { own.lock_with("/s", permit(3)).await },
            ));
            wait_for_children(&client, "/s", count).await;
        }
        // The oldest holder releases, not the waiter's nearest predecessor.
        for next in waiting {
            assert!(!next.is_finished());
            holders.remove(0).release().await.unwrap();
            holders.push(next.await.unwrap().unwrap());
        }
        assert!(holders.iter().all(otterkeeper_client::LockGuard::is_held));
        for refused in [permit(0), permit(1_001), permit(2).shared(true)] {
            let error = client.lock_with("/s", refused).await.unwrap_err();
            assert_eq!(
                error,
                ClientError::Refused(Error::BadArguments, "/s".into())
            );
        }
    });
}

#[test]
fn a_busy_counter_wastes_few_writes_and_serves_in_turn() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let clients = join_all((0..16).map(|_| connect(&cluster))).await;
        let (before, latest) = (zxid(&clients[0]).await, Cell::new(0));
        let take_ids = async |client: &Client| {
            let (mut counter, mut ids) = (client.start(Counter::new("/ids")), Vec::new());
            for _ in 0..8 {
                let asked_at = latest.get();
                counter.send(|counter, out| counter.add(1, out));
                let Some(CounterEvent::Added { value }) = counter.next_event().await else {
                    panic!("nothing was added");
                };
                assert!(value - asked_at <= 48, "{value} came long after {asked_at}");
                latest.set(latest.get().max(value));
                ids.push(value);
            }
            ids
        };
        let mut ids = join_all(clients.iter().map(take_ids)).await.concat();
        ids.sort_unstable();
        assert_eq!(ids, Vec::from_iter(1..=128));
        assert!(zxid(&clients[0]).await - before <= 4 * 128);
        wait_for_children(&clients[0], "/ids", 0).await;
    });
}

#[test]
fn a_counter_waits_neither_for_a_lock_nor_for_a_client_that_may_not_delete() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        let _held = client.lock("/locked", "").await.unwrap();
        let perms = Acl::ALL - Acl::DELETE;
        let acl = vec![Acl {
            perms,
            ..Acl::open()
        }];
        client
            .create_with_acl("/kept", "", PERSISTENT, acl)
            .await
            .unwrap();
        let add = async |path| {
            let mut counter = client.start(Counter::new(path));
            for _ in 0..4 {
                counter.send(|counter, out| counter.add(1, out));
                let event = counter.next_event().await;
                assert!(
                    matches!(event, Some(CounterEvent::Added { .. })),
                    "{event:?}"
                );
            }
        };
        for path in ["/locked", "/kept"] {
            join_all([path; 4].map(add)).await;
            assert_eq!(client.get(path).await.unwrap().0, "16");
        }
    });
}

#[test]
fn a_cache_loads_large_values_leaves_out_secrets_and_follows_changes() {
    let cluster = Cluster::start_secure(1, "memory-bytes = '128MiB'");
    run(async {
        let client = connect(&cluster).await;
        client.ensure_path("/t/a/b").await.unwrap();
        // Together, these exceed the limit of a multi-read.
        for number in 0..10 {
            let path = format!("/t/large-{number}");
            client
                .create(&path, vec![0; 1_000_000], PERSISTENT)
                .await
                .unwrap();
        }
        let hidden = vec![Acl {
            perms: Acl::WRITE,
            ..Acl::open()
        }];
        client
            .create_with_acl("/t/secret", "", PERSISTENT, hidden)
            .await
            .unwrap();
        let cache = client.cache("/t").await.unwrap();
        let (znodes, mut changes) = cache.subscribe().unwrap();
        assert_eq!(znodes.len(), 13);

        client.set("/t/a/b", "new", None).await.unwrap();
        let change = changes.next_event().await.unwrap();
        assert!(matches!(change, TreeChange::Changed(path, _) if path == "/t/a/b"));
        assert_eq!(cache.get("/t/a/b").unwrap().unwrap().data, "new");
        client.delete_tree("/t/a").await.unwrap();
        for gone in ["/t/a/b", "/t/a"] {
            let change = changes.next_event().await.unwrap();
            assert!(matches!(change, TreeChange::Removed(path, _) if path == gone));
        }
        assert_eq!(cache.below("/t").unwrap().len(), 10);
    });
}

#[test]
fn a_shared_watch_ends_with_its_last_user() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        let mut watch = client.watch_recursive("/s").await.unwrap();
        client.settings("/s").next_event().await.unwrap();
        drop(client.cache("/s").await.unwrap());
        assert_eq!(client.get_members("/g").await, Ok(Vec::new()));
        client.get_settings("/other").await.unwrap();
        client.ensure_path("/s").await.unwrap();
        let change = watch.next_event().await.unwrap();
        assert!(matches!(change, Change::Event(event) if event.path == "/s"));
        wait_for_watches(&cluster, 1).await;
        drop(watch);
        wait_for_watches(&cluster, 0).await;
    });
}

#[test]
fn settings_beyond_one_page_are_read_and_updated() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        for version in 0..4 {
            let values = [(format!("key-{version}"), Some(vec![0; 600_000].into()))].into();
            let update = Update {
                version: Some(version),
                values,
            };
            let version = version + 1;
            assert_eq!(
                client.update_settings("/s", update).await,
                Ok(Written::Done { version })
            );
        }
        assert_eq!(client.get_settings("/s").await.unwrap().values.len(), 4);
        let hidden = vec![Acl {
            perms: Acl::WRITE,
            ..Acl::open()
        }];
        client.ensure_path("/small").await.unwrap();
        client
            .create_with_acl("/small/key", "x", PERSISTENT, hidden)
            .await
            .unwrap();
        let refused = ClientError::Refused(Error::NoAuth, "/small".into());
        assert_eq!(client.get_settings("/small").await, Err(refused));
    });
}

#[test]
fn errors_name_what_has_happened() {
    let mut cluster = Cluster::start_secure(1, "");
    run(async {
        let url = Client::connect(ConnectOptions::new(["ws://127.0.0.1:1"])).await;
        assert!(url.unwrap_err().to_string().contains("expected HOST:PORT"));
        let impatient = options(&cluster).request_timeout(Duration::from_millis(200));
        let client = Client::connect(impatient).await.unwrap();
        let mut events = client.events();
        cluster.kill(0);
        while !matches!(
            events.next_event().await,
            Some(otterkeeper_client::SessionEvent::Disconnected { .. })
        ) {}
        assert_eq!(
            client.create("/late", "", PERSISTENT).await,
            Err(ClientError::NotSent)
        );
        cluster.run(0);
        let mut found = client.exists("/late").await;
        while found.is_err() {
            found = client.exists("/late").await;
        }
        assert_eq!(found, Ok(None));
    });
}

#[test]
fn leading_and_working_can_be_spawned_with_closures_that_borrow() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster).await;
        client.enqueue("/q", "/done").await.unwrap();
        let own = client.clone();
        let task = tokio::spawn(async move {
            let handler = async |job: Job| {
                assert!(job.is_held());
                let path = String::from_utf8_lossy(&job.value);
                own.ensure_path(&path).await.map_err(io::Error::other)
            };
            let work = async |_| own.work("/q", handler, WorkOptions::new("")).await;
            own.lead("/e", "", work).await
        });
        while client.exists("/done").await.unwrap().is_none() {
            assert!(!task.is_finished());
            sleep(Duration::from_millis(20)).await;
        }
    });
}

#[test]
fn a_burst_of_writes_is_applied_once_although_its_server_dies() {
    let mut cluster = Cluster::start_secure(3, "");
    run(async {
        let client = connect(&cluster).await;
        client.ensure_path("/burst").await.unwrap();
        let server = client.server();
        let own = (0..3).find(|number| cluster.member(*number).http == server);
        let (answered, mode) = (Cell::new(0), CreateMode::PersistentSequential);
        let creates = join_all((0..3_000).map(async |_| {
            let path = client.create("/burst/", "", mode).await.unwrap();
            answered.set(answered.get() + 1);
            path
        }));
        let kill = async {
            while answered.get() < 100 {
                sleep(Duration::from_millis(1)).await;
            }
            cluster.kill(own.unwrap());
        };
        let (mut paths, ()) = tokio::join!(creates, kill);
        paths.sort_unstable();
        assert_eq!(
            paths,
            Vec::from_iter((0..3_000).map(|number| format!("/burst/{number:010}")))
        );
        assert_eq!(client.get_children("/burst").await.unwrap().len(), 3_000);
        client.delete_tree("/burst").await.unwrap();
        assert_eq!(client.exists("/burst").await, Ok(None));
    });
}

#[test]
fn a_plain_read_sees_another_clients_last_write() {
    let cluster = Cluster::start(3);
    run(async {
        let at = |number| Client::connect(ConnectOptions::new([&cluster.member(number).http]));
        let clients = try_join_all((0..3).map(at)).await.unwrap();
        clients[0].ensure_path("/flag").await.unwrap();
        for number in 0..180 {
            let (writer, reader) = (&clients[number % 3], &clients[number / 3 % 3]);
            let stat = writer.set("/flag", "", None).await.unwrap();
            assert_eq!(reader.get("/flag").await.unwrap().1, stat);
            assert_eq!(reader.local().exists("/flag").await, Ok(Some(stat)));
        }
    });
}
