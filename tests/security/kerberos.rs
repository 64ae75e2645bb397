//! Kerberos logins with MIT's KDC and its client library.

use std::fs;

use otterkeeper_tests::kdc::Kdc;
use otterkeeper_tests::process::{Cluster, binary, otterkeeper, temp_folder};

use super::logins::{client, login, logs, printed, with_zoo_cfg};

const SERVICE: &str = "zookeeper/localhost";

fn flags(kdc: &Kdc) -> Vec<String> {
    vec![
        format!("--kerberos-keytab={}", kdc.keytab(SERVICE).display()),
        format!("--kerberos-principal={SERVICE}"),
        format!("--kerberos-config={}", kdc.config().display()),
    ]
}

fn start(kdc: &Kdc, more: &[&str]) -> Cluster {
    let flags = flags(kdc);
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    Cluster::start_with(1, &[&flags, more].concat())
}

#[track_caller]
fn ticket_for(service: &str, kdc: &Kdc, cluster: &Cluster, user: &str, manner: &str) -> String {
    let output = client(&cluster.member(0).zk, &["kerberos", manner])
        .env("SERVICE", service)
        .env("KRB5_CONFIG", kdc.config())
        .env("KRB5_CLIENT_KTNAME", kdc.keytab(user))
        .env("KRB5CCNAME", "MEMORY:")
        .output();
    printed(output.expect("Python starts"))
}

#[test]
#[ignore = "needs a KDC"]
fn only_a_fresh_ticket_for_this_server_logs_in() {
    let kdc = Kdc::start();
    let cluster = start(&kdc, &["--sasl-user=bob:x", "--sasl-super-user=admin"]);
    for (manner, expected) in [
        ("replayed", "error -115"),
        ("forged", "error -115"),
        ("private", "error -115"),
        ("", "sasl:ann@OTTER.TEST"),
        ("mutual", "sasl:ann@OTTER.TEST"),
        ("borrowed", "sasl:ann@OTTER.TEST"),
    ] {
        let outcome = ticket_for(SERVICE, &kdc, &cluster, "ann", manner);
        assert_eq!(outcome, expected, "{manner}");
    }
    logs(&cluster, "Request is a replay");
    let digest = ["digest-md5", "bob", "x", "utf-8"];
    assert_eq!(login(&cluster.member(0).zk, &digest), "sasl:bob");

    // Another service's key in the keytab, after the file's two-byte header, does not make its
    // tickets valid here.
    let read = |principal| fs::read(kdc.keytab(principal)).expect("a keytab");
    let both = [&read(SERVICE), &read("HTTP/localhost")[2..]].concat();
    fs::write(kdc.keytab(SERVICE), both).expect("there is room");
    let outcome = |service| ticket_for(service, &kdc, &cluster, "ann", "");
    assert_eq!(outcome("HTTP/localhost"), "error -115");
    assert_eq!(outcome(SERVICE), "sasl:ann@OTTER.TEST");
}

#[test]
#[ignore = "needs a KDC"]
fn zoo_cfg_and_jaas_set_up_kerberos() {
    let kdc = Kdc::start();
    let jaas = format!(
        "Server {{ com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"{}\"
         principal=\"{SERVICE}@OTTER.TEST\"; a.DigestLoginModule required user_bob=x; }};",
        kdc.keytab(SERVICE).display()
    );
    let lines = "kerberos.removeHostFromPrincipal=true\nkerberos.removeRealmFromPrincipal=true\n\
                 security.auth_to_local=RULE:[2:$1](nn)s/.*/hdfs/ RULE:[1:$1](ann)\n\
                 superUser=hdfs\nsuperUser.2=admin\nsessionRequireClientSASLAuth=true";
    let config = format!("-Djava.security.krb5.conf={}", kdc.config().display());
    let cluster = with_zoo_cfg(lines, &jaas, &config);
    for (user, manner, expected) in [
        ("ann", "", "sasl:ann"),
        ("nn/a", "", "sasl:hdfs super:"),
        ("eve", "borrowed", "sasl:eve@OTTER.TEST"),
        ("ann", "forged", "error -124"),
    ] {
        assert_eq!(ticket_for(SERVICE, &kdc, &cluster, user, manner), expected);
    }
    let digest = ["digest-md5", "bob", "x", "utf-8"];
    assert_eq!(login(&cluster.member(0).zk, &digest), "error -124");
}

#[test]
#[ignore = "needs a KDC"]
fn a_server_without_a_keytab_says_so_and_loads_no_library() {
    let (kdc, cluster) = (Kdc::start(), Cluster::start(1));
    let _ = kdc.keytab(SERVICE);
    assert_eq!(ticket_for(SERVICE, &kdc, &cluster, "ann", ""), "error -115");
    logs(
        &cluster,
        "it uses Kerberos, and this server has no --kerberos-keytab",
    );
    let maps = fs::read_to_string(format!("/proc/{}/maps", cluster.process(0)));
    assert!(!maps.expect("it runs").contains("krb5"));
}

#[test]
#[ignore = "needs a KDC"]
fn an_unusable_keytab_or_library_ends_the_start_and_the_check() {
    let (kdc, folder) = (Kdc::start(), temp_folder());
    let data = format!("--data={}", folder.path().join("data").display());
    let own = flags(&kdc);
    let [keytab, principal, config] = [&*own[0], &own[1], &own[2]];
    let foreign = format!("--kerberos-keytab={}", kdc.keytab("ann").display());
    let no_keytab = format!("--kerberos-keytab={}", kdc.config().display());
    let refused = |output: std::process::Output, why: &str| {
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && errors.contains(why), "{errors}");
    };
    let broken = folder.path().join("libgssapi_krb5.so.2");
    fs::write(broken, "").expect("there is room");
    for last in ["--check", "--listen=127.0.0.1:0"] {
        let serve = ["serve", "--id=1", &data, "--zk-listen=off", last];
        for (flags, why) in [
            (&[keytab, config][..], "must be set together"),
            (&["--kerberos-keytab=/none", principal], "No such file"),
            (
                &[keytab, principal, "--kerberos-config=/none"],
                "No such file",
            ),
            (&[&foreign, principal, config], "No key table entry found"),
            (&[&no_keytab, principal, config], "cannot be used for"),
        ] {
            refused(otterkeeper(&[&serve, flags].concat()), why);
        }
        let mut command = std::process::Command::new(binary());
        command.env("LD_LIBRARY_PATH", folder.path());
        let output = command.args(serve).args(&own).output();
        refused(
            output.expect("it starts"),
            "needs MIT's libgssapi_krb5.so.2",
        );
    }
}
