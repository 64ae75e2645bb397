//! The empty servers that wait to be added, and those that a leader adds without an operator: the
//! servers of a swapped ensemble, a mirror's peer list, and applicants under `auto-join`.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::greeting::{Greeting, NoReply};
use super::import_rules::Report;
use super::{Lifecycle, Output};
use crate::base::id::{NodeId, ReplicaId};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::members::{Member, MemberRole};
use crate::node::{Objection, Reconfigure, View};

/// An applicant is forgotten after this time without a greeting.
const FORGET_AFTER: Span = Span::from_ms(4_000);
/// The most applicants that a member remembers.
const LIMIT: usize = 256;
/// A silence that no member can reach, so that none is replaced.
const FOREVER: Span = Span(u64::MAX);

/// An empty server that waits to be added.
#[derive(Clone, Debug)]
pub struct Applicant {
    /// Its address is empty if it advertises none.
    pub member: Member,
    /// Why this leader has not added it by itself.
    pub obstacle: Option<String>,
    has_auto_join: bool,
    greeted_at: Time,
}

/// A server that this leader adds once it has answered at its address. Its own greeting shows only
/// that it reaches the leader, and not the reverse.
pub(super) struct Candidate {
    pub(super) member: Member,
    reason: Reason,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reason {
    Swap,
    Mirror,
    AutoJoin(Span),
}

impl Candidate {
    fn request(&self, node: View<'_>) -> Result<Reconfigure, Objection> {
        match self.reason {
            Reason::AutoJoin(silence) => node.auto_join(&self.member, silence),
            Reason::Swap | Reason::Mirror => node.auto_join(&self.member, FOREVER),
        }
    }
}

impl Lifecycle {
    /// The servers that wait, in the order of their IDs.
    #[must_use]
    pub fn applicants(&self, node: Option<View<'_>>) -> Vec<Applicant> {
        let is_added = |applicant: &Applicant| {
            node.is_some_and(|node| {
                node.machine()
                    .members()
                    .wanted()
                    .has_replica(&applicant.member)
            })
        };
        let waits = |applicant: &&Applicant| {
            self.now < applicant.greeted_at + FORGET_AFTER && !is_added(applicant)
        };
        self.applicants.iter().filter(waits).cloned().collect()
    }

    pub(super) fn note_applicant(&mut self, peer: &Greeting, node: Option<View<'_>>) {
        let known = node.and_then(|view| view.configuration().member(peer.from));
        // An observer that the swap has yet to add must not be offered as a voter.
        let is_observer = self
            .import()
            .is_some_and(|import| import.observers.contains_key(&peer.from));
        if is_observer && known.is_none() && peer.cluster_id.is_none() {
            return;
        }
        // A server that listens on 0.0.0.0 does not know its address.
        let listed = self
            .settings
            .listed
            .get(&peer.from)
            .filter(|_| peer.address.is_empty());
        let member = Member {
            id: peer.from,
            replica: peer.replica.number(),
            address: listed.unwrap_or(&peer.address).clone(),
            clients: peer.clients.clone(),
            role: if peer.learner {
                MemberRole::Learner
            } else {
                MemberRole::Voter
            },
        };
        let is_same = |known: &Applicant| {
            known.member.id == member.id && known.member.address == member.address
        };
        let before = self.applicants.iter().position(is_same);
        let obstacle = before.and_then(|at| self.applicants.remove(at).obstacle);
        if peer.joins && self.applicants.len() < LIMIT {
            self.applicants.push(Applicant {
                member,
                obstacle,
                has_auto_join: peer.auto_join,
                greeted_at: self.now,
            });
            self.applicants.sort_by_key(|applicant| applicant.member.id);
        }
    }

    /// Forgets the applicants that have joined or gone, and says why the others are not added.
    pub(super) fn review_applicants(&mut self, node: View<'_>) {
        self.applicants = self.applicants(Some(node));
        for applicant in self.applicants.clone() {
            if let Err(why) = self.candidate(&applicant, node) {
                self.note_obstacle(applicant.member.id, &why);
            }
        }
    }

    fn note_obstacle(&mut self, id: NodeId, why: &str) {
        for applicant in self
            .applicants
            .iter_mut()
            .filter(|waiting| waiting.member.id == id)
        {
            applicant.obstacle = Some(why.into());
        }
        self.emit(Output::Warn(format!(
            "server {id} is waiting to be added: {why}"
        )));
    }

    pub(super) fn candidates(&self, node: View<'_>) -> Vec<Candidate> {
        let mut all = Vec::new();
        if let Some(import) = self.import() {
            let voters = import.voters.iter().map(|voter| (voter, MemberRole::Voter));
            // Observers are added later, because clients are waiting for the voters.
            let observers = import.observers.iter().filter(|_| !self.is_provisional());
            let servers = voters.chain(observers.map(|observer| (observer, MemberRole::Learner)));
            all.extend(servers.map(|((id, address), role)| Candidate {
                member: Member {
                    id: *id,
                    replica: ReplicaId(0),
                    address: address.clone(),
                    clients: String::new(),
                    role,
                },
                reason: Reason::Swap,
            }));
            all.retain(|applicant| applicant.request(node).is_ok());
        }
        all.extend(
            self.applicants
                .iter()
                .filter_map(|applicant| self.candidate(applicant, node).ok()?),
        );
        all
    }

    /// Returns an applicant as a candidate, if it qualifies now. An error should be shown to the
    /// operator.
    fn candidate(
        &self,
        applicant: &Applicant,
        node: View<'_>,
    ) -> Result<Option<Candidate>, String> {
        let mut member = applicant.member.clone();
        let id = member.id;
        // A mirror trusts no more than founders do: listed IDs, at their listed addresses.
        let is_invited = self
            .record
            .mirror()
            .is_some_and(|mirror| mirror.invited.contains(&id))
            && node.machine().members().wanted().member(id).is_none()
            && (node.machine().is_mirror() || !self.has_planted_bug(Flaw::TakesOverAlone));
        let reason = match (self.settings.listed.get(&id), self.settings.auto_join) {
            (Some(address), _) if is_invited => {
                member.address.clone_from(address);
                Reason::Mirror
            }
            (_, None) => return Ok(None),
            _ if !applicant.has_auto_join => return Err("it runs without --auto-join".into()),
            (_, Some(silence)) => Reason::AutoJoin(silence),
        };
        let candidate = Candidate { member, reason };
        let has_twin = self
            .applicants
            .iter()
            .filter(|applicant| applicant.member.id == id)
            .count()
            > 1;
        match candidate.request(node) {
            Err(Objection::Busy | Objection::Member) => Ok(None),
            Err(objection) => Err(objection.to_string()),
            Ok(_) if has_twin && reason != Reason::Mirror => Err("two servers have this ID".into()),
            Ok(_) if candidate.member.address.is_empty() => {
                Err("it advertises no address: set --advertise".into())
            }
            Ok(_) => Ok(Some(candidate)),
        }
    }

    /// Adds the server that has replied, if it is a candidate.
    pub(super) fn recruit_at(
        &mut self,
        id: NodeId,
        address: &str,
        reply: &Result<Greeting, NoReply>,
        node: View<'_>,
    ) {
        let mut candidates = self.candidates(node);
        candidates.retain(|candidate| {
            candidate.member.id == id
                && candidate.member.address == address
                && self.has_looked_for_rivals()
        });
        for candidate in candidates {
            let reason = candidate.reason;
            match self.recruit(candidate, reply, node) {
                Ok(request) => {
                    let who = match reason {
                        Reason::Swap => "the swap",
                        Reason::Mirror => "the mirror",
                        Reason::AutoJoin(_) => "auto-join",
                    };
                    self.emit(Output::Info(format!(
                        "{who} is adding the empty server at {address} as member {id}"
                    )));
                    return self.emit(Output::Propose(request));
                }
                // It may simply not have been swapped yet.
                Err(_) if reason == Reason::Swap => {}
                Err(why) => self.note_obstacle(id, &why),
            }
        }
    }

    fn recruit(
        &self,
        mut candidate: Candidate,
        reply: &Result<Greeting, NoReply>,
        node: View<'_>,
    ) -> Result<Reconfigure, String> {
        let member = &mut candidate.member;
        let peer = reply.as_ref().map_err(|why| why.explain(&member.address))?;
        self.check_no_rival()?;
        self.check_can_join(peer, Some(node))?;
        // The servers of a swap or a mirror are founders, whose settings may differ.
        if matches!(candidate.reason, Reason::AutoJoin(_)) {
            self.check_protection(peer, Some(node))?;
        }
        let fits = match (candidate.reason, &peer.report) {
            // It belongs to this cluster already if an earlier attempt was abandoned.
            (Reason::Swap, None) => peer.cluster.is_some(),
            // It may hide later writes, so it must not complete the first majority.
            (Reason::Swap, Some(Report::Unknown(_))) => !self.is_provisional(),
            (Reason::Swap, Some(report)) => self
                .import()
                .is_some_and(|import| !import.is_behind(report)),
            _ => peer.replica.number() == member.replica,
        };
        if !fits {
            return Err(format!("another server answers at {}", member.address));
        }
        (member.replica, member.clients) = (peer.replica.number(), peer.clients.clone());
        candidate
            .request(node)
            .map_err(|objection| objection.to_string())
    }
}
