//! What the package's systemd unit says about the service: its settings, its user and its sandbox.

use std::fs::{self, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use nix::unistd::User;

use crate::os::atomic_file::AtomicFile;
use crate::os::systemd::OUR_UNIT;
use crate::os::systemd::unit_file::UnitFile;

/// The unit's `PrivateTmp` and `ProtectHome` hide these.
const HIDDEN: [&str; 5] = ["/tmp", "/var/tmp", "/home", "/root", "/run/user"];

/// The service's data directory, below the root.
pub(super) const DATA: &str = "var/lib/otterkeeper/data";
const UNITS: &str = "etc/systemd/system";

pub(crate) struct Service {
    /// Where the package is installed: `/`, except in tests.
    pub(crate) root: PathBuf,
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
        let name = unit.value("User").unwrap_or("root");
        let user = User::from_name(name)?;
        Ok(Some(Self {
            state: root.join("var/lib/otterkeeper"),
            user: user.with_context(|| format!("the service's user {name} is missing: add it"))?,
            root,
            settings,
        }))
    }

    pub(super) fn data(&self) -> PathBuf {
        self.root.join(DATA)
    }

    /// Begins a file that the service can read but not change. Others can read only drop-ins.
    pub(super) fn fill(&self, path: &Path, bytes: &[u8]) -> io::Result<AtomicFile> {
        if let Some(folder) = path.parent().filter(|folder| !folder.exists()) {
            fs::create_dir_all(folder)?;
            // The service must be able to enter it, whatever the umask is.
            fs::set_permissions(folder, Permissions::from_mode(0o755))?;
        }
        let mut new = if path.exists() {
            AtomicFile::replace(path)?
        } else {
            AtomicFile::create(path)?
        };
        let mode = if path.starts_with(self.root.join(UNITS)) {
            0o644
        } else {
            0o640
        };
        fchown(&new.file, None, Some(self.user.gid.as_raw()))?;
        new.file.set_permissions(Permissions::from_mode(mode))?;
        new.file.write_all(bytes)?;
        Ok(new)
    }

    /// The paths and texts of the drop-ins with which the service can import these directories, and
    /// blocks ZooKeeper's unit once it has run.
    pub(super) fn drop_ins(
        &self,
        folders: &[PathBuf],
        old_unit: Option<&str>,
    ) -> anyhow::Result<Vec<(PathBuf, String)>> {
        let (mut own, mut files) = (self.mounts(folders)?, Vec::new());
        let units = self.root.join(UNITS);
        if let Some(unit) = old_unit {
            // A drop-in also applies through an alias, and `%N` is then the name of our own unit.
            let text = format!(
                "# Otterkeeper replaces this server, which would serve old data. To go back, see\n\
                 # /usr/share/doc/otterkeeper/docs/from-zookeeper.md.\n\
                 [Unit]\nConditionPathExists=!{}\n",
                self.marker("%N").display()
            );
            files.push((units.join(format!("{unit}.d/otterkeeper.conf")), text));
            let marker = self
                .marker(unit)
                .display()
                .to_string()
                .replace('\\', "\\\\");
            own += &format!("ExecStartPost=-+touch \"{marker}\"\n");
            own += &format!("ExecStartPost=-+sync \"{marker}\"\n");
        }
        if !own.is_empty() {
            let text = format!(
                "# For the swap. Delete this file once ZooKeeper is gone.\n[Service]\n{own}"
            );
            files.push((units.join("otterkeeper.service.d/zookeeper.conf"), text));
        }
        Ok(files)
    }

    /// The file whose existence blocks a unit. Beside the settings, it survives the loss of the
    /// data's disk, and moves aside with them.
    pub(super) fn marker(&self, unit: &str) -> PathBuf {
        let name = unit.trim_end_matches(".service");
        self.settings
            .with_added_extension(format!("replaces-{name}"))
    }

    /// The lines that reveal these directories, if the unit's sandbox hides any. Debian's `zoo.cfg`
    /// has its `dataDir` in `/tmp`.
    fn mounts(&self, folders: &[PathBuf]) -> anyhow::Result<String> {
        let mut mounts = String::new();
        for folder in folders {
            let is_hidden = |path: &PathBuf| {
                let below = path.strip_prefix(&self.root).unwrap_or(path);
                HIDDEN
                    .iter()
                    .any(|hidden| Path::new("/").join(below).starts_with(hidden))
            };
            // A symbolic link can lead out of a hidden folder, or into one.
            let names = [Some(folder.clone()), folder.canonicalize().ok()];
            let Some(path) = names.into_iter().flatten().find(is_hidden) else {
                continue;
            };
            let path = path.display().to_string();
            ensure!(
                !path.contains(|letter: char| letter.is_control() || "\"\\%:".contains(letter)),
                "systemd cannot show {path:?} to the service: rename that directory"
            );
            mounts += &format!("BindReadOnlyPaths=\"-{path}\"\n");
        }
        if !mounts.is_empty() {
            mounts.insert_str(0, "ProtectHome=tmpfs\n");
        }
        Ok(mounts)
    }
}

/// The root, the settings file and the unit that names this file. A container or an
/// unpacked archive may have a file at such a path, but no such unit.
fn find(path: &Path) -> Option<(PathBuf, PathBuf, UnitFile)> {
    let real = |path: &Path| {
        let path = std::path::absolute(path).ok()?;
        Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
    };
    let given = std::path::absolute(path).ok()?;
    // The second candidate serves for paths with `..` in them.
    [Some(given), real(path)]
        .into_iter()
        .flatten()
        .find_map(|candidate| {
            let root = candidate.ancestors().nth(3)?;
            let unit = UnitFile::read(root, OUR_UNIT)?;
            let (_, flags) = unit.value("ExecStart")?.split_once("--config ")?;
            let settings = PathBuf::from(flags.split(' ').next()?);
            (real(&settings)? == real(path)?).then(|| (root.to_owned(), settings, unit))
        })
}
