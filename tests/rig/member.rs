//! One server of a cluster, whether it runs Otterkeeper, ZooKeeper or etcd.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::child::{Log, Process, Signal};
use crate::ports::{free_address, free_ports};
use crate::server::{self, member_flags, word};
use crate::wait::wait_until;
use crate::zookeeper;

/// A member, running or not. Changes to its fields apply from its next start.
pub struct Member {
    pub id: u64,
    process: Option<Process>,
    pub log: Log,
    /// Whether it starts with `--join` rather than `--peer`.
    pub joins: bool,
    /// HOST:PORT of its HTTP port, which the other members use too.
    pub http: String,
    /// HOST:PORT of its ZooKeeper port.
    pub zk: String,
    /// Its data directory. With a `zoo.cfg`, it holds that file and the `dataDir`.
    pub data: PathBuf,
    /// The third port that ZooKeeper needs.
    pub election_port: u16,
}

impl Member {
    /// A member on free ports, whose directory in `folder` is named after its ID.
    #[must_use]
    pub fn new(id: u64, folder: &Path) -> Self {
        Self {
            id,
            process: None,
            log: Log::new(&format!("member {id}")),
            joins: false,
            http: free_address(),
            zk: free_address(),
            data: folder.join(id.to_string()),
            election_port: free_ports(1)[0],
        }
    }

    /// The flags that give it its ID, its directory and its addresses.
    #[must_use]
    pub fn flags(&self) -> [String; 4] {
        member_flags(self.id, &self.data, &self.http, &self.zk)
    }

    /// The command that runs it as Otterkeeper, with these `--peer` flags unless it joins.
    #[must_use]
    pub fn otterkeeper(&self, binary: &Path, peers: &[String]) -> Command {
        let mut command = server::serve(binary);
        command.args(self.flags());
        if self.joins {
            command.arg("--join");
        } else {
            command.args(peers);
        }
        command
    }

    /// The command that runs it as ZooKeeper, with these further lines of `zoo.cfg`.
    #[must_use]
    pub fn zookeeper(&self, java: Command, lines: &str) -> Command {
        zookeeper::server(java, &self.configure(&(self.client_lines() + lines)))
    }

    /// The lines of `zoo.cfg` that set its client port.
    #[must_use]
    pub fn client_lines(&self) -> String {
        let (host, port) = self.zk.rsplit_once(':').expect("HOST:PORT");
        format!("clientPort={port}\nclientPortAddress={host}\n")
    }

    /// Writes its `myid` and a `zoo.cfg` with these lines, and returns the path of `zoo.cfg`.
    pub fn configure(&self, lines: &str) -> PathBuf {
        zookeeper::configure(&self.data, self.id, lines).expect("there is room")
    }

    /// Its line in the `zoo.cfg` of servers that reach it at `quorum`, and clients at `clients`.
    #[must_use]
    pub fn server_line(&self, quorum: &str, clients: &str) -> String {
        format!(
            "server.{}={quorum}:{};{clients}\n",
            self.id, self.election_port
        )
    }

    /// Starts its process, with the output in its log unless `change` redirects it.
    #[track_caller]
    pub fn start_with(
        &mut self,
        mut command: Command,
        change: impl FnOnce(&mut Command) -> &mut Command,
    ) {
        self.log.capture(&mut command);
        self.process = Some(Process::spawn(change(&mut command)));
    }

    #[track_caller]
    pub fn start(&mut self, command: Command) {
        self.start_with(command, |command| command);
    }

    /// Its process ID, unless it has been stopped.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(|process| process.id())
    }

    /// Waits until it knows a leader and serves clients.
    #[track_caller]
    pub fn wait(&self) {
        let what = format!("member {} answers `isro` with `rw`", self.id);
        wait_until(&what, || word(&self.zk, "isro"), |answer| answer == "rw");
    }

    /// Waits until it exits by itself, and returns whether its exit code was 0.
    #[track_caller]
    pub fn ends(&mut self) -> bool {
        self.process.take().expect("it runs").ends().success()
    }

    /// Whether it has exited with code 0; `None` while it runs.
    pub fn exit(&mut self) -> Option<bool> {
        let process = self.process.as_mut().expect("it was started");
        Some(process.try_wait().expect("it is a child")?.success())
    }

    /// Stops it with SIGTERM, as an operator does. It must exit with code 0.
    #[track_caller]
    pub fn stop(&mut self) {
        let status = self.process.take().expect("it runs").end_with(Signal::TERM);
        assert!(status.success(), "member {}: {status}", self.id);
    }

    /// Ends it with SIGKILL, if it runs.
    pub fn kill(&mut self) {
        self.process = None;
    }
}

/// The addresses at which these members serve ZooKeeper's clients.
#[must_use]
pub fn zk_addresses(members: &[Member]) -> Vec<String> {
    members.iter().map(|member| member.zk.clone()).collect()
}
