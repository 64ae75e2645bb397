//! What each reply means for a dispatcher's workers.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use super::listing::Listing;
use super::names::is_receipt;
use super::workers::{Need, Worker};
use super::{Dispatcher, Events, JobEvent, Step, Verdict};
use crate::client::Outcome;
use crate::recipe::ensure::{Ensure, Ensured};
use crate::recipe::requests::{Answer, answer, first_failure, join};
use crate::request::{Error, Op, Response};
use crate::service::path;

type Found = Result<Response, Error>;

impl Dispatcher {
    pub(super) fn handle_reply(&mut self, outcome: &Outcome, out: &mut Events) {
        match (mem::replace(&mut self.step, Step::Ready), answer(outcome)) {
            (Step::Claiming(claims), answer) => self.claimed(claims, answer, out),
            (_, Answer::Not) => self.step = Step::Stopped,
            (Step::Ensuring(ensure, path, ids), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.step = Step::Ensuring(ensure, path, ids),
                Ensured::Failed(error) => self.fail(&ids, error, path, out),
                Ensured::Done | Ensured::Stopped => {}
            },
            (Step::Watching, Answer::Yes(_)) => (self.is_watching, self.listing) = (true, None),
            (Step::Watching, Answer::No(error)) => {
                let ids = self.workers.select(|worker| worker.verdict.is_none());
                self.fail(&ids, error, self.path.clone(), out);
            }
            (Step::ListingClaims, Answer::Yes(Response::Children { names, .. })) => {
                self.listing = Some(Listing::new(names));
            }
            (Step::ListingEntries, Answer::Yes(Response::Page { znodes, more, .. })) => {
                if let Some(listing) = &mut self.listing {
                    listing.add_page(znodes.iter().map(|znode| &*znode.name), *more);
                }
            }
            (Step::ListingClaims, Answer::No(error)) => {
                self.listing_refused(error, self.taken.clone(), out);
            }
            (Step::ListingEntries, Answer::No(error)) => {
                self.listing_refused(error, self.entries.clone(), out);
            }
            (Step::Verifying(ids), Answer::Yes(Response::Multi(results))) => {
                for (id, pair) in ids.into_iter().zip(results.chunks_exact(2)) {
                    self.verified(id, &pair[0], &pair[1], out);
                }
            }
            (Step::Verifying(ids), Answer::No(error)) => {
                self.batch_refused(ids, error, self.entries.clone(), out);
            }
            (Step::Releasing(owners), answer) => self.released(&owners, answer, out),
            (Step::Discarding, Answer::Yes(_) | Answer::No(_)) => drop(self.leftovers.pop()),
            // The outcome is unknown, so the request is sent again.
            _ => {}
        }
    }

    fn listing_refused(&mut self, error: Error, parent: String, out: &mut Events) {
        let ids = self.workers.needing(Need::Claim, usize::MAX);
        self.create_or_fail(ids, error, parent, out);
    }

    /// Retries one by one, so that a limit on size or memory fails only the workers beyond it.
    pub(super) fn batch_refused(
        &mut self,
        ids: Vec<u64>,
        error: Error,
        parent: String,
        out: &mut Events,
    ) {
        if ids.len() > 1 {
            self.singles = ids.len();
        } else {
            self.create_or_fail(ids, error, parent, out);
        }
    }

    fn create_or_fail(&mut self, ids: Vec<u64>, error: Error, parent: String, out: &mut Events) {
        if error == Error::NoNode {
            self.step = Step::Ensuring(Ensure::begin(&parent, out), parent, ids);
        } else {
            self.fail(&ids, error, parent, out);
        }
    }

    fn fail(&mut self, ids: &[u64], error: Error, path: String, out: &mut Events) {
        for id in ids {
            self.abandon(*id, JobEvent::Failed(error, path.clone()), out);
        }
    }

    /// Reports a failure, after one attempt to give the worker's claim back.
    fn abandon(&mut self, id: u64, failure: JobEvent, out: &mut Events) {
        match self.workers.get_mut(id) {
            Some(worker) if worker.entry.is_some() && worker.failure.is_none() => {
                (worker.verdict, worker.failure) = (Some(Verdict::GiveBack), Some(failure));
            }
            _ => self.end(id, failure, out),
        }
    }

    /// Lets a worker wait again, unless it has left meanwhile.
    pub(super) fn unclaim(&mut self, id: u64, out: &mut Events) {
        match self.workers.get(id) {
            Some(worker) if worker.verdict.is_none() => self.unassign(id),
            _ => self.end(id, JobEvent::Done, out),
        }
    }

    fn verified(&mut self, id: u64, claim: &Found, entry: &Found, out: &mut Events) {
        let Some(worker) = self.workers.get_mut(id) else {
            return;
        };
        let name = worker.entry.clone().unwrap_or_default();
        let token = match claim {
            Ok(Response::Data { data, stat })
                if self
                    .session
                    .is_none_or(|session| session == stat.ephemeral_owner)
                    && (data.as_ref() == Some(&worker.label) || stat.czxid == worker.token) =>
            {
                (worker.token, worker.claim_version) = (stat.czxid, stat.version);
                stat.czxid
            }
            // The ACL keeps the worker from reading the claim that it has just made. That claim
            // must not block the entry.
            Err(Error::NoAuth) if worker.job.is_none() && !worker.is_in_doubt => {
                worker.is_verified = true;
                return self.fail(&[id], Error::NoAuth, join(&self.taken, &name), out);
            }
            Err(error) if *error != Error::NoNode => {
                return self.end(id, JobEvent::Failed(*error, join(&self.taken, &name)), out);
            }
            _ if worker.job.is_none() => return self.unclaim(id, out),
            _ if has_succeeded(worker, entry) => return self.end(id, JobEvent::Done, out),
            _ => return self.end(id, JobEvent::Lost, out),
        };
        if worker.job.is_none() && !worker.rival_receipts.is_empty() {
            // Until these are deleted, a late verdict could end the claim. It is read again then.
            self.leftovers.append(&mut worker.rival_receipts);
            return;
        }
        (worker.is_verified, worker.is_in_doubt) = (true, false);
        // If the entry cannot be read, a verdict that checked its version could fail for ever.
        worker.entry_version = -1;
        let is_gone = match entry {
            Ok(Response::Data { data, stat }) => {
                worker.entry_version = stat.version;
                if let Some(job) = &mut worker.job {
                    *job = data.clone().unwrap_or_default();
                }
                // An entry created after the claim is a different entry with the same name.
                stat.czxid > token
            }
            other => *other == Err(Error::NoNode),
        };
        if worker.job.is_some() || worker.verdict.is_some() {
            if is_gone && worker.verdict != Some(Verdict::GiveBack) {
                self.abandon(id, JobEvent::Lost, out);
            }
            return;
        }
        match entry {
            Ok(Response::Data { stat, .. }) if !is_gone && stat.num_children > 0 => {
                worker.is_orphaned = true;
                self.skipped.insert(name);
            }
            Ok(Response::Data { data, stat }) if !is_gone => {
                let value = data.clone().unwrap_or_default();
                (worker.job, worker.entry_czxid) = (Some(value.clone()), stat.czxid);
                out.emit((id, JobEvent::Taken { name, value, token }));
            }
            Err(Error::NoAuth) => {
                worker.is_orphaned = true;
                self.skip_unreadable(name);
            }
            Err(error) if !is_gone => self.fail(&[id], *error, join(&self.entries, &name), out),
            _ => worker.is_orphaned = true,
        }
    }

    fn released(&mut self, owners: &[(u64, Op)], answer: Answer<'_>, out: &mut Events) {
        let mut ids: Vec<u64> = owners.iter().map(|(id, _)| *id).collect();
        ids.dedup();
        match answer {
            Answer::Yes(Response::Multi(results)) => {
                let Some((index, error)) = first_failure(results) else {
                    for id in ids {
                        self.forget_receipt(id);
                        self.unclaim(id, out);
                    }
                    return;
                };
                let Some((id, op)) = owners.get(index) else {
                    return;
                };
                let path = op.path();
                if error == Error::NotEmpty {
                    return self.fail(&[*id], error, path.into(), out);
                }
                let parent = path::parent(path);
                let is_gone = matches!(error, Error::NoNode | Error::BadVersion);
                if !is_gone || parent != self.taken && parent != self.entries {
                    return self.create_or_fail(vec![*id], error, parent.into(), out);
                }
                // The verification finds out whether the claim is still there to be given back.
                if is_receipt(path::name(path)) {
                    self.forget_receipt(*id);
                }
                self.doubt(*id);
                let verdict = self.workers.get(*id).and_then(|worker| worker.verdict);
                // After an edit of the claim or the entry, the verdict is sent again.
                if (error == Error::NoNode || matches!(op, Op::Require { .. }))
                    && verdict.is_some_and(|verdict| verdict != Verdict::GiveBack)
                {
                    self.abandon(*id, JobEvent::Lost, out);
                }
            }
            Answer::No(error) => {
                // Limits concern the creation, if there is one.
                let mut ops = owners.iter().map(|(_, op)| op);
                let create = ops.find(|op| matches!(op, Op::Create { .. }));
                let parent = create.map_or(&*self.taken, |op| path::parent(op.path()));
                self.batch_refused(ids, error, parent.into(), out);
            }
            _ => {
                for id in ids {
                    if let Some(worker) = self.workers.get_mut(id) {
                        (worker.is_verified, worker.is_in_doubt) = (false, true);
                    }
                }
            }
        }
    }
}

/// Whether a worker whose claim is gone has got what it asked for.
fn has_succeeded(worker: &Worker, entry: &Found) -> bool {
    worker.verdict == Some(Verdict::GiveBack)
        || (worker.is_in_doubt && *entry == Err(Error::NoNode))
}
