//! The Rust client's `work` and `lead`, against real servers with TLS.

use core::cell::{Cell, RefCell};
use core::future::pending;
use core::sync::atomic::{AtomicUsize, Ordering};
use core::time::Duration;
use std::sync::Mutex;

use futures_util::future::join_all;
use otterkeeper_client::{
    Acl, Client, ClientError, ConnectOptions, CreateMode, Error, ErrorKind, Job, Leadership,
    LockEvent, WorkOptions,
};
use otterkeeper_tests::process::{Cluster, Signal, signal, wait_until_async};
use tokio::sync::{Barrier, Notify};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::guards::{run, wait_for_children};

const LIMIT: Duration = Duration::from_secs(30);

async fn connect(cluster: &Cluster, session_timeout: Duration) -> Client {
    let options = ConnectOptions::new(cluster.servers().split(','))
        .tls(cluster.credentials().tls())
        .session_timeout(session_timeout)
        .connect_timeout(LIMIT);
    Client::connect(options).await.unwrap()
}

async fn fill(client: &Client, values: &[&'static str]) {
    for value in values {
        client.enqueue("/q", *value).await.unwrap();
    }
}

async fn wait_for(what: &str, condition: impl Fn() -> bool) {
    wait_until_async(what, async || condition(), |is_met| *is_met).await;
}

async fn succeed(_: Job) -> Result<(), &'static str> {
    Ok(())
}

#[test]
fn jobs_that_fail_or_panic_are_set_aside() {
    static LOGGED: AtomicUsize = AtomicUsize::new(0);
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, LIMIT).await;
        fill(&client, &["fails", "good", "panics", "good"]).await;
        let (worker, good) = (client.clone(), String::from("good"));
        // The future can move to another thread, with a handler that owns what it uses.
        let working = tokio::spawn(async move {
            let handler = async move |job: Job| {
                assert_ne!(job.value, "panics");
                (job.value == good).then_some(()).ok_or("not good")
            };
            let options = WorkOptions::new("").on_error(|_, _| {
                LOGGED.fetch_add(1, Ordering::Relaxed);
            });
            worker.work("/q", handler, options).await
        });
        wait_for_children(&client, "/q/entries", 0).await;
        for value in ["fails", "panics"] {
            let job = client.take("/q/failed", "").await.unwrap();
            assert_eq!(job.value(), value);
            assert_eq!(job.finish().await, Ok(true));
        }
        assert_eq!(LOGGED.load(Ordering::Relaxed), 2);
        assert!(client.shutdown(LIMIT).await);
        assert_eq!(working.await.unwrap(), Ok(()));
    });
}

#[test]
fn a_shutdown_lets_the_running_jobs_finish_and_starts_no_more() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let (client, observer) = (
            connect(&cluster, LIMIT).await,
            connect(&cluster, LIMIT).await,
        );
        fill(&client, &["job"; 5]).await;
        let (started, resumed) = (Barrier::new(4), Barrier::new(4));
        let handler = async |job| {
            started.wait().await;
            resumed.wait().await;
            succeed(job).await
        };
        let stop = async {
            started.wait().await;
            tokio::join!(biased; client.clone().shutdown(LIMIT), resumed.wait()).0
        };
        let working = client.work("/q", handler, WorkOptions::new("").concurrency(3));
        assert_eq!(tokio::join!(working, stop), (Ok(()), true));
        assert_eq!(observer.get_children("/q/entries").await.unwrap().len(), 2);
    });
}

#[test]
fn a_job_is_cancelled_but_not_set_aside_by_a_lost_claim_an_outage_or_a_late_shutdown() {
    static GIVEN_BACK: Mutex<Vec<u64>> = Mutex::new(Vec::new());
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, Duration::from_secs(6)).await;
        let operator = connect(&cluster, LIMIT).await;
        let name = client.enqueue("/q", "job").await.unwrap();
        let (tokens, running) = (RefCell::new(Vec::new()), Cell::new(false));
        let handler = async |job: Job| {
            running.set(true);
            let _running = Running(&running);
            tokens.borrow_mut().push(job.token);
            pending::<Result<(), &str>>().await
        };
        let disturb = async {
            wait_for("the job starts", || tokens.borrow().len() == 1).await;
            operator
                .delete(&format!("/q/taken/{name}"), None)
                .await
                .unwrap();
            wait_for("the job starts again", || tokens.borrow().len() == 2).await;
            signal(cluster.process(0), Signal::STOP);
            wait_for("the job is cancelled", || !running.get()).await;
            signal(cluster.process(0), Signal::CONT);
            wait_for("the job starts after the outage", || running.get()).await;
            client.clone().shutdown(Duration::ZERO).await
        };
        let options =
            WorkOptions::new("").on_give_back(|job, _| GIVEN_BACK.lock().unwrap().push(job.token));
        let working = client.work("/q", handler, options);
        assert_eq!(tokio::join!(working, disturb), (Ok(()), false));
        assert_eq!(*GIVEN_BACK.lock().unwrap(), *tokens.borrow());
        assert!(tokens.borrow().is_sorted_by(|a, b| a < b));
        assert_eq!(operator.get_children("/q/entries").await, Ok(vec![name]));
        assert_eq!(operator.exists("/q/failed").await, Ok(None));
    });
}

#[test]
fn stopped_work_lets_its_jobs_finish_and_leaves_the_client_open() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, LIMIT).await;
        fill(&client, &["job"; 5]).await;
        let (started, is_stopped) = (Cell::new(0), Cell::new(false));
        let handler = async |job| {
            started.set(started.get() + 1);
            wait_for("the work is stopped", || is_stopped.get()).await;
            succeed(job).await
        };
        let stop = async {
            wait_for("all workers have a job", || started.get() == 3).await;
            is_stopped.set(true);
        };
        let options = WorkOptions::new("").concurrency(3);
        assert_eq!(
            client.work_until("/q", handler, options, stop).await,
            Ok(())
        );
        assert_eq!(client.get_children("/q/entries").await.unwrap().len(), 2);
    });
}

#[test]
fn a_handler_gives_its_job_back_without_spinning() {
    static REASONS: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, LIMIT).await;
        fill(&client, &["job"]).await;
        // Each attempt starts a timer that is shorter than the pause, and so fires before the next.
        let timers = RefCell::new(Vec::<JoinHandle<()>>::new());
        let handler = async |job: Job| {
            let mut timers = timers.borrow_mut();
            assert!(timers.iter().all(JoinHandle::is_finished));
            timers.push(tokio::spawn(sleep(Duration::from_millis(500))));
            let attempt = timers.len();
            if attempt < 3 {
                job.give_back();
            }
            if attempt == 1 {
                Err("the database is down")
            } else {
                Ok(())
            }
        };
        let options = WorkOptions::new("")
            .concurrency(2)
            .on_error(|_, error| panic!("{error}"))
            .on_give_back(|_, why| REASONS.lock().unwrap().push(why.to_string()));
        let stop = wait_for("the third attempt", || timers.borrow().len() == 3);
        assert_eq!(
            client.work_until("/q", handler, options, stop).await,
            Ok(())
        );
        assert_eq!(
            *REASONS.lock().unwrap(),
            ["the database is down", "the handler gave it back"]
        );
        assert_eq!(client.get_children("/q/entries").await, Ok(Vec::new()));
        assert_eq!(client.exists("/q/failed").await, Ok(None));
    });
}

#[test]
fn a_deposed_leader_stops_working_and_comes_back() {
    static GIVEN_BACK: AtomicUsize = AtomicUsize::new(0);
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, Duration::from_secs(6)).await;
        let rival = connect(&cluster, LIMIT).await;
        fill(&client, &["job"]).await;
        let (terms, running) = (RefCell::new(Vec::<Leadership>::new()), Cell::new(false));
        let handler = async |_| {
            assert!(!running.replace(true), "the old job has not ended");
            let _running = Running(&running);
            pending::<Result<(), &str>>().await
        };
        let work = async |leadership| {
            terms.borrow_mut().push(leadership);
            let options = WorkOptions::new("").on_give_back(|_, _| {
                GIVEN_BACK.fetch_add(1, Ordering::Relaxed);
            });
            client.work("/q", &handler, options).await
        };
        let disturb = async {
            wait_for("the leader works", || running.get()).await;
            let znode = format!("/e/{}", wait_for_children(&rival, "/e", 1).await[0]);
            let depose = async {
                wait_for_children(&rival, "/e", 2).await;
                rival.delete(&znode, None).await.unwrap();
            };
            let (successor, ()) = tokio::join!(rival.elect("/e", ""), depose);
            wait_for_children(&rival, "/e", 2).await;
            wait_for_children(&rival, "/q/taken", 0).await;
            assert_eq!(
                (running.get(), GIVEN_BACK.load(Ordering::Relaxed)),
                (false, 1)
            );
            drop(successor);
            wait_for("it works again", || running.get()).await;

            signal(cluster.process(0), Signal::STOP);
            wait_for("it stops during an outage", || !running.get()).await;
            signal(cluster.process(0), Signal::CONT);
            wait_for("it works after the outage", || running.get()).await;
            let terms = terms.borrow().clone();
            assert!(terms.is_sorted_by(|a, b| a.token() < b.token()));
            let write =
                async |term: &Leadership| term.transaction().set("/q", "", None).commit().await;
            assert!(write(&terms[0]).await.is_err() && write(terms.last().unwrap()).await.is_ok());
        };
        tokio::select! {
            ended = client.lead("/e", "", work) => panic!("{ended:?}"),
            () = disturb => {}
        }
        assert_eq!(rival.lead("/e", "", async |_| 7).await, Ok(7));
    });
}

#[test]
fn a_leader_can_run_in_a_task_of_its_own() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, LIMIT).await;
        let (leader, worker) = (client.clone(), client.clone());
        let leading = tokio::spawn(async move {
            let work = async move |_| worker.work("/q", succeed, WorkOptions::new("")).await;
            leader.lead("/e", "", work).await
        });
        fill(&client, &["job"]).await;
        wait_for_children(&client, "/q/entries", 0).await;
        leading.abort();
        wait_for_children(&client, "/e", 0).await;
    });
}

/// Clears a flag when it is dropped.
struct Running<'a>(&'a Cell<bool>);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.set(false);
    }
}

#[test]
fn a_refusal_ends_the_work_after_the_running_jobs() {
    let cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, LIMIT).await;
        let none = client.work("/q", succeed, WorkOptions::new("").concurrency(0));
        assert_eq!(
            none.await,
            Err(ClientError::Refused(Error::BadArguments, "/q".into()))
        );

        client.enqueue("/q", "slow").await.unwrap();
        let claim = format!("/q/taken/{}", client.enqueue("/q", "fails").await.unwrap());
        let closed = vec![Acl {
            perms: Acl::READ,
            ..Acl::open()
        }];
        let failed = client.create_with_acl("/q/failed", "", CreateMode::Persistent, closed);
        failed.await.unwrap();
        let has_failed = Notify::new();
        let handler = async |job: Job| {
            if job.value == "fails" {
                has_failed.notify_one();
                return Err("it cannot be set aside");
            }
            has_failed.notified().await;
            let look = async || client.exists(&claim).await.unwrap();
            wait_until_async("the other job goes back", look, Option::is_none).await;
            Ok(())
        };
        let options = WorkOptions::new("").concurrency(2);
        let error = client.work("/q", handler, options).await.unwrap_err();
        assert!(
            matches!(error, ClientError::Refused(Error::NoAuth, _)),
            "{error}"
        );
        assert_eq!(client.take("/q", "").await.unwrap().value(), "fails");
    });
}

#[test]
fn work_fails_if_the_cluster_has_lost_its_data() {
    let mut cluster = Cluster::start_secure(1, "");
    run(async {
        let client = connect(&cluster, Duration::from_secs(4)).await;
        fill(&client, &["job"; 50]).await;
        cluster.begin_afresh();
        let ended = client.work("/q", succeed, WorkOptions::new("")).await;
        assert_eq!(ended.unwrap_err().kind(), ErrorKind::Closed);
    });
}

#[test]
fn the_manuals_worker_survives_a_rate_limit_quotas_and_a_killed_leader() {
    const JOBS: usize = 60;
    let mut cluster = Cluster::start_secure(3, "requests-per-second = 40");
    for (path, count) in [("/q/entries", 11), ("/q/taken", 9)] {
        cluster.command(0, &format!("create --parents {path}"));
        cluster.command(0, &format!("quota set {path} --hard-count {count}"));
    }
    let leader = cluster.wait_for_leader();
    run(async {
        let (client, producer) = (
            connect(&cluster, LIMIT).await,
            connect(&cluster, LIMIT).await,
        );
        let (saved, was_full) = (RefCell::new(Vec::new()), Cell::new(false));
        let has_killed = Cell::new(false);
        let save = async |job: Job| {
            wait_for("the queue is at its quota", || was_full.get()).await;
            // However slow the machine is, the leader dies while jobs are running.
            let may_end = || has_killed.get() || saved.borrow().len() < JOBS / 2;
            wait_for("the leader is killed", may_end).await;
            saved.borrow_mut().push(job.name.clone());
            succeed(job).await
        };
        let produce = async {
            let mut names = Vec::new();
            while names.len() < JOBS {
                match producer.enqueue("/q", "job").await {
                    Ok(name) => names.push(name),
                    Err(ClientError::Refused(Error::QuotaExceeded, _)) => {
                        was_full.set(true);
                        sleep(Duration::from_millis(100)).await;
                    }
                    Err(error) => panic!("{error}"),
                }
            }
            names
        };
        let disturb = async {
            // Plain calls use up the allowance that the worker shares with them.
            let flood = async || join_all((0..100).map(|_| client.exists("/"))).await;
            for done in [JOBS / 6, JOBS / 3, JOBS / 2] {
                wait_for("more jobs are done", || saved.borrow().len() >= done).await;
                let throttled = Err(ClientError::Refused(Error::ThrottledOp, "/".into()));
                wait_until_async("a refusal", flood, |reply| reply.contains(&throttled)).await;
                if done == JOBS / 3 {
                    cluster.kill(leader);
                    has_killed.set(true);
                }
            }
            wait_for("all jobs are done", || saved.borrow().len() >= JOBS).await;
            client.clone().shutdown(LIMIT).await
        };
        let working = async {
            let options = WorkOptions::new("saver").concurrency(10);
            client.work("/q", save, options).await.unwrap();
        };
        let ((), names, is_drained) = tokio::join!(working, produce, disturb);
        assert!(is_drained);
        saved.borrow_mut().sort();
        assert_eq!(*saved.borrow(), names);
    });
    let survivor = (leader + 1) % 3;
    assert_eq!(cluster.command(survivor, "queue list /q"), "");
    assert_eq!(cluster.command(survivor, "ls /q").trim(), "entries\ntaken");
}

#[test]
fn a_job_that_fails_in_an_outage_is_not_set_aside() {
    let cluster = Cluster::start(1);
    run(async {
        let options = ConnectOptions::new([&cluster.member(0).http]).session_timeout(LIMIT);
        let options = options.request_timeout(Duration::from_secs(2));
        let client = Client::connect(options).await.unwrap();
        fill(&client, &["job"]).await;
        let (attempts, done) = (Cell::new(0), Notify::new());
        let handler = async |_| {
            if attempts.replace(attempts.get() + 1) > 0 {
                done.notify_one();
                return Ok(());
            }
            signal(cluster.process(0), Signal::STOP);
            let read = client.get("/q").await;
            signal(cluster.process(0), Signal::CONT);
            read.map(drop)
        };
        let options = WorkOptions::new("").on_error(|_, error| panic!("{error}"));
        let working = client.work_until("/q", handler, options, done.notified());
        assert_eq!((working.await, attempts.get()), (Ok(()), 2));
    });
}

#[test]
fn a_close_ends_a_hold_before_any_server_answers() {
    let cluster = Cluster::start(1);
    run(async {
        let options = ConnectOptions::new([&cluster.member(0).http]).session_timeout(LIMIT);
        let client = Client::connect(options.login("ann", "secret"))
            .await
            .unwrap();
        let mut lock = client.lock("/lock", "").await.unwrap();
        signal(cluster.process(0), Signal::STOP);
        tokio::select! {
            event = lock.next_event() => assert_eq!(event, Some(LockEvent::Suspended)),
            () = client.close() => panic!("the hold has outlasted the close"),
        }
        assert!(!lock.is_held());
        signal(cluster.process(0), Signal::CONT);
    });
}
