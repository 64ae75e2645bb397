//! How much memory this process may use.

use core::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use super::{ControlGroup, control_groups};

#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Limit {
    pub(crate) bytes: u64,
    pub(crate) source: Source,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Source {
    Machine,
    /// A file of a control group.
    Group(PathBuf),
}

impl fmt::Display for Source {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Machine => write!(out, "the machine's memory"),
            Self::Group(file) => write!(out, "the limit in {}", file.display()),
        }
    }
}

/// The container's limit or the machine's memory, whichever is less.
pub(crate) fn available() -> Option<Limit> {
    let groups = control_groups(None).unwrap_or_default();
    let limit = cgroup_limit(&groups, Path::new("/sys/fs/cgroup"));
    let machine = physical().map(|bytes| Limit {
        bytes,
        source: Source::Machine,
    });
    limit
        .into_iter()
        .chain(machine)
        .min_by_key(|limit| limit.bytes)
}

fn physical() -> Option<u64> {
    // SAFETY: the call takes no pointers. `nix` does not have the first name on macOS.
    let ask = |name| u64::try_from(unsafe { libc::sysconf(name) }).ok();
    Some(ask(libc::_SC_PHYS_PAGES)? * ask(libc::_SC_PAGESIZE)?)
}

/// The lowest limit of this process's control group and of those above it.
fn cgroup_limit(groups: &[ControlGroup], root: &Path) -> Option<Limit> {
    let limit_of = |(controllers, group): &ControlGroup| {
        // Each file, and what precedes the number on its line.
        let files = if controllers.is_empty() {
            // Above `memory.high`, the kernel throttles a process until it is useless.
            [("memory.max", ""), ("memory.high", "")]
        } else if controllers
            .split(',')
            .any(|controller| controller == "memory")
        {
            // The second includes the groups that a container cannot see.
            [
                ("memory.limit_in_bytes", ""),
                ("memory.stat", "hierarchical_memory_limit "),
            ]
        } else {
            return None;
        };
        let folders = Path::new(group.trim_start_matches('/')).ancestors();
        let folders = folders.map(|folder| root.join(controllers).join(folder));
        folders
            .flat_map(|folder| files.map(|(name, key)| read_limit(folder.join(name), key)))
            .flatten()
            .min_by_key(|limit| limit.bytes)
    };
    groups
        .iter()
        .filter_map(limit_of)
        .min_by_key(|limit| limit.bytes)
}

fn read_limit(file: PathBuf, key: &str) -> Option<Limit> {
    let text = fs::read_to_string(&file).ok()?;
    let number = text.lines().find_map(|line| line.strip_prefix(key))?;
    Some(Limit {
        bytes: number.trim().parse().ok()?,
        source: Source::Group(file),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_above_a_group_counts() {
        let root = tempfile::tempdir().unwrap();
        for (file, limit) in [
            ("pod/memory.max", "500\n"),
            ("pod/server/memory.max", "max\n"),
            ("memory/memory.limit_in_bytes", "700\n"),
            ("unit/memory.max", "600\n"),
            ("unit/memory.high", "400\n"),
            ("memory/task/memory.limit_in_bytes", "9223372036854771712\n"),
            (
                "memory/task/memory.stat",
                "cache 1\nhierarchical_memory_limit 300\nhierarchical_memsw_limit 2\n",
            ),
        ] {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, limit).unwrap();
        }
        let limit = |groups: &[(&str, &str)]| {
            let owned = groups
                .iter()
                .map(|&(name, path)| (name.into(), path.into()));
            cgroup_limit(&Vec::from_iter(owned), root.path())
        };
        let bytes = |groups: &[_]| limit(groups).map(|limit| limit.bytes);
        assert_eq!(bytes(&[("", "/pod/server")]), Some(500));
        // With version 1, a container sees its own group at the root.
        let container = [("cpu", "/pod"), ("memory", "/docker/abc"), ("", "/")];
        assert_eq!(bytes(&container), Some(700));
        assert_eq!(bytes(&[("", "/other")]), None);
        assert_eq!(bytes(&[("memory", "/task")]), Some(300));
        let high = Limit {
            bytes: 400,
            source: Source::Group(root.path().join("unit/memory.high")),
        };
        assert_eq!(limit(&[("", "/unit")]), Some(high));
    }
}
