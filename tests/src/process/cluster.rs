//! Real servers on loopback, each with a temporary data directory. Members are addressed by their
//! index, from 0.

pub mod credentials;
mod secure;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use otterkeeper_rig::member::{Member, zk_addresses};
use otterkeeper_rig::server::{leader, peer_flags, wait_for_leader};
use otterkeeper_server::security::local_token;
use tempfile::TempDir;

use self::credentials::Credentials;
use super::{binary, free_address, http, metric, serve, temp_folder, wait_until};

/// A loaded machine can stall a server for longer than the default election timeout, and most tests
/// expect no election that they did not cause. These are variables so that a test's flags override
/// them.
const CALM_TIMERS: [(&str, &str); 2] = [
    ("OTTERKEEPER_ELECTION_MIN_MS", "1500"),
    ("OTTERKEEPER_ELECTION_SPREAD_MS", "500"),
];

/// A cluster. Dropping it kills its processes and removes its folder; a failing test prints the end
/// of each member's log.
pub struct Cluster {
    members: Vec<Member>,
    /// The `--peer` arguments of members that do not join.
    peers: Vec<String>,
    /// Additional arguments of every member.
    flags: Vec<String>,
    /// What members run when they start, and the variables that it gets.
    binary: PathBuf,
    environment: Vec<(String, String)>,
    /// The certificates and secrets of a secure cluster.
    credentials: Option<Arc<Credentials>>,
    folder: TempDir,
}

impl Cluster {
    /// Starts `members` members and waits until each of them serves.
    #[must_use]
    #[track_caller]
    pub fn start(members: usize) -> Self {
        Self::start_with(members, &[])
    }

    /// Starts members with these additional flags, and waits until each serves.
    #[must_use]
    #[track_caller]
    pub fn start_with(members: usize, flags: &[&str]) -> Self {
        let cluster = Self::launch(members, flags);
        cluster.wait_all();
        cluster
    }

    /// Starts members with the server's default election timeouts, for tests that expect elections
    /// at any time.
    #[must_use]
    #[track_caller]
    pub fn start_with_default_timers(members: usize) -> Self {
        let mut cluster = Self::prepare(members, &[]);
        cluster.use_default_timers();
        cluster.run_all();
        cluster.wait_all();
        cluster
    }

    /// Starts members with these additional flags, without waiting.
    #[must_use]
    pub fn launch(members: usize, flags: &[&str]) -> Self {
        Self::launch_as(binary(), members, flags)
    }

    /// Starts members of this binary, without waiting.
    #[must_use]
    pub fn launch_as(binary: &Path, members: usize, flags: &[&str]) -> Self {
        let mut cluster = Self::prepare(members, flags);
        cluster.set_binary(binary);
        cluster.run_all();
        cluster
    }

    /// Members with ids from 1 that are not started yet. In a flag, `{id}` stands for the member's
    /// id and `{zk}` for the address of its ZooKeeper port.
    #[must_use]
    pub fn prepare(members: usize, flags: &[&str]) -> Self {
        let calm = CALM_TIMERS.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let mut cluster = Self {
            members: Vec::new(),
            peers: Vec::new(),
            flags: flags.iter().map(|&flag| flag.to_owned()).collect(),
            binary: binary().to_owned(),
            environment: calm.into(),
            credentials: None,
            folder: temp_folder(),
        };
        let addresses = (1..=members as u64).map(|id| cluster.add(id).http.clone());
        let addresses: Vec<String> = addresses.collect();
        cluster.set_addresses(&addresses);
        cluster
    }

    /// Adds a member with this id on free ports. It is not started, and not listed in `--peer`.
    pub fn add(&mut self, id: u64) -> &mut Member {
        self.members.push(Member::new(id, self.folder()));
        self.members.last_mut().expect("it was just added")
    }

    /// Starts one more member, which waits to be added, and returns its index.
    pub fn join(&mut self) -> usize {
        let last = self.members.iter().map(|member| member.id).max();
        self.add(last.unwrap_or(0) + 1).joins = true;
        let number = self.count() - 1;
        self.run(number);
        number
    }

    /// Sets `--peer`: HOST:PORT of the members with ids 1, 2 and so on.
    pub fn set_addresses(&mut self, addresses: &[String]) {
        self.peers = peer_flags(addresses);
    }

    /// Sets a variable that members get from their next start. `{id}` in it stands for the member's
    /// id.
    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.environment.push((name.to_owned(), value.to_owned()));
    }

    /// Gives members the server's default election timeouts from their next start.
    pub fn use_default_timers(&mut self) {
        let is_timer = |name: &str| CALM_TIMERS.iter().any(|(timer, _)| *timer == name);
        self.environment.retain(|(name, _)| !is_timer(name));
    }

    /// Sets the additional flags that members get from their next start.
    pub fn set_flags(&mut self, flags: Vec<String>) {
        self.flags = flags;
    }

    /// Sets the binary that members run from their next start.
    pub fn set_binary(&mut self, binary: &Path) {
        binary.clone_into(&mut self.binary);
    }

    /// How many members there are, running or not.
    #[must_use]
    pub fn count(&self) -> usize {
        self.members.len()
    }

    /// A member by its index.
    #[must_use]
    pub fn member(&self, number: usize) -> &Member {
        &self.members[number]
    }

    /// A member by its index, to change how it starts.
    pub fn member_mut(&mut self, number: usize) -> &mut Member {
        &mut self.members[number]
    }

    /// The HTTP addresses of all members, separated by commas.
    #[must_use]
    pub fn servers(&self) -> String {
        let all: Vec<&str> = self.members.iter().map(|member| &*member.http).collect();
        all.join(",")
    }

    /// The ZooKeeper addresses of all members, separated by commas.
    #[must_use]
    pub fn zk_hosts(&self) -> String {
        zk_addresses(&self.members).join(",")
    }

    /// The temporary folder that holds the data directories. Tests may put other files there.
    #[must_use]
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The data directory of a member.
    #[must_use]
    pub fn data(&self, number: usize) -> PathBuf {
        self.members[number].data.clone()
    }

    /// The local token, which the command line does not send through a relay by itself.
    #[must_use]
    pub fn local_token(&self, number: usize) -> String {
        let server = self.members[number].http.parse().expect("an IP address");
        let header = local_token::authorization(server, "/api/v1/backup");
        header
            .expect("the member accepts it")
            .replace("Bearer ", "")
    }

    /// Everything that a member has logged, across restarts.
    #[must_use]
    pub fn log(&self, number: usize) -> String {
        self.members[number].log.read()
    }

    /// Waits until a member has logged these words.
    #[track_caller]
    pub fn wait_for_log(&self, number: usize, words: &str) {
        wait_until(words, || self.log(number), |log| log.contains(words));
    }

    /// The process id of a running member.
    #[must_use]
    pub fn process(&self, number: usize) -> u32 {
        self.members[number].pid().expect("it runs")
    }

    /// Removes the data of a member that is not running. With `joins` the member waits to be added
    /// at its next start.
    pub fn wipe(&mut self, number: usize, joins: bool) {
        self.members[number].joins = joins;
        std::fs::remove_dir_all(self.data(number)).expect("it has a disk");
    }

    /// Copies the data of a member that is not running. The result puts the copy back.
    pub fn copy(&self, number: usize) -> impl Fn() + use<> {
        let disk = self.data(number);
        let copy = self.folder().join(format!("copy-{number}"));
        let replace = |from: &Path, to: &Path| {
            let _ = std::fs::remove_dir_all(to);
            let done = Command::new("cp").arg("-a").args([from, to]).status();
            assert!(
                done.is_ok_and(|status| status.success()),
                "cp copies a folder"
            );
        };
        replace(&disk, &copy);
        move || replace(&copy, &disk)
    }

    /// Restarts all members at new addresses, and tells each of them so.
    #[track_caller]
    pub fn relocate(&mut self) {
        let relocate = |member: &mut Member| {
            member.kill();
            (member.http, member.zk) = (free_address(), free_address());
            member.http.clone()
        };
        let addresses: Vec<String> = self.members.iter_mut().map(relocate).collect();
        self.set_addresses(&addresses);
        self.run_all();
        self.wait_all();
    }

    /// Starts all members.
    pub fn run_all(&mut self) {
        (0..self.count()).for_each(|number| self.run(number));
    }

    /// Starts a member that is not running.
    pub fn run(&mut self, number: usize) {
        self.run_with(number, |command| command);
    }

    /// Starts a member that is not running, with changes to its command for this start only.
    pub fn run_with(&mut self, number: usize, change: impl FnOnce(&mut Command) -> &mut Command) {
        let mut command = self.members[number].otterkeeper(&self.binary, &self.peers);
        if self.binary == binary() {
            // Few tests lose a disk, and the others need not wait for a cluster to make contact.
            command.env("OTTERKEEPER_DISCOVERY_MS", "0");
        }
        self.complete(number, &mut command);
        self.members[number].start_with(command, change);
    }

    /// Starts a member that is not running from a `zoo.cfg` with these lines, which must name its
    /// addresses. The file and ZooKeeper's `dataDir` are in the member's directory.
    pub fn run_from_zoo_cfg(&mut self, number: usize, lines: &str) {
        let mut command = serve(&self.binary);
        command
            .arg("--zoo-cfg")
            .arg(self.members[number].configure(lines));
        self.complete(number, &mut command);
        self.members[number].start(command);
    }

    /// Adds the cluster's variables and flags to a member's command.
    fn complete(&self, number: usize, command: &mut Command) {
        let Member { id, zk, .. } = &self.members[number];
        let fill = |text: &String| text.replace("{zk}", zk).replace("{id}", &id.to_string());
        let variables = self.environment.iter();
        command
            .envs(variables.map(|(name, value)| (name, fill(value))))
            .args(self.flags.iter().map(fill));
    }

    /// Waits until a member exits by itself, and returns whether its exit code was 0.
    #[track_caller]
    pub fn ends(&mut self, number: usize) -> bool {
        self.members[number].ends()
    }

    /// Whether a member's process has exited with code 0; `None` while it runs.
    pub fn exit(&mut self, number: usize) -> Option<bool> {
        self.members[number].exit()
    }

    /// Stops a member with SIGTERM, as an operator does. It must exit with code 0.
    #[track_caller]
    pub fn stop(&mut self, number: usize) {
        self.members[number].stop();
    }

    /// Ends a member with SIGKILL.
    pub fn kill(&mut self, number: usize) {
        self.members[number].kill();
    }

    /// Waits until a member answers HTTP requests, with or without a cluster.
    #[track_caller]
    pub fn wait_until_up(&self, number: usize) {
        let member = &self.members[number];
        let what = format!("member {} answers", member.id);
        let health = || http(&member.http, "GET", "/healthz");
        wait_until(&what, health, Option::is_some);
    }

    /// Waits until a member knows a leader and serves clients.
    #[track_caller]
    pub fn wait(&self, number: usize) {
        self.members[number].wait();
    }

    /// Waits until all members serve clients.
    #[track_caller]
    pub fn wait_all(&self) {
        for number in 0..self.count() {
            self.wait(number);
        }
    }

    /// Waits until a member is connected to exactly `count` others.
    #[track_caller]
    pub fn wait_for_peers(&self, number: usize, count: u64) {
        let Member { id, http, .. } = &self.members[number];
        let what = format!("member {id} reaches {count} others");
        let reached = || metric(http, "peers_reached");
        wait_until(&what, reached, |reached| *reached == Some(count));
    }

    /// Waits until a load has made the cluster commit `count` more entries.
    #[track_caller]
    pub fn wait_for_entries(&self, count: u64) {
        let index = |member: &Member| metric(&member.http, "commit_index");
        let committed = || self.members.iter().filter_map(index).max();
        let goal = committed().expect("a member runs") + count;
        let what = format!("entry {goal} is committed");
        wait_until(&what, committed, |index| *index >= Some(goal));
    }

    /// The index of the member that leads right now; `None` during an election.
    #[must_use]
    pub fn leader(&self) -> Option<usize> {
        leader(&zk_addresses(&self.members)).ok()
    }

    /// Waits until exactly one member leads, and returns its index.
    #[track_caller]
    pub fn wait_for_leader(&self) -> usize {
        wait_for_leader(&zk_addresses(&self.members))
    }
}
