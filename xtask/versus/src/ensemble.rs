//! Three server processes on loopback, of Otterkeeper or of ZooKeeper. They die with this process.

use core::net::SocketAddr;
use core::time::Duration;
use std::fs::{self, File};
#[cfg(target_os = "linux")]
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, anyhow};
use otterkeeper_rig::child::{Signal, signal};
use otterkeeper_rig::member::{Member, zk_addresses};
use otterkeeper_rig::ports::free_ports;
use otterkeeper_rig::relay::Relay;
use otterkeeper_rig::server::{self, peer_flags, word};
use xtask::http::fetch;
use xtask::step::Step;

use super::links::Links;
use super::zookeeper;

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
    /// Whether the members reach each other through relays that can fail.
    pub(super) has_faulty_links: bool,
    /// Whether [`Ensemble::set_disk`] works, which slows each write to a file a little.
    pub(super) has_faulty_disks: bool,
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
            has_faulty_links: false,
            has_faulty_disks: false,
            heap_gib: 1,
            export: None,
        }
    }
}

pub(super) struct Ensemble {
    kind: Kind,
    setup: Setup,
    /// ZooKeeper's ports for clients with TLS.
    secure_ports: Vec<u16>,
    /// A relay that adds latency to each member, if they are far apart.
    lines: Vec<Relay>,
    links: Option<Links>,
    members: Vec<Member>,
}

impl Ensemble {
    /// Starts all members with empty data.
    pub(super) fn start(kind: Kind) -> Result<Self> {
        Self::start_with(kind, Setup::default())
    }

    pub(super) fn start_with(kind: Kind, setup: Setup) -> Result<Self> {
        let members = members(&setup.folder.join(kind.name()))?;
        let line = |member: &Member| {
            Some(Relay::open(
                "127.0.0.1:0",
                &member.http,
                setup.distance? / 2,
            ))
        };
        let links = setup.has_faulty_links.then(|| match kind {
            Kind::ZooKeeper => Links::for_zookeeper(&members),
            Kind::Otterkeeper => Links::for_otterkeeper(&members),
        });
        let mut ensemble = Self {
            kind,
            links: links.transpose()?,
            lines: members
                .iter()
                .filter_map(line)
                .collect::<std::io::Result<_>>()?,
            setup,
            secure_ports: free_ports(MEMBERS),
            members,
        };
        for at in 0..MEMBERS {
            if let Some(export) = &ensemble.setup.export {
                let place = ensemble.data(at).join("version-2");
                fs::create_dir_all(&place)?;
                for file in fs::read_dir(export.join("version-2"))?.flatten() {
                    fs::copy(file.path(), place.join(file.file_name()))?;
                }
            }
            ensemble.restart(at)?;
        }
        Ok(ensemble)
    }

    pub(super) fn kind(&self) -> Kind {
        self.kind
    }

    /// The clients' ports, member by member.
    pub(super) fn addresses(&self) -> Vec<String> {
        zk_addresses(&self.members)
    }

    /// The ports for clients with TLS. ZooKeeper has separate ones.
    pub(super) fn secure_servers(&self) -> String {
        let address = |port| format!("127.0.0.1:{port}");
        match self.kind {
            Kind::ZooKeeper => Vec::from_iter(self.secure_ports.iter().map(address)).join(","),
            Kind::Otterkeeper => self.servers(),
        }
    }

    /// The clients' ports in the form that `otterkeeper bench` takes.
    pub(super) fn servers(&self) -> String {
        self.addresses().join(",")
    }

    pub(super) fn pids(&self) -> Vec<String> {
        self.members
            .iter()
            .map(|member| member.pid().map_or_else(String::new, |pid| pid.to_string()))
            .collect()
    }

    pub(super) fn pid(&self, at: usize) -> Result<u32> {
        self.members[at].pid().context("the member is not running")
    }

    pub(super) fn links(&self) -> Result<&Links> {
        self.links.as_ref().context("the links have no relays")
    }

    /// Sets the state of a member's disk, in the words of `otterkeeper-disk`.
    pub(super) fn set_disk(&self, at: usize, state: &str) -> Result<()> {
        Ok(fs::write(self.disk_switch(at), state)?)
    }

    fn disk_switch(&self, at: usize) -> PathBuf {
        self.members[at].data.with_extension("disk")
    }

    /// The members' log files.
    pub(super) fn logs(&self) -> String {
        format!("{}/*.log", self.folder().display())
    }

    pub(super) fn data(&self, at: usize) -> PathBuf {
        match self.kind {
            Kind::ZooKeeper => self.members[at].data.join("data"),
            Kind::Otterkeeper => self.members[at].data.clone(),
        }
    }

    /// The HTTP port of a member of Otterkeeper.
    pub(super) fn http(&self, at: usize) -> SocketAddr {
        // `Member::new` gives it a numeric address, and nothing here changes that.
        self.members[at].http.parse().expect("it is on loopback")
    }

    pub(super) fn folder(&self) -> PathBuf {
        self.setup.folder.join(self.kind.name())
    }

    /// The term or epoch of the present leader, which counts the elections.
    pub(super) fn elections(&self) -> Result<u64> {
        let leader = self.leader()?;
        let number = match self.kind {
            Kind::ZooKeeper => Some(self.zxid()? >> 32),
            Kind::Otterkeeper => {
                let status = fetch(self.http(leader), "/api/v1/status")?;
                let status: serde_json::Value = serde_json::from_str(&status)?;
                status["term"].to_string().trim_matches('"').parse().ok()
            }
        };
        number.context("the leader did not report its term")
    }

    /// The leader's last zxid, which counts the entries of its log.
    pub(super) fn zxid(&self) -> Result<u64> {
        word(&self.members[self.leader()?].zk, "srvr")
            .lines()
            .find_map(|line| u64::from_str_radix(line.strip_prefix("Zxid: 0x")?, 16).ok())
            .context("the leader did not report its zxid")
    }

    /// The member that says that it leads.
    pub(super) fn leader(&self) -> Result<usize> {
        server::leader(&self.addresses()).map_err(|modes| anyhow!("no single leader: {modes:?}"))
    }

    /// Kills a member, unless it is dead already.
    pub(super) fn kill(&mut self, at: usize) {
        self.members[at].kill();
    }

    /// Kills a member, and deletes its data.
    pub(super) fn wipe(&mut self, at: usize) -> Result<()> {
        self.kill(at);
        Ok(fs::remove_dir_all(self.data(at))?)
    }

    /// The command that lets a wiped member join again. ZooKeeper needs none.
    pub(super) fn replace_command(&self, at: usize, through: usize) -> Option<Command> {
        (self.kind == Kind::Otterkeeper).then(|| {
            let mut command = Command::new(&self.setup.program);
            command.args(["cluster", "replace", &self.members[at].id.to_string()]);
            command.args(["--server", &self.members[through].http]);
            command
        })
    }

    /// Stops a member with SIGTERM, and waits until it has exited.
    pub(super) fn terminate(&mut self, at: usize) -> Result<()> {
        signal(self.pid(at)?, Signal::TERM);
        self.members[at].ends();
        Ok(())
    }

    /// Stops all members with SIGTERM, as an operator would.
    pub(super) fn stop(mut self) {
        self.members.retain(|member| member.pid().is_some());
        for pid in self.members.iter().filter_map(Member::pid) {
            signal(pid, Signal::TERM);
        }
        for member in &mut self.members {
            member.ends();
        }
    }

    /// Kills a member if it runs, and starts it.
    pub(super) fn restart(&mut self, at: usize) -> Result<()> {
        self.kill(at);
        let own = &self.members[at];
        let mut dialled = Vec::from_iter(self.members.iter().map(|member| member.http.clone()));
        for (address, line) in dialled.iter_mut().zip(&self.lines) {
            address.clone_from(&line.address);
        }
        if let Some(links) = &self.links {
            dialled.clone_from(&links.addresses);
        }
        let mut command = match self.kind {
            Kind::ZooKeeper => {
                // ZooKeeper listens on the address in its own `server.N` line, so that must not be
                // a relay's.
                if self.links.is_none() {
                    dialled[at].clone_from(&own.http);
                }
                let servers = self.members.iter().zip(&dialled);
                let servers: String = servers
                    .map(|(member, at)| member.server_line(at, &member.zk))
                    .collect();
                let tls = self
                    .setup
                    .certificates
                    .as_deref()
                    .zip(Some(self.secure_ports[at]));
                zookeeper::command(own, &servers, tls, self.setup.heap_gib)?
            }
            Kind::Otterkeeper => otterkeeper(&self.setup, own, &dialled),
        };
        if let Some(library) = &self.setup.library {
            command
                .env("LD_PRELOAD", library)
                .env("OTTERKEEPER_SYNC_US", "1000");
        }
        if self.setup.has_faulty_disks {
            command.env("OTTERKEEPER_DISK", self.disk_switch(at));
        }
        if let (Some(links), Kind::ZooKeeper) = (&self.links, self.kind) {
            links.set_host_names(own, &mut command)?;
        }
        launch(&mut self.members[at], command)?;
        if let Some(links) = &self.links {
            links.set_process(at, self.pid(at)?);
        }
        Ok(())
    }
}

/// A folder with a self-signed certificate on the most common curve.
pub(super) fn certificates() -> Result<PathBuf> {
    let folder = super::folder().join("certificates");
    fs::create_dir_all(&folder)?;
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=server \
                   -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE \
                   -keyout server-key.pem -out server.pem";
    Step::new("make a certificate", "openssl")
        .args(&request.split_whitespace().collect::<Vec<_>>())
        .directory(&folder)
        .run()?;
    Ok(folder)
}

/// Three members in an empty folder.
pub(super) fn members(folder: &Path) -> Result<Vec<Member>> {
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    fs::create_dir_all(folder)?;
    Ok((1..=MEMBERS as u64)
        .map(|id| Member::new(id, folder))
        .collect())
}

/// Starts a member whose log outlasts the run.
pub(super) fn launch(member: &mut Member, command: Command) -> Result<()> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(member.data.with_extension("log"))?;
    let errors = log.try_clone()?;
    member.start_with(command, |command| {
        // The member ends with this process, even if this process is killed. Only Linux supports
        // that.
        #[cfg(target_os = "linux")]
        // SAFETY: between fork and exec only one system call that touches no memory is made.
        unsafe {
            command.pre_exec(|| Ok(nix::sys::prctl::set_pdeathsig(nix::sys::signal::SIGKILL)?));
        }
        command.stdout(log).stderr(errors)
    });
    Ok(())
}

fn otterkeeper(setup: &Setup, member: &Member, peers: &[String]) -> Command {
    let mut command = member.otterkeeper(&setup.program, &peer_flags(peers));
    command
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
