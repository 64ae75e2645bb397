//! What one member reports about the whole cluster: states, elections, metrics, sessions and
//! watches.

use core::time::Duration;
use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::process::Command;

use otterkeeper_client::Tls;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Cluster, Process, Request, binary, http, metric, otterkeeper, skip_unless_linux, wait_until,
};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpSocket;

/// Whether a server knows its resident memory on this system.
const REPORTS_MEMORY: bool = cfg!(target_os = "linux");

/// Runs the command line in the background.
fn background(args: &[&str]) -> Process {
    Process::logged(args[0], Command::new(binary()).args(args))
}

/// The JSON that a server answers; null without an answer.
pub(crate) fn ask(server: &str, path: &str) -> Value {
    let answer = http(server, "GET", path).unwrap_or_default().1;
    serde_json::from_str(&answer).unwrap_or_default()
}

pub(crate) fn list<'a>(json: &'a Value, key: &str) -> &'a [Value] {
    json[key].as_array().map_or(&[], Vec::as_slice)
}

/// The states of the members that a server shows, in the order of their IDs.
fn states(cluster: &Value) -> Vec<&str> {
    let members = list(cluster, "members").iter();
    members
        .filter_map(|member| member["state"].as_str())
        .collect()
}

/// The reasons of the changes that a member had.
fn reasons(member: &Value) -> Vec<&str> {
    let changes = list(&member["report"], "changes").iter();
    changes
        .filter_map(|change| change["why"].as_str())
        .collect()
}

/// The events of a cluster, one after the other.
struct Stream(BufReader<TcpStream>);

impl Stream {
    fn open(server: &str) -> Self {
        Self(Self::request(server).open().expect("it answers").1)
    }

    fn request(server: &str) -> Request {
        Request::new(server, "GET /api/v1/cluster").headers(["Accept: text/event-stream"])
    }

    /// The next event; `None` at the end of the stream.
    fn next(&mut self) -> Option<Value> {
        loop {
            let mut line = String::new();
            // A server that ends may cut the connection.
            match self.0.read_line(&mut line) {
                Ok(0) | Err(_) => return None,
                Ok(_) => {}
            }
            if let Some(event) = line.strip_prefix("data: ") {
                return Some(serde_json::from_str(event).expect("it is JSON"));
            }
        }
    }

    /// The first event that is as wanted.
    #[track_caller]
    fn until(&mut self, what: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
        wait_until(what, || self.next().expect("the stream goes on"), is_wanted)
    }
}

pub(crate) fn all_run(cluster: &Value) -> bool {
    states(cluster) == ["running"; 3]
}

#[test]
fn each_member_shows_all() {
    let cluster = Cluster::start_with(3, &["--election-min-ms=1600", "--election-spread-ms=300"]);
    let leader = cluster.wait_for_leader() as u64 + 1;
    for number in 0..3 {
        let server = &cluster.member(number).http;
        // Pings measure the links, though not in the first moment.
        let is_measured = |link: &Value| link["round_trip_us"].as_u64() > Some(0);
        let is_settled = |member: &Value| {
            let report = &member["report"];
            report["leader"] == leader && list(report, "links").iter().all(is_measured)
        };
        let shown = wait_until(
            "all members report the leader and measured links",
            || ask(server, "/api/v1/cluster"),
            |shown| all_run(shown) && list(shown, "members").iter().all(is_settled),
        );
        assert_eq!(shown["id"], number as u64 + 1);
        assert_eq!(
            shown["settings"]["election_timeout_ms"],
            json!([1600, 1900])
        );
        for member in list(&shown, "members") {
            let report = &member["report"];
            let leads = member["id"] == leader;
            assert_eq!(report["role"] == "leader", leads);
            assert_eq!(reasons(member).contains(&"won"), leads, "{member}");
            let has_memory = report["memory_bytes"].as_u64() > Some(1 << 20);
            assert_eq!(has_memory, REPORTS_MEMORY, "{report}");
            let links = list(report, "links");
            assert_eq!(links.len(), 2);
            for link in links {
                assert_eq!(link["up"], true);
                assert_eq!(link["matched"].is_string(), leads, "{link}");
            }
        }
    }
}

#[test]
fn a_killed_member_is_shown_while_the_stream_goes_on() {
    let mut cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    let viewed = (leader + 1) % 3;
    let mut stream = Stream::open(&cluster.member(viewed).http);
    stream.until("all members run", all_run);
    cluster.kill(leader);
    let shown = stream.until("the killed leader is replaced", |shown| {
        let mut members = list(shown, "members").iter();
        let leads = |member: &Value| member["report"]["role"] == "leader";
        states(shown)[leader] == "unreachable" && members.any(leads)
    });
    let members = list(&shown, "members");
    let lost = &members[leader];
    assert!(lost["why"].as_str().is_some_and(|why| !why.is_empty()));
    assert_eq!(lost["report"], Value::Null);
    let next = members
        .iter()
        .find(|member| member["report"]["role"] == "leader")
        .expect("another one leads");
    let reasons = reasons(next);
    assert!(
        reasons.ends_with(&["election_timeout", "pre_vote_won", "won"]),
        "{reasons:?}"
    );
    cluster.run(leader);
    stream.until("all members run", all_run);
    // A server that stops ends the stream.
    cluster.stop(viewed);
    assert!((0..100).any(|_| stream.next().is_none()));
}

#[test]
fn sessions_and_watches_are_found_at_every_member() {
    let cluster = Cluster::start(3);
    let [first, second] = [0, 1].map(|number| cluster.member(number).http.clone());
    let watch = |path: &str, server: &str| background(&["watch", "-r", path, "--server", server]);
    let _watching = [watch("/app/one", &first), watch("/application", &second)];
    let watches = |query: &str| ask(&first, &format!("/api/v1/watches{query}"));
    wait_until(
        "both watches are set",
        || watches(""),
        |found| list(found, "watches").len() == 2,
    );

    let found = watches("?path=/app");
    let [watched] = list(&found, "watches") else {
        panic!("{found}");
    };
    assert_eq!(
        (&watched["path"], &watched["member"]),
        (&json!("/app/one"), &json!(1))
    );
    assert_eq!(watched["kind"], "persistent_recursive");
    assert_eq!(list(&found, "missing"), [] as [Value; 0]);
    let (session, address) = (watched["session"].as_str(), watched["address"].as_str());
    let (session, address) = (session.expect("a text"), address.expect("a text"));
    for query in [format!("?session={session}"), format!("?address={address}")] {
        assert_eq!(
            list(&watches(&query), "watches"),
            core::slice::from_ref(watched),
            "{query}"
        );
    }
    assert_eq!(list(&watches("?address=127.0.0.1"), "watches").len(), 2);
    assert_eq!(list(&watches("?address=10.0.0.7"), "watches").len(), 0);
    let cut = watches("?limit=1");
    assert_eq!(
        (list(&cut, "watches").len(), &cut["more"]),
        (1, &json!(true))
    );
    let next = cut["next"].as_str().expect("there is more");
    let rest = watches(&format!("?limit=1&after={}", next.replace(' ', "%20")));
    assert_eq!(
        [&rest["more"], &rest["next"]],
        [&json!(false), &json!(null)]
    );
    let pages = [&cut, &rest]
        .into_iter()
        .flat_map(|page| list(page, "watches"));
    assert!(pages.eq(list(&watches(""), "watches")));
    assert_eq!(watches("?after=x")["error"], "BAD_REQUEST");

    let sessions = |query: &str| ask(&second, &format!("/api/v1/sessions{query}"));
    let all = sessions("");
    assert_eq!(list(&all, "sessions").len(), 2, "{all}");
    let served = sessions("?member=1");
    let [served] = list(&served, "sessions") else {
        panic!("{served}");
    };
    assert_eq!(
        (&served["id"], &served["watches"]),
        (&json!(session), &json!(1))
    );
    let pages = [
        sessions("?limit=1"),
        sessions(&format!(
            "?limit=1&after={}",
            list(&all, "sessions")[0]["id"].as_str().unwrap()
        )),
    ];
    assert_eq!([&pages[0]["more"], &pages[1]["more"]], [true, false]);
    let pages = pages.iter().flat_map(|page| list(page, "sessions"));
    assert!(pages.eq(list(&all, "sessions")));
    for wrong in ["?limit=0", "?after=x", "?address=here", "?adress=1"] {
        assert_eq!(sessions(wrong)["error"], "BAD_REQUEST", "{wrong}");
    }
}

#[test]
fn metrics_follow_a_load() {
    let cluster = Cluster::start(2);
    let [first, second] = [0, 1].map(|number| cluster.member(number).http.clone());
    let zk = &cluster.member(0).zk;
    let _load = background(&["bench", "--zk", zk, "--seconds=600", "-c=2", "--reads=50"]);
    let last = |metrics: &Value, name: &str| list(metrics, name).last().and_then(Value::as_f64);
    // Another member passes them on.
    let metrics = wait_until(
        "the first member's figures show writes",
        || ask(&second, "/api/v1/figures?member=1"),
        |metrics| last(metrics, "writes") > Some(1.0),
    );
    assert_eq!(ask(&first, "/api/v1/figures")["id"], 1);
    for name in ["reads", "write_ms", "write_p99_ms", "read_ms", "sync_ms"] {
        assert!(last(&metrics, name) > Some(0.0), "{name}: {metrics}");
    }
    let has_memory = last(&metrics, "memory_bytes") > Some(0.0);
    assert_eq!(has_memory, REPORTS_MEMORY, "{metrics}");
    assert_eq!(
        (&metrics["id"], &metrics["every_s"]),
        (&json!(1), &json!(10))
    );
    // Each member takes its first sample of metrics by its own clock.
    let idle = wait_until(
        "the second member has figures",
        || ask(&first, "/api/v1/figures?member=2"),
        |metrics| last(metrics, "writes").is_some(),
    );
    assert_eq!(last(&idle, "writes"), Some(0.0), "{idle}");
    assert_eq!(list(&idle, "write_ms").last(), Some(&Value::Null));
}

#[test]
fn a_viewer_that_does_not_read_is_dropped() {
    if skip_unless_linux("TCP_USER_TIMEOUT") {
        return;
    }
    let cluster = Cluster::start(1);
    let server = &cluster.member(0).http;
    let open_files = || metric(server, "open_files");
    // A single sample may count a connection that is still being closed, or miss the log segment
    // that a new server is still preparing. The median ignores both.
    let mut samples = [(); 21].map(|()| {
        std::thread::sleep(Duration::from_millis(100));
        open_files()
    });
    samples.sort_unstable();
    let before = samples[samples.len() / 2];
    assert!(before.is_some());
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let silent = runtime.expect("it starts").block_on(async {
        let socket = TcpSocket::new_v4()?;
        socket.set_recv_buffer_size(1 << 10)?;
        let address = server.parse().expect("an address");
        let mut stream = socket.connect(address).await?;
        let request = Stream::request(server).http_1_1();
        let head = request.headers(["Connection: keep-alive"]).head();
        stream.write_all(head.as_bytes()).await?;
        stream.into_std()
    });
    let silent = silent.expect("it connects");
    wait_until("the viewer is connected", open_files, |now| before < *now);
    wait_until("the viewer is dropped", open_files, |now| *now <= before);
    drop(silent);
}

/// The JSON that a server with TLS answers to a client with this certificate.
fn ask_encrypted(server: &str, tls: &Tls, path: &str, headers: &[&str]) -> Value {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let request = Request::new(server, &format!("GET {path}")).headers(headers);
    let reply = runtime
        .expect("it starts")
        .block_on(request.send_with(Some(tls)));
    let body = reply.map(|reply| reply.body).unwrap_or_default();
    serde_json::from_str(&body).unwrap_or_default()
}

#[test]
fn protected_members_tell_each_other_and_guard_their_clients() {
    let credentials = Credentials::make("gathered");
    let mut flags = credentials.flags();
    flags.extend([
        "--tls-client-auth=need".to_owned(),
        "--admin-only=status".to_owned(),
    ]);
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let cluster = Cluster::launch(3, &flags);
    let tls = credentials
        .tls()
        .certificate(credentials.path("ann.pem"), credentials.path("ann-key.pem"));
    let server = &cluster.member(1).http;
    let token = &["Authorization: Bearer known to administrators"];
    let shown = || ask_encrypted(server, &tls, "/api/v1/cluster", token);
    wait_until("all members run", shown, all_run);
    let watches = ask_encrypted(server, &tls, "/api/v1/watches", token);
    assert_eq!(watches["missing"], json!([]), "{watches}");
    for path in ["cluster", "figures", "sessions", "watches"] {
        let refused = ask_encrypted(server, &tls, &format!("/api/v1/{path}"), &[]);
        assert!(refused["error"].is_string(), "{path}: {refused}");
    }
    assert!(
        !otterkeeper(&["get", "/", "--server", server])
            .status
            .success()
    );
}
