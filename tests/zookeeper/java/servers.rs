//! ZooKeeper's processes for the differential test. `cargo xtask test --against-zookeeper` installs the jars
//! and names their folder.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use otterkeeper_rig::server;
use otterkeeper_rig::zookeeper::{self, SERVER, configure};
use otterkeeper_tests::process::{Process, free_ports, temp_folder, wait_until, word};
use tempfile::TempDir;

const HEAP: &str = "256m";
/// The longest session timeout on both sides.
const SESSION_MAX_MS: u32 = 40_000;
/// ZooKeeper's switches for features that Otterkeeper always has (container and TTL znodes, hard quotas), and
/// the superuser.
const PROPERTIES: &[&str] = &[
    "-Dzookeeper.extendedTypesEnabled=true",
    "-Dzookeeper.enforceQuota=true",
    "-Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
    "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "-Dzookeeper.4lw.commands.whitelist=*",
];
/// The users of DIGEST-MD5, in ZooKeeper's form.
const USERS: &str = "Server {
  org.apache.zookeeper.server.auth.DigestLoginModule required
  user_otter=\"raft\"
  user_beaver=\"dam\";
};
";
/// The same settings for Otterkeeper.
const OURS: &[&str] = &[
    "--super-digest",
    "super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
    "--sasl-user",
    "otter:raft",
    "--sasl-user",
    "beaver:dam",
    "--four-letter-words",
    "*",
    "--reconfig",
    // Long election timeouts: the machine is busy with both ensembles.
    "--election-min-ms",
    "3000",
    "--election-spread-ms",
    "2000",
    "--heartbeat-ms",
    "200",
];

/// How long sessions and expirable znodes live.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lives {
    /// Longer than the test, so that no znode ends by itself.
    Long,
    /// Until a session's timeout of some seconds, or the next cleaning.
    Short,
}

impl Lives {
    /// Time between two cleanings.
    const fn check_ms(self) -> u32 {
        match self {
            Self::Long => 3_600_000,
            Self::Short => 500,
        }
    }

    const fn session_min_ms(self) -> u32 {
        match self {
            Self::Long => 30_000,
            Self::Short => 4_000,
        }
    }

    /// The arguments for Otterkeeper's servers, with the common ones.
    pub(super) fn ours(self) -> Vec<String> {
        let own = [
            format!("--container-check-ms={}", self.check_ms()),
            format!("--session-min-ms={}", self.session_min_ms()),
            format!("--session-max-ms={SESSION_MAX_MS}"),
        ];
        let always = OURS.iter().copied().map(String::from);
        always.chain(own).collect()
    }
}

/// A standalone server or an ensemble.
pub(crate) struct ZooKeeper {
    members: Vec<Process>,
    ports: Vec<u16>,
    /// Two ports for each member.
    peers: Vec<u16>,
    folder: TempDir,
}

impl ZooKeeper {
    pub(crate) fn start(members: usize, lives: Lives) -> Self {
        Self::start_with(members, lives, &[])
    }

    /// Starts servers with additional properties of Java.
    pub(crate) fn start_with(members: usize, lives: Lives, more: &[&str]) -> Self {
        Self::run(members, lives, (&classpath(), more), temp_folder())
    }

    /// Starts a server of another version.
    pub(crate) fn start_other(classpath: &str, more: &[&str]) -> Self {
        Self::run(1, Lives::Long, (classpath, more), temp_folder())
    }

    /// Starts a server on a data directory that exists.
    pub(crate) fn open(data: &Path) -> Self {
        let folder = temp_folder();
        fs::create_dir_all(folder.path().join("1")).expect("a folder for the server");
        fs::rename(data, folder.path().join("1/data")).expect("the data can be moved");
        Self::run(1, Lives::Long, (&classpath(), &[]), folder)
    }

    fn run(members: usize, lives: Lives, java: (&str, &[&str]), folder: TempDir) -> Self {
        let ports = free_ports(members * 3);
        let (clients, peers) = ports.split_at(members);
        let start = |at: usize| {
            let own = folder.path().join((at + 1).to_string());
            spawn(&own, at, (clients, peers), lives, java)
        };
        let zookeeper = Self {
            members: (0..members).map(start).collect(),
            ports: clients.to_vec(),
            peers: peers.to_vec(),
            folder,
        };
        for address in zookeeper.addresses() {
            let what = format!("ZooKeeper serves at {address}");
            wait_until(&what, || word(&address, "isro"), |answer| answer == "rw");
        }
        zookeeper
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        let address = |port: &u16| format!("127.0.0.1:{port}");
        self.ports.iter().map(address).collect()
    }

    /// The members' addresses for each other and for clients, in the form of a configuration.
    pub(crate) fn members(&self) -> Vec<[String; 2]> {
        members(&self.ports, &self.peers)
    }

    /// The data directory of a member, from 0.
    pub(crate) fn data(&self, at: usize) -> PathBuf {
        self.folder.path().join((at + 1).to_string()).join("data")
    }

    /// Ends a member with SIGKILL.
    pub(crate) fn kill(&mut self, at: usize) {
        self.members[at].kill().expect("a child can be killed");
        self.members[at].wait().expect("a child can be waited for");
    }

    /// Waits until a member leads, and returns its index.
    pub(crate) fn wait_for_leader(&self) -> usize {
        server::wait_for_leader(&self.addresses())
    }
}

/// Where Java finds the version that is compared with.
pub(crate) fn classpath() -> String {
    let jars = std::env::var("OTTERKEEPER_ZOOKEEPER").expect("OTTERKEEPER_ZOOKEEPER has the jars");
    format!("{jars}/*")
}

/// Java with ZooKeeper's jars, tuned to start quickly.
pub(crate) fn java() -> Command {
    let mut java = zookeeper::java(&classpath(), HEAP);
    java.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]);
    java
}

fn spawn(
    folder: &Path,
    at: usize,
    (clients, peers): (&[u16], &[u16]),
    lives: Lives,
    (classpath, more): (&str, &[&str]),
) -> Process {
    let mut config = format!(
        "tickTime=500\ninitLimit=20\nsyncLimit=20\nminSessionTimeout={}\nmaxSessionTimeout={SESSION_MAX_MS}\n\
         maxClientCnxns=0\nreconfigEnabled=true\n",
        lives.session_min_ms(),
    );
    if clients.len() > 1 {
        for (at, [peers, clients]) in members(clients, peers).iter().enumerate() {
            config += &format!("server.{}={peers};{clients}\n", at + 1);
        }
    } else {
        config += &format!("clientPort={}\nclientPortAddress=127.0.0.1\n", clients[at]);
    }
    let file = configure(folder, at + 1, &config).expect("there is room");
    let users = folder.join("users.jaas");
    fs::write(&users, USERS).expect("a file");
    let mut java = zookeeper::java(classpath, HEAP);
    java.args(PROPERTIES)
        .args(more)
        .arg(format!(
            "-Dznode.container.checkIntervalMs={}",
            lives.check_ms()
        ))
        .arg(format!(
            "-Djava.security.auth.login.config={}",
            users.display()
        ))
        .arg(SERVER)
        .arg(file);
    Process::logged(&format!("ZooKeeper {}", at + 1), &mut java)
}

/// `HOST:PORT:PORT` for other members and `HOST:PORT` for clients.
fn members(clients: &[u16], peers: &[u16]) -> Vec<[String; 2]> {
    let own = |(client, peer): (&u16, &[u16])| {
        let (peer, election) = (peer[0], peer[1]);
        [
            format!("127.0.0.1:{peer}:{election}"),
            format!("127.0.0.1:{client}"),
        ]
    };
    clients.iter().zip(peers.chunks_exact(2)).map(own).collect()
}
