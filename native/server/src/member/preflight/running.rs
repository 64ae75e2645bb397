//! A member that runs on this machine. The check saves its settings from its process, because no
//! file shows its flags and variables.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::os::is_same_file;
use crate::os::process::ServerProcess;

pub struct RunningMember {
    pub(super) process: ServerProcess,
    data: PathBuf,
}

impl RunningMember {
    /// All running members whose processes this user can read.
    #[must_use]
    pub fn all() -> Vec<Self> {
        let (processes, _) = ServerProcess::matching(
            |arguments| matches!(arguments, [_, command, ..] if command == "serve" || command == "mirror"),
        );
        let member = |process: ServerProcess| {
            let mut files = process.open_files.iter();
            let lock = files
                .find(|file| file.ends_with("lock") && file.with_file_name("identity").exists())?;
            let data = lock.parent()?.to_owned();
            Some(Self { process, data })
        };
        processes.into_iter().filter_map(member).collect()
    }

    #[must_use]
    pub const fn pid(&self) -> i32 {
        self.process.pid
    }

    /// Its command and flags, without the name of the program.
    #[must_use]
    pub fn arguments(&self) -> &[String] {
        &self.process.arguments[1..]
    }

    #[must_use]
    pub const fn variables(&self) -> &BTreeMap<String, String> {
        &self.process.variables
    }

    #[must_use]
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// Whether it has locked this directory.
    #[must_use]
    pub fn uses(&self, data: &Path) -> bool {
        is_same_file(&self.data, data)
    }

    /// Whether a path among its flags leads to this file.
    #[must_use]
    pub fn means(&self, path: &Path, file: &Path) -> bool {
        is_same_file(&self.process.directory.join(path), file)
    }
}
