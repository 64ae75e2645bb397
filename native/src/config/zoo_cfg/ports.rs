//! The addresses at which the server listens: never wider than ZooKeeper's.

use super::draft::{Draft, Entry};
use super::members::Ensemble;
use crate::address::{host_port, is_any};
use crate::security::is_loopback;

/// What the port for clients takes.
pub(super) struct Clients {
    pub(super) is_plain: bool,
    /// The key that turns TLS on.
    pub(super) tls: Option<Entry>,
}

/// Sets `listen` and `zk-listen`.
pub(super) fn translate(draft: &mut Draft, ensemble: &Ensemble) -> Clients {
    let admin_off = draft.take_off("admin.enableServer");
    if admin_off.is_some() {
        draft.drop_unused("the AdminServer is off", |key| key.starts_with("admin."));
    }
    match ensemble.is_distributed {
        true => listen_as_member(draft, ensemble, admin_off),
        false => listen_alone(draft, admin_off),
    }
    listen_for_clients(draft, ensemble)
}

fn listen_as_member(draft: &mut Draft, ensemble: &Ensemble, admin_off: Option<Entry>) {
    let on_all = draft.take_on("quorumListenOnAllIPs").is_some();
    let moved = draft.take_all(|key| ["admin.serverPort", "admin.serverAddress"].contains(&key));
    for entry in moved.into_iter().chain(admin_off) {
        let why = "has no effect: a member serves HTTP and /commands at the address of --listen";
        draft.note(&entry, why);
    }
    let Some((own, entry)) = ensemble.own_line() else {
        return;
    };
    let (host, port) = (if on_all { own.wildcard() } else { &own.host }, own.port);
    draft.set("listen", format_args!("{host}:{port}"));
    let listen = draft.value("listen").unwrap_or_default();
    if !listen.ends_with(&format!(":{port}")) && !draft.is_given("peer") {
        let why = format_args!("sends the members to port {port}, but --listen is {listen}");
        draft.note(entry, why);
    }
}

/// The HTTP port takes the AdminServer's number. It also serves data and backups, so it stays on loopback.
fn listen_alone(draft: &mut Draft, admin_off: Option<Entry>) {
    if draft.is_given("listen") {
        return;
    }
    if let Some(entry) = admin_off {
        draft.set("listen", "127.0.0.1:0");
        let why = "is off, so HTTP gets any free port on loopback: set --listen for a fixed one";
        return draft.note(&entry, why);
    }
    let port = take_port(draft, "admin.serverPort").map_or(8080, |(port, _)| port);
    let mut address = format!("127.0.0.1:{port}");
    if let Some(host) = draft.take("admin.serverAddress") {
        match host_port(&format!("{}:{port}", host.value)) {
            Ok(named) if is_loopback(&named) => address = named,
            _ => draft.note(
                &host,
                "has no effect: HTTP also serves data and backups, so open it with --listen and --admin-token",
            ),
        }
    }
    draft.set("listen", address);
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
            draft.refuse(entry, "and clientPort name different ports for clients");
        }
        plain = Some((port, entry.clone()));
        let named = line.client_host.clone().filter(|host| !is_any(host));
        plain_host = named.or(plain_host).or(line.client_host.clone());
    }
    let secure = take_port(draft, "secureClientPort");
    let secure_host = take_host(draft, "secureClientPortAddress");
    let unified = draft.take_on("client.portUnification");
    let is_plain = plain.is_some() || secure.is_none();
    let (host, (port, entry), tls) = match (plain, secure) {
        (Some(plain), Some((_, second))) => {
            draft.refuse(
                &second,
                "is a second port for clients, which is not supported: ignore clientPort to serve TLS only, or \
                 replace it with client.portUnification=true to serve both on one port",
            );
            (plain_host, plain, Some(second))
        }
        (Some(plain), None) => (plain_host, plain, unified),
        (None, Some(secure)) => (secure_host, secure.clone(), Some(secure.1)),
        (None, None) => {
            draft.set("zk-listen", "off");
            if !draft.is_given("zk-listen") {
                let why =
                    "there is no port for ZooKeeper's clients: add clientPort, or set --zk-listen";
                draft.notes.push(why.into());
            }
            let tls = unified;
            return Clients { is_plain, tls };
        }
    };
    match host_port(&format!("{}:{port}", host.as_deref().unwrap_or(wildcard))) {
        Ok(address) => draft.set("zk-listen", address),
        Err(why) => draft.refuse(&entry, format_args!("has an invalid address: {why}")),
    }
    Clients { is_plain, tls }
}

fn take_port(draft: &mut Draft, key: &str) -> Option<(u16, Entry)> {
    let (number, entry) = draft.take_number(key)?;
    let port = u16::try_from(number).ok();
    if port.is_none() {
        draft.refuse(&entry, "must be a port from 0 to 65535");
    }
    Some((port?, entry))
}

/// Java takes an empty name for the loopback address.
fn take_host(draft: &mut Draft, key: &str) -> Option<String> {
    let host = draft.take(key)?.value;
    Some(if host.is_empty() {
        "127.0.0.1".into()
    } else {
        host
    })
}
