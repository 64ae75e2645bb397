//! Starts ZooKeeper and Otterkeeper in turn from the same files, and compares where they listen and
//! who gets in.
//!
//! The jars have no Jetty, so ZooKeeper's AdminServer and Prometheus provider cannot run, and are
//! off on both sides.

use core::net::SocketAddr;
use std::process::Command;

use otterkeeper_tests::process::{Process, wait_until};

use crate::security::key_stores::site::{JKS, PKCS12, Site, TRANSPORTS};

const NETTY: &str = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n";
const LOCAL: &str = "clientPort={0}\nclientPortAddress=127.0.0.1\n";
const SECURE: &str = "secureClientPort={1}\nsecureClientPortAddress=127.0.0.1\n";

/// An address, the ways in that are tried there, and those that work.
type Door<'a> = (&'a str, &'a str, &'a str);

fn zookeeper(site: &Site, id: usize) -> Process {
    // As `zkServer.sh` does.
    let script = format!(
        "[ -f java.env ] && . ./java.env; exec java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC $SERVER_JVMFLAGS \
         -cp \"$OTTERKEEPER_ZOOKEEPER/*\" org.apache.zookeeper.server.quorum.QuorumPeerMain {id}.cfg"
    );
    let mut bash = Command::new("bash");
    bash.args(["-c", &script]).current_dir(site.path(""));
    Process::logged(&format!("ZooKeeper {id}"), &mut bash)
}

/// The addresses at which a process listens.
fn listeners(site: &Site, process: &Process) -> Vec<SocketAddr> {
    let id = process.id();
    let own = site.shell(&format!("readlink /proc/{id}/fd/* || true"));
    let table = site.shell(&format!("cat /proc/{id}/net/tcp*"));
    let listener = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let is_own = fields[3] == "0A" && own.contains(&format!("socket:[{}]", fields[9]));
        let (host, port) = fields[1].split_once(':').filter(|_| is_own)?;
        let words = (0..host.len()).step_by(8).map(|at| &host[at..at + 8]);
        let bytes: Vec<u8> = words
            .flat_map(|word| u32::from_str_radix(word, 16).unwrap().to_ne_bytes())
            .collect();
        let ip = match <[u8; 16]>::try_from(&*bytes) {
            Ok(long) => core::net::IpAddr::from(long).to_canonical(),
            Err(_) => <[u8; 4]>::try_from(bytes).unwrap().into(),
        };
        Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).unwrap()))
    };
    table.lines().filter_map(listener).collect()
}

/// Runs one server for each text. The doors are those of the first, and the first door must answer
/// `srvr`.
#[track_caller]
fn compare(site: &Site, files: &[&str], doors: &[Door]) {
    let run = |name: &str, start: fn(&Site, usize) -> Process| {
        (1..)
            .zip(files)
            .for_each(|(id, lines)| site.configure(id, lines));
        let servers: Vec<Process> = (1..=files.len()).map(|id| start(site, id)).collect();
        site.wait(doors[0].0);
        for (address, ways, expected) in doors {
            let port = site.fill(address).parse::<SocketAddr>().unwrap().port();
            let is_open = |all: &Vec<SocketAddr>| all.iter().any(|one| one.port() == port);
            wait_until("the port is open", || listeners(site, &servers[0]), is_open);
            assert_eq!(
                site.admitted(address, ways),
                *expected,
                "{name} at {address}"
            );
        }
        listeners(site, &servers[0])
    };
    let theirs = run("ZooKeeper", zookeeper);
    let mut ours = run("Otterkeeper", Site::start);
    println!("ZooKeeper listens at {theirs:?}, Otterkeeper at {ours:?}");
    // Only ZooKeeper's leader opens the first port of `server.N`. The second has the same host, and
    // is always open.
    let (quorum, election) = (site.ports[2], site.ports[4]);
    ours.iter_mut()
        .filter(|own| own.port() == quorum)
        .for_each(|own| own.set_port(election));
    ours.retain(|own| {
        let covers = |other: &SocketAddr| {
            other == own || other.port() == own.port() && other.ip().is_unspecified()
        };
        !theirs.iter().any(covers)
    });
    // A single server also has its HTTP port, on loopback.
    assert_eq!(ours.len(), usize::from(files.len() == 1), "{ours:?}");
    assert!(ours.iter().all(|own| own.ip().is_loopback()), "{ours:?}");
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_latin1_file_and_the_flags_of_java() {
    let site = Site::new();
    site.shell(
        "echo 'SERVER_JVMFLAGS=\"-Djute.maxbuffer=0x2000 \
         -Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=\"' >java.env",
    );
    let admitted = "plain plain+write=8000 plain+digest=super:test+locked";
    let ways = format!("{admitted} plain+write=8200 plain+locked plain+digest=super:guess+locked");
    compare(
        &site,
        &["# f\u{FC}r alle\nclientPort={0}"],
        &[("127.0.0.1:{0}", &ways, admitted)],
    );
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn an_enforced_scheme_on_ipv6_loopback() {
    let file = "clientPort={0}\nclientPortAddress=::1\nenforce.auth.enabled=true\nenforce.auth.schemes=digest";
    let door = ("[::1]:{0}", "plain plain+digest=a:b", "plain+digest=a:b");
    compare(&Site::new(), &[file], &[door]);
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn required_sasl_with_a_jaas_file() {
    let site = Site::new();
    site.shell(
        "echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann=\"raft\"; };' >jaas
         echo SERVER_JVMFLAGS=-Djava.security.auth.login.config=$PWD/jaas >java.env",
    );
    let sasl = "sessionRequireClientSASLAuth=true\nfips-mode=false\n\
                authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
    let ways =
        "plain plain+digest=ann:raft plain+sasl=ann:raft plain+sasl=ann:dam plain+sasl=bob:raft";
    compare(
        &site,
        &[&[LOCAL, sasl].concat()],
        &[("127.0.0.1:{0}", ways, "plain+sasl=ann:raft")],
    );
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_secure_port_beside_a_plain_one() {
    for (stores, more, at_plain, at_secure) in [
        (JKS, "", "plain", "ann"),
        (PKCS12, "ssl.clientAuth=none", "plain", "tls ann stranger"),
        (
            PKCS12,
            "client.portUnification=true\nssl.clientAuth=need",
            "plain ann",
            "ann",
        ),
    ] {
        let file = [NETTY, LOCAL, SECURE, stores, more].concat();
        let doors = [
            ("127.0.0.1:{0}", TRANSPORTS, at_plain),
            ("127.0.0.1:{1}", TRANSPORTS, at_secure),
        ];
        compare(&Site::new(), &[&file], &doors);
    }
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn an_ensemble_with_a_wildcard_as_own_address() {
    let file = |first: &str, second: &str| {
        format!(
            "tickTime=500\ninitLimit=60\nsyncLimit=60\n\
             server.1={first}:{{2}}:{{4}};127.0.0.1:{{0}}\nserver.2={second}:{{3}}:{{5}};127.0.0.1:{{1}}"
        )
    };
    let files = [file("0.0.0.0", "127.0.0.1"), file("127.0.0.1", "0.0.0.0")];
    let door = ("127.0.0.1:{0}", "plain+write=1 tls", "plain+write=1");
    compare(&Site::new(), &[&files[0], &files[1]], &[door]);
}
