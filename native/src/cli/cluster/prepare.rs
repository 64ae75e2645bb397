//! `otterkeeper cluster prepare`: writes what each machine of a production cluster needs.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf, absolute};
use std::process::ExitCode;

use anyhow::{Context, bail, ensure};
use otterkeeper_server::os::atomic_file::AtomicFile;
use otterkeeper_server::os::quoting::shell_word;
use otterkeeper_server::storage::identity::random;
use rustls::pki_types::ServerName;

use super::certificate::{self, AUTHORITY, DAYS};
use crate::cli::console::print::{doneln, errln};

/// The folder that keeps the CA, the secrets, and the originals of all certificates.
const OPERATOR: &str = "operator";
/// The file there that lists the machines.
const MEMBERS: &str = "members.toml";
const SETTINGS: &str = "otterkeeper.toml";
const SECRETS: [&str; 2] = ["member-secret", "admin-token"];

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Directory for the folders. Give the same one again to add machines.
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Host name or IP address of each new machine, at which the others and all clients reach it.
    #[arg(value_name = "MACHINE", required = true, value_parser = machine)]
    machines: Vec<String>,
}

fn machine(name: &str) -> Result<String, String> {
    let name = name.to_ascii_lowercase();
    if [OPERATOR, AUTHORITY].contains(&&*name) {
        return Err("that name is taken by a folder or a file: use the machine's full name".into());
    }
    if name.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified()) {
        return Err("no other machine can connect to that address".into());
    }
    match ServerName::try_from(&*name) {
        Ok(_) => Ok(name),
        Err(_) => Err("expected a host name or an IP address, without a port".into()),
    }
}

pub(crate) fn run(
    Args {
        directory,
        machines,
    }: &Args,
) -> anyhow::Result<ExitCode> {
    let operator = directory.join(OPERATOR);
    let mut members = prepared_members(&operator)?;
    let is_new = !operator.exists();
    for name in machines {
        let folder = directory.join(name);
        ensure!(
            !folder.exists(),
            "{} exists already, and is left alone",
            folder.display()
        );
        ensure!(
            members.values().all(|other| other != name),
            "{name} is given twice, or was prepared before"
        );
        let last = members.keys().next_back();
        members.insert(last.map_or(1, |last| last + 1), name.clone());
    }
    // Nothing is written unless all of it can be.
    let originals = machines.iter().flat_map(|name| certificate::files(name));
    if let Some(file) = originals
        .map(|file| operator.join(file))
        .find(|file| file.exists())
    {
        bail!(
            "{} exists already: delete it if that machine is gone for good",
            file.display()
        );
    }
    if is_new {
        prepare_operator(&operator, machines)?;
    } else if let Some(file) = SECRETS
        .iter()
        .map(|file| operator.join(file))
        .find(|file| !file.exists())
    {
        bail!(
            "{} is missing, and a new machine needs the cluster's secrets",
            file.display()
        );
    }
    let list = String::from_iter(
        members
            .iter()
            .map(|(id, name)| format!("{id} = \"{name}\"\n")),
    );
    fs::write(operator.join(MEMBERS), list)?;
    for (id, name) in members.iter().filter(|(_, name)| machines.contains(name)) {
        certificate::issue(&operator, name, &[], DAYS)?;
        let folder = directory.join(name);
        create_folder(&folder)?;
        let shared = SECRETS
            .into_iter()
            .chain(["authority.pem"])
            .map(String::from);
        for file in shared.chain(certificate::files(name)) {
            write(
                &folder.join(&file),
                &fs::read_to_string(operator.join(&file))?,
            )?;
        }
        write(&folder.join(SETTINGS), &settings(*id, &members))?;
        doneln!("{}: member {id}", folder.display());
    }
    if is_new {
        doneln!(
            "{}: the CA's key, the secrets, and `env`. Keep it off the servers.",
            operator.display()
        );
        if members.len() == 2 {
            errln!("warning: two members cannot lose either one, so use three");
        }
    } else {
        let added = members.iter().filter(|(_, name)| machines.contains(name));
        let added = Vec::from_iter(added.map(peer)).join(", ");
        doneln!(
            "Install it, run `otterkeeper cluster add`, and add {added} to the other members' peer lists."
        );
    }
    Ok(ExitCode::SUCCESS)
}

/// The machines that were prepared earlier, by their IDs. Their folders may have been moved.
fn prepared_members(operator: &Path) -> anyhow::Result<BTreeMap<u64, String>> {
    if !operator.exists() {
        return Ok(BTreeMap::new());
    }
    let file = operator.join(MEMBERS);
    let read = || -> anyhow::Result<_> { Ok(toml::from_str(&fs::read_to_string(&file)?)?) };
    read().with_context(|| format!("cannot read {}", file.display()))
}

fn prepare_operator(folder: &Path, machines: &[String]) -> anyhow::Result<()> {
    create_folder(folder)?;
    certificate::authority(folder)?;
    for name in SECRETS {
        write(
            &folder.join(name),
            &format!("{}\n", hex::encode(random::<32>()?)),
        )?;
    }
    let servers = Vec::from_iter(machines.iter().map(|name| with_port(name, 8080))).join(",");
    let path = |file| absolute(folder.join(file)).map(|path| path.display().to_string());
    let variables = [
        ("SERVER", servers),
        ("TLS_CA", path("authority.pem")?),
        ("ADMIN_TOKEN", format!("@{}", path("admin-token")?)),
    ];
    let line = |(name, value)| format!("export OTTERKEEPER_{name}={}\n", shell_word(value));
    write(&folder.join("env"), &variables.map(line).concat())
}

fn settings(id: u64, members: &BTreeMap<u64, String>) -> String {
    let name = &members[&id];
    // A machine's own name may resolve to loopback there, as it does on Debian.
    let own = if name.parse::<IpAddr>().is_ok() {
        name
    } else {
        "0.0.0.0"
    };
    let (listen, zk_listen) = (with_port(own, 8080), with_port(own, 2181));
    let zk_advertise = with_port(name, 2181);
    let peers = Vec::from_iter(members.iter().map(peer)).join(", ");
    format!(
        r#"# Settings for {name}. For the full list, see `man otterkeeper-serve`.
id = {id}
data = "/var/lib/otterkeeper/data"
listen = "{listen}"
zk-listen = "{zk_listen}"
zk-advertise = "{zk_advertise}"
peer = [{peers}]
tls-cert = "/etc/otterkeeper/{name}.pem"
tls-key = "/etc/otterkeeper/{name}-key.pem"
tls-ca = "/etc/otterkeeper/authority.pem"
member-secret = "@/etc/otterkeeper/member-secret"
admin-token = "@/etc/otterkeeper/admin-token"
"#
    )
}

/// An entry of the peer list, in quotes.
fn peer((id, name): (&u64, &String)) -> String {
    format!("\"{id}=wss://{}\"", with_port(name, 8080))
}

fn with_port(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

fn create_folder(folder: &Path) -> anyhow::Result<()> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
    created.with_context(|| format!("cannot create {}", folder.display()))
}

/// Writes a file that only its owner may read. It must not exist yet.
fn write(path: &Path, text: &str) -> anyhow::Result<()> {
    let write = || {
        let mut new = AtomicFile::create(path)?;
        new.file.write_all(text.as_bytes())?;
        new.keep()
    };
    write().with_context(|| format!("cannot write to {}", path.display()))
}
