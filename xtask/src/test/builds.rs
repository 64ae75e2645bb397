//! Builds that steps share. Each is built once, by the first step that needs it; the others wait
//! for it.

use core::fmt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{Result, anyhow};

use super::released;
use super::report::Report;
use super::runner::{self, Runner};
use crate::toolchain;
use crate::{install, npm, page, server};

/// Variables that point tests to the programs that they need.
pub(crate) type Environment = Vec<(&'static str, PathBuf)>;

/// A build that takes long enough to be started ahead of the step that needs it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Build {
    Tests,
    Page,
    Digest,
    Npm,
    Sample,
    LastRelease,
}

/// A build failed, and the report has the reason.
#[derive(Debug)]
pub(super) struct AlreadyReported;

impl fmt::Display for AlreadyReported {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.write_str("a build failed")
    }
}

/// Holds `None` after a failure.
type Once<T> = OnceLock<Option<T>>;

pub(super) struct Builds<'a> {
    report: &'a Report,
    runner: Once<Runner>,
    page: Once<PathBuf>,
    digest: Once<PathBuf>,
    npm: Once<PathBuf>,
    sample: Once<PathBuf>,
    last_checkout: Once<PathBuf>,
    last_release: Once<PathBuf>,
    release_build: Once<ReleaseBuild>,
}

/// The optimised page, and a server that embeds it.
pub(super) struct ReleaseBuild {
    pub(super) page: PathBuf,
    pub(super) server: PathBuf,
}

impl<'a> Builds<'a> {
    pub(super) const fn new(report: &'a Report) -> Self {
        Self {
            report,
            runner: OnceLock::new(),
            page: OnceLock::new(),
            digest: OnceLock::new(),
            npm: OnceLock::new(),
            sample: OnceLock::new(),
            last_checkout: OnceLock::new(),
            last_release: OnceLock::new(),
            release_build: OnceLock::new(),
        }
    }

    pub(super) fn prepare(&self, build: Build) {
        let _already_reported = match build {
            Build::Tests => self.runner().map(drop),
            Build::Page => self.page().map(drop),
            Build::Digest => self.digest().map(drop),
            Build::Npm => self.npm().map(drop),
            Build::Sample => self.sample().map(drop),
            Build::LastRelease => self.last_release().map(drop),
        };
    }

    pub(super) fn runner(&self) -> Result<&Runner> {
        self.once(&self.runner, || Runner::build(self.report))
    }

    /// The folder of the draft page.
    pub(super) fn page(&self) -> Result<&Path> {
        Ok(self.once(&self.page, page::draft)?)
    }

    /// The core as bare wasm, whose digests are compared with the native ones.
    pub(super) fn digest(&self) -> Result<&Path> {
        Ok(self.once(&self.digest, digest)?)
    }

    /// The tarball of the draft npm package.
    pub(super) fn npm(&self) -> Result<&Path> {
        Ok(self.once(&self.npm, npm::pack_draft)?)
    }

    /// The Rust program that the npm package's tests run beside their own.
    pub(super) fn sample(&self) -> Result<&Path> {
        Ok(self.once(&self.sample, runner::sample)?)
    }

    /// The folder with the files of the last release.
    pub(super) fn last_checkout(&self) -> Result<&Path> {
        Ok(self.once(&self.last_checkout, released::checkout)?)
    }

    /// The server of the last release.
    pub(super) fn last_release(&self) -> Result<&Path> {
        let checkout = self.last_checkout()?;
        Ok(self.once(&self.last_release, || released::server(checkout))?)
    }

    pub(super) fn release_build(&self) -> Result<&ReleaseBuild> {
        self.once(&self.release_build, || {
            let page = page::optimised()?;
            let server = server::staging()?;
            Ok(ReleaseBuild { page, server })
        })
    }

    fn once<'b, T>(&self, cell: &'b Once<T>, build: impl FnOnce() -> Result<T>) -> Result<&'b T> {
        let built = cell.get_or_init(|| self.report.prepare(build()));
        built.as_ref().ok_or_else(|| anyhow!(AlreadyReported))
    }
}

/// The libraries that give a server a faulty disk and, if one can be had, a wrong clock.
pub(crate) fn nemesis_environment() -> Result<Environment> {
    let mut variables = vec![("OTTERKEEPER_BAD_DISK", server::faulty_disk()?)];
    variables.extend(install::faketime().map(|library| ("OTTERKEEPER_FAKETIME", library)));
    Ok(variables)
}

fn digest() -> Result<PathBuf> {
    page::compile_with_draft("build the core as wasm", &["-p=otterkeeper-digest"])?;
    let folder = toolchain::folder().join(toolchain::PAGE);
    Ok(folder.join("draft/otterkeeper_digest.wasm"))
}
