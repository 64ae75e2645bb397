//! Whether a member's certificate belongs to the machine that shows it, by the rules of ZooKeeper's
//! `ZKTrustManager`.

use core::net::IpAddr;
use std::net::ToSocketAddrs;

use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use tokio::task::spawn_blocking;
use x509_parser::prelude::{FromDer, X509Certificate};

/// Whether the certificate names the address, or else its host name: the one that was dialled, or
/// that of reverse DNS.
pub(super) async fn fits(own: &CertificateDer<'_>, ip: IpAddr, dialled: Option<&str>) -> bool {
    let ip = ip.to_canonical();
    if names(own, &ip.to_string()) {
        return true;
    }
    match dialled.filter(|host| host.parse::<IpAddr>().is_err()) {
        Some(host) => names(own, host),
        None => {
            let host = spawn_blocking(move || confirmed_name(ip)).await;
            host.ok().flatten().is_some_and(|host| names(own, &host))
        }
    }
}

/// Whether the certificate names the host, one of its addresses, or the reverse name of one.
pub(super) fn may_fit(own: &CertificateDer<'_>, host: &str) -> bool {
    let names_address = |ip: IpAddr| {
        names(own, &ip.to_string()) || confirmed_name(ip).is_some_and(|name| names(own, &name))
    };
    let mut addresses = (host, 0).to_socket_addrs().into_iter().flatten();
    names(own, host) || addresses.any(|address| names_address(address.ip()))
}

/// The common name counts only without alternative names, as in the certificates of ZooKeeper's own
/// guide.
fn names(own: &CertificateDer<'_>, host: &str) -> bool {
    let Ok((_, parsed)) = X509Certificate::from_der(own) else {
        return false;
    };
    if matches!(parsed.subject_alternative_name(), Ok(None)) {
        let common = parsed.subject().iter_common_name().last();
        let common = common.and_then(|name| name.as_str().ok());
        return common.is_some_and(|name| name.eq_ignore_ascii_case(host));
    }
    match (ParsedCertificate::try_from(own), ServerName::try_from(host)) {
        (Ok(own), Ok(host)) => verify_server_name(&own, &host).is_ok(),
        _ => false,
    }
}

/// The owner of an address chooses its reverse name, so the name must lead back to the address.
fn confirmed_name(ip: IpAddr) -> Option<String> {
    let (name, _) = dns_lookup::getnameinfo(&(ip, 0).into(), libc::NI_NAMEREQD).ok()?;
    let mut addresses = (&*name, 0).to_socket_addrs().ok()?;
    addresses.any(|address| address.ip() == ip).then_some(name)
}
