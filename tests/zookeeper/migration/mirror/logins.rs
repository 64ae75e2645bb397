//! A mirror keeps ZooKeeper's logins, and opens no port that ZooKeeper may have had closed.

use std::fs;
use std::net::TcpStream;

use otterkeeper_tests::process::{free_address, http, otterkeeper, wait_for_success, wait_until};

use super::{Port, Site, says, waits_because};

const DEMAND: &str = "ZooKeeper demands a login, but member 1 has no such login";
const USER: &str = "--sasl-user=ann:secret";
const ENFORCE: &str = "--enforce-auth=sasl";

fn site(keys: &str) -> (Site, Port) {
    let port = Port::of(1);
    (Site::new(&format!(";{}\n{keys}", port.address)), port)
}

#[test]
fn a_demand_for_a_login_is_remembered_until_the_mirror_has_it() {
    let (site, port) = site("");
    port.demand_login();
    waits_because(&site.mirror(&[]), DEMAND);
    drop(port);
    for half in [USER, ENFORCE] {
        waits_because(&site.mirror(&["--take-over", half]), DEMAND);
    }
    says(&site.mirror(&["--take-over", USER, ENFORCE]), "Taking over");
}

#[test]
fn no_reader_is_served_without_the_login_that_zookeeper_demands() {
    let ((site, port), second) = (site(""), free_address());
    port.demand_login();
    let [one, two] = site.peers(&second);
    let mirror = site.mirror(&[&one, &two]);
    let _member = site.serve(2, &second, &[&one, &two]);
    says(&mirror, "transactions behind");
    for server in [&site.http, &second] {
        let export = || http(server, "POST", "/api/v1/export").unwrap_or_default();
        wait_until("it refuses", export, |(code, _)| *code == 401);
        assert!(
            !otterkeeper(&["ls", "/", "--server", server])
                .status
                .success()
        );
    }
}

#[test]
fn a_connection_that_zookeeper_cuts_for_its_login_proves_nothing() {
    let (site, port) = site("");
    port.demand_login();
    let mirror = site.mirror(&["--take-over", "--accept-login-loss"]);
    says(&mirror, "not closed");
    drop(port);
    says(&mirror, "could hold no connection");
    says(&mirror, "Taking over");
}

#[test]
fn consent_to_lose_the_demand_lasts_for_one_request() {
    let (site, port) = site("sessionRequireClientSASLAuth=true");
    let mirror = site.mirror(&[]);
    waits_because(&mirror, DEMAND);
    let take_over = |timeout| {
        let flags = ["--accept-login-loss", timeout, "--server", &site.http];
        otterkeeper(&[&["cluster", "take-over"], &flags[..]].concat())
    };
    assert!(
        !take_over("--timeout=1s").status.success(),
        "a port is open"
    );
    drop(port);
    let command = site.take_over("60s");
    says(&command, &format!("waiting: {DEMAND}"));
    says(&command, "warning: the Java flags of the running ZooKeeper");
    drop(command);
    assert!(take_over("--timeout=60s").status.success());
    wait_for_success(&["create", "/open", "--server", &site.http]);
}

#[test]
fn sasl_acls_need_users_on_every_member() {
    let ((site, port), second) = (site(""), free_address());
    let [one, two] = site.peers(&second);
    site.leader.history().create_for("/private", "ann");
    let mirror = site.mirror(&["--take-over", USER, &one, &two]);
    let _member = site.serve(2, &second, &[&one, &two]);
    says(&mirror, "not closed");
    drop(port);
    waits_because(
        &mirror,
        "the tree has ACLs for SASL users, but member 2 has",
    );
    site.leader.history().delete("/private");
    says(&mirror, "Taking over");
}

#[test]
fn zoo_cfg_alone_opens_no_admin_server() {
    let ((site, _port), admin) = (site(""), free_address());
    let keys = admin.replace(':', "\nadmin.serverPort=");
    let keys = format!("admin.serverAddress={keys}\n");
    fs::write(site.folder.path().join("new.cfg"), keys).unwrap();
    let mirror = site.mirror(&["--zoo-cfg=new.cfg"]);
    says(&mirror, "transactions behind");
    says(&mirror, &format!("{admin} stays closed"));
    assert!(TcpStream::connect(&admin).is_err());
    drop(mirror);
    let mirror = site.mirror(&["--zoo-cfg=new.cfg", "--commands-listen", &admin]);
    says(&mirror, "transactions behind");
    assert!(TcpStream::connect(&admin).is_ok());
}
