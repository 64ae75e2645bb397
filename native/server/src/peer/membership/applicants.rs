//! The empty servers that wait to be added, as a member knows them from their greetings, and `auto-join`, with which the
//! leader adds them by itself.

use core::time::Duration;
use std::time::Instant;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Span;
use otterkeeper_node::members::{Member, MemberRole};
use otterkeeper_node::node::{Admin, Objection};
use tokio::time::sleep;

use super::growth::add_command;
use crate::driver::NodeHandle;
use crate::peer::Peers;
use crate::peer::wire::handshake::Hello;

/// An applicant is forgotten after this time without a greeting. A round of greetings can take over two seconds.
const FORGET_AFTER: Duration = Duration::from_secs(4);
/// Limit on the applicants that a member remembers.
const LIMIT: usize = 256;
const ADMIT_EVERY: Duration = Duration::from_millis(250);

/// An empty server that waits to be added.
#[derive(Clone)]
pub(crate) struct Applicant {
    /// The server as a member. Its address is empty if it advertises none.
    pub(crate) member: Member,
    has_auto_join: bool,
    greeted_at: Instant,
    /// Why `auto-join` has not taken it in yet.
    obstacle: Option<String>,
}

fn still_runs(id: NodeId) -> String {
    format!(
        "member {id} is still running with its data directory: give the empty server a different --id, unless you mean to retire that disk"
    )
}

impl Peers {
    pub(in crate::peer) fn note_applicant(&self, hello: &Hello) {
        // A server whose own line says 0.0.0.0 does not know its address.
        let listed = self.0.listed.get(&hello.from);
        let listed = listed.filter(|_| hello.address.is_empty());
        let member = Member {
            id: hello.from,
            replica: hello.replica.number(),
            address: listed.unwrap_or(&hello.address).clone(),
            clients: hello.clients.clone(),
            standing: match hello.learner {
                true => MemberRole::Learner,
                false => MemberRole::Voter,
            },
        };
        let mut applicants = self.0.applicants.borrow_mut();
        let is_same =
            |it: &Applicant| (it.member.id, &it.member.address) == (member.id, &member.address);
        let before = applicants
            .iter()
            .position(is_same)
            .map(|at| applicants.remove(at));
        if hello.joins && applicants.len() < LIMIT {
            applicants.push(Applicant {
                member,
                has_auto_join: hello.auto_join,
                greeted_at: Instant::now(),
                obstacle: before.and_then(|it| it.obstacle),
            });
            applicants.sort_by_key(|it| it.member.id);
        }
        drop(applicants);
        self.forget_old_applicants();
    }

    /// The servers that wait, in the order of their numbers.
    pub(crate) fn applicants(&self) -> Vec<Applicant> {
        self.forget_old_applicants();
        self.0.applicants.borrow().clone()
    }

    /// Forgets the servers that have become members, or stopped greeting.
    pub(in crate::peer) fn forget_old_applicants(&self) {
        let members = self.0.members.borrow();
        self.0.applicants.borrow_mut().retain(|it| {
            let known = members.member(it.member.id).map(|member| member.replica);
            it.greeted_at.elapsed() < FORGET_AFTER && known != Some(it.member.replica)
        });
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

    /// Takes in the applicants one at a time while this member leads, for as long as it is polled.
    pub(in crate::peer) async fn admit_applicants(self, hub: NodeHandle, silence: Duration) {
        loop {
            sleep(ADMIT_EVERY).await;
            for applicant in self.applicants() {
                let obstacle = self.admit(&hub, &applicant, silence).await.err();
                if let Some(why) = &obstacle {
                    let id = applicant.member.id;
                    self.0
                        .warnings
                        .warn(&format!("server {id} is waiting to be added: {why}"));
                }
                let mut applicants = self.0.applicants.borrow_mut();
                if let Some(it) = applicants
                    .iter_mut()
                    .find(|it| it.member == applicant.member)
                {
                    it.obstacle = obstacle;
                }
            }
        }
    }

    /// Adds one applicant if the rules allow it. An error is an obstacle that an operator should know of.
    async fn admit(
        &self,
        hub: &NodeHandle,
        applicant: &Applicant,
        silence: Duration,
    ) -> Result<(), String> {
        let Member {
            id,
            address,
            replica,
            ..
        } = &applicant.member;
        let silence = Span(silence.as_micros() as u64);
        let decide = || match hub.with_view(|view| view.auto_join(&applicant.member, silence)) {
            Ok(request) => Ok(Some(request)),
            Err(Objection::Busy | Objection::Member) => Ok(None),
            Err(objection) => Err(objection.to_string()),
        };
        if !applicant.has_auto_join {
            return Err("it runs without --auto-join".into());
        }
        if decide()?.is_none() {
            return Ok(());
        }
        if 1 < self
            .applicants()
            .iter()
            .filter(|it| it.member.id == *id)
            .count()
        {
            return Err("two servers have this ID".into());
        }
        if address.is_empty() {
            return Err("it advertises no address: set --advertise".into());
        }
        self.check_no_rival().await?;
        // A greeting shows only that the server reaches this member, and not the reverse.
        if self.meet(*id, address).await?.replica.number() != *replica {
            return Err(format!("another server answers at {address}"));
        }
        let Some(request) = decide()? else {
            return Ok(());
        };
        tracing::info!("auto-join is adding the empty server at {address} as member {id}");
        hub.admin(Admin::Reconfigure(request)).await
    }
}
