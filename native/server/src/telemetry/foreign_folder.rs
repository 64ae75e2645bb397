//! Warns a member whose data would be deleted together with ZooKeeper's package.

use std::path::{Path, PathBuf, absolute};
use std::sync::OnceLock;

/// The folders that purging Debian's package deletes, and the script that does it.
const FOLDERS: [&str; 2] = ["var/lib/zookeeper", "var/log/zookeeper"];
const SCRIPT: &str = "var/lib/dpkg/info/zookeeper.postrm";

static WARNING: OnceLock<String> = OnceLock::new();

/// Looks at the data directory once, at the start.
pub(crate) fn examine(data: &Path) {
    let names = [absolute(data), data.canonicalize()].into_iter();
    let Some(folder) = names.flatten().find_map(|name| purged_folder(&name)) else {
        return;
    };
    let warning = WARNING.get_or_init(|| {
        format!(
            "purging ZooKeeper's package would delete {}, and this member's data with it: move \
             the data first, as docs/from-zookeeper.md#move-the-data describes",
            folder.display()
        )
    });
    tracing::warn!("{warning}");
}

pub(crate) fn warning() -> Option<String> {
    WARNING.get().cloned()
}

/// Images use the same folder without the package.
fn purged_folder(data: &Path) -> Option<PathBuf> {
    let folder = data
        .ancestors()
        .find(|path| FOLDERS.iter().any(|folder| path.ends_with(folder)))?;
    let root = folder.ancestors().nth(3)?;
    root.join(SCRIPT).exists().then(|| folder.to_owned())
}
