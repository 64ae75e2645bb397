//! Settings that are saved for the packaged service. Each machine's root is a folder here;
//! `zookeeper::debian` has the real packages, users and systemd.

mod moving;
mod sample;
mod units;

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use otterkeeper_tests::process::{Process, binary, serve, serve_zoo_cfg};
use otterkeeper_tests::workspace::root;

use super::site::{Site, zxid};
use super::{ensemble, importers, refuses, says};

const SETTINGS: &str = "etc/otterkeeper/otterkeeper.toml";
const SAMPLE: &str = "usr/share/otterkeeper/otterkeeper.toml";
const UNIT: &str = "usr/lib/systemd/system/otterkeeper.service";
const STATE: &str = "var/lib/otterkeeper";
const DATA: &str = "var/lib/otterkeeper/data";
const SPENT: &str = "has been imported before";

fn write(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().expect("it is in a folder")).expect("there is room");
    fs::write(path, text).expect("there is room");
}

fn shipped(name: &str) -> String {
    fs::read_to_string(root().join("deploy").join(name)).expect("it is shipped")
}

/// Installs the package's files below a folder, with a service that runs as this user.
pub(crate) fn install_package(folder: &Path) {
    let user = Command::new("id").arg("-un").output().expect("id runs");
    let user = format!("User={}", String::from_utf8_lossy(&user.stdout));
    let unit = shipped("otterkeeper.service")
        .replace("User=otterkeeper\n", &user)
        .replace(" /etc/", &format!(" {}/", folder.join("etc").display()));
    write(&folder.join(UNIT), &unit);
    for path in [SETTINGS, SAMPLE] {
        write(&folder.join(path), &shipped("otterkeeper.toml"));
    }
}

impl Site {
    /// A standalone server with the znode `/a`, and our package.
    fn packaged() -> Self {
        let site = Self::new(1, 0);
        site.log(1, 1, &["/a"]);
        install_package(&site.path(1, ""));
        site
    }

    /// Whether the check passes, and what it prints.
    fn save(&self, id: usize, flags: &[&str]) -> (bool, String) {
        let mut command = serve_zoo_cfg(&self.cfg(id));
        self.save_with(id, command.args(["--listen", &self.quorum(id)]).args(flags))
    }

    /// The same for any `serve` command. The machine's `bin` takes precedence over real programs.
    fn save_with(&self, id: usize, command: &mut Command) -> (bool, String) {
        let inherited = std::env::var("PATH").unwrap_or_default();
        let output = command
            .env(
                "PATH",
                format!("{}:{inherited}", self.path(id, "bin").display()),
            )
            .args(["--check", "--save"])
            .arg(self.path(id, SETTINGS))
            .output()
            .expect("it starts");
        let printed =
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        (output.status.success(), printed)
    }

    #[track_caller]
    fn saves(&self, id: usize, flags: &[&str]) -> String {
        let (passes, output) = self.save(id, flags);
        assert!(passes, "{output}");
        output
    }

    fn start_service(&self, id: usize) -> Process {
        let mut command = serve(binary());
        command.arg("--config").arg(self.path(id, SETTINGS));
        Process::logged(&format!("service {id}"), &mut command)
    }

    fn own_files(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.path(1, "etc/otterkeeper")).expect("it is installed");
        entries.flatten().map(|entry| entry.path()).collect()
    }
}

#[test]
fn after_the_import_the_service_needs_nothing_of_zookeepers() {
    let site = Site::packaged();
    let secret = site.path(1, "data/secret");
    write(&secret, "otter");
    let flags = [
        &format!("--member-secret=@{}", secret.display()),
        "--admin-token=beaver",
    ];
    let output = site.saves(1, &flags);
    for name in ["tls-cert", "member-secret"] {
        let copy = site.path(1, SETTINGS).with_added_extension(name);
        assert!(
            output.contains(&format!("renew {}", copy.display())),
            "{output}"
        );
    }
    for file in site.own_files() {
        assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o640, "{file:?}");
    }
    let saved = fs::read_to_string(site.path(1, SETTINGS)).unwrap();
    for line in saved
        .lines()
        .filter(|line| line.contains("\"/") || line.contains("@/"))
    {
        let is_own = line.contains("/etc/otterkeeper/") || line.contains(STATE);
        assert!(is_own || line.starts_with("zookeeper-"), "{line}");
    }

    let server = site.start_service(1);
    site.create(1, "/b");
    drop(server);
    for name in ["data", "logs"] {
        fs::remove_dir_all(site.path(1, name)).unwrap();
    }
    // Unlike a missing folder, this one is an error to read.
    write(&site.path(1, "logs"), "");
    let _server = site.start_service(1);
    assert_eq!(site.znodes(1), ["a", "b"]);
}

#[test]
fn the_service_notices_that_zookeeper_has_run_again() {
    let site = Site::packaged();
    site.saves(1, &[]);
    let server = site.start_service(1);
    site.create(1, "/b");
    drop(server);
    site.log(1, 2, &["/c"]);
    refuses(site.start_service(1), "ZooKeeper has run again");
}

#[test]
fn an_ensemble_that_loses_its_data_imports_again_only_on_request() {
    let site = ensemble();
    let start = || Vec::from_iter((1..=3).map(|id| site.start_service(id)));
    for id in 1..=3 {
        install_package(&site.path(id, ""));
        site.saves(id, &[]);
    }
    let servers = start();
    for id in 1..=3 {
        assert_eq!(site.znodes(id), ["a", "b"]);
    }
    drop(servers);
    for id in 1..=3 {
        fs::remove_dir_all(site.path(id, DATA)).unwrap();
    }
    let servers = start();
    for server in &servers {
        says(server, SPENT);
    }
    assert!(importers(&servers).is_empty());
    drop(servers);
    for id in 1..=3 {
        write(&site.path(id, STATE).join("import-once"), "");
    }
    let _servers = start();
    assert_eq!(site.znodes(2), ["a", "b"]);
}

#[test]
fn only_the_sample_is_replaced_and_only_without_data() {
    let site = Site::packaged();
    let sample = shipped("otterkeeper.toml");
    let refused = |flags: &[&str], why: &str| {
        let before = fs::read(site.path(1, SETTINGS)).unwrap();
        let (passes, output) = site.save(1, flags);
        assert!(!passes && output.contains(why), "{output}");
        assert_eq!(fs::read(site.path(1, SETTINGS)).unwrap(), before);
        assert!(!site.path(1, STATE).join("import-once").exists());
    };
    write(&site.path(1, SETTINGS), &format!("{sample}# Edited.\n"));
    refused(&[], "not the package's sample");
    write(&site.path(1, SETTINGS), &sample);
    for folder in [DATA, STATE] {
        write(&site.path(1, folder).join("identity"), "");
        refused(&[], "already holds data");
        fs::remove_dir_all(site.path(1, STATE)).unwrap();
    }
    let elsewhere = site.path(1, "elsewhere").display().to_string();
    refused(&["--data", &elsewhere], "unset --data");
    refused(&["--audit-log", &elsewhere], "can write only below");
    assert_eq!(site.own_files().len(), 1);
    let copy = site.path(1, SETTINGS).with_added_extension("tls-cert");
    write(&copy, "another file");
    refused(&[], "already exists");
    fs::remove_file(copy).unwrap();
    site.saves(1, &[]);
}

/// An unpacked archive has such a path and a unit, and a container may have the path.
#[test]
fn a_path_that_no_service_starts_from_is_an_ordinary_one() {
    let site = Site::packaged();
    write(&site.path(1, UNIT), &shipped("otterkeeper.service"));
    let (passes, output) = site.save(1, &[]);
    assert!(!passes && output.contains("already exists"), "{output}");
    fs::remove_file(site.path(1, SETTINGS)).unwrap();
    site.saves(1, &[]);
    let _server = site.start_service(1);
    assert_eq!(site.znodes(1), ["a"]);
    assert!(site.own_dir(1).exists() && !site.path(1, STATE).exists());
}

#[test]
fn a_member_in_the_folder_of_zookeepers_package_is_warned_and_can_move() {
    let site = Site::packaged();
    let old = site.path(1, "var/lib/zookeeper/otterkeeper");
    let data = format!("--data={}", old.display());
    let start = || site.start_with(1, &[&data, "--listen", &site.quorum(1)]);
    let is_warned = || {
        site.create(1, "/b");
        site.status(1).contains("foreign_folder")
    };
    let server = start();
    assert!(!is_warned());
    drop(server);
    write(&site.path(1, "var/lib/dpkg/info/zookeeper.postrm"), "");
    let server = start();
    assert!(is_warned());
    drop(server);

    let output = site.saves(1, &[&data]);
    assert!(
        output.contains(&format!("move {}", old.display())),
        "{output}"
    );
    assert!(
        output.contains("flags and variables are unknown"),
        "{output}"
    );
    // ZooKeeper's files lack `/b`.
    refuses(site.start_service(1), SPENT);
    fs::rename(old, site.path(1, DATA)).unwrap();
    let _server = site.start_service(1);
    assert_eq!(site.znodes(1), ["a", "b"]);
    assert!(!is_warned());
}

#[test]
fn the_check_reports_a_move_to_another_file_system() {
    let site = Site::packaged();
    assert!(!site.saves(1, &[]).contains("file system"));

    let site = Site::new(1, 0);
    let device = |path: &Path| path.metadata().unwrap().dev();
    let other = tempfile::tempdir_in("/dev/shm").ok();
    let Some(other) = other.filter(|folder| device(folder.path()) != device(&site.cfg(1))) else {
        return otterkeeper_tests::process::skip("this machine has no second file system");
    };
    fs::remove_dir_all(site.path(1, "logs")).unwrap();
    std::os::unix::fs::symlink(other.path(), site.path(1, "logs")).unwrap();
    site.log(1, zxid(0, 1), &["/a"]);
    install_package(&site.path(1, ""));
    let output = site.saves(1, &[]);
    assert!(
        output.contains("the data moves from the file system"),
        "{output}"
    );
}
