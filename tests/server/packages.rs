//! What `deploy` ships does what it says: the sample configuration and the unit of systemd start a
//! server, and the packages hold what they should.

use std::env;
use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::Command;

use otterkeeper_server::settings::SETTINGS;
use otterkeeper_tests::process::{
    Process, Signal, WAIT_TIMEOUT, binary, free_ports, http, readdress, signal, temp_folder,
    wait_until,
};

fn shipped(file: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../deploy")
        .join(file);
    fs::read_to_string(path).expect("it is shipped")
}

#[test]
fn the_sample_configuration_knows_its_settings() {
    let sample = shipped("otterkeeper.toml");
    let lines = sample.lines().map(|line| line.trim_start_matches("# "));
    let is_name = |name: &str| !name.contains([' ', ',', '.']);
    let named = lines.filter_map(|line| line.split_once(" = "));
    let named: Vec<&str> = named
        .map(|(name, _)| name)
        .filter(|name| is_name(name))
        .collect();
    assert!(10 < named.len(), "{named:?}");
    for name in named {
        assert!(
            SETTINGS.iter().any(|setting| setting.name == name),
            "{name}"
        );
    }
}

#[test]
fn the_unit_starts_the_sample_configuration() {
    let scratch = temp_folder();
    let file = |name: &str| scratch.path().join(name).display().to_string();
    let ports = free_ports(2);
    let address = format!("127.0.0.1:{}", ports[0]);
    let addresses = [
        ("127.0.0.1:8080".into(), address.clone()),
        ("127.0.0.1:2181".into(), format!("127.0.0.1:{}", ports[1])),
    ];
    let sample = readdress(&shipped("otterkeeper.toml"), &addresses)
        .replace("/var/lib/otterkeeper", &file("data"))
        .replace("/etc/otterkeeper", &file(""));
    fs::create_dir(file("data")).unwrap();
    fs::write(file("otterkeeper.toml"), sample).unwrap();
    fs::write(file("admin-token"), "known to administrators").unwrap();

    let unit = shipped("otterkeeper.service");
    let start = unit
        .lines()
        .find_map(|line| line.strip_prefix("ExecStart="));
    let start = start.expect("it starts something");
    let args = start.replace("/etc/otterkeeper", &file(""));
    assert!(args.starts_with("/usr/bin/otterkeeper "));
    let manager = UnixDatagram::bind(file("notify")).unwrap();
    manager.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let mut command = Command::new(binary());
    command
        .args(args.split(' ').skip(1))
        .env("NOTIFY_SOCKET", file("notify"));
    let mut server = Process::logged("the server", &mut command);
    let notification = || {
        let mut text = [0; 200];
        let length = manager.recv(&mut text).expect("it speaks in time");
        String::from_utf8_lossy(&text[..length]).trim().to_owned()
    };
    assert_eq!(notification(), "READY=1");
    wait_until("it reports that it leads", notification, |message| {
        message == "STATUS=Leader in term 1; leader: 1"
    });
    assert_eq!(http(&address, "GET", "/readyz").unwrap().0, 200);
    let refused = http(&address, "POST", "/api/v1/backup").unwrap();
    assert_eq!(refused.0, 401, "{}", refused.1);
    signal(server.id(), Signal::TERM);
    wait_until("it reports that it stops", notification, |message| {
        message == "STOPPING=1"
    });
    assert!(server.ends().success());
}

#[test]
#[ignore = "needs systemd-analyze: cargo xtask test long"]
fn systemd_accepts_the_unit() {
    let scratch = temp_folder();
    let file = scratch.path().join("otterkeeper.service");
    let unit = shipped("otterkeeper.service");
    let program = binary().display().to_string();
    fs::write(&file, unit.replace("/usr/bin/otterkeeper", &program)).unwrap();
    let analyze = |args: &[&str]| {
        Command::new("systemd-analyze")
            .args(args)
            .arg(&file)
            .output()
            .expect("systemd-analyze is installed")
    };
    let verified = analyze(&["verify", "--man=no"]);
    // It only warns of a key that it does not know.
    let complains = String::from_utf8_lossy(&verified.stderr).contains("otterkeeper");
    assert!(verified.status.success() && !complains, "{verified:?}");
    let rated = analyze(&["security", "--offline=true", "--threshold=20"]);
    assert!(rated.status.success(), "{rated:?}");
    assert!(unit.contains("\nStartLimitIntervalSec=0\n"));
}

#[test]
#[ignore = "needs the packages and lintian: cargo xtask test long"]
fn the_debian_package_follows_the_policy() {
    let mut lintian = Command::new("lintian");
    lintian.arg("--fail-on=error,warning").arg(package(".deb"));
    let output = lintian.output().expect("lintian is installed");
    let printed = [output.stdout, output.stderr].concat();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&printed)
    );
}

/// The package whose name has this ending.
fn package(end: &str) -> PathBuf {
    let folder = env::var_os("OTTERKEEPER_DIST").expect("the folder of the packages");
    let mut files = fs::read_dir(folder)
        .unwrap()
        .map(|file| file.unwrap().path());
    files
        .find(|path| path.display().to_string().ends_with(end))
        .unwrap_or_else(|| panic!("no package ends with {end}"))
}

#[test]
#[ignore = "needs the packages: cargo xtask test long"]
fn the_packages_hold_what_a_system_needs() {
    let listed = |end: &str, program: &str, args: &[&str]| {
        let output = Command::new(program)
            .args(args)
            .arg(package(end))
            .output()
            .unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let archive = listed(".tar.gz", "tar", &["-tvzf"]);
    let debian = listed(".deb", "dpkg-deb", &["--contents"]);
    // dpkg must not own the settings, or an upgrade could ask about them.
    let has_settings = |list: &String| list.contains("etc/otterkeeper/otterkeeper.toml");
    assert!(has_settings(&archive) && !has_settings(&debian), "{debian}");
    for list in [archive, debian] {
        for file in [
            "usr/bin/otterkeeper",
            "usr/share/otterkeeper/bin/zkServer.sh",
            "usr/lib/systemd/system/otterkeeper.service",
            "usr/share/otterkeeper/otterkeeper.toml",
            "usr/share/man/man1/otterkeeper-serve.1.gz",
            "usr/share/bash-completion/completions/otterkeeper",
            "usr/share/doc/otterkeeper/deploy/monitoring/alerts.yml",
            "usr/share/doc/otterkeeper/deploy/helm/otterkeeper/Chart.yaml",
            "usr/share/doc/otterkeeper/THIRD-PARTY-NOTICES.txt",
        ] {
            assert!(
                list.lines().any(|line| line.ends_with(file)),
                "{file}\n{list}"
            );
        }
    }
}

#[test]
#[ignore = "needs the packages: cargo xtask test long"]
fn the_notices_cover_the_server_and_its_page() {
    let root = package("root");
    let notices =
        fs::read_to_string(root.join("usr/share/doc/otterkeeper/THIRD-PARTY-NOTICES.txt")).unwrap();
    // The last two are the authors of C code that crates bundle: AWS-LC and mimalloc.
    for text in [
        "\ntokio ",
        "\nyew ",
        "Tokio Contributors",
        "OpenSSL",
        "Daan Leijen",
    ] {
        assert!(notices.contains(text), "{text}");
    }
    assert!(!notices.contains("\nproptest "));
}
