//! The part of `serve --check` that looks at files. It changes nothing, so it can run beside the
//! server.

use std::net::{ToSocketAddrs, UdpSocket};
use std::path::{Path, absolute};
use std::{fs, io};

use anyhow::{Context, bail};
use nix::unistd::{AccessFlags, access};
use otterkeeper_node::node::{Boot, Inheritance};

use crate::driver::budget::{self, Budget};
use crate::net::tls::Tls;
use crate::os::address::{host_of, is_any};
use crate::settings::Setup;
use crate::storage::identity::Identity;
use crate::storage::store::{self, Store};
use crate::telemetry::certificate_expiry;

/// Checks the files that a start would use, and returns the warnings that it would log about them.
/// Secrets are read with the settings.
///
/// # Errors
/// A list of every file that cannot be used.
pub(super) fn files(server: &Setup) -> anyhow::Result<Vec<String>> {
    let (mut wrong, mut warnings) = (Vec::new(), Vec::new());
    match Tls::load(&server.security) {
        Ok(None) => {}
        Ok(Some(tls)) => {
            warnings.extend(tls.flaw());
            wrong.extend(misnamed(server, &tls));
            // A swapped server's trust store may list only the other members' certificates.
            let has_peers = server.members.len() > 1 && server.predecessor.data_dir.is_none();
            wrong.extend(tls.self_rejection().filter(|_| has_peers));
        }
        Err(error) => wrong.push(error.to_string()),
    }
    warnings.extend(certificate_expiry::warnings());
    warnings.extend(server.security.readable_secrets.clone());
    wrong.extend(server.security.secrets.read().mistake.clone());
    let backups = server.backups.directory.as_deref();
    let state = data(&server.data).and_then(|()| state(server));
    for (flag, outcome) in [
        ("--data", Some(state.map(|found| warnings.extend(found)))),
        ("--audit-log", server.audit_log.as_deref().map(log)),
        ("--backup-dir", backups.map(directory)),
    ] {
        if let Some(Err(error)) = outcome {
            wrong.push(format!("{flag} {error:#}"));
        }
    }
    if !wrong.is_empty() {
        bail!("some files cannot be used:\n  {}", wrong.join("\n  "));
    }
    Ok(warnings)
}

/// Before a swap, checks that the other members will accept this server, because ZooKeeper has
/// stopped by the time they can say so.
pub(in crate::member) fn member_certificate(server: &Setup) -> anyhow::Result<()> {
    let security = &server.security;
    if security.member_authorities.is_none() || server.members.len() == 1 {
        return Ok(());
    }
    let Some(tls) = Tls::load(security)? else {
        return Ok(());
    };
    if let Some(why) = misnamed(server, &tls) {
        bail!(why);
    }
    if !tls.can_dial() && !security.is_member_tls_optional() {
        bail!(
            "--tls-cert is valid only for servers, but members also present it when they \
             connect: issue one with the extended key usage clientAuth too"
        );
    }
    let is_checked = security.verifies_member_hosts && !security.skips_incoming_hosts;
    for (id, address) in server
        .members
        .iter()
        .filter(|(id, _)| is_checked && **id != server.node.id)
    {
        if let Some(source) = source_towards(address).filter(|source| !tls.is_for(source)) {
            bail!(
                "connections to member {id} come from {source}, for which --tls-cert is not \
                 valid: add that address to the certificate, or set \
                 ssl.quorum.clientHostnameVerification=false on all servers"
            );
        }
    }
    Ok(())
}

/// This machine's address on the route to another. Connecting a UDP socket sends nothing.
fn source_towards(address: &str) -> Option<String> {
    let target = address.to_socket_addrs().ok()?.next()?;
    let socket = UdpSocket::bind(if target.is_ipv4() {
        "0.0.0.0:0"
    } else {
        "[::]:0"
    })
    .ok()?;
    socket.connect(target).ok()?;
    Some(socket.local_addr().ok()?.ip().to_string())
}

/// Why the other members will reject this server's certificate.
fn misnamed(server: &Setup, tls: &Tls) -> Option<String> {
    let host = host_of(server.members.get(&server.node.id)?);
    let is_checked = server.security.verifies_member_hosts && !is_any(host);
    (is_checked && !tls.is_for(host)).then(|| {
        format!(
            "--tls-cert is not valid for {host}, which --member-verify-host requires: issue a \
             certificate for that host, or disable the check on all servers (in zoo.cfg, set \
             ssl.quorum.hostnameVerification=false)"
        )
    })
}

/// An absent data directory passes, because a service manager may create it.
fn data(path: &Path) -> anyhow::Result<()> {
    if !path
        .try_exists()
        .with_context(|| path.display().to_string())?
    {
        return Ok(());
    }
    directory(path)?;
    for entry in fs::read_dir(path)? {
        let path = entry?.path();
        if path.is_dir() && path.ends_with("lost+found") {
            continue;
        }
        if path.is_dir() {
            data(&path)?
        } else {
            match permits(&path, AccessFlags::R_OK | AccessFlags::W_OK) {
                // A running server deletes old files.
                Err(_) if !path.exists() => {}
                permitted => permitted?,
            }
        }
    }
    Ok(())
}

/// Reads the identity, and the log and the snapshot too unless a server is writing them. Returns a
/// remark on the memory budget.
fn state(server: &Setup) -> anyhow::Result<Option<String>> {
    let read = || -> anyhow::Result<_> {
        let Some(identity) = Identity::for_start(&server.data, server.node.id)? else {
            return Ok(None);
        };
        if Identity::of_stopped(&server.data).is_err() {
            // A second copy of the tree could get the running server killed.
            let setting = server.memory_bytes.filter(|bytes| *bytes > 0);
            return Ok(setting.map(|_| {
                format!(
                    "not verified while the server runs: {}; compare that with its metric \
                     otterkeeper_tree_bytes",
                    budget::describe(setting)
                )
            }));
        }
        if identity.record(&server.data)?.history().is_none() {
            return Ok(None);
        }
        check_size(server, Store::read(&server.data, &identity)?)
    };
    read().with_context(|| server.data.display().to_string())
}

/// Fails if the stored tree exceeds the memory budget. Returns a remark if that is unknown.
fn check_size(server: &Setup, boot: Boot) -> anyhow::Result<Option<String>> {
    if Budget::new(server.memory_bytes).is_off() {
        return Ok(None);
    }
    match store::load(&server.data, boot, Inheritance::load) {
        Ok(data) => match budget::excess(server.memory_bytes, data.tree().counted_bytes()) {
            Some(excess) => bail!(excess),
            None => Ok(None),
        },
        Err(error) => Ok(Some(format!(
            "not verified: whether the data fits the memory budget ({error:#})"
        ))),
    }
}

fn log(file: &Path) -> anyhow::Result<()> {
    let file = absolute(file)?;
    match file.parent() {
        _ if file.is_dir() => bail!("{} is a directory", file.display()),
        Some(parent) if !file.exists() => permits(&parent.join("."), AccessFlags::W_OK),
        _ => permits(&file, AccessFlags::W_OK),
    }
}

/// Checks that a directory can be written, or created.
fn directory(path: &Path) -> anyhow::Result<()> {
    let path = absolute(path)?;
    let nearest = path.ancestors().find(|path| path.exists()).unwrap_or(&path);
    if !nearest.is_dir() {
        bail!("{} is not a directory", nearest.display());
    }
    permits(
        nearest,
        AccessFlags::R_OK | AccessFlags::W_OK | AccessFlags::X_OK,
    )
}

fn permits(path: &Path, mode: AccessFlags) -> anyhow::Result<()> {
    let permitted = access(path, mode).map_err(io::Error::from);
    permitted.with_context(|| path.display().to_string())
}
