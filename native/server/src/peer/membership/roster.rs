//! Selects the peers that this member connects to: the members in its log, those that a handshake named, and
//! for a short time removed ones.

use core::time::Duration;
use std::rc::Rc;

use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::lifecycle::{Addresses, Uid};
use otterkeeper_node::members::{Configuration, Member, MemberRole};
use tokio::task::spawn_local;
use tokio::time::sleep;

use crate::peer::{Peer, Peers};

/// Time for which a removed member stays connected, so that the node can tell it of its removal.
const REMOVED_GRACE: Duration = Duration::from_secs(3);

impl Peers {
    /// Adds the members that a handshake names, which may be newer than this member's log.
    pub(in crate::peer) fn reach_all(&self, members: &Addresses) {
        let own = self.own_id();
        for (id, address) in members {
            if *id != own && !address.is_empty() {
                self.reach(*id, address);
            }
        }
    }

    /// Connects to peer `id` at `address`, or moves its connections there.
    fn reach(&self, id: NodeId, address: &str) {
        let known = self.peer(id);
        let is_new = known.is_none();
        let peer = known.unwrap_or_else(|| {
            let peer = Peer::new(address, "");
            self.0.peers.borrow_mut().insert(id, Rc::clone(&peer));
            peer
        });
        let had = peer.address.replace(address.to_owned());
        if is_new || had.is_empty() {
            self.dial_peer(id, &peer);
        } else if had != address && !peer.is_at(address) {
            peer.disconnect();
        }
    }

    /// Connects to the members of `configuration`, and drops removed members after a delay.
    pub(in crate::peer) fn follow(&self, configuration: &Configuration) {
        if configuration.members().is_empty() {
            return; // The log holds no configuration yet.
        }
        let before = self.0.members.replace(configuration.clone());
        self.compare_addresses(&before, configuration);
        if !configuration.is_joint() {
            let logged = self.0.logged.replace(configuration.clone());
            for sentence in differences(&logged, configuration) {
                tracing::info!("{sentence}");
            }
        }
        let own = self.own_id();
        for member in configuration.members() {
            if member.id != own && !member.address.is_empty() {
                self.reach(member.id, &member.address);
            }
            // The number may belong to another replica than before.
            let is_other = |replica: &Uid| {
                member.replica != ReplicaId(0) && replica.number() != member.replica
            };
            if let Some(peer) = self.peer(member.id)
                && peer.replica.borrow().as_ref().is_some_and(is_other)
            {
                peer.disconnect();
            }
        }
        let left = |id: &NodeId| configuration.member(*id).is_none();
        for id in self.0.peers.borrow().keys().copied().filter(left) {
            let peers = self.clone();
            spawn_local(async move {
                sleep(REMOVED_GRACE).await;
                if peers.0.members.borrow().member(id).is_none()
                    && let Some(peer) = peers.0.peers.borrow_mut().remove(&id)
                {
                    peer.gone.set(true);
                    peer.disconnect();
                }
            });
        }
    }
}

/// What has changed between two configurations, a sentence for each member.
fn differences(before: &Configuration, after: &Configuration) -> Vec<String> {
    let of = |member: &Member| {
        let id = member.id;
        let role = match member.standing {
            MemberRole::Learner => "learner",
            _ => "voter",
        };
        // The first member of a restored cluster has no address yet.
        let at = if member.address.is_empty() {
            ""
        } else {
            " at "
        };
        let joins = format!(
            "member {id} joined the cluster as a {role}{at}{}",
            member.address
        );
        match before.member(id) {
            None => Some(joins),
            Some(had) if had.replica != member.replica => Some(joins),
            Some(had) if had.address.is_empty() && !member.address.is_empty() => Some(joins),
            Some(had) if had.standing != member.standing => {
                Some(format!("member {id} is now a {role}"))
            }
            Some(had) if had.address != member.address => Some(format!(
                "member {id} has moved from {} to {}",
                had.address, member.address
            )),
            Some(had) if had.clients != member.clients => {
                Some(format!("member {id} serves clients at {}", member.clients))
            }
            Some(_) => None,
        }
    };
    let has_left = |member: &&Member| after.member(member.id).is_none();
    let left = before.members().iter().filter(has_left);
    let left = left.map(|member| format!("member {} was removed from the cluster", member.id));
    left.chain(after.members().iter().filter_map(of)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configuration(members: &[(u64, u128, &str, MemberRole)]) -> Configuration {
        let member = |(id, replica, address, standing): &(u64, u128, &str, MemberRole)| Member {
            id: NodeId(*id),
            replica: ReplicaId(*replica),
            address: (*address).to_owned(),
            clients: String::new(),
            standing: *standing,
        };
        Configuration::new(members.iter().map(member).collect())
    }

    #[test]
    fn each_change_of_a_member_has_a_sentence() {
        use MemberRole::{Learner, Voter};
        let before = [
            (1, 1, "a:1", Voter),
            (2, 2, "b:1", Learner),
            (3, 3, "c:1", Voter),
            (4, 4, "d:1", Voter),
        ];
        let before = configuration(&before);
        let after = [
            (1, 1, "a:2", Voter),
            (2, 2, "b:1", Voter),
            (4, 5, "d:1", Learner),
        ];
        let expected = [
            "member 3 was removed from the cluster",
            "member 1 has moved from a:1 to a:2",
            "member 2 is now a voter",
            "member 4 joined the cluster as a learner at d:1",
        ];
        assert_eq!(differences(&before, &configuration(&after)), expected);
        assert!(differences(&before, &before).is_empty());
    }
}
