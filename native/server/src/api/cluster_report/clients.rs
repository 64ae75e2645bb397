//! The clients of the whole cluster: the sessions, and the watches of each. Sessions are in the
//! replicated state, but only the member that serves a client knows its address and its watches.

use core::net::{IpAddr, SocketAddr};
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use otterkeeper_api::{Decimal, clients as api};
use otterkeeper_node::base::id::{NodeId, SessionId};
use otterkeeper_node::node::ConnView;
use otterkeeper_node::request::WatchKind;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::service::path;
use otterkeeper_node::service::watch::Watches;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::task::spawn_blocking;

use super::watch_cursor::WatchListCursor;
use super::{Question, ask_all};
use crate::peer::Peers;

/// Limit on the bytes of the paths in one answer.
const PATH_BYTES: usize = 1 << 20;

/// Which sessions are wanted.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SessionFilter {
    /// Only sessions with higher IDs.
    pub(crate) after: u64,
    /// The maximum number of results.
    pub(crate) limit: usize,
    /// Only clients at this IP address, or at this IP:PORT.
    pub(crate) address: Option<String>,
}

/// Which watches are wanted.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct WatchFilter {
    /// Only those after this one.
    #[serde(default)]
    pub(crate) after: Option<WatchListCursor>,
    /// The maximum number of results.
    pub(crate) limit: usize,
    /// Only on this znode and on those below it.
    pub(crate) path: Option<String>,
    /// Only of this session.
    pub(crate) session: Option<u64>,
    /// As in [`SessionFilter`].
    pub(crate) address: Option<String>,
}

/// One page of a member's results.
#[derive(Serialize, Deserialize)]
struct Found<T> {
    items: Vec<T>,
    /// Whether there is more than the limit allows.
    more: bool,
}

impl<T> Default for Found<T> {
    fn default() -> Self {
        let items = Vec::new();
        Self { items, more: false }
    }
}

/// A member's answer about its sessions.
#[derive(Default, Serialize, Deserialize)]
struct Served {
    #[serde(flatten)]
    found: Found<Session>,
    /// If it was asked for connections without TLS: the members that have one to it.
    #[serde(default)]
    plain_members: Vec<u64>,
}

/// A session, as far as one member knows it.
#[derive(Serialize, Deserialize)]
struct Session {
    id: u64,
    timeout_ms: u32,
    ephemerals: usize,
    /// Address and watches, at the member that serves the client.
    client: Option<(String, usize)>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Watch {
    #[serde(flatten)]
    place: WatchListCursor,
    address: String,
}

/// The sessions of the cluster that match the filter, ordered by ID; with `member`, only those that
/// it serves; with `plain`, only those without TLS.
pub(crate) async fn sessions(
    peers: &Peers,
    filter: SessionFilter,
    member: Option<NodeId>,
    plain: bool,
) -> api::Sessions {
    let limit = filter.limit;
    let asked = member.map_or_else(|| members(peers), |member| vec![member]);
    // Without such a filter, sessions whose clients are disconnected are listed too.
    let mut found = if member.is_none() && filter.address.is_none() && !plain {
        let (after, limit) = (filter.after, filter.limit);
        search(peers, move |present| present.replicated(after, limit)).await
    } else {
        None
    }
    .unwrap_or_default();
    let mut more = found.more;
    let all = found.items.drain(..);
    let mut all: BTreeMap<u64, (Session, Option<NodeId>)> =
        all.map(|session| (session.id, (session, None))).collect();
    let question = if plain {
        Question::Plain(filter)
    } else {
        Question::Sessions(filter)
    };
    let (parts, missing) = ask_all(peers, asked, &question).await;
    let mut plain_members = BTreeSet::new();
    for (member, part) in parts {
        let part: Served = serde_json::from_value(part).unwrap_or_default();
        plain_members.extend(part.plain_members);
        more |= part.found.more;
        let served = part.found.items.into_iter();
        all.extend(served.map(|session| (session.id, (session, Some(member)))));
    }
    more |= limit < all.len();
    let shown: Vec<(Session, Option<NodeId>)> = all.into_values().take(limit).collect();
    let next = shown.last().filter(|_| more);
    let next = next.map(|(session, _)| session.id.to_string());
    api::Sessions {
        sessions: shown.into_iter().map(in_json).collect(),
        more,
        next,
        missing: numbers(&missing),
        plain_members: plain.then(|| plain_members.into_iter().collect()),
    }
}

fn in_json((session, member): (Session, Option<NodeId>)) -> api::Session {
    let (client, member) = session.client.zip(member).unzip();
    let (address, watches) = client.unzip();
    api::Session {
        id: Decimal(session.id),
        timeout_ms: session.timeout_ms,
        ephemerals: session.ephemerals as u64,
        member: member.map(NodeId::server_id),
        address,
        watches: watches.map(|watches| watches as u64),
    }
}

/// The watches of the cluster that match the filter, ordered by path.
pub(crate) async fn watches(peers: &Peers, filter: WatchFilter) -> api::Watches {
    let limit = filter.limit;
    let (parts, missing) = ask_all(peers, members(peers), &Question::Watches(filter)).await;
    let mut all = Vec::new();
    // If a member has truncated its list, the merged list is complete only up to that point.
    let mut end: Option<WatchListCursor> = None;
    for (member, part) in parts {
        let part: Found<Watch> = serde_json::from_value(part).unwrap_or_default();
        if let Some(last) = part.items.last().filter(|_| part.more) {
            end = end.into_iter().chain([last.place.clone()]).min();
        }
        all.extend(part.items.into_iter().map(|watch| (watch, member)));
    }
    all.sort_unstable();
    let known = all.len();
    all.retain(|(watch, _)| end.as_ref().is_none_or(|end| watch.place <= *end));
    all.truncate(limit);
    let more = end.is_some() || all.len() < known;
    let next = all
        .last()
        .filter(|_| more)
        .map(|(watch, _)| watch.place.to_string());
    let shown = all
        .into_iter()
        .map(|(Watch { place, address }, member)| api::Watch {
            path: place.path,
            kind: place.kind,
            session: Decimal(place.session),
            address,
            member: member.server_id(),
        });
    api::Watches {
        watches: shown.collect(),
        more,
        next,
        missing: numbers(&missing),
    }
}

pub(super) fn numbers(members: &[NodeId]) -> Vec<u64> {
    members.iter().map(|member| member.server_id()).collect()
}

pub(super) fn members(peers: &Peers) -> Vec<NodeId> {
    let ids = peers.lifecycle().with_view(|view| {
        let members = view.configuration().members().iter();
        members.map(|member| member.id).collect()
    });
    ids.unwrap_or_default()
}

/// The sessions that this member serves.
pub(super) async fn own_sessions(peers: &Peers, filter: SessionFilter) -> Value {
    let found = search(peers, move |present| present.served(&filter, None)).await;
    found.map_or(Value::Null, |found| json!(found))
}

/// The sessions that this member serves without TLS, and the members that only `--allow-plain` lets
/// in.
pub(super) async fn own_plain(peers: &Peers, filter: SessionFilter) -> Value {
    let endpoint = peers.endpoint();
    // Without a certificate, no client has TLS.
    let has_tls = endpoint.security().certificate.is_some();
    let addresses = has_tls.then(|| endpoint.plain().addresses());
    let mut members = endpoint.plain().members();
    members.retain(|id| peers.is_connected(*id));
    let plain_members = numbers(&members);
    let found = search(peers, move |present| {
        present.served(&filter, addresses.as_ref())
    })
    .await;
    found.map_or(Value::Null, |found| {
        json!(Served {
            found,
            plain_members
        })
    })
}

/// What the clients of this member watch.
pub(super) async fn own_watches(peers: &Peers, filter: WatchFilter) -> Value {
    let found = search(peers, move |present| present.watched(&filter)).await;
    found.map_or(Value::Null, |found| json!(found))
}

/// What this member knows of clients at one moment.
struct Present {
    machine: Machine,
    watches: Watches,
    connections: Vec<ConnView>,
}

/// Searches the present state in a thread of its own, so that the node keeps running meanwhile.
async fn search<T: Send + 'static>(
    peers: &Peers,
    look: impl FnOnce(&Present) -> T + Send + 'static,
) -> Option<T> {
    let present = peers.lifecycle().with_view(|view| Present {
        machine: view.machine().clone(),
        watches: view.watches().clone(),
        connections: view.connections(),
    })?;
    spawn_blocking(move || look(&present)).await.ok()
}

impl Present {
    /// Sessions of the cluster, wherever their clients are.
    fn replicated(&self, after: u64, limit: usize) -> Found<Session> {
        let later = self.machine.sessions().filter(|(id, _)| after < id.0);
        let sessions = later.map(|(id, session)| Session {
            id: id.0,
            timeout_ms: session.timeout_ms,
            ephemerals: self.machine.ephemerals(id).count(),
            client: None,
        });
        first(sessions, limit)
    }

    /// The sessions of this member; with `addresses`, only those whose clients are there.
    fn served(
        &self,
        filter: &SessionFilter,
        addresses: Option<&BTreeSet<String>>,
    ) -> Found<Session> {
        let connections = self.connections.iter().filter(|connection| {
            filter.after < connection.session.0
                && is_from(&connection.address, &filter.address)
                && addresses.is_none_or(|addresses| addresses.contains(&connection.address))
        });
        let mut connections: Vec<&ConnView> = connections.collect();
        connections.sort_unstable_by_key(|connection| connection.session);
        let sessions = connections.into_iter().filter_map(|connection| {
            let session = self.machine.session(connection.session)?;
            let watches = self.watches.count_of(connection.conn);
            Some(Session {
                id: connection.session.0,
                timeout_ms: session.timeout_ms,
                ephemerals: self.machine.ephemerals(connection.session).count(),
                client: Some((connection.address.clone(), watches)),
            })
        });
        first(sessions, filter.limit)
    }

    fn watched(&self, filter: &WatchFilter) -> Found<Watch> {
        let connections = self.connections.iter().filter(|connection| {
            let wanted = filter.session.map(SessionId);
            wanted.is_none_or(|wanted| wanted == connection.session)
                && is_from(&connection.address, &filter.address)
        });
        let watches = connections.flat_map(|connection| {
            let watches = self.watches.of(connection.conn);
            watches.map(move |(path, kind)| (connection, path, kind))
        });
        let watches = watches.filter(|(_, path, _)| is_below(path, filter.path.as_deref()));
        let places = watches.map(|(connection, path, kind)| {
            let place = (path, connection.session.0, kind_name(kind));
            (place, &*connection.address)
        });
        let after = filter.after.as_ref();
        let after = after.map(|after| (&*after.path, after.session, &*after.kind));
        let later = places.filter(|(place, _)| after.is_none_or(|after| after < *place));
        // There may be a million watches, so only those of this page are sorted: the greatest of
        // them is on top.
        let mut first = BinaryHeap::new();
        let mut found = Found::default();
        for watch in later {
            first.push(watch);
            if filter.limit < first.len() {
                first.pop();
                found.more = true;
            }
        }
        let mut bytes = 0;
        for ((path, session, kind), address) in first.into_sorted_vec() {
            bytes += path.len();
            if PATH_BYTES < bytes && !found.items.is_empty() {
                found.more = true;
                break;
            }
            let place = WatchListCursor {
                path: path.to_owned(),
                session,
                kind: kind.to_owned(),
            };
            let address = address.to_owned();
            found.items.push(Watch { place, address });
        }
        found
    }
}

/// As many items as the limit allows.
fn first<T>(mut items: impl Iterator<Item = T>, limit: usize) -> Found<T> {
    Found {
        items: items.by_ref().take(limit).collect(),
        more: items.next().is_some(),
    }
}

/// Whether the client at `address` is one that is wanted.
fn is_from(address: &str, wanted: &Option<String>) -> bool {
    let Some(wanted) = wanted else { return true };
    let Ok(address) = address.parse::<SocketAddr>() else {
        return address == wanted;
    };
    let ip = address.ip().to_canonical();
    match wanted.parse::<SocketAddr>() {
        Ok(wanted) => (wanted.ip().to_canonical(), wanted.port()) == (ip, address.port()),
        Err(_) => wanted
            .parse::<IpAddr>()
            .is_ok_and(|wanted| wanted.to_canonical() == ip),
    }
}

/// Whether `path` is `root` or below it. Without a root, all are.
fn is_below(path: &str, root: Option<&str>) -> bool {
    root.is_none_or(|root| path == root || path.starts_with(&*path::prefix(root)))
}

fn kind_name(kind: WatchKind) -> &'static str {
    match kind {
        WatchKind::Data => "data",
        WatchKind::Children => "children",
        WatchKind::Persistent => "persistent",
        WatchKind::Recursive => "persistent_recursive",
        WatchKind::Any => "any",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_are_found_by_their_address() {
        for (address, wanted, expected) in [
            ("10.0.0.7:5000", "10.0.0.7", true),
            ("10.0.0.7:5000", "10.0.0.7:5000", true),
            ("10.0.0.7:5000", "10.0.0.7:5001", false),
            ("10.0.0.70:5000", "10.0.0.7", false),
            ("[::ffff:10.0.0.7]:5000", "10.0.0.7", true),
            ("[::1]:5000", "::1", true),
            ("", "10.0.0.7", false),
        ] {
            let wanted = Some(wanted.to_owned());
            assert_eq!(is_from(address, &wanted), expected, "{address} {wanted:?}");
        }
        assert!(is_from("", &None));
    }

    #[test]
    fn a_path_has_what_is_below_it() {
        assert!(is_below("/app", Some("/app")) && is_below("/app/x/y", Some("/app")));
        assert!(is_below("/app", Some("/")) && is_below("/app", None));
        assert!(!is_below("/apple", Some("/app")));
    }

    #[test]
    fn a_limit_says_whether_there_is_more() {
        for (limit, more) in [(2, true), (3, false), (4, false)] {
            let found = first(1..=3, limit);
            assert_eq!((found.items.len(), found.more), (limit.min(3), more));
        }
    }
}
