//! A member of a group, or an instance of a service, has one znode until it leaves, and registers
//! again if the operator deletes it.

use otterkeeper_core::recipe::RecipeStatus;
use otterkeeper_core::recipe::group::{Member, MemberEvent};

use super::client::{AnyClient, Client, always, any, is_holding};
use super::explorer::{Scenario, Step, explore};
use super::operator::{Action, Edit};

const PATH: &str = "/group";

#[derive(Clone, Debug)]
struct Members {
    clients: Vec<Client<Member>>,
    /// Whether each client's last command is to join.
    stays: Vec<bool>,
}

impl Scenario for Members {
    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    /// A member's znode has no children unless it is the operator's own.
    fn includes(&self, edit: &Edit) -> bool {
        edit.action != Action::AddChild || edit.path == PATH
    }

    fn check(&mut self, step: &Step) {
        for client in &self.clients {
            let own = Vec::from_iter(step.after.owned_by(client.session));
            assert!(own.len() <= 1, "a member is registered twice");
            for event in &client.events {
                match event {
                    MemberEvent::Joined { token } => assert_eq!(own[0].stat.czxid, *token),
                    MemberEvent::Left => assert!(own.is_empty()),
                    MemberEvent::Lost => assert!(own.is_empty() && step.is_edited),
                    other => panic!("{other:?}"),
                }
            }
            if is_holding(client.recipe()) && !client.has_request() {
                let znode = step.after.get(&client.recipe().own_path());
                assert!(znode.is_some(), "a member has not noticed its loss");
            }
        }
        if let Some(sender) = step
            .sender
            .filter(|sender| !self.clients[*sender].has_expired)
        {
            let session = self.clients[sender].session;
            for znode in step.deleted().filter(|znode| !znode.is_persistent()) {
                assert_eq!(znode.stat.ephemeral_owner, session);
            }
        }
    }

    fn check_end(&self, step: &Step) {
        for (client, stays) in self.clients.iter().zip(&self.stays) {
            let znodes = step.after.owned_by(client.session).count();
            if client.is_closed {
                assert!(!is_holding(client.recipe()));
            } else if *stays {
                assert!(is_holding(client.recipe()));
                assert_eq!(znodes, 1, "a member is not registered");
            } else {
                assert_eq!((client.status(), znodes), (RecipeStatus::Idle, 0));
            }
        }
    }
}

fn member(client: u128) -> Client<Member> {
    Client::new(Member::new(PATH, client << 8, "".into()), Member::join)
}

#[test]
fn members_stay_registered_until_they_leave() {
    let clients = vec![member(0), member(1).then(always, Member::leave)];
    let stays = vec![true, false];
    explore(Members { clients, stays }, &[], 1, &["Lost", "Left"]);
}

#[test]
fn a_member_may_leave_and_return_at_any_time() {
    let client = member(0).then(always, Member::leave);
    let (clients, stays) = (vec![client.then(always, Member::join)], vec![true]);
    explore(Members { clients, stays }, &[], 2, &["Lost", "Left"]);
}
