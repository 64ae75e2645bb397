//! The marker files in which releases up to 0.1.2 keep part of a server's state. While such a
//! release can open the directory, they are written too, and take precedence over the record.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::{History, Origin};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::files::is_bad_block;
use super::identity::{UNFINISHED, of_file, put};
use crate::os::uncached;

/// Lists the servers that a provisional cluster waits for.
const PROVISIONAL: &str = "provisional";
/// ZooKeeper's files beside a member that took part in no swap.
const FILES: &str = "zookeeper-files";
/// The client ports that a mirror has seen.
const PORTS: &str = "zookeeper-ports";

/// What an older release was filling the directory with. Only a swap writes into the file.
pub(super) fn unfinished(path: &Path) -> Option<Origin> {
    let length = fs::metadata(path.join(UNFINISHED)).ok()?.len();
    Some(if length > 0 {
        Origin::Swap
    } else {
        Origin::Unknown
    })
}

pub(super) fn remove_unfinished(path: &Path) -> io::Result<()> {
    set(path, UNFINISHED, None::<()>)
}

/// A marker that is empty or unreadable still keeps the cluster provisional.
pub(super) fn awaited(path: &Path) -> Option<Vec<NodeId>> {
    get(path, PROVISIONAL).unwrap_or(Some(Vec::new()))
}

pub(super) fn set_awaited(path: &Path, awaited: Option<&[NodeId]>) -> io::Result<()> {
    set(path, PROVISIONAL, awaited)
}

pub(super) fn read_into(path: &Path, history: &mut History) -> io::Result<()> {
    history.awaited = awaited(path);
    if history.import.is_none() {
        history.files = get(path, FILES)?;
    }
    if let Some(ports) = get(path, PORTS)? {
        history.mirror.get_or_insert_default().ports = ports;
    }
    Ok(())
}

/// Writes the markers for this history, or removes them.
pub(super) fn write(path: &Path, history: Option<&History>) -> io::Result<()> {
    set_awaited(path, history.and_then(|history| history.awaited.as_deref()))?;
    let unswapped = history.filter(|history| history.import.is_none());
    set(
        path,
        FILES,
        unswapped.and_then(|history| history.files.as_ref()),
    )?;
    set(
        path,
        PORTS,
        history.and_then(|history| Some(&history.mirror.as_ref()?.ports)),
    )
}

/// Rewrites a marker that would keep the server from starting. Returns its name and the outcome.
pub(crate) fn repair(path: &Path, history: &History) -> Option<(&'static str, io::Result<()>)> {
    let ports = history.mirror.as_ref().map(|mirror| &mirror.ports);
    repair_one(path, FILES, history.files.as_ref()).or_else(|| repair_one(path, PORTS, ports))
}

fn repair_one<T: Serialize + DeserializeOwned>(
    path: &Path,
    name: &'static str,
    value: Option<&T>,
) -> Option<(&'static str, io::Result<()>)> {
    let is_damaged = match uncached::read(&path.join(name)) {
        Ok(bytes) => serde_json::from_slice::<T>(&bytes).is_err(),
        Err(error) => is_bad_block(&error),
    };
    is_damaged.then(|| (name, set(path, name, value)))
}

fn get<T: DeserializeOwned>(path: &Path, name: &str) -> io::Result<Option<T>> {
    let read = || match fs::read(path.join(name)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        bytes => Ok(Some(serde_json::from_slice(&bytes?)?)),
    };
    read().map_err(of_file(name))
}

fn set(path: &Path, name: &str, value: Option<impl Serialize>) -> io::Result<()> {
    if let Some(value) = value {
        return put(path, name, &serde_json::to_string(&value)?);
    }
    match fs::remove_file(path.join(name)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| File::open(path)?.sync_all()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_damaged_marker_is_rewritten() {
        let folder = tempfile::tempdir().unwrap();
        let (path, ports) = (folder.path(), vec![2181_u16]);
        let repair = || repair_one(path, PORTS, Some(&ports));
        assert!(repair().is_none());
        fs::write(path.join(PORTS), "[2181}").unwrap();
        assert!(matches!(repair(), Some((PORTS, Ok(())))));
        assert_eq!(get::<Vec<u16>>(path, PORTS).unwrap().as_ref(), Some(&ports));
        assert!(repair().is_none());
    }
}
