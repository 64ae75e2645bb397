//! Three server processes on loopback, of Otterkeeper or of ZooKeeper. They die with this process.

use core::net::{Ipv4Addr, SocketAddr};
use core::time::Duration;
use std::fs::{self, File};
#[cfg(target_os = "linux")]
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, anyhow};
use otterkeeper_rig::child::{Process, Signal, signal};
use otterkeeper_rig::ports::free_ports;
use otterkeeper_rig::relay::Relay;
use otterkeeper_rig::server::{self, member_flags, peer_flags, serve, word};

use super::zookeeper::{self, Ports};
use crate::http::fetch;

const MEMBERS: usize = 3;

/// The server under test. The discriminants index what is kept for both.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Kind {
    #[value(name = "zookeeper")]
    ZooKeeper = 0,
    Otterkeeper = 1,
}

impl Kind {
    pub(super) const ALL: [Self; 2] = [Self::ZooKeeper, Self::Otterkeeper];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::ZooKeeper => "zookeeper",
            Self::Otterkeeper => "otterkeeper",
        }
    }
}

/// How the members run.
#[derive(Clone)]
pub(super) struct Setup {
    /// Where they keep their data.
    pub(super) folder: PathBuf,
    /// The library of `otterkeeper-disk`, which then makes each sync take 1 ms.
    pub(super) library: Option<PathBuf>,
    /// Otterkeeper's server, and more flags for it.
    pub(super) program: PathBuf,
    pub(super) flags: Vec<String>,
    /// A folder with `server.pem` and `server-key.pem`, if clients may use TLS.
    pub(super) certificates: Option<PathBuf>,
    /// The time of a round trip between two members, if they are far apart.
    pub(super) distance: Option<Duration>,
    /// ZooKeeper's heap, and a folder with the snapshot that it starts from.
    pub(super) heap_gib: u32,
    pub(super) export: Option<PathBuf>,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            folder: super::folder(),
            library: None,
            program: super::server(),
            flags: Vec::new(),
            certificates: None,
            distance: None,
            heap_gib: 1,
            export: None,
        }
    }
}

pub(super) struct Ensemble {
    kind: Kind,
    setup: Setup,
    ports: Vec<Ports>,
    /// A slow line to each member, if they are far apart.
    lines: Vec<Relay>,
    members: Vec<Process>,
}

impl Ensemble {
    /// Starts all members with empty data.
    pub(super) fn start(kind: Kind) -> Result<Self> {
        Self::start_with(kind, Setup::default())
    }

    pub(super) fn start_with(kind: Kind, setup: Setup) -> Result<Self> {
        let folder = setup.folder.join(kind.name());
        if folder.exists() {
            fs::remove_dir_all(&folder)?;
        }
        let ports = member_ports();
        let line = |own: &Ports| {
            let target = loopback(own.peer);
            Some(Relay::open("127.0.0.1:0", &target, setup.distance? / 2))
        };
        let mut ensemble = Self {
            kind,
            lines: ports
                .iter()
                .filter_map(line)
                .collect::<std::io::Result<_>>()?,
            setup,
            ports,
            members: Vec::new(),
        };
        for at in 0..MEMBERS {
            if let Some(export) = &ensemble.setup.export {
                let place = ensemble.data(at).join("version-2");
                fs::create_dir_all(&place)?;
                for file in fs::read_dir(export.join("version-2"))?.flatten() {
                    fs::copy(file.path(), place.join(file.file_name()))?;
                }
            }
            let member = ensemble.spawn(at)?;
            ensemble.members.push(member);
        }
        Ok(ensemble)
    }

    pub(super) fn kind(&self) -> Kind {
        self.kind
    }

    /// The clients' ports, member by member.
    pub(super) fn addresses(&self) -> Vec<String> {
        let address = |own: &Ports| loopback(own.client);
        self.ports.iter().map(address).collect()
    }

    /// The ports for clients with TLS. ZooKeeper has separate ones.
    pub(super) fn secure_servers(&self) -> String {
        let port = |own: &Ports| match self.kind {
            Kind::ZooKeeper => own.secure,
            Kind::Otterkeeper => own.client,
        };
        let address = |own| loopback(port(own));
        self.ports.iter().map(address).collect::<Vec<_>>().join(",")
    }

    /// The clients' ports in the form that `otterkeeper bench` takes.
    pub(super) fn servers(&self) -> String {
        self.addresses().join(",")
    }

    pub(super) fn pids(&self) -> Vec<String> {
        self.members
            .iter()
            .map(|member| member.id().to_string())
            .collect()
    }

    /// The members' log files.
    pub(super) fn logs(&self) -> String {
        format!("{}/*/log", self.folder().display())
    }

    pub(super) fn data(&self, at: usize) -> PathBuf {
        self.folder().join(format!("{}/data", at + 1))
    }

    /// The HTTP port of a member of Otterkeeper.
    pub(super) fn http(&self, at: usize) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.ports[at].peer).into()
    }

    pub(super) fn folder(&self) -> PathBuf {
        self.setup.folder.join(self.kind.name())
    }

    /// The term or epoch of the present leader, which counts the elections.
    pub(super) fn elections(&self) -> Result<u64> {
        let ports = &self.ports[self.leader()?];
        let number = match self.kind {
            Kind::ZooKeeper => word(&loopback(ports.client), "srvr")
                .lines()
                .find_map(|line| u64::from_str_radix(line.strip_prefix("Zxid: 0x")?, 16).ok())
                .map(|zxid| zxid >> 32),
            Kind::Otterkeeper => {
                let status = fetch((Ipv4Addr::LOCALHOST, ports.peer).into(), "/api/v1/status")?;
                let status: serde_json::Value = serde_json::from_str(&status)?;
                status["term"].to_string().trim_matches('"').parse().ok()
            }
        };
        number.context("the leader did not report its term")
    }

    /// The member that says that it leads.
    pub(super) fn leader(&self) -> Result<usize> {
        server::leader(&self.addresses()).map_err(|modes| anyhow!("no single leader: {modes:?}"))
    }

    /// Kills a member, unless it is dead already.
    pub(super) fn kill(&mut self, at: usize) -> Result<()> {
        self.members[at].kill()?;
        self.members[at].wait()?;
        Ok(())
    }

    /// Kills a member, and starts it again.
    pub(super) fn restart(&mut self, at: usize) -> Result<()> {
        self.kill(at)?;
        self.members[at] = self.spawn(at)?;
        Ok(())
    }

    /// Stops all members with SIGTERM, as an operator would.
    pub(super) fn stop(mut self) -> Result<()> {
        for member in &mut self.members {
            if member.try_wait()?.is_none() {
                signal(member.id(), Signal::TERM);
            }
        }
        for member in &mut self.members {
            member.ends();
        }
        Ok(())
    }

    fn spawn(&self, at: usize) -> Result<Process> {
        let folder = self.folder().join((at + 1).to_string());
        fs::create_dir_all(&folder)?;
        let (own, mut dialled) = (self.ports[at], self.ports.clone());
        for (ports, line) in dialled.iter_mut().zip(&self.lines) {
            ports.peer = line.address.parse::<SocketAddr>()?.port();
        }
        let mut command = match self.kind {
            Kind::ZooKeeper => {
                // ZooKeeper listens at its own entry.
                dialled[at] = own;
                zookeeper::command(
                    &folder,
                    at,
                    &dialled,
                    self.setup.certificates.as_deref(),
                    self.setup.heap_gib,
                )?
            }
            Kind::Otterkeeper => otterkeeper(&self.setup, &folder, (at, own), &dialled),
        };
        if let Some(library) = &self.setup.library {
            command
                .env("LD_PRELOAD", library)
                .env("OTTERKEEPER_SYNC_US", "1000");
        }
        launch(&mut command, &folder)
    }
}

/// Starts a member with a log file in `folder`.
pub(super) fn launch(command: &mut Command, folder: &Path) -> Result<Process> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(folder.join("log"))?;
    command
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    // The member ends with this process, even if this process is killed. Only Linux can do so.
    #[cfg(target_os = "linux")]
    // SAFETY: between fork and exec only one system call that touches no memory is made.
    unsafe {
        command.pre_exec(|| Ok(nix::sys::prctl::set_pdeathsig(nix::sys::signal::SIGKILL)?));
    }
    command
        .spawn()
        .map(Process::from)
        .with_context(|| format!("cannot start {}", command.get_program().display()))
}

fn otterkeeper(
    setup: &Setup,
    folder: &Path,
    (at, own): (usize, Ports),
    members: &[Ports],
) -> Command {
    let [http, zk] = [own.peer, own.client].map(loopback);
    let peers = Vec::from_iter(members.iter().map(|it| loopback(it.peer)));
    let mut command = serve(&setup.program);
    command
        .args(member_flags(
            at as u64 + 1,
            &folder.join("data"),
            &http,
            &zk,
        ))
        .args(peer_flags(&peers))
        // All clients have one address.
        .args(["--connections-per-address", "20000"])
        .args(&setup.flags);
    if let Some(certificates) = &setup.certificates {
        for (flag, file) in [
            ("--tls-cert", "server.pem"),
            ("--tls-key", "server-key.pem"),
            ("--tls-ca", "server.pem"),
        ] {
            command.arg(flag).arg(certificates.join(file));
        }
        command.args(["--allow-plain=clients,members", "--tls-client-auth=none"]);
    }
    command
}

fn loopback(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

/// Free ports for each member.
pub(super) fn member_ports() -> Vec<Ports> {
    let own = |ports: &[u16]| Ports {
        client: ports[0],
        peer: ports[1],
        election: ports[2],
        secure: ports[3],
    };
    free_ports(MEMBERS * 4).chunks_exact(4).map(own).collect()
}
