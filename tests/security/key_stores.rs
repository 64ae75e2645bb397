//! Java's key stores, encrypted keys, and the ports that a `zoo.cfg` opens.

pub(crate) mod site;

use std::fs;
use std::net::TcpListener;

use otterkeeper_tests::process::{Process, Signal, http, signal, skip_unless_linux, wait_until};

use self::site::{JKS, PKCS12, Site, TRANSPORTS};

const PLAIN: &str = "clientPort={0}\nclientPortAddress=127.0.0.1\n";
const SECURE: &str = "secureClientPort={1}\nsecureClientPortAddress=127.0.0.1\n";
const TWO_MEMBERS: &str = "server.1=127.0.0.1:{2}:{4}\nserver.2=127.0.0.1:{3}:{5}\n";

#[track_caller]
fn wait_for_line(server: &Process, part: &str) {
    wait_until(part, || server.log(), |log| log.contains(part));
}

/// Whether `--check` passes with these lines, and what it says, which is never a password.
#[track_caller]
fn check(site: &Site, lines: &str) -> (bool, String) {
    site.configure(1, &[SECURE, JKS, lines].concat());
    let output = site.command(1).arg("--check").output().unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(!printed.contains("hush"), "{printed}");
    (output.status.success(), printed)
}

fn key_store(file: &str, password: &str) -> String {
    format!("ssl.keyStore.location={file}\nssl.keyStore.password={password}\n")
}

#[test]
#[ignore = "needs OpenSSL and Python: cargo xtask test"]
fn each_port_admits_only_its_own_clients() {
    let site = Site::new();
    for (stores, more, at_plain, at_secure) in [
        (JKS, "", "plain", "ann"),
        (
            PKCS12,
            "client.portUnification=true\nssl.clientAuth=want\n\
             serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
            "plain tls ann",
            "tls ann",
        ),
    ] {
        site.configure(1, &[PLAIN, SECURE, stores, more].concat());
        let server = site.start(1);
        site.wait("127.0.0.1:{0}");
        assert_eq!(site.admitted("127.0.0.1:{0}", TRANSPORTS), at_plain);
        assert_eq!(site.admitted("127.0.0.1:{1}", TRANSPORTS), at_secure);
        assert!(!server.log().contains("hush"));
    }
}

#[test]
#[ignore = "needs OpenSSL and Python: cargo xtask test"]
fn check_opens_every_format_and_explains_failures() {
    let site = Site::new();
    site.shell(
        "key() { openssl pkcs8 -topk8 -in 1-key.pem -passout pass:hush ${@:2} | cat - 1.pem >$1; }
         key aes.pem -v2 aes256; key des.pem -v2 des3 -v2prf hmacWithSHA1; key java.pem -v1 PBE-SHA1-3DES
         store() { openssl pkcs12 -export -in 1.pem -inkey 1-key.pem -out $@; }
         store open.p12 -passout pass:; store bare.p12 -nokeys -passout pass:hush-trust
         store old.p12 -keypbe PBE-SHA1-3DES -certpbe PBE-SHA1-3DES -macalg sha1 -passout pass:hush
         head -c 300 own.jks >short.jks; head -c 300 own.p12 >short.p12",
    );
    for file in ["aes.pem", "des.pem", "java.pem", "old.p12"] {
        let (passes, output) = check(&site, &key_store(file, "hush"));
        assert!(passes, "{output}");
        let (passes, output) = check(&site, &key_store(file, "hush!"));
        assert!(!passes && output.contains("password is wrong"), "{output}");
    }
    assert!(check(&site, &key_store("open.p12", "")).0);
    for (lines, why) in [
        (
            key_store("own.jks", "hush!"),
            "own.jks: the password is wrong",
        ),
        (key_store("own.jks", ""), "needs a password"),
        (key_store("own.p12", ""), "needs a password"),
        (key_store("aes.pem", ""), "needs a password"),
        (key_store("short.jks", "@hush-own"), "damaged"),
        (
            key_store("short.p12", "@hush-own"),
            "cannot be read as PKCS12",
        ),
        (key_store("trust.jks", "hush-trust"), "no private key"),
        (
            "ssl.trustStore.location=bare.p12".into(),
            "marked as trusted",
        ),
        ("ssl.keyStore.passwordPath=absent".into(), "No such file"),
        ("ssl.keyStore.type=BCFKS".into(), "keytool -importkeystore"),
    ] {
        let (passes, output) = check(&site, &lines);
        assert!(!passes && output.contains(why), "{lines}: {output}");
    }
}

#[test]
#[ignore = "needs OpenSSL and Python: cargo xtask test"]
fn a_changed_store_is_reloaded_and_its_expiry_is_reported() {
    let site = Site::new();
    site.configure(1, &[PLAIN, SECURE, PKCS12].concat());
    let mut server = site.command(1);
    let server = Process::logged("server", server.arg("--tls-ca-password=hush-trust"));
    site.wait("127.0.0.1:{0}");
    if cfg!(target_os = "linux") {
        let arguments = fs::read_to_string(format!("/proc/{}/cmdline", server.id())).unwrap();
        assert!(!arguments.contains("hush"), "{arguments}");
    }

    site.shell("truncate -s 300 own.p12");
    signal(server.id(), Signal::HUP);
    wait_for_line(&server, "cannot be used: own.p12");
    assert_eq!(site.admitted("127.0.0.1:{1}", "ann"), "ann");

    site.shell(
        "openssl req -x509 -key 1-key.pem -CA other.pem -CAkey other-key.pem -subj /CN=soon -days 3 -out soon.pem \
         -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1
         openssl pkcs12 -export -in soon.pem -inkey 1-key.pem -passout file:password -out new.p12
         mv new.p12 own.p12; cp other.pem authority.pem",
    );
    signal(server.id(), Signal::HUP);
    wait_for_line(&server, "in own.p12 expires at");
    assert_eq!(site.admitted("127.0.0.1:{1}", "ann"), "ann");
    let (_, output) = check(&site, PKCS12);
    assert!(output.contains("in own.p12 expires at"), "{output}");
}

/// Starts a member whose certificate for the others has this subject, and these extensions.
fn start_member(site: &Site, id: usize, (subject, extension): (&str, &str), more: &str) -> Process {
    site.shell(&format!(
        "openssl req -x509 -key {id}-key.pem -CA other.pem -CAkey other-key.pem -subj {subject} \
         -addext basicConstraints=CA:FALSE {extension} | cat - {id}-key.pem >member{id}.pem"
    ));
    let quorum = format!(
        "sslQuorum=true\nssl.quorum.keyStore.location=member{id}.pem\nssl.quorum.trustStore.location=other.pem\n"
    );
    site.configure(id, &[TWO_MEMBERS, &quorum, more].concat());
    site.start(id)
}

#[test]
#[ignore = "needs OpenSSL and Python: cargo xtask test"]
fn members_have_their_own_stores_and_must_be_named_by_their_certificates() {
    let site = Site::new();
    let for_address = ("/CN=one", "-addext subjectAltName=IP:127.0.0.1");
    let first = start_member(&site, 1, for_address, &[PLAIN, SECURE, JKS].concat());

    // The second one checks no names, so the first must refuse it both when it dials and when it
    // answers.
    let elsewhere = ("/CN=localhost", "-addext subjectAltName=DNS:elsewhere");
    let second = start_member(&site, 2, elsewhere, "ssl.quorum.hostnameVerification=false");
    wait_for_line(&first, "its certificate is not valid for 127.0.0.1");
    wait_for_line(&second, "no certificate for its host");
    drop(second);
    let file = "sslQuorum=true\nssl.quorum.keyStore.location=member2.pem\nssl.quorum.trustStore.location=other.pem\n";
    site.configure(2, &[TWO_MEMBERS, file].concat());
    let refusal = site.command(2).arg("--check").output().unwrap().stderr;
    let refusal = String::from_utf8_lossy(&refusal);
    assert!(refusal.contains("is not valid for 127.0.0.1"), "{refusal}");

    // As in ZooKeeper's guide: only a common name, which reverse DNS confirms.
    let _second = start_member(&site, 2, ("/CN=localhost", ""), "");
    site.wait("127.0.0.1:{0}");
    assert!(
        site.command(2)
            .arg("--check")
            .output()
            .unwrap()
            .status
            .success()
    );
    assert_eq!(site.admitted("127.0.0.1:{1}", "ann member1"), "ann");

    // A member without a plain port for clients gives no data to strangers over HTTP either.
    let read = |options: &str| {
        site.shell(&format!(
            "curl -sk --noproxy '*' {options}://127.0.0.1:{{3}}/api/v1/znodes/"
        ))
    };
    assert!(read("http").contains("requires TLS"));
    assert!(read("https").contains("requires a client certificate"));
    assert!(!read("--cert member1.pem https").contains("requires a client certificate"));
}

#[test]
fn the_ports_for_monitoring_serve_nothing_else() {
    let site = Site::new();
    let admin = "admin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort={6}\n";
    let prometheus = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n\
                      metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort={7}\n";
    site.configure(1, &[TWO_MEMBERS, SECURE, JKS, admin, prometheus].concat());
    let _first = site.start(1);
    let [commands, metrics] = ["127.0.0.1:{6}", "127.0.0.1:{7}"].map(|address| site.fill(address));
    let status =
        |address: &str, method, path| http(address, method, path).map(|(status, _)| status);
    wait_until(
        "it listens",
        || status(&metrics, "GET", "/metrics"),
        |code| *code == Some(200),
    );

    site.configure(2, &[TWO_MEMBERS, PLAIN, admin].concat());
    let second = site.start(2);
    wait_for_line(&second, "continuing without this port");
    site.wait("127.0.0.1:{0}");
    wait_until(
        "it answers",
        || status(&commands, "GET", "/commands/srvr"),
        |code| *code == Some(200),
    );
    assert_eq!(status(&commands, "GET", "/commands/cons"), Some(200));
    assert_eq!(status(&commands, "GET", "/metrics"), Some(404));
    assert_eq!(status(&metrics, "GET", "/commands/srvr"), Some(404));
    for (method, path) in [
        ("GET", "/"),
        ("GET", "/ws"),
        ("GET", "/peer"),
        ("GET", "/api/v1/znodes/"),
        ("POST", "/api/v1/backup"),
        ("DELETE", "/api/v1/members/2"),
    ] {
        for address in [&commands, &metrics] {
            assert_eq!(status(address, method, path), Some(404), "{path}");
        }
    }
}

#[test]
fn a_single_server_has_its_api_at_the_admin_port_on_one_address_only() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    let site = Site::new();
    let admin = "admin.enableServer=true\nadmin.serverPort={6}\n";
    site.configure(1, &[PLAIN, admin].concat());
    let _server = site.start(1);
    let status = |host: &str, path| {
        let address = site.fill(&format!("{host}:{{6}}"));
        http(&address, "GET", path).map(|(status, _)| status)
    };
    let api = || status("127.0.0.1", "/api/v1/znodes/");
    wait_until("it serves", api, |code| *code == Some(200));
    assert_eq!(status("127.0.0.2", "/commands/srvr"), Some(200));
    assert_eq!(status("127.0.0.2", "/api/v1/znodes/"), Some(404));
}

#[test]
fn a_taken_secure_port_stops_the_start() {
    let site = Site::new();
    let _taken = TcpListener::bind(site.fill("127.0.0.1:{1}")).unwrap();
    site.configure(1, &[PLAIN, SECURE, JKS].concat());
    let mut server = site.start(1);
    assert!(!server.ends().success());
    assert!(server.log().contains("--zk-tls-listen"));
}
