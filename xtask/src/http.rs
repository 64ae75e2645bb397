//! Requests to servers on this machine.

use core::net::SocketAddr;
use core::time::Duration;

use anyhow::{Result, ensure};
use ureq::http::{Response, StatusCode};

const TIMEOUT: Duration = Duration::from_secs(10);

/// The reply to `GET path` with these additional headers, whatever its status.
pub(crate) fn get(
    address: SocketAddr,
    path: &str,
    headers: &[(&str, &str)],
) -> Result<Response<Vec<u8>>> {
    let mut request = ureq::get(format!("http://{address}{path}"));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let config = request.config().proxy(None).http_status_as_error(false);
    let (head, body) = config
        .timeout_global(Some(TIMEOUT))
        .build()
        .call()?
        .into_parts();
    Ok(Response::from_parts(
        head,
        body.into_with_config().read_to_vec()?,
    ))
}

/// The body of a successful reply to `GET path`.
pub fn fetch(address: SocketAddr, path: &str) -> Result<String> {
    let reply = get(address, path, &[])?;
    ensure!(reply.status() == StatusCode::OK, "HTTP {}", reply.status());
    Ok(String::from_utf8(reply.into_body())?)
}
