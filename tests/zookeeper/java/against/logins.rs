//! ZooKeeper's Java client logs in at ZooKeeper and at Otterkeeper, both started from the same
//! files, and gets the same identities.

use std::process::Command;

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::kdc::Kdc;
use otterkeeper_tests::process::{Member, otterkeeper, temp_folder, wait_until, word};

use crate::security::logins::{ENSEMBLE_PROVIDER, printed, with_zoo_cfg};
use crate::zookeeper::java::servers;

fn java(flags: &str) -> Command {
    let mut java = servers::java();
    java.args(flags.split_whitespace());
    java
}

/// The identities for each of the logins that `WhoAmI.java` takes, after checking that both servers
/// give the same.
#[track_caller]
fn identities(lines: &str, jaas: &str, flags: &str, logins: &[&str]) -> Vec<String> {
    // Without this provider, ZooKeeper's `whoAmI` leaves the names out.
    let provider = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
    let credentials = Credentials::make("logins");
    let lines = &format!("{provider}\n{}{lines}", credentials.zoo_cfg());
    let ours = with_zoo_cfg(lines, jaas, flags);
    let jaas = ours.folder().join("jaas");
    let flags = format!(
        "{flags} -Djava.security.auth.login.config={} -Dzookeeper.fips-mode=false \
         -Dzookeeper.server.principal=zookeeper/localhost",
        jaas.display()
    );
    let folder = temp_folder();
    let mut zookeeper = Member::new(1, folder.path());
    zookeeper.start(zookeeper.zookeeper(java(&flags), lines));
    let theirs = zookeeper.zk.clone();
    let serves = |answer: &String| answer.contains("Mode: standalone");
    wait_until("ZooKeeper serves", || word(&theirs, "srvr"), serves);

    let flags = format!(
        "{flags} -Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location={} \
         -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
        credentials.path("authority.pem")
    );
    let ask = |address: &str| -> Vec<String> {
        let source = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/zookeeper/java/against/WhoAmI.java"
        );
        let output = java(&flags).args([source, address]).args(logins).output();
        let text = printed(output.expect("Java starts"));
        let lines = text.lines().filter_map(|line| line.strip_prefix("> "));
        lines.map(str::to_owned).collect()
    };
    let found = ask(&ours.member(0).zk);
    assert_eq!(found, ask(&theirs), "{lines}");
    found
}

#[test]
#[ignore = "needs ZooKeeper and a KDC"]
fn kerberos_principals_get_the_same_identities() {
    let kdc = Kdc::start();
    let section = |(name, principal)| {
        format!(
            "{name} {{ com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
             keyTab=\"{}\" principal=\"{principal}@OTTER.TEST\"; }};\n",
            kdc.keytab(principal).display()
        )
    };
    let principals = [
        ("Server", "zookeeper/localhost"),
        ("A", "ann"),
        ("B", "nn/a.test"),
        ("C", "hbase/b.test"),
    ];
    let jaas = principals.map(section).concat();
    let flags = format!("-Djava.security.krb5.conf={}", kdc.config().display());
    let (host, realm) = (
        "kerberos.removeHostFromPrincipal",
        "kerberos.removeRealmFromPrincipal",
    );
    for (lines, expected) in [
        (
            format!("{host}=TRUE\nsuperUser=ann@OTTER.TEST"),
            "sasl:ann@OTTER.TEST super:,sasl:nn/a.test@OTTER.TEST,sasl:hbase/b.test@OTTER.TEST",
        ),
        (
            format!(
                "{host}=true\n{realm}=true\nsuperUser.x=hdfs\n\
                 security.auth_to_local=RULE:[2:$1@$0](nn@OTTER.TEST)s/.*/hdfs/ RULE:[1:$1]s/n*/-/g"
            ),
            "sasl:-a--,sasl:hdfs super:,sasl:hbase/b.test@OTTER.TEST",
        ),
        (
            format!(
                "{realm}=true\nsecurity.auth_to_local=RULE:[2:$1@$2](nn.*)RULE:[2:$2]s/(.)[.](.*)/$2$10/DEFAULT"
            ),
            "sasl:ann,sasl:nn/a.test@OTTER.TEST,sasl:testb0/b.test",
        ),
    ] {
        let found = identities(&lines, &jaas, &flags, &["A", "B", "C"]);
        assert_eq!(found.join(","), expected);
    }
}

#[test]
#[ignore = "needs ZooKeeper"]
fn passwords_beyond_ascii_log_in() {
    let module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    let (latin, korean) = ("p\u{e4}ssword", "\u{c218}\u{b2ec}\u{e4}");
    let jaas = format!(
        "Server {{ {module} user_ann=\"{latin}\" user_bob=\"{korean}\"; }};
         A {{ {module} username=\"ann\" password=\"{latin}\"; }};
         B {{ {module} username=\"bob\" password=\"{korean}\"; }};"
    );
    let found = identities("", &jaas, "", &["A", "B"]);
    assert_eq!(found, ["sasl:ann", "sasl:bob"]);
}

#[test]
#[ignore = "needs ZooKeeper"]
fn digests_and_ensemble_names_count_as_in_zookeeper() {
    let names = "SHA1 MD5 SHA-224 sha-256 SHA-384 SHA-512 SHA-512/224 SHA-512/256 SHA3-224 SHA3-256 SHA3-384 SHA3-512";
    let ours = |name| {
        printed(otterkeeper(&[
            "acl",
            "digest",
            "ann:a:b",
            "--digest-algorithm",
            name,
        ]))
    };
    let source = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/zookeeper/java/against/Digests.java"
    );
    let hashes = java("")
        .args([source, "ann:a:b"])
        .args(names.split(' '))
        .output();
    let hashes = printed(hashes.expect("Java starts"));
    let theirs: Vec<_> = hashes.lines().map(|hash| format!("ann:{hash}")).collect();
    assert_eq!(names.split(' ').map(ours).collect::<Vec<_>>(), theirs);

    let lines = format!(
        "DigestAuthenticationProvider.digestAlg=SHA3-256\nDigestAuthenticationProvider.superDigest={}\n\
         {ENSEMBLE_PROVIDER}\nensembleAuthName=river,lake",
        ours("SHA3-256")
    );
    let logins = [
        "digest:ann:a:b",
        "digest:ann:a",
        "ensemble:lake",
        "ensemble:sea",
    ];
    let expected = ["digest:ann super:", "digest:ann", "none", "CONNECTIONLOSS"];
    assert_eq!(identities(&lines, "", "", &logins), expected);
}
