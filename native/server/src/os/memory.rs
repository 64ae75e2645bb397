//! How much memory this process may use.

use std::fs;
use std::path::Path;

/// The container's limit or the machine's memory, whichever is less.
pub(crate) fn available() -> Option<u64> {
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let limit = cgroup_limit(&groups, Path::new("/sys/fs/cgroup"));
    limit.into_iter().chain(physical()).min()
}

fn physical() -> Option<u64> {
    // SAFETY: the call takes no pointers. `nix` does not have the first name on macOS.
    let ask = |name| u64::try_from(unsafe { libc::sysconf(name) }).ok();
    Some(ask(libc::_SC_PHYS_PAGES)? * ask(libc::_SC_PAGESIZE)?)
}

/// The lowest limit of this process's control group and of those above it.
fn cgroup_limit(groups: &str, root: &Path) -> Option<u64> {
    let limit_of = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let file = if controllers.is_empty() {
            "memory.max"
        } else if controllers.split(',').any(|it| it == "memory") {
            "memory.limit_in_bytes"
        } else {
            return None;
        };
        let files = Path::new(group)
            .ancestors()
            .map(|it| root.join(controllers).join(it).join(file));
        files
            .filter_map(|it| fs::read_to_string(it).ok()?.trim().parse::<u64>().ok())
            .min()
    };
    groups.lines().filter_map(limit_of).min()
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
        ] {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, limit).unwrap();
        }
        let limit = |groups| cgroup_limit(groups, root.path());
        assert_eq!(limit("0::/pod/server\n"), Some(500));
        // With version 1, a container sees its own group at the root.
        assert_eq!(limit("5:cpu:/pod\n4:memory:/docker/abc\n0::/\n"), Some(700));
        assert_eq!(limit("0::/other\n"), None);
    }
}
