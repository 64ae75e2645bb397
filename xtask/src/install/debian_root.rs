//! A Debian root file system, of which tests boot copies.

use core::time::Duration;
use std::fs;
use std::path::PathBuf;

use anyhow::Result;

use super::system::{CONTAINERS, require};
use crate::step::Step;

const LIMIT: Duration = Duration::from_mins(30);

/// Debian 12 with systemd, ZooKeeper's packages and what ours depends on. Needs root.
pub(crate) fn with_zookeeper() -> Result<PathBuf> {
    require(&[CONTAINERS])?;
    let (root, partial) = (crate::target("debian-12"), crate::target("debian-12.part"));
    if root.exists() {
        return Ok(root);
    }
    // Whatever an interrupted run has left may still have /proc mounted.
    Step::new("remove a partial Debian system", "rm")
        .args(&["-rf", "--one-file-system"])
        .args(&[&partial])
        .quiet()
        .run()?;
    Step::new("install Debian into a folder", "/usr/sbin/debootstrap")
        .args(&[
            "--variant=minbase",
            "--include=systemd,systemd-sysv,dbus,procps",
            "bookworm",
        ])
        .args(&[&partial])
        .limit(LIMIT)
        .quiet()
        .run()?;
    // The installation may start ZooKeeper, which must not get this machine's ports.
    for (what, network, mode) in [
        ("download ZooKeeper's packages", &[][..], "--download-only"),
        (
            "install ZooKeeper's packages",
            &["--private-network"],
            "--no-download",
        ),
    ] {
        Step::new(what, "systemd-nspawn")
            .args(&[
                "--register=no",
                "--keep-unit",
                "--console=pipe",
                "--directory",
            ])
            .args(&[&partial])
            .args(network)
            .args(&[
                "--setenv=DEBIAN_FRONTEND=noninteractive",
                "apt-get",
                "install",
                "-y",
            ])
            .args(&["--no-install-recommends", mode, "zookeeperd", "acl"])
            .limit(LIMIT)
            .quiet()
            .run()?;
    }
    fs::rename(&partial, &root)?;
    Ok(root)
}
