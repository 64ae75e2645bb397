//! What happens around a server and must not end or stop it: a log that takes no lines, signals, more clients than
//! there are open files.

use core::time::Duration;
use std::fs::OpenOptions;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Instant;

use otterkeeper_tests::process::{
    Cluster, binary, eventually, free_ports, hello, http, limit_files, otterkeeper, word,
};

/// How long a server may take to serve or to end on a loaded machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// One server that forms a cluster by itself.
struct Server {
    process: Child,
    http: String,
    zk: String,
    data: PathBuf,
}

impl Server {
    /// Starts a server with this standard error, and waits until it serves.
    fn start(name: &str, log: impl Into<Stdio>) -> Self {
        Self::start_until("rw", name, log, &[])
    }

    /// Starts a server with additional arguments, and waits for this answer to the word `isro`.
    fn start_until(state: &str, name: &str, log: impl Into<Stdio>, flags: &[&str]) -> Self {
        let ports = free_ports(2);
        let [http, zk] = [ports[0], ports[1]].map(|port| format!("127.0.0.1:{port}"));
        let data = format!("otterkeeper-{name}-{}", std::process::id());
        let data = std::env::temp_dir().join(data);
        let process = Command::new(binary())
            .args(["serve", "--id", "1", "--listen", &http, "--zk-listen", &zk])
            .arg("--data")
            .arg(&data)
            .args(flags)
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .expect("the server starts");
        let server = Self {
            process,
            http,
            zk,
            data,
        };
        let until = Instant::now() + PATIENCE;
        while word(&server.zk, "isro") != state {
            assert!(Instant::now() < until, "{name}: the server does not serve");
            sleep(Duration::from_millis(20));
        }
        server
    }

    fn signal(&self, signal: i32) {
        let process = self.process.id().cast_signed();
        // SAFETY: a signal to a child that has not been waited for.
        assert_eq!(unsafe { libc::kill(process, signal) }, 0);
    }

    /// Stops the server as an operator does, and returns its exit code.
    fn stop(mut self) -> Option<i32> {
        self.signal(libc::SIGTERM);
        let until = Instant::now() + PATIENCE;
        while Instant::now() < until {
            if let Some(status) = self.process.try_wait().expect("a child") {
                return status.code();
            }
            sleep(Duration::from_millis(20));
        }
        panic!("the server does not stop");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // An error means that it has ended, or that no file is left.
        let _ = self.process.kill();
        let _ = self.process.wait();
        let _ = std::fs::remove_dir_all(&self.data);
    }
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_log_that_takes_no_lines_ends_no_server() {
    let full = OpenOptions::new().write(true).open("/dev/full").unwrap();
    let server = Server::start("full-log", full);
    for signal in [libc::SIGHUP, libc::SIGUSR1, libc::SIGUSR2] {
        server.signal(signal);
    }
    sleep(Duration::from_millis(100));
    let metrics = http(&server.http, "GET", "/metrics").expect("it serves").1;
    let lost = "\notterkeeper_log_lines_lost_total ";
    let (_, lost) = metrics.split_once(lost).expect("lost lines are counted");
    assert!(!lost.starts_with('0'), "{lost}");
    assert_eq!(server.stop(), Some(0));

    let (reader, writer) = io::pipe().unwrap();
    drop(reader);
    assert_eq!(Server::start("closed-log", writer).stop(), Some(0));

    // The reader of this pipe takes nothing, and the pipe is full from the start.
    let (_reader, mut writer) = io::pipe().unwrap();
    // SAFETY: a question about an open pipe.
    let size = unsafe { libc::fcntl(writer.as_raw_fd(), libc::F_GETPIPE_SZ) };
    writer.write_all(&vec![b'\n'; size as usize]).unwrap();
    let server = Server::start("hanging-log", writer);
    assert_eq!(word(&server.zk, "ruok"), "imok");
    assert_eq!(server.stop(), Some(0));
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn probes_are_answered_before_the_cluster_is_formed() {
    let ports = free_ports(2);
    let peers = [1, 2].map(|id| format!("--peer={id}=ws://127.0.0.1:{}", ports[id - 1]));
    let flags = [&*peers[0], &*peers[1]];
    let server = Server::start_until("null", "forming", Stdio::null(), &flags);
    assert_eq!(word(&server.zk, "ruok"), "imok");
    let idle = "This ZooKeeper instance is not currently serving requests\n";
    assert_eq!(word(&server.zk, "srvr"), idle);
    let mut client = TcpStream::connect(&server.zk).unwrap();
    client.set_read_timeout(Some(PATIENCE)).unwrap();
    client.write_all(&hello(0, 30_000)).unwrap();
    let answer = client.read(&mut [0; 1]);
    assert!(!matches!(answer, Ok(1)), "there is no session to have");
    assert_eq!(server.stop(), Some(0));
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn the_log_names_clients_that_are_cut_off() {
    let name = format!("otterkeeper-cut-off-{}.log", std::process::id());
    let path = std::env::temp_dir().join(name);
    let server = Server::start("cut-off", std::fs::File::create(&path).unwrap());
    let send = |packets: &[u8]| {
        let mut client = TcpStream::connect(&server.zk).unwrap();
        client.write_all(packets).unwrap();
        let address = client.local_addr().unwrap();
        // What lies unread at the server resets the connection.
        let _ = client.read_to_end(&mut Vec::new());
        format!("closed the connection of {address}: ")
    };
    let ahead = send(&hello(0x5_0000_0000, 30_000))
        + "the client has seen zxid 0x500000000, and this server has 0x";
    let long = [hello(0, 30_000), 2_000_000_i32.to_be_bytes().to_vec()].concat();
    let long = send(&long) + "it sent a request of 2000000 bytes, and --request-bytes is 1048575";
    let (_, metrics) = http(&server.http, "GET", "/metrics").unwrap();
    assert_eq!(server.stop(), Some(0));
    let log = std::fs::read_to_string(&path).unwrap();
    std::fs::remove_file(&path).unwrap();
    for (line, reason) in [(ahead, "client_ahead"), (long, "request_too_long")] {
        assert!(log.contains(&line), "{line}\n{log}");
        let counted = format!("connections_closed_total{{reason=\"{reason}\"}} 1\n");
        assert!(metrics.contains(&counted), "{counted}{metrics}");
    }
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_thousand_clients_take_nothing_from_members_and_monitoring() {
    let mut cluster = Cluster::start(3);
    limit_files(0, |limits| libc::rlimit {
        rlim_cur: limits.rlim_max,
        ..limits
    });
    limit_files(cluster.process(0), |_| libc::rlimit {
        rlim_cur: 1_024,
        rlim_max: 1_024,
    });
    let (zk, http_port) = (cluster.member(0).zk.clone(), cluster.member(0).http.clone());
    let connect = |_| {
        let mut stream = TcpStream::connect(&zk).expect("the port is open");
        // A client that is turned away may be gone already.
        let _ = stream.write_all(&hello(0, 30_000));
        stream
    };
    let clients: Vec<TcpStream> = (0..1_000).map(connect).collect();
    let metric = |name: &str| {
        let metrics = http(&http_port, "GET", "/metrics")
            .expect("monitoring gets through")
            .1;
        let (_, value) = metrics.split_once(&format!("\notterkeeper_{name} "))?;
        value.lines().next()?.parse::<u64>().ok()
    };
    let until = Instant::now() + PATIENCE;
    let turned_away = "connections_closed_total{reason=\"too_many_open_files\"}";
    while metric(turned_away) < Some(150) {
        assert!(Instant::now() < until, "{:?}", metric(turned_away));
        sleep(Duration::from_millis(20));
    }
    assert!((700..850).contains(&metric("connections").unwrap()));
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
    while metric("peers_reached") != Some(2) {
        assert!(Instant::now() < until, "a member does not get through");
        sleep(Duration::from_millis(20));
    }
    drop(clients);
}

/// A small file system in memory, which goes with this value.
struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts one where the data of the server with this name will be; `None` if this user may not mount.
    fn mount(name: &str, size: &str) -> Option<Self> {
        let path = std::env::temp_dir().join(format!("otterkeeper-{name}-{}", std::process::id()));
        std::fs::create_dir_all(&path).expect("there is room");
        let size = format!("size={size}");
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &size, "tmpfs"])
            .arg(&path)
            .status();
        let disk = Self(path);
        mounted.is_ok_and(|status| status.success()).then_some(disk)
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // An error means that nothing was mounted.
        let _ = Command::new("umount").arg(&self.0).status();
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// Creates znodes of 400 kB below `/full` until one is refused, and returns why.
fn fill(server: &str) -> String {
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
            return String::from_utf8(output.stderr).expect("it is text");
        }
    }
    panic!("the disk takes everything");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_full_disk_stops_writes_and_nothing_else() {
    let Some(disk) = SmallDisk::mount("small-disk", "200m") else {
        return println!("* a full disk was not tried, because this user may not mount one");
    };
    let reserve = ["--disk-reserve-bytes", "60000000"];
    let server = Server::start_until("rw", "small-disk", Stdio::null(), &reserve);
    let run = |args: &[&str]| otterkeeper(&[args, &["--server", &server.http]].concat());
    let refused = |said: &str| said.contains("disks of the servers are nearly full");
    assert!(run(&["create", "/first"]).status.success());
    // Another program takes all that is left.
    let other = disk.0.join("lost+found");
    let mut file = std::fs::File::create(&other).unwrap();
    while file.write_all(&[0; 1 << 16]).is_ok() {}
    eventually(|| refused(&String::from_utf8_lossy(&run(&["create", "/more"]).stderr)));
    assert!(run(&["get", "/first"]).status.success());
    assert!(run(&["delete", "/first"]).status.success());
    let doctor = String::from_utf8(run(&["doctor"]).stdout).unwrap();
    assert!(doctor.contains("may only read and delete"), "{doctor}");
    std::fs::remove_file(other).unwrap();
    drop(file);
    eventually(|| run(&["create", "/first"]).status.success());

    // Znodes take all that they may, and give it back when they are deleted.
    let said = fill(&server.http);
    assert!(refused(&said), "{said}");
    assert!(run(&["get", "/first"]).status.success());
    assert!(run(&["deleteall", "/full"]).status.success());
    eventually(|| run(&["create", "/again"]).status.success());
    assert_eq!(server.stop(), Some(0));
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_lost_majority_is_no_full_disk() {
    let mut cluster = Cluster::start(3);
    (1..3).for_each(|number| cluster.kill(number));
    // The server looks at the disks each second.
    sleep(Duration::from_millis(2_500));
    let metrics = http(&cluster.member(0).http, "GET", "/metrics");
    let metrics = metrics.expect("it answers").1;
    assert!(
        metrics.contains("\notterkeeper_only_deletes 0\n"),
        "{metrics}"
    );
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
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
    let create = |path: &str| otterkeeper(&["create", path, "--server", &first]);
    assert!(create("/one-of-three").status.success());
    let second = restart(1, everything);
    eventually(|| !create("/two-of-three-").status.success());
    assert!(
        otterkeeper(&["get", "/one-of-three", "--server", &second])
            .status
            .success()
    );
    restart(1, Vec::new());
    eventually(|| create("/again").status.success());
    eventually(|| cluster.leader().is_some_and(|leader| leader != 0));
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "needs a built server: cargo xtask test"]
fn a_calm_server_gives_the_memory_of_its_log_back() {
    let flags = ["--compact-bytes=150000000", "--keep-bytes=0"];
    let server = Server::start_until("rw", "calm", Stdio::null(), &flags);
    let resident_mb = || {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", server.process.id())).unwrap();
        let mut words = status
            .split_whitespace()
            .skip_while(|word| *word != "VmRSS:");
        words.nth(1).unwrap().parse::<u64>().unwrap() / 1_000
    };
    // 80 MB, in the tree and once more in the log.
    let load = "bench --keys=10000 --value-bytes=8000 --reads=100 --warm-up=0 --seconds=0.01 --zk";
    let load: Vec<&str> = load.split(' ').chain([&*server.zk]).collect();
    assert!(otterkeeper(&load).status.success());
    let (busy, until) = (resident_mb(), Instant::now() + PATIENCE);
    while busy < resident_mb() + 60 {
        assert!(Instant::now() < until, "{} of {busy} MB", resident_mb());
        sleep(Duration::from_millis(200));
    }
    let read = otterkeeper(&["stat", "/bench/009999", "--server", &server.http]);
    assert!(read.status.success());
}
