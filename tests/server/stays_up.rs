//! What happens around a server and must not end or stop it: a log that cannot be written, signals,
//! more clients than there are open files.

use core::time::Duration;
use std::fs::OpenOptions;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::process::{Command, Output, Stdio};
use std::thread::sleep;

use otterkeeper_tests::process::{
    Cluster, Signal, WAIT_TIMEOUT, binary, hello, http, limit_files, metric, otterkeeper, signal,
    skip, skip_unless_linux, temp_folder, wait_for_success, wait_until, wait_while_changing, word,
};
use rustix::io::ioctl_fionbio;
use rustix::process::{Resource, getrlimit, setrlimit};
use tempfile::TempDir;

/// Starts one server with this standard error, and waits until it serves.
fn logging_to(log: impl Into<Stdio>) -> Cluster {
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.run_with(0, |command| command.stderr(log));
    cluster.wait(0);
    cluster
}

/// Whether a write was refused for lack of disk space.
fn is_refused_for_space(output: &Output) -> bool {
    String::from_utf8_lossy(&output.stderr).contains("disks are nearly full")
}

#[test]
fn a_log_that_takes_no_lines_ends_no_server() {
    if skip_unless_linux("/dev/full") {
        return;
    }
    let full = OpenOptions::new().write(true).open("/dev/full").unwrap();
    let mut cluster = logging_to(full);
    for number in [Signal::HUP, Signal::USR1, Signal::USR2] {
        signal(cluster.process(0), number);
    }
    let lost = || metric(&cluster.member(0).http, "log_lines_lost_total");
    wait_until("lost lines are counted", lost, |lost| *lost > Some(0));
    cluster.stop(0);

    let (reader, writer) = io::pipe().unwrap();
    drop(reader);
    logging_to(writer).stop(0);

    // The reader of this pipe reads nothing, and the pipe is full from the start.
    let (_reader, mut writer) = io::pipe().unwrap();
    ioctl_fionbio(&writer, true).unwrap();
    while writer.write(b"\n").is_ok() {}
    ioctl_fionbio(&writer, false).unwrap();
    let mut cluster = logging_to(writer);
    assert_eq!(word(&cluster.member(0).zk, "ruok"), "imok");
    cluster.stop(0);
}

#[test]
fn probes_are_answered_before_the_cluster_is_formed() {
    let mut cluster = Cluster::prepare(2, &[]);
    cluster.run(0);
    let server = cluster.member(0);
    wait_until(
        "`isro` is answered",
        || word(&server.zk, "isro"),
        |answer| answer == "null",
    );
    assert_eq!(word(&server.zk, "ruok"), "imok");
    let idle = "This ZooKeeper instance is not currently serving requests\n";
    assert_eq!(word(&server.zk, "srvr"), idle);
    let mut client = TcpStream::connect(&server.zk).unwrap();
    client.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    client.write_all(&hello(0, 30_000)).unwrap();
    let answer = client.read(&mut [0; 1]);
    assert!(!matches!(answer, Ok(1)), "there is no session to have");
    cluster.stop(0);
}

#[test]
fn the_log_names_clients_that_are_cut_off() {
    let mut cluster = Cluster::start(1);
    let server = cluster.member(0);
    let send = |packets: &[u8]| {
        let mut client = TcpStream::connect(&server.zk).unwrap();
        client.write_all(packets).unwrap();
        let address = client.local_addr().unwrap();
        // Unread input at the server makes it reset the connection.
        let _ = client.read_to_end(&mut Vec::new());
        format!("closed the connection from {address}: ")
    };
    let ahead = send(&hello(0x5_0000_0000, 30_000))
        + "the client has seen zxid 0x500000000, and this server has 0x";
    let long = [hello(0, 30_000), 2_000_000_i32.to_be_bytes().to_vec()].concat();
    let long = send(&long) + "it sent a request of 2000000 bytes, but --request-bytes is 1048575";
    let (_, metrics) = http(&server.http, "GET", "/metrics").unwrap();
    cluster.stop(0);
    let log = cluster.log(0);
    for (line, reason) in [(ahead, "client_ahead"), (long, "request_too_long")] {
        assert!(log.contains(&line), "{line}\n{log}");
        let counted = format!("connections_closed_total{{reason=\"{reason}\"}} 1\n");
        assert!(metrics.contains(&counted), "{counted}{metrics}");
    }
}

#[test]
fn a_thousand_clients_take_nothing_from_members_and_monitoring() {
    if skip_unless_linux("prlimit") {
        return;
    }
    let mut cluster = Cluster::start(3);
    let mut own = getrlimit(Resource::Nofile);
    own.current = own.maximum;
    setrlimit(Resource::Nofile, own).expect("the soft limit can be raised");
    limit_files(cluster.process(0), 1_024);
    let (zk, http_port) = (cluster.member(0).zk.clone(), cluster.member(0).http.clone());
    let connect = |_| {
        let mut stream = TcpStream::connect(&zk).expect("the port is open");
        // A client that is rejected may be gone already.
        let _ = stream.write_all(&hello(0, 30_000));
        stream
    };
    let clients: Vec<TcpStream> = (0..1_000).map(connect).collect();
    let turned_away = "connections_closed_total{reason=\"too_many_open_files\"}";
    let counts = || {
        ["connections", turned_away]
            .map(|name| metric(&http_port, name).expect("monitoring gets through"))
    };
    let is_all = |[served, refused]: &[u64; 2]| 1_000 <= served + refused;
    let [served, _] = wait_while_changing("each client is served or turned away", counts, is_all);
    assert!((700..850).contains(&served), "{served}");
    assert_eq!(http(&http_port, "GET", "/healthz").unwrap().0, 200);
    assert_eq!(word(&zk, "ruok"), "imok");
    let files = word(&zk, "mntr");
    assert!(
        files.contains("\nzk_max_file_descriptor_count\t1024\n"),
        "{files}"
    );

    cluster.kill(1);
    cluster.run(1);
    cluster.wait(1);
    cluster.wait_for_peers(0, 2);
    drop(clients);
}

/// A small file system in memory, which is unmounted on drop.
struct SmallDisk(TempDir);

impl SmallDisk {
    /// `None` if this user may not mount one.
    fn mount(size: &str) -> Option<Self> {
        let folder = temp_folder();
        let size = format!("size={size}");
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &size, "tmpfs"])
            .arg(folder.path())
            .status();
        mounted
            .is_ok_and(|status| status.success())
            .then(|| Self(folder))
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A failure to unmount must not fail the test.
        let _ = Command::new("umount").arg(self.0.path()).status();
    }
}

/// Creates znodes of 400 kB below `/full` until one is refused, and returns that attempt.
fn fill(server: &str) -> Output {
    let data = "x".repeat(400_000);
    for number in 0..1_000 {
        let path = format!("/full/{number}");
        let mut command = Command::new(binary())
            .args(["create", "-p", &path, "--file", "-", "--server", server])
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .expect("it starts");
        let mut stdin = command.stdin.take().expect("it is piped");
        stdin.write_all(data.as_bytes()).expect("it is read");
        drop(stdin);
        let output = command.wait_with_output().expect("it ends");
        if !output.status.success() {
            return output;
        }
    }
    panic!("the disk takes everything");
}

#[test]
fn a_full_disk_stops_writes_and_nothing_else() {
    let Some(disk) = SmallDisk::mount("200m") else {
        return skip("this user may not mount a file system");
    };
    let mut cluster = Cluster::prepare(1, &["--disk-reserve-bytes=60000000"]);
    cluster.member_mut(0).data = disk.0.path().to_owned();
    cluster.run(0);
    cluster.wait(0);
    let server = &cluster.member(0).http;
    let run = |args: &[&str]| otterkeeper(&[args, &["--server", server]].concat());
    assert!(run(&["create", "/first"]).status.success());
    // Another program takes all that is left.
    let other = disk.0.path().join("lost+found");
    let mut file = std::fs::File::create(&other).unwrap();
    while file.write_all(&[0; 1 << 16]).is_ok() {}
    wait_until(
        "writes are refused",
        || run(&["create", "-s", "/more-"]),
        is_refused_for_space,
    );
    assert!(run(&["get", "/first"]).status.success());
    assert!(run(&["delete", "/first"]).status.success());
    let doctor = String::from_utf8(run(&["doctor"]).stdout).unwrap();
    assert!(doctor.contains("can only read and delete"), "{doctor}");
    std::fs::remove_file(other).unwrap();
    drop(file);
    wait_for_success(&["create", "/first", "--server", server]);

    // Znodes take all that they may, and give it back when they are deleted.
    let last = fill(server);
    assert!(is_refused_for_space(&last), "{last:?}");
    assert!(run(&["get", "/first"]).status.success());
    assert!(run(&["deleteall", "/full"]).status.success());
    wait_for_success(&["create", "/again", "--server", server]);
    cluster.stop(0);
}

#[test]
fn a_lost_majority_is_no_full_disk() {
    let mut cluster = Cluster::start(3);
    (1..3).for_each(|number| cluster.kill(number));
    cluster.wait_for_peers(0, 0);
    // Nothing must happen at the next two checks of the disks, which are a second apart.
    sleep(Duration::from_millis(2_500));
    assert_eq!(metric(&cluster.member(0).http, "only_deletes"), Some(0));
}

#[test]
fn a_member_without_room_follows() {
    let mut cluster = Cluster::start(3);
    let everything = vec!["--disk-reserve-bytes=9000000000000000000".to_owned()];
    let mut restart = |number: usize, flags: Vec<String>| {
        cluster.set_flags(flags);
        cluster.stop(number);
        cluster.run(number);
        cluster.wait(number);
        cluster.member(number).http.clone()
    };
    let first = restart(0, everything.clone());
    let create = |args: &[&str]| otterkeeper(&[&["create", "--server", &first], args].concat());
    assert!(create(&["/one-of-three"]).status.success());
    let second = restart(1, everything);
    wait_until(
        "writes are refused",
        || create(&["-s", "/two-of-three-"]),
        is_refused_for_space,
    );
    assert!(
        otterkeeper(&["get", "/one-of-three", "--server", &second])
            .status
            .success()
    );
    restart(1, Vec::new());
    wait_for_success(&["create", "/again", "--server", &first]);
    let has_room = |leader: &Option<usize>| *leader > Some(0);
    wait_until("a member with room leads", || cluster.leader(), has_room);
}

#[test]
fn a_calm_server_gives_the_memory_of_its_log_back() {
    if skip_unless_linux("/proc") {
        return;
    }
    let flags = ["--compact-bytes=150000000", "--keep-bytes=0"];
    let cluster = Cluster::start_with(1, &flags);
    let server = cluster.member(0);
    let resident_mb = || {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", cluster.process(0))).unwrap();
        let mut words = status
            .split_whitespace()
            .skip_while(|word| *word != "VmRSS:");
        words.nth(1).unwrap().parse::<u64>().unwrap() / 1_000
    };
    // 80 MB, in the tree and once more in the log.
    let load = "bench --keys=10000 --value-bytes=8000 --reads=100 --warm-up=0 --seconds=0.01 --zk";
    let load: Vec<&str> = load.split(' ').chain([&*server.zk]).collect();
    assert!(otterkeeper(&load).status.success());
    let busy = resident_mb();
    let what = format!("the server has given back 60 of {busy} MB");
    wait_until(&what, resident_mb, |now| now + 60 <= busy);
    let read = otterkeeper(&["stat", "/bench/009999", "--server", &server.http]);
    assert!(read.status.success());
}
