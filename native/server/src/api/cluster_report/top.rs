//! The busiest clients and paths of the whole cluster. Each member knows those of its own clients.

use std::collections::BTreeMap;
use std::time::Instant;

use otterkeeper_api::top::{BusyPath, LONGEST_TOP, MemberLoad, Rates, Top, TopQuery};

use super::clients::{members, numbers};
use super::{Question, ask_all};
use crate::driver::NodeHandle;
use crate::peer::Peers;

pub(crate) async fn top(peers: &Peers, query: TopQuery) -> Top {
    let (parts, missing) = ask_all(peers, members(peers), &Question::Top(query.limit)).await;
    let parts = parts.into_iter();
    let parts = parts.map(|(_, part)| serde_json::from_value(part).unwrap_or_default());
    Top {
        missing: numbers(&missing),
        ..merge(parts, query)
    }
}

/// This member's part, unsorted.
pub(super) fn own(node: &NodeHandle, limit: usize) -> Top {
    let now = Instant::now();
    let paths = node.activity().paths(now).into_iter();
    Top {
        clients: node.busiest_clients(limit.min(LONGEST_TOP), now),
        paths: paths.map(|(path, load)| BusyPath { path, load }).collect(),
        members: vec![MemberLoad {
            id: node.with_view(|view| view.id().server_id()),
            connections: node.connections() as u64,
            load: node.activity().total(now),
        }],
        missing: Vec::new(),
    }
}

fn merge(parts: impl Iterator<Item = Top>, TopQuery { limit, by }: TopQuery) -> Top {
    let (mut top, mut paths) = (Top::default(), BTreeMap::<String, Rates>::new());
    for part in parts {
        top.clients.extend(part.clients);
        top.members.extend(part.members);
        for BusyPath { path, load } in part.paths {
            paths.entry(path).or_default().add(load);
        }
    }
    top.paths = Vec::from_iter(
        paths
            .into_iter()
            .map(|(path, load)| BusyPath { path, load }),
    );
    let mut total = Rates::default();
    top.members.iter().for_each(|member| total.add(member.load));
    let busiest_first =
        |one: Rates, other: Rates| other.share(total, by).total_cmp(&one.share(total, by));
    top.clients
        .sort_by(|one, other| busiest_first(one.load, other.load));
    top.paths
        .sort_by(|one, other| busiest_first(one.load, other.load));
    top.clients.truncate(limit);
    top.paths.truncate(limit);
    top
}

#[cfg(test)]
mod tests {
    use otterkeeper_api::top::Order;
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn the_members_parts_add_up_and_are_sorted() {
        let load =
            |requests, bytes| json!({ "requests_per_second": requests, "bytes_per_second": bytes });
        let part = json!({
            "members": [{ "load": load(100, 1_000) }],
            "paths": [
                { "path": "/frequent", "load": load(60, 10) },
                { "path": "/large", "load": load(1, 900) },
                { "path": "/rest", "load": load(39, 90) },
            ],
        });
        let paths = |by| {
            let parts = [part.clone(), part.clone()].map(|part| from_value(part).unwrap());
            let top = merge(parts.into_iter(), TopQuery { limit: 2, by });
            let paths = top.paths.iter();
            Vec::from_iter(
                paths.map(|busy| format!("{} {}", busy.path, busy.load.requests_per_second)),
            )
        };
        assert_eq!(paths(Order::Requests), ["/frequent 120", "/rest 78"]);
        assert_eq!(paths(Order::Bytes), ["/large 2", "/rest 78"]);
        assert_eq!(paths(Order::Either), ["/large 2", "/frequent 120"]);
    }
}
