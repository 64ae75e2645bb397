//! What the logs must never hold: secrets, clients' data, and fields that a client has made up.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use otterkeeper_tests::process::{temp_folder, wait_until};
use serde_json::Value;
use zookeeper_client::{Acls, CreateMode};

use super::{ANN, Credentials, DATA, SUPER, Server, TOKEN, block_on, secured};

/// A text as it is, and as libraries print bytes.
fn spellings(text: &str) -> [String; 4] {
    let hex = text.bytes().map(|byte| format!("{byte:02x}")).collect();
    let list = format!("{:?}", text.as_bytes());
    let list = list.trim_matches(['[', ']']).to_owned();
    [text.to_owned(), BASE64.encode(text), hex, list]
}

#[test]
fn no_log_level_prints_secrets_or_data() {
    let folder = temp_folder();
    let audit = folder.path().join("audit");
    let credentials = Credentials::make("logs");
    let mut server = Server::start_with_tls(
        &[
            "--log-level=trace",
            &format!("--audit-log={}", audit.display()),
            &format!("--admin-token={TOKEN}"),
            "--member-secret=known-to-members",
            "--sasl-user=bob:sasl-password",
        ],
        &credentials,
    );
    // A second member, so that the data passes between members too.
    let second = server.cluster.join();
    server.cluster.wait_until_up(second);
    let url = format!("ws://{}", server.cluster.member(second).http);
    let add = || server.run(&["cluster", "add", "2", &url, "--admin-token", TOKEN]);
    wait_until("member 2 is added", add, |(done, _)| *done);

    let (done, output) = server.run(&["set", "/app", DATA, "--auth", &format!("digest:{ANN}")]);
    assert!(done, "{output}");
    let connected = block_on(async {
        let ann = server.user(ANN);
        let set = format!(r#","path":"/app","data":"{DATA}""#);
        assert!(ann.operation("set", &set).await.unwrap().contains("stat"));
        let malformed = format!(r#","{DATA}":"{ANN}""#);
        assert!(
            ann.operation("get", &malformed)
                .await
                .unwrap()
                .contains("BAD_REQUEST")
        );
        assert_eq!(
            server.token(TOKEN).http("POST /api/v1/backup", "").await.0,
            200
        );
        assert_eq!(
            server.user(SUPER).http("POST /api/v1/backup", "").await.0,
            200
        );
        assert_eq!(
            server
                .token("mistyped-token")
                .http("POST /api/v1/backup", "")
                .await
                .0,
            401
        );
        let zk = secured(&credentials).secure_connect(&ann.zk).await.unwrap();
        zk.auth("digest", ANN.as_bytes()).await.unwrap();
        let options = CreateMode::Persistent.with_acls(Acls::creator_all());
        zk.create("/own", DATA.as_bytes(), &options).await.unwrap();
        assert_eq!(zk.get_data("/own").await.unwrap().0, DATA.as_bytes());
        ann.operation("connect", "").await.unwrap()
    });
    let connected: Value = serde_json::from_str(&connected).unwrap();
    let read = || fs::read_to_string(&audit).unwrap();
    let mut logs = wait_until("the last change is audited", read, |log| {
        log.contains("/own")
    });
    for number in 0..2 {
        server.cluster.stop(number);
        logs += &server.cluster.log(number);
    }
    assert!(logs.contains("DEBUG"), "the level is in force");
    for secret in [
        DATA,
        TOKEN,
        ANN,
        SUPER,
        "her-password",
        "his-password",
        "sasl-password",
        "mistyped-token",
        "known-to-members",
        connected["ok"]["password"].as_str().unwrap(),
    ] {
        for spelling in spellings(secret) {
            let line = logs.lines().find(|line| line.contains(&spelling));
            assert_eq!(line, None, "{secret}");
        }
    }
}

#[test]
fn the_audit_log_has_true_fields_names_and_outcomes() {
    let folder = temp_folder();
    let audit = folder.path().join("audit");
    let flag = format!("--audit-log={}", audit.display());
    let server = Server::start(&[&flag, "--admin-token", TOKEN]);
    block_on(async {
        let eve = server.user("eve\tip=10.9.9.9\nforged:password");
        let create = r#""path":"/job-","mode":"persistent_sequential""#;
        eve.operation("create", &format!(",{create}")).await;
        let ops = format!(r#","ops":[{{"op":"check","path":"/"}},{{"op":"create",{create}}}]"#);
        server.stranger.operation("multi", &ops).await;
        let acl = r#","path":"/app","acl":[{"perms":31,"scheme":"digest","id":"a\tb=c:d"}]"#;
        server.stranger.operation("set_acl", acl).await;
        eve.http("DELETE /api/v1/members/9", "").await;
        server
            .token(TOKEN)
            .http("DELETE /api/v1/members/9", "")
            .await;
        server.user(SUPER).http("GET /api/v1/flight", "").await;
    });
    let read = || fs::read_to_string(&audit).unwrap();
    let log = wait_until("all is audited", read, |log| {
        log.ends_with("flight\tresult=success\n")
    });
    let lines = log.lines().skip_while(|line| !line.contains("eve"));
    let lines = lines.map(|line| line.split_once("user=127.0.0.1").unwrap().1);
    let lines = lines.map(|line| line.replace("\tip=127.0.0.1\toperation=", " "));
    let (eve, kind) = (
        r",eve\u{9}ip=10.9.9.9\u{a}forged",
        "znode_type=persistent_sequential",
    );
    let expected = [
        &format!("{eve} create\tznode=/job-0000000001\t{kind}\tresult=success"),
        &format!(" create\tznode=/job-0000000002\t{kind}\tresult=success"),
        " setAcl\tznode=/app\tacl=digest:a\\u{9}b=c:x:cdrwa\tresult=success",
        &format!("{eve} DELETE /api/v1/members/9\tresult=failure"),
        ",admin-token DELETE /api/v1/members/9\tresult=invoked",
        ",admin-token DELETE /api/v1/members/9\tresult=failure",
        ",super GET /api/v1/flight\tresult=invoked",
        ",super GET /api/v1/flight\tresult=success",
    ];
    assert_eq!(lines.collect::<Vec<_>>(), expected);
}
