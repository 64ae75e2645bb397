//! Parses the HOST:PORT addresses that settings and the command line use.

use core::net::{IpAddr, Ipv6Addr};

/// The address with brackets around an IPv6 address, as URLs need them.
///
/// # Errors
/// If the string is not HOST:PORT.
pub fn host_port(address: &str) -> Result<String, String> {
    let split = address.rsplit_once(':');
    let valid = split.filter(|(host, port)| {
        !host.is_empty() && !host.contains(['/', ' ', '\t']) && port.parse::<u16>().is_ok()
    });
    match valid {
        Some((host, port)) if host.parse::<Ipv6Addr>().is_ok() => Ok(format!("[{host}]:{port}")),
        Some(_) => Ok(address.to_owned()),
        None => Err(format!(
            "{address} is not HOST:PORT, such as 127.0.0.1:8080"
        )),
    }
}

/// HOST:PORT of a member's URL.
pub(crate) fn host_port_of(url: &str) -> Option<String> {
    // Whether members use TLS follows from their certificates.
    let address = url
        .strip_prefix("ws://")
        .or_else(|| url.strip_prefix("wss://"))?;
    let address = address
        .strip_suffix("/peer")
        .unwrap_or(address)
        .trim_end_matches('/');
    host_port(address).ok()
}

/// The host of HOST:PORT or of a host alone, without the brackets of an IPv6 address.
pub fn host_of(address: &str) -> &str {
    let host = match address.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => host,
        _ => address,
    };
    host.trim_start_matches('[').trim_end_matches(']')
}

/// The port of HOST:PORT.
pub(crate) fn port_of(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

/// Whether the host is a wildcard address, so that nothing can connect to it from elsewhere.
pub(crate) fn is_any(address: &str) -> bool {
    let host = host_of(address).parse::<IpAddr>();
    host.is_ok_and(|host| host.is_unspecified())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ipv6_addresses_get_brackets() {
        for (given, address, host) in [
            ("127.0.0.1:8080", Some("127.0.0.1:8080"), "127.0.0.1"),
            ("zk1.example:1", Some("zk1.example:1"), "zk1.example"),
            ("[::1]:8080", Some("[::1]:8080"), "::1"),
            ("::1:8080", Some("[::1]:8080"), "::1"),
            ("2001:db8::7:80", Some("[2001:db8::7]:80"), "2001:db8::7"),
            ("localhost", None, "localhost"),
            (":80", None, ""),
            ("a b:80", None, "a b"),
            ("a:99999", None, "a:99999"),
        ] {
            assert_eq!(host_port(given).ok().as_deref(), address, "{given}");
            assert_eq!(host_of(given), host);
        }
        let url = host_port_of("ws://[::1]:8080/peer");
        assert_eq!(url.as_deref(), Some("[::1]:8080"));
        assert_eq!(host_port_of("http://a:1"), None);
        assert!(is_any("0.0.0.0:1") && is_any("[::]:1") && !is_any("[::1]:1") && !is_any("a:1"));
    }
}
