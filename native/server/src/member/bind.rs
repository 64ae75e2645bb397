//! Opens the port of a setting.

use core::net::{Ipv6Addr, SocketAddr};
use std::io;

use anyhow::Context;
use tokio::net::{TcpListener, TcpSocket};

/// The connections that may wait to be accepted, as when all clients reconnect at once. The system
/// lowers it to its own limit.
const BACKLOG: u16 = u16::MAX;

/// `dual_stack` lists the settings in which 0.0.0.0 covers IPv6 too.
pub(super) async fn bind(
    flag: &str,
    address: &str,
    dual_stack: &[&str],
) -> anyhow::Result<TcpListener> {
    if dual_stack.contains(&flag.trim_start_matches('-'))
        && let Ok(wildcard) = address.parse::<SocketAddr>()
        && wildcard.ip().is_unspecified()
    {
        match both_families(wildcard.port()) {
            // IPv6 is off on this machine.
            Err(error) if error.kind() != io::ErrorKind::AddrInUse => {}
            bound => return bound.with_context(|| format!("cannot listen on {flag} {address}")),
        }
    }
    let listen = async {
        let listener = TcpListener::bind(address).await?;
        socket2::SockRef::from(&listener).listen(BACKLOG.into())?;
        io::Result::Ok(listener)
    };
    listen
        .await
        .with_context(|| format!("cannot listen on {flag} {address}"))
}

/// Like [`bind`], with the backlog that the settings name, if they do.
pub(super) async fn bind_with_backlog(
    flag: &str,
    address: &str,
    dual_stack: &[&str],
    backlog: Option<i32>,
) -> anyhow::Result<TcpListener> {
    let listener = bind(flag, address, dual_stack).await?;
    if let Some(backlog) = backlog {
        let changed = socket2::SockRef::from(&listener).listen(backlog);
        changed.with_context(|| format!("cannot set the backlog of {flag} {address}"))?;
    }
    Ok(listener)
}

fn both_families(port: u16) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v6()?;
    socket2::SockRef::from(&socket).set_only_v6(false)?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv6Addr::UNSPECIFIED, port).into())?;
    socket.listen(BACKLOG.into())
}

/// Opens a port that need not be set. With `may_fail`, the server warns and does without one that
/// cannot be opened.
pub(super) async fn bind_optional(
    flag: &str,
    address: Option<&str>,
    may_fail: bool,
    dual_stack: &[&str],
) -> anyhow::Result<Option<TcpListener>> {
    let Some(address) = address else {
        return Ok(None);
    };
    match bind(flag, address, dual_stack).await {
        Err(error) if may_fail => {
            tracing::warn!("{error:#}; continuing without this port");
            Ok(None)
        }
        bound => bound.map(Some),
    }
}
