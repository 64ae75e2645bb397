//! When a mirror takes over and when it must not, with stand-ins for ZooKeeper.

mod evidence;
mod logins;

use std::fs;
use std::process::Command;

use otterkeeper_rig::server::{member_flags, mirror};
use otterkeeper_tests::process::{
    Cluster, Process, Signal, binary, free_address, free_ports, http, otterkeeper, serve, signal,
    skip_unless_linux, temp_folder, wait_for_success, wait_until,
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
        self.run(mirror(binary(), "zoo.cfg".as_ref()), 1, &self.http, flags)
    }

    fn serve(&self, id: u64, address: &str, flags: &[&str]) -> Process {
        self.run(serve(binary()), id, address, flags)
    }

    fn run(&self, mut command: Command, id: u64, address: &str, flags: &[&str]) -> Process {
        let own = member_flags(id, format!("data-{id}").as_ref(), address, "off");
        command.current_dir(&self.folder).args(own).args(flags);
        Process::logged(&format!("member {id}"), &mut command)
    }

    /// The peer list of the mirror and a second member.
    fn peers(&self, second: &str) -> [String; 2] {
        [(1, &*self.http), (2, second)].map(|(id, at)| format!("--peer={id}=ws://{at}"))
    }

    fn take_over(&self, timeout: &str) -> Process {
        let mut command = Command::new(binary());
        command.args(["cluster", "take-over", "--timeout", timeout]);
        Process::logged("the command", command.args(["--server", &self.http]))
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
fn both_ports_of_the_file_must_close_at_their_own_addresses() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    let elsewhere = format!("127.0.0.2:{}", free_ports(1)[0]);
    let (plain, secure) = (Port::at(elsewhere, 1), Port::open());
    let site = Site::new(&format!(
        "\nclientPort={}\nclientPortAddress=127.0.0.2\nsecureClientPort={}",
        plain.number(),
        secure.number()
    ));
    let mirror = site.mirror(&["--take-over"]);
    says(&mirror, &format!("{} not closed", plain.address));
    drop(plain);
    waits_for(&mirror, &secure);
    drop(secure);
    says(&mirror, "Taking over");
}

#[test]
fn a_mirror_above_its_budget_warns_before_the_take_over() {
    let port = Port::of(1);
    let site = Site::new(&format!(";{}", port.address));
    for number in 0..17 {
        let path = format!("/{number}");
        site.leader
            .history()
            .create_with(&path, &vec![0; 1_000_000]);
    }
    let mirror = site.mirror(&["--memory-bytes=128MiB"]);
    says(&mirror, "warning: the tree needs 16.2");
    let warning = "warning: the tree exceeds the 16.00 MiB that the memory budget allows";
    says(&mirror, warning);
    says(&site.take_over("60s"), warning);
}

#[test]
fn a_port_counts_as_closed_only_after_it_was_seen_open_in_any_run() {
    let address = free_address();
    let site = Site::new(&format!(";{address}"));
    let mirror = site.mirror(&["--take-over"]);
    waits_because(&mirror, &format!("{address} was never seen open"));
    let port = Port::at(address, 1);
    waits_for(&mirror, &port);
    drop(mirror);
    drop(port);
    says(&site.mirror(&["--take-over"]), "Taking over");
}

#[test]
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
    let why = "server 1 has both a plaintext and a secure port";
    waits_because(&site.mirror(&["--take-over", &only_plain]), why);
    says(&site.mirror(&["--take-over"]), "Taking over");
}

#[test]
fn servers_that_reconfig_adds_or_removes_must_close_too() {
    let [first, second, third] = [1, 2, 3].map(Port::of);
    let site = Site::new(&format!(";{}", first.address));
    let quorum = free_address();
    let line = |id, port: &Port| format!("server.{id}={quorum}:2;0.0.0.0:{}\n", port.number());
    site.leader.history().configuration = line(2, &second);
    let mirror = site.mirror(&[]);
    says(&mirror, "transactions behind");
    drop(first);
    signal(mirror.id(), Signal::USR1);
    waits_for(&mirror, &second);
    site.leader.history().reconfigure(&line(3, &third));
    says(&mirror, &format!("{} not closed", third.address));
    drop(third);
    waits_for(&mirror, &second);
    drop(second);
    says(&mirror, "Taking over");
}

#[test]
fn an_address_that_the_file_cannot_tell_must_be_declared() {
    let (first, second) = (Port::of(1), Port::open());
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
fn the_port_of_another_server_proves_nothing() {
    let port = Port::answering(free_address(), "serverId=7\n".into());
    let address = port.address.clone();
    let site = Site::new(&format!(";{address}"));
    let mirror = site.mirror(&["--take-over"]);
    waits_because(&mirror, &format!("{address} is server 7, not server 1"));
}

#[test]
fn a_dead_server_needs_no_proof_unless_it_accepts_clients() {
    let (alive, gone) = (Port::of(1), free_address());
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
fn old_pings_do_not_prove_that_every_write_is_here() {
    let port = Port::of(1);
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
fn it_catches_up_with_a_leader_that_has_not_written_since_its_election() {
    let port = Port::of(1);
    let site = Site::new(&format!(";{}", port.address));
    site.leader.history().create("/before");
    site.leader.history().elections = 1;
    let mirror = site.mirror(&["--take-over"]);
    says(&mirror, " 0 transactions behind");
    drop(port);
    says(&mirror, "Taking over");
}

#[test]
fn it_catches_up_with_a_leader_that_is_never_idle() {
    let port = Port::of(1);
    let site = Site::new(&format!(";{}", port.address));
    site.leader.history().is_busy = true;
    says(&site.mirror(&[]), " 1 transactions behind");
}

#[test]
fn a_check_copies_nothing() {
    let site = Site::new("\nclientPort=1");
    let mut mirror = site.mirror(&["--check"]);
    assert!(mirror.ends().success());
    assert!(mirror.log().contains(&site.http), "{}", mirror.log());
    assert!(!site.folder.path().join("data-1").exists());
}

#[test]
fn the_ports_of_a_server_that_does_not_list_them_must_be_declared() {
    let port = Port::open();
    let site = Site::new(&format!(";{}", port.address));
    let declared = format!("--client-address=1={}", port.address);
    let mirror = site.mirror(&["--take-over"]);
    says(&mirror, "not closed");
    drop(port);
    waits_because(&mirror, "server 1 does not answer `conf`");
    drop(mirror);
    says(&site.mirror(&["--take-over", &declared]), "Taking over");
}

#[test]
fn one_command_waits_switches_and_reports() {
    let port = Port::of(1);
    let site = Site::new(&format!(";{}", port.address));
    site.leader.history().create("/last");
    let mirror = site.mirror(&[]);
    says(&mirror, "transactions behind");
    let mut command = site.take_over("60s");
    says(&command, &format!("waiting: {} not closed", port.address));
    drop(port);
    assert!(command.ends().success());
    let report = command.log();
    assert!(report.contains("zxid 0x100000001, "), "{report}");
    wait_for_success(&["set", "/last", "written", "--server", &site.http]);
    super::assert_default_budget_holds(|| http(&site.http, "GET", "/api/v1/status").unwrap().1);
    assert!(site.take_over("60s").ends().success(), "it can be repeated");
}

#[test]
fn a_command_that_times_out_withdraws_its_request() {
    let port = Port::of(1);
    let site = Site::new(&format!(";{}", port.address));
    let mirror = site.mirror(&[]);
    says(&mirror, "transactions behind");
    let mut command = site.take_over("1s");
    assert_eq!(command.ends().code(), Some(1));
    says(&command, "The request was withdrawn");
    drop(port);
    let reports = || mirror.log().matches("transactions behind\n").count();
    let before = reports();
    wait_until("it follows on", reports, |now| before + 2 <= *now);
    assert!(!mirror.log().contains("Taking over"), "{}", mirror.log());
}

#[test]
fn listed_servers_join_by_themselves_and_the_command_waits_for_them() {
    let port = Port::of(1);
    let site = Site::new(&format!(";{}", port.address));
    let (listed, unlisted) = (free_address(), free_address());
    let peers = site.peers(&listed);
    let peers = peers.each_ref().map(String::as_str);
    let serve = |id, address| site.serve(id, address, &peers);
    let mirror = site.mirror(&peers);
    says(&mirror, "transactions behind");
    drop(port);
    let _stranger = serve(3, &unlisted);
    let members = || http(&site.http, "GET", "/api/v1/members").unwrap_or_default();
    let waits = r#""waiting":[{"id":3,"#;
    wait_until("it applies", members, |(_, body)| body.contains(waits));
    let mut command = site.take_over("60s");
    says(&command, "serves no clients until 2 of");
    assert!(!mirror.log().contains("Taking over"), "{}", mirror.log());

    let member = serve(2, &listed);
    assert!(command.ends().success());
    wait_for_success(&["create", "/new", "--server", &listed]);
    let (_, members) = members();
    assert!(members.contains(waits), "{members}");

    // A service manager restarts the same command, after ZooKeeper has gone.
    drop((mirror, member));
    let gone = format!("server.1={}:1;{}\n", free_address(), free_address());
    fs::write(site.folder.path().join("zoo.cfg"), gone).expect("there is room");
    let _restarted = (site.mirror(&peers), serve(2, &listed));
    let ask = || http(&site.http, "POST", "/api/v1/take-over").unwrap_or_default();
    wait_until("it knows", ask, |(_, body)| {
        body.contains("is not mirroring ZooKeeper")
    });
}

#[test]
fn a_cluster_that_is_no_mirror_says_so() {
    let cluster = Cluster::start(1);
    let done = otterkeeper(&["cluster", "take-over", "--server", &cluster.member(0).http]);
    let output = String::from_utf8_lossy(&done.stderr);
    assert_eq!(done.status.code(), Some(1), "{output}");
    assert!(output.contains("is not mirroring ZooKeeper"), "{output}");
}

#[test]
fn an_ensemble_that_it_cannot_join_is_refused_with_the_cause() {
    for (keys, why) in [
        (
            "quorum.auth.enableSasl=true\nquorum.auth.serverRequireSasl=true",
            "zoo.cfg:3: quorum.auth.serverRequireSasl makes the leader require SASL",
        ),
        (
            "sslQuorum=true",
            "zoo.cfg:2: sslQuorum needs ssl.quorum.keyStore.location",
        ),
    ] {
        let site = Site::new(&format!("\n{keys}"));
        let mut mirror = site.mirror(&[]);
        assert!(!mirror.ends().success());
        assert!(mirror.log().contains(why), "{}", mirror.log());
    }
}

#[test]
fn an_ordered_take_over_waits_for_a_majority_and_the_rest_can_still_join() {
    let (port, second, third) = (Port::of(1), free_address(), free_address());
    let site = Site::new(&format!(";{}", port.address));
    let ([one, two], three) = (site.peers(&second), format!("--peer=3=ws://{third}"));
    let mirror = site.mirror(&["--take-over", &one, &two, &three]);
    says(&mirror, "not closed");
    drop(port);
    waits_because(&mirror, "this new cluster serves no clients until 2 of");
    let _second = site.serve(2, &second, &[&one, &two, &three]);
    wait_for_success(&["create", "/new", "--server", &second]);
    let _third = site.serve(3, &third, &[&one, &two, &three]);
    wait_for_success(&["get", "/new", "--server", &third]);
}

#[test]
fn it_copies_into_a_directory_without_a_cluster_or_with_half_a_copy() {
    let site = Site::new(&format!(";{}", free_address()));
    let [one, two] = site.peers(&free_address());
    says(&site.serve(1, &site.http, &[&one, &two]), "started");
    let copies = || {
        assert!(site.mirror(&["--check"]).ends().success());
        let mirror = site.mirror(&[&one, &two]);
        says(&mirror, "copied");
        says(&mirror, "transactions behind");
    };
    copies();
    // A file in the way of the snapshots interrupts the copy.
    let data = site.folder.path().join("data-1");
    fs::remove_dir_all(&data).expect("it has data");
    says(&site.serve(1, &site.http, &[&one, &two]), "started");
    let _ = fs::remove_dir_all(data.join("snapshots"));
    fs::write(data.join("snapshots"), "").expect("there is room");
    assert!(!site.mirror(&[&one, &two]).ends().success());
    fs::remove_file(data.join("snapshots")).expect("it is there");
    says(
        &site.serve(1, &site.http, &[]),
        "`otterkeeper mirror` was interrupted",
    );
    copies();
    // This is what an interrupted copy of 0.1.2 leaves.
    fs::remove_dir_all(data.join("log")).expect("it has a log");
    fs::write(data.join("unfinished"), "").expect("there is room");
    copies();
}

#[test]
fn it_refuses_the_directory_of_a_cluster_that_began_empty() {
    for is_founder in [true, false] {
        let (site, other) = (Site::new("\nclientPort=1"), free_address());
        let mut servers = Vec::new();
        if is_founder {
            servers.push(site.serve(1, &site.http, &[]));
        } else {
            servers.extend([
                site.serve(2, &other, &[]),
                site.serve(1, &site.http, &["--join"]),
            ]);
            let url = format!("ws://{}", site.http);
            wait_for_success(&["cluster", "add", "1", &url, "--server", &other]);
        }
        wait_for_success(&["create", "/trial", "--server", &site.http]);
        drop(servers);
        for flags in [&["--check"][..], &[]] {
            let mut mirror = site.mirror(flags);
            assert!(!mirror.ends().success());
            says(&mirror, "has never mirrored ZooKeeper");
        }
    }
}
