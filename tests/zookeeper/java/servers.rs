//! ZooKeeper's processes for the differential test. `cargo xtask test against-zookeeper` installs
//! the jars and names their folder.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use otterkeeper_rig::member::{Member, zk_addresses};
use otterkeeper_rig::{server, zookeeper};
use otterkeeper_tests::process::temp_folder;
use tempfile::TempDir;

const HEAP: &str = "256m";
/// The longest session timeout on both sides.
const SESSION_MAX_MS: u32 = 40_000;
/// ZooKeeper's switches for features that Otterkeeper always has (container and TTL znodes, hard
/// quotas), and the superuser.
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
pub(crate) enum Lifetimes {
    /// Longer than the test, so that no znode ends by itself.
    Long,
    /// Until a session's timeout of some seconds, or the next cleaning.
    Short,
}

impl Lifetimes {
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
    pub(crate) members: Vec<Member>,
    _folder: TempDir,
}

impl ZooKeeper {
    pub(crate) fn start(members: usize, lifetimes: Lifetimes) -> Self {
        Self::start_with(members, lifetimes, &[])
    }

    /// Starts servers with additional properties of Java.
    pub(crate) fn start_with(members: usize, lifetimes: Lifetimes, more: &[&str]) -> Self {
        Self::run(members, lifetimes, (&classpath(), more), temp_folder())
    }

    /// Starts a server of another version.
    pub(crate) fn start_other(classpath: &str, more: &[&str]) -> Self {
        Self::run(1, Lifetimes::Long, (classpath, more), temp_folder())
    }

    /// Starts a server on a data directory that exists.
    pub(crate) fn open(data: &Path) -> Self {
        let folder = temp_folder();
        fs::create_dir_all(folder.path().join("1")).expect("a folder for the server");
        fs::rename(data, folder.path().join("1/data")).expect("the data can be moved");
        Self::run(1, Lifetimes::Long, (&classpath(), &[]), folder)
    }

    fn run(
        members: usize,
        lifetimes: Lifetimes,
        (classpath, more): (&str, &[&str]),
        folder: TempDir,
    ) -> Self {
        let ids = 1..=members as u64;
        let mut members = Vec::from_iter(ids.map(|id| Member::new(id, folder.path())));
        let mut lines = format!(
            "tickTime=500\ninitLimit=20\nsyncLimit=20\nminSessionTimeout={}\n\
             maxSessionTimeout={SESSION_MAX_MS}\nmaxClientCnxns=0\nreconfigEnabled=true\n",
            lifetimes.session_min_ms(),
        );
        if members.len() > 1 {
            lines.extend(
                members
                    .iter()
                    .map(|member| member.server_line(&member.http, &member.zk)),
            );
        }
        let users = folder.path().join("users.jaas");
        fs::write(&users, USERS).expect("a file");
        for member in &mut members {
            let mut java = zookeeper::java(classpath, HEAP);
            java.args(PROPERTIES).args(more).args([
                format!("-Dznode.container.checkIntervalMs={}", lifetimes.check_ms()),
                format!("-Djava.security.auth.login.config={}", users.display()),
            ]);
            member.start(member.zookeeper(java, &lines));
        }
        members.iter().for_each(Member::wait);
        Self {
            members,
            _folder: folder,
        }
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        zk_addresses(&self.members)
    }

    /// The members' addresses for each other and for clients, in the form of a configuration.
    pub(crate) fn members(&self) -> Vec<[String; 2]> {
        let own = |member: &Member| {
            [
                format!("{}:{}", member.http, member.election_port),
                member.zk.clone(),
            ]
        };
        self.members.iter().map(own).collect()
    }

    /// The data directory of a member, from 0.
    pub(crate) fn data(&self, at: usize) -> PathBuf {
        self.members[at].data.join("data")
    }

    /// Ends a member with SIGKILL.
    pub(crate) fn kill(&mut self, at: usize) {
        self.members[at].kill();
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
