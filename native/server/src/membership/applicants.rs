//! What operators can do with the empty servers that wait to be added.

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::{Applicant, Lifecycle, add_command};
use otterkeeper_node::members::{Member, MemberRole};

use crate::peer::Peers;

fn still_runs(id: NodeId) -> String {
    format!(
        "member {id} is still running with its data directory: give the empty server a different \
         --id, or, to retire that directory, restart the member with an empty one"
    )
}

/// The servers that wait, ordered by ID.
pub(crate) fn applicants(peers: &Peers) -> Vec<Applicant> {
    peers.lifecycle().look(Lifecycle::applicants)
}

/// HOST:PORT at which `otterkeeper cluster` reaches this member.
pub(super) fn own_admin_address(peers: &Peers) -> String {
    let (own, members) = (peers.own_id(), peers.members());
    let advertised = peers.contact(own).unwrap_or_default().advertised;
    let configured = members.member(own).map(|member| &member.address);
    let mut known = [&advertised.admin, &advertised.address]
        .into_iter()
        .chain(configured);
    let address = known.find(|address| !address.is_empty());
    address.map_or("HOST:PORT", String::as_str).to_owned()
}

/// What an operator can do about an applicant.
pub(crate) fn advice_on(peers: &Peers, applicant: &Applicant) -> String {
    let Member {
        id, address, role, ..
    } = &applicant.member;
    let command = match peers.members().member(*id) {
        Some(old) if runs(peers, old) => {
            return format!(
                "an empty server is waiting at {address}, but {}",
                still_runs(*id)
            );
        }
        Some(_) => format!("otterkeeper cluster replace {id}"),
        None => add_command(*id, address, *role == MemberRole::Learner),
    };
    let at = if address.is_empty() { "" } else { " at " };
    let obstacle = applicant.obstacle.as_ref();
    let obstacle = obstacle.map_or_else(String::new, |why| {
        format!(" (auto-join has not added it: {why})")
    });
    format!(
        "the empty server {id}{at}{address} is waiting: add it with `{command} --server {}`{obstacle}",
        own_admin_address(peers)
    )
}

/// Whether the very replica that `member` names is connected, or is this one.
fn runs(peers: &Peers, member: &Member) -> bool {
    let replica = peers.contact(member.id).and_then(|contact| contact.replica);
    let is_connected = peers.is_connected(member.id) && replica == Some(member.replica);
    is_connected || member.id == peers.own_id()
}

/// The empty server that can take the place of a member: at the address that it advertises, or else
/// at the member's.
///
/// # Errors
/// If the member still runs, or no such server answers.
pub(crate) async fn successor_of(peers: &Peers, old: &Member) -> Result<Member, String> {
    let id = old.id;
    if runs(peers, old)
        && applicants(peers)
            .iter()
            .all(|applicant| applicant.member.id != id)
    {
        return Err(format!(
            "member {id} is still running, and no empty server has its ID: there is \
             nothing to replace"
        ));
    }
    if runs(peers, old) {
        return Err(still_runs(id));
    }
    let mut applicants = applicants(peers);
    applicants
        .retain(|applicant| applicant.member.id == id && !applicant.member.address.is_empty());
    let address = match &applicants[..] {
        [] => old.address.clone(),
        [one] => one.member.address.clone(),
        _ => {
            return Err(format!(
                "several servers are waiting to join as member {id}: stop all but one"
            ));
        }
    };
    let met = peers.meet(id, &address).await?;
    if met.replica.number() == old.replica {
        return Err(still_runs(id));
    }
    Ok(Member {
        replica: met.replica.number(),
        address,
        clients: met.clients,
        ..old.clone()
    })
}
