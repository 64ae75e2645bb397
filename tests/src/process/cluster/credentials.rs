//! Certificates and secrets for tests of protected servers, in their own directory.

use std::fs;
use std::path::Path;

use otterkeeper_client::Tls;
use tempfile::TempDir;

use crate::process::{Cluster, otterkeeper, wait_until};

/// The user and the password with which clients log in to a secure cluster.
pub const LOGIN: (&str, &str) = ("beaver", "dam");

/// Certificates of one authority, and the secrets, in a directory that is removed on drop.
pub struct Credentials(TempDir);

impl Credentials {
    /// Makes an authority, and certificates of five members and of a client called ann.
    #[must_use]
    pub fn make(name: &str) -> Self {
        let folder = TempDir::with_prefix(format!("otterkeeper-{name}-"));
        let credentials = Self(folder.expect("a temporary folder"));
        credentials.certificate(&["authority"]);
        (1..=5).for_each(|id| credentials.issue(id));
        credentials.certificate(&["issue", "ann"]);
        fs::write(credentials.0.path().join("secret"), "known to members\n")
            .expect("there is room");
        fs::write(
            credentials.0.path().join("token"),
            "known to administrators\n",
        )
        .expect("there is room");
        credentials
    }

    fn issue(&self, id: usize) {
        self.certificate(&["issue", &id.to_string(), "127.0.0.1"]);
    }

    /// Renews the certificate of a member.
    pub fn renew(&self, id: usize) {
        self.certificate(&["renew", &id.to_string()]);
    }

    /// Runs `otterkeeper certificate` on this directory.
    pub fn certificate(&self, args: &[&str]) {
        let (command, rest) = args.split_first().expect("a command");
        let done = otterkeeper(&[&["certificate", command, &self.path("")], rest].concat());
        assert!(done.status.success(), "{done:?}");
    }

    /// The path of a file in the directory, as a command-line argument.
    #[must_use]
    pub fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    /// The settings of a member with everything that protects it. `{id}` stands for its id.
    pub fn settings(&self) -> impl Iterator<Item = (&'static str, String)> {
        let files = [
            ("tls-cert", "", "{id}.pem"),
            ("tls-key", "", "{id}-key.pem"),
            ("tls-ca", "", "authority.pem"),
            ("member-secret", "@", "secret"),
            ("admin-token", "@", "token"),
        ];
        let setting = |(name, at, file): (_, &str, _)| (name, format!("{at}{}", self.path(file)));
        files.into_iter().map(setting)
    }

    /// The same as lines of a settings file.
    #[must_use]
    pub fn toml(&self) -> String {
        let line = |(name, value)| format!("{name} = '{value}'\n");
        self.settings().map(line).collect()
    }

    /// The same as flags.
    #[must_use]
    pub fn flags(&self) -> Vec<String> {
        let flag = |(name, value)| format!("--{name}={value}");
        self.settings().map(flag).collect()
    }

    /// The lines of `zoo.cfg` with which the client port accepts TLS too.
    #[must_use]
    pub fn zoo_cfg(&self) -> String {
        format!(
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n\
             client.portUnification=true\nssl.clientAuth=none\nssl.keyStore.location={}\n",
            self.key_store(1)
        )
    }

    /// The path of a file with a member's certificate and key, which is how ZooKeeper takes them.
    #[must_use]
    pub fn key_store(&self, id: usize) -> String {
        let parts = [format!("{id}.pem"), format!("{id}-key.pem")];
        let parts = parts.map(|part| fs::read(self.path(&part)).expect("it was issued"));
        let store = self.path(&format!("{id}-store.pem"));
        // A running server may be reading it.
        if !Path::new(&store).exists() {
            fs::write(&store, parts.concat()).expect("there is room");
        }
        store
    }

    /// The variables that `secured.py` reads.
    #[must_use]
    pub fn for_python(&self) -> [(&'static str, String); 2] {
        [
            ("KAZOO_AUTHORITY", self.path("authority.pem")),
            ("KAZOO_LOGIN", [LOGIN.0, LOGIN.1].join(":")),
        ]
    }

    /// What a client needs to trust the members.
    #[must_use]
    pub fn tls(&self) -> Tls {
        Tls::new().authorities(self.0.path().join("authority.pem"))
    }

    /// Runs the command line on a member with TLS: whether it succeeded, and what it said.
    #[must_use]
    pub fn run(&self, server: &str, args: &[&str]) -> (bool, String) {
        let (authority, token) = (self.path("authority.pem"), self.path("token"));
        let mut all = args.to_vec();
        all.extend(["--server", server, "--tls-ca", &authority]);
        let token = format!("--admin-token=@{token}");
        if args.contains(&"cluster") || args.contains(&"doctor") {
            all.push(&token);
        }
        let output = otterkeeper(&all);
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8(printed).expect("it is text");
        (output.status.success(), printed)
    }

    /// Waits until a member serves over TLS.
    #[track_caller]
    pub fn wait(&self, cluster: &Cluster, number: usize) {
        let server = &cluster.member(number).http;
        self.wait_for_success(server, &["get", "/", "--session-timeout", "4s"]);
    }

    /// Runs the command line on a member with TLS until it succeeds.
    #[track_caller]
    pub fn wait_for_success(&self, server: &str, args: &[&str]) {
        let what = format!("`{}` succeeds at {server}", args.join(" "));
        wait_until(&what, || self.run(server, args), |(done, _)| *done);
    }
}
