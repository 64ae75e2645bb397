//! Compares what the recipes of all clients believe with what has really happened: with the writes
//! in the log, and with the tree of the member that is the first to apply them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;
use core::ops::Bound::{Excluded, Unbounded};

use otterkeeper_node::internal::is_receipt;

use super::OPERATOR;
use crate::base::id::{Index, SessionId};
use crate::base::time::{Span, Time};
use crate::node::View;
use crate::raft::message::{Entry, Payload};
use crate::recipe::lock::Kind;
use crate::request::{Change, Error, Op, Response};
use crate::service::command::{LogCommand, WriteRequest};
use crate::sim::verify::oracle::{Verdict, broken};
use crate::sim::workload::worker_pool::{LOCK, WorkerPool, may_share};
use crate::sim::{CallEnd, ClientView, Property, Sim};
use crate::wire::decode_log_command;

const CLAIMS: &str = "/jobs/taken/";
const ENTRIES: &str = "/jobs/entries/";
/// The time for restoring a watch after a reconnect, which does not count as a pending call.
const WATCH_RESTORED: Span = Span::from_ms(500);

#[derive(Default)]
pub(super) struct Audit {
    applied: Index,
    /// The paths at that index, each with the zxid that created it.
    znodes: BTreeMap<String, Index>,
    /// The subtree that has a hard quota, and how many znodes it may have.
    pub(super) quota: Option<(&'static str, usize)>,
    /// When writes were applied that may have exceeded the quota.
    excesses: BTreeSet<Time>,
    /// Every attempt to claim an entry, by the token that it would give.
    claims: BTreeMap<Index, Claim>,
    /// The entries of which the operator has deleted only a receipt, so that nothing stops a late
    /// verdict.
    unprotected: BTreeSet<String>,
}

struct Claim {
    entry: String,
    owner: SessionId,
    /// Whether a worker has got the job. Until then, losing the claim harms nobody.
    is_in_use: bool,
    /// The first index at which it was seen not to exist.
    deleted_at: Option<Index>,
    /// Since when its worker has had enough information to know of the deletion.
    knowable_since: Option<Time>,
}

/// A write in the log, which may have failed.
struct Write {
    index: Index,
    session: SessionId,
    ops: Vec<Op>,
}

impl Audit {
    pub(super) fn exists(&self, path: &str) -> bool {
        self.znodes.contains_key(path)
    }

    /// Must be called after every event, because a member may soon compact what it has applied.
    pub(super) fn check(&mut self, sim: &Sim) -> Verdict {
        if let Some(view) = sim.views().find(|view| view.applied() > self.applied) {
            self.follow(sim, view)?;
        }
        for client in sim.clients.values() {
            if let Some(pool) = &client.pool {
                self.check_holders(&client.view(), pool.get())?;
                self.check_jobs(sim.now(), &client.view(), pool.get())?;
            }
        }
        Ok(())
    }

    /// Processes the entries that a member has just applied.
    fn follow(&mut self, sim: &Sim, view: View<'_>) -> Verdict {
        let indexes = self.applied.0 + 1..=view.applied().0;
        let writes = Vec::from_iter(indexes.filter_map(|at| Write::of(view.entry(Index(at))?)));
        self.note_excess(sim.now(), &writes);
        let stored = view.machine().stored();
        let znodes = stored.map(|znode| (znode.path.into(), znode.stat.czxid));
        let before = mem::replace(&mut self.znodes, znodes.collect());
        self.applied = view.applied();

        let operator = sim
            .clients
            .get(&OPERATOR)
            .map(|client| client.view().session);
        for write in &writes {
            self.note_claims(write, Some(write.session) == operator);
        }
        for (token, claim) in &mut self.claims {
            if claim.deleted_at.is_some() {
                continue;
            }
            let paths = [CLAIMS, ENTRIES].map(|parent| format!("{parent}{}", claim.entry));
            if self.znodes.get(&paths[0]) != Some(token) {
                claim.deleted_at = Some(self.applied);
            }
            let is_protected = claim.is_in_use
                && !self.unprotected.contains(&claim.entry)
                && view.machine().session(claim.owner).is_some();
            // Only its owner and the operator may end a job.
            let may_delete =
                |write: &&Write| [Some(claim.owner), operator].contains(&Some(write.session));
            let is_stolen = |path: &&String| {
                before
                    .get(*path)
                    .is_some_and(|made| self.znodes.get(*path) != Some(made))
                    && !writes
                        .iter()
                        .filter(may_delete)
                        .any(|write| write.deletes(path))
            };
            if is_protected && let Some(path) = paths.iter().find(is_stolen) {
                let owner = claim.owner;
                let text =
                    format!("another worker deleted {path}, which session {owner} has claimed");
                return broken(Property::NoLostWrite, text);
            }
        }
        Ok(())
    }

    fn note_claims(&mut self, write: &Write, is_operator: bool) {
        for op in &write.ops {
            let Some(name) = op.path().strip_prefix(CLAIMS) else {
                continue;
            };
            if matches!(op, Op::Create { .. }) && !is_receipt(name) {
                let claim = Claim {
                    entry: name.into(),
                    owner: write.session,
                    is_in_use: false,
                    deleted_at: None,
                    knowable_since: None,
                };
                self.claims.insert(write.index, claim);
            } else if is_operator && write.ops.len() == 1 {
                let entry = name.split_once('#').map(|(entry, _)| entry.into());
                self.unprotected.extend(entry);
            }
        }
    }

    fn note_excess(&mut self, now: Time, writes: &[Write]) {
        let Some((subtree, limit)) = self.quota else {
            return;
        };
        let ops = writes.iter().flat_map(|write| &write.ops);
        let created = ops
            .filter(|op| matches!(op, Op::Create { .. }))
            .map(Op::path);
        let paths = self.znodes.keys().map(String::as_str).chain(created);
        if paths.filter(|path| path.starts_with(subtree)).count() > limit {
            self.excesses.insert(now);
        }
    }

    /// The quota refuses a call only if a write could have exceeded it while that call was open.
    pub(super) fn check_quota(&self, sim: &Sim) -> Verdict {
        let is_refused = |result: &Result<Response, Error>| *result == Err(Error::QuotaExceeded);
        for call in sim.callers().flat_map(|client| sim.history(client)) {
            let Some(CallEnd::Returned { time, reply, .. }) = &call.end else {
                continue;
            };
            let is_by_quota = match &reply.result {
                Ok(Response::Multi(results)) => results.iter().any(is_refused),
                // A full tree refuses a whole request with the same error.
                result => is_refused(result) && sim.settings().shares.is_empty(),
            };
            if is_by_quota && self.excesses.range(call.invoked..=*time).next().is_none() {
                let text = format!("a quota refuses {:?}, although there is room", call.request);
                return broken(Property::Answers, text);
            }
        }
        Ok(())
    }

    /// Checks that no earlier contender of any client blocks a holder, even if that contender does
    /// not know yet that it holds the lock.
    fn check_holders(&self, client: &ClientView, pool: &WorkerPool) -> Verdict {
        let demand_of = |path: &str| {
            if path.contains("__rlock__") {
                return (Kind::Read, 1);
            }
            let limit = (2..=3).find(|limit| path.contains(&format!("__limit{limit}__")));
            (Kind::Exclusive, limit.unwrap_or(1))
        };
        for (demand, token) in pool.holders() {
            let from_lock = self.znodes.range::<str, _>((Excluded(LOCK), Unbounded));
            let contenders = from_lock.take_while(|(path, _)| path.starts_with(LOCK));
            let earlier = contenders.filter(|(_, made)| **made < token);
            if !may_share(demand, earlier.clone().map(|(path, _)| demand_of(path))) {
                let (id, earlier) = (client.id.0, Vec::from_iter(earlier));
                let text =
                    format!("client {id} holds the lock with token {token}, after {earlier:?}");
                return broken(Property::OneHolder, text);
            }
        }
        Ok(())
    }

    /// Each job rests on a claim of its own session. An entry has one claim at a time, so two
    /// workers can have the same job only until one is told that its claim is gone.
    fn check_jobs(&mut self, now: Time, client: &ClientView, pool: &WorkerPool) -> Verdict {
        for (entry, token) in pool.claims() {
            let id = client.id.0;
            let is_own = |claim: &&mut Claim| claim.entry == entry && claim.owner == client.session;
            let Some(claim) = self.claims.get_mut(&token).filter(is_own) else {
                let text =
                    format!("client {id} works on {entry}, but claim {token} is not its own");
                return broken(Property::OneHolder, text);
            };
            claim.is_in_use = true;
            let has_seen = |deleted: &Index| client.attached && *deleted <= client.last_zxid;
            let Some(deleted) = claim.deleted_at.filter(has_seen) else {
                claim.knowable_since = None;
                continue;
            };
            let since = *claim.knowable_since.get_or_insert(now);
            if client.pending == 0 && now > since + WATCH_RESTORED {
                let text = format!(
                    "client {id} is idle at {}, but its worker is not told that the claim on \
                     {entry} was deleted at {deleted}",
                    client.last_zxid
                );
                return broken(Property::OneHolder, text);
            }
        }
        Ok(())
    }
}

impl Write {
    fn of(entry: &Entry) -> Option<Self> {
        let Payload::Command(bytes) = &entry.payload else {
            return None;
        };
        let Ok(LogCommand::Write {
            session, request, ..
        }) = decode_log_command(bytes)
        else {
            return None;
        };
        let ops = match request {
            WriteRequest::Op(op) => Vec::from([op]),
            WriteRequest::Multi(ops) => ops,
            WriteRequest::Once(once) => match once.change {
                Change::One(op) => Vec::from([op]),
                Change::All(ops) => ops,
            },
            WriteRequest::Close | WriteRequest::Reconfig(_) => return None,
        };
        let index = entry.id.index;
        Some(Self {
            index,
            session,
            ops,
        })
    }

    fn deletes(&self, path: &str) -> bool {
        let mut ops = self.ops.iter();
        ops.any(|op| matches!(op, Op::Delete { .. }) && op.path() == path)
    }
}
