//! Which servers this one greets and when, and what they replied.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;

use super::greeting::{Greeting, NoReply, Process};
use super::record::State;
use super::successor::Asking;
use super::{Addresses, Lifecycle, Output};
use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::node::View;

const GREET_EVERY: Span = Span::from_ms(500);
/// The longest pause during a swap, when ZooKeeper's leader logs an error for each greeting. A
/// server that starts greets the others, which ends their pauses.
const COMPARE_EVERY: Span = Span::from_ms(10_000);

#[derive(Default)]
pub(super) struct Contacts {
    by_address: BTreeMap<(NodeId, String), Contact>,
    last_number: u64,
    /// The connected peers, with the duration of their promises not to vote.
    pub(super) linked: BTreeMap<NodeId, Span>,
    /// The process of each listed server that has greeted this one, and whether it had a cluster.
    greeters: BTreeMap<NodeId, (Option<Process>, bool)>,
    /// The membership state at the last check, and how many servers could be added then.
    membership: (Index, Index, usize),
}

#[derive(Default)]
struct Contact {
    /// The number of the latest greeting, until it is answered.
    awaited: Option<u64>,
    due: Time,
    pause: Span,
    reply: Option<Result<Greeting, NoReply>>,
}

impl Contacts {
    /// Greets everyone again at once. Replies to earlier greetings no longer count.
    pub(super) fn restart(&mut self) {
        for contact in self.by_address.values_mut() {
            *contact = Contact {
                reply: contact.reply.take(),
                ..Contact::default()
            };
        }
    }

    /// Whether every greeting since the last `restart` has had its outcome.
    pub(super) fn is_round_complete(&self) -> bool {
        self.by_address
            .values()
            .all(|contact| contact.pause != Span(0))
    }
}

impl Lifecycle {
    /// The last reply of a listed server. Unlike a greeting, it comes from the listed address.
    pub(super) fn reply_of(&self, id: NodeId) -> Option<&Result<Greeting, NoReply>> {
        self.outcome_at(id, self.settings.listed.get(&id)?)
    }

    pub(super) fn reply_from(&self, id: NodeId, address: &str) -> Option<&Greeting> {
        self.outcome_at(id, address)?.as_ref().ok()
    }

    pub(super) fn outcome_at(
        &self,
        id: NodeId,
        address: &str,
    ) -> Option<&Result<Greeting, NoReply>> {
        let contact = self.contacts.by_address.get(&(id, address.into()))?;
        contact.reply.as_ref()
    }

    pub(super) fn replies(&self) -> impl Iterator<Item = &Greeting> {
        self.settings
            .others()
            .filter_map(|(id, _)| self.reply_of(*id)?.as_ref().ok())
    }

    /// Tells all peers of a new state.
    pub(super) fn announce(&mut self) {
        self.contacts.by_address.clear();
        self.contacts.linked.clear();
        self.empty_peers.clear();
        self.emit(Output::Disconnect);
    }

    fn targets(&self, node: Option<View<'_>>) -> BTreeSet<(NodeId, String)> {
        let mut targets = BTreeSet::new();
        if !matches!(self.record.state, State::Member(_)) || self.is_provisional() {
            targets.extend(self.settings.listed.clone());
        }
        if self.record.is_empty() && !self.is_swapping() {
            let mut known = self.record.contacts();
            known.extend(
                self.met
                    .iter()
                    .flat_map(|(greeting, _)| greeting.members.clone()),
            );
            targets.extend(known);
        }
        if let Some(node) = node.filter(|view| !self.is_removed(*view)) {
            // A member without a connection may have lost its disk, and be about to found a rival
            // cluster.
            let members = node.configuration().members().iter();
            let is_away = |id| !self.contacts.linked.contains_key(id);
            for member in members.filter(|member| is_away(&member.id) || self.asking != Asking::No)
            {
                let address = self.replacement(member.id, &member.address);
                targets.insert((member.id, address.unwrap_or(&member.address).clone()));
            }
            targets.extend(self.listed_strangers(node));
            targets.extend(
                self.candidates(node)
                    .into_iter()
                    .map(|candidate| (candidate.member.id, candidate.member.address)),
            );
        }
        targets.retain(|(id, address)| *id != self.settings.id && !address.is_empty());
        targets
    }

    /// The listed servers that were never members, if they are at least half of the list. They may
    /// have founded clusters of their own before they got this list.
    fn listed_strangers(&self, node: View<'_>) -> Addresses {
        let members = node.machine().members();
        let mut strangers = self.settings.listed.clone();
        strangers.retain(|id, _| {
            node.configuration().member(*id).is_none() && !members.was_removed(*id)
        });
        if 2 * strangers.len() < self.settings.listed.len() || !node.is_voter() {
            strangers.clear();
        }
        strangers
    }

    pub(super) fn greet_due(&mut self, node: Option<View<'_>>) {
        // A new member learns from a greeting that it was added, and the next can be added then.
        if let Some(node) = node.filter(|view| view.leader() == Some(view.id())) {
            let addable = if self.has_looked_for_rivals() {
                self.candidates(node).len()
            } else {
                0
            };
            let membership = (
                node.configuration_index(),
                node.machine().members_revision(),
                addable,
            );
            if membership != self.contacts.membership {
                self.contacts.membership = membership;
                self.contacts.restart();
            }
        }
        let targets = self.targets(node);
        self.contacts
            .by_address
            .retain(|key, _| targets.contains(key));
        for (to, address) in targets {
            let contact = self
                .contacts
                .by_address
                .entry((to, address.clone()))
                .or_default();
            if contact.awaited.is_none() && contact.due <= self.now {
                self.contacts.last_number += 1;
                let number = self.contacts.last_number;
                contact.awaited = Some(number);
                self.emit(Output::Greet {
                    number,
                    to,
                    address,
                });
            }
        }
    }

    pub(super) fn replied(
        &mut self,
        number: u64,
        reply: Result<Greeting, NoReply>,
        node: Option<View<'_>>,
    ) {
        let backs_off = self.is_swapping() && self.inviter().is_none();
        let longest = if backs_off {
            COMPARE_EVERY
        } else {
            GREET_EVERY
        };
        let mut contacts = self.contacts.by_address.iter_mut();
        let Some((key, contact)) = contacts.find(|(_, contact)| contact.awaited == Some(number))
        else {
            return;
        };
        let (id, address) = key.clone();
        let pause = contact.pause.times(2).clamp(GREET_EVERY, longest);
        *contact = Contact {
            awaited: None,
            due: self.now + pause,
            pause,
            reply: Some(reply.clone()),
        };
        if let Ok(peer) = &reply {
            self.greeted(peer, node);
        }
        if let Some(node) = node {
            self.recruit_at(id, &address, &reply, node);
        }
    }

    /// Updates the contacts from a greeting, or from the reply to one.
    pub(super) fn greeted(&mut self, peer: &Greeting, node: Option<View<'_>>) {
        if self.check_takes_peers(node).is_err() {
            return;
        }
        self.note_rival(peer, node);
        if self.contribution().is_some() && self.settings.listed.contains_key(&peer.from) {
            let seen = (peer.process.clone(), peer.cluster.is_some());
            if self.contacts.greeters.insert(peer.from, seen.clone()) != Some(seen) {
                self.contacts.restart();
            }
        }
        match (self.cluster(), &peer.cluster) {
            // Whether this server has joined or waits shows in its state.
            (None, Some(_)) => drop(self.admit(self.now, peer, None, node)),
            (Some(_), None) if peer.to == self.settings.id => self.note_applicant(peer, node),
            _ => {}
        }
    }
}
