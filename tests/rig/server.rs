//! The command that starts a server, and the probes that work on ZooKeeper too.

use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use crate::wait::wait_until;

/// The command that starts a server from this binary.
#[must_use]
pub fn serve(binary: &Path) -> Command {
    command(binary, "serve")
}

/// The command that starts a mirror of the ZooKeeper servers in this `zoo.cfg`.
#[must_use]
pub fn mirror(binary: &Path, zoo_cfg: &Path) -> Command {
    let mut command = command(binary, "mirror");
    command.arg("--from").arg(zoo_cfg);
    command
}

fn command(binary: &Path, subcommand: &str) -> Command {
    let mut command = Command::new(binary);
    // Inherited variables would change its settings, or fill its log with warnings.
    for (name, _) in std::env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"OTTERKEEPER_") {
            command.env_remove(name);
        }
    }
    command.arg(subcommand);
    command
}

/// The flags that give a member its ID, its directory, and the addresses of both ports.
#[must_use]
pub fn member_flags(id: u64, data: &Path, http: &str, zk: &str) -> [String; 4] {
    [
        format!("--id={id}"),
        format!("--data={}", data.display()),
        format!("--listen={http}"),
        format!("--zk-listen={zk}"),
    ]
}

/// The peer list of the members with IDs 1, 2 and so on, at these HTTP addresses.
#[must_use]
pub fn peer_flags(addresses: &[String]) -> Vec<String> {
    let peer = |(id, address)| format!("--peer={id}=ws://{address}");
    (1..).zip(addresses).map(peer).collect()
}

/// The answer to a four-letter word; empty without a server.
#[must_use]
pub fn word(zk: &str, word: &str) -> String {
    let ask = || {
        let mut stream = TcpStream::connect(zk)?;
        stream.set_read_timeout(Some(Duration::from_secs(5)))?;
        stream.write_all(word.as_bytes())?;
        let mut text = String::new();
        stream.read_to_string(&mut text)?;
        Ok::<_, io::Error>(text)
    };
    ask().unwrap_or_default()
}

/// The index of the server that leads, among those at these client addresses.
///
/// # Errors
/// Each server's mode, unless exactly one leads: a deposed leader may still claim to.
pub fn leader(addresses: &[String]) -> Result<usize, Vec<String>> {
    let mode = |address: &String| {
        let answer = word(address, "srvr");
        let mode = answer.lines().find_map(|line| line.strip_prefix("Mode: "));
        mode.unwrap_or("not serving").to_owned()
    };
    let modes = Vec::from_iter(addresses.iter().map(mode));
    match Vec::from_iter((0..modes.len()).filter(|at| modes[*at] == "leader"))[..] {
        [only] => Ok(only),
        _ => Err(modes),
    }
}

/// Waits until exactly one of these servers leads, and returns its index.
#[track_caller]
pub fn wait_for_leader(addresses: &[String]) -> usize {
    let found = wait_until(
        "exactly one server leads",
        || leader(addresses),
        Result::is_ok,
    );
    found.expect("one leads")
}
