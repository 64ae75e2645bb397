//! Logins at real servers: SASL, other digest algorithms, and the `ensemble` scheme.

use std::fs;
use std::process::{Command, Output};

use otterkeeper_tests::process::{Cluster, otterkeeper, python, wait_for_success, wait_until};

pub(crate) const ENSEMBLE_PROVIDER: &str =
    "authProvider.e=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider";

/// A server with these lines in its `zoo.cfg`, this JAAS file, and more flags for Java.
pub(crate) fn with_zoo_cfg(lines: &str, jaas: &str, java_flags: &str) -> Cluster {
    let mut cluster = Cluster::prepare(1, &[]);
    let folder = cluster.folder().display().to_string();
    let zoo_cfg = format!(
        "dataDir={folder}\nadmin.enableServer=false\n4lw.commands.whitelist=isro\n{lines}\n"
    );
    fs::write(format!("{folder}/zoo.cfg"), zoo_cfg).expect("there is room");
    fs::write(format!("{folder}/jaas"), jaas).expect("there is room");
    let flags = format!("-Djava.security.auth.login.config={folder}/jaas {java_flags}");
    cluster.set_variable("SERVER_JVMFLAGS", &flags);
    cluster.set_flags(vec![format!("--zoo-cfg={folder}/zoo.cfg")]);
    cluster.run_all();
    cluster.wait_all();
    cluster
}

pub(crate) fn client(address: &str, args: &[&str]) -> Command {
    let mut command = python("security/logins/client.py");
    command.arg(address).args(args);
    command
}

#[track_caller]
pub(crate) fn printed(output: Output) -> String {
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

#[track_caller]
pub(crate) fn login(address: &str, args: &[&str]) -> String {
    printed(client(address, args).output().expect("Python starts"))
}

#[track_caller]
pub(crate) fn logs(cluster: &Cluster, part: &str) {
    let what = format!("the log says {part:?}");
    wait_until(&what, || cluster.log(0), |log| log.contains(part));
}

#[test]
#[ignore = "needs Python: cargo xtask test"]
fn the_users_of_a_jaas_file_log_in() {
    let jaas =
        "Server { a.DigestLoginModule required user_ann=\"p\u{e4}ssword\" user_bob=\"x\"; };";
    for (lines, failure) in [
        ("", "error -115"),
        ("allowSaslFailedClients=true", ""),
        (
            "allowSaslFailedClients=true\nsessionRequireClientSASLAuth=true",
            "error -124",
        ),
    ] {
        let cluster = with_zoo_cfg(&format!("superUser.1=bob\n{lines}"), jaas, "");
        let zk = &cluster.member(0).zk;
        let sasl = |user, password, encoding| login(zk, &["digest-md5", user, password, encoding]);
        assert_eq!(sasl("ann", "p\u{e4}ssword", "latin-1"), "sasl:ann");
        assert_eq!(sasl("ann", "p\u{e4}ssword", "utf-8"), "sasl:ann");
        assert_eq!(sasl("bob", "x", "utf-8"), "sasl:bob super:");
        assert_eq!(sasl("bob", "y", "utf-8"), failure, "{lines}");
        logs(&cluster, "matches no --sasl-user");
    }
}

#[test]
#[ignore = "needs Python: cargo xtask test"]
fn every_way_in_follows_the_digest_algorithm() {
    let id = |algorithm, secret| {
        let args = ["acl", "digest", secret, "--digest-algorithm", algorithm];
        printed(otterkeeper(&args))
    };
    let lines = format!(
        "DigestAuthenticationProvider.digestAlg=sha3-256\nDigestAuthenticationProvider.superDigest={}",
        id("SHA3-256", "root:secret")
    );
    let cluster = with_zoo_cfg(&lines, "", "");
    let (zk, http) = (&cluster.member(0).zk, &cluster.member(0).http);
    for (address, way) in [(zk, "auth"), (http, "websocket")] {
        let auth = |proof| login(address, &[way, "digest", proof]);
        assert_eq!(auth("root:secret"), "digest:root super:", "{way}");
        assert_eq!(auth("root:wrong"), "digest:root", "{way}");
    }
    for (path, algorithm, statuses) in [
        ("/new", "SHA3-256", "200 200"),
        ("/old", "SHA-1", "403 403"),
    ] {
        let acl = format!("digest:{}:cdrwa", id(algorithm, "ann:secret"));
        wait_for_success(&["create", path, "--server", http]);
        let set = wait_for_success(&["acl", "set", path, &acl, "--server", http]);
        assert_eq!(String::from_utf8_lossy(&set.stderr), "");
        let visit = |proof| login(http, &["http", "digest", proof, path]);
        assert_eq!(visit("ann:secret"), statuses);
        assert_eq!(visit("ann:wrong"), "403 403");
        assert_eq!(visit("root:secret"), "200 200");
    }
}

#[test]
#[ignore = "needs Python: cargo xtask test"]
fn a_client_of_another_ensemble_is_disconnected() {
    let named = format!("{ENSEMBLE_PROVIDER}\nensembleAuthName=river, lake");
    let cluster = with_zoo_cfg(&named, "", "");
    let (zk, http) = (&cluster.member(0).zk, &cluster.member(0).http);
    for (name, expected) in [("river", ""), ("lake", ""), ("", ""), ("sea", "closed")] {
        assert_eq!(login(zk, &["auth", "ensemble", name]), expected, "{name}");
    }
    logs(&cluster, "expects the ensemble \"sea\"");
    assert_eq!(login(http, &["websocket", "ensemble", "lake"]), "");
    assert_eq!(
        login(http, &["websocket", "ensemble", "sea"]),
        "AUTH_FAILED"
    );
    assert_eq!(login(http, &["http", "ensemble", "sea", "/a"]), "401 401");

    for (lines, expected) in [
        (ENSEMBLE_PROVIDER, ""),
        ("ensembleAuthName=sea", "error -115"),
    ] {
        let cluster = with_zoo_cfg(lines, "", "");
        let zk = &cluster.member(0).zk;
        assert_eq!(login(zk, &["auth", "ensemble", "sea"]), expected, "{lines}");
    }
}
