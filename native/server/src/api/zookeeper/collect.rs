//! Collects what the four-letter words show: from the node, from the connections, and from the
//! process.

use std::path::Path;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::{Span, Time};
use otterkeeper_node::members::{self as configuration, Reader};
use otterkeeper_node::node::{PeerState, View};
use otterkeeper_node::raft::note::Role;
use otterkeeper_node::raft::view::PeerView;

use super::four_letter_words::{self, Facts, MoreFacts};
use super::{Monitor, Server};
use crate::api::settled_members;
use crate::driver::shown_limit;
use crate::os::open_files;

impl Monitor {
    /// Whether the settings open the read-only `/commands` to all.
    pub(crate) fn opens_commands(&self) -> bool {
        self.0
            .get()
            .is_some_and(|server| server.words.opens_commands())
    }
}

impl Server {
    /// As `facts`, for a word that came from `address`. As in ZooKeeper, `cons` lists that
    /// connection too.
    pub(super) fn facts_for(&self, word: &str, address: &str) -> (Facts, MoreFacts) {
        let (mut facts, more) = self.facts(word);
        if word == "cons" {
            facts.connections.push(four_letter_words::Connection {
                address: address.to_owned(),
                received: 1,
                paused: true,
                ..four_letter_words::Connection::default()
            });
        }
        (facts, more)
    }

    /// Collects the facts for a word. Lists of paths are left to [`Server::listing`], and the sizes
    /// of files to [`directory_bytes`].
    pub(super) fn facts(&self, word: &str) -> (Facts, MoreFacts) {
        let (mut facts, mut more) = self.node.with_view(|view| {
            let leads = view.role() == Role::Leader;
            let limit = view.settings().election_max();
            let peers = Peers::count(&view.peers(), view.voters(), view.now(), limit);
            let more = MoreFacts {
                synced_observers: peers.observers,
                pending_syncs: view.waiting_reads() as u64,
                ..MoreFacts::default()
            };
            let tree = view.machine().tree();
            let facts = Facts {
                mode: mode(view),
                zxid: view.applied().0,
                znodes: tree.count(),
                data_bytes: tree.data_bytes(),
                ephemerals: tree.ephemeral_count(),
                watches: view.watches().len() as u64,
                sessions: view.machine().sessions().count() as u64,
                learners: leads.then_some((peers.connected, peers.followers)),
                quorum_size: view.voters().len() as u64,
                digest: view.tree_digest().1,
                membership: match word {
                    "conf" => {
                        let members = view.machine().members();
                        let text = settled_members(view).text(members.version());
                        configuration::shown(&text, Reader::ZooKeeper)
                    }
                    _ => String::new(),
                },
                votes: view.is_voter(),
                ..Facts::default()
            };
            (facts, more)
        });
        facts.uptime_ms = self.started.elapsed().as_millis() as u64;
        facts.latency_us = self.latency.read();
        let (packets, forgotten) = (self.packets(), self.forgotten.get());
        facts.received = packets.0 - forgotten.0;
        facts.sent = packets.1 - forgotten.1;
        for (address, out) in self.connections.borrow().values() {
            let out = out.borrow();
            facts.outstanding += out.flow.unanswered();
            facts.connections.push(out.shown(address.clone()));
        }
        facts.conf = self.conf.clone();
        let total = u32::try_from(self.node.connection_limit()).unwrap_or(u32::MAX);
        facts.conf.connections = shown_limit(self.node.limits().connections_per_address.min(total));
        if word == "mntr" {
            more.files = (open_files::count(), open_files::limit());
            let changes = self.node.role_changes();
            let since = changes
                .iter()
                .last()
                .and_then(|change| change.at.elapsed().ok());
            more.role_ms = since.map_or(0, |since| since.as_millis() as u64);
        }
        more.proposal_bytes = self.node.proposal_bytes();
        more.listen_backlog = self.listen_backlog.get();
        more.host = host_name();
        (facts, more)
    }
}

/// What ZooKeeper calls the mode of a server.
fn mode(view: View<'_>) -> Option<&'static str> {
    match view.role() {
        _ if view.is_read_only() => Some("read-only"),
        _ if view.outage().is_some() => None,
        _ if view.configuration().members().len() == 1 => Some("standalone"),
        Role::Leader => Some("leader"),
        _ if view.is_voter() => Some("follower"),
        _ => Some("observer"),
    }
}

/// How many other members a leader has at present.
#[derive(PartialEq, Eq, Debug, Default)]
struct Peers {
    /// Members that answer.
    connected: u64,
    /// Voters among them that get new entries.
    followers: u64,
    /// Learners among them that get new entries.
    observers: u64,
}

impl Peers {
    /// Counts the members that have answered within `limit`.
    fn count(peers: &[PeerView], voters: &[NodeId], now: Time, limit: Span) -> Self {
        let mut counted = Self::default();
        let answers = |peer: &&PeerView| peer.left.is_none() && now.since(peer.answered) <= limit;
        for peer in peers.iter().filter(answers) {
            counted.connected += 1;
            if peer.state == PeerState::Replicate {
                if voters.contains(&peer.id) {
                    counted.followers += 1
                } else {
                    counted.observers += 1
                }
            }
        }
        counted
    }
}

/// The name of this machine; empty if it has none.
pub(crate) fn host_name() -> String {
    let name = nix::unistd::gethostname().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

/// Bytes of the snapshots, and of all other files in the data directory. Unreadable files count 0.
/// It waits for the disk, so it is not for the node's thread.
pub(crate) fn directory_bytes(data: &str) -> (u64, u64) {
    let list = |path: &Path| std::fs::read_dir(path).into_iter().flatten().flatten();
    // The log and the snapshots are in directories of their own.
    let top = list(Path::new(data));
    let files = top.flat_map(|entry| {
        if entry.path().is_dir() {
            list(&entry.path()).collect()
        } else {
            vec![entry]
        }
    });
    files.fold((0, 0), |(snapshots, log), file| {
        let bytes = file.metadata().map_or(0, |metadata| metadata.len());
        if file.path().extension().is_some_and(|end| end == "snap") {
            (snapshots + bytes, log)
        } else {
            (snapshots, log + bytes)
        }
    })
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::id::Index;

    use super::*;

    #[test]
    fn a_leader_counts_the_members_that_answer() {
        let now = Time(10_000_000);
        let peer = |id, state, silent_ms| PeerView {
            id: NodeId(id),
            state,
            matched: Index(5),
            next: Index(6),
            inflight: 0,
            inflight_bytes: 0,
            answered: now - Span::from_ms(silent_ms),
            promised: None,
            left: None,
            caught_up: true,
        };
        let mut peers = vec![
            peer(2, PeerState::Replicate, 10),
            peer(3, PeerState::Replicate, 5_000),
            peer(4, PeerState::Snapshot, 10),
            peer(5, PeerState::Replicate, 10),
        ];
        let voters = [1, 2, 3, 4].map(NodeId);
        let count = |peers: &[PeerView]| Peers::count(peers, &voters, now, Span::from_ms(300));
        let expected = Peers {
            connected: 3,
            followers: 1,
            observers: 1,
        };
        assert_eq!(count(&peers), expected);
        peers[0].left = Some(now);
        assert_eq!(count(&peers).followers, 0);
        assert!(!host_name().contains('\0'));
    }
}
