//! Finds the ZooKeeper process that a swap would replace, and asks it harmless questions.

use std::path::Path;

use super::probe::{ClientPort, resolve};
use crate::os::is_same_file;
use crate::os::process::{Hidden, ServerProcess};
use crate::settings::Running;
use crate::settings::control::StatusPort;

/// The words that are cheap and reset nothing.
const PROBED_WORDS: [&str; 7] = ["conf", "envi", "isro", "mntr", "ruok", "stat", "wchs"];

/// The process that has this client port, or else the one that was started with this file. `None`
/// if no such process is visible.
///
/// # Errors
/// Why the process that was found cannot be read.
pub(crate) fn find(
    zoo_cfg: Option<&Path>,
    port: Option<StatusPort>,
) -> Result<Option<Running>, String> {
    let address = port.as_ref().map(StatusPort::address);
    let wanted = address.as_deref().map(resolve).unwrap_or_default();
    let has_port = |process: &ServerProcess| {
        process.sockets.iter().any(|socket| {
            let ip = socket.ip().to_canonical();
            wanted.iter().any(|address| {
                address.port() == socket.port() && (ip.is_unspecified() || ip == address.ip())
            })
        })
    };
    let is_given = |file: &Path| zoo_cfg.is_some_and(|given| is_same_file(file, given));
    let has_file = |process: &ServerProcess| {
        Running::settings_file(process)
            .is_some_and(|relative| is_given(&process.resolve(&relative)))
    };
    let (mut all, hidden) = ServerProcess::java();
    let with_port = all.iter().position(has_port);
    let Some(index) = with_port.or_else(|| all.iter().position(has_file)) else {
        let names_file = |process: &&Hidden| {
            let last = process.arguments.last().map(Path::new);
            last.is_some_and(|file| file.is_absolute() && is_given(file))
        };
        return match hidden.iter().find(names_file) {
            Some(Hidden { pid, .. }) => Err(format!(
                "process {pid} can be read only by its own user or by root"
            )),
            None => Ok(None),
        };
    };
    let address =
        address.filter(|_| with_port.is_some() && port.is_some_and(|port| !port.is_secure));
    let clients = address.map(ClientPort::plain);
    let ask = |word| clients.as_ref()?.answer(word);
    let mut running = Running::new(all.swap_remove(index), &ask("conf").unwrap_or_default())?;
    if let Some(path) = zoo_cfg.filter(|_| is_given(&running.file)) {
        running.file = path.to_owned();
    }
    running.version = clients.as_ref().and_then(ClientPort::version);
    running
        .words
        .extend(PROBED_WORDS.into_iter().filter(|word| {
            ask(word).is_some_and(|answer| !answer.is_empty() && !answer.contains("not executed"))
        }));
    Ok(Some(running))
}
