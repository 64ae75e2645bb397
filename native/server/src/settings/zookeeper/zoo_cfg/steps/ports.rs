//! The addresses at which the server listens: never wider than ZooKeeper's.

use super::members::Ensemble;
use crate::os::address::{host_of, host_port, is_any};
use crate::security::is_loopback;
use crate::settings::zookeeper::predecessor::PORTS;
use crate::settings::zookeeper::zoo_cfg::draft::{Draft, Entry};

/// The `listen` of a single server, until the AdminServer's port is known.
pub(in crate::settings::zookeeper::zoo_cfg) const ANY_LOCAL_PORT: &str = "127.0.0.1:0";

/// What the client ports accept.
pub(in crate::settings::zookeeper::zoo_cfg) struct Clients {
    /// The value of `zk-tls`, if `zk-listen` accepts plain connections.
    pub(in crate::settings::zookeeper::zoo_cfg) plain_port_tls: Option<&'static str>,
    /// Whether whoever reaches `listen` reaches a plain port for clients too.
    pub(in crate::settings::zookeeper::zoo_cfg) is_plain_at_listen: bool,
    /// The key that turns TLS on.
    pub(in crate::settings::zookeeper::zoo_cfg) tls: Option<Entry>,
}

/// Sets `listen`, `zk-listen` and `zk-tls-listen`.
pub(in crate::settings::zookeeper::zoo_cfg) fn translate(
    draft: &mut Draft,
    ensemble: &Ensemble,
) -> Clients {
    if ensemble.is_distributed {
        listen_as_member(draft, ensemble)
    } else {
        // A single ZooKeeper has no port that could serve data over HTTP to other machines.
        draft.set("listen", ANY_LOCAL_PORT)
    }
    let clients = listen_for_clients(draft, ensemble);
    draft.predecessor.clients = draft
        .settings
        .get("zk-listen")
        .map(|values| values.concat())
        .filter(|address| address != "off");
    if ensemble.is_distributed {
        confine_clients(draft);
    }
    clients
}

/// Java's wildcard covers both address families, even if it is written 0.0.0.0.
pub(in crate::settings::zookeeper::zoo_cfg) fn add_ipv6(draft: &mut Draft) {
    if draft.take_on("java.net.preferIPv4Stack").is_some() {
        return;
    }
    let mut ports = PORTS.to_vec();
    ports.retain(|name| {
        !draft.is_given(name)
            && draft
                .value(name)
                .is_some_and(|address| host_of(&address) == "0.0.0.0")
    });
    if !draft.predecessor.is_inherited {
        draft.predecessor.dual_stack = ports;
    } else if !ports.is_empty() {
        // An upgrade must not open a port that a firewall may not cover.
        draft
            .notes
            .push("0.0.0.0 takes only IPv4, as in 0.1.2: write [::] for both families".into());
    }
}

/// The member port also serves data, so it refuses other machines unless they can reach a client
/// port too.
fn confine_clients(draft: &mut Draft) {
    let listen = draft.value("listen").unwrap_or_default();
    let mut ports = ["zk-listen", "zk-tls-listen"]
        .into_iter()
        .filter_map(|name| draft.value(name));
    if ports.any(|port| covers(&port, &listen)) || draft.is_given("local-clients-only") {
        return;
    }
    draft.set("local-clients-only", true);
    draft.notes.push(format!(
        "no client port listens on the host of {listen}, so the HTTP API there serves data only to this machine: see \
         --local-clients-only"
    ));
}

/// Whether a port at `clients` listens on the host of `listen`.
fn covers(clients: &str, listen: &str) -> bool {
    is_any(clients) || host_of(clients) == host_of(listen)
}

fn listen_as_member(draft: &mut Draft, ensemble: &Ensemble) {
    let on_all = draft.take_on("quorumListenOnAllIPs").is_some();
    let Some((own, entry)) = ensemble.own_line() else {
        return;
    };
    let (host, port) = (if on_all { own.wildcard() } else { &own.host }, own.port);
    draft.set("listen", format_args!("{host}:{port}"));
    let listen = draft.value("listen").unwrap_or_default();
    if !listen.ends_with(&format!(":{port}")) && !draft.is_given("peer") {
        let why =
            format_args!("tells the other members to use port {port}, but --listen is {listen}");
        draft.note(entry, why);
    }
}

fn listen_for_clients(draft: &mut Draft, ensemble: &Ensemble) -> Clients {
    let own = ensemble.own_line();
    let wildcard = own.map_or("0.0.0.0", |(line, _)| line.wildcard());
    let mut plain = take_port(draft, "clientPort");
    let mut plain_host = take_host(draft, "clientPortAddress");
    if let Some((line, entry)) = own.filter(|_| !draft.is_ignored("clientPort"))
        && let Some(port) = line.client_port
    {
        let differs = plain.as_ref().is_some_and(|(other, _)| *other != port);
        if differs && !draft.is_given("zk-listen") {
            draft.refuse(entry, "and clientPort specify different client ports");
        }
        plain = Some((port, entry.clone()));
        let named = line.client_host.clone().filter(|host| !is_any(host));
        plain_host = named.or(plain_host).or(line.client_host.clone());
    }
    let secure = take_port(draft, "secureClientPort");
    let secure_host = take_host(draft, "secureClientPortAddress");
    let unified = unification(draft);
    let mut open = |setting, host: Option<String>, (port, entry): &(u16, Entry)| match host_port(
        &format!("{}:{port}", host.as_deref().unwrap_or(wildcard)),
    ) {
        Ok(address) => draft.set(setting, address),
        Err(why) => draft.refuse(entry, format_args!("has an invalid address: {why}")),
    };
    match (&plain, &secure) {
        (Some(plain), Some(secure)) => {
            open("zk-listen", plain_host, plain);
            open("zk-tls-listen", secure_host, secure);
        }
        (Some(plain), None) => open("zk-listen", plain_host, plain),
        (None, Some(secure)) => open("zk-listen", secure_host, secure),
        (None, None) => {
            draft.set("zk-listen", "off");
            if !draft.is_given("zk-listen") {
                let why =
                    "no ZooKeeper client port is configured: add clientPort, or set --zk-listen";
                draft.notes.push(why.into());
                draft.predecessor.lacks_client_port = true;
            }
        }
    }
    let is_plain = plain.is_some() || secure.is_none();
    Clients {
        plain_port_tls: is_plain.then_some(if unified.is_some() { "optional" } else { "off" }),
        is_plain_at_listen: is_plain && reaches_as_far_as_listen(draft),
        tls: secure.map(|(_, entry)| entry).or(unified),
    }
}

/// Whether whoever reaches `listen` reaches the port for clients too.
pub(in crate::settings::zookeeper::zoo_cfg) fn reaches_as_far_as_listen(draft: &Draft) -> bool {
    let [clients, listen] =
        ["zk-listen", "listen"].map(|name| draft.value(name).unwrap_or_default());
    covers(&clients, &listen) || is_loopback(&clients) && is_loopback(&listen)
}

pub(in crate::settings::zookeeper::zoo_cfg) fn take_port(
    draft: &mut Draft,
    key: &str,
) -> Option<(u16, Entry)> {
    let (number, entry) = draft.take_number(key)?;
    let port = u16::try_from(number).ok();
    if port.is_none() {
        draft.refuse(&entry, "must be a port from 0 to 65535");
    }
    Some((port?, entry))
}

/// Java treats an empty name as the loopback address.
pub(in crate::settings::zookeeper::zoo_cfg) fn take_host(
    draft: &mut Draft,
    key: &str,
) -> Option<String> {
    let host = draft.take(key)?.value;
    Some(if host.is_empty() {
        "127.0.0.1".into()
    } else {
        host
    })
}

/// The key that lets the plaintext port accept TLS too. Only ZooKeeper's Netty server reads it.
fn unification(draft: &mut Draft) -> Option<Entry> {
    let mut has_netty = false;
    if let Some(factory) = draft.take("serverCnxnFactory") {
        match factory.value.strip_prefix("org.apache.zookeeper.server.") {
            Some("NettyServerCnxnFactory") => has_netty = true,
            Some("NIOServerCnxnFactory") => {}
            _ => draft.refuse_unless_inherited(
                &factory,
                "names a class that may filter clients: ignore this key if it does not",
            ),
        }
    }
    let unified = draft.take_on("client.portUnification")?;
    if !has_netty {
        let why = "is ignored by ZooKeeper unless serverCnxnFactory is Netty's: set that, or \
                   ignore this key";
        draft.refuse_unless_inherited(&unified, why);
    }
    Some(unified)
}
