//! Clusters as they are deployed: with TLS, logins, secrets and a settings file.

use std::fs;
use std::process::Command;
use std::sync::Arc;

use super::Cluster;
use super::credentials::{Credentials, LOGIN};
use crate::process::{Member, otterkeeper, python, wait_until};

impl Cluster {
    /// Starts a secure cluster, and waits until each member serves.
    #[must_use]
    #[track_caller]
    pub fn start_secure(members: usize, settings: &str) -> Self {
        let mut cluster = Self::prepare_secure(members, settings);
        cluster.run_all();
        cluster.init();
        cluster
    }

    /// Founds the cluster of members that were just started, and waits until it serves.
    #[track_caller]
    pub fn init(&self) {
        let (server, token) = (&self.member(0).http, self.credentials().path("token"));
        let token = format!("--admin-token=@{token}");
        let done = otterkeeper(&["cluster", "init", "--wait=2m", &token, "--server", server]);
        assert!(done.status.success(), "{done:?}");
        let running = self.members.iter().filter(|member| member.pid().is_some());
        running.for_each(Member::wait);
    }

    /// Replaces the only member's cluster by an empty one.
    #[track_caller]
    pub fn begin_afresh(&mut self) {
        self.kill(0);
        self.wipe(0, false);
        self.run(0);
        self.init();
    }

    /// Members that are not started yet, whose settings files end with these lines. They accept
    /// plaintext too, but only the harness's own probes use that.
    #[must_use]
    pub fn prepare_secure(members: usize, settings: &str) -> Self {
        let mut cluster = Self::prepare(members, &[]);
        let credentials = Credentials::make("cluster");
        let file = cluster.folder().join("{id}.toml").display().to_string();
        let mut text = credentials.toml();
        let (user, password) = LOGIN;
        text +=
            &format!("allow-plain = ['clients']\nsasl-user = ['{user}:{password}']\n{settings}\n");
        for id in (1..=members).map(|id| id.to_string()) {
            fs::write(file.replace("{id}", &id), text.replace("{id}", &id)).expect("there is room");
        }
        cluster.flags.push(format!("--config={file}"));
        cluster.credentials = Some(Arc::new(credentials));
        cluster
    }

    /// Adds lines to the settings file of the member with this id.
    pub fn add_settings(&self, id: u64, lines: &str) {
        let file = self.folder().join(format!("{id}.toml"));
        let text = fs::read_to_string(&file).expect("the cluster is secure");
        fs::write(file, format!("{text}{lines}\n")).expect("there is room");
    }

    /// The certificates and secrets of a secure cluster.
    #[must_use]
    pub fn credentials(&self) -> Arc<Credentials> {
        self.credentials.clone().expect("the cluster is secure")
    }

    /// Runs a command against a member over TLS until it succeeds, and returns what it said.
    #[track_caller]
    pub fn command(&self, number: usize, words: &str) -> String {
        wait_until(words, || self.try_command(number, words), |(done, _)| *done).1
    }

    /// Runs a command against a member over TLS: whether it succeeded, and what it said.
    #[must_use]
    pub fn try_command(&self, number: usize, words: &str) -> (bool, String) {
        self.credentials()
            .run(&self.member(number).http, &Vec::from_iter(words.split(' ')))
    }

    /// Whether the cluster has [`credentials`](Self::credentials).
    #[must_use]
    pub fn is_secure(&self) -> bool {
        self.credentials.is_some()
    }

    /// A command that runs a Python script, in which the clients of `secured.py` reach this
    /// cluster.
    #[must_use]
    pub fn python(&self, script: &str) -> Command {
        let mut command = python(script);
        command.envs(self.credentials().for_python());
        command
    }
}
