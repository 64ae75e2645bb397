//! The `zkServer.sh` of the packages. The expected lines and exit codes are those of ZooKeeper
//! 3.9.5's script.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Process, Signal, binary, free_ports, http, skip_unless_linux, temp_folder, wait_for_success,
    wait_until, word,
};
use tempfile::TempDir;

const NOT_RUNNING: &str = "Error contacting service. It is probably not running.\n";
const STARTED: &str = "Starting zookeeper ... STARTED\n";
const STOPPED: &str = "Stopping zookeeper ... STOPPED\n";

/// Our package, and a ZooKeeper installation whose script is a link to ours.
struct Host {
    folder: TempDir,
    /// For clients and for HTTP, then four for other members.
    ports: Vec<u16>,
}

impl Host {
    fn new() -> Self {
        let machine = Self {
            folder: temp_folder(),
            ports: free_ports(6),
        };
        for folder in [
            "usr/bin",
            "usr/share/otterkeeper/bin",
            "zk/bin",
            "zk/conf",
            "data",
        ] {
            fs::create_dir_all(machine.path(folder)).unwrap();
        }
        let script = machine.path("usr/share/otterkeeper/bin/zkServer.sh");
        fs::write(&script, include_str!("../../deploy/zkServer.sh")).unwrap();
        symlink(script, machine.path("zk/bin/zkServer.sh")).unwrap();
        symlink(binary(), machine.path("usr/bin/otterkeeper")).unwrap();
        machine.configure("");
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    fn configure(&self, more: &str) {
        let port = self.ports[0];
        self.configure_only(&format!(
            "clientPort={port}\nclientPortAddress=127.0.0.1\n{more}"
        ));
    }

    fn configure_only(&self, lines: &str) {
        let (data, admin) = (self.path("data"), self.ports[1]);
        let text = format!(
            "dataDir={}\nadmin.serverPort={admin}\n{lines}\n",
            data.display()
        );
        self.write("zk/conf/zoo.cfg", &text);
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new("sh");
        command.arg("zk/bin/zkServer.sh").args(args);
        command.current_dir(self.folder.path());
        command
    }

    /// Checks the exit code and standard output, and returns standard error.
    #[track_caller]
    fn check(&self, args: &[&str], code: i32, expected: &str) -> String {
        let output = self.command(args).output().unwrap();
        let (printed, errors) = (
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr),
        );
        assert_eq!(
            (output.status.code(), &*printed),
            (Some(code), expected),
            "{errors}"
        );
        errors.into_owned()
    }

    fn found(&self, is_secure: bool) -> String {
        let port = self.ports[0];
        format!("Client port found: {port}. Client address: 127.0.0.1. Client SSL: {is_secure}.\n")
    }

    fn srvr(&self) -> String {
        word(&format!("127.0.0.1:{}", self.ports[0]), "srvr")
    }

    fn wait_until_serving(&self) {
        wait_until("it serves", || self.srvr(), |text| text.contains("Mode:"));
    }

    fn pid(&self) -> String {
        fs::read_to_string(self.path("data/zookeeper_server.pid")).unwrap()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // A failed test leaves no server behind.
        let _ = self.command(&["stop"]).output();
    }
}

#[test]
fn it_starts_restarts_and_stops_a_server() {
    let machine = Host::new();
    let found = machine.found(false);
    machine.check(&["status"], 1, &format!("{found}{NOT_RUNNING}"));
    let errors = machine.check(&["start"], 0, STARTED);
    assert!(
        errors.starts_with("Using config: ") && errors.ends_with("/conf/zoo.cfg\n"),
        "{errors}"
    );
    machine.wait_until_serving();
    machine.check(&["status"], 0, &format!("{found}Mode: standalone\n"));
    assert!(machine.path("zk/logs/otterkeeper-server.out").exists());
    let pid = machine.pid();
    let running = format!("Starting zookeeper ... already running as process {pid}.\n");
    machine.check(&["start"], 1, &running);

    // The AdminServer needs no entry in the whitelist, but the client port does.
    let admin = format!("127.0.0.1:{}", machine.ports[1]);
    assert_eq!(http(&admin, "GET", "/commands/connections").unwrap().0, 200);
    assert!(
        word(&format!("127.0.0.1:{}", machine.ports[0]), "cons").contains("not in the whitelist")
    );

    machine.check(&["restart"], 0, &format!("{STOPPED}{STARTED}"));
    assert_ne!(machine.pid(), pid);
    machine.configure("some.unknown.authProvider=edited meanwhile");
    machine.check(&["stop"], 0, STOPPED);
    assert_eq!(machine.srvr(), "");
    let file = machine.path("data/zookeeper_server.pid");
    let absent = format!(
        "no zookeeper to stop (could not find file {})",
        file.display()
    );
    machine.check(&["stop"], 0, &format!("Stopping zookeeper ... {absent}\n"));
}

#[test]
fn a_failed_start_names_its_cause() {
    let machine = Host::new();
    let fails = |args: &[&str], cause: &str| {
        let errors = machine.check(args, 1, "Starting zookeeper ... FAILED TO START\n");
        assert!(errors.contains(cause), "{errors}");
        assert!(!machine.path("data/zookeeper_server.pid").exists());
        errors
    };
    machine.configure("tickTime=soon");
    fails(&["start"], "tickTime must be a number");
    machine.configure("");
    let taken = TcpListener::bind(("127.0.0.1", machine.ports[0])).unwrap();
    assert!(!fails(&["start"], "cannot listen on").contains("tickTime"));
    drop(taken);

    // Java's flags come from the configuration directory, even for a file elsewhere.
    machine.write("zk/conf/java.env", "JVMFLAGS=-Djute.maxbuffer=much\n");
    fs::copy(machine.path("zk/conf/zoo.cfg"), machine.path("other.cfg")).unwrap();
    fails(&["start", "./other.cfg"], "jute.maxbuffer must be a number");

    machine.write("zk/conf/java.env", "ZOO_DATADIR_AUTOCREATE_DISABLE=1\n");
    fs::remove_dir_all(machine.path("data")).unwrap();
    assert!(
        machine
            .check(&["start"], 1, "")
            .contains("is missing or empty")
    );
}

#[test]
fn it_signals_no_other_process() {
    if skip_unless_linux("/proc") {
        return;
    }
    let machine = Host::new();
    let waiting = |name: &str| {
        let mut command = Command::new("sh");
        let process = Process::spawn(
            command
                .args(["-c", "read line", name])
                .stdin(Stdio::piped()),
        );
        let words = || fs::read_to_string(format!("/proc/{}/cmdline", process.id())).unwrap();
        wait_until("it has its arguments", words, |words| words.contains(name));
        machine.write("data/zookeeper_server.pid", &process.id().to_string());
        process
    };
    let mut zookeeper = waiting("org.apache.zookeeper.server.quorum.QuorumPeerMain");
    let pid = zookeeper.id();
    let running = format!("Starting zookeeper ... already running as process {pid}.\n");
    machine.check(&["start"], 1, &running);
    for action in ["stop", "restart"] {
        let errors = machine.check(&[action], 1, "Stopping zookeeper ... FAILED TO STOP\n");
        assert!(errors.contains("its own zkServer.sh"), "{errors}");
    }
    assert_eq!(machine.pid(), pid.to_string());

    let mut reused = waiting("otterkeeper");
    machine.check(&["stop"], 0, STOPPED);
    machine.write("data/zookeeper_server.pid", &reused.id().to_string());
    machine.check(&["start"], 0, STARTED);
    machine.check(&["stop"], 0, STOPPED);
    assert!(zookeeper.try_wait().unwrap().is_none() && reused.try_wait().unwrap().is_none());
}

#[test]
fn a_member_that_waits_for_others_has_started() {
    let machine = Host::new();
    let [clients, _, a, b, c, d] = machine.ports[..] else {
        unreachable!()
    };
    machine.configure_only(&format!(
        "admin.enableServer=false\nserver.1=127.0.0.1:{a}:{b};127.0.0.1:{clients}\nserver.2=127.0.0.1:{c}:{d}"
    ));
    machine.write("data/myid", "1");
    fs::rename(
        machine.path("zk/conf/zoo.cfg"),
        machine.path("zk/conf/one.cfg"),
    )
    .unwrap();
    let variables = "ZOOCFG=one.cfg\nZOOPIDFILE=run/one.pid\nZOO_LOG_DIR=log\nexport OTTERKEEPER_LOG_FORMAT=json\n";
    machine.write("zk/conf/zookeeper-env.sh", variables);
    machine.check(&["start"], 0, STARTED);
    assert!(machine.path("run/one.pid").exists());
    let log = || fs::read_to_string(machine.path("log/otterkeeper-server.out")).unwrap();
    wait_until("it logs JSON", log, |log| log.starts_with('{'));
    wait_until("it answers", || machine.srvr(), |text| !text.is_empty());
    let idle = format!("{}{NOT_RUNNING}", machine.found(false));
    let errors = machine.check(&["--config", "zk/conf", "status", "one.cfg"], 1, &idle);
    assert!(
        errors.starts_with("Using config: zk/conf/one.cfg\n"),
        "{errors}"
    );
    assert!(errors.contains("not currently serving"), "{errors}");
    machine.check(&["stop"], 0, STOPPED);
}

#[test]
fn the_foreground_process_is_the_server_and_status_uses_tls() {
    let (machine, credentials) = (Host::new(), Credentials::make("zk-server"));
    let read = |name| fs::read_to_string(credentials.path(name)).unwrap();
    machine.write("store.pem", &(read("1-key.pem") + &read("1.pem")));
    machine.configure_only(&format!(
        "secureClientPort={}\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=store.pem\nssl.trustStore.location={}",
        machine.ports[0],
        credentials.path("authority.pem")
    ));
    let mut server = Process::logged("server", &mut machine.command(&["start-foreground"]));
    let status = || machine.command(&["status"]).output().unwrap();
    wait_until("it serves", status, |output| output.status.success());
    machine.check(
        &["status"],
        0,
        &format!("{}Mode: standalone\n", machine.found(true)),
    );
    assert!(server.end_with(Signal::TERM).success());
}

#[test]
fn a_restricted_admin_server_keeps_the_commands_closed_on_the_members_port() {
    let machine = Host::new();
    machine.write("data/myid", "1");
    let members = "server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4";
    for (line, is_open) in [
        ("", true),
        ("admin.enableServer=false", false),
        ("admin.serverAddress=127.0.0.1", false),
    ] {
        machine.configure(&format!("{members}\n{line}"));
        let mut check = Command::new(binary());
        check.args(["serve", "--check", "--zoo-cfg"]);
        let output = check.arg(machine.path("zk/conf/zoo.cfg")).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let settings = String::from_utf8_lossy(&output.stdout);
        assert_eq!(settings.contains("open-commands = true"), is_open, "{line}");
    }
}

#[test]
fn saved_settings_replace_zoo_cfg() {
    let machine = Host::new();
    let (cfg, saved) = (machine.path("zk/conf/zoo.cfg"), machine.path("saved.toml"));
    let mut check = Command::new(binary());
    check
        .args(["serve", "--check", "--zoo-cfg"])
        .arg(&cfg)
        .arg("--save")
        .arg(&saved);
    assert!(check.output().unwrap().status.success());
    fs::remove_file(cfg).unwrap();
    machine.write(
        "zk/conf/java.env",
        &format!("OTTERKEEPER_CONFIG={}", saved.display()),
    );
    assert!(
        machine
            .command(&["start"])
            .output()
            .unwrap()
            .status
            .success()
    );
    // ZooKeeper has left no data, and a server with a settings file founds no cluster by itself.
    let settings: toml::Table = fs::read_to_string(&saved).unwrap().parse().unwrap();
    let [server, token] = ["listen", "admin-token"].map(|key| settings[key].as_str().unwrap());
    wait_for_success(&[
        "cluster",
        "init",
        "--server",
        server,
        "--admin-token",
        token,
    ]);
    machine.wait_until_serving();
    machine.check(
        &["status"],
        0,
        &format!("{}Mode: standalone\n", machine.found(false)),
    );
}
