//! When a mirror takes over and when it must not, with stand-ins for ZooKeeper.

use std::fs;
use std::process::Command;

use otterkeeper_tests::process::{
    Process, binary, free_address, free_ports, signal, temp_folder, wait_for_success, wait_until,
};
use tempfile::TempDir;

use super::stand_in::{Leader, Port};

/// A leader, which is server 1, and the files of its mirror.
struct Site {
    leader: Leader,
    folder: TempDir,
    http: String,
}

impl Site {
    /// `rest` is what follows the election port of server 1 in zoo.cfg.
    fn new(rest: &str) -> Self {
        let (leader, folder) = (Leader::start(), temp_folder());
        let text = format!("server.1={}:1{rest}\n", leader.address);
        fs::write(folder.path().join("zoo.cfg"), text).expect("there is room");
        Self {
            leader,
            folder,
            http: free_address(),
        }
    }

    fn mirror(&self, flags: &[&str]) -> Process {
        let mut mirror = Command::new(binary());
        mirror
            .current_dir(self.folder.path())
            .args(["mirror", "--from=zoo.cfg", "--id=1", "--data=data"])
            .args(["--zk-listen=off", "--listen", &self.http])
            .args(flags);
        Process::logged("the mirror", &mut mirror)
    }
}

/// Waits until the mirror reports one obstacle, which begins with this text.
#[track_caller]
fn waits_because(mirror: &Process, why: &str) {
    let is_reported = |log: &String| {
        let last = log.lines().rfind(|line| line.starts_with("following"));
        let obstacles = last.and_then(|line| line.split_once("cannot take over: "));
        obstacles.is_some_and(|(_, all)| all.starts_with(why) && !all.contains("; "))
    };
    let log = wait_until(why, || mirror.log(), is_reported);
    assert!(!log.contains("Taking over"), "{log}");
}

#[track_caller]
fn waits_for(mirror: &Process, port: &Port) {
    waits_because(mirror, &format!("{} not closed", port.address));
}

#[track_caller]
fn says(mirror: &Process, text: &str) {
    wait_until(text, || mirror.log(), |log| log.contains(text));
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn both_ports_of_the_file_must_close_at_their_own_addresses() {
    let elsewhere = format!("127.0.0.2:{}", free_ports(1)[0]);
    let (plain, secure) = (Port::answering(elsewhere, String::new()), Port::open());
    let site = Site::new(&format!(
        "\nclientPort={}\nclientPortAddress=127.0.0.2\nsecureClientPort={}",
        plain.number(),
        secure.number()
    ));
    let mirror = site.mirror(&["--take-over"]);
    says(&mirror, &format!("{} not closed", plain.address));
    says(&mirror, "server 1 does not answer `conf`");
    drop(plain);
    waits_for(&mirror, &secure);
    drop(secure);
    says(&mirror, "Taking over");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_port_counts_as_closed_only_after_it_was_seen_open_in_any_run() {
    let address = free_address();
    let site = Site::new(&format!(";{address}"));
    let mirror = site.mirror(&["--take-over"]);
    waits_because(&mirror, &format!("{address} was never seen open"));
    let port = Port::answering(address, String::new());
    waits_for(&mirror, &port);
    drop(mirror);
    drop(port);
    says(&site.mirror(&["--take-over"]), "Taking over");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_port_that_only_the_server_knows_must_close() {
    let (address, secure) = (free_address(), Port::open());
    let (_, number) = address.rsplit_once(':').expect("it has a port");
    let conf = format!(
        "clientPort={number}\nsecureClientPort={}\nserverId=1\n",
        secure.number()
    );
    let site = Site::new(&format!(";{address}"));
    let only_plain = format!("--client-address=1={address}");
    let plain = Port::answering(address, conf);
    let mirror = site.mirror(&["--take-over"]);
    says(&mirror, &format!("{} not closed", secure.address));
    drop(mirror);
    drop(plain);
    waits_for(&site.mirror(&["--take-over"]), &secure);
    drop(secure);
    let why = "server 1 has a plain and a secure port";
    waits_because(&site.mirror(&["--take-over", &only_plain]), why);
    says(&site.mirror(&["--take-over"]), "Taking over");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn servers_that_reconfig_adds_or_removes_must_close_too() {
    let [first, second, third] = [(); 3].map(|()| Port::open());
    let site = Site::new(&format!(";{}", first.address));
    let quorum = free_address();
    let line = |id, port: &Port| format!("server.{id}={quorum}:2;0.0.0.0:{}\n", port.number());
    site.leader.history().configuration = line(2, &second);
    let mirror = site.mirror(&[]);
    says(&mirror, "transactions behind");
    drop(first);
    signal(mirror.id(), libc::SIGUSR1);
    waits_for(&mirror, &second);
    site.leader.history().reconfigure(&line(3, &third));
    says(&mirror, &format!("{} not closed", third.address));
    drop(third);
    waits_for(&mirror, &second);
    drop(second);
    says(&mirror, "Taking over");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn an_address_that_the_file_cannot_tell_must_be_declared() {
    let (first, second) = (Port::open(), Port::open());
    let site = Site::new(&format!(
        "\nserver.2={}:2\nclientPort={}",
        free_address(),
        first.number()
    ));
    let mirror = site.mirror(&["--take-over"]);
    says(&mirror, "not closed");
    drop(first);
    waits_because(&mirror, "servers 1 and 2 cannot both be at");
    drop(mirror);
    let declared = format!("--client-address=2={}", second.address);
    let mirror = site.mirror(&["--take-over", &declared]);
    waits_for(&mirror, &second);
    drop(second);
    says(&mirror, "Taking over");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn the_port_of_another_server_proves_nothing() {
    let port = Port::answering(free_address(), "serverId=7\n".into());
    let address = port.address.clone();
    let site = Site::new(&format!(";{address}"));
    let mirror = site.mirror(&["--take-over"]);
    waits_because(&mirror, &format!("{address} is server 7, not server 1"));
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_dead_server_needs_no_proof_unless_it_accepts_clients() {
    let (alive, gone) = (Port::open(), free_address());
    let site = Site::new(&format!(
        ";{}\nserver.2={}:2;{gone}",
        alive.address,
        free_address()
    ));
    waits_because(&site.mirror(&[]), &format!("{gone} was never seen open"));
    let mirror = site.mirror(&["--take-over", "--dead=1,2"]);
    waits_for(&mirror, &alive);
    drop(alive);
    says(&mirror, "Taking over");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn old_pings_do_not_prove_that_every_write_is_here() {
    let port = Port::open();
    let site = Site::new(&format!(";{}", port.address));
    let mirror = site.mirror(&["--take-over"]);
    waits_for(&mirror, &port);
    site.leader.history().has_backlog = true;
    site.leader.history().create("/last");
    drop(port);
    says(&mirror, "Taking over");
    wait_for_success(&["get", "/last", "--server", &site.http]);
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn it_catches_up_with_a_leader_that_has_not_written_since_its_election() {
    let port = Port::open();
    let site = Site::new(&format!(";{}", port.address));
    site.leader.history().create("/before");
    site.leader.history().elections = 1;
    let mirror = site.mirror(&["--take-over"]);
    says(&mirror, " 0 transactions behind");
    drop(port);
    says(&mirror, "Taking over");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn it_catches_up_with_a_leader_that_is_never_idle() {
    let port = Port::open();
    let site = Site::new(&format!(";{}", port.address));
    site.leader.history().is_busy = true;
    says(&site.mirror(&[]), " 1 transactions behind");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_check_copies_nothing() {
    let site = Site::new("\nclientPort=1");
    let mut mirror = site.mirror(&["--check"]);
    assert!(mirror.ends().success());
    assert!(mirror.log().contains(&site.http), "{}", mirror.log());
    assert!(!site.folder.path().join("data").exists());
}
