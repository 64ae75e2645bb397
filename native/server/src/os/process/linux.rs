//! Reads processes from `/proc`.

use core::net::SocketAddr;
use core::ops::RangeInclusive;
use core::time::Duration;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::time::SystemTime;

use nix::unistd::{geteuid, setfsgid, setfsuid};
use otterkeeper_client::steady_time;
use procfs::net::{TcpState, tcp, tcp6};
use procfs::process::{FDTarget, Process, all_processes};

use super::{Hidden, ServerProcess};
use crate::os::Owner;

const DEFAULT_EPHEMERAL_PORTS: RangeInclusive<u16> = 32768..=60999;

pub(super) fn matching(is_wanted: fn(&[String]) -> bool) -> (Vec<ServerProcess>, Vec<Hidden>) {
    let tables = [tcp(), tcp6()].into_iter().flatten().flatten();
    let listening = tables.filter(|socket| socket.state == TcpState::Listen);
    let listening =
        BTreeMap::from_iter(listening.map(|socket| (socket.inode, socket.local_address)));
    let (mut visible, mut hidden) = (Vec::new(), Vec::new());
    for process in all_processes().into_iter().flatten().flatten() {
        let arguments = arguments(process.pid);
        if !is_wanted(&arguments) {
            continue;
        }
        let Ok(status) = process.status() else {
            continue;
        };
        let owner = Owner {
            user: status.euid,
            group: status.egid,
        };
        let attempt = || read(&process, owner, &arguments, &listening);
        match attempt().or_else(|| as_user(owner, attempt)) {
            Some(it) if it.sockets.is_empty() => {}
            Some(it) => visible.push(it),
            None => hidden.push(Hidden {
                pid: process.pid,
                arguments,
            }),
        }
    }
    (visible, hidden)
}

/// Unlike `Process::cmdline`, this does not fail on an argument that is not UTF-8.
fn arguments(pid: i32) -> Vec<String> {
    let bytes = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    text.split_terminator('\0').map(str::to_owned).collect()
}

fn read(
    process: &Process,
    owner: Owner,
    arguments: &[String],
    listening: &BTreeMap<u64, SocketAddr>,
) -> Option<ServerProcess> {
    let text = |text: OsString| text.to_string_lossy().into_owned();
    let variables = process.environ().ok()?.into_iter();
    let (mut sockets, mut open_files) = (Vec::new(), Vec::new());
    for file in process.fd().ok()?.flatten() {
        match file.target {
            FDTarget::Socket(inode) => sockets.extend(listening.get(&inode)),
            FDTarget::Path(path) => open_files.push(path),
            _ => {}
        }
    }
    Some(ServerProcess {
        pid: process.pid,
        owner,
        arguments: arguments.to_vec(),
        variables: variables
            .map(|(key, value)| (text(key), text(value)))
            .collect(),
        directory: process.cwd().ok()?,
        sockets,
        open_files,
        ephemeral_ports: ephemeral_ports().unwrap_or(DEFAULT_EPHEMERAL_PORTS),
        started: started(process)?,
    })
}

/// Root in a container lacks CAP_SYS_PTRACE, so it can read a process only as that process's user.
fn as_user<T>(owner: Owner, read: impl Fn() -> Option<T>) -> Option<T> {
    if !geteuid().is_root() {
        return None;
    }
    let (group, user) = (setfsgid(owner.group.into()), setfsuid(owner.user.into()));
    let outcome = read();
    setfsuid(user);
    setfsgid(group);
    outcome
}

/// When Java started its first thread. The process is older if it began as a script, which may
/// have written Java's files.
fn started(process: &Process) -> Option<SystemTime> {
    let threads = process.tasks().ok()?.flatten();
    let threads = threads.filter(|thread| thread.tid != process.pid);
    let first = threads.filter_map(|thread| Some(thread.stat().ok()?.starttime));
    let ticks = first.min().unwrap_or(process.stat().ok()?.starttime);
    // The count of ticks was rounded down.
    let since_boot = (ticks + 1) * 1_000_000 / procfs::ticks_per_second();
    let age = Duration::from_micros(steady_time().saturating_sub(since_boot));
    SystemTime::now().checked_sub(age)
}

fn ephemeral_ports() -> Option<RangeInclusive<u16>> {
    let text = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").ok()?;
    let (first, last) = text.trim().split_once('\t')?;
    Some(first.parse().ok()?..=last.parse().ok()?)
}
