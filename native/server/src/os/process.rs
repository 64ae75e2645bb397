//! The servers that run on this machine. Only Linux reveals them, and everything but their
//! arguments is visible only to their own user or to root.

#[cfg(target_os = "linux")]
mod linux;

use core::net::SocketAddr;
use core::ops::RangeInclusive;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::Owner;

/// It does not implement `Debug`, because arguments and variables may hold secrets.
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub(crate) struct ServerProcess {
    pub(crate) pid: i32,
    pub(crate) owner: Owner,
    pub(crate) arguments: Vec<String>,
    pub(crate) variables: BTreeMap<String, String>,
    /// Its working directory, as it names it.
    pub(crate) directory: PathBuf,
    pub(crate) sockets: Vec<SocketAddr>,
    pub(crate) open_files: Vec<PathBuf>,
    /// The range from which the system picks a port for a socket that binds to port 0.
    pub(crate) ephemeral_ports: RangeInclusive<u16>,
    started: SystemTime,
}

/// A process of which only the arguments are visible.
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub(crate) struct Hidden {
    pub(crate) pid: i32,
    pub(crate) arguments: Vec<String>,
}

impl ServerProcess {
    /// The Java processes that listen on a port, and those that may.
    pub(crate) fn java() -> (Vec<Self>, Vec<Hidden>) {
        Self::matching(|arguments| {
            let program = arguments.first().map(Path::new);
            program.is_some_and(|program| program.ends_with("java"))
        })
    }

    /// The same for any processes whose arguments pass this test.
    #[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
    pub(crate) fn matching(is_wanted: fn(&[String]) -> bool) -> (Vec<Self>, Vec<Hidden>) {
        #[cfg(target_os = "linux")]
        return linux::matching(is_wanted);
        #[cfg(not(target_os = "linux"))]
        return (Vec::new(), Vec::new());
    }

    /// The file that this path refers to for the process, even if that has different mounts.
    pub(crate) fn resolve(&self, path: &str) -> PathBuf {
        let link = if path.starts_with('/') { "root" } else { "cwd" };
        let base = PathBuf::from(format!("/proc/{}/{link}", self.pid));
        if base.exists() {
            base.join(path.trim_start_matches('/'))
        } else {
            // Root in a container may not follow these links, but has the same mounts.
            self.directory.join(path)
        }
    }

    pub(crate) fn listens_on(&self, port: u16) -> bool {
        self.sockets.iter().any(|socket| socket.port() == port)
    }

    /// Whether the process may have read an earlier version of this file.
    pub(crate) fn predates(&self, file: &Path) -> bool {
        // `cp -p` and `mv` keep the time of the last modification, but not that of the last change.
        fs::metadata(file).is_ok_and(|metadata| {
            let changed =
                core::time::Duration::new(metadata.ctime() as u64, metadata.ctime_nsec() as u32);
            SystemTime::UNIX_EPOCH + changed > self.started
        })
    }
}
