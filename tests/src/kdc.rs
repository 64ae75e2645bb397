//! A Kerberos realm for one test: MIT's KDC on loopback, with its files in a temporary folder.

use std::fs;
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

use crate::process::{Process, free_address, temp_folder, wait_until};

/// The realm of every [`Kdc`].
pub const REALM: &str = "OTTER.TEST";

/// A running KDC, which ends on drop.
pub struct Kdc {
    _process: Process,
    files: Files,
}

struct Files(TempDir);

impl Kdc {
    /// Creates an empty realm, and waits until its KDC listens.
    #[must_use]
    pub fn start() -> Self {
        let (files, address) = (Files(temp_folder()), free_address());
        let folder = files.0.path().display();
        // The KDC reads its own sections from the same file, and Java ignores them.
        let config = format!(
            "[libdefaults]
default_realm = {REALM}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
qualify_shortname = \"\"
rdns = false
udp_preference_limit = 1

[realms]
{REALM} = {{
kdc = {address}
database_name = {folder}/principals
key_stash_file = {folder}/stash
}}

[kdcdefaults]
kdc_listen = {address}
kdc_tcp_listen = {address}

[logging]
default = STDERR
"
        );
        fs::write(files.path("krb5.conf"), config).expect("there is room");
        files.run("kdb5_util", &["create", "-s", "-P", "master password"]);
        let process = Process::logged("the KDC", files.command("krb5kdc").arg("-n"));
        let connect = || TcpStream::connect(&address).is_ok();
        wait_until("the KDC listens", connect, |listens| *listens);
        Self {
            _process: process,
            files,
        }
    }

    /// The `krb5.conf`, for `KRB5_CONFIG` and `-Djava.security.krb5.conf`. It allows no DNS
    /// lookups.
    #[must_use]
    pub fn config(&self) -> PathBuf {
        self.files.path("krb5.conf")
    }

    /// The keytab of a principal such as `ann` or `zookeeper/localhost`, which the first call
    /// creates.
    #[must_use]
    pub fn keytab(&self, principal: &str) -> PathBuf {
        let realm = format!("@{REALM}");
        let name = principal.strip_suffix(&realm).unwrap_or(principal);
        let keytab = self.files.path(&(name.replace('/', "_") + ".keytab"));
        if !keytab.exists() {
            let file = keytab.to_str().expect("the path is text");
            self.files
                .run("kadmin.local", &["addprinc", "-randkey", name]);
            self.files.run("kadmin.local", &["ktadd", "-k", file, name]);
        }
        keytab
    }
}

impl Files {
    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn command(&self, program: &str) -> Command {
        // Only root has this folder on the search path.
        let mut command = Command::new(format!("/usr/sbin/{program}"));
        command.env("KRB5_CONFIG", self.path("krb5.conf"));
        command.env("KRB5_KDC_PROFILE", self.path("krb5.conf"));
        command
    }

    #[track_caller]
    fn run(&self, program: &str, args: &[&str]) {
        let output = self.command(program).args(args).output();
        let output = output.expect("Debian's krb5-kdc and krb5-admin-server are installed");
        assert!(output.status.success(), "{program} {args:?}: {output:?}");
    }
}
