//! What the package's systemd unit says about the service: its settings, its user and its sandbox.

use std::fs::{self, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use nix::unistd::User;

use crate::os::atomic_file::AtomicFile;

/// The unit's `PrivateTmp` and `ProtectHome` hide these.
const HIDDEN: [&str; 5] = ["/tmp", "/var/tmp", "/home", "/root", "/run/user"];

pub(crate) struct Service {
    /// Where the package is installed: `/`, except in tests.
    root: PathBuf,
    pub(super) settings: PathBuf,
    /// The only folder that the service can write to.
    pub(super) state: PathBuf,
    pub(super) user: User,
}

impl Service {
    /// The installed service that starts from this settings file, if there is one.
    pub(crate) fn of(path: &Path) -> anyhow::Result<Option<Self>> {
        let Some((root, settings, unit)) = find(path) else {
            return Ok(None);
        };
        let name = value(&unit, "User").unwrap_or("root");
        let user = User::from_name(name)?;
        Ok(Some(Self {
            state: root.join("var/lib/otterkeeper"),
            user: user.with_context(|| format!("the service's user {name} is missing: add it"))?,
            root,
            settings,
        }))
    }

    pub(super) fn data(&self) -> PathBuf {
        self.state.join("data")
    }

    /// The settings file as the package ships it.
    pub(super) fn sample(&self) -> Option<Vec<u8>> {
        fs::read(self.root.join("usr/share/otterkeeper/otterkeeper.toml")).ok()
    }

    /// Begins a file that the service can read but not change. Others can read only the drop-in.
    pub(super) fn fill(&self, path: &Path, bytes: &[u8]) -> io::Result<AtomicFile> {
        let mut new = if path.exists() {
            AtomicFile::replace(path)?
        } else {
            AtomicFile::create(path)?
        };
        let mode = if path == self.drop_in_path() {
            0o644
        } else {
            0o640
        };
        fchown(&new.file, None, Some(self.user.gid.as_raw()))?;
        new.file.set_permissions(Permissions::from_mode(mode))?;
        new.file.write_all(bytes)?;
        Ok(new)
    }

    pub(super) fn drop_in_path(&self) -> PathBuf {
        self.root
            .join("etc/systemd/system/otterkeeper.service.d/zookeeper.conf")
    }

    /// An addition to the unit that reveals these directories, if its sandbox hides any. Debian's
    /// `zoo.cfg` has its `dataDir` in `/tmp`.
    pub(super) fn drop_in(&self, folders: &[PathBuf]) -> anyhow::Result<Option<String>> {
        let mut mounts = String::new();
        for folder in folders {
            let is_hidden = |path: &PathBuf| {
                let below = path.strip_prefix(&self.root).unwrap_or(path);
                HIDDEN
                    .iter()
                    .any(|it| Path::new("/").join(below).starts_with(it))
            };
            // A symbolic link can lead out of a hidden folder, or into one.
            let names = [Some(folder.clone()), folder.canonicalize().ok()];
            let Some(path) = names.into_iter().flatten().find(is_hidden) else {
                continue;
            };
            let path = path.display().to_string();
            ensure!(
                !path.contains(|it: char| it.is_control() || "\"\\%:".contains(it)),
                "systemd cannot show {path:?} to the service: rename that directory"
            );
            mounts += &format!("BindReadOnlyPaths=\"-{path}\"\n");
        }
        let text = format!(
            "# Lets the service import ZooKeeper's data. Delete this file afterwards.\n\
             [Service]\nProtectHome=tmpfs\n{mounts}"
        );
        Ok((!mounts.is_empty()).then_some(text))
    }
}

/// The root, the settings file and the text of a unit that names this file. A container or an
/// unpacked archive may have a file at such a path, but no such unit.
fn find(path: &Path) -> Option<(PathBuf, PathBuf, String)> {
    let real = |path: &Path| {
        let path = std::path::absolute(path).ok()?;
        Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
    };
    let given = std::path::absolute(path).ok()?;
    // The second candidate serves for paths with `..` in them.
    [Some(given), real(path)]
        .into_iter()
        .flatten()
        .find_map(|it| {
            let root = it.ancestors().nth(3)?;
            let unit = ["etc", "usr/lib"].into_iter().find_map(|folder| {
                fs::read_to_string(root.join(folder).join("systemd/system/otterkeeper.service"))
                    .ok()
            })?;
            let (_, flags) = value(&unit, "ExecStart")?.split_once("--config ")?;
            let settings = PathBuf::from(flags.split(' ').next()?);
            (real(&settings)? == real(path)?).then(|| (root.to_owned(), settings, unit))
        })
}

fn value<'a>(unit: &'a str, key: &str) -> Option<&'a str> {
    unit.lines()
        .find_map(|line| line.strip_prefix(key)?.strip_prefix('='))
}
