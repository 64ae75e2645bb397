//! The commands that describe the ensemble. Members use one address for everything, so it is shown
//! for both of ZooKeeper's.

use std::fs;
use std::path::Path;
use std::time::UNIX_EPOCH;

use otterkeeper_node::base::id::LogId;
use otterkeeper_node::members::{self as configuration, Member};
use otterkeeper_node::node::{PeerState, View};
use otterkeeper_node::raft::note::Role;
use otterkeeper_node::raft::view::PeerView;
use serde_json::{Map, Value, json};

use crate::os::address::host_of;

fn is_standalone(view: View<'_>) -> bool {
    view.configuration().members().len() == 1
}

/// The address for clients, without the prefix that the configuration stores before it.
fn client_address(member: &Member) -> &str {
    let mark = configuration::named("");
    let marked = member.clients.rsplit_once(mark.trim_start_matches('0'));
    marked.map_or(&member.clients, |(_, address)| address)
}

pub(super) fn leader(view: View<'_>) -> Value {
    if is_standalone(view) {
        return json!({ "error": "server is not initialized" });
    }
    let leader = view.leader().and_then(|id| view.configuration().member(id));
    json!({
        "is_leader": view.role() == Role::Leader,
        "leader_id": leader.map_or(json!(-1), |leader| leader.id.server_id().into()),
        "leader_ip": leader.map_or("", |leader| host_of(&leader.address)),
    })
}

pub(super) fn voting_view(view: View<'_>) -> Value {
    let members = view.configuration().members().iter();
    let voters = members.filter(|member| member.role.votes() && !is_standalone(view));
    let shown = voters.map(|member| {
        let addresses = json!({
            "server_addresses": [member.address],
            "election_addresses": [member.address],
            "client_address": client_address(member),
            "learner_type": "participant",
        });
        (member.id.to_string(), addresses)
    });
    json!({ "current_config": shown.collect::<Map<_, _>>() })
}

pub(super) fn zabstate(view: View<'_>) -> Value {
    let own = view.configuration().member(view.id());
    let Some(own) = own.filter(|_| !is_standalone(view)) else {
        return json!({ "voting": false, "zabstate": "" });
    };
    let zxid = view.applied().0;
    let (epoch, counter) = (zxid >> 32, zxid & 0xffff_ffff);
    json!({
        "myid": own.id.server_id(),
        "is_leader": view.role() == Role::Leader,
        "quorum_address": own.address,
        "election_address": own.address,
        "client_address": client_address(own),
        "voting": view.is_voter(),
        "last_zxid": format!("{zxid:#x}"),
        "zab_epoch": epoch,
        "zab_counter": counter,
        "zabstate": match (view.leader(), view.outage()) {
            (None, _) => "election",
            (Some(_), Some(_)) => "synchronization",
            (Some(_), None) => "broadcast",
        },
    })
}

/// The learners that get this leader's entries. Other members have none.
pub(super) fn observers(view: View<'_>) -> Value {
    let shown = |peer: &PeerView| {
        let member = view.configuration().member(peer.id)?;
        let answers = view.now().since(peer.answered) <= view.settings().election_max();
        let is_synced = answers && peer.state == PeerState::Replicate;
        (is_synced && !view.voters().contains(&peer.id)).then(|| {
            json!({
                "sid": peer.id.server_id(),
                "remote_socket_address": member.address,
                "queued_packets": peer.inflight,
                "queued_packets_size": peer.inflight_bytes,
                "last_zxid": peer.matched.0,
            })
        })
    };
    let observers: Vec<Value> = view.peers().iter().filter_map(shown).collect();
    json!({ "synced_observers": observers.len(), "observers": observers })
}

/// As in ZooKeeper, both values are -1 without a snapshot, and the time is that of the file, in
/// seconds.
pub(super) fn last_snapshot(last: Option<LogId>, data: &Path) -> Value {
    let written = last.and_then(|last| {
        let file = data
            .join("snapshots")
            .join(crate::storage::snapshots::name_of(last));
        let modified = fs::metadata(file).ok()?.modified().ok()?;
        Some(modified.duration_since(UNIX_EPOCH).ok()?.as_secs())
    });
    json!({
        "zxid": format!("{:x}", last.map_or(u64::MAX, |last| last.index.0)),
        "timestamp": written.map_or(json!(-1), Value::from),
    })
}
