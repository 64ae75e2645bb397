//! `cargo xtask dist`: the server with its page, as an archive and as a Debian package.

mod trained;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, ensure};

use crate::files::{copy, files};
use crate::screen::say;
use crate::step::Step;
use crate::{install, notices, page, toolchain};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const NEEDRESTART: &str = "etc/needrestart/conf.d/otterkeeper.conf";
/// The path of the installed server.
const BINARY: &str = "usr/bin/otterkeeper";
const SETTINGS: &str = "etc/otterkeeper/otterkeeper.toml";
/// Outside `PATH`, so that it hides no script of ZooKeeper.
const SCRIPT: &str = "usr/share/otterkeeper/bin/zkServer.sh";
const INSTALLER: &str = "usr/share/otterkeeper/bin/install-member";
/// Where each shell looks for completions.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "usr/share/bash-completion/completions/otterkeeper"),
    ("zsh", "usr/share/zsh/vendor-completions/_otterkeeper"),
    (
        "fish",
        "usr/share/fish/vendor_completions.d/otterkeeper.fish",
    ),
];

/// `cargo xtask dist`.
pub(crate) fn dist() -> Result<ExitCode> {
    anyhow::ensure!(
        cfg!(target_os = "linux"),
        "`dist` builds Linux packages, and runs only on Linux: use `cargo xtask play --release` here"
    );
    if install::can_apt() {
        install::node()?;
    }
    page::optimised()?;
    let server = trained::build_server()?;
    for package in pack(&server, &folder())? {
        say(&format!("{}", package.display()));
    }
    Ok(ExitCode::SUCCESS)
}

fn folder() -> PathBuf {
    crate::target("dist")
}

/// The server in the packages that were made last.
pub fn program() -> PathBuf {
    folder().join("root").join(BINARY)
}

/// Packages a server into this folder, replacing its contents, and returns the packages.
pub(crate) fn pack(server: &Path, folder: &Path) -> Result<Vec<PathBuf>> {
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    let root = folder.join("root");
    lay_out(server, &root)?;
    let mut packages = vec![archive(folder, &root)?];
    if install::has("dpkg-deb") {
        packages.push(debian(folder, &root)?);
    } else {
        say("skip the Debian package: dpkg-deb is not installed");
    }
    Ok(packages)
}

/// Lays out all files at their installed paths.
fn lay_out(server: &Path, root: &Path) -> Result<()> {
    let binary = root.join(BINARY);
    put(server, &binary)?;
    let deploy = crate::root().join("deploy");
    let documents = root.join("usr/share/doc/otterkeeper");
    for (from, to) in [
        ("otterkeeper.toml", SETTINGS),
        // The server compares against this copy to recognise settings that nobody has edited.
        ("otterkeeper.toml", "usr/share/otterkeeper/otterkeeper.toml"),
        ("zkServer.sh", SCRIPT),
        ("install-member", INSTALLER),
        (
            "otterkeeper.service",
            "usr/lib/systemd/system/otterkeeper.service",
        ),
    ] {
        put(&deploy.join(from), &root.join(to))?;
    }
    for file in ["README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE"] {
        put(&crate::root().join(file), &documents.join(file))?;
    }
    copy(&crate::root().join("docs"), &documents.join("docs"))?;
    let host = toolchain::host()?;
    notices::write(
        &[("otterkeeper", &host), ("otterkeeper-web", toolchain::PAGE)],
        &documents,
    )?;
    for folder in ["monitoring", "kubernetes", "helm"] {
        copy(&deploy.join(folder), &documents.join("deploy").join(folder))?;
    }
    for (shell, place) in COMPLETIONS {
        let script = Command::new(&binary)
            .args(["completions", shell])
            .output()?;
        ensure!(script.status.success(), "no completions for {shell}");
        let place = root.join(place);
        make_parent(&place)?;
        fs::write(place, script.stdout)?;
    }
    let manual = root.join("usr/share/man/man1");
    Step::new("write the manual", &binary)
        .args(&["man"])
        .args(&[&manual])
        .quiet()
        .run()?;
    Step::new("compress the manual", "gzip")
        .args(&["-9nr"])
        .args(&[&manual])
        .quiet()
        .run()?;
    set_modes(root)
}

/// Gives a package's files and folders the usual permissions, whatever this user's umask is.
fn set_modes(root: &Path) -> Result<()> {
    for path in files(root)? {
        let is_script =
            path.starts_with(root.join("DEBIAN")) && fs::read(&path)?.starts_with(b"#!");
        let is_program = is_script
            || [BINARY, SCRIPT, INSTALLER]
                .iter()
                .any(|end| path.ends_with(end));
        let mode = if is_program { 0o755 } else { 0o644 };
        fs::set_permissions(&path, fs::Permissions::from_mode(mode))?;
        for folder in path
            .ancestors()
            .skip(1)
            .take_while(|ancestor| ancestor.starts_with(root))
        {
            fs::set_permissions(folder, fs::Permissions::from_mode(0o755))?;
        }
    }
    Ok(())
}

fn put(from: &Path, to: &Path) -> Result<()> {
    make_parent(to)?;
    fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    Ok(())
}

fn make_parent(path: &Path) -> Result<()> {
    Ok(fs::create_dir_all(
        path.parent().expect("a file lies in a folder"),
    )?)
}

/// An archive of the same files, for systems without Debian packages.
fn archive(folder: &Path, root: &Path) -> Result<PathBuf> {
    let name = format!("otterkeeper-{VERSION}-{}-linux", std::env::consts::ARCH);
    let archive = folder.join(format!("{name}.tar.gz"));
    Step::new("archive", "tar")
        .args(&["--owner=0", "--group=0", "--transform"])
        .args(&[format!("s,^\\.,{name},")])
        .args(&["-czf".as_ref(), archive.as_os_str(), "-C".as_ref()])
        .args(&[root.as_os_str(), ".".as_ref()])
        .run()?;
    Ok(archive)
}

fn debian(folder: &Path, root: &Path) -> Result<PathBuf> {
    let architecture = stdout_of(Command::new("dpkg").arg("--print-architecture"))?;
    let libc = needed_libc(&root.join(BINARY))?;
    let source = crate::root().join("deploy/debian");
    follow_debian_policy(&source, root)?;
    put(&source.join("needrestart.conf"), &root.join(NEEDRESTART))?;
    let mut bytes = 0;
    for path in files(root)? {
        bytes += fs::metadata(path)?.len();
    }
    let control = fs::read_to_string(source.join("control"))?
        .replace("{version}", VERSION)
        .replace("{maintainer}", &maintainer())
        .replace("{architecture}", &architecture)
        .replace("{kilobytes}", &bytes.div_ceil(1_024).to_string())
        .replace("{libc}", &libc);
    let about = root.join("DEBIAN");
    copy(&source, &about)?;
    for document in ["changelog", "copyright", "needrestart.conf"] {
        fs::remove_file(about.join(document))?;
    }
    fs::write(about.join("control"), control)?;
    set_modes(root)?;
    let package = folder.join(format!("otterkeeper_{VERSION}_{architecture}.deb"));
    Step::new("Debian package", "dpkg-deb")
        .args(&["--root-owner-group", "--build"])
        .args(&[root, &package])
        .run()?;
    fs::remove_dir_all(about)?;
    Ok(package)
}

/// The newest version of glibc that the dynamic linker will ask for.
fn needed_libc(binary: &Path) -> Result<String> {
    let headers = stdout_of(Command::new("objdump").arg("--private-headers").arg(binary))?;
    let minor = |word: &str| match word {
        "GLIBC_ABI_DT_RELR" => Some(36),
        _ => word
            .strip_prefix("GLIBC_2.")?
            .split('.')
            .next()?
            .parse::<u32>()
            .ok(),
    };
    let newest = headers.split_whitespace().filter_map(minor).max();
    Ok(format!(
        "2.{}",
        newest.context("the server is not linked against glibc")?
    ))
}

/// Changes the files of the archive into those that Debian expects.
fn follow_debian_policy(source: &Path, root: &Path) -> Result<()> {
    Step::new("strip the server", "strip")
        .args(&["--remove-section=.comment"])
        .args(&[root.join(BINARY)])
        .quiet()
        .run()?;
    // `postinst` creates it, so that dpkg never touches a member's settings.
    fs::remove_file(root.join(SETTINGS))?;
    let documents = root.join("usr/share/doc/otterkeeper");
    // Debian has the text of the licence already.
    fs::remove_file(documents.join("LICENSE"))?;
    put(&source.join("copyright"), &documents.join("copyright"))?;
    let changelog = fs::read_to_string(source.join("changelog"))?
        .replace("{version}", VERSION)
        .replace("{maintainer}", &maintainer())
        .replace("{date}", &stdout_of(Command::new("date").arg("-uR"))?);
    fs::write(documents.join("changelog"), changelog)?;
    Step::new("compress the changelog", "gzip")
        .args(&["-9n"])
        .args(&[documents.join("changelog")])
        .quiet()
        .run()?;
    Ok(())
}

/// Whoever builds the package, from the variables that Debian's own tools read.
fn maintainer() -> String {
    let name = std::env::var("DEBFULLNAME").unwrap_or_else(|_| "Unofficial build".into());
    let address = std::env::var("DEBEMAIL").unwrap_or_else(|_| "nobody@unset.invalid".into());
    format!("{name} <{address}>")
}

/// Runs a command, and returns its standard output.
fn stdout_of(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    ensure!(output.status.success(), "{command:?} fails");
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permissions_do_not_depend_on_the_umask() {
        let root = tempfile::tempdir().unwrap();
        let path = |name| root.path().join(name);
        for name in [BINARY, "DEBIAN/postinst", "usr/share/example.sh"] {
            make_parent(&path(name)).unwrap();
            fs::write(path(name), "#!/bin/sh").unwrap();
        }
        fs::set_permissions(path("usr"), fs::Permissions::from_mode(0o775)).unwrap();
        set_modes(root.path()).unwrap();
        let mode = |name| path(name).metadata().unwrap().permissions().mode() & 0o777;
        assert_eq!(["usr", BINARY, "DEBIAN/postinst"].map(mode), [0o755; 3]);
        assert_eq!(mode("usr/share/example.sh"), 0o644);
    }
}
