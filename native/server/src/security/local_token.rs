//! The token that one user's servers on loopback share if they have no secrets of their own. An
//! address would not do, because a proxy on the same machine makes everyone local.
//!
//! Each server that accepts the token holds a lock on a file named after its address. So the
//! command line never sends the token to another program, or through a tunnel.

use core::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::env;
use std::fs::{DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context, ensure};
use nix::unistd::Uid;
use tempfile::NamedTempFile;

use super::Secret;
use crate::storage::identity::random;

const FILE: &str = "local-token";

fn folder() -> Option<PathBuf> {
    let state = env::var_os("XDG_STATE_HOME").map(PathBuf::from);
    let state = state.filter(|folder| folder.is_absolute());
    let state = state.or_else(|| Some(env::home_dir()?.join(".local/state")))?;
    Some(state.join("otterkeeper"))
}

fn read(folder: &Path) -> anyhow::Result<Secret> {
    let file = folder.join(FILE);
    let metadata = file.metadata()?;
    ensure!(
        metadata.uid() == Uid::effective().as_raw() && metadata.mode() & 0o077 == 0,
        "other users have access to it"
    );
    Secret::read(&format!("@{}", file.display())).map_err(anyhow::Error::msg)
}

/// Reads the token, and generates it if this is the user's first server.
pub(crate) fn load(data: &Path) -> anyhow::Result<Secret> {
    let folder = folder().context("this user has no home directory")?;
    let file = folder.join(FILE);
    let load = || {
        ensure!(
            !folder.starts_with(absolute(data)?),
            "it would be in the data directory"
        );
        if !file.exists() {
            DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(&folder)?;
            let mut new = NamedTempFile::new_in(&folder)?;
            writeln!(new, "{}", hex::encode(random::<32>()?))?;
            new.as_file().sync_all()?;
            match new.persist_noclobber(&file) {
                // Another server was faster.
                Err(lost) if lost.error.kind() == ErrorKind::AlreadyExists => {}
                stored => drop(stored?),
            }
        }
        read(&folder)
    };
    load().with_context(|| format!("the local token {} cannot be used", file.display()))
}

/// Announces that the server at this address accepts the token, until the result is dropped.
pub(crate) fn announce(mut address: SocketAddr) -> io::Result<File> {
    match address {
        _ if !address.ip().is_unspecified() => {}
        SocketAddr::V4(_) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        SocketAddr::V6(_) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
    }
    let folder = folder().ok_or(ErrorKind::NotFound)?;
    // A new file, because a command may be testing the old one's lock.
    let new = NamedTempFile::new_in(&folder)?;
    new.as_file().lock()?;
    Ok(new.persist(folder.join(address.to_string()))?)
}

/// The `Authorization` header for a request with this path on a connection to `server`, if that
/// server accepts the token. Requests for znodes get none, so that ACLs still apply.
#[must_use]
pub fn authorization(server: SocketAddr, path: &str) -> Option<String> {
    let route = path.strip_prefix("/api/v1/")?;
    if route.starts_with("znodes") || route.starts_with("export") {
        return None;
    }
    let folder = folder()?;
    let announcement = File::open(folder.join(server.to_string())).ok()?;
    let is_running = matches!(
        announcement.try_lock_shared(),
        Err(TryLockError::WouldBlock)
    );
    let token = read(&folder).ok().filter(|_| is_running)?;
    Some(format!("Bearer {}", token.token().ok()?))
}
