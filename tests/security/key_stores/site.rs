//! A folder with a `zoo.cfg` and key stores, and the clients that try the servers which start from
//! it.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Process, free_ports, python, serve_zoo_cfg, wait_until, word};

/// The stores of `make.sh`, as lines of `zoo.cfg`.
pub(crate) const JKS: &str = "ssl.keyStore.location=own.jks\nssl.keyStore.password=@hush-own\n\
                              ssl.trustStore.location=trust.jks\nssl.trustStore.password=hush-trust\n";
pub(crate) const PKCS12: &str = "ssl.keyStore.location=own.p12\nssl.keyStore.passwordPath=password\n\
                                 ssl.trustStore.location=trust.p12\nssl.trustStore.password=hush-trust\n";
/// The ways to connect, for `knock.py`. The stores trust ann, and not the stranger.
pub(crate) const TRANSPORTS: &str = "plain tls ann stranger";

/// Besides the files of `make.sh` it has `other.pem`, another authority, which has issued `N.pem`
/// and `stranger.pem`.
pub(crate) struct Site {
    pub(crate) credentials: Credentials,
    /// What `{0}`, `{1}` and so on stand for.
    pub(crate) ports: Vec<u16>,
}

impl Site {
    pub(crate) fn new() -> Self {
        let site = Self {
            credentials: Credentials::make("stores"),
            ports: free_ports(8),
        };
        site.shell(concat!(
            "cat ann.pem ann-key.pem >stranger.pem; mv authority.pem other.pem; mv authority-key.pem other-key.pem
             echo @hush-own >password; cp '",
            env!("CARGO_MANIFEST_DIR"),
            "'/security/key_stores/*.{pem,p12,jks} ."
        ));
        site
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.credentials.path(name).into()
    }

    /// Puts the ports into a text.
    pub(crate) fn fill(&self, text: &str) -> String {
        let ports = self.ports.iter().enumerate();
        ports.fold(text.to_owned(), |text, (at, port)| {
            text.replace(&format!("{{{at}}}"), &port.to_string())
        })
    }

    #[track_caller]
    pub(crate) fn shell(&self, script: &str) -> String {
        let mut bash = Command::new("bash");
        self.output(bash.args(["-euc", &self.fill(script)]))
    }

    #[track_caller]
    fn output(&self, command: &mut Command) -> String {
        let output = command.current_dir(self.path("")).output().unwrap();
        assert!(output.status.success(), "{command:?}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Writes `ID.cfg` in Latin-1, with an empty data directory.
    pub(crate) fn configure(&self, id: usize, lines: &str) {
        self.shell(&format!(
            "rm -rf data{id}; mkdir data{id}; echo {id} >data{id}/myid"
        ));
        let data = self.path(&format!("data{id}"));
        let text = format!(
            "dataDir={}\nadmin.enableServer=false\n{lines}",
            data.display()
        );
        let latin1: Vec<u8> = self
            .fill(&text)
            .chars()
            .map(|letter| letter.try_into().unwrap())
            .collect();
        fs::write(self.path(&format!("{id}.cfg")), latin1).unwrap();
    }

    pub(crate) fn command(&self, id: usize) -> Command {
        let mut server = serve_zoo_cfg(&self.path(&format!("{id}.cfg")));
        server.current_dir(self.path(""));
        server
    }

    pub(crate) fn start(&self, id: usize) -> Process {
        Process::logged(&format!("member {id}"), &mut self.command(id))
    }

    /// Waits until the server at this plain port has a leader.
    #[track_caller]
    pub(crate) fn wait(&self, address: &str) {
        let status = || word(&self.fill(address), "srvr");
        wait_until("the server serves", status, |output| {
            output.contains("Mode: ")
        });
    }

    /// Those of `ways` that are admitted at this address. Both lists are space-separated.
    #[track_caller]
    pub(crate) fn admitted(&self, address: &str, ways: &str) -> String {
        let mut knock = python("security/key_stores/knock.py");
        let admitted = self.output(knock.arg(self.fill(address)).args(ways.split(' ')));
        admitted.trim().replace('\n', " ")
    }
}
