//! Checks ZooKeeper's promises from the calls and replies of clients alone. The oracle knows that a
//! zxid names a state, and that states come in one order. It knows nothing of Raft, of logs, or of
//! which member replied.
//!
//! Each module keeps the facts of one subject: `authors` the writes of each client, `znodes` the
//! changes of each znode, `queue` sequential znodes, `sessions` their ephemeral znodes, `permits`
//! access control lists, and `expirables` container and TTL znodes. Each client checks its own
//! watches.

mod authors;
mod expirables;
mod marks;
mod permits;
mod queue;
mod sessions;
mod znodes;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

pub(crate) use self::marks::{
    EXPIRABLES, GUARDED, QUEUE, REGISTERS, TOGGLES, USERS, audit_reads, below_queue,
    is_of_workload, is_open_to_all, mark_text, user_name,
};

use self::authors::{Authors, Sent};
use self::expirables::Expirables;
use self::marks::{Mark, Target, parse_item, parse_mark, place};
use self::permits::Permits;
use self::queue::{Item, Queue};
use self::sessions::Sessions;
use self::znodes::{State, Znodes};
use crate::base::id::{Index, SessionId};
use crate::base::time::{Span, Time};
use crate::request::{Error, Op, Read, ReadKind, Reply, Request, Response, Stat};
use crate::sim::world::clock::{Clocks, Since};
use crate::sim::{ClientId, Property};

/// The invariant that a reply breaks, and the facts that contradict it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Complaint(pub(crate) Property, pub(crate) String);

pub(crate) type Verdict<T = ()> = Result<T, Complaint>;

/// The verdict that an invariant is broken.
pub(crate) fn broken<T>(invariant: Property, text: String) -> Verdict<T> {
    Err(Complaint(invariant, text))
}

/// A reply to a client of the workload, with its request.
pub(crate) struct Answered<'a> {
    pub(crate) client: ClientId,
    pub(crate) tag: u64,
    pub(crate) session: SessionId,
    /// The user that the client has authenticated as.
    pub(crate) who: Option<u64>,
    /// When the client sent the request, and the value of `newest` at that moment.
    pub(crate) asked: Since,
    pub(crate) after: Index,
    pub(crate) now: Time,
    pub(crate) clocks: Clocks,
    pub(crate) request: &'a Request,
    pub(crate) reply: &'a Reply,
}

#[derive(Clone, Default)]
pub(crate) struct Oracle {
    authors: Authors,
    znodes: Znodes,
    queue: Queue,
    sessions: Sessions,
    permits: Permits,
    expirables: Expirables,
    /// The latest zxid that a reply has shown to any client.
    newest: Index,
    /// Changes that were repeated, and replies that show that the change had been made before.
    repeats: u64,
    first_answers: u64,
}

impl Oracle {
    /// The latest zxid that a reply has shown to any client. A request that is sent at this moment
    /// must take effect after it.
    pub(crate) const fn newest(&self) -> Index {
        self.newest
    }

    /// The number of facts that were dropped because a limit was reached. A contradiction to such a
    /// fact goes unnoticed.
    pub(crate) const fn forgotten(&self) -> u64 {
        self.authors.forgotten
            + self.znodes.forgotten
            + self.queue.forgotten
            + self.sessions.forgotten
            + self.permits.forgotten
            + self.expirables.forgotten
    }

    /// The number of expirable znodes that were seen to be gone.
    pub(crate) const fn expirables_gone(&self) -> u64 {
        self.expirables.gone
    }

    /// The longest time to live, and the paths of the znodes that must be gone when that has
    /// passed.
    pub(crate) fn ending(&self) -> (Span, Vec<String>) {
        self.expirables.ending()
    }

    /// A client of the workload sends a write.
    pub(crate) fn send(&mut self, client: ClientId, tag: u64, request: &Request) {
        let Some(ops) = request.ops() else {
            return;
        };
        let mut sent = Sent::new(tag, self.newest);
        sent.multi = matches!(request, Request::Multi(_));
        for op in ops {
            self.permits.send(op);
            self.expirables.send(op);
            match op {
                Op::Check { .. } | Op::Require { .. } | Op::SetAcl { .. } => {}
                // The workload's clients cannot send these.
                Op::RaiseCounter { .. }
                | Op::CreateIfNotExists { .. }
                | Op::CheckNotExists { .. }
                | Op::RemoveRecursive { .. }
                | Op::Invalid => {}
                Op::Delete { path, .. } if below_queue(path).is_some() => {
                    let number = below_queue(path).and_then(parse_item);
                    number
                        .into_iter()
                        .for_each(|(_, number)| self.queue.deleting(number));
                }
                Op::Create { path, .. } | Op::Delete { path, .. } | Op::SetData { path, .. } => {
                    if let Some(place) = place(path) {
                        self.znodes.sent(place);
                        if !matches!(op, Op::Delete { .. }) {
                            sent.places.push(place);
                        }
                    }
                }
            }
        }
        self.authors.send(client, sent);
    }

    /// A client of the workload repeats a write. The write may have been made already, and must not
    /// be made twice.
    pub(crate) fn send_again(&mut self, client: ClientId, tag: u64, request: &Request) {
        let Some(ops) = request.ops() else {
            return;
        };
        self.repeats += 1;
        self.authors.send_again(client, tag);
        for op in ops {
            self.permits.send_again(op);
            self.expirables.send(op);
        }
    }

    /// The number of repeated changes, and of those that proved to have been made the first time.
    pub(crate) const fn repeats(&self) -> (u64, u64) {
        (self.repeats, self.first_answers)
    }

    /// A scripted or interactive client writes. The znodes that it touches are not checked from
    /// here on.
    pub(crate) fn intervened(&mut self, request: &Request) {
        for op in request.ops().unwrap_or_default() {
            let path = op.path();
            if let Some(place) = place(path) {
                self.znodes.wild(place);
            }
            self.permits.wild(path);
            self.expirables.wild(path);
            self.queue.wild |= path.starts_with(QUEUE);
        }
    }

    /// A session was attached to a new connection. Writes on the old connection cannot take effect
    /// after that.
    pub(crate) fn attached(
        &mut self,
        client: ClientId,
        session: SessionId,
        zxid: Index,
    ) -> Verdict {
        self.authors.attached(client, zxid);
        self.permits.attached(client, zxid);
        self.sessions.alive(session, zxid)
    }

    /// A session has ended by this zxid, and with it its ephemeral znodes.
    pub(crate) fn ended(&mut self, session: SessionId, zxid: Index) {
        self.sessions.ended(session, zxid);
    }

    /// Checks a reply to a client of the workload.
    pub(crate) fn answer(&mut self, answered: &Answered<'_>) -> Verdict {
        let &Answered {
            client,
            tag,
            session,
            after,
            request,
            reply,
            ..
        } = answered;
        self.newest = self.newest.max(reply.zxid);
        self.permits.answer(answered)?;
        self.expirables.answer(answered)?;
        let mark = (client, tag);
        match (request, &reply.result) {
            (Request::Write(op), Ok(response)) => {
                self.done(mark, after, op, response, reply.zxid)?;
                self.sessions.alive(session, reply.zxid)
            }
            (Request::Multi(ops), Ok(Response::Multi(results))) => {
                all_or_nothing(ops, results)?;
                if results.iter().any(Result::is_err) {
                    self.authors.refuse(client, tag);
                    return Ok(());
                }
                for (op, result) in ops.iter().zip(results) {
                    let Ok(response) = result else { continue };
                    self.done(mark, after, op, response, reply.zxid)?;
                }
                self.sessions.alive(session, reply.zxid)
            }
            (Request::Write(_) | Request::Multi(_), Err(error)) => {
                if matches!(error, Error::SystemError | Error::OutcomeUnknown) {
                    return Ok(());
                }
                self.authors.refuse(client, tag);
                self.refusal(request, *error, after)
            }
            (Request::Read(read), result) => self.read(read, result, reply.zxid),
            (Request::Latest(read), result) => {
                fresh(&read.path, after, reply)?;
                self.read(read, result, reply.zxid)
            }
            (Request::MultiRead(reads), Ok(Response::Multi(results))) => {
                if results.len() != reads.len() {
                    let text = format!("{} reads had {} results", reads.len(), results.len());
                    return broken(Property::Answers, text);
                }
                let mut each = reads.iter().zip(results);
                each.try_for_each(|(read, result)| self.read(read, result, reply.zxid))
            }
            (Request::Sync { path }, Ok(_)) => fresh(path, after, reply),
            _ => Ok(()),
        }
    }

    fn done(
        &mut self,
        mark: Mark,
        after: Index,
        op: &Op,
        response: &Response,
        zxid: Index,
    ) -> Verdict {
        match (op, response) {
            (Op::SetData { path, version, .. }, Response::Stat(stat)) => {
                if *version != -1 && stat.version != *version + 1 {
                    let text = format!(
                        "{path}: a set of version {version} gave version {}",
                        stat.version
                    );
                    return broken(Property::NoLostWrite, text);
                }
                self.wrote(mark, path, stat, zxid)
            }
            (
                Op::Create { path, mode, .. },
                Response::Created {
                    path: made,
                    stat: Some(stat),
                },
            ) => {
                if mode.is_sequential() {
                    return self.enqueued(mark, path, made, stat);
                }
                if path != made {
                    return broken(Property::Answers, format!("a create of {path} made {made}"));
                }
                self.wrote(mark, path, stat, zxid)
            }
            (Op::Delete { path, .. }, Response::Deleted) => {
                if let Some(place) = place(path) {
                    self.znodes.deleted(place, after, zxid);
                } else if let Some((_, number)) = below_queue(path).and_then(parse_item) {
                    self.queue.deleted(path, number, after, zxid)?;
                }
                Ok(())
            }
            (Op::Check { .. }, Response::Checked) | (Op::SetAcl { .. }, Response::Stat(_)) => {
                Ok(())
            }
            _ => broken(
                Property::Answers,
                format!("the reply to {op:?} was {response:?}"),
            ),
        }
    }

    fn wrote(&mut self, mark: Mark, path: &str, stat: &Stat, zxid: Index) -> Verdict {
        if zxid < stat.mzxid {
            let text = format!(
                "{path}: changed at {}, but the reply has zxid {zxid}",
                stat.mzxid
            );
            return broken(Property::Answers, text);
        }
        let Some(place) = place(path) else {
            return Ok(());
        };
        self.first_answers += u64::from(stat.mzxid < zxid);
        let state = State::There {
            version: Some(stat.version),
            czxid: Some(stat.czxid),
            mark: Some(mark),
        };
        self.observe(place, stat.mzxid, stat.mzxid, state)
    }

    fn enqueued(&mut self, mark: Mark, path: &str, made: &str, stat: &Stat) -> Verdict {
        let named = made.starts_with(path);
        let number = match below_queue(made).and_then(parse_item) {
            Some((by, number)) if named && by == mark => number,
            _ => {
                let text = format!("a sequential create of {path} made {made}");
                return broken(Property::SequenceNumbers, text);
            }
        };
        let born = stat.czxid;
        self.happened(mark, born, None)?;
        self.queue.learn(Item {
            number,
            mark,
            born,
            exact: true,
            seen: born,
            gone: None,
            deleting: false,
            owner: stat.ephemeral_owner,
        })
    }

    /// Checks that the reason of a refusal can be true.
    fn refusal(&self, request: &Request, error: Error, after: Index) -> Verdict {
        let Request::Write(Op::SetData { path, .. }) = request else {
            return Ok(());
        };
        match place(path) {
            Some(place)
                if place.stays()
                    && error == Error::NoNode
                    && self.znodes.was_there(place, after) =>
            {
                let text = format!(
                    "{path} is reported missing, but it was created earlier and no client deletes it"
                );
                broken(Property::NoLostWrite, text)
            }
            _ => Ok(()),
        }
    }

    /// Checks what a member holds, as a client with all permissions would read it.
    pub(crate) fn audit(
        &mut self,
        read: &Read,
        result: &Result<Response, Error>,
        zxid: Index,
    ) -> Verdict {
        self.permits.audit(read, result, zxid)?;
        self.read(read, result, zxid)
    }

    /// Checks a read that reflects the state at `zxid`.
    fn read(&mut self, read: &Read, result: &Result<Response, Error>, zxid: Index) -> Verdict {
        if read.kind == ReadKind::Children {
            return match result {
                Ok(Response::Children { names, .. }) if read.path == QUEUE => {
                    let (authors, sessions) = (&self.authors, &mut self.sessions);
                    self.queue.listed(names, zxid, authors, sessions)
                }
                _ => Ok(()),
            };
        }
        let Some(place) = place(&read.path) else {
            return Ok(());
        };
        let (stat, mark) = match result {
            Ok(Response::Data { data, stat }) => {
                let text = data
                    .as_ref()
                    .and_then(|data| core::str::from_utf8(data).ok());
                let Some(mark) = text.and_then(parse_mark) else {
                    return self.znodes.phantom(place, &format!("{data:?}"));
                };
                (stat, Some(mark))
            }
            Ok(Response::Stat(stat)) => (stat, None),
            Err(Error::NoNode) => return self.znodes.absent(place, zxid),
            _ => return Ok(()),
        };
        if zxid < stat.mzxid {
            let text = format!("{}: a state of {} shown at {zxid}", read.path, stat.mzxid);
            return broken(Property::Answers, text);
        }
        self.sessions.over(stat.ephemeral_owner, zxid, &read.path)?;
        let state = State::There {
            version: Some(stat.version),
            czxid: Some(stat.czxid),
            mark,
        };
        self.observe(place, stat.mzxid, zxid, state)
    }

    /// The change at `changed` was still the latest one of its znode at `zxid`.
    fn observe(&mut self, place: Target, changed: Index, zxid: Index, state: State) -> Verdict {
        let judged = self.znodes.observe(place, changed, zxid, state)?;
        match state {
            State::There {
                mark: Some(mark), ..
            } if judged => self.happened(mark, changed, Some(place)),
            _ => Ok(()),
        }
    }

    /// A write with this mark took effect at `zxid`, and so did all other operations of its
    /// request.
    fn happened(&mut self, mark: Mark, zxid: Index, seen: Option<Target>) -> Verdict {
        let places = self.authors.happened(mark, zxid)?;
        for place in places.into_iter().filter(|place| Some(*place) != seen) {
            let state = State::There {
                version: None,
                czxid: None,
                mark: Some(mark),
            };
            let other = self.znodes.observe(place, zxid, zxid, state);
            if let Err(Complaint(_, text)) = other {
                let text = format!("{mark:?} happened at {zxid} in part: {text}");
                return broken(Property::AllOrNothing, text);
            }
        }
        Ok(())
    }
}

/// Checks that a multi took effect as a whole or not at all.
fn all_or_nothing(ops: &[Op], results: &[Result<Response, Error>]) -> Verdict {
    let text = if results.len() != ops.len() {
        format!("a multi of {} gave {} results", ops.len(), results.len())
    } else if results.iter().any(Result::is_err) && results.iter().any(Result::is_ok) {
        "a multi was only partly applied".into()
    } else {
        return Ok(());
    };
    broken(Property::AllOrNothing, text)
}

/// Checks that a linearizable read, or a sync, shows all that any client had seen before the call.
fn fresh(path: &str, after: Index, reply: &Reply) -> Verdict {
    if after <= reply.zxid {
        return Ok(());
    }
    let text = format!(
        "{path} was shown at {}, although {after} was acknowledged before the read was sent",
        reply.zxid
    );
    broken(Property::NoStaleReads, text)
}
