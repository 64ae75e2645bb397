//! The Java processes of this machine that listen on a port. Only Linux reveals them, and only to
//! their own user or to root.

use core::net::SocketAddr;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// It does not implement `Debug`, because arguments and variables may hold secrets.
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub(crate) struct JavaProcess {
    pub(crate) pid: i32,
    pub(crate) arguments: Vec<String>,
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) sockets: Vec<SocketAddr>,
    pub(crate) started: SystemTime,
}

impl JavaProcess {
    #[cfg(not(target_os = "linux"))]
    pub(crate) fn all() -> Vec<Self> {
        Vec::new()
    }

    #[cfg(target_os = "linux")]
    pub(crate) fn all() -> Vec<Self> {
        use core::time::Duration;
        use std::ffi::OsString;

        use procfs::net::{TcpState, tcp, tcp6};
        use procfs::process::{FDTarget, Process, all_processes};

        let listening: BTreeMap<_, _> = [tcp(), tcp6()]
            .into_iter()
            .flatten()
            .flatten()
            .filter(|it| it.state == TcpState::Listen)
            .map(|it| (it.inode, it.local_address))
            .collect();
        let read = |process: Process| {
            let arguments = process.cmdline().ok()?;
            if !Path::new(arguments.first()?).ends_with("java") {
                return None;
            }
            let files = process.fd().ok()?.flatten();
            let sockets = Vec::from_iter(files.filter_map(|file| match file.target {
                FDTarget::Socket(inode) => listening.get(&inode).copied(),
                _ => None,
            }));
            let text = |text: OsString| text.to_string_lossy().into_owned();
            let variables = process.environ().ok()?.into_iter();
            let uptime = process.stat().ok()?.starttime / procfs::ticks_per_second();
            // Both parts were rounded down.
            let started = Duration::from_secs(procfs::boot_time_secs().ok()? + uptime + 2);
            (!sockets.is_empty()).then(|| Self {
                pid: process.pid,
                arguments,
                variables: variables.map(|(key, it)| (text(key), text(it))).collect(),
                sockets,
                started: SystemTime::UNIX_EPOCH + started,
            })
        };
        let all = all_processes().into_iter().flatten().flatten();
        all.filter_map(read).collect()
    }

    /// The file that the process means by this path.
    pub(crate) fn resolve(&self, path: &str) -> PathBuf {
        let base = if path.starts_with('/') { "root" } else { "cwd" };
        Path::new(&format!("/proc/{}/{base}", self.pid)).join(path.trim_start_matches('/'))
    }

    pub(crate) fn listens_on(&self, port: u16) -> bool {
        self.sockets.iter().any(|it| it.port() == port)
    }
}
