//! Keeps pages of other sites from using the supervisor's port through a visitor's browser.

use core::net::IpAddr;

use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use otterkeeper_server::api::http::Refusal;
use otterkeeper_server::os::address::host_of;

const SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// Refuses names other than those of loopback. Another site's name resolves to this port only by
/// DNS rebinding.
pub(super) fn check_host(headers: &HeaderMap) -> Result<(), Refusal> {
    let name = host_of(host(headers));
    let is_loopback = name.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    if is_loopback || name.eq_ignore_ascii_case("localhost") {
        Ok(())
    } else {
        Err(refused(
            "this port only serves requests for localhost or a loopback address",
        ))
    }
}

/// Refuses requests that a browser makes for another origin, even another port of this machine.
/// Other programs send neither header.
pub(super) fn check_origin(headers: &HeaderMap) -> Result<(), Refusal> {
    let own = format!("http://{}", host(headers));
    let mut origins = headers.get_all(header::ORIGIN).iter();
    let mut sites = headers.get_all(SEC_FETCH_SITE).iter();
    let is_own = origins.all(|origin| origin.as_bytes().eq_ignore_ascii_case(own.as_bytes()))
        && sites.all(|site| site == "same-origin" || site == "none");
    if is_own {
        Ok(())
    } else {
        Err(refused(
            "cross-origin requests are not allowed on this port",
        ))
    }
}

fn host(headers: &HeaderMap) -> &str {
    let host = headers.get(header::HOST);
    host.and_then(|host| host.to_str().ok()).unwrap_or_default()
}

fn refused(why: &str) -> Refusal {
    Refusal::new(StatusCode::FORBIDDEN, "REFUSED", why)
}
