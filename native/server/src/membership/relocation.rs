//! Brings the addresses in the configuration up to date when members move.
//!
//! A replica ID proves which member a server is. So an address at which a member does not answer is
//! replaced by one at which it does. The leader checks the others' addresses, and they check the
//! leader's: what a member says of itself, such as `localhost`, may hold only on its own machine.

use core::time::Duration;

use otterkeeper_node::base::id::{Index, NodeId, ReplicaId};
use otterkeeper_node::members::{Change, Member, is_named};
use otterkeeper_node::node::{Admin, Reconfigure, View};
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::peer::{Contact, Peers};

/// Time between two comparisons of the configuration with what the members say.
const COMPARE_EVERY: Duration = Duration::from_secs(1);

/// Brings the addresses in the configuration up to date for as long as it is polled.
pub(super) async fn keep_addresses(peers: Peers, node: NodeHandle) {
    loop {
        sleep(COMPARE_EVERY).await;
        let Some((version, members)) = node.with_view(|view| entrusted(&view)) else {
            continue;
        };
        let mut joining = Vec::new();
        for member in &members {
            joining.extend(moved(&peers, member).await);
        }
        // Two members that have swapped addresses can only be changed together.
        let own = peers.members().member(peers.own_id()).cloned();
        if let Some(own) = own
            && !own.address.is_empty()
            && joining.iter().any(|member| member.address == own.address)
        {
            joining.extend(moved(&peers, &own).await);
        }
        if joining.is_empty() {
            continue;
        }
        let leaving = Vec::new();
        let change = Change::Incremental { joining, leaving };
        let version = Some(version);
        let request = Admin::Reconfigure(Reconfigure { version, change });
        // Another member may have been faster. What is left is found by the next comparison.
        if let Err(why) = node.admin(request).await {
            tracing::debug!("the new addresses were not applied: {why}");
        }
    }
}

/// The member with its new addresses, if it has any, or with its replica id at its first start.
async fn moved(peers: &Peers, member: &Member) -> Option<Member> {
    if member.replica == ReplicaId::NOT_STARTED {
        let met = peers.meet(member.id, &member.address).await.ok()?;
        return Some(Member {
            replica: met.replica.number(),
            ..member.clone()
        });
    }
    let Contact {
        replica,
        advertised,
        dialled,
        listed,
        ..
    } = peers.contact(member.id)?;
    if member.id != peers.own_id() && replica != Some(member.replica) {
        return None; // What an absent member said may be old.
    }
    let is_replaced = peers.lifecycle().look(|lifecycle, _| {
        lifecycle.replacement(member.id, &member.address) == Some(&advertised.address)
    });
    let mut known = vec![advertised.address, dialled, listed];
    known.retain(|address| !address.is_empty() && *address != member.address);
    let mut address = String::new();
    // A cluster that was restored from a backup has no addresses yet.
    let is_unknown = member.address.is_empty();
    if !known.is_empty() && (is_unknown || advertised.confirmed != member.address) {
        if !is_unknown && !is_replaced && answers(peers, member, &member.address).await {
            peers.confirm_address(member.id, &member.address);
        } else {
            address = first_answer(peers, member, known).await;
        }
    }
    let is_first = member.clients.is_empty() && is_named(&advertised.clients);
    let clients = if is_first || advertised.has_new_clients && advertised.clients != member.clients
    {
        advertised.clients
    } else {
        String::new()
    };
    // Empty fields keep their values.
    let is_new = !address.is_empty() || !clients.is_empty();
    is_new.then_some(Member {
        id: member.id,
        replica: ReplicaId(0),
        address,
        clients,
        role: member.role,
    })
}

/// The first of these addresses at which the member answers; empty if there is none.
async fn first_answer(peers: &Peers, member: &Member, addresses: Vec<String>) -> String {
    for address in addresses {
        if answers(peers, member, &address).await {
            return address;
        }
    }
    String::new()
}

/// Whether this very member answers at the address. A clone differs only in its process.
async fn answers(peers: &Peers, member: &Member, address: &str) -> bool {
    let Ok(reply) = peers.greet(member.id, address).await else {
        return false;
    };
    let process = peers.contact(member.id).and_then(|contact| contact.process);
    reply.replica.number() == member.replica && reply.process == process
}

/// The members whose addresses this member is responsible for, and the version of the
/// configuration.
fn entrusted(view: &View<'_>) -> Option<(Index, Vec<Member>)> {
    let (own, leader) = (view.id(), view.leader()?);
    let members = view.machine().members();
    if view.machine().blocks_additions() {
        return None;
    }
    let wanted = members.wanted();
    let is_alone = wanted.members().len() == 1;
    let sees_to = |id: NodeId| {
        if own == leader {
            id != own || is_alone
        } else {
            id == leader
        }
    };
    let entrusted = wanted.members().iter().filter(|member| sees_to(member.id));
    Some((
        view.machine().members_revision(),
        entrusted.cloned().collect(),
    ))
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::members::MemberRole;
    use tokio::runtime::LocalRuntime;

    use super::*;
    use crate::peer::tests::{listeners, member};

    /// The configuration takes over an address only if the member answers there, and keeps one at
    /// which it does.
    #[test]
    fn a_moved_member_is_found_where_it_answers() {
        let scratch = tempfile::tempdir().unwrap();
        LocalRuntime::new().unwrap().block_on(async {
            let (mut bound, members) = listeners(2).await;
            let (second, first) = (bound.pop().unwrap(), bound.pop().unwrap());
            let one = member(&scratch.path().join("1"), 1, first, &members);
            let two = member(&scratch.path().join("2"), 2, second, &members);
            let formed = one.lifecycle().formed().await.unwrap();
            two.lifecycle().formed().await.unwrap();
            while one.reached() < 1 {
                sleep(Duration::from_millis(5)).await;
            }
            let configured = |address: &str| Member {
                id: NodeId(2),
                replica: formed.members[1].replica.number(),
                address: address.to_owned(),
                clients: String::new(),
                role: MemberRole::Voter,
            };
            let right = &members[&NodeId(2)];
            // The first address is closed, and the second one belongs to another member.
            for wrong in ["127.0.0.1:1", &members[&NodeId(1)]] {
                let moved = moved(&one, &configured(wrong)).await.unwrap();
                assert_eq!(moved.address, *right);
            }
            let (_, port) = right.rsplit_once(':').unwrap();
            let other_name = format!("localhost:{port}");
            assert_eq!(moved(&one, &configured(&other_name)).await, None);
            assert_eq!(moved(&one, &configured(right)).await, None);
        });
    }
}
