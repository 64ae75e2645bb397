//! Saves settings for the packaged systemd service, so that it needs nothing of ZooKeeper's once
//! it has imported the data.

mod access;
mod copies;
mod sample;
mod unit;

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, chown};
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context, ensure};
use indicatif::HumanBytes;

pub(crate) use self::sample::check_sample;
pub(crate) use self::unit::Service;
use crate::os::atomic_file::AtomicFile;
use crate::os::{free_bytes, systemd, unreadable};
use crate::settings::{Predecessor, Settings};
use crate::storage::identity::Identity;

const PERMIT: &str = "While this file exists, an empty server may import ZooKeeper's data.\n";

impl Service {
    /// Puts the data into the service's folder. A member that has data already keeps its directory
    /// for the check, and must be moved afterwards.
    pub(crate) fn adopt(&self, settings: &mut Settings, given: &Settings) -> anyhow::Result<()> {
        self.check_unused()?;
        let is_member = data_of_member(settings)?.is_some();
        for name in ["data", "audit-log", "backup-dir"] {
            let Some(path) = given.given(name).filter(|_| name != "data" || !is_member) else {
                continue;
            };
            let (path, state) = (absolute(path)?, self.state.display());
            if name == "data" {
                ensure!(
                    path == self.data(),
                    "the service stores its data in {}: unset --data, and mount a dedicated disk \
                     at {state} instead",
                    self.data().display()
                );
            }
            ensure!(
                path.starts_with(&self.state),
                "the service can write only below {state}: put --{name} there"
            );
        }
        if !is_member {
            settings.set_path("data", &self.data());
        }
        Ok(())
    }

    fn check_unused(&self) -> anyhow::Result<()> {
        let path = self.settings.display();
        let is_free = match fs::read(&self.settings) {
            Err(error) if error.kind() == ErrorKind::NotFound => true,
            text => {
                let text = text.with_context(|| unreadable(&self.settings))?;
                sample::is_untouched(&self.root, &text)
            }
        };
        ensure!(
            is_free,
            "cannot save {path}, which is not the package's sample: move it aside, together with \
             any {path}.* files"
        );
        let data = self.data();
        let is_used = match fs::read_dir(&data) {
            Err(error) if error.kind() == ErrorKind::NotFound => false,
            entries => entries
                .with_context(|| format!("{}: run this as root", unreadable(&data)))?
                .flatten()
                .any(|entry| entry.file_name() != "lost+found"),
        };
        for (folder, is_used) in [
            (&data, is_used),
            (&self.state, self.state.join("identity").exists()),
        ] {
            ensure!(
                !is_used,
                "{} already holds data: stop the service, and move that data aside",
                folder.display()
            );
        }
        Ok(())
    }

    /// Saves adopted settings in place of the sample, and returns what the operator must know.
    /// `old_unit` is the one that runs ZooKeeper.
    pub(crate) fn save(
        &self,
        settings: &mut Settings,
        predecessor: &Predecessor,
        evidence: &[String],
        old_unit: Option<&str>,
    ) -> anyhow::Result<Vec<String>> {
        let member = data_of_member(settings)?;
        let permit = self.state.join("import-once");
        settings.set_path("data", &self.data());
        if predecessor.data_dir.is_some() {
            settings.set_path("import-once", &permit);
        }
        let old = predecessor.data_dir.iter().chain(&predecessor.log_dir);
        let old = old.map(absolute).collect::<Result<Vec<_>, _>>()?;
        let imported = if member.is_some() { &[][..] } else { &old };

        let copies = copies::redirect(settings, self)?;
        let mut files = Vec::from_iter(
            copies
                .iter()
                .map(|copy| (copy.path.clone(), copy.bytes.clone())),
        );
        let drop_ins = self.drop_ins(imported, old_unit)?;
        files.extend(drop_ins.into_iter().map(|(path, text)| (path, text.into())));
        if !imported.is_empty() {
            files.push((permit, PERMIT.into()));
        }
        let mut texts = settings
            .clone()
            .into_files(predecessor, evidence, &self.settings)?;
        let (_, text) = texts.pop().expect("the settings come last");
        files.extend(texts.into_iter().map(|(path, text)| (path, text.into())));

        // No file appears unless all can be written, and the settings come last.
        let cannot = |path: &Path| format!("cannot save {}, which needs root", path.display());
        self.create_state().with_context(|| cannot(&self.state))?;
        let mut written = Vec::new();
        for (path, bytes) in files {
            if path.exists() {
                ensure!(
                    fs::read(&path).is_ok_and(|present| present == bytes),
                    "cannot save {}, which already exists: move it aside",
                    path.display()
                );
                continue;
            }
            written.push(self.fill(&path, &bytes).with_context(|| cannot(&path))?);
        }
        let file = self.fill(&self.settings, text.as_bytes());
        written.push(file.with_context(|| cannot(&self.settings))?);
        let granted = access::grant(&self.user, imported)?;
        // The marker of an earlier swap would block ZooKeeper before this one.
        if let Some(marker) = old_unit.map(|unit| self.marker(unit))
            && marker.exists()
        {
            fs::remove_file(&marker).with_context(|| cannot(&marker))?;
        }
        // These settings are new, and so is their cluster.
        let memory = self.settings.with_added_extension("cluster");
        if memory.exists() {
            fs::remove_file(&memory).with_context(|| cannot(&memory))?;
        }
        written.into_iter().try_for_each(AtomicFile::keep)?;

        let mut lines = vec![self.next_steps(member.as_deref())];
        lines.extend(self.other_file_system(member.as_ref().or(imported.last())));
        lines.extend(copies.iter().map(copies::FileCopy::advice));
        lines.extend(granted);
        if let Some(unit) = old_unit {
            lines.push(format!(
                "once our service has run, {unit} can no longer start"
            ));
            let failure = systemd::reload().err();
            lines.extend(failure.map(|error| format!("warning: {error:#}")));
        }
        Ok(lines)
    }

    /// systemd would create it only at the first start.
    fn create_state(&self) -> std::io::Result<()> {
        let mut builder = fs::DirBuilder::new();
        builder.recursive(true).mode(0o700).create(&self.state)?;
        let (uid, gid) = (self.user.uid.as_raw(), self.user.gid.as_raw());
        chown(&self.state, Some(uid), Some(gid))
    }

    fn next_steps(&self, member: Option<&Path>) -> String {
        let before = member.map_or("disable and stop ZooKeeper's service".into(), |old| {
            format!(
                "stop this member, move {} to {}, and make {} its owner",
                old.display(),
                self.data().display(),
                self.user.name
            )
        });
        format!("saved: {before}, then run `systemctl enable --now otterkeeper`")
    }

    /// ZooKeeper's log often has a disk of its own.
    fn other_file_system(&self, old: Option<&PathBuf>) -> Option<String> {
        let device = |path: &Path| Some(path.metadata().ok()?.dev());
        let old = old?;
        (device(old)? != device(&self.state)?).then(|| {
            format!(
                "will differ: the data moves from the file system of {} to that of {state}, which \
                 has {} free. To use another disk, move that folder there, and mount it at {state}",
                old.display(),
                HumanBytes(free_bytes(&self.state).unwrap_or_default()),
                state = self.state.display(),
            )
        })
    }
}

impl Settings {
    fn set_path(&mut self, name: &'static str, path: &Path) {
        self.0.insert(name, vec![path.display().to_string()]);
    }
}

/// The data directory, if it belongs to a cluster. ZooKeeper's files are out of date then.
fn data_of_member(settings: &Settings) -> anyhow::Result<Option<PathBuf>> {
    let Some(data) = settings.given("data").map(absolute).transpose()? else {
        return Ok(None);
    };
    match Identity::read(&data) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        identity => {
            let identity = identity.with_context(|| unreadable(&data))?;
            Ok(identity.cluster.map(|_| data))
        }
    }
}
