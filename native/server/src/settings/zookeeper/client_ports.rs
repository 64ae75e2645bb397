//! Where the servers of a ZooKeeper ensemble listen, according to a `zoo.cfg` or to the
//! configuration that its leader sends.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, anyhow};

use super::java_properties;
use crate::os::address::{host_of, is_any};
use crate::os::unreadable;

/// What one configuration says about the ports of an ensemble.
#[derive(Default, Debug)]
pub struct ClientPorts {
    pub(crate) servers: BTreeMap<u64, ServerLine>,
    /// `clientPort` and `secureClientPort`, with their addresses. Only a file has them.
    pub(crate) listeners: [Listener; 2],
}

/// The value of a `server.N`.
#[derive(Debug)]
pub struct ServerLine {
    /// HOST:PORT at which it accepts followers when it leads. Wildcard addresses are left out.
    pub(crate) quorum: Vec<String>,
    pub(crate) is_observer: bool,
    /// The plain and the secure client port, which follow the semicolons.
    pub(crate) listeners: [Listener; 2],
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Listener {
    /// `None` for all addresses of the machine.
    pub(crate) host: Option<String>,
    pub(crate) port: Option<u16>,
}

impl ClientPorts {
    /// Reads a `zoo.cfg` and its `dynamicConfigFile`.
    pub(crate) fn read(path: &Path) -> anyhow::Result<Self> {
        let read = |path: &Path| {
            let bytes = fs::read(path).with_context(|| unreadable(path))?;
            keys(&bytes).with_context(|| unreadable(path))
        };
        let mut values = read(path)?;
        if let Some(dynamic) = values.remove("dynamicConfigFile") {
            values.extend(read(Path::new(&dynamic))?);
        }
        Self::of(&values).with_context(|| unreadable(path))
    }

    /// Parses a configuration in the format of `/zookeeper/config`.
    pub fn parse(text: &str) -> anyhow::Result<Self> {
        Self::of(&keys(text.as_bytes())?)
    }

    fn of(values: &BTreeMap<String, String>) -> anyhow::Result<Self> {
        let mut servers = BTreeMap::new();
        for (key, value) in values {
            if let Some(id) = key.strip_prefix("server.") {
                let server = id.parse().ok().zip(ServerLine::parse(value));
                let malformed = || format!("{key}={value} is not server.N=HOST:PORT:PORT");
                let (id, line) = server.with_context(malformed)?;
                servers.insert(id, line);
            }
        }
        let listener = |key: &str| {
            let host = values.get(&format!("{key}Address"));
            let port = values.get(key).map_or("0", String::as_str);
            Listener::new(host.map(String::as_str), port)
                .with_context(|| format!("{key}={port} is not a port"))
        };
        Ok(Self {
            servers,
            listeners: [listener("clientPort")?, listener("secureClientPort")?],
        })
    }

    pub fn voters(&self) -> impl Iterator<Item = &ServerLine> {
        self.servers.values().filter(|line| !line.is_observer)
    }
}

fn keys(bytes: &[u8]) -> anyhow::Result<BTreeMap<String, String>> {
    java_properties::keys(bytes).map_err(|line| anyhow!("line {line}: invalid \\u escape"))
}

impl ServerLine {
    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(';').map(str::trim);
        let (mut quorum, mut is_observer) = (Vec::new(), false);
        for address in parts.next()?.split('|') {
            // An IPv6 address has brackets, and colons of its own.
            let from = address.find(']').unwrap_or(0);
            let (host, rest) = address.split_at(from + address[from..].find(':')?);
            let mut fields = rest.split(':').skip(1);
            let address = format!("{host}:{}", fields.next()?.parse::<u16>().ok()?);
            is_observer |= fields.any(|field| field.eq_ignore_ascii_case("observer"));
            if !is_any(&address) {
                quorum.push(address);
            }
        }
        let mut listener = || match parts.next().unwrap_or_default() {
            "" => Some(Listener::default()),
            part => match part.rsplit_once(':') {
                Some((host, port)) => Listener::new(Some(host), port),
                None => Listener::new(None, part),
            },
        };
        Some(Self {
            quorum,
            is_observer,
            listeners: [listener()?, listener()?],
        })
    }

    pub(crate) fn hosts(&self) -> Vec<&str> {
        self.quorum.iter().map(|address| host_of(address)).collect()
    }
}

impl Listener {
    /// Port 0 means that there is none, as in ZooKeeper.
    fn new(host: Option<&str>, port: &str) -> Option<Self> {
        let host = host.map(|host| host.trim_matches(['[', ']']));
        let host = host.filter(|host| !host.is_empty() && !is_any(&format!("[{host}]:0")));
        Some(Self {
            host: host.map(str::to_owned),
            port: Some(port.parse().ok()?).filter(|port| *port != 0),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_a_client_port_is_read() {
        let ports = ClientPorts::parse(
            "clientPort=2181\nsecureClientPort=2281\nsecureClientPortAddress=::1\n\
             server.1=0.0.0.0:2888:3888:participant;[0:0:0:0:0:0:0:0]:2182\n\
             server.2=[::2]:2888:3888|b:2888:3888:observer;;localhost:2282\nversion=100000000",
        )
        .unwrap();
        let at = |host: Option<&str>, port| Listener {
            host: host.map(str::to_owned),
            port: Some(port),
        };
        assert_eq!(ports.listeners, [at(None, 2181), at(Some("::1"), 2281)]);
        let (first, second) = (&ports.servers[&1], &ports.servers[&2]);
        assert_eq!(first.listeners, [at(None, 2182), Listener::default()]);
        assert!(first.hosts().is_empty());
        assert_eq!(second.listeners[1], at(Some("localhost"), 2282));
        assert_eq!(second.hosts(), ["::2", "b"]);
        assert_eq!(ports.voters().count(), 1);
        for wrong in ["server.1=a", "server.1=a:1:2;b", "secureClientPort=x"] {
            assert!(ClientPorts::parse(wrong).is_err(), "{wrong}");
        }
    }
}
