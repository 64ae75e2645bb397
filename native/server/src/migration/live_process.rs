//! Finds the ZooKeeper process that a swap would replace, and asks it harmless questions.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::probe::{answer, resolve};
use crate::os::java_process::JavaProcess;
use crate::settings::Running;
use crate::settings::control::StatusPort;

/// The words that are cheap and reset nothing.
const PROBED_WORDS: [&str; 7] = ["conf", "envi", "isro", "mntr", "ruok", "stat", "wchs"];

/// The process that has this client port, or else the one that was started with this file.
///
/// # Errors
/// Why it cannot be observed.
pub(crate) fn find(zoo_cfg: Option<&Path>, port: Option<StatusPort>) -> Result<Running, String> {
    let address = port.as_ref().map(StatusPort::address);
    let wanted = address.as_deref().map(resolve).unwrap_or_default();
    let has_port = |process: &JavaProcess| {
        process.sockets.iter().any(|socket| {
            let ip = socket.ip().to_canonical();
            wanted
                .iter()
                .any(|it| it.port() == socket.port() && (ip.is_unspecified() || ip == it.ip()))
        })
    };
    let has_file = |process: &JavaProcess| {
        let both = settings_file(process).zip(zoo_cfg);
        both.is_some_and(|(theirs, ours)| is_same_file(&theirs, ours))
    };
    let mut all = JavaProcess::all();
    let with_port = all.iter().position(has_port);
    let index = with_port
        .or_else(|| all.iter().position(has_file))
        .ok_or("no ZooKeeper process is visible")?;
    let process = all.swap_remove(index);
    let file = match zoo_cfg {
        Some(path) if has_file(&process) => Some(path.to_owned()),
        _ => settings_file(&process),
    };
    let file = file.ok_or_else(|| format!("process {} names no settings file", process.pid))?;
    let mut running = Running::new(process, file)?;
    if let Some(address) = address
        && with_port.is_some()
        && port.is_some_and(|it| !it.is_secure)
    {
        // Unlike `srvr`, `envi` works without a quorum.
        running.version = [("srvr", "version: "), ("envi", "zookeeper.version=")]
            .into_iter()
            .find_map(|(word, label)| version(answer(&address, word)?.split_once(label)?.1));
        running
            .words
            .extend(PROBED_WORDS.into_iter().filter(|word| {
                answer(&address, word)
                    .is_some_and(|it| !it.is_empty() && !it.contains("not executed"))
            }));
    }
    Ok(running)
}

/// Every launcher passes it as the last argument.
fn settings_file(process: &JavaProcess) -> Option<PathBuf> {
    let last = process
        .arguments
        .last()
        .filter(|it| !it.ends_with(".jar"))?;
    Some(process.resolve(last)).filter(|it| it.is_file())
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let inode = |path: &Path| fs::metadata(path).ok().map(|it| (it.dev(), it.ino()));
    inode(one).is_some() && inode(one) == inode(other)
}

fn version(text: &str) -> Option<[u32; 3]> {
    let mut parts = text.split(|it: char| !it.is_ascii_digit());
    let mut next = || parts.next()?.parse().ok();
    Some([next()?, next()?, next()?])
}
