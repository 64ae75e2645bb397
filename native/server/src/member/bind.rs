//! Opens the port of a setting.

use anyhow::Context;
use tokio::net::TcpListener;

pub(super) async fn bind(flag: &str, address: &str) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address)
        .await
        .with_context(|| format!("cannot listen on {flag} {address}"))
}

/// Opens a port that need not be set. With `may_fail`, the server warns and does without one that cannot be opened.
pub(super) async fn bind_optional(
    flag: &str,
    address: Option<&str>,
    may_fail: bool,
) -> anyhow::Result<Option<TcpListener>> {
    let Some(address) = address else {
        return Ok(None);
    };
    match bind(flag, address).await {
        Err(error) if may_fail => {
            tracing::warn!("{error:#}; continuing without this port");
            Ok(None)
        }
        bound => bound.map(Some),
    }
}
