//! `serve --check` beside a stand-in for ZooKeeper: a process with its command line and its ports.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::{JoinHandle, spawn};

use otterkeeper_tests::process::{
    Process, binary, free_address, skip, skip_unless_linux, wait_until,
};

use super::site::Site;
use crate::zookeeper::migration::stand_in::Port;

const AGREES: &str = "the running ZooKeeper agrees";
const DEMAND: &str = "-Dzookeeper.sessionRequireClientSASLAuth=true";
/// A user and a group that need not exist.
const STRANGER: u32 = 54_321;

/// The answer to `srvr` of a server that has the data of [`site`].
fn srvr(mode: &str) -> String {
    format!("Zookeeper version: 3.9.5\nZxid: 0x2\nMode: {mode}\nNode count: 7\n")
}

/// An ensemble whose first server has two znodes.
fn site(voters: usize) -> Site {
    let site = Site::new(voters, 0);
    site.log(1, 1, &["/a", "/b"]);
    site
}

/// Writes a file beside the first server's `zoo.cfg`.
fn write(site: &Site, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
    let path = site.cfg(1).with_file_name(name);
    fs::write(&path, content).unwrap();
    path
}

/// A copy of the first server's `zoo.cfg` without the lines that begin with `dropped`.
fn variant(site: &Site, name: &str, dropped: &str, added: &str) -> PathBuf {
    let text = fs::read_to_string(site.cfg(1)).unwrap();
    let kept = Vec::from_iter(text.lines().filter(|line| !line.starts_with(dropped)));
    write(site, name, format!("{}\n{added}\n", kept.join("\n")))
}

fn check(cfg: &Path, flags: &[&str]) -> Command {
    let mut command = Command::new(binary());
    command.args(["serve", "--check", "--zoo-cfg"]).arg(cfg);
    command.args(flags);
    command
}

#[track_caller]
fn passes(mut check: Command, part: &str) -> String {
    let output = check.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && printed.contains(part),
        "{output:?}"
    );
    printed.into_owned()
}

#[track_caller]
fn fails(mut check: Command, part: &str) {
    let output = check.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stderr);
    let is_refused = output.status.code() == Some(2);
    assert!(is_refused && printed.contains(part), "{output:?}");
}

/// The first server's process. Like a ZooKeeper with only a secure port, it answers nothing unless
/// it is told what.
struct Java {
    command: Command,
    clients: TcpListener,
    answers: Vec<(&'static str, String)>,
}

struct RunningJava {
    _process: Process,
    address: String,
    thread: Option<JoinHandle<()>>,
}

impl Java {
    fn new(site: &Site, flags: &[&str], cfg: &Path) -> Self {
        let clients = TcpListener::bind(site.clients(1)).unwrap();
        let mut command = Command::new("bash");
        command.arg0("java").args(["-c", "read", "java"]);
        command.args(flags).arg(cfg);
        command.current_dir(site.cfg(1).parent().unwrap());
        command.stdin(Stdio::piped());
        command.stdout(OwnedFd::from(clients.try_clone().unwrap()));
        Self {
            command,
            clients,
            answers: Vec::new(),
        }
    }

    fn answering(mut self, word: &'static str, answer: String) -> Self {
        self.answers.push((word, answer));
        self
    }

    fn listening(mut self, listener: TcpListener) -> Self {
        self.command.stderr(OwnedFd::from(listener));
        self
    }

    fn start(mut self) -> RunningJava {
        let process = Process::spawn(&mut self.command);
        let arguments = || fs::read(format!("/proc/{}/cmdline", process.id())).unwrap();
        wait_until("it has started", arguments, |arguments| {
            arguments.starts_with(b"java")
        });
        let address = self.clients.local_addr().unwrap().to_string();
        let thread = spawn(move || {
            for mut client in self.clients.incoming().flatten() {
                let mut word = [0; 4];
                let _ = client.read_exact(&mut word);
                if &word == b"stop" {
                    return;
                }
                let answer = self
                    .answers
                    .iter()
                    .find(|answer| answer.0.as_bytes() == word);
                let _ = client.write_all(answer.map_or("", |answer| &answer.1).as_bytes());
            }
        });
        RunningJava {
            _process: process,
            address,
            thread: Some(thread),
        }
    }
}

impl Drop for RunningJava {
    fn drop(&mut self) {
        let _ = TcpStream::connect(&self.address).and_then(|mut stream| stream.write_all(b"stop"));
        drop(self.thread.take().map(JoinHandle::join));
    }
}

fn standalone(site: &Site, flags: &[&str]) -> Java {
    Java::new(site, flags, &site.cfg(1)).answering("srvr", srvr("standalone"))
}

#[test]
fn the_mode_must_fit_the_plan_even_if_no_process_is_visible() {
    let site = site(3);
    let (voter, alone) = (site.cfg(1), variant(&site, "alone", "server.", ""));
    let line = format!("server.1={}:3888:observer", site.quorum(1));
    let observer = variant(&site, "observer", "server.1", &line);
    for (mode, fitting) in [
        ("standalone", &alone),
        ("leader", &voter),
        ("follower", &voter),
        ("observer", &observer),
    ] {
        let _zookeeper = Port::answering(site.clients(1), srvr(mode));
        for cfg in [&alone, &voter, &observer] {
            if cfg == fitting {
                passes(check(cfg, &[]), "the files match the running ZooKeeper");
            } else {
                fails(check(cfg, &[]), &format!("ZooKeeper's mode is {mode}"));
            }
        }
    }
}

#[test]
fn members_id_and_directories_are_those_of_the_process() {
    if skip_unless_linux("/proc") {
        return;
    }
    let site = site(3);
    let _java = Java::new(&site, &[], &site.cfg(1)).start();
    let copy = variant(&site, "copy", "#", "");
    passes(check(&copy, &[]), "started with");
    let other = |name: &str| site.cfg(2).with_file_name(name).display().to_string();
    let observer = format!("server.3={}:3888:observer", site.quorum(3));
    for (dropped, added, refusal) in [
        ("server.", "", "servers 1, 2, 3, and the plan has no other"),
        ("server.3", "", "and the plan has servers 1, 2\n"),
        ("server.3", &observer, "has servers 1, 2, 3 (observer)"),
        ("dataDir", &format!("dataDir={}", other("data")), "its data"),
        ("dataLogDir", "", "keeps its logs in"),
    ] {
        let cfg = variant(&site, "other", dropped, added);
        fails(check(&cfg, &["--accept-unverified"]), refusal);
    }
    fails(check(&copy, &["--id=2"]), "ID is 1, and the plan's is 2");
    passes(check(&copy, &["--zoo-cfg-ignore=server.3"]), "will import");

    let moved = variant(&site, "moved", "server.3", "server.3=127.0.0.1:1:2");
    fails(check(&moved, &[]), "and the plan at 127.0.0.1:1");
    passes(check(&moved, &["--accept-loss=peer"]), "accepted loss");
}

#[test]
fn the_answer_to_conf_reveals_a_file_that_has_lost_a_member() {
    if skip_unless_linux("/proc") {
        return;
    }
    let site = site(3);
    let whole = variant(&site, "whole", "server.3", "server.3=[::1]:1:2");
    let conf = fs::read_to_string(&whole).unwrap();
    let conf = conf.replace("[::1]", "[0:0:0:0:0:0:0:1]");
    let edited = variant(&site, "edited", "server.3", "");
    let _java = Java::new(&site, &[], &edited)
        .answering("conf", conf)
        .start();
    fails(check(&edited, &[]), "ZooKeeper has servers 1, 2, 3,");
    passes(check(&whole, &["--four-letter-words=*"]), "will import");
}

/// Otterkeeper stands in for the secure port.
#[test]
fn a_server_with_only_a_secure_port_is_asked_over_tls() {
    let site = site(1);
    let port = site.clients(1).replace("127.0.0.1:", "secureClientPort=");
    let text = fs::read_to_string(site.cfg(1)).unwrap();
    let kept = text.lines().filter(|line| !line.starts_with("client"));
    let kept = Vec::from_iter(kept).join("\n");
    let cfg = format!("{kept}\n{port}\nsecureClientPortAddress=127.0.0.1\n");
    let cfg = write(&site, "zoo.cfg", cfg);
    let elsewhere = format!("--data={}", cfg.with_file_name("elsewhere").display());
    let _server = site.start_with(1, &[&elsewhere]);
    // It has imported the files, so its zxid is far beyond theirs.
    assert_eq!(site.znodes(1), ["a", "b"]);
    fails(check(&cfg, &[]), "but the files have");
}

#[test]
fn a_relative_data_directory_is_that_of_the_process() {
    if skip_unless_linux("/proc") {
        return;
    }
    let site = site(1);
    let cfg = variant(&site, "relative", "data", "dataDir=data\ndataLogDir=logs");
    let _java = Java::new(&site, &[], &cfg).start();
    fails(check(&cfg, &[]), "keeps its data in");
    let mut beside = check(&cfg, &[]);
    beside.current_dir(cfg.parent().unwrap());
    passes(beside, "will import");
}

#[test]
fn argument_files_are_read_and_must_be_those_of_the_start() {
    if skip_unless_linux("/proc") {
        return;
    }
    let site = site(1);
    let cfg = site.cfg(1);
    let logins = "Server { org.apache.zookeeper.server.auth.DigestLoginModule required \
                  user_ann=\"secret\"; };";
    let jaas = write(&site, "jaas", logins);
    let flags = format!(
        "\"-Djava.security.auth.login.config=\\\n  {}\" {DEMAND}",
        jaas.display()
    );
    let flags = [b"-Xms32m # Tr\xe8s petit.\n", flags.as_bytes()].concat();
    let options = write(&site, "options", &flags);
    let _java = standalone(&site, &["@options", "-Djute.maxbuffer=4096"]).start();
    let save = |name: &str, more: &[&str]| {
        let mut command = check(&cfg, more);
        command.arg("--save").arg(cfg.with_file_name(name));
        command
    };
    let output = passes(save("first", &[]), AGREES);
    assert!(output.contains("enforce-auth = [\"sasl\"]"), "{output}");

    for (name, content, doubt) in [
        ("jaas", logins.as_bytes(), "the JAAS file"),
        (
            "options",
            &flags[..],
            "the argument file options has changed",
        ),
    ] {
        // The start time of a process has a resolution of one tick.
        let refusal = || {
            write(&site, name, content);
            let output = check(&cfg, &[]).output().unwrap().stderr;
            String::from_utf8(output).unwrap()
        };
        wait_until("the edit is noticed", refusal, |refusal| {
            refusal.contains(doubt)
        });
    }
    fs::remove_file(options).unwrap();
    fails(save("second", &[]), "options cannot be read");
    let accepted = save("second", &["--accept-unverified"]);
    let output = passes(accepted, "not verified: the argument file options");
    assert!(output.contains("request-bytes = 4096"), "{output}");
    assert!(!output.contains(AGREES), "{output}");
}

#[test]
fn a_process_without_its_settings_file_fails_the_check() {
    if skip_unless_linux("/proc") {
        return;
    }
    let site = site(1);
    let _java = Java::new(&site, &[], Path::new("deleted.cfg")).start();
    fails(check(&site.cfg(1), &[]), "names no settings file");
    let accepted = check(&site.cfg(1), &["--accept-unverified"]);
    passes(accepted, "not verified");
}

#[test]
fn every_fixed_port_that_closes_is_announced() {
    if skip_unless_linux("/proc") {
        return;
    }
    let site = site(1);
    let ephemeral = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap();
    let lowest: u16 = ephemeral.split('\t').next().unwrap().parse().unwrap();
    let any = "127.0.0.1:0";
    for (address, flag, purpose) in [
        (any, "-Dcom.sun.management.jmxremote.port=PORT", " (JMX)"),
        (any, "-javaagent:agent.jar=PORT:a.yml", " (a Java agent)"),
        (any, "-Xms32m", ""),
        (&free_address(), "-Xms32m", ""),
    ] {
        let listener = TcpListener::bind(address).unwrap();
        let port = listener.local_addr().unwrap().port();
        let flag = flag.replace("PORT", &port.to_string());
        let _java = standalone(&site, &[&flag]).listening(listener).start();
        let output = passes(check(&site.cfg(1), &[]), AGREES);
        let line = format!("# will differ: these ports will close: {port}{purpose}\n");
        let is_fixed = !purpose.is_empty() || port < lowest;
        assert_eq!(output.contains(&line), is_fixed, "{output}");
    }
}

#[test]
fn the_verdict_is_whole_and_its_names_stay_text() {
    let site = site(1);
    let differing = "cnxTimeout=1\nelectionPortBindRetry=0\nautopurge.purgeInterval=0\n\
                     autopurge.snapRetainCount=9\naudit.impl.class=Sink\nforceSync=no\n\
                     leaderServes=no\nlocalSessionsEnabled=true\nobserverMasterPort=1\n\
                     jute.maxbuffer=4096\nskipACL=yes";
    let cfg = variant(&site, "long", "#", differing);
    let ignore = "--zoo-cfg-ignore=skipACL";
    let output = passes(check(&cfg, &[ignore]), "jute.maxbuffer takes effect");
    let comments = output.lines().filter(|line| line.starts_with('#')).count();
    assert!(comments > 15 && !output.contains("skipACL"), "{output}");
    passes(check(&cfg, &[ignore, "--verbose"]), "skipACL is ignored");

    site.restrict_config(1, 3, "ann\x1b[2J\nid = 7:x");
    let output = passes(check(&site.cfg(1), &[]), r"digest:ann\u001b[2J\u000aid = 7");
    let settings: toml::Table = output.parse().unwrap();
    assert_eq!(settings["id"].as_integer(), Some(1));
}

#[test]
fn only_the_way_back_from_3_4_needs_a_newer_zookeeper() {
    let site = site(1);
    for (version, is_old) in [("3.4.14-4c25d", true), ("3.5.10", false)] {
        let answer = srvr("standalone").replace("3.9.5", version);
        let _zookeeper = Port::answering(site.clients(1), answer);
        let output = passes(check(&site.cfg(1), &[]), "will import");
        assert_eq!(output.contains("way back needs ZooKeeper 3.5"), is_old);
    }
}

#[test]
fn saved_settings_parse_and_name_a_fixed_http_port() {
    let site = site(1);
    let cfg = site.cfg(1);
    let file = cfg.with_extension("toml");
    let save = format!("--save={}", file.display());
    let huge = format!("--zookeeper-zxid={}", u64::MAX);
    let flags = [&*save, &huge, "--allow-incomplete"];
    fails(check(&cfg, &flags), "--zookeeper-zxid cannot be saved");
    assert!(!file.exists());

    let output = passes(check(&cfg, &[&save, "--id=01"]), "saved:");
    let saved: toml::Table = fs::read_to_string(&file).unwrap().parse().unwrap();
    assert_eq!(saved["id"].as_integer(), Some(1));
    let listen = saved["listen"].as_str().unwrap();
    assert!(listen.starts_with("127.0.0.1:") && !listen.ends_with(":0"));
    assert!(
        output.contains(&format!("{listen} for members")),
        "{output}"
    );
}

#[test]
fn root_saves_for_zookeepers_user() {
    if skip_unless_linux("/proc") {
        return;
    }
    if !rustix::process::geteuid().is_root() {
        return skip("only root can save for another user");
    }
    let site = site(1);
    let cfg = site.cfg(1);
    let owners = |name: &str| {
        let file = cfg.with_file_name(name).display().to_string();
        let flags = ["--sasl-user=ann:hush", "--save", &file];
        passes(check(&cfg, &flags), "saved:");
        let files = [format!("{file}.sasl-user"), file].map(|path| fs::metadata(path).unwrap());
        files.map(|metadata| (metadata.uid(), metadata.gid(), metadata.mode() & 0o777))
    };
    let user = Some(STRANGER);
    if chown(cfg.with_file_name("data"), user, user).is_err() {
        return skip("this machine has no other users");
    }
    assert_eq!(owners("stopped"), [(STRANGER, STRANGER, 0o600); 2]);

    let mut java = standalone(&site, &[]);
    java.command
        .uid(STRANGER + 1)
        .gid(STRANGER)
        .current_dir("/");
    let _java = java.start();
    assert_eq!(owners("running"), [(STRANGER + 1, STRANGER, 0o600); 2]);
}
