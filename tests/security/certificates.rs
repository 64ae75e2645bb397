//! The lifecycle of certificates: how they are made, checked, renewed, and what happens when they
//! expire.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output};
use std::time::SystemTime;

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, Signal, http, otterkeeper, signal, wait_until};

const NEW_KEY: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";

/// Runs a script in the folder of the credentials.
#[track_caller]
fn shell(credentials: &Credentials, script: &str) -> String {
    let mut bash = Command::new("bash");
    bash.args(["-euc", script])
        .current_dir(credentials.path(""));
    let output = bash.output().expect("there is a shell");
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Makes NAME.pem and NAME-key.pem with `openssl x509 -req`, signed by the authority.
fn sign(credentials: &Credentials, name: &str, request: &str, options: &str) {
    let script = format!(
        "openssl req {NEW_KEY} {request} -keyout {name}-key.pem |
         openssl x509 -req -CA authority.pem -CAkey authority-key.pem -set_serial 2 {options} -out {name}.pem"
    );
    shell(credentials, &script);
}

fn output_text(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

fn launch(credentials: &Credentials) -> Cluster {
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.set_flags(credentials.flags());
    cluster.run(0);
    cluster.wait_until_up(0);
    cluster
}

/// Runs `serve --check` with the settings of member 1, some of which `flags` replace.
fn check(credentials: &Credentials, flags: &[String]) -> Output {
    let mut all = credentials.flags();
    all.push(format!("--data={}", credentials.path("data")));
    let is_replaced = |own: &String| {
        flags
            .iter()
            .any(|flag| flag.split('=').next() == own.split('=').next())
    };
    all.retain(|own| !is_replaced(own));
    let all: Vec<String> = all
        .iter()
        .chain(flags)
        .map(|flag| flag.replace("{id}", "1"))
        .collect();
    let all: Vec<&str> = all.iter().map(String::as_str).collect();
    otterkeeper(&[&["serve", "--check", "--id=1"], &all[..]].concat())
}

/// What the command line says once the server answers in time, which it may not on a busy machine.
fn answer(credentials: &Credentials, server: &str, args: &[&str]) -> String {
    let is_late = |output: &String| output.contains("no answer") || output.contains("no leader");
    let output = || credentials.run(server, args).1;
    wait_until("the server answers", output, |output| !is_late(output))
}

fn whoami(credentials: &Credentials, server: &str, name: &str) -> String {
    let [own, key] = [".pem", "-key.pem"].map(|end| credentials.path(&format!("{name}{end}")));
    answer(
        credentials,
        server,
        &["whoami", "--tls-cert", &own, "--tls-key", &key],
    )
}

/// The first options in backticks that a message tells the user to add.
#[track_caller]
fn remedy(message: &str) -> String {
    let (_, rest) = message
        .split_once("adding `")
        .unwrap_or_else(|| panic!("{message}"));
    rest.split('`')
        .next()
        .unwrap()
        .replace("DNS:HOST", "IP:127.0.0.1")
}

#[track_caller]
fn wait_for_line(cluster: &Cluster, parts: &[&str]) {
    let has = |log: &String| {
        log.lines()
            .any(|line| parts.iter().all(|part| line.contains(part)))
    };
    wait_until(&format!("the log says {parts:?}"), || cluster.log(0), has);
}

#[test]
#[ignore = "needs OpenSSL and curl: cargo xtask test"]
fn an_expired_certificate_is_reported_until_it_is_renewed() {
    let credentials = Credentials::make("expiry");
    let names = "-days -1 -extfile <(echo subjectAltName=IP:127.0.0.1,DNS:keeper)";
    sign(&credentials, "1", "-subj /O=raft/CN=keeper", names);
    let cluster = launch(&credentials);
    let server = &cluster.member(0).http;
    wait_for_line(&cluster, &["ERROR", "CN=keeper,O=raft", "expired at"]);
    assert!(answer(&credentials, server, &["get", "/"]).contains("has expired: renew it"));

    let is_refused = |reply: &Option<(u16, String)>| matches!(reply, Some((503, why)) if why.contains("tls-cert has expired"));
    wait_until(
        "it is not ready",
        || http(server, "GET", "/readyz"),
        is_refused,
    );

    let shown = "openssl x509 -in 1.pem -noout -subject -pubkey -ext subjectAltName";
    let before = shell(&credentials, &format!("chmod 640 1.pem; {shown}"));
    let renew = |args: &[&str]| {
        credentials.certificate(&[&["renew"], args].concat());
        signal(cluster.process(0), Signal::HUP);
    };
    renew(&["1", "--days=29"]);
    wait_for_line(&cluster, &["WARN", "CN=keeper,O=raft", "expires at"]);
    credentials.wait(&cluster, 0);
    assert_eq!(http(server, "GET", "/readyz").unwrap().0, 200);
    assert_eq!(shell(&credentials, shown), before);
    let mode = fs::metadata(credentials.path("1.pem"))
        .unwrap()
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o640);

    let days_left = |setting: &str| {
        let metrics = shell(
            &credentials,
            &format!("curl -fsS --noproxy '*' --cacert authority.pem https://{server}/metrics"),
        );
        let name = format!("certificate_expiry_timestamp_seconds{{setting=\"{setting}\"}} ");
        let end = metrics.split_once(&name).unwrap().1.lines().next().unwrap();
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
        (end.parse::<u64>().unwrap() - now).div_ceil(86_400)
    };
    assert_eq!((days_left("tls-cert"), days_left("tls-ca")), (29, 3_650));
    renew(&["authority", "--days=5"]);
    wait_for_line(&cluster, &["WARN", "authority.pem", "expires at"]);
    renew(&["1", "authority"]);
    let both = || (days_left("tls-cert"), days_left("tls-ca"));
    wait_until("both are renewed", both, |days| *days == (365, 3_650));
    // A certificate from before the authority's renewal still counts.
    assert!(whoami(&credentials, server, "ann").contains("CN=ann"));
    credentials.renew(2);
    shell(
        &credentials,
        "openssl verify -x509_strict -CAfile authority.pem ann.pem 2.pem",
    );
}

#[test]
#[ignore = "needs OpenSSL and curl: cargo xtask test"]
fn only_the_authority_that_signed_a_certificate_renews_it() {
    let (own, other) = (Credentials::make("own"), Credentials::make("other"));
    let subject = |credentials| {
        shell(
            credentials,
            "openssl x509 -in authority.pem -noout -subject",
        )
    };
    assert_ne!(subject(&own), subject(&other));
    fs::copy(other.path("2.pem"), own.path("2.pem")).unwrap();
    let contents = || shell(&own, "cksum *");
    let before = contents();
    let refused = otterkeeper(&["certificate", "renew", &own.path(""), "1", "2"]);
    assert!(!refused.status.success() && output_text(&refused).contains("did not sign it"));
    let again = otterkeeper(&["certificate", "issue", &own.path(""), "1"]);
    assert!(!again.status.success() && output_text(&again).contains("certificate renew"));
    assert_eq!(contents(), before);
}

#[test]
#[ignore = "needs OpenSSL and curl: cargo xtask test"]
fn what_openssl_makes_is_refused_with_a_remedy_that_works() {
    let credentials = Credentials::make("openssl");
    let self_sign = |name: &str, options: &str| {
        let script = format!(
            "openssl req -x509 {NEW_KEY} -subj /CN={name} {options} -keyout {name}-key.pem -out {name}.pem"
        );
        shell(&credentials, &script);
    };
    self_sign("1", "");
    self_sign("bob", "");
    shell(&credentials, "cat 1.pem >>authority.pem");
    let cluster = launch(&credentials);
    let server = &cluster.member(0).http;
    wait_for_line(&cluster, &["WARN", "1.pem", "CA:FALSE"]);
    self_sign("1", &remedy(&answer(&credentials, server, &["get", "/"])));
    let trust = |name: &str| {
        shell(&credentials, &format!("cat {name}.pem >>authority.pem"));
        signal(cluster.process(0), Signal::HUP);
    };
    trust("1");
    credentials.wait(&cluster, 0);

    let refusal = whoami(&credentials, server, "bob");
    assert!(
        refusal.contains("bob.pem") && !refusal.contains("start one"),
        "{refusal}"
    );
    self_sign("bob", &remedy(&refusal));
    trust("bob");
    let known = || whoami(&credentials, server, "bob");
    wait_until("bob is known", known, |output| {
        output.contains("x509: CN=bob")
    });
}

#[test]
#[ignore = "needs OpenSSL and curl: cargo xtask test"]
fn version_1_is_explained_and_latin_1_is_an_identity() {
    let credentials = Credentials::make("old");
    let cluster = launch(&credentials);
    let server = &cluster.member(0).http;
    wait_until(
        "it is ready",
        || http(server, "GET", "/readyz"),
        |reply| matches!(reply, Some((200, _))),
    );
    let settings = "[req]\ndistinguished_name=name\nstring_mask=nombstr\nutf8=yes\nprompt=no\n[name]\nCN=J\u{FC}rgen\n";
    fs::write(credentials.path("latin.cnf"), settings).unwrap();
    sign(&credentials, "old", "-config latin.cnf", "");
    // From 3.2 on, OpenSSL writes version 3 by itself.
    if shell(&credentials, "openssl x509 -in old.pem -noout -text").contains("Version: 1") {
        let files = [("cert", "old.pem"), ("key", "old-key.pem")];
        let flags = files.map(|(flag, file)| format!("--tls-{flag}={}", credentials.path(file)));
        let options = remedy(&output_text(&check(&credentials, &flags)));
        assert_eq!(remedy(&whoami(&credentials, server, "old")), options);
        let present = format!(
            "! curl -fs --noproxy '*' --cacert authority.pem --cert old.pem --key old-key.pem https://{server}/"
        );
        // The log has only one line of this kind in ten seconds.
        let log = || shell(&credentials, &present) + &cluster.log(0);
        wait_until("the log has the remedy", log, |log| {
            log.contains("TLS failed: its certificate is an X.509 version 1")
        });
        sign(&credentials, "old", "-config latin.cnf", &options);
    }
    assert!(shell(&credentials, "openssl asn1parse -in old.pem").contains("T61STRING"));
    let known = whoami(&credentials, server, "old");
    assert!(known.contains("x509: CN=J\u{FC}rgen"), "{known}");
}

#[test]
#[ignore = "needs OpenSSL and curl: cargo xtask test"]
fn check_reads_every_file_and_shows_no_secret() {
    let credentials = Credentials::make("check");
    shell(
        &credentials,
        "openssl pkey -in 1-key.pem -aes128 -passout pass:otter -out locked.pem
         printf 'p\\303\\244ss hush' >umlaut
         printf 'id = 1\\nadmin-token = hush\\n' >unquoted.toml",
    );
    for (flag, file, cause) in [
        ("--tls-key=", "2-key.pem", "is not the key of"),
        ("--tls-key=", "absent", "No such file"),
        ("--tls-key=", "locked.pem", "is encrypted"),
        ("--tls-ca=", "secret", "contains no certificate"),
        ("--member-ca=", "absent", "No such file"),
        ("--admin-token=@", "umlaut", "one line of ASCII"),
        ("--audit-log=", "absent/audit.log", "No such file"),
        ("--backup-dir=", "secret/backups", "is not a directory"),
        ("--backup-dir=", "data/backups", "outside --data"),
        ("--data=", "secret", "is not a directory"),
        ("--config=", "unquoted.toml", "line 2"),
        ("--super-digest=super:hush", "", "is not USER:HASH"),
    ] {
        let output = check(&credentials, &[format!("{flag}{}", credentials.path(file))]);
        let printed = output_text(&output);
        assert_eq!(output.status.code(), Some(2), "{flag}{file}: {printed}");
        assert!(
            printed.contains(cause) && !printed.contains("hush"),
            "{printed}"
        );
    }

    credentials.certificate(&["renew", "1", "--days=2"]);
    let before = shell(&credentials, "ls");
    let flags = [
        format!("--super-digest=super:{}", "hush".repeat(7)),
        "--sasl-user=ann:hush".to_owned(),
        format!("--audit-log={}", credentials.path("audit.log")),
        format!("--backup-dir={}", credentials.path("backups")),
    ];
    let output = check(&credentials, &flags);
    let printed = output_text(&output);
    assert!(
        output.status.success() && printed.contains("# the certificate \"CN=1\""),
        "{printed}"
    );
    assert!(
        !printed.contains("hush") && !printed.contains("known to"),
        "{printed}"
    );
    assert_eq!(shell(&credentials, "ls"), before);
}

#[test]
fn files_saved_on_windows_work() {
    let credentials = Credentials::make("windows");
    let mut cluster = Cluster::prepare(2, &[]);
    cluster.set_flags(credentials.flags());
    // The first member reads the files before they are saved again.
    cluster.run(0);
    cluster.wait_until_up(0);
    for name in [
        "authority.pem",
        "authority-key.pem",
        "2.pem",
        "2-key.pem",
        "secret",
        "token",
    ] {
        let text = fs::read_to_string(credentials.path(name)).unwrap();
        let text = format!("\u{FEFF}{}\r\n", text.replace('\n', " \t\r\n"));
        fs::write(credentials.path(name), text).unwrap();
    }
    credentials.renew(2);
    cluster.run(1);
    let token = format!("--admin-token=@{}", credentials.path("token"));
    for number in 0..2 {
        let file = credentials.path(&format!("backup-{number}"));
        credentials.wait_for_success(&cluster.member(number).http, &["backup", &file, &token]);
    }
}
