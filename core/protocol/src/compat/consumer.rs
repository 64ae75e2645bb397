//! The first consumer of queues. It lists the whole queue for each entry, and deletes by name.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::recipe::ensure::{Ensure, Ensured};
use crate::recipe::queue::ConsumerEvent;
use crate::recipe::requests::{Answer, answer, create, delete, first_failure, join, read};
use crate::recipe::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::request::{CreateMode, Error, Op, ReadKind, Request, Response, WatchEvent};

/// Takes entries from a queue, one at a time.
#[deprecated(note = "use a client's `take`, which does not list the whole queue for each entry")]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Consumer {
    entries: String,
    taken: String,
    /// The data of this consumer's claims: its name, and its ID if it has one.
    data: Bytes,
    session: SessionId,
    wanted: bool,
    /// Whether a watch fired since the consumer began to list the entries.
    is_stale: bool,
    state: Taking,
}

/// An entry that this consumer has claimed.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Claim {
    name: String,
    token: Index,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Taking {
    Idle,
    Ensuring(Ensure),
    ListingEntries,
    ListingTaken(Vec<String>),
    /// The first of these is being claimed.
    Claiming(VecDeque<String>),
    /// The reply to the claim was lost: the owner of the first claim is being read.
    Examining(VecDeque<String>),
    Reading(Claim),
    Held(Claim),
    Finishing(Claim),
    /// The reply to finishing was lost: the claim is being looked for.
    Checking(Claim),
    /// The claim is being deleted. Afterwards the program gets this event, if any.
    GivingBack(Claim, Option<ConsumerEvent>),
    /// The claim may be gone, and its name reused. It is looked up before it is given back.
    Verifying(Claim, Option<ConsumerEvent>),
    /// No entry is free, and the watches of both lists are registered.
    Waiting,
    /// A request about the claim was not executed, because the session is ending.
    Interrupted {
        claim: Claim,
        finishing: bool,
    },
    Stopped,
}

impl Consumer {
    /// Creates a consumer for the queue at `path`. `name` is a human-readable description of the consumer.
    #[must_use]
    pub fn new(path: &str, name: &str) -> Self {
        Self {
            entries: join(path, "entries"),
            taken: join(path, "taken"),
            data: Bytes::copy_from_slice(name.as_bytes()),
            session: SessionId(0),
            wanted: false,
            is_stale: false,
            state: Taking::Idle,
        }
    }

    /// Starts waiting for an entry, unless one is already claimed. Emits [`ConsumerEvent::Taken`].
    pub fn take(&mut self, out: &mut Out<ConsumerEvent>) {
        if !matches!(
            self.state,
            Taking::Held(_) | Taking::Finishing(_) | Taking::Checking(_)
        ) {
            self.wanted = true;
        }
        if self.state == Taking::Idle {
            self.list(out);
        }
    }

    /// Marks the claimed entry as done by deleting it. Emits [`ConsumerEvent::Finished`].
    pub fn finish(&mut self, out: &mut Out<ConsumerEvent>) {
        if let Taking::Held(claim) = &self.state {
            self.ask_finish(claim.clone(), out);
        }
    }

    /// Returns the claimed entry to the queue, or stops waiting for one. Emits [`ConsumerEvent::GivenBack`] unless the
    /// recipe is idle.
    pub fn give_back(&mut self, out: &mut Out<ConsumerEvent>) {
        self.wanted = false;
        match mem::replace(&mut self.state, Taking::Idle) {
            Taking::Held(claim) => self.ask_give_back(claim, Some(ConsumerEvent::GivenBack), out),
            Taking::Waiting => out.tell(ConsumerEvent::GivenBack),
            // The claim is deleted after the next reply.
            other => self.state = other,
        }
    }

    fn list(&mut self, out: &mut Out<ConsumerEvent>) {
        if !self.wanted {
            self.state = Taking::Idle;
            return out.tell(ConsumerEvent::GivenBack);
        }
        self.is_stale = false;
        out.ask(read(ReadKind::Children, self.entries.clone(), true));
        self.state = Taking::ListingEntries;
    }

    fn claim(&mut self, names: VecDeque<String>, out: &mut Out<ConsumerEvent>) {
        match names.front() {
            Some(name) if self.wanted => {
                let path = join(&self.taken, name);
                out.ask(create(path, self.data.clone(), CreateMode::Ephemeral));
                self.state = Taking::Claiming(names);
            }
            None if self.wanted && !self.is_stale => self.state = Taking::Waiting,
            _ => self.list(out),
        }
    }

    fn examine(&mut self, names: VecDeque<String>, out: &mut Out<ConsumerEvent>) {
        match names.front() {
            Some(name) => {
                out.ask(read(ReadKind::Data, join(&self.taken, name), false));
                self.state = Taking::Examining(names);
            }
            None => self.list(out),
        }
    }

    fn ask_finish(&mut self, claim: Claim, out: &mut Out<ConsumerEvent>) {
        let version = -1;
        let remove = |path| Op::Delete { path, version };
        out.ask(Request::Multi(vec![
            remove(join(&self.entries, &claim.name)),
            remove(join(&self.taken, &claim.name)),
        ]));
        self.state = Taking::Finishing(claim);
    }

    fn ask_give_back(
        &mut self,
        claim: Claim,
        then: Option<ConsumerEvent>,
        out: &mut Out<ConsumerEvent>,
    ) {
        out.ask(delete(join(&self.taken, &claim.name)));
        self.state = Taking::GivingBack(claim, then);
    }

    fn verify(&mut self, claim: Claim, then: Option<ConsumerEvent>, out: &mut Out<ConsumerEvent>) {
        let path = join(&self.taken, &claim.name);
        out.ask(read(ReadKind::Exists, path, false));
        self.state = Taking::Verifying(claim, then);
    }

    fn claimed(&mut self, claim: Claim, out: &mut Out<ConsumerEvent>) {
        if self.wanted {
            out.ask(read(
                ReadKind::Data,
                join(&self.entries, &claim.name),
                false,
            ));
            self.state = Taking::Reading(claim);
        } else {
            self.ask_give_back(claim, Some(ConsumerEvent::GivenBack), out);
        }
    }

    fn end(&mut self, told: ConsumerEvent, out: &mut Out<ConsumerEvent>) {
        self.wanted = false;
        self.state = Taking::Idle;
        out.tell(told);
    }

    /// Handles the reply to a request that looks for a free entry.
    fn answered_about_entries(
        &mut self,
        state: Taking,
        answer: Answer<'_>,
        out: &mut Out<ConsumerEvent>,
    ) {
        match (state, answer) {
            (_, Answer::Not) => {}
            (Taking::ListingEntries, Answer::Yes(Response::Children { names, .. })) => {
                let mut names = names.clone();
                names.sort();
                out.ask(read(ReadKind::Children, self.taken.clone(), true));
                self.state = Taking::ListingTaken(names);
            }
            (Taking::ListingEntries, Answer::No(Error::NoNode)) => {
                self.ensure(self.entries.clone(), out);
            }
            (Taking::ListingTaken(_), Answer::No(Error::NoNode)) => {
                self.ensure(self.taken.clone(), out);
            }
            (Taking::ListingTaken(entries), Answer::Yes(Response::Children { names, .. })) => {
                let taken: BTreeSet<&String> = names.iter().collect();
                let free = entries.into_iter().filter(|name| !taken.contains(name));
                self.claim(free.collect(), out);
            }
            (Taking::Claiming(mut names), Answer::Yes(Response::Created { stat, .. })) => {
                let token = stat.map_or(Index(0), |stat| stat.czxid);
                if let Some(name) = names.pop_front() {
                    self.claimed(Claim { name, token }, out);
                }
            }
            // Another consumer was faster.
            (Taking::Claiming(mut names), Answer::No(Error::NodeExists)) => {
                names.pop_front();
                self.claim(names, out);
            }
            (Taking::Claiming(names) | Taking::Examining(names), Answer::Unknown) => {
                self.examine(names, out);
            }
            (Taking::Examining(mut names), Answer::Yes(Response::Data { data, stat })) => {
                if stat.ephemeral_owner == self.session
                    && data.as_ref() == Some(&self.data)
                    && let Some(name) = names.pop_front()
                {
                    let token = stat.czxid;
                    self.claimed(Claim { name, token }, out);
                } else {
                    self.list(out);
                }
            }
            (Taking::ListingEntries | Taking::ListingTaken(_), Answer::Unknown)
            | (Taking::Claiming(_) | Taking::Examining(_), Answer::No(Error::NoNode)) => {
                self.list(out);
            }
            (_, Answer::No(error)) => self.end(ConsumerEvent::Failed(error), out),
            // A reply that fits no open request changes nothing.
            (state, _) => self.state = state,
        }
    }

    /// Handles the reply to a request about the claimed entry.
    fn answered_about_claim(
        &mut self,
        state: Taking,
        answer: Answer<'_>,
        out: &mut Out<ConsumerEvent>,
    ) {
        match (state, answer) {
            // The claim exists until the session has ended, so the consumer remembers it.
            (Taking::Finishing(claim) | Taking::Checking(claim), Answer::Not) => {
                let finishing = true;
                self.state = Taking::Interrupted { claim, finishing };
            }
            (
                Taking::Reading(claim) | Taking::GivingBack(claim, _) | Taking::Verifying(claim, _),
                Answer::Not,
            ) => {
                let finishing = false;
                self.state = Taking::Interrupted { claim, finishing };
            }
            (Taking::Reading(claim), Answer::Yes(Response::Data { data, .. })) => {
                if self.wanted {
                    let (name, token) = (claim.name.clone(), claim.token);
                    let value = data.clone().unwrap_or_default();
                    out.tell(ConsumerEvent::Taken { name, value, token });
                    self.wanted = false;
                    self.state = Taking::Held(claim);
                } else {
                    self.ask_give_back(claim, Some(ConsumerEvent::GivenBack), out);
                }
            }
            // Another consumer finished the entry between the listing and the claim.
            (Taking::Reading(claim), Answer::No(Error::NoNode)) => {
                self.ask_give_back(claim, None, out);
            }
            (Taking::Reading(claim), Answer::Unknown) => self.claimed(claim, out),
            (Taking::Finishing(claim), Answer::Yes(Response::Multi(results))) => {
                match first_failure(results) {
                    None => self.end(ConsumerEvent::Finished, out),
                    // Another client has deleted the entry or the claim.
                    Some((_, Error::NoNode)) => self.verify(claim, Some(ConsumerEvent::Lost), out),
                    Some((_, error)) => self.verify(claim, Some(ConsumerEvent::Failed(error)), out),
                }
            }
            (Taking::Finishing(claim) | Taking::Checking(claim), Answer::Unknown) => {
                self.check(claim, out);
            }
            (Taking::Checking(claim), Answer::Yes(Response::Stat(stat))) => {
                if stat.czxid == claim.token {
                    self.ask_finish(claim, out);
                } else {
                    self.end(ConsumerEvent::Lost, out);
                }
            }
            // The session exists, so this consumer itself has deleted the claim.
            (Taking::Checking(_), Answer::No(Error::NoNode)) => {
                self.end(ConsumerEvent::Finished, out);
            }
            (Taking::Verifying(claim, then), Answer::Yes(Response::Stat(stat)))
                if stat.czxid == claim.token =>
            {
                self.ask_give_back(claim, then, out);
            }
            (
                Taking::GivingBack(_, then) | Taking::Verifying(_, then),
                Answer::Yes(_) | Answer::No(Error::NoNode),
            ) => {
                if let Some(event) = then {
                    out.tell(event);
                }
                self.state = Taking::Idle;
                if self.wanted {
                    self.list(out);
                }
            }
            (Taking::GivingBack(claim, then) | Taking::Verifying(claim, then), Answer::Unknown) => {
                self.verify(claim, then, out);
            }
            (_, Answer::No(error)) => self.end(ConsumerEvent::Failed(error), out),
            // A reply that fits no open request changes nothing.
            (state, _) => self.state = state,
        }
    }

    fn check(&mut self, claim: Claim, out: &mut Out<ConsumerEvent>) {
        out.ask(read(
            ReadKind::Exists,
            join(&self.taken, &claim.name),
            false,
        ));
        self.state = Taking::Checking(claim);
    }

    fn ensure(&mut self, path: String, out: &mut Out<ConsumerEvent>) {
        self.state = Taking::Ensuring(Ensure::begin(&path, out));
    }

    fn is_held(&self) -> bool {
        matches!(self.state, Taking::Held(_))
    }
}

impl Recipe for Consumer {
    type Told = ConsumerEvent;

    fn standing(&self) -> RecipeStatus {
        match &self.state {
            Taking::Idle => RecipeStatus::Idle,
            Taking::Waiting => RecipeStatus::Waiting,
            Taking::Held(claim) => RecipeStatus::Holding {
                token: Some(claim.token),
            },
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.entries.clone(), self.taken.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<ConsumerEvent>) {
        self.dispatch(event, out);
    }

    fn identify(&mut self, unique: u128) {
        let id = format!("#{unique:032x}");
        self.data = [&self.data, id.as_bytes()].concat().into();
    }

    fn held_znode(&self) -> Option<String> {
        match &self.state {
            Taking::Held(claim) => Some(join(&self.taken, &claim.name)),
            _ => None,
        }
    }

    fn held_znode_deleted(&mut self, out: &mut Out<ConsumerEvent>) {
        self.end(ConsumerEvent::Lost, out);
    }
}

impl Steps for Consumer {
    fn connected(&mut self, session: SessionId, out: &mut Out<ConsumerEvent>) {
        self.session = session;
        match mem::replace(&mut self.state, Taking::Idle) {
            Taking::Stopped => self.list(out),
            Taking::Interrupted { claim, finishing } => {
                if finishing {
                    self.check(claim, out);
                } else {
                    let then = (!self.wanted).then_some(ConsumerEvent::GivenBack);
                    self.verify(claim, then, out);
                }
            }
            other => self.state = other,
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<ConsumerEvent>) {
        match mem::replace(&mut self.state, Taking::Stopped) {
            Taking::Ensuring(ensure) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = Taking::Ensuring(ensure),
                Ensured::Done => self.list(out),
                Ensured::Failed(error) => self.end(ConsumerEvent::Failed(error), out),
                Ensured::Stopped => {}
            },
            state @ (Taking::Reading(_)
            | Taking::Finishing(_)
            | Taking::Checking(_)
            | Taking::GivingBack(..)
            | Taking::Verifying(..)) => self.answered_about_claim(state, answer(outcome), out),
            state => self.answered_about_entries(state, answer(outcome), out),
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<ConsumerEvent>) {
        if event.path == self.entries || event.path == self.taken {
            self.is_stale = true;
            if self.state == Taking::Waiting {
                self.list(out);
            }
        }
    }

    fn suspended(&mut self, out: &mut Out<ConsumerEvent>) {
        if self.is_held() {
            out.tell(ConsumerEvent::Suspended);
        }
    }

    fn resumed(&mut self, out: &mut Out<ConsumerEvent>) {
        if self.is_held() {
            out.tell(ConsumerEvent::Resumed);
        }
    }

    fn expired(&mut self, out: &mut Out<ConsumerEvent>) {
        match mem::replace(&mut self.state, Taking::Idle) {
            Taking::Idle => {}
            Taking::Held(_)
            | Taking::Finishing(_)
            | Taking::Checking(_)
            | Taking::Interrupted {
                finishing: true, ..
            } => {
                self.end(ConsumerEvent::Lost, out);
            }
            Taking::GivingBack(_, Some(event)) | Taking::Verifying(_, Some(event)) => {
                self.end(event, out)
            }
            _ => self.list(out),
        }
    }

    fn closed(&mut self, out: &mut Out<ConsumerEvent>) {
        self.expired(out);
    }
}

#[cfg(test)]
mod tests;
