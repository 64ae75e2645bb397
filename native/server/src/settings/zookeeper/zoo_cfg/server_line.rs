//! The value of `server.N`: `HOST:PORT:PORT[:ROLE][;[HOST:]PORT]`.

#[derive(Clone)]
pub(super) struct ServerLine {
    /// An IPv6 address has its brackets.
    pub(super) host: String,
    pub(super) port: u16,
    /// Only shown to clients, because members need no second port. 0 if the line has none.
    pub(super) election_port: u16,
    pub(super) is_observer: bool,
    pub(super) client_host: Option<String>,
    pub(super) client_port: Option<u16>,
    /// Whether more addresses follow a `|`.
    pub(super) has_more_addresses: bool,
}

impl ServerLine {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (addresses, clients) = text.split_once(';').unwrap_or((text, ""));
        let first = addresses.split('|').next()?.trim();
        let end = if first.starts_with('[') {
            first.find("]:")? + 1
        } else {
            first.find(':').filter(|end| *end != 0)?
        };
        let mut parts = first[end + 1..].split(':').map(str::trim);
        let port = parts.next()?.parse().ok()?;
        let (mut is_observer, mut election_port) = (false, 0);
        for part in parts {
            match &*part.to_lowercase() {
                "observer" => is_observer = true,
                "participant" => {}
                election => election_port = election.parse().ok()?,
            }
        }
        let (client_host, client_port) = match clients.trim().rsplit_once(':') {
            _ if clients.contains(';') => return None,
            Some(("", _)) => return None,
            Some((host, port)) => (Some(host.to_owned()), Some(port.parse().ok()?)),
            None if clients.trim().is_empty() => (None, None),
            None => (None, Some(clients.trim().parse().ok()?)),
        };
        Some(Self {
            host: first[..end].to_owned(),
            port,
            election_port,
            is_observer,
            client_host,
            client_port,
            has_more_addresses: addresses.contains('|'),
        })
    }

    pub(super) fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// The host that stands for all addresses of this server. Java's wildcard covers IPv6, but
    /// 0.0.0.0 does not.
    pub(super) fn wildcard(&self) -> &'static str {
        if self.host.starts_with('[') {
            "[::]"
        } else {
            "0.0.0.0"
        }
    }
}
