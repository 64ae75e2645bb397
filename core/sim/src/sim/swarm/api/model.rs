//! The reference model. It executes the committed log, and keeps the state after every entry.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use super::members::{Membership, Roles};
use super::tree::{Change, Outcome, Transaction, Tree, parent};
use super::user::User;
use crate::base::id::{Index, NodeId, SessionId};
use crate::raft::message::{Entry, Payload};
use crate::request::{Acl, ChangeKind, Error, EventKind, Expected, NodeRequest, Once, Op};
use crate::request::{Request, Response};
use crate::service::command::{LogCommand, Origin, WriteRequest};
use crate::sim::verify::oracle::{Verdict, broken};
use crate::sim::{HardPaths, Property};
use crate::wire::decode_log_command;

/// For how many of each member's processes the cluster recognises a repeated connect.
const REMEMBERED_PROCESSES: usize = 4;

/// A log entry's effects, and the state after it.
pub(super) struct Step {
    pub(super) tree: Rc<Tree>,
    /// Each live session, with the entry that last opened or resumed it.
    pub(super) sessions: Rc<BTreeMap<SessionId, Index>>,
    pub(super) changes: Vec<Change>,
    /// The request that this entry answers.
    pub(super) write: Option<Write>,
    /// The znode whose ACL it has set.
    acl_set: Option<String>,
    ends_session: bool,
}

pub(super) struct Write {
    pub(super) session: SessionId,
    pub(super) user: User,
    pub(super) request: NodeRequest,
    pub(super) answer: Answer,
}

pub(super) enum Answer {
    Outcome(Outcome),
    /// A `reconfig` has succeeded, with these members.
    Members(Roles),
}

/// What a session remembers of its writes.
#[derive(Default)]
struct Writes {
    /// How many were executed on the current connection.
    count: u64,
    /// The highest sequence number of a `Once`, and the outcomes that the client may still ask for.
    last_once: u64,
    outcomes: BTreeMap<u64, Outcome>,
}

pub(super) struct Model {
    /// Indexed by zxid.
    steps: Vec<Step>,
    writes: BTreeMap<SessionId, Writes>,
    /// The last connect of each member's latest processes, oldest process first.
    connects: BTreeMap<NodeId, Vec<Origin>>,
    pub(super) membership: Membership,
    /// The `reconfig` in progress.
    reconfig: Option<(SessionId, User, NodeRequest)>,
}

impl Model {
    pub(super) fn new() -> Self {
        Self {
            steps: Vec::from([Step::unchanged(Rc::new(Tree::new()), Rc::default())]),
            writes: BTreeMap::new(),
            connects: BTreeMap::new(),
            membership: Membership::default(),
            reconfig: None,
        }
    }

    /// The last entry that the model has executed.
    pub(super) const fn zxid(&self) -> Index {
        Index(self.steps.len() as u64 - 1)
    }

    /// The zxid must not be after [`Model::zxid`].
    pub(super) fn at(&self, zxid: Index) -> &Step {
        &self.steps[zxid.0 as usize]
    }

    pub(super) fn latest(&self) -> &Step {
        self.at(self.zxid())
    }

    /// The changes after one zxid, up to another. Each comes with its zxid, and its position in
    /// that transaction, counted from 1.
    pub(super) fn changes(
        &self,
        after: Index,
        until: Index,
    ) -> impl Iterator<Item = (Index, u32, &Change)> {
        (after.0 + 1..=until.0).map(Index).flat_map(|zxid| {
            let changes = (1..).zip(&self.at(zxid).changes);
            changes.map(move |(position, change)| (zxid, position, change))
        })
    }

    /// The last change of a znode up to a zxid, as `explain` reports it.
    pub(super) fn last_change(&self, path: &str, until: Index) -> Option<(Index, ChangeKind)> {
        (1..=until.0).rev().map(Index).find_map(|zxid| {
            let step = self.at(zxid);
            if step.acl_set.as_deref() == Some(path) {
                return Some((zxid, ChangeKind::AclSet));
            }
            let changes = step.changes.iter().rev();
            let mut changes = changes.filter(|change| change.path == path);
            changes.find_map(|change| match change.kind {
                EventKind::NodeCreated => Some((zxid, ChangeKind::Created)),
                EventKind::NodeDataChanged => Some((zxid, ChangeKind::DataSet)),
                EventKind::NodeDeleted if step.ends_session => Some((zxid, ChangeKind::Ended)),
                EventKind::NodeDeleted => Some((zxid, ChangeKind::Deleted)),
                EventKind::NodeChildrenChanged => None,
            })
        })
    }

    /// Executes the next entry.
    pub(super) fn execute(&mut self, entry: &Entry, hard_paths: &mut HardPaths) -> Verdict {
        let before = self.latest();
        let step = Step::unchanged(before.tree.clone(), before.sessions.clone());
        let mut execution = Execution {
            model: self,
            step,
            entry,
            hard_paths,
        };
        execution.run()?;
        let step = execution.step;
        self.steps.push(step);
        Ok(())
    }
}

impl Step {
    const fn unchanged(tree: Rc<Tree>, sessions: Rc<BTreeMap<SessionId, Index>>) -> Self {
        Self {
            tree,
            sessions,
            changes: Vec::new(),
            write: None,
            acl_set: None,
            ends_session: false,
        }
    }
}

struct Execution<'a> {
    model: &'a mut Model,
    step: Step,
    entry: &'a Entry,
    hard_paths: &'a mut HardPaths,
}

impl Execution<'_> {
    fn run(&mut self) -> Verdict {
        let index = self.entry.id.index;
        match &self.entry.payload {
            Payload::Noop => {}
            Payload::Membership(configuration) => {
                if self.model.membership.complete(index, configuration) {
                    self.hard_paths.reconfigs_completed += 1;
                    self.end_reconfig(Answer::Members(self.model.membership.roles()));
                }
            }
            Payload::Command(bytes) => match decode_log_command(bytes) {
                Ok(command) => return self.command(command),
                Err(error) => return broken(Property::NoHalt, format!("entry {index}: {error}")),
            },
        }
        Ok(())
    }

    fn command(&mut self, command: LogCommand) -> Verdict {
        let index = self.entry.id.index;
        match command {
            LogCommand::Init { members, .. } => {
                if self.model.membership.version == Index(0) {
                    self.model.membership = Membership::new(&members, index);
                }
            }
            LogCommand::Open {
                origin, replaces, ..
            } => {
                if self.is_new(origin) {
                    if let Some((old, _)) = replaces {
                        self.end_session(old);
                    }
                    self.attach(SessionId(index.0));
                }
            }
            LogCommand::Attach {
                origin, session, ..
            } => {
                if self.is_new(origin) && self.step.sessions.contains_key(&session) {
                    self.attach(session);
                }
            }
            LogCommand::Expire { sessions, .. } => {
                for idle in sessions {
                    match self.step.sessions.get(&idle.session) {
                        Some(epoch) if *epoch == idle.epoch => self.end_session(idle.session),
                        Some(_) => self.hard_paths.sessions_resumed_just_before_expiry += 1,
                        None => {}
                    }
                }
            }
            LogCommand::Write {
                session,
                epoch,
                number,
                ids,
                request,
                ..
            } => {
                if self.is_next((session, epoch), number) {
                    self.write(session, User::of(&ids), request);
                }
            }
            LogCommand::SessionlessWrite {
                origin,
                ids,
                op,
                expected,
                ..
            } => {
                if self.is_new(origin) {
                    self.sessionless_write(User::of(&ids), op, expected);
                }
            }
            LogCommand::Abandon { change } => {
                if self.model.membership.abandon(change) {
                    self.hard_paths.reconfigs_abandoned += 1;
                    self.end_reconfig(Answer::Outcome(Err(Error::NewConfigNoQuorum)));
                }
            }
            // The lease checks cover these commands.
            LogCommand::MarkSilent { .. } | LogCommand::MarkHeard { .. } => {}
            other => {
                let text = format!("entry {index} is {other:?}, which nobody asked for");
                return broken(Property::ExactlyOnce, text);
            }
        }
        Ok(())
    }

    /// Whether a command with a ticket is in the log for the first time, and not overtaken.
    fn is_new(&mut self, origin: Origin) -> bool {
        let processes = self.model.connects.entry(origin.node).or_default();
        let mut known = processes.iter_mut();
        if let Some(last) = known.find(|last| last.incarnation == origin.incarnation) {
            let is_new = origin.ticket > last.ticket;
            last.ticket = last.ticket.max(origin.ticket);
            return is_new;
        }
        if processes.len() == REMEMBERED_PROCESSES {
            processes.remove(0);
        }
        processes.push(origin);
        true
    }

    /// Whether a write is the next one of its session's current connection.
    fn is_next(&mut self, (session, epoch): (SessionId, Index), number: u64) -> bool {
        let writes = self.model.writes.entry(session).or_default();
        let is_next =
            self.step.sessions.get(&session) == Some(&epoch) && number == writes.count + 1;
        writes.count += u64::from(is_next);
        is_next
    }

    fn attach(&mut self, session: SessionId) {
        Rc::make_mut(&mut self.step.sessions).insert(session, self.entry.id.index);
        self.model.writes.entry(session).or_default().count = 0;
    }

    fn end_session(&mut self, session: SessionId) {
        Rc::make_mut(&mut self.step.sessions).remove(&session);
        self.step.ends_session = true;
        let mut transaction = self.begin(session, User::SUPER);
        transaction.remove_ephemerals(session);
        self.commit(transaction);
    }

    fn write(&mut self, session: SessionId, user: User, request: WriteRequest) {
        let (request, outcome) = match request {
            WriteRequest::Op(op) => self.plain_write(session, user, Request::Write(op)),
            WriteRequest::Multi(ops) => self.plain_write(session, user, Request::Multi(ops)),
            WriteRequest::Once(once) => {
                let outcome = self.once(session, user, &once);
                (Request::Once(once), outcome)
            }
            WriteRequest::Close => {
                self.end_session(session);
                (Request::Close, Ok(Response::Closed))
            }
            WriteRequest::Reconfig(reconfig) => {
                let index = self.entry.id.index;
                let started = self.model.membership.start(index, &reconfig, user);
                let request = Request::Reconfig(reconfig);
                let Err(error) = started else {
                    self.model.reconfig = Some((session, user, request.into()));
                    return;
                };
                (request, Err(error))
            }
        };
        self.answer(session, user, request.into(), outcome);
    }

    fn sessionless_write(&mut self, user: User, op: Op, expected: Option<Expected>) {
        let (session, found) = (SessionId(0), self.step.tree.get(op.path()));
        let is_other = found.zip(expected).is_some_and(|(znode, expected)| {
            znode.stat.czxid != expected.czxid
                || expected
                    .pzxid
                    .is_some_and(|pzxid| pzxid != znode.stat.pzxid)
        });
        let is_refused = is_other && matches!(op, Op::SetData { .. } | Op::Delete { .. });
        let write = Request::Write(op);
        let outcome = if is_refused {
            self.hard_paths.writes_to_a_replaced_znode += 1;
            match self.begin(session, user).write(&write) {
                Err(Error::NoAuth) => Err(Error::NoAuth),
                _ => Err(Error::BadVersion),
            }
        } else {
            self.change_tree(session, user, &write)
        };
        self.answer(session, user, write.into(), outcome);
    }

    fn plain_write(
        &mut self,
        session: SessionId,
        user: User,
        write: Request,
    ) -> (Request, Outcome) {
        let outcome = self.change_tree(session, user, &write);
        (write, outcome)
    }

    fn once(&mut self, session: SessionId, user: User, once: &Once) -> Outcome {
        let writes = self.model.writes.entry(session).or_default();
        writes.outcomes.retain(|number, _| *number > once.answered);
        if once.number <= writes.last_once {
            let first = writes.outcomes.get(&once.number).cloned();
            self.hard_paths
                .writes_repeated_after_their_reply_was_dropped += u64::from(first.is_none());
            return first.unwrap_or(Err(Error::OutcomeUnknown));
        }
        let (_, outcome) = self.plain_write(session, user, once.change.clone().request());
        let writes = self.model.writes.entry(session).or_default();
        writes.last_once = once.number;
        writes.outcomes.insert(once.number, outcome.clone());
        outcome
    }

    fn change_tree(&mut self, session: SessionId, user: User, write: &Request) -> Outcome {
        let mut transaction = self.begin(session, user);
        let outcome = transaction.write(write);
        if let Request::Write(op) = write {
            self.count_permission(op, user);
            if matches!(op, Op::SetAcl { .. }) && outcome.is_ok() {
                self.step.acl_set = Some(op.path().into());
            }
        }
        self.commit(transaction);
        outcome
    }

    fn count_permission(&mut self, op: &Op, user: User) {
        let parent = self.step.tree.get(parent(op.path()));
        let permissions = parent.map_or(0, |parent| user.permissions(&parent.acl));
        let is_single = u64::from(permissions.is_power_of_two());
        match op {
            Op::Create { acl, .. } => {
                let is_protected = parent.is_some_and(|parent| *parent.acl != [Acl::open()]);
                let inherits = *acl == Acl::inherited() && permissions & Acl::CREATE != 0;
                self.hard_paths.protected_acls_inherited += u64::from(is_protected && inherits);
                self.hard_paths.creates_with_a_single_permission += is_single;
            }
            Op::Delete { .. } => self.hard_paths.deletes_with_a_single_permission += is_single,
            _ => {}
        }
    }

    fn begin(&self, session: SessionId, user: User) -> Transaction {
        Transaction {
            tree: (*self.step.tree).clone(),
            changes: Vec::new(),
            zxid: self.entry.id.index,
            time_ms: self.entry.stamp.as_ms(),
            user,
            session,
        }
    }

    fn commit(&mut self, transaction: Transaction) {
        self.step.tree = Rc::new(transaction.tree);
        self.step.changes.extend(transaction.changes);
    }

    fn answer(&mut self, session: SessionId, user: User, request: NodeRequest, outcome: Outcome) {
        self.step.write = Some(Write {
            session,
            user,
            request,
            answer: Answer::Outcome(outcome),
        });
    }

    fn end_reconfig(&mut self, answer: Answer) {
        let asked = self.model.reconfig.take();
        self.step.write = asked.map(|(session, user, request)| Write {
            session,
            user,
            request,
            answer,
        });
    }
}
