//! What scripts rely on: fresh reads, conditions, long polls and registrations that expire.

use core::time::Duration;
use std::io::Write;
use std::net::TcpStream;
use std::thread::scope;

use otterkeeper_client::{Client, ConnectOptions};
use otterkeeper_tests::process::{
    Cluster, Reply, Request, metric, otterkeeper, wait_for_success, wait_until,
};

use tokio::time::timeout;

use super::{ask, check};
use crate::server::guards::run;

/// One member's znodes.
#[derive(Clone, Copy)]
struct Znodes<'a>(&'a str);

impl Znodes<'_> {
    fn send(self, line: &str, header: &str, body: &str, code: u16) -> Reply {
        let line = line.replacen(' ', " /api/v1/znodes", 1);
        let headers = Vec::from_iter((!header.is_empty()).then_some(header));
        check(self.0, &line, &headers, body.as_bytes(), code)
    }

    fn committed(self) -> u64 {
        let status = ask(self.0, "GET /api/v1/status", &[], b"").json();
        status["committed"].as_str().unwrap().parse().unwrap()
    }

    fn wait_for_watches(self, count: usize) {
        let watches = || ask(self.0, "GET /api/v1/watches", &[], b"").json();
        let found = || watches()["watches"].as_array().map(Vec::len);
        wait_until("the polls' watches", found, |found| *found == Some(count));
    }

    /// The response to a poll, during which `change` runs.
    fn poll(self, path: &str, header: &str, code: u16, change: impl FnOnce()) -> Reply {
        self.wait_for_watches(0);
        scope(|threads| {
            let line = format!("GET {path}&wait=20s");
            let poll = threads.spawn(move || self.send(&line, header, "", code));
            self.wait_for_watches(1);
            change();
            poll.join().unwrap()
        })
    }
}

fn condition(name: &str, reply: &Reply) -> String {
    let tag = reply
        .head
        .lines()
        .find_map(|line| line.strip_prefix("etag: "));
    format!("{name}: {}", tag.expect("an ETag"))
}

#[test]
fn a_read_sees_the_last_write_and_only_that_write_is_logged() {
    let cluster = Cluster::start(3);
    let member = |number: usize| Znodes(&cluster.member(number % 3).http);
    member(0).send("PUT /flag", "", "", 201);
    let leader = member(cluster.wait_for_leader());
    let before = leader.committed();
    for number in 0..60 {
        member(number).send("PUT /flag", "", &number.to_string(), 200);
        let read = member(number / 3).send("GET /flag?raw", "", "", 200);
        assert_eq!(read.body, number.to_string());
    }
    // An election adds an entry, and a member that lags may try to create the znode.
    assert!(leader.committed() - before < 70);
    let bytes = || metric(leader.0, "log_bytes").unwrap();
    let before = bytes();
    leader.send("PUT /flag", "", &"x".repeat(500_000), 200);
    assert!(bytes() - before < 600_000);
    leader.send("GET /flag?local", "", "", 200);
    leader.send("GET /flag?local&latest", "", "", 400);
}

#[test]
fn an_etag_matches_neither_a_new_znode_nor_another_list() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    let first = condition(
        "If-Match",
        &znodes.send("PUT /lock", "If-None-Match: *", "", 201),
    );
    znodes.send("DELETE /lock", &first, "", 204);
    let second = condition(
        "If-Match",
        &znodes.send("PUT /lock", "If-None-Match: *", "", 201),
    );
    znodes.send("DELETE /lock", &first, "", 412);
    znodes.send("PUT /lock", &first, "", 412);

    let list = condition("If-Match", &znodes.send("GET /lock?children", "", "", 200));
    znodes.send("PUT /lock/child", "", "", 201);
    znodes.send("PUT /lock", &list, "", 412);
    znodes.send("PUT /lock", &second, "", 200);
    znodes.send("PUT /lock", "If-Match: \"1\"", "", 200);
}

#[test]
fn an_etag_matches_no_other_value_after_a_restore() {
    let mut cluster = Cluster::start(1);
    let server = cluster.member(0).http.clone();
    let znodes = Znodes(&server);
    znodes.send("PUT /a", "", "saved", 201);
    let backup = cluster.folder().join("backup").display().to_string();
    wait_for_success(&["backup", &backup, "--server", &server]);
    let lost = znodes.send("PUT /a", "", "lost", 200);

    cluster.stop(0);
    cluster.wipe(0, false);
    let data = format!("--data={}", cluster.data(0).display());
    wait_for_success(&["restore", "--no-wait", &backup, "--id=1", &data]);
    cluster.run(0);
    cluster.wait(0);
    let new = znodes.send("PUT /a", "", "new", 200);
    assert_eq!(
        new.json()["stat"]["version"],
        lost.json()["stat"]["version"]
    );
    znodes.send("PUT /a", &condition("If-Match", &lost), "", 412);
    znodes.send(
        "GET /a?wait=20s",
        &condition("If-None-Match", &lost),
        "",
        200,
    );
}

#[test]
fn an_etag_from_before_feature_level_7_matches_nothing() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    let stat = znodes.send("PUT /a", "", "", 201).json()["stat"].take();
    let old = format!("\"0.{}\"", stat["czxid"].as_str().unwrap());
    znodes.send("PUT /a", &format!("If-Match: {old}"), "", 412);
    znodes.send("DELETE /a", &format!("If-Match: {old}"), "", 412);
    znodes.send("GET /a?wait=20s", &format!("If-None-Match: {old}"), "", 200);
}

#[test]
fn the_etag_of_a_quotas_usage_follows_its_data() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    znodes.send("PUT /a", "", "", 201);
    assert!(
        otterkeeper(&["setquota", "-n", "9", "/a", "--server", znodes.0])
            .status
            .success()
    );
    let usage = || {
        condition(
            "",
            &znodes.send("GET /zookeeper/quota/a/zookeeper_stats?raw", "", "", 200),
        )
    };
    let before = usage();
    znodes.send("PUT /a/b", "", "", 201);
    assert_ne!(usage(), before);
}

#[test]
fn an_empty_name_does_not_reach_the_parent_and_no_cache_keeps_a_znode() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    znodes.send("PUT /app", "", "kept", 201);
    for line in ["PUT /app/", "PUT /app%2F", "DELETE /app/"] {
        assert!(znodes.send(line, "", "", 400).body.contains("slash"));
    }
    assert_eq!(ask(znodes.0, "PUT /api/v1/znodes/", &[], b"lost").code, 405);
    assert_eq!(znodes.send("GET /app/?raw", "", "", 200).body, "kept");
    for (line, code) in [
        ("GET /app", 200),
        ("GET /app?children", 200),
        ("GET /none", 404),
    ] {
        assert!(
            znodes
                .send(line, "", "", code)
                .head
                .contains("cache-control: no-store")
        );
    }
}

#[test]
fn a_poll_misses_no_change() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    let known = |reply: &Reply| condition("If-None-Match", reply);
    let put = |line, body, code| drop(znodes.send(line, "", body, code));
    let missing = znodes.send("GET /a?raw&wait=20s", "If-None-Match: \"start\"", "", 404);
    let one = znodes.poll("/a?raw", &known(&missing), 200, || {
        put("PUT /a", "one", 201)
    });
    assert_eq!(one.body, "one");
    znodes.send("GET /a?raw&wait=50ms", &known(&one), "", 304);
    put("PUT /a", "two", 200);
    assert_eq!(
        znodes
            .send("GET /a?raw&wait=20s", &known(&one), "", 200)
            .body,
        "two"
    );

    let names = znodes.send("GET /a?children", "", "", 200);
    let names = znodes.poll("/a?children", &known(&names), 200, || {
        put("PUT /a/b", "", 201)
    });
    assert_eq!(names.json()["names"][0], "b");
    let page = znodes.send("GET /a?children&data", "", "", 200);
    let page = znodes.poll("/a?children&data", &known(&page), 200, || {
        put("PUT /a/b", "new", 200);
    });
    assert_eq!(page.json()["znodes"][0]["data"]["text"], "new");
    let child = znodes.send("GET /a/b", "", "", 200);
    znodes.poll("/a/b?raw", &known(&child), 404, || {
        put("DELETE /a/b", "", 204)
    });
    assert_eq!(znodes.send("GET /a?raw&wait=50ms", "", "", 200).body, "two");
    for query in [
        "wait=30",
        "wait=1h",
        "wait=1s&local",
        "data",
        "children&after=a",
    ] {
        znodes.send(&format!("GET /a?{query}"), "", "", 400);
    }
}

#[test]
fn a_poll_counts_as_a_request_until_its_client_leaves() {
    let cluster = Cluster::start_with(1, &["--connections-per-address=1"]);
    let znodes = Znodes(&cluster.member(0).http);
    let poll = Request::new(znodes.0, "GET /api/v1/znodes/a?wait=60s").http_1_1();
    let mut stream = TcpStream::connect(znodes.0).unwrap();
    stream.write_all(poll.head().as_bytes()).unwrap();
    znodes.wait_for_watches(1);
    znodes.send("GET /a", "", "", 429);
    drop(stream);
    znodes.wait_for_watches(0);
    znodes.send("GET /a", "", "", 404);
}

#[test]
fn a_registration_expires_and_never_becomes_permanent() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    znodes.send("PUT /web/long?parents&ttl=1h", "", "old", 201);
    znodes.send("PUT /web/long?parents&ttl=1h", "", "new", 200);
    znodes.send("PUT /web/long?ttl=2h", "", "", 409);
    znodes.send("PUT /web?ttl=1h", "", "", 409);
    let (server, acl) = (znodes.0, "world:anyone:r");
    assert!(
        otterkeeper(&["create", "/kept", "", acl, "--server", server])
            .status
            .success()
    );
    znodes.send("PUT /kept?ttl=1h", "", "", 403);
    znodes.send("PUT /web/none?ttl=1h", "If-Match: *", "", 412);
    znodes.send("PUT /web/none?ttl=0s", "", "", 400);
    let short = znodes.send("PUT /web/short?ttl=200ms", "", "", 201);
    znodes.send(
        "GET /web/short?wait=20s",
        &condition("If-None-Match", &short),
        "",
        404,
    );
    let page = znodes.send("GET /web?children&data", "", "", 200).json();
    assert_eq!(page["znodes"][0]["data"]["text"], "new");
    let rest = znodes
        .send("GET /web?children&data&after=long", "", "", 200)
        .json();
    assert_eq!(
        (&rest["znodes"], &rest["more"]),
        (&serde_json::json!([]), &false.into())
    );
}

#[test]
fn a_renewal_wakes_no_poll_and_no_reader_of_the_group() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    let renew = |address, code| {
        znodes.send("PUT /web/a__party__?parents&ttl=1h", "", address, code);
    };
    let change = |address| {
        (0..20).for_each(|_| renew("old", 200));
        renew(address, 200);
    };
    renew("old", 201);
    let page = znodes.send("GET /web?children&data", "", "", 200);
    let known = condition("If-None-Match", &page);
    renew("old", 200);
    znodes.send("GET /web?children&data", &known, "", 304);
    let page = znodes.poll("/web?children&data", &known, 200, || change("new"));
    assert_eq!(page.json()["znodes"][0]["data"]["text"], "new");
    renew("old", 200);
    let known = condition(
        "If-None-Match",
        &znodes.send("GET /web/a__party__", "", "", 200),
    );
    let one = znodes.poll("/web/a__party__?raw", &known, 200, || {
        // Once this read is answered, so is the poll's first one, which was confirmed before.
        znodes.send("GET /web", "", "", 200);
        change("newer");
    });
    assert_eq!(one.body, "newer");

    renew("old", 200);
    run(async {
        let client = Client::connect(ConnectOptions::new([znodes.0])).await;
        let mut group = client.unwrap().members("/web");
        assert_eq!(group.next_event().await.unwrap()[0].data, "old");
        for _ in 0..20 {
            renew("old", 200);
            let woken = timeout(Duration::from_millis(10), group.next_event()).await;
            assert!(woken.is_err());
        }
        renew("new", 200);
        assert_eq!(group.next_event().await.unwrap()[0].data, "new");
    });
}

#[test]
fn conditions_accept_lists_and_the_tags_of_proxies() {
    let cluster = Cluster::start(1);
    let znodes = Znodes(&cluster.member(0).http);
    znodes.send("PUT /a", "If-Match: \"none\"", "", 201);
    znodes.send("PUT /a", "If-Match: \"none\"", "", 412);
    for form in ["\"TAG\"", "W/\"TAG\"", "\"TAG-gzip\"", "\"m1\", \"TAG\","] {
        let tag = condition("", &znodes.send("GET /a", "", "", 200));
        let tags = form.replace("TAG", tag.trim_matches([':', ' ', '"']));
        let (known, wanted) = (
            format!("If-None-Match: {tags}"),
            format!("If-Match: {tags}"),
        );
        znodes.send("GET /a", &known, "", 304);
        let changed = znodes.poll("/a?raw", &known, 200, || {
            znodes.send("PUT /a", &wanted, form, 200);
        });
        assert_eq!(changed.body, form);
        znodes.send("PUT /a", &wanted, "", 412);
        znodes.send("DELETE /a", &wanted, "", 412);
    }
    znodes.send("GET /a", "If-None-Match: *", "", 304);
    znodes.poll("/a?raw", "If-None-Match: *", 404, || {
        znodes.send("DELETE /a", "If-Match: \"1\", \"4\"", "", 204);
    });
    let unquoted = znodes.send("GET /a?wait=1s", "If-None-Match: m7", "", 400);
    assert!(unquoted.body.contains("quotes"));
}

#[test]
fn a_missing_login_is_asked_for() {
    let cluster = Cluster::start_with(1, &["--enforce-auth=digest"]);
    let read = Request::new(&cluster.member(0).http, "GET /api/v1/znodes/a");
    let reply = read.send().unwrap();
    assert_eq!(reply.code, 401);
    assert!(
        reply
            .head
            .to_lowercase()
            .contains("www-authenticate: basic")
    );
}

#[test]
fn a_znode_that_appears_with_the_demanded_version_is_no_bad_version() {
    let cluster = Cluster::start(1);
    let server = &cluster.member(0).http;
    scope(|threads| {
        let creator = threads.spawn(|| {
            for _ in 0..300 {
                ask(server, "PUT /api/v1/znodes/a", &["If-None-Match: *"], b"");
            }
        });
        while !creator.is_finished() {
            let reply = ask(server, "DELETE /api/v1/znodes/a", &["If-Match: \"0\""], b"");
            assert!(!reply.body.contains("BAD_VERSION"), "{}", reply.body);
        }
    });
}
