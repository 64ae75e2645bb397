//! Servers that go by names and IPv6 addresses or listen on all addresses, and what a server says
//! when its settings leave it alone.

use std::net::TcpListener;

use otterkeeper_tests::process::{Cluster, free_ports, otterkeeper, skip, wait_until, word};

use crate::zookeeper::foreign::secured;

#[test]
fn members_and_clients_use_names_and_ipv6_addresses() {
    let has_ipv6 = TcpListener::bind("[::1]:0").is_ok();
    let first = if has_ipv6 { "[::1]" } else { "127.0.0.1" };
    let all = if has_ipv6 { "[::]" } else { "0.0.0.0" };
    let ports = free_ports(4);
    let http = [
        format!("{first}:{}", ports[0]),
        format!("localhost:{}", ports[1]),
    ];
    let zk = [
        format!("{first}:{}", ports[2]),
        format!("localhost:{}", ports[3]),
    ];
    let mut cluster = Cluster::prepare(
        2,
        &["--member-secret=between-two-members", "--admin-token=otter"],
    );
    cluster.set_addresses(&http);
    for (at, host) in [first, all].into_iter().enumerate() {
        let member = cluster.member_mut(at);
        member.http = format!("{host}:{}", ports[at]);
        member.zk = format!("{host}:{}", ports[at + 2]);
        cluster.run_with(at, |command| command.args(["--zk-advertise", &zk[at]]));
    }
    let init = otterkeeper(&[
        "cluster",
        "init",
        "--wait=1m",
        "--admin-token=otter",
        "--server",
        &http[0],
    ]);
    assert!(init.status.success(), "{init:?}");
    for address in &zk {
        wait_until(
            &format!("{address} serves"),
            || word(address, "isro"),
            |answer| answer == "rw",
        );
    }
    let list = http.join(",");
    for server in [&list, &http[0], &http[1]] {
        let read = otterkeeper(&["get", "/", "--server", server]);
        assert!(read.status.success(), "{server}: {read:?}");
        let status = otterkeeper(&["cluster", "status", "--server", server]);
        assert!(status.status.success(), "{server}: {status:?}");
    }
    for member in ["1", "2", "1"] {
        let transfer = || {
            otterkeeper(&[
                "cluster",
                "transfer",
                member,
                "--admin-token=otter",
                "--server",
                &http[0],
            ])
        };
        wait_until(&format!("member {member} leads"), transfer, |moved| {
            moved.status.success()
                || String::from_utf8_lossy(&moved.stderr).contains("is already the leader")
        });
    }
    let config = otterkeeper(&["config", "--server", &http[1]]);
    let config = String::from_utf8_lossy(&config.stdout).into_owned();
    for (at, address) in zk.iter().enumerate() {
        let line = format!(
            "server.{}={}:{}:participant;{address}\n",
            at + 1,
            http[at],
            ports[at]
        );
        assert!(config.contains(&line), "{line}{config}");
    }
}

#[test]
fn a_server_says_that_a_variable_has_no_effect_and_that_it_is_alone() {
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.set_addresses(&[]);
    cluster.set_variable("OTTERKEEPER_PEERS", "1=ws://127.0.0.1:1,2=ws://127.0.0.1:2");
    cluster.run(0);
    for warning in [
        "OTTERKEEPER_PEERS has no effect: did you mean OTTERKEEPER_PEER?",
        "forms a single-member cluster",
    ] {
        let warns = |line: &str| line.contains("WARN") && line.contains(warning);
        let what = format!("the server warns: {warning}");
        wait_until(&what, || cluster.log(0), |log| log.lines().any(warns));
    }
}

#[test]
fn an_ipv4_client_of_a_dual_stack_port_matches_ip_acls() {
    if TcpListener::bind("[::1]:0").is_err() {
        return skip("this machine has no IPv6");
    }
    let mut cluster = Cluster::prepare_secure(1, "");
    let member = cluster.member_mut(0);
    let (http, zk) = (member.http.clone(), member.zk.clone());
    // Like `[::]`, a mapped address gives an IPv6 socket with IPv4 clients, but only on loopback.
    [member.http, member.zk] = [&http, &zk].map(|at| at.replace("127.0.0.1", "[::ffff:127.0.0.1]"));
    cluster.run(0);
    cluster.init();
    for words in [
        &["create", "/local", "--acl=ip:127.0.0.0/8:r"][..],
        &["get", "/local"],
    ] {
        let done = otterkeeper(&[words, &["--server", &http]].concat());
        assert!(done.status.success(), "{done:?}");
    }
    let runtime = tokio::runtime::LocalRuntime::new().expect("a runtime");
    runtime.block_on(async {
        let client = secured(&cluster.credentials())
            .secure_connect(&zk)
            .await
            .expect("a session");
        client.get_data("/local").await.expect("the ACL matches");
    });
}
