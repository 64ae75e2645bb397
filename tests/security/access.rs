//! Who may do what: every route, four-letter word and operation, under each security setting,
//! against a real server.

mod caller;
mod doors;
mod outputs;

use std::collections::BTreeSet;

use otterkeeper_core::node::digest_id;
use otterkeeper_server::security::local_token;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, free_address, otterkeeper, wait_until};

use self::caller::Caller;
use self::doors::Gives::{
    self, Administration, Clients, Everything, Metrics, Nothing, Page, Reconfig, Session, Status,
    Znodes,
};
use self::doors::{OPERATIONS, ROUTES, WORDS};
use crate::zookeeper::foreign::secured;

const TOKEN: &str = "known-to-administrators";
const ANN: &str = "ann:her-password";
const SUPER: &str = "super:his-password";
/// The data of `/app`.
const DATA: &str = "precious-data";

/// What a server with administrators refuses to all others.
const GUARDED: &[Gives] = &[Clients, Reconfig, Administration, Everything];

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().build().unwrap().block_on(future)
}

/// A server with the znode `/app`, and a caller without credentials.
struct Server {
    stranger: Caller,
    allows_all_words: bool,
    cluster: Cluster,
}

impl Server {
    fn start(flags: &[&str]) -> Self {
        Self::start_as(flags, &Caller::default())
    }

    /// Starts a server with TLS for the clients that want it.
    fn start_with_tls(flags: &[&str], credentials: &Credentials) -> Self {
        let all = credentials.flags();
        let tls = all.iter().filter(|flag| flag.starts_with("--tls"));
        let tls = Vec::from_iter(tls.map(String::as_str));
        Self::start(&[flags, &tls, &["--allow-plain=clients"]].concat())
    }

    /// Starts a server that `owner` can reach.
    fn start_as(flags: &[&str], owner: &Caller) -> Self {
        let digest = format!("--super-digest={}", digest_id(SUPER));
        let cluster = Cluster::launch(1, &[flags, &["--reconfig", &digest]].concat());
        let stranger = Caller {
            http: cluster.member(0).http.clone(),
            zk: cluster.member(0).zk.clone(),
            ..owner.clone()
        };
        let listens = || std::net::TcpStream::connect(&stranger.http).is_ok();
        wait_until("the server listens", listens, |listens| *listens);
        let server = Self {
            stranger,
            allows_all_words: flags.contains(&"--four-letter-words=*"),
            cluster,
        };
        let ann = server.user(ANN);
        assert_eq!(block_on(ann.http("GET /readyz", "")).0, 200);
        assert_eq!(block_on(ann.http("PUT /api/v1/znodes/app", DATA)).0, 201);
        server
    }

    fn user(&self, user: &'static str) -> Caller {
        Caller {
            user: Some(user),
            ..self.stranger.clone()
        }
    }

    fn token(&self, token: &'static str) -> Caller {
        Caller {
            token: Some(token),
            ..self.stranger.clone()
        }
    }

    /// A caller with the local token, on the port that accepts it.
    fn owner(&self, http: &str) -> Caller {
        let header = local_token::authorization(http.parse().unwrap(), "/api/v1/backup").unwrap();
        let token = header.strip_prefix("Bearer ").unwrap().to_owned();
        Caller {
            http: http.to_owned(),
            ..self.token(token.leak())
        }
    }

    /// Runs the command line: whether it succeeded, and what it said.
    fn run(&self, args: &[&str]) -> (bool, String) {
        let output = otterkeeper(&[args, &["--server", &self.stranger.http]].concat());
        let printed = String::from_utf8([output.stdout, output.stderr].concat());
        (output.status.success(), printed.unwrap())
    }

    /// Tries every route, four-letter word and operation as a non-administrator. Exactly those that
    /// expose something in `refused` must be refused.
    #[track_caller]
    fn walk(&self, caller: &Caller, refused: &[Gives]) {
        let wrong = block_on(self.wrong_doors(caller, false, refused));
        assert!(wrong.is_empty(), "{caller:?}\n{}", wrong.join("\n"));
    }

    /// As `walk`, for an administrator, who gets AdminServer commands whatever `four-letter-words`
    /// says.
    #[track_caller]
    fn walk_as_administrator(&self, caller: &Caller, refused: &[Gives]) {
        let wrong = block_on(self.wrong_doors(caller, true, refused));
        assert!(wrong.is_empty(), "{caller:?}\n{}", wrong.join("\n"));
    }

    async fn wrong_doors(&self, caller: &Caller, is_admin: bool, refused: &[Gives]) -> Vec<String> {
        let mut wrong = Vec::new();
        let mut check = |door: &str, should_open: bool, (is_open, answer): (bool, String)| {
            let leaks = !should_open && answer.contains(DATA);
            if is_open != should_open || leaks {
                wrong.push(format!("{door} should open: {should_open}; {answer:.300}"));
            }
        };
        let may = |gives: &Gives| !refused.contains(gives);
        for (route, gives) in ROUTES {
            let (is_open, answer) = try_route(caller, &request_to(route)).await;
            // The busiest paths come without their data.
            let has_data = *gives == Everything && !route.ends_with("/top");
            let must_show = has_data || route.ends_with("/export");
            let is_open = is_open && (!must_show || answer.contains(DATA));
            check(route, may(gives), (is_open, answer));
        }
        for (word, command, gives, is_default) in WORDS {
            let is_listed = *is_default || self.allows_all_words;
            for method in ["GET", "POST"] {
                let Some(command) = command else { continue };
                let request = format!("{method} /commands/{command}");
                let should_open = may(gives) && (is_listed || is_admin);
                check(&request, should_open, try_route(caller, &request).await);
            }
            // A four-letter word carries no token or password, and is served on only one port.
            if caller.token.or(caller.user).is_none() && caller.http == self.stranger.http {
                let answer = caller.word(word).await;
                let is_open = !answer.is_empty() && !answer.contains("is not executed");
                check(word, may(gives) && is_listed, (is_open, answer));
            }
        }
        for (op, fields, gives) in OPERATIONS {
            let reply = caller.operation(op, fields).await.unwrap_or_default();
            assert!(!reply.contains("BAD_REQUEST"), "{op}: {reply}");
            let refusals = ["NO_AUTH", "SESSION_CLOSED_REQUIRE_SASL_AUTH"];
            let is_open =
                !reply.is_empty() && !refusals.iter().any(|refusal| reply.contains(refusal));
            check(op, may(gives), (is_open, reply));
        }
        wrong
    }
}

/// A request to a route that changes nothing of importance: there is no member 9.
fn request_to(route: &str) -> String {
    let path = match route.split_once(' ') {
        Some(("PUT" | "DELETE", _)) => "app/scratch",
        _ => "app",
    };
    let request = route.replace("* /", "GET /").replace("{*path}", path);
    request.replace("{id}", "9").replace("{command}", "ruok")
}

/// Whether a request gets past the guards, and its answer.
async fn try_route(caller: &Caller, request: &str) -> (bool, String) {
    let (status, answer) = caller.http(request, "").await;
    assert!(status < 500 && status != 405, "{request}: {answer}");
    assert_eq!(
        answer.contains(r#""admins_only":true"#),
        answer.contains(r#""message":"only administrators may"#),
        "{request}: {answer}"
    );
    let lacks_certificate = status == 400 && answer.contains("requires a client certificate");
    (!matches!(status, 401 | 403) && !lacks_certificate, answer)
}

/// The names in backticks in one column of the table with this head.
fn column(page: &'static str, head: &str, column: usize) -> BTreeSet<&'static str> {
    let (_, table) = page.split_once(head).expect("the page has the table");
    let rows = table.lines().skip(2).take_while(|row| !row.is_empty());
    let cells = rows.filter_map(|row| row.split('|').nth(column));
    let names = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2));
    names.collect()
}

/// A unit test of the server keeps the manual equal to its table.
#[test]
fn the_walk_covers_the_whole_table() {
    let manual = |at| column(include_str!("../../docs/access.md"), "| Access | HTTP", at);
    assert_eq!(manual(2), ROUTES.iter().map(|row| row.0).collect());
    assert_eq!(manual(3), WORDS.iter().map(|row| row.0).collect());
    assert_eq!(manual(4), OPERATIONS.iter().map(|row| row.0).collect());
    let mut protocol = column(include_str!("../../docs/websocket.md"), "| `op` |", 1);
    // It is part of a multi.
    protocol.remove("check");
    assert_eq!(manual(4), protocol);
}

#[test]
fn without_settings_only_the_local_token_administers() {
    let server = Server::start(&[]);
    server.walk(&server.stranger, &[Reconfig, Administration, Everything]);
    server.walk_as_administrator(&server.owner(&server.stranger.http), &[Reconfig]);
    server.walk_as_administrator(&server.user(SUPER), &[]);
}

#[test]
fn protected_znodes_close_what_would_show_them() {
    let server = Server::start(&[]);
    for path in ["/app", "/"] {
        let auth = format!("--auth=digest:{ANN}");
        let (done, output) = server.run(&["acl", "set", path, "auth::cdrwa", &auth]);
        assert!(done, "{output}");
    }
    server.walk(&server.stranger, &[GUARDED, &[Znodes]].concat());
    server.walk(&server.user(ANN), GUARDED);
    server.walk_as_administrator(&server.user(SUPER), &[]);
}

#[test]
fn enforce_auth_keeps_all_data_from_strangers() {
    let server = Server::start(&["--enforce-auth=digest"]);
    server.walk(&server.stranger, &[GUARDED, &[Session, Znodes]].concat());
    server.walk(&server.user(ANN), &[Reconfig, Administration, Everything]);
    // The guard and the handler read a query in the same way.
    for query in ["%64ata", "data=true", "data=false&data"] {
        let request = format!("GET /api/v1/flight?{query}");
        assert_eq!(block_on(server.stranger.http(&request, "")).0, 401);
    }
}

#[test]
fn a_token_makes_an_administrator() {
    let credentials = Credentials::make("token");
    let server = Server::start_with_tls(&["--admin-token", TOKEN], &credentials);
    server.walk(&server.stranger, GUARDED);
    server.walk(&server.token("wrong"), GUARDED);
    server.walk(&server.user(ANN), GUARDED);
    server.walk_as_administrator(&server.token(TOKEN), &[Reconfig]);
    server.walk_as_administrator(&server.user(SUPER), &[]);
    // This command is open, so it must not show what /api/v1/sessions refuses.
    block_on(async {
        let _client = secured(&credentials)
            .secure_connect(&server.stranger.zk)
            .await
            .unwrap();
        let (_, stats) = server.stranger.http("GET /commands/stats", "").await;
        assert!(
            stats.contains("remote_socket_address") && !stats.contains("session"),
            "{stats}"
        );
    });
}

#[test]
fn an_administrator_needs_no_login() {
    let server = Server::start(&["--admin-token", TOKEN, "--enforce-auth=digest"]);
    assert_eq!(
        block_on(server.token(TOKEN).http("GET /api/v1/znodes/app", "")).0,
        200
    );
    let file = server.cluster.folder().join("token");
    std::fs::write(&file, TOKEN).unwrap();
    let (done, output) = server.run(&["get", "/app", &format!("--auth=token:@{}", file.display())]);
    assert!(done && output.contains(DATA), "{output}");
    let status = |caller: Caller| block_on(caller.http("POST /api/v1/backup", "")).0;
    let callers = [server.token(TOKEN), server.token("wrong"), server.user(ANN)];
    assert_eq!(callers.map(status), [200, 401, 401]);
}

#[test]
fn the_token_exports_protected_znodes_on_the_port_of_administrators() {
    let port = free_address();
    let server = Server::start(&["--admin-token", TOKEN, "--admin-listen", &port]);
    let ann = format!("--auth=digest:{ANN}");
    assert!(server.run(&["acl", "set", "/app", "auth::cdrwa", &ann]).0);
    for (http, token, is_allowed) in [
        (&port, TOKEN, true),
        (&port, "wrong", false),
        (&server.stranger.http, TOKEN, false),
    ] {
        let caller = Caller {
            http: http.clone(),
            ..server.token(token)
        };
        let (_, answer) = block_on(caller.http("POST /api/v1/export?path=/app", ""));
        assert_eq!(answer.contains(DATA), is_allowed, "{http}: {answer}");
    }
    let token = format!("--auth=token:{TOKEN}");
    let output = otterkeeper(&["export", "-o", "-", "/app", &token, "--server", &port]);
    assert!(String::from_utf8_lossy(&output.stdout).contains(DATA));
}

#[test]
fn malformed_credentials_are_not_printed() {
    for (command, credentials) in [("backup", "token:hunter2"), ("get", "hunter2")] {
        let output = otterkeeper(&[command, "/a", "--auth", credentials]);
        let complaint = String::from_utf8_lossy(&output.stderr);
        assert!(
            complaint.contains("expected") && !complaint.contains("hunter2"),
            "{complaint}"
        );
    }
}

#[test]
fn four_letter_words_open_the_lists_of_clients() {
    let server = Server::start(&["--admin-token", TOKEN, "--four-letter-words=*"]);
    server.walk(&server.stranger, &[Reconfig, Administration, Everything]);
}

#[test]
fn admin_only_closes_each_part_on_both_ports() {
    for (name, part) in [("metrics", Metrics), ("status", Status), ("page", Page)] {
        let words = "--four-letter-words=*";
        let server = Server::start(&["--admin-token", TOKEN, "--admin-only", name, words]);
        server.walk(
            &server.stranger,
            &[part, Reconfig, Administration, Everything],
        );
        server.walk_as_administrator(&server.token(TOKEN), &[Reconfig]);
    }
}

#[test]
fn administration_can_have_a_port_of_its_own() {
    let port = free_address();
    let there = |caller: &Caller| Caller {
        http: port.clone(),
        ..caller.clone()
    };
    let flags = ["--admin-listen", &port, "--admin-only=metrics"];
    let closed = [GUARDED, &[Metrics]].concat();
    let server = Server::start(&flags);
    server.walk(&server.stranger, &closed);
    server.walk(&there(&server.stranger), &closed);
    server.walk_as_administrator(&server.owner(&port), &[Reconfig]);
    drop(server);

    let server = Server::start(&[&flags[..], &["--admin-token", TOKEN]].concat());
    server.walk(&there(&server.stranger), &closed);
    server.walk_as_administrator(&there(&server.token(TOKEN)), &[Reconfig]);
    let elsewhere = [Metrics, Reconfig, Administration, Everything];
    server.walk_as_administrator(&server.token(TOKEN), &elsewhere);
}

#[test]
fn certificates_admit_clients_and_make_administrators() {
    let credentials = Credentials::make("access");
    let holder = |name: &str, caller: &Caller| {
        let files = [".pem", "-key.pem"].map(|end| credentials.path(&format!("{name}{end}")));
        Caller {
            tls: Some(credentials.tls().certificate(&files[0], &files[1])),
            ..caller.clone()
        }
    };
    let flags = credentials.flags();
    let mut flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    flags.retain(|flag| flag.starts_with("--tls"));
    flags.extend([
        "--admin-cert=CN=ann",
        "--admin-only=metrics,status",
        "--tls-client-auth=need",
    ]);
    let server = Server::start_as(&flags, &holder("2", &Caller::default()));
    let closed = [GUARDED, &[Metrics, Status]].concat();
    server.walk(&server.stranger, &closed);
    server.walk_as_administrator(&holder("ann", &server.stranger), &[]);
    let anonymous = Caller {
        tls: Some(credentials.tls()),
        ..server.stranger.clone()
    };
    server.walk(
        &anonymous,
        &[&closed[..], &[Nothing, Page, Session, Znodes]].concat(),
    );
}

#[test]
fn the_manuals_command_protects_quotas() {
    let server = Server::start(&[]);
    let auth = format!("--auth=digest:{SUPER}");
    let succeeds = |args: &[&str]| {
        let (done, output) = server.run(args);
        assert!(done, "{args:?}: {output}");
        output
    };
    let fails = |args: &[&str], why: &str| {
        let (done, output) = server.run(args);
        assert!(!done && output.contains(why), "{args:?}: {output}");
    };
    // As with ZooKeeper, any client can remove a quota at first.
    succeeds(&["quota", "set", "/app", "-N", "2", &auth]);
    succeeds(&["quota", "delete", "/app"]);

    let (_, recipe) = include_str!("../../docs/access.md")
        .split_once("```sh\n")
        .unwrap();
    for line in recipe.lines().take_while(|line| *line != "```") {
        let line = line.replace("super:PASSWORD", SUPER);
        succeeds(&line.split(' ').skip(1).collect::<Vec<_>>());
    }
    let limits = "/zookeeper/quota/app/zookeeper_limits";
    for args in [
        &["quota", "delete", "/app"][..],
        &["quota", "set", "/app", "-N", "1000000"],
        &["deleteall", "/zookeeper/quota/app"],
        &["acl", "set", limits, "world:anyone:cdrwa"],
        &[
            "set",
            "/zookeeper/quota/app/zookeeper_stats",
            "count=0,bytes=0",
        ],
        &["create", "/zookeeper/quota/app/inner"],
    ] {
        fails(args, "permission denied for");
    }
    // The servers keep counting and enforcing the quota.
    succeeds(&["quota", "set", "/app", "-N", "2", &auth]);
    succeeds(&["create", "/app/one"]);
    fails(&["create", "/app/two"], "would exceed a hard quota");
    assert!(succeeds(&["quota", "get", "/app"]).contains("count=2"));
}
