//! Protected servers: TLS on all ports, members that recognise each other, and administration for
//! administrators alone.

use core::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::fs;
use std::sync::Arc;
use std::thread::{JoinHandle, spawn};

use otterkeeper_client::{Client, ClientError, ConnectOptions, CreateMode, Tls};
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::temp_folder;
use otterkeeper_tests::process::{
    Cluster, Signal, http, otterkeeper, python, signal, wait_until, word,
};

fn as_str(flags: &[String]) -> Vec<&str> {
    flags.iter().map(String::as_str).collect()
}

#[test]
fn all_ports_take_tls_and_only_administrators_change_members() {
    let credentials = Credentials::make("all");
    let mut cluster = Cluster::launch(3, &as_str(&credentials.flags()));
    (0..3).for_each(|number| credentials.wait(&cluster, number));
    let first = cluster.member(0).http.clone();

    // Without TLS there is a clear answer, and no data.
    let plain = http(&first, "GET", "/api/v1/znodes/").expect("it answers");
    assert_eq!(plain.0, 400);
    assert!(plain.1.contains("port requires TLS"), "{}", plain.1);
    assert_eq!(word(&cluster.member(0).zk, "ruok"), "");
    let refused = otterkeeper(&["get", "/", "--server", &first]);
    let refused = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(refused.contains("port requires TLS"), "{refused}");

    // The certificate of a client is its identity.
    let (own, key) = (credentials.path("ann.pem"), credentials.path("ann-key.pem"));
    let shown = ["whoami", "--tls-cert", &own, "--tls-key", &key];
    let (_, output) = credentials.run(&first, &shown);
    assert!(output.contains("x509: CN=ann"), "{output}");

    // Only administrators change members.
    let authority = credentials.path("authority.pem");
    let remove = ["cluster", "remove", "3", "--server", &first, "--tls-ca"];
    let refused = otterkeeper(&[&remove[..], &[&authority]].concat());
    let refused = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(refused.contains("only administrators"), "{refused}");
    let (done, output) = credentials.run(&first, &["cluster", "remove", "3"]);
    assert!(done, "{output}");

    // A server without the secret cannot join the cluster in any way.
    cluster.kill(2);
    cluster.wipe(2, true);
    let flags = credentials.flags();
    let without = flags.iter().filter(|flag| !flag.contains("secret"));
    cluster.set_flags(without.cloned().collect());
    cluster.run(2);
    let third = format!("ws://{}", cluster.member(2).http);
    let add = ["cluster", "add", "3", &third];
    let attempt = || credentials.run(&first, &add);
    wait_until("the secret is asked for", attempt, |(_, output)| {
        output.contains("--member-secret")
    });
    cluster.kill(2);
    cluster.set_flags(flags);
    cluster.run(2);
    credentials.wait_for_success(&first, &add);
    credentials.wait(&cluster, 2);
}

#[test]
fn renewed_certificates_need_no_restart() {
    let credentials = Credentials::make("renewed");
    let cluster = Cluster::launch(1, &as_str(&credentials.flags()));
    credentials.wait(&cluster, 0);
    // A certificate of another authority replaces the first.
    let other = Credentials::make("other");
    for name in ["1.pem", "1-key.pem"] {
        fs::copy(other.path(name), credentials.path(name)).expect("it can be replaced");
    }
    signal(cluster.process(0), Signal::HUP);
    other.wait(&cluster, 0);
    let (is_served, output) = credentials.run(&cluster.member(0).http, &["get", "/"]);
    assert!(!is_served && output.contains("certificate"), "{output}");
}

/// A client that writes until it is told to stop, and counts what was acknowledged.
struct Writer {
    stop: Arc<AtomicBool>,
    acknowledged: Arc<AtomicU32>,
    thread: JoinHandle<()>,
}

impl Writer {
    fn start(cluster: &Cluster, prefix: &'static str, tls: Option<Tls>) -> Self {
        let servers: Vec<String> = (0..3).map(|at| cluster.member(at).http.clone()).collect();
        let stop = Arc::<AtomicBool>::default();
        let stopped = Arc::clone(&stop);
        let acknowledged = Arc::<AtomicU32>::default();
        let count = Arc::clone(&acknowledged);
        let thread = spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build();
            runtime.expect("it starts").block_on(async {
                let mut options = ConnectOptions::new(servers);
                if let Some(tls) = tls {
                    options = options.tls(tls);
                }
                let client = Client::connect(options).await.expect("it serves");
                while !stopped.load(Ordering::Relaxed) {
                    let path = format!("/{prefix}-{}", count.load(Ordering::Relaxed));
                    let made = client.create(&path, "", CreateMode::Persistent).await;
                    made.expect("every write is made");
                    count.fetch_add(1, Ordering::Relaxed);
                }
            });
        });
        Self {
            stop,
            acknowledged,
            thread,
        }
    }

    fn wait_for_more_writes(&self) {
        let count = || self.acknowledged.load(Ordering::Relaxed);
        let goal = count() + 10;
        wait_until("10 more writes are acknowledged", count, |now| goal <= *now);
    }

    fn stop(self) -> u32 {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("no write was lost");
        self.acknowledged.load(Ordering::Relaxed)
    }
}

/// The znodes at the root whose names begin in this way.
async fn count(client: &Client, prefix: &str) -> Result<usize, ClientError> {
    let names = client.get_children("/").await?;
    Ok(names.iter().filter(|name| name.starts_with(prefix)).count())
}

/// Restarts the members one by one with these flags. `run` runs the command line on a server.
fn restart_all(
    cluster: &mut Cluster,
    flags: Vec<String>,
    writer: &Writer,
    run: impl Fn(&str, &[&str]) -> (bool, String),
) {
    cluster.set_flags(flags);
    for number in 0..3 {
        // A client that is still connecting gives up once it has found each member down.
        writer.wait_for_more_writes();
        cluster.stop(number);
        cluster.run(number);
        // All reach each other again before the next one stops.
        let status = || {
            run(
                &cluster.member(number).http,
                &["cluster", "status", "--json"],
            )
        };
        wait_until("the cluster is whole", status, |(is_healthy, output)| {
            *is_healthy && output.matches(r#""peers_reached":2"#).count() == 3
        });
    }
    writer.wait_for_more_writes();
}

#[test]
fn a_running_cluster_changes_over_to_tls() {
    let credentials = Credentials::make("over");
    let mut cluster = Cluster::start(3);
    let plain = Writer::start(&cluster, "plain", None);
    let mut both = credentials.flags();
    both.push("--allow-plain=clients,members".into());
    restart_all(&mut cluster, both, &plain, run_plain);
    let written = [plain.stop()];
    let encrypted = Writer::start(&cluster, "encrypted", Some(credentials.tls()));
    restart_all(
        &mut cluster,
        credentials.flags(),
        &encrypted,
        |server, args| credentials.run(server, args),
    );
    let written = [written[0], encrypted.stop()];

    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let found = runtime.expect("it starts").block_on(async {
        let options = ConnectOptions::new([&*cluster.member(0).http]).tls(credentials.tls());
        let client = Client::connect(options).await?;
        client.sync().await?;
        let plain = count(&client, "plain-").await?;
        Ok::<_, ClientError>([plain, count(&client, "encrypted-").await?])
    });
    let found = found.expect("it serves");
    assert!(written.iter().all(|count| 10 < *count), "{written:?}");
    // A write that was made shortly before the end may not have been counted.
    for (found, written) in found.into_iter().zip(written) {
        assert_eq!(found, written as usize);
    }
}

fn run_plain(server: &str, args: &[&str]) -> (bool, String) {
    let output = otterkeeper(&[args, &["--server", server]].concat());
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    (output.status.success(), printed)
}

#[test]
fn secrets_change_by_rolling_restarts() {
    let folder = temp_folder();
    let flags = |own: &str, others: &[&str]| {
        let mut flags = Vec::new();
        for setting in ["member-secret", "admin-token"] {
            flags.push(format!("--{setting}={own}"));
            for other in others {
                let file = folder.path().join(other);
                fs::write(&file, format!("\u{FEFF}{other}\r\n")).unwrap();
                flags.push(format!("--accept-{setting}=@{}", file.display()));
            }
        }
        flags
    };
    let mut cluster = Cluster::launch(3, &as_str(&flags("old", &[])));
    let server = cluster.member(0).http.clone();
    let is_admin = |token| run_plain(&server, &["backup", "-", "--admin-token", token]).0;
    wait_until(
        "the cluster serves",
        || is_admin("old"),
        |is_admin| *is_admin,
    );
    let writer = Writer::start(&cluster, "write", None);
    for (own, others) in [
        ("old", &["spare", "new"][..]),
        ("new", &["old"]),
        ("new", &[]),
    ] {
        restart_all(&mut cluster, flags(own, others), &writer, run_plain);
        for token in ["old", "new", "spare"] {
            assert_eq!(
                is_admin(token),
                token == own || others.contains(&token),
                "{token}"
            );
        }
    }
    writer.stop();
}

#[test]
fn members_without_tls_can_still_be_required_to_know_the_secret() {
    let credentials = Credentials::make("secret");
    let mut flags = credentials.flags();
    flags.push("--allow-plain=clients,members-with-secret".into());
    let mut cluster = Cluster::launch(3, &as_str(&flags));
    (0..3).for_each(|number| credentials.wait(&cluster, number));
    let (first, third) = (
        cluster.member(0).http.clone(),
        format!("ws://{}", cluster.member(2).http),
    );
    credentials.wait_for_success(&first, &["cluster", "remove", "3"]);
    let mut restart_empty = |flags| {
        cluster.kill(2);
        cluster.wipe(2, true);
        cluster.set_flags(flags);
        cluster.run(2);
    };
    let add = ["cluster", "add", "3", &third];
    for (flags, why) in [
        (vec![], "without --member-secret"),
        (
            vec!["--member-secret=wrong".into()],
            "different --member-secret",
        ),
    ] {
        restart_empty(flags);
        wait_until(
            why,
            || credentials.run(&first, &add),
            |(_, output)| output.contains(why),
        );
    }
    flags.retain(|flag| flag.starts_with("--member-secret") || flag.starts_with("--admin-token"));
    restart_empty(flags);
    credentials.wait_for_success(&first, &add);
}

/// kazoo and its own way to TLS, with a certificate as the identity in an ACL.
#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn kazoo_connects_with_tls() {
    let credentials = Credentials::make("kazoo");
    let cluster = Cluster::launch(1, &as_str(&credentials.flags()));
    credentials.wait(&cluster, 0);
    let done = python("security/tls.py")
        .args([&cluster.member(0).zk, &credentials.path("")])
        .status();
    assert!(done.is_ok_and(|status| status.success()));
}

#[test]
#[ignore = "needs Python: cargo xtask test"]
fn each_frame_ends_its_tls_record() {
    let credentials = Credentials::make("records");
    let cluster = Cluster::launch(1, &as_str(&credentials.flags()));
    credentials.wait(&cluster, 0);
    let done = python("security/records.py")
        .args([&cluster.member(0).zk, &credentials.path("authority.pem")])
        .status();
    assert!(done.is_ok_and(|status| status.success()));
}
