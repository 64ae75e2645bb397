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

impl Peers {
    /// The servers that wait, in the order of their numbers.
    pub(crate) fn applicants(&self) -> Vec<Applicant> {
        self.life(Lifecycle::applicants)
    }

    /// What an operator can do about an applicant.
    pub(crate) fn advice_on(&self, applicant: &Applicant) -> String {
        let Member {
            id,
            address,
            standing,
            ..
        } = &applicant.member;
        let command = match self.0.members.borrow().member(*id) {
            Some(old) if self.runs(old) => {
                return format!(
                    "an empty server is waiting at {address}, but {}",
                    still_runs(*id)
                );
            }
            Some(_) => format!("otterkeeper cluster replace {id}"),
            None => add_command(*id, address, *standing == MemberRole::Learner),
        };
        let at = if address.is_empty() { "" } else { " at " };
        let obstacle = applicant.obstacle.as_ref();
        let obstacle = obstacle.map_or_else(String::new, |why| {
            format!(" (auto-join has not added it: {why})")
        });
        format!(
            "the empty server {id}{at}{address} is waiting: add it with `{command} --server {}`{obstacle}",
            self.own_admin_address()
        )
    }

    /// Whether the very replica that `member` names is connected, or is this one.
    fn runs(&self, member: &Member) -> bool {
        let is_connected = self.peer(member.id).is_some_and(|peer| {
            let replica = peer.replica.borrow();
            peer.is_up()
                && replica
                    .as_ref()
                    .is_some_and(|it| it.number() == member.replica)
        });
        is_connected || member.id == self.own_id()
    }

    /// The empty server that can take the place of a member: at the address that it advertises, or else at the member's.
    ///
    /// # Errors
    /// If the member still runs, or no such server answers.
    pub(crate) async fn successor_of(&self, old: &Member) -> Result<Member, String> {
        let id = old.id;
        if self.runs(old) && self.applicants().iter().all(|it| it.member.id != id) {
            return Err(format!(
                "member {id} is still running, and no empty server has its ID: there is \
                 nothing to replace"
            ));
        }
        if self.runs(old) {
            return Err(still_runs(id));
        }
        let mut applicants = self.applicants();
        applicants.retain(|it| it.member.id == id && !it.member.address.is_empty());
        let address = match &applicants[..] {
            [] => old.address.clone(),
            [one] => one.member.address.clone(),
            _ => {
                return Err(format!(
                    "several servers are waiting to join as member {id}: stop all but one"
                ));
            }
        };
        let met = self.meet(id, &address).await?;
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
}
