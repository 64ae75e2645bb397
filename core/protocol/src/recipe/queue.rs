//! A priority queue, compatible with kazoo's `LockingQueue`.
//!
//! Entries are sequential znodes under `entries`, named after their priority. A consumer claims an entry by creating an
//! ephemeral znode of the same name under `taken`, and deletes both when it is done. If its session ends first, the
//! claim disappears and another consumer takes the entry. Delivery is therefore at least once. The zxid of the claim is
//! a fencing token.
//!
//! A put whose outcome is unknown is reported, and never sent again: the layout has no room for an
//! ID by which the producer could find its entry. A claim's data does identify its consumer.
//!
//! Like kazoo's, a [`Consumer`] lists the whole queue for each entry. For many workers or a long
//! backlog, use a client's `take`, whose calls share one listing.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer, create, delete, first_failure, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{CreateMode, Error, Op, ReadKind, Request, Response, WatchEvent};

#[allow(deprecated)]
pub use crate::compat::queue::{Put, Take};

/// The lowest priority. The highest is 0, and kazoo's default is 100.
pub const LAST_PRIORITY: u16 = 999;

/// An event from a [`Producer`], which emits one per value, in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ProducerEvent {
    /// The value is in the queue.
    Stored {
        /// The name of the entry.
        name: String,
    },
    /// The value was not stored, unless the error is [`Error::OutcomeUnknown`]: then it may be.
    Failed(Error),
}

/// Puts values into a queue, in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Producer {
    entries: String,
    /// The values that are not stored yet, with their priorities.
    values: VecDeque<(u16, Bytes)>,
    state: Putting,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Putting {
    Idle,
    /// The first value is being stored.
    Creating,
    Ensuring(Ensure),
    Stopped,
}

impl Producer {
    /// A producer for the queue at this path.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            entries: join(path, "entries"),
            values: VecDeque::new(),
            state: Putting::Idle,
        }
    }

    /// Returns the number of values that have not been stored yet.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.values.len()
    }

    /// Enqueues a value after existing entries of the same priority. Entries with lower priority numbers are taken
    /// first. Pending values are buffered without limit, so the caller must apply backpressure.
    pub fn put(&mut self, priority: u16, value: Bytes, out: &mut Out<ProducerEvent>) {
        self.values.push_back((priority.min(LAST_PRIORITY), value));
        if self.state == Putting::Idle {
            self.send(out);
        }
    }

    fn send(&mut self, out: &mut Out<ProducerEvent>) {
        self.state = Putting::Idle;
        if let Some((priority, value)) = self.values.front() {
            let path = join(&self.entries, &format!("entry-{priority:03}-"));
            out.ask(create(
                path,
                value.clone(),
                CreateMode::PersistentSequential,
            ));
            self.state = Putting::Creating;
        }
    }

    /// Ends the work on the first value, and goes on with the next.
    fn end(&mut self, event: ProducerEvent, out: &mut Out<ProducerEvent>) {
        self.values.pop_front();
        out.tell(event);
        self.send(out);
    }
}

impl Recipe for Producer {
    type Told = ProducerEvent;

    fn standing(&self) -> RecipeStatus {
        match self.state {
            Putting::Idle => RecipeStatus::Idle,
            _ => RecipeStatus::Busy,
        }
    }

    fn handle(&mut self, event: &Event, out: &mut Out<ProducerEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Producer {
    fn connected(&mut self, _session: SessionId, out: &mut Out<ProducerEvent>) {
        if self.state == Putting::Stopped {
            self.send(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<ProducerEvent>) {
        match (
            mem::replace(&mut self.state, Putting::Stopped),
            answer(outcome),
        ) {
            (Putting::Ensuring(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = Putting::Ensuring(ensure),
                Ensured::Done => self.send(out),
                Ensured::Failed(error) => self.end(ProducerEvent::Failed(error), out),
                Ensured::Stopped => {}
            },
            (_, Answer::Not) => {}
            (_, Answer::Yes(Response::Created { path, .. })) => {
                let name = path.rsplit('/').next().unwrap_or_default().into();
                self.end(ProducerEvent::Stored { name }, out);
            }
            (_, Answer::No(Error::NoNode)) => {
                self.state = Putting::Ensuring(Ensure::begin(&self.entries, out));
            }
            (_, Answer::No(error)) => self.end(ProducerEvent::Failed(error), out),
            (_, Answer::Unknown | Answer::Yes(_)) => {
                self.end(ProducerEvent::Failed(Error::OutcomeUnknown), out);
            }
        }
    }
}

/// An event from a [`Consumer`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConsumerEvent {
    /// The consumer has claimed an entry.
    Taken {
        /// The name of the entry.
        name: String,
        /// The value that was put.
        value: Bytes,
        /// The fencing token of the claim.
        token: Index,
    },
    /// The session may have expired, and another consumer may take the entry.
    Suspended,
    /// The consumer still has its claim.
    Resumed,
    /// The claim was lost, because the session ended or another client deleted the entry. If [`Consumer::finish`] was
    /// in progress, it may have succeeded.
    Lost,
    /// The entry is finished and deleted.
    Finished,
    /// The entry was given back, or the consumer has stopped waiting for one.
    GivenBack,
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

/// Takes entries from a queue, one at a time.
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
