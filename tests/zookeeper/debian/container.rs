//! A throwaway Debian system that boots with systemd, and has no network but its own loopback.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, thread};

use otterkeeper_tests::process::{Process, Signal, skip, temp_folder, wait_until};
use tempfile::TempDir;

pub(super) struct Container {
    nspawn: Process,
    folder: TempDir,
}

impl Container {
    /// Boots a copy of the system with ZooKeeper's packages, and installs ours. Without that
    /// system, the test is skipped.
    pub(super) fn new() -> Option<Self> {
        let Some(original) = env::var_os("OTTERKEEPER_DEBIAN") else {
            skip("only root can boot a Debian system");
            return None;
        };
        let folder = temp_folder();
        let root = folder.path().join("root");
        let copied = Command::new("cp")
            .arg("-a")
            .arg(original)
            .arg(&root)
            .status();
        assert!(copied.expect("cp starts").success());
        fs::copy(package(), root.join("otterkeeper.deb")).expect("there is room");
        let machine = Self {
            nspawn: boot(folder.path()),
            folder,
        };
        machine.wait_for_boot();
        machine.run("dpkg -i /otterkeeper.deb");
        Some(machine)
    }

    /// Writes a file, whose path is absolute in the container.
    pub(super) fn write(&self, path: &str, bytes: impl AsRef<[u8]>) {
        let path = self.folder.path().join(format!("root{path}"));
        fs::create_dir_all(path.parent().expect("it is in a folder")).expect("there is room");
        fs::write(path, bytes).expect("there is room");
    }

    /// Only the files survive.
    pub(super) fn reboot(&mut self) {
        // systemd-nspawn turns this signal into an orderly shutdown.
        self.nspawn.end_with(Signal::TERM);
        self.nspawn = boot(self.folder.path());
        self.wait_for_boot();
    }

    fn wait_for_boot(&self) {
        let state = || self.attempt("systemctl is-system-running").1;
        wait_until("it has booted", state, |state| {
            ["running", "degraded"].contains(&state.trim())
        });
    }

    /// The container's first process, once it is systemd. Before that, it still sees this machine.
    fn init(&self) -> Option<String> {
        let pid = self.nspawn.id();
        let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).ok()?;
        let is_init = |child: &&str| {
            fs::read_to_string(format!("/proc/{child}/comm")).is_ok_and(|name| name == "systemd\n")
        };
        children.split_whitespace().find(is_init).map(str::to_owned)
    }

    /// Runs a script as root until a command fails: whether none did, and what they print.
    pub(super) fn attempt(&self, script: &str) -> (bool, String) {
        let Some(init) = self.init() else {
            return (false, "systemd is not running".into());
        };
        let output = Command::new("nsenter")
            .args(["--all", "--root", "--wd", "--target", &init])
            .args([
                "timeout",
                "120",
                "bash",
                "-ec",
                &format!("exec 2>&1\n{script}"),
            ])
            .env_clear()
            .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
            .env("DEBIAN_FRONTEND", "noninteractive")
            .output()
            .expect("nsenter starts");
        let printed =
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        (output.status.success(), printed)
    }

    #[track_caller]
    pub(super) fn run(&self, script: &str) -> String {
        let (passes, output) = self.attempt(script);
        assert!(passes, "{script}\n{output}");
        output
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        if thread::panicking() {
            let units = "journalctl --no-pager -n 60 -u otterkeeper -u zookeeper -u old";
            eprintln!("{}", self.attempt(units).1);
        }
        // Killing systemd-nspawn would leave the container running.
        if self.init().is_some() {
            self.nspawn.end_with(Signal::TERM);
        }
    }
}

fn boot(folder: &Path) -> Process {
    let name = folder.file_name().expect("it has a name").display();
    let mut command = Command::new("systemd-nspawn");
    command
        .args([
            "--boot",
            "--private-network",
            "--register=no",
            "--keep-unit",
        ])
        .args([
            "--console=pipe",
            "--link-journal=no",
            &format!("--machine={name}"),
        ])
        .arg("--directory")
        .arg(folder.join("root"))
        .stdin(Stdio::null());
    Process::logged("the container", &mut command)
}

fn package() -> PathBuf {
    let folder = env::var_os("OTTERKEEPER_DIST").expect("the folder of the packages");
    let files = fs::read_dir(folder).expect("it exists").flatten();
    let mut paths = files.map(|entry| entry.path());
    let package = paths.find(|path| path.extension().is_some_and(|extension| extension == "deb"));
    package.expect("there is a Debian package")
}
