//! Writes checked settings to a file from which the server starts without `zoo.cfg`.

use std::io::Write;
use std::os::unix::fs::fchown;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context, ensure};

use crate::os::Owner;
use crate::os::atomic_file::AtomicFile;
use crate::settings::setting::{Preset, Value};
use crate::settings::{Predecessor, SETTINGS, Settings, parse};

const HEADER: &str = "# Saved by `otterkeeper serve --check`. Check it again after an edit.\n";

impl Settings {
    /// Saves these settings, and each literal secret in a file beside them. Nothing is overwritten.
    /// The file begins with the `evidence`, which states what the check could and could not verify.
    /// With an `owner`, the files belong to that user instead of the caller.
    pub(crate) fn save(
        self,
        predecessor: &Predecessor,
        evidence: &[String],
        path: &Path,
        owner: Option<Owner>,
    ) -> anyhow::Result<()> {
        let files = self.into_files(predecessor, evidence, path)?;
        // No file appears unless all can be written, and the settings come last.
        let mut written = Vec::new();
        for (path, text) in files {
            ensure!(
                !path.exists(),
                "cannot save {}, which already exists: delete it, or pass another name to --save",
                path.display()
            );
            let mut file = AtomicFile::create(&path)
                .with_context(|| format!("cannot save {}", path.display()))?;
            if let Some(Owner { user, group }) = owner {
                fchown(&file.file, Some(user), Some(group))
                    .with_context(|| format!("cannot give {} to user {user}", path.display()))?;
            }
            file.file.write_all(text.as_bytes())?;
            written.push(file);
        }
        Ok(written.into_iter().try_for_each(AtomicFile::keep)?)
    }

    /// The paths and texts of the files to save. The settings come last.
    pub(super) fn into_files(
        mut self,
        predecessor: &Predecessor,
        evidence: &[String],
        path: &Path,
    ) -> anyhow::Result<Vec<(PathBuf, String)>> {
        // Consent is for one start only.
        self.0.remove("allow-incomplete");
        self.0.remove("forget-old-copy");
        self.0.insert("pinned", vec!["true".into()]);
        self.0.extend(predecessor.settings());
        let mut files = Vec::new();
        for setting in SETTINGS {
            let Some(values) = self.0.get_mut(setting.name) else {
                continue;
            };
            let name = setting.name;
            ensure!(
                !matches!(setting.value, Value::Number(..))
                    || values.concat().parse::<i64>().is_ok(),
                "--{name} cannot be saved: a number in TOML is at most {}",
                i64::MAX
            );
            if setting.is_secret() {
                let literals =
                    Vec::from_iter(values.extract_if(.., |value| !value.starts_with('@')));
                ensure!(
                    name != "sasl-user"
                        || literals
                            .iter()
                            .all(|literal| literal.trim() == literal && !literal.contains('\n')),
                    "a SASL password ends with a space or has a line break, so it cannot be saved: \
                     change it"
                );
                if !literals.is_empty() {
                    let file = PathBuf::from(format!("{}.{name}", path.display()));
                    values.push(format!("@{}", file.display()));
                    files.push((file, literals.join("\n")));
                }
            }
        }
        // The start may have another working directory.
        self.resolve_paths()?;
        let mut text = HEADER.to_owned();
        text.extend(
            evidence
                .iter()
                .flat_map(|evidence| evidence.lines())
                .map(|line| format!("# {line}\n")),
        );
        // The required settings come last, so a truncated copy cannot start without its protection.
        text += &self.render(|setting| !matches!(setting.default, Preset::Required));
        text += &self.render(|setting| matches!(setting.default, Preset::Required));
        // Otherwise the start would be the first to fail, after ZooKeeper has stopped.
        parse(&text).context("the settings cannot be saved")?;
        files.push((path.to_owned(), text));
        Ok(files)
    }

    /// Makes all paths absolute.
    pub(super) fn resolve_paths(&mut self) -> std::io::Result<()> {
        for setting in SETTINGS {
            for value in self.0.get_mut(setting.name).into_iter().flatten() {
                if matches!(setting.value, Value::Path(_)) {
                    *value = absolute(&*value)?.display().to_string();
                } else if let Some(file) = value.strip_prefix('@') {
                    *value = format!("@{}", absolute(file)?.display());
                }
            }
        }
        Ok(())
    }
}
